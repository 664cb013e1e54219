//! The longest stall that each member has seen, so that an administrator can compare it with the token timeout.
//!
//! A stall is a wait for the token that the ring survived, or a pause of the local process.

use core::time::Duration;
use std::collections::BTreeMap;

use base::NodeId;

use crate::capability::{GROUP, announcement};
use crate::phase::State;
use crate::state::Totem;

/// Shorter stalls are ordinary scheduling delays and are not recorded.
const STALL_MIN: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
pub(crate) struct Stalls {
    pub(crate) own: Duration,
    /// The value of `own` that the other members have been sent.
    pub(crate) announced: Duration,
    pub(crate) of_members: BTreeMap<NodeId, Duration>,
}

impl Totem {
    pub(crate) fn note_stall(&mut self, length: Duration) {
        if length >= STALL_MIN {
            self.stalls.own = self.stalls.own.max(length);
        }
    }

    /// Sends a changed record to the other members. If the send queue is full, the next call tries again.
    pub(crate) fn announce_stall(&mut self) {
        let own = self.stalls.own;
        let is_ready =
            self.state() == State::Operational && self.is_relevo_ring() && !self.outbox.is_synchronising();
        if own != self.stalls.announced
            && is_ready
            && self.send(self.now, GROUP, &[&announcement(own)]).is_ok()
        {
            self.stalls.announced = own;
        }
    }

    /// The longest stall that each Relevo member has seen since its start or since its statistics were cleared; zero if
    /// there was none of at least 100 ms.
    pub fn longest_stalls(&self) -> impl Iterator<Item = (NodeId, Duration)> {
        let others = self.stalls.of_members.iter().filter(|(node, _)| **node != self.me);
        others.map(|(node, stall)| (*node, *stall)).chain([(self.me, self.stalls.own)])
    }
}
