//! Turns the attempts of one check into a verdict, and publishes its changes.

use std::time::{Duration, Instant, SystemTime};

use cib_model::vip::Level;

use super::Config;
use super::level::Counter;
use super::verdict::{Manager, Verdict};

/// How often a watcher verifies that the cluster has not lost the node's attributes.
pub(crate) const AUDIT_INTERVAL: Duration = Duration::from_secs(10);
/// The checks that one audit asks for.
const MAX_AUDITED: usize = 8;
/// The longest pause while only the kernel's events can change the verdict, and after a failure to publish it.
pub(crate) const IDLE_PAUSE: Duration = Duration::from_secs(2);

pub(crate) struct Tracker {
    pub config: Config,
    pub verdict: Verdict,
    pub has_passed: Option<bool>,
    /// When the next attempt counts, whatever its result.
    pub due: Instant,
    counter: Counter,
    healthy_since: Option<Instant>,
    published: Option<Verdict>,
}

impl Tracker {
    pub fn new(config: Config) -> Tracker {
        Tracker {
            counter: Counter::new(config.fall, config.rise),
            config,
            verdict: Verdict::default(),
            has_passed: None,
            due: Instant::now(),
            healthy_since: None,
            published: None,
        }
    }

    pub fn assume_healthy(&mut self) {
        self.counter.assume_healthy();
    }

    pub fn count(&mut self, failure: Option<String>, began: Instant) {
        let has_passed = failure.is_none();

        // An event counts only if it changes the result, or else a burst of events would shorten the hold time.
        let previous = self.has_passed.replace(has_passed);
        if began < self.due && previous == Some(has_passed) {
            return;
        }
        // An address does not start without a healthy result, so counting to `rise` would delay every cold start.
        if previous.is_none() && has_passed && self.config.trusts_first {
            self.assume_healthy();
        }
        let level = self.counter.count(has_passed);
        self.verdict.record(level, failure, SystemTime::now() - began.elapsed());

        match level {
            Level::Healthy => self.healthy_since = self.healthy_since.or(Some(began)),
            Level::Failed => self.healthy_since = None,
            Level::Uncertain => {}
        }
        let stability = self.healthy_since.zip(self.config.stable_after);
        self.verdict.is_stable = stability.is_some_and(|(since, needed)| since.elapsed() >= needed);
        self.due = began + self.config.interval;
    }
}

/// Publishes the verdicts of a watcher's checks.
pub(crate) struct Publisher {
    audited_at: Instant,
    audits: usize,
}

impl Publisher {
    pub fn new() -> Publisher {
        Publisher { audited_at: Instant::now(), audits: 0 }
    }

    /// Has all verdicts published again if the cluster has another level for one. A node loses its attributes together, so
    /// many checks take turns.
    fn audit(&mut self, manager: &mut Manager, trackers: &mut [&mut Tracker]) {
        let turns = trackers.len().div_ceil(MAX_AUDITED).max(1);
        let mut sample = trackers.iter().skip(self.audits % turns).step_by(turns);
        let is_lost = sample.any(|tracker| {
            let Config { id, node, .. } = &tracker.config;
            tracker.published.as_ref().is_some_and(|published| published.level != manager.level(id, node))
        });

        if is_lost {
            for tracker in trackers {
                tracker.published = None;
            }
        }
        self.audits += 1;
        self.audited_at = Instant::now();
    }

    /// Returns whether a change has been published.
    pub fn publish(&mut self, mut trackers: Vec<&mut Tracker>) -> bool {
        let mut manager = Manager::default();
        if self.audited_at.elapsed() >= AUDIT_INTERVAL {
            self.audit(&mut manager, &mut trackers);
        }

        trackers.retain(|tracker| tracker.published.as_ref() != Some(&tracker.verdict));
        let mut changes = Vec::new();
        for tracker in &trackers {
            changes.extend(tracker.verdict.changes(&tracker.config.id, tracker.published.as_ref()));
        }

        let is_sent = !changes.is_empty() && manager.send(&changes).is_ok();
        for tracker in trackers {
            tracker.published = is_sent.then(|| tracker.verdict.clone());
        }
        is_sent
    }
}
