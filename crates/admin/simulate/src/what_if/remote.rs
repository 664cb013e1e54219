//! Remote and guest nodes in a simulation.

use scheduler::Cluster;
use xml::Document;

use super::{Error, node_named};

/// Whether a node is a remote or guest node.
pub(super) fn is_remote(cluster: &Cluster, name: &str) -> bool {
    cluster.find_node(name).is_some_and(|node| cluster.nodes[node].is_remote)
}

/// How long the loss of a remote or guest node can go unnoticed, in ms.
pub(super) fn detection_ms(cluster: &mut Cluster, name: &str) -> Result<u64, Error> {
    let connection = cluster.find_node(name).and_then(|node| cluster.nodes[node].remote);
    let found = connection.and_then(|connection| cluster.detection_ms(connection));
    found.ok_or_else(|| Error::NoMonitor { id: name.into(), primitive: name.into() })
}

/// Prevents reconnection to the lost remote nodes. Every simulated start succeeds, so they would be back at once.
pub(super) fn keep_down(cib: &mut Document, cluster: &Cluster, lost: &[String]) {
    for name in lost.iter().filter_map(|name| node_named(cluster, name).ok()) {
        if !cluster.find_node(name).is_some_and(|node| cluster.is_remote_node(node)) {
            continue;
        }
        let constraints = cib_model::find::section(cib, "constraints");
        for host in cluster.nodes.iter().filter(|node| !node.is_remote) {
            let id = format!("{name}-unreachable-from-{}", host.name);
            let ban = [("id", &*id), ("rsc", name), ("node", &*host.name), ("score", "-INFINITY")];
            cib.append_with(constraints, "rsc_location", &ban);
        }
    }
}
