//! Configuration for programs: JSON, and commands that make the same again.

pub mod sets;

use std::fmt;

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
        let mut out = String::new();
        self.write_indented(&mut out, 0);
        out
    }

    fn write_indented(&self, out: &mut String, depth: usize) {
        let (open, close, items): (char, char, Vec<(String, &Json)>) = match self {
            Json::List(items) if !items.is_empty() => {
                ('[', ']', items.iter().map(|item| (String::new(), item)).collect())
            }
            Json::Map(members) if !members.is_empty() => {
                let name = |name: &str| format!("{}: ", Json::from(name));
                ('{', '}', members.iter().map(|(key, value)| (name(key), value)).collect())
            }
            other => return out.push_str(&other.to_string()),
        };
        out.push(open);
        for (at, (name, value)) in items.into_iter().enumerate() {
            out.push_str(if at > 0 { ",\n" } else { "\n" });
            out.push_str(&"  ".repeat(depth + 1));
            out.push_str(&name);
            value.write_indented(out, depth + 1);
        }
        out.push('\n');
        out.push_str(&"  ".repeat(depth));
        out.push(close);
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

impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Json::Null => f.write_str("null"),
            Json::Bool(value) => write!(f, "{value}"),
            Json::Number(value) => write!(f, "{value}"),
            Json::Text(text) => write_text(f, text),
            Json::List(items) => {
                f.write_str("[")?;
                for (at, item) in items.iter().enumerate() {
                    if at > 0 {
                        f.write_str(", ")?;
                    }
                    item.fmt(f)?;
                }
                f.write_str("]")
            }
            Json::Map(members) => {
                f.write_str("{")?;
                for (at, (name, value)) in members.iter().enumerate() {
                    if at > 0 {
                        f.write_str(", ")?;
                    }
                    write_text(f, name)?;
                    f.write_str(": ")?;
                    value.fmt(f)?;
                }
                f.write_str("}")
            }
        }
    }
}

fn write_text(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    let is_special = |c: char| !(' '..='~').contains(&c) || matches!(c, '"' | '\\');
    f.write_str("\"")?;
    // Nearly all texts have nothing special in them, which their bytes show at once.
    if !text.bytes().any(|byte| is_special(char::from(byte))) {
        return f.write_str(text).and_then(|()| f.write_str("\""));
    }
    for part in text.split_inclusive(is_special) {
        // Only the last one of a part can be special.
        let plain = part.strip_suffix(is_special).unwrap_or(part);
        f.write_str(plain)?;
        let Some(special) = part.chars().next_back().filter(|_| plain.len() < part.len()) else { continue };
        match special {
            '"' => f.write_str("\\\"")?,
            '\\' => f.write_str("\\\\")?,
            '\n' => f.write_str("\\n")?,
            '\r' => f.write_str("\\r")?,
            '\t' => f.write_str("\\t")?,
            other => {
                let mut units = [0u16; 2];
                for unit in other.encode_utf16(&mut units) {
                    write!(f, "\\u{unit:04x}")?;
                }
            }
        }
    }
    f.write_str("\"")
}

/// A word as a shell reads it back.
pub fn word(text: &str) -> String {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "_@%+=:,./-".contains(c);
    if !text.is_empty() && text.chars().all(is_safe) {
        return text.to_string();
    }
    format!("'{}'", text.replace('\'', "'\"'\"'"))
}

/// Words of a command.
pub fn words<S: AsRef<str>>(all: impl IntoIterator<Item = S>) -> String {
    all.into_iter().map(|text| word(text.as_ref())).collect::<Vec<_>>().join(" ")
}

/// `name=value` words of a command.
pub fn pairs<N: AsRef<str>, V: AsRef<str>>(all: impl IntoIterator<Item = (N, V)>) -> String {
    words(all.into_iter().map(|(name, value)| format!("{}={}", name.as_ref(), value.as_ref())))
}

/// A command over several lines.
pub fn command(lines: &[String]) -> String {
    lines.join(" \\\n")
}

/// Commands that are run one after the other.
pub fn commands(all: &[String]) -> String {
    all.join(";\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_as_python_prints_it() {
        let value = Json::map([
            ("b", Json::from("a\"\u{e9}\u{1f600}\n")),
            ("a", Json::list([Json::Number(1), Json::Null, Json::Bool(true)])),
            ("c", Json::Map(Vec::new())),
        ]);
        let text = r#"{"b": "a\"\u00e9\ud83d\ude00\n", "a": [1, null, true], "c": {}}"#;
        assert_eq!(value.to_string(), text);
        let value =
            Json::map([("a", Json::list([Json::Number(1), Json::list([])])), ("b", Json::Map(Vec::new()))]);
        assert_eq!(value.indented(), "{\n  \"a\": [\n    1,\n    []\n  ],\n  \"b\": {}\n}");
    }

    #[test]
    fn words_for_a_shell() {
        assert_eq!(words(["a=b", "it's", "", "x y"]), "a=b 'it'\"'\"'s' '' 'x y'");
    }
}
