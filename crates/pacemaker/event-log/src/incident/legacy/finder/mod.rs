//! Assigns the entries of the event log to incidents.
//!
//! An entry belongs to the incident that is responsible for its resource or node: the one that made it unavailable, or in
//! response to which the DC planned an action for it. Only where the DC has recorded no decision does an operation belong
//! to the incident that it follows closely.
//!
//! A node reads decisions, fencing, membership and results from different connections. A decision or a fencing request may
//! therefore be logged just before the failure that caused it.
//!
//! Events give an incident its trigger and its timeline. The reports of the health decide how long it lasts; see [`faults`].

mod faults;
mod local_id;

use std::collections::{BTreeMap, BTreeSet};

use base::FenceAction;

use crate::decision::{Decision, Occasion, Verb};
use crate::history::{
    Action, Interval, OPEN, Outage, Replayed, SETTLE_MS, Status, StatusChange, Timed, primitive_id,
};
use crate::incident::{Failure, FenceCause, Fencing, Incident, State, Trigger, Wait};
use crate::{DC_CLIENT, Event};

/// How much earlier than its cause a decision may be logged.
const EARLY_MS: i64 = 2_000;
/// For how long news about a node belongs to an incident that is no longer open: the longest plausible fencing.
const FENCING_MS: i64 = 300_000;
/// In a log without reports of the health, a loss of quorum within this time after a clean shutdown is its intended result.
const SHUTDOWN_MS: i64 = 60_000;
/// The most failures and decisions that an incident lists.
const LISTED_MAX: usize = 200;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    Member,
    Crashed,
    Lost,
    Fenced,
}

/// A node that is part of an incident.
#[derive(Debug, Clone, Copy)]
struct Involved {
    incident: usize,
    stage: Stage,
    /// The DC needs it fenced.
    is_unclean: bool,
    /// An attempt to fence it is in progress.
    is_being_fenced: bool,
    /// This node saw it go. It may have been this node that was cut off.
    is_own_view: bool,
}

/// Incidents are referred to by their index in `all`, and entries by theirs in `entries`.
#[derive(Default)]
struct Finder<'a> {
    entries: &'a [Timed<'a>],
    all: Vec<Incident>,
    /// The incident and the outage of each primitive that is unavailable.
    down: BTreeMap<&'a str, (usize, usize)>,
    /// The primitives that have failed on a node and have not been stopped there.
    failed: BTreeMap<(&'a str, &'a str), usize>,
    /// The primitives for which the DC has planned an action in response to an incident.
    planned: BTreeMap<&'a str, usize>,
    nodes: BTreeMap<&'a str, Involved>,
    no_quorum: Option<usize>,
    /// The agents' errors, by the id of the failure.
    outputs: BTreeMap<&'a str, &'a Vec<String>>,
    /// The incident of each entry id.
    ids: BTreeMap<&'a str, usize>,
    /// The incident that gets the operations which no decision accounts for.
    undecided: Option<usize>,
    /// A decision that responds to a failure which is not in the log yet.
    early: Option<(usize, &'a Decision)>,
    /// The scheduler's latest reason for fencing each node.
    reasons: BTreeMap<&'a str, &'a str>,
    /// Members whose fencing the DC has requested outside any incident.
    targets: BTreeSet<&'a str>,
    last_shutdown_ms: Option<i64>,
    local_node: Option<&'a str>,
    faults: faults::Faults<'a>,
}

pub(super) fn find(log: &Replayed<'_>) -> Vec<Incident> {
    let mut finder = Finder { entries: &log.entries, ..Finder::default() };
    let mut helpers = BTreeSet::new();
    for Timed { entry, .. } in &log.entries {
        if let Event::Health(report) = &entry.event {
            helpers.extend(report.helpers.iter().map(String::as_str));
        }
        if let (Some(id), Event::AgentOutput { lines, .. }) = (&entry.id, &entry.event) {
            finder.outputs.insert(id, lines);
        }
    }
    let (mut changes, mut gaps) = (log.changes.iter().peekable(), log.gaps.iter().peekable());
    let mut gap_end_ms = i64::MIN;
    for (index, timed) in log.entries.iter().enumerate() {
        while let Some(gap) = gaps.next_if(|gap| gap.time.from_ms < timed.at_ms) {
            finder.begin_gap(gap.time.from_ms, gap.reason.is_downtime_of_node());
            gap_end_ms = gap.time.to_ms;
        }
        let incident = finder.assign(index, *timed);
        while let Some(change) = changes.next_if(|change| change.entry == index) {
            if !helpers.contains(change.resource) {
                finder.track(change, incident);
            }
        }
        if let Event::Health(report) = &timed.entry.event {
            finder.correct_outages(index, report);
        }
        let Some(incident) = incident else { continue };
        finder.add(incident, index);
        if needs_report(&timed.entry.event) {
            finder.faults.touch(incident);
        }
        if timed.at_ms < gap_end_ms {
            finder.all[incident].state = State::Unobserved;
        }
        finder.retry_early_decision(timed.at_ms);
    }
    for gap in gaps {
        finder.begin_gap(gap.time.from_ms, gap.reason.is_downtime_of_node());
    }

    finder.finish_faults(log.is_running);
    let mut all = finder.finish();
    for incident in &mut all {
        let time = Interval {
            from_ms: incident.began_ms,
            to_ms: if incident.is_open() { OPEN } else { incident.updated_ms },
        };
        incident.unobserved = log.gaps.iter().filter_map(|gap| gap.time.within(time)).collect();
    }
    all
}

impl<'a> Finder<'a> {
    /// The incident to which an entry belongs, which may be a new one.
    fn assign(&mut self, index: usize, timed: Timed<'a>) -> Option<usize> {
        match &timed.entry.event {
            Event::Operation { resource, operation, node, failure: Some(reason), .. } => {
                self.operation_failed(timed, primitive_id(resource), operation, node, reason)
            }
            Event::Operation { resource, node, .. } => {
                let resource = primitive_id(resource);
                let incident = self.responsible_for(resource).or_else(|| self.expecting(resource, timed));
                self.failed.remove(&(resource, node));
                incident.or(self.no_quorum)
            }
            Event::Found { resource, node, .. } | Event::Cleared { resource, node } => {
                self.failed.remove(&(primitive_id(resource), node))
            }
            Event::Decided(decision) => {
                let found = self.assign_findings(index, decision);
                self.decided(index, decision, found)
            }
            Event::Health(report) => {
                self.assign_faults(index, report);
                None
            }
            Event::Lost { node, .. } => Some(self.lost(timed, node)),
            Event::Crashed { node } => {
                let known = self.responsible_for_node(node, timed);
                let incident = known
                    .unwrap_or_else(|| self.open(timed, Trigger::PacemakerCrashed { node: node.clone() }));
                let involved = self.involve(node, incident);
                if involved.stage == Stage::Member {
                    involved.stage = Stage::Crashed;
                }
                Some(incident)
            }
            Event::Stalled { node } => {
                let known = self.with_id(timed);
                let incident =
                    known.unwrap_or_else(|| self.open(timed, Trigger::NodeStalled { node: node.clone() }));
                self.all[incident].state = State::Unobserved;
                self.involve(node, incident);
                Some(incident)
            }
            Event::FencingRequested { node, client, origin, user, is_member, .. } => {
                let request = (client != DC_CLIENT).then(|| FenceCause::Request {
                    client: client.clone(),
                    origin: origin.clone(),
                    user: user.clone(),
                });
                self.fencing_requested(timed, node, request, *is_member)
            }
            Event::Fenced { node, action, by, failure }
                if FenceAction::parse(action) != Some(FenceAction::On) =>
            {
                self.fenced(timed, node, by, failure.as_ref())
            }
            Event::Quorum { has: false } => self.quorum_lost(timed),
            Event::Quorum { has: true } => {
                let incident = self.no_quorum.take()?;
                self.all[incident].state = State::Resolved;
                Some(incident)
            }
            Event::Started { node } => {
                self.local_node = Some(node);
                self.forget_own_view();
                self.account_for(node)
            }
            Event::Joined { node } => {
                self.last_shutdown_ms.take_if(|_| self.faults.is_reported());
                self.account_for(node)
            }
            Event::Left { node } | Event::Stopped { node } => {
                self.last_shutdown_ms = Some(timed.at_ms);
                self.account_for(node)
            }
            Event::Changed { .. } => {
                self.undecided = None;
                None
            }
            _ => None,
        }
    }

    fn open(&mut self, timed: Timed<'a>, trigger: Trigger) -> usize {
        let id = timed.entry.id.clone().unwrap_or_else(|| local_id::of(timed.entry.at_ms, &trigger));
        self.all.push(Incident { state: State::Resolved, ..Incident::new(id, timed.at_ms, trigger) });
        self.undecided = Some(self.all.len() - 1);
        self.all.len() - 1
    }

    fn add(&mut self, incident: usize, index: usize) {
        let (timed, record) = (self.entries[index], &mut self.all[incident]);
        record.updated_ms = record.updated_ms.max(timed.at_ms);
        record.entries.push(index);
        if let Some(id) = &timed.entry.id {
            self.ids.insert(id, incident);
        }
    }

    fn with_id(&self, timed: Timed<'_>) -> Option<usize> {
        self.ids.get(timed.entry.id.as_deref()?).copied()
    }

    fn waits(&self) -> impl Iterator<Item = (usize, Wait)> {
        let nodes = self.nodes.iter().filter_map(|(node, involved)| {
            let wait = match involved.stage {
                _ if involved.is_unclean || involved.is_being_fenced => {
                    Wait::Fencing { node: node.to_string() }
                }
                Stage::Crashed => Wait::Restart { node: node.to_string() },
                _ => return None,
            };
            Some((involved.incident, wait))
        });
        let stops = self.failed.iter().map(|((resource, node), incident)| {
            (*incident, Wait::Stop { resource: resource.to_string(), node: node.to_string() })
        });
        self.no_quorum.map(|incident| (incident, Wait::Quorum)).into_iter().chain(nodes).chain(stops)
    }

    fn is_recent(&self, incident: usize, timed: Timed<'_>, within_ms: i64) -> bool {
        timed.began_ms().saturating_sub(self.all[incident].updated_ms) <= within_ms
    }

    fn is_waiting(&self, incident: usize) -> bool {
        self.waits().any(|(own, _)| own == incident)
    }

    fn responsible_for(&self, resource: &'a str) -> Option<usize> {
        let failed = self.failed.range((resource, "")..).next().filter(|((own, _), _)| *own == resource);
        self.down
            .get(resource)
            .map(|(incident, _)| *incident)
            .or(failed.map(|(_, incident)| *incident))
            .or_else(|| self.faults.awaiting(resource))
    }

    /// The incident whose recovery includes an operation of a resource that has not failed.
    fn expecting(&self, resource: &str, timed: Timed<'_>) -> Option<usize> {
        let planned = self.planned.get(resource).filter(|own| self.is_recent(**own, timed, FENCING_MS));
        planned.copied().or(self.undecided.filter(|own| self.is_recent(*own, timed, SETTLE_MS)))
    }

    fn responsible_for_node(&self, node: &str, timed: Timed<'_>) -> Option<usize> {
        let involved = self.nodes.get(node)?;
        let is_pending = involved.is_unclean || involved.is_being_fenced || involved.stage == Stage::Crashed;
        let within_ms = if involved.stage == Stage::Member { SETTLE_MS } else { FENCING_MS };
        (is_pending || self.is_recent(involved.incident, timed, within_ms)).then_some(involved.incident)
    }

    /// The incident of a recent failure on this node, for which the DC may have it fenced.
    fn with_failure_on(&self, node: &str, timed: Timed<'_>) -> Option<usize> {
        let on_node = self.failed.iter().filter(|((_, own), _)| *own == node).map(|(_, incident)| *incident);
        on_node.filter(|incident| self.is_recent(*incident, timed, FENCING_MS)).max()
    }

    fn involve(&mut self, node: &'a str, incident: usize) -> &mut Involved {
        let new = Involved {
            incident,
            stage: Stage::Member,
            is_unclean: false,
            is_being_fenced: false,
            is_own_view: false,
        };
        let involved = self.nodes.entry(node).or_insert(new);
        involved.incident = incident;
        involved
    }

    fn operation_failed(
        &mut self,
        timed: Timed<'a>,
        resource: &'a str,
        operation: &str,
        node: &'a str,
        reason: &str,
    ) -> Option<usize> {
        let is_monitor = Action::of(operation) == Action::Monitor;
        let is_probe = operation == "probe";
        let expecting = || self.expecting(resource, timed).filter(|_| !is_monitor && !is_probe);
        let known = self
            .responsible_for(resource)
            .or_else(expecting)
            .or_else(|| self.faults.repeated_in(resource, node));
        // Probes routinely fail on nodes that are not meant to run the resource.
        if is_probe && known.is_none() {
            return None;
        }
        let failure = Failure {
            at_ms: timed.at_ms,
            resource: resource.into(),
            operation: if is_monitor { "monitor" } else { operation }.into(),
            node: node.into(),
            reason: reason.into(),
            stderr: timed
                .entry
                .id
                .as_deref()
                .and_then(|id| self.outputs.remove(id))
                .cloned()
                .unwrap_or_default(),
        };
        let incident = known.unwrap_or_else(|| {
            let Failure { resource, operation, node, reason, .. } = failure.clone();
            self.open(timed, Trigger::OperationFailed { resource, operation, node, reason })
        });
        if known.is_none() && !is_monitor {
            self.name_change(incident, resource);
        }
        if !is_probe {
            self.failed.insert((resource, node), incident);
        }
        let failures = &mut self.all[incident].failures;
        // The latest failure is kept in any case.
        failures.truncate(LISTED_MAX - 1);
        failures.push(failure);
        Some(incident)
    }

    fn lost(&mut self, timed: Timed<'a>, node: &'a str) -> usize {
        // A remote node is lost when the resource of the same name fails.
        let connection = self.responsible_for(node);
        let known = self.responsible_for_node(node, timed).or_else(|| self.adopt_peer_view(timed, node));
        let failed_stop = self.with_failure_on(node, timed).filter(|incident| {
            self.all[*incident].failures.iter().any(|own| own.operation == "stop" && own.node == node)
        });
        let incident = match known.or(connection).or(failed_stop) {
            Some(incident) => incident,
            None if self.targets.contains(node) => self.open_fencing(timed, node),
            None => self.open_loss(timed, node),
        };
        let trigger = &mut self.all[incident].trigger;
        if matches!(trigger, Trigger::OperationFailed { resource, .. } if resource == node) {
            *trigger = Trigger::NodeLost { nodes: vec![node.into()], quorum_lost: false };
        }
        self.last_shutdown_ms = None;
        self.failed.retain(|(_, own), _| *own != node);
        let involved = self.involve(node, incident);
        if involved.stage != Stage::Fenced {
            (involved.stage, involved.is_own_view) = (Stage::Lost, !timed.entry.is_late);
        }
        incident
    }

    /// The latest incident, if it is a change of membership that has only just happened.
    fn membership_change(&self, timed: Timed<'_>) -> Option<usize> {
        let (latest, index) = (self.all.last()?, self.all.len().checked_sub(1)?);
        let is_ongoing = match latest.trigger {
            Trigger::NodeLost { .. } => self.nodes.values().any(|involved| involved.incident == index),
            Trigger::QuorumLost => self.no_quorum == Some(index),
            _ => false,
        };
        (is_ongoing && timed.at_ms.saturating_sub(latest.began_ms) <= SETTLE_MS).then_some(index)
    }

    /// Nodes that are lost together are one incident, and so is the loss of quorum that results.
    fn open_loss(&mut self, timed: Timed<'a>, node: &str) -> usize {
        let lost = |quorum_lost| Trigger::NodeLost { nodes: vec![node.into()], quorum_lost };
        let Some(index) = self.membership_change(timed) else { return self.open(timed, lost(false)) };
        let incident = &mut self.all[index];
        if let Trigger::NodeLost { nodes, .. } = &mut incident.trigger {
            nodes.retain(|known| known != node);
            nodes.push(node.into());
        } else {
            incident.trigger = lost(true);
            if let Some(id) = &timed.entry.id {
                incident.id.clone_from(id);
            }
        }
        index
    }

    fn quorum_lost(&mut self, timed: Timed<'a>) -> Option<usize> {
        // If services stay down after a shutdown, the report of the health opens the incident.
        let is_planned = self
            .last_shutdown_ms
            .is_some_and(|ms| self.faults.is_reported() || timed.at_ms.saturating_sub(ms) <= SHUTDOWN_MS);
        let incident = match self.no_quorum.or_else(|| self.membership_change(timed)) {
            Some(incident) => incident,
            None if is_planned => return None,
            None => self.open(timed, Trigger::QuorumLost),
        };
        if let Trigger::NodeLost { quorum_lost, .. } = &mut self.all[incident].trigger {
            *quorum_lost = true;
        }
        self.no_quorum = Some(incident);
        self.no_quorum
    }

    /// This node had lost sight of the others, and now learns from them that they lost and fenced `node`, which is
    /// itself or in its partition. Their view replaces its own.
    fn adopt_peer_view(&mut self, timed: Timed<'a>, node: &str) -> Option<usize> {
        let own_views = self.nodes.values().filter(|involved| involved.is_own_view && timed.entry.is_late);
        let incident = own_views.map(|involved| involved.incident).max()?;
        let is_same = match timed.entry.event {
            Event::Lost { .. } => self.with_id(timed) == Some(incident),
            _ => self.is_recent(incident, timed, FENCING_MS),
        };
        if !is_same || !matches!(self.all[incident].trigger, Trigger::NodeLost { .. }) {
            return None;
        }
        self.forget_own_view();
        self.all[incident].trigger = Trigger::NodeLost { nodes: vec![node.into()], quorum_lost: false };
        self.all[incident].fencing.clear();
        self.all[incident].decisions.clear();
        self.all[incident].state = State::Unobserved;
        Some(incident)
    }

    fn forget_own_view(&mut self) {
        for (_, involved) in self.nodes.extract_if(.., |_, involved| involved.is_own_view) {
            if involved.is_unclean {
                self.all[involved.incident].state = State::Unobserved;
            }
        }
        if let Some(incident) = self.no_quorum.take() {
            self.all[incident].state = State::Unobserved;
        }
    }

    /// A node has joined or shut down. Returns the incident that was waiting for it.
    fn account_for(&mut self, node: &'a str) -> Option<usize> {
        self.undecided = None;
        self.failed.retain(|(_, own), _| *own != node);
        let involved = *self.nodes.get(node)?;
        let was_waiting = self.is_waiting(involved.incident);
        self.nodes.remove(node);
        if involved.is_being_fenced && involved.stage != Stage::Member {
            self.involve(node, involved.incident).is_being_fenced = true;
        }
        was_waiting.then_some(involved.incident)
    }

    fn scheduler_cause(&self, node: &str) -> FenceCause {
        let reason = self.reasons.get(node);
        reason.map_or(FenceCause::Unknown, |reason| FenceCause::Scheduler { reason: reason.to_string() })
    }

    fn open_fencing(&mut self, timed: Timed<'a>, node: &str) -> usize {
        self.open(timed, Trigger::Fencing { node: node.into(), cause: self.scheduler_cause(node) })
    }

    /// The record of a node's fencing. It keeps the first cause that is known.
    fn fencing(&mut self, incident: usize, node: &str, cause: FenceCause) -> &mut Fencing {
        let all = &mut self.all[incident].fencing;
        let index = all.iter().position(|known| known.node == node).unwrap_or_else(|| {
            let (node, cause) = (node.into(), FenceCause::Unknown);
            all.push(Fencing { node, cause, fenced_by: None, failed_attempts: 0, last_failure: None });
            all.len() - 1
        });
        if all[index].cause == FenceCause::Unknown {
            all[index].cause = cause;
        }
        &mut all[index]
    }

    /// `request` is `None` if the DC has asked.
    fn fencing_requested(
        &mut self,
        timed: Timed<'a>,
        node: &'a str,
        request: Option<FenceCause>,
        is_member: bool,
    ) -> Option<usize> {
        let (known, is_by_dc) = (self.responsible_for_node(node, timed), request.is_none());
        let (incident, cause) = if let Some(cause) = request {
            let trigger = Trigger::Fencing { node: node.into(), cause: cause.clone() };
            (known.unwrap_or_else(|| self.open(timed, trigger)), cause)
        } else {
            let known = known.or_else(|| self.with_failure_on(node, timed).filter(|_| is_member));
            if known.is_none() && is_member {
                self.targets.insert(node);
            }
            (known?, self.scheduler_cause(node))
        };
        self.fencing(incident, node, cause);
        let involved = self.involve(node, incident);
        involved.is_being_fenced = true;
        involved.is_unclean |= is_by_dc;
        Some(incident)
    }

    fn fenced(
        &mut self,
        timed: Timed<'a>,
        node: &'a str,
        by: &str,
        failure: Option<&String>,
    ) -> Option<usize> {
        let known = self.with_id(timed).or_else(|| self.responsible_for_node(node, timed));
        let known = known.or_else(|| self.adopt_peer_view(timed, node));
        let incident = match known.or_else(|| self.with_failure_on(node, timed)) {
            Some(incident) => incident,
            None if failure.is_some() && !self.targets.contains(node) => return None,
            None => self.open_fencing(timed, node),
        };
        self.targets.remove(node);
        let record = self.fencing(incident, node, self.scheduler_cause(node));
        if failure.is_some() {
            record.failed_attempts += 1;
            record.last_failure = failure.cloned();
            self.involve(node, incident).is_being_fenced = false;
            return Some(incident);
        }
        record.fenced_by = Some(by.into());
        self.reasons.remove(node);
        self.failed.retain(|(_, own), _| *own != node);
        self.nodes.remove(node);
        self.involve(node, incident).stage = Stage::Fenced;
        Some(incident)
    }

    /// `found` is the incident of the problems that the decision lists.
    fn decided(&mut self, index: usize, decision: &'a Decision, found: Option<usize>) -> Option<usize> {
        let timed = self.entries[index];
        for (node, involved) in &mut self.nodes {
            involved.is_unclean &= decision.unclean.iter().any(|unclean| unclean == node);
        }
        let mut owners = Vec::new();
        for action in &decision.actions {
            let subject = action.subject.as_str();
            if action.verb == Verb::Fence {
                self.reasons.extend(action.reason.as_deref().map(|reason| (subject, reason)));
                owners.push(self.responsible_for_node(subject, timed));
            } else {
                self.planned.remove(subject);
                owners.push(self.responsible_for(subject));
            }
        }
        let latest = owners.iter().flatten().copied().max().or(self.no_quorum);
        // The incident that gets the actions for resources which have not failed themselves.
        let common = match &decision.occasion {
            _ if found.is_some() => found,
            Occasion::Routine => None,
            occasion => latest.or_else(|| Some(self.open(timed, self.trigger_of(index, occasion)?))),
        };
        self.undecided = None;
        if common.is_none() && decision.occasion == Occasion::Failure {
            self.early = Some((index, decision));
        }
        for (action, owner) in decision.actions.iter().zip(owners) {
            let Some(incident) = owner.or(common) else { continue };
            let subject = action.subject.as_str();
            if action.verb == Verb::Fence {
                self.fencing(incident, subject, self.scheduler_cause(subject));
                let involved = self.involve(subject, incident);
                involved.is_unclean = involved.stage != Stage::Fenced;
            } else {
                self.planned.insert(subject, incident);
            }
            let listed = &mut self.all[incident].decisions;
            if listed.len() < LISTED_MAX && !listed.contains(action) {
                listed.push(action.clone());
            }
        }
        common
    }

    fn retry_early_decision(&mut self, now_ms: i64) {
        if let Some((index, decision)) = self.early.take()
            && now_ms.saturating_sub(self.entries[index].at_ms) <= EARLY_MS
        {
            self.decided(index, decision, None);
        }
    }

    fn trigger_of(&self, index: usize, occasion: &Occasion) -> Option<Trigger> {
        Some(match occasion.clone() {
            Occasion::Failure | Occasion::Routine => return None,
            Occasion::Unknown => Trigger::Unknown,
            Occasion::Fencing { node, reason } => {
                Trigger::Fencing { node, cause: FenceCause::Scheduler { reason } }
            }
            Occasion::Attribute { node, name, from, to } => {
                Trigger::AttributeChanged { node, name, from, to }
            }
            Occasion::Configuration { first_epoch, last_epoch } => {
                configuration_change(self.entries, index, first_epoch..=last_epoch)
            }
        })
    }

    fn track(&mut self, change: &StatusChange<'a>, incident: Option<usize>) {
        if change.status == Some(Status::Down) && self.down.contains_key(change.resource) {
            return;
        }
        if change.status != Some(Status::Down) {
            self.faults.note_recovery(change.resource);
        } else if incident.is_none() {
            self.faults.note_stop(change.resource, change.node, change.at_ms);
        }

        if let Some((incident, outage)) = self.down.remove(change.resource) {
            self.add(incident, change.entry);
            let record = &mut self.all[incident];
            let outage = &mut record.outages[outage];
            outage.to_node = (change.status == Some(Status::Up)).then(|| change.node.to_string());
            // A node that was only unreachable may have served clients all the time.
            let has_kept_running = matches!(self.entries[change.entry].entry.event, Event::Found { .. })
                && matches!(record.trigger, Trigger::NodeLost { .. })
                && outage.from_node == change.node;
            outage.is_unobserved = has_kept_running || change.status.is_none();
            outage.time.to_ms = if has_kept_running { outage.time.from_ms } else { change.at_ms };
        } else if let (Some(Status::Down), Some(incident)) = (change.status, incident) {
            let outages = &mut self.all[incident].outages;
            self.down.insert(change.resource, (incident, outages.len()));
            outages.push(Outage {
                resource: change.resource.into(),
                from_node: change.node.into(),
                to_node: None,
                time: Interval { from_ms: change.at_ms, to_ms: OPEN },
                is_promotion: change.is_promotable,
                is_unobserved: false,
                undetected_ms: 0,
                is_address_kept: false,
            });
        }
    }

    /// Downtime is not counted in a gap. If this node was down, it cannot tell what is still awaited either.
    fn begin_gap(&mut self, at_ms: i64, was_down: bool) {
        self.faults.begin_gap();
        for (resource, (incident, outage)) in std::mem::take(&mut self.down) {
            self.faults.interrupt(resource, incident);
            self.all[incident].state = State::Unobserved;
            let outage = &mut self.all[incident].outages[outage];
            (outage.time.to_ms, outage.is_unobserved) = (at_ms.max(outage.time.from_ms), true);
        }
        if was_down {
            for (incident, _) in self.waits().collect::<Vec<_>>() {
                self.all[incident].state = State::Unobserved;
            }
            self.nodes.clear();
            self.failed.clear();
            self.no_quorum = None;
        }
    }

    fn finish(mut self) -> Vec<Incident> {
        for (incident, wait) in self.waits().collect::<Vec<_>>() {
            self.all[incident].waits.push(wait);
        }
        for (node, involved) in self.nodes {
            if matches!(involved.stage, Stage::Lost | Stage::Fenced) {
                self.all[involved.incident].absent_nodes.push(node.into());
            }
        }
        for incident in &mut self.all {
            incident.entries.dedup();
            if !incident.waits.is_empty() || incident.unavailable().next().is_some() {
                incident.state = State::Open;
            }
        }
        // A plan is an incident only once it has had an effect.
        self.all.retain(|incident| match incident.trigger {
            Trigger::AttributeChanged { .. } | Trigger::ConfigurationChanged { .. } | Trigger::Unknown => {
                incident.is_open()
                    || incident.cause.is_some()
                    || !incident.outages.is_empty()
                    || !incident.failures.is_empty()
            }
            _ => true,
        });
        self.all
    }
}

/// The changes with these epochs, which are logged near the decision at `index`. The user is that of the last one.
fn configuration_change(
    entries: &[Timed<'_>],
    index: usize,
    epochs: std::ops::RangeInclusive<u64>,
) -> Trigger {
    const DISTANCE_MAX: usize = 1_000;
    let (mut trigger, mut all) = (Trigger::Unknown, Vec::new());
    for timed in &entries[index.saturating_sub(DISTANCE_MAX)..entries.len().min(index + DISTANCE_MAX)] {
        let epoch = timed.entry.id.as_ref().and_then(|id| id.parse().ok());
        if let Event::Changed { user, node, changes, .. } = &timed.entry.event
            && epoch.is_some_and(|epoch| epochs.contains(&epoch))
        {
            all.extend(changes.iter().cloned());
            trigger = Trigger::ConfigurationChanged {
                user: user.clone(),
                node: node.clone(),
                changes: all.clone(),
            };
        }
    }
    trigger
}

/// Whether the DC followed this event with a report of the health.
fn needs_report(event: &Event) -> bool {
    match event {
        Event::Notified(_) | Event::AgentOutput { .. } => false,
        Event::Operation { operation, .. } if operation == "probe" => false,
        Event::Decided(decision) => !matches!(decision.occasion, Occasion::Routine | Occasion::Failure),
        _ => event.is_failure(),
    }
}
