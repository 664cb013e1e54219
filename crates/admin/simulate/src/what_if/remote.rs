//! Remote and guest nodes in a simulation.

use scheduler::ClusterState;
use scheduler::config::NodeKind;
use xml::Document;

use super::{Error, monitor_intervals_ms, node_named};

/// Whether a node is a remote or guest node.
pub(super) fn is_remote(cluster: &ClusterState, name: &str) -> bool {
    cluster.config.node_named(name).is_some_and(|node| !cluster.node(node).is_cluster_node())
}

/// How long the loss of a remote or guest node can go unnoticed, in ms.
pub(super) fn detection_ms(cluster: &ClusterState, name: &str) -> Result<u64, Error> {
    let connection = cluster.config.node_named(name).and_then(|node| cluster.config.nodes[node].connection);
    let found = connection.and_then(|connection| {
        let mut recheck = cluster.observed.recheck;
        let until_timeout_ms = |interval_ms| {
            let settings =
                cluster.operation_settings(connection, &base::Task::Monitor, interval_ms, None, &mut recheck);
            u64::from(interval_ms) + u64::from(settings.timeout_ms)
        };
        monitor_intervals_ms(cluster.resource(connection)).map(until_timeout_ms).min()
    });
    found.ok_or_else(|| Error::NoMonitor { id: name.into(), primitive: name.into() })
}

/// Prevents reconnection to the lost remote nodes. Every simulated start succeeds, so they would be back at once.
pub(super) fn keep_down(cib: &mut Document, cluster: &ClusterState, lost: &[String]) {
    for name in lost.iter().filter_map(|name| node_named(cluster, name).ok()) {
        if !cluster.config.node_named(name).is_some_and(|node| cluster.node(node).kind == NodeKind::Remote) {
            continue;
        }
        let constraints = cib_model::find::section(cib, "constraints");
        for host in cluster.config.nodes.iter().filter(|node| node.is_cluster_node()) {
            let id = format!("{name}-unreachable-from-{}", host.name);
            let ban = [("id", &*id), ("rsc", name), ("node", &*host.name), ("score", "-INFINITY")];
            cib.append_with(constraints, "rsc_location", &ban);
        }
    }
}
