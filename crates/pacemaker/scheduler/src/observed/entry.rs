//! The meaning of the records of one resource on one node (H4, F4).

use base::{OcfExit, OpStatus, Task};
use cib_model::status::Record;

use super::expiry::Expiry;
use super::{
    BlockReason, Failure, HistoryReason, PendingOperation, ScoreChange, merge, migration, policy, resources,
};
use crate::config::Policy;
use crate::{ClusterState, Level, Messages, NodeIdx, ResourceIdx, Role, Topic};

/// A record that counts (H4.1).
pub(super) struct Report<'a> {
    pub resource: ResourceIdx,
    pub node: NodeIdx,
    pub record: Record<'a>,
    pub task: Task,
    pub interval_ms: u32,
    pub status: OpStatus,
    pub exit: OcfExit,
    expected: Option<OcfExit>,
}

/// H4.3.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Pending,
    Success,
    SoftFailure,
    HardFailure,
    FatalFailure,
    MissingAgent,
}

impl<'a> Report<'a> {
    fn of(
        resource: ResourceIdx,
        node: NodeIdx,
        record: Record<'a>,
        messages: &mut Messages,
    ) -> Option<Report<'a>> {
        const TASKS: [&str; 8] =
            ["monitor", "start", "stop", "promote", "demote", "migrate_to", "migrate_from", "asyncmon"];
        let id = record.id()?;
        let task = record.task().filter(|task| TASKS.contains(&task.as_str()))?;
        let exit = record.exit().filter(|exit| (0..=255).contains(&exit.0));
        let (Some(exit), Some(status)) = (exit, record.status_code().and_then(OpStatus::from_code)) else {
            let attribute = if exit.is_none() { "rc-code" } else { "op-status" };
            messages.error(format!("Ignoring resource history entry {id} with invalid {attribute}"));
            return None;
        };
        (status != OpStatus::Cancelled).then(|| Report {
            resource,
            node,
            record,
            task,
            interval_ms: record.interval_ms(),
            status,
            exit,
            expected: record.expected_exit(),
        })
    }

    pub(super) fn is_probe(&self) -> bool {
        self.task == Task::Monitor && self.interval_ms == 0
    }

    pub(super) fn failure(&self) -> Failure {
        Failure { resource: self.resource, node: self.node, record: self.record.element().id() }
    }

    fn is_expected(&self) -> bool {
        self.expected == Some(self.exit)
    }

    fn outcome(&self, is_managed: bool) -> Outcome {
        match self.status {
            OpStatus::Pending => Outcome::Pending,
            OpStatus::Done | OpStatus::Error => match self.exit {
                OcfExit::OK | OcfExit::NOT_RUNNING | OcfExit::RUNNING_PROMOTED if self.is_expected() => {
                    Outcome::Success
                }
                OcfExit::OK if self.is_probe() && self.expected == Some(OcfExit::NOT_RUNNING) => {
                    Outcome::Success
                }
                OcfExit::NOT_RUNNING | OcfExit::RUNNING_PROMOTED if self.is_probe() => Outcome::Success,
                OcfExit::NOT_RUNNING if !is_managed => Outcome::Success,
                OcfExit::NOT_CONFIGURED => Outcome::FatalFailure,
                OcfExit::UNIMPLEMENTED if self.interval_ms > 0 => Outcome::SoftFailure,
                OcfExit::INVALID_PARAM
                | OcfExit::UNIMPLEMENTED
                | OcfExit::INSUFFICIENT_PRIV
                | OcfExit::NOT_INSTALLED => Outcome::HardFailure,
                _ => Outcome::SoftFailure,
            },
            OpStatus::ErrorHard | OpStatus::NoFenceDevice | OpStatus::NoSecrets => Outcome::HardFailure,
            OpStatus::ErrorFatal => Outcome::FatalFailure,
            OpStatus::NotInstalled => Outcome::MissingAgent,
            _ => Outcome::SoftFailure,
        }
    }

    /// `OPERATION of RESOURCE on NODE`.
    fn subject(&self, state: &ClusterState) -> String {
        let task = if self.is_probe() { "probe" } else { self.task.as_str() };
        format!("{task} of {} on {}", state.resource(self.resource).id, state.node_name(self.node))
    }

    /// Log analysis tools search for this message.
    fn unexpected_result(&self, state: &ClusterState) -> String {
        let reason = self.record.exit_reason().filter(|reason| !reason.is_empty());
        let reason = reason.map(|reason| format!(": {reason}")).unwrap_or_default();
        let time = self
            .record
            .changed_s()
            .map(|time_s| format!(" at {}", state.config.settings.zone.time(time_s).zoned_text()));
        format!(
            "Unexpected result ({}{reason}) was recorded for {}{}",
            if matches!(self.status, OpStatus::Done | OpStatus::Error) {
                self.exit.text()
            } else {
                self.status.text()
            },
            self.subject(state),
            time.unwrap_or_default()
        )
    }

    fn list(&self, state: &mut ClusterState) {
        resources::list_failure(state, self.failure(), self.record);
    }

    /// Changes the scores of the primitive's ban target.
    fn ban(&self, state: &mut ClusterState, change: ScoreChange, reason: fn(Failure) -> HistoryReason) {
        let target = state.config.ban_target(self.resource);
        resources::change_score(state, target, change, reason(self.failure()));
    }
}

/// What the records that were applied so far show.
pub(super) struct Entry<'a> {
    pub resource: ResourceIdx,
    pub node: NodeIdx,
    pub role: Role,
    /// The most severe policy since the recovery last ended, and the failure that has it.
    pub recovery: Option<(Policy, Failure)>,
    latest_failure: Option<Record<'a>>,
}

impl<'a> Entry<'a> {
    pub(super) fn new(resource: ResourceIdx, node: NodeIdx) -> Entry<'a> {
        Entry { resource, node, role: Role::Unknown, recovery: None, latest_failure: None }
    }

    pub(super) fn apply(&mut self, state: &mut ClusterState, record: Record<'a>) {
        let Some(mut report) = Report::of(self.resource, self.node, record, &mut state.observed.messages)
        else {
            return;
        };
        let expiry @ Expiry { has_expired, .. } = Expiry::of(state, &report);
        merge::expiry(state, &report, expiry);

        // H4.2
        if report.exit != report.exit.effective() && !has_expired {
            report.list(state);
        }
        report.exit = report.exit.effective();

        // H4.4
        if report.is_probe() && record.is_unusable_probe() && !state.config.is_in_bundle(self.resource) {
            self.find_stopped(state);
            if !has_expired {
                report.list(state);
                report.ban(state, ScoreChange::Ban(self.node), HistoryReason::MaskedProbe);
            } else if !report.is_expected() {
                self.role = Role::Unknown;
            }
            return;
        }

        let outcome = report.outcome(state.resource_state(self.resource).managed);
        if matches!(report.status, OpStatus::Done | OpStatus::Error) {
            self.apply_exit_status(state, &report, outcome, has_expired);
        }
        // F2.3
        if has_expired && !report.is_expected() {
            if report.interval_ms == 0 {
                return;
            }
            if state.node_state(self.node).is_online_and_clean() {
                return state.observed.comparer.force_restart(record);
            }
        }
        match outcome {
            Outcome::Pending => self.apply_pending(state, &report),
            Outcome::Success => self.apply_success(state, &report, Some(report.exit)),
            _ => self.apply_failure(state, &report, outcome),
        }
    }

    /// The effect of a record that finds the resource cleanly stopped.
    pub(super) fn find_stopped(&mut self, state: &mut ClusterState) {
        self.role = Role::Stopped;
        self.recovery = None;
        state.observed.resources[self.resource].next_role = Role::Unknown;
    }

    /// The immediate effects of H4.3.
    fn apply_exit_status(
        &mut self,
        state: &mut ClusterState,
        report: &Report<'_>,
        outcome: Outcome,
        has_expired: bool,
    ) {
        match report.exit {
            OcfExit::NOT_RUNNING if outcome == Outcome::Success => self.find_stopped(state),
            OcfExit::RUNNING_PROMOTED if !has_expired || report.is_expected() => self.role = Role::Promoted,
            OcfExit::FAILED_PROMOTED if !has_expired => self.role = Role::Promoted,
            _ => {}
        }
        if outcome == Outcome::HardFailure
            && report.task == Task::Stop
            && !has_expired
            && !state.can_be_fenced(self.node)
        {
            resources::block(state, self.resource, BlockReason::Failure(self.node));
            let (id, node) = (&state.config.resources[self.resource].id, &state.config.nodes[self.node].name);
            state.observed.messages.error(format!(
                "No further recovery can be attempted for {id} because stop on {node} failed and the node cannot be fenced"
            ));
        }
    }

    /// H4.6.
    fn apply_pending(&mut self, state: &mut ClusterState, report: &Report<'_>) {
        let has_failed_since = self.latest_failure.is_some_and(|failure| {
            failure.task().as_ref() == Some(&report.task)
                && failure.interval_ms() == report.interval_ms
                && failure
                    .changed_s()
                    .zip(report.record.changed_s())
                    .is_some_and(|(failed_s, began_s)| failed_s >= began_s)
        });
        if has_failed_since {
            return;
        }
        match report.task {
            Task::Start => {
                self.role = self.active_role(state);
                state.observed.resources[self.resource].has_pending_start = true;
            }
            Task::Promote => self.role = Role::Promoted,
            Task::MigrateTo if state.node_state(self.node).unclean => {
                if let Some(target) =
                    report.record.migration_target().and_then(|name| state.config.node_named(name))
                {
                    resources::demand_stop(state, self.resource, target);
                }
            }
            _ => {}
        }
        if !report.is_probe() {
            let operation = PendingOperation { task: report.task.clone(), node: self.node };
            state.observed.resources[self.resource].pending.get_or_insert(operation);
        }
    }

    /// H4.5.
    fn apply_success(&mut self, state: &mut ClusterState, report: &Report<'a>, exit: Option<OcfExit>) {
        let ends_recovery;
        (self.role, ends_recovery) = match report.task {
            _ if exit == Some(OcfExit::NOT_RUNNING) => (self.role, true),
            Task::Start | Task::MigrateFrom => (Role::Started, true),
            Task::Stop => (Role::Stopped, true),
            Task::Promote => (Role::Promoted, true),
            Task::Demote => (Role::Unpromoted, self.policy() == Policy::Demote),
            Task::MigrateTo => (migration::after_success(state, report).unwrap_or(self.role), false),
            Task::Monitor => (
                self.at_least_active(state),
                self.latest_failure.is_some_and(|failure| failure.key() == report.record.key()),
            ),
            _ => (self.at_least_active(state), false),
        };
        let lasts = matches!(self.policy(), Policy::Migrate | Policy::Standby | Policy::Fence)
            || self.keeps_stopped(state, self.policy());
        if ends_recovery && !lasts {
            self.recovery = None;
            state.observed.resources[self.resource].next_role = Role::Unknown;
        }
    }

    /// F4.2 to F4.4.
    fn apply_failure(&mut self, state: &mut ClusterState, report: &Report<'a>, outcome: Outcome) {
        if report.status == OpStatus::NotConnected
            && let Some(connection) = state.node(self.node).connection
            && state.resource_state(connection).managed
        {
            resources::fail(state, connection);
        }
        let policy = policy::of(state, report);
        let is_ignored =
            policy == Policy::Ignore || (policy == Policy::RestartContainer && report.task == Task::Stop);
        if is_ignored && outcome != Outcome::MissingAgent {
            self.apply_success(state, report, report.expected);
            state.observed.resources[self.resource].failure_ignored = true;
            state.observed.messages.warning(format!("Pretending failed {} succeeded", report.subject(state)));
            report.list(state);
            if policy == Policy::RestartContainer && self.policy() <= Policy::Restart {
                self.recovery = Some((policy, report.failure()));
            }
            return;
        }

        self.latest_failure = Some(report.record);
        // F6.1
        if state.config.options.symmetric || report.exit != OcfExit::NOT_INSTALLED {
            state.observed.messages.push(
                Level::Situation,
                Topic::FailedAction,
                report.unexpected_result(state),
            );
            report.list(state);
        }
        if policy == Policy::Ignore {
            self.recovery = Some((Policy::Migrate, report.failure()));
        } else if policy > self.policy() {
            self.recovery = Some((policy, report.failure()));
        }
        self.change_roles_after_failure(state, report, policy);
        self.ban_after_failure(state, report, outcome, policy);
    }

    fn change_roles_after_failure(&mut self, state: &mut ClusterState, report: &Report<'a>, policy: Policy) {
        self.role = match report.task {
            _ if report.is_probe() && report.exit == OcfExit::NOT_INSTALLED => Role::Stopped,
            Task::Promote => Role::Promoted,
            Task::Demote if policy == Policy::Block => Role::Promoted,
            Task::Demote if report.exit == OcfExit::NOT_RUNNING => self.active_role(state),
            Task::Demote => Role::Unpromoted,
            Task::MigrateTo | Task::MigrateFrom => {
                migration::after_failure(state, report).unwrap_or_else(|| self.at_least_active(state))
            }
            _ => self.at_least_active(state),
        };
        let next_role = state.resource_state(self.resource).next_role;
        state.observed.resources[self.resource].next_role = match report.task {
            _ if self.keeps_stopped(state, policy) => next_role.max(Role::Stopped),
            Task::Promote => next_role.max(Role::Unpromoted),
            Task::Demote if policy == Policy::Block => Role::Stopped,
            _ => next_role,
        };
    }

    fn ban_after_failure(
        &self,
        state: &mut ClusterState,
        report: &Report<'_>,
        outcome: Outcome,
        policy: Policy,
    ) {
        let here = ScoreChange::Ban(self.node);
        if report.task == Task::Stop {
            resources::change_score(state, self.resource, here, HistoryReason::FailedStop(report.failure()));
        }
        if self.keeps_stopped(state, policy) {
            report.ban(state, ScoreChange::ShutOut, HistoryReason::StopPolicy);
        }
        if outcome == Outcome::FatalFailure {
            report.ban(state, ScoreChange::BanEverywhere, HistoryReason::FatalFailure);
            let id = &state.resource(state.config.ban_target(self.resource)).id;
            let text = format!("Preventing {id} from restarting anywhere because of fatal failure");
            state.observed.messages.push(Level::Error, Topic::FatalFailure, text);
        } else if outcome != Outcome::SoftFailure {
            report.ban(state, here, HistoryReason::HardFailure);
        }
    }

    fn policy(&self) -> Policy {
        self.recovery.map_or(Policy::Ignore, |(policy, _)| policy)
    }

    /// Whether the policy keeps the resource stopped until the failure is cleaned up or expires.
    fn keeps_stopped(&self, state: &ClusterState, policy: Policy) -> bool {
        policy == Policy::Stop
            || (policy == Policy::ResetConnection && state.resource(self.resource).reconnect_interval_ms > 0)
    }

    fn active_role(&self, state: &ClusterState) -> Role {
        if state.config.can_be_promoted(self.resource) { Role::Unpromoted } else { Role::Started }
    }

    fn at_least_active(&self, state: &ClusterState) -> Role {
        if self.role < Role::Started { self.active_role(state) } else { self.role }
    }
}
