//! The identity, configuration and time of this node.

use base::NodeId;
use base::iso8601::Zone;
use controller::Age;
use executor::OwnAgents;
use serde::{Deserialize, Serialize};

/// The time of an input.
#[derive(Debug, Clone, Copy)]
pub struct Now {
    /// Monotonic time in ms.
    pub ms: u64,
    /// Seconds and nanoseconds since the epoch.
    pub wall_s: i64,
    pub wall_ns: u32,
    /// CPU time that the daemon has used.
    pub age: Age,
}

impl Now {
    pub fn of_fencer(self) -> fencer::Now {
        fencer::Now { ms: self.ms, wall: (self.wall_s, self.wall_ns) }
    }

    /// Milliseconds since the epoch.
    pub(crate) fn wall_ms(self) -> i64 {
        self.wall_s.saturating_mul(1_000).saturating_add(i64::from(self.wall_ns / 1_000_000))
    }
}

/// This node and the configured nodes.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Identity {
    pub id: NodeId,
    pub name: String,
    pub cluster_name: String,
    /// Corosync's node list. A name is empty if the list has only an address.
    pub nodes: Vec<(NodeId, String)>,
}

/// Configuration that is fixed while the daemon runs.
#[derive(Debug, Clone)]
pub struct Config {
    /// Identifies this run of the daemon: a random UUID.
    pub uuid: String,
    pub pid: u32,
    /// Seed for the fencer's ids and delays.
    pub seed: u64,
    pub zone: Zone,
    /// The unparsed `node_start_state` and `node_action_limit` settings of this node.
    pub start_state: Option<String>,
    pub action_limit: Option<String>,
    pub processors: usize,
    /// `None` disables the built-in agents.
    pub agents: Option<OwnAgents>,
}
