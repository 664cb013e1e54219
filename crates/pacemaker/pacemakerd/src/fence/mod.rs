//! Fence agents as processes, and the fencer without a manager.

pub mod agents;
pub mod standalone;
