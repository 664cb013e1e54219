//! Rings in virtual time, on a network with cables that can be cut.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::NodeId;
use bytes::Bytes;
use totem::{Config, Destination, Event, Instant, State, Timing, TimingSettings, Totem};

/// Minimum latency and maximum jitter; packets can be reordered.
const LATENCY: Duration = Duration::from_micros(50);
const JITTER_US: u64 = 400;
const TYPE_OFFSET: usize = 3;
const JOIN: u8 = 3;
pub const START: Instant = Instant(1_000_000_000);

/// Recipient and contents.
type Packet = (NodeId, Bytes);

pub struct Net {
    pub now: Instant,
    pub nodes: BTreeMap<NodeId, Totem>,
    /// Members of the last configuration, and how many configurations there were.
    pub rings: BTreeMap<NodeId, (Vec<NodeId>, usize)>,
    wire: BTreeMap<(Instant, u64), Packet>,
    sent: u64,
    /// Nodes whose cables are cut.
    pub cut: BTreeSet<NodeId>,
    /// Nodes that send, but receive nothing.
    pub deaf: BTreeSet<NodeId>,
    /// Senders and recipients between which joins are lost.
    pub without_joins: BTreeSet<(NodeId, NodeId)>,
    /// Packet loss by node, in percent, in each direction.
    pub lossy: BTreeMap<NodeId, u64>,
    /// The configured timeouts.
    pub timing: TimingSettings,
    /// Nodes that are started from now on may use the short timeouts.
    pub allows_short: bool,
    /// How much longer than [`LATENCY`] a packet may take, in µs.
    pub jitter_us: u64,
}

impl Net {
    pub fn new() -> Self {
        Self {
            now: START,
            nodes: BTreeMap::new(),
            rings: BTreeMap::new(),
            wire: BTreeMap::new(),
            sent: 0,
            cut: BTreeSet::new(),
            deaf: BTreeSet::new(),
            without_joins: BTreeSet::new(),
            lossy: BTreeMap::new(),
            timing: TimingSettings::default(),
            allows_short: true,
            jitter_us: JITTER_US,
        }
    }

    pub fn start(&mut self, id: NodeId, listed: u32, announce: bool) {
        let timing = Timing::derive(&self.timing, listed as usize).unwrap();
        let known_nodes: BTreeSet<NodeId> = (1..=listed).map(NodeId).collect();
        let config = Config { known_nodes, announce, ..Config::new(id, timing) };
        let mut node = Totem::new(config, 0, self.now);
        if self.allows_short {
            node.permit(totem::Shortcuts::Allowed);
        }
        self.nodes.insert(id, node);
        self.rings.insert(id, (Vec::new(), 0));
        self.drain(id);
    }

    fn drain(&mut self, id: NodeId) {
        let node = self.nodes.get_mut(&id).unwrap();
        while node.poll_persist().is_some() || node.poll_note().is_some() {}
        while let Some(event) = node.poll_event() {
            if let Event::Configuration(configuration) = event
                && !configuration.transitional
            {
                let seen = self.rings.get_mut(&id).unwrap();
                *seen = (configuration.members, seen.1 + 1);
                node.synchronised(configuration.ring);
            }
        }
        while let Some(transmit) = node.poll_transmit() {
            let all = self.rings.keys().copied().filter(|to| *to != id);
            let to: Vec<NodeId> = match transmit.to {
                Destination::Node(to) => vec![to],
                Destination::Members => node.ring_members().iter().copied().filter(|to| *to != id).collect(),
                Destination::Everybody => all.collect(),
            };
            for to in to {
                if self.cut.contains(&id) || self.cut.contains(&to) || self.deaf.contains(&to) {
                    continue;
                }
                if transmit.bytes[TYPE_OFFSET] == JOIN && self.without_joins.contains(&(id, to)) {
                    continue;
                }
                self.sent += 1;
                let percent = self.lossy.get(&id).max(self.lossy.get(&to)).copied().unwrap_or(0);
                let dice = (self.sent ^ self.now.0).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 33;
                if dice % 100 < percent {
                    continue;
                }
                let jitter =
                    Duration::from_micros(self.sent.wrapping_mul(0x9e37_79b9_7f4a_7c15) % self.jitter_us);
                let at = self.now.after(LATENCY + jitter);
                self.wire.insert((at, self.sent), (to, transmit.bytes.clone()));
            }
        }
    }

    pub fn run_until(&mut self, end: Instant) {
        loop {
            let arrival = self.wire.keys().next().map(|key| key.0);
            let timeout = self.nodes.iter().filter_map(|(id, node)| Some((node.poll_timeout()?, *id))).min();
            let Some(next) = arrival.into_iter().chain(timeout.map(|(at, _)| at)).min() else { break };
            if next > end {
                break;
            }
            self.now = self.now.max(next);
            let now = self.now;
            let id = if arrival == Some(next) {
                let (_, (to, bytes)) = self.wire.pop_first().unwrap();
                let Some(node) = self.nodes.get_mut(&to) else { continue };
                node.handle_wakeup(now);
                node.handle_packet(now, &bytes);
                to
            } else {
                let (_, id) = timeout.unwrap();
                let node = self.nodes.get_mut(&id).unwrap();
                node.handle_wakeup(now);
                node.handle_timeout(now);
                id
            };
            self.drain(id);
        }
        self.now = self.now.max(end);
    }

    /// Queues a message of this many bytes, unless the queue is full.
    pub fn send(&mut self, id: NodeId, bytes: usize) {
        let now = self.now;
        let _ = self.nodes.get_mut(&id).unwrap().send(now, b"a", &[&vec![0; bytes]]);
        self.drain(id);
    }

    pub fn is_whole(&self, ids: &[NodeId]) -> bool {
        ids.iter().all(|id| self.nodes[id].state() == State::Operational && self.rings[id].0 == ids)
    }
}
