//! Storage of attributes and text, and compaction of replaced content.

use super::names::{Name, Wanted};
use super::span::Span;
use super::store::Store;
use super::{Attribute, Document, NodeId};

/// Fewer dead entries and bytes than this are never worth compacting.
pub(super) const SLACK: usize = 4096;

impl Document {
    /// Value of an attribute.
    pub fn attr(&self, id: NodeId, name: &str) -> Option<&str> {
        let wanted = Wanted::new(name);
        let found = self.attributes_of(id).iter().find(|attribute| self.names.is(attribute.name, wanted));
        found.map(|attribute| self.text.get(attribute.value))
    }

    /// Attributes in the order in which they are written.
    pub fn attrs(&self, id: NodeId) -> impl Iterator<Item = (&str, &str)> {
        let all = self.attributes_of(id).iter();
        all.map(|attribute| (self.names.letters(attribute.name), self.text.get(attribute.value)))
    }

    /// Returns false if no attribute has this value, much faster than a tree traversal. May return true for a value that has
    /// been replaced or removed.
    pub fn may_have_value(&self, value: &str) -> bool {
        let is_it = |entry: &Attribute| {
            entry.value.len as usize == value.len() && self.text.get(entry.value) == value
        };
        self.attributes.parts().any(|part| part.iter().any(is_it))
    }

    /// Sets an attribute: in place when it exists, at the end when it is new.
    pub fn set_attr(&mut self, id: NodeId, name: &str, value: &str) {
        if !self.node(id).name.is_element() {
            return;
        }
        let wanted = Wanted::new(name);
        let mut all = self.attributes_of(id).iter().enumerate();
        let Some((place, old)) = all.find(|(_, entry)| self.names.is(entry.name, wanted)) else {
            let name = self.names.intern(name);
            return self.push_attr(id, name, value);
        };
        let old = old.value;
        if self.text.get(old) != value {
            self.dead_bytes += old.len as usize;
            let value = self.text.append(value);
            if let Some(entry) = self.attributes_mut(id).get_mut(place) {
                entry.value = value;
            }
            self.note_content(id.0);
            self.tidy();
        }
    }

    /// Removes an attribute. Returns whether it existed.
    pub fn remove_attr(&mut self, id: NodeId, name: &str) -> bool {
        let wanted = Wanted::new(name);
        let mut all = self.attributes_of(id).iter().enumerate();
        let Some((place, old)) = all.find(|(_, entry)| self.names.is(entry.name, wanted)) else {
            return false;
        };
        self.dead_bytes += old.value.len as usize;
        self.attributes_mut(id)[place..].rotate_left(1);
        self.nodes[id.0 as usize].content.len -= 1;
        self.dead_attributes += 1;
        self.note_content(id.0);
        self.tidy();
        true
    }

    /// Removes all attributes.
    pub fn clear_attrs(&mut self, id: NodeId) {
        if self.node(id).name.is_element() {
            self.forget_content(id.0);
            self.note_content(id.0);
            self.tidy();
        }
    }

    /// Puts the attributes in ascending order of their names (digests need that).
    pub fn sort_attrs(&mut self, id: NodeId) {
        let mut sorted = self.attributes_of(id).to_vec();
        sorted.sort_by(|a, b| self.names.letters(a.name).cmp(self.names.letters(b.name)));
        self.attributes_mut(id).copy_from_slice(&sorted);
        self.note_content(id.0);
    }

    /// Replaces the content of a text or comment node.
    pub fn set_text(&mut self, id: NodeId, text: &str) {
        if !self.node(id).name.is_element() {
            self.forget_content(id.0);
            self.nodes[id.0 as usize].content = self.text.append(text);
            self.note_content(id.0);
            self.tidy();
        }
    }

    /// Appends an attribute that the element does not have yet. The element's attributes are first moved to the end of the
    /// list if necessary.
    pub(super) fn push_attr(&mut self, id: NodeId, name: Name, value: &str) {
        let old = self.node(id).content;
        let mut content = old;
        if old.len == 0 {
            content = Span::new(self.attributes.len(), 0);
        } else if !self.attributes.can_grow(old) {
            content = self.attributes.repeat(old);
            self.dead_attributes += old.len;
        }
        let value = self.text.append(value);
        self.attributes.push(Attribute { name, value });
        content.len += 1;
        self.nodes[id.0 as usize].content = content;
        self.note_content(id.0);
        self.tidy();
    }

    pub(super) fn attributes_of(&self, id: NodeId) -> &[Attribute] {
        let node = self.node(id);
        if node.name.is_element() && node.content.len > 0 { self.attributes.get(node.content) } else { &[] }
    }

    /// Mutable access to an element's attributes. If they are shared with copies, they are first copied to the end of the
    /// list.
    fn attributes_mut(&mut self, id: NodeId) -> &mut [Attribute] {
        let node = &mut self.nodes[id.0 as usize];
        if !node.name.is_element() || node.content.len == 0 {
            return &mut [];
        }
        let (all, place) = self.attributes.get_mut(node.content);
        if place != node.content {
            self.dead_attributes += place.len;
            node.content = place;
        }
        all
    }

    /// Clears a node's content and counts it as dead.
    pub(super) fn forget_content(&mut self, at: u32) {
        let id = NodeId(at);
        let node = self.node(id);
        if node.name.is_element() {
            let values: usize = self.attributes_of(id).iter().map(|entry| entry.value.len as usize).sum();
            self.dead_attributes += node.content.len;
            self.dead_bytes += values;
        } else {
            self.dead_bytes += node.content.len as usize;
        }
        self.nodes[at as usize].content = Span::default();
    }

    /// Number of attributes, and bytes of all values, texts and comments together.
    pub fn size(&self) -> (usize, usize) {
        (self.attributes.len() - self.dead_attributes as usize, self.all_bytes() - self.dead_bytes)
    }

    /// Total bytes of all values and text, including dead ones.
    fn all_bytes(&self) -> usize {
        self.text.len() + self.shared_bytes as usize
    }

    /// Compacts the list and the buffer when more than half of either is dead. The threshold includes the cost of visiting
    /// every node, so the work is proportional to the changes since the last compaction.
    pub(super) fn tidy(&mut self) {
        let least = SLACK + self.nodes.len();
        let is_dead = |dead: usize, all: usize| dead > least && dead > all / 2;
        if is_dead(self.dead_bytes, self.all_bytes())
            || is_dead(self.dead_attributes as usize, self.attributes.len())
        {
            self.compact();
        }
    }

    pub(super) fn compact(&mut self) {
        let mut text = String::with_capacity(self.text.len().saturating_sub(self.dead_bytes));
        let mut shared_bytes = 0;
        // For each name, the old and new location of its last value.
        let mut last = vec![(Span::default(), Span::default()); self.names.len()];
        let mut attributes = Vec::with_capacity(self.attributes.len() - self.dead_attributes as usize);
        for node in self.nodes.iter_mut().filter(|node| node.content.len > 0) {
            if !node.name.is_element() {
                node.content = Span::append(&mut text, self.text.get(node.content));
                continue;
            }
            let start = attributes.len();
            let old = self.attributes.get(node.content);
            for Attribute { name, value } in old {
                let (from, to) = &mut last[name.index()];
                if from == value {
                    shared_bytes += value.len;
                } else {
                    (*from, *to) = (*value, Span::append(&mut text, self.text.get(*value)));
                }
                attributes.push(Attribute { name: *name, value: *to });
            }
            node.content = Span::new(start, old.len());
        }
        (self.text, self.attributes) = (Store::new(text), Store::new(attributes));
        (self.dead_bytes, self.dead_attributes, self.shared_bytes) = (0, 0, shared_bytes);
    }
}
