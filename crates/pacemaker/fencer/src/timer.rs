//! Deadlines, one of each kind and owner.

use std::collections::BTreeMap;

/// What is waited for.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// Replies to the device query.
    Query(String),
    /// The end of a fencing, whatever is tried.
    Total(String),
    /// The reply of the executing node.
    Attempt(String),
    /// A delay that was asked for, or the pause before an agent is tried again.
    Start(u64),
    /// The end of an agent.
    Agent(u64),
    /// The next question to an agent that did not say what it can do.
    Metadata(String),
}

/// The table of deadlines, in ms of the monotonic clock.
#[derive(Debug, Clone, Default)]
pub struct Timers(BTreeMap<Timer, u64>);

impl Timers {
    pub fn set(&mut self, timer: Timer, at_ms: u64) {
        self.0.insert(timer, at_ms);
    }

    pub fn clear(&mut self, timer: &Timer) {
        self.0.remove(timer);
    }

    pub fn is_set(&self, timer: &Timer) -> bool {
        self.0.contains_key(timer)
    }

    pub fn next(&self) -> Option<u64> {
        self.0.values().min().copied()
    }

    /// Takes out one that is due, the earliest first, with how late it is, in ms.
    pub fn due(&mut self, now_ms: u64) -> Option<(Timer, u64)> {
        let (timer, at_ms) = self.0.iter().min_by_key(|(_, at)| **at)?;
        let found = (timer.clone(), now_ms.checked_sub(*at_ms)?);
        self.0.remove(&found.0);
        Some(found)
    }
}
