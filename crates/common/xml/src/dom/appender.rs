//! Building a document from its start to its end, as a parser does.

use super::names::Name;
use super::span::Span;
use super::{Attribute, Document, NodeId};

/// From measured CIBs: so many bytes of text for each attribute, and for each node. What was reserved
/// in vain is never touched.
const BYTES_PER_ATTRIBUTE: usize = 32;
const BYTES_PER_NODE: usize = 128;
/// Of a text, this is in values.
const VALUES_DIVISOR: usize = 2;

/// A document under construction: its last element is the one that gets attributes.
pub(crate) struct Appender {
    pub(crate) doc: Document,
    by_name: Vec<Use>,
    last: Name,
}

/// Why something is no part of a document.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NotAppended {
    NoName,
    Twice,
}

/// What is remembered of a name.
#[derive(Clone, Copy)]
struct Use {
    /// The two names that followed it last, and so are likely to follow again: elements of two kinds may take turns,
    /// each with an `id` at first.
    next: [Option<Name>; 2],
    /// The last element that had it as an attribute.
    holder: NodeId,
    /// Its last [`Value::Usual`]; an empty one at first.
    value: Span,
}

/// What an attribute says.
#[derive(Clone, Copy)]
pub(crate) enum Value<'t> {
    /// What the attribute of this name said the last time.
    Again,
    /// Stands between double quotes and means what it says, so it is known when it comes again.
    Usual(&'t str),
    Other(&'t str),
}

impl Appender {
    /// A document with a root of this name, out of a text of `size` bytes.
    pub(crate) fn new(root: &str, size: usize) -> Result<Appender, NotAppended> {
        if !is_name(root) {
            return Err(NotAppended::NoName);
        }
        let mut doc = Document::new(root);
        doc.attributes.reserve(size / BYTES_PER_ATTRIBUTE);
        doc.nodes.reserve(size / BYTES_PER_NODE);
        doc.text.reserve(size / VALUES_DIVISOR);
        let last = doc.node(doc.root()).name;
        Ok(Appender { doc, by_name: Vec::new(), last })
    }

    pub(crate) fn element(&mut self, parent: NodeId, name: &str) -> Result<NodeId, NotAppended> {
        let name = self.name(name)?;
        Ok(self.doc.append_node(parent, name, Span::default()))
    }

    /// Adds an attribute to the last element.
    pub(crate) fn attribute(
        &mut self,
        element: NodeId,
        name: Name,
        value: Value<'_>,
    ) -> Result<(), NotAppended> {
        let used = self.by_name.get_mut(name.index()).ok_or(NotAppended::NoName)?;
        if std::mem::replace(&mut used.holder, element) == element {
            return Err(NotAppended::Twice);
        }
        let doc = &mut self.doc;
        let content = &mut doc.nodes[element.0 as usize].content;
        if content.len == 0 {
            *content = Span::new(doc.attributes.len(), 0);
        }
        content.len += 1;
        let value = match value {
            Value::Again => {
                doc.shared_bytes += used.value.len;
                used.value
            }
            Value::Usual(value) => {
                used.value = doc.text.append(value);
                used.value
            }
            Value::Other(value) => doc.text.append(value),
        };
        doc.attributes.push(Attribute { name, value });
        Ok(())
    }

    /// What follows a value, if the text (after a double quote) begins with the value that the attribute had the last
    /// time: there is no need to look for its end, nor to keep it twice.
    pub(crate) fn strip_again<'t>(&self, name: Name, text: &'t str) -> Option<&'t str> {
        let last = self.by_name.get(name.index())?.value;
        text.strip_prefix(self.doc.text.get(last))?.strip_prefix('"')
    }

    pub(crate) fn letters(&self, name: Name) -> &str {
        self.doc.names.letters(name)
    }

    /// Takes off the name that followed the last one before, if the text begins with it and an equals
    /// sign. Documents repeat themselves: mostly it does.
    pub(crate) fn strip_expected<'t>(&mut self, text: &'t str) -> Option<(Name, &'t str)> {
        let expected = self.by_name.get(self.last.index())?.next;
        let (name, rest) = expected.into_iter().flatten().find_map(|name| {
            let rest = text.strip_prefix(self.doc.names.letters(name))?;
            rest.starts_with('=').then_some((name, rest))
        })?;
        self.last = name;
        Some((name, rest))
    }

    pub(crate) fn name(&mut self, letters: &str) -> Result<Name, NotAppended> {
        let expected = self.by_name.get(self.last.index()).map_or([None; 2], |used| used.next);
        let guess = expected.into_iter().flatten().find(|guess| self.doc.names.letters(*guess) == letters);
        let name = match guess {
            Some(guess) => guess,
            None => self.find(letters)?,
        };
        self.last = name;
        Ok(name)
    }

    fn find(&mut self, letters: &str) -> Result<Name, NotAppended> {
        let name = match self.doc.names.find(letters) {
            Some(known) => known,
            None if !is_name(letters) => return Err(NotAppended::NoName),
            None => self.doc.names.add(letters),
        };
        self.by_name.resize(
            self.doc.names.len(),
            Use { next: [None; 2], holder: NodeId(super::NONE), value: Span::default() },
        );
        if let Some(used) = self.by_name.get_mut(self.last.index()) {
            used.next = [Some(name), used.next[0]];
        }
        Ok(name)
    }
}

/// Whether XML takes this for a name (section 2.3; letters beyond ASCII are not told apart).
fn is_name(letters: &str) -> bool {
    let is_start = |byte: u8| byte.is_ascii_alphabetic() || matches!(byte, b'_' | b':') || !byte.is_ascii();
    let is_more = |byte: u8| is_start(byte) || byte.is_ascii_digit() || matches!(byte, b'-' | b'.');
    letters.bytes().next().is_some_and(is_start) && letters.bytes().all(is_more)
}
