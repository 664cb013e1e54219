//! Constraints as pcs 0.11 showed them, for who still reads them so.

use std::collections::BTreeMap;

use admin::rule;
use admin::rule::Dates;
use cib_model::role;
use xml::{Document, Element};

use super::{is_set, of_kind, other_options, text};

/// Each kind has its title, also when there is none.
pub(super) fn lines(doc: &Document, kinds: &[&str], full: bool, with_expired: bool) -> Vec<String> {
    let mut lines = Vec::new();
    for (kind, title) in [
        ("rsc_location", "Location"),
        ("rsc_order", "Ordering"),
        ("rsc_colocation", "Colocation"),
        ("rsc_ticket", "Ticket"),
    ] {
        if !kinds.contains(&kind) {
            continue;
        }
        lines.push(format!("{title} Constraints:"));
        if kind == "rsc_location" {
            lines.extend(places(doc, full, with_expired));
            continue;
        }
        let (sets, single): (Vec<_>, Vec<_>) = of_kind(doc, kind).into_iter().partition(|c| is_set(*c));
        lines.extend(single.into_iter().map(|constraint| format!("  {}", sentence(constraint, full))));
        if !sets.is_empty() {
            lines.push("  Resource Sets:".into());
            lines.extend(sets.into_iter().map(|constraint| format!("    {}", of_sets(constraint, full))));
        }
    }
    lines
}

fn id(element: Element<'_>, full: bool) -> Option<String> {
    element.attr("id").filter(|_| full).map(|id| format!("(id:{id})"))
}

/// Where resources may be, by resource; patterns come first.
fn places(doc: &Document, full: bool, with_expired: bool) -> Vec<String> {
    let mut groups: BTreeMap<(bool, &str), Vec<Element<'_>>> = BTreeMap::new();
    for constraint in of_kind(doc, "rsc_location").into_iter().filter(|c| !is_set(*c)) {
        let pattern = constraint.attr("rsc-pattern").map(|pattern| (false, pattern));
        let key = pattern.unwrap_or((true, constraint.attr("rsc").unwrap_or_default()));
        groups.entry(key).or_default().push(constraint);
    }
    let mut lines = Vec::new();
    for ((is_resource, name), mut list) in groups {
        let mut own = Vec::new();
        for (title, avoids) in [("Enabled on", false), ("Disabled on", true)] {
            let here = |c: &&Element<'_>| {
                c.attr("node").is_some() && text::split_score(c.attr("score").unwrap_or("0")).0 == avoids
            };
            let nodes: Vec<String> = list.iter().filter(here).map(|c| node(*c, full)).collect();
            if !nodes.is_empty() {
                own.push(format!("    {title}:"));
                own.extend(nodes);
            }
        }
        list.sort_by_key(|constraint| constraint.attr("id"));
        for constraint in list.into_iter().filter(|constraint| constraint.child("rule").is_some()) {
            let is_expired = text::is_expired(constraint);
            if is_expired && !with_expired {
                continue;
            }
            let discovery = constraint.attr("resource-discovery");
            let discovery =
                discovery.map(|value| format!(" (resource-discovery={value})")).unwrap_or_default();
            let state = if is_expired { " (expired)" } else { "" };
            own.push(format!(
                "    Constraint{state}: {}{discovery}",
                constraint.attr("id").unwrap_or_default()
            ));
            let rules =
                constraint.children_named("rule").flat_map(|rule| rule::lines(rule, full, 6, Dates::Judged));
            own.extend(rules.map(|line| line.replace("(id: ", "(id:")));
        }
        if !own.is_empty() {
            lines.push(format!("  Resource{}: {name}", if is_resource { "" } else { " pattern" }));
            lines.extend(own);
        }
    }
    lines
}

fn node(constraint: Element<'_>, full: bool) -> String {
    let named = |name: &str, mark: &str| {
        constraint.attr(name).map(|value| format!("({name}{mark}{})", role::primary(value)))
    };
    let score = format!("(score:{})", constraint.attr("score").unwrap_or("0"));
    let parts = [Some(score), named("role", ":"), named("resource-discovery", "="), id(constraint, full)];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    format!("      Node: {} {}", constraint.attr("node").unwrap_or_default(), parts.join(" "))
}

/// What a constraint between two resources, or on a ticket, says.
fn sentence(constraint: Element<'_>, full: bool) -> String {
    let text = |name: &str| constraint.attr(name).unwrap_or_default().to_string();
    let others = |skip: &[&str], before: &str, mark: &str, after: &str| -> Vec<String> {
        let others = other_options(constraint, skip).into_iter();
        others.map(|(name, value)| format!("{before}{name}{mark}{value}{after}")).collect()
    };
    let mut parts = match constraint.name() {
        "rsc_colocation" => {
            let score = format!("(score:{})", text("score"));
            let mut parts = vec![text("rsc"), "with".into(), text("with-rsc"), score];
            parts.extend(others(&["rsc", "with-rsc", "score"], "(", ":", ")"));
            parts
        }
        "rsc_order" => {
            let weight = match (constraint.attr("kind"), constraint.attr("score")) {
                (None, Some(score)) => format!("(score:{score})"),
                (kind, _) => format!("(kind:{})", kind.unwrap_or("Mandatory")),
            };
            let mut parts = vec![
                text("first-action"),
                text("first"),
                "then".into(),
                text("then-action"),
                text("then"),
                weight,
            ];
            if constraint.attr("symmetrical").is_some_and(|value| !base::is_true(value)) {
                parts.push("(non-symmetrical)".into());
            }
            let shown = ["first", "then", "first-action", "then-action", "score", "kind", "symmetrical"];
            let options = others(&shown, "", "=", "").join(" ");
            parts.extend((!options.is_empty()).then(|| format!("(Options: {options})")));
            parts
        }
        _ => {
            let mut parts = vec![text("rsc-role"), text("rsc")];
            parts.extend(others(&["rsc-role", "rsc"], "", "=", ""));
            parts
        }
    };
    parts.extend(id(constraint, full));
    parts.retain(|part| !part.is_empty());
    parts.join(" ")
}

/// A constraint on sets of resources, as it is typed.
fn of_sets(constraint: Element<'_>, full: bool) -> String {
    let options = |element: Element<'_>| {
        other_options(element, &[]).into_iter().map(|(name, value)| format!("{name}={value}"))
    };
    let mut parts: Vec<String> = Vec::new();
    for set in constraint.children_named("resource_set") {
        parts.push("set".into());
        parts.extend(text::members(set).map(str::to_string));
        parts.extend(options(set));
        parts.extend(id(set, full));
    }
    let own: Vec<String> = options(constraint).collect();
    if !own.is_empty() {
        parts.push("setoptions".into());
        parts.extend(own);
    }
    parts.extend(id(constraint, full));
    parts.join(" ")
}
