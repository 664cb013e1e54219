//! Fetches each agent's metadata once, retrying failures with increasing backoff.

use std::collections::{BTreeMap, BTreeSet};

use crate::capabilities::{Capabilities, is_watchdog};
use crate::core::{Fencer, Level, Now, Output, Run};
use crate::execute::{End, Ended};
use crate::timer::Timer;

/// Timeout of a metadata action for which requests wait, in ms.
const URGENT_TIMEOUT_MS: u64 = 10_000;
/// Timeout of a retry, in ms. An agent that is slow on an overloaded node could otherwise never be told its target.
const RETRY_TIMEOUT_MS: u64 = 60_000;
/// Initial and maximum retry delay, in ms.
const FIRST_PAUSE_MS: u64 = 10_000;
const LONGEST_PAUSE_MS: u64 = 160_000;

/// Metadata requests.
#[derive(Debug, Clone, Default)]
pub struct Questions {
    /// The agent and the timeout in ms, by run.
    running: BTreeMap<u64, (String, u64)>,
    pauses_ms: BTreeMap<String, u64>,
    /// Agents being queried for the first time; requests wait for their metadata.
    first: BTreeSet<String>,
    /// Agents that are not installed on this node, with the error message.
    missing: BTreeMap<String, String>,
}

impl Questions {
    pub fn are_urgent(&self) -> bool {
        !self.first.is_empty()
    }

    /// Whether the metadata request failed and will be retried; requests need not wait for it.
    pub fn have_failed(&self, agent: &str) -> bool {
        self.pauses_ms.contains_key(agent)
    }
}

impl Fencer {
    /// Why this node cannot use a device, if its agent is not here.
    pub fn lacks_agent(&self, device: &str) -> Option<&str> {
        let agent = &self.devices.get(device)?.given.agent;
        self.questions.missing.get(agent).map(String::as_str)
    }

    /// Whether it is not known yet if a device's agent is here.
    pub fn is_checking_agent(&self, device: &str) -> bool {
        self.devices.get(device).is_some_and(|device| self.questions.first.contains(&device.given.agent))
    }

    /// Requests the metadata of an unknown agent. Returns whether requests must wait for it.
    pub(crate) fn request_metadata(&mut self, now: Now, agent: &str) -> bool {
        if is_watchdog(agent) || self.abilities.contains_key(agent) {
            return false;
        }
        if self.questions.first.insert(agent.to_string()) {
            self.ask_agent(now, agent);
        }
        true
    }

    pub(crate) fn ask_agent(&mut self, now: Now, agent: &str) {
        let is_used = self.devices.values().any(|device| device.given.agent == agent);
        let is_urgent = self.questions.first.contains(agent);
        if !is_used && !is_urgent {
            self.questions.pauses_ms.remove(agent);
            return;
        }

        let run = self.next_key();
        let timeout_ms = if is_urgent { URGENT_TIMEOUT_MS } else { RETRY_TIMEOUT_MS };
        self.questions.running.insert(run, (agent.to_string(), timeout_ms));
        self.timers.set(Timer::Agent(run), now.ms + timeout_ms);
        let input = vec![("action".to_string(), "metadata".to_string())];
        let action = "metadata".to_string();
        self.outputs.push_back(Output::Run(Run {
            run,
            agent: agent.to_string(),
            device: None,
            action,
            input,
        }));
    }

    /// Handles an agent's result. Returns whether it belonged to a metadata request.
    pub(crate) fn metadata_answered(&mut self, now: Now, run: u64, ended: Option<&Ended>) -> bool {
        let Some((agent, timeout_ms)) = self.questions.running.remove(&run) else { return false };
        self.timers.clear(&Timer::Agent(run));
        let text = ended.filter(|ended| ended.end == End::Exited(0)).map(|ended| ended.output.as_str());
        match text.and_then(Capabilities::read) {
            Some(abilities) => {
                let own = self.devices.values_mut().filter(|device| device.given.agent == agent);
                for device in own {
                    device.learn(&abilities);
                }
                self.abilities.insert(agent.clone(), abilities);
                self.questions.pauses_ms.remove(&agent);
                self.questions.missing.remove(&agent);
            }
            None => self.no_metadata(now, &agent, ended, timeout_ms),
        }
        self.questions.first.remove(&agent);
        self.release(now);
        true
    }

    fn no_metadata(&mut self, now: Now, agent: &str, ended: Option<&Ended>, timeout_ms: u64) {
        let pause_ms = self.questions.pauses_ms.get(agent).map_or(FIRST_PAUSE_MS, |ms| ms * 2);
        if let Some(End::NotInstalled(reason)) = ended.map(|ended| &ended.end) {
            self.questions.missing.insert(agent.to_string(), reason.clone());
        }
        let reason = match ended.map(|ended| &ended.end) {
            None => format!("it did not respond within {} s", timeout_ms / 1000),
            Some(End::Exited(0)) => "its output is not valid metadata".to_string(),
            Some(end) => end.text(),
        };
        let level = if pause_ms == FIRST_PAUSE_MS { Level::Error } else { Level::Info };
        let text = format!(
            "Could not get metadata for fence agent {agent}: {reason}. To test it: {agent} -o \
             metadata; if it is not installed: apt install fence-agents"
        );
        self.log(level, text);
        let pause_ms = pause_ms.min(LONGEST_PAUSE_MS);
        self.questions.pauses_ms.insert(agent.to_string(), pause_ms);
        self.timers.set(Timer::Metadata(agent.to_string()), now.ms + pause_ms);
    }
}
