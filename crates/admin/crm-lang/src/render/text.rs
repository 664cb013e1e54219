//! Text in which each word is marked with its part in the statement, so that it can be coloured.

use std::borrow::Cow;
use std::ops::Range;

use crate::object::is_plain;

/// What a word is, as far as colours are concerned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    Keyword,
    Identifier,
    Name,
    Value,
    Resource,
    Reference,
    Score,
    Ticket,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Layout {
    /// Each clause of a statement is on a continuation line.
    Indented,
    /// Each statement is on one line, which suits line-based filters.
    OneLine,
}

#[derive(Debug, Clone)]
pub struct Text {
    plain: String,
    parts: Vec<(Range<usize>, Part)>,
    layout: Layout,
}

impl Text {
    pub fn as_str(&self) -> &str {
        &self.plain
    }

    /// The text with each marked word passed through `paint`.
    pub fn painted(&self, paint: impl Fn(Part, &str) -> String) -> String {
        let (mut text, mut done) = (String::new(), 0);
        for (range, part) in &self.parts {
            text.push_str(&self.plain[done..range.start]);
            text.push_str(&paint(*part, &self.plain[range.clone()]));
            done = range.end;
        }
        text + &self.plain[done..]
    }

    pub(super) fn new(layout: Layout) -> Text {
        Text { plain: String::new(), parts: Vec::new(), layout }
    }

    pub(super) fn len(&self) -> usize {
        self.plain.len()
    }

    pub(super) fn truncate(&mut self, length: usize) {
        self.plain.truncate(length);
        self.parts.truncate(self.parts.partition_point(|(range, _)| range.start < length));
    }

    /// Continues the current word.
    pub(super) fn push(&mut self, text: &str) -> &mut Text {
        self.plain.push_str(text);
        self
    }

    /// Continues the current word with a marked part.
    pub(super) fn mark(&mut self, part: Part, text: &str) -> &mut Text {
        self.parts.push((self.len()..self.len() + text.len(), part));
        self.push(text)
    }

    /// Starts a word.
    pub(super) fn space(&mut self) -> &mut Text {
        let is_at_start = self.plain.is_empty() || self.plain.ends_with(['\n', '\t', ' ']);
        if is_at_start { self } else { self.push(" ") }
    }

    pub(super) fn word(&mut self, text: &str) -> &mut Text {
        self.space().push(text)
    }

    pub(super) fn marked(&mut self, part: Part, text: &str) -> &mut Text {
        self.space().mark(part, text)
    }

    pub(super) fn keyword(&mut self, text: &str) -> &mut Text {
        self.marked(Part::Keyword, text)
    }

    /// Starts a clause.
    pub(super) fn clause(&mut self) -> &mut Text {
        self.continuation("\t")
    }

    pub(super) fn continuation(&mut self, indentation: &str) -> &mut Text {
        match self.layout {
            Layout::Indented => self.push(" \\\n").push(indentation),
            Layout::OneLine => self.space(),
        }
    }

    /// Continues the current word with a value, in quotes if necessary.
    pub(super) fn value(&mut self, value: &str) -> &mut Text {
        self.mark(Part::Value, &quoted(value))
    }

    /// `<name>=<value>`
    pub(super) fn pair(&mut self, name: &str, value: &str) -> &mut Text {
        self.marked(Part::Name, name).push("=").value(value)
    }

    /// `<score>:`, with `inf` for infinity.
    pub(super) fn score(&mut self, score: &str) -> &mut Text {
        self.marked(Part::Score, &score.replace("INFINITY", "inf")).push(":")
    }
}

pub(super) fn needs_quotes(value: &str) -> bool {
    value.is_empty() || !value.chars().all(is_plain)
}

fn quoted(value: &str) -> Cow<'_, str> {
    if !needs_quotes(value) {
        return value.into();
    }
    let mut text = String::from('"');
    let mut letters = value.chars().peekable();
    while let Some(letter) = letters.next() {
        // Before any other character, a backslash stands for itself.
        if letter == '"' || (letter == '\\' && matches!(letters.peek(), None | Some('"' | '\\'))) {
            text.push('\\');
        }
        text.push(letter);
    }
    text.push('"');
    text.into()
}
