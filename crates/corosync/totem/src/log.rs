//! The messages of one ring in their total order, possibly with gaps.

use std::collections::VecDeque;

use bytes::Bytes;

/// Maximum number of messages that some member has not yet acknowledged.
pub(crate) const CAPACITY: u32 = 16_384;

/// Compares sequence numbers, which wrap.
pub(crate) fn before(a: u32, b: u32) -> bool {
    a.wrapping_sub(b) > 0x7fff_ffff
}

pub(crate) fn earlier(a: u32, b: u32) -> u32 {
    if before(b, a) { b } else { a }
}

pub(crate) fn later(a: u32, b: u32) -> u32 {
    if before(a, b) { b } else { a }
}

/// The numbers that follow `start`, up to and including `end`, but no more than a log can hold.
fn span(start: u32, end: u32) -> impl Iterator<Item = u32> {
    let count = later(start, end).wrapping_sub(start).min(CAPACITY);
    (1..count + 1).map(move |offset| start.wrapping_add(offset))
}

#[derive(Debug, Clone)]
enum Slot {
    /// A whole packet, as it was sent.
    Present(Bytes),
    Missing {
        visits: u32,
    },
}

/// The first message of a ring has number 1.
#[derive(Debug, Default)]
pub(crate) struct MessageLog {
    /// The number before that of the first slot.
    discarded: u32,
    slots: VecDeque<Slot>,
    delivered: u32,
    complete: u32,
    newest: u32,
}

impl MessageLog {
    /// All messages up to this number have arrived. The protocol calls it `aru`.
    pub(crate) fn complete(&self) -> u32 {
        self.complete
    }

    pub(crate) fn delivered(&self) -> u32 {
        self.delivered
    }

    pub(crate) fn has_gaps(&self) -> bool {
        self.complete != self.newest
    }

    /// Whether the number is not too far ahead to be stored.
    pub(crate) fn reaches(&self, seq: u32) -> bool {
        !before(self.discarded.wrapping_add(CAPACITY), seq)
    }

    fn index(&self, seq: u32) -> Option<usize> {
        let offset = seq.wrapping_sub(self.discarded).wrapping_sub(1);
        usize::try_from(offset).ok().filter(|_| offset < CAPACITY)
    }

    fn slot(&mut self, seq: u32) -> Option<&mut Slot> {
        let index = self.index(seq)?;
        if index >= self.slots.len() {
            self.slots.resize(index + 1, Slot::Missing { visits: 0 });
        }
        self.slots.get_mut(index)
    }

    pub(crate) fn get(&self, seq: u32) -> Option<&Bytes> {
        match self.slots.get(self.index(seq)?)? {
            Slot::Present(packet) => Some(packet),
            Slot::Missing { .. } => None,
        }
    }

    /// Stores a message, unless it is a duplicate or out of range.
    pub(crate) fn insert(&mut self, seq: u32, packet: Bytes) {
        if self.index(seq) == Some(self.slots.len()) {
            self.slots.push_back(Slot::Present(packet));
        } else {
            let Some(slot @ Slot::Missing { .. }) = self.slot(seq) else { return };
            *slot = Slot::Present(packet);
        }

        self.newest = later(self.newest, seq);
        while self.has_gaps() && self.get(self.complete.wrapping_add(1)).is_some() {
            self.complete = self.complete.wrapping_add(1);
        }
    }

    /// The stored messages that follow `start`.
    pub(crate) fn after(&self, start: u32) -> impl Iterator<Item = (u32, &Bytes)> {
        span(later(start, self.discarded), self.newest).filter_map(|seq| Some((seq, self.get(seq)?)))
    }

    /// The numbers up to `end` that have been missing at `patience` token visits. Each gap that the iterator passes counts
    /// this call as one visit.
    pub(crate) fn overdue(&mut self, end: u32, patience: u32) -> impl Iterator<Item = u32> {
        span(self.complete, end).filter(move |seq| {
            let Some(Slot::Missing { visits }) = self.slot(*seq) else { return false };
            *visits = visits.saturating_add(1);
            *visits >= patience
        })
    }

    /// The next message for the application, unless a gap precedes it.
    pub(crate) fn deliver(&mut self) -> Option<Bytes> {
        let seq = self.delivered.wrapping_add(1);
        let packet = self.get(seq)?.clone();
        self.delivered = seq;
        Some(packet)
    }

    /// Withholds the messages up to `seq` from the application.
    pub(crate) fn skip_to(&mut self, seq: u32) {
        self.delivered = seq;
    }

    /// Frees the delivered messages up to `seq`, which no member will request again.
    pub(crate) fn discard_to(&mut self, seq: u32) {
        let seq = earlier(seq, self.delivered);
        let Some(index) = self.index(seq) else { return };
        self.slots.drain(..self.slots.len().min(index + 1));
        self.discarded = seq;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn packet(number: u8) -> Bytes {
        Bytes::from(vec![number])
    }

    #[test]
    fn a_message_is_stored_once_and_only_within_the_capacity() {
        let mut log = MessageLog::default();
        for (seq, number) in [(3, 1), (3, 2), (0, 3), (CAPACITY + 1, 4), (CAPACITY, 5)] {
            log.insert(seq, packet(number));
        }
        assert_eq!(Vec::from_iter(log.after(0)), [(3, &packet(1)), (CAPACITY, &packet(5))]);
    }

    #[test]
    fn a_gap_delays_delivery_and_discarding_also_where_the_numbers_wrap() {
        for start in [0, u32::MAX - 2, u32::MAX - 1, u32::MAX, u32::MAX / 2 - 1] {
            let seq = |offset| start.wrapping_add(offset);
            let slots = VecDeque::new();
            let mut log =
                MessageLog { discarded: start, delivered: start, complete: start, newest: start, slots };
            log.insert(seq(1), packet(1));
            log.insert(seq(3), packet(3));
            assert_eq!([log.deliver(), log.deliver()], [Some(packet(1)), None]);
            assert_eq!(log.overdue(seq(4), 2).count(), 0);
            assert_eq!(Vec::from_iter(log.overdue(seq(4), 2)), [seq(2), seq(4)]);

            log.discard_to(seq(3));
            assert_eq!(log.get(seq(1)), None);
            log.insert(seq(2), packet(2));
            assert_eq!((log.complete(), log.has_gaps()), (seq(3), false));
            assert_eq!([log.deliver(), log.deliver()], [Some(packet(2)), Some(packet(3))]);
        }
    }
}
