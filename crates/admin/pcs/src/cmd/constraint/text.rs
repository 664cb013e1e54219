//! Constraints as people read them.

use admin::export::sets;
use admin::rule;
use admin::rule::Dates;
use base::is_true;
use cib_model::role;
use xml::{Document, Element};

use super::{is_set, of_kind};

/// Names and values that are shown.
pub(super) type Pairs = Vec<(&'static str, String)>;

/// What is shown of an element, in this order; an empty value counts as none.
fn given(element: Element<'_>, names: &[&'static str]) -> Pairs {
    let shown = |name: &'static str| {
        let value = element.attr(name).filter(|value| !value.is_empty())?;
        let value = match name {
            "symmetrical" | "require-all" | "sequential" => {
                if is_true(value) { "1" } else { "0" }.to_string()
            }
            "role" => role::primary(value).to_string(),
            "kind" => role::capitalize(value),
            _ => value.to_string(),
        };
        Some((name, value))
    };
    names.iter().copied().filter_map(shown).collect()
}

/// Options of a constraint.
pub(super) fn options(constraint: Element<'_>) -> Pairs {
    let names: &[&str] = match constraint.name() {
        "rsc_location" => &["resource-discovery"],
        "rsc_colocation" => &["score", "influence"],
        "rsc_order" => &["symmetrical", "require-all", "score", "kind"],
        _ => &["loss-policy"],
    };
    given(constraint, names)
}

/// Options of a set of resources in a constraint.
pub(super) fn set_options(set: Element<'_>) -> Pairs {
    given(set, &["sequential", "require-all", "ordering", "action", "role", "score", "kind"])
}

/// Ids of the resources in a set.
pub(super) fn members(set: Element<'_>) -> impl Iterator<Item = &str> {
    set.children_named("resource_ref").filter_map(|member| member.attr("id"))
}

/// A role or an action with a blank behind it, or nothing.
pub(super) fn prefix(constraint: Element<'_>, name: &str) -> String {
    constraint.attr(name).map(|value| format!("{} ", role::primary(value))).unwrap_or_default()
}

fn line(pairs: &[(&'static str, String)]) -> Option<String> {
    let shown: Vec<String> = pairs.iter().map(|(name, value)| sets::show(name, value)).collect();
    Some(shown.join(" ")).filter(|line| !line.is_empty())
}

fn indented(lines: impl IntoIterator<Item = String>) -> impl Iterator<Item = String> {
    lines.into_iter().map(|line| format!("  {line}"))
}

/// A score without its sign, and whether it had one.
pub(super) fn split_score(score: &str) -> (bool, &str) {
    score.strip_prefix('-').map_or((false, score), |positive| (true, positive))
}

/// What a constraint that is no set says.
fn sentence(constraint: Element<'_>) -> String {
    let text = |name: &str| constraint.attr(name).unwrap_or_default();
    let before = |name: &str| prefix(constraint, name);
    match constraint.name() {
        "rsc_location" => {
            let (what, subject) = match constraint.attr("rsc") {
                Some(resource) => ("resource", resource),
                None => ("resource pattern", text("rsc-pattern")),
            };
            let subject = format!("{}{what} '{subject}'", before("role"));
            if constraint.child("rule").is_some() {
                return subject;
            }
            let (avoids, score) = split_score(constraint.attr("score").unwrap_or("INFINITY"));
            let verb = if avoids { "avoids" } else { "prefers" };
            format!("{subject} {verb} node '{}' with score {score}", text("node"))
        }
        "rsc_colocation" => format!(
            "{}resource '{}' with {}resource '{}'",
            before("rsc-role"),
            text("rsc"),
            before("with-rsc-role"),
            text("with-rsc")
        ),
        "rsc_order" => format!(
            "{}resource '{}' then {}resource '{}'",
            before("first-action"),
            text("first"),
            before("then-action"),
            text("then")
        ),
        _ => {
            format!("{}resource '{}' depends on ticket '{}'", before("rsc-role"), text("rsc"), text("ticket"))
        }
    }
}

/// One constraint with all that belongs to it.
pub(super) fn one(constraint: Element<'_>, with_ids: bool, dates: Dates) -> Vec<String> {
    let id = |element: Element<'_>, before: &str, after: &str| match element.attr("id").filter(|_| with_ids) {
        Some(id) => format!("{before}{id}{after}"),
        None => String::new(),
    };
    let mut pairs = options(constraint);
    let mut lines = if is_set(constraint) {
        if let Some(ticket) = constraint.attr("ticket") {
            pairs.insert(0, ("ticket", ticket.to_string()));
        }
        vec![format!("Set Constraint:{}", id(constraint, " ", ""))]
    } else {
        pairs.extend(given(constraint, &["node-attribute"]));
        vec![format!("{}{}", sentence(constraint), id(constraint, " (id: ", ")"))]
    };
    // A colocation has the line for its options even when it has none.
    lines
        .extend(indented(line(&pairs).or_else(|| (constraint.name() == "rsc_colocation").then(String::new))));
    let has_lifetime = matches!(constraint.name(), "rsc_location" | "rsc_colocation");
    let lifetime = constraint.child("lifetime").filter(|_| has_lifetime);
    for (title, owner) in [("Rules:", Some(constraint)), ("Lifetime:", lifetime)] {
        let rules: Vec<Element<'_>> =
            owner.into_iter().flat_map(|owner| owner.children_named("rule")).collect();
        if !rules.is_empty() {
            lines.push(format!("  {title}"));
            lines.extend(rules.into_iter().flat_map(|rule| rule::lines(rule, with_ids, 4, dates)));
        }
    }
    for set in constraint.children_named("resource_set") {
        let resources: Vec<String> = members(set).map(|member| format!("'{member}'")).collect();
        lines.push(format!("  Resource Set:{}", id(set, " ", "")));
        lines.push(format!("    Resources: {}", resources.join(", ")));
        lines.extend(line(&set_options(set)).map(|line| format!("    {line}")));
    }
    lines
}

/// Constraints of some kinds under their titles.
pub(super) fn all(
    doc: &Document,
    kinds: &[&str],
    with_ids: bool,
    with_expired: bool,
    dates: Dates,
) -> Vec<String> {
    let mut lines = Vec::new();
    for kind in kinds {
        let title = match *kind {
            "rsc_location" => "Location",
            "rsc_colocation" => "Colocation",
            "rsc_order" => "Order",
            _ => "Ticket",
        };
        let list = of_kind(doc, kind).into_iter().filter(|c| with_expired || !is_expired(*c));
        let (sets, single): (Vec<_>, Vec<_>) = list.partition(|constraint| is_set(*constraint));
        for (title, list) in
            [(format!("{title} Constraints:"), single), (format!("{title} Set Constraints:"), sets)]
        {
            if !list.is_empty() {
                lines.push(title);
                lines.extend(indented(
                    list.into_iter().flat_map(|constraint| one(constraint, with_ids, dates)),
                ));
            }
        }
    }
    lines
}

/// Has every rule of a location constraint expired?
pub(super) fn is_expired(constraint: Element<'_>) -> bool {
    let is_expired = |rule| Dates::Judged.effect(rule) == rule::Effect::Expired;
    constraint.name() == "rsc_location"
        && constraint.child("rule").is_some()
        && constraint.children_named("rule").all(is_expired)
}
