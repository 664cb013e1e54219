//! Constraints over sets of resources.

use std::collections::BTreeSet;

use admin::check::{Check, Force};
use admin::model::schema;
use admin::report::quoted_list;
use admin::values::{is_boolean, is_score};
use admin::{Report, Reports};
use cib_model::find::constraints;
use cib_model::{Pairs, id, role};
use xml::{Document, Element};

use super::of_kind;
use super::order::refuse_one_group;
use super::show::refuse_doubles;
use super::ticket::{check_name, check_policy};
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words::pairs;

/// One set: its resources and its options.
struct Set {
    resources: Vec<String>,
    options: Pairs,
}

pub(super) fn order(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (sets, mut options) = parse(words)?;
    check_names_then_values(context, &options, &["id", "kind", "symmetrical"])?;
    if let Some(kind) = options.value("kind").map(role::capitalize) {
        options.set("kind", &kind);
    }
    if let Some(symmetrical) = options.value("symmetrical").map(str::to_lowercase) {
        options.set("symmetrical", &symmetrical);
    }
    context.change(|context, doc| {
        check_in_turn(context, doc, &sets, &options)?;
        let named: BTreeSet<&str> = sets.iter().flat_map(|set| &set.resources).map(String::as_str).collect();
        refuse_one_group(doc, named)?;
        write(context, doc, "rsc_order", "order_set", &sets, &options)
    })?;
    advise(context, &sets);
    Ok(())
}

pub(super) fn colocation(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (sets, mut options) = parse(words)?;
    check_names_then_values(context, &options, &["id", "influence", "score"])?;
    if !options.has("score") {
        options.set("score", "INFINITY");
    }
    context.change(|context, doc| {
        if options.has("influence") {
            schema::require(&mut context.env(), doc, schema::INFLUENCE, schema::UPGRADED)?;
        }
        check_in_turn(context, doc, &sets, &options)?;
        write(context, doc, "rsc_colocation", "colocation_set", &sets, &options)
    })?;
    advise(context, &sets);
    Ok(())
}

/// Unlike the other kinds it says all that is wrong at once.
pub(super) fn ticket(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (sets, given) = parse(words)?;
    let mut options = given.clone();
    if let Some(policy) = given.value("loss-policy").map(str::to_lowercase) {
        options.set("loss-policy", &policy);
    }
    context.change(|context, doc| {
        let mut issues = Reports::default();
        let named = sets.iter().flat_map(|set| &set.resources).map(String::as_str);
        super::check_resources(doc, named.filter(|name| !id::exists(doc, name)), &mut issues);
        context.settle(issues)?;
        let mut issues = Reports::default();
        for set in &sets {
            super::check_resources(doc, set.resources.iter().map(String::as_str), &mut issues);
            check_options(set, &mut issues);
        }
        check_name(options.value("ticket").unwrap_or_default(), &mut issues);
        Check::new(&given, "", &mut issues).names(&["id", "loss-policy", "ticket"], Force::No);
        super::chosen_id(doc, "constraint id", options.value("id"), &mut issues);
        check_policy(&given, &mut issues);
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
    if tail.iter().any(|word| word == "setoptions") {
        return Err(Failure::usage("Keyword 'setoptions' may be mentioned at most once"));
    }
    let mut sets = Vec::new();
    for part in head.split(|w| w == "set") {
        let (options, resources): (Vec<String>, Vec<String>) =
            part.iter().cloned().partition(|w| w.contains('='));
        let mut options = pairs(&options)?;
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

/// The schema knows fewer words for yes and no than the cluster does.
fn is_schema_boolean(value: &str) -> bool {
    matches!(value, "0" | "1" | "false" | "true")
}

fn check_options(set: &Set, issues: &mut Reports) {
    let mut check = Check::new(&set.options, "set", issues);
    check.names(&["action", "require-all", "role", "sequential"], Force::No);
    check.choice("action", ACTIONS, Force::No);
    check.value("require-all", BOOLEAN, Force::No, is_schema_boolean);
    check.value("role", &quoted_list(ROLES), Force::No, |role| role::ALL.contains(&role));
    check.value("sequential", BOOLEAN, Force::No, is_schema_boolean);
}

/// Checks the id, then each set's options and resources, and ends at the first that is wrong.
fn check_in_turn(context: &mut Context<'_>, doc: &Document, sets: &[Set], options: &Pairs) -> Outcome {
    plainly(context, |issues| super::chosen_id(doc, "constraint id", options.value("id"), issues))?;
    for set in sets {
        let mut issues = Reports::default();
        check_options(set, &mut issues);
        context.settle(issues)?;
        for resource in &set.resources {
            let mut issues = Reports::default();
            super::check_resources(doc, [resource.as_str()].into_iter(), &mut issues);
            context.settle(issues)?;
        }
    }
    Ok(())
}

/// The options of an order or a colocation as a whole.
fn check_names_then_values(context: &mut Context<'_>, options: &Pairs, allowed: &[&str]) -> Outcome {
    plainly(context, |issues| Check::new(options, "", issues).names(allowed, Force::No))?;
    plainly(context, |issues| {
        if let Some(wrong) = options.value("score").filter(|score| !is_score(score)) {
            issues
                .push(Report::new(format!("invalid score '{wrong}', use integer or INFINITY or -INFINITY")));
        }
        let mut check = Check::new(options, "", issues);
        check.value("kind", &quoted_list(KINDS), Force::No, |kind| {
            KINDS.contains(&role::capitalize(kind).as_str())
        });
        check.value("symmetrical", "'0', '1', 'false', 'true'", Force::No, |value| {
            is_schema_boolean(&value.to_lowercase())
        });
        check.value("influence", BOOLEAN, Force::No, is_boolean);
    })
}

/// Checks, and says what is wrong without the closing line.
fn plainly(context: &mut Context<'_>, check: impl FnOnce(&mut Reports)) -> Outcome {
    let mut issues = Reports::default();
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
    use crate::report::Failure;
    use crate::testing::{cib, dummy, run};

    #[test]
    fn a_role_may_be_written_in_small_letters() {
        let doc = cib(&[dummy("A"), dummy("B")].concat());
        let (doc, _) = run(&doc, "constraint colocation set A B role=started").unwrap();
        assert!(doc.to_text().contains("role=\"Started\""), "{}", doc.to_text());
    }

    #[test]
    fn members_of_a_group_are_not_ordered_from_set_to_set() {
        let doc = cib(&format!("<group id='G'>{}{}</group>{}", dummy("A"), dummy("B"), dummy("C")));
        assert_eq!(
            run(&doc, "constraint order set B C set A").unwrap_err(),
            Failure::error("Cannot create an order constraint for resources in the same group")
        );
        assert!(run(&doc, "constraint order set A action=stop set C set A").is_ok());
    }

    #[test]
    fn options_are_written_as_the_schema_wants_them() {
        let doc = cib(&[dummy("A"), dummy("B")].concat());
        let (after, _) =
            run(&doc, "constraint order set A sequential=false B setoptions symmetrical=False").unwrap();
        assert!(
            cib::schema::validate(&after).is_ok() && after.to_text().contains("<resource_ref id=\"B\"/>")
        );
        for wrong in ["sequential=no", "require-all=True", "setoptions symmetrical=off"] {
            assert!(run(&doc, &format!("constraint order set A B {wrong}")).is_err(), "{wrong}");
        }
    }
}
