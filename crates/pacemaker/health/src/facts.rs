//! What health depends on, but only the event log knows.

use std::collections::BTreeMap;

use base::FenceAction;
use event_log::decision::Occasion;
use event_log::history::primitive_id;
use event_log::{Entry, Event};

use crate::{Level, Problem, Reason};

/// A resource is flapping after this many failures, until it has had none for [`STABLE_MS`].
const FLAPPING_FAILURES: usize = 3;
const STABLE_MS: i64 = 300_000;
/// Failures within this time count once: several instances or monitors have noticed one fault.
const SIMULTANEOUS_MS: i64 = 1_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Departure {
    Lost,
    Left,
}

/// Failures without a stable period between them.
#[derive(Debug, Clone, Copy)]
struct Series {
    count: usize,
    last_ms: i64,
    /// This node knows of them only from a report, so `last_ms` is too late.
    is_adopted: bool,
}

#[derive(Debug, Clone, Default)]
pub struct Facts {
    departures: BTreeMap<String, Departure>,
    /// What each node has reported about its disks and links.
    hosts: BTreeMap<String, Vec<Problem>>,
    failures: BTreeMap<String, Series>,
}

impl Facts {
    #[must_use]
    pub fn of(entries: &[Entry]) -> Facts {
        let mut facts = Facts::default();
        for entry in entries {
            facts.note(entry);
        }
        facts
    }

    pub(crate) fn note(&mut self, entry: &Entry) {
        match &entry.event {
            Event::Lost { node, .. } | Event::Crashed { node } => {
                self.departures.insert(node.clone(), Departure::Lost);
            }
            Event::Fenced { node, action, failure: None, .. }
                if FenceAction::parse(action) != Some(FenceAction::On) =>
            {
                self.departures.insert(node.clone(), Departure::Lost);
            }
            Event::Left { node } => {
                self.departures.insert(node.clone(), Departure::Left);
            }
            Event::Joined { node } => {
                self.departures.remove(node);
            }
            Event::Started { .. } => *self = Facts::default(),
            Event::Host { node, faults } => {
                self.hosts.insert(node.clone(), faults.clone());
            }
            Event::Health(report) => {
                let is_reported = |id: &String| {
                    report.faults.iter().any(|it| {
                        matches!(it.reason, Reason::Flapping { .. }) && it.resource.as_ref() == Some(id)
                    })
                };
                self.failures.retain(|id, series| !series.is_adopted || is_reported(id));
                for fault in &report.faults {
                    self.adopt(fault, entry.at_ms);
                }
            }
            Event::Operation { resource, operation, failure: Some(_), .. } if operation == "monitor" => {
                self.count_failure(primitive_id(resource), entry.at_ms);
            }
            Event::Decided(decision) if matches!(decision.occasion, Occasion::Attribute { .. }) => {
                let down =
                    decision.problems.iter().filter(|it| it.is_failed_check() && it.level == Level::Down);
                for resource in down.filter_map(|it| it.resource.as_deref()) {
                    self.count_failure(resource, entry.at_ms);
                }
            }
            _ => {}
        }
    }

    /// Learns from the DC's report what happened before the first entry.
    fn adopt(&mut self, fault: &Problem, at_ms: i64) {
        if let (Reason::Flapping { failures }, Some(id)) = (&fault.reason, &fault.resource) {
            self.failures.entry(id.clone()).or_insert(Series {
                count: *failures,
                last_ms: at_ms,
                is_adopted: true,
            });
        }

        let Some(node) = fault.node.clone() else { return };
        if fault.is_missing_node() {
            self.departures.entry(node).or_insert(Departure::Lost);
        } else if matches!(fault.reason, Reason::DiskFull { .. } | Reason::LinkDown { .. }) {
            self.hosts.entry(node).or_insert_with(|| vec![fault.clone()]);
        }
    }

    fn count_failure(&mut self, resource: &str, at_ms: i64) {
        self.failures.retain(|_, series| at_ms.saturating_sub(series.last_ms) < STABLE_MS);
        let series = self.failures.entry(resource.into()).or_insert(Series {
            count: 1,
            last_ms: at_ms,
            is_adopted: false,
        });
        if at_ms.saturating_sub(series.last_ms) >= SIMULTANEOUS_MS {
            series.count = series.count.saturating_add(1);
            series.is_adopted = false;
            series.last_ms = at_ms;
        }
    }

    pub(crate) fn is_lost(&self, node: &str) -> bool {
        self.departures.get(node) == Some(&Departure::Lost)
    }

    pub(crate) fn has_left(&self, node: &str) -> bool {
        self.departures.get(node) == Some(&Departure::Left)
    }

    pub(crate) fn of_host(&self, node: &str) -> &[Problem] {
        self.hosts.get(node).map_or(&[], Vec::as_slice)
    }

    /// The number of failures of a resource that is flapping.
    pub(crate) fn flapping(&self, resource: &str, now_s: i64) -> Option<usize> {
        let series = self.failures.get(resource)?;
        let is_recent = now_s.saturating_mul(1_000).saturating_sub(series.last_ms) < STABLE_MS;
        (is_recent && series.count >= FLAPPING_FAILURES).then_some(series.count)
    }
}
