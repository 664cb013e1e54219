//! The state of the cluster in the JSON forms of pcsd, as far as the user's ACLs allow it to be read.

use std::collections::BTreeMap;

use admin::Paths;
use base::ExitCode;
use cib_model::nvset::SetKind;
use pacemaker_client::{Controller, Place};
use serde_json::{Value, json};
use xml::{Document, Element};

use super::entities::Entities;
use super::protocol::NodeStatus;

const CLIENT: &str = "pcsd";

/// The id and name of this node. The name need not be the host name.
fn identity(place: &Place) -> (String, String) {
    let info = Controller::open(CLIENT, place).and_then(|mut controller| controller.node_info(None));
    info.map(|info| (info.id.to_string(), info.name.unwrap_or_default())).unwrap_or_default()
}

/// The state of the whole cluster; null if it is not running here.
pub(super) fn cluster(place: &Place) -> Value {
    let document = match pacemaker_client::overview(CLIENT, place) {
        Ok(overview) => admin::status::xml_of(&overview),
        Err(error) if error.exit() == ExitCode::INSUFFICIENT_PRIV => {
            let user = std::env::var("CIB_user").unwrap_or_default();
            return json!({"running": null, "reason": format!("ACLs do not allow {user} to view this cluster")});
        }
        Err(_) => return Value::Null,
    };
    let root = document.root_element();
    if root.child("nodes").is_none() {
        return Value::Null;
    }
    let summary = root.child("summary");
    let dc = summary.and_then(|s| s.child("current_dc"));
    let attr = |element: Option<Element<'_>>, name: &str| {
        element.and_then(|e| e.attr(name)).unwrap_or("").to_string()
    };
    let nodes: Vec<Value> =
        root.child("nodes").into_iter().flat_map(|n| n.children_named("node")).map(node_state).collect();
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

pub(super) fn node(paths: &Paths, place: &Place, with_operations: bool) -> NodeStatus {
    let (cib, state) = match pacemaker_client::overview(CLIENT, place) {
        Ok(overview) => {
            let state = admin::status::xml_of(&overview);
            (overview.cib, state)
        }
        Err(_) => (Document::new("cib"), Document::new("cib")),
    };
    let entities = Entities { cib: &cib, state: &state, with_operations };
    let root = state.root_element();
    let nodes: Vec<Element<'_>> =
        root.child("nodes").into_iter().flat_map(|all| all.children_named("node")).collect();
    let named = |fits: fn(&Element<'_>) -> bool| -> Vec<&str> {
        nodes.iter().filter(|node| fits(node)).filter_map(|node| node.attr("name")).collect()
    };
    let is = |node: &Element<'_>, what: &str| node.attr(what) == Some("true");
    let corosync =
        place.is_live().then(|| admin::status::corosync_nodes(paths).ok()).flatten().unwrap_or_default();
    let (online, offline) = (corosync.online, corosync.offline);
    let known = [online.as_slice(), &offline].concat();
    let (id, _) = identity(place);
    let is_standby = nodes.iter().any(|node| node.attr("id") == Some(&id) && is(node, "standby"));
    let dc = root.child("summary").and_then(|summary| summary.child("current_dc"));
    let has_quorum = dc.is_some_and(|dc| dc.attr("with_quorum") == Some("true"));
    let all = json!({
        "groups": entities.groups(),
        "constraints": entities.constraints(), "cluster_settings": entities.settings(), "acls": entities.access_rules(),
        "fence_levels": entities.fence_levels(), "node_attr": entities.of_nodes(SetKind::Instance),
        "nodes_utilization": entities.of_nodes(SetKind::Utilization), "alerts": entities.alerts(),
        "known_nodes": known, "corosync_online": online, "corosync_offline": offline,
        "pacemaker_online": named(|node| node.attr("online") == Some("true") && node.attr("standby") != Some("true")),
        "pacemaker_offline": named(|node| node.attr("online") != Some("true")),
        "pacemaker_standby": named(|node| node.attr("online") == Some("true") && node.attr("standby") == Some("true")),
        "resource_list": entities.resources(),
    });
    let cluster = if let Value::Object(fields) = all { fields } else { Default::default() };
    NodeStatus { cluster, id, is_standby, has_quorum, sbd_config: sbd_config(paths) }
}

/// This node's SBD settings; null if SBD is not installed or not configured.
fn sbd_config(paths: &Paths) -> Value {
    let text = sys::service::has_unit("sbd").then(|| admin::sbd::local::config_text(paths).ok()).flatten();
    text.map_or(Value::Null, |text| {
        json!(admin::sbd::config::parse(&text).iter().collect::<BTreeMap<_, _>>())
    })
}

fn node_state(node: Element<'_>) -> Value {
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

/// The state of this node; null if it is not known to a running cluster.
pub(super) fn local_node(place: &Place) -> Value {
    let ((_, host), state) = (identity(place), cluster(place));
    let mut nodes = state["nodes"].as_array().into_iter().flatten();
    let Some(own) = nodes.find(|node| node["name"] == *host) else { return Value::Null };
    let text = own.get("state").and_then(Value::as_str).unwrap_or("");
    json!({
        "id": own.get("id"), "name": host, "type": "member",
        "online": !matches!(text, "offline" | "unclean"), "offline": text == "offline",
        "standby": text == "standby", "standby_onfail": false, "maintenance": text == "maintenance",
        "pending": text == "pending", "unclean": text == "unclean", "shutdown": false, "expected_up": true,
        "is_dc": own.get("dc"), "resources_running": own.get("resources"),
    })
}
