//! A node was isolated from the others while its resources kept running.
//!
//! - It has lost quorum, or has stalled while the others continued: it stops what they may start ([`QuorumLoss`]).
//! - It returns from such a stall: the DC first has it stop what was taken over ([`Eviction`]).
//! - Both partitions have a virtual IP when they merge: the later copy is stopped ([`Tenures`]).
//! - Its Corosync is permanently gone: it stops all its resources and exits ([`FinalStop`]).
//!
//! The first three apply only without fencing.

mod eviction;
mod final_stop;
mod quorum_loss;
mod tenures;
mod views;

pub(crate) use eviction::Eviction;
pub(crate) use final_stop::FinalStop;
pub(crate) use quorum_loss::{QuorumLoss, delay_takeover};
pub use tenures::Tenures;
