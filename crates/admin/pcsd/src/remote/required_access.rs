//! The permission that each `/remote/` call requires.

use crate::auth::access::Access;
use crate::remote::legacy;

/// The permission that a `/remote/` call requires; `None` if authentication is enough.
pub fn needed(call: &str) -> Option<Access> {
    if let Some(change) = legacy::find(call) {
        return Some(change.access);
    }
    match call {
        "check_auth" | "get_sw_versions" | "get_sync_capabilities" | "capabilities" => None,
        "get_permissions" | "set_permissions" => Some(Access::Grant),
        "check_host"
        | "relevo_doctor"
        | admin::qdevice::LIST_CALL
        | "status"
        | "cluster_status"
        | "cluster_status_plaintext"
        | "pacemaker_node_status"
        | "get_quorum_info"
        | "check_sbd"
        | "get_sbd_config"
        | "get_avail_resource_agents"
        | "get_cluster_properties_definition"
        | "booth_get_config"
        | "qdevice_net_get_ca_certificate"
        | "qdevice_net_sign_node_certificate"
        | "get_corosync_conf" => Some(Access::Read),
        "cluster_start"
        | "cluster_stop"
        | "cluster_enable"
        | "cluster_disable"
        | "manage_services"
        | "reload_corosync_conf"
        | "remove_nodes_from_cib"
        | "sbd_disable"
        | "sbd_enable"
        | "set_sbd_config"
        | "remove_stonith_watchdog_timeout"
        | "set_stonith_watchdog_timeout_to_zero"
        | "qdevice_client_disable"
        | "qdevice_client_enable"
        | "qdevice_client_start"
        | "qdevice_client_stop"
        | "booth_set_config"
        | "booth_save_files"
        // Some files require more; see `files::may_change`.
        | "put_file"
        | "remove_file" => Some(Access::Write),
        // Keys, tokens, permissions and logs. Unknown calls also require the highest permission.
        _ => Some(Access::Full),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_and_permissions_require_full_access() {
        for call in [
            "get_cluster_known_hosts",
            "set_corosync_conf",
            "set_configs",
            "cluster_destroy",
            "relevo_log",
            "new",
        ] {
            assert_eq!(needed(call), Some(Access::Full), "{call}");
        }
        assert_eq!(needed("get_corosync_conf"), Some(Access::Read));
        assert_eq!(needed("cluster_stop"), Some(Access::Write));
    }
}
