//! Replacing and removing the resources of constraints.

use std::collections::HashSet;

use xml::{Document, Element, NodeId};

use super::{Changed, Notice};
use crate::object::RESOURCE_ATTRIBUTES;
use crate::{Kind, Object, objects};

/// What takes the place of a resource; `None` removes it.
#[derive(Clone, Copy)]
pub(super) struct Replacement<'a> {
    /// Where a constraint names it in an attribute.
    pub direct: Option<&'a str>,
    pub in_sets: Option<&'a str>,
}

type Replacements<'f, 'a> = &'f dyn Fn(&str) -> Option<Replacement<'a>>;

/// Replaces resources in all constraints but those to `skip`. Constraints that lose their meaning are deleted.
pub(super) fn replace(changed: &mut Changed, replacement: Replacements<'_, '_>, skip: &HashSet<&str>) {
    let all = objects(&changed.doc);
    // A tag or a template stands for several resources.
    let collective = all.iter().filter(|object| matches!(object.kind, Kind::Tag | Kind::Template));
    let collective: HashSet<String> = collective.map(|object| object.id().to_string()).collect();
    let mut affected = Vec::new();
    for constraint in all.iter().filter(|object| object.kind.is_constraint() && !skip.contains(object.id())) {
        let has_sets = constraint.element.child("resource_set").is_some();
        let notice = |from: &str| {
            let new = replacement(from)?;
            let to = if has_sets { new.in_sets } else { new.direct }.map(str::to_string);
            Some(Notice::Updated { kind: constraint.kind, id: constraint.id().into(), from: from.into(), to })
        };
        let notices: Vec<Notice> = constraint.constrained().filter_map(notice).collect();
        if !notices.is_empty() {
            affected.push((constraint.kind, constraint.element.id(), has_sets, notices));
        }
    }
    let doc = &mut changed.doc;
    for (kind, constraint, has_sets, notices) in affected {
        let is_meaningful = if has_sets {
            replace_in_sets(doc, constraint, replacement, &collective)
        } else {
            replace_in_attributes(doc, constraint, replacement)
        };
        if is_meaningful {
            changed.notices.extend(notices);
        } else {
            changed.notices.push(Notice::Deleted { kind, id: id_of(doc, constraint) });
            doc.remove(constraint);
        }
    }
}

fn id_of(doc: &Document, element: NodeId) -> String {
    doc.attr(element, "id").unwrap_or_default().to_string()
}

/// Returns whether the constraint still has a meaning.
fn replace_in_attributes(doc: &mut Document, constraint: NodeId, replacement: Replacements<'_, '_>) -> bool {
    for name in RESOURCE_ATTRIBUTES {
        match doc.attr(constraint, name).and_then(replacement).map(|new| new.direct) {
            Some(Some(new)) => doc.set_attr(constraint, name, new),
            Some(None) => return false,
            None => {}
        }
    }
    let named: Vec<&str> =
        Object::of(doc.element(constraint)).into_iter().flat_map(Object::constrained).collect();
    !matches!(*named, [first, second] if first == second)
}

fn set_members(doc: &Document, constraint: NodeId) -> Vec<NodeId> {
    doc.element(constraint)
        .children_named("resource_set")
        .flat_map(Element::children)
        .map(Element::id)
        .collect()
}

/// Returns whether the constraint still has a meaning.
fn replace_in_sets(
    doc: &mut Document,
    constraint: NodeId,
    replacement: Replacements<'_, '_>,
    collective: &HashSet<String>,
) -> bool {
    let all = set_members(doc, constraint);
    let new_ids: HashSet<&str> =
        all.iter().filter_map(|member| replacement(&id_of(doc, *member))?.in_sets).collect();
    // A resource may appear once for each action or role.
    let mut seen = HashSet::new();
    for member in all {
        let current = id_of(doc, member);
        let new = match replacement(&current) {
            Some(new) => new.in_sets,
            None if let Some(same) = new_ids.get(current.as_str()) => Some(*same),
            None => continue,
        };
        let set = doc.element(member).parent();
        let suffix = set.and_then(|set| set.attr("action").or(set.attr("role"))).map(str::to_string);
        match new.filter(|new| seen.insert((*new, suffix))) {
            Some(new) => doc.set_attr(member, "id", new),
            None => doc.remove(member),
        }
    }
    for set in doc.child_elements(constraint) {
        if doc.name(set) == "resource_set"
            && doc.attr(set, "id-ref").is_none()
            && doc.child(set, "resource_ref").is_none()
        {
            doc.remove(set);
        }
    }
    let is_relation = matches!(doc.name(constraint), "rsc_order" | "rsc_colocation");
    let is_collective = |member: NodeId| collective.contains(&id_of(doc, member));
    let shares_set =
        doc.element(constraint).children_named("resource_set").any(|set| set.attr("id-ref").is_some());
    match *set_members(doc, constraint) {
        _ if shares_set => true,
        [] => false,
        [only] if is_relation => is_collective(only),
        [first, second] if is_relation && !is_collective(first) && !is_collective(second) => {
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
    if !doc.element(constraint).children_named("resource_set").all(|set| set.attrs().all(is_plain)) {
        return;
    }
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
