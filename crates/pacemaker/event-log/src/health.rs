//! The terms in which health is described. The crate `health` determines it, and `wording` has the words for it.

use serde::{Deserialize, Serialize};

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
        /// It has the promoted role on those nodes.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_promoted: bool,
    },
    /// Another host answers for an address while a node is missing.
    MayRunTwice,
    /// A host that is not in contact with the problem's node serves the address.
    ServedElsewhere,
    /// The cluster cannot tell whether it runs. Without a node, it may run in another partition.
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
    /// It is down if it fails within one monitor interval of each start.
    Flapping {
        failures: usize,
    },
    FenceDeviceFailed,
    NodeOffline,
    NodeUnclean,
    /// The node was lost without fencing. If it is only cut off, it runs these services too, which must run only once.
    PossibleSplit {
        services: Vec<String>,
    },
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
    /// With a detail, the link is up but loses packets.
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

/// What the cluster itself has found out about a problem. `words` are those of an agent or a check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Circumstance {
    OperationFailed {
        operation: String,
        node: String,
        words: String,
    },
    InProgress {
        operation: String,
        resource: String,
        node: String,
    },
    /// The instance of the clone that an address needs.
    InstanceFailed {
        clone: String,
        node: String,
    },
    MonitorKeepsFailing {
        node: String,
        words: String,
    },
    CheckKeepsFailing {
        node: String,
        words: Option<String>,
    },
    /// A `failure-timeout` has erased a failure before any recovery.
    FailureExpired,
    LostInMaintenance {
        node: String,
    },
    InMaintenance,
    Unmanaged,
    LeftOvers {
        constraints: Vec<String>,
    },
    /// The agent has not made these replicas eligible for promotion.
    BarredReplicas {
        nodes: Vec<String>,
    },
    /// The service depends on a node on which it does not run.
    NeedsNode {
        node: String,
    },
    NeverJoined,
    NotYetJoined,
    StandbyAfterFailure,
    BadHealth,
    PingFails {
        hosts: String,
        attribute: String,
    },
    SilentQuorumDevice,
}

/// One reason why a service or the cluster is not ok.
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
    /// What an agent or a check has reported. Once the problem has been diagnosed, this may be its circumstance in words.
    pub detail: Option<String>,
    #[serde(skip)]
    pub circumstance: Option<Circumstance>,
    /// The ids of the checks that fail on the node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checks: Vec<String>,
    /// The failed check reports the failure of the `--on-gain` command.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_on_gain: bool,
    /// The text of the finding that has its root cause, if that says more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub explanation: Option<String>,
    /// The remedy of that finding.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remedy: Option<String>,
}

impl Problem {
    #[must_use]
    pub fn new(level: Level, reason: Reason) -> Problem {
        Problem {
            level,
            origin: Origin::Fault,
            reason,
            resource: None,
            node: None,
            detail: None,
            circumstance: None,
            checks: Vec::new(),
            is_on_gain: false,
            explanation: None,
            remedy: None,
        }
    }

    #[must_use]
    pub fn on(self, node: &str) -> Problem {
        Problem { node: Some(node.into()), ..self }
    }

    #[must_use]
    pub fn because(self, circumstance: Circumstance) -> Problem {
        Problem { circumstance: Some(circumstance), ..self }
    }

    /// Whether more is known of it than its kind, its resource and its node.
    #[must_use]
    pub fn has_cause(&self) -> bool {
        self.detail.is_some() || self.circumstance.is_some()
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

    /// Whether the `--on-gain` command has failed and is being repeated, which does not move the address yet.
    #[must_use]
    pub fn is_repeated_gain(&self) -> bool {
        self.is_on_gain && self.reason == (Reason::CheckFailed { since_ms: None })
    }

    /// Whether this node has the address and fails a check. A holder with only a warning still serves its clients.
    #[must_use]
    pub fn is_failed_holder(&self, node: &str) -> bool {
        self.is_failed_check() && self.level == Level::Down && self.node.as_deref() == Some(node)
    }

    /// Whether a service is stopped or lacks a primary, and the cluster is not simply moving it.
    #[must_use]
    pub fn is_unplanned_outage(&self) -> bool {
        self.level == Level::Down
            && self.origin == Origin::Fault
            && matches!(self.reason, Reason::NotRunning | Reason::NoPrimary)
    }

    #[must_use]
    pub fn is_missing_node(&self) -> bool {
        matches!(self.reason, Reason::NodeOffline | Reason::NodeUnclean)
    }

    #[must_use]
    pub fn is_possible_split(&self) -> bool {
        matches!(self.reason, Reason::PossibleSplit { .. })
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
