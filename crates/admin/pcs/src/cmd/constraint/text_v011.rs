//! The constraint listings of pcs 0.11. See [`crate::dialect`].

use std::collections::BTreeMap;

use admin::constraint::is_expired;
use admin::constraint::text::{self, other_options};
use admin::rule::{self, Dates};
use cib_model::constraint::{Constraint, Kind, of_kind};
use cib_model::role;
use xml::{Document, Element};

/// Each kind has its title, even if it has no constraints.
pub(super) fn lines(doc: &Document, kinds: &[Kind], full: bool, with_expired: bool) -> Vec<String> {
    let mut lines = Vec::new();
    for (kind, title) in [
        (Kind::Location, "Location"),
        (Kind::Order, "Ordering"),
        (Kind::Colocation, "Colocation"),
        (Kind::Ticket, "Ticket"),
    ] {
        if !kinds.contains(&kind) {
            continue;
        }
        lines.push(format!("{title} Constraints:"));
        if kind == Kind::Location {
            lines.extend(places(doc, full, with_expired));
            continue;
        }
        let (sets, single): (Vec<_>, Vec<_>) = of_kind(doc, kind).partition(|c| c.has_sets());
        lines.extend(single.into_iter().map(|constraint| format!("  {}", text::summary(constraint, full))));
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

/// Location constraints by resource. Patterns come first.
fn places(doc: &Document, full: bool, with_expired: bool) -> Vec<String> {
    let mut groups: BTreeMap<(bool, &str), Vec<Constraint<'_>>> = BTreeMap::new();
    for constraint in of_kind(doc, Kind::Location).filter(|c| !c.has_sets()) {
        let pattern = constraint.attr("rsc-pattern").map(|pattern| (false, pattern));
        let key = pattern.unwrap_or((true, constraint.attr("rsc").unwrap_or_default()));
        groups.entry(key).or_default().push(constraint);
    }
    let mut lines = Vec::new();
    for ((is_resource, name), mut list) in groups {
        let mut own = Vec::new();
        for (title, avoids) in [("Enabled on", false), ("Disabled on", true)] {
            let here = |c: &&Constraint<'_>| {
                c.attr("node").is_some() && text::split_score(c.attr("score").unwrap_or("0")).0 == avoids
            };
            let nodes: Vec<String> = list.iter().filter(here).map(|c| node(*c, full)).collect();
            if !nodes.is_empty() {
                own.push(format!("    {title}:"));
                own.extend(nodes);
            }
        }
        list.sort_by_key(|constraint| constraint.attr("id"));
        for constraint in list.into_iter().filter(|constraint| constraint.has_rules()) {
            let is_expired = is_expired(constraint);
            if is_expired && !with_expired {
                continue;
            }
            let discovery = constraint.attr("resource-discovery");
            let discovery =
                discovery.map(|value| format!(" (resource-discovery={value})")).unwrap_or_default();
            let state = if is_expired { " (expired)" } else { "" };
            own.push(format!("    Constraint{state}: {}{discovery}", constraint.id()));
            let rules = constraint.rules().flat_map(|rule| rule::lines(rule, full, 6, Dates::Judged));
            own.extend(rules.map(|line| line.replace("(id: ", "(id:")));
        }
        if !own.is_empty() {
            lines.push(format!("  Resource{}: {name}", if is_resource { "" } else { " pattern" }));
            lines.extend(own);
        }
    }
    lines
}

fn node(constraint: Constraint<'_>, full: bool) -> String {
    let named = |name: &str, mark: &str| {
        constraint.attr(name).map(|value| format!("({name}{mark}{})", role::primary(value)))
    };
    let score = format!("(score:{})", constraint.attr("score").unwrap_or("0"));
    let parts =
        [Some(score), named("role", ":"), named("resource-discovery", "="), id(constraint.element(), full)];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    format!("      Node: {} {}", constraint.attr("node").unwrap_or_default(), parts.join(" "))
}

/// A constraint with sets, in the syntax of commands.
fn of_sets(constraint: Constraint<'_>, full: bool) -> String {
    let options = |element: Element<'_>| {
        other_options(element, &[]).into_iter().map(|(name, value)| format!("{name}={value}"))
    };
    let mut parts: Vec<String> = Vec::new();
    for set in constraint.sets() {
        parts.push("set".into());
        parts.extend(set.members().map(str::to_string));
        parts.extend(options(set.element()));
        parts.extend(id(set.element(), full));
    }
    let own: Vec<String> = options(constraint.element()).collect();
    if !own.is_empty() {
        parts.push("setoptions".into());
        parts.extend(own);
    }
    parts.extend(id(constraint.element(), full));
    parts.join(" ")
}
