//! Whether a record has expired, and whether it clears its resource's failures. This module only reads the state.

use base::{OcfExit, OpStatus, Score, Task};
use cib_model::text::ms_to_s;

use super::report::Report;
use super::{FailCount, fail_counts};
use crate::{ClusterState, NodeIdx, ResourceIdx};

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Expiry {
    pub has_expired: bool,
    pub clearing: Clearing,
    /// The failure blocks the resource, and must not expire without an administrator.
    pub cancels_timeout: bool,
    /// When the failure will expire, so that the scheduler has to run again.
    pub recheck_s: Option<i64>,
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) enum Clearing {
    #[default]
    No,
    /// Only if the resource's parameters have changed since the record.
    IfChanged,
    Yes,
}

#[derive(Clone, Copy)]
enum Age {
    Recent,
    Old,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Counter {
    Empty,
    Frozen,
    Running,
    Lapsed,
}

/// How a record and its fail count relate to the `failure-timeout`.
#[derive(Clone, Copy)]
struct Timing {
    age: Age,
    counter: Counter,
    /// The first second at which the last failure is older than the timeout.
    lapses_s: Option<i64>,
}

impl Timing {
    fn of(state: &ClusterState, report: &Report<'_>) -> Option<Timing> {
        let timeout_s = i64::from(ms_to_s(state.resource_state(report.resource).failure_timeout_ms));
        if timeout_s == 0 {
            return None;
        }
        let is_due = state.config.settings.now_s >= report.record.changed_s()?.saturating_add(timeout_s);
        let awaits_fencing = report.task == Task::Monitor
            && report.interval_ms > 0
            && fenced_before_reconnect(state, report.resource)
                .is_some_and(|node| !state.node_state(node).was_fenced);
        let FailCount { total, effective, last_failure_s } = state.fail_count(report.resource, report.node);
        Some(Timing {
            age: if is_due && !awaits_fencing { Age::Old } else { Age::Recent },
            counter: match (total, effective) {
                (Score::ZERO, _) => Counter::Empty,
                _ if fail_counts::blocks(state, report.resource, report.record) => Counter::Frozen,
                (_, Score::ZERO) => Counter::Lapsed,
                _ => Counter::Running,
            },
            lapses_s: (last_failure_s > 0).then(|| last_failure_s.saturating_add(timeout_s + 1)),
        })
    }
}

impl Expiry {
    /// A record expires only with its fail count, so a newer failure keeps older ones alive.
    pub fn of(state: &ClusterState, report: &Report<'_>, may_expire: bool) -> Expiry {
        if report.status == OpStatus::NotInstalled {
            return Expiry::default();
        }
        let timing = Timing::of(state, report).filter(|_| may_expire);
        let last_failure = report.record.is_last_failure().then_some(&report.task);
        let reconnects = state.resource(report.resource).reconnect_interval_ms > 0;
        let (is_obsolete, clearing) = match (timing.map(|timing| (timing.age, timing.counter)), last_failure)
        {
            (Some((Age::Old, Counter::Lapsed)), _) => (true, Clearing::Yes),
            (Some((Age::Old, Counter::Empty)), Some(_)) if reconnects => (true, Clearing::Yes),
            (Some((Age::Old, Counter::Empty)), _) => (true, Clearing::No),
            (_, Some(Task::Start | Task::Monitor)) => (false, Clearing::IfChanged),
            _ => (false, Clearing::No),
        };
        let shows_state = report.is_probe()
            && matches!(report.exit, OcfExit::OK | OcfExit::NOT_RUNNING | OcfExit::RUNNING_PROMOTED);
        Expiry {
            has_expired: is_obsolete && !shows_state,
            clearing,
            cancels_timeout: timing.is_some_and(|timing| timing.counter == Counter::Frozen),
            recheck_s: timing
                .filter(|timing| timing.counter != Counter::Lapsed)
                .and_then(|timing| timing.lapses_s),
        }
    }
}

/// The node of a connection with a reconnect interval, if fencing is enabled.
pub(super) fn fenced_before_reconnect(state: &ClusterState, resource: ResourceIdx) -> Option<NodeIdx> {
    let resource = state.resource(resource);
    resource
        .remote_node
        .filter(|_| resource.reconnect_interval_ms > 0 && state.config.options.fencing_enabled)
}
