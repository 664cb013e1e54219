//! The constraint listings of pcs 0.11. See [`crate::dialect`].

use std::collections::BTreeMap;

use admin::constraint::is_expired;
use admin::constraint::text::{self, other_options};
use admin::rule::Dates;
use cib_model::constraint::{self, Constraint, Kind, of_kind};
use cib_model::role;
use xml::{Document, Element};

use crate::cmd::text_v011::rule_lines;

/// Each kind has its title, even if it has no constraints.
pub(in crate::cmd) fn lines(
    doc: &Document,
    kinds: &[Kind],
    full: bool,
    with_expired: bool,
    dates: Dates,
) -> Vec<String> {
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
            lines.extend(Locations { doc, full, with_expired, dates }.by_resource(&[]));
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

/// The constraints that name a resource: first those of its clone and then its own, each by kind, and last those with sets.
pub(super) fn references(doc: &Document, resource: &str) -> Vec<String> {
    const KINDS: [Kind; 4] = [Kind::Colocation, Kind::Location, Kind::Order, Kind::Ticket];
    let ids = admin::constraint::references(doc, resource);
    let is_found = |one: &Constraint<'_>| ids.contains(&one.id());

    let mut single = Vec::from_iter(KINDS.into_iter().flat_map(|kind| of_kind(doc, kind)));
    single.retain(|one| !one.has_sets());
    single.sort_by_key(|one| one.resources().any(|id| id == resource));
    let mut with_sets = Vec::from_iter(constraint::all(doc).filter(|one| one.has_sets()));
    with_sets.sort_by_key(|one| one.id());

    let found = single.into_iter().chain(with_sets).filter(is_found);
    let mut lines = vec![format!("Resource: {resource}")];
    lines.extend(found.map(|one| format!("  {}", one.id())));
    if ids.is_empty() {
        lines.push("  No Matches.".into());
    }
    lines
}

/// What a location constraint applies to: whether that is a pattern, and its text. The text is empty for sets.
type Target<'a> = (bool, &'a str);

fn target(constraint: Constraint<'_>) -> Target<'_> {
    match constraint.attr("rsc-pattern") {
        Some(pattern) => (true, pattern),
        None => (false, constraint.attr("rsc").unwrap_or_default()),
    }
}

fn target_text((is_pattern, name): Target<'_>) -> String {
    format!("Resource{}: {name}", if is_pattern { " pattern" } else { "" })
}

/// A listing of location constraints.
pub(super) struct Locations<'a> {
    pub doc: &'a Document,
    pub full: bool,
    pub with_expired: bool,
    pub dates: Dates,
}

impl<'a> Locations<'a> {
    /// The constraints of these targets, or of all if there are none.
    pub fn by_resource(&self, only: &[Target<'_>]) -> Vec<String> {
        let mut lines = Vec::new();
        for (target, list) in self.groups().filter(|(target, _)| only.is_empty() || only.contains(target)) {
            let on_nodes = Vec::from_iter(list.iter().copied().filter(|one| one.attr("node").is_some()));
            let node = |one: Constraint<'_>| format!("Node: {}", one.attr("node").unwrap_or_default());
            let own =
                [self.by_sign(&on_nodes, ["Enabled on", "Disabled on"], node), self.rules(list)].concat();
            if !own.is_empty() {
                lines.push(format!("  {}", target_text(target)));
                lines.extend(own);
            }
        }
        lines
    }

    /// The constraints of these nodes, or of all if there are none. All rules follow.
    pub fn by_node(&self, only: &[String]) -> Vec<String> {
        let mut nodes: BTreeMap<&str, Vec<Constraint<'_>>> = BTreeMap::new();
        for constraint in of_kind(self.doc, Kind::Location) {
            nodes.entry(constraint.attr("node").unwrap_or_default()).or_default().push(constraint);
        }
        nodes.retain(|node, _| only.is_empty() || only.iter().any(|name| name == node));

        let mut lines = Vec::new();
        for (node, list) in nodes {
            lines.push(format!("  Node: {node}"));
            lines.extend(
                self.by_sign(&list, ["Allowed to run", "Not allowed to run"], |one| target_text(target(one))),
            );
        }
        for (target, list) in self.groups().filter(|(_, list)| list.iter().any(|one| one.has_rules())) {
            lines.push(format!("  {}", target_text(target)));
            lines.extend(self.rules(list));
        }
        lines
    }

    /// The constraints of each target. Patterns come first.
    fn groups(&self) -> impl Iterator<Item = (Target<'a>, Vec<Constraint<'a>>)> {
        let mut groups: BTreeMap<(bool, &str), Vec<Constraint<'a>>> = BTreeMap::new();
        for constraint in of_kind(self.doc, Kind::Location) {
            let (is_pattern, name) = target(constraint);
            groups.entry((!is_pattern, name)).or_default().push(constraint);
        }
        groups.into_iter().map(|((is_resource, name), list)| ((!is_resource, name), list))
    }

    /// Constraints that prefer, then those that avoid, each under its title.
    fn by_sign(
        &self,
        list: &[Constraint<'_>],
        titles: [&str; 2],
        subject: impl Fn(Constraint<'_>) -> String,
    ) -> Vec<String> {
        let mut lines = Vec::new();
        for (title, avoids) in titles.into_iter().zip([false, true]) {
            let is_here =
                |one: &&Constraint<'_>| text::split_score(one.attr("score").unwrap_or("0")).0 == avoids;
            let line = |one: &Constraint<'_>| format!("      {} {}", subject(*one), details(*one, self.full));
            let own: Vec<String> = list.iter().filter(is_here).map(line).collect();
            if !own.is_empty() {
                lines.push(format!("    {title}:"));
                lines.extend(own);
            }
        }
        lines
    }

    fn rules(&self, mut list: Vec<Constraint<'_>>) -> Vec<String> {
        list.sort_by_key(|constraint| constraint.id());
        let mut lines = Vec::new();
        for constraint in list.into_iter().filter(|constraint| constraint.has_rules()) {
            let is_expired = self.dates == Dates::Judged && is_expired(constraint);
            if is_expired && !self.with_expired {
                continue;
            }

            // Rules that are not yet in effect are not marked.
            let (state, dates) =
                if is_expired { (" (expired)", Dates::Judged) } else { ("", Dates::AsWritten) };
            let discovery = constraint.attr("resource-discovery");
            let discovery =
                discovery.map(|value| format!(" (resource-discovery={value})")).unwrap_or_default();
            lines.push(format!("    Constraint{state}: {}{discovery}", constraint.id()));
            lines.extend(constraint.rules().flat_map(|rule| rule_lines(rule, self.full, 6, dates)));
        }
        lines
    }
}

/// The score and the options of a location constraint.
fn details(constraint: Constraint<'_>, full: bool) -> String {
    let named = |name: &str, mark: &str| {
        constraint.attr(name).map(|value| format!("({name}{mark}{})", role::primary(value)))
    };
    let score = format!("(score:{})", constraint.attr("score").unwrap_or("0"));
    let parts =
        [Some(score), named("role", ":"), named("resource-discovery", "="), id(constraint.element(), full)];
    Vec::from_iter(parts.into_iter().flatten()).join(" ")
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
