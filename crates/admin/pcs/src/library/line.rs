//! The command that a call stands for: both ways have one meaning.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::report::{FORCE, Report, SKIP_OFFLINE};
use crate::router::{self, Command, Handler};

/// Names with values.
pub type Options = BTreeMap<String, String>;

/// How long a call waits for the cluster: not at all (`false`), without a limit (`null`), or for a time.
#[derive(Debug, Clone, Deserialize)]
#[serde(untagged)]
pub enum Wait {
    Flag(bool),
    Seconds(u64),
    Text(String),
    Forever,
}

impl Default for Wait {
    fn default() -> Wait {
        Wait::Flag(false)
    }
}

/// A command with its words and options, put together from arguments that are checked already.
#[derive(Debug)]
pub struct Line {
    pub command: Option<&'static Command>,
    /// In the place of what the command does: the same for all kinds of resources.
    pub instead: Option<Handler>,
    pub words: Vec<String>,
    pub options: Vec<(&'static str, String)>,
    /// `--wait`, with its value.
    pub wait: Option<Option<String>>,
    pub flags: Vec<String>,
    /// Reports that may be passed over, by their codes; with the kind of option, if it matters.
    pub allowed: Vec<&'static str>,
    /// What cannot be said in words.
    pub fault: Option<String>,
    /// There is nothing to do.
    pub is_idle: bool,
}

impl Line {
    pub fn to(path: &str) -> Line {
        Line {
            command: router::command(path),
            instead: None,
            words: Vec::new(),
            options: Vec::new(),
            wait: None,
            flags: Vec::new(),
            allowed: Vec::new(),
            fault: None,
            is_idle: false,
        }
    }

    pub fn by(mut self, handler: Handler) -> Line {
        self.instead = Some(handler);
        self
    }

    pub fn word(mut self, word: impl Into<String>) -> Line {
        self.words.push(word.into());
        self
    }

    pub fn words(mut self, words: impl IntoIterator<Item = String>) -> Line {
        self.words.extend(words);
        self
    }

    /// Things to do it to. None are none, also where the command without words takes what is at hand.
    pub fn each(mut self, words: Vec<String>) -> Line {
        self.is_idle = words.is_empty();
        self.words(words)
    }

    /// `name=value`, if there is a value.
    pub fn pair(mut self, name: &str, value: Option<String>) -> Line {
        if name.is_empty() || name.contains('=') {
            self.fault = Some(format!("'{name}' is no name of an option"));
        }
        self.words.extend(value.map(|value| format!("{name}={value}")));
        self
    }

    pub fn pairs(self, pairs: Options) -> Line {
        pairs.into_iter().fold(self, |line, (name, value)| line.pair(&name, Some(value)))
    }

    /// A keyword with its pairs, if there are any.
    pub fn section(self, keyword: &str, pairs: Options) -> Line {
        if pairs.is_empty() { self } else { self.word(keyword).pairs(pairs) }
    }

    pub fn option(mut self, name: &'static str, is_given: bool) -> Line {
        if is_given {
            self.options.push((name, String::new()));
        }
        self
    }

    pub fn valued(mut self, name: &'static str, value: Option<String>) -> Line {
        self.options.extend(value.map(|value| (name, value)));
        self
    }

    pub fn wait(mut self, wait: Wait) -> Line {
        self.wait = match wait {
            Wait::Flag(false) => None,
            Wait::Flag(true) | Wait::Forever | Wait::Seconds(0) => Some(None),
            Wait::Seconds(seconds) => Some(Some(seconds.to_string())),
            Wait::Text(text) => Some(Some(text)),
        };
        self
    }

    /// `force_flags` of the call.
    pub fn force(mut self, flags: Vec<String>) -> Line {
        self.flags.extend(flags);
        self
    }

    /// An argument that lets these reports pass.
    pub fn allow(mut self, is_given: bool, codes: &[&'static str]) -> Line {
        if is_given {
            self.allowed.extend(codes);
        }
        self
    }

    /// Whether the arguments let a report pass.
    pub fn allows(&self, report: &Report) -> bool {
        let kind = report.payload.get("option_type").and_then(|kind| kind.as_str()).unwrap_or("");
        report.force_code == Some(FORCE)
            && self.allowed.iter().any(|allowed| match allowed.split_once('/') {
                Some((code, of)) => report.code == code && kind == of,
                None => report.code == *allowed,
            })
    }

    /// The options for the command, as if they had been typed. What a flag would lift and the command never says needs no
    /// option.
    pub fn typed(&self, is_forced: bool) -> crate::options::Options {
        let mut options = crate::options::Options::default();
        let takes = |name: &str| self.command.is_some_and(|command| command.options.contains(&name));
        let has = |flag: &str| self.flags.iter().any(|given| given == flag);
        for (name, value) in &self.options {
            options.give(name, value);
        }
        if (is_forced || has(FORCE)) && takes("--force") {
            options.give("--force", "");
        }
        if has(SKIP_OFFLINE) && takes("--skip-offline") {
            options.give("--skip-offline", "");
        }
        if let Some(limit) = &self.wait {
            options.give_wait(limit.clone());
        }
        options
    }
}
