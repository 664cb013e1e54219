//! The `--output-format` option.

use crate::context::Context;
use crate::report::Failure;

/// The value of `--output-format`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    Text,
    Json,
    /// Commands that recreate the configuration.
    Cmd,
}

impl Format {
    /// # Errors
    /// For an unknown format.
    pub fn of(context: &Context<'_>) -> Result<Format, Failure> {
        match context.options.value("--output-format") {
            None | Some("text") => Ok(Format::Text),
            Some("json") => Ok(Format::Json),
            Some("cmd") => Ok(Format::Cmd),
            Some(other) => Err(Failure::usage(format!(
                "Unknown value '{other}' for '--output-format' option. Supported values are: 'cmd', 'json', 'text'"
            ))),
        }
    }
}
