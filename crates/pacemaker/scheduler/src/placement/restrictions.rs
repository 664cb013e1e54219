//! The bans that precede placement: tickets, shutdown locks, failure thresholds, discovery and remote nodes (S6 to S9).

use base::Score;
use cib_model::text::{ms_to_s, parse_int};

use super::decision::Decisions;
use super::nodes::Nodes;
use super::{NodeStatus, ScoreReason, ScoreTables};
use crate::config::Kind;
use crate::constraints::{Constraints, Discovery, LossPolicy};
use crate::node_map::NodeMask;
use crate::observed::ShutdownLock;
use crate::{ClusterState, Messages, NodeIdx, Recheck, ResourceIdx, Role};

/// Bans or blocks the resources that lack a ticket, which another site may hold (S6.2).
/// Returns the nodes that are to be fenced.
pub(super) fn apply_tickets(
    state: &ClusterState,
    constraints: &Constraints,
    tables: &mut ScoreTables,
    decisions: &mut Decisions,
) -> Vec<NodeIdx> {
    let mut to_fence = Vec::new();
    for (index, constraint) in constraints.tickets.enumerate().filter(|(_, constraint)| !constraint.permits())
    {
        for primitive in state.config.primitives(constraint.resource) {
            let observed = state.resource_state(primitive);
            let is_lost = !constraint.granted && !observed.active_on.is_empty();
            let role_fits = constraint.role.is_none_or(|role| role == observed.role);
            let is_banned = match constraint.loss_policy {
                LossPolicy::Stop => true,
                LossPolicy::Fence | LossPolicy::Freeze if is_lost && !role_fits => false,
                LossPolicy::Fence if is_lost => {
                    to_fence.extend(&observed.active_on);
                    true
                }
                LossPolicy::Freeze if is_lost => {
                    (decisions[primitive].blocked, decisions[primitive].managed) = (true, false);
                    false
                }
                _ => constraint.role != Some(Role::Promoted),
            };
            if is_banned {
                tables.ban_everywhere(state, primitive, ScoreReason::Ticket(index));
            }
        }
    }
    to_fence
}

/// The effects of N5.2 that matter for placement.
pub(super) fn expect_fencing(
    state: &ClusterState,
    node: NodeIdx,
    nodes: &mut Nodes,
    decisions: &mut Decisions,
) {
    match state.config.node_launcher(node) {
        Some(launcher) => decisions[launcher].failed |= decisions[launcher].managed,
        None => nodes.set_status(state, node, NodeStatus { unclean: true, ..nodes.status(node) }),
    }
}

/// Keeps the resources of a node that was shut down from failing over (S7). Returns the locks that are released.
pub(super) fn apply_locks(
    state: &ClusterState,
    nodes: &Nodes,
    tables: &mut ScoreTables,
    decisions: &mut Decisions,
    recheck: &mut Recheck,
) -> Vec<(ResourceIdx, NodeIdx)> {
    let (config, mut released) = (&state.config, Vec::new());
    if !config.options.shutdown_lock {
        return released;
    }
    let uncloned = config
        .top_level
        .iter()
        .filter(|top| matches!(state.resource(**top).kind(), Kind::Primitive | Kind::Group));
    for primitive in uncloned.flat_map(|top| config.primitives(*top)) {
        if state.resource(primitive).is_fence_device || state.resource(primitive).is_connection {
            continue;
        }
        let lock = &mut decisions[primitive].lock;
        match (*lock, &state.resource_state(primitive).active_on[..]) {
            (Some(ShutdownLock { node, .. }), [_, ..]) => {
                released.push((primitive, node));
                *lock = None;
            }
            (None, &[node]) if nodes.status(node).shutting_down && !nodes.status(node).unclean => {
                let requested_s = state
                    .node_state(node)
                    .attribute("shutdown")
                    .and_then(parse_int)
                    .filter(|time_s| *time_s != 0);
                *lock = Some(ShutdownLock { node, since_s: requested_s.unwrap_or(config.settings.now_s) });
            }
            _ => {}
        }
        let Some(lock) = lock else { continue };
        let mut others = NodeMask::uniform(config.nodes.len(), true);
        others.set(lock.node, false);
        tables.ban(state, primitive, &others, ScoreReason::ShutdownLock);
        if config.options.shutdown_lock_limit_ms > 0 {
            recheck.propose(
                lock.since_s.saturating_add(i64::from(ms_to_s(config.options.shutdown_lock_limit_ms)) + 1),
            );
        }
    }
    released
}

/// Bans each resource from the nodes on which it has reached its migration threshold (F3.2).
pub(super) fn apply_thresholds(state: &ClusterState, messages: &mut Messages, tables: &mut ScoreTables) {
    let mut previous = None;
    for reached in state.observed.reached_thresholds.iter().filter(|reached| !reached.is_cleared) {
        let target = state.config.ban_target(reached.resource);
        // All instances of an anonymous clone reach their threshold together.
        if previous.replace((target, reached.node)) != Some((target, reached.node)) {
            tables.give(
                state,
                target,
                reached.node,
                Score::MINUS_INFINITY,
                ScoreReason::Threshold(reached.resource),
            );
            let (id, node) = (&state.resource(target).id, state.node_name(reached.node));
            messages.situation(format!("{id} cannot run on {node} due to reaching migration threshold (clean up resource to allow again)"));
        }
    }
}

/// Keeps resources off the nodes where they are not probed, because they could run there unnoticed (S8.2).
pub(super) fn apply_exclusive_discovery(state: &ClusterState, tables: &mut ScoreTables) {
    for resource in state.config.resources.indices() {
        if tables[state.config.top(resource)].has_exclusive_discovery
            && tables[state.config.outermost(resource)].has_exclusive_discovery
        {
            let exclusive = tables[resource].discovery.map(|mode| mode == Discovery::Exclusive);
            tables[resource].confine(&exclusive, ScoreReason::ExclusiveDiscovery);
        }
    }
}

/// Keeps connections and fence devices on cluster nodes, and the resources of a guest inside it (S9.1 and S9.2).
pub(super) fn apply_remote_rules(state: &ClusterState, decisions: &Decisions, tables: &mut ScoreTables) {
    let connected = NodeMask::from_pairs(
        state.config.resources.iter().filter_map(|resource| Some((resource.remote_node?, true))),
    );
    for (index, resource) in state.config.resources.enumerate() {
        if !resource.is_primitive() || !decisions[index].managed {
            continue;
        }
        if resource.is_connection || resource.is_fence_device {
            tables[index].exclude(&connected, ScoreReason::NeedsClusterNode);
        }
        if let Some(launcher) =
            resource.launcher.filter(|_| resource.is_connection && !state.config.is_in_bundle(index))
        {
            tables[launcher].exclude(&connected, ScoreReason::NeedsClusterNode);
        }
        if let Some(connection) = enclosing_connection(state, index) {
            let node = NodeMask::from_pairs(state.resource(connection).remote_node.map(|node| (node, true)));
            tables[index].confine(&node, ScoreReason::InsideNode(connection));
        }
    }
}

/// The connection inside whose node a primitive runs (S9.2).
pub(super) fn enclosing_connection(state: &ClusterState, primitive: ResourceIdx) -> Option<ResourceIdx> {
    let launcher = state.resource(primitive).launcher.filter(|_| !state.resource(primitive).is_connection)?;
    let mut candidates = std::iter::once(&launcher).chain(&state.resource(launcher).launched);
    candidates.find(|candidate| state.resource(**candidate).is_connection).copied()
}
