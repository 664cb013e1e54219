//! The application's messages that wait for the token.

use std::collections::VecDeque;

use bytes::Bytes;

use crate::config::Config;
use crate::event::SendError;
use crate::pack::{Body, MESSAGE_MAX, Packer, total, write_group_header};
use crate::visit::{Source, Window};
use crate::wire::{self, Header, MCAST_HEADER_LEN, Mcast, NOT_ENCAPSULATED};

/// Bytes of messages that may wait for the token.
const QUEUE_BYTES: usize = 4 * MESSAGE_MAX;

#[derive(Debug)]
pub(crate) struct Outbox {
    /// The capacity of `ready`, in packets.
    limit: usize,
    shares_packets: bool,
    packer: Packer,
    /// The header of the message that is being added; kept to reuse its buffer.
    group_header: Vec<u8>,
    ready: VecDeque<Body>,
    /// While the services synchronise: the ordinary packets, which follow theirs.
    deferred: Option<VecDeque<Body>>,
}

impl Outbox {
    pub(crate) fn new(config: &Config) -> Self {
        Self {
            limit: (QUEUE_BYTES / config.net_mtu.max(1)).max(1),
            shares_packets: config.share_packets,
            packer: Packer::new(config.net_mtu.saturating_sub(2 * MCAST_HEADER_LEN)),
            group_header: Vec::new(),
            ready: VecDeque::new(),
            deferred: Some(VecDeque::new()),
        }
    }

    pub(crate) fn push(&mut self, group: &[u8], parts: &[&[u8]]) -> Result<(), SendError> {
        write_group_header(&mut self.group_header, group);
        let len = self.group_header.len() + total(parts);
        if len > MESSAGE_MAX + 4096 {
            return Err(SendError::TooBig);
        }
        if self.packer.packets_for(len) > self.room() {
            return Err(SendError::Full);
        }

        let emit = |body| self.ready.push_back(body);
        if self.shares_packets {
            self.packer.add(&self.group_header, parts, emit);
        } else {
            self.packer.add_unshared(&self.group_header, parts, emit);
        }
        Ok(())
    }

    /// Adds a small message of the protocol itself, even if the queue is full.
    pub(crate) fn push_unchecked(&mut self, group: &[u8], message: &[u8]) {
        write_group_header(&mut self.group_header, group);
        self.packer.add(&self.group_header, &[message], |body| self.ready.push_back(body));
    }

    /// Closes the partly filled packet.
    fn flush(&mut self) {
        self.ready.extend(self.packer.flush());
    }

    /// The token has arrived, so the partly filled packet should not wait for more messages.
    pub(crate) fn prepare_visit(&mut self) {
        if self.room() > 0 {
            self.flush();
        }
    }

    pub(crate) fn begin_synchronisation(&mut self) {
        if !self.is_synchronising() {
            self.flush();
            self.deferred = Some(core::mem::take(&mut self.ready));
        }
    }

    pub(crate) fn end_synchronisation(&mut self) {
        self.flush();
        self.ready.extend(self.deferred.take().into_iter().flatten());
    }

    pub(crate) fn is_synchronising(&self) -> bool {
        self.deferred.is_some()
    }

    pub(crate) fn room(&self) -> usize {
        self.limit.saturating_sub(self.ready.len())
    }

    pub(crate) fn used_percent(&self) -> usize {
        100 - self.room() * 100 / self.limit
    }

    /// Whether more should be queued for the next visit. Half of its bytes are left for the message that crosses the mark.
    pub(crate) fn is_below(&self, window: Window) -> bool {
        u32::try_from(self.ready.len()).is_ok_and(|waiting| waiting < window.visit_packets)
            && self.ready.iter().map(Body::len).sum::<usize>() + self.packer.len() < window.visit_bytes / 2
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.ready.is_empty()
            && self.packer.is_empty()
            && self.deferred.as_ref().is_none_or(VecDeque::is_empty)
    }
}

impl Source for Outbox {
    fn waiting(&self) -> usize {
        self.ready.len()
    }

    fn take(&mut self, place: Mcast) -> Option<Bytes> {
        let mut body = self.ready.pop_front()?;
        wire::encode_before(&mut body, Header::native(place.system_from, NOT_ENCAPSULATED), place);
        Some(body.into())
    }
}
