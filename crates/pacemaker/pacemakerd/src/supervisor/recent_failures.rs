//! Counts failures of one kind, so that restarting does not hide a lasting fault for ever.

/// How long a failure counts.
pub const WINDOW_MINUTES: u64 = 15;

/// The times of the failures, in ms.
#[derive(Debug, Default)]
pub struct RecentFailures(Vec<u64>);

impl RecentFailures {
    /// Adds a failure, and returns how many there are now.
    pub fn note(&mut self, now_ms: u64) -> usize {
        self.0.retain(|at_ms| now_ms < at_ms + WINDOW_MINUTES * 60_000);
        self.0.push(now_ms);
        self.0.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quiet_minutes_in_between_do_not_reset_the_count() {
        let mut failures = RecentFailures::default();
        assert_eq!([0, 2, 14, 16, 60].map(|minute| failures.note(minute * 60_000)), [1, 2, 3, 3, 1]);
    }
}
