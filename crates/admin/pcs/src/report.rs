//! The messages and failures of commands. Only a [`Sink`] prints.

use std::io::{IsTerminal, Write};

use admin::report::quoted_list;
use admin::{ForceFlag, Report, Reporter, Severity};

/// One message of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Message {
    /// A result, for standard output.
    Output(String),
    /// Progress, for standard error.
    Info(String),
    Warning(String),
    Deprecation(String),
    Error(String),
    /// Advice for a person. It is omitted when a program reads the output.
    Hint(String),
}

/// Receives messages as they arise.
pub trait Sink {
    fn take(&mut self, message: Message);

    /// Whether a person reads the messages. Programs get only what upstream prints, without hints.
    fn is_for_people(&self) -> bool {
        false
    }

    /// Shows the progress of a long step in a line that the next message replaces. `None` clears it.
    fn status(&mut self, _line: Option<&str>) {}

    /// Receives binary output.
    fn raw(&mut self, _bytes: &[u8]) {}

    /// Asks the user whether to accept a risk. `None` if there is no user to ask.
    fn confirm(&mut self, _risk: &str) -> Option<bool> {
        None
    }
}

/// Prints to the process's standard output and standard error.
#[derive(Debug, Default)]
pub struct Console {
    /// The cursor is at the end of a progress line.
    has_status: bool,
}

/// Erases the progress line.
const WIPE: &str = "\r\x1b[K";
/// The terminal width to assume if it is unknown.
const USUAL_COLUMNS: usize = 80;

impl Console {
    fn wipe(&mut self) {
        if std::mem::take(&mut self.has_status) {
            let _ = write!(std::io::stderr().lock(), "{WIPE}");
        }
    }
}

/// Where a message is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stream {
    Output,
    Error,
}

impl Message {
    /// The stream and text of the message. Hints are omitted unless `for_people` is set.
    pub fn written(self, for_people: bool) -> Option<(Stream, String)> {
        let (start, text) = match self {
            Message::Output(text) => return Some((Stream::Output, text)),
            Message::Info(text) => ("", text),
            Message::Hint(_) if !for_people => return None,
            Message::Hint(text) => ("Hint: ", text),
            Message::Warning(text) => ("Warning: ", text),
            Message::Deprecation(text) => ("Deprecation Warning: ", text),
            Message::Error(text) => ("Error: ", text),
        };
        Some((Stream::Error, format!("{start}{text}")))
    }
}

impl Sink for Console {
    fn take(&mut self, message: Message) {
        self.wipe();
        match message.written(self.is_for_people()) {
            Some((Stream::Output, text)) => sys::outln!("{text}"),
            Some((Stream::Error, text)) => sys::errln!("{text}"),
            None => {}
        }
    }

    fn raw(&mut self, bytes: &[u8]) {
        sys::console::write(bytes);
    }

    fn is_for_people(&self) -> bool {
        std::io::stderr().is_terminal()
    }

    fn status(&mut self, line: Option<&str>) {
        self.wipe();
        let can_wipe = std::env::var("TERM").is_ok_and(|kind| !kind.is_empty() && kind != "dumb");
        let Some(line) = line.filter(|_| can_wipe && self.is_for_people()) else { return };
        let columns =
            rustix::termios::tcgetwinsize(std::io::stderr()).map_or(0, |size| usize::from(size.ws_col));
        let columns = if columns == 0 { USUAL_COLUMNS } else { columns };
        // A line that wraps could not be erased.
        let line: String = line.chars().take(columns.saturating_sub(1)).collect();
        let mut errors = std::io::stderr().lock();
        self.has_status = write!(errors, "{line}").and_then(|()| errors.flush()).is_ok();
    }

    fn confirm(&mut self, risk: &str) -> Option<bool> {
        self.wipe();
        if !(std::io::stdin().is_terminal() && std::io::stdout().is_terminal()) {
            return None;
        }
        let mut answer = String::new();
        // Scripts that use expect(1) wait for these words.
        let question = format!("WARNING: {risk}\nType 'yes' or 'y' to proceed, anything else to cancel: ");
        let asked = write!(std::io::stdout(), "{question}").and_then(|()| std::io::stdout().flush());
        // A failed read counts as an empty answer.
        let _ = asked.and_then(|()| std::io::stdin().read_line(&mut answer));
        let agreed = matches!(answer.trim(), "yes" | "y");
        if !agreed {
            self.take(Message::Output("Canceled".into()));
        }
        Some(agreed)
    }
}

/// Collects messages, for tests and for callers that show them elsewhere.
#[derive(Debug, Default)]
pub struct Kept(pub Vec<Message>);

impl Sink for Kept {
    fn take(&mut self, message: Message) {
        self.0.push(message);
    }
}

/// The text of a report, followed by the option that overrides it.
pub fn report_text(report: &Report) -> String {
    match report.open_flag() {
        None => report.to_string(),
        Some(ForceFlag::Force) => crate::cmd::resource::force_before_details(report)
            .unwrap_or_else(|| format!("{report}, use --force to override")),
        Some(ForceFlag::SkipOffline) => format!("{report}, use --skip-offline to override"),
        Some(ForceFlag::Confirm) => format!("{report}, use --yes to override"),
    }
}

/// The name that was probably meant, or the command to try next.
pub fn report_hint(report: &Report) -> Option<String> {
    match (&report.near, &report.next) {
        _ if !report.is_error() => None,
        (Some(near), None) => Some(format!("did you mean '{near}'?")),
        (Some(near), Some(next)) => Some(format!("did you mean '{near}'? Otherwise try: {next}")),
        (None, Some(next)) => Some(format!("try: {next}")),
        (None, None) => None,
    }
}

impl From<&Report> for Message {
    fn from(report: &Report) -> Message {
        let text = report_text(report);
        match report.severity {
            Severity::Error => Message::Error(text),
            Severity::Warning => Message::Warning(text),
            Severity::Deprecation => Message::Deprecation(text),
            Severity::Info => Message::Info(text),
            Severity::Hint => Message::Hint(text),
        }
    }
}

impl Reporter for &mut dyn Sink {
    fn report(&mut self, report: Report) {
        self.take(Message::from(&report));
        if let Some(hint) = report_hint(&report) {
            self.take(Message::Hint(hint));
        }
    }

    fn progress(&mut self, state: Option<Report>) {
        self.status(state.map(|state| state.to_string()).as_deref());
    }

    fn confirm(&mut self, risk: &Report) -> Option<bool> {
        Sink::confirm(&mut **self, &risk.to_string())
    }
}

impl From<admin::Error> for Failure {
    fn from(error: admin::Error) -> Failure {
        match error {
            admin::Error::Failed(report) => Failure::hinted(report_text(&report), report_hint(&report)),
            admin::Error::Invalid(reports) => Failure::Issues(reports),
            admin::Error::Reported => Failure::Exit(1),
        }
    }
}

/// How a command fails.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Failure {
    /// The arguments do not match the command's syntax. The message is shown if there is one, and otherwise the usage.
    Usage { message: Option<String>, hint: Option<String> },
    /// One plain error.
    Error(String),
    /// One error, followed by a [`Message::Hint`].
    Hinted { message: String, hint: String },
    /// Validation errors, followed by a closing line.
    Issues(Vec<Report>),
    /// Everything has been printed; exit with this status.
    Exit(i32),
}

impl Failure {
    pub const USAGE: Failure = Failure::Usage { message: None, hint: None };

    pub fn usage(message: impl Into<String>) -> Failure {
        Failure::Usage { message: Some(message.into()), hint: None }
    }

    /// For options that the command does not accept, at least in this form.
    pub fn unsupported(options: &[&str], hint: Option<&str>) -> Failure {
        let (plural, is) = if options.len() == 1 { ("", "is") } else { ("s", "are") };
        let list = quoted_list(options);
        let message = format!("Specified option{plural} {list} {is} not supported in this command");
        Failure::Usage { message: Some(message), hint: hint.map(str::to_string) }
    }

    pub fn error(message: impl Into<String>) -> Failure {
        Failure::Error(message.into())
    }

    pub fn hinted(message: impl Into<String>, hint: Option<String>) -> Failure {
        match hint {
            Some(hint) => Failure::Hinted { message: message.into(), hint },
            None => Failure::error(message),
        }
    }

    pub fn issue(issue: Report) -> Failure {
        Failure::Issues(vec![issue])
    }
}

pub type Outcome = Result<(), Failure>;

/// The line after validation errors.
pub const CLOSING: &str = "Errors have occurred, therefore pcs is unable to continue";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_person_sees_hints() {
        let hint = Message::Hint("did you mean 'a'?".into());
        assert_eq!(hint.clone().written(false), None);
        assert_eq!(hint.written(true), Some((Stream::Error, "Hint: did you mean 'a'?".into())));
    }

    #[test]
    fn the_text_of_a_message_does_not_make_it_a_hint() {
        let text = "the agent said:\nHint: try another port";
        assert_eq!(Message::Info(text.into()).written(false), Some((Stream::Error, text.into())));
    }
}
