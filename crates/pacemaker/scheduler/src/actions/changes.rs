//! What follows when the configuration no longer matches the history (CH).
//!
//! Each mismatch is classified as a [`Drift`], and gets the least disruptive remedies that remove it.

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

/// How a resource on a node differs from its configuration.
#[derive(Clone, Copy)]
enum Drift {
    ResourceRemoved,
    AgentReplaced,
    /// A recurring operation, with its call ID, runs in spite of maintenance.
    Suspended(Key, Option<i64>),
    /// A recurring operation, with its call ID, is no longer configured.
    OperationRemoved(Key, Option<i64>),
    /// Parameters that a running resource can adopt.
    Adjustable(Key),
    /// Parameters that take effect only when the operation is executed from the beginning.
    Fundamental(Key),
    /// The latest result of a recurring operation is a failure that has expired.
    Unconfirmed(Key),
}

#[derive(Clone, Copy)]
enum Remedy {
    Cancel(Key, Option<i64>, Cause),
    /// Runs a recurring operation again, if it still fits the resource's role.
    Renew(Key),
    /// The same for an operation that is still valid, and so must be cancelled if it no longer fits.
    Confirm(Key),
    Reload,
    /// Executes the operation again, wherever the resource is placed. For a start, that is a restart.
    Repeat(Key),
    /// Stops the resource and starts it from scratch, which rules out a live migration.
    Replace,
    /// Removes the resource from the node's executor and history.
    Forget,
    /// The change may be the repair for earlier failures, so they no longer count.
    Pardon,
}

/// A primitive's history on a node.
#[derive(Clone, Copy)]
struct Site {
    resource: ResourceIdx,
    node: NodeIdx,
}

/// The records of bundle connections, whose parameters depend on where their containers are placed (CH2.5).
pub(super) struct Deferred<'a> {
    comparer: Comparer,
    records: Vec<(Site, Record<'a>)>,
}

/// Examines the nodes whose resources are going to stay. Elsewhere, the stop removes any mismatch (CH1.1).
pub(super) fn check<'a>(inputs: Inputs<'a>, plan: &mut Actions) -> Deferred<'a> {
    let mut deferred = Deferred { comparer: inputs.state.observed.comparer.clone(), records: Vec::new() };
    for &node in inputs.nodes() {
        let observed = inputs.state.node_state(node);
        if !observed.maintenance && (!plan.goals.nodes[node].is_fit() || observed.standby) {
            continue;
        }
        for entry in entries_to_check(inputs.state, node) {
            let site = Site { resource: entry.resource, node };
            let resource = inputs.resource(entry.resource);
            if let Some(drift) = identity_drift(inputs, &entry) {
                site.correct(inputs, plan, drift);
            }
            for record in entry.records.into_iter().filter(|_| !resource.is_orphan) {
                if resource.uses_host_address {
                    deferred.records.push((site, record));
                } else if let Some(drift) = site.drift(inputs, plan, &mut deferred.comparer, record) {
                    site.correct(inputs, plan, drift);
                }
            }
        }
    }
    deferred
}

pub(super) fn check_deferred(inputs: Inputs<'_>, plan: &mut Actions, deferred: Deferred<'_>) {
    let Deferred { mut comparer, records } = deferred;
    for (site, record) in records.into_iter().rev() {
        if let Some(drift) = site.drift(inputs, plan, &mut comparer, record) {
            site.correct(inputs, plan, drift);
        }
    }
    for &failure in inputs.state.observed.deferred_failures.iter().rev() {
        let site = Site { resource: failure.resource, node: failure.node };
        let comparison = comparer.compare(
            inputs.state,
            site.subject(inputs, plan),
            inputs.state.record(failure),
            &mut plan.recheck,
        );
        if matches!(comparison.verdict, Verdict::Restart | Verdict::Changed) {
            site.apply(inputs, plan, Remedy::Pardon);
        }
    }
}

/// A surplus anonymous instance shares its history with the regular ones, so it does not count as removed (CH2.1, CH2.2).
fn identity_drift(inputs: Inputs<'_>, entry: &EntryToCheck<'_>) -> Option<Drift> {
    if !inputs.resource(entry.resource).is_orphan {
        return entry.agent_changed.then_some(Drift::AgentReplaced);
    }
    let outermost = inputs.resource(inputs.outermost(entry.resource));
    (outermost.kind() != Kind::Clone || outermost.is_unique).then_some(Drift::ResourceRemoved)
}

impl Drift {
    /// Why the node must be unfenced again, if the resource is a fence device (FN4.4).
    fn unfencing_reason(self) -> Option<FenceReason> {
        match self {
            Drift::AgentReplaced => Some(FenceReason::DeviceAgentChanged),
            Drift::Fundamental(_) => Some(FenceReason::DeviceRestarts),
            Drift::Adjustable(Key { interval_ms: 0, .. }) => Some(FenceReason::DeviceReloads),
            Drift::Adjustable(_) => Some(FenceReason::DeviceMonitorChanged),
            Drift::ResourceRemoved
            | Drift::Suspended(..)
            | Drift::OperationRemoved(..)
            | Drift::Unconfirmed(_) => None,
        }
    }
}

impl Site {
    fn subject(self, inputs: Inputs<'_>, plan: &Actions) -> Subject {
        Subject {
            resource: self.resource,
            node: self.node,
            host: plan.goals.address_host(inputs, self.resource),
        }
    }

    /// How the operation of a record differs from its definition (CH2.3).
    fn drift(
        self,
        inputs: Inputs<'_>,
        plan: &mut Actions,
        comparer: &mut Comparer,
        record: Record<'_>,
    ) -> Option<Drift> {
        let Site { resource, node } = self;
        let interval_ms = record.interval_ms();
        let task = match record.task()? {
            task if interval_ms > 0 => task,
            // These overwrite the record of the start, and show the parameters that the resource runs with.
            Task::Monitor | Task::Start | Task::Promote | Task::MigrateFrom => Task::Start,
            _ => return None,
        };
        let key = Key { resource, operation: plan.table.operations.intern(&task), interval_ms };

        if interval_ms > 0 {
            if inputs.state.resource_state(resource).maintenance || inputs.state.node_state(node).maintenance
            {
                return Some(Drift::Suspended(key, record.call_id()));
            }
            let mut defined = inputs.resource(resource).operations().iter();
            if !defined.any(|op| op.enabled && op.task == task && op.interval_ms == interval_ms) {
                // The rules of the parameters still count for the recheck time (GR6.2).
                inputs.state.parameters(resource, None, &mut plan.recheck);
                return Some(Drift::OperationRemoved(key, record.call_id()));
            }
        }

        let comparison =
            comparer.compare(inputs.state, self.subject(inputs, plan), record, &mut plan.recheck);
        if comparison.only_private {
            plan.notes.push(format!(
                "Only 'private' parameters to {}-interval {task} for {} on {} changed: {}",
                readable_interval(interval_ms),
                inputs.resource(resource).id,
                inputs.state.node_name(node),
                record.magic().unwrap_or_default()
            ));
            return None;
        }
        // Only an agent that can reload leaves a restart digest.
        let can_adjust = interval_ms > 0 || record.restart_digest().is_some();
        match comparison.verdict {
            Verdict::Same => comparer.has_expired(record).then_some(Drift::Unconfirmed(key)),
            Verdict::Changed | Verdict::Unknown if can_adjust => Some(Drift::Adjustable(key)),
            _ => Some(Drift::Fundamental(key)),
        }
    }

    /// What is to happen to the resource, and what to its history (CH3).
    fn remedies(self, inputs: Inputs<'_>, plan: &Actions, drift: Drift) -> [Option<Remedy>; 2] {
        let goal = &plan.goals[self.resource];
        // Recovery depends on the history of a failed resource or a lost node.
        let forget =
            (!goal.failed && plan.goals.nodes[self.node].is_online_and_clean()).then_some(Remedy::Forget);
        let pardon = (inputs.state.fail_count(self.resource, self.node).effective != Score::ZERO)
            .then_some(Remedy::Pardon);
        match drift {
            Drift::ResourceRemoved => [None, forget],
            Drift::AgentReplaced => {
                [inputs.active_nodes(self.resource).contains(&self.node).then_some(Remedy::Replace), forget]
            }
            Drift::Suspended(key, call) => [Some(Remedy::Cancel(key, call, Cause::Maintenance)), None],
            Drift::OperationRemoved(..) if !inputs.options().cancel_removed_actions => [None, pardon],
            Drift::OperationRemoved(key, call) => {
                [Some(Remedy::Cancel(key, call, Cause::DefinitionChange)), pardon]
            }
            // Once a newer result exists, a failure that nothing clears would have the node unfenced in every transition (DG3.1).
            Drift::Unconfirmed(_)
                if inputs.resource(self.resource).is_fence_device
                    && plan.table.on(self.resource, Operation::ClearFailcount, self.node).is_none() =>
            {
                [None, None]
            }
            Drift::Unconfirmed(key) => [Some(Remedy::Confirm(key)), None],
            Drift::Fundamental(key) => [Some(Remedy::Repeat(key)), pardon],
            Drift::Adjustable(key) if key.interval_ms > 0 => [Some(Remedy::Renew(key)), pardon],
            Drift::Adjustable(_) if !goal.managed || goal.failed => [None, pardon],
            // Only a resource that has finished starting can be reloaded.
            Drift::Adjustable(_) if goal.has_pending_start => [Some(Remedy::Replace), pardon],
            Drift::Adjustable(_) => [Some(Remedy::Reload), pardon],
        }
    }

    fn correct(self, inputs: Inputs<'_>, plan: &mut Actions, drift: Drift) {
        if let Some(reason) = drift.unfencing_reason() {
            fence_requests::unfence_for_change(inputs, plan, self.resource, self.node, &reason);
        }
        for remedy in self.remedies(inputs, plan, drift).into_iter().flatten() {
            self.apply(inputs, plan, remedy);
        }
    }

    fn apply(self, inputs: Inputs<'_>, plan: &mut Actions, remedy: Remedy) {
        use Operation::{ClearFailcount, Delete, Demote, LrmDelete, Monitor, ReloadAgent, Start, Stop};

        let Site { resource, node } = self;
        match remedy {
            Remedy::Cancel(key, call, cause) => {
                let cancellation = recurring::cancel(inputs, plan, key, node, cause, call);
                declare(inputs, plan, (resource, Stop), cancellation, Marks::PLAIN);
            }
            Remedy::Renew(key) => {
                let action = request_key(inputs, plan, key, Some(node), None);
                plan.table[action].flags |= Flags::RUN_AGAIN;
            }
            Remedy::Confirm(key) => {
                if let Some(action) = plan.table.find(resource, key.operation, key.interval_ms, Some(node)) {
                    plan.table[action].flags |= Flags::UNCONFIRMED;
                }
            }
            Remedy::Reload => {
                let reload = request(inputs, plan, resource, ReloadAgent, node, CHANGED);
                plan.table[reload].remark = Some(Remark::DefinitionChange);
                plan.goals[resource].reloads = true;
                for operation in [Stop, Demote] {
                    declare(inputs, plan, reload, (resource, operation), Marks::PLAIN | Marks::SUPERSEDE);
                }
            }
            Remedy::Repeat(key) => {
                let action = request_key(inputs, plan, key, None, CHANGED);
                plan.table[action].remark = Some(Remark::DefinitionChange);
            }
            Remedy::Replace => {
                request(inputs, plan, resource, Stop, node, CHANGED);
                plan.goals[resource].has_pending_start = true;
            }
            Remedy::Forget => {
                let deletion = request(inputs, plan, resource, Delete, node, CHANGED);
                declare(inputs, plan, (resource, Stop), deletion, Marks::PLAIN);
                declare(inputs, plan, deletion, (resource, Start), Marks::PLAIN);
                // The deletion would also remove the result of a probe (OR5.4).
                if plan.goals[resource].managed && plan.table.newest(resource, LrmDelete).is_none() {
                    declare(inputs, plan, deletion, (resource, Monitor), Marks::SAME_NODE | Marks::SUPERSEDE);
                }
            }
            Remedy::Pardon => {
                request(inputs, plan, resource, ClearFailcount, node, CHANGED);
            }
        }
    }
}
