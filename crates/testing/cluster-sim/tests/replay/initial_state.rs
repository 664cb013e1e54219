//! The initial state of a node that was running when the capture began.

use std::collections::BTreeSet;
use std::time::Duration;

use base::NodeId;
use totem::wire::{self, Packet};
use totem::{Instant, RingId, Timing};

use super::boot::InitialState;
use super::timeline::{Event, Timeline};

/// A packet with its time, sender and, for tokens, receiver.
type Line = (Instant, NodeId, Option<NodeId>, Packet);

fn lines(timeline: &Timeline) -> Vec<Line> {
    let line = |event: &Event| match event {
        Event::Received { datagram, .. } => {
            let (_, packet) = wire::decode(&datagram.bytes).ok()?;
            Some((datagram.at, datagram.from, Some(timeline.node), packet))
        }
        Event::Sent(sent) => Some((sent.at, timeline.node, sent.to, sent.packet.clone())),
    };
    timeline.events.iter().filter_map(line).collect()
}

/// Infers the state from the first packets; `None` if they do not determine it.
pub fn initial_state(timeline: &Timeline, timing: &Timing) -> Option<InitialState> {
    let me = timeline.node;
    let lines = lines(timeline);
    let ring = lines.iter().find_map(|(_, from, _, packet)| match packet {
        Packet::OrfToken(token) => Some(token.ring),
        Packet::MergeDetect(merge) if *from == me => Some(merge.ring),
        Packet::Join(join) if *from == me => Some(RingId { rep: me, seq: join.ring_seq }),
        _ => None,
    })?;
    let tokens: Vec<&Line> = lines
        .iter()
        .filter(|(_, _, _, packet)| matches!(packet, Packet::OrfToken(token) if token.ring == ring))
        .collect();
    let mut members = BTreeSet::from([me]);
    members.extend(tokens.iter().flat_map(|(_, from, to, _)| [Some(*from), *to]).flatten());
    let seq = lines.iter().find_map(|(_, _, _, packet)| match packet {
        Packet::OrfToken(token) if token.ring == ring => Some(token.seq),
        Packet::Mcast(mcast) if mcast.ring == ring => Some(mcast.seq - 1),
        Packet::CommitToken(token) => token
            .members
            .iter()
            .find(|(id, entry)| *id == me && entry.ring == ring)
            .map(|(_, entry)| entry.aru),
        _ => None,
    })?;
    let own_messages = lines.iter().find_map(|(_, _, _, packet)| match packet {
        Packet::Mcast(mcast) if mcast.system_from == me && (mcast.ring != ring || mcast.seq > seq) => {
            Some(mcast.this_seqno)
        }
        _ => None,
    });
    // After a token visit, the representative sends a merge detect when the merge timeout expires, and releases the token
    // when the hold timeout expires.
    let merge = lines.iter().find_map(|(at, from, _, packet)| {
        (matches!(packet, Packet::MergeDetect(_)) && *from == ring.rep).then_some(*at)
    });
    let nanos = |time: Duration| u64::try_from(time.as_nanos()).unwrap();
    let cancelled =
        lines.iter().find_map(|(at, _, _, packet)| matches!(packet, Packet::HoldCancel(_)).then_some(*at));
    let by_token = tokens.first().map(|(at, ..)| *at).filter(|at| cancelled.is_none_or(|end| *at < end));
    let by_merge = merge.map(|at| Instant(at.0 - nanos(timing.merge) + nanos(timing.hold)));
    let by_merge = by_merge.filter(|_| by_token.is_none() || merge < by_token);
    let released_at = by_token.into_iter().chain(by_merge).min().or(tokens.first().map(|(at, ..)| *at));
    let released_at = released_at.or(lines.first().map(|(at, ..)| *at))?;
    let alone = timeline.unseen_ring().map_or(0, |ring| timeline.sent_unseen(ring));
    let own_messages = own_messages.unwrap_or(0).saturating_sub(alone);
    Some(InitialState { ring, members, seq, own_messages, released_at })
}
