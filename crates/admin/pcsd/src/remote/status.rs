//! The cluster's state for programs and for the page, read from our own `crm_mon`.

use std::time::Duration;

use base::ExitCode;
use cib_model::nvset::SetKind;
use serde_json::{Value, json};
use xml::{Document, Element};

use crate::auth::user::User;
use crate::remote::add_ons;
use crate::remote::entities::Entities;
use crate::worker::command;

const LIMIT: Duration = Duration::from_secs(20);

/// State of the whole cluster as this node sees it, as far as the user may.
pub async fn cluster(user: &User) -> Value {
    let ended = command::run_as(user, "crm_mon", &["--output-as=xml", "--inactive"], LIMIT).await;
    if ended.code == ExitCode::INSUFFICIENT_PRIV.0 {
        return json!({"running": null, "reason": format!("No access rule lets {} see this cluster", user.name)});
    }
    let Ok(document) = Document::parse(&ended.stdout) else {
        return stopped();
    };
    let root = document.root_element();
    if root.child("nodes").is_none() {
        return stopped();
    }
    let summary = root.child("summary");
    let dc = summary.and_then(|s| s.child("current_dc"));
    let attr = |element: Option<Element<'_>>, name: &str| {
        element.and_then(|e| e.attr(name)).unwrap_or("").to_string()
    };
    let nodes: Vec<Value> =
        root.child("nodes").into_iter().flat_map(|n| n.children_named("node")).map(node).collect();
    let mut resources = Vec::new();
    if let Some(list) = root.child("resources") {
        collect(list, "", &mut resources);
    }
    let failures: Vec<Value> = root
        .child("failures")
        .into_iter()
        .flat_map(|f| f.children())
        .map(|f| json!({"operation": f.attr("op_key"), "node": f.attr("node"), "result": f.attr("exitstatus")}))
        .collect();
    json!({
        "running": true,
        "quorate": attr(dc, "with_quorum") == "true",
        "dc": attr(dc, "name"),
        "changed": attr(summary.and_then(|s| s.child("last_change")), "time"),
        "nodes": nodes,
        "resources": resources,
        "failures": failures,
    })
}

/// This node and its view of the cluster, as web interfaces and other nodes ask for it.
pub async fn of_node(user: &User, name: &str, with_operations: bool) -> Value {
    let (cib, state, members, own, services, sbd) = tokio::join!(
        command::run_as(user, "cibadmin", &["--query"], LIMIT),
        command::run_as(user, "crm_mon", &["--output-as=xml", "--inactive"], LIMIT),
        command::run("pcs", &["status", "nodes", "corosync"], LIMIT),
        command::run("crm_node", &["--cluster-id"], LIMIT),
        services(),
        add_ons::sbd_settings(user),
    );
    let empty = || Document::parse("<cib/>").ok();
    let cib = Document::parse(&cib.stdout).ok().or_else(empty);
    let state = Document::parse(&state.stdout).ok().or_else(empty);
    let (Some(cib), Some(state)) = (cib, state) else { return json!({}) };
    let entities = Entities { cib: &cib, state: &state, with_operations };
    let root = state.root_element();
    let nodes: Vec<Element<'_>> =
        root.child("nodes").into_iter().flat_map(|all| all.children_named("node")).collect();
    let named = |fits: fn(&Element<'_>) -> bool| -> Vec<&str> {
        nodes.iter().filter(|node| fits(node)).filter_map(|node| node.attr("name")).collect()
    };
    let is = |node: &Element<'_>, what: &str| node.attr(what) == Some("true");
    let listed = |title: &str| -> Vec<&str> {
        let line = members.stdout.lines().find_map(|line| line.trim().strip_prefix(title));
        line.into_iter().flat_map(str::split_whitespace).collect()
    };
    let (online, offline) = (listed("Online:"), listed("Offline:"));
    let known = [online.clone(), offline.clone()].concat();
    let id = own.stdout.trim();
    let is_standby = nodes.iter().any(|node| node.attr("id") == Some(id) && is(node, "standby"));
    let is_running = services["corosync"]["running"] == true && services["pacemaker"]["running"] == true;
    let dc = root.child("summary").and_then(|summary| summary.child("current_dc"));
    let quorum = dc.is_some_and(|dc| dc.attr("with_quorum") == Some("true"));
    let mut all = json!({
        "cluster_name": name, "username": user.name, "groups": entities.groups(),
        "constraints": entities.constraints(), "cluster_settings": entities.settings(), "acls": entities.access_rules(),
        "fence_levels": entities.fence_levels(), "node_attr": entities.of_nodes(SetKind::Instance),
        "nodes_utilization": entities.of_nodes(SetKind::Utilization), "alerts": entities.alerts(),
        "known_nodes": known, "corosync_online": online, "corosync_offline": offline,
        "pacemaker_online": named(|node| node.attr("online") == Some("true") && node.attr("standby") != Some("true")),
        "pacemaker_offline": named(|node| node.attr("online") != Some("true")),
        "pacemaker_standby": named(|node| node.attr("online") == Some("true") && node.attr("standby") == Some("true")),
        "pcsd_capabilities": pacemaker_client::versions::capabilities(pacemaker_client::versions::Part::Pcsd),
        "resource_list": entities.resources(),
    });
    all["node"] = json!({
        "id": id, "name": null, "error_list": [], "warning_list": [], "uptime": uptime(), "sbd_config": sbd,
        "status": if !is_running { "offline" } else if is_standby { "standby" } else { "online" },
        "quorum": is_running.then_some(quorum), "services": services,
        "corosync": services["corosync"]["running"], "corosync_enabled": services["corosync"]["enabled"],
        "pacemaker": services["pacemaker"]["running"], "pacemaker_enabled": services["pacemaker"]["enabled"],
        "pcsd_enabled": services["pcsd"]["enabled"],
    });
    all
}

/// Which services of a cluster there are on this host, and how they stand.
async fn services() -> Value {
    let names = ["pacemaker", "corosync", "pcsd", "pacemaker_remote", "sbd"];
    Value::Object(
        names.map(String::from).into_iter().zip(crate::node::services::states(&names).await).collect(),
    )
}

/// `2 days, 03:04:05`
fn uptime() -> String {
    let text = std::fs::read_to_string("/proc/uptime").unwrap_or_default();
    let s = text.split(['.', ' ']).next().and_then(|text| text.parse::<u64>().ok()).unwrap_or(0);
    let (days, hours, minutes) = (s / 86_400, s / 3_600 % 24, s / 60 % 60);
    format!("{days} day{}, {hours:02}:{minutes:02}:{:02}", if days == 1 { "" } else { "s" }, s % 60)
}

fn stopped() -> Value {
    json!({"running": false, "reason": "The cluster is not running on this node. Start it: pcs cluster start"})
}

fn node(node: Element<'_>) -> Value {
    let is = |name: &str| node.attr(name) == Some("true");
    let state = match () {
        () if is("unclean") => "unclean",
        () if is("pending") => "pending",
        () if !is("online") => "offline",
        () if is("standby") => "standby",
        () if is("maintenance") => "maintenance",
        () => "online",
    };
    json!({"name": node.attr("name"), "id": node.attr("id"), "state": state, "dc": is("is_dc"),
           "resources": node.attr("resources_running")})
}

fn collect(list: Element<'_>, inside: &str, found: &mut Vec<Value>) {
    for element in list.children() {
        if element.name() != "resource" {
            collect(element, element.attr("id").unwrap_or(inside), found);
            continue;
        }
        let nodes: Vec<&str> = element.children_named("node").filter_map(|node| node.attr("name")).collect();
        found.push(json!({
            "id": element.attr("id"), "agent": element.attr("resource_agent"), "role": element.attr("role"),
            "failed": element.attr("failed") == Some("true"), "managed": element.attr("managed") == Some("true"),
            "nodes": nodes, "inside": inside,
        }));
    }
}

/// The answer to `pacemaker_node_status`: is this node's manager a member?
pub async fn local_node(user: &User) -> Value {
    // The cluster's name of this node need not be the host's.
    let named = command::run("crm_node", &["--name"], LIMIT).await;
    let host = named.stdout.trim();
    let state = cluster(user).await;
    let nodes = state.get("nodes").and_then(Value::as_array).cloned().unwrap_or_default();
    let own = nodes.iter().find(|node| node.get("name").and_then(Value::as_str) == Some(host));
    let Some(own) = own else { return json!({"online": false, "offline": true}) };
    let text = own.get("state").and_then(Value::as_str).unwrap_or("");
    json!({
        "id": own.get("id"), "name": host, "type": "member",
        "online": !matches!(text, "offline" | "unclean"), "offline": text == "offline",
        "standby": text == "standby", "standby_onfail": false, "maintenance": text == "maintenance",
        "pending": text == "pending", "unclean": text == "unclean", "shutdown": false, "expected_up": true,
        "is_dc": own.get("dc"), "resources_running": own.get("resources"),
    })
}
