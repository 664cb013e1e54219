//! The table of privileges. `docs/security.md` summarizes it.

use crate::Permission::{Full, Grant, Read, Write};
use crate::{Requirement, Rule};

/// A group of operations that need the same permission, through whichever entrance they are asked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Privilege {
    /// Logging in and out, static files, and the health check.
    Anonymous,
    /// Finding out whether a token is valid, and what the daemon can do.
    Connect,
    /// Passing a request on to a named call or to another node, which checks it.
    Forward,
    View,
    /// A metrics token has this privilege and no other.
    ReadMetrics,
    /// Changing the CIB, except for its ACLs.
    Configure,
    /// Asking the controller to forget or repeat operations.
    CleanUp,
    Fence,
    ControlServices,
    /// Setting up SBD, the quorum device, booth and remote nodes.
    SetUpAddOns,
    /// Changing the tokens with which this node reaches other hosts.
    AuthenticateHosts,
    ChangeAcls,
    ChangePermissions,
    /// Adding and removing nodes, and creating or destroying the cluster on them.
    ChangeMembership,
    /// Reading or replacing keys, certificates, tokens and pcsd's own settings.
    ManageKeys,
    /// Replacing the whole configuration.
    Restore,
    ReadLogs,
    ListClusters,
    /// Using this node's tokens for other hosts without a check there, and reading stored secrets.
    Administer,
}

impl Privilege {
    pub fn requirement(self) -> Requirement {
        use Privilege as P;
        match self {
            P::Anonymous => Requirement::Nothing,
            P::Connect | P::Forward => Requirement::Login,
            P::View | P::ReadMetrics => Requirement::Has(Read),
            P::Configure
            | P::CleanUp
            | P::Fence
            | P::ControlServices
            | P::SetUpAddOns
            | P::AuthenticateHosts => Requirement::Has(Write),
            P::ChangeAcls | P::ChangePermissions => Requirement::Has(Grant),
            P::ChangeMembership | P::ManageKeys | P::Restore | P::ReadLogs | P::ListClusters => {
                Requirement::Has(Full)
            }
            P::Administer => Requirement::Superuser,
        }
    }
}

const fn rule(privilege: Privilege) -> Rule {
    Rule { privilege, commands: "", remote: "", files: "", api: "", routes: "" }
}

pub static TABLE: &[Rule] = &[
    Rule {
        routes: "/ /login /logout /ui /ui/ /ui/{*rest} /ui/login /ui/logout /assets/icon.svg /healthz /remote/auth",
        ..rule(Privilege::Anonymous)
    },
    Rule {
        commands: "cluster pcsd-status, cluster pcsd-status ..., pcsd status, pcsd status ..., status pcsd,
            status pcsd ...",
        remote: "capabilities check_auth get_sw_versions get_sync_capabilities",
        routes: "/capabilities /imported-cluster-list /manage/check_auth_against_nodes",
        ..rule(Privilege::Connect)
    },
    Rule {
        commands: "cluster corosync ..., cluster disable ..., cluster enable ..., cluster start ..., cluster stop ...",
        routes: "/remote/{name} /run_pcs /api/v1/{*command} /api/v2/task/run /api/v2/task/create
            /api/v2/task/result /api/v2/task/kill /managec/{cluster}/{*call}",
        ..rule(Privilege::Forward)
    },
    Rule {
        commands: "cluster corosync, quorum device status, quorum device status ..., quorum status, quorum status ...,
            status, status corosync, status corosync ..., status quorum, status quorum ..., status status,
            status status ...",
        remote: "booth_get_config check_host check_sbd cluster_status cluster_status_plaintext
            get_avail_resource_agents get_cluster_properties_definition get_corosync_conf get_fence_agent_metadata
            get_quorum_info get_resource_agent_metadata get_sbd_config pacemaker_node_status
            qdevice_net_get_ca_certificate relevo_doctor relevo_job relevo_qnetd_clients status",
        api: "alert.get_config_dto booth.get_config_and_authfile cib.element_description_get
            cib_options.operation_defaults_config cib_options.resource_defaults_config cluster.get_corosync_conf
            cluster.get_corosync_conf_struct cluster.get_host_daemons_info cluster.wait_for_pcmk_idle
            cluster_property.get_properties cluster_property.get_properties_metadata constraint.get_config
            fencing_topology.get_config_dto node.get_config_dto nodes.status quorum.device_net_certificate_check_local
            quorum.status_text resource.disable_simulate resource.get_configured_resources
            resource_agent.describe_agent resource_agent.get_agent_metadata resource_agent.get_agents_list
            resource_agent.get_meta_attributes_metadata resource_agent.list_agents
            resource_agent.list_agents_for_standard_and_provider resource_agent.list_ocf_providers
            resource_agent.list_standards status.full_cluster_status_plaintext status.resources_status
            stonith_agent.describe_agent stonith_agent.list_agents tag.get_config_dto",
        routes: "/manage /manage/{view} /manage/do /manage/events /manage/live /manage/session /manage/state.json",
        ..rule(Privilege::View)
    },
    Rule { routes: "/metrics", ..rule(Privilege::ReadMetrics) },
    Rule {
        remote: "add_constraint_remote add_constraint_rule_remote add_constraint_set_remote add_fence_level_remote
            add_group add_meta_attr_remote add_node_attr_remote manage_resource relevo_maintenance remove_constraint_remote
            remove_constraint_rule_remote remove_nodes_from_cib remove_resource remove_stonith_watchdog_timeout
            resource_change_group resource_clone resource_promotable resource_start resource_stop resource_unclone
            resource_ungroup set_node_utilization set_resource_utilization set_stonith_watchdog_timeout_to_zero
            unmanage_resource update_cluster_settings update_fence_device update_resource",
        api: "alert.add_recipient alert.create_alert alert.remove_alert alert.remove_recipient alert.update_alert
            alert.update_recipient booth.ticket_cleanup booth.ticket_cleanup_auto booth.ticket_standby
            booth.ticket_unstandby cib.element_description_set cib.remove_elements cluster.node_clear
            cluster.rename_node_cib cluster_property.remove_cluster_name cluster_property.set_properties
            constraint.colocation.create_with_set constraint.location.create_with_rule constraint.order.create_with_set
            constraint.ticket.create constraint.ticket.create_with_set constraint.ticket.remove
            fencing_topology.add_level fencing_topology.remove_all_levels fencing_topology.remove_levels_by_params
            fencing_topology.verify node.maintenance_unmaintenance_all node.maintenance_unmaintenance_list
            node.standby_unstandby_all node.standby_unstandby_list resource.ban resource.create
            resource.create_as_clone resource.create_in_group resource.disable resource.disable_safe resource.enable
            resource.group_add resource.manage resource.move resource.move_autoclean resource.restart resource.stop
            resource.unmanage resource.unmove_unban resource.update_meta stonith.create",
        ..rule(Privilege::Configure)
    },
    Rule { remote: "resource_cleanup resource_refresh", ..rule(Privilege::CleanUp) },
    Rule {
        api: "scsi.unfence_node scsi.unfence_node_mpath",
        ..rule(Privilege::Fence)
    },
    Rule {
        commands: "cluster disable, cluster enable, cluster start, cluster stop",
        remote: "cluster_disable cluster_enable cluster_start cluster_stop manage_services reload_corosync_conf",
        api: "cluster.reload_corosync_conf cluster.rename_node_corosync",
        ..rule(Privilege::ControlServices)
    },
    Rule {
        remote: "booth_save_files booth_set_config put_file qdevice_client_disable qdevice_client_enable
            qdevice_client_start qdevice_client_stop qdevice_net_sign_node_certificate remove_file sbd_disable
            sbd_enable set_sbd_config",
        files: "pcmk_remote_authkey pcs_disaster_recovery_conf",
        api: "qdevice.qdevice_net_sign_certificate_request quorum.device_net_certificate_setup_local sbd.disable_sbd
            sbd.enable_sbd",
        ..rule(Privilege::SetUpAddOns)
    },
    Rule {
        commands: "cluster auth, cluster auth ..., host auth, host auth ..., host deauth, host deauth ...",
        api: "auth.auth_hosts",
        routes: "/manage/auth_gui_against_nodes",
        ..rule(Privilege::AuthenticateHosts)
    },
    Rule {
        remote: "add_acl add_acl_role remove_acl remove_acl_roles",
        api: "acl.add_permission acl.assign_role_to_group acl.assign_role_to_target acl.create_group acl.create_role
            acl.create_target acl.remove_group acl.remove_permission acl.remove_role acl.remove_target
            acl.unassign_role_from_group acl.unassign_role_from_target",
        ..rule(Privilege::ChangeAcls)
    },
    Rule { remote: "get_permissions set_permissions", routes: "/manage/permit", ..rule(Privilege::ChangePermissions) },
    // `protect` belongs here because it may add a quorum device, and formats a disk. `vip` runs its check on every node.
    Rule {
        commands: "cluster destroy, cluster destroy ..., cluster node, cluster node ..., cluster sync, cluster sync ...",
        remote: "cluster_add_nodes cluster_destroy relevo_qnetd_ensure relevo_survey relevo_vip_node
            relevo_network set_corosync_conf",
        files: "corosync_conf",
        api: "cluster.add_nodes cluster.remove_nodes cluster.rename",
        ..rule(Privilege::ChangeMembership)
    },
    // Without the settings file every member of haclient can grant permissions, so removing it belongs here too.
    Rule {
        commands: "pcsd deauth, pcsd deauth ..., pcsd sync-certificates, pcsd sync-certificates ...",
        remote: "get_cluster_known_hosts get_configs known_hosts_change qdevice_net_client_destroy
            qdevice_net_client_import_certificate qdevice_net_client_init_certificate_storage relevo_renew_token
            set_certs set_configs set_sync_options",
        files: "corosync_authkey pcs_settings_conf",
        api: "pcs_cfgsync.get_configs qdevice.client_net_destroy qdevice.client_net_import_certificate
            qdevice.client_net_setup",
        ..rule(Privilege::ManageKeys)
    },
    Rule {
        commands: "config restore, config restore ...",
        remote: "config_restore",
        ..rule(Privilege::Restore)
    },
    Rule { remote: "relevo_log", ..rule(Privilege::ReadLogs) },
    Rule {
        api: "manage_clusters.add_existing_cluster",
        routes: "/manage/existingcluster /manage/removecluster",
        ..rule(Privilege::ListClusters)
    },
    Rule {
        api: "cluster.generate_cluster_uuid cluster.setup nodes.ask resource.get_cibsecrets",
        routes: "/manage/api/v1/cluster-setup /manage/can-add-cluster-or-nodes /manage/remember-cluster
            /manage/send-known-hosts-to-node",
        ..rule(Privilege::Administer)
    },
];
