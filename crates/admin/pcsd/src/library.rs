//! Calls of the library of pcs: a process of our own program for each, in the name of the caller. It answers line by line, so
//! that reports are known before the end.

use std::path::Path;
use std::pin::Pin;
use std::process::Stdio;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};

use crate::access;
use crate::auth::User;
use crate::{clusters, remote, sync};

/// Word by which `pcs` answers one call.
const WORD: &str = "--library-call";
/// Bytes that are read of an answer.
const MAX_ANSWER_BYTES: u64 = 64 << 20;
/// A call that says nothing for so long is given up.
const SILENCE: Duration = Duration::from_secs(60 * 60);

/// What somebody asks for.
#[derive(Debug, Clone)]
pub struct Order {
    pub command: String,
    /// It is named as in the first version of the interface: `acl-create-role/v1`.
    pub is_old: bool,
    pub params: Value,
    pub request_timeout: Option<i64>,
}

impl Order {
    pub fn new(command: &str, params: Value) -> Order {
        Order { command: command.into(), is_old: false, params, request_timeout: None }
    }
}

/// How a call ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    Success,
    /// The reports say why.
    Fail,
    /// It went away without a word.
    Broken,
    Late,
}

/// A call and what it said.
#[derive(Debug)]
pub struct Ended {
    pub end: End,
    pub reports: Vec<Value>,
    pub result: Value,
}

impl Ended {
    /// The errors as plain lines.
    pub fn errors(&self) -> String {
        let errors = self.reports.iter().filter(|report| report["severity"]["level"] == "ERROR");
        let line = |report: &Value| {
            // Web interfaces offer to go on when they find the option.
            let way =
                if report["severity"]["force_code"] == "FORCE" { ", use --force to override" } else { "" };
            Some(format!("Error: {}{way}\n", report["message"]["message"].as_str()?))
        };
        errors.filter_map(line).collect()
    }

    /// The code of the first report.
    pub fn code(&self) -> &str {
        self.reports.first().and_then(|report| report["message"]["code"].as_str()).unwrap_or("")
    }
}

/// Carries a call out and waits for its end.
pub async fn carry_out(directory: &Path, user: &User, order: &Order) -> Ended {
    let mut reports = Vec::new();
    let (end, result) = follow(directory, user, order, |report| reports.push(report)).await;
    Ended { end, reports, result }
}

/// Carries a call out; hands its reports on as they arise.
pub async fn follow(
    directory: &Path,
    user: &User,
    order: &Order,
    mut tell: impl FnMut(Value),
) -> (End, Value) {
    if let Some(answer) = own(directory, user, order).await {
        return match answer {
            Ok(result) => (End::Success, result),
            Err(report) => {
                tell(report);
                (End::Fail, Value::Null)
            }
        };
    }
    let request = json!({
        "command": order.command,
        "is_old": order.is_old,
        "params": order.params,
        "request_timeout": order.request_timeout,
        "allowed": access::given(directory, user),
    });
    let broken = (End::Broken, Value::Null);
    let Ok(mut child) = crate::command::as_user(user, "pcs").arg(WORD).stdin(Stdio::piped()).spawn() else {
        return broken;
    };
    let (Some(mut input), Some(output)) = (child.stdin.take(), child.stdout.take()) else { return broken };
    // All of it is read before anything is answered.
    if input.write_all(request.to_string().as_bytes()).await.is_err() {
        return broken;
    }
    drop(input);
    let mut lines = BufReader::new(output.take(MAX_ANSWER_BYTES)).lines();
    loop {
        let line = match tokio::time::timeout(SILENCE, lines.next_line()).await {
            Ok(Ok(Some(line))) => line,
            Ok(_) => return broken,
            Err(_) => return (End::Late, Value::Null),
        };
        let Ok(mut said) = serde_json::from_str::<Value>(&line) else { return broken };
        if said.get("report").is_some() {
            tell(said["report"].take());
            continue;
        }
        let end = if said["end"] == "SUCCESS" { End::Success } else { End::Fail };
        return (end, said["result"].take());
    }
}

/// A report of the daemon's own.
fn report(code: &str, text: &str) -> Value {
    json!({
        "severity": {"level": "ERROR", "force_code": null},
        "message": {"code": code, "message": text, "payload": {}},
        "context": null,
    })
}

enum Own {
    Configs,
    Daemons,
    AddCluster,
}

/// What is about the daemon's own files and this host is answered by the daemon itself.
async fn own(directory: &Path, user: &User, order: &Order) -> Option<Result<Value, Value>> {
    let (call, access) = match (order.command.as_str(), order.is_old) {
        ("cfgsync-get-configs/v1", true) | ("pcs_cfgsync.get_configs", false) => {
            (Own::Configs, access::Access::Full)
        }
        ("cluster.get_host_daemons_info", false) => (Own::Daemons, access::Access::Read),
        ("manage_clusters.add_existing_cluster", false) => (Own::AddCluster, access::Access::Full),
        _ => return None,
    };
    if !access::is_allowed(directory, user, access) {
        return Some(Err(report("NOT_AUTHORIZED", "Current user is not authorized for this operation")));
    }
    let text = |name: &str| order.params.get(name).and_then(Value::as_str);
    Some(match call {
        Own::Configs => configs(directory, text("cluster_name").unwrap_or("")),
        Own::Daemons => Ok(remote::daemons().await),
        Own::AddCluster => add_cluster(directory, text("node_name")).await,
    })
}

/// In a box, as it makes calls of the library itself.
fn add_cluster<'a>(
    directory: &'a Path,
    node: Option<&'a str>,
) -> Pin<Box<dyn Future<Output = Result<Value, Value>> + Send + 'a>> {
    Box::pin(async move {
        let missing =
            || report("COMMAND_INVALID_PAYLOAD", "Invalid command payload: missing field `node_name`");
        let added = clusters::add_known(directory, node.ok_or_else(missing)?).await;
        added.map(|()| Value::Null).map_err(|text| report("OTHER", &text))
    })
}

fn configs(directory: &Path, asked: &str) -> Result<Value, Value> {
    let found = sync::get(directory, &remote::cluster_name(), asked);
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
