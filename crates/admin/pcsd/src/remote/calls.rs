//! The calls that nodes make to each other: `/remote/NAME`, as pcsd answers them. What web interfaces change is in
//! [`changes`].

use std::collections::HashMap;
use std::path::Path;
use std::time::Duration;

use serde_json::{Map, Value, json};
use sys::service::has_unit;

use crate::auth::user::User;
use crate::auth::{access, permissions};
use crate::http::answer::Answer;
use crate::http::certificate::TlsConfig;
use crate::node::local::{COROSYNC_CONF, check_host, cluster_name, members, software, totem};
use crate::node::services::systemctl;
use crate::node::{files, known_hosts, sync};
use crate::peers::forward::{Outgoing, Reply, sync_configs};
use crate::peers::{forward, overview};
use crate::remote::{add_ons, legacy, status};
use crate::worker::client::{End, Order};
use crate::worker::command::Ended;
use crate::worker::{client, command};

/// Time for what starts, stops or destroys a cluster on this node.
const LONG: Duration = Duration::from_secs(600);
const SHORT: Duration = Duration::from_secs(60);
/// Time for the other nodes to say whether they let this one in, while somebody waits for its state.
const CHECK_AUTH_TIMEOUT: Duration = Duration::from_secs(3);
/// Calls that are meant for another node when this field names one.
const FOR_OTHERS: [(&str, &str); 6] = [
    ("cluster_start", "name"),
    ("cluster_stop", "name"),
    ("cluster_enable", "name"),
    ("cluster_disable", "name"),
    ("config_restore", "name"),
    ("status", "node"),
];

/// Facts that the calls need.
pub struct Place<'a> {
    pub directory: &'a Path,
    /// In whose name the call is carried out.
    pub user: &'a User,
    pub tls: &'a TlsConfig,
}

/// Answers a call of an authorised asker. `None`: there is no such call.
pub async fn call(name: &str, form: &HashMap<String, String>, place: &Place<'_>) -> Option<Answer> {
    let field = FOR_OTHERS.iter().find(|(call, _)| *call == name).map(|(_, field)| *field);
    let node = field.and_then(|field| form.get_key_value(field));
    // Only a question is for this node when the name is empty: nothing is stopped on a guess.
    if let Some((field, node)) = node.filter(|(_, node)| !node.is_empty() || name != "status") {
        return Some(hand_on(name, form, field, node, place).await);
    }
    if let Some(change) = legacy::find(name) {
        let needed = legacy::needed(change, form);
        if !needed.into_iter().all(|access| access::is_allowed(place.directory, place.user, access)) {
            return Some(Answer::denied());
        }
        return Some(legacy::carry_out(change, form, place.directory, place.user).await);
    }
    if let Some(answer) = settings(name, form, place).await {
        return Some(answer);
    }
    if let Some(answer) = add_ons::call(name, form, place).await {
        return Some(answer);
    }
    states(name, form, place).await
}

/// Has another node carry a call out.
async fn hand_on(
    name: &str,
    form: &HashMap<String, String>,
    field: &str,
    node: &str,
    place: &Place<'_>,
) -> Answer {
    use base64::Engine as _;
    let written = |(name, value): (&String, &String)| {
        // The only field that is no text.
        let packed =
            (name == "tarball").then(|| base64::engine::general_purpose::STANDARD.decode(value).ok());
        let bytes = packed.flatten().unwrap_or_else(|| value.clone().into_bytes());
        let [name, value] = [name.as_bytes(), &bytes].map(form_urlencoded::byte_serialize);
        name.chain(["="]).chain(value).collect::<String>()
    };
    let fields: Vec<String> = form.iter().filter(|(name, _)| *name != field).map(written).collect();
    let question =
        Outgoing::post(format!("remote/{name}"), "application/x-www-form-urlencoded", fields.join("&"));
    // A node that is gone would be waited for as long as one that is stopping its services.
    let there = forward::check_auth(place.directory, &[node.to_string()], place.user, SHORT).await.pop();
    let reply = match there {
        Some((_, reply @ (Reply::NotAuthorized | Reply::Unreachable(_)))) => reply,
        _ => forward::ask_node(place.directory, node, place.user, &question, LONG).await,
    };
    match reply {
        Reply::Answer(answer) => answer,
        Reply::NotAuthorized => {
            Answer::bad(format!("Unable to authenticate to {node}, try running 'pcs host auth {node}'"))
        }
        Reply::Unreachable(reason) => Answer::bad(format!("Unable to connect to {node}: {reason}")),
    }
}

/// Starting and stopping, and what is known of the state.
async fn states(name: &str, form: &HashMap<String, String>, place: &Place<'_>) -> Option<Answer> {
    let all = form.get("all").is_some_and(|value| value == "1");
    Some(match name {
        "check_auth" => Answer::ok(json!({"success": true}).to_string()),
        "check_host" => Answer::ok(check_host().await.to_string()),
        // It ends with 1 when something is lacking.
        "relevo_doctor" => Answer::ok(command::run("doctor", &["--json"], SHORT).await.stdout),
        "get_sw_versions" => Answer::ok(software().to_string()),
        "capabilities" => Answer::ok(capabilities()),
        "manage_services" => match data(form) {
            Ok(actions) => Answer::ok(manage_services(&actions).await.to_string()),
            Err(text) => Answer::bad(format!("Invalid input data format: {text}")),
        },
        "cluster_start" => plain(pcs(place.user, &["cluster", "start"], all).await),
        "cluster_stop" => plain(stop(place.user, form, all).await),
        "cluster_enable" => said(pcs(place.user, &["cluster", "enable"], all).await, "Cluster Enabled"),
        "cluster_disable" => said(pcs(place.user, &["cluster", "disable"], all).await, "Cluster Disabled"),
        "cluster_destroy" => {
            said(pcs(place.user, &["cluster", "destroy"], all).await, "Successfully destroyed cluster")
        }
        "pacemaker_node_status" => Answer::ok(status::local_node(place.user).await.to_string()),
        "status" => match form.get("version").map_or("1", String::as_str) {
            "2" => Answer::ok(node_status(form, place).await.to_string()),
            other => Answer::bad(format!("Unsupported version '{other}' of status requested")),
        },
        "cluster_status" => {
            cluster_status(place).await.map_or_else(Answer::denied, |told| Answer::ok(told.to_string()))
        }
        "remove_nodes_from_cib" => remove_nodes(place.user, form).await,
        "cluster_status_plaintext" => {
            library_call("status-full-cluster-status-plaintext/v1", form, place).await
        }
        "cluster_add_nodes" => library_call("cluster-add-nodes/v1", form, place).await,
        "get_quorum_info" => quorum_info().await,
        "get_cluster_properties_definition" => {
            let ended =
                command::run_as(place.user, "pcs", &["property", "get_cluster_properties_definition"], SHORT);
            let ended = ended.await;
            if ended.is_success() { Answer::ok(ended.stdout) } else { Answer::bad("{}") }
        }
        "get_avail_resource_agents" => agents(place).await,
        _ => return None,
    })
}

/// Files, keys, tokens, permissions.
async fn settings(name: &str, form: &HashMap<String, String>, place: &Place<'_>) -> Option<Answer> {
    Some(match name {
        "put_file" | "remove_file" if !may_change_files(form, place) => Answer::denied(),
        "put_file" => with_json(form, files::put),
        "remove_file" => with_json(form, files::remove),
        "get_corosync_conf" => match std::fs::read_to_string(COROSYNC_CONF) {
            Ok(text) => Answer::ok(text),
            Err(_) => Answer::bad("Unable to read corosync.conf"),
        },
        "set_corosync_conf" => set_corosync_conf(form),
        "reload_corosync_conf" => reload_corosync_conf().await,
        "known_hosts_change" => match data(form).and_then(|data| known_hosts::change(place.directory, &data))
        {
            Ok(()) => Answer::ok(""),
            Err(text) => Answer::bad(format!("Incorrect format of request data: {text}")),
        },
        "get_cluster_known_hosts" => {
            // Tokens for the other clusters of the list are not this cluster's to give away.
            let (mut hosts, members) = (known_hosts::hosts(place.directory), members());
            hosts.retain(|name, _| members.contains(name));
            Answer::ok(Value::Object(hosts).to_string())
        }
        "get_sync_capabilities" => {
            Answer::ok(json!({"syncable_configs": ["known-hosts", "pcs_settings.conf"]}).to_string())
        }
        "get_configs" => {
            let asked = form.get("cluster_name").map_or("", String::as_str);
            Answer::ok(sync::get(place.directory, &cluster_name(), asked).to_string())
        }
        "set_configs" => {
            Answer::ok(sync::set(place.directory, &cluster_name(), form.get("configs")).to_string())
        }
        "set_sync_options" => match sync::set_options(place.directory, form) {
            Ok(text) => Answer::ok(text),
            Err(text) => Answer::bad(text),
        },
        "get_permissions" => Answer::ok(permissions::get(place.directory).to_string()),
        "set_permissions" => set_permissions(form, place).await,
        "set_certs" => {
            let text = |name: &str| form.get(name).map_or("", |text| text.trim());
            match place.tls.set(place.directory, text("ssl_cert"), text("ssl_key")) {
                Ok(()) => Answer::ok("success"),
                Err(text) => Answer::bad(text),
            }
        }
        "config_restore" => {
            use base64::Engine as _;
            let packed = form
                .get("tarball")
                .and_then(|text| base64::engine::general_purpose::STANDARD.decode(text).ok());
            let Some(bytes) = packed.filter(|bytes| !bytes.is_empty()) else {
                return Some(Answer::ok("Error: Invalid tarball"));
            };
            let ended =
                command::run_with(place.user, "pcs", &["config", "restore", "--local"], bytes, LONG).await;
            let errors = ended.stderr.trim();
            let text = if ended.is_success() {
                "Succeeded"
            } else if errors.is_empty() {
                "Error"
            } else {
                errors
            };
            Answer::ok(text)
        }
        _ => return None,
    })
}

/// A call of the library whose arguments are in a form, answered in the older way.
async fn library_call(name: &str, form: &HashMap<String, String>, place: &Place<'_>) -> Answer {
    let answer = |status: &str, text: Option<&str>, reports: Vec<Value>, data: Value| {
        Answer::ok(
            json!({"status": status, "status_msg": text, "report_list": reports, "data": data}).to_string(),
        )
    };
    let Ok(params) = data(form) else {
        return answer("input_error", Some("Input is not valid JSON object"), Vec::new(), Value::Null);
    };
    let order = Order { is_old: true, ..Order::new(name, params) };
    let ended = client::carry_out(place.directory, place.user, &order).await;
    let report = |report: &Value| {
        json!({
            "severity": report["severity"]["level"], "forceable": report["severity"]["force_code"],
            "code": report["message"]["code"], "info": report["message"]["payload"],
            "report_text": report["message"]["message"],
        })
    };
    let reports = ended.reports.iter().map(report).collect();
    match ended.end {
        End::Success => answer("success", None, reports, ended.result),
        End::Fail if ended.code() == "NOT_AUTHORIZED" => {
            answer("permission_denied", Some("Permission denied"), Vec::new(), Value::Null)
        }
        End::Fail => answer("error", None, reports, Value::Null),
        End::Broken | End::Late => answer("exception", None, reports, Value::Null),
    }
}

async fn node_status(form: &HashMap<String, String>, place: &Place<'_>) -> Value {
    let is_set = |name: &str| form.get(name).is_some_and(|value| value == "1");
    // Web interfaces ask for the operations; commands do not, and need not wait for other nodes.
    let others = if is_set("operations") && !is_set("skip_auth_check") { members() } else { Vec::new() };
    let name = cluster_name();
    let (mut all, replies) = tokio::join!(
        status::of_node(place.user, &name, is_set("operations")),
        forward::check_auth(place.directory, &others, place.user, CHECK_AUTH_TIMEOUT)
    );
    all["cluster_uuid"] = totem("cluster_uuid").into();
    all["node"]["warning_list"] = overview::not_authorized(&replies).into_iter().collect();
    all
}

async fn cluster_status(place: &Place<'_>) -> Option<Value> {
    let name = cluster_name();
    if name.is_empty() {
        return Some(json!({"cluster_name": null, "error_list": [], "warning_list": [], "quorate": null,
            "status": "unknown", "node_list": [], "resource_list": []}));
    }
    overview::ask(place.directory, place.user, &name, &members()).await
}

async fn set_permissions(form: &HashMap<String, String>, place: &Place<'_>) -> Answer {
    let text = form.get("json_data").map_or("", String::as_str);
    let text = match permissions::set(place.directory, place.user, text) {
        Ok(text) => text,
        Err(permissions::Refusal::Wrong(text)) => return Answer::bad(text),
        Err(permissions::Refusal::Denied(text)) => return Answer { code: 403, text },
    };
    let name = cluster_name();
    if !name.is_empty() {
        // The other nodes have the same; who is away gets it with the next change.
        let configs = json!({permissions::FILE: {"type": "file", "text": text}});
        sync_configs(place.directory, &name, &configs).await;
    }
    Answer::ok("Permissions saved")
}

/// All agents for resources, by their full names.
async fn agents(place: &Place<'_>) -> Answer {
    let order = Order::new("resource_agent.get_agents_list", json!({}));
    let found = client::carry_out(place.directory, place.user, &order).await.result;
    let all = found["names"].as_array().cloned().unwrap_or_default();
    let agents: Map<String, Value> = all
        .into_iter()
        .filter(|name| name["standard"] != "stonith")
        .map(|name| {
            let parts = ["standard", "provider", "type"].iter().filter_map(|part| name[part].as_str());
            let full = parts.collect::<Vec<_>>().join(":");
            let told = json!({"full_name": full, "class": name["standard"], "provider": name["provider"], "type": name["type"]});
            (full, told)
        })
        .collect();
    Answer::ok(Value::Object(agents).to_string())
}

/// What this daemon can do, in the words of pcs.
pub fn capabilities() -> String {
    json!({"pcsd_capabilities": pacemaker_client::versions::capabilities(pacemaker_client::versions::Part::Pcsd)})
        .to_string()
}

pub fn data(form: &HashMap<String, String>) -> Result<Value, String> {
    let text = form.get("data_json").ok_or("'data_json' is missing")?;
    serde_json::from_str(text).map_err(|error| error.to_string())
}

/// What cannot be read is refused later, with a reason.
fn may_change_files(form: &HashMap<String, String>, place: &Place<'_>) -> bool {
    let files = data(form).ok().and_then(|data| data.as_object().cloned()).unwrap_or_default();
    files::may_change(&files, |access| access::is_allowed(place.directory, place.user, access))
}

fn with_json(
    form: &HashMap<String, String>,
    work: impl Fn(&Map<String, Value>) -> Result<Value, String>,
) -> Answer {
    let result = data(form).and_then(|data| match data.as_object() {
        Some(items) => work(items),
        None => Err("an object is expected".into()),
    });
    match result {
        Ok(value) => Answer::ok(value.to_string()),
        Err(text) => Answer::bad(format!("Invalid input data format: {text}")),
    }
}

/// The service of a remote node, which Pacemaker's own package brings. Nothing else is started in this way.
const REMOTE: &str = "pacemaker_remote";

async fn manage_services(actions: &Value) -> Value {
    let mut results = Map::new();
    for (id, action) in actions.as_object().into_iter().flatten() {
        let verb = action["command"].as_str().unwrap_or_default();
        let is_known = action["service"] == REMOTE && matches!(verb, "start" | "stop" | "enable" | "disable");
        let (code, message) = match is_known {
            true if !has_unit(REMOTE) => ("fail", format!("{REMOTE} is not installed on this host")),
            true if systemctl(verb, REMOTE).await => ("success", String::new()),
            true => ("fail", format!("see: systemctl status {REMOTE}")),
            false => ("fail", "this service cannot be managed from other nodes".to_string()),
        };
        results.insert(id.clone(), json!({"code": code, "message": message}));
    }
    json!({ "actions": results })
}

async fn pcs(user: &User, words: &[&str], all: bool) -> Ended {
    let mut arguments = words.to_vec();
    if all {
        arguments.push("--all");
    }
    command::run_as(user, "pcs", &arguments, LONG).await
}

async fn stop(user: &User, form: &HashMap<String, String>, all: bool) -> Ended {
    let mut words = vec!["cluster", "stop"];
    match form.get("component").map(|text| text.to_ascii_lowercase()).as_deref() {
        Some("pacemaker") => words.push("--pacemaker"),
        Some("corosync") => words.push("--corosync"),
        _ => {}
    }
    if form.contains_key("force") {
        words.push("--force");
    }
    pcs(user, &words, all).await
}

fn plain(ended: Ended) -> Answer {
    if ended.is_success() { Answer::ok(ended.stderr) } else { Answer::bad(ended.stdout + &ended.stderr) }
}

fn said(ended: Ended, text: &str) -> Answer {
    if ended.is_success() { Answer::ok(text) } else { Answer::bad(ended.stdout + &ended.stderr) }
}

async fn quorum_info() -> Answer {
    let ended = command::run("corosync-quorumtool", &["-p", "-s"], SHORT).await;
    // Its status says whether there is quorum, not whether it worked.
    if ended.stdout.is_empty() { Answer::bad(ended.stderr) } else { Answer::ok(ended.stdout) }
}

fn set_corosync_conf(form: &HashMap<String, String>) -> Answer {
    match form.get("corosync_conf").filter(|text| !text.trim().is_empty()) {
        None => Answer::bad("Invalid corosync.conf"),
        Some(text) => match sys::file::replace(Path::new(COROSYNC_CONF), text.as_bytes(), 0o644) {
            Ok(()) => Answer::ok("Succeeded"),
            Err(error) => Answer::bad(format!("{COROSYNC_CONF}: {error}")),
        },
    }
}

/// Lets the manager of this node forget nodes that are no longer members.
async fn remove_nodes(user: &User, form: &HashMap<String, String>) -> Answer {
    let names = data(form).and_then(|data| {
        let list = data.get("node_list").and_then(Value::as_array).ok_or("node_list should be an Array")?;
        let names = list.iter().map(|name| name.as_str().filter(|name| !name.starts_with('-')));
        names
            .map(|name| name.map(str::to_string).ok_or("a node's name is expected"))
            .collect::<Result<Vec<_>, _>>()
            .map_err(str::to_string)
    });
    let names = match names {
        Ok(names) => names,
        Err(text) => return Answer::bad(format!("Invalid input data format: {text}")),
    };
    let words: Vec<&str> =
        ["cluster", "remove_nodes_from_cib"].into_iter().chain(names.iter().map(String::as_str)).collect();
    let ended = pcs(user, &words, false).await;
    let (code, message) = if ended.is_success() {
        ("success", String::new())
    } else {
        ("failed", ended.stdout + &ended.stderr)
    };
    Answer::ok(json!({"code": code, "message": message.trim()}).to_string())
}

async fn reload_corosync_conf() -> Answer {
    if !systemctl("is-active", "corosync").await {
        return Answer::ok(json!({"code": "not_running", "message": null}).to_string());
    }
    let ended = command::run("corosync-cfgtool", &["-R"], SHORT).await;
    let (code, message) = if ended.is_success() { ("reloaded", "") } else { ("failed", ended.stderr.trim()) };
    Answer::ok(json!({"code": code, "message": message}).to_string())
}
