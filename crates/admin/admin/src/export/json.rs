//! JSON as Python's `json.dumps` prints it, which is what scripts expect from pcs.

use std::io::{self, Write};

use serde::Serialize;
use serde_json::ser::{Formatter, Serializer};

/// One line, with a space after each comma and colon.
pub fn json_line(value: &impl Serialize) -> String {
    ascii(value, Spaced)
}

/// Several lines, indented by two spaces.
pub fn json_indented(value: &impl Serialize) -> String {
    ascii(value, serde_json::ser::PrettyFormatter::new())
}

fn ascii(value: &impl Serialize, formatter: impl Formatter) -> String {
    let mut bytes = Vec::new();
    // Writing to memory fails only for a map whose keys are not strings, and no exported type has one.
    let written = value.serialize(&mut Serializer::with_formatter(&mut bytes, formatter));
    debug_assert!(written.is_ok(), "{written:?}");
    let text = String::from_utf8(bytes).unwrap_or_default();
    if text.bytes().all(|byte| byte <= b'~') {
        return text;
    }
    // Such characters occur only inside strings, so they can be escaped afterwards.
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            ..='~' => escaped.push(c),
            _ => escaped.extend(c.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}"))),
        }
    }
    escaped
}

struct Spaced;

impl Formatter for Spaced {
    fn begin_array_value<W: ?Sized + Write>(&mut self, writer: &mut W, first: bool) -> io::Result<()> {
        writer.write_all(if first { b"" } else { b", " })
    }

    fn begin_object_key<W: ?Sized + Write>(&mut self, writer: &mut W, first: bool) -> io::Result<()> {
        self.begin_array_value(writer, first)
    }

    fn begin_object_value<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        writer.write_all(b": ")
    }
}

/// A JSON object whose member names are data. The members keep their order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Object<K, V>(pub Vec<(K, V)>);

impl<K, V> FromIterator<(K, V)> for Object<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(members: I) -> Self {
        Object(members.into_iter().collect())
    }
}

impl<K: Serialize, V: Serialize> Serialize for Object<K, V> {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, value)| (name, value)))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn json_is_printed_as_by_python() {
        let value = Object(vec![
            ("b", json!("a\"\u{e9}\u{1f600}\n\u{7f}")),
            ("a", json!([1, null, true])),
            ("c", json!({})),
        ]);
        let text = r#"{"b": "a\"\u00e9\ud83d\ude00\n\u007f", "a": [1, null, true], "c": {}}"#;
        assert_eq!(json_line(&value), text);
        let value = json!({"a": [1, []], "b": {}});
        assert_eq!(json_indented(&value), "{\n  \"a\": [\n    1,\n    []\n  ],\n  \"b\": {}\n}");
    }
}
