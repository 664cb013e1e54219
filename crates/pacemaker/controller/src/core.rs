//! The state machine: roles, inputs, outputs, and when to ask the scheduler.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use base::NodeId;
use base::iso8601::{Moment, Zone};
use cib::{Operation, options};
use cib_model::ClusterOptions;
use xml::{Document, Element};

use crate::attribute_waits::Waits;
use crate::election::{Age, Election};
use crate::event;
use crate::fence_race::{FenceRace, RecentOperations};
use crate::fencing::Fenced;
use crate::invariants::ActiveNodes;
use crate::isolation::Eviction;
use crate::log::Level;
use crate::message::Messages;
use crate::node_states::may_go;
use crate::peers::{Join, Peers};
use crate::quorum::QuorumHistory;
use crate::quorum_loss::QuorumLoss;
use crate::remote_nodes::Attempt;
use crate::returns::Returns;
use crate::shutdown::Escalation;
use crate::stop_retry::StopRetry;
use crate::transition::{Graph, Kind};

/// How long a starting node without a DC waits for a join offer when all configured nodes are present, in ms.
pub(crate) const OFFER_WAIT_MS: u64 = 60;
/// How long the DC waits for answers to its offers before it goes on without a node, in ms, unless
/// `join-integration-timeout` says otherwise (default as in upstream).
pub(crate) const JOIN_TIMEOUT_MS: u64 = 180_000;
/// Default of `join-finalization-timeout`, in ms.
pub(crate) const FINALIZATION_TIMEOUT_MS: u64 = 30 * 60_000;
/// How long scheduling waits for an attribute that we asked for to appear, in ms.
const ATTRIBUTE_WAIT_MS: u64 = 500;
/// How long scheduling waits for Corosync to report that a lost node has left, in ms.
const MEMBERSHIP_WAIT_MS: u64 = 5_000;
/// How long scheduling waits after regaining quorum for the controllers of the returning nodes, in ms. They appear with the
/// next process group change, and may be running resources.
const REUNION_WAIT_MS: u64 = 500;
/// How long the cluster waits for a controller that exited unexpectedly on a node that is still up, in ms. Its resources
/// keep running meanwhile, so starting them elsewhere would run them twice, and a supervisor restarts a crashed daemon
/// sooner.
const RETURN_WAIT_MS: u64 = 5_000;
/// The same wait if the node's Corosync is still in the ring, in ms. Pacemaker fences nothing when only `pacemakerd` crashes,
/// so this leaves time for a core dump and for several attempts to restart it on a busy host.
const RESTART_WAIT_MS: u64 = 20_000;
/// Default of `cluster-recheck-interval`, in ms.
const DEFAULT_RECHECK_MS: u64 = 15 * 60_000;

/// Static configuration of this node and cluster.
#[derive(Debug, Clone)]
pub struct Config {
    pub id: NodeId,
    pub name: String,
    pub cluster_name: String,
    /// Ids and names of the configured nodes.
    pub nodes: Vec<(NodeId, String)>,
    /// Text for `dc-version`.
    pub version: String,
    /// Identifies this controller's transitions (a random UUID).
    pub uuid: String,
}

/// The time and the CIB during a call.
#[derive(Debug, Clone, Copy)]
pub struct Env<'a> {
    /// Monotonic time in ms.
    pub now_ms: u64,
    /// Seconds since 1970, for display, attributes and rules only.
    pub wall_s: i64,
    pub zone: Zone,
    pub age: Age,
    pub cib: &'a Document,
    /// The generation of this copy of the CIB. It decides which copy wins when nodes join, so it must be accurate from the
    /// first message.
    pub generation: cib::Generation,
}

impl Env<'_> {
    /// The cluster options, as the scheduler would evaluate them now.
    pub fn options(&self) -> ClusterOptions {
        ClusterOptions::of(self.cib, Moment { epoch_s: self.wall_s, zone: self.zone })
    }

    /// A cluster option that is a duration, in ms; `None` if it is unset or 0. `names` has its present and former name.
    pub(crate) fn duration_ms(&self, names: &[&str]) -> Option<u64> {
        let options = self.options();
        names.iter().find_map(|name| options.interval_ms(name)).filter(|ms| *ms > 0)
    }

    pub(crate) fn transition_delay_ms(&self) -> Option<u64> {
        self.duration_ms(&["transition-delay", "crmd-transition-delay"])
    }

    pub fn scheduler_options(&self) -> scheduler::Settings {
        scheduler::Settings { now_s: self.wall_s, zone: self.zone, ..scheduler::Settings::default() }
    }
}

#[cfg(test)]
impl<'a> Env<'a> {
    pub(crate) fn at_rest(cib: &'a Document, wall_s: i64) -> Self {
        let (age, generation) = (Age { seconds: 0, nanoseconds: 0 }, cib::Generation::default());
        Env { now_ms: 0, wall_s, zone: Zone::default(), age, cib, generation }
    }
}

/// An action for the driver. Actions must be performed in order.
#[derive(Debug)]
pub enum Output {
    /// To one node's controller, or to all.
    Send { host: Option<String>, message: Document },
    /// An ordered change of the CIB; answer with [`Controller::handle_cib_reply`].
    Cib { call: u32, operation: Operation, section: Option<String>, options: u32, data: Option<Document> },
    /// Sync our CIB to all nodes.
    SyncOurs,
    /// Ask a node to distribute its CIB.
    SyncFrom(String),
    /// Run the scheduler on the current CIB; answer with [`Controller::handle_graph`].
    Schedule(u32),
    /// Set (or with `None` delete) a transient attribute. `value` may be `value++`.
    Attribute { node: String, name: String, value: Option<String> },
    /// Clear the failures of a resource on a node: (resource, node, operation and interval).
    ClearFailures { resource: String, node: String, operation: Option<(String, u64)> },
    /// Fence a node, or unfence it with `on`; answer with [`Controller::handle_fenced`].
    Fence { action: i32, node: String, how: String, delay_s: i64, digests: [Option<String>; 2] },
    /// A remote node runs nothing any more: drop its attributes, and tell the other nodes.
    RemoteDown(String),
    /// Save this for the next controller on this node ([`Controller::restore_fence_race`]); `None` discards it.
    SaveFenceRace(Option<FenceRace>),
    /// This node is isolated and exiting, and has given up stopping these resources: they may still be running.
    StillRuns(Vec<String>),
    /// Reset this host immediately, as required by `no-quorum-policy`.
    SelfFence,
    /// The daemon may exit.
    Exit,
    /// A line for the log.
    Log(Level, String),
}

/// The controller's current role.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Not in the process group yet.
    Starting,
    /// Looking for a DC.
    Seeking,
    /// Another node is the DC.
    Member,
    /// The DC.
    Dc,
}

/// A better copy of the CIB that the DC waits for.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SyncWait {
    /// The node that claims to have it.
    pub node: NodeId,
    pub until_ms: u64,
}

/// The controller of one node.
#[derive(Debug)]
pub struct Controller {
    pub(crate) config: Config,
    pub(crate) role: Role,
    pub(crate) dc: Option<NodeId>,
    pub(crate) peers: Peers,
    pub(crate) election: Election,
    pub(crate) messages: Messages,
    pub(crate) outputs: VecDeque<Output>,
    pub(crate) quorate: bool,
    pub(crate) quorum: QuorumHistory,
    pub(crate) join_id: u32,
    /// When `join-integration-timeout` and `join-finalization-timeout` expire.
    pub(crate) join_deadline_ms: Option<u64>,
    pub(crate) finalization_deadline_ms: Option<u64>,
    pub(crate) seek_deadline_ms: Option<u64>,
    pub(crate) sync_wait: Option<SyncWait>,
    /// The DC knows which CIB we have, and has accepted us.
    pub(crate) is_accepted: bool,
    pub(crate) claims: crate::cib_selection::Claims,
    /// The feature set that we announce: that of the cluster we are in.
    pub(crate) feature_set: String,
    pub(crate) shutting_down: bool,
    pub(crate) escalation: Escalation,
    pub(crate) is_instant: Option<fn(&executor::Operation) -> bool>,
    /// Transitions in progress: the regular one, and urgent stops on another node.
    pub(crate) graphs: Vec<Graph>,
    pub(crate) eviction: Option<Eviction>,
    /// By remote node.
    pub(crate) attempts: BTreeMap<String, Attempt>,
    pub(crate) quorum_loss_state: QuorumLoss,
    pub(crate) fenced: Fenced,
    pub(crate) returns: Returns,
    /// SBD runs on this node.
    pub(crate) has_watchdog: bool,
    /// The other nodes left because they continued without us, and we have no DC yet.
    pub(crate) has_stalled: bool,
    /// Corosync is permanently gone, and we are stopping the local resources.
    pub(crate) is_alone: bool,
    pub(crate) stop_retry_state: StopRetry,
    pub(crate) recent_operations: RecentOperations,
    pub(crate) ring_since_ms: Option<u64>,
    /// An action was refused; the scheduler does not run again before this time.
    pub(crate) refused_until_ms: Option<u64>,
    pub(crate) wants_transition: Option<String>,
    /// Something has changed since `transition-delay` last started.
    restarts_delay: bool,
    delayed_until_ms: Option<u64>,
    scheduling: Option<u32>,
    counter: u32,
    calls: BTreeSet<u32>,
    next_call: u32,
    recheck_ms: Option<u64>,
    pub(crate) attribute_waits: Waits,
    pub(crate) membership_wait_ms: Option<u64>,
    /// How often the CIB was corrected for the pending scheduler run.
    pub(crate) corrections: u32,
    pub(crate) logged_state: &'static str,
}

impl Controller {
    pub fn new(config: Config) -> Self {
        let mut peers = Peers::default();
        for (id, name) in &config.nodes {
            peers.entry(*id).name = name.clone();
        }
        peers.entry(config.id).name = config.name.clone();
        Controller {
            config,
            role: Role::Starting,
            dc: None,
            peers,
            election: Election::default(),
            messages: Messages::new(),
            outputs: VecDeque::new(),
            quorate: false,
            quorum: QuorumHistory::default(),
            join_id: 0,
            join_deadline_ms: None,
            finalization_deadline_ms: None,
            seek_deadline_ms: None,
            sync_wait: None,
            is_accepted: false,
            has_watchdog: false,
            claims: crate::cib_selection::Claims::default(),
            feature_set: base::CRM_FEATURE_SET.to_string(),
            shutting_down: false,
            escalation: Escalation::Off,
            is_instant: None,
            graphs: Vec::new(),
            eviction: None,
            attempts: BTreeMap::new(),
            quorum_loss_state: QuorumLoss::default(),
            fenced: Fenced::default(),
            returns: Returns::default(),
            has_stalled: false,
            is_alone: false,
            stop_retry_state: StopRetry::default(),
            recent_operations: RecentOperations::default(),
            ring_since_ms: None,
            refused_until_ms: None,
            wants_transition: None,
            restarts_delay: false,
            delayed_until_ms: None,
            scheduling: None,
            counter: 0,
            calls: BTreeSet::new(),
            next_call: 1,
            recheck_ms: None,
            attribute_waits: Waits::default(),
            membership_wait_ms: None,
            corrections: 0,
            logged_state: "S_STARTING",
        }
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// When [`Controller::handle_timeout`] is due, in ms of the monotonic clock.
    pub fn poll_timeout(&self) -> Option<u64> {
        [
            self.seek_deadline_ms,
            self.join_deadline_ms,
            self.finalization_deadline_ms,
            self.delayed_until_ms,
            self.quorum.deferred_until_ms,
            self.escalation.deadline_ms(),
            self.election.deadline_ms(),
            self.graphs.iter().filter_map(Graph::deadline_ms).min(),
            self.recheck_ms.filter(|_| self.role == Role::Dc),
            self.sync_wait.map(|wait| wait.until_ms),
            self.membership_wait_ms,
            self.quorum_loss_state.others_until_ms,
            self.peers.next_return_ms(),
            self.returns.poll_timeout(),
            self.attribute_waits.next_ms(),
            self.stop_retry_state.next_ms,
            self.refused_until_ms,
            self.next_attempt_deadline_ms(),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    pub fn role(&self) -> Role {
        self.role
    }

    pub fn is_dc(&self) -> bool {
        self.role == Role::Dc
    }

    /// Name of the DC, if one is known.
    pub fn dc_name(&self) -> Option<&str> {
        self.dc.and_then(|id| self.peers.0.get(&id)).map(|peer| peer.name.as_str())
    }

    pub fn is_quorate(&self) -> bool {
        self.quorate
    }

    /// Whether a node was permitted to shut down.
    pub fn is_expected_to_go(&self, env: &Env<'_>, id: NodeId) -> bool {
        self.peers.0.get(&id).is_some_and(|peer| peer.is_leaving) || may_go(env.cib, id)
    }

    pub fn peers(&self) -> impl Iterator<Item = &crate::Peer> {
        self.peers.0.values()
    }

    /// The state's name as `crmadmin` shows it.
    pub fn state_name(&self) -> &'static str {
        match self.role {
            Role::Starting => "S_STARTING",
            Role::Seeking if self.election.is_running() => "S_ELECTION",
            Role::Seeking => "S_PENDING",
            Role::Member => "S_NOT_DC",
            Role::Dc if !self.is_integrated() => "S_INTEGRATION",
            Role::Dc if !self.graphs.is_empty() => "S_TRANSITION_ENGINE",
            Role::Dc if self.scheduling.is_some() || self.wants_transition.is_some() => "S_POLICY_ENGINE",
            Role::Dc if self.quorum.deferred_until_ms.is_some() => "S_POLICY_ENGINE",
            Role::Dc => "S_IDLE",
        }
    }

    /// Whether the cluster is idle, which is what tools wait for.
    pub fn is_idle(&self) -> bool {
        match self.role {
            Role::Dc => self.state_name() == "S_IDLE",
            Role::Member => true,
            _ => false,
        }
    }

    /// Updates the list of configured nodes.
    pub fn know_nodes(&mut self, nodes: &[(NodeId, String)]) {
        self.config.nodes = nodes.to_vec();
        for (id, name) in nodes {
            self.peers.set_name(*id, name);
        }
    }

    /// Corosync's membership. Nodes that are not listed are gone.
    pub fn handle_membership(&mut self, env: &Env<'_>, members: &[NodeId], quorate: bool) {
        let quorum_changed = self.quorate != quorate;
        self.quorate = quorate;
        for id in members {
            self.peers.entry(*id);
        }
        self.update_fence_race(env, members);
        let mut changed = Vec::new();
        for peer in self.peers.0.values_mut() {
            let now = members.contains(&peer.id);
            if peer.is_member != now {
                peer.is_member = now;
                // When Corosync is back, the daemon follows soon; the node's resources keep running until then.
                if !now && !peer.is_host_up {
                    peer.returns_by_ms = None;
                }
                changed.push(peer.id);
            }
        }
        self.log_membership(&changed);
        if quorum_changed {
            self.log_quorum();
        }
        self.update_membership_wait(env);
        match (quorum_changed, quorate) {
            (true, false) => self.quorum_lost(env),
            (true, true) => {
                self.quorum_gained(env);
                self.end_quorum_loss(env);
                let is_here = |id: &NodeId| self.peers.0.get(id).is_some_and(|peer| peer.is_running);
                if self.role == Role::Dc && !members.iter().all(is_here) {
                    self.membership_wait_ms.get_or_insert(env.now_ms + REUNION_WAIT_MS);
                }
            }
            _ => {}
        }
        if self.role == Role::Dc {
            if quorum_changed {
                self.write_root(env, &[("have-quorum", if quorate { "1" } else { "0" })]);
                self.request_transition("Quorum changed");
            }
            let others: Vec<NodeId> = changed.into_iter().filter(|id| *id != self.config.id).collect();
            let known = self.without_unseen(env, &others);
            if !others.is_empty() {
                self.write_node_states(env, &known, "peer_update_callback");
                self.request_transition("Membership changed");
            }
        }
        self.progress(env);
    }

    /// The controllers in our process group; `dead` are those whose whole node has left.
    pub fn handle_processes(&mut self, env: &Env<'_>, running: &[NodeId], dead: &[NodeId]) {
        let (mut joined, mut left) = (Vec::new(), Vec::new());
        let mut is_any_silent = false;
        for id in running {
            let peer = self.peers.entry(*id);
            if !peer.is_running {
                peer.is_running = true;
                peer.has_run = true;
                peer.is_member = true;
                peer.is_leaving = false;
                peer.is_host_up = false;
                peer.returns_by_ms = None;
                peer.join = Join::None;
                self.fenced.forget(&peer.name);
                joined.push(*id);
            }
        }
        for peer in self.peers.0.values_mut() {
            if peer.is_running && !running.contains(&peer.id) {
                // Nodes that continued without us are not down. In a two-node cluster, a quick Corosync restart looks the
                // same.
                peer.is_host_up |= self.has_stalled;
                let is_host_up = !dead.contains(&peer.id) || peer.is_host_up;
                let wait_ms = if peer.is_host_up { RETURN_WAIT_MS } else { RESTART_WAIT_MS };
                let is_unexpected = !peer.is_leaving && !may_go(env.cib, peer.id);
                is_any_silent |= is_unexpected && !is_host_up;
                peer.returns_by_ms = (is_unexpected && is_host_up).then_some(env.now_ms + wait_ms);
                if is_unexpected {
                    self.returns.note_exit(peer.id, peer.returns_by_ms, peer.is_host_up && !self.has_stalled);
                }
                peer.is_running = false;
                peer.throttle = peer.throttle.filter(|_| peer.id == self.config.id);
                peer.join = Join::None;
                left.push(peer.id);
            }
        }
        joined.iter().for_each(|id| self.set_fence_race(*id, None));
        if dead.iter().any(|id| self.peers.0.get(id).is_some_and(|peer| peer.is_member)) {
            self.membership_wait_ms = Some(env.now_ms + MEMBERSHIP_WAIT_MS);
        }
        self.update_membership_wait(env);
        if is_any_silent {
            self.delay_takeover(env);
        }
        if self.role == Role::Starting && running.contains(&self.config.id) {
            self.log("Pacemaker controller successfully started and accepting connections");
            self.start_seeking(env);
        }
        self.log_departures(env, &left);
        self.peers_left(env, &left);
        self.peers_joined(env, &joined);
        self.progress(env);
    }

    fn peers_left(&mut self, env: &Env<'_>, left: &[NodeId]) {
        if left.is_empty() {
            return;
        }
        let lost_candidate = self.dc.is_none() && left.iter().any(|id| self.election.has_conceded(*id));
        for id in left {
            self.election.forget(*id);
            let name = self.peers.0.get(id).map(|peer| peer.name.clone()).unwrap_or_default();
            // The agents of a crashed daemon keep running, and its successor reports their results.
            if !self.returns.is_awaited(*id) {
                self.fail_actions_on(&name);
            }
        }
        if self.has_stalled {
            self.wait_for_others(env);
            return self.stop_after_stall(env, left.len());
        }
        if self.dc.is_some_and(|dc| left.contains(&dc)) {
            self.log(&format!("Our peer on the DC ({}) is dead", self.dc_name().unwrap_or_default()));
            self.returns.former_dc = self.dc.take();
            self.start_election(env);
        } else if lost_candidate && !self.election.is_running() {
            // The candidate's join offer will never arrive, and no other node is waiting for one.
            self.log("Lost the DC candidate: starting an election");
            self.start_election(env);
        } else if self.role == Role::Dc {
            self.write_node_states(env, &self.without_unseen(env, left), "peer_update_callback");
            self.forget_attributes_of(left);
            self.request_transition("Peer left");
        }
        if self.election.is_running() {
            self.check_election(env);
        }
    }

    /// Requests a scheduler run, which starts as soon as nothing blocks it.
    pub fn request_transition(&mut self, reason: &str) {
        if self.role == Role::Dc {
            self.wants_transition.get_or_insert_with(|| reason.to_string());
            self.restarts_delay = true;
            self.graphs.iter_mut().for_each(|graph| graph.abort(reason));
        }
    }

    /// Whether [`Controller::handle_cib_change`] needs the patch.
    pub fn reads_changes(&self) -> bool {
        self.role == Role::Dc || self.is_stopping_without_quorum()
    }

    /// Handles an applied CIB change; `env.cib` is the resulting state and `patch` the diff. `is_replaced`: the status
    /// section was replaced by that of another copy.
    pub fn handle_cib_change(&mut self, env: &Env<'_>, patch: Option<Element<'_>>, is_replaced: bool) {
        debug_assert!(patch.is_some() || !self.reads_changes(), "Unprocessed CIB change");
        if let Some(patch) = patch {
            self.read_change(env, patch, is_replaced);
        }
        self.progress(env);
    }

    fn read_change(&mut self, env: &Env<'_>, patch: Element<'_>, is_replaced: bool) {
        if self.role == Role::Dc {
            let found = event::digest(patch, env.cib, &self.graphs);
            for (node, name) in &found.attributes {
                self.attribute_waits.end(node, name);
            }
            self.await_cleanups(env, &found);
            for mut result in found.results {
                result.is_repeated |= is_replaced;
                self.handle_result(env, &result);
            }
            if let Some(reason) = found.reason {
                self.request_transition(&reason);
            }
            self.confirm_removals(&found.removals);
            if self.is_claimed_by_another(env) {
                self.request_transition("DC or quorum in the CIB is out of date");
            }
        } else if self.is_stopping_without_quorum() {
            self.continue_quorum_loss(env, patch);
        }
    }

    pub(crate) fn wait_for_attribute(&mut self, env: &Env<'_>, node: &str, name: &str) {
        let id = self.peers.by_name(node).map_or_else(|| node.to_string(), |peer| peer.id.to_string());
        self.attribute_waits.add(&id, name, env.now_ms + ATTRIBUTE_WAIT_MS);
    }

    /// Handles the reply to one of our CIB changes.
    pub fn handle_cib_reply(&mut self, env: &Env<'_>, call: u32, error: Option<base::CibError>) {
        self.calls.remove(&call);
        if let Some(error) = error.filter(|error| *error != base::CibError::NotFound) {
            self.log(&format!("CIB update failed: {error}"));
        }
        self.progress(env);
    }

    /// Handles the scheduler's result: the graph, and when to recheck (ms from now).
    pub fn handle_graph(&mut self, env: &Env<'_>, id: u32, graph: &Document, recheck_ms: Option<u64>) {
        if self.take_eviction(id, graph) || self.take_quorum_loss_graph(env, id, graph) {
            return self.progress(env);
        }
        if self.scheduling != Some(id) {
            return;
        }
        self.scheduling = None;
        self.quorum.deferred_until_ms = None;
        let regular = env.options().interval_ms("cluster-recheck-interval");
        let regular = regular.unwrap_or(DEFAULT_RECHECK_MS);
        let wait = [recheck_ms, Some(regular).filter(|ms| *ms > 0)].into_iter().flatten().min();
        self.recheck_ms = wait.map(|ms| env.now_ms.saturating_add(ms.max(1)));
        // If the input changed during the run, the graph may be stale: rerun the scheduler instead of executing it.
        if self.role == Role::Dc && self.wants_transition.is_none() {
            // An isolated node has no peers to fence or shut down.
            let probes = self.probes_of_returned_nodes(graph, id as i32);
            let mut graph = probes.unwrap_or_else(|| {
                Graph::read_some(graph, id as i32, |a| !self.is_alone || a.kind != Kind::Controller)
            });
            graph.holders = ActiveNodes::of(env.cib, &graph.starts());
            self.hold_unreachable_nodes(&mut graph);
            if self.defers_fencing(env, &graph) {
                self.log(&format!(
                    "Deferring transition {id}: nodes scheduled for fencing may be about to join"
                ));
            } else if graph.len() > 0 && (!self.is_alone || graph.has_orders()) {
                self.begin_graph(graph);
            } else if self.is_alone {
                self.leave_or_try_again(env);
            }
            self.stop_retry_state.note_answer();
        }
        self.progress(env);
    }

    /// The scheduler failed; retry at the next recheck.
    pub fn handle_scheduler_failure(&mut self, env: &Env<'_>, id: u32, reason: &str) {
        let nothing = Document::new("transition_graph");
        if self.take_eviction(id, &nothing) || self.take_quorum_loss_graph(env, id, &nothing) {
            return self.progress(env);
        }
        if self.scheduling == Some(id) {
            self.scheduling = None;
            self.recheck_ms = Some(env.now_ms + DEFAULT_RECHECK_MS);
            self.log_at(Level::Error, format!("Could not calculate transition {id}: {reason}"));
        }
    }

    pub fn handle_timeout(&mut self, env: &Env<'_>) {
        let now = env.now_ms;
        let due = |at: Option<u64>| at.is_some_and(|at| at <= now);
        if due(self.seek_deadline_ms) {
            self.seek_deadline_ms = None;
            self.seek_expired(env);
        }
        if due(self.election.deadline_ms()) {
            self.election_expired(env);
        }
        if due(self.finalization_deadline_ms) {
            self.finalization_deadline_ms = None;
            self.finalization_expired(env);
        }
        if due(self.escalation.deadline_ms()) {
            self.escalation = Escalation::Overdue;
        }
        if due(self.quorum.deferred_until_ms) {
            self.quorum.deferred_until_ms = None;
            self.request_transition("Absent nodes did not join");
        }
        self.delayed_until_ms.take_if(|at| *at <= now);
        if due(self.join_deadline_ms) {
            self.join_deadline_ms = None;
            self.join_expired(env);
        }
        if due(self.sync_wait.map(|wait| wait.until_ms)) {
            self.copy_is_overdue(env);
        }
        if due(self.membership_wait_ms) {
            self.membership_wait_ms = None;
        }
        self.quorum_loss_state.others_until_ms.take_if(|at| *at <= now);
        for name in self.peers.give_up_returns(now) {
            self.log(&format!("The controller on {name} did not return in time: scheduling without it"));
        }
        self.attribute_waits.expire(now);
        if due(self.stop_retry_state.next_ms) {
            self.try_again();
        }
        if due(self.refused_until_ms) {
            self.refused_until_ms = None;
            self.request_transition("Action refused");
        }
        if due(self.recheck_ms) {
            self.recheck_ms = None;
            self.request_transition("Cluster recheck timer expired");
        }
        self.expire_actions(env);
        self.progress(env);
    }

    fn update_membership_wait(&mut self, _env: &Env<'_>) {
        let pending =
            self.peers.0.values().any(|peer| peer.is_member && !peer.is_running && peer.id != self.config.id);
        if !pending {
            self.membership_wait_ms = None;
        }
    }

    /// Advances the join, the transition and the next scheduler run as far as possible.
    pub(crate) fn progress(&mut self, env: &Env<'_>) {
        self.advance(env);
        self.log_state();
    }

    fn advance(&mut self, env: &Env<'_>) {
        self.follow_returns(env);
        self.detach_slow_attempts(env);
        self.run_graphs(env);
        if self.role != Role::Dc {
            return;
        }
        self.progress_join(env);
        if self.graphs.is_empty() && std::mem::take(&mut self.restarts_delay) {
            let delay_ms = env.transition_delay_ms().filter(|_| !self.is_alone);
            self.delayed_until_ms = delay_ms.map(|ms| env.now_ms.saturating_add(ms));
        }
        let waiting = self.scheduling.is_some()
            || self.delayed_until_ms.is_some()
            || !self.graphs.is_empty()
            || self.eviction.is_some()
            || !self.calls.is_empty()
            || !self.attribute_waits.is_empty()
            || self.membership_wait_ms.is_some()
            || self.quorum_loss_state.is_awaited()
            || self.peers.next_return_ms().is_some()
            || self.refused_until_ms.is_some()
            || !self.is_integrated();
        if waiting {
            return;
        }
        if self.wants_transition.is_none() {
            return self.admit_excluded(env);
        }
        if self.awaits_earlier_actions(env) || self.corrects_cib(env) {
            return;
        }
        if let Some(reason) = self.wants_transition.take() {
            self.corrections = 0;
            let scheduler_run = self.next_scheduler_run();
            self.scheduling = Some(scheduler_run);
            self.log(&format!("Calculating transition {scheduler_run}: {reason}"));
            self.outputs.push_back(Output::Schedule(scheduler_run));
        }
    }

    pub(crate) fn next_scheduler_run(&mut self) -> u32 {
        self.counter += 1;
        self.counter
    }

    /// Stops waiting for reports from other nodes.
    pub(crate) fn forget_waits(&mut self) {
        self.scheduling = None;
        self.calls.clear();
        self.attribute_waits.clear();
        self.membership_wait_ms = None;
        self.refused_until_ms = None;
    }

    pub(crate) fn change_cib(
        &mut self,
        operation: Operation,
        section: Option<&str>,
        bits: u32,
        data: Option<Document>,
    ) {
        let call = self.next_call;
        self.next_call = self.next_call.wrapping_add(1).max(1);
        self.calls.insert(call);
        let options = bits | options::QUORUM_OVERRIDE;
        self.outputs.push_back(Output::Cib {
            call,
            operation,
            section: section.map(str::to_string),
            options,
            data,
        });
    }
}
