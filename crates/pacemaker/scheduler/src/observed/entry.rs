//! The state of one resource on one node, as a fold over the evidence of its history.

use base::{OcfExit, Task};

use super::Failure;
use super::evidence::{Effect, Evidence, Finding};
use super::report::Report;
use crate::config::Policy;
use crate::{ClusterState, ResourceIdx, Role};

/// What the history up to some record shows.
pub(super) struct Entry<'a> {
    pub role: Role,
    /// The most severe policy among the failures that are not yet overcome, and the failure that has it.
    pub recovery: Option<(Policy, Failure)>,
    /// The role that the resource is restricted to, or `Unknown`.
    pub next_role: Role,
    /// The operations, other than probes, that have no result yet.
    pub in_progress: Vec<Report<'a>>,
    latest_failure: Option<Report<'a>>,
    has_reconnect_interval: bool,
}

impl<'a> Entry<'a> {
    pub fn new(state: &ClusterState, resource: ResourceIdx) -> Entry<'a> {
        Entry {
            role: Role::Unknown,
            recovery: None,
            next_role: Role::Unknown,
            in_progress: Vec::new(),
            latest_failure: None,
            has_reconnect_interval: state.resource(resource).reconnect_interval_ms > 0,
        }
    }

    /// The state after one more record.
    pub fn after(self, evidence: Evidence<'a>) -> Entry<'a> {
        let Evidence { report, finding, effect } = evidence;
        if finding == Finding::InProgress && self.has_result_of(&report) {
            return self;
        }
        let role = match effect {
            Effect::In(role) => role,
            Effect::Active(lowest) if self.role < Role::Started => lowest,
            Effect::Active(_) | Effect::Unchanged => self.role,
        };
        let mut next = if self.is_overcome_by(&report, finding) { self.recovered() } else { self };
        next.role = role;
        next.recovery = next.recovery_with(&report, finding);
        match finding {
            Finding::InProgress if !report.is_probe() => next.in_progress.push(report),
            Finding::Failed(policy) => {
                next.next_role = next.restriction(&report.task, policy);
                next.in_progress.retain(|pending| {
                    pending.task != report.task
                        || pending.interval_ms != report.interval_ms
                        || pending.record.changed_s() >= report.record.changed_s()
                });
                next.latest_failure = Some(report);
            }
            _ => {}
        }
        next
    }

    fn recovered(self) -> Entry<'a> {
        Entry { recovery: None, next_role: Role::Unknown, ..self }
    }

    fn policy(&self) -> Policy {
        self.recovery.map_or(Policy::Ignore, |(policy, _)| policy)
    }

    /// A failure is stored under an ID of its own, and can leave the pending record of its operation behind.
    fn has_result_of(&self, pending: &Report<'_>) -> bool {
        let began_s = pending.record.changed_s();
        self.latest_failure.as_ref().is_some_and(|failure| {
            failure.task == pending.task
                && failure.interval_ms == pending.interval_ms
                && failure.record.changed_s().is_some()
                && failure.record.changed_s() >= began_s
        })
    }

    /// Whether the record shows that the recovery is no longer needed. Otherwise every transition would repeat it.
    fn is_overcome_by(&self, report: &Report<'_>, finding: Finding) -> bool {
        // These policies are meant to last until a cleanup, so the stop that they cause must not end them.
        let is_lasting = matches!(self.policy(), Policy::Migrate | Policy::Standby | Policy::Fence)
            || self.policy().keeps_stopped(self.has_reconnect_interval);
        let is_remedy = match report.task {
            Task::Start | Task::Stop | Task::Promote | Task::MigrateFrom => true,
            Task::Demote => self.policy() == Policy::Demote,
            // Another monitor may check less than the one that failed.
            Task::Monitor => self
                .latest_failure
                .as_ref()
                .is_some_and(|failure| failure.record.key() == report.record.key()),
            _ => false,
        };
        match finding {
            Finding::Absent | Finding::Unusable | Finding::Unverified => true,
            Finding::Excused(_) if report.expected == Some(OcfExit::NOT_RUNNING) => !is_lasting,
            Finding::Succeeded | Finding::Excused(_) => is_remedy && !is_lasting,
            Finding::InProgress | Finding::Expired | Finding::Failed(_) => false,
        }
    }

    /// The more severe of the present recovery and the one that the record calls for.
    fn recovery_with(&self, report: &Report<'_>, finding: Finding) -> Option<(Policy, Failure)> {
        match finding {
            // Only a missing agent fails in spite of `ignore`, and nothing but another node can help.
            Finding::Failed(Policy::Ignore) => Some((Policy::Migrate, report.failure())),
            Finding::Failed(policy) | Finding::Excused(policy) if policy > self.policy() => {
                Some((policy, report.failure()))
            }
            _ => self.recovery,
        }
    }

    /// The next role after a failure. A promotion that has just failed is not attempted again at once.
    fn restriction(&self, task: &Task, policy: Policy) -> Role {
        match task {
            _ if policy.keeps_stopped(self.has_reconnect_interval) => self.next_role.max(Role::Stopped),
            Task::Promote => self.next_role.max(Role::Unpromoted),
            Task::Demote if policy == Policy::Block => Role::Stopped,
            _ => self.next_role,
        }
    }
}
