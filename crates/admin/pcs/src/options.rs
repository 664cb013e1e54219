//! The options of pcs, which may appear anywhere on the command line. (pcs(8), with the parsing rules of getopt.)

use std::cell::Cell;
use std::collections::BTreeMap;

pub use admin::REQUEST_TIMEOUT_S;
use getopt::{Argument, Error, Opt, Parser, Spelling, Syntax, Value, text};

use crate::dialect::Dialect;
use crate::report::{Message, Sink};

const SYNTAX: Syntax = Syntax {
    alias: |typed| (*typed == Spelling::Short('h')).then_some("help"),
    is_dashed_word: is_negative_number,
    ..Syntax::GETOPT
};

/// The options of all commands; each [`Command`](crate::router::Command) names those that it accepts. An addition can make an
/// abbreviation ambiguous that scripts use.
const TABLE: &[Opt] = &[
    switch("agent-validation"),
    switch("all"),
    switch("autodelete"),
    switch("brief"),
    switch("config"),
    switch("corosync"),
    switch("debug"),
    switch("defaults"),
    switch("disabled"),
    switch("enable"),
    switch("expired"),
    switch("force"),
    switch("full"),
    switch("fullhelp"),
    switch("future"),
    switch("groups"),
    switch("help"),
    switch("hide-inactive"),
    switch("local"),
    switch("master"),
    switch("monitor"),
    switch("no-cluster-uuid"),
    switch("no-default-ops"),
    switch("no-expire-check"),
    switch("no-keys-sync"),
    switch("no-stop"),
    switch("no-strict"),
    switch("no-watchdog-validation"),
    switch("nodesc"),
    switch("off"),
    switch("overwrite"),
    switch("pacemaker"),
    switch("promoted"),
    switch("quiet"),
    switch("safe"),
    switch("show-secrets"),
    switch("simulate"),
    switch("skip-offline"),
    switch("start"),
    switch("strict"),
    switch("version"),
    switch("yes"),
    Opt { value: Value::Attached("TIMEOUT"), ..switch("wait") },
    Opt::long("after", "ID", ""),
    Opt::long("before", "ID", ""),
    Opt::long("booth-conf", "FILE", ""),
    Opt::long("booth-key", "FILE", ""),
    Opt::long("corosync_conf", "FILE", ""),
    Opt::long("from", "TIME", ""),
    Opt::long("group", "ID", ""),
    Opt::long("name", "NAME", ""),
    Opt::long("node", "NODE", ""),
    Opt::long("output-format", "FORMAT", ""),
    Opt::long("request-timeout", "SECONDS", ""),
    Opt::long("to", "TIME", ""),
    Opt::long("token", "FILE", ""),
    Opt::new('f', "", "FILE", ""),
    Opt::new('p', "", "PASSWORD", ""),
    Opt::new('u', "", "USER", ""),
];

const fn switch(name: &'static str) -> Opt {
    Opt::long(name, "", "")
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum OptionError {
    #[error(
        "option {name} not recognized{}",
        .near.as_ref().map(|near| format!(" (did you mean '{near}'?)")).unwrap_or_default()
    )]
    Unknown { name: String, near: Option<String> },
    #[error("option {0} not a unique prefix")]
    Ambiguous(String),
    #[error("option {0} requires argument")]
    MissingValue(String),
    #[error("option --{0} must not have an argument")]
    UnexpectedValue(&'static str),
    #[error("{0}")]
    Malformed(Error),
    #[error("{0} can only be used once")]
    Repeated(String),
    #[error("'{0}' is not a valid --request-timeout value, use a positive integer")]
    InvalidTimeout(String),
}

impl From<Error> for OptionError {
    fn from(error: Error) -> OptionError {
        match error {
            Error::Unknown(typed) => {
                let name = typed.to_string();
                let long =
                    Vec::from_iter(TABLE.iter().copied().filter(|option| option.short.is_none()).map(dashed));
                let known = long.iter().map(String::as_str).chain([crate::dry_run::OPTION]);
                let near = base::nearest(&name, known).filter(|_| matches!(typed, Spelling::Long(_)));
                OptionError::Unknown { name, near: near.map(str::to_string) }
            }
            Error::Ambiguous(typed) => OptionError::Ambiguous(typed.to_string()),
            Error::MissingValue(_, option) => OptionError::MissingValue(dashed(option)),
            Error::UnexpectedValue(option, _) => OptionError::UnexpectedValue(option.long),
            Error::NotUtf8 => OptionError::Malformed(error),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Given {
    value: String,
    /// Whether the command has asked for this option. If it never does, the option has had no effect.
    is_read: Cell<bool>,
}

impl Given {
    fn new(value: String) -> Given {
        Given { value, is_read: Cell::new(false) }
    }
}

/// Options as given, each at most once.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Options {
    given: BTreeMap<String, Given>,
    wait: Option<String>,
    /// Chosen by the environment, not by an option.
    pub dialect: Dialect,
    /// The errors that the command overrides without `--force`.
    pub forced: Vec<admin::Code>,
}

impl Options {
    pub fn has(&self, name: &str) -> bool {
        self.value(name).is_some()
    }

    pub fn value(&self, name: &str) -> Option<&str> {
        let given = self.given.get(name)?;
        given.is_read.set(true);
        Some(&given.value)
    }

    /// The options that have been given, but that nothing has asked for.
    pub fn unread(&self) -> impl Iterator<Item = &str> {
        self.given.iter().filter(|(_, given)| !given.is_read.get()).map(|(name, _)| name.as_str())
    }

    pub fn force(&self) -> bool {
        self.has("--force")
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.given.keys().map(String::as_str)
    }

    /// `None` without `--wait`, `Some(None)` without a timeout, and otherwise the timeout as written.
    pub fn wait(&self) -> Option<Option<&str>> {
        self.has("--wait").then_some(self.wait.as_deref())
    }

    /// The options as command-line arguments.
    pub fn typed(&self) -> Vec<String> {
        let one = |(name, given): (&String, &Given)| match (name.as_str(), given.value.as_str()) {
            ("--wait", _) => self.wait.as_ref().map_or(name.clone(), |limit| format!("--wait={limit}")),
            (_, "") => name.clone(),
            (name, value) if name.starts_with("--") => format!("{name}={value}"),
            (name, value) => format!("{name}{value}"),
        };
        self.given.iter().map(one).collect()
    }

    /// Adds an option that was taken from the command line before parsing.
    pub fn give(&mut self, name: &str, value: &str) {
        self.given.insert(name.to_string(), Given::new(value.to_string()));
    }

    pub fn file(&self) -> Option<&str> {
        self.value("-f")
    }

    /// Seconds per request to another node.
    pub fn request_timeout_s(&self) -> u64 {
        self.value("--request-timeout").and_then(|v| v.parse().ok()).unwrap_or(REQUEST_TIMEOUT_S)
    }
}

/// Whether the argument after this one is its value.
pub(crate) fn takes_value(argument: &str) -> bool {
    TABLE.iter().any(|option| matches!(option.value, Value::Required(_)) && dashed(*option) == argument)
}

/// Splits a command line into options and words.
///
/// # Errors
/// For an unknown option, a missing value, or a repeated option.
pub fn split(arguments: &[String], sink: &mut dyn Sink) -> Result<(Options, Vec<String>), OptionError> {
    let mut options = Options::default();
    let mut words = Vec::new();
    let mut numbers = Vec::new();

    let mut parser = Parser::new(TABLE, SYNTAX, arguments);
    while let Some(argument) = parser.next() {
        match argument? {
            Argument::Word(word) => {
                let word = text(word)?;
                if is_negative_number(&word) && !parser.have_options_ended() {
                    numbers.push(word.clone());
                }
                words.push(word);
            }
            Argument::Option(option, value) if option.long == "wait" => {
                options.wait = value.filter(|limit| !limit.is_empty()).map(text).transpose()?;
                put(&mut options, "--wait", String::new())?;
            }
            Argument::Option(option, value) => {
                put(&mut options, &dashed(option), text(value.unwrap_or_default())?)?
            }
        }
    }

    if !numbers.is_empty() {
        let list = numbers.iter().map(|n| format!("'{n}'")).collect::<Vec<_>>().join(", ");
        sink.take(Message::Deprecation(format!(
            "Using {list} without '--' is deprecated; put '--' before arguments that begin with a dash"
        )));
    }
    check_timeout(&options)?;
    Ok((options, words))
}

fn check_timeout(options: &Options) -> Result<(), OptionError> {
    match options.value("--request-timeout") {
        Some(text) if !matches!(text.parse::<u64>(), Ok(1..)) => {
            Err(OptionError::InvalidTimeout(text.into()))
        }
        _ => Ok(()),
    }
}

fn is_negative_number(argument: &str) -> bool {
    let Some(rest) = argument.strip_prefix('-') else { return false };
    !rest.is_empty()
        && (rest.eq_ignore_ascii_case("INFINITY")
            || rest.chars().all(|c| c.is_ascii_digit())
            || is_float(rest))
}

fn is_float(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_digit()) && text.parse::<f64>().is_ok()
}

fn dashed(option: Opt) -> String {
    option.short.map_or_else(|| format!("--{}", option.long), |letter| format!("-{letter}"))
}

fn put(options: &mut Options, name: &str, value: String) -> Result<(), OptionError> {
    match options.given.insert(name.to_string(), Given::new(value)) {
        None => Ok(()),
        Some(_) => Err(OptionError::Repeated(name.into())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::Kept;

    fn parse(line: &str) -> Result<(Options, Vec<String>), String> {
        let words: Vec<String> = line.split_whitespace().map(str::to_string).collect();
        split(&words, &mut Kept::default()).map_err(|error| error.to_string())
    }

    #[test]
    fn options_may_appear_anywhere() {
        let (options, words) = parse("-f cib.xml resource --force create A Dummy --wait=10").unwrap();
        assert_eq!(words, ["resource", "create", "A", "Dummy"]);
        assert!(options.force());
        assert_eq!(options.file(), Some("cib.xml"));
        assert_eq!(options.wait(), Some(Some("10")));
    }

    #[test]
    fn prefixes_complete_and_unknown_names_are_refused() {
        assert!(parse("--vers").unwrap().0.has("--version"));
        assert!(parse("--for").unwrap().0.force());
        assert_eq!(parse("--nonsense").unwrap_err(), "option --nonsense not recognized");
        assert_eq!(parse("--forse").unwrap_err(), "option --forse not recognized (did you mean '--force'?)");
        assert_eq!(parse("--f").unwrap_err(), "option --f not a unique prefix");
    }

    #[test]
    fn negative_scores_are_not_options() {
        let (_, words) = parse("constraint colocation add A with B -INFINITY -5").unwrap();
        assert_eq!(words.last().map(String::as_str), Some("-5"));
        assert_eq!(words.len(), 8);
    }

    #[test]
    fn a_repeated_option_is_refused() {
        assert_eq!(parse("--force --force").unwrap_err(), "--force can only be used once");
    }
}
