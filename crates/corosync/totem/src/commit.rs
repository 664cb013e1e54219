//! The commit token, in which the members of a new ring tell each other how far they got in their previous rings.

use base::NodeId;

use crate::RingId;
use crate::log::{before, earlier, later};
use crate::phase::Ring;
use crate::proposal::Proposal;
use crate::wire::{CommitEntry, CommitToken};

impl CommitToken {
    pub(crate) fn blank(ring: RingId, proposal: &Proposal) -> Self {
        let members = proposal.members().map(|id| (id, CommitEntry::default())).collect();
        Self { token_seq: 0, ring, retrans_flg: 0, memb_index: 0, members }
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = NodeId> {
        self.members.iter().map(|(id, _)| *id)
    }

    /// The member that must report next; `None` once all have reported.
    pub(crate) fn turn(&self) -> Option<NodeId> {
        self.ids().nth(usize::try_from(self.memb_index).ok()?)
    }

    /// Whether the members ascend, beginning with the representative.
    pub(crate) fn is_well_formed(&self) -> bool {
        self.ids().is_sorted_by(|a, b| a < b) && self.ids().next() == Some(self.ring.rep)
    }

    /// The members that come from the ring `previous`.
    pub(crate) fn arrivals(&self, previous: RingId) -> impl Iterator<Item = &(NodeId, CommitEntry)> {
        self.members.iter().filter(move |(_, entry)| entry.ring == previous)
    }

    /// Enters the position of `me` in its previous ring.
    pub(crate) fn report(&mut self, me: NodeId, previous: &Ring) {
        let own = CommitEntry {
            ring: previous.id,
            aru: previous.log.complete(),
            high_delivered: previous.log.delivered(),
            received_flg: u32::from(!previous.log.has_gaps()),
        };
        let others = self.arrivals(previous.id).filter(|(id, _)| *id < me);
        let furthest = others.map(|(_, entry)| entry.aru).fold(own.aru, later);

        for (id, entry) in self.members.iter_mut().filter(|(id, _)| *id <= me) {
            if *id == me {
                *entry = own;
            }
            // A member that lacks only the last messages sees no gap itself.
            if entry.ring == previous.id && before(entry.aru, furthest) {
                entry.received_flg = 0;
            }
        }
        self.memb_index += 1;
    }

    /// The number after which some member may lack messages of the ring `previous`; `None` if all have the same ones.
    pub(crate) fn common_prefix(&self, previous: RingId) -> Option<u32> {
        let entries = || self.arrivals(previous).map(|(_, entry)| entry);
        let is_uneven = entries().any(|entry| entry.received_flg == 0);
        entries().map(|entry| entry.aru).reduce(earlier).filter(|_| is_uneven)
    }
}
