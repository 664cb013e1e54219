//! What a record proves about its resource, whatever came before it. This module only reads the state.

use base::{OcfExit, OpStatus, Task};

use super::policy;
use super::report::{Report, Severity};
use crate::config::Policy;
use crate::{ClusterState, Recheck, Role};

/// The kinds of records that the scheduler tells apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Finding {
    InProgress,
    Succeeded,
    /// The resource is not running, and that is no failure.
    Absent,
    /// A probe shows that the resource cannot run on the node, and therefore does not.
    Unusable,
    /// Such a probe has expired. The software may have been installed since, so the state is unknown again.
    Unverified,
    /// An expired failure, which proves nothing.
    Expired,
    /// A failure that counts as a success, because it is ignored or the launcher's stop will replace the operation.
    Excused(Policy),
    Failed(Policy),
}

impl Finding {
    pub fn of(
        state: &ClusterState,
        report: &Report<'_>,
        has_expired: bool,
        recheck: &mut Recheck,
    ) -> Finding {
        let is_unusable = report.is_probe()
            && report.record.is_unusable_probe()
            && !state.config.is_in_bundle(report.resource);
        let is_acceptable = report.is_acceptable(state.resource(report.resource).initial.managed);
        let is_forgiven = has_expired && is_forgivable(state, report);
        match (is_unusable, is_acceptable, is_forgiven) {
            (true, _, false) => Finding::Unusable,
            (true, _, true) => Finding::Unverified,
            (_, true, _) if report.exit == OcfExit::NOT_RUNNING => Finding::Absent,
            (_, _, true) => Finding::Expired,
            (_, true, _) => Finding::Succeeded,
            _ if report.status == OpStatus::Pending => Finding::InProgress,
            _ => match policy::of(state, report, recheck) {
                policy if report.severity() == Severity::MissingAgent => Finding::Failed(policy),
                Policy::Ignore => Finding::Excused(Policy::Ignore),
                Policy::RestartContainer if report.task == Task::Stop => {
                    Finding::Excused(Policy::RestartContainer)
                }
                policy => Finding::Failed(policy),
            },
        }
    }
}

/// Whether expiry voids the result. The failure of a recurring operation stands as long as the operation cannot run again.
pub(super) fn is_forgivable(state: &ClusterState, report: &Report<'_>) -> bool {
    !report.is_expected() && (report.interval_ms == 0 || state.node_state(report.node).is_online_and_clean())
}

/// What a record shows about the role on its node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Effect {
    Unchanged,
    /// The resource is or may be running, in the role that it had, or else in this one.
    Active(Role),
    In(Role),
}

/// One input of [`Entry::after`](super::entry::Entry::after).
pub(super) struct Evidence<'a> {
    pub report: Report<'a>,
    pub finding: Finding,
    pub effect: Effect,
}

impl<'a> Evidence<'a> {
    pub fn new(state: &ClusterState, report: Report<'a>, finding: Finding, has_expired: bool) -> Self {
        let lowest =
            if state.config.can_be_promoted(report.resource) { Role::Unpromoted } else { Role::Started };
        let effect = effect(&report, finding, has_expired, lowest);
        Evidence { report, finding, effect }
    }
}

/// A role counts as taken once it is attempted, and as left only on proof. Erring the other way could run a resource twice.
/// `lowest` is the role of an instance that merely runs.
fn effect(report: &Report<'_>, finding: Finding, has_expired: bool, lowest: Role) -> Effect {
    use Effect::{Active, In, Unchanged};
    use Finding::{Absent, Excused, Expired, Failed, InProgress, Succeeded, Unusable, Unverified};

    let claims_promotion =
        matches!(report.answer(), Some(OcfExit::RUNNING_PROMOTED | OcfExit::FAILED_PROMOTED));
    match (&report.task, finding) {
        (_, Expired) => Unchanged,
        // Ignoring a failed check for absence proves neither absence nor presence.
        (_, Excused(_)) if report.expected == Some(OcfExit::NOT_RUNNING) && !claims_promotion => Unchanged,
        (_, Unverified) => In(Role::Unknown),
        (_, Absent | Unusable) | (Task::Stop, Succeeded | Excused(_)) => In(Role::Stopped),

        (Task::Promote, _) => In(Role::Promoted),
        (Task::Start, InProgress) => In(lowest),
        (_, InProgress) => Unchanged,
        (Task::Start | Task::MigrateFrom, Succeeded | Excused(_)) => In(Role::Started),

        // Recovery from a failed demotion goes on to the stop instead of repeating it, unless there is no recovery.
        (Task::Demote, Failed(Policy::Block)) => In(Role::Promoted),
        (Task::Demote, Failed(_)) if report.exit == OcfExit::NOT_RUNNING => In(lowest),
        (Task::Demote, _) => In(Role::Unpromoted),

        // The operation implies no role, so the agent's answer decides.
        _ if claims_promotion && (!has_expired || report.is_expected()) => In(Role::Promoted),
        (_, Failed(_)) if report.is_probe() && report.exit == OcfExit::NOT_INSTALLED => In(Role::Stopped),

        (Task::MigrateTo, Succeeded | Excused(_)) if report.record.migration_target().is_none() => Unchanged,
        _ => Active(lowest),
    }
}
