//! When a failure expires, and when failures are cleared (F2).

use base::{OcfExit, OpStatus, Score, Task};
use cib_model::text::ms_to_s;

use super::entry::Report;
use super::{Demand, FailCount, fail_counts};
use crate::ClusterState;
use crate::digest::{Subject, Verdict};

/// Returns whether the record has expired, and clears the resource's failures if the record gives a reason to.
pub(super) fn check(state: &mut ClusterState, report: &Report<'_>) -> bool {
    if report.status == OpStatus::NotInstalled {
        return false;
    }
    let Report { resource, node, record, .. } = *report;
    let timeout_s =
        |state: &ClusterState| i64::from(ms_to_s(state.resource_state(resource).failure_timeout_ms));
    let reconnects = state.resource(resource).reconnect_interval_ms > 0;
    let node_to_fence =
        state.resource(resource).remote_node.filter(|_| reconnects && state.config.options.fencing_enabled);

    let (mut is_old, mut count) = (false, FailCount::default());
    if timeout_s(state) > 0
        && let Some(changed_s) = record.changed_s()
    {
        let awaits_fencing = report.task == Task::Monitor
            && report.interval_ms > 0
            && node_to_fence.is_some_and(|remote| !state.node_state(remote).was_fenced);
        is_old = !awaits_fencing && state.config.settings.now_s >= changed_s.saturating_add(timeout_s(state));
        // The proposal uses the timeout as it is before F1.4 can reset it.
        let lifetime_s = timeout_s(state) + 1;
        count = fail_counts::consult(state, resource, node, std::iter::once(record));
        if count.effective != Score::ZERO && count.last_failure_s > 0 {
            let expiry_s = count.last_failure_s.saturating_add(lifetime_s);
            state.observed.recheck.propose(expiry_s);
        }
    }
    let has_timed_out = is_old && count.effective == Score::ZERO;

    // F2.4
    let clears = if has_timed_out {
        count.total != Score::ZERO || (reconnects && record.is_last_failure())
    } else {
        record.is_last_failure()
            && matches!(report.task, Task::Start | Task::Monitor)
            && parameters_changed(state, report)
    };
    if clears {
        let managed = state.resource_state(resource).managed;
        state.observed.demands.push(Demand::ClearFailures {
            resource,
            node,
            managed,
            after_fencing: node_to_fence,
        });
    }
    let shows_state = report.is_probe()
        && matches!(report.exit.effective(), OcfExit::OK | OcfExit::NOT_RUNNING | OcfExit::RUNNING_PROMOTED);
    has_timed_out && !shows_state
}

fn parameters_changed(state: &mut ClusterState, report: &Report<'_>) -> bool {
    if state.resource(report.resource).uses_host_address {
        state.observed.deferred_failures.push(report.failure());
        return false;
    }
    let (mut comparer, mut recheck) = (std::mem::take(&mut state.observed.comparer), state.observed.recheck);
    let subject = Subject { resource: report.resource, node: report.node, host: None };
    let verdict = comparer.compare(state, subject, report.record, &mut recheck).verdict;
    (state.observed.comparer, state.observed.recheck) = (comparer, recheck);
    matches!(verdict, Verdict::Changed | Verdict::Restart)
}
