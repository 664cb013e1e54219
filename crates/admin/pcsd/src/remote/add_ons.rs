//! Calls for what stands beside a cluster: quorum devices, SBD and booth. Their daemons are those of their own packages;
//! `pcs` knows their files and tools.

use std::collections::HashMap;
use std::time::Duration;

use serde_json::{Value, json};
use sys::service::has_unit;

use crate::auth::user::User;
use crate::http::answer::Answer;
use crate::node::local::CIB;
use crate::node::services::systemctl;
use crate::node::{files, services};
use crate::remote::calls::{Place, data};
use crate::worker::command;

const LIMIT: Duration = Duration::from_secs(60);
/// The certificate of the server of quorum devices, if this host is one.
const AUTHORITY: &str = "/etc/corosync/qnetd/nssdb/qnetd-cacert.crt";
const DEVICE: &str = "corosync-qdevice";

/// Answers a call. `None`: it is about something else.
pub async fn call(name: &str, form: &HashMap<String, String>, place: &Place<'_>) -> Option<Answer> {
    let field = |name: &str| form.get(name).map_or("", String::as_str);
    let user = place.user;
    Some(match name {
        "qdevice_net_get_ca_certificate" => authority(),
        "qdevice_net_sign_node_certificate" => {
            let cluster = format!("--name={}", field("cluster_name"));
            let words = [cluster.as_str(), "qdevice", "sign-net-cert-request"];
            pcs(user, &words, field("certificate_request")).await
        }
        "qdevice_net_client_init_certificate_storage" => {
            pcs(user, &["qdevice", "net-client", "setup"], field("ca_certificate")).await
        }
        "qdevice_net_client_import_certificate" => {
            pcs(user, &["qdevice", "net-client", "import-certificate"], field("certificate")).await
        }
        "qdevice_net_client_destroy" => pcs(user, &["qdevice", "net-client", "destroy"], "").await,
        "qdevice_client_enable" if !systemctl("is-enabled", "corosync").await => {
            Answer::ok("corosync is not enabled, skipping")
        }
        "qdevice_client_start" if !systemctl("is-active", "corosync").await => {
            Answer::ok("corosync is not running, skipping")
        }
        "qdevice_client_enable" => service("enable", DEVICE, DEVICE).await,
        "qdevice_client_disable" => service("disable", DEVICE, DEVICE).await,
        "qdevice_client_start" => service("start", DEVICE, DEVICE).await,
        "qdevice_client_stop" => service("stop", DEVICE, DEVICE).await,
        "sbd_enable" => service("enable", "sbd", "SBD").await,
        "sbd_disable" => service("disable", "sbd", "SBD").await,
        "get_sbd_config" => pcs(user, &["stonith", "sbd", "local_config"], "").await,
        "set_sbd_config" => match form.get("config") {
            None => Answer::bad("Parameter \"config\" required"),
            Some(config) => pcs(user, &["stonith", "sbd", "local_config", "set"], config).await,
        },
        "check_sbd" => check_sbd(form, user).await,
        "remove_stonith_watchdog_timeout" => watchdog_timeout(user, "").await,
        "set_stonith_watchdog_timeout_to_zero" => watchdog_timeout(user, "0").await,
        "booth_set_config" => booth(files::set_booth(&data(form).unwrap_or_default())),
        "booth_save_files" => {
            booth(files::save_booth(&data(form).unwrap_or_default(), form.contains_key("rewrite_existing")))
        }
        "booth_get_config" => booth(files::get_booth(form.get("name").map(String::as_str))),
        _ => return None,
    })
}

fn booth(result: Result<String, String>) -> Answer {
    result.map_or_else(Answer::bad, Answer::ok)
}

/// What our own command prints, or its complaint.
async fn pcs(user: &User, words: &[&str], input: &str) -> Answer {
    let ended = command::run_with(user, "pcs", words, input.as_bytes().to_vec(), LIMIT).await;
    if ended.is_success() {
        return Answer::ok(ended.stdout);
    }
    let text = ended.stderr.trim();
    Answer::bad(text.strip_prefix("Error: ").unwrap_or(text))
}

fn authority() -> Answer {
    use base64::Engine as _;
    match std::fs::read(AUTHORITY) {
        Ok(bytes) => Answer::ok(base64::engine::general_purpose::STANDARD.encode(bytes)),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            Answer::bad(format!("Unable to read certificate: No such file or directory: '{AUTHORITY}'"))
        }
        Err(error) => Answer::bad(format!("Unable to read certificate: {error}: '{AUTHORITY}'")),
    }
}

/// Has the service manager do something with a service; `shown` is its name in answers.
async fn service(verb: &str, name: &str, shown: &str) -> Answer {
    let (doing, done) = match verb {
        "start" => ("Starting", "started"),
        "stop" => ("Stopping", "stopped"),
        "enable" => ("Enabling", "enabled"),
        _ => ("Disabling", "disabled"),
    };
    let is_there = has_unit(name);
    // What is not installed neither runs nor starts by itself.
    if (!is_there && matches!(verb, "stop" | "disable")) || systemctl(verb, name).await {
        return Answer::ok(format!("{shown} {done}"));
    }
    let reason = if is_there {
        format!("see: systemctl status {name}")
    } else {
        format!("the package {name} is not installed")
    };
    Answer::bad(format!("{doing} {shown} failed: {reason}"))
}

/// Changes how long the cluster waits until a node that watches itself counts as off: in the configuration that this node
/// starts with, if it does not run.
async fn watchdog_timeout(user: &User, value: &str) -> Answer {
    let property = format!("stonith-watchdog-timeout={value}");
    // The option's newer name counts before the one that every manager knows.
    let words = ["property", "set", "--force", "fencing-watchdog-timeout=", &property];
    let runs = systemctl("is-active", "pacemaker").await;
    if !runs && !std::path::Path::new(CIB).exists() {
        return Answer::ok("OK");
    }
    let answer = if runs {
        pcs(user, &words, "").await
    } else {
        let answer = pcs(user, &[&["-f", CIB], words.as_slice()].concat(), "").await;
        // The manager would take the file for damaged.
        let _ = std::fs::remove_file(format!("{CIB}.sig"));
        answer
    };
    if answer.code == 200 { Answer::ok("OK") } else { answer }
}

/// This node's settings of SBD; null where it is not installed or has none.
pub async fn sbd_settings(user: &User) -> Value {
    if !has_unit("sbd") {
        return Value::Null;
    }
    let told = pcs(user, &["stonith", "sbd", "local_config_in_json"], "").await;
    serde_json::from_str(&told.text).ok().filter(Value::is_object).unwrap_or_default()
}

/// Whether SBD could work here: its program, the watchdog and the disks.
async fn check_sbd(form: &HashMap<String, String>, user: &User) -> Answer {
    use std::os::unix::fs::FileTypeExt;
    let is_there = has_unit("sbd");
    let mut all = json!({"sbd": services::states(&["sbd"]).await.pop()});
    // Without the program there is nobody to ask.
    if let Some(watchdog) = form.get("watchdog").filter(|path| is_there && !path.is_empty()) {
        let listed = pcs(user, &["stonith", "sbd", "watchdog", "list_json"], "").await;
        if listed.code != 200 {
            return Answer::bad(format!("Unable to get list of watchdogs: {}", listed.text));
        }
        let Ok(Value::Object(known)) = serde_json::from_str(&listed.text) else {
            return Answer::bad("Unable to get list of watchdogs: unable to parse JSON");
        };
        let exists = known.contains_key(watchdog);
        all["watchdog"] = json!({"path": watchdog, "exist": exists, "is_supported": exists});
    }
    if let Some(list) = form.get("device_list") {
        let Ok(devices) = serde_json::from_str::<Vec<String>>(list) else {
            return Answer::bad("Invalid input data format");
        };
        let one = |path: &String| {
            let found = std::fs::metadata(path).ok();
            let is_disk = found.as_ref().is_some_and(|found| found.file_type().is_block_device());
            json!({"path": path, "exist": found.is_some(), "block_device": is_disk})
        };
        all["device_list"] = devices.iter().map(one).collect();
    }
    Answer::ok(all.to_string())
}
