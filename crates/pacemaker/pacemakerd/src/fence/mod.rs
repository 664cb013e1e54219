//! Fence agents as processes, and the fencer without a daemon.

pub mod agents;
pub mod standalone;
