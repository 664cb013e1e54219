//! Constraints over sets of resources.

use xml::{Document, Element};

use super::of_kind;
use super::order::same_group;
use super::show::refuse_doubles;
use super::ticket::LOSS_POLICIES;
use crate::check::{Check, Force};
use crate::context::Context;
use crate::model::{constraints, id, role, schema};
use crate::report::{Failure, Issue, Issues, Outcome, quoted_list};
use crate::words::{Pairs, is_boolean, is_score, pairs};

/// One set: its resources and its options.
struct Set {
    resources: Vec<String>,
    options: Pairs,
}

pub(super) fn order(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (sets, mut options) = parse(words)?;
    plainly(context, |issues| check_constraint(&options, &["id", "kind", "symmetrical"], issues))?;
    if let Some(kind) = options.value("kind").map(role::capitalize) {
        options.set("kind", &kind);
    }
    context.change(|context, doc| {
        check_in_turn(context, doc, &sets, &options)?;
        for set in &sets {
            let members = &set.resources;
            let crowded = members
                .iter()
                .enumerate()
                .any(|(i, a)| members.iter().skip(i + 1).any(|b| same_group(doc, a, b)));
            if crowded {
                return Err(Failure::error(
                    "Cannot create an order constraint for resources in the same group",
                ));
            }
        }
        write(context, doc, "rsc_order", "order_set", &sets, &options)
    })?;
    advise(context, &sets);
    Ok(())
}

pub(super) fn colocation(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (sets, mut options) = parse(words)?;
    plainly(context, |issues| check_constraint(&options, &["id", "influence", "score"], issues))?;
    if !options.has("score") {
        options.set("score", "INFINITY");
    }
    context.change(|context, doc| {
        if options.has("influence") {
            schema::require(context, doc, schema::INFLUENCE, schema::UPGRADED)?;
        }
        check_in_turn(context, doc, &sets, &options)?;
        write(context, doc, "rsc_colocation", "colocation_set", &sets, &options)
    })?;
    advise(context, &sets);
    Ok(())
}

/// Unlike the other kinds it says all that is wrong at once.
pub(super) fn ticket(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (sets, mut options) = parse(words)?;
    if let Some(policy) = options.value("loss-policy").map(str::to_lowercase) {
        options.set("loss-policy", &policy);
    }
    context.change(|context, doc| {
        let mut issues = Issues::default();
        let named = sets.iter().flat_map(|set| &set.resources).map(String::as_str);
        super::check_resources(doc, named.filter(|name| !id::exists(doc, name)), &mut issues);
        context.settle(issues)?;
        let mut issues = Issues::default();
        for set in &sets {
            super::check_resources(doc, set.resources.iter().map(String::as_str), &mut issues);
            check_options(set, &mut issues);
        }
        if options.value("ticket").is_none_or(str::is_empty) {
            issues.push(Issue::new("required option 'ticket' is missing"));
        }
        check_constraint(&options, &["id", "loss-policy", "ticket"], &mut issues);
        super::chosen_id(doc, "constraint id", options.value("id"), &mut issues);
        context.settle(issues)?;
        write(context, doc, "rsc_ticket", "ticket_set", &sets, &options)
    })
}

/// One resource has nothing to be in order or together with.
fn advise(context: &mut Context<'_>, sets: &[Set]) {
    if let [Set { resources, .. }] = sets
        && let [alone] = resources.as_slice()
    {
        context.info(format!(
            "Hint: missing a second resource: with '{alone}' alone, the constraint changes nothing"
        ));
    }
}

/// Reads sets, and the options of the constraint.
fn parse(words: &[String]) -> Result<(Vec<Set>, Pairs), Failure> {
    let (head, tail) = match words.iter().position(|w| w == "setoptions") {
        Some(at) => (words.get(..at).unwrap_or_default(), words.get(at + 1..).unwrap_or_default()),
        None => (words, &[] as &[String]),
    };
    let mut sets = Vec::new();
    for part in head.split(|w| w == "set") {
        let resources: Vec<String> = part.iter().take_while(|w| !w.contains('=')).cloned().collect();
        let mut options = pairs(part.get(resources.len()..).unwrap_or_default())?;
        if let Some(role) =
            options.value("role").map(role::capitalize).filter(|role| role::ALL.contains(&&**role))
        {
            options.set("role", &role);
        }
        if resources.is_empty() {
            return Err(Failure::USAGE);
        }
        sets.push(Set { resources, options });
    }
    Ok((sets, pairs(tail)?))
}

const ACTIONS: &[&str] = &["start", "stop", "promote", "demote"];
const KINDS: &[&str] = &["Optional", "Mandatory", "Serialize"];
const ROLES: &[&str] = &["Promoted", "Started", "Stopped", "Unpromoted"];
const BOOLEAN: &str = "a boolean value: '0', '1', 'false', 'true'";

fn check_options(set: &Set, issues: &mut Issues) {
    let mut check = Check::new(&set.options, "set", issues);
    check.names(&["action", "require-all", "role", "sequential"], Force::No);
    check.choice("action", ACTIONS, Force::No);
    check.value("require-all", BOOLEAN, Force::No, is_boolean);
    check.value("role", &quoted_list(ROLES), Force::No, |role| role::ALL.contains(&role));
    check.value("sequential", BOOLEAN, Force::No, is_boolean);
}

/// Checks the id, then each set's options and resources, and ends at the first that is wrong.
fn check_in_turn(context: &mut Context<'_>, doc: &Document, sets: &[Set], options: &Pairs) -> Outcome {
    plainly(context, |issues| super::chosen_id(doc, "constraint id", options.value("id"), issues))?;
    for set in sets {
        let mut issues = Issues::default();
        check_options(set, &mut issues);
        context.settle(issues)?;
        for resource in &set.resources {
            let mut issues = Issues::default();
            super::check_resources(doc, [resource.as_str()].into_iter(), &mut issues);
            context.settle(issues)?;
        }
    }
    Ok(())
}

fn check_constraint(options: &Pairs, allowed: &[&str], issues: &mut Issues) {
    for (name, value) in options.iter() {
        let (fits, hint) = match name {
            _ if !allowed.contains(&name) => {
                let list = quoted_list(allowed);
                issues.push(Issue::new(format!("invalid option '{name}', allowed options are: {list}")));
                continue;
            }
            "score" if !is_score(value) => {
                issues.push(Issue::new(format!(
                    "invalid score '{value}', use integer or INFINITY or -INFINITY"
                )));
                continue;
            }
            "kind" => (KINDS.contains(&role::capitalize(value).as_str()), quoted_list(KINDS)),
            "symmetrical" => (is_boolean(value), quoted_list(["0", "1", "false", "true"])),
            "influence" => (is_boolean(value), BOOLEAN.to_string()),
            "loss-policy" => (LOSS_POLICIES.contains(&value), quoted_list(LOSS_POLICIES)),
            _ => continue,
        };
        if !fits {
            issues.push(Issue::new(format!("'{value}' is not a valid {name} value, use {hint}")));
        }
    }
}

/// Checks, and says what is wrong without the closing line.
fn plainly(context: &mut Context<'_>, check: impl FnOnce(&mut Issues)) -> Outcome {
    let mut issues = Issues::default();
    check(&mut issues);
    if issues.0.is_empty() {
        return Ok(());
    }
    crate::show_issues(context, &issues.0);
    Err(Failure::Exit(1))
}

fn write(
    context: &mut Context<'_>,
    doc: &mut Document,
    element: &str,
    prefix: &str,
    sets: &[Set],
    options: &Pairs,
) -> Outcome {
    let constraint_id = match options.value("id") {
        Some(given) => given.to_string(),
        None => id::unique(doc, &format!("{prefix}_{}", initials(sets))),
    };
    let top = constraints(doc);
    let constraint = doc.append(top, element);
    for (name, value) in options.iter().filter(|(name, _)| *name != "id") {
        doc.set_attr(constraint, name, value);
    }
    doc.set_attr(constraint, "id", &constraint_id);
    let new_roles = role::new_names(doc);
    for set in sets {
        let set_id = id::unique(doc, &format!("{constraint_id}_set"));
        let node = doc.append(constraint, "resource_set");
        for (name, value) in set.options.iter() {
            let value = match name {
                "role" => role::for_cib(value, new_roles).to_string(),
                _ => value.to_string(),
            };
            doc.set_attr(node, name, &value);
        }
        doc.set_attr(node, "id", &set_id);
        for resource in &set.resources {
            doc.append_with(node, "resource_ref", &[("id", resource)]);
        }
    }
    let own = members(doc.element(constraint));
    let same = |other: &Element<'_>| {
        let is_of_ticket = other.attr("ticket") == doc.attr(constraint, "ticket");
        other.id() != constraint && is_of_ticket && members(*other) == own
    };
    let doubles: Vec<Element<'_>> = of_kind(doc, element).into_iter().filter(same).collect();
    refuse_doubles(context, &doubles)
}

/// The resources of each set of a constraint.
fn members(constraint: Element<'_>) -> Vec<Vec<&str>> {
    constraint.children_named("resource_set").map(|set| super::text::members(set).collect()).collect()
}

/// First and last letters of the first three resources, as generated ids have them.
fn initials(sets: &[Set]) -> String {
    sets.iter()
        .flat_map(|s| &s.resources)
        .take(3)
        .flat_map(|r| r.chars().next().into_iter().chain(r.chars().last()))
        .collect()
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, dummy, run};

    #[test]
    fn a_role_may_be_written_in_small_letters() {
        let doc = cib(&[dummy("A"), dummy("B")].concat());
        let (doc, _) = run(&doc, "constraint colocation set A B role=started").unwrap();
        assert!(doc.to_text().contains("role=\"Started\""), "{}", doc.to_text());
    }
}
