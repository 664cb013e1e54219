//! One record of the history, and how its operation ended.

use base::{OcfExit, OpStatus, Task};
use cib_model::status::Record;

use super::Failure;
use crate::{ClusterState, NodeIdx, ResourceIdx};

/// A record that counts.
pub(super) struct Report<'a> {
    pub resource: ResourceIdx,
    pub node: NodeIdx,
    pub record: Record<'a>,
    pub task: Task,
    pub interval_ms: u32,
    pub status: OpStatus,
    /// A degraded state counts as the healthy one.
    pub exit: OcfExit,
    pub is_degraded: bool,
    pub expected: Option<OcfExit>,
}

/// Where a failure rules out another attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Severity {
    /// Nowhere.
    Soft,
    /// On this node.
    Hard,
    /// On this node, and not even `on-fail=ignore` can disregard that.
    MissingAgent,
    /// Everywhere.
    Fatal,
}

/// Why a record does not count.
pub(super) enum Disregarded {
    /// Its operation neither changes nor checks the role, or was cancelled.
    Irrelevant,
    /// This attribute has no value that an executor can report.
    Damaged { attribute: &'static str },
}

/// Other operations, such as a notification, must not cause a recovery when they fail.
fn concerns_role(task: &Task) -> bool {
    match task {
        Task::Start | Task::Stop | Task::Promote | Task::Demote => true,
        Task::Monitor | Task::MigrateTo | Task::MigrateFrom => true,
        // A failure that is reported from outside, such as by `crm_resource --fail`.
        other => other.as_str() == "asyncmon",
    }
}

impl<'a> Report<'a> {
    pub fn of(resource: ResourceIdx, node: NodeIdx, record: Record<'a>) -> Result<Report<'a>, Disregarded> {
        let task = record.task().filter(concerns_role);
        let status = record.status_code().and_then(OpStatus::from_code);
        let exit = record.exit().filter(|exit| u8::try_from(exit.0).is_ok());

        match (task, status, exit) {
            (None, ..) | (_, Some(OpStatus::Cancelled), _) => Err(Disregarded::Irrelevant),
            (Some(task), Some(status), Some(exit)) => Ok(Report {
                resource,
                node,
                record,
                task,
                interval_ms: record.interval_ms(),
                status,
                exit: exit.effective(),
                is_degraded: exit.effective() != exit,
                expected: record.expected_exit(),
            }),
            (_, None, _) => Err(Disregarded::Damaged { attribute: "op-status" }),
            (_, _, None) => Err(Disregarded::Damaged { attribute: "rc-code" }),
        }
    }

    pub fn is_probe(&self) -> bool {
        self.task == Task::Monitor && self.interval_ms == 0
    }

    pub fn failure(&self) -> Failure {
        Failure { resource: self.resource, node: self.node, record: self.record.element().id() }
    }

    pub fn is_expected(&self) -> bool {
        self.expected == Some(self.exit)
    }

    /// The exit status, if the agent ran to its end and so has described the resource.
    pub fn answer(&self) -> Option<OcfExit> {
        matches!(self.status, OpStatus::Done | OpStatus::Error).then_some(self.exit)
    }

    /// Whether the agent has reported a state that calls for no recovery. An administrator may stop an unmanaged resource.
    pub fn is_acceptable(&self, is_managed: bool) -> bool {
        match self.answer() {
            Some(OcfExit::OK) => {
                self.is_expected() || (self.is_probe() && self.expected == Some(OcfExit::NOT_RUNNING))
            }
            Some(OcfExit::RUNNING_PROMOTED) => self.is_expected() || self.is_probe(),
            Some(OcfExit::NOT_RUNNING) => self.is_expected() || self.is_probe() || !is_managed,
            _ => false,
        }
    }

    pub fn severity(&self) -> Severity {
        match (self.answer(), self.status) {
            (Some(OcfExit::NOT_CONFIGURED), _) | (_, OpStatus::ErrorFatal) => Severity::Fatal,
            (Some(OcfExit::UNIMPLEMENTED), _) if self.interval_ms == 0 => Severity::Hard,
            (Some(OcfExit::INVALID_PARAM | OcfExit::INSUFFICIENT_PRIV | OcfExit::NOT_INSTALLED), _)
            | (_, OpStatus::ErrorHard | OpStatus::NoFenceDevice | OpStatus::NoSecrets) => Severity::Hard,
            (_, OpStatus::NotInstalled) => Severity::MissingAgent,
            _ => Severity::Soft,
        }
    }

    /// Whether the agent can never stop the resource, and no fencing can take the place of the stop.
    pub fn is_dead_end(&self, state: &ClusterState) -> bool {
        self.task == Task::Stop
            && self.answer().is_some()
            && self.severity() == Severity::Hard
            && !state.can_be_fenced(self.node)
    }

    /// `OPERATION of RESOURCE on NODE`.
    pub fn subject(&self, state: &ClusterState) -> String {
        let task = if self.is_probe() { "probe" } else { self.task.as_str() };
        format!("{task} of {} on {}", state.resource(self.resource).id, state.node_name(self.node))
    }

    /// Log analysis tools search for this message.
    pub fn unexpected_result(&self, state: &ClusterState) -> String {
        let reason = self.record.exit_reason().filter(|reason| !reason.is_empty());
        let reason = reason.map(|reason| format!(": {reason}")).unwrap_or_default();
        let time = self
            .record
            .changed_s()
            .map(|time_s| format!(" at {}", state.config.settings.zone.time(time_s).zoned_text()));
        format!(
            "Unexpected result ({}{reason}) was recorded for {}{}",
            self.answer().map_or(self.status.text(), OcfExit::text),
            self.subject(state),
            time.unwrap_or_default()
        )
    }
}
