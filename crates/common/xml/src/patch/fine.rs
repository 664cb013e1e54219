//! A patch as `crm_diff` prints it: minimal changes, including comments, in upstream's order.
//!
//! Nodes exchange the output of [`diff`](super::diff), which is faster to compute; Relevo and Pacemaker can both apply
//! either form. The order in which positions are counted determines which nodes count as moved, so it follows upstream
//! (Pacemaker `lib/common/xml.c`).

use std::collections::VecDeque;

use hashbrown::{HashMap, HashSet};

use super::apply;
use crate::{Document, NodeId, NodeKind};

/// The changes from `old` to `new`, or `None` if there are none. Attribute order is compared only on request. Falls back to
/// [`diff`](super::diff) for changes that this form cannot express, such as replaced text.
pub fn fine_diff(old: &Document, new: &Document, attribute_order: bool) -> Option<Document> {
    if old.name(old.root()) != new.name(new.root()) {
        return None;
    }
    let mut work =
        Work { old, new, attribute_order, deletes: Vec::new(), marks: HashMap::new(), moved: HashSet::new() };
    work.element(old.root(), new.root());
    let patch = work.patch();
    let mut made = old.clone();
    let is_whole = apply(&mut made, patch.root_element()).is_ok() && is_equal(&made, new, attribute_order);
    if !is_whole {
        return super::diff(old, new);
    }
    Some(patch).filter(|patch| patch.first_child(patch.root()).is_some())
}

fn is_equal(made: &Document, new: &Document, attribute_order: bool) -> bool {
    if attribute_order {
        return made.to_text() == new.to_text();
    }
    let sorted = |doc: &Document| {
        let mut doc = doc.clone();
        let mut at = Some(doc.root());
        while let Some(node) = at {
            doc.sort_attrs(node);
            at = doc.next_in_order(doc.root(), node);
        }
        doc.to_text()
    };
    sorted(made) == sorted(new)
}

/// What happened to a node of the new document.
enum Mark {
    Created,
    /// Attributes that were set and unset.
    Changed {
        set: Vec<usize>,
        unset: Vec<String>,
    },
}

struct Work<'a> {
    old: &'a Document,
    new: &'a Document,
    attribute_order: bool,
    /// Paths, with positions for comments.
    deletes: Vec<(String, Option<usize>)>,
    marks: HashMap<NodeId, Mark>,
    moved: HashSet<NodeId>,
}

fn children(doc: &Document, node: NodeId) -> Vec<NodeId> {
    std::iter::successors(doc.first_child(node), |child| doc.next_sibling(*child)).collect()
}

/// The key for matching a child: name and ID for an element, position and text for a comment.
fn key(doc: &Document, place: usize, node: NodeId) -> (Option<usize>, &str, Option<&str>) {
    match doc.kind(node) {
        NodeKind::Element => (None, doc.name(node), doc.attr(node, "id")),
        _ => (Some(place), doc.text(node), None),
    }
}

/// The number of counted siblings before each position.
struct Counts {
    sums: Vec<usize>,
}

impl Counts {
    fn new(length: usize) -> Counts {
        // Each cell of a Fenwick tree covers as many positions as the value of its lowest set bit.
        Counts { sums: (1..=length).map(|at| at & at.wrapping_neg()).collect() }
    }

    fn leave_out(&mut self, place: usize) {
        let mut at = place + 1;
        while let Some(sum) = self.sums.get_mut(at - 1) {
            *sum -= 1;
            at += at & at.wrapping_neg();
        }
    }

    fn before(&self, place: usize) -> usize {
        let (mut at, mut sum) = (place, 0);
        while at > 0 {
            sum += self.sums.get(at - 1).copied().unwrap_or(0);
            at &= at - 1;
        }
        sum
    }
}

impl Work<'_> {
    fn element(&mut self, old: NodeId, new: NodeId) {
        self.attributes(old, new);
        let (old_doc, new_doc) = (self.old, self.new);
        let (before, after) = (children(old_doc, old), children(new_doc, new));
        let mut open: HashMap<_, VecDeque<usize>> = HashMap::with_capacity(after.len());
        for (place, child) in after.iter().enumerate() {
            open.entry(key(new_doc, place, *child)).or_default().push_back(place);
        }
        let mut partners: Vec<Option<usize>> = vec![None; after.len()];
        let (mut old_counts, mut new_counts) = (Counts::new(before.len()), Counts::new(after.len()));
        for (place, child) in before.iter().enumerate() {
            let found = open.get_mut(&key(old_doc, place, *child)).and_then(VecDeque::pop_front);
            match found.and_then(|at| Some((partners.get_mut(at)?, after.get(at)?))) {
                Some((partner, other)) => {
                    *partner = Some(place);
                    if old_doc.kind(*child) == NodeKind::Element {
                        self.element(*child, *other);
                    }
                }
                None => {
                    let is_element = old_doc.kind(*child) == NodeKind::Element;
                    let comment = (!is_element).then(|| old_counts.before(place));
                    self.deletes.push((path(old_doc, *child), comment));
                    old_counts.leave_out(place);
                }
            }
        }
        for (place, (child, partner)) in after.iter().zip(partners).enumerate() {
            let Some(partner) = partner else {
                self.marks.insert(*child, Mark::Created);
                new_counts.leave_out(place);
                continue;
            };
            let (was, is) = (old_counts.before(partner), new_counts.before(place));
            if was != is {
                self.moved.insert(*child);
            }
            if was > is {
                old_counts.leave_out(partner);
            } else if was < is {
                new_counts.leave_out(place);
            }
        }
    }

    fn attributes(&mut self, old: NodeId, new: NodeId) {
        let (before, after): (Vec<_>, Vec<_>) =
            (self.old.attrs(old).collect(), self.new.attrs(new).collect());
        let (mut old_counts, mut new_counts) = (Counts::new(before.len()), Counts::new(after.len()));
        let is_new = |name: &str| !before.iter().any(|(known, _)| *known == name);
        let mut is_set: Vec<bool> = after.iter().map(|(name, _)| is_new(name)).collect();
        let mut unset = Vec::new();
        for (place, (name, value)) in before.iter().enumerate() {
            let Some(at) = after.iter().position(|(other, _)| other == name) else {
                unset.push((*name).to_string());
                continue;
            };
            let is_changed = after.get(at).is_some_and(|(_, other)| other != value);
            let (was, is) = (old_counts.before(place), new_counts.before(at));
            let has_moved = !is_changed && self.attribute_order && was != is;
            if let Some(flag) = is_set.get_mut(at) {
                *flag = is_changed || has_moved;
            }
            if has_moved && was > is {
                old_counts.leave_out(place);
            } else if has_moved {
                new_counts.leave_out(at);
            }
        }
        let set: Vec<usize> = is_set.iter().enumerate().filter(|(_, set)| **set).map(|(at, _)| at).collect();
        if !set.is_empty() || !unset.is_empty() {
            self.marks.insert(new, Mark::Changed { set, unset });
        }
    }

    fn patch(&self) -> Document {
        let mut patch = Document::new("diff");
        let root = patch.root();
        patch.set_attr(root, "format", "2");
        for (path, place) in &self.deletes {
            let entry = change(&mut patch, "delete", path);
            if let Some(place) = place {
                patch.set_attr(entry, "position", &place.to_string());
            }
        }
        self.changes(&mut patch, self.new.root());
        patch
    }

    fn changes(&self, patch: &mut Document, node: NodeId) {
        let new = self.new;
        match self.marks.get(&node) {
            Some(Mark::Created) => {
                let Some(parent) = new.parent(node) else { return };
                let entry = change(patch, "create", &path(new, parent));
                patch.set_attr(entry, "position", &new.position(node).to_string());
                patch.import(entry, new, node);
                return;
            }
            Some(Mark::Changed { set, unset }) => {
                let entry = change(patch, "modify", &path(new, node));
                let list = patch.append(entry, "change-list");
                let all: Vec<(&str, &str)> = new.attrs(node).collect();
                for (name, value) in set.iter().filter_map(|at| all.get(*at)) {
                    let about = [("name", *name), ("operation", "set"), ("value", *value)];
                    patch.append_with(list, "change-attr", &about);
                }
                for name in unset {
                    patch.append_with(list, "change-attr", &[("name", name), ("operation", "unset")]);
                }
                let result = patch.append(entry, "change-result");
                patch.append_with(result, new.name(node), &all);
            }
            None => {}
        }
        for child in children(new, node) {
            self.changes(patch, child);
        }
        if self.moved.contains(&node) {
            let entry = change(patch, "move", &path(new, node));
            patch.set_attr(entry, "position", &new.position(node).to_string());
        }
    }
}

/// A node's path. For a comment, this is its parent's path followed by `comment`.
fn path(doc: &Document, node: NodeId) -> String {
    match doc.parent(node).filter(|_| doc.kind(node) != NodeKind::Element) {
        Some(parent) => format!("{}/{}", doc.xpath_of(parent), super::COMMENT),
        None => doc.xpath_of(node),
    }
}

fn change(patch: &mut Document, operation: &str, path: &str) -> NodeId {
    let root = patch.root();
    patch.append_with(root, "change", &[("operation", operation), ("path", path)])
}
