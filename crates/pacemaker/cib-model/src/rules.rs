//! Rules (`<rule>`) and the blocks of name/value pairs that they guard.

use std::cmp::Ordering;

use base::iso8601::{Moment, Time};
use base::parse_bool;
use xml::{Document, NodeId};

use crate::fast_hash::FastMap;
use crate::nvset::{SetKind, visit_effective};
use crate::text::{
    Str, Table, compare_versions, fitting_int, interval_ms, is_interval, parse_double, parse_int,
};

/// The inputs that a rule can test.
#[derive(Clone, Copy)]
pub struct RuleInput<'a> {
    pub now: Moment,
    pub node_attrs: Option<&'a FastMap<Str, Str>>,
    pub rsc_params: Option<&'a Table>,
    pub rsc_meta: Option<&'a Table>,
    /// Resource id and the parts of it that a pattern matched (%0 to %9).
    pub rsc_id: Option<&'a str>,
    pub submatches: &'a [Option<(usize, usize)>],
    pub class: Option<&'a str>,
    pub provider: Option<&'a str>,
    pub agent: Option<&'a str>,
    pub op_name: Option<&'a str>,
    pub op_interval_ms: u32,
}

impl RuleInput<'_> {
    pub fn at(now: Moment) -> RuleInput<'static> {
        RuleInput {
            now,
            node_attrs: None,
            rsc_params: None,
            rsc_meta: None,
            rsc_id: None,
            submatches: &[],
            class: None,
            provider: None,
            agent: None,
            op_name: None,
            op_interval_ms: 0,
        }
    }
}

/// Outcome of a rule, or of a condition in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    Satisfied,
    NotYet,
    Expired,
    Unsatisfied,
    Invalid,
}

/// Rules may not be nested deeper than this.
const MAX_NESTING: usize = 256;

/// Evaluates a rule; `next_change` becomes the earliest time at which the answer may change.
pub fn evaluate(
    doc: &Document,
    rule: NodeId,
    input: &RuleInput<'_>,
    next_change: &mut Option<Time>,
) -> Verdict {
    Evaluation::new(doc, input, next_change).rule(rule, 0)
}

/// The expressions that satisfy a rule; empty if the rule is not satisfied.
pub fn satisfied_expressions(doc: &Document, rule: NodeId, input: &RuleInput<'_>) -> Vec<NodeId> {
    let mut next_change = None;
    let mut evaluation = Evaluation::new(doc, input, &mut next_change);
    let (mut found, mut seen, mut open) = (Vec::new(), Vec::new(), vec![rule]);
    while let Some(condition) = open.pop() {
        if !evaluation.passes(condition, 0) {
            continue;
        }
        if doc.name(condition) != "rule" {
            found.push(condition);
        } else if let Some(rule) = resolve(doc, condition).filter(|rule| !seen.contains(rule)) {
            seen.push(rule);
            open.extend(doc.child_elements(rule).into_iter().rev());
        }
    }
    found
}

/// The evaluation of one rule with one input.
///
/// Rules that each refer twice to the one before would take exponential time, so the verdicts of rules that are referred
/// to are remembered. The depth is part of the key because a verdict depends on it through [`MAX_NESTING`].
struct Evaluation<'a> {
    doc: &'a Document,
    input: &'a RuleInput<'a>,
    next_change: &'a mut Option<Time>,
    targets: FastMap<NodeId, Option<NodeId>>,
    verdicts: FastMap<(NodeId, usize), Verdict>,
}

impl<'a> Evaluation<'a> {
    fn new(doc: &'a Document, input: &'a RuleInput<'a>, next_change: &'a mut Option<Time>) -> Self {
        Evaluation { doc, input, next_change, targets: FastMap::default(), verdicts: FastMap::default() }
    }

    fn rule(&mut self, rule: NodeId, depth: usize) -> Verdict {
        let doc = self.doc;
        if doc.attr(rule, "id-ref").is_none() {
            return self.conditions(rule, depth);
        }
        let Some(target) = *self.targets.entry(rule).or_insert_with(|| resolve(doc, rule)) else {
            return Verdict::Invalid;
        };
        if let Some(verdict) = self.verdicts.get(&(target, depth)) {
            return *verdict;
        }
        let verdict = self.conditions(target, depth);
        self.verdicts.insert((target, depth), verdict);
        verdict
    }

    fn conditions(&mut self, rule: NodeId, depth: usize) -> Verdict {
        let doc = self.doc;
        if depth > MAX_NESTING || !has_id(doc, rule) {
            return Verdict::Invalid;
        }
        let Some(all) = parse_combine(doc.attr(rule, "boolean-op")) else { return Verdict::Invalid };
        let mut conditions = doc.element(rule).children().peekable();
        let is_empty = conditions.peek().is_none();
        let mut passed = conditions.map(|condition| self.passes(condition.id(), depth));
        let holds = if all { passed.all(|passed| passed) } else { is_empty || passed.any(|passed| passed) };
        if holds { Verdict::Satisfied } else { Verdict::Unsatisfied }
    }

    fn passes(&mut self, condition: NodeId, depth: usize) -> bool {
        let (doc, input) = (self.doc, self.input);
        let verdict = match doc.name(condition) {
            "rule" => self.rule(condition, depth + 1),
            "expression" => attribute_expression(doc, condition, input),
            "date_expression" => date_expression(doc, condition, input.now.time(), self.next_change),
            "rsc_expression" => rsc_expression(doc, condition, input),
            "op_expression" => op_expression(doc, condition, input),
            _ => Verdict::Invalid,
        };
        verdict == Verdict::Satisfied
    }
}

/// `Some(true)` for "and", `Some(false)` for "or".
pub fn parse_combine(text: Option<&str>) -> Option<bool> {
    match text {
        None => Some(true),
        Some(t) if t.eq_ignore_ascii_case("and") => Some(true),
        Some(t) if t.eq_ignore_ascii_case("or") => Some(false),
        Some(_) => None,
    }
}

fn has_id(doc: &Document, node: NodeId) -> bool {
    doc.attr(node, "id").is_some_and(|id| !id.is_empty())
}

fn rsc_expression(doc: &Document, node: NodeId, input: &RuleInput<'_>) -> Verdict {
    if !has_id(doc, node) {
        return Verdict::Invalid;
    }
    let fits =
        |name: &str, actual: Option<&str>| doc.attr(node, name).is_none_or(|want| actual == Some(want));
    let ok = fits("class", input.class) && fits("provider", input.provider) && fits("type", input.agent);
    if ok { Verdict::Satisfied } else { Verdict::Unsatisfied }
}

fn op_expression(doc: &Document, node: NodeId, input: &RuleInput<'_>) -> Verdict {
    let Some(name) = doc.attr(node, "name").filter(|_| has_id(doc, node)) else { return Verdict::Invalid };
    let interval = doc.attr(node, "interval");
    if interval.is_some_and(|text| !is_interval(text)) {
        return Verdict::Invalid;
    }
    if input.op_name != Some(name) || interval.is_some_and(|i| interval_ms(Some(i)) != input.op_interval_ms) {
        return Verdict::Unsatisfied;
    }
    Verdict::Satisfied
}

/// Replaces %0 to %9 by the matched parts of the resource id.
pub fn expand_submatches(text: &str, input: &RuleInput<'_>) -> String {
    let Some(id) = input.rsc_id.filter(|id| !id.is_empty() && !input.submatches.is_empty()) else {
        return text.to_string();
    };
    let mut out = String::with_capacity(text.len());
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        match chars.peek().and_then(|d| d.to_digit(10)).filter(|_| c == '%') {
            Some(digit) => {
                chars.next();
                if let Some(Some((from, to))) = input.submatches.get(digit as usize) {
                    out.push_str(id.get(*from..*to).unwrap_or(""));
                }
            }
            None => out.push(c),
        }
    }
    out
}

fn attribute_expression(doc: &Document, node: NodeId, input: &RuleInput<'_>) -> Verdict {
    let (Some(name), true) = (doc.attr(node, "attribute"), has_id(doc, node)) else {
        return Verdict::Invalid;
    };
    let name = expand_submatches(name, input);
    let Some(operation) = doc.attr(node, "operation").map(str::to_ascii_lowercase) else {
        return Verdict::Invalid;
    };
    let actual = input.node_attrs.and_then(|attrs| attrs.get(name.as_str())).map(|v| &**v);
    let value = doc.attr(node, "value");
    let yes = |ok: bool| if ok { Verdict::Satisfied } else { Verdict::Unsatisfied };
    match operation.as_str() {
        "defined" | "not_defined" if value.is_some() => return Verdict::Invalid,
        "defined" => return yes(actual.is_some()),
        "not_defined" => return yes(actual.is_none()),
        "eq" | "ne" | "lt" | "lte" | "gt" | "gte" => {}
        _ => return Verdict::Invalid,
    }
    let Some(value) = value else { return Verdict::Invalid };
    let source = doc.attr(node, "value-source").map(str::to_ascii_lowercase);
    let reference = match source.as_deref() {
        None | Some("literal") => Some(value),
        Some("param") => input.rsc_params.and_then(|t| t.get(value)),
        Some("meta") => input.rsc_meta.and_then(|t| t.get(value)),
        Some(_) => return Verdict::Invalid,
    };
    let ordered = matches!(operation.as_str(), "lt" | "lte" | "gt" | "gte");
    let dot = |v: Option<&str>| v.is_some_and(|v| v.contains('.'));
    let kind = match doc.attr(node, "type").map(str::to_ascii_lowercase).as_deref() {
        None if ordered && (dot(actual) || dot(reference)) => Kind::Number,
        None if ordered => Kind::Integer,
        None | Some("string") => Kind::Text,
        Some("integer") => Kind::Integer,
        Some("number") => Kind::Number,
        Some("version") => Kind::Version,
        Some(_) => return Verdict::Invalid,
    };
    let order = compare_as(actual, reference, kind);
    match operation.as_str() {
        "eq" => yes(order == Ordering::Equal),
        "ne" => yes(order != Ordering::Equal),
        _ if actual.is_none() || reference.is_none() => Verdict::Unsatisfied,
        "lt" => yes(order == Ordering::Less),
        "lte" => yes(order != Ordering::Greater),
        "gt" => yes(order == Ordering::Greater),
        _ => yes(order != Ordering::Less),
    }
}

#[derive(Clone, Copy)]
enum Kind {
    Text,
    Integer,
    Number,
    Version,
}

fn compare_as(a: Option<&str>, b: Option<&str>, kind: Kind) -> Ordering {
    let (a, b) = match (a, b) {
        (a, None) => return a.is_some().cmp(&false),
        (None, Some(_)) => return Ordering::Less,
        (Some(a), Some(b)) => (a, b),
    };
    let as_text = || a.to_ascii_lowercase().cmp(&b.to_ascii_lowercase());
    match kind {
        Kind::Text => as_text(),
        Kind::Integer => match (fitting_int(a), fitting_int(b)) {
            (Some(a), Some(b)) => a.cmp(&b),
            _ => as_text(),
        },
        Kind::Number => match (parse_double(a), parse_double(b)) {
            (Some(a), Some(b)) => a.partial_cmp(&b).unwrap_or(Ordering::Equal),
            _ => as_text(),
        },
        Kind::Version => compare_versions(a, b),
    }
}

fn earlier(target: &mut Option<Time>, time: Time) {
    if target.is_none_or(|old| time.compare(&old) == Ordering::Less) {
        *target = Some(time);
    }
}

fn date_attr(doc: &Document, node: NodeId, name: &str, now: Time) -> Result<Option<Time>, ()> {
    match doc.attr(node, name) {
        None => Ok(None),
        Some(text) => Time::parse(text, now).map(Some).map_err(drop),
    }
}

/// Evaluates one date expression by itself.
pub fn evaluate_date(doc: &Document, expression: NodeId, now: Time) -> Verdict {
    date_expression(doc, expression, now, &mut None)
}

fn date_expression(doc: &Document, node: NodeId, now: Time, next_change: &mut Option<Time>) -> Verdict {
    if !has_id(doc, node) {
        return Verdict::Invalid;
    }
    let operation = doc.attr(node, "operation").unwrap_or("in_range").to_ascii_lowercase();
    match operation.as_str() {
        "in_range" => in_range(doc, node, now, next_change).unwrap_or(Verdict::Invalid),
        "date_spec" => match doc.child(node, "date_spec") {
            Some(spec) => date_spec(doc, spec, now),
            None => Verdict::Invalid,
        },
        "gt" => match date_attr(doc, node, "start", now) {
            Ok(Some(start)) if now.compare(&start) == Ordering::Greater => Verdict::Satisfied,
            Ok(Some(mut start)) => {
                start.add_seconds(1);
                earlier(next_change, start);
                Verdict::NotYet
            }
            _ => Verdict::Invalid,
        },
        "lt" => match date_attr(doc, node, "end", now) {
            Ok(Some(end)) if now.compare(&end) == Ordering::Less => {
                earlier(next_change, end);
                Verdict::Satisfied
            }
            Ok(Some(_)) => Verdict::Expired,
            _ => Verdict::Invalid,
        },
        _ => Verdict::Invalid,
    }
}

fn in_range(doc: &Document, node: NodeId, now: Time, next_change: &mut Option<Time>) -> Result<Verdict, ()> {
    let start = date_attr(doc, node, "start", now)?;
    let mut end = date_attr(doc, node, "end", now)?;
    if start.is_none() && end.is_none() {
        return Err(());
    }
    if let (None, Some(start), Some(duration)) = (end, start, doc.child(node, "duration")) {
        end = Some(add_duration(doc, duration, start).ok_or(())?);
    }
    if let Some(start) = start.filter(|s| now.compare(s) == Ordering::Less) {
        earlier(next_change, start);
        return Ok(Verdict::NotYet);
    }
    if let Some(mut end) = end {
        if now.compare(&end) == Ordering::Greater {
            return Ok(Verdict::Expired);
        }
        end.add_seconds(1);
        earlier(next_change, end);
    }
    Ok(Verdict::Satisfied)
}

fn add_duration(doc: &Document, duration: NodeId, start: Time) -> Option<Time> {
    if !has_id(doc, duration) {
        return None;
    }
    let part = |name: &str| match doc.attr(duration, name) {
        None => Some(0),
        Some(text) => parse_int(text).filter(|v| i32::try_from(*v).is_ok()),
    };
    let mut time = start;
    time.add_years(part("years")?);
    time.add_months(part("months")?);
    time.add_days(part("weeks")? * 7);
    time.add_days(part("days")?);
    time.add_seconds(part("hours")? * 3600);
    time.add_seconds(part("minutes")? * 60);
    time.add_seconds(part("seconds")?);
    Some(time)
}

fn date_spec(doc: &Document, spec: NodeId, now: Time) -> Verdict {
    if !has_id(doc, spec) {
        return Verdict::Invalid;
    }
    for (name, value) in now.spec_parts() {
        let Some(range) = doc.attr(spec, name) else { continue };
        let Some((low, high)) = parse_range(range) else { return Verdict::Invalid };
        if low.is_some_and(|low| value < low) {
            return Verdict::NotYet;
        }
        if high.is_some_and(|high| value > high) {
            return Verdict::Expired;
        }
    }
    Verdict::Satisfied
}

/// "5", "5-7", "5-" or "-7".
fn parse_range(text: &str) -> Option<(Option<i64>, Option<i64>)> {
    let number = |t: &str| t.trim_ascii_start().parse::<i64>().ok();
    match text.split_once('-') {
        None => number(text).map(|n| (Some(n), Some(n))),
        Some(("", "")) => None,
        Some(("", high)) => Some((None, Some(number(high)?))),
        Some((low, "")) => Some((Some(number(low)?), None)),
        Some((low, high)) => Some((Some(number(low)?), Some(number(high)?))),
    }
}

/// Follows `id-ref` to the first element of the same name with that id. `None` if there is none.
pub fn resolve(doc: &Document, node: NodeId) -> Option<NodeId> {
    let Some(id) = doc.attr(node, "id-ref") else { return Some(node) };
    let name = doc.name(node);
    doc.root_element().descendants().find(|e| e.name() == name && e.attr("id") == Some(id)).map(|e| e.id())
}

/// Score of a text: the words for infinity and node health, or a number. `None` if it is neither.
pub fn parse_score(text: &str, health: &Health) -> Option<i32> {
    Some(match text {
        "-INFINITY" => -base::INFINITY,
        "INFINITY" | "+INFINITY" => base::INFINITY,
        t if t.eq_ignore_ascii_case("red") => health.red,
        t if t.eq_ignore_ascii_case("yellow") => health.yellow,
        t if t.eq_ignore_ascii_case("green") => health.green,
        t => parse_int(t)?.clamp(-i64::from(base::INFINITY), i64::from(base::INFINITY)) as i32,
    })
}

/// Scores that node health words stand for.
#[derive(Debug, Clone, Copy, Default)]
pub struct Health {
    pub red: i32,
    pub yellow: i32,
    pub green: i32,
}

/// Adds the effective values of `parent`'s sets to `table`; a value that is already there stays. Returns whether any set has a
/// rule.
pub fn unpack_table(
    doc: &Document,
    parent: Option<NodeId>,
    kind: SetKind,
    input: &RuleInput<'_>,
    next_change: &mut Option<Time>,
    table: &mut Table,
) -> bool {
    let Some(parent) = parent else { return false };
    visit_effective(doc.element(parent), kind, input, next_change, &mut |name, value| match value {
        Some(value) => table.add(name, value),
        None => table.remove(name),
    })
}

/// A boolean attribute of an element; `None` if it is absent or not a boolean.
pub fn bool_attr(doc: &Document, node: NodeId, name: &str) -> Option<bool> {
    doc.attr(node, name).and_then(parse_bool)
}

#[cfg(test)]
mod tests {
    use base::iso8601::Zone;

    use super::*;

    fn utc(epoch_s: i64) -> Moment {
        Moment { epoch_s, zone: Zone::default() }
    }

    fn check(rule: &str, attrs: &[(&str, &str)], now: i64) -> Verdict {
        let doc = Document::parse(rule).unwrap();
        let attrs: FastMap<Str, Str> = attrs.iter().map(|(k, v)| (Str::from(*k), Str::from(*v))).collect();
        let input = RuleInput { node_attrs: Some(&attrs), ..RuleInput::at(utc(now)) };
        evaluate(&doc, doc.root(), &input, &mut None)
    }

    #[test]
    fn expressions() {
        let rule = "<rule id='r'><expression id='e' attribute='a' operation='eq' value='1'/></rule>";
        assert_eq!(check(rule, &[("a", "1")], 0), Verdict::Satisfied);
        assert_eq!(check(rule, &[("a", "2")], 0), Verdict::Unsatisfied);
        let rule = "<rule id='r' boolean-op='or'><expression id='e' attribute='a' operation='lt' value='10'/>\
                    <expression id='f' attribute='b' operation='defined'/></rule>";
        assert_eq!(check(rule, &[("a", "9")], 0), Verdict::Satisfied);
        assert_eq!(check(rule, &[("a", "11")], 0), Verdict::Unsatisfied);
        assert_eq!(check(rule, &[("a", "11"), ("b", "")], 0), Verdict::Satisfied);
    }

    /// Pacemaker 3.0.2's answers to "is `a` less than, is it equal to `b`?".
    #[test]
    fn numeric_comparison_edge_cases() {
        for (a, b, kind, order) in [
            ("10", "0x10", "number", Ordering::Less),
            ("0X1.8p1", "2abc", "number", Ordering::Greater),
            ("19223372036854775808", "2", "integer", Ordering::Less),
            ("1e999", "2", "number", Ordering::Less),
            ("inf", "1e999", "number", Ordering::Greater),
            ("-0", "0", "number", Ordering::Less),
            ("1..2", "1", "version", Ordering::Equal),
            (".5", "", "version", Ordering::Equal),
        ] {
            for (operation, wanted) in [("lt", Ordering::Less), ("eq", Ordering::Equal)] {
                let rule = format!(
                    "<rule id='r'><expression id='e' attribute='a' operation='{operation}' value='{b}' type='{kind}'/></rule>"
                );
                let expected = if order == wanted { Verdict::Satisfied } else { Verdict::Unsatisfied };
                assert_eq!(check(&rule, &[("a", a)], 0), expected, "{a} {operation} {b} as {kind}");
            }
        }
    }

    #[test]
    fn invalid_interval_does_not_match_a_probe() {
        let doc = |interval: &str| {
            let text =
                format!("<rule id='r'><op_expression id='o' name='monitor' interval='{interval}'/></rule>");
            Document::parse(&text).unwrap()
        };
        let input = RuleInput { op_name: Some("monitor"), ..RuleInput::at(utc(0)) };
        let passes = |interval: &str| {
            let doc = doc(interval);
            evaluate(&doc, doc.root(), &input, &mut None) == Verdict::Satisfied
        };
        assert_eq!(["0", "0s", "PT0S", "", "x"].map(passes), [true, true, false, false, false]);
    }

    #[test]
    fn a_range_has_no_space_after_its_numbers() {
        let spec = |range: &str| {
            let rule = "<rule id='r'><date_expression id='d' operation='date_spec'><date_spec id='s' hours='RANGE'/></date_expression></rule>";
            check(&rule.replace("RANGE", range), &[], 0)
        };
        assert_eq!(
            [" 0- 1", "0 - 1", "0-1 "].map(spec),
            [Verdict::Satisfied, Verdict::Unsatisfied, Verdict::Unsatisfied]
        );
    }

    #[test]
    fn ranges_and_their_next_change() {
        let doc = Document::parse(
            "<rule id='r'><date_expression id='d' operation='in_range' start='2005-06-01' end='2005-07-01'/></rule>",
        )
        .unwrap();
        let before = Time::parse("2005-05-01", Time::from_epoch(0, 0)).unwrap();
        let mut next = None;
        let verdict = evaluate(&doc, doc.root(), &RuleInput::at(utc(before.epoch())), &mut next);
        assert_eq!(verdict, Verdict::Unsatisfied);
        assert_eq!(next.unwrap().utc_text(), "2005-06-01 00:00:00Z");
    }

    #[test]
    fn date_specs() {
        let rule = "<rule id='r'><date_expression id='d' operation='date_spec'>\
                    <date_spec id='s' hours='9-16' weekdays='1-5'/></date_expression></rule>";
        let monday_ten = 1_700_474_400; // 2023-11-20 10:00 UTC
        assert_eq!(check(rule, &[], monday_ten), Verdict::Satisfied);
        assert_eq!(check(rule, &[], monday_ten - 86_400), Verdict::Unsatisfied);
    }

    /// Without remembered verdicts, each of these takes 2^100 steps or more.
    #[test]
    fn repeated_references_are_evaluated_once() {
        let chain: String = (0..100)
            .map(|n| format!("<rule id='r{n}'><rule id-ref='r{0}'/><rule id-ref='r{0}'/></rule>", n + 1))
            .collect();
        let last = "<rule id='r100'><expression id='e' attribute='a' operation='defined'/></rule>";
        let rule = format!("<rule id='top'>{chain}{last}</rule>");
        assert_eq!(check(&rule, &[("a", "1")], 0), Verdict::Satisfied);
        assert_eq!(check(&rule, &[], 0), Verdict::Unsatisfied);
        let cycle = "<rule id='r' boolean-op='or'><rule id-ref='r'/><rule id-ref='r'/></rule>";
        assert_eq!(check(cycle, &[], 0), Verdict::Unsatisfied);
    }
}
