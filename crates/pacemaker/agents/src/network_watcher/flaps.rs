//! Adds up the faults of a link that follow each other closely.
//!
//! Otherwise each brief return of the carrier would restart the hold time, and a bad cable would never move the address.

use std::time::{Duration, Instant};

/// A link that has worked for this many hold times starts anew.
const CALM_HOLD_TIMES: u32 = 2;

#[derive(Debug, Default)]
pub(super) struct Flaps {
    /// When the present fault began.
    down_since: Option<Instant>,
    /// When the last fault ended.
    up_since: Option<Instant>,
    /// The total length of the faults that have ended since the link was last calm.
    downtime: Duration,
}

impl Flaps {
    /// Records the state of the link. When a fault begins, returns how much of the hold time earlier ones have used.
    pub fn note(&mut self, is_down: bool, now: Instant, hold: Duration) -> Option<Duration> {
        match (self.down_since, is_down) {
            (None, true) => {
                if self.up_since.is_some_and(|since| now.duration_since(since) >= hold * CALM_HOLD_TIMES) {
                    self.downtime = Duration::ZERO;
                }
                self.down_since = Some(now);
                Some(self.downtime)
            }
            (Some(since), false) => {
                self.downtime += now.duration_since(since);
                self.down_since = None;
                self.up_since = Some(now);
                None
            }
            (None, false) | (Some(_), true) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_add_up_until_the_link_has_been_calm() {
        let start = Instant::now();
        let mut flaps = Flaps::default();
        let mut used_ms = |is_down, at_ms| {
            let used =
                flaps.note(is_down, start + Duration::from_millis(at_ms), Duration::from_millis(2_500));
            used.map(|time| time.as_millis())
        };

        assert_eq!(used_ms(true, 0), Some(0));
        assert_eq!(used_ms(true, 500), None);
        assert_eq!(used_ms(false, 1_000), None);
        assert_eq!(used_ms(true, 5_900), Some(1_000));
        assert_eq!(used_ms(false, 6_400), None);
        assert_eq!(used_ms(true, 7_000), Some(1_500));
        assert_eq!(used_ms(false, 7_100), None);
        assert_eq!(used_ms(true, 12_100), Some(0));
    }
}
