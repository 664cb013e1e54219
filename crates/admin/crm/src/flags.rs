//! Options such as `-y` or `--name NAME`, of the program and of single commands.

use lexopt::{Arg, Parser, ValueExt};

/// The declaration of an option.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Flag {
    pub short: Option<char>,
    /// The name without the dashes.
    pub long: &'static str,
    /// The placeholder of the value; empty if the option takes none.
    pub value: &'static str,
    pub help: &'static str,
}

#[derive(Debug, thiserror::Error)]
pub enum FlagError {
    #[error("unknown option {option}{}", .near.map(|near| format!(" (did you mean '--{near}'?)")).unwrap_or_default())]
    Unknown { option: String, near: Option<&'static str> },
    #[error("option --{0} is given more than once")]
    Repeated(&'static str),
    #[error("option --{option}: '{value}' is not {expected}")]
    BadValue { option: &'static str, value: String, expected: &'static str },
    #[error("option --{0} requires --{1}")]
    Requires(&'static str, &'static str),
    #[error("options --{0} and --{1} cannot be combined")]
    Conflict(&'static str, &'static str),
    #[error(transparent)]
    Malformed(#[from] lexopt::Error),
}

impl Flag {
    pub const fn new(short: char, long: &'static str, value: &'static str, help: &'static str) -> Flag {
        Flag { short: Some(short), long, value, help }
    }

    pub const fn long(long: &'static str, value: &'static str, help: &'static str) -> Flag {
        Flag { short: None, long, value, help }
    }

    /// The option as help shows it: `-n, --name NAME`.
    pub fn synopsis(&self) -> String {
        let short = self.short.map(|short| format!("-{short}, ")).unwrap_or_default();
        format!("{short}--{} {}", self.long, self.value).trim_end().to_string()
    }
}

/// Where options may stand.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Position {
    Anywhere,
    /// The first other word ends the options.
    Leading,
}

/// Parsed arguments.
#[derive(Debug, Default)]
pub(crate) struct Parsed {
    given: Vec<(&'static str, String)>,
    /// The arguments that are not options.
    pub words: Vec<String>,
}

impl Parsed {
    pub fn new(flags: &[Flag], words: &[String], position: Position) -> Result<Parsed, FlagError> {
        let mut parsed = Parsed::default();
        let mut parser = Parser::from_args(words);
        while let Some(argument) = parser.next()? {
            let flag = match argument {
                Arg::Short(short) => flags
                    .iter()
                    .find(|flag| flag.short == Some(short))
                    .ok_or_else(|| FlagError::Unknown { option: format!("-{short}"), near: None })?,
                Arg::Long(long) => by_long_name(flags, long)?,
                Arg::Value(word) => {
                    parsed.words.push(word.string()?);
                    if position == Position::Leading {
                        for word in parser.raw_args()? {
                            parsed.words.push(word.string()?);
                        }
                    }
                    continue;
                }
            };
            let value = if flag.value.is_empty() { String::new() } else { parser.value()?.string()? };
            parsed.given.push((flag.long, value));
        }
        Ok(parsed)
    }

    pub fn has(&self, long: &str) -> bool {
        self.values(long).next().is_some()
    }

    pub fn values(&self, long: &str) -> impl Iterator<Item = &str> {
        self.given.iter().filter(move |(name, _)| *name == long).map(|(_, value)| value.as_str())
    }

    /// The values of an option that may be repeated, or hold several values separated by semicolons or spaces.
    pub fn list(&self, long: &str) -> Vec<&str> {
        self.values(long)
            .flat_map(|value| value.split([';', ' ']))
            .filter(|value| !value.is_empty())
            .collect()
    }

    /// The value of an option that may be given once.
    pub fn value(&self, long: &'static str) -> Result<Option<&str>, FlagError> {
        let mut values = self.values(long);
        match (values.next(), values.next()) {
            (value, None) => Ok(value),
            _ => Err(FlagError::Repeated(long)),
        }
    }
}

/// As in crmsh, a long option may be shortened to a prefix that no other option has.
fn by_long_name<'f>(flags: &'f [Flag], long: &str) -> Result<&'f Flag, FlagError> {
    let mut begun = flags.iter().filter(|flag| flag.long.starts_with(long));
    let only = begun.next().filter(|_| begun.next().is_none());
    flags.iter().find(|flag| flag.long == long).or(only).ok_or_else(|| FlagError::Unknown {
        option: format!("--{long}"),
        near: base::nearest(long, flags.iter().map(|flag| flag.long)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const FLAGS: &[Flag] = &[Flag::new('y', "yes", "", ""), Flag::new('n', "name", "NAME", "")];

    fn parse(line: &str, position: Position) -> Result<Parsed, FlagError> {
        Parsed::new(FLAGS, &line.split(' ').map(str::to_string).collect::<Vec<_>>(), position)
    }

    #[test]
    fn options_are_parsed_as_by_argparse() {
        for line in ["-y -n a b", "b -yna", "--yes --name=a b", "--na a b --y"] {
            let parsed = parse(line, Position::Anywhere).unwrap();
            assert!(parsed.has("yes"), "{line}");
            assert_eq!((parsed.value("name").unwrap(), &*parsed.words), (Some("a"), &["b".to_string()][..]));
        }
        assert_eq!(parse("-y b -n --x", Position::Leading).unwrap().words, ["b", "-n", "--x"]);
        for wrong in ["-x", "--nmae a", "-n", "--yes=1"] {
            assert!(parse(wrong, Position::Anywhere).is_err(), "{wrong}");
        }
        assert!(parse("-n a -n b", Position::Anywhere).unwrap().value("name").is_err());
    }
}
