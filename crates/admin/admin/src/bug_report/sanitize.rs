//! A site's own rules for what a report must not contain, in the syntax of crmsh's `sanitize_rule`.
//!
//! A rule is a regular expression for the names of pairs in the CIB. Their values are hidden wherever they occur next to the
//! name or, if the rule ends with `:raw`, wherever they occur at all.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use cib_model::nvset::NvPair;
use regex_lite::Regex;
use xml::Document;

use super::BugReportStep;
use super::files::{files_below, is_cib, is_core, read, write};
use crate::{Report, Reporter};

const HIDDEN: &[u8] = b"******";
/// How far a name can be from its value, in bytes.
const NAME_DISTANCE_MAX: usize = 200;

#[derive(Debug, thiserror::Error)]
#[error(
    "'{0}' is not a valid sanitize rule; use a regular expression for names, optionally followed by ':raw'"
)]
pub struct InvalidRule(String);

#[derive(Debug)]
struct Rule {
    names: Regex,
    is_raw: bool,
}

#[derive(Debug, Default)]
pub struct Rules(Vec<Rule>);

/// A text to hide. With a name, it is hidden only next to that.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Secret {
    value: String,
    name: Option<String>,
}

impl Rules {
    /// Parses rules that are separated by white space, or by `|` outside parentheses.
    ///
    /// # Errors
    /// If one is invalid. Ignoring it would let the values that it names leave the site.
    pub fn parse(text: &str) -> Result<Rules, InvalidRule> {
        let mut depth = 0_usize;
        let words = text.split(|letter: char| {
            depth = (depth + usize::from(letter == '(')).saturating_sub(usize::from(letter == ')'));
            letter.is_whitespace() || (letter == '|' && depth == 0)
        });
        let mut rules = Vec::new();
        for word in words.map(|word| word.trim_matches(['"', '\''])).filter(|word| !word.is_empty()) {
            let pattern = word.strip_suffix(":raw").unwrap_or(word);
            let names = Regex::new(&format!("^(?:{pattern})$"))
                .ok()
                .filter(|_| !pattern.replace("(?:", "").contains(':'));
            rules.push(Rule {
                names: names.ok_or_else(|| InvalidRule(word.into()))?,
                is_raw: pattern != word,
            });
        }
        Ok(Rules(rules))
    }

    /// Rewrites all files below a directory.
    pub(super) fn apply(&self, base: &Path, reporter: &mut dyn Reporter) -> io::Result<()> {
        if self.0.is_empty() {
            return Ok(());
        }
        let files = files_below(base)?;
        // The scheduler inputs have the values that have changed since.
        let mut secrets = BTreeSet::new();
        super::local_cib().iter().for_each(|cib| self.find_secrets(cib, &mut secrets));
        for path in files.iter().filter(|path| is_cib(path)) {
            if let Ok(cib) = Document::parse_bytes(&read(path)?) {
                self.find_secrets(&cib, &mut secrets);
            }
        }
        let hider = Hider::new(&secrets);
        for path in files.iter().filter(|_| !secrets.is_empty()) {
            if is_core(path) {
                let file = path.strip_prefix(base).unwrap_or(path).display().to_string();
                reporter.report(Report::warning(BugReportStep::CoreLeftOut { file }));
                std::fs::remove_file(path)?;
                continue;
            }
            let text = read(path)?;
            let hidden = hider.hide(&text);
            if hidden != text {
                write(path, &hidden)?;
            }
        }
        Ok(())
    }

    fn find_secrets(&self, cib: &Document, secrets: &mut BTreeSet<Secret>) {
        let pairs = cib.root_element().descendants().filter_map(NvPair::of).filter_map(NvPair::entry);
        for (name, value) in pairs.filter(|(_, value)| !value.trim_matches('*').is_empty()) {
            for rule in self.0.iter().filter(|rule| rule.names.is_match(name)) {
                let escaped = value
                    .replace('&', "&amp;")
                    .replace('<', "&lt;")
                    .replace('"', "&quot;")
                    .replace('\n', "&#10;");
                let in_xml = escaped.replace('>', "&gt;");
                let spellings = [
                    value.into(),
                    value.replace('"', "\\\""),
                    in_xml.replace('\'', "&apos;"),
                    in_xml,
                    escaped,
                ];
                secrets.extend(
                    spellings.map(|value| Secret { value, name: (!rule.is_raw).then(|| name.into()) }),
                );
            }
        }
    }
}

/// The secrets by their first byte, the longest first.
struct Hider<'s>(Vec<Vec<&'s Secret>>);

impl<'s> Hider<'s> {
    fn new(secrets: &'s BTreeSet<Secret>) -> Hider<'s> {
        let mut table = vec![Vec::new(); 256];
        // A value sorts after those that it begins with.
        for secret in secrets.iter().rev() {
            secret.value.bytes().take(1).for_each(|first| table[usize::from(first)].push(secret));
        }
        Hider(table)
    }

    fn hide(&self, text: &[u8]) -> Vec<u8> {
        let (mut result, mut at) = (Vec::with_capacity(text.len()), 0);
        while let Some(&byte) = text.get(at) {
            if let Some(secret) = self.0[usize::from(byte)].iter().find(|secret| secret.is_at(text, at)) {
                result.extend(HIDDEN);
                at += secret.value.len();
            } else {
                result.push(byte);
                at += 1;
            }
        }
        result
    }
}

impl Secret {
    fn is_at(&self, text: &[u8], start: usize) -> bool {
        let end = start + self.value.len();
        // A value is not looked for inside a longer word or number.
        let splits_word = |at: usize| {
            at > 0 && text.get(at - 1..=at).is_some_and(|pair| pair.iter().all(u8::is_ascii_alphanumeric))
        };
        if !text[start..].starts_with(self.value.as_bytes()) || splits_word(start) || splits_word(end) {
            return false;
        }
        let Some(name) = &self.name else { return true };
        // The name must be in the same line and the same XML element.
        let is_limit = |byte: &u8| matches!(byte, b'\n' | b'<');
        let before = text[start.saturating_sub(NAME_DISTANCE_MAX)..start].rsplit(is_limit).next();
        let after = text[end..text.len().min(end + NAME_DISTANCE_MAX)].split(is_limit).next();
        let has = |part: Option<&[u8]>, word: &str| {
            part.is_some_and(|part| String::from_utf8_lossy(part).contains(word))
        };
        has(before, name) || has(after, &format!("name=\"{name}\""))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sanitized(rules: &str, text: &str) -> String {
        let cib = "<cib><nvpair name='ip' value='10.0.0.1'/><nvpair name='site' value='a&amp;b'/><nvpair name='n' value='x'/></cib>";
        let mut secrets = BTreeSet::new();
        Rules::parse(rules).unwrap().find_secrets(&Document::parse(cib).unwrap(), &mut secrets);
        String::from_utf8(Hider::new(&secrets).hide(text.as_bytes())).unwrap()
    }

    /// The forms are those in the comments of crmsh's crm.conf.
    #[test]
    fn values_are_hidden_next_to_their_names_or_everywhere() {
        for (rules, text, expected) in [
            (
                "passw.*|ip.*",
                "<nvpair name=\"ip\" value=\"10.0.0.1\"/>",
                "<nvpair name=\"ip\" value=\"******\"/>",
            ),
            ("ip", "<nvpair value=\"10.0.0.1\" name=\"ip\"/>", "<nvpair value=\"******\" name=\"ip\"/>"),
            ("ip", "@name=ip @value=10.0.0.1\nping 10.0.0.1", "@name=ip @value=******\nping 10.0.0.1"),
            ("n ip.*:raw", "ping 10.0.0.1, 10.0.0.12", "ping ******, 10.0.0.12"),
            ("(site|zone):raw", "a&b value=\"a&amp;b\" x", "****** value=\"******\" x"),
        ] {
            assert_eq!(sanitized(rules, text), expected);
        }
        assert!(Rules::parse("ip:row").is_err() && Rules::parse("ip(").is_err());
    }
}
