//! Deleting resources and putting them into groups or clones, with the effect on the constraints and tags that refer to them.

use std::collections::HashSet;

use xml::{Document, Element, NodeId};

use super::{Change, find_object, is_resource, section};
use crate::Error;

/// Attributes by which a constraint without sets names its resources.
const RESOURCE_ATTRIBUTES: [&str; 4] = ["rsc", "with-rsc", "first", "then"];

/// Deletes objects. The members of a group or clone remain, and a group or clone that becomes empty is deleted too.
pub(super) fn delete(doc: &mut Document, ids: &[String]) -> Change {
    if ids.is_empty() {
        return Err(Error::usage("delete", "[--force] <id> [<id>...]"));
    }
    if let Some(id) = ids.iter().find(|id| find_object(doc, id).is_none()) {
        return Err(Error::not_found("object", id));
    }
    // Constraints and containers may already be gone because of an earlier id.
    ids.iter().for_each(|id| delete_one(doc, id));
    Ok(())
}

fn members(doc: &Document, container: NodeId) -> Vec<NodeId> {
    doc.element(container).children().filter(|child| is_resource(child.name())).map(Element::id).collect()
}

fn id_of(doc: &Document, element: NodeId) -> String {
    doc.attr(element, "id").unwrap_or_default().to_string()
}

pub(super) fn delete_one(doc: &mut Document, id: &str) {
    let Some(object) = find_object(doc, id) else { return };
    let container =
        doc.parent(object).filter(|parent| matches!(doc.name(*parent), "group" | "clone" | "master"));
    if let Some(container) = container.filter(|container| members(doc, *container).len() == 1) {
        delete_one(doc, &id_of(doc, container));
    }
    let inner = members(doc, object);
    let heir = inner.first().map(|member| id_of(doc, *member));
    let resources = section(doc, "resources");
    for member in inner {
        doc.move_to(member, resources, Some(object));
    }
    let is_node = doc.name(object) == "node";
    doc.remove(object);
    if !is_node {
        untag(doc, id);
        update_constraints(doc, id, heir.as_deref(), None);
    }
}

fn untag(doc: &mut Document, id: &str) {
    let tags = doc.root_element().path(&["configuration", "tags"]).into_iter().flat_map(Element::children);
    let entries = tags.flat_map(|tag| tag.children().map(move |entry| (tag, entry)));
    let found: Vec<_> = entries
        .filter(|(_, entry)| entry.attr("id") == Some(id))
        .map(|(tag, entry)| (tag.id(), entry.id()))
        .collect();
    for (tag, entry) in found {
        doc.remove(entry);
        if doc.child(tag, "obj_ref").is_none() {
            delete_one(doc, &id_of(doc, tag));
        }
    }
}

/// Makes the constraints on the members of a new group or clone refer to that group or clone.
pub(super) fn adopt_constraints(doc: &mut Document, container: NodeId) {
    let id = id_of(doc, container);
    for member in members(doc, container) {
        update_constraints(doc, &id_of(doc, member), Some(&id), Some(&id));
    }
}

/// Replaces a resource with `direct` where a constraint names it in an attribute, and with `in_sets` in resource sets. `None`
/// removes it. Constraints that lose their meaning are deleted.
fn update_constraints(doc: &mut Document, id: &str, direct: Option<&str>, in_sets: Option<&str>) {
    let constraints = section(doc, "constraints");
    for constraint in doc.child_elements(constraints) {
        let names: Vec<&str> =
            RESOURCE_ATTRIBUTES.into_iter().filter(|name| doc.attr(constraint, name) == Some(id)).collect();
        let is_meaningful = match direct {
            _ if names.is_empty() => update_sets(doc, constraint, id, in_sets),
            None => false,
            Some(new) => {
                names.into_iter().for_each(|name| doc.set_attr(constraint, name, new));
                RESOURCE_ATTRIBUTES.into_iter().filter(|name| doc.attr(constraint, name) == Some(new)).count()
                    < 2
            }
        };
        if !is_meaningful {
            let id = id_of(doc, constraint);
            doc.remove(constraint);
            untag(doc, &id);
        }
    }
}

fn set_members(doc: &Document, constraint: NodeId) -> Vec<NodeId> {
    let all = doc.element(constraint).descendants();
    all.filter(|element| element.name() == "resource_ref").map(Element::id).collect()
}

/// Returns whether the constraint still has a meaning.
fn update_sets(doc: &mut Document, constraint: NodeId, id: &str, new: Option<&str>) -> bool {
    let all = set_members(doc, constraint);
    if !all.iter().any(|member| doc.attr(*member, "id") == Some(id)) {
        return true;
    }
    // A resource may appear once for each action or role.
    let mut seen = HashSet::new();
    for member in all {
        let current = id_of(doc, member);
        if current != id && Some(current.as_str()) != new {
            continue;
        }
        let set = doc.element(member).parent();
        let suffix = set.and_then(|set| set.attr("action").or(set.attr("role"))).map(str::to_string);
        match new.filter(|_| seen.insert(suffix)) {
            Some(new) => doc.set_attr(member, "id", new),
            None => doc.remove(member),
        }
    }
    for set in doc.child_elements(constraint) {
        if doc.name(set) == "resource_set" && doc.child(set, "resource_ref").is_none() {
            doc.remove(set);
        }
    }
    let left = set_members(doc, constraint);
    let is_relation = matches!(doc.name(constraint), "rsc_order" | "rsc_colocation");
    match *left.as_slice() {
        [] => false,
        // A tag or a template stands for several resources, which a set relates to each other.
        [only] if is_relation => {
            let object = find_object(doc, &id_of(doc, only));
            object.is_some_and(|object| matches!(doc.name(object), "tag" | "template"))
        }
        [first, second] if is_relation => {
            simplify(doc, constraint, first, second);
            true
        }
        _ => true,
    }
}

/// Rewrites an order or colocation of two resources without sets, if that has the same effect.
fn simplify(doc: &mut Document, constraint: NodeId, first: NodeId, second: NodeId) {
    let is_one_set = doc.parent(first) == doc.parent(second);
    let is_plain = |(name, value): (&str, &str)| match name {
        "id" | "action" | "role" => true,
        "sequential" | "require-all" => !is_one_set || value == "true",
        _ => false,
    };
    let is_one_resource = |member: NodeId| {
        find_object(doc, &id_of(doc, member))
            .is_some_and(|object| !matches!(doc.name(object), "tag" | "template"))
    };
    let mut sets = doc.element(constraint).children_named("resource_set");
    if !(sets.all(|set| set.attrs().all(is_plain)) && is_one_resource(first) && is_one_resource(second)) {
        return;
    }
    drop(sets);
    let (names, suffix) = match doc.name(constraint) {
        "rsc_order" => (["first", "then"], "action"),
        // Within one set a resource follows the one before it; among sets, the one after it.
        _ if is_one_set => (["with-rsc", "rsc"], "role"),
        _ => (["rsc", "with-rsc"], "role"),
    };
    // Without sets, the second action defaults to the first one and not to a start.
    let has_action =
        suffix == "action" && doc.parent(first).is_some_and(|set| doc.attr(set, suffix).is_some());
    for (name, member) in names.into_iter().zip([first, second]) {
        doc.set_attr(constraint, name, &id_of(doc, member));
        let value =
            doc.parent(member).and_then(|set| doc.attr(set, suffix)).or(has_action.then_some("start"));
        if let Some(value) = value.map(str::to_string) {
            doc.set_attr(constraint, &format!("{name}-{suffix}"), &value);
        }
    }
    while let Some(set) = doc.child(constraint, "resource_set") {
        doc.remove(set);
    }
}
