//! What the cores need to know about the agents of this node.

use crate::{Agent, Operation};

/// Identifies an agent's file, to detect upgrades: inode, time and size.
pub type Stamp = (u64, i64, u64);

/// The daemon's interface to the built-in agents.
#[derive(Debug, Clone, Copy)]
pub struct OwnAgents {
    /// Whether an operation completes immediately, without a process.
    pub is_instant: fn(&Operation) -> bool,
    /// The metadata of the built-in agent that replaces this one.
    pub metadata: fn(&Agent) -> Option<String>,
}
