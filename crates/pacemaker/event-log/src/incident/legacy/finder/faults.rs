//! Applies the DC's reports of the health: an incident is open for as long as one of its faults is reported.

use std::collections::{BTreeMap, BTreeSet};

use super::{Finder, Stage, configuration_change};
use crate::Event;
use crate::decision::{Decision, Occasion};
use crate::health::{Level, Problem, Reason, Report};
use crate::history::{Interval, OPEN, Outage, Timed};
use crate::incident::{State, Trigger};

/// How much earlier than a fault a change or shutdown may be logged, and still be named with it.
const CONTEXT_MS: u64 = 10_000;

/// What the finder knows from the reports.
#[derive(Default)]
pub(super) struct Faults<'a> {
    /// The log has reports, unlike that of an earlier release.
    is_reported: bool,
    /// The faults of the last report, each with its incident.
    owned: Vec<(&'a Problem, usize)>,
    /// The resources that are still recovering, each with its incident.
    recovering: BTreeMap<&'a str, usize>,
    /// The resources that were down when a gap began, each with its incident. The next report tells whether they still are.
    interrupted: BTreeMap<&'a str, usize>,
    /// The incidents that have had an entry since the last report.
    unassessed: BTreeSet<usize>,
    /// The primitives that became unavailable outside any incident, with the node and the time.
    stopped: BTreeMap<&'a str, (&'a str, i64)>,
    /// The primitives that are being restarted or moved after a change: the index of that decision, and its epochs.
    changed: BTreeMap<&'a str, (usize, [u64; 2])>,
}

impl<'a> Faults<'a> {
    pub fn is_reported(&self) -> bool {
        self.is_reported
    }

    pub fn touch(&mut self, incident: usize) {
        if self.is_reported {
            self.unassessed.insert(incident);
        }
    }

    pub fn note_stop(&mut self, resource: &'a str, node: &'a str, at_ms: i64) {
        self.stopped.entry(resource).or_insert((node, at_ms));
    }

    pub fn note_recovery(&mut self, resource: &str) {
        self.stopped.remove(resource);
        self.changed.remove(resource);
        self.interrupted.remove(resource);
    }

    pub fn interrupt(&mut self, resource: &'a str, incident: usize) {
        if self.is_reported {
            self.interrupted.insert(resource, incident);
        }
    }

    /// Downtime is not counted across a gap.
    pub fn begin_gap(&mut self) {
        self.stopped.clear();
        self.unassessed.clear();
    }

    fn owner(&self, is_meant: impl Fn(&Problem) -> bool) -> Option<usize> {
        self.owned.iter().find(|(fault, _)| is_meant(fault)).map(|(_, incident)| *incident)
    }

    /// The incident that waits for this resource to work again. If a newer one took the resource over, that incident would be
    /// resolved during the outage.
    pub fn awaiting(&self, resource: &str) -> Option<usize> {
        let reported =
            self.owner(|fault| fault.level == Level::Down && fault.resource.as_deref() == Some(resource));
        reported.or(self.recovering.get(resource).or(self.interrupted.get(resource)).copied())
    }

    /// The open incident of which another failure of this resource on this node is a repeat.
    pub fn repeated_in(&self, resource: &str, node: &str) -> Option<usize> {
        let is_same = |fault: &Problem| {
            matches!(fault.reason, Reason::Flapping { .. }) || fault.node.as_deref() == Some(node)
        };
        self.owner(|fault| fault.resource.as_deref() == Some(resource) && is_same(fault))
    }

    fn incidents(&self) -> BTreeSet<usize> {
        self.owned.iter().map(|(_, incident)| *incident).chain(self.recovering.values().copied()).collect()
    }
}

impl<'a> Finder<'a> {
    pub(super) fn assign_faults(&mut self, index: usize, report: &'a Report) {
        let timed = self.entries[index];
        let mut owned = Vec::new();
        // Faults that appear together are one incident.
        let mut opened = None;

        for fault in &report.faults {
            let incident = match self.owner_of(fault, timed).or(opened) {
                Some(incident) => incident,
                // The report was made before this node had joined.
                None if fault.is_missing_node() && fault.node.as_deref() == self.local_node => continue,
                None => *opened.insert(self.open_for(index, fault, report)),
            };
            owned.push((fault, incident));
        }

        let recovering = report.pending.iter().filter_map(|id| Some((id.as_str(), self.concerned_with(id)?)));
        let recovering = recovering.collect();
        let before = self.faults.incidents();
        self.faults.owned = owned;
        self.faults.recovering = recovering;
        self.faults.interrupted.clear();

        for incident in &before | &self.faults.incidents() {
            self.add(incident, index);
            // This node has seen how it went on, whatever it has missed.
            self.all[incident].state = State::Resolved;
        }
    }

    /// The open or unassessed incident that a resource is part of.
    fn concerned_with(&self, resource: &'a str) -> Option<usize> {
        let is_named = |incident: &usize| {
            self.planned.get(resource) == Some(incident)
                || self.all[*incident].failures.iter().any(|it| it.resource == resource)
        };
        self.responsible_for(resource)
            .or_else(|| self.faults.unassessed.iter().copied().rfind(is_named))
            .or_else(|| self.faults.owner(|fault| fault.resource.as_deref() == Some(resource)))
    }

    fn owner_of(&self, fault: &'a Problem, timed: Timed<'_>) -> Option<usize> {
        if let Some(incident) = self.faults.owner(|old| old.is_like(fault)) {
            return Some(incident);
        }

        let of_node = || {
            let known = self.faults.owner(|old| old.is_missing_node() && old.node == fault.node);
            known.or(self.responsible_for_node(fault.node.as_deref()?, timed))
        };
        let related = match (&fault.resource, &fault.reason) {
            (Some(resource), Reason::Unconfirmed) => {
                self.concerned_with(resource).or_else(of_node).or(self.no_quorum)
            }
            (Some(resource), _) => self.concerned_with(resource),
            (None, Reason::LinkDown { .. }) => {
                return self.faults.owner(|old| matches!(old.reason, Reason::LinkDown { .. }));
            }
            (None, Reason::DiskFull { .. }) => return None,
            (None, _) => of_node().or(self.no_quorum),
        };
        related.or(self.faults.unassessed.last().copied())
    }

    /// Opens an incident for a fault that no event has announced.
    fn open_for(&mut self, index: usize, fault: &Problem, report: &Report) -> usize {
        let timed = self.entries[index];
        let trigger = if fault.reason == Reason::NoQuorum { Trigger::QuorumLost } else { Trigger::Unknown };
        let incident = self.open(timed, trigger);
        self.undecided = None;

        let record = &mut self.all[incident];
        record.cause = Some(fault.clone());
        record.began_ms = timed.at_ms.saturating_sub_unsigned(report.waited_ms);

        let from_ms = record.began_ms.saturating_sub_unsigned(CONTEXT_MS);
        let first = self.entries.partition_point(|earlier| earlier.at_ms < from_ms);
        let is_context = |at: &usize| {
            matches!(
                self.entries[*at].entry.event,
                Event::Changed { .. } | Event::Left { .. } | Event::Started { .. }
            )
        };
        record.entries.extend((first..index).filter(is_context));

        if let Some(resource) = &fault.resource {
            self.name_change(incident, resource);
        }
        incident
    }

    /// Corrects what the events say about outages. Call after the status changes of the report's entry.
    pub(super) fn correct_outages(&mut self, index: usize, report: &'a Report) {
        let at_ms = self.entries[index].at_ms;
        let unavailable = report
            .faults
            .iter()
            .filter(|it| it.level >= Level::Unknown || it.reason == Reason::FenceDeviceFailed);
        let doubtful: BTreeSet<&str> = unavailable
            .filter_map(|it| it.resource.as_ref())
            .chain(&report.pending)
            .map(String::as_str)
            .collect();

        self.failed.retain(|(resource, _), _| doubtful.contains(resource));
        self.faults.stopped.retain(|resource, _| doubtful.contains(resource));
        let ended: Vec<_> = self.down.extract_if(.., |resource, _| !doubtful.contains(resource)).collect();
        for (_, (incident, outage)) in ended {
            // No event says when, or whether, it recovered.
            let outage = &mut self.all[incident].outages[outage];
            outage.time.to_ms = at_ms;
            outage.is_unobserved = true;
            self.add(incident, index);
        }

        for (fault, incident) in self.faults.owned.clone() {
            if fault.level == Level::Down && !matches!(fault.reason, Reason::RunsTwice { .. }) {
                self.begin_outage(incident, fault, at_ms.saturating_sub_unsigned(report.waited_ms));
            }
        }

        self.faults.is_reported = true;
        self.faults.unassessed.clear();
    }

    fn begin_outage(&mut self, incident: usize, fault: &'a Problem, noticed_ms: i64) {
        let Some(resource) = fault.resource.as_deref().filter(|id| !self.down.contains_key(id)) else {
            return;
        };
        let noticed = (fault.node.as_deref().unwrap_or_default(), noticed_ms);
        let (node, from_ms) = self.faults.stopped.remove(resource).unwrap_or(noticed);

        let outages = &mut self.all[incident].outages;
        self.down.insert(resource, (incident, outages.len()));
        outages.push(Outage {
            resource: resource.into(),
            from_node: node.into(),
            to_node: None,
            time: Interval { from_ms, to_ms: OPEN },
            is_promotion: fault.reason == Reason::NoPrimary,
            is_unobserved: false,
            undetected_ms: 0,
            is_address_kept: false,
        });
    }

    /// Records what the scheduler has found in its input, and returns the incident for it.
    pub(super) fn assign_findings(&mut self, index: usize, decision: &'a Decision) -> Option<usize> {
        for action in &decision.actions {
            if let Some(epochs) = decision.epochs {
                self.faults.changed.insert(&action.subject, (index, epochs));
            }
        }

        // A plan may be replaced before it has had an effect, for example when the target of a move fails too.
        let earlier =
            decision.actions.iter().filter_map(|action| self.planned.get(&*action.subject).copied());
        let mut found = earlier
            .filter(|it| decision.occasion == Occasion::Unknown && self.faults.unassessed.contains(it))
            .max();

        for problem in decision.problems.iter().filter(|it| it.level == Level::Down) {
            let Some(resource) = problem.resource.as_deref() else { continue };
            let known = match &problem.reason {
                Reason::RunsTwice { nodes, .. } => {
                    let is_apart = |it: &Problem| {
                        it.is_missing_node() && it.node.as_ref().is_some_and(|node| nodes.contains(node))
                    };
                    let rejoined =
                        nodes.iter().find_map(|node| self.rejoined_from(node, self.entries[index]));
                    self.faults.owner(is_apart).or(rejoined).or_else(|| self.concerned_with(resource))
                }
                _ if matches!(decision.occasion, Occasion::Attribute { .. }) => self.concerned_with(resource),
                _ => continue,
            };

            let incident = known.or(found).unwrap_or_else(|| {
                let trigger = self.trigger_of(index, &decision.occasion).unwrap_or(Trigger::Unknown);
                let incident = self.open(self.entries[index], trigger);
                self.all[incident].cause = Some(problem.clone());
                incident
            });
            let duplicates = &mut self.all[incident].duplicates;
            if !problem.is_failed_check() && !duplicates.contains(problem) {
                duplicates.push(problem.clone());
            }
            found = Some(incident);
        }
        found
    }

    /// The incident of a node's loss, if the node has only just returned without having been fenced.
    fn rejoined_from(&self, node: &str, timed: Timed<'_>) -> Option<usize> {
        let is_loss = |trigger: &Trigger| matches!(trigger, Trigger::NodeLost { nodes, .. } if nodes.iter().any(|it| it == node));
        let incident = self.all.iter().rposition(|it| is_loss(&it.trigger))?;
        (self.all[incident].fencing.is_empty() && self.is_recent(incident, timed, super::FENCING_MS))
            .then_some(incident)
    }

    /// Names the configuration change because of which the resource was being restarted or moved.
    pub(super) fn name_change(&mut self, incident: usize, resource: &str) {
        if let Some((index, [first, last])) = self.faults.changed.remove(resource) {
            let change = configuration_change(self.entries, index, first..=last);
            self.all[incident].change = Some(change).filter(|it| *it != Trigger::Unknown);
        }
    }

    pub(super) fn finish_faults(&mut self, is_running: bool) {
        for incident in self.faults.incidents() {
            self.all[incident].state = if is_running { State::Open } else { State::Unobserved };
        }
        if !is_running {
            return;
        }

        for (fault, incident) in &self.faults.owned {
            self.all[*incident].problems.push((*fault).clone());
        }
        for incident in self.faults.interrupted.values() {
            self.all[*incident].state = State::Open;
        }
        for incident in &self.faults.unassessed {
            let record = &mut self.all[*incident];

            // The report may still list the node, and the incident must not look resolved until then. After a crash, that
            // holds even if Pacemaker has restarted, because it has yet to join. No report follows an entry that came late.
            let is_absent =
                self.nodes.values().any(|it| it.incident == *incident && it.stage != Stage::Member);
            let is_rejoining = matches!(record.trigger, Trigger::PacemakerCrashed { .. })
                && record.entries.iter().all(|index| !self.entries[*index].entry.is_late);
            if is_absent || is_rejoining {
                record.state = State::Open;
            }
        }
    }
}
