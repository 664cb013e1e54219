//! What a call has to say, in the form in which programs read it: how grave it is, a code, the text, and what the text
//! speaks of. The codes are those of pcs (`codes.txt`); a text without one there has the code [`OTHER`].

use std::sync::LazyLock;

use serde_json::{Map, Value, json};

use crate::report::{CLOSING, Message};

/// Code of what only Relevo says.
const OTHER: &str = "OTHER";

/// `force_flags` has it to go on in spite of a report.
pub const FORCE: &str = "FORCE";
/// `force_flags` has it to leave out nodes that do not answer.
pub const SKIP_OFFLINE: &str = "SKIP_OFFLINE_NODES";

/// How texts end that name the option to go on, and the flag for it.
const OVERRIDES: &[(&str, &str)] = &[
    (", use --force to override", FORCE),
    (". Use --force to override.", FORCE),
    (", use --yes to override", FORCE),
    (", use --skip-offline to override", SKIP_OFFLINE),
];

/// One report.
#[derive(Debug, Clone, PartialEq)]
pub struct Report {
    /// `ERROR`, `WARNING`, `DEPRECATION` or `INFO`.
    pub level: &'static str,
    /// The flag that lets the call go on in spite of it.
    pub force_code: Option<&'static str>,
    pub code: &'static str,
    pub text: String,
    pub payload: Map<String, Value>,
}

impl Report {
    pub fn new(level: &'static str, text: impl Into<String>) -> Report {
        let text = text.into();
        let found = CODES.iter().find_map(|line| Some((line.code, line.fields(&text)?)));
        let (code, payload) = found.unwrap_or((OTHER, Map::new()));
        Report { level, force_code: None, code, text, payload }
    }

    pub fn error(text: impl Into<String>) -> Report {
        Report::new("ERROR", text)
    }

    /// What a command said; nothing when it was for people alone, or a result.
    pub fn of(message: Message) -> Option<Report> {
        let level = match &message {
            Message::Output(_) | Message::Hint(_) => return None,
            Message::Info(_) => "INFO",
            Message::Warning(_) => "WARNING",
            Message::Deprecation(_) => "DEPRECATION",
            Message::Error(text) if text == CLOSING => return None,
            Message::Error(_) => "ERROR",
        };
        let text = message.text_for_programs()?;
        if level != "ERROR" {
            return Some(Report::new(level, text));
        }
        let found = OVERRIDES.iter().find_map(|(end, flag)| Some((text.strip_suffix(end)?, *flag)));
        let (text, force_code) = found.map_or((text.as_str(), None), |(text, flag)| (text, Some(flag)));
        Some(Report { force_code, ..Report::error(text) })
    }

    pub fn is_error(&self) -> bool {
        self.level == "ERROR"
    }

    /// As programs get it.
    pub fn to_json(&self) -> Value {
        json!({
            "severity": {"level": self.level, "force_code": self.force_code},
            "message": {"code": self.code, "message": self.text, "payload": self.payload},
            "context": null,
        })
    }
}

/// A part of a line of the table.
#[derive(Debug)]
enum Part {
    Text(&'static str),
    /// What varies: its name (empty if nobody asks for it), and whether it is a list.
    Field(&'static str, bool),
}

/// A line of the table.
#[derive(Debug)]
struct Line {
    code: &'static str,
    parts: Vec<Part>,
}

static CODES: LazyLock<Vec<Line>> = LazyLock::new(|| {
    let lines = include_str!("codes.txt").lines().filter(|line| !line.starts_with('#'));
    lines.filter_map(|line| line.split_once('\t')).map(|(code, text)| Line::read(code, text)).collect()
});

impl Line {
    fn read(code: &'static str, mut rest: &'static str) -> Line {
        let mut parts = Vec::new();
        while let Some((text, after)) = rest.split_once('{') {
            let Some((field, after)) = after.split_once('}') else { break };
            if !text.is_empty() {
                parts.push(Part::Text(text));
            }
            parts.push(Part::Field(field.trim_end_matches('*'), field.ends_with('*')));
            rest = after;
        }
        if !rest.is_empty() {
            parts.push(Part::Text(rest));
        }
        Line { code, parts }
    }

    /// What stands in the places of the fields, if the text is of this form.
    fn fields(&self, text: &str) -> Option<Map<String, Value>> {
        let (mut found, mut rest) = (Map::new(), text);
        for (at, part) in self.parts.iter().enumerate() {
            let Part::Field(name, is_list) = part else {
                let Part::Text(text) = part else { continue };
                // After a field, the field has looked for this text already.
                rest = rest.strip_prefix(text)?;
                continue;
            };
            let end = match self.parts.get(at + 1) {
                None => rest.len(),
                Some(Part::Text(next)) if at + 2 == self.parts.len() => rest.strip_suffix(next)?.len(),
                Some(Part::Text(next)) => rest.find(next)?,
                Some(Part::Field(..)) => return None,
            };
            let (value, after) = rest.split_at_checked(end)?;
            rest = after;
            if name.is_empty() {
                continue;
            }
            if value.is_empty() {
                return None;
            }
            let value = if *is_list { list(value)? } else { value.trim().into() };
            found.insert((*name).to_string(), value);
        }
        rest.is_empty().then_some(found)
    }
}

/// `'a', 'b'` or `'a' or 'b'`.
fn list(text: &str) -> Option<Value> {
    let items: Vec<&str> = text.split('\'').skip(1).step_by(2).collect();
    (text.starts_with('\'') && text.ends_with('\'')).then(|| json!(items))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Texts, codes and payloads as pcs has them.
    #[test]
    fn texts_have_the_codes_of_pcs() {
        for (text, code, payload) in [
            ("'R' already exists", "ID_ALREADY_EXISTS", json!({"id": "R"})),
            (
                "bundle / clone / group / resource 'R' does not exist",
                "ID_NOT_FOUND",
                json!({"id": "R", "expected_types": "bundle / clone / group / resource"}),
            ),
            (
                "invalid resource options: 'a', 'b', allowed options are: 'c', 'd'",
                "INVALID_OPTIONS",
                json!({"option_type": "resource", "option_names": ["a", "b"], "allowed": ["c", "d"]}),
            ),
            (
                "required resource option 'ip' is missing",
                "REQUIRED_OPTIONS_ARE_MISSING",
                json!({"option_type": "resource", "option_names": ["ip"]}),
            ),
            ("Node 'n9' does not appear to exist in configuration", "NODE_NOT_FOUND", json!({"node": "n9"})),
            (
                "Assumed agent name 'ocf:pacemaker:Dummy' (deduced from 'Dummy')",
                "AGENT_NAME_GUESSED",
                json!({"guessed_name": "ocf:pacemaker:Dummy", "entered_name": "Dummy"}),
            ),
            ("Duplicate constraint already exists", "DUPLICATE_CONSTRAINTS_EXIST", json!({})),
            ("It rains", OTHER, json!({})),
        ] {
            let report = Report::error(text);
            assert_eq!((report.code, Value::Object(report.payload)), (code, payload), "{text}");
        }
    }

    #[test]
    fn what_may_be_forced_names_the_flag() {
        let of = |text: &str| Report::of(Message::Error(text.into()));
        let report = of("required resource option 'ip' is missing, use --force to override").unwrap();
        assert_eq!((report.force_code, report.code), (Some(FORCE), "REQUIRED_OPTIONS_ARE_MISSING"));
        assert!(!report.text.contains("--force"));
        assert_eq!(of(CLOSING), None);
        assert_eq!(Report::of(Message::Info("Hint: try: pcs status".into())), None);
    }
}
