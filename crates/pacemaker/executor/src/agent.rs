//! What the cores need to know about the agents of this node.

use crate::{Agent, Operation};

/// Tells an agent's file from the one that an upgrade puts in its place: its inode, time and size.
pub type Stamp = (u64, i64, u64);

/// Agents that are part of the program, as far as the manager has to know them.
#[derive(Debug, Clone, Copy)]
pub struct OwnAgents {
    /// Whether an operation ends at once, without a process.
    pub is_instant: fn(&Operation) -> bool,
    /// What the agent in the program that stands for this one says of itself.
    pub metadata: fn(&Agent) -> Option<String>,
}
