//! The phases of the membership protocol. Each owns its data, so nothing of an abandoned ring can reach the next one.

use crate::RingId;
use crate::exchange::Exchange;
use crate::log::MessageLog;
use crate::proposal::Nodes;
use crate::relay::Relay;
use crate::time::Instant;
use crate::visit::Station;

/// Phase of the membership protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Gather,
    Commit,
    Recovery,
    Operational,
}

/// A ring that is installed or being formed.
#[derive(Debug, Default)]
pub(crate) struct Ring {
    pub(crate) id: RingId,
    pub(crate) members: Nodes,
    pub(crate) log: MessageLog,
}

/// One attempt to agree on the current proposal.
#[derive(Debug)]
pub(crate) struct Round {
    /// The nodes that have sent an equal proposal, and this node.
    pub(crate) supporters: Nodes,
    pub(crate) began_at: Instant,
    /// When the first round since the last ring or commit token began.
    pub(crate) gathering_since: Instant,
}

#[derive(Debug)]
pub(crate) enum Phase {
    /// The nodes exchange proposals until they agree.
    Gather(Round),
    /// The commit token collects each member's position in its previous ring.
    Commit { next: Ring, relay: Relay },
    /// The next ring carries the messages that some members lack from their previous rings.
    Recovery { next: Ring, relay: Relay, station: Station, exchange: Exchange },
    /// The installed ring carries the application's messages.
    Operational { relay: Relay, station: Station },
}

impl Phase {
    pub(crate) fn gather(supporters: Nodes, now: Instant) -> Self {
        Self::Gather(Round { supporters, began_at: now, gathering_since: now })
    }

    pub(crate) fn state(&self) -> State {
        match self {
            Self::Gather(_) => State::Gather,
            Self::Commit { .. } => State::Commit,
            Self::Recovery { .. } => State::Recovery,
            Self::Operational { .. } => State::Operational,
        }
    }

    pub(crate) fn round(&self) -> Option<&Round> {
        if let Self::Gather(round) = self { Some(round) } else { None }
    }

    /// The ring that is being formed.
    pub(crate) fn next_ring(&self) -> Option<&Ring> {
        match self {
            Self::Commit { next, .. } | Self::Recovery { next, .. } => Some(next),
            Self::Gather(_) | Self::Operational { .. } => None,
        }
    }

    pub(crate) fn relay(&mut self) -> Option<&mut Relay> {
        match self {
            Self::Commit { relay, .. } | Self::Recovery { relay, .. } | Self::Operational { relay, .. } => {
                Some(relay)
            }
            Self::Gather(_) => None,
        }
    }
}
