//! Describes an incident with the events of its subjects. Nothing here opens or ends one.

use std::collections::VecDeque;

use base::FenceAction;
use event_log::decision::{Decision, Occasion, Verb};
use event_log::diagnosis::Block;
use event_log::history::primitive_id;
use event_log::incident::table::{Claim, Row, Subject};
use event_log::incident::{Failure, FenceCause, Fencing, Incident, Severity, Trigger, Wait};
use event_log::{DC_CLIENT, Entry, Event};

use super::grace;
use crate::{Diagnosed, Health, Level, Problem, Reason};

/// For how long an event may explain an incident that opens later, and the most that are kept for that.
const AGE_MAX_MS: i64 = 15_000;
const FENCING_AGE_MAX_MS: i64 = 120_000;
const KEPT_MAX: usize = 1_000;
/// These limits keep a row small enough to be sent at each change.
const FAILURES_MAX: usize = 10;
const LISTED_MAX: usize = 100;
const BLOCKS_MAX: usize = 20;
/// The services that an incident names if it has affected none.
const BYSTANDERS_MAX: usize = 3;

/// The subject under which the failures of a primitive count.
pub(super) fn subject_of(health: &Health, resource: &str) -> Subject {
    let id = health.relations.service_of(resource);
    match health.primitives.get(id) {
        Some(primitive) if primitive.is_fence_device => Subject::Fencing,
        _ => Subject::Resource(id.into()),
    }
}

/// Recent events that no incident has taken yet.
#[derive(Debug, Default)]
pub(super) struct Details {
    unused: VecDeque<Entry>,
}

impl Details {
    pub fn add(&mut self, events: &[Entry], now_ms: i64) {
        self.unused.retain(|entry| {
            let is_slow = match &entry.event {
                Event::FencingRequested { .. } | Event::Changed { .. } => true,
                Event::Decided(decision) => decision.epochs.is_some(),
                _ => false,
            };
            now_ms.saturating_sub(entry.at_ms) < if is_slow { FENCING_AGE_MAX_MS } else { AGE_MAX_MS }
        });

        let is_useful = |it: &&Entry| {
            it.event.is_failure() || matches!(it.event, Event::Decided(_) | Event::Changed { .. })
        };
        self.unused.extend(events.iter().filter(is_useful).cloned());
        self.unused.drain(..self.unused.len().saturating_sub(KEPT_MAX));
    }

    /// A decision that has been carried out without harm explains no later failure.
    pub fn forget_completed(&mut self, health: &Health) {
        self.unused.retain(|entry| match &entry.event {
            Event::Decided(decision) => {
                decision.actions.iter().any(|it| it.verb == Verb::Fence || health.is_unsettled(&it.subject))
            }
            _ => true,
        });
    }

    /// The fencing of a node that has returned explains no later loss. It is still here if planned work has excused it.
    pub fn forget_returned(&mut self, events: &[Entry]) {
        for entry in events {
            let Event::Joined { node: returned } = &entry.event else { continue };
            self.unused.retain(|earlier| match &earlier.event {
                Event::FencingRequested { node, .. }
                | Event::Fenced { node, .. }
                | Event::Lost { node, .. } => node != returned || earlier.at_ms > entry.at_ms,
                _ => true,
            });
        }
    }

    pub fn shift(&mut self, by_ms: i64) {
        for entry in &mut self.unused {
            entry.at_ms = entry.at_ms.saturating_add(by_ms);
        }
    }

    /// Moves the events of a row's subjects into it. Only a new row takes its trigger from them.
    pub fn explain(&mut self, row: &mut Row, health: &Health, is_new: bool) {
        let (mut own, others): (VecDeque<_>, _) =
            self.unused.drain(..).partition(|it| concerns(row, health, &it.event));
        self.unused = others;
        // An agent's errors come over another connection, and may overtake the failure.
        own.make_contiguous().sort_by_key(|it| matches!(it.event, Event::AgentOutput { .. }));

        for entry in own {
            if is_new
                && !only_permits_start(row, &entry.event)
                && let Some(trigger) = self.trigger_of(&entry.event)
            {
                set_trigger(&mut row.incident, trigger, entry.at_ms);
            }
            record(&mut row.incident, &entry, is_new);
            if row.entry_ids.len() < LISTED_MAX {
                row.entry_ids.extend(entry.id);
            }
        }

        if is_new && row.incident.change.is_none() {
            self.name_change(row);
        }
    }

    /// The failed probe because of which a decision stops a running resource. `is_explained` excludes resources that have another cause.
    pub fn harmful_probe(&self, decision: &Decision, is_explained: impl Fn(&str) -> bool) -> Option<Failure> {
        self.unused.iter().rev().find_map(|entry| {
            let Event::Operation { active: Some(active), .. } = &entry.event else { return None };
            let probe = failure(&entry.event, entry.at_ms).filter(|it| it.operation == "probe")?;
            let is_stopped = decision.actions.iter().filter(|it| it.subject == probe.resource).any(|it| {
                it.verb == Verb::Recover || (it.verb == Verb::Stop && it.from.as_ref() == Some(&probe.node))
            });
            (is_stopped && !active.nodes.is_empty() && !is_explained(&probe.resource)).then_some(probe)
        })
    }

    pub fn trigger_of(&self, event: &Event) -> Option<Trigger> {
        Some(match event.clone() {
            Event::Lost { node, .. } => Trigger::NodeLost { nodes: vec![node], quorum_lost: false },
            Event::Quorum { .. } => Trigger::QuorumLost,
            Event::Stalled { node } => Trigger::NodeStalled { node },
            Event::Crashed { node } => Trigger::PacemakerCrashed { node },
            Event::FencingRequested { node, client, origin, user, .. } if client != DC_CLIENT => {
                Trigger::Fencing { node, cause: FenceCause::Request { client, origin, user } }
            }
            Event::Fenced { node, .. } => Trigger::Fencing { node, cause: FenceCause::Unknown },
            Event::Operation { .. } => {
                let Failure { resource, operation, node, reason, .. } = failure(event, 0)?;
                Trigger::OperationFailed { resource, operation, node, reason }
            }
            Event::Decided(decision) => match decision.occasion {
                Occasion::Fencing { node, reason } => {
                    Trigger::Fencing { node, cause: FenceCause::Scheduler { reason } }
                }
                Occasion::Attribute { node, name, from, to } => {
                    Trigger::AttributeChanged { node, name, from, to }
                }
                Occasion::Configuration { first_epoch, last_epoch } => {
                    self.change([first_epoch, last_epoch])?
                }
                _ => return None,
            },
            _ => return None,
        })
    }

    /// Names the change that the cluster was carrying out when an action failed or hung.
    fn name_change(&self, row: &mut Row) {
        let is_action = match &row.incident.trigger {
            Trigger::OperationFailed { operation, .. } => operation != "monitor",
            trigger => *trigger == Trigger::Unknown && row.incident.unavailable().next().is_some(),
        };
        // A change after the failure is a reaction to it, as when a drain undoes itself.
        let is_reaction =
            |it: &Entry| row.incident.failures.first().is_some_and(|first| it.at_ms > first.at_ms);
        let last = self.unused.iter().rev().find_map(|entry| match &entry.event {
            _ if is_reaction(entry) => None,
            Event::Decided(decision) if is_continuation(decision) => None,
            Event::Decided(decision) if is_action && acts_on(row, decision) => Some(decision.epochs),
            _ => None,
        });
        row.incident.change = last.flatten().and_then(|epochs| self.change(epochs));
    }

    /// The configuration changes with these epochs. The user is that of the last one.
    fn change(&self, [first, last]: [u64; 2]) -> Option<Trigger> {
        let mut all = Vec::new();
        let mut author = None;
        for entry in &self.unused {
            let epoch = entry.id.as_ref().and_then(|id| id.parse().ok());
            if let Event::Changed { user, node, changes, .. } = &entry.event
                && epoch.is_some_and(|epoch| (first..=last).contains(&epoch))
            {
                all.extend_from_slice(changes);
                author = Some((user.clone(), node.clone()));
            }
        }
        author.map(|(user, node)| Trigger::ConfigurationChanged { user, node, changes: all })
    }
}

/// Whether a decision may be the second half of a restart or move, which was scheduled again after the stops.
fn is_continuation(decision: &Decision) -> bool {
    decision.epochs.is_none()
        && decision.actions.iter().all(|it| matches!(it.verb, Verb::Start | Verb::Promote))
}

/// Whether the change of an attribute has only let the services of a row start, although it has moved another resource.
fn only_permits_start(row: &Row, event: &Event) -> bool {
    let Event::Decided(decision) = event else { return false };
    let mut own = decision.actions.iter().filter(|it| row.has(&Subject::Resource(it.subject.clone())));
    matches!(decision.occasion, Occasion::Attribute { .. })
        && own.all(|it| matches!(it.verb, Verb::Start | Verb::Promote))
}

pub(super) fn acts_on(row: &Row, decision: &Decision) -> bool {
    decision.actions.iter().any(|action| {
        let name = action.subject.clone();
        row.has(&if action.verb == Verb::Fence { Subject::Node(name) } else { Subject::Resource(name) })
    })
}

fn concerns(row: &Row, health: &Health, event: &Event) -> bool {
    match event {
        Event::Fenced { action, .. } if FenceAction::parse(action) == Some(FenceAction::On) => false,
        Event::Lost { node, .. }
        | Event::Crashed { node }
        | Event::Stalled { node }
        | Event::Fenced { node, .. }
        | Event::FencingRequested { node, .. } => row.has(&Subject::Node(node.clone())),
        Event::Operation { resource, operation, .. } | Event::AgentOutput { resource, operation, .. } => {
            operation != "probe" && row.has(&subject_of(health, resource))
        }
        Event::Quorum { .. } => row.has(&Subject::Quorum),
        Event::Decided(decision) => decision.occasion != Occasion::Routine && acts_on(row, decision),
        _ => false,
    }
}

/// The first event is the trigger. Nodes that are lost together are one, and so is the loss of quorum that results.
fn set_trigger(incident: &mut Incident, new: Trigger, at_ms: i64) {
    match (&mut incident.trigger, new) {
        (Trigger::NodeLost { nodes, .. }, Trigger::NodeLost { nodes: more, .. }) => {
            nodes.extend(more);
            nodes.sort();
            nodes.dedup();
        }
        (Trigger::NodeLost { quorum_lost, .. }, Trigger::QuorumLost) => *quorum_lost = true,
        (Trigger::QuorumLost, Trigger::NodeLost { nodes, .. }) => {
            incident.trigger = Trigger::NodeLost { nodes, quorum_lost: true };
        }
        // A remote node is lost when the resource of the same name fails.
        (Trigger::OperationFailed { resource, .. }, Trigger::NodeLost { nodes, quorum_lost })
            if nodes.contains(resource) =>
        {
            incident.trigger = Trigger::NodeLost { nodes, quorum_lost };
        }
        (Trigger::Unknown, new) => {
            incident.trigger = new;
            incident.began_ms = at_ms;
            incident.cause.take_if(|it| !it.is_failed_check());
        }
        _ => {}
    }
}

fn failure(event: &Event, at_ms: i64) -> Option<Failure> {
    let Event::Operation { resource, operation, node, failure: Some(reason), .. } = event else {
        return None;
    };
    Some(Failure {
        at_ms,
        resource: primitive_id(resource).into(),
        operation: if operation == "asyncmon" { "monitor" } else { operation }.into(),
        node: node.clone(),
        reason: reason.clone(),
        stderr: Vec::new(),
    })
}

fn record(incident: &mut Incident, entry: &Entry, is_new: bool) {
    match entry.event.clone() {
        Event::Operation { .. } => {
            // The latest failure is kept in any case.
            incident.failures.truncate(FAILURES_MAX - 1);
            incident.failures.extend(failure(&entry.event, entry.at_ms));
        }
        Event::AgentOutput { resource, operation, node, lines } => {
            let is_meant = |it: &&mut Failure| {
                it.resource == primitive_id(&resource) && it.operation == operation && it.node == node
            };
            if let Some(failure) = incident.failures.iter_mut().rfind(is_meant) {
                failure.stderr = lines;
            }
        }
        Event::FencingRequested { node, client, origin, user, .. } if client != DC_CLIENT => {
            fencing(incident, &node, FenceCause::Request { client, origin, user });
        }
        Event::Fenced { node, by, failure, .. } => {
            let record = fencing(incident, &node, FenceCause::Unknown);
            if failure.is_some() {
                record.failed_attempts += 1;
                record.last_failure = failure;
            } else {
                record.fenced_by = Some(by);
            }
        }
        Event::Decided(decision) => {
            if is_new
                && matches!(incident.trigger, Trigger::AttributeChanged { .. })
                && incident.cause.is_none()
            {
                incident.cause =
                    decision.problems.into_iter().find(|it| it.is_failed_check() && it.level == Level::Down);
            }
            for action in decision.actions {
                if let (Verb::Fence, Some(reason)) = (action.verb, action.reason.clone()) {
                    fencing(incident, &action.subject, FenceCause::Scheduler { reason });
                }
                if incident.decisions.len() < LISTED_MAX && !incident.decisions.contains(&action) {
                    incident.decisions.push(action);
                }
            }
        }
        _ => {}
    }
}

/// The record of a node's fencing. It keeps the first cause that is known.
fn fencing<'a>(incident: &'a mut Incident, node: &str, cause: FenceCause) -> &'a mut Fencing {
    let all = &mut incident.fencing;
    let index = all.iter().position(|it| it.node == node).unwrap_or(all.len());
    if index == all.len() {
        all.push(Fencing {
            node: node.into(),
            cause,
            fenced_by: None,
            failed_attempts: 0,
            last_failure: None,
        });
    } else if all[index].cause == FenceCause::Unknown {
        all[index].cause = cause;
    }
    &mut all[index]
}

/// The results of fencing go to the row of the lost node. This copies them to later rows whose recovery needs the same fencing.
pub(super) fn share_failed_fencing(rows: &mut [Row]) {
    let mut failed: Vec<Fencing> = Vec::new();
    for row in rows {
        for record in row.incident.fencing.iter_mut().filter(|it| it.fenced_by.is_none()) {
            if let Some(original) = failed
                .iter()
                .find(|it| it.node == record.node && it.failed_attempts >= record.failed_attempts)
            {
                record.clone_from(original);
            }
        }

        let is_original = |it: &&Fencing| it.failed_attempts > 0 && row.has(&Subject::Node(it.node.clone()));
        failed.extend(row.incident.fencing.iter().filter(is_original).cloned());
    }
}

/// The blocks that show the problems of an incident. An outage that planned work excuses must not be sent under an older warning.
fn blocks(incident: &Incident, all: &[Diagnosed], health: &Health) -> Vec<Block> {
    let is_own = |shown: &Problem| incident.problems.iter().any(|it| it.is_like(shown));
    let is_planned_outage = |it: &Problem| {
        it.level == Level::Down && grace::is_excused(health, &Claim::of(it).subject) && !is_own(it)
    };
    let is_warning = incident.severity() < Severity::Critical;

    let own = all.iter().filter(|it| it.problems.iter().any(is_own));
    let unplanned = own.filter(|it| !is_warning || !it.problems.iter().any(is_planned_outage));
    unplanned.take(BLOCKS_MAX).map(|it| it.block.clone()).collect()
}

/// Fills in what follows from an incident's problems and from the present health.
pub(super) fn summarise(incident: &mut Incident, health: &Health) {
    incident.problems.truncate(LISTED_MAX);
    incident.diagnosis = health.diagnosis.as_ref().map(|all| blocks(incident, all, health));

    incident.waits.clear();
    incident.absent_nodes.clear();
    for problem in &incident.problems {
        let node = problem.node.clone().unwrap_or_default();
        match (&problem.reason, problem.resource.clone()) {
            (Reason::NoQuorum, _) if !health.is_isolated => incident.waits.push(Wait::Quorum),
            (Reason::NodeUnclean, _) => incident.waits.push(Wait::Fencing { node }),
            (Reason::NodeOffline, _) => incident.absent_nodes.push(node),
            (Reason::Unconfirmed, Some(resource))
                if incident.failures.iter().any(|it| it.resource == resource && it.node == node) =>
            {
                incident.waits.push(Wait::Stop { resource, node });
            }
            _ => {}
        }
    }

    // An unclean node also blocks this recovery if its loss is another incident.
    let unclean = health.problems.iter().filter(|it| it.reason == Reason::NodeUnclean);
    for node in unclean.filter_map(|it| it.node.as_ref()) {
        let has_failed = incident
            .fencing
            .iter()
            .any(|it| it.node == *node && it.fenced_by.is_none() && it.failed_attempts > 0);
        let wait = Wait::Fencing { node: node.clone() };
        if has_failed && incident.unavailable().next().is_some() && !incident.waits.contains(&wait) {
            incident.waits.push(wait);
        }
    }

    incident.decisions.retain(|action| !health.helpers.contains(&action.subject));

    let own = incident.services();
    let all = || health.primitives.iter().filter(|(_, it)| it.is_service);
    let mut named: Vec<_> = all().filter(|(id, _)| own.contains(id.as_str())).take(LISTED_MAX).collect();
    if named.is_empty() {
        named = all().filter(|(_, it)| !it.place.nodes.is_empty()).collect();
        if named.is_empty() {
            named = all().filter(|(id, _)| health.services.get(*id) == Some(&Level::Down)).collect();
        }
        named.sort_by_key(|(_, it)| it.place.address.is_none());
        named.truncate(BYSTANDERS_MAX);
    }
    incident.places = named.into_iter().map(|(id, it)| (id.clone(), it.place.clone())).collect();
    incident.was_contested |= incident.places.values().any(|it| it.is_contested);
}
