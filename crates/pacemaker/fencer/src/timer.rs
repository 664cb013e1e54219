//! Deadlines, one of each kind and owner.

use std::collections::BTreeMap;

/// The event that a timer waits for.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// Replies to the device query.
    Query(String),
    /// Completion of the whole fencing operation, across all attempts.
    Total(String),
    /// The reply of the executing node.
    Attempt(String),
    /// A requested delay, or the delay before an agent is retried.
    Start(u64),
    /// The last moment to answer a monitor that other actions have displaced.
    Skip(u64),
    /// An agent's exit.
    Agent(u64),
    /// The retry of a failed metadata request.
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

    /// Removes and returns the earliest expired timer.
    pub fn due(&mut self, now_ms: u64) -> Option<Timer> {
        let (timer, _) =
            self.0.iter().filter(|(_, at_ms)| **at_ms <= now_ms).min_by_key(|(_, at_ms)| **at_ms)?;
        let timer = timer.clone();
        self.0.remove(&timer);
        Some(timer)
    }
}
