//! The types that the core exchanges with its driver. They are plain data, and depend on nothing else in this crate.

pub(crate) mod encoding;
mod input;
mod ipc;
mod node;
mod output;
mod saved;

pub use input::{Input, LinkEvent};
pub use ipc::{Answer, Request, Service};
pub use node::{Config, Identity, Now};
pub use output::{Group, Level, Line, Members, Output};
pub use saved::{Restored, SAVED_STATE_LIFETIME_MS, SavedResource, SavedStatus, Start};
