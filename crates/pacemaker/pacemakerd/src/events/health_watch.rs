//! Determines the health on the DC, for the event log.
//!
//! The event loop only copies the CIB, once it has stopped changing. A thread does the rest, and the pause after each run
//! grows with its duration.

use std::collections::BTreeSet;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use base::iso8601::Zone;
use event_log::{Entry, Event};
use health::{Facts, Health, Reporter};
use pacemaker_core::Pacemaker;
use xml::Document;

use crate::events::announcements::{Announcer, now_ms};

/// How long the CIB must be unchanged before a run, and how long a run is put off at most.
const QUIET_MS: u64 = 300;
const POSTPONED_MAX_MS: u64 = 2_000;
/// The pause after a run, as a multiple of its duration, and its limit.
const PAUSE_FACTOR: u64 = 5;
const PAUSE_MAX_MS: u64 = 20_000;
/// Problems can end with time alone.
const RECHECK_MS: u64 = 30_000;
/// How often the reporter is asked about an unchanged health.
const REPORT_INTERVAL_MS: u64 = 500;
/// A result is dropped if events have overtaken it, but not more often than this in a row.
const DROPPED_MAX: u32 = 5;
/// A DC that has not reported for this long after its election runs another implementation or an earlier release. This node
/// then reports to its own log, in which incidents would otherwise never end.
const SILENT_DC_MS: u64 = 90_000;

/// The first and the last change that no run has seen.
#[derive(Clone, Copy)]
struct Changes {
    first_ms: u64,
    last_ms: u64,
}

struct Question {
    cib: Document,
    facts: Facts,
    /// The nodes on which Pacemaker runs.
    members: Vec<String>,
}

struct Run {
    began_ms: u64,
    is_overtaken: bool,
}

/// The DC, as far as reports are concerned.
struct Dc {
    name: String,
    since_ms: u64,
}

pub struct HealthWatch {
    questions: SyncSender<Question>,
    answers: Receiver<Option<Health>>,
    reporter: Reporter,
    dc: Option<Dc>,
    /// The nodes from which a report has arrived since they joined.
    reporting: BTreeSet<String>,
    /// The time of a crash that no report has followed. The DC's report comes over another connection, and may overtake it.
    crashed_ms: Option<u64>,
    is_active: bool,
    version: Option<cib::Version>,
    changes: Option<Changes>,
    run: Option<Run>,
    dropped: u32,
    /// The last result, until an event outdates it.
    health: Option<Health>,
    next_run_ms: u64,
    next_report_ms: u64,
}

impl HealthWatch {
    pub fn start(announcer: Announcer) -> HealthWatch {
        let (questions, inbox) = sync_channel::<Question>(1);
        let (outbox, answers) = sync_channel(1);
        std::thread::spawn(move || {
            for question in inbox {
                // The scheduler's own thread reports an input on which it fails.
                let health = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| assess(question)));
                if outbox.send(health.ok().flatten()).is_ok() {
                    announcer.wake();
                }
            }
        });

        HealthWatch {
            questions,
            answers,
            reporter: Reporter::default(),
            dc: None,
            reporting: BTreeSet::new(),
            crashed_ms: None,
            is_active: false,
            version: None,
            changes: None,
            run: None,
            dropped: 0,
            health: None,
            next_run_ms: 0,
            next_report_ms: 0,
        }
    }

    pub fn note(&mut self, entry: &Entry) {
        self.reporter.note(entry);
        match &entry.event {
            _ if entry.is_late => {}
            // It may return with another release.
            Event::Left { node } | Event::Lost { node, .. } => {
                self.reporting.remove(node);
            }
            Event::Crashed { .. } => self.crashed_ms = Some(sys::clock::monotonic_ms()),
            Event::Health(_) => self.crashed_ms = None,
            _ => {}
        }

        if !matches!(entry.event, Event::Health(_) | Event::Notified(_) | Event::AgentOutput { .. }) {
            self.outdate(sys::clock::monotonic_ms());
        }
    }

    pub fn note_announcement(&mut self, from: &str, entry: &Entry) {
        if matches!(entry.event, Event::Health(_)) {
            self.reporting.insert(from.into());
        }
    }

    fn outdate(&mut self, now_ms: u64) {
        self.health = None;
        self.note_change(now_ms);
        if let Some(run) = &mut self.run {
            run.is_overtaken = true;
        }
    }

    fn note_change(&mut self, now_ms: u64) {
        self.changes.get_or_insert(Changes { first_ms: now_ms, last_ms: now_ms }).last_ms = now_ms;
    }

    /// When the next run is due.
    pub fn poll_timeout(&self) -> Option<u64> {
        let changes = self.changes.filter(|_| self.is_active && self.run.is_none())?;
        Some((changes.last_ms + QUIET_MS).min(changes.first_ms + POSTPONED_MAX_MS).max(self.next_run_ms))
    }

    /// Call once per iteration of the event loop. Returns a report that is due.
    pub fn follow(&mut self, pacemaker: &Pacemaker, clock_ms: u64) -> Option<Entry> {
        self.follow_dc(pacemaker, clock_ms);
        self.take_answer(clock_ms);
        if !self.is_active {
            return None;
        }

        let version = cib::Version::of(pacemaker.copy().root_element());
        let has_problems = self.health.as_ref().is_some_and(|health| !health.problems.is_empty());
        let is_old = has_problems
            && self.changes.is_none()
            && self.run.is_none()
            && clock_ms > self.next_run_ms + RECHECK_MS;
        if self.version.replace(version) != Some(version) || is_old {
            self.note_change(clock_ms);
        }

        if self.poll_timeout().is_some_and(|due_ms| due_ms <= clock_ms) {
            self.changes = None;
            let members = pacemaker.controller().peers().filter(|peer| peer.is_running());
            let question = Question {
                cib: Document::clone(pacemaker.copy()),
                facts: self.reporter.facts().clone(),
                members: members.map(|peer| peer.name.clone()).collect(),
            };
            self.run = self
                .questions
                .try_send(question)
                .ok()
                .map(|()| Run { began_ms: clock_ms, is_overtaken: false });
        }

        let health = self.health.as_ref().filter(|_| clock_ms >= self.next_report_ms)?;
        self.next_report_ms = clock_ms + REPORT_INTERVAL_MS;
        let mut entry = Entry::new(now_ms(), Event::Health(self.reporter.next(health, clock_ms)?));
        entry.id = Some(event_log::short_id(&entry.to_line()));
        Some(entry)
    }

    fn follow_dc(&mut self, pacemaker: &Pacemaker, now_ms: u64) {
        let controller = pacemaker.controller();
        if self.dc.as_ref().map(|dc| dc.name.as_str()) != controller.dc_name() {
            self.dc = controller.dc_name().map(|name| Dc { name: name.into(), since_ms: now_ms });
            self.reporter.request();
            self.outdate(now_ms);
        }

        let is_silent = |dc: &Dc| {
            controller.is_led_by_foreign()
                || (!self.reporting.contains(&dc.name) && now_ms > dc.since_ms + SILENT_DC_MS)
                || self.crashed_ms.is_some_and(|ms| now_ms > ms + SILENT_DC_MS)
        };
        self.is_active = controller.is_dc() || self.dc.as_ref().is_some_and(is_silent);
    }

    fn take_answer(&mut self, now_ms: u64) {
        let Ok(health) = self.answers.try_recv() else { return };
        let Some(run) = self.run.take() else { return };
        self.next_run_ms = now_ms + (now_ms.saturating_sub(run.began_ms) * PAUSE_FACTOR).min(PAUSE_MAX_MS);

        if run.is_overtaken && self.dropped < DROPPED_MAX {
            self.dropped += 1;
        } else {
            self.dropped = 0;
            self.health = health;
            self.next_report_ms = now_ms;
        }
    }
}

/// `None` while the DC has not yet described the cluster in the CIB.
fn assess(Question { cib, facts, members }: Question) -> Option<Health> {
    let zone = Zone::Local(sys::clock::utc_offset_s);
    let settings = scheduler::Settings { now_s: sys::clock::now_s(), zone, ..Default::default() };
    let schedule = scheduler::schedule(cib, &settings).ok()?;
    health::is_reportable(&schedule.state, &members).then(|| Health::of(&schedule, &facts))
}
