//! Tracks changes made since a copy was taken, so that a comparison can skip everything else.

use hashbrown::HashSet;

use super::{Document, NodeId};

/// The change log, in order. A node may appear many times.
#[derive(Debug, Clone, Default)]
pub(super) struct Watch {
    /// New nodes, and nodes whose name, attributes or text changed.
    content: Vec<u32>,
    /// Elements whose children were added, removed or moved.
    children: Vec<u32>,
}

impl Watch {
    pub(super) fn content(&mut self, node: u32) {
        if self.content.last() != Some(&node) {
            self.content.push(node);
        }
    }

    pub(super) fn children(&mut self, node: u32) {
        if self.children.last() != Some(&node) {
            self.children.push(node);
        }
    }
}

/// The changes made to a document since [`Document::watch`], in terms of its current state. A node that is not listed is
/// identical, with the same node ID, in the earlier copy.
#[derive(Debug, Default)]
pub struct Changes {
    content: HashSet<NodeId>,
    children: HashSet<NodeId>,
    /// The nodes of both sets, and all their ancestors.
    around: HashSet<NodeId>,
}

impl Changes {
    /// Whether nothing at all was changed.
    pub fn is_empty(&self) -> bool {
        self.around.is_empty()
    }

    /// Whether a subtree is unchanged.
    pub fn is_untouched(&self, top: NodeId) -> bool {
        !self.around.contains(&top)
    }

    /// Whether a node itself is unchanged, regardless of its children.
    pub(crate) fn has_old_content(&self, node: NodeId) -> bool {
        !self.content.contains(&node)
    }

    /// Whether an element has the children that it had before, in the same order.
    pub(crate) fn has_old_children(&self, node: NodeId) -> bool {
        !self.children.contains(&node)
    }

    /// Children whose subtree contains a change, in document order.
    pub(crate) fn touched_children(&self, doc: &Document, parent: NodeId) -> Vec<NodeId> {
        // Iterate over whichever of the two sets is small.
        if self.around.len() < SOME_NODES {
            let below = self.around.iter().copied().filter(|node| doc.parent(*node) == Some(parent));
            let mut found: Vec<NodeId> = below.collect();
            found.sort_by_cached_key(|node| doc.position(*node));
            return found;
        }
        let all = std::iter::successors(doc.first_child(parent), |node| doc.next_sibling(*node));
        all.filter(|node| !self.is_untouched(*node)).collect()
    }
}

/// With fewer affected nodes than this, iterating over them is faster than iterating over all children.
const SOME_NODES: usize = 16;

impl Document {
    /// Clears the change log and starts recording changes. Copies inherit the log.
    pub fn watch(&mut self) {
        self.watch = Some(Box::default());
    }

    /// Ends [`Document::watch`]. Returns `None` if the document was not watched, or if there were so many changes that a
    /// full comparison is faster.
    pub fn unwatch(&mut self) -> Option<Changes> {
        let watch = self.watch.take()?;
        if watch.content.len().saturating_add(watch.children.len()) > SOME_NODES.max(self.len() / 2) {
            return None;
        }
        let is_live = |node: &NodeId| node.0 == self.root || self.parent(*node).is_some();
        let live = |list: &[u32]| list.iter().copied().map(NodeId).filter(is_live).collect::<HashSet<_>>();
        let (content, children) = (live(&watch.content), live(&watch.children));
        let mut around = HashSet::new();
        for node in content.iter().chain(&children) {
            let mut at = Some(*node);
            while let Some(node) = at.filter(|node| around.insert(*node)) {
                at = self.parent(node);
            }
        }
        Some(Changes { content, children, around })
    }

    /// As [`Document::is_same`], for a copy of `old` with the given changes. Only the changed parts are compared.
    pub fn is_same_since(&self, node: NodeId, old: &Document, old_node: NodeId, changes: &Changes) -> bool {
        let mut open = vec![(node, old_node)];
        while let Some((here, there)) = open.pop() {
            if here == there && changes.is_untouched(here) {
                continue;
            }
            if !self.is_same_shallow(here, old, there) {
                return false;
            }
            if here == there && changes.has_old_children(here) {
                open.extend(changes.touched_children(self, here).into_iter().map(|child| (child, child)));
                continue;
            }
            let (mut next, mut old_next) = (self.first_child(here), old.first_child(there));
            while let (Some(child), Some(old_child)) = (next, old_next) {
                open.push((child, old_child));
                (next, old_next) = (self.next_sibling(child), old.next_sibling(old_child));
            }
            if next.is_some() || old_next.is_some() {
                return false;
            }
        }
        true
    }
}
