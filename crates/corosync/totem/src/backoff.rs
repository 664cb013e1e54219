//! Backoff for hosts that are too busy to form a ring within the confirmation time.
//!
//! When many nodes share few processors, the commit token and the answers to joins are late. Each new attempt causes more work
//! than the last one did, so no ring forms. The confirmation time among Relevo peers therefore grows with the time since the
//! ring was last stable. A single node failure is unaffected: the first few seconds use the normal time.

use core::time::Duration;

use crate::phase::State;
use crate::state::Totem;
use crate::time::Instant;

/// The confirmation time is the time since the ring was last stable divided by this, if that exceeds its normal value.
const UNREST_SHARE: u32 = 8;
/// A ring is stable once it has lasted this long, or as long as the preceding instability, up to a limit.
const CALM_MIN: Duration = Duration::from_secs(5);
const CALM_MAX: Duration = Duration::from_secs(10);

/// When the current instability began and when the last ring was formed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Backoff {
    began_at: Instant,
    formed_at: Option<Instant>,
}

impl Backoff {
    pub(crate) fn new(now: Instant) -> Self {
        Self { began_at: now, formed_at: None }
    }

    /// True if the ring has lasted long enough that a break now counts as a new failure.
    fn is_over(&self, now: Instant) -> bool {
        self.formed_at.is_some_and(|at| now.since(at) >= at.since(self.began_at).clamp(CALM_MIN, CALM_MAX))
    }

    /// A ring was formed.
    pub(crate) fn note_ring(&mut self, now: Instant) {
        self.formed_at = Some(now);
    }

    /// The ring has broken.
    pub(crate) fn note_break(&mut self, now: Instant) {
        if self.is_over(now) {
            self.began_at = now;
        }
        self.formed_at = None;
    }
}

impl Totem {
    /// Returns `usual`, or a longer timeout of at most `longest` if the ring has been unstable for a long time.
    pub(crate) fn with_backoff(&self, usual: Duration, longest: Duration) -> Duration {
        let unrest = &self.backoff;
        if self.state() == State::Operational && unrest.is_over(self.now) {
            return usual;
        }
        let until = unrest.formed_at.unwrap_or(self.now);
        usual.max((until.since(unrest.began_at) / UNREST_SHARE).min(longest))
    }
}

#[cfg(test)]
mod tests {
    use base::NodeId;

    use super::*;
    use crate::{Config, Timing, TimingSettings};

    #[test]
    fn a_ring_that_breaks_again_and_again_is_given_more_time() {
        let timing = Timing::derive(&TimingSettings::default(), 5).expect("the defaults are valid");
        let mut at = Instant(1_000_000_000);
        let mut ring = Totem::new(Config::new(NodeId(1), timing.clone()), 0, at);
        ring.permit(crate::Shortcuts::Allowed);
        let usual = timing.short_consensus;
        assert_eq!(ring.confirmation_time(), usual);
        for _ in 0..20 {
            ring.backoff.note_ring(at);
            at = at.after(Duration::from_secs(1));
            ring.backoff.note_break(at);
        }
        ring.now = at;
        assert_eq!(ring.confirmation_time(), Duration::from_millis(2500));
        ring.now = at.after(Duration::from_secs(1000));
        assert_eq!(ring.confirmation_time(), timing.consensus, "the reference's is always enough");

        // A long-lived ring may break once without causing a backoff.
        ring.backoff.note_ring(at);
        at = at.after(Duration::from_secs(21));
        ring.backoff.note_break(at);
        ring.now = at.after(Duration::from_secs(2));
        assert_eq!(ring.confirmation_time(), usual);
    }
}
