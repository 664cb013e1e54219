//! The states between "stopped" and "started", in which a resource must be shown as neither.

use std::fmt;

use base::Task;
use scheduler::plan::Phase;
use scheduler::{ClusterState, ResourceIdx};
use serde_json::{Value, json};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Progress {
    /// It was active on this unclean node, or in a guest on it.
    Unknown {
        node: String,
    },
    InProgress {
        phase: Phase,
        node: String,
    },
    /// Its start or promotion waits. `chain` has the resources in between, the nearest first.
    WaitsForFencing {
        node: String,
        chain: Vec<String>,
    },
}

impl Progress {
    /// What the status section shows without a plan.
    pub(super) fn observed(state: &ClusterState, primitive: ResourceIdx) -> Option<Progress> {
        let own = state.resource_state(primitive);
        let launchers = own.active_on.iter().filter_map(|node| state.config.node_launcher(*node));
        let hosts = launchers.flat_map(|launcher| &state.resource_state(launcher).active_on);
        if let Some(node) = hosts.chain(&own.active_on).find(|node| state.node_state(**node).unclean) {
            return Some(Progress::Unknown { node: state.node_name(*node).to_string() });
        }
        let pending = own.pending.as_ref()?;
        let phase = match pending.task {
            Task::Start => Phase::Start,
            Task::Stop => Phase::Stop,
            Task::Promote => Phase::Promote,
            Task::Demote => Phase::Demote,
            _ => return None,
        };
        Some(Progress::InProgress { phase, node: state.node_name(pending.node).to_string() })
    }

    pub(super) fn to_json(&self) -> Value {
        match self {
            Self::Unknown { node } => json!({ "state": "unknown", "node": node }),
            Self::InProgress { node, .. } => json!({ "state": self.to_string(), "node": node }),
            Self::WaitsForFencing { node, chain } => {
                json!({ "state": "waiting-for-fencing", "node": node, "chain": chain })
            }
        }
    }
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unknown { .. } => f.write_str("state unknown"),
            Self::InProgress { phase: Phase::Start, .. } => f.write_str("starting"),
            Self::InProgress { phase: Phase::Stop, .. } => f.write_str("stopping"),
            Self::InProgress { phase: Phase::Promote, .. } => f.write_str("promoting"),
            Self::InProgress { phase: Phase::Demote, .. } => f.write_str("demoting"),
            Self::WaitsForFencing { node, .. } => write!(f, "waiting for the fencing of {node}"),
        }
    }
}
