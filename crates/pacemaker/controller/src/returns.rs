//! Nodes whose controller exited unexpectedly and returns.
//!
//! While a node's host is up, the cluster waits for its controller instead of fencing it
//! ([`Peer::returns_by_ms`](crate::Peer::returns_by_ms)). What happens then depends on what the node still knows:
//!
//! - With its history and transient attributes, it joins, and the actions that it is still running stay in flight.
//! - Without them, it is kept out for one transition, which fences it as upstream would have.
//! - If it joins although the state of some resources is unknown, they are probed before anything else happens.

use std::collections::{BTreeMap, BTreeSet};

use base::{NodeId, Task};
use cib_model::status::{NodeState, Record, ResourceHistory};
use executor::Operation;
use xml::{Document, Element};

use crate::core::{Controller, Env, Role};
use crate::event::TransitionKey;
use crate::fencing::has_fencing;
use crate::node_states::{is_expected_up, state_of};
use crate::peers::Join;
use crate::transition::{Action, Graph, Kind};

/// In a join request: whether the node has its state. Upstream and older releases of Relevo do not say.
const HAS_STATE: &str = "relevo_has_state";
/// In a join confirmation: the transition keys of the actions that the node has accepted and not finished.
const UNFINISHED: &str = "relevo_unfinished";
/// In a join confirmation: how long those actions may still take, in ms.
const UNFINISHED_MS: &str = "relevo_unfinished_ms";

/// What a node tells the DC when it joins.
#[derive(Debug)]
pub struct LocalState {
    /// Its `<lrm>` element.
    pub history: Document,
    /// The transition keys of the operations that are running or queued, recurring ones excepted.
    pub unfinished: Vec<String>,
    /// How long they may still take, in ms.
    pub unfinished_ms: u64,
}

impl LocalState {
    /// `unfinished` has each operation with the time that it has left, in ms.
    pub fn new<'a>(history: Document, unfinished: impl Iterator<Item = (&'a Operation, u64)>) -> LocalState {
        let mut state = LocalState { history, unfinished: Vec::new(), unfinished_ms: 0 };
        for (operation, left_ms) in unfinished {
            state.unfinished.push(operation.transition_key.clone());
            state.unfinished_ms = state.unfinished_ms.max(left_ms);
        }
        state
    }

    /// The attributes for a join confirmation.
    pub(crate) fn attributes(&self) -> Vec<(&'static str, String)> {
        if self.unfinished.is_empty() {
            return Vec::new();
        }
        vec![(UNFINISHED, self.unfinished.join(" ")), (UNFINISHED_MS, self.unfinished_ms.to_string())]
    }
}

/// A controller that has exited and has not completed its join again.
#[derive(Debug, Clone, Copy)]
struct Awaited {
    until_ms: u64,
    /// Its Corosync has exited too. Upstream always fences such a node.
    lost_corosync: bool,
}

/// The nodes that are returning.
#[derive(Debug, Default)]
pub(crate) struct Returns {
    /// This node has been a member, or has restored the state that it had as one.
    pub has_own_state: bool,
    /// The last DC that this node has lost.
    pub former_dc: Option<NodeId>,
    awaited: BTreeMap<NodeId, Awaited>,
    /// Nodes that returned without their state.
    excluded: BTreeSet<NodeId>,
    /// Nodes that left unexpectedly, until the state of all their resources is known again.
    unprobed: BTreeSet<NodeId>,
    /// Nodes that were running actions when they joined, and when the last of these times out.
    busy_until_ms: BTreeMap<NodeId, u64>,
}

impl Returns {
    /// A controller has exited unexpectedly. It is waited for until `until_ms`, if at all.
    pub fn note_exit(&mut self, id: NodeId, until_ms: Option<u64>, lost_corosync: bool) {
        self.unprobed.insert(id);
        if let Some(until_ms) = until_ms {
            self.awaited.insert(id, Awaited { until_ms, lost_corosync });
        }
    }

    pub fn is_awaited(&self, id: NodeId) -> bool {
        self.awaited.contains_key(&id)
    }

    /// Whether a transition must pause: its post-notifications are also for the node that is returning.
    pub fn pauses(&self, graph: &Graph) -> bool {
        !self.awaited.is_empty() && !graph.is_urgent()
    }

    pub fn poll_timeout(&self) -> Option<u64> {
        self.busy_until_ms.values().copied().min()
    }

    /// The attribute for this node's join request.
    pub fn attribute(&self) -> (&'static str, String) {
        (HAS_STATE, self.has_own_state.to_string())
    }

    /// Shows the excluded nodes to the scheduler as it would have seen them before they returned.
    pub fn hide_excluded(&self, mut view: Document) -> Document {
        for id in &self.excluded {
            if let Some(state) = state_of(&view, *id).map(Element::id) {
                view.set_attr(state, "crmd", "offline");
            }
        }
        view
    }
}

fn history_entries(state: Element<'_>) -> impl Iterator<Item = Record<'_>> {
    NodeState::new(state).histories().flat_map(ResourceHistory::records)
}

/// Whether a history entry is a start, stop or the like that has not ended.
fn is_change_in_flight(entry: Record<'_>) -> bool {
    entry.is_pending() && entry.task() != Some(Task::Monitor)
}

impl Controller {
    /// This node has restored its history and transient attributes.
    pub fn note_restored_state(&mut self) {
        self.returns.has_own_state = true;
    }

    /// Decides whether a node that asks to join must be fenced instead. Agents keep roles and scores in transient attributes,
    /// so without them even a probe can take a promoted instance for an unpromoted one.
    pub(crate) fn excludes(&mut self, env: &Env<'_>, id: NodeId, request: Element<'_>) -> bool {
        if !is_expected_up(env.cib, id) {
            self.returns.unprobed.remove(&id);
            self.returns.excluded.remove(&id);
            return false;
        }
        let Some(awaited) = self.returns.awaited.get(&id) else {
            return self.returns.excluded.contains(&id);
        };
        let has_state = request.attr(HAS_STATE).map_or(!awaited.lost_corosync, base::is_true);
        if has_state || !has_fencing(&env.options()) {
            return false;
        }
        let name = self.peers.entry(id).name.clone();
        self.log(&format!(
            "{name} has returned without its resource history and transient attributes: treating it as lost"
        ));
        self.returns.excluded.insert(id);
        self.request_transition(&format!("{name} returned without its state"));
        true
    }

    /// A node has confirmed its join. The actions that were sent to it before it crashed have failed, unless it is still
    /// running them or has their results.
    pub(crate) fn note_confirmation(&mut self, env: &Env<'_>, id: NodeId, message: Element<'_>) {
        match message.attr(UNFINISHED_MS).and_then(|text| text.parse::<u64>().ok()) {
            Some(ms) => self.returns.busy_until_ms.insert(id, env.now_ms.saturating_add(ms)),
            None => self.returns.busy_until_ms.remove(&id),
        };
        if self.returns.awaited.remove(&id).is_none() {
            return;
        }
        let results = crate::message::body(message).into_iter().flat_map(history_entries);
        let results = results.filter(|entry| !entry.is_pending());
        let keys = results.filter_map(|entry| entry.element().attr("transition-key"));
        let keys = keys.chain(message.attr(UNFINISHED).unwrap_or_default().split_whitespace());
        let own = keys.filter_map(TransitionKey::parse).filter(|key| key.uuid == self.config.uuid);
        let known: BTreeSet<(i32, i32)> = own.map(|key| (key.transition, key.action)).collect();
        let name = self.peers.entry(id).name.clone();
        for graph in &mut self.graphs {
            let sent =
                graph.running().filter(|action| action.kind == Kind::Resource && action.host() == name);
            let lost: Vec<i32> =
                sent.map(|action| action.id).filter(|action| !known.contains(&(graph.id, *action))).collect();
            for action in lost {
                graph.fail_lost(action);
            }
        }
        self.attempts.retain(|_, attempt| attempt.host != name);
    }

    /// Ends the waits whose reason has gone. Call before the transitions advance.
    pub(crate) fn follow_returns(&mut self, env: &Env<'_>) {
        for (id, awaited) in self.returns.awaited.clone() {
            let peer = self.peers.entry(id);
            let is_joining = match self.role {
                Role::Dc => peer.join != Join::None,
                // This node may yet become the DC that the other one joins.
                _ => env.now_ms < awaited.until_ms,
            };
            if peer.returns_by_ms.is_none() && !(peer.is_running && is_joining) {
                let name = peer.name.clone();
                self.returns.awaited.remove(&id);
                self.fail_actions_on(&name);
            }
        }
        let is_dc = self.role == Role::Dc;
        let is_running = |id: &NodeId| self.peers.0.get(id).is_some_and(|peer| peer.is_running);
        self.returns.excluded.retain(|id| is_dc && is_running(id));
        self.returns.busy_until_ms.retain(|id, until_ms| is_dc && is_running(id) && env.now_ms < *until_ms);
    }

    /// The DC has nothing left to do, so it could not or need not fence the excluded nodes. As upstream, it lets them join.
    pub(crate) fn admit_excluded(&mut self, env: &Env<'_>) {
        for id in std::mem::take(&mut self.returns.excluded) {
            self.offer(env, id);
        }
    }

    /// Fencing has failed. Upstream does not try again once the target has rejoined, so an excluded node joins and is probed.
    pub(crate) fn admit_unfenced(&mut self, env: &Env<'_>, node: &str) {
        let is_target = |id: &NodeId| self.peers.0.get(id).is_some_and(|peer| peer.name == node);
        if let Some(id) = self.returns.excluded.iter().copied().find(is_target) {
            self.returns.excluded.remove(&id);
            self.offer(env, id);
        }
    }

    /// Whether scheduling must wait for actions that an earlier transition began. The scheduler would repeat a pending start,
    /// and take a pending promotion for a complete one. The former DC would have waited too, but recovery from the
    /// loss of that DC does not, as upstream.
    pub(crate) fn awaits_earlier_actions(&self, env: &Env<'_>) -> bool {
        let states = self.returns.busy_until_ms.keys().filter_map(|id| state_of(env.cib, *id));
        let is_lost =
            |id: NodeId| is_expected_up(env.cib, id) && self.peers.running().all(|peer| peer.id != id);
        states.flat_map(history_entries).any(is_change_in_flight)
            && !self.returns.former_dc.is_some_and(is_lost)
    }

    /// Reduces a graph to its probes and fencing, if it probes a node that has returned. The scheduler orders only starts
    /// after probes. It computes promotions and stops as if nothing ran on that node.
    pub(crate) fn probes_of_returned_nodes(&mut self, graph: &Document, id: i32) -> Option<Graph> {
        let peers = self.returns.unprobed.iter().filter_map(|id| self.peers.0.get(id));
        let returned: BTreeSet<&str> =
            peers.filter(|peer| peer.join == Join::Confirmed).map(|peer| peer.name.as_str()).collect();
        if returned.is_empty() {
            return None;
        }
        let is_probe = |action: &Action| action.is_probe() && returned.contains(action.node.as_str());
        if Graph::read_some(graph, id, is_probe).len() == 0 {
            let has_joined =
                |id: &NodeId| self.peers.0.get(id).is_some_and(|peer| peer.join == Join::Confirmed);
            self.returns.unprobed.retain(|id| !has_joined(id));
            return None;
        }
        // A probe may have to wait for the unfencing of its node, and the fencing of a lost node waits for nothing.
        let is_fencing = |action: &Action| {
            let is_lost = self.peers.by_name(&action.node).is_some_and(|peer| !peer.is_running);
            action.kind == Kind::Controller
                && action.operation == Task::Fence
                && (is_lost || returned.contains(action.node.as_str()))
        };
        let probes = Graph::read_some(graph, id, |action| is_probe(action) || is_fencing(action));
        let names = Vec::from_iter(returned).join(" ");
        self.log(&format!("Transition {id} only probes: the state of resources on {names} is unknown"));
        self.wants_transition = Some(format!("Probed {names}"));
        Some(probes)
    }
}
