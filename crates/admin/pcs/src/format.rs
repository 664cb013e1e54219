//! The `--output-format` option.

use crate::context::Context;
use crate::report::Failure;

/// What `--output-format` asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    Text,
    Json,
    /// Commands.
    Cmd,
}

impl Format {
    /// # Errors
    /// For a word that is none.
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
