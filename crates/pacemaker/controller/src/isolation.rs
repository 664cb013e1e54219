//! A node was isolated from the others while its resources kept running: its Corosync exited, or it stalled.
//!
//! - Another node's Corosync is gone while its host is up: the others wait for it, as for a crashed daemon
//!   ([`Controller::note_hosts_that_answer`]).
//! - The local Corosync is permanently gone: this node stops its resources ([`Controller::handle_corosync_lost`]).
//! - The others continued without this node, because it stalled or did not receive their messages: it reports that
//!   ([`Controller::handle_own_pause`]), and their DC first has it stop the resources that they have taken over.

use std::collections::BTreeSet;

use base::NodeId;
use base::iso8601::Moment;
use cib_model::nvset::{NvPair, SetKind, append_pair, pairs_below};
use cib_model::resource::Resource;
use cib_model::rules::RuleInput;
use cib_model::status::{self, Activity, NodeState};
use xml::{Document, Element};

use crate::active::presumed_activity;
use crate::core::{Controller, Env, OFFER_WAIT_MS, Output, Role};
use crate::peers::Join;
use crate::stop_retry::StopRetry;
use crate::transition::{Action, Graph, Kind, Purpose};

/// Marks the announcement of a controller that stalled. Upstream Pacemaker treats it as an ordinary announcement.
pub(crate) const STALLED_MARK: &str = "relevo-stood-still";
/// Cluster options that make the scheduler stop all resources on what it sees as the only node.
const STOP_ALL: [(&str, &str); 5] = [
    ("stop-all-resources", "true"),
    ("stonith-enabled", "false"),
    ("fencing-enabled", "false"),
    ("no-quorum-policy", "ignore"),
    ("startup-fencing", "false"),
];

/// The resources that a node must stop.
#[derive(Debug)]
pub(crate) struct Eviction {
    scheduler_run: u32,
    node: NodeId,
    resources: BTreeSet<String>,
}

impl Controller {
    /// Call before [`Controller::handle_processes`]: these nodes are leaving the ring because their hosts report that
    /// nothing listens on the Corosync port. The hosts are up, so their resources are still running.
    pub fn note_hosts_that_answer(&mut self, nodes: &[NodeId]) {
        for id in nodes {
            self.peers.entry(*id).is_host_up = true;
        }
    }

    /// Call before [`Controller::handle_processes`]: the other nodes are leaving because they continued without this one,
    /// and may rejoin immediately.
    pub fn handle_own_pause(&mut self) {
        self.has_stalled = true;
        self.quorum_loss_state.is_after_pause = true;
    }

    /// The others continued without this node. It must report to their DC before it does anything.
    pub(crate) fn wait_for_others(&mut self, env: &Env<'_>) {
        self.log(
            "The other nodes formed a membership without this node: querying which resources they took over",
        );
        self.election.stop();
        self.resign();
        self.seek_deadline_ms = Some(env.now_ms + OFFER_WAIT_MS);
        self.wait_after_pause(env);
    }

    /// The input CIB for a scheduler run.
    #[must_use]
    pub fn scheduler_input(&self, scheduler_run: u32, cib: &Document) -> Document {
        if let Some(view) = self.quorum_loss_input(scheduler_run, cib) {
            return view;
        }
        let evicted = self.eviction.as_ref().filter(|eviction| eviction.scheduler_run == scheduler_run);
        match evicted.map(|eviction| eviction.node) {
            Some(node) => with_everything_stopped(cib.clone(), node),
            None if self.is_alone => {
                let view = with_everything_stopped(self.with_own_state(cib), self.config.id);
                self.with_stop_retries(view)
            }
            None => {
                self.returns.hide_excluded(self.without_unreachable_nodes(self.with_quorum_loss(cib.clone())))
            }
        }
    }

    /// A node that loses Corosync before it has joined does not know what runs locally. It needs an entry in the status
    /// section so that its resources are probed and stopped.
    fn with_own_state(&self, cib: &Document) -> Document {
        let (id, mut view) = (self.config.id.to_string(), cib.clone());
        let Some(status) = view.child(view.root(), "status") else { return view };
        if !view.element(status).children().any(|state| state.attr("id") == Some(&id)) {
            view.append_with(status, "node_state", &[("id", &id), ("uname", &self.config.name)]);
        }
        view
    }

    /// A node reports that it stalled: it immediately stops the resources that now run elsewhere. It joins afterwards, so
    /// that its history includes the results.
    pub(crate) fn evict(&mut self, env: &Env<'_>, node: NodeId) {
        let resources = taken_over(env, node);
        if resources.is_empty() || self.is_evicting() {
            return;
        }
        let list: Vec<&str> = resources.iter().map(String::as_str).collect();
        let name = self.peers.entry(node).name.clone();
        self.log(&format!(
            "{name} was considered lost but still runs {}: stopping them there",
            list.join(" ")
        ));
        let scheduler_run = self.next_scheduler_run();
        self.eviction = Some(Eviction { scheduler_run, node, resources });
        self.outputs.push_back(Output::Schedule(scheduler_run));
    }

    /// Whether a node has to stop resources before it may join.
    pub(crate) fn is_evicting(&self) -> bool {
        self.eviction.is_some() || self.graphs.iter().any(Graph::is_urgent)
    }

    /// Consumes the scheduler's result if it is for an eviction.
    pub(crate) fn take_eviction(&mut self, scheduler_run: u32, graph: &Document) -> bool {
        let Some(eviction) = self.eviction.take_if(|eviction| eviction.scheduler_run == scheduler_run) else {
            return false;
        };
        let ends_it = |action: &Action| {
            let is_meant =
                || action.resource().is_some_and(|id| eviction.resources.contains(instance_of(id)));
            action.gives_up() && (action.kind == Kind::Pseudo || is_meant())
        };
        let mut graph = Graph::read_some(graph, scheduler_run as i32, ends_it);
        graph.purpose = Purpose::Eviction;
        self.begin_graph(graph);
        true
    }

    /// Corosync exited and did not return in time. The other nodes will take over the local resources, so they are stopped;
    /// [`Output::Exit`] follows.
    pub fn handle_corosync_lost(&mut self, env: &Env<'_>) {
        self.log("Corosync did not return in time: stopping all local resources");
        self.election.stop();
        self.resign();
        self.is_alone = true;
        self.stop_retry_state = StopRetry::begin();
        self.quorate = false;
        self.role = Role::Dc;
        self.dc = Some(self.config.id);
        self.seek_deadline_ms = None;
        self.forget_waits();
        for peer in self.peers.0.values_mut() {
            let is_own = peer.id == self.config.id;
            peer.is_running = is_own;
            peer.is_member = is_own;
            peer.returns_by_ms = None;
            peer.join = if is_own { Join::Confirmed } else { Join::None };
        }
        self.request_transition("Corosync connection lost");
        self.progress(env);
    }
}

/// A view of the CIB with only this node, in which all resources must stop.
fn with_everything_stopped(mut view: Document, node: NodeId) -> Document {
    set_options(&mut view, &STOP_ALL);
    // Resources on remote nodes keep running, for the cluster node that takes over. Guests stop with this node.
    let remotes: Vec<_> = cib_model::nodes::remotes(&view)
        .into_iter()
        .filter(|remote| remote.name == remote.resource)
        .collect();
    show_only(&mut view, &[node], |name| !remotes.iter().any(|remote| remote.name == name));
    // A shutdown request or a fail count could keep a stop from being tried. Maintenance mode still holds.
    let states = view.root_element().child("status").into_iter().flat_map(Element::children);
    let pairs = states.filter_map(|state| state.child("transient_attributes")).flat_map(pairs_below);
    let dropped: Vec<_> = pairs.filter(|pair| !pair.is_named("maintenance")).map(NvPair::node).collect();
    dropped.into_iter().for_each(|pair| view.remove(pair));
    view
}

/// Overrides cluster options.
pub(crate) fn set_options(view: &mut Document, values: &[(&str, &str)]) {
    let root = view.root();
    let config = view.child(root, "configuration").and_then(|config| view.child(config, "crm_config"));
    let Some(config) = config else { return };
    let is_replaced = |pair: &NvPair<'_>| values.iter().any(|(name, _)| pair.is_named(name));
    let replaced: Vec<_> = pairs_below(view.element(config)).filter(is_replaced).map(NvPair::node).collect();
    for pair in replaced {
        view.remove(pair);
    }
    let set = view.append_with(config, SetKind::ClusterProperties.element(), &[("id", "relevo-apart")]);
    for (name, value) in values {
        let id = format!("relevo-apart-{name}");
        append_pair(view, set, &id, name, value);
    }
}

/// Shows these nodes as online, and removes the state of all others, except for the remote nodes that are connected to them
/// and that `keeps_remote` accepts.
pub(crate) fn show_only(view: &mut Document, nodes: &[NodeId], keeps_remote: impl Fn(&str) -> bool) {
    let ids: Vec<String> = nodes.iter().map(NodeId::to_string).collect();
    let Some(status) = view.child(view.root(), "status") else { return };
    let shown =
        view.element(status).children().filter(|state| ids.iter().any(|id| state.attr("id") == Some(id)));
    let (remotes, hidden): (BTreeSet<String>, BTreeSet<String>) = shown
        .flat_map(cib_model::remote::connections)
        .map(str::to_string)
        .partition(|name| keeps_remote(name));
    // They are online but have no history in this view, so they would be probed again and again.
    hidden.iter().for_each(|node| crate::remote_nodes::keep_off(view, node));
    for state in view.child_elements(status) {
        if view.name(state) != "node_state" || view.attr(state, "id").is_some_and(|id| remotes.contains(id)) {
            continue;
        }
        if !view.attr(state, "id").is_some_and(|id| ids.iter().any(|known| known == id)) {
            view.remove(state);
            continue;
        }
        for (name, value) in
            [("in_ccm", "true"), ("crmd", "online"), ("join", "member"), ("expected", "member")]
        {
            view.set_attr(state, name, value);
        }
    }
}

/// Single-instance resources that the CIB shows as active both on `node` and elsewhere.
fn taken_over(env: &Env<'_>, node: NodeId) -> BTreeSet<String> {
    let (cib, id) = (env.cib, node.to_string());
    let (own, others): (Vec<_>, Vec<_>) = status::nodes(cib).partition(|state| state.id() == Some(&id));
    let is_there = |state: &NodeState<'_>| {
        state.controller().is_present() || state.is_remote() && state.membership().is_present()
    };
    let elsewhere: Vec<(&str, Activity)> = others.into_iter().filter(is_there).flat_map(active).collect();
    let is_double = |(id, here): &(&str, Activity)| {
        elsewhere.iter().any(|(other, there)| {
            let are_promoted = (*here, *there) == (Activity::Promoted, Activity::Promoted);
            instance_of(other) == instance_of(id)
                && (runs_once(cib, id) || are_promoted && has_one_promoted(env, id))
        })
    };
    own.into_iter().flat_map(active).filter(is_double).map(|(id, _)| instance_of(id).to_string()).collect()
}

/// The active resources of a node. A failed stop is not a takeover: the scheduler recovers it according to `on-fail`.
fn active(state: NodeState<'_>) -> impl Iterator<Item = (&str, Activity)> {
    let all = state.histories().filter_map(|history| Some((history.id()?, presumed_activity(history))));
    all.filter(|(_, activity)| !matches!(activity, Activity::Stopped | Activity::StopFailed))
}

/// The resource id without the clone instance number.
pub(crate) fn instance_of(id: &str) -> &str {
    match id.rsplit_once(':') {
        Some((name, number)) if number.parse::<u32>().is_ok() => name,
        _ => id,
    }
}

/// Whether the resource may be active on only one node.
pub(crate) fn runs_once(cib: &Document, resource: &str) -> bool {
    clone_of(cib, resource).is_none()
}

/// Whether the resource is part of a clone or bundle of which only one instance may be promoted.
pub(crate) fn has_one_promoted(env: &Env<'_>, resource: &str) -> bool {
    let now = RuleInput::at(Moment { epoch_s: env.wall_s, zone: env.zone });
    clone_of(env.cib, resource).is_some_and(|clone| clone.promoted_max(&now) <= 1)
}

/// The clone or bundle that allows a resource to run on several nodes, if any.
fn clone_of<'a>(cib: &'a Document, resource: &str) -> Option<Resource<'a>> {
    let resource = Resource::find(cib, instance_of(resource))?;
    resource.wrapper().or(resource.kind().is_multi_instance().then_some(resource))
}
