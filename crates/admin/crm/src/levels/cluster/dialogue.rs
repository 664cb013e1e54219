//! The questions of `init`, `join` and `remove`.

use std::io::IsTerminal;

use super::ClusterError;
use crate::Error;
use crate::flags::Parsed;
use crate::output::{self, Quiet, ask, error};
use crate::prompt::read_answer;
use crate::shell::Shell;

pub(crate) struct Dialogue {
    /// Whether questions are asked. If not, confirmations count as given, and optional steps are skipped.
    pub is_interactive: bool,
    _quiet: Option<Quiet>,
}

impl Dialogue {
    pub fn new(shell: &Shell, options: &Parsed) -> Result<Dialogue, Error> {
        let is_interactive = !options.has("yes") && !shell.force;
        if is_interactive && (shell.answers_no || !std::io::stdin().is_terminal()) {
            return Err(ClusterError::NoTerminal.into());
        }
        Ok(Dialogue { is_interactive, _quiet: options.has("quiet").then(output::quiet) })
    }

    /// Fails unless the user agrees.
    pub fn confirm(&self, question: &str) -> Result<(), Error> {
        if !self.is_interactive || ask(question) { Ok(()) } else { Err(Error::Declined) }
    }

    /// Whether the user wants an optional step.
    pub fn offer(&self, question: &str) -> bool {
        self.is_interactive && ask(question)
    }

    /// Asks until `parse` accepts the answer. An empty answer stands for the default.
    pub fn value<T>(
        &self,
        label: &str,
        default: &str,
        parse: impl Fn(&str) -> Result<T, Error>,
    ) -> Result<T, Error> {
        if !self.is_interactive {
            return parse(default);
        }
        let question =
            if default.is_empty() { format!("{label}: ") } else { format!("{label} [{default}]: ") };
        loop {
            let answer = read_answer(&question).ok_or(Error::Declined)?;
            match parse(Some(answer.trim()).filter(|answer| !answer.is_empty()).unwrap_or(default)) {
                Ok(value) => return Ok(value),
                Err(failure) => error(&failure),
            }
        }
    }
}
