//! The consequences of a record that last until it is cleaned up or expires, even if the resource recovers (F4.3, F4.4, F6).

use base::{OcfExit, OpStatus, Task};

use super::evidence::{Finding, is_forgivable};
use super::report::{Report, Severity};
use super::{BlockReason, HistoryReason, ScoreChange, resources};
use crate::{ClusterState, Level, ResourceIdx, Topic};

pub(super) fn record(state: &mut ClusterState, report: &Report<'_>, finding: Finding, has_expired: bool) {
    if is_noteworthy(state, report, finding, has_expired) {
        resources::list_failure(state, report.failure(), report.record);
        announce(state, report, finding);
    }
    for (resource, change, reason) in bans(state, report, finding) {
        resources::change_score(state, resource, change, reason);
    }
    if matches!(finding, Finding::Failed(_) | Finding::Excused(_)) {
        escalate(state, report);
    }
    state.observed.resources[report.resource].failure_ignored |= matches!(finding, Finding::Excused(_));

    // A recurring operation reports only changes, so a failure that persists would go unnoticed without a new run.
    if has_expired && report.interval_ms > 0 && is_forgivable(state, report) {
        state.observed.comparer.force_restart(report.record);
    }
}

/// Whether the administrator is shown the record. An opt-in cluster is expected to lack agents on some nodes.
fn is_noteworthy(state: &ClusterState, report: &Report<'_>, finding: Finding, has_expired: bool) -> bool {
    match finding {
        Finding::Failed(_) => state.config.options.symmetric || report.exit != OcfExit::NOT_INSTALLED,
        Finding::Excused(_) | Finding::Unusable => true,
        _ => report.is_degraded && !has_expired,
    }
}

fn announce(state: &mut ClusterState, report: &Report<'_>, finding: Finding) {
    match finding {
        Finding::Excused(_) => {
            state.observed.messages.warning(format!("Pretending failed {} succeeded", report.subject(state)));
        }
        Finding::Failed(_) => {
            state.observed.messages.push(
                Level::Situation,
                Topic::FailedAction,
                report.unexpected_result(state),
            );
            if report.severity() == Severity::Fatal {
                let id = &state.resource(state.config.ban_target(report.resource)).id;
                let text = format!("Preventing {id} from restarting anywhere because of fatal failure");
                state.observed.messages.push(Level::Error, Topic::FatalFailure, text);
            }
        }
        _ => {}
    }
}

/// Keeps the resource from where another attempt is useless or unwanted. Most bans apply to all anonymous instances, because
/// another one would otherwise take the place.
fn bans(
    state: &ClusterState,
    report: &Report<'_>,
    finding: Finding,
) -> Vec<(ResourceIdx, ScoreChange, HistoryReason)> {
    let failure = report.failure();
    let target = || state.config.ban_target(report.resource);
    let here = ScoreChange::Ban(report.node);
    let policy = match finding {
        Finding::Failed(policy) => policy,
        Finding::Unusable => return vec![(target(), here, HistoryReason::MaskedProbe(failure))],
        _ => return Vec::new(),
    };

    let by_task =
        (report.task == Task::Stop).then_some((report.resource, here, HistoryReason::FailedStop(failure)));
    let keeps_stopped = policy.keeps_stopped(state.resource(report.resource).reconnect_interval_ms > 0);
    let by_policy =
        keeps_stopped.then_some((target(), ScoreChange::ShutOut, HistoryReason::StopPolicy(failure)));
    let by_severity = match report.severity() {
        Severity::Soft => None,
        Severity::Hard | Severity::MissingAgent => {
            Some((target(), here, HistoryReason::HardFailure(failure)))
        }
        Severity::Fatal => Some((target(), ScoreChange::BanEverywhere, HistoryReason::FatalFailure(failure))),
    };
    [by_task, by_policy, by_severity].into_iter().flatten().collect()
}

/// Handles the failures that the resource's own policy cannot repair: a broken connection, and a stop that is impossible.
fn escalate(state: &mut ClusterState, report: &Report<'_>) {
    if report.status == OpStatus::NotConnected
        && let Some(connection) = state.node(report.node).connection
        && state.resource_state(connection).managed
    {
        resources::fail(state, connection);
    }
    if report.is_dead_end(state) {
        resources::block(state, report.resource, BlockReason::Failure(report.node));
        let text = format!(
            "No further recovery can be attempted for {} because stop on {} failed and the node cannot be fenced",
            state.resource(report.resource).id,
            state.node_name(report.node)
        );
        state.observed.messages.error(text);
    }
}
