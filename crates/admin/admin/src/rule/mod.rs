//! Converts rules between text and XML. (Pacemaker Explained, "Rules".)

mod check;
mod export;
mod parse;
mod text;

pub use check::{Allowed, RuleReport, check, read};
use cib_model::{id, role};
pub use export::Expression;
pub use parse::{ParseError, parse};
pub use text::{Dates, Effect, lines, meaning, string};
use xml::{Document, NodeId};

/// `months=3`.
pub type DatePart = (String, String);

/// A parsed condition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Condition {
    All(Vec<Condition>),
    Any(Vec<Condition>),
    Defined { attribute: String, not: bool },
    Compare { attribute: String, operation: String, kind: Option<String>, value: String },
    Before(String),
    After(String),
    InRange { start: Option<String>, end: Option<String>, duration: Vec<DatePart> },
    DateSpec(Vec<DatePart>),
    Resource { class: Option<String>, provider: Option<String>, kind: Option<String> },
    Operation { name: String, interval: Option<String> },
}

impl Condition {
    /// Whether the condition consists only of resource expressions.
    pub fn selects_only_agents(&self) -> bool {
        match self {
            Condition::All(parts) | Condition::Any(parts) => parts.iter().all(Condition::selects_only_agents),
            other => matches!(other, Condition::Resource { .. }),
        }
    }
}

/// Adds a rule below `owner`; `attributes` are those of `<rule>` itself (score, role).
pub fn build(
    doc: &mut Document,
    owner: NodeId,
    rule_id: Option<&str>,
    attributes: &[(&str, &str)],
    condition: &Condition,
) -> NodeId {
    let rule = match condition {
        Condition::All(parts) => nested(doc, owner, rule_id, "and", parts),
        Condition::Any(parts) => nested(doc, owner, rule_id, "or", parts),
        single => nested(doc, owner, rule_id, "and", std::slice::from_ref(single)),
    };
    for (name, value) in attributes {
        doc.set_attr(rule, name, value);
    }
    rule
}

fn nested(
    doc: &mut Document,
    owner: NodeId,
    rule_id: Option<&str>,
    operator: &str,
    parts: &[Condition],
) -> NodeId {
    let rule_id = rule_id.map_or_else(|| id_below(doc, owner, "rule"), str::to_string);
    let rule = doc.append_with(owner, "rule", &[("id", &rule_id), ("boolean-op", operator)]);
    for part in parts {
        expression(doc, rule, part);
    }
    rule
}

/// `<id of the owner>-<suffix>`.
fn id_below(doc: &Document, owner: NodeId, suffix: &str) -> String {
    let owner = doc.attr(owner, "id").unwrap_or_default();
    id::unique(doc, &id::sanitize(&format!("{owner}-{suffix}")))
}

/// The suffix of a condition's id.
fn suffix(condition: &Condition) -> String {
    match condition {
        Condition::Resource { class, provider, kind } => {
            let parts = [class, provider, kind].into_iter().flatten().map(String::as_str);
            format!("rsc-{}", parts.collect::<Vec<_>>().join("-"))
        }
        Condition::Operation { name, .. } => format!("op-{name}"),
        _ => "expr".to_string(),
    }
}

fn expression(doc: &mut Document, rule: NodeId, condition: &Condition) {
    let (name, attributes): (&str, Vec<(&str, Option<&str>)>) = match condition {
        Condition::All(parts) | Condition::Any(parts) => {
            let operator = if matches!(condition, Condition::All(_)) { "and" } else { "or" };
            let inner = nested(doc, rule, None, operator, parts);
            if !role::schema_at_least(doc, (3, 9)) {
                // Older schemas require a score, although only that of the outermost rule is used.
                doc.set_attr(inner, "score", "0");
            }
            return;
        }
        Condition::Defined { attribute, not } => {
            let operation = if *not { "not_defined" } else { "defined" };
            ("expression", vec![("attribute", Some(attribute)), ("operation", Some(operation))])
        }
        Condition::Compare { attribute, operation, kind, value } => {
            let kind = match kind.as_deref() {
                Some("integer") if !role::schema_at_least(doc, (3, 5)) => Some("number"),
                kind => kind,
            };
            let attributes = [
                ("attribute", Some(&**attribute)),
                ("operation", Some(operation)),
                ("value", Some(value)),
                ("type", kind),
            ];
            ("expression", attributes.to_vec())
        }
        Condition::After(start) => {
            ("date_expression", vec![("operation", Some("gt")), ("start", Some(start))])
        }
        Condition::Before(end) => ("date_expression", vec![("operation", Some("lt")), ("end", Some(end))]),
        Condition::InRange { start, end, .. } => (
            "date_expression",
            vec![("operation", Some("in_range")), ("start", start.as_deref()), ("end", end.as_deref())],
        ),
        Condition::DateSpec(_) => ("date_expression", vec![("operation", Some("date_spec"))]),
        Condition::Resource { class, provider, kind } => (
            "rsc_expression",
            vec![("class", class.as_deref()), ("provider", provider.as_deref()), ("type", kind.as_deref())],
        ),
        Condition::Operation { name, interval } => {
            ("op_expression", vec![("name", Some(&**name)), ("interval", interval.as_deref())])
        }
    };
    let own_id = id_below(doc, rule, &suffix(condition));
    let element = doc.append_with(rule, name, &[("id", &own_id)]);
    for (name, value) in attributes {
        if let Some(value) = value {
            doc.set_attr(element, name, value);
        }
    }
    let (name, suffix, parts) = match condition {
        Condition::InRange { duration, .. } if !duration.is_empty() => ("duration", "duration", duration),
        Condition::DateSpec(parts) => ("date_spec", "datespec", parts),
        _ => return,
    };
    let part_id = id_below(doc, element, suffix);
    let inner = doc.append_with(element, name, &[("id", &part_id)]);
    for (key, value) in parts {
        doc.set_attr(inner, key, value);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn built_rules_read_back() {
        for text in [
            "#uname eq n1 and date gt 2020-01-01",
            "defined a or (b gt integer 3 and not_defined c)",
            "date in_range 2020-01-01 to duration weeks=2",
            "date-spec hours=1-2",
            "resource ocf::Dummy and op monitor interval=10s",
        ] {
            let mut doc = Document::parse("<cib validate-with='pacemaker-3.9'><l id='l'/></cib>").unwrap();
            let owner = doc.find_id(doc.root(), "l").unwrap();
            let rule = build(&mut doc, owner, None, &[("score", "INFINITY")], &parse(text).unwrap());
            assert_eq!(string(doc.element(rule)), text);
            assert_eq!(doc.attr(rule, "id"), Some("l-rule"));
        }
    }
}
