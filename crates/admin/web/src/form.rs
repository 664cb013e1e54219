//! Fields that a browser sends, in a query or a body.

use std::collections::BTreeMap;

/// Fields of one form at most: nobody fills in more, and each is kept.
const FIELDS_MAX: usize = 1_000;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Form(BTreeMap<String, String>);

impl Form {
    pub fn parse(text: &str) -> Form {
        let pairs = form_urlencoded::parse(text.as_bytes()).take(FIELDS_MAX);
        Form(pairs.map(|(name, value)| (name.into_owned(), value.into_owned())).collect())
    }

    /// Without blanks around it; empty when it is missing.
    pub fn text(&self, name: &str) -> &str {
        self.0.get(name).map_or("", |value| value.trim())
    }

    pub fn has(&self, name: &str) -> bool {
        !self.text(name).is_empty()
    }

    pub fn set(&mut self, name: &str, value: &str) {
        self.0.insert(name.to_string(), value.to_string());
    }

    /// Fields whose names begin so, without that beginning.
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
