//! Stops the cluster on a host that was removed from it while it was out of reach. Such a host still has its configuration,
//! and would hold the virtual IPs beside the remaining nodes for good.
//!
//! This applies only to a cluster with a virtual IP, which needs no quorum. Nothing is erased or disabled.

use std::path::{Path, PathBuf};
use std::time::Duration;

use admin::live::LiveStore;
use admin::quorum_state::QuorumState;
use admin::store::Store;
use corosync_conf::{File, Section};
use pcsd_client::Request;
use serde_json::json;
use vip::survey::{self, Question};

use crate::auth::user::User;
use crate::log::Log;
use crate::node::local::COROSYNC_CONF;
use crate::node::services;
use crate::peers::forward::{self, Reply};

const INTERVAL: Duration = Duration::from_secs(5);
const TIMEOUT: Duration = Duration::from_secs(5);

/// This node's view of its cluster.
struct View {
    uuid: String,
    epochs: cib::Epochs,
    partition: Vec<String>,
    missing: Vec<String>,
}

impl View {
    /// `None` unless a node is missing from a running cluster that has a virtual IP.
    fn read() -> Option<View> {
        let conf = File::read(COROSYNC_CONF).and_then(|file| file.parse_cluster()).ok()?;
        let ring = QuorumState::local().ok()??;
        let (partition, missing): (Vec<String>, _) =
            conf.node_labels().into_iter().partition(|node| ring.has(node));
        if partition.is_empty() || missing.is_empty() {
            return None;
        }

        let cib = LiveStore::for_client("pcsd").load().ok()?;
        if cib_model::vip::all(&cib).is_empty() {
            return None;
        }

        let epochs = cib::Version::of(cib.root_element()).epochs();
        Some(View { uuid: conf.value_in("totem", "cluster_uuid")?.into(), epochs, partition, missing })
    }

    /// Whether another node's corosync.conf shows that this partition was removed. One that lists any of its nodes may just
    /// have missed the addition of the others.
    fn is_removed_in(&self, other: &Section) -> bool {
        other.value_in("totem", "cluster_uuid") == Some(&self.uuid)
            && other.node_labels().iter().all(|node| !self.partition.contains(node))
    }
}

async fn answers(directory: &Path, nodes: &[String], request: &Request) -> Vec<(String, String)> {
    let mut texts = Vec::new();
    for (node, reply) in forward::ask_all(directory, nodes, &User::superuser(), request, TIMEOUT).await {
        if let Reply::Answer(answer) = reply
            && answer.code == 200
        {
            texts.push((node, answer.text));
        }
    }
    texts
}

/// A node that runs the cluster without this one. While none does, this host may be the only one that serves.
async fn successor(directory: &Path) -> Option<String> {
    let view = tokio::task::spawn_blocking(View::read).await.ok()??;
    let mut others = Vec::new();
    for (node, text) in answers(directory, &view.missing, &Request::get("remote/get_corosync_conf")).await {
        if Section::parse(&text).is_ok_and(|conf| view.is_removed_in(&conf)) {
            others.push(node);
        }
    }

    // A node that has missed the addition of this one does not list it either, but its configuration is the older one.
    let question = json!(Question::Standing).to_string();
    let request = Request::form(format!("remote/{}", survey::CALL), &[("data_json", question.as_str())]);
    let standings = answers(directory, &others, &request).await;
    standings
        .into_iter()
        .find(|(_, text)| vip::runs_later_configuration(text, view.epochs))
        .map(|(node, _)| node)
}

pub async fn watch(directory: PathBuf, log: Log) {
    loop {
        tokio::time::sleep(INTERVAL).await;
        let Some(node) = successor(&directory).await else { continue };

        log.warning(&format!(
            "Stopping the cluster here, because {node} runs it without this node. To add this host again, name it in \
             'relevo vip add --nodes'; otherwise run 'pcs cluster destroy'"
        ));
        for service in ["pacemaker", "corosync"] {
            if let Err(cause) = services::control("stop", service).await {
                log.warning(&format!("Cannot stop {service}: {cause}"));
                break;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_cluster_without_the_whole_partition_counts() {
        let view = View {
            uuid: "1".into(),
            epochs: (0, 1),
            partition: vec!["b".into(), "c".into()],
            missing: vec!["a".into()],
        };
        let is_removed = |uuid: &str, nodes: &[&str]| {
            let nodes: String = nodes.iter().map(|name| format!("node {{\nname: {name}\n}}\n")).collect();
            view.is_removed_in(
                &Section::parse(&format!("totem {{\ncluster_uuid: {uuid}\n}}\nnodelist {{\n{nodes}}}\n"))
                    .unwrap(),
            )
        };
        assert!(is_removed("1", &["a", "d"]));
        assert!(!is_removed("1", &["a", "b"]));
        assert!(!is_removed("2", &["a"]));
    }
}
