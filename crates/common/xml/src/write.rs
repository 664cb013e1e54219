//! Serialises a [`Document`] in Pacemaker's two layouts (which are libxml2's).

use crate::{Document, NodeId, NodeKind};

/// Approximate bytes that the name, quotes and spaces add to a value.
const BYTES_AROUND_VALUE: usize = 16;
/// Approximate bytes of a tag, excluding its attributes.
const BYTES_PER_TAG: usize = 24;

impl Document {
    /// The whole document on one line, without a declaration.
    pub fn to_text(&self) -> String {
        self.node_to_text(self.root())
    }

    /// A subtree on one line.
    pub fn node_to_text(&self, id: NodeId) -> String {
        let mut out = self.room_for(id);
        self.write_text(id, &[], Escapes::Xml, &mut out);
        out
    }

    /// The whole document, indented by two spaces per level, each element on its own line.
    pub fn to_pretty(&self) -> String {
        self.node_to_pretty(self.root())
    }

    /// A subtree, indented.
    pub fn node_to_pretty(&self, id: NodeId) -> String {
        let mut out = self.room_for(id);
        let (without, escapes): (&[&str], _) = (&[], Escapes::Xml);
        Writer { doc: self, out: &mut out, without, escapes, depth: 0, flat: Flat::No }.write(id);
        out
    }

    /// Appends a subtree on one line, without the attributes of these names.
    pub(crate) fn write_text(&self, id: NodeId, without: &[&str], escapes: Escapes, out: &mut String) {
        Writer { doc: self, out, without, escapes, depth: 0, flat: Flat::Always }.write(id);
    }

    /// An output buffer. For the whole document, nearly all of the required capacity is reserved.
    fn room_for(&self, id: NodeId) -> String {
        if id != self.root() {
            return String::new();
        }
        String::with_capacity(self.text_bytes())
    }

    /// The approximate serialised size of the document, in constant time.
    pub fn text_bytes(&self) -> usize {
        let (attributes, bytes) = self.size();
        bytes + attributes * BYTES_AROUND_VALUE + self.len() * BYTES_PER_TAG
    }
}

pub(crate) fn write_attribute(name: &str, value: &str, escapes: Escapes, out: &mut String) {
    out.push(' ');
    out.push_str(name);
    out.push_str("=\"");
    match escapes {
        Escapes::Xml => escape_into(value, out),
        Escapes::Old => escape_as_old(value, out),
        Escapes::New => escape_as_new(value, out),
    }
    out.push('"');
}

/// How values are escaped. The text that Pacemaker hashes for digests is never parsed, and has its own escaping rules.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Escapes {
    Xml,
    /// Digests of Pacemaker up to 2.1.7.
    Old,
    /// Digests of Pacemaker since 2.1.8.
    New,
}

impl Escapes {
    /// The escaping that Pacemaker with this feature set uses for digests.
    pub fn of(feature_set: &str) -> Escapes {
        const FIRST_NEW: [u32; 3] = [3, 19, 5];
        let parts = feature_set.split('.').map(|part| part.parse().unwrap_or(0));
        if parts.lt(FIRST_NEW) { Escapes::Old } else { Escapes::New }
    }
}

/// Where indentation is suppressed, because white space must not be added next to text.
#[derive(Clone, Copy, PartialEq)]
enum Flat {
    No,
    /// Inside this element, because it contains text.
    Inside(NodeId),
    Always,
}

struct Writer<'a> {
    doc: &'a Document,
    out: &'a mut String,
    without: &'a [&'a str],
    escapes: Escapes,
    depth: usize,
    flat: Flat,
}

impl Writer<'_> {
    /// Without recursion, as documents may be deep.
    fn write(&mut self, top: NodeId) {
        let mut at = top;
        loop {
            if let Some(first) = self.enter(at) {
                at = first;
                continue;
            }
            loop {
                if at == top {
                    return;
                }
                if let Some(next) = self.doc.next_sibling(at) {
                    at = next;
                    break;
                }
                let Some(parent) = self.doc.parent(at) else { return };
                at = parent;
                self.leave(at);
            }
        }
    }

    /// Writes a node up to its first child, which is returned.
    fn enter(&mut self, id: NodeId) -> Option<NodeId> {
        match self.doc.kind(id) {
            NodeKind::Element => return self.open(id),
            NodeKind::Text => escape_text(self.doc.text(id), self.out),
            NodeKind::Comment => {
                self.indent();
                self.out.push_str("<!--");
                self.out.push_str(self.doc.text(id));
                self.out.push_str("-->");
                self.newline();
            }
        }
        None
    }

    fn open(&mut self, id: NodeId) -> Option<NodeId> {
        self.indent();
        self.out.push('<');
        self.out.push_str(self.doc.name(id));
        for (key, value) in self.doc.attrs(id) {
            if !self.without.is_empty() && self.without.contains(&key) {
                continue;
            }
            write_attribute(key, value, self.escapes, self.out);
        }
        let Some(first) = self.doc.first_child(id) else {
            self.out.push_str("/>");
            self.newline();
            return None;
        };
        self.out.push('>');
        if self.flat == Flat::No && self.has_text(first) {
            self.flat = Flat::Inside(id);
        }
        self.newline();
        self.depth += 1;
        Some(first)
    }

    fn leave(&mut self, id: NodeId) {
        self.depth -= 1;
        self.indent();
        self.out.push_str("</");
        self.out.push_str(self.doc.name(id));
        self.out.push('>');
        if self.flat == Flat::Inside(id) {
            self.flat = Flat::No;
        }
        self.newline();
    }

    fn has_text(&self, first: NodeId) -> bool {
        let mut siblings = std::iter::successors(Some(first), |id| self.doc.next_sibling(*id));
        siblings.any(|id| self.doc.kind(id) == NodeKind::Text)
    }

    fn indent(&mut self) {
        if self.flat == Flat::No {
            (0..self.depth).for_each(|_| self.out.push_str("  "));
        }
    }

    fn newline(&mut self) {
        if self.flat == Flat::No {
            self.out.push('\n');
        }
    }
}

/// An attribute's value as it is written between double quotes.
pub fn escape_attribute(value: &str) -> String {
    let mut out = String::with_capacity(value.len());
    escape_into(value, &mut out);
    out
}

/// Start of the range of control characters that are dropped, unless the caller has already handled them. XML cannot
/// represent them, and a single one (from an agent's coloured output, say) would make the whole message unparsable.
const FORBIDDEN_LOW: u8 = 0;
const FORBIDDEN_HIGH: u8 = b' ' - 1;
const DELETE: u8 = 127;

fn escape_into(value: &str, out: &mut String) {
    escape(value, out, |byte| match byte {
        b'<' => Some("&lt;"),
        b'>' => Some("&gt;"),
        b'&' => Some("&amp;"),
        b'"' => Some("&quot;"),
        b'\n' => Some("&#10;"),
        b'\t' => Some("&#9;"),
        b'\r' => Some("&#13;"),
        FORBIDDEN_LOW..=FORBIDDEN_HIGH => Some(""),
        _ => None,
    });
}

/// Everything after the first non-ASCII character is left unescaped.
fn escape_as_old(value: &str, out: &mut String) {
    let end = value.bytes().position(|byte| !byte.is_ascii()).unwrap_or(value.len());
    let (ascii, rest) = value.split_at(end);
    escape(ascii, out, |byte| match byte {
        b'<' => Some("&lt;"),
        b'>' => Some("&gt;"),
        b'&' => Some("&amp;"),
        b'"' => Some("&quot;"),
        b'\'' => Some("&apos;"),
        b'\t' => Some("    "),
        b'\n' => Some("\\n"),
        b'\r' => Some("\\r"),
        DELETE => Some("\\177"),
        FORBIDDEN_LOW..=FORBIDDEN_HIGH => Some(""),
        _ => None,
    });
    out.push_str(rest);
}

fn escape_as_new(value: &str, out: &mut String) {
    escape(value, out, |byte| match byte {
        b'<' => Some("&lt;"),
        b'>' => Some("&gt;"),
        b'&' => Some("&amp;"),
        b'"' => Some("&quot;"),
        b'\t' => Some("&#x09;"),
        b'\n' => Some("&#x0A;"),
        b'\r' => Some("&#x0D;"),
        DELETE => Some("&#x7F;"),
        FORBIDDEN_LOW..=FORBIDDEN_HIGH => Some(""),
        _ => None,
    });
}

fn escape_text(text: &str, out: &mut String) {
    escape(text, out, |byte| match byte {
        b'<' => Some("&lt;"),
        b'>' => Some("&gt;"),
        b'&' => Some("&amp;"),
        b'\r' => Some("&#13;"),
        b'\t' | b'\n' => None,
        FORBIDDEN_LOW..=FORBIDDEN_HIGH => Some(""),
        _ => None,
    });
}

/// Escapes text, copying each run between two escaped bytes in one piece.
#[inline]
fn escape(text: &str, out: &mut String, words: impl Fn(u8) -> Option<&'static str>) {
    let mut rest = text;
    while let Some(place) = rest.bytes().position(|byte| words(byte).is_some()) {
        let (before, from) = rest.split_at(place);
        out.push_str(before);
        out.push_str(from.bytes().next().and_then(&words).unwrap_or(""));
        rest = &from[1..];
    }
    out.push_str(rest);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indented_layout() {
        let doc = Document::parse("<a><b x='1'/><c><d/></c><e>t<f/></e></a>").unwrap();
        let want = "<a>\n  <b x=\"1\"/>\n  <c>\n    <d/>\n  </c>\n  <e>t<f/></e>\n</a>\n";
        assert_eq!(doc.to_pretty(), want);
    }

    #[test]
    fn forbidden_characters_are_dropped() {
        let mut doc = Document::new("a");
        let root = doc.root();
        doc.set_attr(root, "reason", "\u{1b}[31mno\0 \u{8}disk\u{1f}\n");
        let read = Document::parse_bytes(doc.to_text().as_bytes()).unwrap();
        assert_eq!(read.attr(read.root(), "reason"), Some("[31mno disk\n"));
    }

    #[test]
    fn quotes_and_line_ends_are_escaped_in_values() {
        assert_eq!(escape_attribute("a\"b\n\t<&>'"), "a&quot;b&#10;&#9;&lt;&amp;&gt;'");
    }
}
