//! Booth's configuration file: `key = value` lines, where the lines after a ticket belong to that ticket (booth(8)).

/// The options that apply to the whole file, wherever they appear.
pub const GLOBAL_OPTIONS: &[&str] = &[
    "arbitrator",
    "arbitrator-group",
    "arbitrator-user",
    "authfile",
    "debug",
    "maxtimeskew",
    "name",
    "port",
    "site",
    "site-group",
    "site-user",
    "ticket",
    "transport",
];

/// Options of a ticket.
pub const TICKET_OPTIONS: &[&str] = &[
    "acquire-after",
    "attr-prereq",
    "before-acquire-handler",
    "expire",
    "mode",
    "renewal-freq",
    "retries",
    "timeout",
    "weights",
];

type Setting = (String, String);

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Booth {
    global: Vec<Setting>,
    /// Names with their options.
    tickets: Vec<(String, Vec<Setting>)>,
}

impl Booth {
    /// # Errors
    /// The lines that cannot be parsed.
    pub fn parse(text: &str) -> Result<Booth, Vec<String>> {
        let mut booth = Booth::default();
        let mut wrong = Vec::new();
        for line in text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
            match (setting(line), booth.tickets.last_mut()) {
                (None, _) => wrong.push(line.to_string()),
                (Some((key, name)), _) if key == "ticket" => booth.tickets.push((name, Vec::new())),
                (Some(own), Some((_, options))) if !GLOBAL_OPTIONS.contains(&own.0.as_str()) => {
                    options.push(own)
                }
                (Some(own), _) => booth.global.push(own),
            }
        }
        if wrong.is_empty() { Ok(booth) } else { Err(wrong) }
    }

    /// The text of the file.
    pub fn text(&self) -> String {
        let line = |(key, value): &Setting| format!("{key} = {}\n", written(value));
        let mut out: String = self.global.iter().map(line).collect();
        for (name, options) in &self.tickets {
            out.push_str(&format!("ticket = {}\n", quoted(name)));
            out.extend(options.iter().map(|option| format!("  {}", line(option))));
        }
        out
    }

    /// Adds an option that may be repeated.
    pub fn add(&mut self, key: &str, value: &str) {
        self.global.push((key.into(), value.into()));
    }

    /// The last value given.
    pub fn value(&self, key: &str) -> Option<&str> {
        self.global.iter().rfind(|(known, _)| known == key).map(|(_, value)| value.as_str())
    }

    pub fn has_ticket(&self, name: &str) -> bool {
        self.tickets.iter().any(|(known, _)| known == name)
    }

    pub fn add_ticket(&mut self, name: &str, options: &[(&str, &str)]) {
        let options = options.iter().map(|(key, value)| ((*key).to_string(), (*value).to_string()));
        self.tickets.push((name.into(), options.collect()));
    }

    pub fn remove_ticket(&mut self, name: &str) {
        self.tickets.retain(|(known, _)| known != name);
    }
}

/// A value is quoted only if it would not otherwise be read back unchanged.
fn written(value: &str) -> String {
    let is_plain = !value.is_empty() && value == value.trim() && !value.contains(['"', '\'']);
    if is_plain { value.to_string() } else { quoted(value) }
}

/// A value that was read from a file contains at most one kind of quote.
fn quoted(value: &str) -> String {
    let quote = if value.contains('"') { '\'' } else { '"' };
    format!("{quote}{value}{quote}")
}

/// `key = value`, where the value may be in quotes.
fn setting(line: &str) -> Option<Setting> {
    let (key, rest) = line.split_once('=')?;
    let (key, rest) = (key.trim_end(), rest.trim_start());
    let is_key = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
    if key.is_empty() || !key.chars().all(is_key) {
        return None;
    }
    let quoted = rest.chars().next().filter(|first| matches!(first, '"' | '\''));
    let value = match quoted {
        Some(quote) => {
            let (value, after) = rest.get(1..)?.split_once(quote)?;
            let after = after.trim_start();
            (after.is_empty() || after.starts_with('#')).then_some(value)?
        }
        None => Some(rest).filter(|rest| !rest.is_empty() && !rest.contains(['"', '\'']))?,
    };
    Some((key.to_string(), value.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_after_a_ticket_belong_to_it() {
        let text = "site = 1.1.1.1\nticket = 'A' # first\nexpire=5\nport = 1\n# x\nticket=\"B\"\n";
        let mut booth = Booth::parse(text).unwrap();
        assert_eq!(booth.text(), "site = 1.1.1.1\nport = 1\nticket = \"A\"\n  expire = 5\nticket = \"B\"\n");
        booth.remove_ticket("A");
        assert!(!booth.has_ticket("A") && booth.has_ticket("B"));
        assert_eq!(Booth::parse(&booth.text()), Ok(booth));
    }

    #[test]
    fn values_keep_their_required_quotes() {
        let text = "name = ' a '\nauthfile = \"it's\"\nticket = 'A\"'\n  before-acquire-handler = \"\"\n";
        let booth = Booth::parse(text).unwrap();
        assert_eq!(booth.value("name"), Some(" a "));
        assert_eq!(Booth::parse(&booth.text()), Ok(booth));
    }

    #[test]
    fn invalid_lines_are_reported() {
        assert_eq!(
            Booth::parse("a\n= 1\nport = 'x\nsite = 1"),
            Err(vec!["a".into(), "= 1".into(), "port = 'x".into()])
        );
    }
}
