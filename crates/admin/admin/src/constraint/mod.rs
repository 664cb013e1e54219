//! Constraints: where resources run, in which order, together with what, and under which ticket.
//!
//! Upstream's older commands stop at the first error, and its newer ones report all errors together. Each operation here
//! follows its counterpart.

pub mod colocation;
mod export;
pub mod location;
pub mod order;
pub mod set;
pub mod text;
pub mod ticket;
mod update;

use std::collections::BTreeSet;

use cib_model::constraint::{self, Constraint, Kind};
use cib_model::{find, id, removal};
pub use export::config;
pub use update::{Editable, editable, update};
use xml::{Document, NodeId};

use crate::report::{Common, common, quoted_list, strings};
use crate::resource::removal::Removed;
use crate::rule::{Dates, Effect};
use crate::{Env, Error, Report, Reports, reports};

reports! {
    pub enum ConstraintReport {
        MultiInstance { resource_id: String, parent_type: &'static str, parent_id: String } =
            ResourceForConstraintIsMultiinstance(
                "{resource_id} is a {parent_type} resource, you should use the {parent_type} id: {parent_id} when \
                 adding constraints"
            ),
        DuplicateList { lines: Vec<String> } = DuplicateConstraintsList(
            "Duplicate constraints:{}",
            lines.iter().map(|line| format!("\n  {line}")).collect::<String>()
        ),
        Duplicate { constraint_ids: Vec<String> } = DuplicateConstraintsExist("Duplicate constraint already exists"),
        /// Of plain order and colocation constraints. `summaries` describes each existing constraint in one line.
        PlainDuplicate { constraint_ids: Vec<String>, summaries: Vec<String> } =
            DuplicateConstraintsExist("duplicate constraint already exists"),
        IdInUse { id: String } = IdAlreadyExists("id '{id}' is already in use, please specify another one"),
        NotFound { ids: Vec<String> } = IdNotFound("Unable to find constraints or constraint rules: {}", quoted_list(ids)),
        InvalidChoice { option_name: String, option_value: String, allowed_values: String } =
            InvalidOptionValue("invalid {option_name} value '{option_value}', allowed values are: {allowed_values}"),
    }
}

/// The roles that a constraint may name. The legacy names are accepted as well.
const ROLES: &[&str] = &["Promoted", "Started", "Stopped", "Unpromoted"];

/// Whether this is a location constraint all of whose rules have expired.
pub fn is_expired(constraint: Constraint<'_>) -> bool {
    constraint.kind() == Kind::Location
        && constraint.has_rules()
        && constraint.rules().all(|rule| Dates::Judged.effect(rule) == Effect::Expired)
}

/// The constraints of one kind that a listing shows.
pub fn listed(doc: &Document, kind: Kind, with_expired: bool) -> impl Iterator<Item = Constraint<'_>> {
    constraint::of_kind(doc, kind).filter(move |constraint| with_expired || !is_expired(*constraint))
}

/// The resources that a manual move or ban still constrains.
pub fn moved_resources(doc: &Document) -> BTreeSet<&str> {
    let manual =
        constraint::of_kind(doc, Kind::Location).filter(|constraint| constraint.id().starts_with("cli-"));
    manual
        .filter(|constraint| !is_expired(*constraint))
        .filter_map(|constraint| constraint.attr("rsc"))
        .collect()
}

/// The sorted ids of the constraints that name a resource or, for a primitive, its clone.
pub fn references<'a>(doc: &'a Document, resource: &str) -> Vec<&'a str> {
    let primitive = find::resource(doc, resource).filter(|node| doc.name(*node) == "primitive");
    let parent = primitive.and_then(|node| doc.parent(node));
    let clone = parent
        .filter(|node| matches!(doc.name(*node), "clone" | "master"))
        .and_then(|node| doc.attr(node, "id"));
    let found =
        constraint::all(doc).filter(|one| one.resources().any(|id| id == resource || Some(id) == clone));
    let mut ids: Vec<&str> = found.filter_map(|constraint| constraint.attr("id")).collect();
    ids.sort_unstable();
    ids
}

/// Deletes constraints and location rules, with all references to them. A constraint is deleted with its last rule.
pub fn delete(env: &mut Env<'_>, ids: &[String]) -> Result<(), Error> {
    env.change(|env, doc| {
        let missing = strings(ids.iter().filter(|id| constraint_or_rule(doc, id).is_none()));
        if let Some(first) = missing.first().cloned() {
            let known = constraint::all(doc).map(Constraint::id);
            return Err(Error::Failed(
                Report::new(ConstraintReport::NotFound { ids: missing }).meant(&first, known),
            ));
        }
        remove(env, doc, ids);
        Ok(())
    })
}

fn remove(env: &mut Env<'_>, doc: &mut Document, ids: &[String]) {
    let before = doc.clone();
    let nodes: Vec<NodeId> = ids.iter().filter_map(|id| constraint_or_rule(doc, id)).collect();
    removal::remove(doc, &nodes);
    crate::resource::removal::report(env, &Removed::between(&before, doc), ids);
}

/// Takes a resource out of constraints that name it. A constraint without sets is removed altogether.
fn drop_resource(doc: &mut Document, constraints: &[NodeId], resource: &str) {
    for constraint in constraints {
        if !find::drop_references(doc, *constraint, resource) {
            doc.remove(*constraint);
        }
    }
}

fn constraint_or_rule(doc: &Document, id: &str) -> Option<NodeId> {
    // Nested rules are excluded: removing one would change the meaning of the outer rule.
    let rules = constraint::of_kind(doc, Kind::Location).flat_map(Constraint::rules);
    let mut all = constraint::all(doc).map(Constraint::element).chain(rules);
    all.find(|element| element.attr("id") == Some(id)).map(|element| element.id())
}

fn resource_not_found(doc: &Document, id: &str, expected_types: &str) -> Report {
    Report::new(Common::IdNotFound { id: id.into(), expected_types: expected_types.into() })
        .meant(id, find::resource_ids(doc).iter().map(String::as_str))
}

/// A constraint should name the clone or bundle, not a resource inside it, which has no location of its own.
fn multi_instance(doc: &Document, resource: NodeId) -> Option<Report> {
    let parent = find::wrapper(doc, resource)?;
    Some(Report::forceable(ConstraintReport::MultiInstance {
        resource_id: doc.attr(resource, "id").unwrap_or_default().into(),
        parent_type: if doc.name(parent) == "bundle" { "bundle" } else { "clone" },
        parent_id: doc.attr(parent, "id").unwrap_or_default().into(),
    }))
}

/// Fails unless a constraint may name this resource.
fn require_resource(env: &Env<'_>, doc: &Document, id: &str) -> Result<(), Error> {
    let resource =
        find::resource(doc, id).ok_or_else(|| Error::Failed(resource_not_found(doc, id, "Resource")))?;
    multi_instance(doc, resource).map_or(Ok(()), |report| env.refuse(report))
}

/// As [`require_resource`], for a validation that reports all errors.
fn check_resource(doc: &Document, id: &str) -> Option<Report> {
    match find::resource(doc, id) {
        Some(resource) => multi_instance(doc, resource),
        None if id::exists(doc, id) => Some(common::id_not_found(doc, crate::resource::ANY, id)),
        None => Some(resource_not_found(doc, id, "")),
    }
}

fn check_id(doc: &Document, description: &str, id: Option<&str>) -> Vec<Report> {
    id.map(|id| common::invalid_new_id(doc, description, id)).unwrap_or_default()
}

fn require_valid_id(id: &str) -> Result<(), Error> {
    common::invalid_id("constraint id", id)
        .into_iter()
        .next()
        .map_or(Ok(()), |report| Err(Error::Failed(report)))
}

/// The id that the caller chose if it is valid and free, or else a free id derived from `default`.
fn new_id(doc: &Document, chosen: Option<&str>, default: &str) -> Result<String, Error> {
    let Some(id) = chosen else { return Ok(id::unique(doc, default)) };
    require_valid_id(id)?;
    if id::exists(doc, id) {
        return Err(Error::failed(ConstraintReport::IdInUse { id: id.into() }));
    }
    Ok(id.into())
}

fn require_score(score: &str) -> Result<(), Error> {
    common::invalid_score(score).map_or(Ok(()), |report| Err(Error::Failed(report)))
}

fn invalid_choice(name: &str, value: &str, allowed_values: String) -> Report {
    Report::new(ConstraintReport::InvalidChoice {
        option_name: name.into(),
        option_value: value.into(),
        allowed_values,
    })
}

/// The other constraints of the same kind that `is_same` considers equal to the constraint `new`.
fn duplicates<'a>(
    doc: &'a Document,
    new: NodeId,
    is_same: impl Fn(Constraint<'a>, Constraint<'a>) -> bool,
) -> Vec<Constraint<'a>> {
    let Some(new) = Constraint::of(doc.element(new)) else { return Vec::new() };
    constraint::of_kind(doc, new.kind())
        .filter(|other| other.node() != new.node() && is_same(new, *other))
        .collect()
}

/// Lists the duplicates of a new constraint, and fails unless the caller overrides the error.
fn refuse_duplicates(env: &mut Env<'_>, duplicates: &[Constraint<'_>]) -> Result<(), Error> {
    if duplicates.is_empty() {
        return Ok(());
    }
    let lines =
        duplicates.iter().flat_map(|duplicate| text::one(*duplicate, true, Dates::AsWritten)).collect();
    env.info(ConstraintReport::DuplicateList { lines });
    let constraint_ids = strings(duplicates.iter().map(|duplicate| duplicate.id()));
    env.settle(Reports(vec![Report::forceable(ConstraintReport::Duplicate { constraint_ids })]))
}

/// The same for a plain order or colocation constraint, which is a duplicate if its `key` is equal.
fn refuse_plain_duplicates<K: PartialEq>(
    env: &Env<'_>,
    doc: &Document,
    new: NodeId,
    key: impl Fn(Constraint<'_>) -> K,
) -> Result<(), Error> {
    let duplicates = duplicates(doc, new, |new, other| !other.has_sets() && key(new) == key(other));
    if duplicates.is_empty() {
        return Ok(());
    }
    env.refuse(Report::forceable(ConstraintReport::PlainDuplicate {
        constraint_ids: strings(duplicates.iter().map(|duplicate| duplicate.id())),
        summaries: duplicates.iter().map(|duplicate| text::summary(*duplicate, true)).collect(),
    }))
}
