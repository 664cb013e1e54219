//! Makes the status of absent nodes agree with the account.
//!
//! A node that is present reports its own state when it joins. An absent one cannot, and its state may be missing or outdated
//! because another copy of the CIB has won, an administrator has replaced it, or the DC failed before it could write.

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use cib_model::nvset::{NvPair, pairs_below};
use cib_model::remote::connection_hosts;
use cib_model::status::{self, NodeState, Presence};
use xml::Document;

use super::node_states::{self, state_of};
use super::nodes;
use crate::context::{Context, Env};
use crate::fencing::has_fencing;
use crate::membership::{Join, Peer};
use crate::output::element;
use crate::remote_nodes;

/// The cluster nodes that are absent without evidence.
pub(crate) fn unclean<'a>(cx: &'a Context, env: &Env<'_>) -> Vec<&'a Peer> {
    let mut peers: Vec<&Peer> = cx.peers.all().filter(|peer| !peer.is_running()).collect();
    if !peers.is_empty() {
        let options = env.options();
        peers.retain(|peer| cx.account.verdict(peer.id, &options).is_none() && !peer.name.is_empty());
    }
    peers
}

/// Makes the scheduler fence a node, even if the CIB could not be corrected. Otherwise it would plan starts that are refused
/// again and again.
pub(crate) fn show_unclean(input: &mut Document, id: NodeId) {
    let Some(state) = state_of(input, id) else { return };
    let nodes = input.root_element().path(&["configuration", "nodes"]);
    let entry = nodes.and_then(|nodes| nodes.find_id(&id.to_string()));

    // With either attribute, the scheduler takes the absence of a node for the result of that request.
    let pairs = entry.into_iter().chain(NodeState::new(state).attribute_owner()).flat_map(pairs_below);
    let requests = pairs.filter(|pair| pair.is_named("shutdown") || pair.is_named("terminate"));
    let requests: Vec<_> = requests.map(NvPair::node).collect();

    let state = state.id();
    input.set_attr(state, "crmd", "offline");
    input.set_attr(state, "expected", "member");
    for pair in requests {
        input.remove(pair);
    }
}

/// Completes the account before a scheduler run. The status can add doubt here, but never evidence.
pub(crate) fn complete_account(cx: &mut Context, env: &Env<'_>) {
    for state in status::nodes(env.cib) {
        let Some(name) = state.name() else { continue };
        let node = &cx.peers.node(name);
        let is_shown_up = if state.is_remote() {
            state.membership().is_present() && !state.was_fenced()
        } else {
            // A silent node is shown as expected only so that the scheduler fences it.
            state.expected() == Some(status::Join::Member) && !cx.account.is_silent(node)
        };
        if is_shown_up && cx.account.evidence(node).is_none() && !cx.account.has_joined(node) {
            cx.account.note_join(node, env.now_ms);
        }
    }

    // Otherwise `startup-fencing` would apply to a node whose Pacemaker is still starting.
    for peer in cx.peers.all().filter(|peer| peer.is_member() && !peer.is_running()) {
        cx.account.note_pending(peer.id, env.now_ms);
    }
}

/// Erases the history that fenced cluster nodes still have. Returns the nodes whose state contradicts the account.
pub(crate) fn correct_cluster_nodes(cx: &mut Context, env: &Env<'_>) -> Vec<NodeId> {
    let mut wrong = Vec::new();
    for peer in
        cx.peers.all().filter(|peer| peer.join() != Join::Confirmed && nodes::is_listed(env.cib, peer))
    {
        let state = state_of(env.cib, peer.id)
            .map(NodeState::new)
            .filter(|state| state.membership() != Presence::Unknown);
        let is_shown_down =
            state.is_some_and(|state| matches!(state.expected(), None | Some(status::Join::Down)));
        let has_history = state.is_some_and(|state| state.histories().next().is_some());

        let is_wrong = match cx.account.evidence(peer.id) {
            // The scheduler would fence the node again.
            Some(evidence) if evidence.is_fencing() && has_history => {
                node_states::write_down(&mut cx.out, peer, evidence);
                true
            }
            Some(_) => !is_shown_down,
            // The scheduler would start the node's resources elsewhere without fencing it.
            None if cx.account.has_joined(peer.id) => is_shown_down || state.is_none(),
            None => is_shown_down && node_states::is_unclean(cx, env, peer),
        };
        if is_wrong {
            wrong.push(peer.id);
        }
    }
    wrong
}

/// Corrects the states of remote and guest nodes; returns whether any was wrong.
pub(crate) fn correct_remote_nodes(cx: &mut Context, env: &Env<'_>) -> bool {
    let known: Vec<String> = cx.account.named_nodes().map(str::to_string).collect();
    if known.is_empty() {
        return false;
    }
    let configured: BTreeSet<String> =
        cib_model::nodes::remotes(env.cib).into_iter().map(|remote| remote.name).collect();
    let states = states_by_name(env.cib);

    let mut has_corrected = false;
    for node in &known {
        let state = states.get(node.as_str());
        let is_shown_fenced = state.is_some_and(|state| state.was_fenced());
        match cx.account.evidence(cx.peers.node(node)) {
            _ if state.is_none() && !configured.contains(node) => cx.account.forget(cx.peers.node(node)),
            // The scheduler would take the fencing of an earlier incarnation for that of this one.
            None if is_shown_fenced => {
                cx.out.modify("status", element("node_state", &[("id", node), ("node_fenced", "0")]));
                has_corrected = true;
            }
            // The scheduler would fence the node, perhaps for the second time.
            Some(evidence) if state.is_none() || (evidence.is_fencing() && !is_shown_fenced) => {
                let is_connected = connection_hosts(env.cib, node).next().is_some();
                if configured.contains(node) && !is_connected {
                    remote_nodes::write_down(&mut cx.out, env, node, evidence);
                    has_corrected = true;
                }
            }
            _ => {}
        }
    }
    has_corrected
}

fn states_by_name(cib: &Document) -> BTreeMap<&str, NodeState<'_>> {
    status::nodes(cib).filter_map(|state| Some((state.name()?, state))).collect()
}

/// The `<node_state>` elements that a replacement of the CIB has discarded, by node. Where an absent node cannot be fenced, or
/// is a remote node, only its history keeps its resources from starting elsewhere.
#[derive(Debug, Default)]
pub(crate) struct Discarded(BTreeMap<String, Document>);

impl Discarded {
    /// `is_authoritative`: `before` is the copy of an established DC, and so more reliable than any other history.
    pub fn collect(&mut self, cx: &Context, before: &Document, after: &Document, is_authoritative: bool) {
        let states = states_by_name(after);
        for (node, state) in states_by_name(before) {
            let is_superseded =
                !is_authoritative && states.get(node).is_some_and(|state| state.has_history_list());
            if state.has_history_list() && cx.account.has_joined(cx.peers.node(node)) && !is_superseded {
                self.0.entry(node.to_string()).or_insert_with(|| before.extract(state.element().id()));
            }
        }
    }

    pub fn has(&self, node: &str) -> bool {
        self.0.contains_key(node)
    }

    /// A node has reported its history anew.
    pub fn forget(&mut self, node: &str) {
        self.0.remove(node);
    }

    /// On a node that is not the DC: drops what the DC has restored or no longer needs.
    pub fn follow(&mut self, cx: &Context, cib: &Document) {
        if !self.0.is_empty() {
            let states = states_by_name(cib);
            let is_restored = |node: &str| states.get(node).is_some_and(|state| state.has_history_list());
            self.0.retain(|node, _| cx.account.has_joined(cx.peers.node(node)) && !is_restored(node));
        }
    }

    /// Writes back the history of the nodes that could not report it; returns whether there were any.
    pub fn restore(&mut self, cx: &mut Context, env: &Env<'_>) -> bool {
        let mut has_restored = false;
        for (node, mut state) in std::mem::take(&mut self.0) {
            let can_report = match cx.peers.by_name(&node) {
                Some(peer) => peer.join() == Join::Confirmed,
                None => connection_hosts(env.cib, &node).next().is_some(),
            };
            if can_report || !cx.account.has_joined(cx.peers.node(&node)) || !has_fencing(&env.options()) {
                continue;
            }

            if let Some(attributes) = state.child(state.root(), "transient_attributes") {
                state.remove(attributes);
            }
            let path = remote_nodes::state_path(state.root_element().attr("id").unwrap_or_default());
            cx.out.delete(&format!("{path}/lrm"));
            cx.out.write("status", state);
            has_restored = true;
        }
        has_restored
    }
}
