//! Rules (`<rule>`) and the blocks of name/value pairs that they guard.

mod attribute;
mod date;

use base::iso8601::{Moment, Time};
use xml::{Document, Element, NodeId};

use self::date::Schedule;
use crate::fast_hash::FastMap;
use crate::nvset::{SetKind, visit_effective};
use crate::text::{Str, Table, interval_ms, is_interval, parse_int};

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
        let rule = self.doc.element(rule);
        let mut results = rule.children().map(|child| self.passes(child.id(), depth + 1)).peekable();
        let holds =
            match parse_combine(rule.attr("boolean-op")).filter(|_| has_id(&rule) && depth <= MAX_NESTING) {
                None => return Verdict::Invalid,
                Some(true) => results.all(|holds| holds),
                Some(false) => results.peek().is_none() || results.any(|holds| holds),
            };
        if holds { Verdict::Satisfied } else { Verdict::Unsatisfied }
    }

    /// Whether a child of a rule holds. An invalid one does not.
    fn passes(&mut self, condition: NodeId, depth: usize) -> bool {
        let (element, input) = (self.doc.element(condition), self.input);
        match element.name() {
            "rule" => self.rule(condition, depth) == Verdict::Satisfied,
            _ if !has_id(&element) => false,
            "expression" => attribute::holds(element, input) == Some(true),
            "date_expression" => {
                let now = input.now.time();
                let Some(schedule) = Schedule::read(element, now) else { return false };
                let (verdict, recheck) = schedule.at(now);
                *self.next_change = self.next_change.take().into_iter().chain(recheck).min_by(Time::compare);
                verdict == Verdict::Satisfied
            }
            "rsc_expression" => [("class", input.class), ("provider", input.provider), ("type", input.agent)]
                .into_iter()
                .all(|(name, actual)| element.attr(name).is_none_or(|wanted| actual == Some(wanted))),
            "op_expression" => {
                let is_equal = |text| is_interval(text) && interval_ms(Some(text)) == input.op_interval_ms;
                element.attr("name").is_some_and(|name| input.op_name == Some(name))
                    && element.attr("interval").is_none_or(is_equal)
            }
            _ => false,
        }
    }
}

/// Reads `boolean-op`: `Some(true)` for "and", `Some(false)` for "or".
pub fn parse_combine(text: Option<&str>) -> Option<bool> {
    keyword(text, &[("and", true), ("or", false)])
}

/// The meaning of a keyword in any case. Without a keyword, the first meaning applies.
fn keyword<T: Copy>(text: Option<&str>, meanings: &[(&str, T)]) -> Option<T> {
    let found = meanings.iter().find(|(word, _)| text.is_none_or(|text| text.eq_ignore_ascii_case(word)));
    found.map(|(_, meaning)| *meaning)
}

fn has_id(element: &Element<'_>) -> bool {
    element.attr("id").is_some_and(|id| !id.is_empty())
}

/// Replaces %0 to %9 by the matched parts of the resource ID.
pub fn expand_submatches(text: &str, input: &RuleInput<'_>) -> String {
    let Some(id) = input.rsc_id.filter(|_| !input.submatches.is_empty()) else { return text.to_string() };
    let group = |digit: u8| {
        let (start, end) = (*input.submatches.get(usize::from(digit - b'0'))?)?;
        id.get(start..end)
    };
    let mut pieces = text.split('%');
    let mut expanded = pieces.next().unwrap_or_default().to_string();
    for piece in pieces {
        match piece.bytes().next().filter(u8::is_ascii_digit) {
            Some(digit) => expanded.extend([group(digit).unwrap_or_default(), &piece[1..]]),
            None => expanded.extend(["%", piece]),
        }
    }
    expanded
}

/// Evaluates one date expression by itself.
pub fn evaluate_date(doc: &Document, expression: NodeId, now: Time) -> Verdict {
    let schedule =
        Some(doc.element(expression)).filter(has_id).and_then(|element| Schedule::read(element, now));
    schedule.map_or(Verdict::Invalid, |schedule| schedule.at(now).0)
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

#[cfg(test)]
mod tests {
    use std::cmp::Ordering;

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
