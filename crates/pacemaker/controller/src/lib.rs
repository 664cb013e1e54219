//! The controller as a sans-IO core: election, join, operation history and transition execution.
//!
//! Read [`Controller`] first. It is driven by `handle_*` calls (what arrives) with an [`Env`] (time and
//! the current CIB) and leaves its wishes in a queue that [`Controller::poll_output`] empties; call
//! [`Controller::poll_timeout`] after the queue is empty to learn when to call
//! [`Controller::handle_timeout`] at the latest.

pub mod alerts;
mod apart;
mod claims;
mod clock;
mod core;
mod election;
mod event;
mod fencing;
mod guard;
pub mod history;
mod join;
mod last_tries;
mod lead;
mod locks;
pub mod message;
pub mod metadata;
mod nodes;
mod orders;
mod peers;
mod pending;
mod quorum;
mod rejoin;
mod results;
mod shutdown;
mod slots;
mod throttle;
mod tie;
mod transition;
mod waits;
mod withdrawal;

pub use claims::can_read;
pub use core::{Config, Controller, Env, Output, Role};
pub use election::Age;
pub use event::{OperationResult, RETOLD, TransitionKey};
pub use fencing::Fencing;
pub use join::TOLD_AT_JOINING;
pub use locks::Locks;
pub use peers::Peer;
pub use throttle::{Load, Throttle};
pub use tie::Tie;
