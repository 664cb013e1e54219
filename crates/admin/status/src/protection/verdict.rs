//! The results of the fencing check, and their English text.

use std::fmt;

use fencer::lint;

use crate::Remedy;

/// Whether every node can be fenced. `Display` gives one line, including the remedy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Protection {
    pub verdict: Verdict,
    /// `None` if the cluster is protected.
    pub remedy: Option<Remedy>,
}

impl fmt::Display for Protection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.remedy {
            Some(remedy) => write!(f, "{}. Next: {remedy}", self.verdict),
            None => write!(f, "{}.", self.verdict),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// All nodes are fenced by the same devices.
    Protected(Means),
    ProtectedPerNode(Vec<(String, Means)>),
    FencingDisabled {
        has_devices: bool,
    },
    /// Fencing is enabled without any device, so no resource starts.
    NoDevices,
    Misconfigured(lint::Problem),
    Unfenceable {
        node: String,
        gap: Gap,
    },
    /// The device cannot run anywhere, and these nodes have no other.
    DeviceFailed {
        device: String,
        nodes: Vec<String>,
        exit_reason: Option<String>,
    },
    /// The last attempt to fence the node, which has these devices, has failed.
    Failing {
        devices: Vec<String>,
        node: String,
        exit_reason: Option<String>,
    },
    /// Another device can fence the node, but this one will fail when it is tried.
    WrongPort {
        device: String,
        node: String,
        gap: Gap,
    },
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const PROTECTED: &str = "Fencing is configured";
        const DISABLED: &str = "Fencing is disabled, so nothing prevents split brain";
        match self {
            Self::Protected(means) => write!(f, "{PROTECTED}: each node can be fenced by {means}"),
            Self::ProtectedPerNode(nodes) => {
                let each: Vec<String> =
                    nodes.iter().map(|(node, means)| format!("{node} by {means}")).collect();
                write!(f, "{PROTECTED}: {}", each.join(", "))
            }
            Self::FencingDisabled { has_devices: true } => f.write_str(DISABLED),
            Self::FencingDisabled { has_devices: false } => {
                write!(f, "{DISABLED}; no fence device is configured")
            }
            Self::NoDevices => {
                f.write_str("Resources cannot start: fencing is enabled, but no fence device is configured")
            }
            Self::Misconfigured(problem) => problem.fmt(f),
            Self::Unfenceable { node, gap } => write!(f, "{node} cannot be fenced: {gap}"),
            Self::DeviceFailed { device, nodes, exit_reason } => {
                let gap = Gap::Failed { device: device.clone(), exit_reason: exit_reason.clone() };
                write!(f, "{} cannot be fenced: {gap}", nodes.join(", "))
            }
            Self::Failing { devices, node, exit_reason } => {
                let reason = exit_reason.as_deref().unwrap_or("no reason given");
                write!(f, "Fencing is failing: {} could not fence {node} ({reason})", devices.join(", "))
            }
            Self::WrongPort { device, node, gap } => write!(f, "{device} cannot fence {node}: {gap}"),
        }
    }
}

/// How a node is fenced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Means {
    Devices(Vec<String>),
    Watchdog,
}

impl fmt::Display for Means {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Devices(ids) => f.write_str(&ids.join(", ")),
            Self::Watchdog => f.write_str("its watchdog"),
        }
    }
}

/// Why a node cannot be fenced.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Gap {
    #[error("no fence device targets it")]
    NoDevice,
    #[error("{device} is disabled")]
    Disabled { device: String },
    #[error("{device} has failed ({})", .exit_reason.as_deref().unwrap_or("no reason given"))]
    Failed { device: String, exit_reason: Option<String> },
    #[error("{agent} is not installed on {}", .nodes.join(", "))]
    AgentMissing { agent: String, nodes: Vec<String> },
    /// The reason is the value of a node attribute that the node has set.
    #[error("{reason}")]
    NoWatchdog { reason: String },
    #[error("fencing level {level} refers to {device}, which does not exist")]
    LevelDeviceMissing { level: usize, device: String },
    #[error("{device} in fencing level {level} is disabled")]
    LevelDeviceDisabled { level: usize, device: String },
    #[error("{device} in fencing level {level} does not target it")]
    LevelDeviceUnsuited { level: usize, device: String },
    #[error("{device} has no targets, because its pcmk_host_check is {value}")]
    UnknownHostCheck { device: String, value: String },
    #[error("{device} has no targets, because its pcmk_host_check is {value} and no host list is set")]
    MissingHostList { device: String, value: String },
    #[error("'{mapping}' in the pcmk_host_map of {device} is not NODE:PORT")]
    MalformedMapping { device: String, mapping: String },
    #[error("{device} targets {target}, which is not a cluster node")]
    MisspeltTarget { device: String, target: String },
    #[error("{device} targets {}, which matches no node name", .targets.join(", "))]
    UnknownTargets { device: String, targets: Vec<String> },
    #[error("{device} has no known targets")]
    NoTargetList { device: String },
    #[error("{device} has ports {ports}, but none named {wanted}")]
    NoSuchPort { device: String, ports: String, wanted: String },
}

/// An unclean node whose resources cannot be recovered until it has been fenced. `Display` omits the advice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PendingFencing {
    pub node: String,
    /// When the node was lost, in local time.
    pub since: Option<String>,
    pub progress: Progress,
    /// See [`may_be_off`](super::may_be_off).
    pub may_be_off: bool,
}

impl PendingFencing {
    /// The safe next step, once an attempt has failed.
    pub fn remedy(&self) -> Option<Remedy> {
        let has_failed =
            matches!(self.progress, Progress::Failed { .. } | Progress::Trying { last_failure: Some(_), .. });
        (has_failed && self.may_be_off).then(|| Remedy::FenceNode(self.node.clone()))
    }

    /// The step that corrupts data if the node is still running.
    pub fn last_resort(&self) -> Option<Remedy> {
        self.may_be_off.then(|| Remedy::ConfirmPending(self.node.clone()))
    }
}

impl fmt::Display for PendingFencing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { node, since, progress, may_be_off } = self;
        let since = since.as_ref().map(|time| format!(" since {time}")).unwrap_or_default();
        write!(f, "{node} is waiting to be fenced{since}, so its resources cannot be recovered: {progress}")?;
        if *may_be_off { Ok(()) } else { f.write_str(". It may still be running") }
    }
}

/// How far a pending fencing has got.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Progress {
    NotStarted,
    NoQuorum,
    Trying { device: String, delegate: Option<String>, last_failure: Option<String> },
    Failed { exit_reason: String },
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotStarted => f.write_str("fencing has not started yet"),
            Self::NoQuorum => f.write_str("fencing requires quorum"),
            Self::Trying { device, delegate, last_failure } => {
                write!(f, "fencing with {device} is in progress")?;
                delegate.iter().try_for_each(|node| write!(f, " on {node}"))?;
                last_failure
                    .iter()
                    .try_for_each(|reason| write!(f, "; the previous attempt failed: {reason}"))
            }
            Self::Failed { exit_reason } => write!(f, "the last attempt failed: {exit_reason}"),
        }
    }
}

/// A fencing problem of a running cluster that needs the administrator. `Display` gives one line, including the advice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Notice {
    Unprotected(Protection),
    Pending(PendingFencing),
}

impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unprotected(protection) => protection.fmt(f),
            Self::Pending(pending) => {
                pending.fmt(f)?;
                if let Some(remedy) = pending.remedy() {
                    write!(f, ". Next: fix the fence device, then {}", remedy.command())?;
                }
                match pending.last_resort() {
                    Some(confirm) => {
                        write!(f, ". If you have verified that it is powered off: {}", confirm.command())
                    }
                    None => Ok(()),
                }
            }
        }
    }
}
