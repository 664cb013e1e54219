//! The lab's simulated power strips. Each can cut power to any host, and supports fault injection.
//!
//! The keeper holds their state. The `fence_lab` agent in a host ([`crate::fence_agent`]) queries a strip's condition,
//! behaves accordingly, and asks the keeper to switch the power.

use crate::error::{Error, Result};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// The strips. An agent that names none uses the first.
pub(crate) const NAMES: [&str; 2] = ["strip-a", "strip-b"];
/// Maximum number of entries in the event log.
const MAX_PULLS: usize = 200;
/// Maximum configurable delay.
const MAX_DELAY_MS: u32 = 600_000;

/// How long a rebooted host is off, unless another pause is asked for. Like a real reboot, it outlasts the default token
/// timeout.
const PAUSE: Duration = Duration::from_secs(5);

/// How a strip responds to a request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Condition {
    #[default]
    Works,
    /// Reports that the outlet cannot be switched.
    Jammed,
    /// Never answers.
    Silent,
    /// Reports success but does nothing.
    Lies,
    /// Performs the action, but responds much later.
    Late,
}

const CONDITIONS: [(&str, Condition); 5] = [
    ("works", Condition::Works),
    ("jammed", Condition::Jammed),
    ("silent", Condition::Silent),
    ("lies", Condition::Lies),
    ("late", Condition::Late),
];

/// The state of a strip.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Strip {
    pub(crate) condition: Condition,
    pub(crate) delay: Duration,
    pause: Duration,
    password: Option<String>,
}

impl Default for Strip {
    fn default() -> Strip {
        Strip { condition: Condition::Works, delay: Duration::ZERO, pause: PAUSE, password: None }
    }
}

impl Strip {
    /// Reads `CONDITION`, `delay=MS`, `pause=MS`, `password=WORD`.
    fn change(&mut self, words: &[&str]) -> Result<()> {
        for word in words {
            match word.split_once('=') {
                Some(("delay", ms)) => self.delay = duration("delay", ms)?,
                Some(("pause", ms)) => self.pause = duration("pause", ms)?,
                Some(("password", word)) => {
                    self.password = Some(word.to_owned()).filter(|word| !word.is_empty());
                }
                _ => self.condition = condition(word)?,
            }
        }
        Ok(())
    }

    /// The form that the keeper sends to an agent: the condition and the delay in ms.
    fn encode(&self) -> String {
        format!("{} {}", name(self.condition), self.delay.as_millis())
    }

    pub(crate) fn decode(text: &str) -> Option<Strip> {
        let (word, ms) = text.split_once(' ')?;
        let delay = Duration::from_millis(ms.parse().ok()?);
        Some(Strip { condition: condition(word).ok()?, delay, ..Strip::default() })
    }
}

fn duration(what: &str, ms: &str) -> Result<Duration> {
    let number = ms.parse::<u32>().ok().filter(|ms| *ms <= MAX_DELAY_MS);
    let number = number
        .ok_or_else(|| Error::Usage(format!("{what} takes a number of ms from 0 to {MAX_DELAY_MS}")))?;
    Ok(Duration::from_millis(u64::from(number)))
}

fn condition(word: &str) -> Result<Condition> {
    let found = CONDITIONS.iter().find(|(known, _)| *known == word);
    found.map(|(_, condition)| *condition).ok_or_else(|| {
        let known = CONDITIONS.map(|(name, _)| name).join(", ");
        Error::Usage(format!(
            "invalid power strip setting '{word}': use {known}, delay=MS, pause=MS, password=WORD"
        ))
    })
}

fn name(condition: Condition) -> &'static str {
    CONDITIONS.iter().find(|(_, known)| *known == condition).map_or("", |(name, _)| name)
}

/// All strips and their event log.
#[derive(Debug, Default)]
pub(crate) struct Strips {
    strips: BTreeMap<&'static str, Strip>,
    pulls: VecDeque<String>,
}

impl Strips {
    fn find(wanted: &str) -> Result<&'static str> {
        NAMES.into_iter().find(|name| *name == wanted).ok_or_else(|| {
            Error::Failed(format!("unknown power strip {wanted}; the lab has {}", NAMES.join(" and ")))
        })
    }

    /// Gives a strip a fault, a delay or a password.
    pub(crate) fn change(&mut self, strip: &str, words: &[&str]) -> Result<()> {
        let name = Strips::find(strip)?;
        let mut changed = self.strips.get(name).cloned().unwrap_or_default();
        changed.change(words)?;
        self.strips.insert(name, changed);
        Ok(())
    }

    /// Authenticates an agent and returns the strip's state.
    pub(crate) fn log_in(&self, strip: &str, password: &str) -> Result<String> {
        let strip = self.strips.get(Strips::find(strip)?).cloned().unwrap_or_default();
        // A silent strip never responds, so it does not check the password.
        if strip.condition != Condition::Silent
            && strip.password.as_deref().is_some_and(|wanted| wanted != password)
        {
            return Err(Error::Failed("Login refused: wrong password".into()));
        }
        Ok(strip.encode())
    }

    /// How long a host stays off when this strip reboots it.
    pub(crate) fn pause(&self, strip: &str) -> Duration {
        self.strips.get(strip).map_or(PAUSE, |strip| strip.pause)
    }

    /// Adds an entry to the event log: `strip-a off nodo1 for nodo2`.
    pub(crate) fn note(&mut self, strip: &str, action: &str, host: &str, by: &str) {
        if self.pulls.len() >= MAX_PULLS {
            self.pulls.pop_front();
        }
        self.pulls.push_back(format!("{strip} {action} {host} for {by}"));
    }

    /// One line per strip, followed by the event log, oldest first.
    pub(crate) fn text(&self) -> String {
        let strip = |name: &str| {
            let strip = self.strips.get(name).cloned().unwrap_or_default();
            let password = if strip.password.is_some() { ", requires a password" } else { "" };
            format!(
                "{name}: {}, takes {} ms{password}\n",
                self::name(strip.condition),
                strip.delay.as_millis()
            )
        };
        let strips = NAMES.iter().map(|name| strip(name));
        strips.chain(self.pulls.iter().map(|pull| format!("{pull}\n"))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_delays_and_passwords() {
        let mut strips = Strips::default();
        strips.change("strip-b", &["jammed", "delay=250", "password=x"]).unwrap();
        assert_eq!(strips.log_in("strip-a", "").unwrap(), "works 0");
        let strip = Strip::decode(&strips.log_in("strip-b", "x").unwrap()).unwrap();
        assert_eq!((strip.condition, strip.delay), (Condition::Jammed, Duration::from_millis(250)));
        assert!(strips.log_in("strip-b", "y").unwrap_err().to_string().contains("wrong password"));
        strips.change("strip-b", &["works", "password="]).unwrap();
        assert_eq!(strips.log_in("strip-b", "").unwrap(), "works 250");
        for (strip, word, reason) in [
            ("strip-c", "works", "the lab has strip-a and strip-b"),
            ("strip-a", "broken", "setting 'broken'"),
            ("strip-a", "delay=x", "a number of ms"),
        ] {
            let refused = strips.change(strip, &["lies", word]).unwrap_err().to_string();
            assert!(refused.contains(reason), "{refused}");
        }
        strips.note("strip-a", "off", "nodo1", "nodo2");
        assert_eq!(
            strips.text(),
            "strip-a: works, takes 0 ms\nstrip-b: works, takes 250 ms\nstrip-a off nodo1 for nodo2\n"
        );
    }
}
