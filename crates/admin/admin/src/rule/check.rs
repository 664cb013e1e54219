//! Validates the values in a rule, and whether its conditions are allowed in its context.

use base::iso8601::{Time, Zone};

use super::{Condition, DatePart};
use crate::report::common::{self, invalid_value as invalid};
use crate::report::{Report, Reports, quoted_list, strings};
use crate::reports;

reports! {
    pub enum RuleReport {
        Empty = RuleNoExpressionSpecified("No rule expression was specified"),
        Unparsable { rule_string: String, rule_line: String, line_number: usize, column_number: usize } =
            RuleExpressionParseError(
                "'{rule_string}' is not a valid rule expression, parse error near or after line {line_number} column \
                 {column_number}\n  {rule_line}\n  {}^",
                "-".repeat(column_number.saturating_sub(1))
            ),
        NotAllowed { keywords: &'static str } =
            RuleExpressionNotAllowed("{keywords} cannot be used in a rule in this command"),
        EmptyRange { since: String, until: String } =
            RuleExpressionSinceGreaterThanUntil("Since '{since}' is not sooner than until '{until}'"),
        DuplicateOptions { duplicate_option_list: Vec<String> } = RuleExpressionOptionsDuplication(
            "Duplicate options in a single (sub)expression: {}",
            quoted_list(duplicate_option_list)
        ),
    }
}

/// Parses and checks a rule, and adds what is wrong with it to `found`.
pub fn read(text: &str, allowed: Allowed, found: &mut Reports) -> Option<Condition> {
    let parsed = if text.trim().is_empty() {
        Err(RuleReport::Empty)
    } else {
        super::parse(text).map_err(|error| error.report())
    };
    match &parsed {
        Ok(condition) => found.extend(check(condition, allowed).0),
        Err(report) => found.push(Report::new(report.clone())),
    }
    parsed.ok()
}

/// The kinds of conditions that a rule may contain in addition to dates.
#[derive(Debug, Clone, Copy, Default)]
pub struct Allowed {
    pub attributes: bool,
    pub resources: bool,
    pub operations: bool,
}

impl Allowed {
    /// The error for a term that this context does not allow.
    fn refusal(self, term: &Condition) -> Option<Report> {
        let keywords = match term {
            Condition::Defined { .. } | Condition::Compare { .. } if !self.attributes => {
                "Keywords 'defined', 'not_defined', 'eq', 'ne', 'gte', 'gt', 'lte' and 'lt'"
            }
            Condition::Resource { .. } if !self.resources => "Keyword 'resource'",
            Condition::Operation { .. } if !self.operations => "Keyword 'op'",
            _ => return None,
        };
        Some(Report::new(RuleReport::NotAllowed { keywords }))
    }
}

const DURATION_PARTS: &[&str] = &["years", "months", "weeks", "days", "hours", "minutes", "seconds"];

/// The parts of a date specification with their ranges. Years are unbounded.
const DATE_PARTS: &[(&str, Option<(u32, u32)>)] = &[
    ("years", None),
    ("weekyears", None),
    ("months", Some((1, 12))),
    ("weeks", Some((1, 53))),
    ("yeardays", Some((1, 366))),
    ("monthdays", Some((1, 31))),
    ("weekdays", Some((1, 7))),
    ("hours", Some((0, 23))),
    ("minutes", Some((0, 59))),
    ("seconds", Some((0, 59))),
];

/// The errors in a condition.
pub fn check(condition: &Condition, allowed: Allowed) -> Reports {
    let terms = terms(condition);
    let mut issues = Reports::default();
    for term in terms.iter().filter(|term| allowed.refusal(term).is_none()) {
        check_literals(term, &mut issues);
    }

    for refusal in terms.iter().filter_map(|term| allowed.refusal(term)) {
        if !issues.0.contains(&refusal) {
            issues.push(refusal);
        }
    }
    issues
}

/// The operands of all `and` and `or`, from left to right. How they are combined does not affect their validity.
fn terms(condition: &Condition) -> Vec<&Condition> {
    match condition {
        Condition::All(parts) | Condition::Any(parts) => parts.iter().flat_map(terms).collect(),
        term => vec![term],
    }
}

/// Checks the numbers and dates in a term, which the parser accepts as arbitrary words.
fn check_literals(term: &Condition, issues: &mut Reports) {
    match term {
        Condition::Compare { kind: Some(kind), value, .. } => issues.extend(type_mismatch(kind, value)),
        Condition::Before(date) | Condition::After(date) => {
            moment(date, issues);
        }
        Condition::InRange { start, end, duration } => {
            let bounds = [start, end]
                .map(|date| date.as_ref().and_then(|date| Some((moment(date, issues)?, date.clone()))));
            if let [Some((start_s, since)), Some((end_s, until))] = bounds
                && end_s <= start_s
            {
                issues.push(Report::new(RuleReport::EmptyRange { since, until }));
            }
            check_duration(duration, issues);
        }
        Condition::DateSpec(parts) => check_parts(parts, issues),
        _ => {}
    }
}

fn type_mismatch(kind: &str, value: &str) -> Option<Report> {
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    let expected = match kind {
        "integer" if value.parse::<i64>().is_err() => "an integer",
        "number" if !value.parse().is_ok_and(f64::is_finite) => "a floating-point number",
        "version" if !value.split('.').all(is_digits) => "a version number (e.g. 1, 1.2, 1.23.45, ...)",
        _ => return None,
    };
    Some(invalid(&format!("{kind} attribute"), value, expected))
}

/// The date in Unix time.
fn moment(date: &str, issues: &mut Reports) -> Option<i64> {
    let zone = Zone::Local(sys::clock::utc_offset_s);
    // Pacemaker ignores trailing garbage in a date, but a new rule should not contain any.
    let is_whole = date == "epoch" || date.chars().all(|c| c.is_ascii_digit() || "-+:.,TWZ ".contains(c));
    match Time::parse(date, zone.time(sys::clock::now_s())).ok().filter(|_| is_whole) {
        Some(time) => Some(time.epoch()),
        None => {
            issues.push(invalid("date", date, "ISO 8601 date"));
            None
        }
    }
}

/// The last value of a name, which is the one that takes effect.
fn last<'a>(parts: &'a [DatePart], name: &str) -> Option<&'a str> {
    parts.iter().rfind(|(key, _)| key == name).map(|(_, value)| value.as_str())
}

fn check_names(parts: &[DatePart], allowed: &[&str], what: &str, issues: &mut Reports) {
    let mut unknown: Vec<&str> =
        parts.iter().map(|(n, _)| n.as_str()).filter(|n| !allowed.contains(n)).collect();
    unknown.sort_unstable();
    unknown.dedup();
    issues.extend(
        common::invalid_options(&unknown, allowed.iter().copied(), what)
            .map(|report| report.forceable_if(false)),
    );
    let is_double = |name: &str| parts.iter().filter(|(key, _)| key == name).count() > 1;
    let mut double: Vec<&str> = parts.iter().map(|(n, _)| n.as_str()).filter(|n| is_double(n)).collect();
    double.sort_unstable();
    double.dedup();
    if !double.is_empty() {
        issues.push(Report::new(RuleReport::DuplicateOptions { duplicate_option_list: strings(double) }));
    }
}

fn check_duration(parts: &[DatePart], issues: &mut Reports) {
    for name in DURATION_PARTS {
        if let Some(value) = last(parts, name)
            && !value.parse::<u32>().is_ok_and(|number| number > 0)
        {
            issues.push(invalid(name, value, "a positive integer"));
        }
    }
    check_names(parts, DURATION_PARTS, "duration", issues);
}

fn check_parts(parts: &[DatePart], issues: &mut Reports) {
    for (name, limits) in DATE_PARTS {
        let Some(value) = last(parts, name) else { continue };
        let number = |text: &str| text.parse::<u32>().ok().filter(|_| !text.starts_with('+'));
        let fits = |number: u32| limits.is_none_or(|(low, high)| (low..=high).contains(&number));
        let valid = match value.split_once('-') {
            None => number(value).is_some_and(fits),
            Some((from, to)) => match (number(from), number(to)) {
                (Some(from), Some(to)) => from < to && fits(from) && fits(to),
                _ => false,
            },
        };
        if !valid {
            let hint = match limits {
                None => "an integer or integer-integer".to_string(),
                Some((low, high)) => format!("{low}..{high} or {low}..{}-{}..{high}", high - 1, low + 1),
            };
            issues.push(invalid(name, value, &hint));
        }
    }
    let names: Vec<&str> = DATE_PARTS.iter().map(|(name, _)| *name).collect();
    check_names(parts, &names, "datespec", issues);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rule::parse;

    fn said(text: &str, allowed: Allowed) -> Vec<String> {
        check(&parse(text).unwrap(), allowed).0.into_iter().map(|issue| issue.to_string()).collect()
    }

    #[test]
    fn values_out_of_range() {
        let all = Allowed { attributes: true, resources: true, operations: true };
        assert_eq!(said("date in_range 2026-01-01 to 2025-01-01", all).len(), 1);
        assert_eq!(
            said("date-spec months=7-6", all),
            ["'7-6' is not a valid months value, use 1..12 or 1..11-2..12"]
        );
        assert_eq!(said("date in_range 2026-01-01 to duration x=1 days=0", all).len(), 2);
        assert_eq!(said("a eq integer x and b gt version 1.2 and c eq number 1.5", all).len(), 1);
        assert_eq!(said("a eq number nan or a eq number inf or date-spec hours=+1", all).len(), 3);
        assert!(said("resource ::Dummy and op monitor and date-spec hours=1-2", all).is_empty());
    }

    #[test]
    fn expressions_in_the_wrong_context_are_refused() {
        assert_eq!(said("a eq b and resource ::D and defined c and op monitor", Allowed::default()).len(), 3);
    }
}
