//! The earliest time at which the same CIB could give another result.

use base::iso8601::Time;

/// Collects proposed times. Each stage starts with a copy of the previous stage's value.
#[derive(Debug, Clone, Copy)]
pub struct Recheck {
    now_s: i64,
    earliest_s: Option<i64>,
}

impl Recheck {
    pub fn new(now_s: i64) -> Recheck {
        Recheck { now_s, earliest_s: None }
    }

    pub(crate) fn propose(&mut self, time_s: i64) {
        if time_s > self.now_s && self.earliest_s.is_none_or(|earliest_s| time_s < earliest_s) {
            self.earliest_s = Some(time_s);
        }
    }

    /// Evaluates rules, and proposes the time at which their result may change.
    pub(crate) fn with_rules<T>(&mut self, evaluate: impl FnOnce(&mut Option<Time>) -> T) -> T {
        let mut next_change = None;
        let result = evaluate(&mut next_change);
        if let Some(time) = next_change {
            self.propose(time.epoch());
        }
        result
    }

    /// In seconds since 1970.
    pub fn time_s(self) -> Option<i64> {
        self.earliest_s
    }
}
