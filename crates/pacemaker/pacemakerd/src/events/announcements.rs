//! Events that only one node knows, and that it therefore sends to the event logs of the others.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use base::FenceAction;
use event_log::{Change, Entry, Event};
use pacemaker_core::Group;
use sys::poll::EventFd;

use crate::daemon::Daemon;
use crate::events::event_sync;

/// The most events that wait for the event loop. A thread with a further one waits.
const WAITING_MAX: usize = 100;

pub fn now_ms() -> i64 {
    (sys::clock::realtime_ns() / 1_000_000) as i64
}

enum News {
    Event(Box<Entry>),
    /// A message for the daemons of all nodes.
    Message(String),
}

/// Lets other threads have events announced.
#[derive(Clone)]
pub struct Announcer {
    entries: SyncSender<News>,
    wake: Arc<EventFd>,
}

impl Announcer {
    /// Causes an iteration of the event loop.
    pub fn wake(&self) {
        self.wake.notify();
    }

    pub fn announce(&self, entry: Entry) {
        self.send(News::Event(Box::new(entry)));
    }

    pub fn send_incidents(&self, text: String) {
        self.send_to_all(event_sync::incidents(text));
    }

    pub fn send_to_all(&self, message: String) {
        self.send(News::Message(message));
    }

    fn send(&self, news: News) {
        // Otherwise the daemon has ended.
        if self.entries.send(news).is_ok() {
            self.wake.notify();
        }
    }
}

/// The event loop's end of the [`Announcer`]s.
pub struct Announcements {
    entries: Receiver<News>,
    pub wake: Arc<EventFd>,
}

pub fn channel() -> Result<(Announcer, Announcements), sys::Errno> {
    let ((sender, receiver), wake) = (sync_channel(WAITING_MAX), Arc::new(EventFd::new()?));
    Ok((Announcer { entries: sender, wake: wake.clone() }, Announcements { entries: receiver, wake }))
}

impl Daemon {
    /// Call once per iteration of the event loop.
    pub(crate) fn follow_health(&mut self) {
        if let Some(target) = self.notifier.follow(&self.pacemaker) {
            self.health.note_passed_test(target);
        }
        self.health.follow(&self.pacemaker, sys::clock::monotonic_ms());
    }

    pub(crate) fn take_announcements(&mut self) {
        self.announcements.wake.clear();
        while let Ok(news) = self.announcements.entries.try_recv() {
            match news {
                News::Event(entry) => self.announce(*entry),
                News::Message(message) => self.send_if_room(message),
            }
        }
    }

    pub(crate) fn announce(&mut self, entry: Entry) {
        self.send_if_room(event_sync::announcement(&entry));
        self.note(entry);
    }

    pub(crate) fn send_if_room(&mut self, message: String) {
        // A full queue would count as the loss of Corosync, which the event log must never cause.
        if self.bus.iter().any(|member| member.group == Group::Manager && member.has_room()) {
            self.send(Group::Manager, None, message);
        }
    }

    /// Adds an entry to this node's event log.
    pub(crate) fn note(&mut self, mut entry: Entry) {
        if is_routine(&entry.event) {
            return;
        }
        if entry.id.is_none() && !entry.is_late {
            entry.id = match (&entry.event, &self.departure) {
                (Event::Lost { .. } | Event::Stalled { .. }, Some(departure)) => Some(departure.ring_id()),
                (Event::Crashed { .. }, Some(departure)) => Some(departure.process_id()),
                _ => None,
            };
        }
        if !entry.event.agent_texts().is_empty() {
            self.agent_errors.mask(self.pacemaker.copy()).apply_to(&mut entry);
        }

        if matches!(entry.event, Event::Joined { .. } | Event::Stalled { .. }) {
            self.host.note_join();
        }
        if let Event::Fenced { node, action, failure: None, .. } = &entry.event
            && FenceAction::parse(action) != Some(FenceAction::On)
            && !entry.is_late
        {
            self.virtual_ips.connections.handle_fencing(node);
        }
        self.health.note(&entry);
        self.agent_errors.follow(&entry, &self.identity.name, self.pacemaker.copy());

        self.event_writer.note(entry);
    }
}

/// Whether an agent has only updated the timestamp that it keeps in a permanent node attribute, as those of SAP HANA and Azure
/// do in each monitor. Such changes would push everything else out of the log.
fn is_routine(event: &Event) -> bool {
    let Event::Changed { changes, .. } = event else { return false };
    changes.iter().all(|change| match Change::from_stored(change) {
        Change::Pair { name, .. } => name.starts_with("lpa_") || name.starts_with("azure-events"),
        _ => false,
    })
}
