//! The packets and log lines that wait for the caller.

use core::time::Duration;
use std::collections::VecDeque;

use base::NodeId;
use bytes::Bytes;

use crate::event::{Destination, Level, Note, Transmit};
use crate::time::Instant;
use crate::wire::{self, Header, Packet};

/// Maximum number of queued log lines; the oldest are dropped.
const NOTES_MAX: usize = 4096;

#[derive(Debug, Default)]
pub(crate) struct Output {
    me: NodeId,
    pub(crate) transmits: VecDeque<Transmit>,
    /// Packets that this node has sent to itself.
    pub(crate) loopback: VecDeque<Bytes>,
    /// A ring number that the caller must store before anything is sent.
    pub(crate) persist: Option<u64>,
    pub(crate) notes: VecDeque<Note>,
    /// When a packet for the members was last sent to all configured nodes instead.
    last_to_everybody: Option<Instant>,
}

impl Output {
    pub(crate) fn new(me: NodeId) -> Self {
        Self { me, ..Self::default() }
    }

    pub(crate) fn note(&mut self, level: Level, text: impl Into<String>) {
        if self.notes.len() >= NOTES_MAX {
            self.notes.pop_front();
        }
        self.notes.push_back(Note { level, text: text.into() });
    }

    /// Sends to all other nodes, and to the loopback queue if this node needs its own copy.
    pub(crate) fn broadcast(&mut self, header: Header, packet: &Packet) {
        let bytes = Bytes::from(wire::encode(header, packet, &[]));
        if matches!(packet, Packet::Join(_)) && header.nodeid != NodeId::NONE {
            self.loopback.push_back(bytes.clone());
        }
        self.transmits.push_back(Transmit { to: Destination::Everybody, bytes, is_reached: false });
    }

    /// See [`Transmit::is_reached`].
    pub(crate) fn unicast(&mut self, node: NodeId, bytes: Bytes, is_reached: bool) {
        if node == self.me {
            self.loopback.push_back(bytes);
        } else {
            self.transmits.push_back(Transmit { to: Destination::Node(node), bytes, is_reached });
        }
    }

    /// Sends to the members. One packet per `interval` goes to all nodes, so that other rings notice a busy one.
    pub(crate) fn multicast(&mut self, now: Instant, interval: Duration, bytes: Bytes) {
        let to = if self.last_to_everybody.is_none_or(|at| now.since(at) >= interval) {
            self.last_to_everybody = Some(now);
            Destination::Everybody
        } else {
            Destination::Members
        };
        self.transmits.push_back(Transmit { to, bytes, is_reached: false });
    }
}
