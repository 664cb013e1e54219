//! Removes secrets from text that an agent has written.

use std::collections::BTreeSet;

use base::HIDDEN_VALUE;
use cib_model::nvset::{self, NvPair};
use cib_model::secrets::Secrets;
use xml::Document;

use crate::Entry;

/// A shorter secret would match ordinary words, and is hidden only after its parameter's name.
const SECRET_BYTES_MIN: usize = 3;
/// The lines that are kept of an agent's errors, and the characters of each.
const LINES_MAX: usize = 10;
const LINE_CHARS_MAX: usize = 300;

/// The values that must not be shown.
#[derive(Debug, Clone, Default)]
pub struct Mask {
    names: Secrets,
    values: BTreeSet<String>,
}

impl Mask {
    /// The secrets of a configuration.
    #[must_use]
    pub fn of(cib: &Document) -> Mask {
        let mut mask = Mask { names: Secrets::of(cib), values: BTreeSet::new() };
        let pairs = cib.root_element().child("configuration").into_iter().flat_map(nvset::pairs_below);
        for (name, value) in pairs.filter_map(NvPair::entry) {
            mask.add_parameter(name, value);
        }
        mask
    }

    /// Adds whatever is secret about a parameter.
    pub fn add_parameter(&mut self, name: &str, value: &str) {
        if self.names.is_secret(name) {
            self.add(value);
        }
        for range in base::embedded_secrets(value) {
            self.add(&value[range]);
        }
    }

    pub fn add(&mut self, secret: &str) {
        let lines = secret.lines().map(str::trim).filter(|line| line.len() >= SECRET_BYTES_MIN);
        self.values.extend(lines.map(str::to_string));
    }

    #[must_use]
    pub fn apply(&self, text: &str) -> String {
        let mut found: Vec<&String> = self.values.iter().filter(|secret| text.contains(*secret)).collect();
        // One secret may be a part of another.
        found.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
        let text =
            found.into_iter().fold(text.to_string(), |text, secret| text.replace(secret, HIDDEN_VALUE));
        base::hide_embedded_secrets(&text, HIDDEN_VALUE).into_owned()
    }

    pub fn apply_to(&self, entry: &mut Entry) {
        for text in entry.event.agent_texts() {
            *text = self.apply(text);
        }
    }

    /// The last lines of an agent's errors. They are shortened after masking, so that no part of a secret remains.
    pub fn last_lines<'a>(&self, lines: impl DoubleEndedIterator<Item = &'a str>) -> Vec<String> {
        // The XML message that carries them cannot contain these characters.
        let printable =
            |c: char| if c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}') { ' ' } else { c };
        let shown = |line| self.apply(line).chars().take(LINE_CHARS_MAX).map(printable).collect();
        let last = lines.rev().map(str::trim).filter(|line| !line.is_empty()).take(LINES_MAX);
        let mut last: Vec<String> = last.map(shown).collect();
        last.reverse();
        last
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_are_bounded_and_lose_their_secrets() {
        let cib = "<cib><configuration><nvpair name='passwd' value='hunter'/><nvpair name='licence' value='hunter22'/>\
            <nvpair name='url' value='db://ana:tiger@h/'/></configuration>\
            <status><lrm_rsc_op op-secure-params=' licence '/></status></cib>";
        let mask = Mask::of(&Document::parse(cib).unwrap());
        assert_eq!(
            mask.apply("hunter22, tiger for ana: token=abc"),
            "********, ******** for ana: token=********"
        );
        let text =
            format!("{}\n{}hunter\n\nred\x1b[0m\n", "old\n".repeat(50), "x".repeat(LINE_CHARS_MAX - 3));
        let lines = mask.last_lines(text.lines());
        assert_eq!((lines.len(), lines[LINES_MAX - 1].as_str()), (LINES_MAX, "red [0m"));
        assert!(lines[LINES_MAX - 2].ends_with("x***"), "{lines:?}");
    }
}
