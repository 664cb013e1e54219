//! Keeps the connections that the other nodes report, and decides when their clients must be told that they have ended.
//!
//! A connection becomes an orphan when its node says that it has ended, or leaves the cluster. Only the holder of its address
//! can tell the client. This module has no I/O.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::net::IpAddr;
use std::time::{Duration, Instant};

use base::NodeId;

use crate::report::MAX_REPORTED;
use crate::{Connection, Message, Node};

/// How long a node that has left must be silent: upstream's `token` plus `consensus`. An idle connection survives a shorter
/// outage, even if the address has been elsewhere meanwhile.
pub(crate) const SILENCE: Duration = Duration::from_millis(6_600);
const PROBE_INTERVAL: Duration = Duration::from_millis(700);
/// The pauses between the rounds, in ms. Clients limit their rate of answers, and the network may take a while to send
/// them to the new holder.
const PAUSES_MS: [u64; 9] = [100, 500, 500, 500, 1_000, 2_000, 4_000, 8_000, 16_000];
/// How long orphans wait for this node to become the holder. Fencing may take minutes.
const LIFETIME: Duration = Duration::from_secs(600);
/// Beyond this number of orphans, the oldest are forgotten.
const MAX_ORPHANS: usize = 2 * MAX_REPORTED;

#[derive(Debug, Default)]
struct Peer {
    name: String,
    host: Vec<IpAddr>,
    open: HashSet<Connection>,
}

/// What is known of the node that had some orphans.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Evidence {
    /// It has said that they have ended, and has tried to reset them itself.
    Released,
    /// It has left. `silent_since` is `None` while it answers on the network.
    Absent { host: Vec<IpAddr>, silent_since: Option<Instant> },
    /// It is back, and is about to say which of them it still has.
    Returning,
    /// It has returned without them.
    Lost,
}

/// The orphans of one node and address that have appeared together.
#[derive(Debug)]
struct Batch {
    id: u64,
    node: Node,
    address: IpAddr,
    evidence: Evidence,
    connections: HashSet<Connection>,
    /// Those to which a reset has been sent. The next round shows whether it has arrived.
    reset: HashSet<Connection>,
    /// How many of those are not in the event log yet.
    unlogged: usize,
    rounds: usize,
    due: Instant,
    expires: Instant,
}

/// The work on one batch in a round.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Task {
    pub id: u64,
    pub address: IpAddr,
    /// Nothing may be sent if one of these addresses answers, or another host has the virtual IP.
    pub watched_host: Option<Vec<IpAddr>>,
    /// Empty while the node is only being watched.
    pub connections: Vec<Connection>,
}

/// The result of a round.
#[derive(Debug, Default)]
pub(crate) struct Outcome {
    /// The tasks whose node is not known to be silent.
    pub answering: BTreeSet<u64>,
    pub reset: HashSet<Connection>,
    /// Their clients have closed them, or they are alive on this host.
    pub ended: HashSet<Connection>,
}

/// This node has reset connections that another one has lost.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Told {
    pub address: IpAddr,
    pub former: String,
    pub count: usize,
}

#[derive(Debug, Default)]
pub(crate) struct Orphans {
    peers: BTreeMap<NodeId, Peer>,
    batches: Vec<Batch>,
    last_id: u64,
}

impl Orphans {
    /// Call with the messages of the other nodes. Returns the connections that the sender turns out to have lost.
    pub fn handle_message(&mut self, now: Instant, from: &Node, message: &Message) -> Vec<Connection> {
        let mut lost = Vec::new();
        let peer = self.peers.entry(from.id).or_default();
        peer.name.clone_from(&from.name);

        match message {
            Message::Begin { host, .. } => {
                peer.host.clone_from(host);
                let earlier = std::mem::take(&mut peer.open);
                self.add(now, from, earlier, &Evidence::Returning);
                self.handle_return(from.id);
            }
            Message::Complete => {
                for batch in self.batches.iter_mut().filter(|batch| batch.node.id == from.id) {
                    if batch.evidence == Evidence::Returning {
                        batch.evidence = Evidence::Lost;
                        batch.due = now;
                        lost.extend(&batch.connections);
                    }
                }
            }
            Message::Opened(connections) => {
                peer.open.extend(connections.iter().take(MAX_REPORTED.saturating_sub(peer.open.len())));
                for batch in &mut self.batches {
                    for connection in connections {
                        batch.connections.remove(connection);
                    }
                }
            }
            Message::Closed(connections) => {
                for connection in connections {
                    peer.open.remove(connection);
                }
            }
            Message::Abandoned(connections) => {
                for connection in connections {
                    peer.open.remove(connection);
                }
                self.add(now, from, connections.iter().copied().collect(), &Evidence::Released);
            }
            Message::Released(address) => {
                let released = peer.open.extract_if(|open| open.service.ip() == *address).collect();
                self.add(now, from, released, &Evidence::Released);
            }
            Message::Offer(_) | Message::Taken { .. } => {}
        }

        self.batches.retain(|batch| !batch.connections.is_empty());
        lost
    }

    /// A node has left the cluster, after it had been silent for this long.
    pub fn handle_loss(&mut self, now: Instant, id: NodeId, silence: Duration) {
        let Some(Peer { name, host, open }) = self.peers.remove(&id) else { return };
        let evidence = Evidence::Absent { host, silent_since: Some(now.checked_sub(silence).unwrap_or(now)) };

        for batch in self.batches.iter_mut().filter(|batch| batch.node.id == id) {
            if batch.evidence == Evidence::Returning {
                batch.evidence = evidence.clone();
            }
        }
        self.add(now, &Node { id, name }, open, &evidence);
    }

    /// A host that answers after its fencing has booted, and has none of its connections. The probe for the virtual IP
    /// remains, because a device may have lied.
    pub fn handle_fencing(&mut self, node: &str) {
        for peer in self.peers.values_mut().filter(|peer| peer.name == node) {
            peer.host.clear();
        }
        for batch in self.batches.iter_mut().filter(|batch| batch.node.name == node) {
            if let Evidence::Absent { host, .. } = &mut batch.evidence {
                host.clear();
            }
        }
    }

    /// A node is a member again.
    pub fn handle_return(&mut self, id: NodeId) {
        for batch in self.batches.iter_mut().filter(|batch| batch.node.id == id) {
            if let Evidence::Absent { host, .. } = &batch.evidence {
                // It may leave again before it has said anything.
                let peer = Peer { name: batch.node.name.clone(), host: host.clone(), open: HashSet::new() };
                self.peers.entry(id).or_insert(peer);
                batch.evidence = Evidence::Returning;
            }
        }
    }

    fn add(&mut self, now: Instant, node: &Node, connections: HashSet<Connection>, evidence: &Evidence) {
        let mut by_address: BTreeMap<IpAddr, HashSet<Connection>> = BTreeMap::new();
        for connection in connections {
            by_address.entry(connection.service.ip()).or_default().insert(connection);
        }

        for (address, connections) in by_address {
            self.last_id += 1;
            self.batches.push(Batch {
                id: self.last_id,
                node: node.clone(),
                address,
                evidence: evidence.clone(),
                connections,
                reset: HashSet::new(),
                unlogged: 0,
                rounds: 0,
                due: now,
                expires: now + LIFETIME,
            });
        }

        while self.batches.iter().map(|batch| batch.connections.len()).sum::<usize>() > MAX_ORPHANS {
            self.batches.remove(0);
        }
    }

    pub fn forget_expired(&mut self, now: Instant) {
        self.batches.retain(|batch| now < batch.expires);
    }

    fn workable(&self, held: &BTreeSet<IpAddr>) -> impl Iterator<Item = &Batch> {
        let is_workable =
            |batch: &&Batch| held.contains(&batch.address) && batch.evidence != Evidence::Returning;
        self.batches.iter().filter(is_workable)
    }

    pub fn next_round(&self, held: &BTreeSet<IpAddr>) -> Option<Instant> {
        self.workable(held).map(|batch| batch.due).min()
    }

    pub fn tasks(&self, now: Instant, held: &BTreeSet<IpAddr>) -> Vec<Task> {
        let mut tasks = Vec::new();
        for batch in self.workable(held).filter(|batch| batch.due <= now) {
            let (watched_host, may_reset) = match &batch.evidence {
                Evidence::Absent { host, silent_since } => {
                    (Some(host.clone()), silent_since.is_some_and(|since| now >= since + SILENCE))
                }
                _ => (None, true),
            };
            let connections =
                if may_reset { batch.connections.iter().copied().collect() } else { Vec::new() };
            tasks.push(Task { id: batch.id, address: batch.address, watched_host, connections });
        }
        tasks
    }

    /// Records the result of a round that has begun at `began`.
    pub fn handle_outcome(
        &mut self,
        now: Instant,
        began: Instant,
        tasks: &[Task],
        outcome: &Outcome,
    ) -> Vec<Told> {
        let mut told = Vec::new();
        for task in tasks {
            let Some(batch) = self.batches.iter_mut().find(|batch| batch.id == task.id) else { continue };
            let is_answering = outcome.answering.contains(&task.id);
            if is_answering || task.connections.is_empty() {
                batch.note_probe(now, began, is_answering);
                continue;
            }

            let count = batch.note_round(now, outcome);
            if count > 0 && batch.evidence != Evidence::Released {
                told.push(Told { address: batch.address, former: batch.node.name.clone(), count });
            }
        }

        self.batches.retain(|batch| !batch.connections.is_empty());
        told
    }
}

impl Batch {
    fn note_probe(&mut self, now: Instant, began: Instant, is_answering: bool) {
        self.due = now + PROBE_INTERVAL;
        let Evidence::Absent { silent_since, .. } = &mut self.evidence else { return };

        if is_answering {
            *silent_since = None;
            self.rounds = 0;
            self.expires = now + LIFETIME;
            return;
        }

        // A further probe must not be under way when the time is over.
        let end = *silent_since.get_or_insert(began) + SILENCE;
        if end < self.due + PROBE_INTERVAL {
            self.due = end;
        }
    }

    /// Returns the number of resets to log. They are collected while each round adds some, so that one event has them all.
    fn note_round(&mut self, now: Instant, outcome: &Outcome) -> usize {
        let mut count = 0;
        self.connections.retain(|connection| {
            if outcome.reset.contains(connection) {
                count += usize::from(self.reset.insert(*connection));
                return true;
            }
            !outcome.ended.contains(connection) && !self.reset.contains(connection)
        });

        match PAUSES_MS.get(self.rounds) {
            Some(pause_ms) => self.due = now + Duration::from_millis(*pause_ms),
            None => self.connections.clear(),
        }
        self.rounds += 1;

        self.unlogged += count;
        if count == 0 || self.connections.is_empty() { std::mem::take(&mut self.unlogged) } else { 0 }
    }
}
