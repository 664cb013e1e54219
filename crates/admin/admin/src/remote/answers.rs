//! What a call is answered with when it was carried out. Anything else that comes with status 200, such as the page of another
//! program behind that port, means that nothing is known of the node.

use serde_json::Value;

/// Letters of an answer that are shown.
const SHOWN_MAX: usize = 60;

enum Form {
    /// One of these texts.
    Exactly(&'static [&'static str]),
    /// What a program printed: nothing, or something with this in it.
    Printed(&'static str),
    /// An object with this field; with any, if the name is empty.
    Object(&'static str),
    /// A secret of printable letters; nothing for who is not let in.
    Token,
    /// Any text but that of a page or a document.
    Text,
}

/// The calls, and their answers from pcsd 0.10 on. An empty one is that of an older Relevo.
const ANSWERS: &[(&str, Form)] = &[
    ("remote/auth", Form::Token),
    ("remote/booth_get_config", Form::Object("config")),
    ("remote/booth_save_files", Form::Object("saved")),
    ("remote/booth_set_config", Form::Exactly(&["Booth configuration saved."])),
    ("remote/check_auth", Form::Object("")),
    ("remote/check_host", Form::Object("services")),
    ("remote/check_sbd", Form::Object("sbd")),
    ("remote/cluster_destroy", Form::Exactly(&["Successfully destroyed cluster"])),
    ("remote/cluster_disable", Form::Exactly(&["Cluster Disabled"])),
    ("remote/cluster_enable", Form::Exactly(&["Cluster Enabled"])),
    ("remote/cluster_start", Form::Printed("Starting Cluster")),
    ("remote/cluster_status_plaintext", Form::Object("status")),
    ("remote/cluster_stop", Form::Printed("Stopping Cluster")),
    ("remote/get_corosync_conf", Form::Text),
    ("remote/get_quorum_info", Form::Text),
    ("remote/get_sbd_config", Form::Text),
    ("remote/known_hosts_change", Form::Exactly(&[""])),
    ("remote/manage_services", Form::Object("actions")),
    ("remote/pacemaker_node_status", Form::Object("")),
    ("remote/put_file", Form::Object("files")),
    ("remote/qdevice_client_disable", Form::Exactly(&["corosync-qdevice disabled"])),
    (
        "remote/qdevice_client_enable",
        Form::Exactly(&["corosync-qdevice enabled", "corosync is not enabled, skipping"]),
    ),
    (
        "remote/qdevice_client_start",
        Form::Exactly(&["corosync-qdevice started", "corosync is not running, skipping"]),
    ),
    ("remote/qdevice_client_stop", Form::Exactly(&["corosync-qdevice stopped"])),
    ("remote/qdevice_net_client_destroy", Form::Text),
    ("remote/qdevice_net_client_import_certificate", Form::Text),
    ("remote/qdevice_net_client_init_certificate_storage", Form::Text),
    ("remote/reload_corosync_conf", Form::Object("code")),
    ("remote/remove_file", Form::Object("files")),
    ("remote/remove_nodes_from_cib", Form::Object("")),
    ("remote/remove_stonith_watchdog_timeout", Form::Exactly(&["OK", ""])),
    ("remote/sbd_disable", Form::Exactly(&["SBD disabled"])),
    ("remote/sbd_enable", Form::Exactly(&["SBD enabled"])),
    ("remote/set_certs", Form::Exactly(&["success"])),
    ("remote/set_configs", Form::Object("status")),
    ("remote/set_corosync_conf", Form::Exactly(&["Succeeded"])),
    ("remote/set_sbd_config", Form::Exactly(&["SBD configuration saved."])),
    ("remote/set_stonith_watchdog_timeout_to_zero", Form::Exactly(&["OK", ""])),
    ("remote/set_sync_options", Form::Printed("ync thread")),
    ("remote/status", Form::Object("node")),
    ("api/v1/cluster-property-remove-name/v1", Form::Object("status")),
    ("api/v1/scsi-unfence-node-mpath/v1", Form::Object("status")),
    ("api/v1/scsi-unfence-node/v2", Form::Object("status")),
];

/// Whether a node daemon answers this call like that. Of calls that are not listed nothing is expected.
pub fn fits(path: &str, text: &str) -> bool {
    let name = path.split('?').next().unwrap_or_default();
    let Some((_, form)) = ANSWERS.iter().find(|(known, _)| *known == name) else { return true };
    let text = text.trim();
    match form {
        Form::Exactly(texts) => texts.contains(&text),
        Form::Printed(part) => text.is_empty() || text.contains(part),
        Form::Object(field) => match serde_json::from_str(text) {
            Ok(Value::Object(object)) => field.is_empty() || object.contains_key(*field),
            _ => false,
        },
        Form::Token => text.bytes().all(|b| b.is_ascii_graphic() && !b"<>{}\"'".contains(&b)),
        Form::Text => !text.starts_with(['<', '{', '[']),
    }
}

/// What a node says when it has carried out a call, if that is a text.
pub fn usual(path: &str) -> Option<&'static str> {
    match ANSWERS.iter().find(|(known, _)| *known == path)? {
        (_, Form::Exactly(texts)) => texts.first().copied(),
        (_, Form::Printed(_) | Form::Text) => Some(""),
        (_, Form::Object(_) | Form::Token) => None,
    }
}

/// The first letters of an answer, in one line.
pub fn beginning(text: &str) -> String {
    let words: Vec<&str> = text.split_whitespace().collect();
    let line: String = words.join(" ").chars().filter(|c| !c.is_control()).collect();
    match line.char_indices().nth(SHOWN_MAX) {
        Some((end, _)) => format!("{}…", line.get(..end).unwrap_or_default()),
        None => line,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Answers as the sources of pcsd 0.10 to 0.12 have them.
    #[test]
    fn answers_of_the_reference_are_known() {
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
            assert!(fits(path, text), "{path}: {text}");
        }
    }

    #[test]
    fn nothing_else_counts() {
        for (path, _) in ANSWERS {
            for page in ["<!DOCTYPE html><title>Welcome to nginx!</title>", r#"["a"]"#] {
                assert!(!fits(path, page), "{path}: {page}");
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
            assert!(!fits(path, text), "{path}: {text}");
        }
    }

    #[test]
    fn long_answers_are_cut() {
        assert_eq!(beginning(" a\n\tb\u{7} "), "a b");
        assert_eq!(beginning(&"é".repeat(90)).chars().count(), SHOWN_MAX + 1);
    }
}
