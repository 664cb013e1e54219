//! API calls about pcsd's own files and this host, which the daemon answers without a worker.

use std::path::Path;

use privileges::Entrance;
use serde_json::{Value, json};

use crate::auth::access;
use crate::auth::user::User;
use crate::node::{local, sync};
use crate::peers::clusters;
use crate::worker::client::Call;

/// A report in the form of the API.
pub fn report(code: &str, text: &str) -> Value {
    json!({
        "severity": {"level": "ERROR", "force_code": null},
        "message": {"code": code, "message": text, "payload": {}},
        "context": null,
    })
}

const GET_CONFIGS: &str = "pcs_cfgsync.get_configs";
pub const CALLS: [(&str, Own); 3] = [
    (GET_CONFIGS, Own::Configs),
    ("cluster.get_host_daemons_info", Own::Daemons),
    ("manage_clusters.add_existing_cluster", Own::AddCluster),
];

pub enum Own {
    Configs,
    Daemons,
    AddCluster,
}

/// Answers a call about pcsd's own files or this host; `None` for any other call. `warn` receives the reports of a call that
/// succeeds.
pub async fn own(
    directory: &Path,
    user: &User,
    call: &Call,
    warn: impl Fn(Value),
) -> Option<Result<Value, Value>> {
    let command = match (call.command.as_str(), call.is_old) {
        ("cfgsync-get-configs/v1", true) => GET_CONFIGS,
        (_, true) => return None,
        (command, false) => command,
    };
    let (_, name) = CALLS.iter().find(|(known, _)| *known == command)?;
    if !Entrance::Api(command).privilege().is_some_and(|privilege| access::may(directory, user, privilege)) {
        return Some(Err(report("NOT_AUTHORIZED", "Current user is not authorized for this operation")));
    }
    let text = |name: &str| call.params.get(name).and_then(Value::as_str);
    Some(match name {
        Own::Configs => configs(directory, text("cluster_name").unwrap_or("")),
        Own::Daemons => Ok(local::daemons().await),
        Own::AddCluster => add_cluster(directory, text("node_name"), warn).await,
    })
}

async fn add_cluster(directory: &Path, node: Option<&str>, warn: impl Fn(Value)) -> Result<Value, Value> {
    let missing = || report("COMMAND_INVALID_PAYLOAD", "Invalid command payload: missing field `node_name`");
    let added = clusters::add_known(directory, node.ok_or_else(missing)?).await;
    for text in added.map_err(failure)?.warnings() {
        let mut warning = report("OTHER", &text);
        warning["severity"]["level"] = "WARNING".into();
        warn(warning);
    }
    Ok(Value::Null)
}

fn failure(error: impl ToString) -> Value {
    report("OTHER", &error.to_string())
}

fn configs(directory: &Path, asked: &str) -> Result<Value, Value> {
    let ours = local::cluster_name().map_err(failure)?;
    let found = sync::get(directory, ours.as_deref(), asked).map_err(failure)?;
    match found["status"].as_str() {
        Some("ok") => {
            let text = |name: &str| found["configs"][name]["text"].as_str().unwrap_or("").to_string();
            Ok(json!({"cluster_name": asked, "configs": {
                "PCS_KNOWN_HOSTS": text("known-hosts"), "PCS_SETTINGS_CONF": text("pcs_settings.conf"),
            }}))
        }
        Some("wrong_cluster_name") => Err(report(
            "NODE_REPORTS_UNEXPECTED_CLUSTER_NAME",
            &format!("The node is not in the cluster named '{asked}'"),
        )),
        _ => Err(report("NODE_NOT_IN_CLUSTER", "The node does not currently have a cluster configured")),
    }
}
