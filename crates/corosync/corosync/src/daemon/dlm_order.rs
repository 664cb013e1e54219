//! Delivers quorum events to `dlm_controld` only after it has read the events of its lockspaces.
//!
//! `dlm_controld` stops a lockspace when a node leaves the lockspace's process group, and closes the kernel's connection to
//! that node when it leaves the quorum membership. A lock request between a close and a later stop fails with `ENOBUFS`, on
//! which GFS2 crashes the kernel. If both events are waiting, `dlm_controld` reads the quorum event first. Upstream sends it
//! one token rotation after the group's event, which is usually enough; a ring of Relevo peers produces both at once.

use std::collections::BTreeMap;
use std::time::Duration;

use corosync_core::{Client, Message, Service};
use totem::Instant;

use super::Daemon;

/// A client does not announce that it has read an event, so its rings are checked at this interval.
const CHECK_INTERVAL: Duration = Duration::from_millis(5);
/// Events are delivered after this time in any case, because the client may be blocked waiting for one of them.
const HOLD_LIMIT: Duration = Duration::from_secs(10);

/// The quorum events that each client has yet to receive, with the time of the first.
#[derive(Debug, Default)]
pub(super) struct HeldEvents(BTreeMap<Client, (Instant, Vec<Message>)>);

impl HeldEvents {
    pub(super) fn next_check(&self, now: Instant) -> Option<Instant> {
        (!self.0.is_empty()).then(|| now.after(CHECK_INTERVAL))
    }
}

impl Daemon {
    /// Sends an event, or holds it for [`Daemon::release_events`].
    pub(super) fn send_event(&mut self, now: Instant, client: Client, message: Message) {
        if client.service == Service::Quorum
            && (self.held_events.0.contains_key(&client) || self.has_unread_lockspace_events(client))
        {
            self.held_events.0.entry(client).or_insert((now, Vec::new())).1.push(message);
        } else {
            self.servers.event(client, &message);
        }
    }

    pub(super) fn release_events(&mut self, now: Instant) {
        for (client, (since, messages)) in std::mem::take(&mut self.held_events.0) {
            if now.since(since) < HOLD_LIMIT && self.has_unread_lockspace_events(client) {
                self.held_events.0.insert(client, (since, messages));
            } else {
                messages.iter().for_each(|message| self.servers.event(client, message));
            }
        }
    }

    /// Whether the process of `client` has unread events on its connection for any lockspace.
    fn has_unread_lockspace_events(&self, client: Client) -> bool {
        let pid = self.servers.pid(client);
        let mut lockspaces = self.node.engine.lockspace_clients();
        lockspaces.any(|other| self.servers.pid(other) == pid && self.servers.has_unread_events(other))
    }
}
