//! The other clusters that the web UI shows. As with pcs-web-ui, the list is in `pcs_settings.conf`, so all nodes of this
//! cluster share it.

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use pcsd_client::known_hosts::Host;
use pcsd_client::settings::{Cluster, Settings};
use pcsd_client::shared;
use serde_json::{Map, Value, json};
use web::OtherCluster;

use crate::auth::user::User;
use crate::log::Log;
use crate::node::{known_hosts, local};
use crate::peers::convergence::{self, Round, Unstored};
use crate::worker::client;
use crate::worker::client::Call;

/// How long the state of another cluster is cached.
const FRESH: Duration = Duration::from_secs(5);
/// The timeouts for a node of another cluster, in seconds: when polling, and when adding the cluster. Upstream's pcsd may
/// need most of that time.
const POLL_TIMEOUT_S: i64 = 15;
const ADD_S: i64 = 60;
/// How many nodes of a cluster are queried. One answer is enough.
const MAX_QUERIED_NODES: usize = 2;
/// The maximum length of the list. Each cluster is polled every few seconds while a user views it.
const CLUSTERS_MAX: usize = 32;

/// Why the list of clusters cannot be changed.
#[derive(Debug, thiserror::Error)]
pub enum ListError {
    #[error("A node name is required")]
    NoNode,
    /// The errors of the login, as pcs prints them.
    #[error("{0}")]
    Login(String),
    #[error("Cluster '{0}' cannot be removed from the list because this node belongs to it")]
    OwnCluster(String),
    #[error("The cluster name '{0}' is already in use")]
    NameInUse(String),
    #[error("The list is limited to {CLUSTERS_MAX} clusters")]
    Full,
    #[error("'{0}' is unreachable or rejects this host's token")]
    Unreachable(String),
    #[error("'{0}' is not part of a running cluster")]
    NoCluster(String),
    #[error(transparent)]
    KnownHosts(#[from] known_hosts::ChangeError),
    #[error(transparent)]
    LocalCluster(#[from] corosync_conf::ReadError),
    #[error(transparent)]
    File(#[from] shared::Error),
    #[error("cannot save the list: {0}")]
    Store(#[from] convergence::Error),
}

/// The cached state of the other clusters.
#[derive(Default)]
pub struct OtherClusters(Mutex<Option<(Instant, Arc<[OtherCluster]>)>>);

impl OtherClusters {
    /// The cached state, however old.
    pub fn known(&self) -> Arc<[OtherCluster]> {
        let kept = self.0.lock().ok().and_then(|kept| kept.as_ref().map(|(_, all)| all.clone()));
        kept.unwrap_or_default()
    }

    /// Queries the clusters, unless the cached state is fresh.
    pub async fn refresh(&self, directory: &Path) {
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

/// Sends a request to those hosts for which there is a token, and returns the responses that are JSON objects.
async fn ask(directory: &Path, hosts: &[String], path: &str, limit_s: i64) -> Map<String, Value> {
    let params = json!({"path": path, "form": {"version": "2"}, "hosts": hosts});
    let order = Call { request_timeout: Some(limit_s), ..Call::new("nodes.ask", params) };
    let answers = match client::call(directory, &User::superuser(), &order).await.result {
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
    // The synchronisation logs an unusable file, and the doctor reports it.
    let mut clusters = listed(directory).unwrap_or_default();
    clusters.truncate(CLUSTERS_MAX);
    let known = known_hosts::load(directory).unwrap_or_default().hosts;
    let some = |nodes: &[String]| -> Vec<String> {
        nodes.iter().filter(|node| known.contains_key(*node)).take(MAX_QUERIED_NODES).cloned().collect()
    };
    let hosts: Vec<String> = clusters.iter().flat_map(|(_, nodes)| some(nodes)).collect();
    let answers = if hosts.is_empty() {
        Map::new()
    } else {
        ask(directory, &hosts, "remote/cluster_status", POLL_TIMEOUT_S).await
    };
    let read = |(name, nodes): (String, Vec<String>)| {
        let reported = nodes.iter().find_map(|node| Some((node, answers.get(node)?)));
        if let Some((node, answer)) = reported.filter(|(_, answer)| answer["cluster_name"] == *name) {
            return other_cluster(&name, &known[node], answer);
        }
        let problem = match some(&nodes).as_slice() {
            [] => "this node is not authenticated to any of its nodes; add the cluster again".to_string(),
            asked => format!("asked: {}", asked.join(", ")),
        };
        let nodes = nodes.into_iter().map(|node| (node, "unknown".into())).collect();
        OtherCluster { name, nodes, problem, at_s: sys::clock::now_s(), ..OtherCluster::default() }
    };
    clusters.into_iter().map(read).collect()
}

/// Parses a response to `cluster_status` from this or upstream's pcsd.
fn other_cluster(name: &str, host: &Host, answer: &Value) -> OtherCluster {
    let list = |name: &str| answer[name].as_array().into_iter().flatten();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_string();
    let services: Vec<&str> = list("resource_list")
        .filter(|resource| resource["stonith"] != true)
        .filter_map(|resource| resource["status"].as_str())
        .filter(|status| *status != "disabled")
        .collect();
    OtherCluster {
        name: name.to_string(),
        host: host.address.clone(),
        port: host.port,
        nodes: list("node_list").map(|node| (text(&node["name"]), text(&node["status"]))).collect(),
        has_quorum: answer["quorate"] == true,
        services: services.len(),
        down: services.iter().filter(|status| matches!(**status, "failed" | "blocked")).count(),
        problem: String::new(),
        at_s: sys::clock::now_s(),
    }
}

fn listed(directory: &Path) -> Result<Vec<Cluster>, shared::Error> {
    Ok(shared::load::<Settings>(directory)?.clusters)
}

/// The local cluster, if there is one, and then those on the list.
pub fn all(directory: &Path) -> Result<Vec<Cluster>, ListError> {
    let own = local::Cluster::find()?.filter(|cluster| !cluster.name().is_empty());
    let mut all = listed(directory)?;
    if let Some(own) = own {
        all.retain(|(name, _)| name != own.name());
        all.insert(0, (own.name().into(), own.members()));
    }
    Ok(all)
}

/// The nodes of a listed cluster or of the local cluster.
pub fn nodes(directory: &Path, cluster: &str) -> Result<Option<Vec<String>>, ListError> {
    // The superuser must be able to repair a damaged list through the local cluster.
    if let Some(own) = local::Cluster::find()?.filter(|own| own.name() == cluster) {
        return Ok(Some(own.members()));
    }
    Ok(listed(directory)?.into_iter().find(|(name, _)| name == cluster).map(|(_, nodes)| nodes))
}

/// Adds a cluster to the list, unless it is the local one. Its nodes must be known hosts.
pub async fn remember(directory: &Path, cluster: String, nodes: Vec<String>) -> Result<Unstored, ListError> {
    if local::cluster_name()?.as_ref() == Some(&cluster) {
        return Ok(Unstored::default());
    }
    change(directory, |all| add(all, cluster, nodes)).await
}

/// Updates the list after a cluster's nodes have changed.
pub async fn follow(directory: &Path, log: &Log, cluster: &str, members: Vec<String>) {
    let is_outdated = |(name, nodes): &Cluster| {
        let is_same = nodes.len() == members.len() && nodes.iter().all(|node| members.contains(node));
        name == cluster && !is_same
    };
    if members.is_empty() || !listed(directory).is_ok_and(|all| all.iter().any(is_outdated)) {
        return;
    }

    let update = |all: &mut Vec<Cluster>| {
        for (_, nodes) in all.iter_mut().filter(|(name, _)| name == cluster) {
            nodes.clone_from(&members);
        }
        Ok(())
    };
    match change(directory, update).await {
        Ok(unstored) => unstored.warnings().for_each(|text| log.warning(&text)),
        Err(error) => log.warning(&error.to_string()),
    }
}

pub async fn forget(directory: &Path, gone: &[String]) -> Result<Unstored, ListError> {
    if let Some(own) = local::cluster_name()?.filter(|own| gone.contains(own)) {
        return Err(ListError::OwnCluster(own));
    }

    let remove = |all: &mut Vec<Cluster>| {
        all.retain(|(name, _)| !gone.contains(name));
        Ok(())
    };
    change(directory, remove).await
}

/// Adds the cluster of a known host to the list.
pub async fn add_known(directory: &Path, node: &str) -> Result<Unstored, ListError> {
    let (cluster, nodes, mut tokens) = members(directory, node).await?;
    let add_with_tokens = |all: &mut Vec<Cluster>| {
        add(all, cluster, nodes)?;
        let known = known_hosts::load(directory).map_err(known_hosts::ChangeError::File)?.hosts;
        tokens.retain(|name, _| !known.contains_key(name));
        Ok(known_hosts::change(directory, &json!({ "known_hosts_add": tokens }))?)
    };
    change(directory, add_with_tokens).await
}

/// Adds a cluster, unless the list is full or the name is taken.
fn add(all: &mut Vec<Cluster>, cluster: String, nodes: Vec<String>) -> Result<(), ListError> {
    if local::cluster_name()?.as_ref() == Some(&cluster) || all.iter().any(|(known, _)| *known == cluster) {
        return Err(ListError::NameInUse(cluster));
    }
    if all.len() >= CLUSTERS_MAX {
        return Err(ListError::Full);
    }
    all.push((cluster, nodes));
    Ok(())
}

type Members = (String, Vec<String>, Map<String, Value>);

/// Asks a node for its cluster's name and nodes, with their addresses and tokens.
async fn members(directory: &Path, node: &str) -> Result<Members, ListError> {
    let host = [node.to_string()];
    let silent = || ListError::Unreachable(node.into());
    let status = ask(directory, &host, "remote/status", ADD_S).await.remove(node).ok_or_else(silent)?;
    let names = |key: &str| status[key].as_array().into_iter().flatten().filter_map(Value::as_str);
    let nodes: Vec<String> =
        names("corosync_online").chain(names("corosync_offline")).map(str::to_string).collect();
    let cluster = status["cluster_name"].as_str().unwrap_or_default().to_string();
    if cluster.is_empty() || nodes.is_empty() {
        return Err(ListError::NoCluster(node.into()));
    }
    let tokens = ask(directory, &host, "remote/get_cluster_known_hosts", ADD_S)
        .await
        .remove(node)
        .ok_or_else(silent)?;
    let wanted = tokens.as_object().into_iter().flatten().filter(|(name, _)| nodes.contains(name));
    let tokens = wanted.map(|(name, host)| (name.clone(), host.clone())).collect();
    Ok((cluster, nodes, tokens))
}

/// Edits the newest list, and sends it and the known hosts to the other nodes.
async fn change(
    directory: &Path,
    edit: impl FnOnce(&mut Vec<Cluster>) -> Result<(), ListError>,
) -> Result<Unstored, ListError> {
    let round = Round::begin(directory).await?;
    let old = shared::load::<Settings>(directory)?;
    let mut new = old.clone();
    edit(&mut new.clusters)?;
    Ok(round.change(&old, new).await?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_status_of_any_pcsd_is_parsed() {
        let host = Host::unknown("fd00::1");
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
