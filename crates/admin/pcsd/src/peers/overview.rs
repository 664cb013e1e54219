//! The response to `cluster_status`, assembled from the status of each node.

use std::path::Path;
use std::time::Duration;

use cib_model::text::is_true;
use serde_json::{Value, json};

use crate::auth::user::User;
use crate::peers::forward;
use crate::peers::forward::Reply;

/// The timeout for a node's status. The nodes are queried concurrently.
const LIMIT: Duration = Duration::from_secs(15);
/// The old and the new name of the property that enables fencing.
const FENCING_SWITCHES: [&str; 2] = ["stonith-enabled", "fencing-enabled"];

/// Queries the nodes as the user, so that the user's ACLs apply. Returns `None` if a node denies access.
pub async fn ask(directory: &Path, user: &User, name: &str, nodes: &[String]) -> Option<Value> {
    let request = pcsd_client::Request::get("remote/status?version=2&operations=1");
    let replies = forward::ask_all(directory, nodes, user, &request, LIMIT).await;
    let is_forbidden = |reply: &Reply| matches!(reply, Reply::Answer(answer) if answer.code == 403);
    (!replies.iter().any(|(_, reply)| is_forbidden(reply))).then(|| cluster(name, replies))
}

/// If some nodes reject this node's token, the warning that makes pcs-web-ui offer to authenticate them again.
pub fn not_authorized(replies: &[(String, Reply)]) -> Option<Value> {
    let nodes = replies.iter().filter(|(_, reply)| matches!(reply, Reply::NotAuthorized));
    about("Not authorized against", "nodes_not_authorized", nodes.map(|(node, _)| node.as_str()).collect())
}

fn about(text: &str, kind: &str, nodes: Vec<&str>) -> Option<Value> {
    let message = format!("{text} node(s) {}", nodes.join(", "));
    (!nodes.is_empty()).then(|| json!({"message": message, "type": kind, "node_list": nodes}))
}

fn cluster(name: &str, replies: Vec<(String, Reply)>) -> Value {
    let not_authorized = not_authorized(&replies);
    let (mut nodes, mut reported): (Vec<Value>, Vec<Value>) = (Vec::new(), Vec::new());
    for (node, reply) in replies {
        let answer = match reply {
            Reply::Answer(answer) if answer.code == 200 => serde_json::from_str::<Value>(&answer.text).ok(),
            _ => None,
        };
        match answer.filter(|answer| answer["cluster_name"] == name && answer["node"].is_object()) {
            Some(mut answer) => {
                answer["node"]["name"] = node.into();
                nodes.push(answer["node"].clone());
                reported.push(answer);
            }
            None => {
                nodes.push(json!({"name": node, "status": "unknown", "warning_list": [], "error_list": []}))
            }
        }
    }
    let is_quorate = nodes.iter().any(|node| node["quorum"] == true);
    let best = |answer: &&Value| {
        let node = &answer["node"];
        if is_quorate { node["quorum"] == true } else { node["status"] == "online" }
    };
    let mut all = reported.iter().find(best).or(reported.first()).cloned().unwrap_or_else(|| json!({}));
    if let Some(members) = all.as_object_mut() {
        members.remove("node");
    }
    // Only the capabilities of all nodes count, because any node may serve a call.
    let mut capabilities = list(&all["pcsd_capabilities"]).to_vec();
    capabilities.retain(|one| reported.iter().all(|answer| list(&answer["pcsd_capabilities"]).contains(one)));
    let resources = list(&all["resource_list"]).to_vec();
    let mut warnings =
        if is_quorate { of_fencing(&all["cluster_settings"], &resources, &nodes) } else { Vec::new() };
    warnings.extend(not_authorized);
    let errors = reported.is_empty().then(|| json!({"message": "Unable to connect to the cluster."}));
    let is = |list: &[Value], states: &[&str]| {
        list.iter().any(|one| one["status"].as_str().is_some_and(|s| states.contains(&s)))
    };
    let has = |kind: &str| nodes.iter().any(|node| !list(&node[kind]).is_empty());
    let is_bad = !is_quorate
        || has("error_list")
        || is(&nodes, &["unknown", "offline"])
        || is(&resources, &["failed", "blocked"]);
    let is_doubtful = !warnings.is_empty() || has("warning_list") || is(&resources, &["partially running"]);
    all["status"] = match () {
        () if reported.is_empty() => "unknown",
        () if is_bad => "error",
        () if is_doubtful => "warning",
        () => "ok",
    }
    .into();
    all["cluster_name"] = name.into();
    all["quorate"] = if reported.is_empty() { Value::Null } else { is_quorate.into() };
    all["node_list"] = nodes.into();
    all["resource_list"] = resources.into();
    all["pcsd_capabilities"] = capabilities.into();
    all["warning_list"] = warnings.into();
    all["error_list"] = errors.into_iter().collect();
    all
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Warnings about what is missing to fence a lost node, by a device or by its watchdog.
fn of_fencing(settings: &Value, resources: &[Value], nodes: &[Value]) -> Vec<Value> {
    let sbd = |what: &str, is_so: bool| -> Vec<&str> {
        let found = nodes.iter().filter(|node| node["services"]["sbd"][what] == is_so);
        found.filter_map(|node| node["name"].as_str()).collect()
    };
    let (is_enabled, is_running) = (!sbd("enabled", true).is_empty(), !sbd("running", true).is_empty());
    let switches: Vec<&str> = FENCING_SWITCHES.iter().filter_map(|name| settings[name].as_str()).collect();
    let is_off = !switches.is_empty() && switches.iter().all(|on| !is_true(Some(on)));
    let texts = [
        (!is_enabled && !resources.iter().any(is_device), "No fencing configured in the cluster"),
        (is_off, "Stonith is not enabled"),
        (is_enabled && !is_running, "SBD is enabled but not running. Restart of cluster is required."),
        (!is_enabled && is_running, "SBD is disabled but still running. Restart of cluster is required."),
    ];
    let texts = texts.into_iter().filter(|(holds, _)| *holds).map(|(_, text)| json!({ "message": text }));
    let some = about("SBD is not enabled on", "sbd_not_enabled_on_all_nodes", sbd("enabled", false));
    texts.chain(some.filter(|_| is_enabled)).collect()
}

/// Whether the resource is a fence device, or a group or clone that contains one.
fn is_device(resource: &Value) -> bool {
    resource["stonith"] == true
        || list(&resource["members"]).iter().chain(resource.get("member")).any(is_device)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::answer::Answer;

    /// The status of a healthy node with a fence device, modified by `change`.
    fn node(name: &str, change: impl Fn(&mut Value)) -> (String, Reply) {
        let mut all = json!({"cluster_name": "c", "cluster_settings": {}, "pcsd_capabilities": ["a", "b"],
            "resource_list": [{"id": name, "status": "running", "stonith": true}],
            "node": {"status": "online", "quorum": true, "error_list": [], "warning_list": [],
                "services": {"sbd": {"enabled": false, "running": false}}}});
        change(&mut all);
        (name.into(), Reply::Answer(Answer::ok(all.to_string())))
    }

    fn warnings(replies: Vec<(String, Reply)>) -> Vec<String> {
        let all = cluster("c", replies);
        list(&all["warning_list"]).iter().map(|one| one["message"].as_str().unwrap().to_string()).collect()
    }

    #[test]
    fn the_cluster_status_comes_from_quorate_nodes() {
        let away = node("n1", |all| {
            all["node"] = json!({"status": "offline", "quorum": false});
            all["pcsd_capabilities"] = json!(["b"]);
        });
        let all = cluster("c", vec![away, node("n2", |_| ())]);
        assert_eq!(
            (&all["quorate"], &all["resource_list"][0]["id"], &all["status"], &all["pcsd_capabilities"]),
            (&json!(true), &json!("n2"), &json!("error"), &json!(["b"]))
        );
        let all = cluster("c", vec![node("n2", |_| ())]);
        assert_eq!((&all["status"], &all["node_list"][0]["name"]), (&json!("ok"), &json!("n2")));
        let odd = node("n2", |all| all["node"] = "rubbish".into());
        let all = cluster("c", vec![("n1".into(), Reply::Unreachable(String::new())), odd]);
        assert_eq!((&all["status"], &all["quorate"]), (&json!("unknown"), &Value::Null));
    }

    #[test]
    fn nodes_that_reject_the_token_are_named() {
        let all = cluster(
            "c",
            vec![("n1".into(), Reply::NotAuthorized), ("n2".into(), Reply::Unreachable(String::new()))],
        );
        let expected = json!([{"message": "Not authorized against node(s) n1", "type": "nodes_not_authorized",
            "node_list": ["n1"]}]);
        assert_eq!(all["warning_list"], expected);
    }

    #[test]
    fn fencing_is_a_device_or_sbd() {
        let sbd = |name: &str, enabled: bool, running: bool| {
            node(name, |all| {
                all["resource_list"] = json!([]);
                all["node"]["services"]["sbd"] = json!({"enabled": enabled, "running": running});
            })
        };
        assert_eq!(warnings(vec![sbd("n1", false, false)]), ["No fencing configured in the cluster"]);
        assert_eq!(warnings(vec![sbd("n1", true, true)]), [""; 0]);
        assert_eq!(
            warnings(vec![sbd("n1", true, false), sbd("n2", false, false)]),
            [
                "SBD is enabled but not running. Restart of cluster is required.",
                "SBD is not enabled on node(s) n2"
            ]
        );
        let cloned = node("n1", |all| all["resource_list"] = json!([{"member": {"stonith": true}}]));
        assert_eq!(warnings(vec![cloned]), [""; 0]);
        for (name, value) in [("stonith-enabled", "off"), ("fencing-enabled", "false")] {
            let off = node("n1", |all| all["cluster_settings"][name] = value.into());
            assert_eq!(warnings(vec![off]), ["Stonith is not enabled"]);
        }
    }
}
