//! Rules: `[$id=<id>] [$role=<role>] <score>: <expression> [and|or <expression>]…`

use xml::{Document, NodeId};

use super::{check_id, score, unique};
use crate::Error;

/// Comparisons of an attribute with a value.
const COMPARISONS: &[&str] = &["lt", "gt", "lte", "gte", "eq", "ne"];

/// Appends a rule to its owner; returns the words after it.
///
/// # Errors
/// If the words are not a rule.
pub(super) fn rule<'a>(
    doc: &mut Document,
    owner: NodeId,
    words: &'a [String],
    default_score: Option<&str>,
) -> Result<&'a [String], Error> {
    // The Ansible role ha_cluster puts no space after the score: `inf:#uname eq n1`.
    let first = words.iter().position(|word| !word.starts_with('$'));
    let joined = first.and_then(|at| Some((at, words.get(at)?.split_once(':')?)));
    let Some((at, number, word)) = joined
        .map(|(at, (number, word))| (at, format!("{number}:"), word))
        .filter(|(_, number, word)| !word.is_empty() && score(number).is_some())
    else {
        return parts(doc, owner, words, default_score);
    };
    let mut apart = words.to_vec();
    apart.splice(at..=at, [number, word.to_string()]);
    let left = parts(doc, owner, &apart, default_score)?.len();
    Ok(words.get(words.len() - left..).unwrap_or_default())
}

fn parts<'a>(
    doc: &mut Document,
    owner: NodeId,
    words: &'a [String],
    default_score: Option<&str>,
) -> Result<&'a [String], Error> {
    let owner_id = doc.attr(owner, "id").unwrap_or_default().to_string();
    let mut id = unique(doc, &format!("{owner_id}-rule"));
    let element = doc.append(owner, "rule");
    let mut rest = words;
    while let Some((word, others)) = rest.split_first() {
        if let Some(given) = word.strip_prefix("$id=") {
            check_id(given)?;
            id = given.to_string();
        } else if let Some(reference) = word.strip_prefix("$id-ref=") {
            doc.set_attr(element, "id-ref", reference);
            return Ok(others);
        } else if let Some(role) = word.strip_prefix("$role=") {
            doc.set_attr(element, "role", role);
        } else {
            break;
        }
        rest = others;
    }
    let (first, others) = rest.split_first().ok_or_else(|| Error::syntax("a rule needs an expression"))?;
    match (score(first), first.strip_suffix(':'), default_score) {
        (Some(points), ..) => {
            doc.set_attr(element, "score", &points);
            rest = others;
        }
        (None, Some(attribute), _) if !attribute.is_empty() => {
            doc.set_attr(element, "score-attribute", attribute);
            rest = others;
        }
        (None, _, Some(points)) => doc.set_attr(element, "score", points),
        _ => return Err(Error::syntax(format!("expected a score before '{first}', such as 100: or -inf:"))),
    }
    let mut operator: Option<&str> = None;
    loop {
        rest = expression(doc, element, &id, rest)?;
        match rest.split_first() {
            Some((word, others)) if word == "and" || word == "or" => {
                if operator.is_some_and(|operator| operator != word) {
                    return Err(Error::syntax("'and' and 'or' cannot be mixed in one rule"));
                }
                operator = Some(word);
                rest = others;
            }
            _ => break,
        }
    }
    if let Some(operator) = operator {
        doc.set_attr(element, "boolean-op", operator);
    }
    doc.set_attr(element, "id", &id);
    Ok(rest)
}

fn expression<'a>(
    doc: &mut Document,
    rule: NodeId,
    rule_id: &str,
    words: &'a [String],
) -> Result<&'a [String], Error> {
    let id = unique(doc, &format!("{rule_id}-expression"));
    let incomplete = || Error::syntax("the rule's expression is not complete");
    let (first, rest) = words.split_first().ok_or_else(incomplete)?;
    if first == "date" {
        return date(doc, rule, &id, rest);
    }
    let (second, rest) = rest.split_first().ok_or_else(incomplete)?;
    if matches!(first.as_str(), "defined" | "not_defined") {
        doc.append_with(rule, "expression", &[("operation", first), ("attribute", second), ("id", &id)]);
        return Ok(rest);
    }
    let (kind, operation) = second.split_once(':').map_or((None, second.as_str()), |(k, o)| (Some(k), o));
    if !COMPARISONS.contains(&operation) {
        return Err(Error::syntax(format!(
            "'{second}' is no comparison, use one of {}",
            COMPARISONS.join(", ")
        )));
    }
    let (value, rest) = rest.split_first().ok_or_else(incomplete)?;
    let parts = [("operation", operation), ("attribute", first), ("value", value), ("id", &id)];
    let element = doc.append_with(rule, "expression", &parts);
    if let Some(kind) = kind {
        doc.set_attr(element, "type", kind);
    }
    Ok(rest)
}

fn date<'a>(doc: &mut Document, rule: NodeId, id: &str, words: &'a [String]) -> Result<&'a [String], Error> {
    let (operation, rest) =
        words.split_first().ok_or_else(|| Error::syntax("'date' needs lt, gt, in or spec"))?;
    let element = doc.append(rule, "date_expression");
    let rest = match operation.as_str() {
        "lt" | "gt" => {
            let (when, rest) =
                rest.split_first().ok_or_else(|| Error::syntax("'date lt' and 'date gt' need a date"))?;
            doc.set_attr(element, "operation", operation);
            doc.set_attr(element, if operation == "lt" { "end" } else { "start" }, when);
            rest
        }
        "in" | "in_range" | "spec" | "date_spec" => {
            let is_spec = operation.ends_with("spec");
            doc.set_attr(element, "operation", if is_spec { "date_spec" } else { "in_range" });
            let count = rest.iter().take_while(|word| word.contains('=')).count();
            let (given, rest) = rest.split_at(count);
            let pairs: Vec<(&str, &str)> = given.iter().filter_map(|word| word.split_once('=')).collect();
            let (ends, parts): (Vec<_>, Vec<_>) =
                pairs.into_iter().partition(|(name, _)| !is_spec && matches!(*name, "start" | "end"));
            if ends.is_empty() && parts.is_empty() {
                return Err(Error::syntax(format!(
                    "'date {operation}' needs what it means, such as hours=9-16"
                )));
            }
            ends.iter().for_each(|(name, value)| doc.set_attr(element, name, value));
            if !parts.is_empty() {
                let kind = if is_spec { "date_spec" } else { "duration" };
                let place = doc.append_with(element, kind, &parts);
                doc.set_attr(place, "id", &format!("{id}-{kind}"));
            }
            rest
        }
        other => return Err(Error::syntax(format!("'date {other}' is not known, use lt, gt, in or spec"))),
    };
    doc.set_attr(element, "id", id);
    Ok(rest)
}
