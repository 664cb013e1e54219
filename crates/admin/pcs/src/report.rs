//! What a command has to say, and how it may fail. Printing happens in one place only: the sink.

use std::io::{IsTerminal, Write};

pub use base::nearest;

/// One message of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Message {
    /// A result: standard output.
    Output(String),
    /// Progress: standard error, as it is.
    Info(String),
    Warning(String),
    Deprecation(String),
    Error(String),
}

/// Takes messages as they arise.
pub trait Sink {
    fn take(&mut self, message: Message);

    /// Whether a person reads them, who may be helped along; a program reads what the reference says and nothing else.
    fn is_for_people(&self) -> bool {
        false
    }

    /// How far something long is, in a line that the next message replaces; `None`: it is over.
    fn status(&mut self, _line: Option<&str>) {}

    /// Takes a result that is no text.
    fn raw(&mut self, _bytes: &[u8]) {}

    /// Asks a person, if there is one.
    fn ask(&mut self, _question: &str) -> Option<String> {
        None
    }
}

/// Prints to the process's standard output and standard error.
#[derive(Debug, Default)]
pub struct Console {
    /// The cursor is behind a line that says how far something is.
    has_status: bool,
}

/// Takes such a line away.
const WIPE: &str = "\r\x1b[K";
/// Columns of a terminal that does not say how many it has.
const USUAL_COLUMNS: usize = 80;

impl Console {
    fn wipe(&mut self) {
        if std::mem::take(&mut self.has_status) {
            let _ = write!(std::io::stderr().lock(), "{WIPE}");
        }
    }
}

/// How lines begin that name what was probably meant, what is missing, why something failed, or the command to try next.
const HINTS: &[&str] = &["Hint: did you mean", "Hint: it failed", "Hint: missing", "Hint: try"];

fn is_hint(line: &str) -> bool {
    HINTS.iter().any(|start| line.starts_with(start))
}

/// Where a message is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stream {
    Output,
    Error,
}

impl Message {
    /// The message as it is written, without what helps people alone unless it is for them.
    pub fn written(self, for_people: bool) -> Option<(Stream, String)> {
        let (start, text) = match self {
            Message::Output(text) => return Some((Stream::Output, text)),
            Message::Info(text) if !for_people && is_hint(&text) => return None,
            Message::Info(text) => ("", text),
            Message::Warning(text) => ("Warning: ", text),
            Message::Deprecation(text) => ("Deprecation Warning: ", text),
            Message::Error(text) => ("Error: ", text),
        };
        let shown = text.split('\n').filter(|line| for_people || !is_hint(line));
        Some((Stream::Error, format!("{start}{}", shown.collect::<Vec<_>>().join("\n"))))
    }

    /// The text alone, without what helps people; nothing when nothing else is in it.
    pub fn text_for_programs(&self) -> Option<String> {
        let (Message::Output(text)
        | Message::Info(text)
        | Message::Warning(text)
        | Message::Deprecation(text)
        | Message::Error(text)) = self;
        let lines: Vec<&str> = text.split('\n').filter(|line| !is_hint(line)).collect();
        (!lines.is_empty()).then(|| lines.join("\n"))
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
        // A line that goes on in the next row could not be taken away.
        let line: String = line.chars().take(columns.saturating_sub(1)).collect();
        let mut errors = std::io::stderr().lock();
        self.has_status = write!(errors, "{line}").and_then(|()| errors.flush()).is_ok();
    }

    fn ask(&mut self, question: &str) -> Option<String> {
        self.wipe();
        if !(std::io::stdin().is_terminal() && std::io::stdout().is_terminal()) {
            return None;
        }
        let mut answer = String::new();
        let asked = write!(std::io::stdout(), "{question}").and_then(|()| std::io::stdout().flush());
        // No answer is an empty one.
        let _ = asked.and_then(|()| std::io::stdin().read_line(&mut answer));
        Some(answer.trim().to_string())
    }
}

/// Keeps messages, for tests and for callers that show them elsewhere.
#[derive(Debug, Default)]
pub struct Kept(pub Vec<Message>);

impl Sink for Kept {
    fn take(&mut self, message: Message) {
        self.0.push(message);
    }
}

/// What an issue means for the command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Weight {
    /// The command cannot go on.
    Fault,
    /// Something that the user should know.
    Warning,
    /// It works today, and may not tomorrow.
    Deprecation,
}

/// Something that validation has found; there may be several at once.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Issue {
    pub message: String,
    /// `--force` would let it pass.
    pub forceable: bool,
    pub weight: Weight,
    /// The name that was probably meant.
    pub near: Option<String>,
    /// The command that helps.
    pub next: Option<String>,
}

impl Issue {
    pub fn new(message: impl Into<String>) -> Self {
        Issue { message: message.into(), forceable: false, weight: Weight::Fault, near: None, next: None }
    }

    pub fn warning(message: impl Into<String>) -> Self {
        Issue { weight: Weight::Warning, ..Issue::new(message) }
    }

    pub fn deprecation(message: impl Into<String>) -> Self {
        Issue { weight: Weight::Deprecation, ..Issue::new(message) }
    }

    pub fn forceable(message: impl Into<String>) -> Self {
        Issue { forceable: true, ..Issue::new(message) }
    }

    /// Names the candidate nearest to a wrong word.
    pub fn meant<'a>(mut self, word: &str, candidates: impl IntoIterator<Item = &'a str>) -> Self {
        self.near = nearest(word, candidates).map(str::to_string);
        self
    }

    pub fn text(&self) -> String {
        let is_open = self.forceable && self.weight == Weight::Fault;
        format!("{}{}", self.message, if is_open { ", use --force to override" } else { "" })
    }

    /// Whether the command cannot go on.
    pub fn stops(&self, is_forced: bool) -> bool {
        self.weight == Weight::Fault && !(is_forced && self.forceable)
    }

    pub fn to_message(&self) -> Message {
        match self.weight {
            Weight::Fault => Message::Error(self.text()),
            Weight::Warning => Message::Warning(self.text()),
            Weight::Deprecation => Message::Deprecation(self.text()),
        }
    }
}

/// How a command ends when it does not succeed. Every variant leaves with a non-zero status.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Failure {
    /// The words do not fit the command's grammar: its usage is shown, or the message alone.
    Usage { message: Option<String>, hint: Option<String> },
    /// One plain error.
    Error(String),
    /// Problems found by validation, followed by a closing line.
    Issues(Vec<Issue>),
    /// Everything has been said; leave with this status.
    Exit(i32),
}

impl Failure {
    pub const USAGE: Failure = Failure::Usage { message: None, hint: None };

    pub fn usage(message: impl Into<String>) -> Failure {
        Failure::Usage { message: Some(message.into()), hint: None }
    }

    /// For options that the command does not take, at least in this form.
    pub fn unsupported(options: &[&str], hint: Option<&str>) -> Failure {
        let (plural, is) = if options.len() == 1 { ("", "is") } else { ("s", "are") };
        let list = quoted_list(options);
        let message = format!("Specified option{plural} {list} {is} not supported in this command");
        Failure::Usage { message: Some(message), hint: hint.map(str::to_string) }
    }

    pub fn error(message: impl Into<String>) -> Failure {
        Failure::Error(message.into())
    }

    pub fn issue(issue: Issue) -> Failure {
        Failure::Issues(vec![issue])
    }
}

pub type Outcome = Result<(), Failure>;

/// The line after validation problems.
pub const CLOSING: &str = "Errors have occurred, therefore pcs is unable to continue";

/// Collects issues; with `--force` the forceable ones become warnings.
#[derive(Debug, Default)]
pub struct Issues(pub Vec<Issue>);

impl Issues {
    pub fn push(&mut self, issue: Issue) {
        self.0.push(issue);
    }

    /// Ends validation: warnings go to the sink, errors end the command.
    pub fn settle(self, force: bool, sink: &mut dyn Sink) -> Outcome {
        let mut all = self.0;
        for issue in all.iter_mut().filter(|issue| force && issue.forceable && issue.weight == Weight::Fault)
        {
            issue.weight = Weight::Warning;
        }
        // With errors among them, all are shown in their order.
        if all.iter().any(|issue| issue.weight == Weight::Fault) {
            return Err(Failure::Issues(all));
        }
        all.iter().for_each(|issue| sink.take(issue.to_message()));
        Ok(())
    }
}

/// `'a', 'b'` in ascending order, as lists are shown in messages.
pub fn quoted_list<S: AsRef<str>>(items: impl IntoIterator<Item = S>) -> String {
    let mut all: Vec<String> = items.into_iter().map(|s| format!("'{}'", s.as_ref())).collect();
    all.sort();
    all.join(", ")
}

/// ` (did you mean 'x'?)` when a candidate is near, otherwise nothing.
pub fn did_you_mean<'a>(word: &str, candidates: impl IntoIterator<Item = &'a str>) -> String {
    nearest(word, candidates).map(|c| format!(" (did you mean '{c}'?)")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hints_are_for_people() {
        assert_eq!(Message::Info("Hint: did you mean 'a'?".into()).written(false), None);
        let error = Message::Error("no 'b'\nHint: did you mean 'a'?".into());
        assert_eq!(error.clone().written(false), Some((Stream::Error, "Error: no 'b'".into())));
        assert!(error.written(true).is_some_and(|(_, text)| text.ends_with("'a'?")));
    }

    #[test]
    fn forceable_issues_become_warnings() {
        let mut sink = Kept::default();
        let issues = Issues(vec![Issue::forceable("a")]);
        assert_eq!(issues.settle(true, &mut sink), Ok(()));
        assert_eq!(sink.0, [Message::Warning("a".into())]);
        let issues = Issues(vec![Issue::forceable("a")]);
        assert!(issues.settle(false, &mut sink).is_err());
        assert_eq!(Issues(vec![Issue::warning("a")]).settle(false, &mut sink), Ok(()));
    }
}
