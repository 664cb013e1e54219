//! The actions on whole nodes: fencing, unfencing, shutdown and maintenance.

use super::{Action, ActionIdx, Draft, Strength, Work, collectives};
use crate::config::Requires;
use crate::graph::{Power, Round};
use crate::ids::IndexVec;
use crate::plan::{Access, Phase, unfencing};
use crate::{ClusterState, NodeIdx, ResourceIdx};

/// An action of a primitive.
type Call = (ActionIdx, ResourceIdx);

/// The remote nodes whose maintenance mode differs from what the controller knows.
pub(in crate::graph) fn maintenance_changes(state: &ClusterState) -> impl Iterator<Item = NodeIdx> {
    let has_changed = |node: &NodeIdx| {
        state.node_state(*node).maintenance != state.node_state(*node).has_announced_maintenance
    };
    state
        .config
        .node_order
        .iter()
        .copied()
        .filter(|node| state.node(*node).connection.is_some())
        .filter(has_changed)
}

pub(super) fn add(draft: &mut Draft<'_>) {
    let Draft { state, plan, .. } = *draft;
    let mut calls: IndexVec<NodeIdx, Vec<Call>> = IndexVec::filled(Vec::new(), state.config.nodes.len());
    let mut activations = Vec::new();
    for (index, action) in draft.actions.enumerate() {
        let Some((primitive, node)) = action.resource.zip(action.node) else { continue };
        calls[node].push((index, primitive));
        if matches!(action.work, Work::Role(Phase::Start | Phase::Promote)) {
            activations.push((index, primitive));
        }
    }

    let nodes = || state.config.node_order.iter().copied();
    let mut departures: Vec<_> = nodes().filter_map(|node| shut_down(draft, node, &calls[node])).collect();
    for node in nodes().filter(|node| plan.access(*node).is_fenced()) {
        if let Some(fencing) = fence(draft, node) {
            order_fencing(draft, fencing, node, &calls[node], &activations);
            departures.push(fencing);
        }
    }
    order_departures(draft, departures);

    for node in nodes().filter(|node| plan.outline.unfencing[*node].is_some()) {
        unfence(draft, node, &calls[node]);
    }
    if maintenance_changes(state).next().is_some() {
        draft.push(Action { work: Work::Maintenance, resource: None, node: None, is_pseudo: true });
    }
}

/// The transition ends with the DC, so the DC goes last. A fencing never waits for a shutdown, whose stops may be waiting for it.
fn order_departures(draft: &mut Draft<'_>, mut departures: Vec<ActionIdx>) {
    let config = &draft.state.config;
    departures.retain(|departure| !draft.actions[*departure].is_pseudo);
    departures.sort_by_key(|departure| draft.actions[*departure].node == config.dc);

    let waits = |then: &Action, first: &Action| match (&then.work, &first.work) {
        (Work::Fence(_), Work::Shutdown) => false,
        (Work::Fence(_), _) if !config.options.concurrent_fencing => true,
        _ => then.node == config.dc,
    };
    for (position, &then) in departures.iter().enumerate() {
        let mut earlier = departures[..position].to_vec();
        earlier.retain(|first| waits(&draft.actions[then], &draft.actions[*first]));
        draft.require(&earlier, &[then]);
    }
}

pub(super) fn report_unfenceable(draft: &mut Draft<'_>) {
    let state = draft.state;
    for &node in &state.config.node_order {
        if state.node_state(node).unclean && *draft.plan.access(node) == Access::None {
            draft.messages.warning(format!("Node {} is unclean but cannot be fenced", state.node_name(node)));
        }
    }
}

fn on_node(work: Work, node: NodeIdx) -> Action {
    Action { work, resource: None, node: Some(node), is_pseudo: false }
}

/// A guest counts as fenced once its launcher has stopped. Returns `None` if that cannot happen.
fn fence(draft: &mut Draft<'_>, node: NodeIdx) -> Option<ActionIdx> {
    let Draft { state, plan, .. } = *draft;
    let Some((launcher, connection)) = state.config.node_launcher(node).zip(state.node(node).connection)
    else {
        let is_reboot = state
            .config
            .options
            .text("fencing-action")
            .is_none_or(|text| text.eq_ignore_ascii_case("reboot"));
        return Some(
            draft.push(on_node(Work::Fence(if is_reboot { Power::Reboot } else { Power::Off }), node)),
        );
    };
    if plan.obstacle(Phase::Stop.of(launcher)).is_some() {
        return None;
    }

    let power = if draft.placement.node(launcher).is_some() { Power::Reboot } else { Power::Off };
    let fencing = draft.push(Action { is_pseudo: true, ..on_node(Work::Fence(power), node) });
    // A probe may yet find the guest running on another node.
    draft.order(&draft.probes(launcher), &draft.entries(Phase::Stop.of(connection)), Strength::Speculative);
    // The bundle's demotions include the one that this fencing implies, so only the others can precede the stop.
    // The announcement precedes it too, unless fencing is enabled: a peer that hangs must not delay a fencing.
    let announcement = Work::Notify(Round { phase: Phase::Demote, is_after: false });
    let precedes = |action: &Action| {
        action.work == Work::Role(Phase::Demote)
            || (action.work == announcement && !state.config.options.fencing_enabled)
    };
    for sibling in state.config.primitives(state.config.top(launcher)) {
        let demotions = draft.select(sibling, |action| precedes(action) && !action.is_pseudo);
        draft.order(&demotions, &draft.entries(Phase::Stop.of(launcher)), Strength::Speculative);
    }
    for resource in [connection, launcher] {
        draft.require(&draft.exits(Phase::Stop.of(resource)), &[fencing]);
        draft.require(&[fencing], &draft.entries(Phase::Start.of(resource)));
    }
    Some(fencing)
}

fn order_fencing(
    draft: &mut Draft<'_>,
    fencing: ActionIdx,
    node: NodeIdx,
    calls: &[Call],
    activations: &[Call],
) {
    let state = draft.state;
    let is_guest = state.node(node).is_guest();
    for &(call, primitive) in calls {
        // The stop of a launcher stands for the fencing of its guest, so it must not be presumed either.
        let resource = state.resource(primitive);
        if is_guest || resource.requires_fencing() || !resource.launched.is_empty() {
            draft.require(&[fencing], &[call]);
        }
        // The other parts and copies may hang in their stop while the node holds its locks.
        let whole = state.config.outermost(primitive);
        if draft.actions[call].work == Work::Role(Phase::Stop) {
            let is_other_stop = |one: &Action| one.work == Work::Role(Phase::Stop) && one.node != Some(node);
            draft.order(&[fencing], &draft.select(whole, is_other_stop), Strength::Preferred);
            if draft.actions[call].is_pseudo {
                collectives::report_loss(draft, fencing, primitive, node);
            }
        }
    }

    // Whatever its history says, the node may be running anything.
    for &(activation, primitive) in activations {
        let may_be_there =
            !state.is_known(primitive, node) && draft.placement.scores(primitive).score(node).is_some();
        let requires_fencing = state.resource(primitive).requires_fencing();
        if requires_fencing && !is_guest {
            draft.require(&[fencing], &[activation]);
        } else if requires_fencing || may_be_there {
            draft.order(&[fencing], &[activation], Strength::Preferred);
        }
    }

    // Without its failure, the connection would start again before the node is safe.
    if let Some(connection) =
        state.node(node).connection.filter(|connection| !state.resource(*connection).is_orphan)
    {
        draft.require(&[fencing], &draft.select(connection, |action| action.work == Work::ClearFailures));
    }
}

fn unfence(draft: &mut Draft<'_>, node: NodeIdx, calls: &[Call]) {
    let state = draft.state;
    let unfencing = draft.push(on_node(Work::Fence(Power::On), node));
    for &(call, primitive) in
        calls.iter().filter(|(_, primitive)| unfencing::is_awaited_by(state, *primitive))
    {
        match draft.actions[call].work {
            Work::Role(Phase::Start) | Work::Probe { .. } => draft.require(&[unfencing], &[call]),
            // A new key can invalidate the one that the resource is using.
            Work::Role(Phase::Stop) if state.resource(primitive).requires == Requires::Unfencing => {
                draft.order(&[call], &[unfencing], Strength::Preferred)
            }
            _ => {}
        }
    }
}

/// A node must not leave while a resource that should stop there cannot, because that would then be started elsewhere.
fn shut_down(draft: &mut Draft<'_>, node: NodeIdx, calls: &[Call]) -> Option<ActionIdx> {
    let Draft { state, plan, .. } = *draft;
    let own = state.node_state(node);
    // An unclean node that is not fenced would otherwise never get its answer.
    let can_leave = own.online && matches!(plan.access(node), Access::Direct | Access::None);
    if !own.shutting_down || !state.node(node).is_cluster_node() || !can_leave {
        return None;
    }
    let holds_node = |primitive: &ResourceIdx| {
        let resource = state.resource_state(*primitive);
        let stop = Phase::Stop.of(*primitive);
        let is_held_up = plan.cause(stop).is_some()
            && draft.entries(stop).iter().all(|action| draft.actions[*action].node != Some(node));
        is_held_up || (resource.blocked.is_some() && !resource.maintenance)
    };
    if own.active.iter().any(holds_node) {
        return None;
    }

    let shutdown = draft.push(on_node(Work::Shutdown, node));
    let stops: Vec<_> = calls
        .iter()
        .map(|(call, _)| *call)
        .filter(|call| draft.actions[*call].work == Work::Role(Phase::Stop))
        .collect();
    draft.require(&stops, &[shutdown]);
    Some(shutdown)
}
