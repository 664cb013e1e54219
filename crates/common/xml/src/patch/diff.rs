//! Creates a patch. Elements are matched by name and ID, and their order is significant.

use hashbrown::{HashMap, HashSet};

use crate::{Changes, Document, NodeId, NodeKind};

type Key<'a> = (&'a str, Option<&'a str>);

/// The changes that turn `old` into `new`, or `None` when there are none. Comments and texts directly
/// under the root are not compared; anywhere else a change of them replaces their element.
pub fn diff(old: &Document, new: &Document) -> Option<Document> {
    Work::new(old, new, None).run().unwrap_or_default()
}

/// As [`diff`], for a copy of `old` with the given changes. The cost is proportional to the changes.
pub fn diff_since(old: &Document, new: &Document, changes: &Changes) -> Option<Document> {
    match Work::new(old, new, Some(changes)).run() {
        Ok(patch) => patch,
        Err(Unclear) => diff(old, new),
    }
}

/// The change log alone is not enough to know how paths will resolve.
#[derive(Debug)]
struct Unclear;

struct Work<'a> {
    old: &'a Document,
    new: &'a Document,
    changes: Option<&'a Changes>,
    /// Partial patches, one per kind of change. Deletions come first.
    deletes: Document,
    others: Document,
}

/// Describes an element whose existing children are unchanged and are followed by new ones.
struct Appended {
    touched: Vec<NodeId>,
    added: Vec<NodeId>,
    /// Position of the first added child.
    position: usize,
}

impl<'a> Work<'a> {
    fn new(old: &'a Document, new: &'a Document, changes: Option<&'a Changes>) -> Self {
        let empty = || {
            let mut patch = Document::new("diff");
            let root = patch.root();
            patch.set_attr(root, "format", "2");
            patch
        };
        Work { old, new, changes, deletes: empty(), others: empty() }
    }

    fn run(mut self) -> Result<Option<Document>, Unclear> {
        let (old, new) = (self.old, self.new);
        if old.name(old.root()) != new.name(new.root()) {
            return Ok(None);
        }
        self.element(old.root(), new.root(), true)?;
        let Work { mut deletes, others, .. } = self;
        let root = deletes.root();
        let patch = match deletes.first_child(root) {
            None => others,
            Some(_) => {
                deletes.import_children(root, &others, others.root());
                deletes
            }
        };
        Ok(Some(patch).filter(|patch| patch.first_child(patch.root()).is_some()))
    }

    fn element(&mut self, old: NodeId, new: NodeId, is_root: bool) -> Result<(), Unclear> {
        self.attributes(old, new);
        if let Some(changes) = self.changes.filter(|changes| old == new && changes.has_old_children(new)) {
            return self.touched(changes, new);
        }
        if !is_root && let Some(appended) = self.appended(old, new) {
            return self.behind(new, &appended);
        }
        let paired = !is_root || unique_keys(self.old, old) && unique_keys(self.new, new);
        let (old_doc, new_doc) = (self.old, self.new);
        let old_children = old_doc.child_elements(old);
        let new_children = elements_with_places(new_doc, new);
        let by_key: HashMap<Key<'_>, NodeId> = if paired {
            old_children.iter().map(|child| (key(old_doc, *child), *child)).collect()
        } else {
            HashMap::new()
        };
        let mut pairs: Vec<(NodeId, Option<NodeId>)> = Vec::with_capacity(new_children.len());
        for (_, child) in new_children.iter().copied() {
            let partner = by_key.get(&key(new_doc, child)).copied();
            let fits = |other: &NodeId| {
                self.is_untouched(*other, child) || comparable(old_doc, *other, new_doc, child)
            };
            pairs.push((child, partner.filter(fits)));
        }
        let kept: HashSet<NodeId> = pairs.iter().filter_map(|(_, partner)| *partner).collect();
        for child in old_children.iter().filter(|child| !kept.contains(*child)) {
            change(&mut self.deletes, "delete", &old_doc.xpath_of(*child));
        }
        let moved = self.moved(&old_children, &pairs);
        let path = new_doc.xpath_of(new);
        for ((position, _), (child, partner)) in new_children.into_iter().zip(pairs) {
            match partner {
                None => self.create(&path, position, child),
                Some(other) => {
                    if !self.is_untouched(other, child) {
                        self.element(other, child, false)?;
                    }
                    if moved.contains(&child) {
                        let entry = change(&mut self.others, "move", &new_doc.xpath_of(child));
                        self.others.set_attr(entry, "position", &position.to_string());
                    }
                }
            }
        }
        Ok(())
    }

    /// Whether the change log shows two subtrees to be equal, without comparing them.
    fn is_untouched(&self, old: NodeId, new: NodeId) -> bool {
        old == new && self.changes.is_some_and(|changes| changes.is_untouched(new))
    }

    /// Recurses into the changed children of an element whose list of children is unchanged.
    fn touched(&mut self, changes: &Changes, parent: NodeId) -> Result<(), Unclear> {
        let touched = changes.touched_children(self.new, parent);
        // If many children changed, check all children once instead of once per change.
        let are_named = touched.len() > 2
            && touched.iter().all(|child| key(self.old, *child) == key(self.new, *child))
            && unique_keys(self.new, parent);
        for child in touched {
            let is_plain = self.new.kind(child) == NodeKind::Element
                && (are_named || self.is_named(changes, parent, child))
                && (changes.has_old_children(child) || comparable(self.old, child, self.new, child));
            if !is_plain {
                return Err(Unclear);
            }
            self.element(child, child, false)?;
        }
        Ok(())
    }

    /// Whether name and ID identify this child in both the old and the new document.
    fn is_named(&self, changes: &Changes, parent: NodeId, child: NodeId) -> bool {
        let wanted = key(self.new, child);
        let is_first = |doc: &Document| {
            let mut all = std::iter::successors(doc.first_child(parent), |node| doc.next_sibling(*node));
            all.find(|node| doc.name(*node) == wanted.0 && (wanted.1.is_none() || key(doc, *node) == wanted))
                == Some(child)
        };
        let is_usual = wanted.1.is_none_or(|id| !id.contains('\''));
        is_usual
            && (changes.has_old_content(child) || key(self.old, child) == wanted)
            && is_first(self.old)
            && is_first(self.new)
    }

    /// Checks whether an element's only change is children appended after the existing ones. Its children must be unique by
    /// name and ID.
    fn appended(&self, old: NodeId, new: NodeId) -> Option<Appended> {
        let (old_doc, new_doc) = (self.old, self.new);
        let changes = self.changes.filter(|_| old == new)?;
        let is_element = |doc: &Document, node: NodeId| doc.kind(node) == NodeKind::Element;
        let (mut here, mut there) = (new_doc.first_child(new), old_doc.first_child(old));
        let (mut touched, mut position) = (Vec::new(), 0);
        while let Some(child) = there {
            if here != Some(child) {
                return None;
            }
            if !changes.is_untouched(child) {
                let is_kept = is_element(old_doc, child)
                    && is_element(new_doc, child)
                    && key(old_doc, child) == key(new_doc, child)
                    && (changes.has_old_children(child) || comparable(old_doc, child, new_doc, child));
                if !is_kept {
                    return None;
                }
                touched.push(child);
            }
            position += 1;
            (here, there) = (new_doc.next_sibling(child), old_doc.next_sibling(child));
        }
        let added: Vec<NodeId> = std::iter::successors(here, |node| new_doc.next_sibling(*node)).collect();
        added.iter().all(|node| is_element(new_doc, *node)).then_some(Appended { touched, added, position })
    }

    fn behind(&mut self, parent: NodeId, appended: &Appended) -> Result<(), Unclear> {
        for child in &appended.touched {
            self.element(*child, *child, false)?;
        }
        let path = self.new.xpath_of(parent);
        for (position, child) in (appended.position..).zip(&appended.added) {
            self.create(&path, position, *child);
        }
        Ok(())
    }

    /// `path` is that of the parent.
    fn create(&mut self, path: &str, position: usize, child: NodeId) {
        let entry = change(&mut self.others, "create", path);
        self.others.set_attr(entry, "position", &position.to_string());
        self.others.import(entry, self.new, child);
    }

    fn attributes(&mut self, old: NodeId, new: NodeId) {
        let (old_doc, new_doc) = (self.old, self.new);
        let same = old_doc.attrs(old).eq(new_doc.attrs(new));
        if same {
            return;
        }
        let patch = &mut self.others;
        let entry = change(patch, "modify", &new_doc.xpath_of(new));
        let list = patch.append(entry, "change-list");
        for (name, _) in old_doc.attrs(old).filter(|(name, _)| new_doc.attr(new, name).is_none()) {
            patch.append_with(list, "change-attr", &[("name", name), ("operation", "unset")]);
        }
        for (name, value) in new_doc.attrs(new).filter(|(name, value)| old_doc.attr(old, name) != Some(value))
        {
            patch.append_with(list, "change-attr", &[("name", name), ("operation", "set"), ("value", value)]);
        }
        let result = patch.append(entry, "change-result");
        let attributes: Vec<(&str, &str)> = new_doc.attrs(new).collect();
        patch.append_with(result, new_doc.name(new), &attributes);
    }

    /// New children whose old counterpart must move: those outside a longest increasing subsequence.
    fn moved(&self, old: &[NodeId], pairs: &[(NodeId, Option<NodeId>)]) -> HashSet<NodeId> {
        let index: HashMap<NodeId, usize> = old.iter().enumerate().map(|(i, id)| (*id, i)).collect();
        let kept: Vec<(usize, NodeId)> =
            pairs.iter().filter_map(|(child, partner)| Some((*index.get(&(*partner)?)?, *child))).collect();
        let stay = longest_rising(&kept.iter().map(|(place, _)| *place).collect::<Vec<_>>());
        kept.iter().enumerate().filter(|(i, _)| !stay.contains(i)).map(|(_, (_, child))| *child).collect()
    }
}

/// Adds an entry to a patch.
fn change(patch: &mut Document, operation: &str, path: &str) -> NodeId {
    let root = patch.root();
    patch.append_with(root, "change", &[("operation", operation), ("path", path)])
}

/// Child elements with their positions among all children.
fn elements_with_places(doc: &Document, parent: NodeId) -> Vec<(usize, NodeId)> {
    let all = std::iter::successors(doc.first_child(parent), |node| doc.next_sibling(*node));
    all.enumerate().filter(|(_, node)| doc.kind(*node) == NodeKind::Element).collect()
}

fn key(doc: &Document, node: NodeId) -> Key<'_> {
    (doc.name(node), doc.attr(node, "id"))
}

/// Up to this many children are compared pairwise; beyond that, a hash table is used.
const FEW_CHILDREN: usize = 6;

/// Whether the children are unique by name and ID.
pub(super) fn unique_keys(doc: &Document, node: NodeId) -> bool {
    let keys: Vec<Key<'_>> = doc.child_elements(node).into_iter().map(|child| key(doc, child)).collect();
    // A path without an ID selects the first element of that name, whatever IDs the others have.
    let ambiguous = keys.iter().any(|(name, id)| match id {
        None => keys.iter().filter(|(other, _)| other == name).count() > 1,
        Some(id) => id.contains('\''),
    });
    if ambiguous {
        return false;
    }
    if keys.len() <= FEW_CHILDREN {
        return keys.iter().enumerate().all(|(at, key)| !keys[..at].contains(key));
    }
    let mut seen = HashSet::with_capacity(keys.len());
    keys.into_iter().all(|key| seen.insert(key))
}

/// Whether one of two elements with the same key can be patched into the other instead of being replaced.
fn comparable(old_doc: &Document, old: NodeId, new_doc: &Document, new: NodeId) -> bool {
    other_nodes(old_doc, old) == other_nodes(new_doc, new)
        && unique_keys(old_doc, old)
        && unique_keys(new_doc, new)
}

/// Texts and comments directly inside, with their positions.
fn other_nodes(doc: &Document, node: NodeId) -> Vec<(usize, NodeKind, &str)> {
    let mut found = Vec::new();
    let mut next = doc.first_child(node);
    let mut position = 0;
    while let Some(child) = next {
        if doc.kind(child) != NodeKind::Element {
            found.push((position, doc.kind(child), doc.text(child)));
        }
        position += 1;
        next = doc.next_sibling(child);
    }
    found
}

/// Indices of one longest strictly increasing subsequence.
fn longest_rising(values: &[usize]) -> HashSet<usize> {
    let mut tails: Vec<usize> = Vec::new();
    let mut before: Vec<Option<usize>> = vec![None; values.len()];
    for (index, value) in values.iter().enumerate() {
        let place = tails.partition_point(|tail| values[*tail] < *value);
        before[index] = place.checked_sub(1).map(|p| tails[p]);
        match tails.get_mut(place) {
            Some(tail) => *tail = index,
            None => tails.push(index),
        }
    }
    let last = tails.last().copied();
    std::iter::successors(last, |index| before[*index]).collect()
}
