//! The actions that the history, tickets and shutdown locks call for (AC3, AC6.2).

use base::Score;

use super::declared::declare;
use super::request::{Key, assess, find_or_add, request};
use super::{ActionIdx, Actions, Blocker, Cause, Inputs, Marks, Operation, fence_requests};
use crate::observed::{Demand, FenceReason};
use crate::{NodeIdx, ResourceIdx};

pub(super) fn request_demanded(inputs: Inputs<'_>, plan: &mut Actions) {
    for demand in &inputs.state.observed.demands {
        match *demand {
            Demand::Stop { resource, node, managed, offline } => {
                let stop =
                    replay(inputs, plan, resource, Operation::Stop, node, managed.then_some(Cause::Failure));
                if offline {
                    plan.table[stop].block(Blocker::NodeOffline);
                }
            }
            Demand::WithdrawStop { resource, node } => {
                if let Some(stop) = plan.table.on(resource, Operation::Stop, node) {
                    plan.table[stop].cause = None;
                }
            }
            Demand::Demote { resource, node, managed } => {
                replay(inputs, plan, resource, Operation::Demote, node, managed.then_some(Cause::Failure));
            }
            Demand::ClearFailures { resource, node, managed, offline, after_fencing } => {
                let cause = managed.then_some(Cause::Obsolete);
                let clearing = replay(inputs, plan, resource, Operation::ClearFailcount, node, cause);
                // A guest that was found to need recovery only afterwards gets the clearing when it is back.
                if !offline && plan.goals.can_be_fenced(inputs, node) {
                    plan.table[clearing].blocker.take_if(|blocker| *blocker == Blocker::NodeOffline);
                }
                // Clearing permits a reconnection, which must not overtake the fencing (FN3.4).
                if let Some(remote) = after_fencing {
                    let fencing = fence_requests::fencing(inputs, plan, remote);
                    plan.edges.add(fencing, clearing, Marks::TRIGGER);
                }
            }
            Demand::ExpiredLock { resource, node } => {
                request(inputs, plan, resource, Operation::LrmDelete, node, Some(Cause::Obsolete));
            }
            Demand::RunningRecurring { resource, node, ref task, interval_ms } => {
                let key = Key { resource, operation: plan.table.operations.intern(task), interval_ms };
                let action = find_or_add(plan, key, Some(node));
                assess(inputs, plan, action);
            }
            Demand::Fence { node, ref reason, resource_count, can_be_fenced } => {
                fence_requests::propose(inputs, plan, node, reason.clone(), resource_count, can_be_fenced)
            }
        }
    }
    for &node in &inputs.placement.ticket_fencing {
        fence_requests::request(inputs, plan, node, FenceReason::TicketLost);
    }
    for &(resource, node) in &inputs.placement.released_locks {
        request(inputs, plan, resource, Operation::LrmDelete, node, Some(Cause::Obsolete));
    }
}

/// A request to which the observed stage has already applied AC1.4 and AC2.3.
fn replay(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    resource: ResourceIdx,
    operation: Operation,
    node: NodeIdx,
    cause: Option<Cause>,
) -> ActionIdx {
    let id = find_or_add(plan, Key { resource, operation, interval_ms: 0 }, Some(node));
    plan.table[id].cause = cause;
    assess(inputs, plan, id);
    id
}

/// Lets probes go before the actions that their results can make unnecessary (OR5.4).
pub(super) fn order_with_probes(inputs: Inputs<'_>, plan: &mut Actions) {
    for (id, resource) in inputs.state.config.resources.enumerate() {
        if !plan.goals[id].managed {
            continue;
        }
        // A guest's connection need not stop if its launcher turns out to be running.
        if let Some(launcher) = resource.launcher.filter(|_| resource.is_connection) {
            declare(inputs, plan, (launcher, Operation::Monitor), (id, Operation::Stop), Marks::PLAIN);
        }
        // Deleting a released lock's history would also delete the result of the probe.
        if plan.table.newest(id, Operation::LrmDelete).is_some() {
            declare(
                inputs,
                plan,
                (id, Operation::LrmDelete),
                (id, Operation::Monitor),
                Marks::SAME_NODE | Marks::SUPERSEDE,
            );
        }
    }
}

/// Clears the failures of removed resources, which a new resource with the same ID would inherit (AC6.2).
pub(super) fn clear_orphans(inputs: Inputs<'_>, plan: &mut Actions) {
    if !inputs.options().stop_removed_resources {
        return;
    }
    for &orphan in
        plan.goals.resource_order(inputs).iter().filter(|resource| inputs.resource(**resource).is_orphan)
    {
        for &node in inputs.nodes() {
            if plan.goals.nodes[node].online && inputs.state.fail_count(orphan, node).effective != Score::ZERO
            {
                let clearing =
                    request(inputs, plan, orphan, Operation::ClearFailcount, node, Some(Cause::Obsolete));
                declare(inputs, plan, clearing, (orphan, Operation::Stop), Marks::PLAIN);
            }
        }
    }
}
