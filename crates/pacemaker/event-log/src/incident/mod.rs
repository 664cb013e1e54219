//! Incidents: a failure, what the cluster did about it, and what was unavailable, as one record.
//!
//! They are stored in a [`table`], which the commands, the web UI and the notifications only print.

pub mod legacy;
mod present;
pub mod table;
mod timeline;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

pub use present::Unserved;
pub use timeline::locate;

use crate::decision::Action;
use crate::diagnosis::Block;
use crate::health::{Level, Problem, Reason};
use crate::history::{Interval, OPEN, Outage, downtimes_ms};

/// For how long after its end an incident is mentioned in the status.
const RECENT_MS: i64 = 3_600_000;
/// How far the clock of the node that has ended an incident may be ahead.
const SKEW_MS: i64 = 60_000;

/// The derived functions give its stored form. It lacks the trait `Serialize`, because the JSON for users is that of `wording::Account`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Incident {
    /// Random, unless an earlier release has opened it.
    pub id: String,
    /// When the cluster noticed it, as Unix time in ms.
    pub began_ms: i64,
    /// The time of the last thing that happened in it, which is its end unless it is open.
    pub updated_ms: i64,
    pub state: State,
    pub trigger: Trigger,
    /// The fault with which it began, if that says more than the trigger.
    pub cause: Option<Problem>,
    /// The configuration change that the cluster was carrying out, unless that is the trigger.
    pub change: Option<Trigger>,
    /// The faults that keep it open, the worst first.
    pub problems: Vec<Problem>,
    /// The blocks in which the status shows those faults; `None` if its keeper has stored none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Vec<Block>>,
    /// The resources that were found running twice.
    pub duplicates: Vec<Problem>,
    /// The periods in it for which this node cannot tell what was running.
    pub unobserved: Vec<Interval>,
    /// The node that opened it.
    pub observer: Option<String>,
    /// The nodes that have opened it on the other sides of a partition.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub other_observers: BTreeSet<String>,
    /// Its observers have carried on without each other.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_split: bool,
    /// Another host has answered for one of its addresses, and may have drawn the clients.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_contested: bool,
    /// One of its problems has been silenced, and not repaired.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_silenced: bool,
    /// The CIB no longer has its failures.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cleaned_up: bool,
    /// The services that it concerns, or else a few others, by id.
    pub places: BTreeMap<String, Place>,
    /// Its failed operations, oldest first.
    pub failures: Vec<Failure>,
    /// One item for each node that was to be fenced.
    pub fencing: Vec<Fencing>,
    /// What the scheduler decided, oldest first. Empty if the DC does not record its decisions.
    pub decisions: Vec<Action>,
    pub outages: Vec<Outage>,
    /// What keeps it open, apart from outages.
    pub waits: Vec<Wait>,
    /// The nodes that it has cost the cluster and that have not rejoined.
    pub absent_nodes: Vec<String>,
    /// The id of the first other incident that had an outage while this one was open. Once this one has outages of its own, only
    /// those of the same services count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub concurrent_outage: Option<String>,
    /// The indexes of its entries in the list given to [`locate`], in ascending order.
    #[serde(skip)]
    pub entries: Vec<usize>,
}

/// Where a service works, as of the last change of an incident.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place {
    /// Of a promotable clone, the nodes on which it is promoted.
    pub nodes: Vec<String>,
    /// Of a virtual IP.
    pub address: Option<String>,
    /// The observer is cut off from an unfenced node, which may have the address.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_run_elsewhere: bool,
    /// It works on no node, but is not confirmed stopped on this one, which is unclean or has failed to stop it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub may_run_on: Option<String>,
    /// The id of another incident in which it is down.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub separate_outage: Option<String>,
    /// Another node could take the service over.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_spare: bool,
    /// Another host answers for the address too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_contested: bool,
    /// The address stays in place, because its check fails on all nodes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_kept: bool,
    /// The id of the group of which it is a member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
}

/// Whether a service serves its clients, as far as the observer can tell.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verdict {
    Serving,
    Down,
    /// It is not confirmed stopped on its node.
    Unconfirmed,
    /// The observer has no contact with the nodes that may run it.
    NotKnown,
    /// The address is in place, but its check fails on all nodes.
    Unverified,
}

impl Place {
    #[must_use]
    pub fn verdict(&self) -> Verdict {
        if !self.nodes.is_empty() {
            Verdict::Serving
        } else if self.may_run_elsewhere {
            Verdict::NotKnown
        } else if self.is_kept {
            Verdict::Unverified
        } else if self.may_run_on.is_some() {
            Verdict::Unconfirmed
        } else {
            Verdict::Down
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum State {
    Open,
    /// Each affected resource is healthy again or has been disabled, and each lost node is back.
    Resolved,
    /// Its observer was down or separated from the others, and did not see how it ended.
    Unobserved,
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            State::Open => "open",
            State::Resolved => "resolved",
            State::Unobserved => "unobserved",
        })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// It has ended.
    Info,
    /// The services work, with less redundancy.
    Warning,
    /// A service is down, or may be.
    Critical,
}

impl Severity {
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Severity::Info => "info",
            Severity::Warning => "warning",
            Severity::Critical => "critical",
        }
    }
}

/// What began an incident.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "kind")]
pub enum Trigger {
    /// Nodes stopped answering. The cluster cannot tell a power failure from a hang or a network fault.
    NodeLost {
        nodes: Vec<String>,
        quorum_lost: bool,
    },
    /// Quorum was lost although no node was, for example with a quorum device.
    QuorumLost,
    /// The other nodes went on without this one.
    NodeStalled {
        node: String,
    },
    PacemakerCrashed {
        node: String,
    },
    /// The DC has booted without having shut down, and no other node has kept the cluster running.
    ClusterInterrupted {
        node: String,
    },
    OperationFailed {
        resource: String,
        operation: String,
        node: String,
        reason: String,
    },
    /// A node was to be fenced although neither it nor a resource had been seen to fail.
    Fencing {
        node: String,
        cause: FenceCause,
    },
    /// A node attribute, such as `pingd`, drove resources off a node.
    AttributeChanged {
        node: String,
        name: String,
        from: Option<String>,
        to: Option<String>,
    },
    /// A change left a resource without a node or without a promoted instance. `changes` are in the stored form of
    /// [`Change`](crate::Change).
    ConfigurationChanged {
        user: String,
        node: String,
        changes: Vec<String>,
    },
    /// The same happened for a reason that the log does not have, such as a date rule or a ticket.
    Unknown,
}

/// Why a node is fenced.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "kind")]
pub enum FenceCause {
    /// The reason is in the scheduler's words, such as `web failed there`.
    Scheduler {
        reason: String,
    },
    /// The program `client` on the node `origin` asked for it.
    Request {
        client: String,
        origin: String,
        user: Option<String>,
    },
    Unknown,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fencing {
    pub node: String,
    pub cause: FenceCause,
    /// Who fenced it; `None` unless an attempt has succeeded.
    pub fenced_by: Option<String>,
    pub failed_attempts: usize,
    pub last_failure: Option<String>,
}

/// A failed resource operation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    pub at_ms: i64,
    pub resource: String,
    pub operation: String,
    pub node: String,
    pub reason: String,
    /// The last lines that the agent wrote to standard error, without secrets.
    pub stderr: Vec<String>,
}

/// How a measured downtime relates to the true one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bound {
    Exact,
    /// It includes time in which the service may have been working.
    AtMost,
    /// It omits time in which the service may have been down.
    AtLeast,
}

/// What an open incident waits for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "kind")]
pub enum Wait {
    Fencing {
        node: String,
    },
    Quorum,
    /// Pacemaker has not come back after a crash.
    Restart {
        node: String,
    },
    /// A failed resource is not known to be stopped.
    Stop {
        resource: String,
        node: String,
    },
}

impl Incident {
    #[must_use]
    pub fn new(id: String, began_ms: i64, trigger: Trigger) -> Incident {
        Incident {
            id,
            began_ms,
            updated_ms: began_ms,
            state: State::Open,
            trigger,
            cause: None,
            change: None,
            problems: Vec::new(),
            diagnosis: None,
            duplicates: Vec::new(),
            unobserved: Vec::new(),
            observer: None,
            other_observers: BTreeSet::new(),
            is_split: false,
            was_contested: false,
            is_silenced: false,
            is_cleaned_up: false,
            places: BTreeMap::new(),
            failures: Vec::new(),
            fencing: Vec::new(),
            decisions: Vec::new(),
            outages: Vec::new(),
            waits: Vec::new(),
            absent_nodes: Vec::new(),
            concurrent_outage: None,
            entries: Vec::new(),
        }
    }

    pub fn end(&mut self, state: State, at_ms: i64) {
        self.state = state;
        self.updated_ms = at_ms;
        self.problems.clear();
        self.diagnosis = None;
        self.waits.clear();
        self.absent_nodes.clear();
        for period in self.unobserved.iter_mut().filter(|it| it.to_ms == OPEN) {
            period.to_ms = at_ms;
        }
        for outage in self.outages.iter_mut().filter(|it| it.is_ongoing()) {
            outage.time.to_ms = outage.time.from_ms;
            outage.is_unobserved = true;
        }
    }

    #[must_use]
    pub fn is_open(&self) -> bool {
        self.state == State::Open
    }

    /// An end that a wrong clock has dated in the future is not recent, or it would hide all that follow.
    fn is_recent(&self, now_ms: i64) -> bool {
        (-SKEW_MS..=RECENT_MS).contains(&now_ms.saturating_sub(self.updated_ms))
    }

    /// Whether clients were affected, or may have been.
    #[must_use]
    pub fn has_impact(&self) -> bool {
        !self.outages.is_empty()
            || !self.duplicates.is_empty()
            || !self.unobserved.is_empty()
            || self.severity() == Severity::Critical
    }

    #[must_use]
    pub fn severity(&self) -> Severity {
        if !self.is_open() {
            return Severity::Info;
        }

        let is_device = |id| {
            self.problems
                .iter()
                .any(|it| it.reason == Reason::FenceDeviceFailed && it.resource.as_deref() == Some(id))
        };
        let is_critical = self.unavailable().any(|id| !is_device(id))
            || self
                .problems
                .iter()
                .any(|problem| problem.level >= Level::Unknown && problem.reason != Reason::Unmonitored)
            || self.waits.contains(&Wait::Quorum);
        if is_critical { Severity::Critical } else { Severity::Warning }
    }

    /// The ids of the resources that it concerns.
    #[must_use]
    pub fn services(&self) -> BTreeSet<&str> {
        let problems = self.problems.iter().chain(&self.cause).chain(&self.duplicates);
        let troubled = problems.filter_map(|it| it.resource.as_deref());
        let failed = self.failures.iter().map(|it| it.resource.as_str());
        let interrupted = self.outages.iter().map(|it| it.resource.as_str());
        let mut ids: BTreeSet<&str> = troubled.chain(failed).chain(interrupted).collect();

        for problem in &self.problems {
            if let Reason::PossibleSplit { services } = &problem.reason {
                ids.extend(services.iter().map(String::as_str));
            }
        }
        ids
    }

    /// For how long this node cannot tell what was running, up to `now_ms`.
    #[must_use]
    pub fn unobserved_ms(&self, now_ms: i64) -> u64 {
        let past = Interval { from_ms: i64::MIN, to_ms: now_ms };
        self.unobserved.iter().filter_map(|time| time.within(past)).map(Interval::length_ms).sum()
    }

    /// The observed downtime of the resource that had the most, up to `now_ms`.
    #[must_use]
    pub fn downtime_ms(&self, now_ms: i64) -> u64 {
        downtimes_ms(&self.outages, now_ms).into_values().max().unwrap_or(0)
    }

    #[must_use]
    pub fn bound(&self, resource: &str) -> Bound {
        let own = || self.outages.iter().filter(|it| it.resource == resource);
        let is_included =
            |period: &Interval| own().any(|it| (it.time.from_ms..it.time.to_ms).contains(&period.from_ms));
        // The last contact with a remote or guest node is unknown. Its connection has the name of the node.
        let was_on_lost_remote =
            own().any(|outage| self.failures.iter().any(|it| it.resource == outage.from_node));
        if was_on_lost_remote || !self.unobserved.iter().all(is_included) {
            return Bound::AtLeast;
        }

        let mut splits =
            self.problems.iter().filter(|it| it.reason == Reason::MayRunTwice).chain(&self.duplicates);
        let has_survived_loss = matches!(self.trigger, Trigger::NodeLost { .. })
            && splits.any(|it| it.resource.as_deref() == Some(resource));
        let unfenced = self.unfenced_nodes();
        let may_have_worked = own().any(|it| {
            it.undetected_ms > 0 || it.is_address_kept || unfenced.contains(&it.from_node.as_str())
        });
        if has_survived_loss || may_have_worked || !self.unobserved.is_empty() {
            Bound::AtMost
        } else {
            Bound::Exact
        }
    }

    /// The lost nodes whose services were taken over without fencing.
    #[must_use]
    pub fn unfenced_nodes(&self) -> Vec<&str> {
        if !self.is_open() || !self.fencing.is_empty() || !matches!(self.trigger, Trigger::NodeLost { .. }) {
            return Vec::new();
        }

        let is_replaced =
            |node: &&str| self.outages.iter().any(|it| it.from_node == *node && it.to_node.is_some());
        self.absent_nodes.iter().map(String::as_str).filter(is_replaced).collect()
    }

    /// The last failed start or promotion of an interrupted service, unless the trigger is a failure of that operation.
    #[must_use]
    pub fn failed_recovery(&self) -> Option<&Failure> {
        self.failures.iter().rfind(|it| {
            let is_trigger = matches!(&self.trigger, Trigger::OperationFailed { resource, operation, .. }
                if *resource == it.resource && *operation == it.operation);
            matches!(it.operation.as_str(), "start" | "promote")
                && !is_trigger
                && self.outages.iter().any(|outage| outage.resource == it.resource)
        })
    }

    /// The resources that are still unavailable.
    pub fn unavailable(&self) -> impl Iterator<Item = &str> {
        self.outages.iter().filter(|outage| outage.is_ongoing()).map(|outage| outage.resource.as_str())
    }
}

/// The incidents that a status shows: the open ones, newest first, and then up to two that have ended recently.
#[must_use]
pub fn current(all: Vec<Incident>, now_ms: i64) -> Vec<Incident> {
    let (mut shown, ended): (Vec<_>, Vec<_>) = all.into_iter().partition(Incident::is_open);
    shown.reverse();
    shown.extend(latest(ended, |it| it, now_ms));
    shown
}

/// The recent incident that ended last. A harmless one must not displace an outage, so the last outage follows it.
fn latest<T>(mut ended: Vec<T>, incident: impl Fn(&T) -> &Incident, now_ms: i64) -> Vec<T> {
    ended.retain(|it| incident(it).is_recent(now_ms));
    ended.sort_by_key(|it| incident(it).updated_ms);

    let mut shown = Vec::from_iter(ended.pop());
    if !shown.iter().any(|it| incident(it).has_impact()) {
        shown.extend(ended.into_iter().rfind(|it| incident(it).has_impact()));
    }
    shown
}
