//! Runs the scheduler on a copy of the CIB: `crm_simulate`, `relevo why`, `relevo what-if` and `relevo failover-time`.

mod cli;
pub mod execute;
pub mod fake;
pub mod inject;
mod profile;
mod query;
pub mod record;
mod render;
pub mod sim;
pub mod ties;
pub mod what_if;
pub mod why;
pub mod writers;

pub use cli::{Live, main, main_on};
