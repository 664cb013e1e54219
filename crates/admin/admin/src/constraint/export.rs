//! Constraints as data.

use base::is_true;
use cib_model::constraint::{Constraint, Kind, ResourceSet};
use cib_model::role;
use serde::Serialize;
use xml::Document;

use crate::export::Object;
use crate::rule::{Dates, Expression};

/// One constraint.
#[derive(Debug, Serialize)]
pub struct Entry<'a> {
    #[serde(flatten)]
    subject: Subject<'a>,
    attributes: Attributes<'a>,
}

#[derive(Debug, Serialize)]
#[serde(untagged)]
enum Subject<'a> {
    Sets {
        resource_sets: Vec<Set<'a>>,
    },
    Location {
        resource_id: Option<&'a str>,
        resource_pattern: Option<&'a str>,
        role: Option<&'a str>,
    },
    Colocation {
        resource_id: Option<&'a str>,
        with_resource_id: Option<&'a str>,
        node_attribute: Option<&'a str>,
        resource_role: Option<&'a str>,
        with_resource_role: Option<&'a str>,
        resource_instance: Option<i64>,
        with_resource_instance: Option<i64>,
    },
    Order {
        first_resource_id: Option<&'a str>,
        then_resource_id: Option<&'a str>,
        first_action: Option<&'a str>,
        then_action: Option<&'a str>,
        first_resource_instance: Option<i64>,
        then_resource_instance: Option<i64>,
    },
    Ticket {
        resource_id: Option<&'a str>,
        role: Option<&'a str>,
    },
}

#[derive(Debug, Serialize)]
#[serde(untagged)]
enum Attributes<'a> {
    Location {
        constraint_id: Option<&'a str>,
        score: Option<&'a str>,
        node: Option<&'a str>,
        rules: Vec<Expression<'a>>,
        lifetime: Vec<Expression<'a>>,
        resource_discovery: Option<&'a str>,
    },
    Colocation {
        constraint_id: Option<&'a str>,
        score: Option<&'a str>,
        influence: Option<&'a str>,
        lifetime: Vec<Expression<'a>>,
    },
    Order {
        constraint_id: Option<&'a str>,
        symmetrical: Option<bool>,
        require_all: Option<bool>,
        score: Option<&'a str>,
        kind: Option<&'a str>,
    },
    Ticket {
        constraint_id: Option<&'a str>,
        ticket: Option<&'a str>,
        loss_policy: Option<&'a str>,
    },
}

#[derive(Debug, Serialize)]
struct Set<'a> {
    set_id: Option<&'a str>,
    sequential: Option<bool>,
    require_all: Option<bool>,
    ordering: Option<&'a str>,
    action: Option<&'a str>,
    role: Option<&'a str>,
    score: Option<&'a str>,
    kind: Option<&'a str>,
    resources_ids: Vec<&'a str>,
}

/// The lists `location`, `location_set`, `colocation` and so on. Those of other kinds than `kinds` are empty.
pub fn config<'a>(doc: &'a Document, kinds: &[Kind], with_expired: bool) -> Object<String, Vec<Entry<'a>>> {
    let lists =
        Kind::ALL.into_iter().flat_map(|kind| [(kind, false), (kind, true)]).map(|(kind, with_sets)| {
            let chosen = super::listed(doc, kind, with_expired)
                .filter(|one| kinds.contains(&kind) && one.has_sets() == with_sets);
            let entries = chosen.map(|one| Entry { subject: subject(one), attributes: attributes(one) });
            (format!("{}{}", kind.name(), if with_sets { "_set" } else { "" }), entries.collect())
        });
    lists.collect()
}

fn subject(constraint: Constraint<'_>) -> Subject<'_> {
    let attr = |name: &str| constraint.attr(name);
    let role = |name: &str| attr(name).map(role::primary);
    let number = |name: &str| attr(name).and_then(|text| text.parse().ok());
    match constraint.kind() {
        _ if constraint.has_sets() => Subject::Sets { resource_sets: constraint.sets().map(set).collect() },
        Kind::Location => Subject::Location {
            resource_id: attr("rsc"),
            resource_pattern: attr("rsc-pattern"),
            role: role("role"),
        },
        Kind::Colocation => Subject::Colocation {
            resource_id: attr("rsc"),
            with_resource_id: attr("with-rsc"),
            node_attribute: attr("node-attribute"),
            resource_role: role("rsc-role"),
            with_resource_role: role("with-rsc-role"),
            resource_instance: number("rsc-instance"),
            with_resource_instance: number("with-rsc-instance"),
        },
        Kind::Order => Subject::Order {
            first_resource_id: attr("first"),
            then_resource_id: attr("then"),
            first_action: attr("first-action"),
            then_action: attr("then-action"),
            first_resource_instance: number("first-instance"),
            then_resource_instance: number("then-instance"),
        },
        Kind::Ticket => Subject::Ticket { resource_id: attr("rsc"), role: role("rsc-role") },
    }
}

fn attributes(constraint: Constraint<'_>) -> Attributes<'_> {
    let attr = |name: &str| constraint.attr(name);
    let rule = |rule| Expression::new(rule, Dates::Judged);
    let (constraint_id, score) = (attr("id"), attr("score"));
    let lifetime = constraint.lifetime_rules().map(rule).collect();
    match constraint.kind() {
        Kind::Location => Attributes::Location {
            constraint_id,
            score,
            node: attr("node"),
            rules: constraint.rules().map(rule).collect(),
            lifetime,
            resource_discovery: attr("resource-discovery"),
        },
        Kind::Colocation => {
            Attributes::Colocation { constraint_id, score, influence: attr("influence"), lifetime }
        }
        Kind::Order => Attributes::Order {
            constraint_id,
            symmetrical: attr("symmetrical").map(is_true),
            require_all: attr("require-all").map(is_true),
            score,
            kind: attr("kind"),
        },
        Kind::Ticket => {
            Attributes::Ticket { constraint_id, ticket: attr("ticket"), loss_policy: attr("loss-policy") }
        }
    }
}

fn set(set: ResourceSet<'_>) -> Set<'_> {
    Set {
        set_id: set.attr("id"),
        sequential: set.attr("sequential").map(is_true),
        require_all: set.attr("require-all").map(is_true),
        ordering: set.attr("ordering"),
        action: set.attr("action"),
        role: set.attr("role").map(role::primary),
        score: set.attr("score"),
        kind: set.attr("kind"),
        resources_ids: set.members().collect(),
    }
}
