//! Validation of `name=value` options, shared by many operations.

use cib_model::Pairs;

use crate::report::{Common, Report, Reports, common, quoted_list, strings};

/// Whether the caller may override an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Force {
    Yes,
    No,
}

/// Validates one group of options and collects the errors.
#[derive(Debug)]
pub struct Check<'a> {
    pairs: &'a Pairs,
    kind: &'a str,
    /// An empty value removes the option.
    removable: bool,
    issues: &'a mut Reports,
}

impl<'a> Check<'a> {
    pub fn new(pairs: &'a Pairs, kind: &'a str, issues: &'a mut Reports) -> Check<'a> {
        Check { pairs, kind, removable: false, issues }
    }

    /// Accepts empty values, which remove options, even for unknown names.
    #[must_use]
    pub fn removable(self) -> Check<'a> {
        self.removable_if(true)
    }

    #[must_use]
    pub fn removable_if(mut self, removable: bool) -> Check<'a> {
        self.removable = removable;
        self
    }

    /// Allows only these option names.
    pub fn names(&mut self, allowed: &[&str], force: Force) {
        let is_unknown =
            |(name, value): &(&str, &str)| !(allowed.contains(name) || self.removable && value.is_empty());
        let unknown: Vec<&str> = self.pairs.iter().filter(is_unknown).map(|(name, _)| name).collect();
        let report = common::invalid_options(&unknown, allowed.iter().copied(), self.kind);
        self.issues.extend(report.map(|report| report.forceable_if(force == Force::Yes)));
    }

    pub fn required(&mut self, names: &[&str]) {
        let missing: Vec<&str> = names.iter().copied().filter(|name| !self.pairs.has(name)).collect();
        self.issues.extend(common::required_options(&missing, self.kind));
    }

    /// Requires exactly one of these options.
    pub fn one_of(&mut self, names: &[&str]) {
        let (option_names, option_type) = (strings(names), self.kind.to_string());
        self.issues.push(Report::new(match names.iter().filter(|name| self.pairs.has(name)).count() {
            0 => Common::AlternativeMissing { option_names, option_type },
            1 => return,
            _ => Common::MutuallyExclusiveOptions { option_names, option_type },
        }));
    }

    /// Allows `name` only together with `on`.
    pub fn depends(&mut self, name: &str, on: &str) {
        if self.pairs.has(name) && !self.pairs.has(on) {
            self.issues.push(Report::new(Common::PrerequisiteMissing {
                option_name: name.into(),
                prerequisite_name: on.into(),
                option_type: self.kind.into(),
            }));
        }
    }

    /// Checks the value of an option, if it is given. `hint` describes the valid values.
    pub fn value(&mut self, name: &str, hint: &str, force: Force, is_valid: impl Fn(&str) -> bool) {
        let Some(value) = self.pairs.value(name) else { return };
        if !(is_valid(value) || self.removable && value.is_empty()) {
            self.issues.push(common::invalid_value(name, value, hint).forceable_if(force == Force::Yes));
        }
    }

    pub fn positive(&mut self, name: &str) {
        self.value(name, "a positive integer", Force::No, |value| number(value).is_some_and(|n| n > 0));
    }

    pub fn not_negative(&mut self, name: &str) {
        self.value(name, "a non-negative integer", Force::No, |value| number(value).is_some());
    }

    pub fn port(&mut self, name: &str) {
        self.value(name, "a port number (1..65535)", Force::No, is_port);
    }

    pub fn choice(&mut self, name: &str, allowed: &[&str], force: Force) {
        self.value(name, &quoted_list(allowed), force, |value| allowed.contains(&value));
    }

    pub fn not_empty(&mut self, name: &str, hint: &str) {
        if self.pairs.value(name) == Some("") {
            self.issues.push(Report::new(Common::EmptyOptionValue {
                option_name: name.into(),
                allowed_values: hint.into(),
            }));
        }
    }
}

/// Parses a non-negative integer, which may have a plus sign.
pub fn number(text: &str) -> Option<u64> {
    text.parse().ok()
}

pub fn is_port(text: &str) -> bool {
    number(text).is_some_and(|port| (1..=65535).contains(&port))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(words: &[&str]) -> Option<Pairs> {
        let split = |word: &&str| word.split_once('=').map(|(name, value)| (name.into(), value.into()));
        words.iter().map(split).collect::<Option<_>>().map(Pairs)
    }

    #[test]
    fn invalid_options_are_reported() {
        let pairs = pairs(&["a=", "b=x", "port=0", "c=1"]).unwrap();
        let mut issues = Reports::default();
        let mut check = Check::new(&pairs, "map", &mut issues);
        check.names(&["a", "b", "port"], Force::Yes);
        check.required(&["a", "d", "e"]);
        check.one_of(&["a", "b"]);
        check.one_of(&["x", "y"]);
        check.depends("b", "x");
        check.positive("b");
        check.port("port");
        check.not_empty("a", "a name");
        assert!(issues.0[0].forceable && !issues.0[1].forceable);
        let said: Vec<String> = issues.0.iter().map(Report::to_string).collect();
        assert_eq!(
            said,
            [
                "invalid map option 'c', allowed options are: 'a', 'b', 'port'",
                "required map options 'd', 'e' are missing",
                "Only one of map options 'a' and 'b' can be used",
                "map option 'x' or 'y' has to be specified",
                "If map option 'b' is specified, map option 'x' must be specified as well",
                "'x' is not a valid b value, use a positive integer",
                "'0' is not a valid port value, use a port number (1..65535)",
                "a cannot be empty, use a name",
            ]
        );
        let mut issues = Reports::default();
        Check::new(&pairs, "map", &mut issues).removable().positive("a");
        assert!(issues.0.is_empty());
    }
}
