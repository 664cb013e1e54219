//! Messages, questions and paged text.

use std::io::{IsTerminal, Write};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};

use crate::Error;
use crate::settings::Key;
use crate::shell::Shell;

/// The size that is assumed if the output is not a terminal.
const DEFAULT_SIZE: (usize, usize) = (80, 25);

/// Set by the display style `plain`. Messages are also printed by code that has no session.
static PLAIN_MESSAGES: AtomicBool = AtomicBool::new(false);

static IS_QUIET: AtomicBool = AtomicBool::new(false);

#[derive(Debug, Clone, Copy)]
pub(crate) enum Colour {
    Red = 31,
    Green = 32,
    Yellow = 33,
}

impl Colour {
    pub fn paint(self, text: &str) -> String {
        format!("\u{1b}[{}m{text}\u{1b}[0m", self as u8)
    }
}

pub(crate) fn say(text: &str) {
    sys::outln!("{}", text.trim_end_matches('\n'));
}

pub(crate) fn set_plain_messages(is_plain: bool) {
    PLAIN_MESSAGES.store(is_plain, Ordering::Relaxed);
}

/// Prints a message with a severity prefix, which is coloured on a terminal.
fn log(severity: &str, colour: Colour, text: &str) {
    if std::io::stderr().is_terminal() && !PLAIN_MESSAGES.load(Ordering::Relaxed) {
        sys::errln!("{}: {text}", colour.paint(severity));
    } else {
        sys::errln!("{severity}: {text}");
    }
}

pub(crate) fn error(text: &(impl ToString + ?Sized)) {
    log("ERROR", Colour::Red, &text.to_string());
}

pub(crate) fn warn(text: &(impl ToString + ?Sized)) {
    log("WARNING", Colour::Yellow, &text.to_string());
}

pub(crate) fn info(text: &str) {
    if !IS_QUIET.load(Ordering::Relaxed) {
        log("INFO", Colour::Green, text);
    }
}

/// Suppresses [`info`] for as long as it exists.
pub(crate) struct Quiet(());

pub(crate) fn quiet() -> Quiet {
    IS_QUIET.store(true, Ordering::Relaxed);
    Quiet(())
}

impl Drop for Quiet {
    fn drop(&mut self) {
        IS_QUIET.store(false, Ordering::Relaxed);
    }
}

/// The differences between two texts, each given with its name.
pub(crate) fn unified_diff((old_name, old): (&str, &str), (new_name, new): (&str, &str)) -> String {
    const CONTEXT_LINES: usize = 3;
    let hunks = base::diff::unified(old, new, CONTEXT_LINES);
    if hunks.is_empty() { hunks } else { format!("--- {old_name}\n+++ {new_name}\n{hunks}") }
}

/// Asks until the answer is yes or no. The end of the input means no.
pub(crate) fn ask(question: &str) -> bool {
    loop {
        let Some(answer) = crate::prompt::read_answer(&format!("{question} (y/n)? ")) else { return false };
        match answer.trim().to_ascii_lowercase().as_str() {
            "y" | "yes" => return true,
            "n" | "no" => return false,
            _ => {}
        }
    }
}

/// The width and height of the terminal.
pub fn terminal_size() -> (usize, usize) {
    let size = rustix::termios::tcgetwinsize(std::io::stdout())
        .ok()
        .filter(|size| size.ws_col > 0 && size.ws_row > 0);
    size.map_or(DEFAULT_SIZE, |size| (size.ws_col.into(), size.ws_row.into()))
}

/// Arranges names in as many columns as fit the terminal.
pub(crate) fn columns(names: &[impl AsRef<str>]) -> String {
    let width = names.iter().map(|name| name.as_ref().len()).max().unwrap_or(0) + 2;
    let row = |names: &[_]| {
        let cells = names.iter().map(|name| format!("{:width$}", AsRef::<str>::as_ref(name)));
        cells.collect::<String>().trim_end().to_string() + "\n"
    };
    names.chunks((terminal_size().0 / width).max(1)).map(row).collect()
}

impl Shell {
    /// Whether the user agrees: always with `--force`, and never with `--no` or without a terminal.
    pub(crate) fn confirms(&self, question: &str) -> bool {
        if self.force {
            info(&format!("{question}? [YES]"));
        }
        self.force || (!self.answers_no && std::io::stdin().is_terminal() && ask(question))
    }

    /// Fails unless the user agrees.
    pub(crate) fn require_confirmation(&self, question: &str) -> Result<(), Error> {
        match self.confirms(question) {
            true => Ok(()),
            false if std::io::stdin().is_terminal() => Err(Error::Declined),
            false => Err(Error::NeedsConfirmation),
        }
    }

    /// Whether standard output should be coloured.
    pub(crate) fn colours(&self) -> bool {
        let styles = self.settings.text(Key::Style);
        let has = |wanted: &str| styles.split(',').any(|style| style.trim() == wanted);
        let is_capable =
            std::env::var("TERM").is_ok_and(|name| name != "dumb") && std::env::var_os("NO_COLOR").is_none();
        has("color-always") || (has("color") && is_capable && std::io::stdout().is_terminal())
    }

    /// Prints a text, through the pager if it does not fit the terminal.
    pub(crate) fn page(&self, text: &str) -> Result<(), Error> {
        let is_long = text.lines().count() >= terminal_size().1;
        let has_user = !self.is_script && std::io::stdin().is_terminal() && std::io::stdout().is_terminal();
        let Some(pager) = self.settings.pager().filter(|_| is_long && has_user) else {
            sys::out!("{text}");
            return Ok(());
        };
        let mut command = Command::new("/bin/sh");
        command.args(["-c", &pager]).stdin(Stdio::piped());
        // Without -R, less shows colours as escape sequences.
        command.env("LESS", std::env::var("LESS").unwrap_or_default() + " -R");
        let mut child = command.spawn().map_err(|error| Error::at(&pager, error))?;
        if let Some(mut input) = child.stdin.take() {
            // The user may quit the pager before it has read everything.
            let _ = input.write_all(text.as_bytes());
        }
        if !child.wait().map_err(|error| Error::at(&pager, error))?.success() {
            sys::out!("{text}");
        }
        Ok(())
    }
}
