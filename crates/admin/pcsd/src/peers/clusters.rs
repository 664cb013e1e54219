//! Other clusters that people want to see beside this one. `pcs_settings.conf` has them, as pcs-web-ui keeps them, and so all
//! nodes of this cluster know them.

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use serde_json::{Map, Value, json};
use web::OtherCluster;

use crate::auth::user::User;
use crate::auth::{access, permissions};
use crate::log::Log;
use crate::node::{known_hosts, local};
use crate::peers::forward;
use crate::settings::PORT;
use crate::worker::client;
use crate::worker::client::Order;

/// What another cluster has said is shown for so long before it is asked anew.
const FRESH: Duration = Duration::from_secs(5);
/// Time for a node of another cluster to answer, in seconds: while somebody looks, and when a cluster is added. The reference's
/// daemon may need most of it.
const LOOK_S: i64 = 15;
const ADD_S: i64 = 60;
/// Nodes of one cluster that are asked: one answer is enough.
const ASKED_MAX: usize = 2;
/// Clusters on the list at most: each is asked every few seconds while somebody looks.
const CLUSTERS_MAX: usize = 32;

/// What the other clusters said last.
#[derive(Default)]
pub struct OtherClusters(Mutex<Option<(Instant, Arc<[OtherCluster]>)>>);

impl OtherClusters {
    /// What is known, without asking.
    pub fn known(&self) -> Arc<[OtherCluster]> {
        let kept = self.0.lock().ok().and_then(|kept| kept.as_ref().map(|(_, all)| all.clone()));
        kept.unwrap_or_default()
    }

    /// Asks them, if that was not done just now.
    pub async fn look(&self, directory: &Path) {
        let is_fresh =
            |kept: &Option<(Instant, _)>| kept.as_ref().is_some_and(|(at, _)| at.elapsed() < FRESH);
        if self.0.lock().is_ok_and(|kept| is_fresh(&kept)) {
            return;
        }
        let all = look_at_all(directory).await;
        if let Ok(mut kept) = self.0.lock() {
            *kept = Some((Instant::now(), all.into()));
        }
    }

    pub fn forget(&self) {
        if let Ok(mut kept) = self.0.lock() {
            *kept = None;
        }
    }
}

/// Asks hosts whose tokens are known; gives the answers that are objects.
async fn ask(directory: &Path, hosts: &[String], path: &str, limit_s: i64) -> Map<String, Value> {
    let superuser = User { name: access::SUPERUSER.into(), groups: vec!["haclient".into()] };
    let params = json!({"path": path, "form": {"version": "2"}, "hosts": hosts});
    let order = Order { request_timeout: Some(limit_s), ..Order::new("nodes.ask", params) };
    let answers = match client::carry_out(directory, &superuser, &order).await.result {
        Value::Object(answers) => answers,
        _ => Map::new(),
    };
    let read = |(name, text): (String, Value)| {
        let found = serde_json::from_str::<Value>(text.as_str()?).ok()?;
        found.is_object().then_some((name, found))
    };
    answers.into_iter().filter_map(read).collect()
}

async fn look_at_all(directory: &Path) -> Vec<OtherCluster> {
    let mut clusters = permissions::clusters(directory);
    clusters.truncate(CLUSTERS_MAX);
    let known = known_hosts::hosts(directory);
    let some = |nodes: &[String]| -> Vec<String> {
        nodes.iter().filter(|node| known.contains_key(*node)).take(ASKED_MAX).cloned().collect()
    };
    let hosts: Vec<String> = clusters.iter().flat_map(|(_, nodes)| some(nodes)).collect();
    let answers = if hosts.is_empty() {
        Map::new()
    } else {
        ask(directory, &hosts, "remote/cluster_status", LOOK_S).await
    };
    let read = |(name, nodes): (String, Vec<String>)| {
        let told = nodes.iter().find_map(|node| Some((node, answers.get(node)?)));
        if let Some((node, answer)) = told.filter(|(_, answer)| answer["cluster_name"] == *name) {
            return other_cluster(&name, &known[node], answer);
        }
        let problem = match some(&nodes).as_slice() {
            [] => "no token for any of its nodes is known here: add it again".to_string(),
            asked => format!("asked: {}", asked.join(", ")),
        };
        let nodes = nodes.into_iter().map(|node| (node, "unknown".into())).collect();
        OtherCluster { name, nodes, problem, at_s: sys::clock::now_s(), ..OtherCluster::default() }
    };
    clusters.into_iter().map(read).collect()
}

/// Reads the answer to `cluster_status`, as nodes with any pcsd give it.
fn other_cluster(name: &str, host: &Value, answer: &Value) -> OtherCluster {
    let place = &host["dest_list"][0];
    let list = |name: &str| answer[name].as_array().into_iter().flatten();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_string();
    let services: Vec<&str> = list("resource_list")
        .filter(|resource| resource["stonith"] != true)
        .filter_map(|resource| resource["status"].as_str())
        .filter(|status| *status != "disabled")
        .collect();
    OtherCluster {
        name: name.to_string(),
        host: text(&place["addr"]),
        port: place["port"].as_u64().and_then(|port| u16::try_from(port).ok()).unwrap_or(PORT),
        nodes: list("node_list").map(|node| (text(&node["name"]), text(&node["status"]))).collect(),
        has_quorum: answer["quorate"] == true,
        services: services.len(),
        down: services.iter().filter(|status| matches!(**status, "failed" | "blocked")).count(),
        problem: String::new(),
        at_s: sys::clock::now_s(),
    }
}

/// The nodes of a cluster of the list, or of this node's own.
pub fn nodes(directory: &Path, cluster: &str) -> Option<Vec<String>> {
    if !cluster.is_empty() && cluster == local::cluster_name() {
        return Some(local::members());
    }
    permissions::clusters(directory).into_iter().find(|(name, _)| name == cluster).map(|(_, nodes)| nodes)
}

/// Puts a cluster on the list whose nodes are known here.
pub async fn remember(directory: &Path, cluster: String, nodes: Vec<String>) -> Result<(), String> {
    let all = with(directory, cluster, nodes)?;
    keep(directory, all).await
}

/// Keeps the list as it is after a cluster has got other nodes.
pub async fn follow(directory: &Path, log: &Log, cluster: &str, members: Vec<String>) {
    let mut all = permissions::clusters(directory);
    let Some((_, nodes)) = all.iter_mut().find(|(name, _)| name == cluster) else { return };
    let is_same = nodes.len() == members.len() && nodes.iter().all(|node| members.contains(node));
    if members.is_empty() || is_same {
        return;
    }
    *nodes = members;
    if let Err(text) = keep(directory, all).await {
        log.warning(&text);
    }
}

pub async fn forget(directory: &Path, gone: &[String]) -> Result<(), String> {
    if let Some(own) = gone.iter().find(|name| **name == local::cluster_name()) {
        return Err(format!(
            "This node belongs to the cluster '{own}', which stays on its list as long as it does"
        ));
    }
    let left = permissions::clusters(directory).into_iter().filter(|(name, _)| !gone.contains(name));
    keep(directory, left.collect()).await
}

/// Puts the cluster of a node on the list whose token is known here.
pub async fn add_known(directory: &Path, node: &str) -> Result<(), String> {
    let (cluster, nodes, tokens) = members(directory, node).await?;
    let all = with(directory, cluster, nodes)?;
    let known = known_hosts::hosts(directory);
    let new: Map<String, Value> = tokens.into_iter().filter(|(name, _)| !known.contains_key(name)).collect();
    known_hosts::change(directory, &json!({ "known_hosts_add": new }))?;
    keep(directory, all).await
}

/// The list with one more cluster, if it has room and the name is free.
fn with(directory: &Path, cluster: String, nodes: Vec<String>) -> Result<Vec<(String, Vec<String>)>, String> {
    let mut all = permissions::clusters(directory);
    if cluster == local::cluster_name() || all.iter().any(|(known, _)| *known == cluster) {
        return Err(format!("The cluster name '{cluster}' is used already"));
    }
    if all.len() >= CLUSTERS_MAX {
        return Err(format!("There can be {CLUSTERS_MAX} clusters on the list"));
    }
    all.push((cluster, nodes));
    Ok(all)
}

type Members = (String, Vec<String>, Map<String, Value>);

/// The name of a node's cluster, its nodes, and how to reach them.
async fn members(directory: &Path, node: &str) -> Result<Members, String> {
    let host = [node.to_string()];
    let silent = || format!("'{node}' does not answer, or does not accept this host's token");
    let status = ask(directory, &host, "remote/status", ADD_S).await.remove(node).ok_or_else(silent)?;
    let names = |key: &str| status[key].as_array().into_iter().flatten().filter_map(Value::as_str);
    let nodes: Vec<String> =
        names("corosync_online").chain(names("corosync_offline")).map(str::to_string).collect();
    let cluster = status["cluster_name"].as_str().unwrap_or_default().to_string();
    if cluster.is_empty() || nodes.is_empty() {
        return Err(format!("'{node}' belongs to no cluster, or its cluster does not run"));
    }
    let tokens = ask(directory, &host, "remote/get_cluster_known_hosts", ADD_S)
        .await
        .remove(node)
        .ok_or_else(silent)?;
    let wanted = tokens.as_object().into_iter().flatten().filter(|(name, _)| nodes.contains(name));
    let tokens = wanted.map(|(name, host)| (name.clone(), host.clone())).collect();
    Ok((cluster, nodes, tokens))
}

/// Stores the list here, and gives it to the other nodes with what they need to reach them.
async fn keep(directory: &Path, clusters: Vec<(String, Vec<String>)>) -> Result<(), String> {
    let settings = permissions::set_clusters(directory, &clusters)
        .map_err(|error| format!("the list cannot be stored: {error}"))?;
    let cluster = local::cluster_name();
    if !cluster.is_empty() {
        let hosts = std::fs::read_to_string(directory.join("known-hosts")).unwrap_or_default();
        let file = |text: &str| json!({"type": "file", "text": text});
        let configs = json!({permissions::FILE: file(&settings), "known-hosts": file(&hosts)});
        forward::sync_configs(directory, &cluster, &configs).await;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_answer_of_any_pcsd_becomes_a_line() {
        let host = json!({"dest_list": [{"addr": "fd00::1", "port": 2224}], "token": "x"});
        let answer = json!({"cluster_name": "a", "quorate": true,
            "node_list": [{"name": "a1", "status": "online"}, {"name": "a2", "status": "offline"}],
            "resource_list": [{"id": "f", "stonith": true, "status": "failed"}, {"id": "v", "status": "running"},
                {"id": "w", "status": "blocked"}, {"id": "x", "status": "disabled"}, 7]});
        let found = other_cluster("a", &host, &answer);
        assert_eq!((found.services, found.down, found.has_quorum), (2, 1, true));
        assert_eq!(found.nodes[1], ("a2".to_string(), "offline".to_string()));
        assert_eq!(found.address().as_deref(), Some("https://[fd00::1]:2224/manage"));
        assert!(!other_cluster("a", &host, &json!([])).has_quorum, "rubbish is no quorum");
    }
}
