//! Removes secrets from text: the output of agents, logs, differences and the files of a report.
//!
//! A secret is found by its form, as [`base::embedded_secrets`] defines it, or because the configuration has its value.

use std::collections::BTreeSet;
use std::ops::Range;

use base::HIDDEN_VALUE;
use cib_model::nvset::{NvSet, SetKind};
use cib_model::secrets::{EXTERNAL, FREE_TEXT_ATTRIBUTES, MARK, Secrets, hide_arguments};
use xml::{Document, Element, NodeKind};

use crate::Entry;

/// A shorter secret would match ordinary words, and is hidden only after its parameter's name.
const SECRET_BYTES_MIN: usize = 3;
/// The lines that are kept of an agent's errors, and the characters of each.
const LINES_MAX: usize = 10;
const LINE_CHARS_MAX: usize = 300;
/// The starts of the lines that have a key in corosync.conf, in the output of corosync-cmapctl, and in drbd.conf.
const KEY_SETTINGS: [&str; 3] = ["key:", "totem.key (str) =", "shared-secret"];

/// The values that must not be shown.
#[derive(Debug, Clone)]
pub struct Mask {
    names: Secrets,
    values: BTreeSet<String>,
    placeholder: &'static str,
}

impl Default for Mask {
    fn default() -> Mask {
        Mask::with_placeholder(HIDDEN_VALUE)
    }
}

impl Mask {
    #[must_use]
    pub fn with_placeholder(placeholder: &'static str) -> Mask {
        Mask { names: Secrets::default(), values: BTreeSet::new(), placeholder }
    }

    /// The secrets of a configuration.
    #[must_use]
    pub fn of(cib: &Document) -> Mask {
        let mut mask = Mask::default();
        mask.add_cib(cib);
        mask
    }

    /// Treats further parameters as secret. Their values are learned only from what is added afterwards.
    pub fn add_names(&mut self, names: impl IntoIterator<Item = String>) {
        self.names.private.extend(names);
    }

    pub fn add_cib(&mut self, cib: &Document) {
        self.add_names(Secrets::of(cib).private);

        for element in cib.root_element().child("configuration").into_iter().flat_map(Element::descendants) {
            if self.names.has_secret_value(element) {
                self.add(element.attr("value").unwrap_or_default());
            }
            for text in FREE_TEXT_ATTRIBUTES.into_iter().filter_map(|name| element.attr(name)) {
                self.add_embedded(text);
            }
        }
    }

    /// Adds whatever is secret about a parameter.
    pub fn add_parameter(&mut self, name: &str, value: &str) {
        if self.names.is_secret(name) {
            self.add(value);
        }
        self.add_embedded(value);
    }

    fn add_embedded(&mut self, text: &str) {
        for range in base::embedded_secrets(text) {
            let secret = &text[range];
            self.add(secret);

            // The end of a secret without quotes is uncertain, so it may include the operands that follow it.
            if let Some((first_word, _)) = secret.split_once([' ', ',', ';', '"', '\'']) {
                self.add(first_word);
            }
        }
    }

    pub fn add(&mut self, secret: &str) {
        for line in secret.lines().map(str::trim) {
            // Switches such as `use_token=true` have secret names too.
            let is_common =
                matches!(line, EXTERNAL | "true" | "false" | "yes" | "off") || line.chars().all(|c| c == '*');
            if line.len() >= SECRET_BYTES_MIN && !is_common {
                self.values.extend([
                    line.to_string(),
                    line.replace('"', "\\\""),
                    xml::escape_attribute(line),
                ]);
            }
        }
    }

    /// Masks a message or a value.
    #[must_use]
    pub fn apply(&self, text: &str) -> String {
        self.replaced(text, base::embedded_secrets(text))
    }

    /// Masks a line of a log or a report. A stored command that it quotes keeps only its program.
    #[must_use]
    pub fn apply_to_log_line(&self, line: &str) -> String {
        let mut shown = String::new();
        for part in line.split_inclusive("\"/>") {
            let is_command = |name: &str| {
                base::is_command_name(name)
                    || (name == "value" && quoted_names(part).any(base::is_command_name))
            };
            let arguments = base::quoted_command_arguments(part, &is_command);
            shown += &Mask::with_placeholder(self.placeholder).replaced(part, arguments);
        }
        self.apply_to_line(&shown)
    }

    /// Masks a line of a configuration file or of a difference, which may quote parts of the CIB.
    #[must_use]
    pub fn apply_to_line(&self, line: &str) -> String {
        let mut places = Vec::new();
        let setting = line.trim_start_matches(['+', '-', ' ', '\t']);
        if let Some(key) = KEY_SETTINGS.iter().find_map(|name| setting.strip_prefix(name)) {
            places.push(line.len() - key.trim_start().len()..line.len());
        }

        let mut offset = 0;
        for part in line.split_inclusive("\"/>") {
            let is_secret = |name: &str| {
                self.names.is_secret(name) || (name == "value" && self.quotes_secret_element(part))
            };
            for secret in base::embedded_secrets_named(part, &is_secret) {
                let text = &part[secret.clone()];
                let without_markup =
                    ["\"/>", "\">", "\""].iter().find_map(|end| text.strip_suffix(end)).unwrap_or(text);
                let start = offset + secret.start;
                places.push(start..start + without_markup.len());
            }
            offset += part.len();
        }
        self.replaced(line, places)
    }

    /// Whether the text has an element with a secret value: as XML, or as the path by which Pacemaker logs a change.
    fn quotes_secret_element(&self, text: &str) -> bool {
        let is_webhook = text.contains("recipient") && text.contains("://");
        is_webhook || text.contains(MARK) || quoted_names(text).any(|name| self.names.is_secret(name))
    }

    /// Masks a CIB so that the scheduler can still use it, even if a password equals an id or a keyword.
    pub fn apply_to_cib(&self, cib: &mut Document) {
        hide_arguments(cib, self.placeholder);

        let mut changes = Vec::new();
        let mut comments = Vec::new();
        for element in cib.root_element().descendants() {
            for (name, value) in element.attrs() {
                if let Some(shown) = self.attribute(element, name, value).filter(|shown| shown != value) {
                    changes.push((element.id(), name.to_string(), shown));
                }
            }
            let children =
                std::iter::successors(cib.first_child(element.id()), |child| cib.next_sibling(*child));
            comments.extend(children.filter(|child| cib.kind(*child) == NodeKind::Comment));
        }

        for (element, name, shown) in changes {
            cib.set_attr(element, &name, &shown);
        }
        for comment in comments {
            let shown = self.apply_to_line(cib.text(comment));
            cib.set_text(comment, &shown);
        }
    }

    /// An attribute of the CIB as it may be shown; `None` if it cannot have a secret.
    fn attribute(&self, element: Element<'_>, name: &str, value: &str) -> Option<String> {
        if !FREE_TEXT_ATTRIBUTES.contains(&name) && !matches!(name, "exit-reason" | "description") {
            return None;
        }
        if name == "value" && self.names.has_secret_value(element) {
            return Some(self.placeholder.into());
        }

        let is_option =
            element.parent().and_then(NvSet::of).is_some_and(|set| set.kind() != SetKind::Instance);
        Some(if is_option {
            base::hide_embedded_secrets(value, self.placeholder).into()
        } else {
            self.apply(value)
        })
    }

    /// Replaces these places and all known values in one pass, because a secret may overlap another one or its name.
    fn replaced(&self, text: &str, mut places: Vec<Range<usize>>) -> String {
        for secret in self.values.iter().filter(|secret| text.contains(*secret)) {
            places.extend(text.match_indices(secret).map(|(start, _)| start..start + secret.len()));
        }
        places.retain(|place| !place.is_empty());
        places.sort_by_key(|place| place.start);

        let mut shown = String::new();
        let mut end = 0;
        for place in places {
            if place.start >= end {
                shown.extend([&text[end..place.start], self.placeholder]);
            }
            end = end.max(place.end);
        }
        shown + &text[end..]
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

/// The names of the pairs that a text quotes. Of a path, that is the pair's id and the id's last part.
fn quoted_names(text: &str) -> impl Iterator<Item = &str> {
    let after = move |start: &'static str| {
        text.split(start).skip(1).filter_map(|rest| rest.split(['"', '\'']).next())
    };
    let ids = after("nvpair[@id='").flat_map(|id| [id, id.rsplit('-').next().unwrap_or(id)]);
    after("name=\"").chain(after("name='")).chain(ids)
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

    #[test]
    fn lines_lose_the_secrets_that_their_form_reveals() {
        let mut mask = Mask::with_placeholder("%");
        mask.add_names(["licence".to_string()]);
        // This password is also a part of a name.
        mask.add("api");
        assert_eq!(mask.apply_to_line("apikey=hush"), "%key=%");

        for shown in [
            r#"<nvpair name="ip" value="1"/><nvpair name="passwd" value="%"/>"#,
            r#"<nvpair value="%" id="x" name="licence"/>"#,
            r#"<attributes community="%" ip="1"/>"#,
            r#"<nvpair name="startup" value="curl -H &quot;Authorization: Bearer %&quot; -u ana:%"/>"#,
            r#"<lrm_rsc_op operation_key="a_start_0" transition-key="1:2:0:x"/>"#,
            "+  /cib/nvpair[@id='db-passwd']:  @value=%",
            "pcs stonith update f licence=% ip=1",
            "    key: %",
            "    token: 3000",
            "totem.key (str) = %",
            r#"<nvpair id="c" name="check" value="/bin/probe %"/><nvpair name="ip" value="a b"/>"#,
            "+  /cib/nvpair[@id='vip-hook-instance_attributes-on_gain']:  @value=/bin/claim %",
            r#"params check="/bin/probe %" fall=3"#,
            "pcs resource update c 'check=/bin/probe %' fall=3",
            "relevo vip add 192.0.2.1 --notify-master '/bin/promote %' --yes",
            "\tshared-secret %",
        ] {
            assert_eq!(mask.apply_to_log_line(&shown.replace('%', "hush")), shown);
        }
    }

    #[test]
    fn quotes_inside_a_command_do_not_end_it() {
        for (line, shown) in [
            (r#"check="sh -c \"probe a\" b" fall=3"#, r#"check="sh %" fall=3"#),
            (r"--check 'probe '\''a b'\'' c' --yes", "--check 'probe %' --yes"),
            (r#"<nvpair name="check" value="probe a b…"#, r#"<nvpair name="check" value="probe %"#),
        ] {
            assert_eq!(Mask::with_placeholder("%").apply_to_log_line(line), shown);
        }
    }

    #[test]
    fn a_masked_cib_keeps_its_structure() {
        let shown = r#"<cib><configuration><nvpair name="passwd" value="%"/><!--was %--></configuration><status><lrm_rsc_op operation="start" exit-reason="app/% refused"/></status></cib>"#;
        let mut cib = Document::parse(&shown.replace('%', "start")).unwrap();
        Mask::of(&cib).apply_to_cib(&mut cib);
        assert_eq!(cib.to_text(), shown.replace('%', HIDDEN_VALUE));
    }

    #[test]
    fn values_are_learned_from_commands_and_recipients() {
        let cib = "<cib><configuration><nvpair name='on_gain' value='claim --token=tiger eth0'/>\
            <recipient value='https://h/?a&amp;b'/></configuration></cib>";
        let mask = Mask::of(&Document::parse(cib).unwrap());
        assert_eq!(mask.apply("tiger: https://h/?a&b https://h/?a&amp;b"), "********: ******** ********");
    }
}
