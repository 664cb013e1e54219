//! Expressions on node attributes.

use std::cmp::Ordering::{self, Equal, Greater, Less};

use xml::Element;

use super::{RuleInput, expand_submatches, keyword};
use crate::text::{Str, compare_versions, fitting_int, parse_double};

/// An `operation`, with the results that make it hold.
#[derive(Clone, Copy)]
enum Test {
    Defined(bool),
    Same(bool),
    Ranked(&'static [Ordering]),
}

const TESTS: [(&str, Test); 8] = [
    ("eq", Test::Same(true)),
    ("ne", Test::Same(false)),
    ("defined", Test::Defined(true)),
    ("not_defined", Test::Defined(false)),
    ("lt", Test::Ranked(&[Less])),
    ("lte", Test::Ranked(&[Less, Equal])),
    ("gt", Test::Ranked(&[Greater])),
    ("gte", Test::Ranked(&[Greater, Equal])),
];

/// How a `type` orders two values.
type Collation = fn(&str, &str) -> Ordering;

const COLLATIONS: [(&str, Collation); 4] =
    [("string", as_strings), ("integer", as_integers), ("number", as_numbers), ("version", compare_versions)];

/// Whether an `expression` holds; `None` if it is invalid.
pub(super) fn holds(expression: Element<'_>, input: &RuleInput<'_>) -> Option<bool> {
    let name = expression.attr("attribute")?;
    let expanded = name.contains('%').then(|| expand_submatches(name, input));
    let actual =
        input.node_attrs.and_then(|all| all.get(expanded.as_deref().unwrap_or(name))).map(Str::as_str);
    let written_type = expression.attr("type");
    match keyword(Some(expression.attr("operation")?), &TESTS)? {
        Test::Defined(wanted) => expression.attr("value").is_none().then_some(actual.is_some() == wanted),
        Test::Same(wanted) => {
            let (order, operand) = (keyword(written_type, &COLLATIONS)?, operand(expression, input)?);
            Some(actual.zip(operand).map_or(actual == operand, |(a, b)| order(a, b).is_eq()) == wanted)
        }
        Test::Ranked(accepted) => {
            let order = if written_type.is_some() { keyword(written_type, &COLLATIONS)? } else { as_written };
            Some(
                actual.zip(operand(expression, input)?).is_some_and(|(a, b)| accepted.contains(&order(a, b))),
            )
        }
    }
}

/// The value to compare with, which may be undefined; `None` if the expression is invalid.
fn operand<'a>(expression: Element<'a>, input: &RuleInput<'a>) -> Option<Option<&'a str>> {
    let value = expression.attr("value")?;
    let tables = [("literal", None), ("param", Some(input.rsc_params)), ("meta", Some(input.rsc_meta))];
    let table = keyword(expression.attr("value-source"), &tables)?;
    Some(table.map_or(Some(value), |table| table?.get(value)))
}

fn as_strings(a: &str, b: &str) -> Ordering {
    let lower = |byte: u8| byte.to_ascii_lowercase();
    a.bytes().map(lower).cmp(b.bytes().map(lower))
}

fn as_integers(a: &str, b: &str) -> Ordering {
    fitting_int(a).zip(fitting_int(b)).map_or_else(|| as_strings(a, b), |(a, b)| a.cmp(&b))
}

fn as_numbers(a: &str, b: &str) -> Ordering {
    parse_double(a)
        .zip(parse_double(b))
        .map_or_else(|| as_strings(a, b), |(a, b)| a.partial_cmp(&b).unwrap_or(Equal))
}

fn as_written(a: &str, b: &str) -> Ordering {
    if a.contains('.') || b.contains('.') { as_numbers(a, b) } else { as_integers(a, b) }
}
