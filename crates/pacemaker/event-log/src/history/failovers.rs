//! Divides the recovery from the failure of a node or resource into phases.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Action, Interval, OPEN, SETTLE_MS, Timed};
use crate::Event;
use crate::incident::{Bound, Incident, Trigger};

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
    /// A check failed on the node that held a virtual IP.
    CheckFailed {
        resource: String,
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
            Cause::CheckFailed { resource, node } => write!(f, "a check of {resource} failed on {node}"),
        }
    }
}

impl Cause {
    /// The first failed check of an incident on a node that a resource has left. One on a standby node moves nothing.
    fn of_checks(incident: &Incident, entries: &[Timed<'_>]) -> Option<Cause> {
        let mut own = incident.entries.iter().filter_map(|index| entries.get(*index));
        own.find_map(|timed| {
            let Event::Check { node, failure: Some(_), .. } = &timed.entry.event else { return None };
            let has_left =
                |outage: &&Outage| outage.from_node == *node && outage.to_node.as_ref() != Some(node);
            let outage = incident.outages.iter().find(has_left)?;
            Some(Cause::CheckFailed { resource: outage.resource.clone(), node: node.clone() })
        })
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
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outage {
    pub resource: String,
    pub from_node: String,
    /// `None` if the log does not show its recovery.
    pub to_node: Option<String>,
    /// Ends at [`OPEN`] if the resource is still unavailable.
    pub time: Interval,
    /// The resource is a promotable clone, and had no promoted instance.
    pub is_promotion: bool,
    /// This node could not see whether or for how long the resource was unavailable.
    pub is_unobserved: bool,
    /// The time before it since the last passed monitor, in which the resource may have been down already.
    #[serde(default)]
    pub undetected_ms: u64,
    /// The address stayed in place while its check failed on all nodes, so the clients may have been served.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_address_kept: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failover {
    /// The id of its incident.
    pub incident: String,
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
    /// For each resource with an outage, as its incident gives it.
    bounds: BTreeMap<String, Bound>,
}

impl Failover {
    /// `None` for an incident in which nothing failed or was fenced.
    pub(super) fn of(incident: Incident, entries: &[Timed<'_>]) -> Option<Failover> {
        let bounds =
            incident.outages.iter().map(|it| (it.resource.clone(), incident.bound(&it.resource))).collect();
        let failed_check = Cause::of_checks(&incident, entries);
        let cause = match incident.trigger {
            Trigger::NodeLost { nodes, .. } => Cause::NodeLost { node: nodes.into_iter().next()? },
            Trigger::OperationFailed { resource, operation, node, .. } => {
                Cause::OperationFailed { resource, operation, node }
            }
            _ => match incident.failures.into_iter().next() {
                Some(it) => {
                    Cause::OperationFailed { resource: it.resource, operation: it.operation, node: it.node }
                }
                None => match incident.fencing.iter().find(|it| it.fenced_by.is_some()) {
                    Some(fencing) => Cause::NodeFenced { node: fencing.node.clone() },
                    None => failed_check?,
                },
            },
        };
        let mut failover = Failover {
            incident: incident.id,
            at_ms: incident.began_ms,
            time: Interval { from_ms: incident.began_ms, to_ms: incident.began_ms },
            cause,
            phases: BTreeMap::new(),
            steps: Vec::new(),
            outages: incident.outages,
            bounds,
        };
        // Since when each node has waited for its fencing.
        let mut waiting: BTreeMap<&str, i64> = BTreeMap::new();
        for entry in incident.entries {
            let Some(&timed) = entries.get(entry) else { continue };
            let (phase, from_ms) = match &timed.entry.event {
                Event::FencingRequested { node, .. } => {
                    waiting.entry(node).or_insert(timed.at_ms);
                    continue;
                }
                // Otherwise the loss is the result of the fencing.
                Event::Lost { node, .. } if matches!(failover.cause, Cause::NodeLost { .. }) => {
                    waiting.insert(node, timed.at_ms);
                    (Phase::Detection, timed.began_ms())
                }
                Event::Fenced { node, .. } => {
                    (Phase::Fencing, waiting.insert(node, timed.at_ms).unwrap_or(failover.time.to_ms))
                }
                Event::Check { failure: Some(_), .. } if failover.steps.is_empty() => {
                    (Phase::Detection, timed.at_ms)
                }
                Event::Operation { operation, .. } => match Action::of(operation) {
                    Action::Stop | Action::Demote => (Phase::Stop, timed.began_ms()),
                    Action::Start | Action::Promote => (Phase::Start, timed.began_ms()),
                    Action::Monitor => (Phase::Detection, timed.at_ms),
                    Action::WhileActive | Action::Other => continue,
                },
                _ => continue,
            };
            failover.add(Step { entry, phase, time: Interval { from_ms, to_ms: timed.at_ms } });
        }
        Some(failover)
    }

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
            let phase = self.phases.entry(step.phase).or_insert(step.time);
            // A pause, such as the wait for a repair, is part of no phase. The first stops and the last starts count.
            if step.phase == Phase::Fencing || step.time.from_ms.saturating_sub(phase.to_ms) <= SETTLE_MS {
                extend(phase);
            } else if step.phase == Phase::Start {
                *phase = step.time;
            }
        }
        if self.steps.len() < STEPS_MAX {
            self.steps.push(step);
        }
    }

    #[must_use]
    pub fn bound(&self, resource: &str) -> Bound {
        self.bounds.get(resource).copied().unwrap_or(Bound::Exact)
    }

    /// Whether the log shows the recovery of all resources that became unavailable.
    #[must_use]
    pub fn is_recovered(&self) -> bool {
        self.outages.iter().all(|outage| outage.to_node.is_some())
    }
}

/// The total downtime of each resource, up to `now_ms`.
pub fn downtimes_ms<'a>(
    outages: impl IntoIterator<Item = &'a Outage>,
    now_ms: i64,
) -> BTreeMap<&'a str, u64> {
    let mut totals_ms: BTreeMap<&str, u64> = BTreeMap::new();
    for outage in outages {
        let total_ms = totals_ms.entry(&outage.resource).or_default();
        *total_ms = total_ms.saturating_add(outage.downtime_ms(now_ms));
    }
    totals_ms
}

impl Outage {
    #[must_use]
    pub fn is_ongoing(&self) -> bool {
        self.time.to_ms == OPEN
    }

    /// The longest that it may have lasted, up to `now_ms`.
    #[must_use]
    pub fn downtime_ms(&self, now_ms: i64) -> u64 {
        self.observed_ms(now_ms).saturating_add(self.undetected_ms)
    }

    #[must_use]
    pub fn observed_ms(&self, now_ms: i64) -> u64 {
        self.time.within(Interval { from_ms: i64::MIN, to_ms: now_ms }).map_or(0, Interval::length_ms)
    }
}
