//! Constraints as text, for listings and for reports about duplicates.

use base::is_true;
use cib_model::constraint::{Constraint, Kind, ResourceSet};
use cib_model::role;
use xml::Element;

use crate::export::sets;
use crate::rule::{self, Dates};

/// Option names and values for display.
pub type Pairs = Vec<(&'static str, String)>;

/// These attributes of an element in this order, without the empty ones.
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
pub fn options(constraint: Constraint<'_>) -> Pairs {
    let names: &[&str] = match constraint.kind() {
        Kind::Location => &["resource-discovery"],
        Kind::Colocation => &["score", "influence"],
        Kind::Order => &["symmetrical", "require-all", "score", "kind"],
        _ => &["loss-policy"],
    };
    given(constraint.element(), names)
}

/// Options of a resource set.
pub fn set_options(set: ResourceSet<'_>) -> Pairs {
    given(set.element(), &["sequential", "require-all", "ordering", "action", "role", "score", "kind"])
}

/// A role or an action followed by a space, or an empty string.
pub fn prefix(constraint: Constraint<'_>, name: &str) -> String {
    constraint.attr(name).map(|value| format!("{} ", role::primary(value))).unwrap_or_default()
}

fn line(pairs: &[(&'static str, String)]) -> Option<String> {
    let shown: Vec<String> = pairs.iter().map(|(name, value)| sets::show(name, value)).collect();
    Some(shown.join(" ")).filter(|line| !line.is_empty())
}

fn indented(lines: impl IntoIterator<Item = String>) -> impl Iterator<Item = String> {
    lines.into_iter().map(|line| format!("  {line}"))
}

/// Whether a score is negative, and the score without its sign.
pub fn split_score(score: &str) -> (bool, &str) {
    score.strip_prefix('-').map_or((false, score), |positive| (true, positive))
}

/// The first line of a constraint without sets.
fn sentence(constraint: Constraint<'_>) -> String {
    let text = |name: &str| constraint.attr(name).unwrap_or_default();
    let before = |name: &str| prefix(constraint, name);
    match constraint.kind() {
        Kind::Location => {
            let (what, subject) = match constraint.attr("rsc") {
                Some(resource) => ("resource", resource),
                None => ("resource pattern", text("rsc-pattern")),
            };
            let subject = format!("{}{what} '{subject}'", before("role"));
            if constraint.has_rules() {
                return subject;
            }
            let (avoids, score) = split_score(constraint.attr("score").unwrap_or("INFINITY"));
            let verb = if avoids { "avoids" } else { "prefers" };
            format!("{subject} {verb} node '{}' with score {score}", text("node"))
        }
        Kind::Colocation => format!(
            "{}resource '{}' with {}resource '{}'",
            before("rsc-role"),
            text("rsc"),
            before("with-rsc-role"),
            text("with-rsc")
        ),
        Kind::Order => format!(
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

/// One constraint with its options, rules and sets.
pub fn one(constraint: Constraint<'_>, with_ids: bool, dates: Dates) -> Vec<String> {
    let id = |element: Element<'_>, before: &str, after: &str| match element.attr("id").filter(|_| with_ids) {
        Some(id) => format!("{before}{id}{after}"),
        None => String::new(),
    };
    let mut pairs = options(constraint);
    let mut lines = if constraint.has_sets() {
        if let Some(ticket) = constraint.attr("ticket") {
            pairs.insert(0, ("ticket", ticket.to_string()));
        }
        vec![format!("Set Constraint:{}", id(constraint.element(), " ", ""))]
    } else {
        pairs.extend(given(constraint.element(), &["node-attribute"]));
        vec![format!("{}{}", sentence(constraint), id(constraint.element(), " (id: ", ")"))]
    };
    // Upstream prints the options line of a colocation even when it is empty.
    lines
        .extend(indented(line(&pairs).or_else(|| (constraint.kind() == Kind::Colocation).then(String::new))));
    let has_lifetime = matches!(constraint.kind(), Kind::Location | Kind::Colocation);
    let lifetime = constraint.lifetime_rules().filter(|_| has_lifetime).collect();
    for (title, rules) in [("Rules:", constraint.rules().collect::<Vec<_>>()), ("Lifetime:", lifetime)] {
        if !rules.is_empty() {
            lines.push(format!("  {title}"));
            lines.extend(rules.into_iter().flat_map(|rule| rule::lines(rule, with_ids, 4, dates)));
        }
    }
    for set in constraint.sets() {
        let resources: Vec<String> = set.members().map(|member| format!("'{member}'")).collect();
        lines.push(format!("  Resource Set:{}", id(set.element(), " ", "")));
        lines.push(format!("    Resources: {}", resources.join(", ")));
        lines.extend(line(&set_options(set)).map(|line| format!("    {line}")));
    }
    lines
}

/// A constraint without sets in one line, as pcs 0.11 shows it.
pub fn summary(constraint: Constraint<'_>, full: bool) -> String {
    let text = |name: &str| constraint.attr(name).unwrap_or_default().to_string();
    let others = |skip: &[&str], before: &str, mark: &str, after: &str| -> Vec<String> {
        let others = other_options(constraint.element(), skip).into_iter();
        others.map(|(name, value)| format!("{before}{name}{mark}{value}{after}")).collect()
    };
    let mut parts = match constraint.kind() {
        Kind::Colocation => {
            let score = format!("(score:{})", text("score"));
            let mut parts = vec![text("rsc"), "with".into(), text("with-rsc"), score];
            parts.extend(others(&["rsc", "with-rsc", "score"], "(", ":", ")"));
            parts
        }
        Kind::Order => {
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
    parts.extend(constraint.attr("id").filter(|_| full).map(|id| format!("(id:{id})")));
    parts.retain(|part| !part.is_empty());
    parts.join(" ")
}

/// The sorted attributes of an element, except its id and those in `skip`.
pub fn other_options(element: Element<'_>, skip: &[&str]) -> Vec<(String, String)> {
    let others = element.attrs().filter(|(name, _)| *name != "id" && !skip.contains(name));
    let mut list: Vec<(String, String)> = others.map(|(n, v)| (n.to_string(), v.to_string())).collect();
    list.sort();
    list
}
