//! Reduces the history of one primitive on one node to a [`Presence`].

use base::{OpStatus, Score, Task};
use cib_model::status::{Record, ResourceHistory};
use cib_model::text::ms_to_s;

use super::entry::Entry;
use super::evidence::{Evidence, Finding};
use super::expiry::{Clearing, Expiry};
use super::identity::Identities;
use super::report::{Disregarded, Report, Severity};
use super::{Ban, BanReason, BlockReason, Failure, Lock, chronology};
use crate::config::Policy;
use crate::digest::{Drift, Subject};
use crate::{ClusterState, Level, NodeIdx, Recheck, ResourceIdx, Role, Topic};

/// What one history shows.
#[derive(Debug, Clone)]
pub struct Presence {
    pub node: NodeIdx,
    /// `Unknown` if no result shows the state.
    pub role: Role,
    /// The operation that has no result yet.
    pub pending: Option<Task>,
    /// The recovery that is due, and the failure that calls for it.
    pub(crate) recovery: Option<(Policy, Failure)>,
    /// The highest role that a failure leaves to the resource.
    pub(crate) role_limit: Option<Role>,
    /// The record whose digests describe the running resource.
    pub(crate) activation: Option<xml::NodeId>,
    /// The failed start or monitor whose fail count ends with a change of the parameters.
    pub(crate) last_failure: Option<xml::NodeId>,
    /// The newest record of each recurring operation that is in effect.
    pub(crate) recurring: Vec<Recurring>,
    /// The history was written for another class, provider or type.
    pub(crate) has_other_agent: bool,
    /// Of the two nodes of an unfinished or failed migration, the summary shows this one.
    pub(crate) stands_for_migration: bool,
    /// The history, if it has a record of a live migration.
    pub(super) migrations: Option<xml::NodeId>,
}

#[derive(Debug, Clone)]
pub(crate) struct Recurring {
    pub task: Task,
    pub interval_ms: u32,
    pub record: xml::NodeId,
    /// It has no result yet, precedes a change of role, or has an expired failure. The executor reports only changes, so the
    /// same failure would go unnoticed.
    pub is_muted: bool,
}

impl Presence {
    pub(super) fn new(node: NodeIdx, role: Role) -> Presence {
        Presence {
            node,
            role,
            pending: None,
            recovery: None,
            role_limit: None,
            activation: None,
            last_failure: None,
            recurring: Vec::new(),
            has_other_agent: false,
            stands_for_migration: false,
            migrations: None,
        }
    }

    /// Whether a demotion applies. With `on-fail=demote`, only that ends a failure, whatever the role is.
    pub(crate) fn is_demotable(&self) -> bool {
        self.role == Role::Promoted || matches!(self.recovery, Some((Policy::Demote, _)))
    }

    pub fn is_active(&self) -> bool {
        self.role > Role::Stopped
    }
}

/// A presence, and what its history says beyond it.
struct Reading {
    presence: Presence,
    failures: Vec<(Failure, Finding)>,
    bans: Vec<BanReason>,
    has_obsolete_failures: bool,
    is_redefined: bool,
    never_expires: bool,
    has_start: bool,
    /// A stop that can never succeed, on a node that cannot be fenced.
    dead_end: Option<(Failure, Finding)>,
}

/// Adds a history to the state. Returns its primitive, unless the history shows only that it is absent.
pub(super) fn read(
    state: &mut ClusterState,
    identities: &mut Identities,
    node: NodeIdx,
    history: ResourceHistory<'_>,
    is_empty_probe: bool,
) -> Option<ResourceIdx> {
    // Without fencing, the administrator has accepted that a node which is gone runs nothing.
    let counts = state.node_state(node).online
        || state.config.options.fencing_enabled
        || is_still_connected(state, node);
    if !counts && !state.config.options.shutdown_lock {
        return None;
    }
    let representative = identities.representative(state, node, history)?;
    read_lock(state, representative, node, history);
    if !counts {
        return None;
    }

    let resource = state.resource(representative);
    let agent = resource.agent();
    let has_other_agent = history.agent_type() != agent.kind.as_deref()
        || history.class() != agent.class.as_deref()
        || history.provider() != agent.provider.as_deref();
    if is_empty_probe
        && !has_other_agent
        && !resource.is_orphan
        && resource.is_unique
        && state.resource_state(representative).representative == representative
        && (resource.initial.failure_timeout_ms == 0
            || state.fail_count(representative, node).total == Score::ZERO)
    {
        state.observed.resources[representative].known_on.insert(node);
        return None;
    }

    let mut reading = Reading::of(state, representative, node, history);
    reading.presence.has_other_agent = has_other_agent;
    let holder = identities.holder(state, representative, history.id()?, node, reading.presence.is_active());
    if reading.presence.role != Role::Unknown {
        for resource in
            state.config.lineage(holder).chain([state.resource_state(representative).representative])
        {
            state.observed.resources[resource].known_on.insert(node);
        }
    }
    reading.store(state, holder);
    Some(holder)
}

/// Whether the node is offline only because its connection or launcher has failed and has not been stopped yet.
fn is_still_connected(state: &ClusterState, node: NodeIdx) -> bool {
    let is_active = |resource| !state.resource_state(resource).active_on.is_empty();
    state.node(node).connection.is_some_and(is_active)
        && state.config.node_launcher(node).is_none_or(is_active)
}

fn read_lock(state: &mut ClusterState, primitive: ResourceIdx, node: NodeIdx, history: ResourceHistory<'_>) {
    if state.config.options.shutdown_lock
        && let Some(since_s) = history.shutdown_lock_s()
    {
        let limit_s = i64::from(ms_to_s(state.config.options.shutdown_lock_limit_ms));
        if limit_s > 0 && state.config.settings.now_s > since_s.saturating_add(limit_s) {
            state.observed.expired_locks.push((primitive, node));
        } else if state
            .resource_state(primitive)
            .lock
            .is_none_or(|lock| (lock.since_s, lock.node) < (since_s, node))
        {
            state.observed.resources[primitive].lock = Some(Lock { node, since_s });
        }
    }
}

/// Whether an administrator has changed a failed operation, which then deserves another attempt. The address of a
/// bundle's connection is not known before placement.
fn is_outdated(state: &ClusterState, report: &Report<'_>, recheck: &mut Recheck) -> bool {
    !state.resource(report.resource).uses_host_address
        && Subject::observed(state, report.resource, report.node).has_changed(state, report.record, recheck)
}

/// Failures that were counted with other parameters, or by a monitor that is now disabled or removed, say nothing about the present definition.
fn is_redefined(
    state: &ClusterState,
    primitive: ResourceIdx,
    presence: &Presence,
    recheck: &mut Recheck,
) -> bool {
    let resource = state.resource(primitive);
    let mut operations = presence
        .recurring
        .iter()
        .map(|running| resource.definition.operation(&running.task, running.interval_ms));
    if operations.any(|operation| operation.is_none_or(|operation| !operation.enabled)) {
        return true;
    }

    let subject = Subject::observed(state, primitive, presence.node);
    let records = presence.recurring.iter().map(|running| running.record).chain(presence.activation);
    !resource.uses_host_address
        && records.map(|record| Record::new(state.config.cib.element(record))).any(|record| {
            (record.digest().is_none() || subject.has_changed(state, record, recheck))
                && subject.drift(state, record, recheck) != Drift::None
        })
}

impl Reading {
    fn of(
        state: &mut ClusterState,
        primitive: ResourceIdx,
        node: NodeIdx,
        history: ResourceHistory<'_>,
    ) -> Reading {
        let mut reading = Reading {
            presence: Presence::new(node, Role::Unknown),
            failures: Vec::new(),
            bans: Vec::new(),
            has_obsolete_failures: false,
            is_redefined: false,
            never_expires: false,
            has_start: false,
            dead_end: None,
        };
        let mut recheck = state.observed.recheck;
        let mut entry = Entry::new(state, primitive);

        for record in chronology::oldest_first(history) {
            let report = match Report::of(primitive, node, record) {
                Ok(report) => report,
                Err(Disregarded::Irrelevant) => {
                    // An agent can define recurring operations of its own.
                    if let Some(task @ (Task::Status | Task::Other(_))) = record.task() {
                        reading.track(record, &task, Finding::Succeeded);
                    }
                    continue;
                }
                Err(Disregarded::Damaged { attribute }) => {
                    let id = record.id().unwrap_or_default();
                    let text = format!("Ignoring resource history entry {id} with invalid {attribute}");
                    state.observed.messages.error(text);
                    continue;
                }
            };
            let expiry = Expiry::of(state, &report, !reading.never_expires);
            if let Some(time_s) = expiry.recheck_s {
                recheck.propose(time_s);
            }
            if matches!(expiry.clearing, Clearing::IfChanged) {
                reading.presence.last_failure = Some(record.element().id());
            }
            reading.never_expires |= expiry.cancels_timeout;
            reading.has_obsolete_failures |= match expiry.clearing {
                Clearing::No => false,
                Clearing::Yes => true,
                Clearing::IfChanged => is_outdated(state, &report, &mut recheck),
            };

            let finding = Finding::of(state, &report, expiry.has_expired, &mut recheck);
            reading.note_failure(state, &report, finding);
            // A probe that contradicts the history begins a new run.
            let is_contradiction = match finding {
                Finding::Succeeded => entry.role == Role::Stopped,
                Finding::Unusable => entry.role > Role::Stopped,
                _ => false,
            };
            if report.is_probe() && is_contradiction {
                reading.presence.recurring.clear();
            }
            reading.track(record, &report.task, finding);
            if matches!(report.task, Task::MigrateTo | Task::MigrateFrom) && finding != Finding::Expired {
                reading.presence.migrations = Some(history.element().id());
            }
            if matches!(finding, Finding::Failed(_) | Finding::Excused(Policy::Ignore))
                && report.is_dead_end(state)
            {
                reading.dead_end = Some((report.failure(), finding));
            }
            entry = entry.after(Evidence::new(state, report, finding, expiry.has_expired));
        }

        if entry.role > Role::Stopped && state.fail_count(primitive, node).effective > Score::ZERO {
            reading.is_redefined = is_redefined(state, primitive, &reading.presence, &mut recheck);
        }

        state.observed.recheck = recheck;
        reading.presence.role = entry.role;
        reading.presence.recovery = entry.recovery;
        reading.presence.role_limit = Some(entry.next_role).filter(|role| *role != Role::Unknown);
        reading.presence.pending =
            entry.in_progress.into_iter().min_by_key(|report| report.interval_ms).map(|report| report.task);
        reading
    }

    /// Follows which operations are in effect. The executor cancels the recurring ones when the resource changes its role.
    fn track(&mut self, record: Record<'_>, task: &Task, finding: Finding) {
        let presence = &mut self.presence;
        let interval_ms = record.interval_ms();
        let id = record.element().id();
        match task {
            _ if interval_ms > 0 => {
                let is_same = |other: &Recurring| other.task == *task && other.interval_ms == interval_ms;
                if finding == Finding::InProgress && presence.recurring.iter().any(is_same) {
                    return;
                }
                presence.recurring.retain(|other| !is_same(other));
                presence.recurring.push(Recurring {
                    task: task.clone(),
                    interval_ms,
                    record: id,
                    is_muted: matches!(finding, Finding::Expired | Finding::InProgress),
                });
            }
            Task::Stop if record.status() != Some(OpStatus::Done) => {}
            Task::Start | Task::MigrateFrom | Task::Stop => {
                presence.recurring.clear();
                presence.activation = (*task != Task::Stop).then_some(id);
                self.has_start = *task != Task::Stop;
            }
            Task::Promote | Task::Demote => {
                // Without the record of a start, nothing shows that the older ones belong to the present run.
                if !self.has_start {
                    presence.recurring.clear();
                    presence.activation = None;
                }
                for running in &mut presence.recurring {
                    running.is_muted = true;
                }
                presence.activation = (*task == Task::Promote && finding != Finding::InProgress)
                    .then_some(id)
                    .or(presence.activation);
            }
            Task::Monitor if !matches!(finding, Finding::Absent | Finding::Unusable) => {
                presence.activation = Some(id)
            }
            _ => {}
        }
    }

    /// A ban outlasts the recovery, because another attempt would fail in the same way.
    fn note_failure(&mut self, state: &mut ClusterState, report: &Report<'_>, finding: Finding) {
        let is_listed = matches!(finding, Finding::Failed(_) | Finding::Excused(_) | Finding::Unusable)
            || (report.is_degraded && finding == Finding::Succeeded);
        if !is_listed {
            return;
        }
        let failure = report.failure();
        let is_new = self.failures.iter().all(|(other, _)| state.record(*other).key() != report.record.key());
        if is_new {
            self.failures.push((failure, finding));
        }
        if finding == Finding::Unusable {
            self.bans.push(BanReason::Unusable(failure));
        }
        let Finding::Failed(policy) = finding else { return };

        match report.severity() {
            Severity::Soft => {}
            // A bundled instance has no other node. If the error persists, its next start fails.
            _ if state.config.is_inside_container(report.resource) => {}
            Severity::Hard | Severity::MissingAgent => self.bans.push(BanReason::HardFailure(failure)),
            Severity::Fatal => self.bans.push(BanReason::FatalFailure(failure)),
        }
        if report.task == Task::Stop {
            self.bans.push(BanReason::FailedStop(failure));
        }
        if policy.keeps_stopped(state.resource(report.resource).reconnect_interval_ms > 0) {
            self.bans.push(BanReason::StopPolicy(failure));
        }

        if is_new {
            let text = report.unexpected_result(state);
            state.observed.messages.push(Level::Situation, Topic::FailedAction, text);
            if self.bans.contains(&BanReason::FatalFailure(failure)) {
                let text = format!(
                    "The {} failed with a fatal error, so the resource cannot start on any node",
                    report.subject(state)
                );
                state.observed.messages.push(Level::Error, Topic::FatalFailure, text);
            }
        }
    }

    fn store(mut self, state: &mut ClusterState, holder: ResourceIdx) {
        let node = self.presence.node;
        if let Some((Policy::Migrate, failure)) = self.presence.recovery {
            self.bans.push(BanReason::MigratePolicy(failure));
        }
        // A failure in one container says nothing about the others.
        let banned =
            if state.config.is_inside_container(holder) { holder } else { state.config.ban_target(holder) };
        for reason in self.bans {
            let is_everywhere = matches!(reason, BanReason::FatalFailure(_) | BanReason::StopPolicy(_));
            state.observed.bans.push(Ban {
                resource: banned,
                node: (!is_everywhere).then_some(node),
                reason,
            });
        }
        if self.has_obsolete_failures {
            state.observed.obsolete_failures.push((holder, node));
        } else if self.is_redefined {
            state.observed.redefined.push((holder, node));
        }

        let own = &mut state.observed.resources[holder];
        for (failure, finding) in self.failures {
            own.failure_ignored |= matches!(finding, Finding::Excused(_));
            if state.observed.nodes[node].online {
                state.observed.failures.push(Failure { resource: holder, ..failure });
            }
        }
        // An ignored failure makes the resource count as stopped, but an agent that could not work has stopped nothing.
        if let Some((failure, finding)) = self.dead_end
            && (self.presence.is_active() || matches!(finding, Finding::Excused(_)))
        {
            own.block(BlockReason::Failure(failure));
        }
        if self.never_expires {
            own.failure_timeout_ms = 0;
        }
        if self.presence.is_active() {
            state.observed.nodes[node].active.push(holder);
        }
        own.presences.push(self.presence);
    }
}
