//! Turns the results of a check into a level.
//!
//! Nodes notice a common failure, and its end, at slightly different times. So a node passes through [`Level::Uncertain`] in
//! both directions, and an address moves only from a node that has failed to one that is healthy.

use cib_model::vip::Level;

/// Counts consecutive results. A node that has just started must prove its health like one that has failed.
#[derive(Debug)]
pub(super) struct Counter {
    fall: u32,
    rise: u32,
    is_healthy: bool,
    contrary: u32,
}

impl Counter {
    pub fn new(fall: u32, rise: u32) -> Counter {
        Counter { fall, rise, is_healthy: false, contrary: 0 }
    }

    pub fn assume_healthy(&mut self) {
        self.is_healthy = true;
    }

    pub fn count(&mut self, has_passed: bool) -> Level {
        self.contrary = if has_passed == self.is_healthy { 0 } else { self.contrary + 1 };
        if self.contrary >= if self.is_healthy { self.fall } else { self.rise } {
            (self.is_healthy, self.contrary) = (has_passed, 0);
        }
        match (self.contrary, self.is_healthy) {
            (0, true) => Level::Healthy,
            (0, false) => Level::Failed,
            _ => Level::Uncertain,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Level::{Failed, Healthy, Uncertain};
    use super::*;

    #[test]
    fn only_consecutive_results_change_the_level() {
        let mut counter = Counter::new(3, 2);
        let mut count = |results: [u8; 3]| results.map(|result| counter.count(result == 1));
        assert_eq!(count([1, 1, 1]), [Uncertain, Healthy, Healthy]);
        assert_eq!(count([0, 0, 1]), [Uncertain, Uncertain, Healthy]);
        assert_eq!(count([0, 0, 0]), [Uncertain, Uncertain, Failed]);
        assert_eq!(count([1, 0, 1]), [Uncertain, Failed, Uncertain]);
    }
}
