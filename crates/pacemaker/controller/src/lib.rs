//! The controller as a sans-IO core: election, join, operation history and transition execution.
//!
//! Read [`Controller`] first. It is driven by `handle_*` calls (what arrives) with an [`Env`] (time and
//! the current CIB) and leaves its wishes in a queue that [`Controller::poll_output`] empties; call
//! [`Controller::poll_timeout`] after the queue is empty to learn when to call
//! [`Controller::handle_timeout`] at the latest.

pub mod alerts;
mod attribute_waits;
mod cib_selection;
mod clock;
mod core;
mod dc;
mod dispatch;
mod election;
mod event;
mod fence_race;
mod fencing;
pub mod history;
mod invariants;
mod isolation;
mod job_limits;
mod join;
pub mod message;
pub mod metadata;
mod nodes;
mod peers;
mod pending;
mod quorum;
mod quorum_loss;
mod rejoin;
mod results;
mod shutdown;
mod shutdown_locks;
mod stop_retry;
mod throttle;
mod transition;

pub use cib_selection::can_read;
pub use core::{Config, Controller, Env, Output, Role};
pub use election::Age;
pub use event::{OperationResult, RETOLD, TransitionKey};
pub use fence_race::FenceRace;
pub use fencing::Fencing;
pub use join::TOLD_AT_JOINING;
pub use peers::Peer;
pub use shutdown_locks::Locks;
pub use throttle::{Load, Throttle};
