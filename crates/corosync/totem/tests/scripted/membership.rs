//! Joins, failure reports and commit tokens.

use std::time::Duration;

use base::NodeId;
use totem::wire::{CommitEntry, Header, Join, OrfToken, Packet, encode};
use totem::{RingId, State};

use super::stage::{FAIL_RECV, Hand, ME, NEXT, OLD, alone, commit_token, old};

#[test]
fn the_failed_list_of_a_non_member_is_ignored() {
    let mut hand = Hand::in_ring();
    hand.join(NodeId(4), 4, &[NodeId(1), ME, NodeId(3), NodeId(4)], &[NodeId(3)]);
    assert_eq!(hand.node.state(), State::Gather);
    let join = hand.own_join();
    assert_eq!((join.proc, join.failed), (vec![NodeId(1), NodeId(2), NodeId(3), NodeId(4)], vec![]));
    // A member's failed list is merged.
    hand.join(NodeId(1), OLD.seq, &[NodeId(1), ME, NodeId(3), NodeId(4)], &[NodeId(3)]);
    let join = hand.own_join();
    assert_eq!((join.proc, join.failed), (vec![NodeId(1), NodeId(2), NodeId(3), NodeId(4)], vec![NodeId(3)]));
}

#[test]
fn only_the_node_that_declares_us_failed_is_declared_failed() {
    let mut hand = Hand::in_ring();
    hand.join(NodeId(3), OLD.seq, &[NodeId(1), ME, NodeId(3), NodeId(4)], &[]);
    hand.join(NodeId(1), OLD.seq, &[NodeId(1), ME, NodeId(3), NodeId(4)], &[ME, NodeId(3)]);
    assert_eq!(hand.own_join().failed, [1].map(NodeId));
}

#[test]
fn a_node_that_cannot_receive_leaves_the_ring_and_reports_it() {
    let mut hand = Hand::in_ring();
    // A message that this node never receives, so the ring can never release it.
    let mut visits = 0;
    while hand.node.state() == State::Operational {
        visits += 1;
        assert!(visits < 3 * FAIL_RECV, "still in the ring");
        hand.visit(&OrfToken { aru_addr: if visits == 1 { NodeId(1) } else { ME }, ..hand.token(OLD, 1, 0) });
    }
    assert!(visits > FAIL_RECV, "after {visits} visits");
    assert_eq!(hand.own_join().failed, [ME]);
    // The node forms a single-node ring.
    hand.wait(Duration::from_millis(4400));
    hand.wait(Duration::from_millis(4400));
    assert_eq!(hand.memberships().last().unwrap(), &[ME]);
}

#[test]
fn a_gap_on_another_node_does_not_make_this_one_leave() {
    let mut hand = Hand::in_ring();
    hand.mcast(OLD, NodeId(1), 1);
    for _ in 0..3 * FAIL_RECV {
        hand.visit(&OrfToken { aru_addr: NodeId(3), ..hand.token(OLD, 1, 0) });
    }
    assert_eq!(hand.node.state(), State::Operational);
}

#[test]
fn an_operational_ring_ignores_failure_reports_and_stale_joins() {
    let mut hand = Hand::in_ring();
    hand.join(NodeId(1), OLD.seq, &[NodeId(1), ME, NodeId(3), NodeId(4)], &[ME]);
    hand.join(NodeId(4), OLD.seq, &[NodeId(1), ME, NodeId(3), NodeId(4)], &[NodeId(3), ME]);
    hand.join(NodeId(3), OLD.seq - 1, &[NodeId(1), ME, NodeId(3), NodeId(4)], &[]);
    assert_eq!(hand.node.state(), State::Operational);
    hand.join(NodeId(3), OLD.seq, &[NodeId(1), ME, NodeId(3), NodeId(4)], &[]);
    assert_eq!(hand.node.state(), State::Gather);
}

#[test]
fn a_node_declared_failed_is_ignored() {
    let mut hand = Hand::in_ring();
    hand.join(NodeId(3), OLD.seq, &[NodeId(1), ME, NodeId(3), NodeId(4)], &[]);
    hand.join(NodeId(1), OLD.seq, &[NodeId(1), ME, NodeId(3), NodeId(4)], &[ME]);
    hand.join(NodeId(1), OLD.seq, &[NodeId(1), ME, NodeId(3), NodeId(4), NodeId(5)], &[NodeId(4)]);
    let join = hand.own_join();
    assert_eq!((join.proc, join.failed), (vec![NodeId(1), NodeId(2), NodeId(3), NodeId(4)], vec![NodeId(1)]));
    hand.join(NodeId(3), OLD.seq, &[NodeId(1), ME, NodeId(3), NodeId(4), NodeId(5)], &[]);
    assert_eq!(hand.own_join().proc, [1, 2, 3, 4, 5].map(NodeId));
}

#[test]
fn a_node_behaves_normally_after_failing_to_receive() {
    let mut hand = Hand::in_ring();
    for visit in 0..3 * FAIL_RECV {
        hand.visit(&OrfToken { aru_addr: if visit == 0 { NodeId(1) } else { ME }, ..hand.token(OLD, 1, 0) });
        if hand.node.state() != State::Operational {
            break;
        }
    }
    hand.wait(Duration::from_millis(4400));
    hand.wait(Duration::from_millis(4400));
    assert_eq!(hand.memberships().last().unwrap(), &[ME]);
    let ring = hand.node.ring();
    hand.agree(ring.seq, &[NodeId(1), ME], &[]);
    // Node 1 must send the commit token.
    assert_eq!((hand.node.state(), hand.node.ring()), (State::Gather, ring));
}

#[test]
fn a_node_that_failed_to_receive_forms_its_ring_even_if_its_own_join_interrupts_that() {
    let mut hand = Hand::in_ring();
    for _ in 0..3 * FAIL_RECV {
        if hand.node.state() == State::Operational {
            hand.visit(&OrfToken { aru_addr: ME, ..hand.token(OLD, 1, 0) });
        }
    }

    let own = hand.own_join();
    for (from, state) in [(NodeId(1), State::Gather), (NodeId(3), State::Commit), (ME, State::Gather)] {
        let join = Join { system_from: from, ring_seq: hand.node.ring().seq, ..own.clone() };
        hand.node.handle_packet(hand.now, &encode(Header::native(from, 0), &Packet::Join(join), &[]).into());
        assert_eq!(hand.node.state(), state);
    }

    hand.wait(Duration::from_secs(9));
    assert_eq!(hand.memberships().last().unwrap(), &[ME]);
}

/// A member that has agreed with node 1 on a ring without node 3.
fn agreed() -> Hand {
    let mut hand = Hand::in_ring();
    hand.agree(OLD.seq, &[NodeId(1), ME], &[NodeId(3)]);
    hand
}

#[test]
fn a_commit_token_that_does_not_fit_is_not_taken() {
    let pair = [(NodeId(1), old(0)), (ME, CommitEntry::default())];
    let turned = [(ME, CommitEntry::default()), (NodeId(1), old(0))];
    let three = [(NodeId(1), old(0)), (ME, CommitEntry::default()), (NodeId(3), CommitEntry::default())];
    let wrong = [
        ("an old number", commit_token(OLD, &pair, 1)),
        ("other members", commit_token(NEXT, &three, 1)),
        ("fewer members", commit_token(RingId { rep: ME, ..NEXT }, &turned[..1], 0)),
        ("somebody else's turn", commit_token(NEXT, &pair, 0)),
        ("nobody's turn", commit_token(NEXT, &pair, 2)),
        ("not in order", commit_token(RingId { rep: ME, ..NEXT }, &turned, 0)),
        ("of a stranger", commit_token(RingId { rep: NodeId(9), ..NEXT }, &pair, 1)),
    ];
    for (what, token) in wrong {
        let mut hand = agreed();
        hand.commit(&token);
        assert_eq!(hand.node.state(), State::Gather, "{what}");
        hand.commit(&commit_token(NEXT, &pair, 1));
        assert_eq!(hand.node.state(), State::Commit, "{what}");
    }
}

#[test]
fn recovery_needs_a_complete_commit_token_of_this_ring() {
    let pair = [(NodeId(1), old(0)), (ME, old(0))];
    let mut hand = agreed();
    hand.first_round(NEXT, &pair);
    for token in [commit_token(NEXT, &pair, 1), commit_token(RingId { rep: NodeId(1), seq: 40 }, &pair, 2)] {
        hand.commit(&token);
        assert_eq!(hand.node.state(), State::Commit);
    }
    hand.second_round(NEXT, &pair);
}

fn tokens(hand: &Hand) -> usize {
    hand.sent.iter().filter(|(_, packet)| matches!(packet, Packet::OrfToken(_))).count()
}

#[test]
fn the_representative_alone_starts_the_token_and_once() {
    let pair = [(NodeId(1), old(0)), (ME, old(0))];
    let mut hand = agreed();
    hand.first_round(NEXT, &pair);
    hand.second_round(NEXT, &pair);
    hand.commit(&commit_token(NEXT, &pair, 2));
    assert_eq!(tokens(&hand), 0);

    let mut hand = Hand::of(NodeId(1));
    hand.agree(4, &[NodeId(1), NodeId(2)], &[]);
    let mut token = hand.own_commit().unwrap();
    assert_eq!((hand.node.state(), token.memb_index), (State::Commit, 1));
    token.memb_index = 2;
    token.members[1].1 = alone(NodeId(2));
    hand.commit(&token);
    assert_eq!((hand.node.state(), tokens(&hand)), (State::Recovery, 0));
    for _ in 0..2 {
        hand.commit(&token);
        assert_eq!((hand.node.state(), tokens(&hand)), (State::Recovery, 1));
    }
}

#[test]
fn foreign_messages_reveal_other_nodes() {
    let other = RingId { rep: NodeId(4), seq: 4 };
    let mut hand = Hand::in_ring();
    // A message from a ring that its sender has since left is ignored.
    hand.mcast(RingId { rep: NodeId(1), seq: OLD.seq - 4 }, NodeId(3), 7);
    assert_eq!(hand.node.state(), State::Operational);
    hand.mcast(other, NodeId(4), 7);
    assert_eq!(hand.node.state(), State::Gather);
    assert_eq!(hand.own_join().proc, [1, 2, 3, 4].map(NodeId));
    hand.mcast(other, NodeId(5), 7);
    assert_eq!(hand.own_join().proc, [1, 2, 3, 4, 5].map(NodeId));
    assert!(hand.messages().is_empty());
}

#[test]
fn agreement_holds_only_while_it_is_repeated() {
    let mut hand = Hand::in_ring();
    hand.join(NodeId(3), OLD.seq, &[NodeId(1), ME, NodeId(3), NodeId(4)], &[]);
    hand.agree(OLD.seq, &[NodeId(1), ME, NodeId(3), NodeId(4)], &[]);
    // Node 1 should send the commit token, but all nodes fall silent.
    let totem::Timeouts { token, consensus, .. } = hand.node.timeouts();
    hand.wait(consensus + token + Duration::from_millis(100));
    assert_eq!(hand.own_join().failed, [1, 3, 4].map(NodeId));
}

#[test]
fn joins_queued_during_a_stall_are_ignored() {
    let mut hand = Hand::in_ring();
    hand.now = hand.now.after(Duration::from_secs(2));
    assert!(hand.node.handle_wakeup(hand.now).is_some());
    hand.join(NodeId(3), OLD.seq, &[NodeId(1), ME, NodeId(3), NodeId(4)], &[]);
    assert_eq!(hand.node.state(), State::Operational);
    hand.wait(Duration::from_millis(10));
    hand.join(NodeId(3), OLD.seq, &[NodeId(1), ME, NodeId(3), NodeId(4)], &[]);
    assert_eq!(hand.node.state(), State::Gather);
}

#[test]
fn a_member_may_list_nodes_that_are_not_configured_here() {
    let mut hand = Hand::in_ring();
    hand.node.set_known_nodes((1..=3).map(NodeId).collect());
    hand.join(NodeId(9), OLD.seq, &[NodeId(1), ME, NodeId(3), NodeId(9)], &[]);
    assert_eq!(hand.node.state(), State::Operational);

    hand.join(NodeId(3), OLD.seq, &[NodeId(1), ME, NodeId(3), NodeId(9)], &[]);
    assert!(hand.own_join().proc.contains(&NodeId(9)));
}

#[test]
fn the_remaining_members_agree_after_one_was_removed_from_the_configuration() {
    let mut hand = Hand::in_ring();
    hand.node.set_known_nodes([NodeId(1), ME].into());
    hand.join(NodeId(1), OLD.seq, &[NodeId(1), ME, NodeId(3)], &[NodeId(3)]);
    assert_eq!(hand.own_join().failed, [NodeId(3)]);
}

#[test]
fn a_node_that_left_cleanly_and_rejoined_may_later_fail() {
    let mut hand = Hand::in_ring();
    hand.notes.clear();
    let leave = Join {
        system_from: NodeId(3),
        ring_seq: OLD.seq,
        proc: vec![NodeId(1), ME],
        failed: vec![NodeId(3)],
    };
    hand.get(NodeId(0), 0, &Packet::Join(leave), &[]);
    let missed =
        |hand: &Hand| hand.notes.iter().any(|note| note.contains("Failed to receive the leave message"));
    let form = |hand: &mut Hand, ring: RingId, members: &[NodeId], failed: &[NodeId]| {
        hand.agree(hand.node.ring().seq, members, failed);
        let entries: Vec<(NodeId, CommitEntry)> =
            members.iter().map(|id| (*id, CommitEntry { ring: hand.node.ring(), ..old(0) })).collect();
        hand.first_round(ring, &entries);
        hand.second_round(ring, &entries);
        hand.install(ring, 0);
    };
    form(&mut hand, NEXT, &[NodeId(1), ME], &[NodeId(3)]);
    assert!(!missed(&hand));
    form(&mut hand, RingId { seq: 16, ..NEXT }, &[NodeId(1), ME, NodeId(3)], &[]);
    form(&mut hand, RingId { seq: 20, ..NEXT }, &[NodeId(1), ME], &[NodeId(3)]);
    assert!(missed(&hand));
}
