//! The DC's side of the join.

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use pacemaker_wire::own::cib::{Ancestors, LINEAGE};
use pacemaker_wire::own::controller::{ACCOUNT, CLUSTER_FEATURE_SET, STANDING};
use xml::Element;

use super::copies::{Claim, Copies};
use super::feature_set::{can_read, feature_set_of, major, newer};
use crate::context::{Context, Env};
use crate::membership::{Join, Peers};
use crate::message::{Route, body};
use crate::status::{node_states, nodes};
use crate::timers::Timer;
use crate::{Output, outdated_history};

/// How long the DC waits for answers to its offers before it goes on without a node, in ms, unless
/// `join-integration-timeout` says otherwise (default as in upstream).
const JOIN_TIMEOUT_MS: u64 = 180_000;
/// Default of `join-finalization-timeout`, in ms.
const FINALIZATION_TIMEOUT_MS: u64 = 30 * 60_000;
/// An announcement that follows an offer within this time has crossed it on the ring, in ms.
const CROSSING_MS: u64 = 500;

/// Numbers the offers, so that answers to an earlier takeover or to a repeated offer are ignored. An upstream node that is
/// acknowledged twice stays pending, and refuses all actions.
#[derive(Debug, Default)]
struct JoinIds {
    last: u32,
    of_takeover: u32,
    of_repetitions: BTreeMap<NodeId, u32>,
}

impl JoinIds {
    fn renew_all(&mut self) {
        self.last += 1;
        self.of_takeover = self.last;
        self.of_repetitions.clear();
    }

    fn renew(&mut self, node: NodeId) {
        self.last += 1;
        self.of_repetitions.insert(node, self.last);
    }

    fn of(&self, node: NodeId) -> String {
        self.of_repetitions.get(&node).unwrap_or(&self.of_takeover).to_string()
    }
}

#[derive(Debug, Default)]
pub(crate) struct Integration {
    ids: JoinIds,
    copies: Copies,
    /// When each node was sent the first offer that it has not answered, or the one that it answered last, in ms.
    offered_ms: BTreeMap<NodeId, u64>,
    /// Joined nodes that run upstream Pacemaker, with their feature sets.
    upstream_nodes: BTreeMap<NodeId, String>,
}

impl Integration {
    pub fn begin(&mut self, cx: &mut Context) {
        self.ids.renew_all();
        cx.peers.reset_phases();
    }

    pub fn abandon(&mut self, cx: &mut Context) {
        self.copies.stop_waiting(cx);
        cx.timers.stop(Timer::Integration);
        cx.timers.stop(Timer::Finalization);
        cx.peers.reset_phases();
    }

    pub fn upstream_nodes(&self) -> &BTreeMap<NodeId, String> {
        &self.upstream_nodes
    }

    pub fn is_upstream(&self, peers: &Peers, node: &str) -> bool {
        peers.by_name(node).is_some_and(|peer| self.upstream_nodes.contains_key(&peer.id))
    }

    pub fn compared_nodes(&self, cx: &Context) -> BTreeSet<NodeId> {
        self.copies.compared_nodes(cx)
    }

    pub fn offered_ms(&self, id: NodeId) -> u64 {
        self.offered_ms.get(&id).copied().unwrap_or(0)
    }

    pub fn offer(&mut self, cx: &mut Context, env: &Env<'_>, id: NodeId) {
        if cx.peers.is_in_phase(id, Join::Offered) {
            self.ids.renew(id);
        } else {
            self.offered_ms.insert(id, env.now_ms);
        }
        self.copies.forget(id);
        cx.peers.set_phase(id, Join::Offered);
        let timeout_ms = env.duration_ms(&["join-integration-timeout", "crmd-integration-timeout"]);
        cx.timers.start(Timer::Integration, env.now_ms, timeout_ms.unwrap_or(JOIN_TIMEOUT_MS));

        // Messages are addressed by name. The offer is repeated when the node has told it.
        if cx.peers.name(id).is_empty() {
            return;
        }

        let attributes = [
            // An older Pacemaker that is offered a newer feature set exits immediately and leaves its resources running.
            ("crm_feature_set", base::CRM_FEATURE_SET.to_string()),
            CLUSTER_FEATURE_SET.attribute(&feature_set_of(env.cib).to_string()),
            LINEAGE.attribute(&Ancestors::default()),
            ACCOUNT.attribute(&Vec::new()),
        ];
        self.send(cx, env, "join_offer", id, &attributes);
    }

    /// A node asks to join. Upstream discards an offer that arrives while its controller is starting, and announces itself a
    /// second later. Without another offer, nothing would be scheduled until its `dc-deadtime` had passed.
    pub fn receive_announcement(&mut self, cx: &mut Context, env: &Env<'_>, from: NodeId) {
        let has_missed_offer =
            cx.peers.is_in_phase(from, Join::Offered) && env.now_ms > self.offered_ms(from) + CROSSING_MS;
        if has_missed_offer || cx.peers.is_in_phase(from, Join::None) {
            self.offer(cx, env, from);
        }
    }

    /// Has the members whose state was deleted report it again. Returns whether there are any.
    pub fn ask_for_missing_states(&mut self, cx: &mut Context, env: &Env<'_>) -> bool {
        let mut members = cx.peers.in_phase(Join::Confirmed);
        members.retain(|id| node_states::state_of(env.cib, *id).is_none());
        for id in &members {
            self.offer(cx, env, *id);
        }
        !members.is_empty()
    }

    fn send(&self, cx: &mut Context, env: &Env<'_>, task: &str, to: NodeId, more: &[(&str, String)]) {
        let mut attributes = vec![("join_id", self.ids.of(to)), ("dc-leaving", false.to_string())];
        attributes.extend_from_slice(more);
        let route = Route { task, to: "crmd", from: "dc", host: Some(cx.peers.name(to)) };
        cx.out.send(env, "create_dc_message", route, None, &attributes);
    }

    fn answer(&self, cx: &mut Context, env: &Env<'_>, to: NodeId, is_accepted: bool) {
        let attributes = [("join_ack_nack", is_accepted.to_string()), STANDING.attribute(&cx.standing)];
        self.send(cx, env, "join_ack_nack", to, &attributes);
    }

    fn is_current(&self, from: NodeId, message: Element<'_>) -> bool {
        message.attr("join_id") == Some(&self.ids.of(from))
    }

    /// Rejects a node whose version cannot join. Returns whether the request may be accepted; until it is, the join does not
    /// wait for the node.
    pub fn screen(&self, cx: &mut Context, env: &Env<'_>, from: NodeId, request: Element<'_>) -> bool {
        if !self.is_current(from, request) || body(request).is_none() || cx.peers.get(from).is_none() {
            return false;
        }
        cx.peers.set_phase(from, Join::None);

        let Some(reason) = incompatibility(env, request) else { return true };
        cx.out.log(format!("Rejecting join request from {}: {reason}", cx.peers.name(from)));
        self.answer(cx, env, from, false);
        false
    }

    pub fn accept(&mut self, cx: &mut Context, env: &Env<'_>, from: NodeId, request: Element<'_>) {
        let feature_set = request.attr("crm_feature_set").unwrap_or("0");
        match LINEAGE.read(request) {
            Some(_) => self.upstream_nodes.remove(&from),
            None => self.upstream_nodes.insert(from, feature_set.to_string()),
        };

        if from != cx.config.id
            && let Some(tuple) = body(request)
        {
            self.copies.note(from, Claim::of_request(tuple, request, env.now_ms));
        }
        cx.peers.set_phase(from, Join::Requested);

        // An older Pacemaker rejects a CIB with a newer feature set.
        if newer(feature_set, feature_set_of(env.cib)) != feature_set {
            cx.out.write_root(&[("crm_feature_set", feature_set)]);
        }
    }

    /// Acknowledges the requests once every node has answered or timed out, and the winning CIB has arrived.
    pub fn advance(&mut self, cx: &mut Context, env: &Env<'_>) {
        let ready = cx.peers.in_phase(Join::Requested);
        if ready.is_empty() || !cx.peers.in_phase(Join::Offered).is_empty() {
            return;
        }
        if self.copies.fetch_best(cx, env) {
            return;
        }

        self.copies.finish_comparison();
        cx.use_own_copy();
        cx.out.push(Output::SyncOurs);
        nodes::reconcile(cx, env);

        let timeout_ms = env.duration_ms(&["join-finalization-timeout", "crmd-finalization-timeout"]);
        cx.timers.start(Timer::Finalization, env.now_ms, timeout_ms.unwrap_or(FINALIZATION_TIMEOUT_MS));
        for id in &ready {
            cx.peers.set_phase(*id, Join::Acknowledged);
            self.answer(cx, env, *id, true);
        }
    }

    /// Replaces a node's history with that in its confirmation. Returns false if the message was not expected.
    pub fn receive_confirmation(
        &self,
        cx: &mut Context,
        env: &Env<'_>,
        from: NodeId,
        message: Element<'_>,
    ) -> bool {
        if !self.is_current(from, message) || !cx.peers.is_in_phase(from, Join::Acknowledged) {
            return false;
        }

        cx.peers.set_phase(from, Join::Confirmed);
        if cx.peers.are_integrated() {
            cx.timers.stop(Timer::Integration);
            cx.timers.stop(Timer::Finalization);
        }

        cx.out.delete(&outdated_history(env, &format!("//node_state[@uname='{}']", cx.peers.name(from))));
        if let Some(state) = body(message).filter(|state| state.name() == "node_state") {
            cx.out.write("status", state.document().extract(state.id()));
        }
        true
    }

    /// Handles the arrival of a node's CIB; returns whether it was awaited.
    ///
    /// It may be older than the node claimed when it joined: when partitions merge, another copy can have reached the node
    /// in between. The claimed copy then no longer exists, so the node is asked for its version again.
    pub fn receive_copy(&mut self, cx: &mut Context, env: &Env<'_>, from: NodeId) -> bool {
        if self.copies.awaited() != Some(from) {
            return false;
        }
        if !self.copies.receive(cx, env) {
            self.offer(cx, env, from);
        }
        true
    }

    /// The node with the best copy has not sent it. A timeout must not choose between copies, so the node's join starts over.
    /// If it stays silent, the join continues without it and its copy is compared when it answers.
    pub fn copy_expired(&mut self, cx: &mut Context, env: &Env<'_>) {
        let Some(node) = self.copies.stop_waiting(cx) else { return };
        if cx.peers.is_running(node) {
            let name = cx.peers.name(node);
            cx.out.log(format!("Timed out waiting for the newer CIB of {name}: repeating its join offer"));
            self.offer(cx, env, node);
        }
    }
}

fn incompatibility(env: &Env<'_>, request: Element<'_>) -> Option<String> {
    let feature_set = request.attr("crm_feature_set").unwrap_or("0");
    if major(feature_set) != major(base::CRM_FEATURE_SET) {
        return Some(format!("incompatible feature set {feature_set}"));
    }

    // The node would keep its current configuration and wait forever.
    let schema = env.cib.attr(env.cib.root(), "validate-with").unwrap_or("");
    if !LINEAGE.is_in(request) && !can_read(feature_set, schema) {
        return Some(format!(
            "its Pacemaker (feature set {feature_set}) does not support validate-with='{schema}'; upgrade it first"
        ));
    }
    None
}
