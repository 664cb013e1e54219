//! What an executor takes over from the one that ran on this node before a restart.

use serde::{Deserialize, Serialize};

use crate::operation::Operation;

/// A recurring operation that has reported its first result.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Recurrence {
    pub call_id: i32,
    pub operation: Operation,
}

/// An agent that an earlier daemon started, and whose result it has not recorded. The agent may have exited since.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct InheritedAgent {
    pub call_id: i32,
    pub operation: Operation,
    /// When it was started, in ms of the monotonic clock.
    pub started_ms: u64,
}
