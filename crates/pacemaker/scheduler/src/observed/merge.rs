//! Adds the results of one record or entry to the observed state.

use super::PendingOperation;
use super::entry::Entry;
use super::expiry::{Clearing, Expiry, fenced_before_reconnect};
use super::recovery::{Consequence, Diagnosis, Health, Repair, Stranded};
use super::report::Report;
use super::{
    BlockReason, Demand, FenceReason, HistoryReason, ScoreChange, fail_counts, fencing, owner, resources,
};
use crate::digest::{Subject, Verdict};
use crate::{ClusterState, NodeIdx, ResourceIdx, Role};
use base::Task;

/// Asks for obsolete failures to be cleared, and for a new run when the next one expires (F1.4, F2.4 and F2.5).
pub(super) fn expiry(state: &mut ClusterState, report: &Report<'_>, expiry: Expiry) {
    let Report { resource, node, .. } = *report;
    if expiry.cancels_timeout {
        fail_counts::cancel_timeout(state, resource);
    }
    if let Some(time_s) = expiry.recheck_s {
        state.observed.recheck.propose(time_s);
    }
    match expiry.clearing {
        Clearing::No => {}
        Clearing::IfChanged if state.resource(resource).uses_host_address => {
            state.observed.deferred_failures.push(report.failure())
        }
        Clearing::IfChanged if !parameters_changed(state, report) => {}
        Clearing::IfChanged | Clearing::Yes => {
            let managed = state.resource_state(resource).managed;
            let offline = resources::is_out_of_reach(state, node);
            let after_fencing = fenced_before_reconnect(state, resource);
            state.observed.demands.push(Demand::ClearFailures {
                resource,
                node,
                managed,
                offline,
                after_fencing,
            });
        }
    }
}

/// The comparison is remembered, because it affects later ones (DG3.2).
fn parameters_changed(state: &mut ClusterState, report: &Report<'_>) -> bool {
    let (mut comparer, mut recheck) = (std::mem::take(&mut state.observed.comparer), state.observed.recheck);
    let subject = Subject { resource: report.resource, node: report.node, host: None };
    let verdict = comparer.compare(state, subject, report.record, &mut recheck).verdict;
    (state.observed.comparer, state.observed.recheck) = (comparer, recheck);
    matches!(verdict, Verdict::Changed | Verdict::Restart)
}

/// Returns a bundle's container that must be stopped once its node is known (F5.1).
pub(super) fn entry(
    state: &mut ClusterState,
    entry: &Entry<'_>,
    diagnosis: Diagnosis,
) -> Option<ResourceIdx> {
    into_pending(state, entry);
    into_nodes(state, entry.resource, entry.node, diagnosis);
    let container =
        diagnosis.repair.and_then(|repair| into_demands(state, entry.resource, entry.node, repair));
    into_resource(state, entry, diagnosis);
    into_locations(state, entry);
    container
}

/// Notes the operations in progress, which the transition must neither repeat nor overtake (H4.6).
fn into_pending(state: &mut ClusterState, entry: &Entry<'_>) {
    let Entry { resource, node, .. } = *entry;
    let Some(oldest) = entry.in_progress.first() else { return };
    let own = &mut state.observed.resources[resource];
    own.pending.get_or_insert(PendingOperation { task: oldest.task.clone(), node });
    own.has_pending_start |= entry.in_progress.iter().any(|report| report.task == Task::Start);

    // A lost source cannot tell how far its migration got, so the target may have a copy.
    if state.node_state(node).unclean {
        for migration in entry.in_progress.iter().filter(|report| report.task == Task::MigrateTo) {
            if let Some(target) =
                migration.record.migration_target().and_then(|name| state.config.node_named(name))
            {
                resources::demand_stop(state, resource, target);
            }
        }
    }
}

fn into_nodes(state: &mut ClusterState, resource: ResourceIdx, node: NodeIdx, diagnosis: Diagnosis) {
    let id = || state.resource(resource).id.clone();
    let reason = match (diagnosis.stranded, diagnosis.consequence) {
        (Some(Stranded::Reconnectable), _) => Some(FenceReason::ResourceActiveUnconfirmed(id())),
        (Some(Stranded::Guest | Stranded::Lost), _) => Some(FenceReason::ResourceActive(id())),
        (None, Some(Consequence::Fence)) => Some(FenceReason::ResourceFailed(id())),
        (None, _) => None,
    };
    let is_in_own_guest = diagnosis.stranded.is_some() && state.config.node_launcher(node) == Some(resource);
    if let Some(reason) = reason.filter(|_| !is_in_own_guest) {
        fencing::request(state, node, reason);
    }
    let own = &mut state.observed.nodes[node];
    own.unconfirmed |= diagnosis.stranded == Some(Stranded::Reconnectable);
    if matches!(diagnosis.consequence, Some(Consequence::Standby)) {
        (own.standby, own.standby_on_fail) = (true, true);
    }

    let Some(remote) = state.resource(resource).remote_node else { return };
    let is_reset = matches!(diagnosis.consequence, Some(Consequence::ResetRemoteNode));
    if is_reset && state.config.options.fencing_enabled && !state.node_state(remote).was_fenced {
        fencing::request(state, remote, FenceReason::ConnectionFailed);
    }
    if diagnosis.confirms_node && state.node_state(remote).unclean {
        state.observed.nodes[remote].unconfirmed = false;
    }
}

fn into_demands(
    state: &mut ClusterState,
    resource: ResourceIdx,
    node: NodeIdx,
    repair: Repair,
) -> Option<ResourceIdx> {
    let (launcher, managed) =
        (state.resource(resource).launcher.unwrap_or(resource), state.resource_state(resource).managed);
    match repair {
        Repair::Demote => state.observed.demands.push(Demand::Demote { resource, node, managed }),
        Repair::Stop => resources::demand_stop(state, resource, node),
        Repair::StopLauncher if state.config.is_in_bundle(resource) => return Some(launcher),
        Repair::StopLauncher => resources::demand_stop(state, launcher, node),
    }
    None
}

/// A resource has the worst health and the highest role among its entries (F5.2 and H6.3).
fn into_resource(state: &mut ClusterState, entry: &Entry<'_>, diagnosis: Diagnosis) {
    let Entry { resource, node, role, .. } = *entry;
    let (configured, own) = (&state.config.resources[resource], &mut state.observed.resources[resource]);
    own.failed |= diagnosis.health >= Health::Failed;
    own.must_stop |= diagnosis.health == Health::MustStop;
    let is_migrating_away =
        role == Role::Stopped && own.partial_migration.is_some_and(|migration| migration.source == node);
    own.role = own.role.max(if is_migrating_away { Role::Started } else { role });
    own.next_role = match (diagnosis.consequence, entry.next_role, configured.role_limit) {
        (Some(Consequence::KeepStopped), ..) => Role::Stopped,
        (Some(Consequence::ResetRemoteNode), ..) if configured.reconnect_interval_ms > 0 => Role::Stopped,
        (_, Role::Unknown, Some(limit)) => limit,
        (_, next, limit) => next.min(limit.unwrap_or(next)),
    };
    match diagnosis.consequence {
        Some(Consequence::Block) => resources::block(state, resource, BlockReason::Failure(node)),
        Some(Consequence::Ban(failure)) => resources::change_score(
            state,
            resource,
            ScoreChange::Ban(node),
            HistoryReason::MigratePolicy(failure),
        ),
        _ => {}
    }
}

/// Where the resource is known and active (H2.5, H6.2, H6.6, H6.7).
fn into_locations(state: &mut ClusterState, entry: &Entry<'_>) {
    let Entry { resource, node, role, .. } = *entry;
    if role != Role::Unknown {
        for owner in state.config.lineage(resource) {
            state.observed.resources[owner].known_on.insert(node);
            if state.config.resources[owner].is_unique {
                break;
            }
        }
    }
    let own = state.resource_state(resource);
    if role > Role::Stopped {
        resources::activate(state, resource, node, entry.recovery.is_none().then_some(role));
    } else if own.history_name.as_ref().is_some_and(|name| name.contains(':')) {
        owner::drop_history_name(state, resource);
    } else if own.stops_demanded.contains(&node) {
        state.observed.demands.push(Demand::WithdrawStop { resource, node });
    }
}
