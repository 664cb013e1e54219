//! Orders the actions on a remote or guest node with its connection, which has to be up while they run.

use super::{Action, ActionIdx, Draft, Strength, Work};
use crate::plan::{Access, Phase, Plan};
use crate::{ClusterState, NodeIdx};

/// Whether an action goes through the connection as it is now, and not through the one that the transition starts.
pub(in crate::graph) fn uses_present_connection(
    state: &ClusterState,
    plan: &Plan,
    action: &Action,
    node: NodeIdx,
) -> bool {
    let Some(connection) = state.node(node).connection else { return false };
    let has_moved =
        state.resource_state(connection).partial_migration.is_some() && !state.node(node).is_guest();
    let winds_down = matches!(action.work, Work::Cancel { .. })
        || action.step().is_some_and(|step| !step.phase.raises_role());
    *plan.access(node) == Access::Direct
        && ((winds_down && !has_moved) || plan.destination(connection).is_none())
}

pub(super) fn order(draft: &mut Draft<'_>) {
    for index in draft.actions.indices() {
        order_action(draft, index);
    }
}

pub(super) fn order_action(draft: &mut Draft<'_>, index: ActionIdx) {
    let Draft { state, plan, .. } = *draft;
    let action = &draft.actions[index];
    let Some(node) = action.node.filter(|_| action.resource.is_some()) else { return };
    let Some(connection) = state.node(node).connection else { return };
    let strength = if matches!(action.work, Work::Role(_) | Work::Recurring { .. }) {
        Strength::Required
    } else {
        Strength::Preferred
    };

    if action.is_pseudo && plan.access(node).is_fenced() {
        if !state.node(node).is_guest() {
            draft.order(&[index], &draft.entries(Phase::Stop.of(connection)), Strength::Preferred);
        }
    } else if uses_present_connection(state, plan, action, node) {
        draft.order(&[index], &draft.entries(Phase::Stop.of(connection)), strength);
    } else {
        let connected = draft.exits(Phase::Start.of(connection));
        // A resource keeps running on its old node until the new one has proved reachable.
        if let Some(start) = action.step().filter(|_| action.work == Work::Role(Phase::Start))
            && !state.resource_state(start.resource).active_on.contains(&node)
        {
            draft.order(&connected, &draft.entries(start.inverse()), Strength::Protective);
        }
        draft.order(&connected, &[index], strength);
    }
}
