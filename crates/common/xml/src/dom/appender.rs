//! Builds a document sequentially, for the parser.

use super::names::Name;
use super::span::Span;
use super::{Attribute, Document, NodeId};

/// Input bytes per attribute and per node, measured on CIBs and used to reserve capacity. Excess capacity is never touched.
const BYTES_PER_ATTRIBUTE: usize = 32;
const BYTES_PER_NODE: usize = 128;
/// The input size divided by this estimates the total size of the values.
const VALUES_DIVISOR: usize = 2;

/// A document under construction. Attributes are added to its last element.
pub(crate) struct Appender {
    pub(crate) doc: Document,
    by_name: Vec<Use>,
    last: Name,
}

/// Why something cannot be appended to a document.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NotAppended {
    NoName,
    Twice,
}

/// Per-name state used to predict the input.
#[derive(Clone, Copy)]
struct Use {
    /// The last two names that followed this one, which are likely to follow it again. Two are kept because elements of two
    /// kinds may alternate, each starting with `id`.
    next: [Option<Name>; 2],
    /// The last element that had it as an attribute.
    holder: NodeId,
    /// Its last [`Value::Usual`], initially empty.
    value: Span,
}

/// An attribute value.
#[derive(Clone, Copy)]
pub(crate) enum Value<'t> {
    /// The same value as the previous attribute with this name.
    Again,
    /// A double-quoted value that needs no unescaping, so a repetition can be recognized in the raw input.
    Usual(&'t str),
    Other(&'t str),
}

impl Appender {
    /// Creates a document with the given root name, sized for `size` bytes of input.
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

    /// If the text (after a double quote) starts with this attribute's previous value, returns the rest. This avoids
    /// searching for the end of the value and storing it twice.
    pub(crate) fn strip_again<'t>(&self, name: Name, text: &'t str) -> Option<&'t str> {
        let last = self.by_name.get(name.index())?.value;
        text.strip_prefix(self.doc.text.get(last))?.strip_prefix('"')
    }

    pub(crate) fn letters(&self, name: Name) -> &str {
        self.doc.names.letters(name)
    }

    /// If the text starts with the predicted next name and an equals sign, strips them. Documents are repetitive, so the
    /// prediction is usually right.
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

/// Whether this is a valid XML name (section 2.3). Non-ASCII characters are not checked.
fn is_name(letters: &str) -> bool {
    let is_start = |byte: u8| byte.is_ascii_alphabetic() || matches!(byte, b'_' | b':') || !byte.is_ascii();
    let is_more = |byte: u8| is_start(byte) || byte.is_ascii_digit() || matches!(byte, b'-' | b'.');
    letters.bytes().next().is_some_and(is_start) && letters.bytes().all(is_more)
}
