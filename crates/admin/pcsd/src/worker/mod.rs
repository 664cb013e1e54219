//! Worker processes, which run administrative operations on behalf of a user.
//!
//! Each request gets a process of its own (`pcsd --worker`), with `CIB_user` set so that the user's ACLs apply. An operation
//! that blocks or crashes therefore cannot affect the daemon, and can be killed at its time limit. The request goes to the
//! worker's standard input, which keeps secrets out of the process list. Reports come back as JSON lines while it runs.
//!
//! The daemon uses [`client`] and [`protocol`]. The other modules run in the worker.

pub mod client;
mod entities;
mod execute;
mod fencing;
mod preview;
pub mod process;
mod progress;
pub mod protocol;
mod status;
pub mod undo;
