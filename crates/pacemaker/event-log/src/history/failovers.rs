//! Groups a failure and the recovery that followed it, and divides them into phases.
//!
//! The log does not record which transition an operation belongs to. An operation is therefore assigned to a failover if it
//! follows closely, or if it brings back a resource that the failure made unavailable.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

use super::placement::StatusChange;
use super::{Action, Gap, Interval, OPEN, Status, Timed, primitive_id};
use crate::Event;

/// An operation that begins within this time after the latest step belongs to the same failover.
const SETTLE_MS: i64 = 10_000;
/// The most steps that are listed for one failover. Further ones still extend its phases.
const STEPS_MAX: usize = 500;

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case", tag = "kind")]
pub enum Cause {
    NodeLost {
        node: String,
    },
    /// The node was fenced while it was still a member, usually at an administrator's request.
    NodeFenced {
        node: String,
    },
    OperationFailed {
        resource: String,
        operation: String,
        node: String,
    },
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cause::NodeLost { node } => write!(f, "node {node} was lost"),
            Cause::NodeFenced { node } => write!(f, "node {node} was fenced"),
            Cause::OperationFailed { resource, operation, node } => {
                write!(f, "{operation} of {resource} failed on {node}")
            }
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Phase {
    Detection,
    Fencing,
    /// Demotions and stops.
    Stop,
    /// Starts and promotions.
    Start,
}

impl Phase {
    pub const ALL: [Phase; 4] = [Phase::Detection, Phase::Fencing, Phase::Stop, Phase::Start];

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Phase::Detection => "detection",
            Phase::Fencing => "fencing",
            Phase::Stop => "stop",
            Phase::Start => "start",
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Step {
    /// The index of its entry.
    pub entry: usize,
    pub phase: Phase,
    pub time: Interval,
}

/// The time for which a failover made a resource unavailable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Outage {
    pub resource: String,
    pub from_node: String,
    /// `None` if the log does not show its recovery.
    pub to_node: Option<String>,
    /// Ends at [`OPEN`] if the resource is still unavailable.
    #[serde(skip)]
    pub time: Interval,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failover {
    /// The time of the entry that reports the failure.
    pub at_ms: i64,
    /// From the failure to the end of the last step.
    pub time: Interval,
    pub cause: Cause,
    /// From the first to the last step of each phase. Phases overlap if resources recover independently. The detection time
    /// of a resource failure is unknown: it is at most the interval of the monitor.
    pub phases: BTreeMap<Phase, Interval>,
    pub steps: Vec<Step>,
    pub outages: Vec<Outage>,
}

impl Failover {
    fn add(&mut self, step: Step) {
        let extend = |time: &mut Interval| {
            *time = Interval {
                from_ms: time.from_ms.min(step.time.from_ms),
                to_ms: time.to_ms.max(step.time.to_ms),
            };
        };
        extend(&mut self.time);
        // Only the loss of the first node has a measured detection time.
        if step.phase != Phase::Detection || (self.steps.is_empty() && step.time.length_ms() > 0) {
            extend(self.phases.entry(step.phase).or_insert(step.time));
        }
        if self.steps.len() < STEPS_MAX {
            self.steps.push(step);
        }
    }

    /// The longest downtime of a resource, up to `now_ms`.
    #[must_use]
    pub fn downtime_ms(&self, now_ms: i64) -> u64 {
        self.outages.iter().map(|outage| outage.downtime_ms(now_ms)).max().unwrap_or(0)
    }

    /// Whether the log shows the recovery of all resources that became unavailable.
    #[must_use]
    pub fn is_recovered(&self) -> bool {
        self.outages.iter().all(|outage| outage.to_node.is_some())
    }
}

impl Outage {
    #[must_use]
    pub fn downtime_ms(&self, now_ms: i64) -> u64 {
        self.time.within(Interval { from_ms: i64::MIN, to_ms: now_ms }).map_or(0, Interval::length_ms)
    }
}

#[derive(Default)]
struct Finder<'a> {
    all: Vec<Failover>,
    /// Whether further operations may belong to the latest failover.
    is_open: bool,
    /// The failover and the outage of each resource that is unavailable.
    down: BTreeMap<&'a str, (usize, usize)>,
    /// The failover of each node that was lost or fenced and has not rejoined, and since when it has waited for fencing.
    absent: BTreeMap<&'a str, (usize, i64)>,
}

pub(super) fn find<'a>(entries: &[Timed<'a>], changes: &[StatusChange<'a>], gaps: &[Gap]) -> Vec<Failover> {
    let mut finder = Finder::default();
    let (mut changes, mut gaps) = (changes.iter().peekable(), gaps.iter().peekable());
    for (index, timed) in entries.iter().enumerate() {
        while let Some(gap) = gaps.next_if(|gap| gap.time.from_ms < timed.at_ms) {
            finder.end_outages(gap.time.from_ms);
        }
        let failover = finder.assign(index, *timed);
        while let Some(change) = changes.next_if(|change| change.entry == index) {
            finder.track(change, failover);
        }
    }
    gaps.for_each(|gap| finder.end_outages(gap.time.from_ms));
    finder.all
}

impl<'a> Finder<'a> {
    /// The latest failover, if an entry that begins at this time follows it closely.
    fn recent(&self, began_ms: i64) -> Option<usize> {
        let latest = self.all.last().filter(|_| self.is_open)?;
        (began_ms.saturating_sub(latest.time.to_ms) <= SETTLE_MS).then(|| self.all.len() - 1)
    }

    /// The same, if that failover still has unavailable resources. A further failure then belongs to it.
    fn unfinished(&self, began_ms: i64) -> Option<usize> {
        self.recent(began_ms).filter(|recent| self.down.values().any(|(own, _)| own == recent))
    }

    fn begin(&mut self, cause: Cause, time: Interval) -> usize {
        let (phases, steps, outages) = Default::default();
        self.all.push(Failover { at_ms: time.to_ms, time, cause, phases, steps, outages });
        self.is_open = true;
        self.all.len() - 1
    }

    /// Adds the entry to the failover to which it belongs, if any.
    fn assign(&mut self, entry: usize, timed: Timed<'a>) -> Option<usize> {
        let mut time = Interval { from_ms: timed.began_ms(), to_ms: timed.at_ms };
        let (failover, phase) = match &timed.entry.event {
            Event::Lost { node, .. } => {
                let known =
                    self.absent.get(node.as_str()).map(|(own, _)| *own).or(self.unfinished(time.from_ms));
                let failover =
                    known.unwrap_or_else(|| self.begin(Cause::NodeLost { node: node.clone() }, time));
                self.absent.insert(node, (failover, timed.at_ms));
                (failover, Phase::Detection)
            }
            Event::Fenced { node, action, failure, .. } if action != "on" => {
                let after_failure = self.unfinished(time.from_ms).map(|own| (own, self.all[own].time.to_ms));
                let (failover, since_ms) = match self.absent.get(node.as_str()).copied().or(after_failure) {
                    Some(known) => known,
                    None if failure.is_some() => return None,
                    None => (self.begin(Cause::NodeFenced { node: node.clone() }, time), timed.at_ms),
                };
                self.absent.insert(node, (failover, timed.at_ms));
                self.is_open |= failover + 1 == self.all.len();
                time.from_ms = since_ms;
                (failover, Phase::Fencing)
            }
            Event::Operation { resource, operation, node, failure, .. } => {
                let action = Action::of(operation);
                let phase = match action {
                    Action::Stop | Action::Demote => Phase::Stop,
                    Action::Start | Action::Promote => Phase::Start,
                    Action::Monitor => Phase::Detection,
                    Action::WhileActive | Action::Other => return None,
                };
                if action == Action::Monitor {
                    time.from_ms = time.to_ms;
                }
                let waiting = self.down.get(primitive_id(resource)).map(|(own, _)| *own);
                let recent = if action == Action::Monitor {
                    self.unfinished(time.from_ms)
                } else {
                    self.recent(time.from_ms)
                };
                let failover = match waiting.or(recent) {
                    Some(known) => known,
                    None => {
                        failure.as_ref()?;
                        let operation = if action == Action::Monitor { "monitor" } else { operation };
                        let [resource, operation, node] = [resource, operation, node].map(str::to_string);
                        self.begin(Cause::OperationFailed { resource, operation, node }, time)
                    }
                };
                self.is_open |= failover + 1 == self.all.len();
                (failover, phase)
            }
            // Operations that follow have another cause.
            Event::Joined { node } | Event::Started { node } => {
                self.absent.remove(node.as_str());
                self.is_open = false;
                return None;
            }
            Event::Changed { .. } => {
                self.is_open = false;
                return None;
            }
            _ => return None,
        };
        self.all[failover].add(Step { entry, phase, time });
        Some(failover)
    }

    fn track(&mut self, change: &StatusChange<'a>, failover: Option<usize>) {
        if let Some((failover, outage)) = self.down.remove(change.resource) {
            let outage = &mut self.all[failover].outages[outage];
            outage.time.to_ms = change.at_ms;
            outage.to_node = (change.status == Some(Status::Up)).then(|| change.node.to_string());
        } else if let (Some(Status::Down), Some(failover)) = (change.status, failover) {
            let outages = &mut self.all[failover].outages;
            self.down.insert(change.resource, (failover, outages.len()));
            let time = Interval { from_ms: change.at_ms, to_ms: OPEN };
            outages.push(Outage {
                resource: change.resource.into(),
                from_node: change.node.into(),
                to_node: None,
                time,
            });
        }
    }

    /// Downtime is not counted in a gap.
    fn end_outages(&mut self, at_ms: i64) {
        for (failover, outage) in std::mem::take(&mut self.down).into_values() {
            self.all[failover].outages[outage].time.to_ms = at_ms;
        }
    }
}
