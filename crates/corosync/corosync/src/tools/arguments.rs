//! Option parsing with the behaviour and the messages of getopt(3).

use std::ffi::OsString;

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
}

/// The options in the order given, and the other arguments.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Arguments {
    pub(super) options: Vec<(char, String)>,
    pub(super) words: Vec<String>,
}

/// Parses `words`. `short` is getopt's option string, in which a colon follows a letter that takes a value. `long` maps long
/// names to letters.
pub(super) fn parse(
    program: &'static str,
    words: &[OsString],
    short: &str,
    long: &[(&str, char)],
) -> Result<Arguments, UsageError> {
    let mut arguments = Arguments::default();
    let mut words = words.iter().map(|word| word.to_string_lossy().into_owned());
    while let Some(word) = words.next() {
        if word == "--" {
            arguments.words.extend(words);
            break;
        }
        // Without long options, getopt(3) treats the second dash as an option letter.
        if let Some(name) = word.strip_prefix("--").filter(|_| !long.is_empty()) {
            let (name, attached) = match name.split_once('=') {
                Some((name, value)) => (name, Some(value.to_owned())),
                None => (name, None),
            };
            let letter = find_long(program, name, long)?;
            let value = if wants_value(short, letter) {
                attached
                    .or_else(|| words.next())
                    .ok_or_else(|| UsageError::MissingLongValue(program, name.into()))?
            } else {
                String::new()
            };
            arguments.options.push((letter, value));
            continue;
        }
        let Some(letters) = word.strip_prefix('-').filter(|letters| !letters.is_empty()) else {
            arguments.words.push(word);
            continue;
        };
        take_letters(program, letters, short, &mut words, &mut arguments)?;
    }
    Ok(arguments)
}

fn take_letters(
    program: &'static str,
    letters: &str,
    short: &str,
    words: &mut impl Iterator<Item = String>,
    arguments: &mut Arguments,
) -> Result<(), UsageError> {
    let mut rest = letters.chars();
    while let Some(letter) = rest.next() {
        if letter == ':' || !short.contains(letter) {
            return Err(UsageError::InvalidOption(program, letter));
        }
        if !wants_value(short, letter) {
            arguments.options.push((letter, String::new()));
            continue;
        }
        let attached = rest.as_str();
        let value = if attached.is_empty() {
            words.next().ok_or(UsageError::MissingValue(program, letter))?
        } else {
            attached.to_owned()
        };
        arguments.options.push((letter, value));
        break;
    }
    Ok(())
}

fn wants_value(short: &str, letter: char) -> bool {
    short.split_once(letter).is_some_and(|(_, after)| after.starts_with(':'))
}

/// Finds a long name, or an unambiguous prefix of one.
fn find_long(program: &'static str, name: &str, long: &[(&str, char)]) -> Result<char, UsageError> {
    if let Some((_, letter)) = long.iter().find(|(known, _)| *known == name) {
        return Ok(*letter);
    }
    let starts: Vec<char> =
        long.iter().filter(|(known, _)| known.starts_with(name)).map(|(_, letter)| *letter).collect();
    match starts.as_slice() {
        [letter] => Ok(*letter),
        [] => Err(UsageError::UnknownLongOption(program, name.into())),
        _ => Err(UsageError::AmbiguousLongOption(program, name.into())),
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
