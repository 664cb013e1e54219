//! Order, colocation and ticket constraints over sets of resources.

use std::collections::BTreeSet;

use cib_model::constraint::{self, Constraint, Kind};
use cib_model::{Pairs, id, role};
use xml::Document;

use super::order::{Action, KINDS, refuse_same_group};
use super::{ROLES, check_id, check_resource, duplicates, refuse_duplicates, ticket};
use crate::check::{Check, Force};
use crate::report::{common, quoted_list};
use crate::schema;
use crate::values::is_boolean;
use crate::{Env, Error, Report, Reports, reports};

reports! {
    pub enum SetReport {
        NoSets = EmptyResourceSetList("Resource set list is empty"),
        EmptySet = EmptyResourceSet("Resource set is empty"),
        SingleResource { resource_id: String } =
            Other("missing a second resource: with only '{resource_id}', the constraint has no effect"),
    }
}

const BOOLEAN: &str = "a boolean value: '0', '1', 'false', 'true'";

#[derive(Debug, Clone, Default)]
pub struct ResourceSet {
    pub resources: Vec<String>,
    /// `action`, `require-all`, `role` and `sequential`.
    pub options: Pairs,
}

#[derive(Debug, Clone, Default)]
pub struct NewSetConstraint {
    pub sets: Vec<ResourceSet>,
    /// Options of the constraint as a whole.
    pub options: Pairs,
}

impl NewSetConstraint {
    fn resources(&self) -> impl Iterator<Item = &str> {
        self.sets.iter().flat_map(|set| &set.resources).map(String::as_str)
    }

    fn require_resources(&self) -> Result<(), Error> {
        if self.sets.is_empty() {
            Err(Report::new(SetReport::NoSets).into())
        } else if self.sets.iter().any(|set| set.resources.is_empty()) {
            Err(Report::new(SetReport::EmptySet).into())
        } else {
            Ok(())
        }
    }

    /// The options of the constraint, with their values spelled as the schema requires.
    fn stored_options(&self) -> Pairs {
        let stored = |(name, value): (&str, &str)| {
            let value = match name {
                "kind" => role::capitalize(value),
                "symmetrical" | "loss-policy" => value.to_lowercase(),
                _ => value.to_string(),
            };
            (name.to_string(), value)
        };
        Pairs(self.options.iter().map(stored).collect())
    }
}

pub fn add_order(env: &mut Env<'_>, new: &NewSetConstraint) -> Result<(), Error> {
    new.require_resources()?;
    check_constraint_options(env, &new.options, &["id", "kind", "symmetrical"])?;
    env.change(|env, doc| {
        check_in_turn(env, doc, new)?;
        refuse_same_group(doc, new.resources().collect::<BTreeSet<_>>())?;
        write(env, doc, Kind::Order, new)
    })?;
    hint_if_single(env, new);
    Ok(())
}

pub fn add_colocation(env: &mut Env<'_>, new: &NewSetConstraint) -> Result<(), Error> {
    new.require_resources()?;
    check_constraint_options(env, &new.options, &["id", "influence", "score"])?;
    let mut new = new.clone();
    if !new.options.has("score") {
        new.options.set("score", "INFINITY");
    }
    env.change(|env, doc| {
        if new.options.has("influence") {
            schema::require(env, doc, schema::INFLUENCE, schema::UPGRADED)?;
        }
        check_in_turn(env, doc, &new)?;
        write(env, doc, Kind::Colocation, &new)
    })?;
    hint_if_single(env, &new);
    Ok(())
}

/// Unlike the other kinds, this reports all errors together once the resources are known to exist.
pub fn add_ticket(env: &mut Env<'_>, new: &NewSetConstraint) -> Result<(), Error> {
    new.require_resources()?;
    env.change(|env, doc| {
        let missing = new.resources().filter(|id| !id::exists(doc, id));
        env.settle(Reports(missing.filter_map(|id| check_resource(doc, id)).collect()))?;
        let mut found = Reports::default();
        for set in &new.sets {
            found.extend(set.resources.iter().filter_map(|id| check_resource(doc, id)));
            found.extend(check_set_options(set).0);
        }
        found.extend(ticket::check_name(new.options.value("ticket").unwrap_or_default()));
        Check::new(&new.options, "", &mut found).names(&["id", "loss-policy", "ticket"], Force::No);
        found.extend(check_id(doc, "constraint id", new.options.value("id")));
        ticket::check_policy(&new.options, &mut found);
        env.settle(found)?;
        write(env, doc, Kind::Ticket, new)
    })
}

fn hint_if_single(env: &mut Env<'_>, new: &NewSetConstraint) {
    if let [resource] = new.resources().collect::<Vec<_>>()[..] {
        env.hint(SetReport::SingleResource { resource_id: resource.into() });
    }
}

/// The schema accepts fewer spellings of a boolean than Pacemaker does.
pub(super) fn is_schema_boolean(value: &str) -> bool {
    matches!(value, "0" | "1" | "false" | "true")
}

fn check_set_options(set: &ResourceSet) -> Reports {
    let mut found = Reports::default();
    let mut check = Check::new(&set.options, "set", &mut found);
    check.names(&["action", "require-all", "role", "sequential"], Force::No);
    check.choice("action", &Action::ALL.map(Action::name), Force::No);
    check.value("require-all", BOOLEAN, Force::No, is_schema_boolean);
    check.value("role", &quoted_list(ROLES), Force::No, |role| {
        role::ALL.contains(&role::capitalize(role).as_str())
    });
    check.value("sequential", BOOLEAN, Force::No, is_schema_boolean);
    found
}

/// Checks the id, then the options and resources of each set, and stops at the first error.
fn check_in_turn(env: &mut Env<'_>, doc: &Document, new: &NewSetConstraint) -> Result<(), Error> {
    fail_on(env, check_id(doc, "constraint id", new.options.value("id")))?;
    for set in &new.sets {
        env.settle(check_set_options(set))?;
        for resource in &set.resources {
            env.settle(Reports(check_resource(doc, resource).into_iter().collect()))?;
        }
    }
    Ok(())
}

/// Checks the names and then the values of the options of an order or colocation.
fn check_constraint_options(env: &mut Env<'_>, options: &Pairs, allowed: &[&str]) -> Result<(), Error> {
    let mut found = Reports::default();
    Check::new(options, "", &mut found).names(allowed, Force::No);
    fail_on(env, found.0)?;
    let mut found = Reports(options.value("score").and_then(common::invalid_score).into_iter().collect());
    let mut check = Check::new(options, "", &mut found);
    check.value("kind", &quoted_list(KINDS), Force::No, |kind| {
        KINDS.contains(&role::capitalize(kind).as_str())
    });
    check.value("symmetrical", "'0', '1', 'false', 'true'", Force::No, |value| {
        is_schema_boolean(&value.to_lowercase())
    });
    check.value("influence", BOOLEAN, Force::No, is_boolean);
    fail_on(env, found.0)
}

fn fail_on(env: &mut Env<'_>, errors: Vec<Report>) -> Result<(), Error> {
    if errors.is_empty() { Ok(()) } else { Err(env.fail(errors)) }
}

fn write(env: &mut Env<'_>, doc: &mut Document, kind: Kind, new: &NewSetConstraint) -> Result<(), Error> {
    let mut options = new.stored_options();
    let id = options.take("id").unwrap_or_else(|| {
        // A generated id has the first and last letters of the first three resources.
        let letters =
            new.resources().take(3).flat_map(|id| id.chars().next().into_iter().chain(id.chars().last()));
        id::unique(doc, &format!("{}_set_{}", kind.name(), letters.collect::<String>()))
    });
    let element = constraint::append(doc, kind, options.iter().chain([("id", id.as_str())]));
    let new_role_names = role::new_names(doc);
    for set in &new.sets {
        let set_id = id::unique(doc, &format!("{id}_set"));
        let node = doc.append(element, "resource_set");
        for (name, value) in set.options.iter() {
            match name {
                "role" => doc.set_attr(node, name, role::for_cib(&role::capitalize(value), new_role_names)),
                _ => doc.set_attr(node, name, value),
            }
        }
        doc.set_attr(node, "id", &set_id);
        for resource in &set.resources {
            doc.append_with(node, "resource_ref", &[("id", resource)]);
        }
    }
    let is_same = |new: Constraint<'_>, other: Constraint<'_>| {
        new.attr("ticket") == other.attr("ticket") && members(new) == members(other)
    };
    refuse_duplicates(env, &duplicates(doc, element, is_same))
}

fn members(constraint: Constraint<'_>) -> Vec<Vec<&str>> {
    constraint.sets().map(|set| set.members().collect()).collect()
}
