//! The event loop's side of the incidents. It only passes on events, and copies the CIB once that has stopped changing.
//! A thread does the rest, and the loop never waits for it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use event_log::notification::Target;
use event_log::{Entry, Event, Mask};
use health::incidents::Partition;
use pacemaker_core::Pacemaker;
use xml::Document;

use crate::events::announcements::Announcer;
use crate::events::incident_thread::{self, Demand, Inbox, Input};
use crate::log::Log;

/// How long the CIB must be unchanged before it is assessed, and how long that is put off at most.
const QUIET_MS: u64 = 300;
const POSTPONED_MAX_MS: u64 = 2_000;

/// The first and the last change that has not been assessed.
#[derive(Clone, Copy)]
struct Changes {
    first_ms: u64,
    last_ms: u64,
}

pub struct HealthWatch {
    inbox: Inbox,
    demand: Arc<Demand>,
    partition: Partition,
    epochs: Option<cib::Epochs>,
    version: Option<cib::Version>,
    history_len: usize,
    changes: Option<Changes>,
}

impl HealthWatch {
    pub fn start(node: String, log: Log, announcer: Announcer) -> HealthWatch {
        let (inbox, demand) = incident_thread::start(node, log, announcer);
        HealthWatch {
            inbox,
            demand,
            partition: Partition::default(),
            epochs: None,
            version: None,
            history_len: 0,
            changes: None,
        }
    }

    pub fn note(&mut self, entry: &Entry) {
        self.inbox.offer(Input::Event(Box::new(entry.clone())));
        if !matches!(entry.event, Event::Health(_) | Event::Notified(_)) {
            self.note_change(sys::clock::monotonic_ms());
        }
    }

    pub fn note_passed_test(&self, target: String) {
        self.inbox.offer(Input::PassedTest(target));
    }

    /// Takes another node's message about the table.
    pub fn receive(&self, from: &str, text: String) {
        self.inbox.offer(Input::Update { from: from.into(), text });
    }

    fn note_change(&mut self, now_ms: u64) {
        self.changes.get_or_insert(Changes { first_ms: now_ms, last_ms: now_ms }).last_ms = now_ms;
    }

    /// When the next assessment is due.
    pub fn poll_timeout(&self) -> Option<u64> {
        let changes = self.changes.filter(|_| self.demand.is_keeper.load(Ordering::Relaxed))?;
        let due_ms = (changes.last_ms + QUIET_MS).min(changes.first_ms + POSTPONED_MAX_MS);
        Some(due_ms.max(self.demand.not_before_ms.load(Ordering::Relaxed)))
    }

    /// Call once per iteration of the event loop. What the thread has no room for is offered again.
    pub fn follow(&mut self, pacemaker: &Pacemaker, now_ms: u64) {
        let controller = pacemaker.controller();
        let members = controller.peers().filter(|peer| peer.is_running() && !peer.name.is_empty());
        let partition = Partition {
            members: members.map(|peer| peer.name.clone()).collect(),
            dc: controller.dc_name().map(str::to_string),
        };
        if partition != self.partition && self.inbox.offer(Input::Partition(partition.clone())) {
            self.partition = partition;
            // The wait starts anew, so that a new DC recovers the resources first.
            self.changes = Some(Changes { first_ms: now_ms, last_ms: now_ms });
        }

        let cib = pacemaker.copy();
        if self.epochs.is_none() {
            self.inbox.offer(Input::Secrets(Box::new(Mask::of(cib))));
        }
        if self.epochs != Some(cib.epochs())
            && self.inbox.offer(Input::Configuration {
                targets: Target::all(cib),
                has_acls: cib::acl::are_enabled(cib),
            })
        {
            self.epochs = Some(cib.epochs());
        }

        // A cleanup of the fencing history has no event and does not change the CIB.
        let history_len = pacemaker.fencer().history_len();
        if std::mem::replace(&mut self.history_len, history_len) != history_len {
            self.note_change(now_ms);
        }

        let version = cib::Version::of(cib.root_element());
        if self.version.replace(version) != Some(version)
            || self.demand.is_outdated.swap(false, Ordering::Relaxed)
        {
            self.note_change(now_ms);
        }
        if self.poll_timeout().is_some_and(|due_ms| due_ms <= now_ms) {
            self.demand.not_before_ms.store(u64::MAX, Ordering::Relaxed);
            let members = self.partition.members.iter().cloned().collect();
            let fencing = Box::new(pacemaker.fencer().whole_history());
            if self.inbox.offer(Input::Cib { cib: Box::new(Document::clone(cib)), fencing, members }) {
                self.changes = None;
            } else {
                self.demand.not_before_ms.store(now_ms + POSTPONED_MAX_MS, Ordering::Relaxed);
            }
        }
    }
}

impl Drop for HealthWatch {
    fn drop(&mut self) {
        self.inbox.close();
    }
}
