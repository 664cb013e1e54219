//! Timing of encryption and compression, for statistics only.

/// Reads a monotonic clock, in nanoseconds. The core has no clock of its own.
pub type Stopwatch = fn() -> u64;

/// A clock that never advances.
#[must_use]
pub fn no_stopwatch() -> u64 {
    0
}

/// Times of one kind of work in nanoseconds (libknet's `knet_handle_stats`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Times {
    /// `u64::MAX` until the first measurement, as in libknet.
    pub min_ns: u64,
    pub max_ns: u64,
    total_ns: u64,
    count: u64,
}

impl Default for Times {
    fn default() -> Self {
        Self { min_ns: u64::MAX, max_ns: 0, total_ns: 0, count: 0 }
    }
}

impl Times {
    /// 0 until something was measured.
    #[must_use]
    pub fn average_ns(&self) -> u64 {
        self.total_ns.checked_div(self.count).unwrap_or(0)
    }

    pub(crate) fn note(&mut self, time_ns: u64) {
        self.min_ns = self.min_ns.min(time_ns);
        self.max_ns = self.max_ns.max(time_ns);
        self.total_ns = self.total_ns.saturating_add(time_ns);
        self.count = self.count.saturating_add(1);
    }

    /// Runs `work` and records its duration.
    pub(crate) fn measure<T>(&mut self, stopwatch: Stopwatch, work: impl FnOnce() -> T) -> T {
        let start = stopwatch();
        let result = work();
        self.note(stopwatch().saturating_sub(start));
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn minimum_maximum_and_average() {
        let mut times = Times::default();
        assert_eq!((times.min_ns, times.max_ns, times.average_ns()), (u64::MAX, 0, 0));
        for time in [40, 10, 70] {
            times.note(time);
        }
        assert_eq!((times.min_ns, times.max_ns, times.average_ns()), (10, 70, 40));
    }
}
