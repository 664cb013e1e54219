//! Parses a command line according to the definition of its command.

use std::ffi::OsString;
use std::fmt::Display;
use std::str::FromStr;

use getopt::{Argument, Parser, Spelling, Syntax, text};

use crate::definition::{Command, Form, HELP, JSON, OUTPUT_AS, Opt, options_of};

/// What is wrong with a command line.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct UsageError(pub String);

impl<T: Display> From<T> for UsageError {
    fn from(problem: T) -> UsageError {
        UsageError(problem.to_string())
    }
}

pub(crate) enum Parsed {
    /// With the words that precede `--help`.
    Help(Vec<String>),
    Run(&'static Form, Call),
}

/// A command line that fits one form of its command.
#[derive(Debug, Default)]
pub(crate) struct Call {
    given: Vec<(Opt, String)>,
    /// The words other than the form's keywords.
    pub operands: Vec<String>,
    /// The words that directly follow an option, each with that option.
    followers: Vec<(Opt, String)>,
    /// The names under which a cluster node has this program.
    pub programs: Vec<&'static str>,
}

impl Call {
    pub fn has(&self, option: Opt) -> bool {
        self.value(option).is_some()
    }

    pub fn values(&self, option: Opt) -> Vec<String> {
        self.given.iter().filter(|(given, _)| *given == option).map(|(_, value)| value.clone()).collect()
    }

    /// Splits the options before each of `leaders`. The first part has those that precede all leaders.
    pub fn split_before(&self, leaders: &[Opt]) -> Vec<Call> {
        let mut parts = Vec::new();
        let mut part = Call::default();
        for (option, value) in &self.given {
            if leaders.contains(option) {
                parts.push(std::mem::take(&mut part));
            }
            part.given.push((*option, value.clone()));
        }

        parts.push(part);
        parts
    }

    /// The word that directly follows an option and its value.
    pub fn word_after(&self, option: Opt) -> Option<&str> {
        self.followers.iter().find(|(given, _)| *given == option).map(|(_, word)| word.as_str())
    }

    /// The last value that was given.
    pub fn value(&self, option: Opt) -> Option<String> {
        self.values(option).pop()
    }

    pub fn parsed<T: FromStr<Err: Display>>(&self, option: Opt) -> Result<Option<T>, UsageError> {
        Ok(self.all_parsed(option)?.pop())
    }

    pub fn all_parsed<T: FromStr<Err: Display>>(&self, option: Opt) -> Result<Vec<T>, UsageError> {
        let parse = |text: &String| {
            text.parse().map_err(|error| {
                format!("'{text}' is not a valid value of --{}: {error}", option.long).into()
            })
        };
        self.values(option).iter().map(parse).collect()
    }

    /// A duration such as `30` or `2min`.
    pub fn seconds(&self, option: Opt) -> Result<Option<u64>, UsageError> {
        let Some(text) = self.value(option) else { return Ok(None) };
        match admin::values::seconds(&text).filter(|seconds| u32::try_from(*seconds).is_ok()) {
            Some(seconds) => Ok(Some(seconds)),
            None => Err(format!("--{} takes a time such as 30s or 5min, not '{text}'", option.long).into()),
        }
    }

    /// The first operand of a form that requires one.
    pub fn operand(&self) -> &str {
        &self.operands[0]
    }

    pub fn is_json(&self) -> bool {
        self.has(JSON) || self.value(OUTPUT_AS).is_some_and(|format| format == "json")
    }

    fn give(&mut self, option: Opt, value: String) -> Result<(), UsageError> {
        if option.is_single && self.has(option) {
            return Err(format!("--{} can be given only once", option.long).into());
        }
        if option == OUTPUT_AS && !matches!(value.as_str(), "text" | "json") {
            return Err(format!("unknown output format '{value}': use text or json").into());
        }

        self.given.push((option, value));
        Ok(())
    }
}

pub(crate) fn parse(command: &Command, arguments: Vec<OsString>) -> Result<Parsed, UsageError> {
    let options = options_of(command.forms);
    let table: Vec<_> = options.iter().map(Opt::entry).collect();
    let syntax =
        Syntax { alias: |typed| (*typed == Spelling::Short('?')).then_some(HELP.long), ..Syntax::EXACT };
    let mut call = Call::default();
    let mut words = Vec::new();
    let mut previous_option = None;

    for argument in Parser::new(&table, syntax, arguments) {
        match argument.map_err(|error| with_suggestion(&error, &options))? {
            Argument::Word(word) => {
                let word = text(word)?;
                call.followers.extend(previous_option.take().map(|option| (option, word.clone())));
                words.push(word);
            }
            Argument::Option(entry, _) if entry.long == HELP.long => return Ok(Parsed::Help(words)),
            Argument::Option(entry, value) => {
                if let Some(option) = options.iter().find(|option| option.long == entry.long) {
                    call.give(*option, text(value.unwrap_or_default())?)?;
                    previous_option = Some(*option);
                }
            }
        }
    }

    let found = command.forms.iter().find_map(|form| Some((form, form.operands(&words)?)));
    let (form, operands) = found.ok_or_else(|| expected(command, &words))?;
    if let Some((option, _)) = call.given.iter().find(|(option, _)| !form.accepts(option)) {
        return Err(format!("--{} does not apply to '{}'", option.long, form.usage).into());
    }

    call.operands = operands;
    Ok(Parsed::Run(form, call))
}

fn with_suggestion(error: &getopt::Error, options: &[Opt]) -> String {
    if let getopt::Error::Unknown(Spelling::Long(typed)) = error
        && let Some(near) = base::nearest(typed, options.iter().map(|option| option.long))
    {
        return format!("{error}; did you mean '--{near}'?");
    }
    error.to_string()
}

/// Corrects a misspelt keyword, or names the forms that begin with the first word, or else all forms.
fn expected(command: &Command, words: &[String]) -> String {
    for (index, word) in words.iter().enumerate() {
        let forms = command.forms_after(&words[..index]);
        let keywords = forms.iter().filter_map(|form| form.keywords().get(index).copied());
        if let Some(near) = base::nearest(word, keywords).filter(|near| near != word) {
            return format!("unknown subcommand '{word}'; did you mean '{near}'?");
        }
    }

    let begins_alike = |form: &&Form| form.keywords().first().copied() == words.first().map(String::as_str);
    let mut forms: Vec<&Form> = command.public_forms().filter(begins_alike).collect();
    if forms.is_empty() {
        forms = command.public_forms().collect();
    }

    let describe = |form: &&Form| match form.usage {
        "" => "no arguments".to_string(),
        usage => format!("'{usage}'"),
    };
    format!("expected {}", forms.iter().map(describe).collect::<Vec<_>>().join(" or "))
}

/// Parses a line that begins with the name of a command.
#[cfg(test)]
pub(crate) fn of_line(line: &str) -> Result<Call, UsageError> {
    let mut words = line.split(' ');
    let command = words.next().and_then(crate::find).expect("a command");
    match parse(command, words.map(OsString::from).collect())? {
        Parsed::Run(_, call) => Ok(call),
        Parsed::Help(_) => Err("help".into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_report_takes_both_spellings_of_json() {
        let reports = "status events incidents notify why what-if failover-time doctor vip protect warnings";
        for name in reports.split(' ') {
            for spelling in ["--json", "--output-as=json", "--output-as json"] {
                assert!(of_line(&format!("{name} {spelling}")).unwrap().is_json(), "{name} {spelling}");
            }
            assert!(!of_line(&format!("{name} --output-as=text")).unwrap().is_json());
            assert!(of_line(&format!("{name} --output-as=yaml")).is_err());
        }
    }

    #[test]
    fn words_select_a_form_and_its_options() {
        assert_eq!(of_line("warnings silence a b").unwrap().operands, ["a", "b"]);
        assert_eq!(of_line("what-if -- pcs resource -h").unwrap().operands, ["pcs", "resource", "-h"]);
        assert!(of_line("warnings list").unwrap().operands.is_empty());

        for (line, problem) in [
            ("warnings silence", "expected 'silence KEY…'"),
            ("warnings silence a --all", "--all does not apply to 'silence KEY…'"),
            ("why a b", "expected '[RESOURCE]'"),
            ("doctor now", "expected no arguments"),
            ("events --sicne", "unknown option '--sicne'; did you mean '--since'?"),
            ("notify add mial root", "unknown subcommand 'mial'; did you mean 'mail'?"),
        ] {
            assert_eq!(of_line(line).unwrap_err().0, problem);
        }
    }

    #[test]
    fn no_two_options_of_a_command_share_a_name() {
        for command in crate::commands() {
            let options = options_of(command.forms);
            for option in &options {
                let alike = options.iter().filter(|other| other.long == option.long);
                assert_eq!(alike.count(), 1, "{} --{}", command.name, option.long);
            }
        }
    }
}
