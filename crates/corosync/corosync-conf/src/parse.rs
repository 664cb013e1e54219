//! The parser.

use std::fmt;

use crate::{Attribute, Section};

/// Corosync's limit on the length of a line, in bytes.
const MAX_LINE: usize = 511;
const MAX_DEPTH: usize = 16;

/// Upstream has two parsers, which differ on unusual lines and in their messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Syntax {
    /// The daemon limits the length of lines, refuses an empty key and a second `{`, and accepts `name: {` and a `}` in a
    /// value.
    Corosync,
    /// pcs refuses a `}` in a value and trims any white space.
    Pcs,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Problem {
    LineTooLong,
    NestedTooDeeply,
    MissingSectionName,
    TextAfterOpeningBrace,
    TextBesideClosingBrace,
    UnexpectedClosingBrace,
    MissingClosingBrace,
    EmptyKey,
    UnrecognizedLine,
}

/// A syntax error. It is displayed in the words of the program whose syntax was used, without the line number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub struct ParseError {
    /// From 1.
    pub line: usize,
    pub problem: Problem,
    pub syntax: Syntax,
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use Problem::*;
        use Syntax::{Corosync, Pcs};
        f.write_str(match (self.problem, self.syntax) {
            (LineTooLong, _) => "Line too long",
            (EmptyKey, _) => "Key name can't be empty",
            (NestedTooDeeply, Corosync) => "Sections are nested too deeply",
            (NestedTooDeeply, Pcs) => return write!(f, "Sections nested deeper than {MAX_DEPTH} levels"),
            (MissingSectionName, Corosync) => "Missing section name before opening bracket '{'",
            (MissingSectionName, Pcs) => "missing a section name before {",
            (TextAfterOpeningBrace, Corosync) => "Extra characters after opening bracket '{'",
            (TextAfterOpeningBrace, Pcs) => "extra characters after {",
            (TextBesideClosingBrace, Corosync) => "Extra characters before or after closing bracket '}'",
            (TextBesideClosingBrace, Pcs) => "extra characters before or after }",
            (UnexpectedClosingBrace, Corosync) => "Unexpected closing brace",
            (UnexpectedClosingBrace, Pcs) => "unexpected closing brace",
            (MissingClosingBrace, Corosync) => "Missing closing brace",
            (MissingClosingBrace, Pcs) => "missing closing brace",
            (UnrecognizedLine, Corosync) => "Line is not opening or closing section or key value",
            (UnrecognizedLine, Pcs) => "a line is not opening or closing a section or key: value",
        })
    }
}

enum Line<'a> {
    /// Empty, or a comment.
    Blank,
    Attribute(&'a str, &'a str),
    Open(&'a str),
    Close,
}

impl Syntax {
    fn trim(self, text: &str) -> &str {
        match self {
            Syntax::Corosync => text.trim_matches([' ', '\t', '\u{a0}']),
            Syntax::Pcs => text.trim(),
        }
    }

    fn line(self, raw: &str) -> Result<Line<'_>, Problem> {
        let is_daemon = self == Syntax::Corosync;
        if is_daemon && raw.len() > MAX_LINE {
            return Err(Problem::LineTooLong);
        }
        let line = self.trim(raw.trim_end_matches('\r'));
        if line.is_empty() || line.starts_with('#') {
            return Ok(Line::Blank);
        }
        if let Some((name, rest)) = if is_daemon { line.split_once('{') } else { line.rsplit_once('{') } {
            let name =
                self.trim(if is_daemon { name.trim_end_matches([' ', '\t', '\u{a0}', ':']) } else { name });
            return match (name.is_empty(), self.trim(rest).is_empty()) {
                (false, true) => Ok(Line::Open(name)),
                (true, is_last) if is_daemon || is_last => Err(Problem::MissingSectionName),
                _ => Err(Problem::TextAfterOpeningBrace),
            };
        }
        match line.split_once(':').filter(|_| is_daemon || !line.contains('}')) {
            Some((name, _)) if is_daemon && self.trim(name).is_empty() => Err(Problem::EmptyKey),
            Some((name, value)) => Ok(Line::Attribute(self.trim(name), self.trim(value))),
            None if line == "}" => Ok(Line::Close),
            None if line.contains('}') => Err(Problem::TextBesideClosingBrace),
            None => Err(Problem::UnrecognizedLine),
        }
    }
}

/// A tree under construction.
#[derive(Default)]
struct Builder {
    current: Section,
    /// The enclosing sections, outermost first.
    parents: Vec<Section>,
}

impl Builder {
    fn add(&mut self, syntax: Syntax, line: usize, text: &str) -> Result<(), Problem> {
        match syntax.line(text)? {
            Line::Blank => {}
            Line::Attribute(name, value) => {
                self.current.attributes.push(Attribute { name: name.into(), value: value.into(), line });
            }
            Line::Open(_) if self.parents.len() >= MAX_DEPTH => return Err(Problem::NestedTooDeeply),
            Line::Open(name) => {
                let opened = Section { line, ..Section::new(name) };
                self.parents.push(std::mem::replace(&mut self.current, opened));
            }
            Line::Close => self.close()?,
        }
        Ok(())
    }

    fn close(&mut self) -> Result<(), Problem> {
        let parent = self.parents.pop().ok_or(Problem::UnexpectedClosingBrace)?;
        let closed = std::mem::replace(&mut self.current, parent);
        self.current.sections.push(closed);
        Ok(())
    }
}

impl Section {
    /// Parses a file in order to edit it, with [`Syntax::Pcs`].
    ///
    /// # Errors
    /// The first syntax error.
    pub fn parse(text: &str) -> Result<Section, ParseError> {
        Section::parse_as(text, Syntax::Pcs)
    }

    /// # Errors
    /// The first syntax error.
    pub fn parse_as(text: &str, syntax: Syntax) -> Result<Section, ParseError> {
        let mut builder = Builder::default();
        for (line, text) in (1..).zip(text.lines()) {
            builder.add(syntax, line, text).map_err(|problem| ParseError { line, problem, syntax })?;
        }
        if builder.parents.is_empty() {
            return Ok(builder.current);
        }
        Err(ParseError { line: text.lines().count(), problem: Problem::MissingClosingBrace, syntax })
    }

    /// Parses what it can, skipping invalid lines. Corosync keeps running when its file is damaged, and the tools must
    /// still find the names of the cluster and its nodes. Never write the result back.
    pub fn parse_lossy(text: &str) -> Section {
        let mut builder = Builder::default();
        for (line, text) in (1..).zip(text.lines()) {
            let _ = builder.add(Syntax::Corosync, line, text);
        }
        while builder.close().is_ok() {}
        builder.current
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn problem(text: &str, syntax: Syntax) -> Option<(usize, Problem)> {
        Section::parse_as(text, syntax).err().map(|error| (error.line, error.problem))
    }

    #[test]
    fn errors_give_the_line() {
        for (text, line, expected) in [
            ("totem {\nversion 2\n}\n", 2, Problem::UnrecognizedLine),
            ("totem {\n", 1, Problem::MissingClosingBrace),
            ("}\n", 1, Problem::UnexpectedClosingBrace),
            ("totem { x\n", 1, Problem::TextAfterOpeningBrace),
            ("{\n", 1, Problem::MissingSectionName),
            ("a {\n} b\n", 2, Problem::TextBesideClosingBrace),
            (&"a {\n".repeat(100), 17, Problem::NestedTooDeeply),
        ] {
            assert_eq!(problem(text, Syntax::Corosync), Some((line, expected)), "{text}");
            assert_eq!(problem(text, Syntax::Pcs), Some((line, expected)), "{text}");
        }
    }

    #[test]
    fn the_two_syntaxes_differ() {
        for (text, by_corosync, by_pcs) in [
            (&*format!("a: {}", "x".repeat(MAX_LINE)), Some(Problem::LineTooLong), None),
            (": 1", Some(Problem::EmptyKey), None),
            ("a{b {\n}", Some(Problem::TextAfterOpeningBrace), None),
            ("a: }", None, Some(Problem::TextBesideClosingBrace)),
        ] {
            let found = [Syntax::Corosync, Syntax::Pcs].map(|syntax| Some(problem(text, syntax)?.1));
            assert_eq!(found, [by_corosync, by_pcs], "{text}");
        }
    }

    #[test]
    fn a_damaged_file_still_names_its_nodes() {
        let conf =
            Section::parse_lossy("}\ntotem {\n oops\n cluster_name: c\n}\nnodelist {\n node {\n name: a\n");
        assert_eq!((conf.cluster_name(), conf.node_labels()), (Some("c"), vec!["a".to_string()]));
    }

    proptest! {
        #[test]
        fn written_text_parses_to_the_same_tree(text in "[a-z{}:# \n\t.]{0,200}") {
            for syntax in [Syntax::Corosync, Syntax::Pcs] {
                if let Ok(root) = Section::parse_as(&text, syntax) {
                    prop_assert_eq!(Section::parse_as(&root.text(), syntax), Ok(root));
                }
            }
        }
    }
}
