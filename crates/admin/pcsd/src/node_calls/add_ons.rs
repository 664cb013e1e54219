//! The `/remote/` calls for quorum devices, SBD and booth, whose daemons come from other packages.

use std::collections::HashMap;
use std::time::Duration;

use admin::{Force, ForceFlag};
use operations::{LocalOperation, Operation};
use serde_json::json;
use sys::service::has_unit;

use crate::auth::user::User;
use crate::http::answer::Answer;
use crate::http::request::data;
use crate::node::local::CIB;
use crate::node::services::systemctl;
use crate::node::{files, services};
use crate::worker::client;

const LIMIT: Duration = Duration::from_secs(60);
/// The CA certificate of qnetd, if this host runs it.
const AUTHORITY: &str = "/etc/corosync/qnetd/nssdb/qnetd-cacert.crt";
const DEVICE: &str = "corosync-qdevice";

/// Answers a call; `None` if it belongs to another module.
pub async fn call(name: &str, form: &HashMap<String, String>, user: &User) -> Option<Answer> {
    let field = |name: &str| form.get(name).cloned().unwrap_or_default();
    Some(match name {
        "qdevice_net_get_ca_certificate" => authority(),
        "qdevice_net_sign_node_certificate" => {
            let (cluster, request) = (field("cluster_name"), field("certificate_request"));
            local(user, LocalOperation::SignQdeviceRequest { cluster, request }, "").await
        }
        "qdevice_net_client_init_certificate_storage" => {
            local(user, LocalOperation::InitQdeviceCertificates(field("ca_certificate")), "").await
        }
        "qdevice_net_client_import_certificate" => {
            local(user, LocalOperation::ImportQdeviceCertificate(field("certificate")), "").await
        }
        "qdevice_net_client_destroy" => local(user, LocalOperation::DestroyQdeviceCertificates, "").await,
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
        "get_sbd_config" => match admin::sbd::local::find_config(&admin::Paths::default()) {
            // Clients take status 400 to mean that there is no file, and write a new one.
            Err(report) => Answer { code: 500, text: report.to_string() },
            Ok(_) => local(user, LocalOperation::GetSbdConfig, "").await,
        },
        "set_sbd_config" => match form.get("config") {
            None => Answer::bad("Parameter \"config\" required"),
            Some(config) => {
                local(user, LocalOperation::SetSbdConfig(config.clone()), "SBD configuration saved.\n").await
            }
        },
        procedures::protect::survey::CALL => {
            let disk = form.get("disk").filter(|path| !path.is_empty()).cloned();
            local(user, LocalOperation::Survey(disk), "").await
        }
        vip::survey::CALL => match form.get("data_json").and_then(|text| serde_json::from_str(text).ok()) {
            Some(question) => local(user, LocalOperation::VipSurvey(question), "").await,
            None => Answer::bad("Invalid input data format"),
        },
        admin::qdevice::ENSURE_CALL => local(user, LocalOperation::EnsureQnetd, "").await,
        admin::qdevice::LIST_CALL => local(user, LocalOperation::ListQnetdClients, "").await,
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

fn booth(result: Result<String, files::FileError>) -> Answer {
    result.map_or_else(|error| Answer::bad(error.to_string()), Answer::ok)
}

/// Runs an operation on this node's files. The answer is the text that it returns, or else `success`.
async fn local(user: &User, operation: LocalOperation, success: &str) -> Answer {
    let outcome = client::run(user, Operation::Local(operation), Force::default(), LIMIT).await;
    match outcome.result.as_str() {
        _ if !outcome.is_success() => Answer::bad(outcome.reasons()),
        Some(text) => Answer::ok(format!("{}\n", text.trim_end())),
        None => Answer::ok(success),
    }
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

/// Starts, stops, enables or disables a service. `shown` is its name in the response.
async fn service(verb: &str, name: &str, shown: &str) -> Answer {
    let (doing, done) = match verb {
        "start" => ("Starting", "started"),
        "stop" => ("Stopping", "stopped"),
        "enable" => ("Enabling", "enabled"),
        _ => ("Disabling", "disabled"),
    };
    let is_there = has_unit(name);
    // A service that is not installed is already stopped and disabled.
    let result = if !is_there && matches!(verb, "stop" | "disable") {
        Ok(())
    } else {
        services::control(verb, name).await
    };
    match result {
        Ok(()) => Answer::ok(format!("{shown} {done}")),
        Err(reason) if is_there => Answer::bad(format!("{doing} {shown} failed: {reason}")),
        Err(_) => Answer::bad(format!("{doing} {shown} failed: the package {name} is not installed")),
    }
}

/// Sets the watchdog fencing timeout. If Pacemaker is not running, the CIB file is changed.
async fn watchdog_timeout(user: &User, value: &str) -> Answer {
    // Only the name that every version knows is kept.
    let pairs = vec![
        ("fencing-watchdog-timeout".into(), String::new()),
        ("stonith-watchdog-timeout".into(), value.into()),
    ];
    let runs = systemctl("is-active", "pacemaker").await;
    if !runs && !std::path::Path::new(CIB).exists() {
        return Answer::ok("OK");
    }
    let operation = if runs {
        Operation::SetProperties(pairs)
    } else {
        Operation::Local(LocalOperation::SetStoredProperties(pairs))
    };
    let outcome = client::run(user, operation, Force::flags([ForceFlag::Force]), LIMIT).await;
    if outcome.is_success() { Answer::ok("OK") } else { Answer::bad(outcome.reasons()) }
}

/// Checks the prerequisites of SBD on this node: the program, the watchdog and the devices.
async fn check_sbd(form: &HashMap<String, String>, user: &User) -> Answer {
    use std::os::unix::fs::FileTypeExt;
    let is_there = has_unit("sbd");
    let mut all = json!({"sbd": services::states(&["sbd"]).await.pop()});
    // Listing the watchdogs requires the `sbd` program.
    if let Some(watchdog) = form.get("watchdog").filter(|path| is_there && !path.is_empty()) {
        let listed =
            client::run(user, Operation::Local(LocalOperation::ListWatchdogs), Force::default(), LIMIT).await;
        let Some(known) = listed.result.as_array() else {
            return Answer::bad(format!("Unable to get list of watchdogs: {}", listed.reasons()));
        };
        let exists = known.iter().any(|path| path == watchdog);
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
