//! The `/remote/NAME` calls that pcs and other nodes make. The configuration changes of pcs-web-ui are in [`legacy`].

use std::collections::HashMap;
use std::path::Path;
use std::time::Duration;

use admin::host::network::{self, Network};
use admin::{Code, Force, ForceFlag};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use corosync_conf::{File, ReadError};
use operations::{ClusterOperation, Daemon, LocalOperation, Operation};
use privileges::Entrance;
use procedures::maintenance::inquiry;
use serde_json::{Map, Value, json};
use sys::service::has_unit;

use crate::auth::user::User;
use crate::auth::{access, permissions};
use crate::http::answer::Answer;
use crate::http::certificate::TlsConfig;
use crate::http::request::{DataError, data};
use crate::node::local::{COROSYNC_CONF, Cluster, check_host, software};
use crate::node::services::systemctl;
use crate::node::sync::Schedule;
use crate::node::{files, known_hosts, logs, programs, renewal, sync};
use crate::node_calls::{add_ons, status};
use crate::pcs_web_ui::legacy;
use crate::peers::forward::Reply;
use crate::peers::{convergence, forward, overview};
use crate::web_pages::handover;
use crate::web_pages::jobs::Jobs;
use crate::worker::client;
use crate::worker::client::{Call, End};
use crate::worker::protocol::Message;

/// The timeout for starting, stopping or destroying the cluster on this node.
const LONG: Duration = Duration::from_secs(600);
const SHORT: Duration = Duration::from_secs(60);
/// The timeout for checking tokens with the other nodes during a status request.
const CHECK_AUTH_TIMEOUT: Duration = Duration::from_secs(3);
/// Calls that are forwarded if this field names another node.
const FOR_OTHERS: [(&str, &str); 6] = [
    ("cluster_start", "name"),
    ("cluster_stop", "name"),
    ("cluster_enable", "name"),
    ("cluster_disable", "name"),
    ("config_restore", "name"),
    ("status", "node"),
];

/// The context of a call.
pub struct CallContext<'a> {
    pub directory: &'a Path,
    /// The user on whose behalf the call runs.
    pub user: &'a User,
    /// `None` if the call has not come through the HTTPS server.
    pub tls: Option<&'a TlsConfig>,
    /// The same.
    pub jobs: Option<&'a Jobs>,
}

/// Answers a call if the user has its privileges; `None` if there is no such call.
pub async fn call(name: &str, form: &HashMap<String, String>, context: &CallContext<'_>) -> Option<Answer> {
    let listed = Entrance::Remote(name).privilege()?;
    let needed =
        if name == legacy::SET_PROPERTIES { legacy::property_privileges(form) } else { vec![listed] };
    if !needed.into_iter().all(|privilege| access::may(context.directory, context.user, privilege)) {
        return Some(Answer::denied());
    }
    let field = FOR_OTHERS.iter().find(|(call, _)| *call == name).map(|(_, field)| *field);
    let node = field.and_then(|field| form.get_key_value(field));
    // An empty name means this node only for a query. A node is never stopped on a guess.
    if let Some((field, node)) = node.filter(|(_, node)| !node.is_empty() || name != "status") {
        return Some(forward_call(name, form, field, node, context).await);
    }
    if let Some(change) = legacy::find(name) {
        return Some(legacy::execute(change, form, context.directory, context.user).await);
    }
    if let Some(answer) = about_cluster(name, form, context).await {
        return Some(answer);
    }

    let had_no_cluster = corosync_conf::is_absent(COROSYNC_CONF);
    if let Some(answer) = settings(name, form, context).await {
        let has_joined = had_no_cluster && !corosync_conf::is_absent(COROSYNC_CONF);
        if has_joined && !Schedule::read(context.directory).is_suspended {
            // The periodic exchange repeats this, and logs a failure.
            let _ = convergence::exchange(context.directory).await;
        }
        return Some(answer);
    }
    if let Some(answer) = add_ons::call(name, form, context.user).await {
        return Some(answer);
    }
    states(name, form, context).await
}

/// Forwards a call to another node.
async fn forward_call(
    name: &str,
    form: &HashMap<String, String>,
    field: &str,
    node: &str,
    context: &CallContext<'_>,
) -> Answer {
    let written = |(name, value): (&String, &String)| {
        // This is the only binary field.
        let packed = (name == "tarball").then(|| STANDARD.decode(value).ok());
        let bytes = packed.flatten().unwrap_or_else(|| value.clone().into_bytes());
        let [name, value] = [name.as_bytes(), &bytes].map(form_urlencoded::byte_serialize);
        name.chain(["="]).chain(value).collect::<String>()
    };
    let fields: Vec<String> = form.iter().filter(|(name, _)| *name != field).map(written).collect();
    let question = pcsd_client::Request::post(
        format!("remote/{name}"),
        "application/x-www-form-urlencoded",
        fields.join("&"),
    );
    // Check first, or an unreachable node would get the long timeout of one that is stopping its services.
    let there = forward::check_auth(context.directory, &[node.to_string()], context.user, SHORT).await.pop();
    let reply = match there {
        Some((_, reply @ (Reply::NotAuthorized | Reply::Unreachable(_)))) => reply,
        _ => forward::ask_node(context.directory, node, context.user, &question, LONG).await,
    };
    match reply {
        Reply::Answer(answer) => answer,
        Reply::NotAuthorized => {
            Answer::bad(format!("Unable to authenticate to {node}, try running 'pcs host auth {node}'"))
        }
        Reply::Unreachable(reason) => Answer::bad(format!("Unable to connect to {node}: {reason}")),
    }
}

/// The calls that start, stop or query the cluster.
async fn states(name: &str, form: &HashMap<String, String>, context: &CallContext<'_>) -> Option<Answer> {
    let all = form.get("all").is_some_and(|value| value == "1");
    Some(match name {
        "check_auth" => Answer::ok(json!({"success": true}).to_string()),
        "check_host" => Answer::ok(check_host().await.to_string()),
        // The doctor exits with 1 when it finds a problem.
        "relevo_doctor" => Answer::ok(programs::run("doctor", &["--json"], SHORT).await.stdout),
        network::CALL => host_network(form).await,
        inquiry::CALL => maintenance(form, context).await,
        handover::CALL => handover::answer(context.jobs, context.user, form).await,
        logs::CALL => log(form, context.user).await,
        "get_sw_versions" => Answer::ok(software().to_string()),
        "capabilities" => Answer::ok(capabilities()),
        "manage_services" => match data(form) {
            Ok(actions) => Answer::ok(manage_services(&actions).await.to_string()),
            Err(text) => Answer::bad(format!("Invalid input data format: {text}")),
        },
        "cluster_start" => {
            cluster(context.user, ClusterOperation::Start { all, wait: false }, false, None).await
        }
        "cluster_stop" => {
            let only = match form.get("component").map(|text| text.to_ascii_lowercase()).as_deref() {
                Some("pacemaker") => Some(Daemon::Pacemaker),
                Some("corosync") => Some(Daemon::Corosync),
                _ => None,
            };
            cluster(context.user, ClusterOperation::Stop { all, only }, form.contains_key("force"), None)
                .await
        }
        "cluster_enable" => {
            cluster(context.user, ClusterOperation::Enable { all }, false, Some("Cluster Enabled")).await
        }
        "cluster_disable" => {
            cluster(context.user, ClusterOperation::Disable { all }, false, Some("Cluster Disabled")).await
        }
        "cluster_destroy" => {
            cluster(
                context.user,
                ClusterOperation::Destroy { all },
                false,
                Some("Successfully destroyed cluster"),
            )
            .await
        }
        "pacemaker_node_status" => Answer::ok(status::local_node(context.user).await.to_string()),
        "remove_nodes_from_cib" => remove_nodes(context.user, form).await,
        "cluster_status_plaintext" => {
            library_call("status-full-cluster-status-plaintext/v1", form, context).await
        }
        "cluster_add_nodes" => library_call("cluster-add-nodes/v1", form, context).await,
        "get_quorum_info" => quorum_info().await,
        "get_cluster_properties_definition" => {
            let outcome =
                client::run(context.user, Operation::PropertyDefinitions, Force::default(), SHORT).await;
            if outcome.is_success() { Answer::ok(outcome.result.to_string()) } else { Answer::bad("{}") }
        }
        "get_avail_resource_agents" => agents(context).await,
        _ => return None,
    })
}

async fn host_network(form: &HashMap<String, String>) -> Answer {
    let Some(question) = data(form).ok().and_then(|data| serde_json::from_value(data).ok()) else {
        return Answer::bad("Invalid input data format");
    };
    match tokio::task::spawn_blocking(move || Network::of_this_host(&question)).await {
        Ok(Ok(network)) => Answer::ok(json!(network).to_string()),
        Ok(Err(error)) => Answer::bad(error.to_string()),
        Err(error) => Answer::bad(error.to_string()),
    }
}

/// A process of its own answers, because it runs resource agents. ACLs filter neither its probes nor its answer.
async fn maintenance(form: &HashMap<String, String>, context: &CallContext<'_>) -> Answer {
    let user = context.user;
    if !access::is_allowed(context.directory, user, privileges::Permission::Full) {
        let shown = crate::web_pages::context::read("", user).await;
        if !shown.is_whole_for(user) || shown.is_read_only_for(user) {
            return Answer::denied();
        }
    }

    let text = form.get(inquiry::FIELD).map(String::as_str).unwrap_or_default();
    let Ok(question) = serde_json::from_str::<inquiry::Question>(text) else {
        return Answer { code: 400, text: "invalid question".into() };
    };
    let limit = Duration::from_secs(inquiry::TIMEOUT_S);
    Answer::ok(programs::run("rolling", &["answer", &json!(question).to_string()], limit).await.stdout)
}

/// The end of a log of this node. Logs are not filtered by ACLs.
async fn log(form: &HashMap<String, String>, user: &User) -> Answer {
    if !crate::web_pages::context::read("", user).await.is_whole_for(user) {
        return Answer::denied();
    }
    let text = |name: &str| form.get(name).cloned().unwrap_or_default();
    let filter = web::Filter {
        show: text("source"),
        text: text("words"),
        level: text("level"),
        ..web::Filter::default()
    };
    logs::read(&filter).await.map_or_else(Answer::bad, |log| Answer::ok(json!(log).to_string()))
}

/// The calls whose answer depends on the cluster that this node is in.
async fn about_cluster(
    name: &str,
    form: &HashMap<String, String>,
    context: &CallContext<'_>,
) -> Option<Answer> {
    if !matches!(
        name,
        "status" | "cluster_status" | "get_cluster_known_hosts" | "get_configs" | "set_configs"
    ) {
        return None;
    }
    let cluster = match Cluster::find() {
        Ok(cluster) => cluster,
        Err(error) => return Some(Answer::bad(error.to_string())),
    };

    let cluster = cluster.as_ref();
    let ours = cluster.map(Cluster::name);
    Some(match name {
        "status" => match form.get("version").map_or("1", String::as_str) {
            "2" => Answer::ok(node_status(form, cluster, context).await.to_string()),
            other => Answer::bad(format!("Unsupported version '{other}' of status requested")),
        },
        "cluster_status" => cluster_status(cluster, context)
            .await
            .map_or_else(Answer::denied, |reported| Answer::ok(reported.to_string())),
        "get_cluster_known_hosts" => {
            // The tokens of other clusters on the list must not be disclosed.
            let members = cluster.map(Cluster::members).unwrap_or_default();
            json_or_error(known_hosts::entries(context.directory, &members).map(Value::Object))
        }
        "get_configs" => {
            let asked = form.get("cluster_name").map_or("", String::as_str);
            json_or_error(sync::get(context.directory, ours, asked))
        }
        "set_configs" => Answer::ok(sync::set(context.directory, ours, form).to_string()),
        _ => return None,
    })
}

fn json_or_error(result: Result<Value, impl ToString>) -> Answer {
    match result {
        Ok(value) => Answer::ok(value.to_string()),
        Err(error) => Answer::bad(error.to_string()),
    }
}

/// The calls about files, keys, tokens and permissions.
async fn settings(name: &str, form: &HashMap<String, String>, context: &CallContext<'_>) -> Option<Answer> {
    Some(match name {
        "put_file" | "remove_file" if !may_change_files(form, context) => Answer::denied(),
        "put_file" => with_json(form, files::put),
        "remove_file" => with_json(form, files::remove),
        "get_corosync_conf" => match File::read(COROSYNC_CONF).and_then(File::into_editable_text) {
            Ok(text) => Answer::ok(text),
            Err(ReadError::Absent { .. }) => Answer::bad("Unable to read corosync.conf"),
            Err(error) => {
                Answer::bad(format!("Unable to read corosync.conf: {}", std::io::Error::from(error)))
            }
        },
        "set_corosync_conf" => set_corosync_conf(form),
        "reload_corosync_conf" => reload_corosync_conf().await,
        "known_hosts_change" => {
            let invalid = |error: &dyn std::error::Error| {
                Answer::bad(format!("Incorrect format of request data: {error}"))
            };
            match data(form) {
                Ok(data) => match known_hosts::change(context.directory, &data) {
                    Ok(()) => Answer::ok(""),
                    Err(known_hosts::ChangeError::Request(error)) => invalid(&error),
                    Err(error) => Answer::bad(error.to_string()),
                },
                Err(error) => invalid(&error),
            }
        }
        pcsd_client::renewal::CALL => {
            match data(form).ok().and_then(|data| serde_json::from_value(data).ok()) {
                Some(request) => {
                    json_or_error(renewal::renew(context.directory, &request).map(|done| json!(done)))
                }
                None => Answer::bad("Invalid input data format"),
            }
        }
        "get_sync_capabilities" => {
            Answer::ok(json!({"syncable_configs": ["known-hosts", "pcs_settings.conf"]}).to_string())
        }
        "set_sync_options" => match sync::set_options(context.directory, form) {
            Ok(text) => Answer::ok(text),
            Err(error) => Answer::bad(error.to_string()),
        },
        "get_permissions" => json_or_error(permissions::get(context.directory)),
        "set_permissions" => set_permissions(form, context).await,
        "set_certs" => {
            let text = |name: &str| form.get(name).map_or("", |text| text.trim());
            match context.tls?.set(context.directory, text("ssl_cert"), text("ssl_key")) {
                Ok(()) => Answer::ok("success"),
                Err(error) => Answer::bad(error.to_string()),
            }
        }
        "config_restore" => restore(context.user, form).await,
        _ => return None,
    })
}

/// The handler has put the archive into the form as base64.
async fn restore(user: &User, form: &HashMap<String, String>) -> Answer {
    let is_valid = |text: &&String| STANDARD.decode(text).is_ok_and(|bytes| !bytes.is_empty());
    let Some(archive) = form.get("tarball").filter(is_valid) else {
        return Answer::ok("Error: Invalid tarball");
    };
    let operation = Operation::Local(LocalOperation::RestoreBackup(archive.clone()));
    let outcome = client::run(user, operation, Force::default(), LONG).await;
    match outcome.output().trim() {
        _ if outcome.is_success() => Answer::ok("Succeeded"),
        "" => Answer::ok("Error"),
        errors => Answer::ok(errors),
    }
}

/// Runs an API call whose arguments are in a form, and answers in the legacy format.
async fn library_call(name: &str, form: &HashMap<String, String>, context: &CallContext<'_>) -> Answer {
    let answer = |status: &str, text: Option<&str>, reports: Vec<Value>, data: Value| {
        Answer::ok(
            json!({"status": status, "status_msg": text, "report_list": reports, "data": data}).to_string(),
        )
    };
    let Ok(params) = data(form) else {
        return answer("input_error", Some("Input is not valid JSON object"), Vec::new(), Value::Null);
    };
    let order = Call { is_old: true, ..Call::new(name, params) };
    let ended = client::call(context.directory, context.user, &order).await;
    let report = |Message { json: report, .. }: &Message| {
        json!({
            "severity": report["severity"]["level"], "forceable": report["severity"]["force_code"],
            "code": report["message"]["code"], "info": report["message"]["payload"],
            "report_text": report["message"]["message"],
        })
    };
    let reports = ended.reports.iter().map(report).collect();
    match ended.end {
        End::Success => answer("success", None, reports, ended.result),
        End::Fail if ended.has_error(Code::NotAuthorized) => {
            answer("permission_denied", Some("Permission denied"), Vec::new(), Value::Null)
        }
        End::Fail => answer("error", None, reports, Value::Null),
        End::Crashed | End::TimedOut(_) => answer("exception", None, reports, Value::Null),
    }
}

async fn node_status(
    form: &HashMap<String, String>,
    cluster: Option<&Cluster>,
    context: &CallContext<'_>,
) -> Value {
    let is_set = |name: &str| form.get(name).is_some_and(|value| value == "1");
    // Only pcs-web-ui asks for the operations. pcs does not, and need not wait for the other nodes.
    let checks_auth = is_set("operations") && !is_set("skip_auth_check");
    let others = cluster.filter(|_| checks_auth).map(Cluster::members).unwrap_or_default();
    let name = cluster.map_or("", Cluster::name);
    let (mut all, replies) = tokio::join!(
        status::of_node(context.user, name, is_set("operations")),
        forward::check_auth(context.directory, &others, context.user, CHECK_AUTH_TIMEOUT)
    );
    all["cluster_uuid"] = cluster.and_then(Cluster::uuid).into();
    all["node"]["warning_list"] = overview::not_authorized(&replies).into_iter().collect();
    all
}

async fn cluster_status(cluster: Option<&Cluster>, context: &CallContext<'_>) -> Option<Value> {
    let Some(cluster) = cluster else {
        return Some(json!({"cluster_name": null, "error_list": [], "warning_list": [], "quorate": null,
            "status": "unknown", "node_list": [], "resource_list": []}));
    };
    overview::ask(context.directory, context.user, cluster.name(), &cluster.members()).await
}

async fn set_permissions(form: &HashMap<String, String>, context: &CallContext<'_>) -> Answer {
    let text = form.get("json_data").map_or("", String::as_str);
    match permissions::set(context.directory, context.user, text).await {
        Ok(saved) => Answer::ok(format!("Permissions saved\n{saved}").trim_end()),
        Err(refusal @ (permissions::Refusal::NeedsFull | permissions::Refusal::NeedsGrant)) => {
            Answer { code: 403, text: refusal.to_string() }
        }
        Err(refusal) => Answer::bad(refusal.to_string()),
    }
}

/// The full names of all resource agents.
async fn agents(context: &CallContext<'_>) -> Answer {
    let order = Call::new("resource_agent.get_agents_list", json!({}));
    let found = client::call(context.directory, context.user, &order).await.result;
    let all = found["names"].as_array().cloned().unwrap_or_default();
    let agents: Map<String, Value> = all
        .into_iter()
        .filter(|name| name["standard"] != "stonith")
        .map(|name| {
            let parts = ["standard", "provider", "type"].iter().filter_map(|part| name[part].as_str());
            let full = parts.collect::<Vec<_>>().join(":");
            let reported = json!({"full_name": full, "class": name["standard"], "provider": name["provider"], "type": name["type"]});
            (full, reported)
        })
        .collect();
    Answer::ok(Value::Object(agents).to_string())
}

/// The capabilities of this daemon, named as in pcs.
pub fn capabilities() -> String {
    json!({"pcsd_capabilities": pacemaker_client::versions::capabilities(pacemaker_client::versions::Part::Pcsd)})
        .to_string()
}

/// A malformed request passes this check, and is rejected later with a reason.
fn may_change_files(form: &HashMap<String, String>, context: &CallContext<'_>) -> bool {
    let files = data(form).ok().and_then(|data| data.as_object().cloned()).unwrap_or_default();
    files::may_change(&files, |privilege| access::may(context.directory, context.user, privilege))
}

fn with_json(
    form: &HashMap<String, String>,
    work: impl Fn(&Map<String, Value>) -> Result<Value, files::FileError>,
) -> Answer {
    let invalid = |error: &dyn std::error::Error| Answer::bad(format!("Invalid input data format: {error}"));
    match data(form) {
        Ok(Value::Object(items)) => {
            work(&items).map_or_else(|error| invalid(&error), |value| Answer::ok(value.to_string()))
        }
        Ok(_) => invalid(&DataError::Shape("an object is expected")),
        Err(error) => invalid(&error),
    }
}

/// The service of a Pacemaker Remote node. It is the only one that `manage_services` controls.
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

/// Runs an operation on the cluster. On success the answer is `text` or, without one, the operation's reports.
async fn cluster(user: &User, operation: ClusterOperation, is_forced: bool, text: Option<&str>) -> Answer {
    let force = Force::flags(is_forced.then_some(ForceFlag::Force));
    let outcome = client::run(user, Operation::Cluster(operation), force, LONG).await;
    match outcome.is_success() {
        true => Answer::ok(text.map_or_else(|| outcome.output(), str::to_string)),
        false => Answer::bad(outcome.output()),
    }
}

async fn quorum_info() -> Answer {
    let ended = programs::run("corosync-quorumtool", &["-p", "-s"], SHORT).await;
    // The exit status tells whether there is quorum, not whether the query succeeded.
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

/// Removes former members from this node's caches and from the CIB.
async fn remove_nodes(user: &User, form: &HashMap<String, String>) -> Answer {
    let names = data(form).and_then(|data| {
        let list = data
            .get("node_list")
            .and_then(Value::as_array)
            .ok_or(DataError::Shape("node_list should be an Array"))?;
        let names =
            list.iter().map(|name| name.as_str().filter(|name| !name.starts_with('-')).map(str::to_string));
        names.collect::<Option<Vec<_>>>().ok_or(DataError::Shape("a node name is expected"))
    });
    let names = match names {
        Ok(names) => names,
        Err(text) => return Answer::bad(format!("Invalid input data format: {text}")),
    };
    if names.is_empty() {
        return Answer::ok(json!({"code": "failed", "message": "Error: No nodes specified"}).to_string());
    }
    let outcome = client::run(
        user,
        Operation::Cluster(ClusterOperation::RemoveNodesFromCib(names)),
        Force::default(),
        LONG,
    )
    .await;
    let (code, message) =
        if outcome.is_success() { ("success", String::new()) } else { ("failed", outcome.output()) };
    Answer::ok(json!({"code": code, "message": message.trim()}).to_string())
}

async fn reload_corosync_conf() -> Answer {
    if !systemctl("is-active", "corosync").await {
        return Answer::ok(json!({"code": "not_running", "message": null}).to_string());
    }
    let ended = programs::run("corosync-cfgtool", &["-R"], SHORT).await;
    let (code, message) = if ended.is_success() { ("reloaded", "") } else { ("failed", ended.stderr.trim()) };
    Answer::ok(json!({"code": code, "message": message}).to_string())
}
