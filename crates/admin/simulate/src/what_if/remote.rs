//! Remote and guest nodes in a simulation.

use std::collections::BTreeSet;
use std::sync::Arc;

use cib_model::text::clone_strip;
use scheduler::config::NodeKind;
use scheduler::graph::{Action, Work};
use scheduler::plan::Phase;
use scheduler::{ClusterState, NodeIdx, Schedule};
use xml::Document;

use super::{Error, executed, fenced_nodes, monitor_intervals_ms, node_named};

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

/// Records the fencing of remote and guest nodes as the controller does. `crm_simulate` leaves that out of the CIB that
/// it saves, so each further transition would fence them again.
pub(super) fn record_fencing(cib: &mut Arc<Document>, schedule: &Schedule, now_s: i64) {
    let cluster = &schedule.state;
    for node in fenced_nodes(schedule) {
        if cluster.node(node).is_guest() {
            forget_stopped(Arc::make_mut(cib), schedule, node);
        } else if cluster.node(node).kind == NodeKind::Remote {
            set_fenced(Arc::make_mut(cib), cluster.node_name(node), now_s);
        }
    }

    // A node that is connected again has to be fenced again after its next failure.
    for connection in starts(schedule).filter_map(|action| action.resource) {
        let resource = cluster.resource(connection);
        if resource.is_connection {
            set_fenced(Arc::make_mut(cib), &resource.id, 0);
        }
    }
}

fn starts(schedule: &Schedule) -> impl Iterator<Item = &Action> {
    executed(schedule).filter(|action| action.work == Work::Role(Phase::Start) && action.calls_executor())
}

fn set_fenced(cib: &mut Document, node: &str, when_s: i64) {
    if let Some(state) = cib_model::status::node_named(cib, node).map(|state| state.element().id()) {
        cib.set_attr(state, "node_fenced", &when_s.to_string());
    }
}

/// Deletes the histories of a fenced guest, except for those of the resources that have started in it since.
fn forget_stopped(cib: &mut Document, schedule: &Schedule, guest: NodeIdx) {
    let cluster = &schedule.state;
    let Some(state) = cib_model::status::node_named(cib, cluster.node_name(guest)) else { return };

    let in_guest = starts(schedule).filter(|action| action.node == Some(guest));
    let started: BTreeSet<&str> = in_guest
        .filter_map(|action| Some(cluster.resource(action.resource?).configured_id().as_str()))
        .collect();

    let stopped =
        state.histories().filter(|history| history.id().is_none_or(|id| !started.contains(clone_strip(id))));
    for history in stopped.map(|history| history.element().id()).collect::<Vec<_>>() {
        cib.remove(history);
    }
}
