//! The tree: reading, editing and writing.

/// A section with its attributes and subsections, each in file order. The file itself is a section without a name.
#[derive(Debug, Clone, Default)]
pub struct Section {
    pub name: String,
    /// The line that opens it, from 1; 0 if it was not parsed from a file.
    pub line: usize,
    pub(crate) attributes: Vec<Attribute>,
    pub sections: Vec<Section>,
}

/// A `name: value` line.
#[derive(Debug, Clone)]
pub struct Attribute {
    pub name: String,
    pub value: String,
    /// From 1; 0 if it was not parsed from a file.
    pub line: usize,
}

/// A direct child of a section.
#[derive(Debug, Clone, Copy)]
pub enum Entry<'a> {
    Attribute(&'a Attribute),
    Section(&'a Section),
}

/// Values that Corosync would read as another line or as a section, each with the path of its option.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "Cannot save corosync.conf containing invalid option value(s): {}",
    .0.iter().map(|(path, value)| format!("'{}' (option '{path}')", value.escape_debug())).collect::<Vec<_>>().join(", ")
)]
pub struct InvalidValues(pub Vec<(String, String)>);

/// Line numbers are not compared.
impl PartialEq for Section {
    fn eq(&self, other: &Section) -> bool {
        self.name == other.name && self.attributes().eq(other.attributes()) && self.sections == other.sections
    }
}

impl Eq for Section {}

impl Section {
    pub fn new(name: &str) -> Section {
        Section { name: name.to_string(), ..Section::default() }
    }

    /// The direct subsections with this name.
    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Section> {
        self.sections.iter().filter(move |section| section.name == name)
    }

    /// The value of an attribute. If it is repeated, the last value applies.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.attributes.iter().rfind(|known| known.name == name).map(|found| found.value.as_str())
    }

    pub fn attributes(&self) -> impl Iterator<Item = (&str, &str)> {
        self.attributes.iter().map(|attribute| (attribute.name.as_str(), attribute.value.as_str()))
    }

    /// Attributes and subsections, interleaved as in the parsed file.
    pub fn entries(&self) -> Vec<Entry<'_>> {
        let attributes = self.attributes.iter().map(Entry::Attribute);
        let mut all: Vec<Entry<'_>> = attributes.chain(self.sections.iter().map(Entry::Section)).collect();
        all.sort_by_key(|entry| match entry {
            Entry::Attribute(attribute) => attribute.line,
            Entry::Section(section) => section.line,
        });
        all
    }

    /// Sets an attribute at its first occurrence and drops the others. An empty value removes the attribute.
    pub fn set(&mut self, name: &str, value: &str) {
        let first = self.attributes.iter().position(|known| known.name == name);
        self.attributes.retain(|known| known.name != name);
        if !value.is_empty() {
            let attribute = Attribute { name: name.into(), value: value.into(), line: 0 };
            self.attributes.insert(first.unwrap_or(self.attributes.len()), attribute);
        }
    }

    /// The last subsection with this name, which is created if there is none.
    pub fn ensure(&mut self, name: &str) -> &mut Section {
        let at = self.sections.iter().rposition(|section| section.name == name).unwrap_or_else(|| {
            self.sections.push(Section::new(name));
            self.sections.len() - 1
        });
        &mut self.sections[at]
    }

    /// Merges the repeated sections that Corosync reads as one, keeping the later of two values. Otherwise an option that
    /// is removed from one of them would remain in effect through another.
    pub fn merge_repeated(&mut self) {
        for section in std::mem::take(&mut self.sections) {
            match self.sections.iter_mut().find(|earlier| earlier.continues_in(&section)) {
                Some(earlier) => {
                    section.attributes().for_each(|(name, value)| earlier.set(name, value));
                    earlier.sections.extend(section.sections);
                }
                None => self.sections.push(section),
            }
        }
        self.sections.iter_mut().for_each(Section::merge_repeated);
    }

    fn continues_in(&self, later: &Section) -> bool {
        let is_same_link = self.link_number() == later.link_number();
        let is_single =
            ["totem", "interface", "quorum", "device", "net", "heuristics"].contains(&&*self.name);
        self.name == later.name && is_single && is_same_link
    }

    /// Removes empty sections.
    pub fn prune(&mut self) {
        self.sections.iter_mut().for_each(Section::prune);
        self.sections.retain(|section| !section.attributes.is_empty() || !section.sections.is_empty());
    }

    /// The text of the file.
    pub fn text(&self) -> String {
        let mut out = String::new();
        self.write(0, &mut out);
        out
    }

    /// The text of a file that Corosync is going to read.
    ///
    /// # Errors
    /// When a value contains a brace or a line break.
    pub fn checked_text(&self) -> Result<String, InvalidValues> {
        let invalid = self.invalid_values("");
        if invalid.is_empty() { Ok(self.text()) } else { Err(InvalidValues(invalid)) }
    }

    fn invalid_values(&self, path: &str) -> Vec<(String, String)> {
        let own = self.attributes().filter(|(_, value)| value.contains(['{', '}', '\n', '\r']));
        let own = own.map(|(name, value)| (format!("{path}{name}"), value.to_string()));
        let inner =
            self.sections.iter().flat_map(|inner| inner.invalid_values(&format!("{path}{}.", inner.name)));
        own.chain(inner).collect()
    }

    fn write(&self, level: usize, out: &mut String) {
        let pad = "    ".repeat(level);
        for (name, value) in self.attributes() {
            out.push_str(&format!("{pad}{name}: {value}\n"));
        }
        for (at, section) in self.sections.iter().enumerate() {
            if at > 0 || !self.attributes.is_empty() {
                out.push('\n');
            }
            out.push_str(&format!("{pad}{} {{\n", section.name));
            section.write(level + 1, out);
            out.push_str(&format!("{pad}}}\n"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "totem {\n    version: 2\n\n    interface {\n        linknumber: 0\n    }\n}\n\nquorum {\n    \
                        provider: corosync_votequorum\n}\n";

    #[test]
    fn a_file_is_written_in_the_layout_of_pcs() {
        assert_eq!(Section::parse(TEXT).unwrap().text(), TEXT);
        let untidy = "# x\nquorum{\n provider:a\n}\n";
        assert_eq!(Section::parse(untidy).unwrap().text(), "quorum {\n    provider: a\n}\n");
    }

    #[test]
    fn values_change_in_place() {
        let mut root = Section::parse("a: 1\nb: 2\na: 3\nc: 4\n").unwrap();
        assert_eq!(root.value("a"), Some("3"));
        root.set("a", "5");
        root.set("c", "");
        root.set("d", "6");
        root.ensure("empty");
        root.prune();
        assert_eq!(root.text(), "a: 5\nb: 2\nd: 6\n");
    }

    #[test]
    fn entries_are_in_file_order() {
        let root = Section::parse("a: 1\nb {\n}\nc: 2\n").unwrap();
        let name = |entry| match entry {
            Entry::Attribute(attribute) => attribute.name.as_str(),
            Entry::Section(section) => section.name.as_str(),
        };
        assert_eq!(root.entries().into_iter().map(name).collect::<Vec<_>>(), ["a", "b", "c"]);
    }

    #[test]
    fn a_value_cannot_open_a_section() {
        let mut root = Section::default();
        root.ensure("totem").set("token", "1\nx {");
        assert_eq!(root.checked_text(), Err(InvalidValues(vec![("totem.token".into(), "1\nx {".into())])));
    }
}
