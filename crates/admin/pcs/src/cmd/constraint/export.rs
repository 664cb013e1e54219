//! Constraints for programs: JSON, and the commands that make the same again.

use admin::export::{Json, commands, pairs, word, words};
use admin::rule;
use admin::rule::Dates;
use base::is_true;
use cib_model::role;
use xml::{Document, Element};

use super::{is_set, of_kind, text};
use crate::context::Context;

const ALL: [(&str, &str); 4] = [
    ("location", "rsc_location"),
    ("colocation", "rsc_colocation"),
    ("order", "rsc_order"),
    ("ticket", "rsc_ticket"),
];

fn chosen<'a>(doc: &'a Document, kind: &'a str, kinds: &[&str], with_expired: bool) -> Vec<Element<'a>> {
    let all = if kinds.contains(&kind) { of_kind(doc, kind) } else { Vec::new() };
    all.into_iter().filter(|constraint| with_expired || !text::is_expired(*constraint)).collect()
}

/// Constraints of some kinds; the others are there as empty lists.
pub(super) fn json(doc: &Document, kinds: &[&str], with_expired: bool) -> Json {
    let mut members = Vec::new();
    for (name, kind) in ALL {
        let (sets, single): (Vec<_>, Vec<_>) =
            chosen(doc, kind, kinds, with_expired).into_iter().partition(|constraint| is_set(*constraint));
        members.push((name.to_string(), Json::list(single.into_iter().map(one))));
        members.push((format!("{name}_set"), Json::list(sets.into_iter().map(with_sets))));
    }
    Json::map(members)
}

fn boolean(value: Option<&str>) -> Json {
    value.map_or(Json::Null, |value| Json::Bool(is_true(value)))
}

fn role_of(element: Element<'_>, name: &str) -> Json {
    element.attr(name).map(role::primary).into()
}

fn one(constraint: Element<'_>) -> Json {
    let attr = |name: &str| Json::from(constraint.attr(name));
    let number = |name: &str| Json::number(constraint.attr(name));
    let own = ("attributes", attributes(constraint));
    match constraint.name() {
        "rsc_location" => Json::map([
            ("resource_id", attr("rsc")),
            ("resource_pattern", attr("rsc-pattern")),
            ("role", role_of(constraint, "role")),
            own,
        ]),
        "rsc_colocation" => Json::map([
            ("resource_id", attr("rsc")),
            ("with_resource_id", attr("with-rsc")),
            ("node_attribute", attr("node-attribute")),
            ("resource_role", role_of(constraint, "rsc-role")),
            ("with_resource_role", role_of(constraint, "with-rsc-role")),
            ("resource_instance", number("rsc-instance")),
            ("with_resource_instance", number("with-rsc-instance")),
            own,
        ]),
        "rsc_order" => Json::map([
            ("first_resource_id", attr("first")),
            ("then_resource_id", attr("then")),
            ("first_action", attr("first-action")),
            ("then_action", attr("then-action")),
            ("first_resource_instance", number("first-instance")),
            ("then_resource_instance", number("then-instance")),
            own,
        ]),
        _ => Json::map([("resource_id", attr("rsc")), ("role", role_of(constraint, "rsc-role")), own]),
    }
}

fn attributes(constraint: Element<'_>) -> Json {
    let attr = |name: &str| Json::from(constraint.attr(name));
    let id = ("constraint_id", attr("id"));
    let lifetime = constraint.child("lifetime");
    let rules = |owner: Option<Element<'_>>| {
        Json::list(
            owner
                .into_iter()
                .flat_map(|owner| owner.children_named("rule"))
                .map(|rule| rule::json(rule, Dates::Judged)),
        )
    };
    match constraint.name() {
        "rsc_location" => Json::map([
            id,
            ("score", attr("score")),
            ("node", attr("node")),
            ("rules", rules(Some(constraint))),
            ("lifetime", rules(lifetime)),
            ("resource_discovery", attr("resource-discovery")),
        ]),
        "rsc_colocation" => Json::map([
            id,
            ("score", attr("score")),
            ("influence", attr("influence")),
            ("lifetime", rules(lifetime)),
        ]),
        "rsc_order" => Json::map([
            id,
            ("symmetrical", boolean(constraint.attr("symmetrical"))),
            ("require_all", boolean(constraint.attr("require-all"))),
            ("score", attr("score")),
            ("kind", attr("kind")),
        ]),
        _ => Json::map([id, ("ticket", attr("ticket")), ("loss_policy", attr("loss-policy"))]),
    }
}

fn with_sets(constraint: Element<'_>) -> Json {
    let set = |set: Element<'_>| {
        let attr = |name: &str| Json::from(set.attr(name));
        Json::map([
            ("set_id", attr("id")),
            ("sequential", boolean(set.attr("sequential"))),
            ("require_all", boolean(set.attr("require-all"))),
            ("ordering", attr("ordering")),
            ("action", attr("action")),
            ("role", role_of(set, "role")),
            ("score", attr("score")),
            ("kind", attr("kind")),
            ("resources_ids", Json::list(text::members(set).map(Json::from))),
        ])
    };
    let sets = Json::list(constraint.children_named("resource_set").map(set));
    Json::map([("resource_sets", sets), ("attributes", attributes(constraint))])
}

/// Commands that make constraints of some kinds; what no command can make is named in a warning.
pub(super) fn cmd(context: &mut Context<'_>, doc: &Document, kinds: &[&str], with_expired: bool) -> String {
    for set in chosen(doc, "rsc_location", kinds, with_expired).into_iter().filter(|c| is_set(*c)) {
        context.warn(format!(
            "Location set constraint with id '{}' configured but it's not supported by this command. {OMITTED}",
            set.attr("id").unwrap_or_default()
        ));
    }
    let mut all = Vec::new();
    for (_, kind) in ALL {
        let (sets, single): (Vec<_>, Vec<_>) =
            chosen(doc, kind, kinds, with_expired).into_iter().partition(|constraint| is_set(*constraint));
        for constraint in single.into_iter().chain(sets) {
            match command(context, constraint) {
                Ok(made) => all.extend(made),
                Err(why) => context.warn(format!("{why} {OMITTED}")),
            }
        }
    }
    commands(&all)
}

const OMITTED: &str = "Command for creating the constraint is omitted.";

/// The commands for one constraint, or why there is none.
fn command(context: &mut Context<'_>, constraint: Element<'_>) -> Result<Vec<String>, String> {
    let id = constraint.attr("id").unwrap_or_default();
    let kind = constraint.name().trim_start_matches("rsc_");
    let missing = |what: String| {
        Err(format!("{what} detected in constraint '{id}' but not supported by this command."))
    };
    if matches!(kind, "location" | "colocation")
        && constraint.child("lifetime").is_some_and(|lifetime| lifetime.child("rule").is_some())
    {
        return missing("Lifetime configuration".into());
    }
    if kind == "location" {
        return match constraint.attr("role") {
            Some(_) => missing("Resource role".into()),
            None if is_set(constraint) => Ok(Vec::new()),
            None => Ok(location(context, constraint)),
        };
    }
    if constraint.attrs().any(|(name, _)| name.ends_with("-instance")) {
        return missing("Resource instance(s)".into());
    }
    let own = text::options(constraint);
    let unsupported = |name: &str| match (kind, is_set(constraint)) {
        ("colocation", _) => name == "influence",
        ("order", true) => !matches!(name, "symmetrical" | "kind"),
        _ => false,
    };
    let odd = own.iter().map(|(name, _)| *name).find(|name| unsupported(name));
    let odd = constraint.attr("node-attribute").map(|_| "node-attribute").or(odd);
    if let Some(name) = odd {
        return missing(format!("Option '{name}'"));
    }
    let mut options = vec![("id", id.to_string())];
    options.extend(own);
    if is_set(constraint) {
        options.extend(constraint.attr("ticket").map(|ticket| ("ticket", ticket.to_string())));
        let mut lines = vec![format!("pcs -- constraint {kind}")];
        for set in constraint.children_named("resource_set") {
            lines.push(set_words(set)?);
        }
        lines.push(format!("  setoptions {}", pairs(options)));
        return Ok(vec![admin::export::command(&lines)]);
    }
    let lines = [format!("pcs -- constraint {}", sides(constraint, kind)), format!("  {}", pairs(options))];
    Ok(vec![admin::export::command(&lines)])
}

/// The part of a command that names the resources.
fn sides(constraint: Element<'_>, kind: &str) -> String {
    let side = |before: &str, name: &str| {
        format!("{}{}", text::prefix(constraint, before), word(constraint.attr(name).unwrap_or_default()))
    };
    match kind {
        "colocation" => {
            format!("colocation add {} with {}", side("rsc-role", "rsc"), side("with-rsc-role", "with-rsc"))
        }
        "order" => format!("order {} then {}", side("first-action", "first"), side("then-action", "then")),
        _ => format!(
            "ticket add {} {}",
            word(constraint.attr("ticket").unwrap_or_default()),
            side("rsc-role", "rsc")
        ),
    }
}

fn set_words(set: Element<'_>) -> Result<String, String> {
    let options = text::set_options(set);
    let known = ["action", "require-all", "role", "sequential"];
    if let Some((name, _)) = options.iter().find(|(name, _)| !known.contains(name)) {
        return Err(format!(
            "Option '{name}' detected in resource set '{}' but not supported by this command.",
            set.attr("id").unwrap_or_default()
        ));
    }
    let line = format!("  set {} {}", words(text::members(set)), pairs(options));
    Ok(line.trim_end().to_string())
}

fn location(context: &mut Context<'_>, constraint: Element<'_>) -> Vec<String> {
    let text = |name: &str| constraint.attr(name).unwrap_or_default();
    let resource = match constraint.attr("rsc") {
        Some(resource) => word(&format!("resource%{resource}")),
        None => word(&format!("regexp%{}", text("rsc-pattern"))),
    };
    let discovery = text::options(constraint);
    let rules: Vec<Element<'_>> = constraint.children_named("rule").collect();
    if rules.is_empty() {
        let score = constraint.attr("score").unwrap_or("INFINITY");
        let [id, node, score] = [text("id"), text("node"), &format!("score={score}")].map(word);
        let mut lines = vec![format!("pcs -- constraint location add {id} {resource} {node} {score}")];
        if !discovery.is_empty() {
            lines.push(format!("  {}", pairs(discovery)));
        }
        return vec![admin::export::command(&lines)];
    }
    if rules.len() > 1 {
        context.warn(format!(
            "Constraint '{}' contains more than one rule, which is no longer supported. Instead, each rule will be \
             put in a separate constraint.",
            text("id")
        ));
    }
    let one = |(at, rule): (usize, Element<'_>)| {
        let mut options = vec![("id", rule.attr("id").unwrap_or_default().to_string())];
        // The id of the constraint can be given to one of the new ones only.
        if at == 0 {
            options.push(("constraint-id", text("id").to_string()));
        }
        options.extend(discovery.iter().cloned());
        options.extend(rule.attr("role").map(|role| ("role", role::primary(role).to_string())));
        let score = ["score", "score-attribute"].into_iter().find_map(|name| Some((name, rule.attr(name)?)));
        options.extend(score.map(|(name, value)| (name, value.to_string())));
        admin::export::command(&[
            format!("pcs -- constraint location {resource} rule"),
            format!("  {}", pairs(options)),
            format!("  {}", word(&rule::string(rule))),
        ])
    };
    rules.into_iter().enumerate().map(one).collect()
}
