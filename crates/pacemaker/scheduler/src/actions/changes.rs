//! What follows when the configuration no longer matches the history (CH).

use base::{Score, Task};
use cib_model::status::Record;
use cib_model::text::readable_interval;

use super::declared::declare;
use super::request::{Key, request, request_key};
use super::{Actions, Cause, Flags, Inputs, Kind, Marks, Operation, Remark, fence_requests, recurring};
use crate::digest::{Comparer, Subject, Verdict};
use crate::observed::{EntryToCheck, FenceReason, entries_to_check};
use crate::{NodeIdx, ResourceIdx};

const CHANGED: Option<Cause> = Some(Cause::DefinitionChange);

/// The comparisons that must wait for placement (CH2.5).
pub(super) struct Deferred<'a> {
    comparer: Comparer,
    records: Vec<(ResourceIdx, NodeIdx, Record<'a>)>,
}

/// CH1.1.
pub(super) fn check<'a>(inputs: Inputs<'a>, plan: &mut Actions) -> Deferred<'a> {
    let mut deferred = Deferred { comparer: inputs.state.observed.comparer.clone(), records: Vec::new() };
    for &node in inputs.nodes() {
        let observed = inputs.state.node_state(node);
        if observed.maintenance || (plan.goals.nodes[node].is_fit() && !observed.standby) {
            for entry in entries_to_check(inputs.state, node) {
                check_entry(inputs, plan, node, entry, &mut deferred);
            }
        }
    }
    deferred
}

pub(super) fn check_deferred(inputs: Inputs<'_>, plan: &mut Actions, deferred: Deferred<'_>) {
    let Deferred { mut comparer, records } = deferred;
    for (resource, node, record) in records.into_iter().rev() {
        check_record(inputs, plan, &mut comparer, resource, node, record);
    }
    for &failure in inputs.state.observed.deferred_failures.iter().rev() {
        let (resource, node) = (failure.resource, failure.node);
        let subject = Subject { resource, node, host: plan.goals.address_host(inputs, resource) };
        let comparison =
            comparer.compare(inputs.state, subject, inputs.state.record(failure), &mut plan.recheck);
        if matches!(comparison.verdict, Verdict::Restart | Verdict::Changed) {
            request(inputs, plan, resource, Operation::ClearFailcount, node, CHANGED);
        }
    }
}

/// CH2.
fn check_entry<'a>(
    inputs: Inputs<'a>,
    plan: &mut Actions,
    node: NodeIdx,
    entry: EntryToCheck<'a>,
    deferred: &mut Deferred<'a>,
) {
    let resource = entry.resource;
    if inputs.resource(resource).is_orphan {
        let outermost = inputs.resource(inputs.outermost(resource));
        if outermost.kind() != Kind::Clone || outermost.is_unique {
            clean_up(inputs, plan, resource, node);
        }
        return;
    }
    if entry.agent_changed {
        fence_requests::unfence_for_change(inputs, plan, resource, node, &FenceReason::DeviceAgentChanged);
        if inputs.active_nodes(resource).contains(&node) {
            request(inputs, plan, resource, Operation::Stop, node, CHANGED);
            plan.goals[resource].has_pending_start = true;
        }
        clean_up(inputs, plan, resource, node);
    }
    let in_maintenance =
        inputs.state.resource_state(resource).maintenance || inputs.state.node_state(node).maintenance;
    for record in entry.records {
        let is_recurring = record.interval_ms() > 0;
        let has_digest =
            matches!(record.task(), Some(Task::Monitor | Task::Start | Task::Promote | Task::MigrateFrom));
        if is_recurring && in_maintenance {
            cancel(inputs, plan, resource, node, record, Cause::Maintenance);
        } else if !is_recurring && !has_digest {
            continue;
        } else if inputs.resource(resource).uses_host_address {
            deferred.records.push((resource, node, record));
        } else {
            check_record(inputs, plan, &mut deferred.comparer, resource, node, record);
        }
    }
}

/// CH2.1.
fn clean_up(inputs: Inputs<'_>, plan: &mut Actions, resource: ResourceIdx, node: NodeIdx) {
    if !plan.goals[resource].failed && plan.goals.nodes[node].is_online_and_clean() {
        request(inputs, plan, resource, Operation::Delete, node, CHANGED);
        declare(inputs, plan, (resource, Operation::Stop), (resource, Operation::Delete), Marks::PLAIN);
        declare(inputs, plan, (resource, Operation::Delete), (resource, Operation::Start), Marks::PLAIN);
        // OR5.1
        if plan.goals[resource].managed && plan.table.newest(resource, Operation::LrmDelete).is_none() {
            declare(
                inputs,
                plan,
                (resource, Operation::Delete),
                (resource, Operation::Monitor),
                Marks::SAME_NODE | Marks::SUPERSEDE,
            );
        }
    }
}

/// RO4.2.
fn cancel(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    resource: ResourceIdx,
    node: NodeIdx,
    record: Record<'_>,
    cause: Cause,
) {
    let Some(task) = record.task() else { return };
    let key =
        Key { resource, operation: plan.table.operations.intern(&task), interval_ms: record.interval_ms() };
    let cancellation = recurring::cancel(inputs, plan, key, node, cause, record.call_id());
    declare(inputs, plan, (resource, Operation::Stop), cancellation, Marks::PLAIN);
}

/// The second and third rows of CH2.3, and CH2.4.
fn check_record(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    comparer: &mut Comparer,
    resource: ResourceIdx,
    node: NodeIdx,
    record: Record<'_>,
) {
    let (Some(task), interval_ms) = (record.task(), record.interval_ms()) else { return };
    let mut defined = inputs.resource(resource).operations().iter();
    if interval_ms > 0 && !defined.any(|op| op.enabled && op.task == task && op.interval_ms == interval_ms) {
        // GR6.2
        inputs.state.parameters(resource, None, &mut plan.recheck);
        if inputs.options().cancel_removed_actions {
            cancel(inputs, plan, resource, node, record, Cause::DefinitionChange);
        }
    } else {
        let subject = Subject { resource, node, host: plan.goals.address_host(inputs, resource) };
        let comparison = comparer.compare(inputs.state, subject, record, &mut plan.recheck);
        if comparison.verdict == Verdict::Same {
            return;
        }
        let task = if interval_ms == 0 { Task::Start } else { task };
        if comparison.only_private {
            return plan.notes.push(format!(
                "Only 'private' parameters to {}-interval {task} for {} on {} changed: {}",
                readable_interval(interval_ms),
                inputs.resource(resource).id,
                inputs.state.node_name(node),
                record.magic().unwrap_or_default()
            ));
        }
        let key = Key { resource, operation: plan.table.operations.intern(&task), interval_ms };
        let needs_restart =
            comparison.verdict == Verdict::Restart || (interval_ms == 0 && record.restart_digest().is_none());
        apply_change(inputs, plan, key, node, needs_restart);
    }
    if inputs.state.fail_count(resource, node).effective != Score::ZERO {
        request(inputs, plan, resource, Operation::ClearFailcount, node, CHANGED);
    }
}

/// CH3.1.
fn apply_change(inputs: Inputs<'_>, plan: &mut Actions, key: Key, node: NodeIdx, needs_restart: bool) {
    if needs_restart {
        let action = request_key(inputs, plan, key, None, CHANGED);
        plan.table[action].remark = Some(Remark::DefinitionChange);
        fence_requests::unfence_for_change(inputs, plan, key.resource, node, &FenceReason::DeviceRestarts);
    } else if key.interval_ms > 0 {
        fence_requests::unfence_for_change(
            inputs,
            plan,
            key.resource,
            node,
            &FenceReason::DeviceMonitorChanged,
        );
        let action = request_key(inputs, plan, key, Some(node), None);
        plan.table[action].flags |= Flags::RUN_AGAIN;
    } else {
        fence_requests::unfence_for_change(inputs, plan, key.resource, node, &FenceReason::DeviceReloads);
        reload(inputs, plan, key.resource, node);
    }
}

/// CH3.2.
fn reload(inputs: Inputs<'_>, plan: &mut Actions, resource: ResourceIdx, node: NodeIdx) {
    let goal = plan.goals[resource];
    if !goal.managed || goal.failed {
        return;
    }
    if goal.has_pending_start {
        request(inputs, plan, resource, Operation::Stop, node, CHANGED);
        return;
    }
    plan.goals[resource].reloads = true;
    let reload = request(inputs, plan, resource, Operation::ReloadAgent, node, CHANGED);
    plan.table[reload].remark = Some(Remark::DefinitionChange);
    for operation in [Operation::Stop, Operation::Demote] {
        declare(inputs, plan, reload, (resource, operation), Marks::PLAIN | Marks::SUPERSEDE);
    }
}
