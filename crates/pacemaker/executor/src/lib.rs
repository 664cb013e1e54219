//! Operations on local resources as a sans-IO core: one at a time per resource, recurring ones when they are due, none
//! longer than its timeout.
//!
//! Start with [`Executor`]. Pass inputs to [`Executor::execute`], [`Executor::finished`] and [`Executor::handle_timeout`];
//! then drain [`Executor::poll_output`] and call [`Executor::poll_timeout`] for the next deadline.

mod agent;
mod core;
mod handover;
pub mod history;
mod operation;
mod timetable;

pub use agent::{OwnAgents, Stamp};
pub use core::{Executor, Kill, Output};
pub use handover::{InheritedAgent, Recurrence};
pub use operation::{
    Agent, BadOperation, DEFAULT_TIMEOUT_MS, Finish, FinishStatus, Operation, Report, is_meta,
    read_parameters, target_rc, write_parameters,
};

/// A parameter of the start of a systemd unit: no recurring monitor will follow.
pub const UNMONITORED_PARAMETER: &str = "CRM_meta_relevo_unmonitored";
