//! Passing tokens to the next member, and deciding how soon.

use core::time::Duration;

use base::NodeId;
use bytes::Bytes;

use crate::log::CAPACITY;
use crate::output::Output;
use crate::proposal::Nodes;
use crate::time::Instant;
use crate::wire::{self, Header, Packet};

/// The shortest rotation of a busy ring. A faster token would take the processor from the clients that fill it.
const ROTATION_MIN: Duration = Duration::from_micros(250);
/// The number of rotations over which the load is averaged.
const LOAD_ROTATIONS: u32 = 8;
/// The average number of new packets per rotation at which a ring is busy.
const BUSY_PACKETS: u32 = 2;

/// The link to the next member. It keeps the last token, which may have to be sent again.
#[derive(Debug)]
pub(crate) struct Relay {
    me: NodeId,
    successor: NodeId,
    token: Bytes,
}

impl Relay {
    pub(crate) fn new(me: NodeId, members: &Nodes) -> Self {
        let successor = members.iter().find(|id| **id > me).or(members.first()).copied().unwrap_or(me);
        Self { me, successor, token: Bytes::new() }
    }

    pub(crate) fn load(&mut self, token: &Packet) {
        self.token = wire::encode(Header::native(self.me, 0), token, &[]).into();
    }

    /// Whether the regular token has replaced the commit token.
    pub(crate) fn has_regular_token(&self) -> bool {
        wire::is_token(&self.token)
    }

    /// See [`crate::Transmit::is_reached`].
    pub(crate) fn send(&self, output: &mut Output, is_reached: bool) {
        output.unicast(self.successor, self.token.clone(), is_reached);
    }
}

/// How much traffic the token has reported lately. The representative slows the token of an idle or a busy ring.
#[derive(Debug, Default)]
pub(crate) struct Traffic {
    newest: u32,
    idle_visits: u32,
    /// The moving average of packets per rotation, times [`LOAD_ROTATIONS`].
    load: u32,
    /// The representative holds the token, or this member assumes that it does.
    pub(crate) is_resting: bool,
    pub(crate) forwarded_at: Instant,
}

impl Traffic {
    /// Records the number of the ring's newest message. Returns for how many visits it has been the same.
    pub(crate) fn observe(&mut self, newest: u32) -> u32 {
        self.idle_visits = if newest == self.newest { self.idle_visits.saturating_add(1) } else { 0 };
        let added = newest.wrapping_sub(self.newest).min(CAPACITY);
        self.load = (self.load - self.load / LOAD_ROTATIONS) + added;
        self.newest = newest;
        self.idle_visits
    }

    /// Traffic is expected, so the ring must be idle for the full number of visits again before it rests.
    pub(crate) fn expect_more(&mut self) {
        self.idle_visits = 0;
    }

    /// The messages of a new ring are numbered from the start.
    pub(crate) fn restart(&mut self) {
        self.newest = 0;
        self.expect_more();
    }

    /// Until when the token should wait, if the ring is busy.
    pub(crate) fn pace(&self) -> Option<Instant> {
        (self.load >= BUSY_PACKETS * LOAD_ROTATIONS).then(|| self.forwarded_at.after(ROTATION_MIN))
    }
}
