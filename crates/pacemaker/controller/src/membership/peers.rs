//! The table of cluster nodes, with the state of their controllers.

use std::collections::BTreeMap;

use base::NodeId;

use crate::{Config, Throttle};

/// How long the cluster waits for a controller that exited unexpectedly on a node that is still up, in ms. Its resources
/// keep running meanwhile, so starting them elsewhere would run them twice, and a supervisor restarts a crashed daemon
/// sooner.
const RETURN_WAIT_MS: u64 = 5_000;
/// The same wait if the node's Corosync is still in the ring, in ms. Pacemaker fences nothing when only `pacemakerd` crashes,
/// so this leaves time for a core dump and for several attempts to restart it on a busy host.
const RESTART_WAIT_MS: u64 = 20_000;

/// Identifies a node of any kind.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Node {
    Cluster(NodeId),
    /// A node without a Corosync id, such as a remote or guest node.
    Named(String),
}

impl From<NodeId> for Node {
    fn from(id: NodeId) -> Node {
        Node::Cluster(id)
    }
}

impl From<&Node> for Node {
    fn from(node: &Node) -> Node {
        node.clone()
    }
}

/// A node's phase in the join process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) enum Join {
    #[default]
    None,
    Offered,
    Requested,
    Acknowledged,
    Confirmed,
}

impl Join {
    /// The value of `join` in `<node_state>`.
    pub fn state_text(self) -> &'static str {
        match self {
            Join::None | Join::Offered => "down",
            Join::Requested | Join::Acknowledged => "pending",
            Join::Confirmed => "member",
        }
    }
}

/// The controllers' process group after a change.
#[derive(Debug, Clone, Copy, Default)]
pub struct Processes<'a> {
    pub running: &'a [NodeId],
    /// Nodes that have left the ring, not only the group.
    pub dead: &'a [NodeId],
    /// Those of them whose host reports that nothing listens on Corosync's port. Their resources are still running.
    pub hosts_up: &'a [NodeId],
    /// The others are leaving because they continued without this node, and may rejoin immediately.
    pub is_after_pause: bool,
}

/// How a controller has left the process group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Departure {
    Expected,
    /// Only the controller has exited.
    ControllerExit,
    /// Corosync has exited, and the host answers.
    CorosyncExit,
    /// The node continued without this one.
    AfterOwnPause,
    /// The node does not answer.
    Silence,
}

/// The state of a node's controller.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum Presence {
    #[default]
    Absent,
    Running,
    /// It is running, and this node, as DC, has permitted it to exit.
    Leaving,
    /// It has exited unexpectedly, and is waited for while its Corosync stays in the ring.
    ControllerGone {
        until_ms: u64,
    },
    /// Its host is up but out of the ring, and is waited for.
    CorosyncGone {
        until_ms: u64,
    },
}

/// One node.
#[derive(Debug, Clone, Default)]
pub struct Peer {
    pub id: NodeId,
    /// Empty until it is known.
    pub name: String,
    presence: Presence,
    /// Corosync reports its membership and the process group separately, in either order.
    is_in_ring: bool,
    /// When it last entered the ring of this controller, in ms.
    entered_ms: u64,
    /// Its controller has left together with its Corosync, which the membership may not show yet.
    has_left_ring: bool,
    /// The CIB has had an entry for it.
    was_listed: bool,
    join: Join,
    throttle: Option<Throttle>,
}

impl Peer {
    /// A node that Corosync cannot know.
    pub(crate) fn without_id(name: &str) -> Peer {
        Peer { name: name.to_string(), ..Peer::default() }
    }

    /// Whether it is in Corosync's membership.
    pub fn is_member(&self) -> bool {
        self.is_in_ring
    }

    /// Whether its controller is in the process group.
    pub fn is_running(&self) -> bool {
        matches!(self.presence, Presence::Running | Presence::Leaving)
    }

    /// Its daemon or its Corosync has crashed, and the cluster is waiting for it to restart.
    pub fn is_restarting(&self) -> bool {
        self.returns_by_ms().is_some()
    }

    pub(crate) fn returns_by_ms(&self) -> Option<u64> {
        match self.presence {
            Presence::ControllerGone { until_ms } | Presence::CorosyncGone { until_ms } => Some(until_ms),
            _ => None,
        }
    }

    pub(crate) fn was_listed(&self) -> bool {
        self.was_listed
    }

    pub(crate) fn may_leave(&self) -> bool {
        self.presence == Presence::Leaving
    }

    pub(crate) fn join(&self) -> Join {
        self.join
    }

    /// Its capacity, if it has reported any.
    pub(crate) fn throttle(&self) -> Option<Throttle> {
        self.throttle
    }
}

/// All cluster nodes, including this one.
#[derive(Debug)]
pub(crate) struct Peers {
    own: NodeId,
    nodes: BTreeMap<NodeId, Peer>,
}

impl Peers {
    pub fn new(config: &Config) -> Peers {
        let mut peers = Peers { own: config.id, nodes: BTreeMap::new() };
        for (id, name) in &config.nodes {
            peers.entry(*id).name = name.clone();
        }
        peers.entry(config.id).name = config.name.clone();
        peers
    }

    fn entry(&mut self, id: NodeId) -> &mut Peer {
        self.nodes.entry(id).or_insert_with(|| Peer { id, ..Peer::default() })
    }

    pub fn get(&self, id: NodeId) -> Option<&Peer> {
        self.nodes.get(&id)
    }

    pub fn by_name(&self, name: &str) -> Option<&Peer> {
        self.all().find(|peer| peer.name == name && !name.is_empty())
    }

    /// The node of this name, whether or not it is a cluster node.
    pub fn node(&self, name: &str) -> Node {
        self.by_name(name).map_or_else(|| Node::Named(name.to_string()), |peer| peer.id.into())
    }

    /// The node other than `id` that has this name. Host names ignore case.
    pub fn namesake(&self, id: NodeId, name: &str) -> Option<NodeId> {
        self.all().find(|peer| peer.id != id && peer.name.eq_ignore_ascii_case(name)).map(|peer| peer.id)
    }

    /// Empty if the name is not known.
    pub fn name(&self, id: NodeId) -> &str {
        self.get(id).map_or("", |peer| &peer.name)
    }

    /// Ordered by id.
    pub fn all(&self) -> impl Iterator<Item = &Peer> {
        self.nodes.values()
    }

    pub fn running(&self) -> impl Iterator<Item = &Peer> {
        self.all().filter(|peer| peer.is_running())
    }

    pub fn running_ids(&self) -> Vec<NodeId> {
        self.running().map(|peer| peer.id).collect()
    }

    pub fn is_running(&self, id: NodeId) -> bool {
        self.get(id).is_some_and(Peer::is_running)
    }

    pub fn is_member(&self, id: NodeId) -> bool {
        self.get(id).is_some_and(Peer::is_member)
    }

    /// Since when a member has been in one ring with this node, in ms.
    pub fn together_since_ms(&self, id: NodeId) -> u64 {
        self.get(id).map_or(u64::MAX, |peer| peer.entered_ms)
    }

    pub fn is_in_phase(&self, id: NodeId, phase: Join) -> bool {
        self.get(id).is_some_and(|peer| peer.join == phase)
    }

    /// The running nodes in one phase of the join.
    pub fn in_phase(&self, phase: Join) -> Vec<NodeId> {
        self.running().filter(|peer| peer.join == phase).map(|peer| peer.id).collect()
    }

    /// Whether this node has joined, and no other is still joining.
    pub fn are_integrated(&self) -> bool {
        self.running().all(|peer| matches!(peer.join, Join::Confirmed | Join::None))
            && self.is_in_phase(self.own, Join::Confirmed)
    }

    /// Whether another node is in the ring without a controller.
    pub fn has_member_without_controller(&self) -> bool {
        self.all().any(|peer| peer.is_in_ring && !peer.is_running() && peer.id != self.own)
    }

    pub(super) fn add(&mut self, id: NodeId) {
        self.entry(id);
    }

    pub(super) fn remove(&mut self, id: NodeId) {
        self.nodes.remove(&id);
    }

    pub(super) fn set_name(&mut self, id: NodeId, name: &str) {
        self.entry(id).name = name.to_string();
    }

    pub fn note_listed(&mut self, id: NodeId) {
        if let Some(peer) = self.nodes.get_mut(&id) {
            peer.was_listed = true;
        }
    }

    pub fn set_phase(&mut self, id: NodeId, phase: Join) {
        self.entry(id).join = phase;
    }

    pub fn reset_phases(&mut self) {
        for peer in self.nodes.values_mut() {
            peer.join = Join::None;
        }
    }

    pub fn set_throttle(&mut self, id: NodeId, throttle: Throttle) {
        self.entry(id).throttle = Some(throttle);
    }

    /// Records Corosync's membership; returns the nodes that have entered or left it.
    pub fn set_ring(&mut self, members: &[NodeId], now_ms: u64) -> Vec<NodeId> {
        for id in members {
            self.entry(*id);
        }

        let mut changed = Vec::new();
        for peer in self.nodes.values_mut().filter(|peer| peer.is_in_ring != members.contains(&peer.id)) {
            peer.is_in_ring = !peer.is_in_ring;
            if peer.is_in_ring {
                peer.entered_ms = now_ms;
            }
            // The whole node has gone silent, so waiting for its controller would only delay recovery.
            if !peer.is_in_ring && matches!(peer.presence, Presence::ControllerGone { .. }) {
                peer.presence = Presence::Absent;
            }
            changed.push(peer.id);
        }
        changed
    }

    pub fn arrive(&mut self, id: NodeId, now_ms: u64) {
        let peer = self.entry(id);
        if !peer.is_in_ring || peer.has_left_ring {
            peer.entered_ms = now_ms;
        }
        peer.has_left_ring = false;
        peer.presence = Presence::Running;
        peer.is_in_ring = true;
        peer.join = Join::None;
    }

    pub fn depart(&mut self, id: NodeId, how: Departure, now_ms: u64) {
        let is_own = id == self.own;
        let peer = self.entry(id);
        peer.presence = match how {
            Departure::Expected | Departure::Silence => Presence::Absent,
            Departure::ControllerExit => Presence::ControllerGone { until_ms: now_ms + RESTART_WAIT_MS },
            Departure::CorosyncExit | Departure::AfterOwnPause => {
                Presence::CorosyncGone { until_ms: now_ms + RETURN_WAIT_MS }
            }
        };
        peer.has_left_ring = !matches!(how, Departure::Expected | Departure::ControllerExit);
        peer.join = Join::None;
        if !is_own {
            peer.throttle = None;
        }
    }

    /// A node is leaving the ring although its host answers, so a wait for its controller continues.
    pub fn note_host_up(&mut self, id: NodeId) {
        let peer = self.entry(id);
        if let Presence::ControllerGone { until_ms } = peer.presence {
            peer.presence = Presence::CorosyncGone { until_ms };
        }
    }

    pub fn permit_leaving(&mut self, id: NodeId) {
        let peer = self.entry(id);
        if peer.is_running() {
            peer.presence = Presence::Leaving;
        }
    }

    pub fn stop_waiting_for(&mut self, id: NodeId) {
        let peer = self.entry(id);
        if peer.is_restarting() {
            peer.presence = Presence::Absent;
        }
    }

    /// The nodes outside the ring that are waited for.
    pub fn awaited_outside_ring(&self) -> Vec<NodeId> {
        self.all().filter(|peer| peer.is_restarting() && !peer.is_in_ring).map(|peer| peer.id).collect()
    }

    /// The earliest deadline for a controller to return.
    pub fn next_return_ms(&self) -> Option<u64> {
        self.all().filter_map(Peer::returns_by_ms).min()
    }

    /// Stops waiting for controllers that are overdue; returns their names.
    pub fn give_up_returns(&mut self, now_ms: u64) -> Vec<String> {
        let mut names = Vec::new();
        for peer in self.nodes.values_mut() {
            if peer.returns_by_ms().is_some_and(|until_ms| until_ms <= now_ms) {
                peer.presence = Presence::Absent;
                names.push(peer.name.clone());
            }
        }
        names
    }

    /// Makes this node the only member.
    pub fn isolate(&mut self) {
        for peer in self.nodes.values_mut() {
            let is_own = peer.id == self.own;
            peer.presence = if is_own { Presence::Running } else { Presence::Absent };
            peer.is_in_ring = is_own;
            peer.join = if is_own { Join::Confirmed } else { Join::None };
        }
    }
}
