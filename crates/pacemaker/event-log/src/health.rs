//! The terms in which health is described. The crate `health` determines it.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::one_line;

/// Later variants are worse.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    /// Stopped on purpose.
    Stopped,
    #[default]
    Ok,
    /// It works, with less redundancy than is configured.
    Degraded,
    Unknown,
    Down,
}

impl Level {
    pub const ALL: [Level; 5] = [Level::Stopped, Level::Ok, Level::Degraded, Level::Unknown, Level::Down];

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Level::Stopped => "stopped",
            Level::Ok => "ok",
            Level::Degraded => "degraded",
            Level::Unknown => "unknown",
            Level::Down => "down",
        }
    }
}

/// What a problem means for incidents.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Origin {
    /// It opens an incident.
    #[default]
    Fault,
    /// The cluster is working on it. It keeps an incident open, and opens one only if it takes too long.
    Transition,
    /// It follows from an administrator's request, or from the absence of a node, which is a problem of its own.
    Expected,
}

/// Its serialised form is stored on disk and must not change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "kind")]
pub enum Reason {
    NotRunning,
    NoPrimary,
    MissingInstances {
        active: usize,
        wanted: usize,
    },
    NoFailover,
    RunsTwice {
        nodes: Vec<String>,
    },
    /// Another host answers for an address while a node is missing.
    MayRunTwice,
    /// The cluster cannot tell whether it runs.
    Unconfirmed,
    /// Maintenance mode has suspended its monitors.
    Unmonitored,
    /// Its monitor fails, with `on-fail=ignore`.
    FailureIgnored,
    /// `since_ms` is the Unix time of the first failed attempt.
    CheckFailed {
        since_ms: Option<i64>,
    },
    /// An address stays where a check fails, although the problem's node passes all checks.
    Pinned,
    Flapping {
        failures: usize,
    },
    FenceDeviceFailed,
    NodeOffline,
    NodeUnclean,
    /// A health attribute or a `ping` resource keeps resources off the node.
    NodeUnhealthy,
    /// Fencing is enabled, but would fail.
    Unfenceable,
    /// The loss of one node would cost quorum.
    LastVote,
    /// This user may not read what the daemon has found.
    Unreadable,
    NoQuorum,
    NoDc,
    LinkDown {
        link: u8,
        peer: String,
    },
    DiskFull {
        path: String,
    },
    /// A reason of a later version.
    #[serde(other)]
    Other,
}

/// One reason why a service or the cluster is not ok. `Display` gives the English text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    pub level: Level,
    #[serde(default)]
    pub origin: Origin,
    #[serde(flatten)]
    pub reason: Reason,
    /// The id of a primitive or bundle.
    pub resource: Option<String>,
    pub node: Option<String>,
    /// What an agent or a check has reported.
    pub detail: Option<String>,
}

impl Problem {
    #[must_use]
    pub fn new(level: Level, reason: Reason) -> Problem {
        Problem { level, origin: Origin::Fault, reason, resource: None, node: None, detail: None }
    }

    #[must_use]
    pub fn on(self, node: &str) -> Problem {
        Problem { node: Some(node.into()), ..self }
    }

    /// Whether both describe the same condition, although its figures or texts may have changed.
    #[must_use]
    pub fn is_like(&self, other: &Problem) -> bool {
        self.resource == other.resource
            && self.node == other.node
            && self.level == other.level
            && std::mem::discriminant(&self.reason) == std::mem::discriminant(&other.reason)
    }

    #[must_use]
    pub fn is_failed_check(&self) -> bool {
        matches!(self.reason, Reason::CheckFailed { .. })
    }

    /// Whether this node has the address and fails a check. A holder with only a warning still serves its clients.
    #[must_use]
    pub fn is_failed_holder(&self, node: &str) -> bool {
        self.is_failed_check() && self.level == Level::Down && self.node.as_deref() == Some(node)
    }

    #[must_use]
    pub fn is_missing_node(&self) -> bool {
        matches!(self.reason, Reason::NodeOffline | Reason::NodeUnclean)
    }

    /// What an administrator can safely do about it.
    #[must_use]
    pub fn next_step(&self) -> String {
        let node = self.node.as_deref().unwrap_or_default();
        match (&self.reason, &self.resource) {
            (Reason::CheckFailed { since_ms: None }, _) => {
                format!("relevo vip shows the checks and the network faults of {node}")
            }
            (Reason::CheckFailed { .. }, _) => {
                format!("repair the service on {node}; relevo vip shows its checks")
            }
            (Reason::MayRunTwice, _) => "repair the cluster network, or power off one of the nodes".into(),
            (Reason::NoFailover, _) => "relevo warnings".into(),
            (Reason::Flapping { .. }, Some(resource)) => format!("relevo events {resource}"),
            (_, Some(resource)) => format!("relevo why {resource}"),
            (Reason::NodeOffline, _) => {
                format!(
                    "check {node} and its network; if it is to stay away: relevo warnings silence node:{node}"
                )
            }
            (Reason::NoQuorum | Reason::LastVote, _) => "corosync-quorumtool".into(),
            (Reason::LinkDown { .. }, _) => format!("on {node}: corosync-cfgtool -s"),
            (Reason::DiskFull { path }, _) => format!("on {node}: df {path}"),
            _ => "pcs status --full".into(),
        }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let id = self.resource.as_deref().unwrap_or("the cluster");
        let node = self.node.as_deref().unwrap_or_default();
        match &self.reason {
            Reason::NotRunning if self.origin == Origin::Transition && self.detail.is_none() => {
                write!(f, "{id} is being started")
            }
            Reason::NotRunning => write!(f, "{id} is unavailable"),
            Reason::NoPrimary => write!(f, "{id} has no promoted instance"),
            Reason::MissingInstances { active, wanted } => {
                write!(f, "{id} has {active} of {wanted} instances")
            }
            Reason::NoFailover => write!(f, "{id} has no node to fail over to"),
            Reason::RunsTwice { nodes } => {
                write!(f, "{id} was found active on {} at the same time", nodes.join(" and "))
            }
            Reason::MayRunTwice => {
                write!(f, "{id} may be running on both {node} and a node that is cut off or hung")
            }
            Reason::Unconfirmed => write!(f, "the state of {id} is unknown"),
            Reason::Unmonitored => write!(f, "{id} is in maintenance and is not monitored"),
            Reason::FailureIgnored => write!(f, "{id} has a failure that is configured to be ignored"),
            Reason::CheckFailed { .. } => write!(f, "the check of {id} failed on {node}"),
            Reason::Pinned => {
                write!(f, "{node} passes the checks, but the configuration keeps {id} from moving there")
            }
            Reason::Flapping { failures } => write!(f, "{id} keeps failing ({failures} times so far)"),
            Reason::FenceDeviceFailed => write!(f, "fence device {id} has failed"),
            Reason::NodeOffline => write!(f, "node {node} is offline"),
            Reason::NodeUnclean if self.detail.is_some() => {
                write!(f, "node {node} is unclean and cannot be fenced")
            }
            Reason::NodeUnclean => write!(f, "node {node} is unclean"),
            Reason::NoQuorum => f.write_str("this partition has no quorum"),
            Reason::NodeUnhealthy => write!(f, "node {node} is unhealthy"),
            Reason::Unfenceable => f.write_str("fencing would fail"),
            Reason::LastVote => f.write_str("the loss of one node would cost quorum"),
            Reason::Unreadable => f.write_str("the daemon's findings cannot be read"),
            Reason::NoDc => f.write_str("no DC has been elected"),
            Reason::LinkDown { link, peer } => write!(f, "link {link} from {node} to {peer} is down"),
            Reason::DiskFull { path } => write!(f, "the file system of {path} on {node} is full"),
            Reason::Other => write!(f, "{id} is {}", self.level.name()),
        }?;

        match &self.detail {
            Some(detail) => write!(f, " ({})", one_line(detail)),
            None => Ok(()),
        }
    }
}

/// All that is wrong with the cluster, as the DC reports it to the event logs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    /// The worst first.
    pub faults: Vec<Problem>,
    /// Further resources that are not known to be healthy.
    pub pending: Vec<String>,
    /// The primitives that are no services of their own, so that their stop is no outage.
    pub helpers: Vec<String>,
    /// For how long the new faults had lasted when they were reported.
    pub waited_ms: u64,
}
