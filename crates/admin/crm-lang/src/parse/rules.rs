//! Rules and their expressions.

use xml::{Document, NodeId};

use super::ROLES;
use super::words::{Parsed, Words, one_of, score};
use crate::Problem;

const COMPARISONS: &[&str] = &["lt", "gt", "lte", "gte", "eq", "ne"];
const TYPES: &[&str] = &["string", "integer", "number", "version"];
const VALUE_SOURCES: &[&str] = &["literal", "param", "meta"];
const DATE_OPERATIONS: &[&str] = &["lt", "gt", "in", "in_range", "spec", "date_spec"];

/// The fields of date specifications and durations that crmsh knows.
pub const DATE_SPEC_FIELDS: &[&str] =
    &["hours", "monthdays", "weekdays", "yearsdays", "months", "weeks", "years", "weekyears", "moon"];
/// The fields that only Pacemaker knows.
const FURTHER_FIELDS: &[&str] = &["yeardays", "days", "minutes", "seconds"];

/// Any number of `rule $id-ref=<id>` or `rule [$id=<id>] [$role=<role>] [<score>:] <expression> [and|or <expression>]...`
pub(super) fn rules(words: &mut Words<'_>, xml: &mut Document, owner: NodeId) -> Parsed {
    while words.eat("rule") {
        let rule = xml.append(owner, "rule");
        if let Some(target) = words.option("$id-ref") {
            xml.set_attr(rule, "id-ref", words.valid_id(target)?);
            continue;
        }
        while let Some((name, value)) = words.option_of(&["$id", "$role", "role"]) {
            match name {
                "$id" => xml.set_attr(rule, "id", words.valid_id(value)?),
                _ => xml.set_attr(rule, "role", words.valid_choice(value, ROLES)?),
            }
        }
        // Some guides omit the space in `inf: #uname`.
        let label = words.take(|word| {
            word.split_once(':').filter(|(label, rest)| rest.is_empty() || score(label).is_some())
        });
        match label.map(|(label, _)| (label, score(label))) {
            None => xml.set_attr(rule, "score", "INFINITY"),
            Some((_, Some(score))) => xml.set_attr(rule, "score", &score),
            Some((attribute, None)) => xml.set_attr(rule, "score-attribute", attribute),
        }
        expression(words, xml, rule, label.map(|(_, rest)| rest).filter(|rest| !rest.is_empty()))?;
        let mut first = None;
        while let Some(operator) = words.keyword(&["and", "or"]) {
            if *first.get_or_insert(operator) != operator {
                return Err(words.error_in_previous(Problem::MixedOperators));
            }
            expression(words, xml, rule, None)?;
        }
        if first == Some("or") {
            xml.set_attr(rule, "boolean-op", "or");
        }
    }
    Ok(())
}

/// `[not_]defined <attribute>`, `<attribute> [<type>:]<comparison> <value>` or `date ...`. The first word may have been taken.
fn expression<'w>(words: &mut Words<'w>, xml: &mut Document, rule: NodeId, first: Option<&'w str>) -> Parsed {
    let name = |word: &'w str| (!word.is_empty() && !word.contains('=')).then_some(word);
    let first = first.map_or_else(|| words.require("an expression, such as '#uname eq NODE'", name), Ok)?;
    if first.eq_ignore_ascii_case("date") {
        return date(words, xml, rule);
    }
    if let Some(operation) = one_of(first, &["defined", "not_defined"]) {
        let attribute = words.require("the name of a node attribute", name)?;
        xml.append_with(rule, "expression", &[("operation", operation), ("attribute", attribute)]);
        return Ok(());
    }
    let word = words.take(Some).ok_or_else(|| words.error(Problem::OneOf(COMPARISONS)))?;
    let (kind, comparison) = word.split_once(':').map_or((None, word), |(kind, rest)| (Some(kind), rest));
    let operation = words.valid_choice(comparison, COMPARISONS)?;
    let element = xml.append_with(rule, "expression", &[("operation", operation), ("attribute", first)]);
    if let Some(kind) = kind {
        xml.set_attr(element, "type", words.valid_choice(kind, TYPES)?);
    }
    let value = words.any("a value to compare with")?;
    let indirect = value.strip_suffix('}').and_then(|rest| rest.split_once('{'));
    match indirect.filter(|(source, _)| VALUE_SOURCES.contains(source)) {
        Some((source, name)) => {
            xml.set_attr(element, "value", name);
            xml.set_attr(element, "value-source", source);
        }
        None => xml.set_attr(element, "value", value),
    }
    Ok(())
}

/// `lt <end>`, `gt <start>`, `in [start=<start>] [end=<end>] [<duration>]` or `spec <fields>`
fn date(words: &mut Words<'_>, xml: &mut Document, rule: NodeId) -> Parsed {
    let operation = match words.keyword(DATE_OPERATIONS) {
        Some("in") => "in_range",
        Some("spec") => "date_spec",
        Some(other) => other,
        None => return Err(words.error(Problem::OneOf(DATE_OPERATIONS))),
    };
    let element = xml.append_with(rule, "date_expression", &[("operation", operation)]);
    let is_range = match operation {
        "lt" | "gt" => {
            xml.set_attr(element, if operation == "lt" { "end" } else { "start" }, words.any("a date")?);
            return Ok(());
        }
        other => other == "in_range",
    };
    loop {
        if is_range && let Some((name, value)) = words.option_of(&["start", "end"]) {
            xml.set_attr(element, name, value);
        } else if let Some((name, value)) =
            words.option_of(DATE_SPEC_FIELDS).or_else(|| words.option_of(FURTHER_FIELDS))
        {
            let fields =
                crate::object::child_or_new(xml, element, if is_range { "duration" } else { "date_spec" });
            xml.set_attr(fields, name, value);
        } else {
            break;
        }
    }
    if is_range && xml.attr(element, "start").or(xml.attr(element, "end")).is_none() {
        Err(words.error(Problem::Expected("start=<date> or end=<date>")))
    } else if !is_range && xml.first_child(element).is_none() {
        Err(words.error(Problem::Expected("a field such as hours=9-16")))
    } else {
        Ok(())
    }
}
