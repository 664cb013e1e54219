//! Decides when the health enters the event log.

use std::collections::BTreeMap;

use event_log::health::Report;
use event_log::{Entry, Event};

use crate::{Facts, Health, Level, Origin, Problem};

/// How long a fault must last if nothing has been seen to fail. Planned work passes through such states.
const GRACE_MS: u64 = 5_000;
/// The same for a node that has never been seen, and before the first report, because hosts take different times to boot.
const STARTUP_GRACE_MS: u64 = 60_000;
/// A service that is down for this long is a fault, even if the cluster is still starting it.
const TRANSITION_MAX_MS: u64 = 600_000;
/// The resources of further faults are listed as pending.
const FAULTS_MAX: usize = 100;
/// A report with faults is repeated after this many entries, because the status reads only the end of the log.
const REPEAT_ENTRIES: usize = 500;

/// Follows the event log on every node, so that a new DC continues where the previous one stopped.
#[derive(Debug, Default)]
pub struct Reporter {
    facts: Facts,
    last: Option<Report>,
    entries_since: usize,
    /// Since the last report, something has failed.
    has_failure: bool,
    /// An incident or a joining node waits for a report, even if it says nothing new.
    is_awaited: bool,
    /// Since when there have been faults that the last report lacks.
    new_since_ms: Option<u64>,
    /// Since when each service has been down in a transition.
    starting_since_ms: BTreeMap<String, u64>,
}

impl Reporter {
    #[must_use]
    pub fn facts(&self) -> &Facts {
        &self.facts
    }

    /// Asks for a report even if it says nothing new.
    pub fn request(&mut self) {
        self.is_awaited = true;
    }

    /// Takes each entry of the log, including the reports that [`Reporter::next`] has returned.
    pub fn note(&mut self, entry: &Entry) {
        if entry.is_late {
            return;
        }
        self.facts.note(entry);
        self.entries_since += 1;

        match &entry.event {
            Event::Health(report) => {
                self.last = Some(report.clone());
                self.entries_since = 0;
                self.has_failure = false;
                self.is_awaited = false;
                self.new_since_ms = None;
            }
            // A planned shutdown can cost quorum too.
            Event::Joined { .. } | Event::Quorum { .. } => self.is_awaited = true,
            event if event.needs_report() => self.has_failure = true,
            Event::Decided(decision) => self.is_awaited |= !decision.problems.is_empty(),
            _ => {}
        }
    }

    /// The report to log now, if any. `now_ms` is monotonic. Call regularly, even if the health has not changed.
    pub fn next(&mut self, health: &Health, now_ms: u64) -> Option<Report> {
        let mut report = self.draft(health, now_ms);
        let known = self.last.as_ref().map_or(&[][..], |last| &last.faults);
        let new: Vec<&Problem> =
            report.faults.iter().filter(|it| !known.iter().any(|old| old.is_like(it))).collect();

        if new.is_empty() {
            self.new_since_ms = None;
            let is_outdated = self.last.as_ref().is_none_or(|last| {
                last.faults.len() != report.faults.len()
                    || last.helpers != report.helpers
                    || (!last.pending.is_empty() && last.pending != report.pending)
                    || (!last.faults.is_empty() && self.entries_since >= REPEAT_ENTRIES)
            });
            return (is_outdated || self.has_failure || self.is_awaited).then_some(report);
        }

        let is_unseen = |it: &&Problem| {
            it.is_missing_node() && it.node.as_ref().is_some_and(|node| !self.facts.is_lost(node))
        };
        let is_booting = self.last.is_none() || new.iter().all(is_unseen);
        let grace_ms = if is_booting { STARTUP_GRACE_MS } else { GRACE_MS };
        report.waited_ms = now_ms.saturating_sub(*self.new_since_ms.get_or_insert(now_ms));
        (self.has_failure || report.waited_ms >= grace_ms).then_some(report)
    }

    fn draft(&mut self, health: &Health, now_ms: u64) -> Report {
        let starting = std::mem::take(&mut self.starting_since_ms);
        let mut report = Report { helpers: health.helpers.iter().cloned().collect(), ..Report::default() };

        for problem in &health.problems {
            let mut is_fault = problem.origin == Origin::Fault;
            if let (Origin::Transition, Level::Down, Some(id)) =
                (problem.origin, problem.level, &problem.resource)
            {
                let since_ms = starting.get(id).copied().unwrap_or(now_ms);
                self.starting_since_ms.insert(id.clone(), since_ms);
                is_fault = now_ms.saturating_sub(since_ms) >= TRANSITION_MAX_MS;
            }

            if is_fault && report.faults.len() < FAULTS_MAX {
                report.faults.push(problem.clone());
            } else if problem.origin != Origin::Expected || problem.level >= Level::Unknown {
                report.pending.extend(problem.resource.clone());
            }
        }

        report.pending.sort();
        report.pending.dedup();
        report
    }
}
