//! crm_simulate: what-if runs over the scheduler.

mod cli;
pub mod execute;
pub mod fake;
pub mod inject;
mod profile;
mod question;
pub mod record;
pub mod render;
pub mod sim;
pub mod summary;
pub mod what_if;
pub mod why;

pub use cli::{Live, main, main_on};
