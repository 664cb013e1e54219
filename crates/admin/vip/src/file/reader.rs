//! Typed access to TOML values. Each fault has its place in the text.

use std::fmt::Display;
use std::str::FromStr;

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::Files;

pub(super) struct Fault {
    pub offset: usize,
    pub problem: String,
    /// A named file was left unread, which is no fault of the text.
    pub is_skipped: bool,
}

pub(super) type Read<T> = Result<T, Fault>;

impl Fault {
    pub fn at(offset: usize, problem: impl Display) -> Fault {
        Fault { offset, problem: problem.to_string(), is_skipped: false }
    }
}

/// `None` if a file that the value needs was left unread.
pub(super) fn unless_skipped<T>(outcome: Read<T>) -> Read<Option<T>> {
    match outcome {
        Err(fault) if fault.is_skipped => Ok(None),
        outcome => outcome.map(Some),
    }
}

#[derive(Clone, Copy)]
pub(super) struct Value<'a> {
    pub key: &'a str,
    value: &'a Spanned<DeValue<'a>>,
    files: Files<'a>,
}

#[derive(Clone, Copy)]
pub(super) struct Table<'a> {
    table: &'a DeTable<'a>,
    offset: usize,
    files: Files<'a>,
}

impl<'a> Table<'a> {
    pub fn new(table: &'a DeTable<'a>, files: Files<'a>) -> Table<'a> {
        Table { table, offset: 0, files }
    }

    pub fn fault(self, problem: impl Display) -> Fault {
        Fault::at(self.offset, problem)
    }

    /// In the order of their keys.
    pub fn values(self) -> Vec<Value<'a>> {
        let mut all = Vec::from_iter(self.table.iter().map(|(key, value)| Value {
            key: key.get_ref(),
            value,
            files: self.files,
        }));
        all.sort_by_key(|value| value.key);
        all
    }

    pub fn get(self, key: &str) -> Option<Value<'a>> {
        self.values().into_iter().find(|value| value.key == key)
    }

    pub fn text(self, key: &str) -> Read<Option<String>> {
        self.get(key).map(Value::text).transpose()
    }

    pub fn parsed<T: FromStr<Err: Display>>(self, key: &str) -> Read<Option<T>> {
        self.get(key).map(Value::parsed).transpose()
    }

    pub fn flag(self, key: &str) -> Read<bool> {
        self.get(key).map_or(Ok(false), Value::flag)
    }

    pub fn require_known(self, known: &[&str]) -> Read<()> {
        let Some((key, _)) = self.table.iter().find(|(key, _)| !known.contains(&key.get_ref().as_ref()))
        else {
            return Ok(());
        };

        let word: &str = key.get_ref();
        let advice = match base::nearest(word, known.iter().copied()) {
            Some(near) => format!("did you mean '{near}'?"),
            None => format!("the keys here are {}", known.join(", ")),
        };
        Err(Fault::at(key.span().start, format!("unknown key {word:?}; {advice}")))
    }
}

impl<'a> Value<'a> {
    pub fn fault(self, problem: impl Display) -> Fault {
        Fault::at(self.value.span().start, format!("{}: {problem}", self.key.escape_debug()))
    }

    fn expected(self, what: &str) -> Fault {
        self.fault(format!(
            "expected {what}, but found a value of the type {}",
            self.value.get_ref().type_str()
        ))
    }

    pub fn as_table(self) -> Option<Table<'a>> {
        Some(Table {
            table: self.value.get_ref().as_table()?,
            offset: self.value.span().start,
            files: self.files,
        })
    }

    pub fn table(self) -> Read<Table<'a>> {
        self.as_table().ok_or_else(|| self.expected("a table"))
    }

    /// The entries of a list. Any other value is a list of one.
    pub fn list(self) -> Vec<Value<'a>> {
        match self.value.get_ref().as_array() {
            Some(all) => all.iter().map(|value| Value { value, ..self }).collect(),
            None => vec![self],
        }
    }

    pub fn flag(self) -> Read<bool> {
        self.value.get_ref().as_bool().ok_or_else(|| self.expected("true or false"))
    }

    pub fn literal(self) -> Read<&'a str> {
        self.value.get_ref().as_str().ok_or_else(|| self.expected("text in quotes"))
    }

    /// The contents of the file that this value names.
    pub fn contents(self) -> Read<Vec<u8>> {
        let path = self.literal()?;
        match (self.files)(path) {
            Ok(Some(bytes)) => Ok(bytes),
            Ok(None) => Err(Fault { is_skipped: true, ..self.fault(path) }),
            Err(error) => Err(self.fault(format!("cannot read {path}: {error}"))),
        }
    }

    pub fn text_contents(self) -> Read<String> {
        String::from_utf8(self.contents()?).map_err(|_| self.fault("the named file is not UTF-8"))
    }

    /// A string, or `{ file = "PATH" }`.
    pub fn text(self) -> Read<String> {
        let text = match self.as_table() {
            Some(table) => {
                table.require_known(&["file"])?;
                let path = table.get("file").ok_or_else(|| self.fault("expected { file = \"PATH\" }"))?;
                path.text_contents()?.trim_end_matches(['\r', '\n']).into()
            }
            None => self.literal()?.to_string(),
        };

        if text.is_empty() {
            return Err(self.fault("the value is empty"));
        }
        Ok(text)
    }

    pub fn texts(self) -> Read<Vec<String>> {
        self.list().into_iter().map(Value::text).collect()
    }

    /// A number may be written with or without quotes.
    pub fn parsed<T: FromStr<Err: Display>>(self) -> Read<T> {
        let text = match self.value.get_ref() {
            DeValue::Integer(number) if number.radix() == 10 => number.as_str(),
            DeValue::Float(number) => number.as_str(),
            _ => self.literal()?,
        };
        text.parse().map_err(|error| self.fault(format!("{text:?} is not valid: {error}")))
    }
}
