//! The controller as a sans-IO core: election, join, operation history and transition execution.
//!
//! Start with [`Controller`]. Inputs are `handle_*` calls with an [`Env`] (the time and the current CIB). Outputs are queued
//! for [`Controller::poll_output`]. Once the queue is empty, [`Controller::poll_timeout`] returns the deadline for calling
//! [`Controller::handle_timeout`].

mod active;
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
mod log;
pub mod message;
pub mod metadata;
mod node_states;
mod nodes;
mod peers;
mod pending;
mod quorum;
mod quorum_loss;
mod rejoin;
pub mod remote_nodes;
mod results;
mod returns;
mod shutdown;
mod shutdown_locks;
mod stop_retry;
mod throttle;
mod transition;

pub use cib_selection::can_read;
pub use core::{Config, Controller, Env, Output, Role};
pub use election::Age;
pub use event::{OperationResult, REPEATED_ORIGIN, TransitionKey};
pub use fence_race::FenceRace;
pub use fencing::Fencing;
pub use join::TOLD_AT_JOINING;
pub use log::Level;
pub use peers::Peer;
pub use returns::LocalState;
pub use shutdown_locks::{Locks, outdated_history};
pub use throttle::{Load, Throttle};
