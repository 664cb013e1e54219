//! Requests for actions, and whether an action is runnable to begin with (AC1.3 to AC2.4).

use base::OcfExit;

use super::{Action, ActionIdx, Actions, Blocker, Cause, Inputs, Operation, Remark, fence_requests};
use crate::config::{QuorumPolicy, Requires};
use crate::observed::FenceReason;
use crate::{NodeIdx, ResourceIdx, Role};

pub(super) const NOT_RUNNING: u8 = OcfExit::NOT_RUNNING.0 as u8;
pub(super) const RUNNING_PROMOTED: u8 = OcfExit::RUNNING_PROMOTED.0 as u8;

/// What identifies an action, apart from its node (AC1.1).
#[derive(Debug, Clone, Copy)]
pub(super) struct Key {
    pub resource: ResourceIdx,
    pub operation: Operation,
    pub interval_ms: u32,
}

/// Requests a non-recurring action on a node. It is required if there is a cause.
pub(super) fn request(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    resource: ResourceIdx,
    operation: Operation,
    node: NodeIdx,
    cause: Option<Cause>,
) -> ActionIdx {
    request_key(inputs, plan, Key { resource, operation, interval_ms: 0 }, Some(node), cause)
}

pub(super) fn request_key(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    key: Key,
    node: Option<NodeIdx>,
    cause: Option<Cause>,
) -> ActionIdx {
    let id = find_or_add(plan, key, node);
    let action = &mut plan.table[id];
    action.cause = action.cause.or(cause);
    if action.is_pseudo() {
        return id;
    }
    let is_managed = plan.goals[key.resource].managed;
    if !is_managed && key.interval_ms == 0 && action.node.is_some() {
        action.cause = None;
    }
    assess(inputs, plan, id);
    // If the agent cannot be reached, only fencing can stop the resource (AC2.3).
    if key.operation == Operation::Stop
        && is_managed
        && plan.table[id].blocker == Some(Blocker::NodeOffline)
        && let Some(node) = plan.table[id].node.filter(|node| !plan.goals.nodes[*node].unclean)
    {
        fence_requests::request(inputs, plan, node, FenceReason::StopUnrunnable);
    }
    id
}

/// Repeated requests share one action, so that nothing is executed twice (AC1.3).
pub(super) fn find_or_add(plan: &mut Actions, key: Key, node: Option<NodeIdx>) -> ActionIdx {
    let Key { resource, operation, interval_ms } = key;
    let Some(id) = plan.table.find(resource, operation, interval_ms, node) else {
        return plan.table.add(Action { interval_ms, ..Action::new(Some(resource), operation, node) });
    };
    plan.table[id].node = node.or(plan.table[id].node);
    id
}

/// Decides whether a resource action is runnable (AC2.2).
pub(super) fn assess(inputs: Inputs<'_>, plan: &mut Actions, id: ActionIdx) {
    let (action, goals) = (&mut plan.table[id], &plan.goals);
    let (Some(resource), Some(node)) = (action.resource, action.node) else {
        action.blocker = Some(Blocker::NoNode);
        return;
    };
    let (condition, is_guest) = (goals.nodes[node], inputs.state.node(node).is_guest());
    let needs_node = action.operation != Operation::LrmDelete;
    let has_prerequisite = matches!(action.operation, Operation::Start | Operation::Promote)
        && inputs.resource(resource).requires != Requires::Nothing;
    action.blocker = if needs_node && !condition.online && (!is_guest || condition.needs_reset) {
        Some(Blocker::NodeOffline)
    } else if needs_node && inputs.state.node_state(node).pending {
        Some(Blocker::NodePending)
    } else if !has_prerequisite {
        action.remark = None;
        (is_guest && !goals.can_be_fenced(inputs, node)).then_some(Blocker::HostLost)
    } else if inputs.options().has_quorum {
        None
    } else {
        let goal = &goals[resource];
        let is_running = || {
            let mut nodes = inputs.active_nodes(resource).iter().map(|node| goals.nodes[*node]);
            nodes.any(|node| node.online || node.unclean || !goal.managed)
        };
        match inputs.options().no_quorum_policy {
            QuorumPolicy::Ignore | QuorumPolicy::Fence => None,
            QuorumPolicy::Demote if goal.role > Role::Started => None,
            QuorumPolicy::Stop | QuorumPolicy::Demote => {
                action.remark = Some(Remark::NoQuorum);
                Some(Blocker::NoQuorum)
            }
            QuorumPolicy::Freeze if !is_running() || goal.next_role > goal.role => {
                action.remark = Some(Remark::QuorumFreeze);
                Some(Blocker::QuorumFreeze)
            }
            QuorumPolicy::Freeze => action.blocker.and(Some(Blocker::QuorumFreeze)),
        }
    };
}

/// Leaves a primitive without a node, and adjusts the actions that it has (AC3.4).
pub(crate) fn unassign(plan: &mut Actions, primitive: ResourceIdx, blocker: Blocker) {
    plan.goals[primitive].node = None;
    plan.goals[primitive].next_role = Role::Stopped;
    for id in plan.table.of(primitive).to_vec() {
        let action = &mut plan.table[id];
        if action.operation == Operation::Stop {
            action.require(Cause::Unplaced);
        } else if action.operation == Operation::Start {
            action.block(blocker);
        }
    }
    block_recurring(plan, primitive, blocker);
}

/// Blocks the recurring operations that need the primitive to be active.
pub(super) fn block_recurring(plan: &mut Actions, primitive: ResourceIdx, blocker: Blocker) {
    for id in plan.table.of(primitive).to_vec() {
        let action = &mut plan.table[id];
        if action.operation != Operation::Stop && action.interval_ms > 0 && action.expected != NOT_RUNNING {
            action.block(blocker);
        }
    }
}
