//! The body of a webhook in the recipient's own format.
//!
//! A template is JSON, and values are inserted into its parsed strings. No value can therefore change its structure.

use serde_json::Value;

use super::NotificationReport;

pub(super) const NAMES: [&str; 8] =
    ["subject", "text", "status", "severity", "action", "id", "cluster", "sender"];

/// `values` are in the order of [`NAMES`].
pub(super) fn fill(template: &str, values: &[&str; NAMES.len()]) -> Result<Value, NotificationReport> {
    let mut body = serde_json::from_str(template)
        .map_err(|error| NotificationReport::InvalidTemplate { reason: error.to_string() })?;

    let mut waiting = vec![&mut body];
    while let Some(value) = waiting.pop() {
        match value {
            Value::String(text) => *text = substitute(text, values)?,
            Value::Array(items) => waiting.extend(items),
            Value::Object(fields) => waiting.extend(fields.values_mut()),
            _ => {}
        }
    }
    Ok(body)
}

fn substitute(mut text: &str, values: &[&str; NAMES.len()]) -> Result<String, NotificationReport> {
    let mut result = String::new();
    while let Some((before, rest)) = text.split_once("{{")
        && let Some((name, after)) = rest.split_once("}}")
    {
        let unknown =
            || NotificationReport::UnknownPlaceholder { name: name.into(), known: NAMES.join(", ") };
        result += before;
        result += values[NAMES.iter().position(|known| *known == name.trim()).ok_or_else(unknown)?];
        text = after;
    }
    Ok(result + text)
}
