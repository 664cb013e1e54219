//! Which nodes are fenced or shut down, and what that implies for resources (FN2, FN3, FN6).

use cib_model::fast_hash::FastMap;

use super::Operation::{Demote, MigrateFrom, MigrateTo, Promote, Start, Stop};
use super::declared::declare;
use super::{
    Action, ActionIdx, Actions, Cause, Flags, Inputs, Kind, Marks, Operation, fence_requests, notifications,
};
use crate::config::Requires;
use crate::observed::FenceReason;
use crate::{NodeIdx, ResourceIdx};

/// Plans all fencing and shutdowns. The DC goes last, because it runs the transition (FN2.1 and FN2.2).
pub(super) fn take_nodes_down(inputs: Inputs<'_>, plan: &mut Actions) {
    let has_managed = inputs.state.config.resources.indices().any(|resource| plan.goals[resource].managed);
    let (mut fencings, mut shutdowns, mut of_dc) = (Vec::new(), Vec::new(), None);
    let mut stops = None;
    for &node in inputs.nodes() {
        let (condition, configured) = (plan.goals.nodes[node], inputs.state.node(node));
        let is_due = if configured.is_guest() { condition.needs_reset } else { condition.unclean };
        let is_fenced = is_due && has_managed && plan.goals.can_be_fenced(inputs, node);
        let is_dc = inputs.state.config.dc == Some(node);
        if configured.is_guest() {
            if is_fenced {
                fence_guest(inputs, plan, node);
            }
        } else if is_fenced {
            let fencing = fence_requests::fencing(inputs, plan, node);
            fence_requests::demand(inputs, plan, fencing, FenceReason::Unclean);
            plan.messages.situation(format!("Scheduling node {} for fencing", configured.name));
            imply(inputs, plan, fencing, node);
            if is_dc {
                of_dc = Some(fencing);
                continue;
            }
            if !inputs.options().concurrent_fencing
                && let Some(previous) = fencings.pop()
            {
                plan.edges.add(previous, fencing, Marks::PLAIN);
            }
            fencings.push(fencing);
        } else {
            if configured.is_cluster_node() && condition.online && condition.shutting_down {
                let stops =
                    stops.get_or_insert_with(|| stops_by_node(plan)).remove(&node).unwrap_or_default();
                let shutdown = shut_down(inputs, plan, node, &stops);
                if is_dc { of_dc = Some(shutdown) } else { shutdowns.push(shutdown) }
            }
            if condition.unclean {
                plan.messages.warning(format!("Node {} is unclean but cannot be fenced", configured.name));
            }
        }
    }
    let Some(last) = of_dc else { return };
    if plan.table[last].operation == Operation::Shutdown {
        fencings.extend(shutdowns);
    }
    for earlier in fencings.into_iter().rev() {
        plan.edges.add(earlier, last, Marks::PLAIN);
    }
}

/// A guest has no fence device, and counts as fenced once its launcher is down (FN2.4).
fn fence_guest(inputs: Inputs<'_>, plan: &mut Actions, guest: NodeIdx) {
    let Some(connection) = inputs.state.node(guest).connection else { return };
    let Some(launcher) = inputs.launcher(connection) else { return };
    let operation =
        if plan.table.newest(launcher, Start).is_some() { Operation::Reboot } else { Operation::PowerOff };
    let fencing = fence_requests::action(inputs, plan, guest, operation);
    fence_requests::demand(inputs, plan, fencing, FenceReason::GuestUnclean);
    plan.table[fencing].flags |= Flags::PSEUDO;
    if let Some(mut first) = plan.table.newest(launcher, Stop) {
        if let Some(host) = plan.table[first].node.filter(|_| plan.table[first].is_pseudo()) {
            first = fence_requests::fencing(inputs, plan, host);
            fence_requests::demand(inputs, plan, first, FenceReason::Unclean);
        }
        plan.edges.add(first, fencing, Marks::TRIGGER | Marks::GATE);
    } else if let Some(stop) = plan.table.newest(connection, Stop) {
        plan.edges.add(stop, fencing, Marks::PLAIN);
    }
    imply(inputs, plan, fencing, guest);
}

/// Orders all managed resources with one fencing (FN3).
fn imply(inputs: Inputs<'_>, plan: &mut Actions, fencing: ActionIdx, target: NodeIdx) {
    for primitive in plan.goals.primitives(inputs) {
        if plan.goals[primitive].managed {
            delay_activation(inputs, plan, fencing, target, primitive);
            imply_stop(inputs, plan, fencing, target, primitive);
        }
    }
}

/// Keeps a resource from becoming active while it may still run on the target (FN3.1).
fn delay_activation(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    fencing: ActionIdx,
    target: NodeIdx,
    primitive: ResourceIdx,
) {
    let resource = inputs.resource(primitive);
    if resource.requires_fencing() {
        // The first step of a migration that is still to be done stands for the start (MG2.3).
        let migration =
            if plan.goals[primitive].partial_migration.is_some() { MigrateFrom } else { MigrateTo };
        for &id in plan.table.of(primitive).iter().rev() {
            if [Start, Promote, migration].contains(&plan.table[id].operation) {
                plan.edges.add(fencing, id, Marks::PLAIN);
            }
        }
    } else if resource.requires == Requires::Quorum && plan.goals.allows(inputs, primitive, target) {
        let clone = resource
            .parent
            .filter(|parent| inputs.kind(*parent) == Kind::Clone && !inputs.resource(*parent).is_unique);
        if !inputs.is_known(primitive, target) && !clone.is_some_and(|clone| inputs.is_known(clone, target)) {
            for start in plan.table.matching(primitive, Start).rev() {
                plan.edges.add(fencing, start, Marks::PLAIN | Marks::GATE);
            }
        }
    }
}

/// Lets the fencing take the place of the stop and demotion that its target can no longer perform (FN3.2 and FN3.3).
fn imply_stop(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    fencing: ActionIdx,
    target: NodeIdx,
    primitive: ResourceIdx,
) {
    let is_implied = inputs.resource(primitive).requires_fencing() || inputs.state.node(target).is_guest();
    let waits = is_implied && !inputs.state.config.is_in_bundle(primitive);
    let complete = |plan: &mut Actions, id: ActionIdx, marks| {
        plan.table[id].flags |= Flags::PSEUDO;
        plan.table[id].blocker = None;
        if waits {
            plan.edges.add(fencing, id, marks);
        }
    };
    if let Some(stop) = plan.table.on(primitive, Stop, target) {
        complete(plan, stop, Marks::CROSS_GUEST);
        if is_implied && let Some(outer) = plan.table.newest(inputs.outermost(primitive), Stop) {
            plan.edges.add(fencing, outer, Marks::CROSS_GUEST);
        }
        if inputs.resource(primitive).notify {
            notifications::after_fencing(inputs, plan, primitive, target, fencing);
        }
    }
    if let Some(demote) = plan.table.on(primitive, Demote, target)
        && (!plan.goals.nodes[target].is_online_and_clean() || plan.goals[primitive].failed)
    {
        complete(plan, demote, Marks::PLAIN | Marks::CROSS_GUEST);
    }
}

/// The stops on each node, newest first.
fn stops_by_node(plan: &Actions) -> FastMap<NodeIdx, Vec<(ActionIdx, ResourceIdx)>> {
    let mut stops: FastMap<NodeIdx, Vec<_>> = FastMap::default();
    for id in plan.table.ids().rev() {
        if let Action { operation: Stop, resource: Some(resource), node: Some(node), .. } = plan.table[id] {
            stops.entry(node).or_default().push((id, resource));
        }
    }
    stops
}

/// A node leaves only after its resources have stopped, or they would run on without supervision (FN6.1).
fn shut_down(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    node: NodeIdx,
    stops: &[(ActionIdx, ResourceIdx)],
) -> ActionIdx {
    let shutdown = plan
        .table
        .add(Action { cause: Some(Cause::Shutdown), ..Action::new(None, Operation::Shutdown, Some(node)) });
    for &(stop, resource) in stops {
        let in_maintenance =
            inputs.state.resource_state(resource).maintenance || inputs.state.node_state(node).maintenance;
        if !in_maintenance && (plan.goals[resource].managed || plan.goals[resource].blocked) {
            plan.table[stop].require(Cause::Shutdown);
            declare(inputs, plan, stop, shutdown, Marks::PLAIN | Marks::GATE);
        }
    }
    shutdown
}
