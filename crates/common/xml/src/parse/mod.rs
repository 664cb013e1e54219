//! Parses text into a [`Document`]. quick-xml does the tokenising; this module applies limits and policy.

mod bytes;

pub use bytes::is_packed;

use quick_xml::Reader;
use quick_xml::events::attributes::Attributes;
use quick_xml::events::{BytesRef, BytesStart, Event};

use crate::dom::{Appender, Name, NotAppended, Value};
use crate::{Document, NodeId, XmlError};

/// Deepest nesting accepted. The deepest element of a valid CIB is about 15 levels down.
pub const MAX_DEPTH: usize = 500;
/// Largest text accepted, in bytes.
pub const MAX_BYTES: usize = base::MAX_FILE_BYTES;

impl Document {
    /// Parses one element with its content. White space between elements is dropped; comments stay.
    ///
    /// # Errors
    /// [`XmlError`] for text that is not well-formed, has entity declarations, or exceeds a limit.
    pub fn parse(text: &str) -> Result<Document, XmlError> {
        if text.len() > MAX_BYTES {
            return Err(XmlError::TooLarge(text.len()));
        }
        tokenise(text)
    }

    /// As [`Document::parse`], for a file's bytes. They may be compressed (bzip2, gzip or xz), and in any encoding named by
    /// the byte-order mark or the XML declaration.
    ///
    /// # Errors
    /// As [`Document::parse`], and if the bytes are not valid in the declared format.
    pub fn parse_bytes(bytes: &[u8]) -> Result<Document, XmlError> {
        let bytes = bytes::unpacked(bytes)?;
        let text = bytes::text(&bytes)?;
        if let Some(position) = control_character(text.as_bytes()) {
            let message = "a control character that is not allowed in XML".into();
            return Err(XmlError::Malformed { position: position as u64, message });
        }
        Document::parse(&text)
    }
}

/// Position of the first control character that XML forbids. C programs reading forwarded XML would stop at a NUL. The
/// search works in blocks so that many bytes are checked at a time.
fn control_character(bytes: &[u8]) -> Option<usize> {
    const BLOCK: usize = 4096;
    let is_bad = |byte: u8| (byte < b' ') & (byte != b'\t') & (byte != b'\n') & (byte != b'\r');
    let at =
        bytes.chunks(BLOCK).position(|block| block.iter().fold(false, |bad, byte| bad | is_bad(*byte)))?;
    let start = at.saturating_mul(BLOCK);
    let inside = bytes.get(start..)?.iter().position(|byte| is_bad(*byte))?;
    Some(start.saturating_add(inside))
}

fn tokenise(text: &str) -> Result<Document, XmlError> {
    let mut reader = Reader::from_str(text);
    reader.config_mut().check_end_names = true;
    let mut state = Builder { tree: None, size_hint: text.len(), open: Vec::new(), text: String::new() };
    loop {
        let position = reader.buffer_position();
        let event = reader.read_event().map_err(|error| XmlError::Malformed {
            position: reader.error_position(),
            message: error.to_string(),
        })?;
        match event {
            Event::Eof => break,
            other => state.event(other).map_err(|fault| fault.at(position))?,
        }
    }
    let position = reader.buffer_position();
    state.flush_text().map_err(|fault| fault.at(position))?;
    if let Some(open) = state.open.last() {
        let name = state.tree.as_ref().map_or("", |tree| tree.doc.name(*open)).to_string();
        return Err(XmlError::Malformed { position, message: format!("<{name}> is not closed") });
    }
    state.tree.map(|tree| tree.doc).ok_or(XmlError::Empty)
}

enum Fault {
    Message(String),
    Final(XmlError),
}

impl Fault {
    fn at(self, position: u64) -> XmlError {
        match self {
            Fault::Message(message) => XmlError::Malformed { position, message },
            Fault::Final(error) => error,
        }
    }
}

fn fault(error: impl std::fmt::Display) -> Fault {
    Fault::Message(error.to_string())
}

struct Builder {
    tree: Option<Appender>,
    size_hint: usize,
    open: Vec<NodeId>,
    text: String,
}

impl Builder {
    fn event(&mut self, event: Event<'_>) -> Result<(), Fault> {
        match event {
            Event::Start(tag) => self.start(&tag, true),
            Event::Empty(tag) => self.start(&tag, false),
            Event::End(_) => {
                self.flush_text()?;
                self.open.pop();
                Ok(())
            }
            Event::Text(text) => {
                self.text.push_str(&text);
                Ok(())
            }
            Event::CData(data) => {
                self.text.push_str(&data);
                Ok(())
            }
            Event::GeneralRef(reference) => self.reference(&reference),
            Event::Comment(comment) => {
                self.flush_text()?;
                if let (Some(tree), Some(parent)) = (self.tree.as_mut(), self.open.last()) {
                    tree.doc.append_comment(*parent, &comment);
                }
                Ok(())
            }
            Event::DocType(text) => {
                if text.contains('[') {
                    Err(Fault::Final(XmlError::Entity("document type".into())))
                } else {
                    Ok(())
                }
            }
            Event::Decl(_) | Event::PI(_) | Event::Eof => Ok(()),
        }
    }

    fn reference(&mut self, reference: &BytesRef<'_>) -> Result<(), Fault> {
        if let Some(character) = reference.resolve_char_ref().map_err(fault)? {
            self.text.push(character);
            return Ok(());
        }
        let name: &str = reference;
        match predefined(name) {
            Some(text) => {
                self.text.push_str(text);
                Ok(())
            }
            None => Err(Fault::Final(XmlError::Entity(format!("&{name};")))),
        }
    }

    fn flush_text(&mut self) -> Result<(), Fault> {
        if self.text.trim().is_empty() {
            self.text.clear();
            return Ok(());
        }
        let (Some(tree), Some(parent)) = (self.tree.as_mut(), self.open.last()) else {
            return Err(Fault::Message("text outside of the root element".into()));
        };
        tree.doc.append_text(*parent, &self.text);
        self.text.clear();
        Ok(())
    }

    fn start(&mut self, tag: &BytesStart<'_>, opens: bool) -> Result<(), Fault> {
        self.flush_text()?;
        if self.open.len() >= MAX_DEPTH {
            return Err(Fault::Final(XmlError::TooDeep(MAX_DEPTH)));
        }
        let name = tag.name().into_inner();
        let (tree, id) = match (&mut self.tree, self.open.last()) {
            (Some(tree), Some(parent)) => {
                let id = tree.element(*parent, name).map_err(|why| refused(why, name))?;
                (tree, id)
            }
            (Some(_), None) => return Err(Fault::Message("a second root element".into())),
            (none, _) => {
                let fresh = Appender::new(name, self.size_hint).map_err(|why| refused(why, name))?;
                let tree = none.insert(fresh);
                let root = tree.doc.root();
                (tree, root)
            }
        };
        attributes(tree, id, tag)?;
        if opens {
            self.open.push(id);
        }
        Ok(())
    }
}

fn attributes(tree: &mut Appender, id: NodeId, tag: &BytesStart<'_>) -> Result<(), Fault> {
    let mut rest = tag.attributes_raw();
    while let Some((name, value, after)) = usual_attribute(tree, rest) {
        tree.attribute(id, name, value).map_err(|why| refused(why, tree.letters(name)))?;
        rest = after;
    }
    // The appender detects duplicates.
    for attribute in Attributes::new(tag, tag.len() - rest.len()).with_checks(false) {
        let attribute = attribute.map_err(fault)?;
        let key = attribute.key.into_inner();
        let raw: &str = &attribute.value;
        if raw.contains('<') {
            return Err(Fault::Message(format!("'<' in the value of attribute {key}")));
        }
        let name = tree.name(key).map_err(|why| refused(why, key))?;
        let added = match is_plain(raw) {
            true => tree.attribute(id, name, Value::Other(raw)),
            false => tree.attribute(id, name, Value::Other(&unescape(raw)?)),
        };
        added.map_err(|why| refused(why, key))?;
    }
    Ok(())
}

fn refused(why: NotAppended, name: &str) -> Fault {
    Fault::Message(match why {
        NotAppended::NoName => format!("'{name}' is not a valid name"),
        NotAppended::Twice => format!("duplicate attribute {name}"),
    })
}

/// Fast path for a typical generated attribute: a space, the name, and a value that needs no unescaping. Returns the name,
/// the value and the remaining text, or `None` to fall back to the tokeniser. Nearly all attributes qualify, and reading
/// each byte only once halves the time.
fn usual_attribute<'t>(tree: &mut Appender, text: &'t str) -> Option<(Name, Value<'t>, &'t str)> {
    let text = text.strip_prefix(' ')?;
    let (name, rest) = match tree.strip_expected(text) {
        Some((name, rest)) => (name, rest.strip_prefix('=')?),
        None => {
            let ends = |byte| matches!(byte, b'=' | b' ' | b'\n' | b'\t' | b'\r');
            let (letters, rest) = text.split_at_checked(text.bytes().position(ends)?)?;
            let rest = rest.strip_prefix('=')?;
            (tree.name(letters).ok()?, rest)
        }
    };
    let quote = rest.bytes().next().filter(|byte| matches!(byte, b'"' | b'\''))?;
    let rest = rest.get(1..)?;
    if quote == b'"'
        && let Some(after) = tree.strip_again(name, rest)
    {
        return Some((name, Value::Again, after));
    }
    let len = rest.bytes().position(|byte| byte == quote || is_special(byte))?;
    let (value, rest) = rest.split_at_checked(len)?;
    let is_end = rest.bytes().next() == Some(quote);
    let value = if quote == b'"' { Value::Usual(value) } else { Value::Other(value) };
    is_end.then_some((name, value, rest.get(1..)?))
}

/// Whether a byte has a special meaning in a value, or is forbidden there.
fn is_special(byte: u8) -> bool {
    matches!(byte, b'&' | b'<' | b'\n' | b'\t' | b'\r')
}

/// Whether a value needs no unescaping.
fn is_plain(raw: &str) -> bool {
    !raw.bytes().any(is_special)
}

/// Resolves references and normalises literal white space to spaces, as XML 1.0 section 3.3.3 requires.
fn unescape(raw: &str) -> Result<String, Fault> {
    let spaced = raw.replace("\r\n", " ").replace(['\n', '\t', '\r'], " ");
    let text = quick_xml::escape::unescape(&spaced).map_err(|error| match error {
        quick_xml::escape::EscapeError::UnrecognizedEntity(_, name) => {
            Fault::Final(XmlError::Entity(format!("&{name};")))
        }
        other => fault(other),
    })?;
    Ok(text.into_owned())
}

fn predefined(name: &str) -> Option<&'static str> {
    Some(match name {
        "lt" => "<",
        "gt" => ">",
        "amp" => "&",
        "quot" => "\"",
        "apos" => "'",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attributes_keep_order_and_references_are_resolved() {
        let doc = Document::parse("<a z='1' b=\"x &amp; &#65;&lt;\" ><!-- note --><b/>\n</a>").unwrap();
        assert_eq!(doc.to_text(), "<a z=\"1\" b=\"x &amp; A&lt;\"><!-- note --><b/></a>");
    }

    #[test]
    fn repeated_value_is_stored_once() {
        let text =
            "<a><b x=\"same\" y=\"1\"/><b x=\"same\" y=\"12\"/><b x=\"same\" y=\"\"/><b x='same'/></a>";
        let doc = Document::parse(text).unwrap();
        assert_eq!(doc.to_text(), text.replace('\'', "\""));
        assert_eq!(doc.size(), (7, 4 * 4 + 3));
        let mut columns = doc.columns(["x"]);
        let rows: Vec<_> = doc.root_element().children().map(|b| columns.row(&doc, b.id())).collect();
        assert!(rows[0] == rows[1] && rows[1] == rows[2]);
        assert!(rows.iter().all(|row| row.values(&doc) == [Some("same")]));
    }

    #[test]
    fn repeated_values_do_not_bypass_validation() {
        for text in [
            "<a x='p\"q'><b x=\"p\"q\"/></a>",
            "<a x=\"&lt;\"><b x=\"<\"/></a>",
            "<a x=\"&amp;\"><b x=\"&\"/></a>",
            "<a x=\"1\"><b x=\"1/></a>",
            "<a x=\"1\"><b x='1\"/></a>",
        ] {
            assert!(Document::parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn entity_bombs_are_refused() {
        let bomb = "<!DOCTYPE a [<!ENTITY l 'lol'>]><a>&l;</a>";
        assert!(matches!(Document::parse(bomb), Err(XmlError::Entity(_))));
        assert!(matches!(Document::parse("<a>&l;</a>"), Err(XmlError::Entity(_))));
        assert!(matches!(Document::parse("<a b='&l;'/>"), Err(XmlError::Entity(_))));
    }

    #[test]
    fn malformed_xml_is_rejected() {
        for text in [
            "<a>",
            "<a></b>",
            "<a/><b/>",
            "a",
            "<a b=c/>",
            "<a b='1' b='2'/>",
            "<a b='<'/>",
            "</a>",
            "< a='1'/>",
            "<1/>",
            "<a><></a>",
            "<a 'b'='1'/>",
            "<a ='1'/>",
            "<a b='1' c&d='1'/>",
            "<a <b='1'/>",
        ] {
            assert!(matches!(Document::parse(text), Err(XmlError::Malformed { .. })), "{text}");
        }
        assert_eq!(Document::parse("  ").unwrap_err(), XmlError::Empty);
        assert!(matches!(Document::parse(&"<a>".repeat(1000)), Err(XmlError::TooDeep(_))));
    }

    proptest::proptest! {
        #[test]
        fn arbitrary_bytes_never_panic(bytes in proptest::collection::vec(proptest::num::u8::ANY, 0..200)) {
            let _ = Document::parse_bytes(&bytes);
        }

        #[test]
        fn xml_like_text_survives_a_round_trip(text in "(<[ab]( x='[a-z&;<]{0,3}')?/?>|</[ab]>|[ a&;]){0,12}") {
            if let Ok(doc) = Document::parse(&text) {
                let again = Document::parse(&doc.to_text()).unwrap();
                proptest::prop_assert_eq!(again.to_text(), doc.to_text());
            }
        }

        #[test]
        fn values_survive_a_round_trip(value in ".{0,20}") {
            let value: String = value.chars().filter(|c| !c.is_control() || "\n\t\r".contains(*c)).collect();
            let mut doc = Document::new("a");
            let root = doc.root();
            doc.set_attr(root, "v", &value);
            let again = Document::parse(&doc.to_text()).unwrap();
            proptest::prop_assert_eq!(again.attr(again.root(), "v"), Some(&*value));
        }
    }
}
