//! Rules as text: for listings, and in the syntax of commands.

use base::ExitCode;
use base::iso8601::Zone;
use cib_model::role;
use xml::Element;

use crate::export::sets;

/// Whether a rule with a date in it is in effect now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    NotYet,
    InEffect,
    Expired,
    /// The rule has no date expression, or more than one.
    Unknown,
}

impl Effect {
    /// The label after a title. It is empty for rules that are in effect.
    pub fn label(self) -> &'static str {
        match self {
            Effect::NotYet => " (not yet in effect)",
            Effect::Expired => " (expired)",
            Effect::InEffect | Effect::Unknown => "",
        }
    }

    pub fn word(self) -> &'static str {
        match self {
            Effect::NotYet => "NOT_YET_IN_EFFECT",
            Effect::InEffect => "IN_EFFECT",
            Effect::Expired => "EXPIRED",
            Effect::Unknown => "UNKNOWN",
        }
    }
}

/// Whether a listing evaluates dates. Only the listings of constraints and of defaults do; the others do not change unless
/// the configuration does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dates {
    Judged,
    AsWritten,
}

impl Dates {
    /// The current state of a rule, if dates are evaluated.
    pub fn effect(self, rule: Element<'_>) -> Effect {
        if self == Dates::AsWritten {
            return Effect::Unknown;
        }
        let now = Zone::Local(sys::clock::utc_offset_s).time(sys::clock::now_s());
        match status::state_of_rule(rule, now) {
            Ok((_, ExitCode::OK)) => Effect::InEffect,
            Ok((_, ExitCode::EXPIRED)) => Effect::Expired,
            Ok((_, ExitCode::NOT_YET_IN_EFFECT)) => Effect::NotYet,
            _ => Effect::Unknown,
        }
    }
}

/// The attributes except the id, as sorted `name=value` texts. Roles have their current names.
fn attributes(element: Element<'_>) -> Vec<String> {
    let today = |(name, value)| (name, if name == "role" { role::primary(value) } else { value });
    let mut all: Vec<(&str, &str)> = element.attrs().filter(|(name, _)| *name != "id").map(today).collect();
    all.sort_unstable();
    all.into_iter().map(|(name, value)| sets::show(name, value)).collect()
}

/// Lines that describe a rule and what is in it; `with_ids` shows ids.
pub fn lines(rule: Element<'_>, with_ids: bool, indent: usize, dates: Dates) -> Vec<String> {
    let pad = " ".repeat(indent);
    let id = |element: Element<'_>| match with_ids {
        true => format!(" (id: {})", element.attr("id").unwrap_or_default()),
        false => String::new(),
    };
    let label = dates.effect(rule).label();
    let head =
        [format!("{pad}Rule{label}:")].into_iter().chain(attributes(rule)).collect::<Vec<_>>().join(" ");
    let mut all = vec![format!("{head}{}", id(rule))];
    for child in rule.children() {
        if child.name() == "rule" {
            all.extend(lines(child, with_ids, indent + 2, dates));
            continue;
        }
        let part = |name: &str, title: &str| {
            child
                .child(name)
                .map(|part| format!("{pad}    {title}: {}{}", attributes(part).join(" "), id(part)))
        };
        match (child.name(), child.attr("operation")) {
            ("date_expression", Some("date_spec")) => {
                all.push(format!("{pad}  Expression:{}", id(child)));
                all.extend(part("date_spec", "Date Spec"));
            }
            ("date_expression", Some("in_range")) if child.child("duration").is_some() => {
                let start = child.attr("start").map(|start| format!(" {start}")).unwrap_or_default();
                all.push(format!("{pad}  Expression: date in_range{start} to duration{}", id(child)));
                all.extend(part("duration", "Duration"));
            }
            _ => all.push(format!("{pad}  Expression: {}{}", string(child), id(child))),
        }
    }
    all
}

/// A rule or a condition in the syntax of commands.
pub fn string(part: Element<'_>) -> String {
    let attr = |name: &str| part.attr(name).unwrap_or_default();
    match part.name() {
        "rule" => {
            let operator = format!(" {} ", part.attr("boolean-op").unwrap_or("and"));
            let one = |child: Element<'_>| match child.name() {
                "rule" => format!("({})", string(child)),
                _ => string(child),
            };
            part.children().map(one).collect::<Vec<_>>().join(&operator)
        }
        "expression" => match part.attr("value") {
            None => format!("{} {}", attr("operation"), attr("attribute")),
            Some(value) => {
                let kind = part.attr("type").map(|kind| format!("{kind} ")).unwrap_or_default();
                format!("{} {} {kind}{}", attr("attribute"), attr("operation"), sets::quote(value, " "))
            }
        },
        "op_expression" => {
            let interval = part.attr("interval").map(|i| format!(" interval={i}")).unwrap_or_default();
            format!("op {}{interval}", attr("name"))
        }
        "rsc_expression" => format!("resource {}:{}:{}", attr("class"), attr("provider"), attr("type")),
        _ => date(part),
    }
}

/// A text that two rules share when they differ only in the order of their conditions, or in naming the type `string`.
pub fn meaning(part: Element<'_>) -> String {
    let attr = |name: &str| part.attr(name).unwrap_or_default();
    match (part.name(), part.attr("value")) {
        ("rule", _) => {
            let mut all: Vec<String> = part.children().map(|inner| format!("({})", meaning(inner))).collect();
            all.sort();
            all.join(part.attr("boolean-op").unwrap_or("and"))
        }
        ("expression", Some(value)) => {
            [attr("attribute"), attr("operation"), part.attr("type").unwrap_or("string"), value].join(" ")
        }
        _ => string(part),
    }
}

fn date(part: Element<'_>) -> String {
    let operation = part.attr("operation").unwrap_or_default();
    let inner = |name: &str| part.child(name).map(|inner| attributes(inner).join(" "));
    let moment = |name: &str| part.attr(name).map(moment);
    let words: Vec<Option<String>> = match operation {
        "date_spec" => vec![Some("date-spec".into()), inner("date_spec")],
        "in_range" => vec![
            Some("date in_range".into()),
            moment("start"),
            Some("to".into()),
            moment("end"),
            inner("duration").map(|duration| format!("duration {duration}")),
        ],
        _ => vec![Some(format!("date {operation}")), moment("start"), moment("end")],
    };
    words.into_iter().flatten().collect::<Vec<_>>().join(" ")
}

/// A date as one argument: without spaces, and with `T` between date and time.
fn moment(text: &str) -> String {
    let is_mark = |c: char| "TZ:.+-".contains(c);
    let mut out = String::new();
    for word in text.split_whitespace() {
        let joins = out.is_empty() || out.ends_with(is_mark) || word.starts_with(is_mark);
        if !joins {
            out.push(if out.contains('T') { ' ' } else { 'T' });
        }
        out.push_str(word);
    }
    out
}

#[cfg(test)]
mod tests {
    use xml::Document;

    use super::*;

    #[test]
    fn rules_as_lines() {
        let doc = Document::parse(
            "<rule id='r' boolean-op='and' score='5'><rule id='s' boolean-op='or'><expression id='a' attribute='x' \
             operation='eq' value='a b'/><date_expression id='b' operation='gt' start='2999-01-01 10:00 Z'/></rule>\
             <date_expression id='c' operation='date_spec'><date_spec id='d' hours='1'/></date_expression></rule>",
        )
        .unwrap();
        assert_eq!(
            lines(doc.root_element(), true, 0, Dates::Judged),
            [
                "Rule: boolean-op=and score=5 (id: r)",
                "  Rule (not yet in effect): boolean-op=or (id: s)",
                "    Expression: x eq \"a b\" (id: a)",
                "    Expression: date gt 2999-01-01T10:00Z (id: b)",
                "  Expression: (id: c)",
                "    Date Spec: hours=1 (id: d)",
            ]
        );
    }
}
