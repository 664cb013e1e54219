//! Reconstructs a node that was running before the capture began: Relevo peers bring it into its ring, at its position in
//! the total order, with the token hold ending when the recorded one did.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use base::NodeId;
use bytes::Bytes;
use totem::{Config, Destination, Event, Instant, RingId, State, Totem, wire};

/// The recorded node's state when the capture began.
#[derive(Debug)]
pub struct InitialState {
    pub ring: RingId,
    pub members: BTreeSet<NodeId>,
    /// Sequence number of the last message.
    pub seq: u32,
    /// The number of messages that the node had sent since it started.
    pub own_messages: u32,
    /// When the representative first released the held token.
    pub released_at: Instant,
}

/// An upper bound on the virtual time to agree on the membership; a node that gets no answer waits for the consensus
/// timeout.
const LEAD: Duration = Duration::from_secs(12);
/// A node id that is not in any configuration.
const STRANGER: u32 = 9;

struct Net {
    now: Instant,
    mtu: usize,
    nodes: BTreeMap<NodeId, Totem>,
    wire: VecDeque<(NodeId, Bytes)>,
}

/// A node `config.nodeid` in the state of the recorded one.
pub fn running(config: &Config, initial_state: &InitialState) -> Totem {
    let before = |at: Instant, time: Duration| Instant(at.0 - u64::try_from(time.as_nanos()).unwrap());
    let last_activity = before(initial_state.released_at, config.timing.hold);
    // Run once to measure how long the agreement takes, then again so that it completes in time.
    let (_, done) = rehearse(config, initial_state, before(last_activity, LEAD));
    let excess = done.since(last_activity);
    let start = before(last_activity, LEAD + excess).after(last_activity.since(done));
    let (core, done) = rehearse(config, initial_state, start);
    assert_eq!(done, last_activity, "the same again");
    assert_eq!(
        (core.ring(), core.state()),
        (initial_state.ring, State::Operational),
        "the node is in its ring"
    );
    core
}

/// Returns the node, and the time at which its ring had formed and all messages were sent.
fn rehearse(config: &Config, initial_state: &InitialState, start: Instant) -> (Totem, Instant) {
    let me = config.nodeid;
    let mut net = Net { now: start, mtu: config.net_mtu, nodes: BTreeMap::new(), wire: VecDeque::new() };
    // The node first forms a single-node ring before the recorded one, and sends its earlier messages there.
    let others: Vec<NodeId> = initial_state.members.iter().copied().filter(|id| *id != me).collect();
    let is_first_ring = others.is_empty() && initial_state.own_messages == initial_state.seq;
    let steps = if is_first_ring { 5 } else { 9 };
    net.start(config, me, initial_state.ring.seq.saturating_sub(steps));
    net.settle();
    if is_first_ring {
        net.send(me, initial_state.seq);
        net.settle();
        net.run_until(start.after(LEAD));
    } else if others.is_empty() {
        net.send(me, initial_state.own_messages - initial_state.seq);
        net.settle();
        net.call_out_to(me);
        net.run_until(start.after(LEAD));
        net.send(me, initial_state.seq);
        net.settle();
    } else {
        net.send(me, initial_state.own_messages);
        net.run_until(start.after(LEAD));
        for id in &others {
            net.start(config, *id, initial_state.ring.seq.saturating_sub(5));
        }
        net.send(others[0], initial_state.seq);
        net.settle();
        while net.nodes[&me].ring() != initial_state.ring && net.now < start.after(LEAD * 2) {
            net.run_until(net.now.after(Duration::from_millis(1)));
        }
    }
    (net.nodes.remove(&me).unwrap(), net.now)
}

/// Sends a message that fills one packet.
pub fn fill_packet(node: &mut Totem, now: Instant, mtu: usize) {
    const HEADERS: usize = 2 * 45 + 8 + 2 + 2;
    const GROUP: &[u8] = b"before";
    let payload = vec![0; mtu - HEADERS - 4 - GROUP.len()];
    node.send(now, GROUP, &[&payload]).unwrap();
}

impl Net {
    fn start(&mut self, config: &Config, id: NodeId, stored: u64) {
        let config = Config { nodeid: id, ..config.clone() };
        self.nodes.insert(id, Totem::new(config, stored, self.now));
        self.drain(id);
    }

    fn send(&mut self, id: NodeId, count: u32) {
        for _ in 0..count {
            if self.nodes[&id].room() < 2 {
                self.drain(id);
                self.settle();
            }
            fill_packet(self.nodes.get_mut(&id).unwrap(), self.now, self.mtu);
        }
        self.drain(id);
    }

    /// A packet from a node that then stays silent, which makes this node form another ring alone.
    fn call_out_to(&mut self, id: NodeId) {
        let merge = wire::MergeDetect {
            system_from: NodeId(STRANGER),
            ring: RingId { rep: NodeId(STRANGER), seq: 1 },
        };
        let bytes =
            wire::encode(wire::Header::native(NodeId(STRANGER), 0), &wire::Packet::MergeDetect(merge), &[]);
        self.nodes.get_mut(&id).unwrap().handle_packet(self.now, &bytes.into());
        self.drain(id);
    }

    fn settle(&mut self) {
        self.run_until(self.now);
    }

    fn drain(&mut self, id: NodeId) {
        let node = self.nodes.get_mut(&id).unwrap();
        node.poll_persist();
        while let Some(event) = node.poll_event() {
            if let Event::Configuration(configuration) = event {
                node.synchronised(configuration.ring);
            }
        }
        while node.poll_note().is_some() {}
        let mut transmits = Vec::new();
        while let Some(transmit) = node.poll_transmit() {
            transmits.push(transmit);
        }
        for transmit in transmits {
            let all = self.nodes.keys().copied().filter(|to| *to != id);
            let to: Vec<NodeId> = match transmit.to {
                Destination::Node(node) => vec![node],
                Destination::Members | Destination::Everybody => all.collect(),
            };
            self.wire.extend(to.into_iter().map(|to| (to, transmit.bytes.clone())));
        }
    }

    fn run_until(&mut self, end: Instant) {
        loop {
            if let Some((to, bytes)) = self.wire.pop_front() {
                self.nodes.get_mut(&to).unwrap().handle_packet(self.now, &bytes);
                self.drain(to);
                continue;
            }
            let next = self.nodes.iter().filter_map(|(id, node)| Some((node.poll_timeout()?, *id))).min();
            let Some((at, id)) = next.filter(|(at, _)| *at <= end) else { break };
            self.now = self.now.max(at);
            let now = self.now;
            self.nodes.get_mut(&id).unwrap().handle_timeout(now);
            self.drain(id);
        }
        self.now = self.now.max(end);
    }
}
