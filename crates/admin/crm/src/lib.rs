//! The `crm` shell. Its commands are grouped in levels, and are read from a prompt, a script or the program's arguments.
//!
//! Each level in `levels` has one table of commands (see `command`), from which `shell` dispatches and `help` and
//! `completion` derive their output. Handlers call operations of [`admin`], or another of Relevo's tools. The
//! language of the `configure` level is in [`crm_lang`].

mod arguments;
mod command;
mod completion;
mod configure;
mod error;
mod flags;
mod help;
pub mod input;
mod invocation;
mod levels;
mod navigation;
mod output;
mod peers;
mod prompt;
mod scratch;
mod settings;
pub mod shell;

use std::ffi::OsString;

pub use completion::Candidate;
pub use configure::introduced_findings;
pub use error::Error;
pub use invocation::{complete, main};
pub use output::terminal_size;

/// An entry point, which takes the arguments without the program's name and returns the exit status.
pub type Entry = fn(Vec<OsString>) -> i32;

/// Programs of this crate: name and entry point.
pub const ENTRIES: &[(&str, Entry)] = &[("crm", main)];
