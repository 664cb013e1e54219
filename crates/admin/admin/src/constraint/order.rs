//! Order constraints: one action waits for another.

use std::collections::BTreeSet;

use cib_model::constraint::{self, Constraint, Kind};
use cib_model::{Pairs, find};
use xml::Document;

use super::{invalid_choice, new_id, refuse_plain_duplicates, require_resource, require_score};
use crate::report::common;
use crate::values::is_boolean;
use crate::{Env, Error, Report, Severity, reports};

reports! {
    pub enum OrderReport {
        /// `strictness` is the `kind` or `score` option.
        Adding { first: String, then: String, strictness: (String, String), options: Vec<(String, String)> } = Other(
            "Adding {first} {then} ({}: {}) (Options: {})",
            strictness.0,
            strictness.1,
            options.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(" ")
        ),
        SameGroup = CannotSetOrderConstraintsForResourcesInTheSameGroup(
            "Cannot create an order constraint for resources in the same group"
        ),
        NoMatch = Other("No matching resources found in ordering list"),
    }
}

pub(super) const KINDS: &[&str] = &["Optional", "Mandatory", "Serialize"];
const OPTIONS: &[&str] = &["id", "kind", "require-all", "score", "symmetrical"];

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Action {
    #[default]
    Start,
    Stop,
    Promote,
    Demote,
}

impl Action {
    pub(super) const ALL: [Action; 4] = [Action::Start, Action::Stop, Action::Promote, Action::Demote];

    pub fn name(self) -> &'static str {
        match self {
            Action::Start => "start",
            Action::Stop => "stop",
            Action::Promote => "promote",
            Action::Demote => "demote",
        }
    }

    pub fn parse(name: &str) -> Option<Action> {
        Action::ALL.into_iter().find(|action| action.name() == name)
    }
}

#[derive(Debug, Clone, Default)]
pub struct NewOrder {
    pub first: String,
    pub first_action: Action,
    pub then: String,
    pub then_action: Action,
    /// `id`, `kind`, `require-all`, `score` and `symmetrical`.
    pub options: Pairs,
}

pub fn add(env: &mut Env<'_>, new: &NewOrder) -> Result<(), Error> {
    let (first, then) = (new.first.as_str(), new.then.as_str());
    let mut options = new.options.clone();
    let symmetrical = options.take("symmetrical");
    options.set("first-action", new.first_action.name());
    options.set("then-action", new.then_action.name());
    options.0.extend(symmetrical.map(|value| ("symmetrical".into(), value.to_lowercase())));
    let is_strictness = |name: &str| matches!(name, "score" | "kind");
    let strictness = options.iter().find(|(name, _)| is_strictness(name));
    env.change(|env, doc| {
        require_resource(env, doc, first)?;
        require_resource(env, doc, then)?;
        refuse_same_group(doc, [first, then])?;
        new.options.iter().try_for_each(|(name, value)| check_option(env, name, value))?;
        let suffix = strictness.map_or("mandatory", |(_, value)| value);
        let id = new_id(doc, options.value("id"), &format!("order-{first}-{then}-{suffix}"))?;
        let others = options.iter().filter(|(name, _)| *name != "id");
        let attributes =
            [("first", first), ("then", then)].into_iter().chain(others).chain([("id", id.as_str())]);
        let element = constraint::append(doc, Kind::Order, attributes);
        refuse_plain_duplicates(env, doc, element, |order| {
            let resources = ["first", "then"].map(|name| order.attr(name).unwrap_or_default().to_string());
            (
                resources,
                ["first-action", "then-action"]
                    .map(|name| order.attr(name).unwrap_or("start").to_lowercase()),
            )
        })?;
        let (name, value) = strictness.unwrap_or(("kind", "Mandatory"));
        env.info(OrderReport::Adding {
            first: first.into(),
            then: then.into(),
            strictness: (name.into(), value.into()),
            options: options.0.iter().filter(|(name, _)| !is_strictness(name)).cloned().collect(),
        });
        Ok(())
    })
}

fn check_option(env: &mut Env<'_>, name: &str, value: &str) -> Result<(), Error> {
    let invalid = |allowed: &[&str]| Err(Error::Failed(invalid_choice(name, value, allowed.join(", "))));
    match name {
        "symmetrical" if !super::set::is_schema_boolean(&value.to_lowercase()) => invalid(&["true", "false"]),
        "kind" if !KINDS.contains(&value) => invalid(KINDS),
        "require-all" if !is_boolean(value) => invalid(&["true", "false"]),
        "score" => {
            require_score(value)?;
            env.report(Report {
                severity: Severity::Deprecation,
                ..common::deprecated_option(name, &[""; 0], "")
            });
            Ok(())
        }
        _ if OPTIONS.contains(&name) => Ok(()),
        _ => common::invalid_options(&[name], OPTIONS.iter().copied(), "")
            .map_or(Ok(()), |report| env.refuse(report)),
    }
}

/// The members of a group are already ordered.
pub(super) fn refuse_same_group<'a>(
    doc: &Document,
    resources: impl IntoIterator<Item = &'a str>,
) -> Result<(), Error> {
    let parents = resources.into_iter().filter_map(|id| doc.parent(find::resource(doc, id)?));
    let mut seen = BTreeSet::new();
    if parents.filter(|parent| doc.name(*parent) == "group").all(|group| seen.insert(group)) {
        return Ok(());
    }
    Err(Error::failed(OrderReport::SameGroup))
}

/// Removes resources from all order constraints.
pub fn delete(env: &mut Env<'_>, resources: &[String]) -> Result<(), Error> {
    env.change(|_, doc| {
        let mut is_found = false;
        for resource in resources {
            let all = constraint::of_kind(doc, Kind::Order).filter(|order| order.mentions(resource));
            let orders: Vec<_> = all.map(Constraint::node).collect();
            is_found |= !orders.is_empty();
            super::drop_resource(doc, &orders, resource);
        }
        if is_found { Ok(()) } else { Err(Error::failed(OrderReport::NoMatch)) }
    })
}
