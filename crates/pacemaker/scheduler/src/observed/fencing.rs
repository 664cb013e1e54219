//! Which nodes can be fenced, and what it means that one is to be (N5).

use super::{Demand, FenceReason, resources};
use crate::config::{NodeKind, QuorumPolicy};
use crate::{ClusterState, NodeIdx, ResourceIdx};

/// Guests can be nested, and a damaged history can nest them in a circle.
const GUEST_LEVELS_MAX: usize = 8;

/// N5.1. `hosts_are_online` tells whether every node in a connection's score table is online.
pub(crate) fn can_be_fenced(
    state: &ClusterState,
    node: NodeIdx,
    is_online: &dyn Fn(NodeIdx) -> bool,
    hosts_are_online: &dyn Fn(ResourceIdx) -> bool,
) -> bool {
    let (config, options) = (&state.config, &state.config.options);
    let by_device = |node: NodeIdx| {
        if !options.fencing_enabled || !config.has_fence_device {
            false
        } else if options.has_quorum || options.no_quorum_policy == QuorumPolicy::Ignore {
            true
        } else {
            is_online(node)
                && (options.fence_remote_without_quorum
                    || config.nodes[node].connection.is_none_or(hosts_are_online))
        }
    };
    let mut level = vec![node];
    for _ in 0..=GUEST_LEVELS_MAX {
        let mut offline_hosts = Vec::new();
        for node in level {
            match config.node_launcher(node) {
                Some(launcher) => offline_hosts.extend(
                    state.resource_state(launcher).active_on.iter().filter(|host| !is_online(**host)),
                ),
                None if by_device(node) => {}
                None => return false,
            }
        }
        if offline_hosts.is_empty() {
            return true;
        }
        offline_hosts.sort_unstable();
        offline_hosts.dedup();
        level = offline_hosts;
    }
    false
}

/// N5.1 before any constraint is read, when a connection has its initial score table (S2).
pub(crate) fn can_be_fenced_as_observed(state: &ClusterState, node: NodeIdx) -> bool {
    let is_online = |node| state.node_state(node).online;
    can_be_fenced(state, node, &is_online, &|_| {
        !state.config.options.symmetric
            || state.config.nodes.enumerate().all(|(index, host)| host.replica.is_some() || is_online(index))
    })
}

/// Makes a node one that is to be fenced (N5.2, FN1.1, FN1.2).
pub(super) fn request(state: &mut ClusterState, node: NodeIdx, reason: FenceReason) {
    let connection = state.node(node).connection;
    let label = match state.node(node).kind {
        NodeKind::Guest => return recover_launcher(state, node, reason),
        NodeKind::Cluster if state.node_state(node).unclean => return,
        NodeKind::Cluster => Some("Cluster"),
        NodeKind::Remote => {
            if let Some(connection) = connection
                && state.resource(connection).is_orphan
                && state.resource(connection).definition.attributes.contains("container")
            {
                return resources::fail(state, connection);
            }
            let is_managed = connection.is_none_or(|connection| state.resource_state(connection).managed);
            let is_new = is_managed && !state.node_state(node).needs_reset;
            state.observed.nodes[node].needs_reset |= is_managed;
            is_new.then_some("Remote")
        }
    };
    if let Some(label) = label {
        let outlook = if state.can_be_fenced(node) { "will be fenced" } else { "is unclean" };
        let text = format!("{label} node {} {outlook}: {reason}", state.node_name(node));
        state.observed.messages.situation(text);
    }
    let target = &mut state.observed.nodes[node];
    target.unclean = true;
    if target.fence_reason.is_none() {
        target.fence_reason = Some(reason.clone());
        state.observed.demands.push(Demand::Fence { node, reason });
    }
}

fn recover_launcher(state: &mut ClusterState, guest: NodeIdx, reason: FenceReason) {
    let Some(launcher) = state.config.node_launcher(guest) else { return };
    if state.resource_state(launcher).failed || !state.resource_state(launcher).managed {
        return;
    }
    let (name, id) = (&state.config.nodes[guest].name, &state.config.resources[launcher].id);
    state.observed.messages.situation(format!(
        "Guest node {name} will be fenced (by recovering its guest resource {id}): {reason}"
    ));
    state.observed.nodes[guest].needs_reset = true;
    state.observed.nodes[guest].fence_reason.get_or_insert(reason);
    resources::fail(state, launcher);
}
