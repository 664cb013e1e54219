//! Removing resources, constraints and rules, together with the elements that depend on them.

use std::collections::{BTreeMap, BTreeSet};

use xml::{Document, Element, NodeId};

const CONSTRAINTS: &[&str] = &["rsc_location", "rsc_colocation", "rsc_order", "rsc_ticket"];
/// The elements, other than constraints, that must have at least one member.
const NEVER_EMPTY: &[&str] = &["group", "clone", "master", "tag", "resource_set"];
/// The elements whose `id` refers to another element.
const REFERENCES: &[&str] = &["resource_ref", "obj_ref", "role"];

/// A section of the configuration that refers to other elements.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Section {
    Constraints,
    Tags,
    Acls,
    FencingLevels,
}

impl Section {
    pub const ALL: [Section; 4] =
        [Section::Constraints, Section::Tags, Section::Acls, Section::FencingLevels];

    fn element(self) -> &'static str {
        match self {
            Section::Constraints => "constraints",
            Section::Tags => "tags",
            Section::Acls => "acls",
            Section::FencingLevels => "fencing-topology",
        }
    }
}

/// Removes these elements and, recursively, the elements that refer to them or become empty.
pub fn remove(doc: &mut Document, asked: &[NodeId]) {
    Removal::plan(doc, asked, &[], &Section::ALL).apply(doc);
}

/// Whether a constraint, a tag, a permission or a fencing level names this element.
pub fn is_named(doc: &Document, node: NodeId) -> bool {
    doc.attr(node, "id").is_some_and(|id| referrers(doc, &Section::ALL).contains_key(id))
}

/// A removal that has not been applied yet, so that the caller can report it.
#[derive(Debug, Default)]
pub struct Removal {
    going: BTreeSet<NodeId>,
    /// The remaining devices of the fencing levels that lose some.
    levels: BTreeMap<NodeId, String>,
}

impl Removal {
    /// Plans to remove the references to these ids from some sections and, recursively, the elements that become empty.
    pub fn of_references(doc: &Document, ids: &[&str], sections: &[Section]) -> Removal {
        Removal::plan(doc, &[], ids, sections)
    }

    fn plan<'d>(doc: &'d Document, asked: &[NodeId], ids: &[&'d str], sections: &[Section]) -> Removal {
        let referrers = referrers(doc, sections);
        let (mut removal, mut gone) = (Removal::default(), BTreeSet::new());
        let mut open_ids = ids.to_vec();
        let mut open: Vec<Element<'_>> = asked.iter().map(|node| doc.element(*node)).collect();
        loop {
            for id in open_ids.drain(..) {
                gone.insert(id);
                for referrer in referrers.get(id).into_iter().flatten() {
                    let left: Vec<&str> =
                        devices(*referrer).filter(|device| !gone.contains(device)).collect();
                    if left.is_empty() {
                        open.push(*referrer);
                    } else {
                        removal.levels.insert(referrer.id(), left.join(","));
                    }
                }
            }
            let Some(element) = open.pop() else { return removal };
            if removal.removes(element) {
                continue;
            }
            removal.going.extend(element.descendants().map(Element::id));
            let named = element.descendants().filter(|part| !REFERENCES.contains(&part.name()));
            open_ids.extend(named.filter_map(|part| part.attr("id")));
            let is_emptied = |outer: &Element<'_>| {
                (NEVER_EMPTY.contains(&outer.name()) || CONSTRAINTS.contains(&outer.name()))
                    && outer.children_named(element.name()).all(|member| removal.removes(member))
            };
            open.extend(element.parent().filter(is_emptied));
        }
    }

    pub fn removes(&self, element: Element<'_>) -> bool {
        self.going.contains(&element.id())
    }

    /// `doc` must be the document for which the removal was planned.
    pub fn apply(self, doc: &mut Document) {
        let is_outermost = |node: &NodeId| doc.parent(*node).is_none_or(|outer| !self.going.contains(&outer));
        let outermost: Vec<NodeId> = self.going.iter().copied().filter(is_outermost).collect();
        for (level, devices) in self.levels {
            doc.set_attr(level, "devices", &devices);
        }
        outermost.into_iter().for_each(|node| doc.remove(node));
    }
}

/// For each id, the elements that refer to it.
fn referrers<'d>(doc: &'d Document, sections: &[Section]) -> BTreeMap<&'d str, Vec<Element<'d>>> {
    let mut found: BTreeMap<&str, Vec<Element<'_>>> = BTreeMap::new();
    let sections =
        sections.iter().filter_map(|section| doc.root_element().path(&["configuration", section.element()]));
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
