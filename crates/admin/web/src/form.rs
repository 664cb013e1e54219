//! The fields that a browser sends in a query or a body.

use std::collections::BTreeMap;

/// Limits the memory that one form can take.
const FIELDS_MAX: usize = 1_000;

#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Form(BTreeMap<String, String>);

impl Form {
    /// The values of check boxes named `NAME[]` become the [list](Form::list) `NAME`.
    pub fn parse(text: &str) -> Form {
        let mut form = Form::default();
        for (name, value) in form_urlencoded::parse(text.as_bytes()).take(FIELDS_MAX) {
            match name.strip_suffix("[]") {
                Some(list) => form.0.entry(list.into()).or_default().extend([" ", &value]),
                None => form.set(&name, &value),
            }
        }
        form
    }

    /// Whether the field was sent, even if empty.
    pub fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// The trimmed value; empty if the field is missing.
    pub fn text(&self, name: &str) -> &str {
        self.0.get(name).map_or("", |value| value.trim())
    }

    pub fn has(&self, name: &str) -> bool {
        !self.text(name).is_empty()
    }

    /// The value, unless it is missing or empty.
    pub fn optional(&self, name: &str) -> Option<String> {
        self.has(name).then(|| self.text(name).to_string())
    }

    /// The items of a field, separated by spaces or commas.
    pub fn list(&self, name: &str) -> Vec<String> {
        self.text(name)
            .split(|c: char| c.is_whitespace() || c == ',')
            .filter(|item| !item.is_empty())
            .map(str::to_string)
            .collect()
    }

    pub fn set(&mut self, name: &str, value: &str) {
        self.0.insert(name.to_string(), value.to_string());
    }

    pub fn retain(&mut self, keeps: fn(&str) -> bool) {
        self.0.retain(|name, _| keeps(name));
    }

    /// The fields with this prefix, with the prefix removed.
    pub fn starting<'a>(&'a self, start: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.0.iter().filter_map(move |(name, value)| Some((name.strip_prefix(start)?, value.trim())))
    }

    pub fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields() {
        let form = Form::parse("a=1+2&o_ip=%20x%20&o_n=&b");
        assert_eq!(form.text("a"), "1 2");
        assert_eq!(form.starting("o_").collect::<Vec<_>>(), [("ip", "x"), ("n", "")]);
        assert!(!form.has("b") && !form.has("c"));
    }
}
