//! What a node sends, retransmits and requests at a token visit.

use base::NodeId;
use totem::wire::{Mcast, NOT_ENCAPSULATED, OrfToken, Packet};
use totem::{RingId, State};

use super::stage::{FAIL_RECV, Hand, ME, OLD};

/// The maximum number of new and retransmitted packets in flight, and per visit.
const WINDOW_SIZE: u32 = 50;
const MAX_MESSAGES: u32 = 17;
/// Maximum number of messages kept per ring.
const KEPT_MAX: u32 = 16_384;

impl Hand {
    /// Queues messages that fill a packet each.
    fn queue(&mut self, count: u32) {
        for _ in 0..count {
            self.node.send(self.now, b"g", &[&[7; 1300]]).unwrap();
        }
    }

    /// Numbers of the messages that were sent at the last visit.
    fn sent_messages(&self) -> Vec<u32> {
        let number =
            |packet: &Packet| if let Packet::Mcast(Mcast { seq, .. }) = packet { Some(*seq) } else { None };
        self.sent.iter().filter_map(|(_, packet)| number(packet)).collect()
    }

    fn visit_with(&mut self, seq: u32, aru: u32, change: impl Fn(OrfToken) -> OrfToken) -> OrfToken {
        let token = change(self.token(OLD, seq, aru));
        self.visit(&token).unwrap()
    }
}

#[test]
fn sending_is_limited_by_the_window() {
    for (fcc, most) in [(0, MAX_MESSAGES), (WINDOW_SIZE - 10, 10), (WINDOW_SIZE, 0)] {
        let mut hand = Hand::in_ring();
        let room = hand.node.room();
        hand.queue(30);
        // The last packet is partly filled, and the visit flushes it.
        let waiting = u32::try_from(room - hand.node.room() + 1).unwrap();
        let token = hand.visit_with(0, 0, |token| OrfToken { fcc, ..token });
        assert_eq!(hand.sent_messages(), (1..=most).collect::<Vec<u32>>());
        assert_eq!((token.seq, token.fcc, token.backlog), (most, fcc + most, waiting));
    }
}

#[test]
fn a_smaller_backlog_gets_a_smaller_share() {
    let mut hand = Hand::in_ring();
    hand.queue(10);
    // The window is full, so the visit only reports the backlog.
    hand.visit_with(0, 0, |token| OrfToken { fcc: WINDOW_SIZE, ..token });
    let token = hand.visit_with(0, 0, |token| OrfToken { backlog: 100, ..token });
    assert_eq!(hand.sent_messages().len(), 5, "a tenth of the window");
    assert_eq!(token.backlog, 100, "the ten are counted already");
}

#[test]
fn retransmissions_are_limited_by_the_window() {
    let other = RingId { rep: NodeId(1), seq: 4 };
    let rtr = vec![(OLD, 2), (other, 1), (OLD, 9), (OLD, 3)];
    let ring = || {
        let mut hand = Hand::in_ring();
        (1..=3).for_each(|seq| hand.mcast(OLD, NodeId(1), seq));
        hand.queue(5);
        hand
    };
    let mut hand = ring();
    let token = hand.visit_with(9, 3, |token| OrfToken { rtr: rtr.clone(), fcc: WINDOW_SIZE - 3, ..token });
    assert_eq!(hand.sent_messages(), [2, 3, 10], "repeated ones count as sent");
    assert_eq!((token.rtr, token.fcc), (vec![(other, 1), (OLD, 9)], WINDOW_SIZE));
    let mut hand = ring();
    let token = hand.visit_with(9, 3, |token| OrfToken { rtr: rtr.clone(), fcc: WINDOW_SIZE, ..token });
    assert_eq!((hand.sent_messages(), token.rtr), (vec![], rtr));
}

#[test]
fn a_gap_seen_twice_is_requested_once() {
    let mut hand = Hand::in_ring();
    hand.mcast(OLD, NodeId(1), 1);
    hand.mcast(OLD, NodeId(1), 3);
    assert_eq!(hand.visit_with(3, 1, |token| token).rtr, []);
    assert_eq!(hand.visit_with(3, 1, |token| token).rtr, [(OLD, 2)]);
    let asked = |token| OrfToken { rtr: vec![(OLD, 2)], ..token };
    assert_eq!(hand.visit_with(3, 1, asked).rtr, [(OLD, 2)], "somebody else has asked already");
}

#[test]
fn a_full_queue_lets_nobody_send() {
    let last = KEPT_MAX - MAX_MESSAGES - WINDOW_SIZE;
    for (seq, count) in [(last, MAX_MESSAGES), (last + 1, 0)] {
        let mut hand = Hand::in_ring();
        hand.queue(30);
        hand.visit_with(seq, 0, |token| token);
        assert_eq!(hand.sent_messages().len(), count as usize, "after message {seq}");
    }
}

#[test]
fn messages_received_by_all_are_released() {
    let mut hand = Hand::in_ring();
    let mut last = hand.token(OLD, 0, 0);
    while last.seq < 2 * KEPT_MAX {
        if hand.node.room() > 200 {
            hand.queue(100);
        }
        let (before, fcc, backlog) = (last.seq, last.fcc, last.backlog);
        last = hand.visit_with(before, before, |token| OrfToken { fcc, backlog, ..token });
        assert_eq!(last.seq, before + MAX_MESSAGES);
        hand.events.clear();
    }
}

#[test]
fn progress_resets_the_count_of_visits_without_it() {
    let mut hand = Hand::in_ring();
    for aru in 0..3 {
        for _ in 0..FAIL_RECV {
            hand.visit(&OrfToken { aru_addr: ME, ..hand.token(OLD, 5, aru) });
            assert_eq!(hand.node.state(), State::Operational, "at {aru}");
        }
        hand.mcast(OLD, NodeId(1), aru + 1);
    }
}

#[test]
fn an_empty_message_is_ignored() {
    let mut hand = Hand::in_ring();
    let empty =
        Mcast { system_from: NodeId(1), seq: 1, this_seqno: 0, ring: OLD, node_id: NodeId(0), guarantee: 0 };
    hand.get(NodeId(1), NOT_ENCAPSULATED, &Packet::Mcast(empty), &[]);
    hand.mcast(OLD, NodeId(1), 1);
    assert_eq!(hand.messages(), [1]);
}
