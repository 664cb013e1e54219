//! Requests to other hosts in a dry run. Read-only requests are sent. Any other is replaced by a harmless one, which shows
//! whether the host responds and accepts the token, and returns the file that would be replaced.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::lines::{change, secret};
use super::notes::{self, Event, Step};
use crate::Paths;
use crate::remote::{Body, Call, CallEvent, Reply, ReplyError, responses};

/// The read-only requests.
const READ_ONLY: &[&str] = &[
    "remote/booth_get_config",
    "remote/check_auth",
    "remote/check_host",
    "remote/cluster_status_plaintext",
    "remote/get_configs",
    "remote/get_corosync_conf",
    "remote/get_quorum_info",
    "remote/get_sbd_config",
    "remote/pacemaker_node_status",
    "remote/qdevice_net_get_ca_certificate",
    "remote/relevo_network",
    "remote/relevo_qnetd_clients",
    "remote/status",
];

/// The requests whose effect does not depend on their body.
const PLAIN: &[(&str, &str)] = &[
    ("api/v1/cluster-property-remove-name/v1", "The old cluster name is removed from the stored CIB."),
    ("api/v1/scsi-unfence-node-mpath/v1", "The node is unfenced on the new devices."),
    ("api/v1/scsi-unfence-node/v2", "The node is unfenced on the new devices."),
    (
        "remote/auth",
        "pcs authenticates and receives a token. The password is not checked now, because that would create a token.",
    ),
    (
        "remote/cluster_destroy",
        "Any existing cluster is stopped and disabled; its CIB, corosync.conf and keys are removed.",
    ),
    ("remote/cluster_disable", "corosync and pacemaker are disabled: they do not start at boot."),
    ("remote/cluster_enable", "corosync and pacemaker are enabled: they start at boot."),
    ("remote/cluster_start", "corosync and pacemaker are started."),
    ("remote/qdevice_client_disable", "corosync-qdevice is disabled."),
    ("remote/qdevice_client_enable", "corosync-qdevice is enabled, if corosync is."),
    ("remote/qdevice_client_start", "corosync-qdevice is started, if corosync is running."),
    ("remote/qdevice_client_stop", "corosync-qdevice is stopped."),
    ("remote/qdevice_net_client_destroy", "The certificates for the quorum device are removed."),
    ("remote/qdevice_net_client_import_certificate", "The cluster's qdevice certificate is stored."),
    (
        "remote/qdevice_net_client_init_certificate_storage",
        "The qnetd CA certificate replaces all existing qdevice certificates.",
    ),
    ("remote/qdevice_net_sign_node_certificate", "The cluster's qdevice certificate is signed."),
    (
        "remote/relevo_renew_token",
        "pcsd replaces the token that the nodes share, and withdraws the SSH keys of former peers.",
    ),
    ("remote/remove_stonith_watchdog_timeout", "The property stonith-watchdog-timeout is removed."),
    ("remote/sbd_disable", "sbd is disabled."),
    ("remote/sbd_enable", "sbd is enabled."),
    ("remote/set_certs", "pcsd receives this host's certificate and key."),
    ("remote/set_stonith_watchdog_timeout_to_zero", "The property stonith-watchdog-timeout is set to 0."),
    ("remote/set_sync_options", "pcsd pauses the synchronization of its settings."),
];

/// Stands in for a token or a certificate that a host would return. It is valid base64.
const PLACEHOLDER: &str = "bm90IGdpdmVu";

/// Sends real requests and passes on their events.
pub type Make<'a> = &'a dyn Fn(Vec<Call>, &mut dyn FnMut(CallEvent<'_>));

/// Replaces [`crate::remote::Client::follow`].
pub fn follow(calls: Vec<Call>, make: Make<'_>, each: &mut dyn FnMut(CallEvent<'_>)) {
    // After a simulated login there is no real token, and the login has already shown that the host responds.
    let harmless = calls.iter().filter(|call| call.host.token != PLACEHOLDER).map(harmless);
    let mut replies = BTreeMap::new();
    make(harmless.collect(), &mut |event| match event {
        CallEvent::Reply(host, reply) => drop(replies.insert(host.name.clone(), reply)),
        silence => each(silence),
    });
    let mut steps: Vec<Step> = Vec::new();
    for call in &calls {
        let reply = replies.get(&call.host.name).cloned().unwrap_or(Ok(String::new()));
        let (sentences, reply) = pretend(call, reply);
        for text in sentences {
            match steps.iter_mut().find(|step| step.text == text) {
                Some(step) => step.hosts.push(call.host.name.clone()),
                None => steps.push(Step { hosts: vec![call.host.name.clone()], text }),
            }
        }
        each(CallEvent::Reply(&call.host, reply));
    }
    if !steps.is_empty() {
        notes::skip(steps);
    }
}

fn field<'a>(call: &'a Call, name: &str) -> &'a str {
    let Body::Form(fields) = &call.body else { return "" };
    fields.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value)
}

fn data(call: &Call) -> Value {
    serde_json::from_str(field(call, "data_json")).unwrap_or_default()
}

/// Decodes the only field of a restore request. Form parsers accept only text.
fn tarball(call: &Call) -> Vec<u8> {
    let Body::Text(_, form) = &call.body else { return Vec::new() };
    let encoded = form.trim_start_matches("tarball=").replace('+', " ");
    let mut parts = encoded.split('%');
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for (code, rest) in parts.filter_map(|part| part.split_at_checked(2)) {
        bytes.extend(u8::from_str_radix(code, 16).ok().into_iter().chain(rest.bytes()));
    }
    bytes
}

fn is_read_only(call: &Call) -> bool {
    READ_ONLY.contains(&call.path.split('?').next().unwrap_or_default())
}

/// The harmless request that is sent instead.
fn harmless(call: &Call) -> Call {
    let form = |fields: &[(&str, &str)]| {
        Body::Form(fields.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect())
    };
    let (path, body) = match call.path.as_str() {
        _ if is_read_only(call) => return call.clone(),
        // Checking a watchdog may reset the host.
        "remote/check_sbd" => {
            ("check_sbd", form(&[("watchdog", ""), ("device_list", field(call, "device_list"))]))
        }
        "remote/config_restore" | "remote/put_file" | "remote/set_corosync_conf" => {
            ("get_corosync_conf", Body::None)
        }
        "remote/set_sbd_config" => ("get_sbd_config", Body::None),
        "remote/booth_set_config" => {
            let data = data(call);
            let file = data["config"]["name"].as_str().unwrap_or_default();
            ("booth_get_config", form(&[("name", file.trim_end_matches(".conf"))]))
        }
        "remote/reload_corosync_conf" => ("status", form(&[("version", "2")])),
        _ => ("check_auth", Body::None),
    };
    Call { path: format!("remote/{path}"), body, ..call.clone() }
}

/// What a request would do, and what the host would respond. `reply` is the response to the harmless request.
fn pretend(call: &Call, reply: Reply) -> (Vec<String>, Reply) {
    if is_read_only(call) {
        return (Vec::new(), reply);
    }
    if call.path == "remote/check_sbd" {
        let watchdog = Some(field(call, "watchdog")).filter(|path| !path.is_empty() && reply.is_ok());
        let told = watchdog.map(|path| {
            format!("{path} is checked. The dry run skips this check, because it may restart the host.")
        });
        return (told.into_iter().collect(), reply);
    }
    let found = match reply {
        Ok(text) => Some(text),
        // The host has no such file.
        Err(ReplyError::Status { status: 400, .. }) => None,
        Err(ReplyError::Unauthorized(_)) if call.path == "remote/auth" => None,
        Err(error) => return (Vec::new(), Err(error)),
    };
    let node = Some(call.host.name.clone());
    match call.path.as_str() {
        "remote/cluster_start" => notes::expect(Event::Joins(node)),
        "remote/cluster_stop" | "remote/cluster_destroy" => notes::expect(Event::Leaves(node)),
        "remote/remove_nodes_from_cib" => notes::expect(Event::FewerVotes),
        _ => {}
    }
    (sentences(call, found.as_deref()), Ok(answer(call, found.as_deref())))
}

fn is_corosync_running(status: Option<&str>) -> bool {
    serde_json::from_str::<Value>(status.unwrap_or_default())
        .is_ok_and(|state| state["node"]["corosync"] == true)
}

/// `found` is the host's response to the harmless request.
fn sentences(call: &Call, found: Option<&str>) -> Vec<String> {
    let (paths, data) = (Paths::default(), data(call));
    let text = |value: &Value| value.as_str().unwrap_or_default().to_string();
    let entries = || data.as_object().into_iter().flat_map(Map::values);
    let of_booth = |file: &Value| paths.booth_dir.join(text(&file["name"])).display().to_string();
    let one = match call.path.as_str() {
        "remote/put_file" => {
            let put = |file: &Value| match text(&file["type"]).as_str() {
                kind @ "corosync_conf" => change(&place(kind), found, &text(&file["data"])),
                kind => secret(&place(kind)),
            };
            return entries().map(put).collect();
        }
        "remote/remove_file" => {
            return entries()
                .map(|file| format!("{} is removed, if it exists.", place(&text(&file["type"]))))
                .collect();
        }
        "remote/manage_services" => {
            let told = |action: &Value| service_effect(&text(&action["command"]), &text(&action["service"]));
            return entries().map(told).collect();
        }
        "remote/booth_set_config" => {
            let old: Value = serde_json::from_str(found.unwrap_or_default()).unwrap_or_default();
            let config = &data["config"];
            let config = change(&of_booth(config), old["config"]["data"].as_str(), &text(&config["data"]));
            return data
                .get("authfile")
                .map(|key| secret(&of_booth(key)))
                .into_iter()
                .chain([config])
                .collect();
        }
        "remote/booth_save_files" => {
            let files = data.as_array().into_iter().flatten();
            return files.map(|file| format!("{} is copied from this host.", of_booth(file))).collect();
        }
        "remote/reload_corosync_conf" if !is_corosync_running(found) => return Vec::new(),
        "remote/reload_corosync_conf" => {
            "corosync.conf is reloaded on all nodes; the cluster can keep running.".to_string()
        }
        "remote/set_corosync_conf" => change(&place("corosync_conf"), found, field(call, "corosync_conf")),
        "remote/set_sbd_config" => {
            change(&paths.sbd_settings.display().to_string(), found, field(call, "config"))
        }
        "remote/cluster_stop" => service_effect("stop", field(call, "component")),
        "remote/known_hosts_change" if data["known_hosts_remove"].get(0).is_some() => {
            let names: Vec<String> =
                data["known_hosts_remove"].as_array().into_iter().flatten().map(text).collect();
            format!(
                "{} removes its tokens for {}.",
                paths.known_hosts.display(),
                simulate::what_if::list(&names)
            )
        }
        "remote/known_hosts_change" => {
            let names = data["known_hosts_add"].as_object().into_iter().flat_map(Map::keys);
            let names = simulate::what_if::list(&names.cloned().collect::<Vec<_>>());
            format!("{} receives the tokens for {names}.", paths.known_hosts.display())
        }
        "remote/remove_nodes_from_cib" => {
            let names: Vec<String> = data["node_list"].as_array().into_iter().flatten().map(text).collect();
            format!("{} is removed from Pacemaker.", simulate::what_if::list(&names))
        }
        "remote/config_restore" => {
            let conf = crate::archive::corosync_conf(&tarball(call));
            let rest = "The CIB, the keys and the permissions are replaced by those of the backup.";
            return vec![change(&place("corosync_conf"), found, &conf), rest.to_string()];
        }
        path => match PLAIN.iter().find(|(known, _)| *known == path) {
            Some((_, sentence)) => sentence.to_string(),
            None => format!("pcsd executes the request '{path}'."),
        },
    };
    vec![one]
}

/// The sentence for an action of the service manager.
pub(crate) fn service_effect(verb: &str, service: &str) -> String {
    let ending = match verb {
        "stop" => "ped",
        "start" => "ed",
        _ => "d",
    };
    format!("{service} is {verb}{ending}.")
}

/// The path of a type of file on a node.
fn place(kind: &str) -> String {
    let paths = Paths::default();
    let path = match kind {
        "corosync_conf" => paths.corosync_conf,
        "corosync_authkey" => paths.corosync_authkey,
        "pcmk_remote_authkey" => paths.pacemaker_authkey,
        "pcsd_settings" | "pcs_settings_conf" => paths.known_hosts.with_file_name("pcs_settings.conf"),
        "pcs_disaster_recovery_conf" => paths.known_hosts.with_file_name("disaster-recovery"),
        other => other.into(),
    };
    path.display().to_string()
}

/// The response of a host that has succeeded.
fn answer(call: &Call, found: Option<&str>) -> String {
    let each = |title: &str| {
        let data = data(call);
        let names = data.as_object().into_iter().flat_map(Map::keys);
        json!({ title: names.map(|name| (name.clone(), json!({"code": "success"}))).collect::<Map<_, _>>() })
    };
    let answer = match call.path.as_str() {
        "remote/auth" | "remote/qdevice_net_sign_node_certificate" => return PLACEHOLDER.into(),
        "remote/config_restore" => return "Succeeded".into(),
        "remote/put_file" | "remote/remove_file" => each("files"),
        "remote/manage_services" => each("actions"),
        "remote/reload_corosync_conf" if is_corosync_running(found) => json!({"code": "reloaded"}),
        "remote/reload_corosync_conf" => json!({"code": "not_running"}),
        path => match responses::success_text(path) {
            Some(text) => return text.into(),
            None => json!({"code": "success", "status": "success"}),
        },
    };
    answer.to_string()
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::time::Duration;

    use super::*;
    use crate::remote::Host;

    /// The requests that are really sent in place of one to two hosts that respond like this, with the replies and the
    /// steps.
    fn tried(path: &str, body: Body, reply: Reply) -> (Vec<Call>, Vec<Reply>, Vec<Step>) {
        let call = |name| Call {
            host: Host::unknown(name),
            path: path.into(),
            body: body.clone(),
            timeout: Duration::ZERO,
        };
        let (made, mut replies) = (RefCell::new(Vec::new()), Vec::new());
        let make = |calls: Vec<Call>, each: &mut dyn FnMut(CallEvent<'_>)| {
            calls.iter().for_each(|call| each(CallEvent::Reply(&call.host, reply.clone())));
            made.borrow_mut().extend(calls);
        };
        let ((), notes) = notes::take(|| {
            follow(vec![call("n1"), call("n2")], &make, &mut |news| {
                if let CallEvent::Reply(_, reply) = news {
                    replies.push(reply);
                }
            });
        });
        (made.take(), replies, notes.steps)
    }

    #[test]
    fn an_unlisted_call_is_not_sent() {
        let body = Body::Form(vec![("password".into(), "hush".into())]);
        let (made, _, steps) = tried("remote/of_tomorrow", body, Ok("{}".into()));
        let made: Vec<_> = made.iter().map(|call| (call.path.as_str(), &call.body)).collect();
        assert_eq!(made, [("remote/check_auth", &Body::None); 2]);
        let text = "pcsd executes the request 'remote/of_tomorrow'.".to_string();
        assert_eq!(steps, [Step { hosts: vec!["n1".into(), "n2".into()], text }]);
    }

    #[test]
    fn a_rejected_token_fails_the_call() {
        let refused = Err(ReplyError::Unauthorized("n1".into()));
        let (_, replies, steps) = tried("remote/cluster_start", Body::None, refused.clone());
        assert_eq!((replies, steps), (vec![refused; 2], Vec::new()));
    }

    #[test]
    fn no_watchdog_is_opened() {
        let body = Body::Form(vec![("watchdog".into(), "/dev/watchdog".into())]);
        let (made, _, steps) = tried("remote/check_sbd", body, Ok("{}".into()));
        assert!(made.len() == 2 && made.iter().all(|call| field(call, "watchdog").is_empty()), "{made:?}");
        assert!(steps[0].text.starts_with("/dev/watchdog is checked. The dry run skips"), "{steps:?}");
    }
}
