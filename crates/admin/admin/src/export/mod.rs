//! Exports the configuration as JSON, or as commands that recreate it.

mod json;
pub mod sets;

use std::fmt;

pub use json::{Object, json_indented, json_line};
pub use sets::NvSet;
use smol_str::SmolStr;

/// A JSON value whose members keep their order; it prints as Python's `json.dumps` does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Json {
    Null,
    Bool(bool),
    Number(i64),
    Text(SmolStr),
    List(Vec<Json>),
    Map(Vec<(SmolStr, Json)>),
}

impl Json {
    /// An object with these members.
    pub fn map(members: impl IntoIterator<Item = (impl AsRef<str>, Json)>) -> Json {
        Json::Map(members.into_iter().map(|(name, value)| (SmolStr::new(name), value)).collect())
    }

    pub fn list(items: impl IntoIterator<Item = Json>) -> Json {
        Json::List(items.into_iter().collect())
    }

    /// As `json.dumps` prints it with an indentation of two.
    pub fn indented(&self) -> String {
        json_indented(self)
    }

    /// A number, if the text is one.
    pub fn number(text: Option<&str>) -> Json {
        text.and_then(|text| text.parse().ok()).map_or(Json::Null, Json::Number)
    }
}

impl From<&str> for Json {
    fn from(text: &str) -> Json {
        Json::Text(text.into())
    }
}

impl From<Option<&str>> for Json {
    fn from(text: Option<&str>) -> Json {
        text.map_or(Json::Null, Json::from)
    }
}

impl serde::Serialize for Json {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Json::Null => serializer.serialize_none(),
            Json::Bool(value) => value.serialize(serializer),
            Json::Number(value) => value.serialize(serializer),
            Json::Text(text) => text.as_str().serialize(serializer),
            Json::List(items) => items.serialize(serializer),
            Json::Map(members) => {
                serializer.collect_map(members.iter().map(|(name, value)| (name.as_str(), value)))
            }
        }
    }
}

impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&json_line(self))
    }
}

/// Quotes an argument for the shell if necessary.
pub fn word(text: &str) -> String {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "_@%+=:,./-".contains(c);
    if !text.is_empty() && text.chars().all(is_safe) {
        return text.to_string();
    }
    format!("'{}'", text.replace('\'', "'\"'\"'"))
}

/// Quoted arguments, separated by spaces.
pub fn words<S: AsRef<str>>(all: impl IntoIterator<Item = S>) -> String {
    all.into_iter().map(|text| word(text.as_ref())).collect::<Vec<_>>().join(" ")
}

/// Quoted `name=value` arguments.
pub fn pairs<N: AsRef<str>, V: AsRef<str>>(all: impl IntoIterator<Item = (N, V)>) -> String {
    words(all.into_iter().map(|(name, value)| format!("{}={}", name.as_ref(), value.as_ref())))
}

/// One command, continued over several lines.
pub fn command(lines: &[String]) -> String {
    lines.join(" \\\n")
}

/// A sequence of commands.
pub fn commands(all: &[String]) -> String {
    all.join(";\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_for_a_shell() {
        assert_eq!(words(["a=b", "it's", "", "x y"]), "a=b 'it'\"'\"'s' '' 'x y'");
    }
}
