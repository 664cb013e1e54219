//! Turns the results of a check into a score.
//!
//! Nodes notice a common failure, and its end, at slightly different times. So a node passes through [`Level::Uncertain`] in
//! both directions, and [`STICKINESS`] outweighs one step but not two: a resource moves only from a node that has failed to one
//! that is healthy.

/// The `resource-stickiness` for which the scores are designed.
pub const STICKINESS: u32 = 800;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Level {
    Failed,
    /// The latest results contradict the previous level, but are too few to change it.
    Uncertain,
    Healthy,
}

impl Level {
    /// The value of the node attribute. It is never negative, because that would stop a resource that has no better node.
    pub const fn score(self) -> u32 {
        match self {
            Level::Failed => 0,
            Level::Uncertain => 700,
            Level::Healthy => 1_000,
        }
    }

    pub fn of_attribute(value: &str) -> Option<Level> {
        [Level::Failed, Level::Uncertain, Level::Healthy]
            .into_iter()
            .find(|level| value.parse() == Ok(level.score()))
    }
}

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

    #[test]
    fn a_resource_moves_only_from_a_failed_node_to_a_healthy_one() {
        for own in [Failed, Uncertain, Healthy] {
            for other in [Failed, Uncertain, Healthy] {
                assert_eq!(other.score() >= own.score() + STICKINESS, (own, other) == (Failed, Healthy));
            }
        }
        // A link flap can disturb a second check too.
        assert!(2 * Uncertain.score() + STICKINESS > 2 * Healthy.score());
    }
}
