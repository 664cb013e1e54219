//! Rules as data.

use cib_model::role;
use serde::Serialize;
use xml::Element;

use super::{Dates, Effect, string};
use crate::export::{Object, sets};

/// A rule or one of its conditions.
#[derive(Debug, Serialize)]
pub struct Expression<'a> {
    pub id: &'a str,
    #[serde(rename = "type")]
    pub kind: &'static str,
    pub in_effect: &'static str,
    pub options: Object<&'a str, &'a str>,
    pub date_spec: Option<DateParts<'a>>,
    pub duration: Option<DateParts<'a>>,
    pub expressions: Vec<Expression<'a>>,
    pub as_string: String,
}

/// A `date_spec` or `duration` element.
#[derive(Debug, Serialize)]
pub struct DateParts<'a> {
    pub id: Option<&'a str>,
    pub options: Object<&'a str, &'a str>,
}

impl<'a> Expression<'a> {
    pub fn new(part: Element<'a>, dates: Dates) -> Expression<'a> {
        let (kind, is_rule) = match part.name() {
            "date_expression" => ("DATE_EXPRESSION", false),
            "op_expression" => ("OP_EXPRESSION", false),
            "rsc_expression" => ("RSC_EXPRESSION", false),
            "expression" => ("EXPRESSION", false),
            _ => ("RULE", true),
        };
        let parts = |name: &str| {
            part.child(name).map(|inner| DateParts { id: inner.attr("id"), options: sets::options(inner) })
        };
        let current = |(name, value)| (name, if name == "role" { role::primary(value) } else { value });
        Expression {
            id: part.attr("id").unwrap_or_default(),
            kind,
            in_effect: if is_rule { dates.effect(part) } else { Effect::Unknown }.word(),
            options: sets::options(part).0.into_iter().map(current).collect(),
            date_spec: parts("date_spec"),
            duration: parts("duration"),
            expressions: part
                .children()
                .filter(|_| is_rule)
                .map(|inner| Expression::new(inner, dates))
                .collect(),
            as_string: string(part),
        }
    }
}
