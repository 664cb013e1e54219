//! `corosync.conf` as a tree: read, changed, and written in pcs's own layout. (corosync.conf(5); comments are lost, as
//! pcs always did.)

use crate::Error;

/// A section: attributes and sections within, in order.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Section {
    pub name: String,
    attributes: Vec<(String, String)>,
    pub sections: Vec<Section>,
}

/// Deepest nesting.
const MAX_DEPTH: usize = 16;

impl Section {
    pub fn new(name: &str) -> Section {
        Section { name: name.to_string(), ..Section::default() }
    }

    /// The whole file.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn parse(text: &str) -> Result<Section, String> {
        let mut open = vec![Section::default()];
        for line in text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
            if let Some((name, rest)) = line.rsplit_once('{') {
                if !rest.trim().is_empty() {
                    return Err("extra characters after {".into());
                }
                if name.trim().is_empty() {
                    return Err("missing a section name before {".into());
                }
                if open.len() > MAX_DEPTH {
                    return Err(format!("Sections nested deeper than {MAX_DEPTH} levels"));
                }
                open.push(Section::new(name.trim()));
            } else if line.contains('}') {
                if line != "}" {
                    return Err("extra characters before or after }".into());
                }
                let Some(done) = open.pop() else { break };
                let outer = open.last_mut().ok_or("unexpected closing brace")?;
                outer.sections.push(done);
            } else {
                let (name, value) =
                    line.split_once(':').ok_or("a line is not opening or closing a section or key: value")?;
                if let Some(section) = open.last_mut() {
                    section.attributes.push((name.trim().to_string(), value.trim().to_string()));
                }
            }
        }
        match (open.pop(), open.is_empty()) {
            (Some(root), true) => Ok(root),
            _ => Err("missing closing brace".into()),
        }
    }

    /// The text of the file.
    pub fn text(&self) -> String {
        let mut out = String::new();
        self.write(0, &mut out);
        out
    }

    /// The text for a file that an engine is to read.
    ///
    /// # Errors
    /// When a value would be taken for another line or a section.
    pub fn checked_text(&self) -> Result<String, Error> {
        let unfit = self.unfit("");
        if unfit.is_empty() {
            return Ok(self.text());
        }
        Err(Error::failed(format!(
            "Cannot save corosync.conf containing invalid option value(s): {}",
            unfit.join(", ")
        )))
    }

    fn unfit(&self, path: &str) -> Vec<String> {
        let own = self.attributes().filter(|(_, value)| value.contains(['{', '}', '\n', '\r']));
        let own = own.map(|(name, value)| format!("'{}' (option '{path}{name}')", value.escape_debug()));
        own.chain(self.sections.iter().flat_map(|inner| inner.unfit(&format!("{path}{}.", inner.name))))
            .collect()
    }

    fn write(&self, level: usize, out: &mut String) {
        let pad = "    ".repeat(level);
        for (name, value) in &self.attributes {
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

    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Section> {
        self.sections.iter().filter(move |section| section.name == name)
    }

    /// The last value given.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.attributes.iter().rfind(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    pub fn attributes(&self) -> impl Iterator<Item = (&str, &str)> {
        self.attributes.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Sets an attribute in its place, or removes it (empty value).
    pub fn set(&mut self, name: &str, value: &str) {
        let first = self.attributes.iter().position(|(known, _)| known == name);
        let mut at = 0;
        self.attributes.retain(|(known, _)| {
            at += 1;
            known != name || (!value.is_empty() && Some(at - 1) == first)
        });
        if value.is_empty() {
            return;
        }
        match self.attributes.iter_mut().find(|(known, _)| known == name) {
            Some((_, old)) => *old = value.to_string(),
            None => self.attributes.push((name.to_string(), value.to_string())),
        }
    }

    /// The last section of this name, made when there is none.
    pub fn ensure(&mut self, name: &str) -> &mut Section {
        let at = self.sections.iter().rposition(|section| section.name == name).unwrap_or_else(|| {
            self.sections.push(Section::new(name));
            self.sections.len() - 1
        });
        &mut self.sections[at]
    }

    /// Makes one of sections that the engine reads as one, with the later of two values: what is removed from it is gone.
    pub fn unite(&mut self) {
        for section in std::mem::take(&mut self.sections) {
            match self.sections.iter_mut().find(|earlier| earlier.goes_on_in(&section)) {
                Some(earlier) => {
                    section.attributes().for_each(|(name, value)| earlier.set(name, value));
                    earlier.sections.extend(section.sections);
                }
                None => self.sections.push(section),
            }
        }
        self.sections.iter_mut().for_each(Section::unite);
    }

    fn goes_on_in(&self, later: &Section) -> bool {
        let is_same_link =
            self.value("linknumber").unwrap_or("0") == later.value("linknumber").unwrap_or("0");
        let is_single =
            ["totem", "interface", "quorum", "device", "net", "heuristics"].contains(&&*self.name);
        self.name == later.name && is_single && is_same_link
    }

    /// Takes out sections with nothing in them.
    pub fn prune(&mut self) {
        self.sections.iter_mut().for_each(Section::prune);
        self.sections.retain(|section| !section.attributes.is_empty() || !section.sections.is_empty());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "totem {\n    version: 2\n\n    interface {\n        linknumber: 0\n    }\n}\n\nquorum {\n    \
                        provider: corosync_votequorum\n}\n";

    #[test]
    fn a_file_survives() {
        assert_eq!(Section::parse(TEXT).unwrap().text(), TEXT);
        let wild = "# x\nquorum{\n provider:a\n}\n";
        assert_eq!(Section::parse(wild).unwrap().text(), "quorum {\n    provider: a\n}\n");
    }

    #[test]
    fn values_change_in_their_place() {
        let mut root = Section::parse("a: 1\nb: 2\na: 3\nc: 4\n").unwrap();
        assert_eq!(root.value("a"), Some("3"));
        root.set("a", "5");
        root.set("c", "");
        root.ensure("empty");
        root.prune();
        assert_eq!(root.text(), "a: 5\nb: 2\n");
    }

    #[test]
    fn damaged_files_are_refused() {
        for wrong in ["a {", "}", "a { b", "{", "a {\n b }", "word", &"a {\n".repeat(100)] {
            assert!(Section::parse(wrong).is_err(), "{wrong}");
        }
    }
}
