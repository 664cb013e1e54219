//! ACLs (`enable-acl`, `<acls>`): what a user may read and change.
//!
//! [`Rights::of`] collects a user's rules. [`Rights::readable`] returns the part of a CIB that the user may see;
//! [`Rights::permit`] checks a change by comparing the CIB before and after it. A rule applies to the elements it selects
//! and to their descendants, unless a nearer rule overrides it. Access is denied by default.

mod rules;

use std::collections::HashMap;

use base::CibError;
use xml::{Changes, Document, Element, NodeId, NodeKind, patch};

use rules::Rule;
pub use rules::{Kind, are_enabled};

/// Users that are exempt from ACLs.
const PRIVILEGED: [&str; 2] = ["root", "hacluster"];

/// The requesting user. Pacemaker's own changes are made as `hacluster`.
#[derive(Debug, Clone, Copy, Default)]
pub struct User<'a> {
    pub name: &'a str,
    pub groups: &'a [String],
}

impl<'a> User<'a> {
    pub fn named(name: &'a str) -> Self {
        User { name, groups: &[] }
    }

    /// Whether this user is exempt from ACLs, regardless of the CIB.
    pub fn is_privileged(&self) -> bool {
        self.name.is_empty() || PRIVILEGED.contains(&self.name)
    }

    fn is_in(&self, group: &str) -> bool {
        self.groups.iter().any(|name| name == group)
    }
}

/// The ACL rules that apply to one user.
#[derive(Debug)]
pub struct Rights {
    rules: Vec<Rule>,
}

/// The permission of each selected element; the strictest rule wins.
pub type Marks = HashMap<NodeId, Kind>;

impl Rights {
    /// `None` if the user is unrestricted.
    pub fn of(cib: &Document, user: User<'_>) -> Option<Rights> {
        if user.is_privileged() || !are_enabled(cib) {
            return None;
        }
        Some(Rights { rules: rules::rules_of(cib, &user) })
    }

    /// The elements that rules select.
    pub fn marks(&self, cib: &Document) -> Marks {
        let mut marks = Marks::new();
        for rule in &self.rules {
            for node in rule.selected(cib) {
                let mark = marks.entry(node).or_insert(rule.kind);
                *mark = (*mark).max(rule.kind);
            }
        }
        marks
    }

    /// Whether any rule grants write access.
    pub fn may_write(&self) -> bool {
        self.rules.iter().any(|rule| rule.kind == Kind::Write)
    }

    /// Whether nothing in this CIB is hidden from the user.
    pub fn reads_all(&self, cib: &Document) -> bool {
        let marks = self.marks(cib);
        marks.contains_key(&cib.root()) && marks.values().all(|kind| *kind != Kind::Deny)
    }

    /// The part of the CIB that the user may read. Ancestors of readable elements are kept, with only their ids.
    ///
    /// # Errors
    /// [`CibError::Denied`] if nothing is readable.
    pub fn readable(&self, cib: &Document) -> Result<Document, CibError> {
        let marks = self.marks(cib);
        let mut part = cib.clone();
        if reduce(&mut part, &marks, cib.root(), false) { Ok(part) } else { Err(CibError::Denied) }
    }

    /// Checks the change from `old` to `new`; `changes` as for a patch.
    ///
    /// # Errors
    /// [`CibError::Denied`] when any part of it is forbidden.
    pub fn permit(&self, old: &Document, new: &Document, changes: Option<&Changes>) -> Result<(), CibError> {
        let patch = match changes {
            Some(changes) => patch::diff_since(old, new, changes),
            None => patch::diff(old, new),
        };
        let Some(patch) = patch else { return Ok(()) };
        let (before, after) = (self.marks(old), self.marks(new));
        let is_permitted = |change: Element<'_>| {
            let path = change.attr("path").unwrap_or("");
            if change.attr("operation") != Some("create") {
                return patch::resolve(old, path).is_some_and(|node| may_write(old, &before, node));
            }
            let position = change.attr("position").and_then(|text| text.parse::<usize>().ok());
            let parent = patch::resolve(new, path);
            let made = parent.zip(position).and_then(|(parent, position)| new.child_at(parent, position));
            made.is_some_and(|top| may_create(new, &after, top))
        };
        // A user without any rules may not even create empty elements.
        if !self.rules.is_empty() && patch.root_element().children_named("change").all(is_permitted) {
            Ok(())
        } else {
            Err(CibError::Denied)
        }
    }
}

/// Removes unreadable content. Returns whether any of the node remains.
fn reduce(part: &mut Document, marks: &Marks, node: NodeId, inherited: bool) -> bool {
    let is_readable = marks.get(&node).map_or(inherited, |kind| *kind != Kind::Deny);
    let mut is_kept = is_readable;
    let mut child = part.first_child(node);
    while let Some(at) = child {
        child = part.next_sibling(at);
        if part.kind(at) == NodeKind::Element {
            is_kept |= reduce(part, marks, at, is_readable);
        } else if !is_readable {
            part.remove(at);
        }
    }
    if is_readable {
        return true;
    }
    if is_kept {
        let id = part.attr(node, "id").map(str::to_string);
        part.clear_attrs(node);
        if let Some(id) = id {
            part.set_attr(node, "id", &id);
        }
    } else if part.parent(node).is_some() {
        part.remove(node);
    }
    is_kept
}

/// The nearest rule other than "read" decides.
fn may_write(cib: &Document, marks: &Marks, node: NodeId) -> bool {
    let nearest = std::iter::successors(Some(node), |node| cib.parent(*node))
        .find_map(|node| marks.get(&node).filter(|kind| **kind != Kind::Read));
    nearest == Some(&Kind::Write)
}

fn may_create(cib: &Document, marks: &Marks, top: NodeId) -> bool {
    let is_below_acls = std::iter::successors(cib.parent(top), |node| cib.parent(*node))
        .any(|node| cib.name(node) == rules::SECTION);
    let mut at = Some(top);
    while let Some(node) = at {
        if cib.kind(node) == NodeKind::Element {
            // A pure container element carries no information itself.
            let is_frame = !is_below_acls && cib.attrs(node).all(|(name, _)| name == "id");
            if !is_frame && !may_write(cib, marks, node) {
                return false;
            }
        }
        at = cib.next_in_order(top, node);
    }
    true
}

#[cfg(test)]
mod tests;
