//! Many nodes that share few processors, so that work on one delays all others.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use base::NodeId;
use bytes::Bytes;
use totem::{Config, Destination, Event, Instant, State, Timing, TimingSettings, Totem};

const LATENCY: Duration = Duration::from_micros(50);
const START: Instant = Instant(1_000_000_000);
/// Packets that a node handles per loop iteration, as in the daemon.
const BATCH: usize = 64;

/// The cost of each operation, in µs of CPU time.
#[derive(Clone, Copy)]
struct Cost {
    turn_us: u64,
    received_us: u64,
    sent_us: u64,
}

struct Node {
    ring: Totem,
    members: Vec<NodeId>,
    inbox: VecDeque<(Instant, Bytes)>,
    /// The node occupies a processor until this time.
    busy_until: Instant,
}

impl Node {
    /// When the node next needs a processor.
    fn wants_at(&self) -> Option<Instant> {
        let packet = self.inbox.front().map(|(at, _)| *at);
        packet.into_iter().chain(self.ring.poll_timeout()).min().map(|at| at.max(self.busy_until))
    }
}

struct Machine {
    cost: Cost,
    /// When each processor is free.
    processors: Vec<Instant>,
    nodes: BTreeMap<NodeId, Node>,
    size: u32,
    installed: usize,
}

impl Machine {
    fn new(size: u32, processors: usize, cost: Cost) -> Self {
        let processors = vec![START; processors];
        Self { cost, processors, nodes: BTreeMap::new(), size, installed: 0 }
    }

    fn start(&mut self, id: NodeId, now: Instant) {
        let timing = Timing::derive(&TimingSettings::default(), self.size as usize).unwrap();
        let known_nodes: BTreeSet<NodeId> = (1..=self.size).map(NodeId).collect();
        let mut ring = Totem::new(Config { known_nodes, ..Config::new(id, timing) }, 0, now);
        ring.permit(totem::Shortcuts::Allowed);
        self.nodes.insert(id, Node { ring, members: Vec::new(), inbox: VecDeque::new(), busy_until: now });
    }

    /// Schedules the nodes on the processors, first come, first served.
    fn run_until(&mut self, end: Instant) {
        loop {
            let next = self.nodes.iter().filter_map(|(id, node)| Some((node.wants_at()?, *id))).min();
            let free = self.processors.iter_mut().min().unwrap();
            let Some((at, id)) = next.map(|(at, id)| (at.max(*free), id)).filter(|(at, _)| *at <= end) else {
                return;
            };
            let took = self.turn(id, at);
            let free = self.processors.iter_mut().min().unwrap();
            *free = at.after(took);
        }
    }

    /// Runs one iteration of a daemon's loop and returns its duration.
    fn turn(&mut self, id: NodeId, now: Instant) -> Duration {
        let node = self.nodes.get_mut(&id).unwrap();
        let mut cost_us = self.cost.turn_us;
        let pause = node.ring.handle_wakeup(now);
        let batch = if pause.is_some() { usize::MAX } else { BATCH };
        let arrived = node.inbox.iter().take_while(|(at, _)| *at <= now).take(batch).count();
        let mut packets: Vec<Bytes> = node.inbox.drain(..arrived).map(|(_, bytes)| bytes).collect();
        packets.sort_by_key(|packet| totem::wire::is_token(packet));
        let mut outgoing = Vec::new();
        for packet in packets {
            cost_us += self.cost.received_us;
            node.ring.handle_packet(now, &packet);
            self.installed += drain(node, &mut outgoing);
        }
        if node.ring.poll_timeout().is_some_and(|at| at <= now) {
            node.ring.handle_timeout(now);
            self.installed += drain(node, &mut outgoing);
        }
        let others = || (1..=self.size).map(NodeId).filter(|to| *to != id);
        let mut copies = Vec::new();
        for (to, bytes) in outgoing {
            match to {
                Destination::Node(to) => copies.push((to, bytes)),
                // knet sends a copy to each configured host.
                Destination::Members | Destination::Everybody => {
                    copies.extend(others().map(|to| (to, bytes.clone())));
                }
            }
        }
        cost_us += self.cost.sent_us * copies.len() as u64;
        let took = Duration::from_micros(cost_us);
        let end = now.after(took);
        node.busy_until = end;
        for (to, bytes) in copies {
            if let Some(node) = self.nodes.get_mut(&to) {
                let at = end.after(LATENCY);
                let place = node.inbox.partition_point(|(other, _)| *other <= at);
                node.inbox.insert(place, (at, bytes));
            }
        }
        took
    }

    fn is_whole(&self) -> bool {
        let all: Vec<NodeId> = (1..=self.size).map(NodeId).collect();
        let is_in = |node: &Node| node.ring.state() == State::Operational && node.members == all;
        self.nodes.len() == all.len() && self.nodes.values().all(is_in)
    }

    /// Starts a node every `gap_us` µs; returns the time from the last start until all are in one ring.
    fn form(&mut self, gap_us: u64) -> Duration {
        let mut now = START;
        for id in 1..=self.size {
            self.start(NodeId(id), now);
            now = now.after(Duration::from_micros(gap_us));
            self.run_until(now);
        }
        let last = now;
        while !self.is_whole() {
            let members: Vec<usize> = self.nodes.values().map(|node| node.members.len()).collect();
            let took = now.since(last);
            assert!(took < Duration::from_secs(60), "after {} rings: {members:?}", self.installed);
            now = now.after(Duration::from_millis(10));
            self.run_until(now);
        }
        now.since(last)
    }
}

/// Drains a member's outputs; returns how many rings it installed.
fn drain(node: &mut Node, outgoing: &mut Vec<(Destination, Bytes)>) -> usize {
    let mut installed = 0;
    while node.ring.poll_persist().is_some() || node.ring.poll_note().is_some() {}
    while let Some(event) = node.ring.poll_event() {
        if let Event::Configuration(configuration) = event
            && !configuration.transitional
        {
            installed += 1;
            node.members = configuration.members;
            node.ring.synchronised(configuration.ring);
        }
    }
    while let Some(transmit) = node.ring.poll_transmit() {
        outgoing.push((transmit.to, transmit.bytes));
    }
    installed
}

/// Without backoff, a ring of 32 nodes on two processors would break as soon as it had formed.
#[test]
fn a_ring_forms_on_an_overloaded_machine() {
    for (size, gap_us, received_us, sent_us) in
        [(16, 1_000, 15, 10), (32, 300_000, 200, 100), (32, 300_000, 400, 200)]
    {
        let mut machine = Machine::new(size, 2, Cost { turn_us: 20, received_us, sent_us });
        let took = machine.form(gap_us);
        // The ring remains stable.
        let installed = machine.installed;
        let now = START.after(Duration::from_micros(gap_us) * size + took);
        machine.run_until(now.after(Duration::from_secs(30)));
        assert_eq!(machine.installed, installed, "the ring broke");
    }
}
