//! Removing resources, constraints and rules, together with the elements that depend on them.

use std::collections::{BTreeMap, BTreeSet};

use xml::{Document, Element, NodeId};

const CONSTRAINTS: &[&str] = &["rsc_location", "rsc_colocation", "rsc_order", "rsc_ticket"];
/// The elements, other than constraints, that must have at least one member.
const NEVER_EMPTY: &[&str] = &["group", "clone", "master", "tag", "resource_set"];
/// The elements whose `id` refers to another element.
const REFERENCES: &[&str] = &["resource_ref", "obj_ref"];

/// Removes these elements and, recursively, the elements that refer to them or become empty.
pub fn remove(doc: &mut Document, asked: &[NodeId]) {
    let (going, levels) = plan(doc, asked);
    let is_outermost = |node: &NodeId| doc.parent(*node).is_none_or(|outer| !going.contains(&outer));
    let outermost: Vec<NodeId> = going.iter().copied().filter(is_outermost).collect();
    for (level, devices) in levels {
        doc.set_attr(level, "devices", &devices);
    }
    outermost.into_iter().for_each(|node| doc.remove(node));
}

/// Whether a constraint, a tag, a permission or a fencing level names this element.
pub fn is_named(doc: &Document, node: NodeId) -> bool {
    doc.attr(node, "id").is_some_and(|id| referrers(doc).contains_key(id))
}

/// The elements to remove, and the remaining devices of the fencing levels that lose some.
fn plan(doc: &Document, asked: &[NodeId]) -> (BTreeSet<NodeId>, BTreeMap<NodeId, String>) {
    let referrers = referrers(doc);
    let (mut going, mut ids, mut levels) = (BTreeSet::new(), BTreeSet::new(), BTreeMap::new());
    let mut open: Vec<Element<'_>> = asked.iter().map(|node| doc.element(*node)).collect();
    while let Some(element) = open.pop() {
        if going.contains(&element.id()) {
            continue;
        }
        going.extend(element.descendants().map(Element::id));
        let named = element.descendants().filter(|part| !REFERENCES.contains(&part.name()));
        for id in named.filter_map(|part| part.attr("id")) {
            ids.insert(id);
            for referrer in referrers.get(id).into_iter().flatten() {
                let left: Vec<&str> = devices(*referrer).filter(|device| !ids.contains(device)).collect();
                if left.is_empty() {
                    open.push(*referrer);
                } else {
                    levels.insert(referrer.id(), left.join(","));
                }
            }
        }
        let is_emptied = |outer: &Element<'_>| {
            (NEVER_EMPTY.contains(&outer.name()) || CONSTRAINTS.contains(&outer.name()))
                && outer.children_named(element.name()).all(|member| going.contains(&member.id()))
        };
        open.extend(element.parent().filter(is_emptied));
    }
    (going, levels)
}

/// For each id, the elements that refer to it.
fn referrers(doc: &Document) -> BTreeMap<&str, Vec<Element<'_>>> {
    let mut found: BTreeMap<&str, Vec<Element<'_>>> = BTreeMap::new();
    let sections = ["constraints", "tags", "acls", "fencing-topology"];
    let sections = sections.into_iter().filter_map(|name| doc.root_element().path(&["configuration", name]));
    for element in sections.flat_map(Element::descendants) {
        let attributes: &[&str] = match element.name() {
            name if CONSTRAINTS.contains(&name) => &["rsc", "with-rsc", "first", "then"],
            name if REFERENCES.contains(&name) => &["id"],
            "acl_permission" => &["reference"],
            _ => &[],
        };
        for id in attributes.iter().filter_map(|name| element.attr(name)).chain(devices(element)) {
            found.entry(id).or_default().push(element);
        }
    }
    found
}

/// The devices of a fencing level; other elements have none.
pub fn devices(element: Element<'_>) -> impl Iterator<Item = &str> {
    element.attr("devices").into_iter().flat_map(|all| all.split(','))
}
