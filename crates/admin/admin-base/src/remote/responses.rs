//! The responses that mean a request has succeeded. Anything else with status 200, such as a page from another program on
//! that port, says nothing about the node.

use serde_json::Value;

/// How many characters of a response are shown.
const MAX_EXCERPT: usize = 60;

enum Shape {
    /// One of these texts.
    Exactly(&'static [&'static str]),
    /// The output of a program: empty, or containing this text.
    Printed(&'static str),
    /// A JSON object with this field, or any object if the name is empty.
    Object(&'static str),
    /// A token of printable characters; empty if the login failed.
    Token,
    /// Any text that does not look like HTML or JSON.
    Text,
}

/// The requests and their responses from pcsd 0.10 on. The empty alternatives come from earlier releases of Relevo.
const RESPONSES: &[(&str, Shape)] = &[
    ("remote/auth", Shape::Token),
    ("remote/booth_get_config", Shape::Object("config")),
    ("remote/booth_save_files", Shape::Object("saved")),
    ("remote/booth_set_config", Shape::Exactly(&["Booth configuration saved."])),
    ("remote/check_auth", Shape::Object("")),
    ("remote/check_host", Shape::Object("services")),
    ("remote/check_sbd", Shape::Object("sbd")),
    ("remote/cluster_destroy", Shape::Exactly(&["Successfully destroyed cluster"])),
    ("remote/cluster_disable", Shape::Exactly(&["Cluster Disabled"])),
    ("remote/cluster_enable", Shape::Exactly(&["Cluster Enabled"])),
    ("remote/cluster_start", Shape::Printed("Starting Cluster")),
    ("remote/cluster_status_plaintext", Shape::Object("status")),
    ("remote/cluster_stop", Shape::Printed("Stopping Cluster")),
    ("remote/get_corosync_conf", Shape::Text),
    ("remote/get_quorum_info", Shape::Text),
    ("remote/get_sbd_config", Shape::Text),
    ("remote/known_hosts_change", Shape::Exactly(&[""])),
    ("remote/manage_services", Shape::Object("actions")),
    ("remote/pacemaker_node_status", Shape::Object("")),
    ("remote/put_file", Shape::Object("files")),
    ("remote/qdevice_client_disable", Shape::Exactly(&["corosync-qdevice disabled"])),
    (
        "remote/qdevice_client_enable",
        Shape::Exactly(&["corosync-qdevice enabled", "corosync is not enabled, skipping"]),
    ),
    (
        "remote/qdevice_client_start",
        Shape::Exactly(&["corosync-qdevice started", "corosync is not running, skipping"]),
    ),
    ("remote/qdevice_client_stop", Shape::Exactly(&["corosync-qdevice stopped"])),
    ("remote/qdevice_net_client_destroy", Shape::Text),
    ("remote/qdevice_net_client_import_certificate", Shape::Text),
    ("remote/qdevice_net_client_init_certificate_storage", Shape::Text),
    ("remote/reload_corosync_conf", Shape::Object("code")),
    ("remote/remove_file", Shape::Object("files")),
    ("remote/remove_nodes_from_cib", Shape::Object("")),
    ("remote/remove_stonith_watchdog_timeout", Shape::Exactly(&["OK", ""])),
    ("remote/sbd_disable", Shape::Exactly(&["SBD disabled"])),
    ("remote/sbd_enable", Shape::Exactly(&["SBD enabled"])),
    ("remote/set_certs", Shape::Exactly(&["success"])),
    ("remote/set_configs", Shape::Object("status")),
    ("remote/set_corosync_conf", Shape::Exactly(&["Succeeded"])),
    ("remote/set_sbd_config", Shape::Exactly(&["SBD configuration saved."])),
    ("remote/set_stonith_watchdog_timeout_to_zero", Shape::Exactly(&["OK", ""])),
    ("remote/set_sync_options", Shape::Printed("ync thread")),
    ("remote/status", Shape::Object("node")),
    ("api/v1/cluster-property-remove-name/v1", Shape::Object("status")),
    ("api/v1/scsi-unfence-node-mpath/v1", Shape::Object("status")),
    ("api/v1/scsi-unfence-node/v2", Shape::Object("status")),
];

/// Whether this is a valid response to the request. Any response to an unlisted request is valid.
pub fn is_valid(path: &str, text: &str) -> bool {
    let name = path.split('?').next().unwrap_or_default();
    let Some((_, shape)) = RESPONSES.iter().find(|(known, _)| *known == name) else { return true };
    let text = text.trim();
    match shape {
        Shape::Exactly(texts) => texts.contains(&text),
        Shape::Printed(part) => text.is_empty() || text.contains(part),
        Shape::Object(field) => match serde_json::from_str(text) {
            Ok(Value::Object(object)) => field.is_empty() || object.contains_key(*field),
            _ => false,
        },
        Shape::Token => text.bytes().all(|b| b.is_ascii_graphic() && !b"<>{}\"'".contains(&b)),
        Shape::Text => !text.starts_with(['<', '{', '[']),
    }
}

/// The response of a node that has succeeded, if it is plain text.
pub fn success_text(path: &str) -> Option<&'static str> {
    match RESPONSES.iter().find(|(known, _)| *known == path)? {
        (_, Shape::Exactly(texts)) => texts.first().copied(),
        (_, Shape::Printed(_) | Shape::Text) => Some(""),
        (_, Shape::Object(_) | Shape::Token) => None,
    }
}

/// The start of a response, on one line.
pub fn excerpt(text: &str) -> String {
    let words: Vec<&str> = text.split_whitespace().collect();
    let line: String = words.join(" ").chars().filter(|c| !c.is_control()).collect();
    match line.char_indices().nth(MAX_EXCERPT) {
        Some((end, _)) => format!("{}…", line.get(..end).unwrap_or_default()),
        None => line,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The responses are those in the sources of pcsd 0.10 to 0.12.
    #[test]
    fn upstreams_responses_are_valid() {
        for (path, text) in [
            ("remote/auth", "8f1b9a6e-0f9d-4c3e-9a53-0d0d8a0ccbd1"),
            ("remote/auth", "c2VjcmV0+/=="),
            ("remote/check_auth?check_auth_only=1", r#"{"success":true}"#),
            ("remote/cluster_enable", "Cluster Enabled"),
            ("remote/cluster_start", "Starting Cluster...\n"),
            ("remote/cluster_start", ""),
            ("remote/cluster_stop", "Stopping Cluster (pacemaker)...\n"),
            ("remote/get_quorum_info", "Cannot initialize CMAP service"),
            ("remote/known_hosts_change", ""),
            ("remote/pacemaker_node_status", r#"{"pacemaker_not_running":true}"#),
            ("remote/set_sync_options", "sync thread paused"),
            ("remote/set_sync_options", "Sync thread options updated successfully"),
            ("remote/put_file", r#"{"files":{"corosync.conf":{"code":"written","message":""}}}"#),
            ("remote/of_tomorrow", "anything"),
        ] {
            assert!(is_valid(path, text), "{path}: {text}");
        }
    }

    #[test]
    fn other_responses_are_invalid() {
        for (path, _) in RESPONSES {
            for page in ["<!DOCTYPE html><title>Welcome to nginx!</title>", r#"["a"]"#] {
                assert!(!is_valid(path, page), "{path}: {page}");
            }
        }
        for (path, text) in [
            ("remote/cluster_enable", r#"{"error":"true"}"#),
            ("remote/cluster_start", "rubbish"),
            ("remote/set_corosync_conf", ""),
            ("remote/set_corosync_conf", "Failed"),
            ("remote/check_host", "{}"),
            ("remote/auth", "no such page"),
        ] {
            assert!(!is_valid(path, text), "{path}: {text}");
        }
    }

    #[test]
    fn long_responses_are_cut() {
        assert_eq!(excerpt(" a\n\tb\u{7} "), "a b");
        assert_eq!(excerpt(&"é".repeat(90)).chars().count(), MAX_EXCERPT + 1);
    }
}
