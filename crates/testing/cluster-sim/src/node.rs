//! One simulated host: the ring, the services, one application in a group, and what survives a crash.

use base::NodeId;
use bytes::Bytes;
use corosync_core::{Action, Client, Map, Output, Service, Services};
use totem::{Configuration, Destination, Event, Instant, RingId, State, Totem, Transmit};

use crate::node_ids;
use crate::options::{Options, QuorumKind};

/// The application's connection.
pub(crate) const APP: Client = Client { service: Service::Cpg, conn: 1 };
const GROUP: &[u8] = b"sim";
/// The header of every message body: sender, number and body size.
const BODY_MIN_BYTES: usize = 16;

/// An outgoing packet.
pub(crate) struct Outgoing {
    pub(crate) to: Vec<NodeId>,
    pub(crate) bytes: Bytes,
}

/// What a node has seen, for the checkers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Seen {
    Configuration(Configuration),
    /// An application message: its sender, its number, and whether it arrived intact.
    Message {
        sender: NodeId,
        number: u64,
        intact: bool,
    },
    /// A line of the ring's log.
    Note(String),
}

/// A running node.
pub(crate) struct Node {
    pub(crate) id: NodeId,
    pub(crate) core: corosync_core::Node,
    /// The group's members, as last reported to the application.
    pub(crate) group: Vec<NodeId>,
    pub(crate) joined: bool,
    pub(crate) stopped: bool,
    /// Messages from the services to clients other than [`APP`].
    pub(crate) told: Vec<(Client, Vec<u8>)>,
}

fn map_of(id: NodeId, options: &Options) -> Map {
    let mut map = Map::default();
    map.set("quorum.provider", "corosync_votequorum");
    for (position, node) in node_ids(options.nodes).enumerate() {
        map.set(&format!("nodelist.node.{position}.nodeid"), node.0);
        if node == id {
            map.set("nodelist.local_node_pos", u32::try_from(position).unwrap_or(0));
        }
    }
    match options.quorum {
        QuorumKind::Majority => {}
        QuorumKind::WaitForAll => map.set("quorum.wait_for_all", 1u8),
        QuorumKind::TwoNode => map.set("quorum.two_node", 1u8),
        QuorumKind::TieBreaker => {
            map.set("quorum.auto_tie_breaker", 1u8);
            map.set("quorum.wait_for_all", 1u8);
        }
        QuorumKind::LastManStanding => {
            map.set("quorum.last_man_standing", 1u8);
            map.set("quorum.wait_for_all", 1u8);
            map.set("quorum.last_man_standing_window", 2000u32);
        }
    }
    map
}

impl Node {
    /// Starts a node from the state on its disk.
    pub(crate) fn start(
        id: NodeId,
        options: &Options,
        stored_ring_seq: u64,
        now: Instant,
    ) -> Result<Self, String> {
        let timing = options.timing(id).map_err(|e| e.to_string())?;
        let config = corosync_core::Config { nodeid: id, ..corosync_core::Config::default() };
        let corosync = Services::new(config, map_of(id, options), now).map_err(|error| error.to_string())?;
        let mut rules = totem::Config::new(id, timing);
        rules.announce = !options.strangers.contains(&id);
        rules.known_nodes = node_ids(options.nodes).collect();
        let mut ring = Totem::new(rules, stored_ring_seq, now);
        if options.short_timeouts {
            ring.permit(totem::Shortcuts::Allowed);
        }
        let mut node = Self {
            id,
            core: corosync_core::Node::new(ring, corosync),
            group: Vec::new(),
            joined: false,
            stopped: false,
            told: Vec::new(),
        };
        node.core.engine.handle_connect(APP);
        Ok(node)
    }

    /// Joins the application to its group as soon as the services allow it.
    pub(crate) fn try_join(&mut self, now: Instant) {
        if self.joined || self.core.engine.is_synchronising() {
            return;
        }
        self.joined = true;
        let mut request = header(0, 168);
        put(&mut request, 16, &3u32.to_ne_bytes());
        put(&mut request, 24, GROUP);
        put(&mut request, 152, &self.id.0.to_ne_bytes());
        self.core.engine.handle_request(now, APP, &request.into());
    }

    /// Sends an application message that contains its sender and number.
    pub(crate) fn send(&mut self, now: Instant, number: u64, size: usize) {
        let body = size.max(BODY_MIN_BYTES);
        let mut request = header(2, 40 + body);
        put(&mut request, 32, &u32::try_from(body).unwrap_or(0).to_ne_bytes());
        put(&mut request, 40, &self.id.0.to_ne_bytes());
        put(&mut request, 44, &number.to_ne_bytes());
        put(&mut request, 52, &u32::try_from(body).unwrap_or(0).to_ne_bytes());
        put(&mut request, 40 + BODY_MIN_BYTES, &filling(number, body));
        self.core.engine.handle_request(now, APP, &request.into());
    }

    pub(crate) fn is_settled(&self) -> bool {
        self.core.ring.state() == State::Operational && !self.core.engine.is_synchronising()
    }

    pub(crate) fn ring_id(&self) -> RingId {
        self.core.ring.ring()
    }

    /// Drains the cores and performs their actions. Returns the packets to send.
    pub(crate) fn settle(
        &mut self,
        now: Instant,
        all: &[NodeId],
        stored: &mut u64,
        seen: &mut dyn FnMut(Seen),
    ) -> Vec<Outgoing> {
        let mut outgoing = Vec::new();
        loop {
            while let Some(action) = self.core.poll_action(now) {
                match action {
                    Action::Service(output) => self.take_output(&output),
                    // The application ignores flow control, in order to test the queue limits.
                    Action::Flow { .. } => {}
                    Action::StoreRingSeq(seq) => *stored = seq,
                    Action::Transmit(transmit) => outgoing.push(self.address(transmit, all)),
                    Action::Note(note) => seen(Seen::Note(note.text)),
                }
            }
            let Some(event) = self.core.ring.poll_event() else { return outgoing };
            note_event(&event, seen);
            self.core.engine.handle_event(now, event);
        }
    }

    fn address(&self, transmit: Transmit, all: &[NodeId]) -> Outgoing {
        let to = match transmit.to {
            Destination::Node(node) => vec![node],
            Destination::Members => self.core.ring.ring_members().iter().copied().collect(),
            Destination::Everybody => all.to_vec(),
        };
        Outgoing { to: to.into_iter().filter(|node| *node != self.id).collect(), bytes: transmit.bytes }
    }

    fn take_output(&mut self, output: &Output) {
        match output {
            Output::Event { client, message } if *client == APP => self.take_event(&message.to_vec()),
            Output::Event { client, message } => self.told.push((*client, message.to_vec())),
            Output::Shutdown | Output::Kill => self.stopped = true,
            _ => {}
        }
    }

    fn take_event(&mut self, bytes: &[u8]) {
        let word = |at: usize| {
            let field = bytes.get(at..)?.first_chunk::<4>()?;
            Some(u32::from_ne_bytes(*field))
        };
        if word(0) != Some(4) {
            return;
        }
        let count = usize::try_from(word(160).unwrap_or(0)).unwrap_or(0);
        self.group = (0..count).filter_map(|index| word(184 + 24 * index)).map(NodeId).collect();
    }
}

/// Application messages are recognised by their payload: the executive id of a CPG mcast, then the body.
fn note_event(event: &Event, seen: &mut dyn FnMut(Seen)) {
    match event {
        Event::Configuration(configuration) => seen(Seen::Configuration(configuration.clone())),
        Event::Delivery(delivery) => {
            let payload = &delivery.payload;
            let is_mcast = payload.first_chunk::<4>() == Some(&((2u32 << 16) | 3).to_ne_bytes());
            let sender = payload.get(184..).and_then(|body| body.first_chunk::<4>());
            let number = payload.get(188..).and_then(|body| body.first_chunk::<8>());
            if let (true, Some(sender), Some(number)) = (is_mcast, sender, number) {
                let (sender, number) = (NodeId(u32::from_ne_bytes(*sender)), u64::from_ne_bytes(*number));
                let intact =
                    sender == delivery.nodeid && is_intact(number, payload.get(184..).unwrap_or_default());
                seen(Seen::Message { sender, number, intact });
            }
        }
    }
}

/// Filler for a message body, distinct for each message and offset.
fn filling(number: u64, body: usize) -> Vec<u8> {
    (BODY_MIN_BYTES..body).map(|at| (number.wrapping_mul(31).wrapping_add(at as u64) % 251) as u8).collect()
}

fn is_intact(number: u64, body: &[u8]) -> bool {
    let size = body.get(12..).and_then(|rest| rest.first_chunk::<4>()).map(|size| u32::from_ne_bytes(*size));
    size == u32::try_from(body.len()).ok()
        && body.get(BODY_MIN_BYTES..) == Some(filling(number, body.len()).as_slice())
}

pub(crate) fn header(id: u32, size: usize) -> Vec<u8> {
    let mut bytes = vec![0; size];
    put(&mut bytes, 0, &id.to_ne_bytes());
    put(&mut bytes, 8, &u32::try_from(size).unwrap_or(0).to_ne_bytes());
    bytes
}

pub(crate) fn put(bytes: &mut [u8], at: usize, field: &[u8]) {
    if let Some(target) = bytes.get_mut(at..at + field.len()) {
        target.copy_from_slice(field);
    }
}
