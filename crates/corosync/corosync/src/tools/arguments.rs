//! Option parsing with the behaviour and the messages of getopt(3).

use std::ffi::OsString;

use getopt::{Argument, Error, Opt, Parser, Spelling, Syntax};

/// An invalid command line. The first field is the program's name.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum UsageError {
    #[error("{0}: invalid option -- '{1}'")]
    InvalidOption(&'static str, char),
    #[error("{0}: option requires an argument -- '{1}'")]
    MissingValue(&'static str, char),
    #[error("{0}: unrecognized option '--{1}'")]
    UnknownLongOption(&'static str, String),
    #[error("{0}: option '--{1}' is ambiguous")]
    AmbiguousLongOption(&'static str, String),
    #[error("{0}: option '--{1}' requires an argument")]
    MissingLongValue(&'static str, String),
    #[error("{0}: unexpected argument '{1}'")]
    UnexpectedArgument(&'static str, String),
    #[error("{0}: {1}")]
    Malformed(&'static str, Error),
}

/// The options in the order given, and the other arguments.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Arguments {
    pub(crate) options: Vec<(char, String)>,
    pub(crate) words: Vec<String>,
}

/// Parses `words`. `short` is getopt's option string, in which a colon follows a letter that takes a value. `long` maps long
/// names to letters.
pub(crate) fn parse(
    program: &'static str,
    words: &[OsString],
    short: &str,
    long: &[(&'static str, char)],
) -> Result<Arguments, UsageError> {
    let entry = |letter: char, name| {
        let has_value = short.split_once(letter).is_some_and(|(_, after)| after.starts_with(':'));
        Opt::new(letter, name, if has_value { "VALUE" } else { "" }, "")
    };
    let mut table: Vec<Opt> = long.iter().map(|(name, letter)| entry(*letter, *name)).collect();
    table.extend(short.chars().filter(|letter| *letter != ':').map(|letter| entry(letter, "")));
    parse_table(program, words, &table)
}

/// Parses `words` according to a table in which each option has a letter.
pub(crate) fn parse_table(
    program: &'static str,
    words: &[OsString],
    table: &[Opt],
) -> Result<Arguments, UsageError> {
    let has_long_options = table.iter().any(|option| !option.long.is_empty());
    let text = |value: OsString| value.to_string_lossy().into_owned();
    let mut arguments = Arguments::default();
    for argument in Parser::new(table, Syntax::GETOPT, words) {
        match argument.map_err(|error| in_words_of_getopt(program, error, has_long_options))? {
            Argument::Word(word) => arguments.words.push(text(word)),
            Argument::Option(option, value) => {
                arguments
                    .options
                    .extend(option.short.map(|letter| (letter, text(value.unwrap_or_default()))));
            }
        }
    }
    Ok(arguments)
}

fn in_words_of_getopt(program: &'static str, error: Error, has_long_options: bool) -> UsageError {
    match error {
        Error::Unknown(Spelling::Short(letter)) => UsageError::InvalidOption(program, letter),
        Error::MissingValue(Spelling::Short(letter), _) => UsageError::MissingValue(program, letter),
        // Without long options, getopt(3) treats the second dash as an option letter.
        _ if !has_long_options => UsageError::InvalidOption(program, '-'),
        Error::Unknown(Spelling::Long(name)) => UsageError::UnknownLongOption(program, name),
        Error::Ambiguous(Spelling::Long(name)) => UsageError::AmbiguousLongOption(program, name),
        Error::MissingValue(Spelling::Long(name), _) => UsageError::MissingLongValue(program, name),
        other => UsageError::Malformed(program, other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(words: &[&str]) -> Result<Arguments, String> {
        let words: Vec<OsString> = words.iter().map(OsString::from).collect();
        parse("p", &words, "sn:a:F", &[("status", 's'), ("address", 'a'), ("force", 'F')])
            .map_err(|error| error.to_string())
    }

    #[test]
    fn options_may_be_joined_and_long() {
        let arguments = run(&["-sn5", "key", "--address=7", "--for", "-a", "8"]).expect("valid");
        let options: Vec<(char, &str)> = arguments.options.iter().map(|(c, v)| (*c, v.as_str())).collect();
        assert_eq!(options, [('s', ""), ('n', "5"), ('a', "7"), ('F', ""), ('a', "8")]);
        assert_eq!(arguments.words, ["key"]);
    }

    #[test]
    fn mistakes_are_reported_like_getopt_does() {
        assert_eq!(run(&["-x"]), Err("p: invalid option -- 'x'".to_owned()));
        assert_eq!(run(&["-n"]), Err("p: option requires an argument -- 'n'".to_owned()));
        assert_eq!(run(&["--nope"]), Err("p: unrecognized option '--nope'".to_owned()));
    }
}
