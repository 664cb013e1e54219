//! Rings of several members over a network in memory and in virtual time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::NodeId;
use totem::{Config, Destination, Event, Instant, State, Timing, TimingSettings, Totem};

const LATENCY: Duration = Duration::from_micros(200);
/// A ring that has lasted this long is stable, so its next failure meets no backoff.
const CALM: Duration = Duration::from_secs(6);

#[derive(Default)]
struct Log {
    messages: Vec<(NodeId, Vec<u8>)>,
    members: Vec<NodeId>,
    configurations: usize,
    /// For the last departure: the nodes whose hosts are still up, and whether a local stall caused it.
    hosts_up: Vec<NodeId>,
    after_pause: bool,
    had_automatic_timeout: bool,
}

/// Sender, receiver, bytes.
type InFlight = (NodeId, NodeId, bytes::Bytes);

struct Net {
    token_ms: Option<u32>,
    now: Instant,
    nodes: BTreeMap<NodeId, Totem>,
    logs: BTreeMap<NodeId, Log>,
    stored: BTreeMap<NodeId, u64>,
    in_flight: BTreeMap<(Instant, u64), InFlight>,
    sent: u64,
    cut: BTreeSet<(NodeId, NodeId)>,
    /// Packets sent over cut links: hosts queue them until address resolution succeeds again.
    kept: Vec<InFlight>,
    refusing: BTreeSet<NodeId>,
    lose_every: u64,
    /// Stalled nodes, and the packets that have arrived for them meanwhile.
    asleep: BTreeMap<NodeId, Vec<bytes::Bytes>>,
}

impl Net {
    fn new(ids: &[NodeId]) -> Self {
        Self::with_token(ids, None)
    }

    fn with_token(ids: &[NodeId], token_ms: Option<u32>) -> Self {
        let mut net = Self {
            token_ms,
            now: Instant(1_000_000_000),
            nodes: BTreeMap::new(),
            logs: BTreeMap::new(),
            stored: BTreeMap::new(),
            in_flight: BTreeMap::new(),
            sent: 0,
            cut: BTreeSet::new(),
            kept: Vec::new(),
            refusing: BTreeSet::new(),
            lose_every: 0,
            asleep: BTreeMap::new(),
        };
        for id in ids {
            net.start(*id, ids.len());
        }
        net
    }

    fn start(&mut self, id: NodeId, nodes: usize) {
        self.start_with(id, nodes, &[]);
    }

    /// Starts a node that waits briefly for the `known` nodes before it forms its first ring.
    fn start_with(&mut self, id: NodeId, nodes: usize, known: &[NodeId]) {
        let timing =
            Timing::derive(&TimingSettings { token_ms: self.token_ms, ..TimingSettings::default() }, nodes)
                .unwrap();
        let stored = self.stored.get(&id).copied().unwrap_or(0);
        let config = Config { known_nodes: known.iter().copied().collect(), ..Config::new(id, timing) };
        let mut node = Totem::new(config, stored, self.now);
        node.permit(totem::Shortcuts::Allowed);
        self.nodes.insert(id, node);
        self.logs.insert(id, Log::default());
        self.drain(id);
    }

    fn drain(&mut self, id: NodeId) {
        let all: Vec<NodeId> = self.nodes.keys().copied().collect();
        let node = self.nodes.get_mut(&id).unwrap();
        if let Some(seq) = node.poll_persist() {
            self.stored.insert(id, seq);
        }
        let log = self.logs.get_mut(&id).unwrap();
        while let Some(event) = node.poll_event() {
            match event {
                Event::Delivery(delivery) => log.messages.push((delivery.nodeid, delivery.payload.to_vec())),
                Event::Configuration(configuration) if !configuration.transitional => {
                    log.members = configuration.members;
                    log.configurations += 1;
                    node.synchronised(configuration.ring);
                }
                Event::Configuration(transitional) => {
                    if !transitional.left.is_empty() {
                        log.hosts_up = transitional.hosts_up;
                        log.after_pause = transitional.after_pause;
                        log.had_automatic_timeout = transitional.had_automatic_timeout;
                    }
                }
            }
        }
        let mut unreachable = Vec::new();
        while let Some(transmit) = node.poll_transmit() {
            let targets: Vec<NodeId> = match transmit.to {
                Destination::Node(target) => vec![target],
                Destination::Members => node.ring_members().iter().copied().collect(),
                Destination::Everybody => all.clone(),
            };
            for target in targets.into_iter().filter(|target| *target != id) {
                self.sent += 1;
                if self.refusing.contains(&target) {
                    unreachable.push(target);
                    continue;
                }
                let lost = self.lose_every > 0 && self.sent.is_multiple_of(self.lose_every);
                if self.cut.contains(&(id, target)) {
                    self.kept.push((id, target, transmit.bytes.clone()));
                    continue;
                }
                if lost {
                    continue;
                }
                let at = (self.now.after(LATENCY), self.sent);
                self.in_flight.insert(at, (id, target, transmit.bytes.clone()));
            }
        }
        for target in unreachable {
            self.nodes.get_mut(&id).unwrap().host_answers(target);
        }
    }

    fn run(&mut self, duration: Duration) {
        let end = self.now.after(duration);
        loop {
            let arrival = self.in_flight.keys().next().map(|key| key.0);
            let awake = || self.nodes.iter().filter(|(id, _)| !self.asleep.contains_key(id));
            let timeout = awake().filter_map(|(_, node)| node.poll_timeout()).min();
            let Some(next) = arrival.into_iter().chain(timeout).min() else { break };
            if next > end {
                break;
            }
            self.now = self.now.max(next);
            if arrival == Some(next) {
                let (_, (_, target, bytes)) = self.in_flight.pop_first().unwrap();
                if let Some(waiting) = self.asleep.get_mut(&target) {
                    waiting.push(bytes);
                    continue;
                }
                if let Some(node) = self.nodes.get_mut(&target) {
                    node.handle_wakeup(self.now);
                    node.handle_packet(self.now, &bytes);
                    self.drain(target);
                }
                continue;
            }
            let due: Vec<NodeId> = awake()
                .filter(|(_, node)| node.poll_timeout().is_some_and(|at| at <= self.now))
                .map(|(id, _)| *id)
                .collect();
            for id in due {
                let node = self.nodes.get_mut(&id).unwrap();
                node.handle_wakeup(self.now);
                node.handle_timeout(self.now);
                self.drain(id);
            }
        }
        self.now = end;
    }

    /// Resumes a stalled node and delivers the packets that arrived meanwhile.
    fn wake(&mut self, id: NodeId) {
        let packets = self.asleep.remove(&id).unwrap();
        self.nodes.get_mut(&id).unwrap().handle_wakeup(self.now);
        let (tokens, others): (Vec<_>, Vec<_>) =
            packets.iter().partition(|bytes| totem::wire::is_token(bytes));
        for bytes in others.into_iter().chain(tokens) {
            self.nodes.get_mut(&id).unwrap().handle_packet(self.now, bytes);
            self.drain(id);
        }
        self.nodes.get_mut(&id).unwrap().handle_timeout(self.now);
        self.drain(id);
    }

    /// Partitions a node from the others.
    fn cut_off(&mut self, id: NodeId) {
        let others: Vec<NodeId> = self.nodes.keys().copied().filter(|other| *other != id).collect();
        self.cut.extend(others.into_iter().flat_map(|other| [(id, other), (other, id)]));
    }

    /// Restores the links and delivers the stale packets that were queued for them.
    fn heal_with_old_packets(&mut self) {
        self.cut.clear();
        for packet in std::mem::take(&mut self.kept) {
            self.sent += 1;
            self.in_flight.insert((self.now.after(LATENCY), self.sent), packet);
        }
    }

    fn send(&mut self, id: NodeId, payload: &[u8]) {
        self.nodes.get_mut(&id).unwrap().send(self.now, b"a", &[payload]).unwrap();
        self.drain(id);
    }

    fn assert_members(&self, ids: &[NodeId]) {
        for id in ids {
            assert_eq!(self.nodes[id].state(), State::Operational, "node {id}");
            assert_eq!(self.logs[id].members, ids, "node {id}");
        }
    }

    fn assert_same_messages(&self, ids: &[NodeId], count: usize) {
        for id in ids {
            assert_eq!(self.logs[id].messages.len(), count, "node {id}");
            assert_eq!(self.logs[id].messages, self.logs[&ids[0]].messages, "node {id}");
        }
    }
}

#[test]
fn one_node_forms_a_ring_alone() {
    let mut net = Net::new(&[NodeId(1)]);
    net.run(Duration::from_millis(100));
    net.assert_members(&[NodeId(1)]);
    net.send(NodeId(1), b"hello");
    net.run(Duration::from_millis(200));
    net.assert_same_messages(&[NodeId(1)], 1);
}

#[test]
fn five_nodes_agree_on_one_order() {
    let ids = [1, 2, 3, 4, 5].map(NodeId);
    let mut net = Net::new(&ids);
    net.run(Duration::from_millis(1500));
    net.assert_members(&ids);
    for round in 0..40u8 {
        for id in ids {
            net.send(id, &vec![round; usize::from(round) * 97]);
        }
        net.run(Duration::from_millis(3));
    }
    net.run(Duration::from_secs(1));
    net.assert_same_messages(&ids, 200);
}

#[test]
fn lost_packets_are_repeated() {
    let ids = [1, 2, 3].map(NodeId);
    let mut net = Net::new(&ids);
    net.run(Duration::from_millis(1500));
    net.lose_every = 23;
    for round in 0..30u8 {
        for id in ids {
            net.send(id, &[round; 2000]);
        }
        net.run(Duration::from_millis(20));
    }
    net.lose_every = 0;
    net.run(Duration::from_secs(5));
    net.assert_members(&ids);
    net.assert_same_messages(&ids, 90);
}

#[test]
fn a_silent_node_is_out_within_three_seconds_and_comes_back() {
    let mut net = Net::new(&[NodeId(1), NodeId(2), NodeId(3)]);
    net.run(CALM);
    for other in [1, 2] {
        net.cut.extend([(NodeId(3), NodeId(other)), (NodeId(other), NodeId(3))]);
    }
    net.run(Duration::from_millis(2900));
    net.assert_members(&[NodeId(1), NodeId(2)]);
    net.assert_members(&[NodeId(3)]);
    net.cut.clear();
    net.run(Duration::from_millis(1500));
    net.assert_members(&[NodeId(1), NodeId(2), NodeId(3)]);
}

/// The stale packets include failure reports that no longer apply. One ring admits the node; one or two more form if the
/// link returns just while the others are forming theirs.
#[test]
fn stale_packets_do_not_destabilise_the_ring_when_a_link_returns() {
    for cut_ms in (2_400..3_400).step_by(10) {
        let ids = [1, 2, 3, 4].map(NodeId);
        let mut net = Net::new(&ids);
        net.run(Duration::from_millis(1500));
        for other in [1, 3, 4] {
            net.cut.extend([(NodeId(2), NodeId(other)), (NodeId(other), NodeId(2))]);
        }
        net.run(Duration::from_millis(cut_ms));
        let before = ids.map(|id| net.logs[&id].configurations);
        net.heal_with_old_packets();
        net.run(Duration::from_millis(1500));
        net.assert_members(&ids);
        let rings: Vec<usize> =
            ids.iter().zip(before).map(|(id, before)| net.logs[id].configurations - before).collect();
        assert!(rings.iter().all(|count| *count <= 3), "{rings:?} new rings after a cut of {cut_ms} ms");
    }
}

/// A firewall that rejects packets while it is reloaded looks like a Corosync that has exited.
#[test]
fn a_closed_port_shortens_no_timeout() {
    let ids = [1, 2].map(NodeId);
    let mut net = Net::new(&ids);
    net.run(Duration::from_millis(1500));
    let before = ids.map(|id| net.logs[&id].configurations);

    net.refusing.insert(NodeId(2));
    net.run(Duration::from_secs(2));
    net.refusing.clear();
    net.run(Duration::from_secs(5));
    assert_eq!(ids.map(|id| net.logs[&id].configurations), before);
}

/// Only the timeout of `relevo vip add --fast` is too short for Corosync to be restarted within it.
#[test]
fn a_departure_reports_the_timeout_that_was_in_force() {
    for (token_ms, is_awaited, is_automatic) in
        [(None, false, true), (Some(150), true, false), (Some(1000), false, false)]
    {
        let mut net = Net::with_token(&[NodeId(1), NodeId(2)], token_ms);
        net.run(CALM);
        net.nodes.remove(&NodeId(2));
        net.refusing.insert(NodeId(2));
        net.run(Duration::from_millis(3000));
        net.assert_members(&[NodeId(1)]);

        let log = &net.logs[&NodeId(1)];
        assert_eq!(log.hosts_up == [NodeId(2)], is_awaited, "{token_ms:?}");
        assert_eq!(log.had_automatic_timeout, is_automatic, "{token_ms:?}");
    }
}

/// A supervisor starts Corosync again while the others still form their ring without it.
#[test]
fn a_host_whose_corosync_restarts_quickly_counts_as_up() {
    for back_after_us in (0..4_000).step_by(100) {
        let mut net = Net::new(&[NodeId(1), NodeId(2), NodeId(3)]);
        net.run(Duration::from_millis(1500));
        net.nodes.remove(&NodeId(1));
        net.refusing.insert(NodeId(1));
        while !net.nodes.values().any(|node| node.state() == State::Gather) {
            net.run(Duration::from_micros(100));
        }
        net.run(Duration::from_micros(back_after_us));
        net.refusing.remove(&NodeId(1));
        net.start(NodeId(1), 3);
        net.run(Duration::from_millis(1500));
        net.assert_members(&[NodeId(1), NodeId(2), NodeId(3)]);
        let told = [2, 3].map(|id| net.logs[&NodeId(id)].hosts_up.as_slice());
        assert!(told.contains(&[NodeId(1)].as_slice()), "back after {back_after_us} µs: {told:?}");
    }
}

/// The peer is back before anything was sent to its closed port. It had no ring of its own, so it took nothing over.
#[test]
fn an_unnoticed_restart_of_the_peer_is_not_taken_for_a_local_stall() {
    for (restarted, other) in [(NodeId(1), NodeId(2)), (NodeId(2), NodeId(1))] {
        let mut net = Net::new(&[NodeId(1), NodeId(2)]);
        net.run(Duration::from_millis(1500));
        net.start_with(restarted, 2, &[NodeId(1), NodeId(2)]);
        net.run(Duration::from_millis(1500));
        net.assert_members(&[NodeId(1), NodeId(2)]);
        assert_eq!(net.logs[&restarted].configurations, 1);
        assert_eq!(net.logs[&other].hosts_up, [restarted]);
        assert!(!net.logs[&other].after_pause);
    }
}

#[test]
fn a_host_without_power_does_not_count_as_up() {
    let mut net = Net::new(&[NodeId(1), NodeId(2), NodeId(3)]);
    net.run(Duration::from_millis(1500));
    net.nodes.remove(&NodeId(2));
    net.run(Duration::from_millis(3500));
    net.assert_members(&[NodeId(1), NodeId(3)]);
    assert!(net.logs[&NodeId(1)].hosts_up.is_empty() && net.logs[&NodeId(3)].hosts_up.is_empty());
}

/// The others have formed a ring without it by then; they hear from it immediately, not only after its token timeout.
#[test]
fn a_node_rejoins_immediately_after_a_long_stall_and_knows_why() {
    let mut net = Net::new(&[NodeId(1), NodeId(2), NodeId(3)]);
    net.run(CALM);
    let mut paused = net.nodes.remove(&NodeId(3)).unwrap();
    net.run(Duration::from_millis(3000));
    net.assert_members(&[NodeId(1), NodeId(2)]);
    assert!(paused.handle_wakeup(net.now).is_some());
    paused.handle_timeout(net.now);
    net.nodes.insert(NodeId(3), paused);
    net.drain(NodeId(3));
    net.run(Duration::from_millis(20));
    net.assert_members(&[NodeId(1), NodeId(2), NodeId(3)]);
    assert!(net.logs[&NodeId(3)].after_pause && !net.logs[&NodeId(1)].after_pause);
}

/// Pacemaker waits for nodes that have left because of a local stall, which would delay the failover.
#[test]
fn a_power_cut_just_after_a_local_stall_is_not_blamed_on_the_stall() {
    let ids = [1, 2].map(NodeId);
    let mut net = Net::new(&ids);
    net.run(CALM);
    net.asleep.insert(NodeId(2), Vec::new());
    net.run(Duration::from_secs(4));
    net.wake(NodeId(2));
    net.run(Duration::from_secs(1));
    net.assert_members(&ids);

    net.nodes.remove(&NodeId(1));
    net.run(Duration::from_secs(3));
    net.assert_members(&[NodeId(2)]);
    assert!(!net.logs[&NodeId(2)].after_pause);
}

/// Corosync 3.1.7 finds its token overdue when it resumes, and then waits only for the consensus timeout of 3.6 s.
#[test]
fn a_pause_does_not_restart_the_full_token_timeout() {
    let ids = [1, 2].map(NodeId);
    for paused in ids {
        let mut net = Net::new(&ids);
        for node in net.nodes.values_mut() {
            node.permit(totem::Shortcuts::Forbidden);
        }
        net.run(Duration::from_millis(1500));

        net.asleep.insert(paused, Vec::new());
        net.run(Duration::from_millis(500));
        net.cut_off(paused);
        net.run(Duration::from_millis(3500));
        net.wake(paused);

        net.run(Duration::from_millis(3500));
        assert_eq!(net.logs[&paused].members, ids);
        net.run(Duration::from_millis(200));
        assert_eq!(net.logs[&paused].members, [paused]);
    }
}

#[test]
fn nodes_that_stall_together_stay_in_one_ring() {
    for skew_ms in [0, 1, 30, 200] {
        let ids = [1, 2, 3].map(NodeId);
        let mut net = Net::new(&ids);
        net.run(Duration::from_millis(1500));
        let before = ids.map(|id| net.logs[&id].configurations);
        net.asleep.extend(ids.map(|id| (id, Vec::new())));
        net.run(Duration::from_secs(20));
        for id in ids {
            net.wake(id);
            net.run(Duration::from_millis(skew_ms));
        }
        net.run(Duration::from_secs(2));
        net.assert_members(&ids);
        assert_eq!(ids.map(|id| net.logs[&id].configurations), before, "woken {skew_ms} ms apart");
    }
}

/// Its first join was lost because the others were not yet reachable; they announce themselves when they are.
#[test]
fn a_node_repeats_its_join_after_an_announcement() {
    let mut net = Net::new(&[NodeId(1), NodeId(2)]);
    net.run(CALM);
    net.asleep.insert(NodeId(2), Vec::new());
    net.run(Duration::from_millis(3000));
    net.cut_off(NodeId(2));
    net.wake(NodeId(2));
    net.run(Duration::from_millis(2));
    assert_eq!(net.nodes[&NodeId(2)].state(), State::Gather);
    net.cut.clear();
    let now = net.now;
    net.nodes.get_mut(&NodeId(1)).unwrap().peer_reachable(now);
    net.drain(NodeId(1));
    net.run(Duration::from_millis(6));
    net.assert_members(&[NodeId(1), NodeId(2)]);
}

#[test]
fn a_leave_is_immediate() {
    let mut net = Net::new(&[NodeId(1), NodeId(2), NodeId(3)]);
    net.run(Duration::from_millis(1500));
    let now = net.now;
    net.nodes.get_mut(&NodeId(2)).unwrap().leave(now);
    net.drain(NodeId(2));
    net.nodes.remove(&NodeId(2));
    net.run(Duration::from_millis(50));
    net.assert_members(&[NodeId(1), NodeId(3)]);
}

#[test]
fn a_restarted_node_never_reuses_a_ring() {
    let mut net = Net::new(&[NodeId(1), NodeId(2)]);
    net.run(Duration::from_millis(1500));
    let before = net.nodes[&NodeId(1)].ring();
    net.nodes.remove(&NodeId(1));
    net.start(NodeId(1), 2);
    net.run(Duration::from_millis(2500));
    net.assert_members(&[NodeId(1), NodeId(2)]);
    assert!(net.nodes[&NodeId(1)].ring() > before);
}

#[test]
fn a_local_stall_declares_no_node_failed() {
    let mut net = Net::new(&[NodeId(1), NodeId(2)]);
    net.run(Duration::from_millis(1500));
    let configurations = net.logs[&NodeId(1)].configurations;
    // Node 1 stalls for 2 s; all pending input then arrives at the same instant.
    let mut paused = net.nodes.remove(&NodeId(1)).unwrap();
    net.run(Duration::from_millis(2000));
    assert!(paused.handle_wakeup(net.now).is_some());
    paused.handle_timeout(net.now);
    net.nodes.insert(NodeId(1), paused);
    net.drain(NodeId(1));
    net.run(Duration::from_millis(1000));
    net.assert_members(&[NodeId(1), NodeId(2)]);
    assert_eq!(net.logs[&NodeId(1)].configurations, configurations);
}

#[test]
fn messages_that_some_lack_are_recovered() {
    let mut net = Net::new(&[NodeId(1), NodeId(2), NodeId(3)]);
    net.run(Duration::from_millis(1500));
    // Node 3 stops receiving from node 1, while node 2 still does; node 1 then dies before it can retransmit.
    net.cut.insert((NodeId(1), NodeId(3)));
    for _ in 0..5 {
        net.send(NodeId(1), b"precious");
    }
    net.run(Duration::from_millis(4));
    net.nodes.remove(&NodeId(1));
    net.run(Duration::from_millis(3500));
    net.assert_members(&[NodeId(2), NodeId(3)]);
    net.assert_same_messages(&[NodeId(2), NodeId(3)], net.logs[&NodeId(2)].messages.len());
    assert_eq!(net.logs[&NodeId(2)].messages.len(), 5);
}

/// The token reaches node 2 first, which has the messages that node 1 requests but cannot reach it.
#[test]
fn a_node_cut_off_from_its_neighbour_gets_retransmits_from_others() {
    let mut net = Net::new(&[NodeId(1), NodeId(2), NodeId(3)]);
    net.run(Duration::from_millis(1500));
    let configurations = net.logs[&NodeId(1)].configurations;
    net.cut.insert((NodeId(2), NodeId(1)));
    net.send(NodeId(2), b"one");
    net.run(Duration::from_millis(200));
    net.send(NodeId(2), b"two");
    net.run(Duration::from_millis(200));
    net.assert_same_messages(&[NodeId(1), NodeId(2), NodeId(3)], 2);
    assert_eq!(net.logs[&NodeId(1)].configurations, configurations);
}

#[test]
fn packets_of_unknown_nodes_change_nothing() {
    let mut net = Net::new(&[NodeId(1), NodeId(2)]);
    net.run(Duration::from_millis(1500));
    let ring = net.nodes[&NodeId(1)].ring();
    let known = BTreeSet::from([1, 2]);
    let node = net.nodes.get_mut(&NodeId(1)).unwrap();
    node.set_known_nodes(known.into_iter().map(NodeId).collect());
    let join = totem::wire::Join {
        system_from: NodeId(77),
        ring_seq: 99,
        proc: vec![NodeId(1), NodeId(2), NodeId(77)],
        failed: vec![],
    };
    let merge =
        totem::wire::MergeDetect { system_from: NodeId(77), ring: totem::RingId { rep: NodeId(77), seq: 5 } };
    for packet in [totem::wire::Packet::Join(join), totem::wire::Packet::MergeDetect(merge)] {
        let bytes = totem::wire::encode(totem::wire::Header::native(NodeId(2), 0), &packet, &[]);
        node.handle_packet(net.now, &bytes.into());
    }
    net.run(Duration::from_millis(500));
    assert_eq!(net.nodes[&NodeId(1)].ring(), ring);
}

mod fuzz {
    use proptest::prelude::*;
    use totem::RingId;
    use totem::wire::{CommitEntry, CommitToken, Header, Join, Mcast, MergeDetect, OrfToken, Packet, encode};

    use super::*;

    fn node() -> impl Strategy<Value = NodeId> {
        prop_oneof![1u32..4, any::<u32>()].prop_map(NodeId)
    }

    fn number() -> impl Strategy<Value = u32> {
        prop_oneof![0u32..40, any::<u32>(), Just(u32::MAX)]
    }

    /// Usually the member's current ring.
    fn ring() -> impl Strategy<Value = RingId> {
        let other = (node(), prop_oneof![0u64..40, any::<u64>()]).prop_map(|(rep, seq)| RingId { rep, seq });
        prop_oneof![Just(RingId { rep: NodeId(1), seq: 9 }), Just(RingId { rep: NodeId(1), seq: 5 }), other]
    }

    fn packet() -> impl Strategy<Value = Packet> {
        let ids = || proptest::collection::vec(node(), 0..4);
        let token = (
            (number(), number(), number(), node(), ring()),
            (number(), number(), number(), proptest::collection::vec((ring(), number()), 0..5)),
        )
            .prop_map(|((seq, token_seq, aru, aru_addr, ring), (backlog, fcc, retrans_flg, rtr))| OrfToken {
                seq,
                token_seq,
                aru,
                aru_addr,
                ring,
                backlog,
                fcc,
                retrans_flg,
                rtr,
            });
        let mcast = (node(), number(), ring()).prop_map(|(system_from, seq, ring)| Mcast {
            system_from,
            seq,
            this_seqno: 0,
            ring,
            node_id: NodeId(0),
            guarantee: 0,
        });
        let join = (node(), any::<u64>(), ids(), ids())
            .prop_map(|(system_from, ring_seq, proc, failed)| Join { system_from, ring_seq, proc, failed });
        let entry =
            (ring(), number(), number(), 0u32..2).prop_map(|(ring, aru, high_delivered, received_flg)| {
                CommitEntry { ring, aru, high_delivered, received_flg }
            });
        let commit = (number(), ring(), 0u32..4, proptest::collection::vec((node(), entry), 0..4)).prop_map(
            |(token_seq, ring, memb_index, members)| CommitToken {
                token_seq,
                ring,
                retrans_flg: 0,
                memb_index,
                members,
            },
        );
        prop_oneof![
            token.prop_map(Packet::OrfToken),
            mcast.prop_map(Packet::Mcast),
            join.prop_map(Packet::Join),
            commit.prop_map(Packet::CommitToken),
            (node(), ring())
                .prop_map(|(system_from, ring)| Packet::MergeDetect(MergeDetect { system_from, ring })),
            ring().prop_map(Packet::HoldCancel),
        ]
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(400))]
        /// Well-formed packets with arbitrary content, sender and timing.
        #[test]
        fn no_packet_makes_a_member_panic(
            packets in proptest::collection::vec(
                (packet(), node(), 0u8..3, proptest::collection::vec(any::<u8>(), 0..40), 0u64..400), 1..40),
        ) {
            let mut net = Net::new(&[NodeId(1), NodeId(2)]);
            net.run(Duration::from_millis(300));
            for (packet, from, encapsulated, body, pause_ms) in packets {
                let body: &[u8] = if matches!(packet, Packet::Mcast(_)) { &body } else { &[] };
                let bytes = encode(Header::native(from, encapsulated), &packet, body);
                let now = net.now;
                net.nodes.get_mut(&NodeId(1)).unwrap().handle_packet(now, &bytes.into());
                net.drain(NodeId(1));
                net.run(Duration::from_millis(pause_ms));
            }
        }
    }
}
