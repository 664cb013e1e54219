//! Virtual time: packets in flight, faults, and the hosts that they hit.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::NodeId;
use bytes::Bytes;
use totem::Instant;

use crate::check::{Checker, check_quorum};
use crate::node::{Node, Outgoing, Seen};
use crate::node_ids;
use crate::options::Options;
use crate::random::Random;

/// The step limit per period of virtual time; a run that spins is a failure.
const STEPS_MAX: u64 = 400_000;
const STEPS_MAX_S: u64 = 8;
/// The fault kind that only pauses a node.
const PAUSE: u64 = 7;

/// A scheduled event.
pub(crate) enum Future {
    Packet {
        from: NodeId,
        to: NodeId,
        bytes: Bytes,
    },
    /// ICMP port unreachable for a packet that `node` has sent to `peer`.
    Unreachable {
        node: NodeId,
        peer: NodeId,
    },
    Resume(NodeId),
    Start(NodeId),
    /// The first start of a node, unless its host has lost power by then.
    Boot(NodeId),
    Fault,
    Message(NodeId),
}

/// One cluster in virtual time.
pub(crate) struct World {
    pub(crate) options: Options,
    random: Random,
    pub(crate) now: Instant,
    futures: BTreeMap<(Instant, u64), Future>,
    count: u64,
    pub(crate) nodes: BTreeMap<NodeId, Node>,
    stored: BTreeMap<NodeId, u64>,
    /// When each node last stored that number, which was for its current ring.
    pub(crate) ring_since: BTreeMap<NodeId, Instant>,
    pub(crate) paused: BTreeMap<NodeId, Vec<Bytes>>,
    /// The link directions that drop all packets.
    pub(crate) cut: BTreeSet<(NodeId, NodeId)>,
    /// Hosts without power, which do not even report a closed port.
    pub(crate) dark: BTreeSet<NodeId>,
    calm: bool,
    /// In a steady run: the full ring has formed at least once.
    formed: bool,
    pub(crate) checker: Checker,
    numbers: BTreeMap<NodeId, u64>,
    pub(crate) steps: u64,
    pub(crate) faults: u64,
    /// The trace of a replayed run, with times in µs.
    pub(crate) trace: Option<Vec<String>>,
}

impl World {
    pub(crate) fn new(options: Options, random: Random) -> Result<Self, String> {
        let mut world = Self {
            options,
            random,
            now: Instant(1_000_000_000),
            futures: BTreeMap::new(),
            count: 0,
            nodes: BTreeMap::new(),
            stored: BTreeMap::new(),
            ring_since: BTreeMap::new(),
            paused: BTreeMap::new(),
            cut: BTreeSet::new(),
            dark: BTreeSet::new(),
            calm: false,
            formed: false,
            checker: Checker::default(),
            numbers: BTreeMap::new(),
            steps: 0,
            faults: 0,
            trace: None,
        };
        for id in node_ids(world.options.nodes) {
            let after = world.random.micros(0, 500_000);
            world.plan(after, Future::Boot(id));
            world.plan_message(id);
        }
        world.plan_fault();
        Ok(world)
    }

    pub(crate) fn plan(&mut self, after: Duration, future: Future) {
        self.count += 1;
        self.futures.insert((self.now.after(after), self.count), future);
    }

    fn plan_fault(&mut self) {
        let after = self.random.micros(1000, 2 * self.options.fault_gap_us);
        self.plan(after, Future::Fault);
    }

    fn plan_message(&mut self, id: NodeId) {
        let after = self.random.micros(100, 2 * self.options.message_gap_us);
        self.plan(after, Future::Message(id));
    }

    fn all(&self) -> Vec<NodeId> {
        node_ids(self.options.nodes).collect()
    }

    /// Advances virtual time to `end`, or until `done`.
    pub(crate) fn run(&mut self, end: Instant, done: impl Fn(&Self) -> bool) -> Result<bool, String> {
        loop {
            if done(self) {
                return Ok(true);
            }
            self.steps += 1;
            let time = self.options.faulty.as_secs().div_ceil(STEPS_MAX_S);
            let most = STEPS_MAX * u64::from(self.options.nodes.div_ceil(6)) * time;
            if self.steps > most {
                return Err(format!("more than {most} steps: something spins"));
            }
            let planned = self.futures.keys().next().map(|(at, _)| *at);
            let timer = self
                .nodes
                .iter()
                .filter(|(id, _)| !self.paused.contains_key(id))
                .filter_map(|(id, node)| Some((deadline(node)?, *id)))
                .min();
            let at = [planned, timer.map(|(at, _)| at)].into_iter().flatten().min().unwrap_or(end);
            if at > end {
                self.now = end;
                return Ok(false);
            }
            self.now = self.now.max(at);
            if planned == Some(at) {
                if let Some((_, future)) = self.futures.pop_first() {
                    self.happen(future)?;
                }
            } else if let Some((_, id)) = timer {
                self.wake(id, &[])?;
            }
        }
    }

    fn happen(&mut self, future: Future) -> Result<(), String> {
        match future {
            Future::Packet { from, to, bytes } => self.arrive(from, to, bytes),
            Future::Unreachable { node, peer } => {
                let now = self.now;
                if let Some(node) = self.nodes.get_mut(&node).filter(|_| !self.paused.contains_key(&node)) {
                    node.core.ring.handle_wakeup(now);
                    node.core.ring.host_answers(peer);
                    let id = node.id;
                    return self.settle(id);
                }
                Ok(())
            }
            Future::Resume(id) => match self.paused.remove(&id) {
                Some(packets) => self.wake(id, &packets),
                None => Ok(()),
            },
            Future::Boot(id) if self.dark.contains(&id) => Ok(()),
            Future::Start(id) | Future::Boot(id) => self.start(id),
            Future::Fault => {
                if !self.calm {
                    self.fault();
                    self.plan_fault();
                }
                Ok(())
            }
            Future::Message(id) => self.message(id),
        }
    }

    pub(crate) fn start(&mut self, id: NodeId) -> Result<(), String> {
        if self.nodes.contains_key(&id) {
            return Ok(());
        }
        self.dark.remove(&id);
        let stored = self.stored.get(&id).copied().unwrap_or(0);
        let node = Node::start(id, &self.options, stored, self.now)?;
        self.checker.started(id, self.numbers.get(&id).copied().unwrap_or(0));
        self.nodes.insert(id, node);
        self.settle(id)
    }

    fn message(&mut self, id: NodeId) -> Result<(), String> {
        let now = self.now;
        if !self.calm {
            self.plan_message(id);
        }
        if self.paused.contains_key(&id) || self.calm {
            return Ok(());
        }
        let size = usize::try_from(self.random.below(self.options.message_max)).unwrap_or(0);
        let Some(node) = self.nodes.get_mut(&id) else { return Ok(()) };
        node.try_join(now);
        if node.joined
            && !node.core.engine.is_synchronising()
            && node.core.ring.state() == totem::State::Operational
        {
            let number = self.numbers.entry(id).or_insert(0);
            *number += 1;
            self.checker.sent(id, *number);
            node.send(now, *number, size);
        }
        self.settle(id)
    }

    fn arrive(&mut self, from: NodeId, to: NodeId, bytes: Bytes) -> Result<(), String> {
        if self.cut.contains(&(from, to)) {
            return Ok(());
        }
        if let Some(queue) = self.paused.get_mut(&to) {
            queue.push(bytes);
            return Ok(());
        }
        if self.nodes.contains_key(&to) {
            return self.wake(to, &[bytes]);
        }
        if !self.dark.contains(&to) && !self.cut.contains(&(to, from)) {
            let after = Duration::from_micros(self.options.latency_max_us);
            self.plan(after, Future::Unreachable { node: from, peer: to });
        }
        Ok(())
    }

    /// Runs one iteration of a node's loop.
    fn wake(&mut self, id: NodeId, packets: &[Bytes]) -> Result<(), String> {
        let now = self.now;
        let Some(node) = self.nodes.get_mut(&id) else { return Ok(()) };
        node.core.ring.handle_wakeup(now);
        let (tokens, others): (Vec<_>, Vec<_>) =
            packets.iter().partition(|packet| totem::wire::is_token(packet));
        for packet in others.into_iter().chain(tokens) {
            if let Some(node) = self.nodes.get_mut(&id) {
                node.core.ring.handle_packet(now, packet);
            }
            self.settle(id)?;
        }
        if let Some(node) = self.nodes.get_mut(&id) {
            node.core.handle_timeout(now);
        }
        self.settle(id)
    }

    pub(crate) fn settle(&mut self, id: NodeId) -> Result<(), String> {
        let all = self.all();
        let now = self.now;
        let Some(node) = self.nodes.get_mut(&id) else { return Ok(()) };
        let stored = self.stored.entry(id).or_insert(0);
        let before = *stored;
        let checker = &mut self.checker;
        let mut problem = None;
        let formed = self.formed;
        let trace = &mut self.trace;
        let outgoing = node.settle(now, &all, stored, &mut |seen| {
            if let (Some(trace), Seen::Note(text)) = (trace.as_mut(), &seen) {
                trace.push(format!("{:>12} node {id}: {text}", now.0 / 1000));
            }
            if let (true, Seen::Configuration(configuration)) = (formed, &seen)
                && !configuration.left.is_empty()
            {
                problem.get_or_insert(format!("node {id} lost {:?} of a steady ring", configuration.left));
            }
            if let Err(text) = checker.seen(id, seen) {
                problem.get_or_insert(text);
            }
        });
        if *stored != before {
            self.ring_since.insert(id, now);
        }
        if let Some(text) = problem {
            return Err(text);
        }
        if node.stopped {
            return Err(format!("node {id} stopped by itself"));
        }
        if !node.core.engine.is_synchronising() {
            check_quorum(&self.options, id, node.core.engine.members(), node.core.engine.is_quorate())?;
        }
        self.formed |= self.options.steady && self.is_together();
        self.transmit(id, outgoing);
        Ok(())
    }

    fn transmit(&mut self, from: NodeId, outgoing: Vec<Outgoing>) {
        for packet in outgoing {
            for to in packet.to {
                self.carry(from, to, &packet.bytes);
            }
        }
    }

    fn carry(&mut self, from: NodeId, to: NodeId, bytes: &Bytes) {
        if self.cut.contains(&(from, to)) {
            return;
        }
        let faulty = !self.calm;
        if faulty && self.random.chance(self.options.loss_per_mille) {
            return;
        }
        let copies = if faulty && self.random.chance(self.options.duplicate_per_mille) { 2 } else { 1 };
        for _ in 0..copies {
            let mut after = self.random.micros(30, self.options.latency_max_us);
            if faulty && self.random.chance(self.options.delayed_per_mille) {
                after += self.random.micros(0, self.options.delay_max_us);
            }
            self.plan(after, Future::Packet { from, to, bytes: bytes.clone() });
        }
    }

    // ---- faults

    fn fault(&mut self) {
        self.faults += 1;
        let all = self.all();
        let Some(victim) = self.random.pick(&all).copied() else { return };
        let kind = if self.options.steady { PAUSE } else { self.random.below(8) };
        self.trace_fault(format!("kind {kind} at node {victim}"));
        match kind {
            0 | 1 if self.options.partitions => self.split(),
            2 if self.options.partitions => {
                let Some(other) = self.random.pick(&all).copied() else { return };
                self.cut.insert((victim, other));
            }
            3 | 4 if self.options.partitions => self.cut.clear(),
            5 if self.options.crashes => self.crash(victim),
            6 if self.options.crashes => self.leave(victim),
            PAUSE if self.options.pauses && self.nodes.contains_key(&victim) => self.pause(victim),
            _ => {}
        }
    }

    fn trace_fault(&mut self, text: String) {
        let at = self.now.0 / 1000;
        if let Some(trace) = &mut self.trace {
            trace.push(format!("{at:>12} FAULT {text}"));
        }
    }

    /// Splits the cluster into two partitions.
    fn split(&mut self) {
        let all = self.all();
        let side: BTreeSet<NodeId> = all.iter().copied().filter(|_| self.random.chance(500)).collect();
        self.cut.clear();
        for a in &all {
            for b in &all {
                if side.contains(a) != side.contains(b) {
                    self.cut.insert((*a, *b));
                }
            }
        }
    }

    /// Disconnects a node from the network.
    pub(crate) fn cut_off(&mut self, id: NodeId) {
        for other in self.all().into_iter().filter(|other| *other != id) {
            self.cut.extend([(id, other), (other, id)]);
        }
    }

    fn crash(&mut self, id: NodeId) {
        self.nodes.remove(&id);
        self.paused.remove(&id);
        if self.random.chance(500) {
            self.dark.insert(id);
        }
        let after = self.random.micros(10_000, 3_000_000);
        self.plan(after, Future::Start(id));
    }

    fn leave(&mut self, id: NodeId) {
        if self.paused.contains_key(&id) {
            return;
        }
        let now = self.now;
        let all = self.all();
        if let Some(mut node) = self.nodes.remove(&id) {
            node.core.engine.announce_leave(now);
            node.core.ring.leave(now);
            let stored = self.stored.entry(id).or_insert(0);
            let outgoing = node.settle(now, &all, stored, &mut |_| {});
            self.transmit(id, outgoing);
        }
        let after = self.random.micros(10_000, 3_000_000);
        self.plan(after, Future::Start(id));
    }

    fn pause(&mut self, id: NodeId) {
        let longest = match self.random.below(2) {
            _ if self.options.steady => 150_000,
            0 => 400_000,
            _ => 3_000_000,
        };
        let after = self.random.micros(1000, longest);
        self.paused.entry(id).or_default();
        self.plan(after, Future::Resume(id));
    }

    /// Ends all faults.
    pub(crate) fn calm_down(&mut self) {
        self.calm = true;
        self.cut.clear();
        for id in self.all() {
            self.plan(Duration::from_millis(1), Future::Start(id));
            self.plan(Duration::from_millis(1), Future::Resume(id));
        }
    }

    /// True if all nodes are in one ring and synchronised.
    pub(crate) fn is_together(&self) -> bool {
        let Some(first) = self.nodes.values().next() else { return false };
        let ring = first.ring_id();
        self.nodes.len() == usize::try_from(self.options.nodes).unwrap_or(0)
            && self.nodes.values().all(|node| {
                node.is_settled()
                    && node.ring_id() == ring
                    && node.core.engine.members().len() == self.nodes.len()
            })
    }

    /// True if the nodes also have nothing left to send.
    pub(crate) fn is_converged(&self) -> bool {
        self.is_together() && self.nodes.values().all(|node| node.core.is_drained())
    }

    /// Checks the invariants of the settled cluster.
    pub(crate) fn check_end(&self) -> Result<(), String> {
        self.checker.check_rest(&self.numbers)?;
        let joined: BTreeSet<NodeId> =
            self.nodes.values().filter(|node| node.joined).map(|node| node.id).collect();
        for node in self.nodes.values() {
            if !node.core.engine.is_quorate() {
                return Err(format!("node {} is not quorate although all nodes are there", node.id));
            }
            let group: BTreeSet<NodeId> = node.group.iter().copied().collect();
            if node.joined && group != joined {
                return Err(format!("node {} sees {group:?} in the group of {joined:?}", node.id));
            }
        }
        Ok(())
    }
}

fn deadline(node: &Node) -> Option<Instant> {
    node.core.poll_timeout()
}
