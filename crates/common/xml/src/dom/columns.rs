//! Fast reading of many similar elements: names are compared as numbers and attribute positions are cached.

use super::names::Name;
use super::span::Span;
use super::{Document, NodeId};

/// An interned name, valid for one document in its current state. Comparing keys compares numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Key(Name);

/// A set of attributes to read from a sequence of elements. Each is first looked for at its previous position, because
/// generated elements usually have the same layout.
#[derive(Debug, Clone)]
pub struct Columns<const N: usize> {
    wanted: [(Name, u32); N],
}

/// The locations of some attribute values of one element. Repeated values are stored once, so elements with equal values
/// usually have equal rows. Equal rows always have equal values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Row<const N: usize>([Span; N]);

/// Marks a missing attribute.
const ABSENT: Span = Span { start: u32::MAX, len: u32::MAX };

impl Document {
    /// The key for a name. If the document does not contain the name, the key matches no element.
    pub fn key(&self, name: &str) -> Key {
        // No element has the name reserved for text nodes.
        Key(self.names.find(name).unwrap_or(Name::TEXT))
    }

    /// Whether this is an element of that name.
    pub fn is_named(&self, id: NodeId, key: Key) -> bool {
        key.0.is_element() && self.node(id).name == key.0
    }

    /// Prepares to read these attributes from many elements. Valid until the document changes.
    pub fn columns<const N: usize>(&self, names: [&str; N]) -> Columns<N> {
        Columns { wanted: names.map(|name| (self.key(name).0, 0)) }
    }
}

impl<const N: usize> Columns<N> {
    /// The attributes of an element, in the order of the names.
    pub fn read<'d>(&mut self, doc: &'d Document, id: NodeId) -> [Option<&'d str>; N] {
        self.row(doc, id).values(doc)
    }

    /// As [`Columns::read`], but returns a row that can be compared with others without reading the values.
    #[inline]
    pub fn row(&mut self, doc: &Document, id: NodeId) -> Row<N> {
        let all = doc.attributes_of(id);
        let mut found = [ABSENT; N];
        for ((name, place), value) in self.wanted.iter_mut().zip(&mut found) {
            let guess = all.get(*place as usize).filter(|entry| entry.name == *name);
            let entry = guess.or_else(|| {
                let at = all.iter().position(|entry| entry.name == *name)?;
                *place = at as u32;
                all.get(at)
            });
            *value = entry.map_or(ABSENT, |entry| entry.value);
        }
        Row(found)
    }
}

impl<const N: usize> Row<N> {
    /// The values, in the order of the names.
    #[inline]
    pub fn values(self, doc: &Document) -> [Option<&str>; N] {
        self.0.map(|value| (value != ABSENT).then(|| doc.text.get(value)))
    }
}

#[cfg(test)]
mod tests {
    use crate::Document;

    #[test]
    fn attributes_are_found_at_any_position() {
        let text = "<a><b x='1' y='2'/><b y='3' x='4'/><c/><b y='5' z='6'/>text<!--comment--></a>";
        let doc = Document::parse(text).unwrap();
        let mut columns = doc.columns(["x", "y", "unknown"]);
        let mut rows = Vec::new();
        let mut next = doc.first_child(doc.root());
        while let Some(node) = next {
            rows.push(columns.read(&doc, node));
            next = doc.next_sibling(node);
        }
        let expected = [
            [Some("1"), Some("2"), None],
            [Some("4"), Some("3"), None],
            [None, None, None],
            [None, Some("5"), None],
            [None; 3],
            [None; 3],
        ];
        assert_eq!(rows, expected);
    }

    #[test]
    fn only_elements_have_names() {
        let doc = Document::parse("<a>text<b/></a>").unwrap();
        let (text, b) = (doc.first_child(doc.root()).unwrap(), doc.last_child(doc.root()).unwrap());
        assert!(doc.is_named(b, doc.key("b")) && !doc.is_named(doc.root(), doc.key("b")));
        assert!(!doc.is_named(text, doc.key("unknown")) && !doc.is_named(b, doc.key("unknown")));
    }
}
