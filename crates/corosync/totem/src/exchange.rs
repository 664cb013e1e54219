//! The exchange of a previous ring's messages on the next ring, so that all who move together deliver the same ones.

use std::collections::VecDeque;

use base::NodeId;
use bytes::Bytes;

use crate::RingId;
use crate::log::{MessageLog, before};
use crate::phase::Ring;
use crate::proposal::Nodes;
use crate::visit::Source;
use crate::wire::{self, CommitToken, ENCAPSULATED, Header, MCAST_HEADER_LEN, Mcast, OrfToken, Packet};

/// What the token has shown about the end of the exchange. Each visit advances by one step at most.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    /// This member has raised the token's flag, because it has more to send.
    Sending,
    /// Other members may have more to send.
    Listening,
    /// The flag was down at the last visit.
    Quiet,
    /// The flag has stayed down for a rotation, so the last message is known.
    Sent { last: u32 },
    /// The token has acknowledged that message once.
    Acknowledged { last: u32 },
    /// The acknowledgement has survived a rotation, so every member has every message.
    Finished,
}

#[derive(Debug)]
pub(crate) struct Exchange {
    me: NodeId,
    /// The members that come from the same ring as this one: the transitional configuration.
    pub(crate) companions: Nodes,
    unsent: VecDeque<Bytes>,
    progress: Progress,
}

impl Exchange {
    pub(crate) fn new(me: NodeId, previous: &Ring, token: &CommitToken) -> Self {
        let arrivals = token.arrivals(previous.id).map(|(id, _)| *id);
        let companions = arrivals.filter(|id| previous.members.contains(id)).collect();
        let wanted = token.common_prefix(previous.id).into_iter().flat_map(|seq| previous.log.after(seq));
        let unsent = wanted.map(|(_, packet)| packet.clone()).collect();
        Self { me, companions, unsent, progress: Progress::Listening }
    }

    /// The token with which the representative starts the ring.
    pub(crate) fn first_token(&mut self, ring: RingId) -> OrfToken {
        let has_more = !self.unsent.is_empty();
        if has_more {
            self.progress = Progress::Sending;
        }
        OrfToken {
            seq: 0,
            token_seq: 0,
            aru: u32::MAX,
            aru_addr: self.me,
            ring,
            backlog: 0,
            fcc: 0,
            retrans_flg: u32::from(has_more),
            rtr: Vec::new(),
        }
    }

    /// Updates the flag of a token that is about to leave, and draws the conclusions from it.
    pub(crate) fn advance(&mut self, token: &mut OrfToken) {
        let owns_flag = token.retrans_flg == 0 || self.progress == Progress::Sending;
        if !owns_flag {
            self.progress = Progress::Listening;
            return;
        }

        let has_more = !self.unsent.is_empty();
        token.retrans_flg = u32::from(has_more);
        self.progress = match self.progress {
            _ if has_more => Progress::Sending,
            Progress::Sending | Progress::Listening => Progress::Quiet,
            Progress::Quiet => Progress::Sent { last: token.seq },
            Progress::Sent { last } | Progress::Acknowledged { last } if before(token.aru, last) => {
                Progress::Sent { last }
            }
            Progress::Sent { last } => Progress::Acknowledged { last },
            Progress::Acknowledged { .. } | Progress::Finished => Progress::Finished,
        };
    }

    pub(crate) fn is_finished(&self) -> bool {
        self.progress == Progress::Finished
    }
}

impl Source for Exchange {
    fn waiting(&self) -> usize {
        self.unsent.len()
    }

    fn take(&mut self, place: Mcast) -> Option<Bytes> {
        let original = self.unsent.pop_front()?;
        Some(wire::encode(Header::native(self.me, ENCAPSULATED), &Packet::Mcast(place), &original).into())
    }
}

/// Returns the exchanged messages to the log of their own ring. The application never sees their envelopes in `carrier`.
pub(crate) fn unpack(carrier: &mut MessageLog, previous: &mut Ring) {
    let is_envelope =
        |packet| wire::decode(packet).is_ok_and(|(header, _)| header.encapsulated == ENCAPSULATED);
    let mut last = 0;
    for (seq, envelope) in carrier.after(0).filter(|(_, packet)| is_envelope(packet)) {
        last = seq;
        let original = envelope.slice(MCAST_HEADER_LEN..);
        if let Ok((_, Packet::Mcast(mcast))) = wire::decode(&original)
            && mcast.ring == previous.id
        {
            previous.log.insert(mcast.seq, original);
        }
    }
    carrier.skip_to(last);
}
