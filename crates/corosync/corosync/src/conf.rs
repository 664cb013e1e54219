//! corosync.conf as the daemon reads it: the valid keys, and their translation into the configuration map.

mod inert;
mod keys;
mod load;

use corosync_conf::{Section, Syntax};

pub use inert::misleading_keys;
pub(crate) use keys::FACILITIES;
pub use load::{load, uidgid_keys};

/// An error in a file, with its location.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("parser error: {file}:{line}: {problem}")]
pub struct ConfError {
    pub file: String,
    /// Line number, from 1.
    pub line: usize,
    pub problem: String,
    /// The error is in the section `logging`, for which there is a separate exit status.
    pub is_logging: bool,
}

impl ConfError {
    /// The daemon's warning about a mistake that it tolerates.
    #[must_use]
    pub fn warning(&self) -> String {
        format!("Ignoring {}:{}: {}", self.file, self.line, self.problem)
    }
}

/// Parses a file. Only the syntax is checked here, not the names.
///
/// # Errors
/// The first syntax error.
pub fn parse(file: &str, text: &str) -> Result<Section, ConfError> {
    Section::parse_as(text, Syntax::Corosync).map_err(|error| ConfError {
        file: file.to_owned(),
        line: error.line,
        problem: error.to_string(),
        is_logging: false,
    })
}
