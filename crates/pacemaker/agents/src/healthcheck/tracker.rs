//! Turns the attempts of one check into a verdict, and publishes its changes.

use std::time::{Duration, Instant, SystemTime};

use cib_model::vip::Level;

use super::Config;
use super::level::Counter;
use super::process::unpublished_path;
use super::verdict::{Manager, Verdict};
use crate::log;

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
    /// `None` if it is unknown which attributes the cluster has.
    published: Option<Verdict>,
    /// The level of the last publication that has succeeded.
    sent_level: Option<Level>,
    is_stale: bool,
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
            sent_level: None,
            is_stale: false,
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

    /// Leaves a failure that the cluster has not learned of for the monitor to report.
    fn note_publication(&mut self, error: Option<&pacemaker_client::Error>) {
        let id = &self.config.id;
        match error {
            Some(error) if !self.is_stale => log::warning(id, &format!("cannot publish the result: {error}")),
            None if self.is_stale => log::notice(id, "the result is published again"),
            _ => {}
        }
        self.is_stale = error.is_some();
        self.published = error.is_none().then(|| self.verdict.clone());
        if error.is_none() {
            self.sent_level = self.verdict.level;
        }

        let failed = Some(Level::Failed);
        if self.verdict.level == failed && self.sent_level != failed {
            // The log has the warning in any case.
            let _ = std::fs::File::create(unpublished_path(id));
        } else {
            // There is usually no such file.
            let _ = std::fs::remove_file(unpublished_path(id));
        }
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
            let Some(published) = &tracker.published else { return false };
            manager.level(id, node).is_ok_and(|level| level != published.level)
        });

        if is_lost {
            for tracker in trackers {
                tracker.published = None;
                tracker.sent_level = None;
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

        if changes.is_empty() {
            return false;
        }

        let result = manager.send(&changes);
        for tracker in trackers {
            tracker.note_publication(result.as_ref().err());
        }
        result.is_ok()
    }
}
