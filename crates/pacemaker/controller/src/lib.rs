//! The controller as a sans-IO core: election, join and transition execution.
//!
//! Start with [`Controller`]. Inputs are `handle_*` calls with an [`Env`] (the time and the current CIB). Outputs are queued
//! for [`Controller::poll_output`]. Once the queue is empty, [`Controller::poll_timeout`] returns the deadline for calling
//! [`Controller::handle_timeout`].
//!
//! [`Controller`] only routes between its parts. Each part keeps its fields private, and gets what all of them need as a
//! `Context`.

mod active;
pub mod alerts;
mod context;
mod controller;
mod evidence;
mod fencing;
mod isolation;
mod join;
mod leadership;
mod lost_migrations;
mod membership;
pub mod message;
pub mod metadata;
mod output;
pub mod remote_nodes;
mod shutdown;
mod shutdown_locks;
mod status;
mod throttle;
mod timers;
mod transition;

pub use context::{Config, Env};
pub use controller::Controller;
pub use fencing::{FenceOrder, Fencing};
pub use isolation::Tenures;
pub use join::{LocalState, TOLD_AT_JOINING, can_read};
pub use leadership::{Age, Role};
pub use membership::{Peer, Processes};
pub use output::{Level, Output};
pub use shutdown_locks::{Locks, outdated_history};
pub use throttle::{Load, Throttle};
pub use transition::event::{OperationResult, REPEATED_ORIGIN, TransitionKey};
