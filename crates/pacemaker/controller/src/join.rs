//! The join process: turns a group of controllers with a DC into a cluster with one CIB.

use std::collections::BTreeSet;

use base::{NodeId, is_true};
use cib::{Operation, options};
use cib_model::FIRST_SET;
use cib_model::nvset::{NvPair, NvSet, SetKind, append_pair, own_pairs};
use xml::{Document, Element};

use crate::cib_selection::can_read;
use crate::core::{Controller, Env, FINALIZATION_TIMEOUT_MS, JOIN_TIMEOUT_MS, Output, Role};
use crate::isolation::STALLED_MARK;
use crate::message::{Route, body};
use crate::peers::{Join, Peer};
use crate::pending;
use crate::returns::LocalState;

/// How often the CIB is corrected before the scheduler runs on it regardless.
const CORRECTIONS_MAX: u32 = 5;
/// `crm-debug-origin` of the node state in which a joining node reports its resources. The DC writes it to the CIB
/// unchanged.
pub const TOLD_AT_JOINING: &str = "controld_query_executor_state";
/// In a join offer, for Relevo peers: the feature set of the cluster's CIB.
const CLUSTER_FEATURE_SET: &str = "relevo_feature_set";

impl Controller {
    /// A departed node's transient attributes remain in the CIB. They include its shutdown request, which would shut it down
    /// again as soon as it rejoins.
    pub(crate) fn forget_attributes_of_absent(&mut self, env: &Env<'_>) {
        let states =
            env.cib.root_element().child("status").into_iter().flat_map(|s| s.children_named("node_state"));
        let with = states.filter(|state| state.child("transient_attributes").is_some());
        let ids = with.filter_map(|state| state.attr("id")?.parse::<NodeId>().ok());
        let is_absent = |id: &NodeId| self.peers.0.get(id).is_some_and(|peer| !peer.is_running);
        let absent: Vec<NodeId> = ids.filter(is_absent).collect();
        self.forget_attributes_of(&absent);
    }

    /// Deletes the transient attributes of these nodes, including those not yet written to the CIB. A node whose daemon is
    /// restarting keeps them.
    pub(crate) fn forget_attributes_of(&mut self, absent: &[NodeId]) {
        for id in absent {
            if self.peers.0.get(id).is_some_and(Peer::is_restarting) {
                continue;
            }
            let xpath = format!("//node_state[@id='{id}']/transient_attributes");
            self.change_cib(Operation::Delete, Some(&xpath), options::XPATH | options::MULTIPLE, None);
        }
    }

    /// Writes the DC and the cluster-wide properties into the CIB.
    pub(crate) fn write_dc_facts(&mut self, env: &Env<'_>) {
        let id = self.config.id.to_string();
        let quorum = if self.quorate { "1" } else { "0" };
        let feature_set = feature_set_of(env.cib);
        self.write_root(env, &[("crm_feature_set", feature_set), ("dc-uuid", &id), ("have-quorum", quorum)]);
        self.write_cluster_facts(env);
    }

    /// Nodes that the CIB wrongly shows as active.
    pub(crate) fn lost_nodes(&self, env: &Env<'_>) -> Vec<NodeId> {
        let states =
            env.cib.root_element().child("status").into_iter().flat_map(|s| s.children_named("node_state"));
        let active =
            states.filter(|state| state.attr("crmd") == Some("online") || pending::is_in_ring(*state));
        let ids = active.filter_map(|state| state.attr("id")?.parse::<NodeId>().ok());
        ids.filter(|id| self.peers.0.get(id).is_some_and(|peer| !peer.is_running)).collect()
    }

    /// Filters out nodes that were lost before the CIB had a state for them. Their resources are unknown, and a state that
    /// only marks them as down would count as a clean shutdown. Without a state, `startup-fencing` applies.
    pub(crate) fn without_unseen(&self, env: &Env<'_>, ids: &[NodeId]) -> Vec<NodeId> {
        let states =
            env.cib.root_element().child("status").into_iter().flat_map(|s| s.children_named("node_state"));
        let seen: BTreeSet<NodeId> = states.filter_map(|state| state.attr("id")?.parse().ok()).collect();
        let is_lost = |peer: &Peer| !peer.is_running && !peer.is_leaving;
        let is_unseen = |id: &NodeId| !seen.contains(id) && self.peers.0.get(id).is_some_and(is_lost);
        ids.iter().copied().filter(|id| !is_unseen(id)).collect()
    }

    /// Nodes that the CIB shows as online and are not, or the reverse. Scheduling on that state would fence a healthy node
    /// or the DC itself.
    pub(crate) fn wrong_node_states(&self, env: &Env<'_>) -> Vec<NodeId> {
        let states =
            env.cib.root_element().child("status").into_iter().flat_map(|s| s.children_named("node_state"));
        let wrong = states.filter_map(|state| {
            let peer = self.peers.0.get(&state.attr("id")?.parse().ok()?)?;
            let runs = state.attr("crmd") == Some("online");
            let is_member = pending::is_in_ring(state);
            let has_joined = peer.is_running && peer.join == Join::Confirmed;
            let is_denied = has_joined && !(runs && state.attr("join") == Some(Join::Confirmed.state_text()));
            let is_gone = (runs && !peer.is_running) || (is_member && !peer.is_member);
            (is_gone || is_denied || pending::lacks_time(env, peer, state)).then_some(peer.id)
        });
        wrong.collect()
    }

    /// Whether the CIB has another DC, quorum state or version than ours. The DC of another partition may have written them,
    /// and its Corosync delivers the write when the partitions merge, even if that DC is gone by then. An administrator may
    /// also have loaded a configuration saved elsewhere.
    pub(crate) fn is_claimed_by_another(&self, env: &Env<'_>) -> bool {
        let root = env.cib.root_element();
        let is_own = root.attr("dc-uuid").and_then(|id| id.parse().ok()) == Some(self.config.id);
        let version = &self.config.version;
        let has_our_version = version.is_empty() || fact(env.cib, "dc-version") == Some(version);
        let is_right =
            is_own && has_our_version && root.attr("have-quorum").is_some_and(is_true) == self.quorate;
        let lacks_watchdog = self.has_watchdog && !fact(env.cib, "have-watchdog").is_some_and(is_true);
        (!is_right || lacks_watchdog) && !self.is_alone
    }

    /// Writes by other nodes, or an adopted copy, may show an absent node as online or the cluster as inquorate. The CIB is
    /// corrected before the scheduler runs.
    pub(crate) fn corrects_cib(&mut self, env: &Env<'_>) -> bool {
        if self.corrections >= CORRECTIONS_MAX {
            return false;
        }
        let (mut wrong, is_claimed) = (self.wrong_node_states(env), self.is_claimed_by_another(env));
        wrong.extend(self.unrecorded_pending_nodes(env));
        let has_future = !self.is_alone && self.redate_failures(env);
        let has_stale_nodes = !self.is_alone && self.reconcile_nodes(env);
        if !has_future && !has_stale_nodes && wrong.is_empty() && !is_claimed {
            return false;
        }
        self.corrections += 1;
        if is_claimed {
            self.write_dc_facts(env);
        }
        if !wrong.is_empty() {
            self.write_node_states(env, &wrong, "check_join_state");
        }
        true
    }

    fn write_cluster_facts(&mut self, env: &Env<'_>) {
        let mut section = Document::new("crm_config");
        let root = section.root();
        let facts = [
            ("have-watchdog", self.has_watchdog.to_string()),
            ("dc-version", self.config.version.clone()),
            ("cluster-infrastructure", "corosync".to_string()),
            ("cluster-name", self.config.cluster_name.clone()),
        ];
        for (name, value) in facts.iter().filter(|(_, value)| !value.is_empty()) {
            let old = fact_pair(env.cib, name);
            if old.and_then(NvPair::value) == Some(value) {
                continue;
            }
            // A second nvpair with this name would be ignored, so update the existing one.
            let set_id = old.and_then(|pair| pair.set()?.id()).unwrap_or(FIRST_SET);
            let id = old.and_then(NvPair::id).map_or_else(|| format!("{FIRST_SET}-{name}"), str::to_string);
            let known = section.find_id(root, set_id);
            let set = known.unwrap_or_else(|| {
                section.append_with(root, SetKind::ClusterProperties.element(), &[("id", set_id)])
            });
            append_pair(&mut section, set, &id, name, value);
        }
        if section.first_child(root).is_some() {
            self.change_cib(Operation::Modify, Some("crm_config"), options::CAN_CREATE, Some(section));
        }
    }

    pub(crate) fn offer(&mut self, env: &Env<'_>, id: NodeId) {
        self.claims.forget(id);
        let Some(peer) = self.peers.0.get_mut(&id) else { return };
        peer.join = Join::Offered;
        let name = peer.name.clone();
        let configured = env.duration_ms(&["join-integration-timeout", "crmd-integration-timeout"]);
        self.join_deadline_ms = Some(env.now_ms.saturating_add(configured.unwrap_or(JOIN_TIMEOUT_MS)));
        let generation = env.generation.to_text();
        let more = [
            // An older Pacemaker that is offered a newer feature set exits immediately and leaves its resources running.
            ("crm_feature_set", base::CRM_FEATURE_SET),
            (CLUSTER_FEATURE_SET, feature_set_of(env.cib)),
            (cib::message::GENERATION, &generation),
        ];
        self.send_to_member(env, "join_offer", &name, &more);
    }

    fn send_to_member(&mut self, env: &Env<'_>, task: &str, name: &str, more: &[(&str, &str)]) {
        let route = Route { task, to: "crmd", from: "dc", host: Some(name) };
        let mut message = self.messages.request("create_dc_message", route, env.wall_s, None);
        let root = message.root();
        message.set_attr(root, "join_id", &self.join_id.to_string());
        message.set_attr(root, "dc-leaving", "false");
        for (key, value) in more {
            message.set_attr(root, key, value);
        }
        self.outputs.push_back(Output::Send { host: Some(name.to_string()), message });
    }

    fn send_to_dc(
        &mut self,
        env: &Env<'_>,
        task: &str,
        origin: &str,
        join_id: &str,
        content: &Document,
        more: &[(&str, String)],
    ) {
        let Some(dc) = self.dc_name().map(str::to_string) else { return };
        let route = Route { task, to: "dc", from: "crmd", host: Some(&dc) };
        let mut message = self.messages.request(origin, route, env.wall_s, Some(content));
        let root = message.root();
        message.set_attr(root, "join_id", join_id);
        message.set_attr(root, "crm_feature_set", &self.feature_set);
        message.set_attr(root, cib::message::GENERATION, &env.generation.to_text());
        for (name, value) in more {
            message.set_attr(root, name, value);
        }
        self.outputs.push_back(Output::Send { host: Some(dc), message });
    }

    /// A message from a controller (ours included). `local` is needed only to confirm a join.
    pub fn handle_message(
        &mut self,
        env: &Env<'_>,
        from: NodeId,
        name: &str,
        message: &Document,
        local: &LocalState,
    ) {
        if !name.is_empty() {
            self.peers.set_name(from, name);
        }
        let root = message.root_element();
        match root.attr("crm_task").unwrap_or("") {
            "vote" => self.receive_vote(env, from, name, root),
            "no-vote" => {
                let number = |attr: &str| root.attr(attr).and_then(|text| text.parse::<u32>().ok());
                if number("election-owner").map(NodeId) == Some(self.config.id) {
                    self.election.no_vote(from, number("election-id").unwrap_or(0));
                    self.check_election(env);
                }
            }
            "join_announce" if self.role == Role::Dc => {
                if root.attr(STALLED_MARK).is_some() {
                    self.evict(env, from);
                }
                if self.has_not_joined(from) {
                    self.offer(env, from);
                }
            }
            "join_offer" => self.receive_offer(env, from, root),
            "join_request" if self.role == Role::Dc => self.receive_request(env, from, root),
            "join_ack_nack" => self.receive_ack(env, from, root, local),
            "join_confirm" if self.role == Role::Dc => self.receive_confirm(env, from, root),
            "req_shutdown" if self.role == Role::Dc && from != self.config.id => {
                self.peer_wants_shutdown(env, from);
            }
            "do_shutdown" if self.dc.is_none_or(|dc| dc == from) => self.shutdown_ordered(),
            "throttle" => self.receive_throttle(from, root),
            _ => {}
        }
        self.progress(env);
    }

    fn has_not_joined(&self, id: NodeId) -> bool {
        self.peers.0.get(&id).is_some_and(|peer| peer.join == Join::None)
    }

    fn receive_offer(&mut self, env: &Env<'_>, from: NodeId, message: Element<'_>) {
        if from != self.config.id && self.role == Role::Dc {
            // Two DCs met after partitions merged: hold an election.
            self.start_election(env);
            return;
        }
        if self.election.is_running() && !self.election.has_conceded(from) {
            // Our vote is in flight: the sender of this offer will either send another or concede to us.
            return;
        }
        self.election.stop();
        self.seek_deadline_ms = None;
        self.election.settle();
        self.dc = Some(from);
        if from != self.config.id {
            self.role = Role::Member;
        }
        self.is_accepted = false;
        self.note_dc(message);
        let offered = message.attr(CLUSTER_FEATURE_SET).or_else(|| message.attr("crm_feature_set"));
        let (ours, theirs) = (feature_set_of(env.cib), offered.unwrap_or(""));
        self.feature_set = newer(ours, theirs).to_string();
        if self.is_led_by_foreign() && !theirs.is_empty() && newer(ours, theirs) != theirs {
            // The DC may ask for our copy, and an older Pacemaker refuses one of a newer feature set.
            self.write_root(env, &[("crm_feature_set", theirs)]);
        }
        self.has_stalled = false;
        let mut tuple = Document::new("generation_tuple");
        let root = tuple.root();
        for (name, value) in env.cib.attrs(env.cib.root()) {
            tuple.set_attr(root, name, value);
        }
        let join_id = message.attr("join_id").unwrap_or("0").to_string();
        self.send_to_dc(
            env,
            "join_request",
            "join_query_callback",
            &join_id,
            &tuple,
            &[self.returns.attribute()],
        );
    }

    fn receive_request(&mut self, env: &Env<'_>, from: NodeId, message: Element<'_>) {
        if message.attr("join_id") != Some(self.join_id.to_string().as_str()) {
            return;
        }
        if body(message).is_none() {
            return;
        }
        let feature_set = message.attr("crm_feature_set").unwrap_or("0");
        let Some(peer) = self.peers.0.get_mut(&from) else { return };
        let name = peer.name.clone();
        // A rejected node is not waited for.
        peer.join = Join::None;
        if major(feature_set) != major(base::CRM_FEATURE_SET) {
            self.log(&format!("Rejecting join request from {name}: incompatible feature set {feature_set}"));
            self.send_to_member(env, "join_ack_nack", &name, &[("join_ack_nack", "false")]);
            return;
        }
        // The node would keep its current configuration and wait forever.
        let schema = env.cib.attr(env.cib.root(), "validate-with").unwrap_or("");
        if message.attr(cib::message::GENERATION).is_none() && !can_read(feature_set, schema) {
            self.log(&format!(
                "Rejecting join request from {name}: its Pacemaker (feature set {feature_set}) does \
                 not support validate-with='{schema}'; upgrade it first"
            ));
            self.send_to_member(env, "join_ack_nack", &name, &[("join_ack_nack", "false")]);
            return;
        }
        if self.excludes(env, from, message) {
            return;
        }
        self.note_claim(from, message);
        if let Some(peer) = self.peers.0.get_mut(&from) {
            peer.join = Join::Requested;
        }
        if newer(feature_set, feature_set_of(env.cib)) != feature_set {
            // An older Pacemaker rejects a CIB with a newer feature set.
            self.write_root(env, &[("crm_feature_set", feature_set)]);
        }
    }

    /// Continues the join once every node has answered or timed out, and the winning CIB has arrived.
    pub(crate) fn progress_join(&mut self, env: &Env<'_>) {
        let waiting = self.peers.running().any(|peer| peer.join == Join::Offered);
        let ready = self.peers.running().any(|peer| peer.join == Join::Requested);
        if !waiting && ready && !self.is_evicting() && !self.wants_other_copy(env) {
            self.finish_sync(env);
        }
    }

    fn finish_sync(&mut self, env: &Env<'_>) {
        let ready: Vec<NodeId> =
            self.peers.running().filter(|peer| peer.join == Join::Requested).map(|peer| peer.id).collect();
        if ready.is_empty() {
            return;
        }
        self.raise_epoch(env);
        self.outputs.push_back(Output::SyncOurs);
        self.reconcile_nodes(env);
        let timeout_ms = env.duration_ms(&["join-finalization-timeout", "crmd-finalization-timeout"]);
        self.finalization_deadline_ms =
            Some(env.now_ms.saturating_add(timeout_ms.unwrap_or(FINALIZATION_TIMEOUT_MS)));
        for id in &ready {
            let Some(peer) = self.peers.0.get_mut(id) else { continue };
            peer.join = Join::Acknowledged;
            let name = peer.name.clone();
            self.enter_node(*id, &name);
            self.send_to_member(env, "join_ack_nack", &name, &[("join_ack_nack", "true")]);
        }
        self.enter_unseen(env, &ready);
    }

    /// At a cluster's first start, all nodes of `corosync.conf` are added to the CIB: an unseen node may be unreachable and
    /// running resources, so `startup-fencing` must apply to it. Later, this controller's copy of the file may be older than
    /// the CIB and list removed nodes.
    fn enter_unseen(&mut self, env: &Env<'_>, joined: &[NodeId]) {
        let nodes = env.cib.root_element().path(&["configuration", "nodes"]);
        if nodes.is_some_and(|nodes| nodes.children().next().is_some()) {
            return;
        }
        let unseen: Vec<(NodeId, String)> = self
            .config
            .nodes
            .iter()
            .filter(|(id, name)| !joined.contains(id) && !name.is_empty())
            .cloned()
            .collect();
        unseen.iter().for_each(|(id, name)| self.enter_node(*id, name));
    }

    pub(crate) fn enter_node(&mut self, id: NodeId, name: &str) {
        let mut node = Document::new("node");
        let root = node.root();
        node.set_attr(root, "id", &id.to_string());
        node.set_attr(root, "uname", name);
        self.change_cib(Operation::Modify, Some("nodes"), options::CAN_CREATE, Some(node));
    }

    fn receive_ack(&mut self, env: &Env<'_>, from: NodeId, message: Element<'_>, local: &LocalState) {
        if self.dc != Some(from) {
            return;
        }
        if message.attr("join_ack_nack") != Some("true") {
            self.log("The DC rejected this node's join request: incompatible feature set");
            self.outputs.push_back(Output::Exit);
            return;
        }
        self.is_accepted = true;
        self.returns.has_own_state = true;
        self.end_pause();
        self.report_throttle(env);
        let mut state = Document::new("node_state");
        let root = state.root();
        for (name, value) in [
            ("id", self.config.id.to_string().as_str()),
            ("uname", &self.config.name),
            ("in_ccm", "true"),
            ("crmd", "online"),
            ("crm-debug-origin", TOLD_AT_JOINING),
        ] {
            state.set_attr(root, name, value);
        }
        state.import(root, &local.history, local.history.root());
        let join_id = message.attr("join_id").unwrap_or("0").to_string();
        self.outputs.push_back(Output::Attribute {
            node: self.config.name.clone(),
            name: "#feature-set".into(),
            value: Some(self.feature_set.clone()),
        });
        self.send_to_dc(
            env,
            "join_confirm",
            "do_cl_join_finalize_respond",
            &join_id,
            &state,
            &local.attributes(),
        );
        if self.shutting_down && self.role == Role::Member {
            // The DC that received the shutdown request may be gone, and the new DC does not know about it.
            self.ask_to_leave(env);
        }
    }

    fn receive_confirm(&mut self, env: &Env<'_>, from: NodeId, message: Element<'_>) {
        if message.attr("join_id") != Some(self.join_id.to_string().as_str()) {
            return;
        }
        let Some(peer) = self.peers.0.get_mut(&from).filter(|peer| peer.join == Join::Acknowledged) else {
            return;
        };
        peer.join = Join::Confirmed;
        let name = peer.name.clone();
        self.note_confirmation(env, from, message);
        let xpath = crate::shutdown_locks::outdated_history(env, &format!("//node_state[@uname='{name}']"));
        self.change_cib(Operation::Delete, Some(&xpath), options::XPATH | options::MULTIPLE, None);
        if let Some(state) = body(message).filter(|state| state.name() == "node_state") {
            let state = state.document().extract(state.id());
            self.change_cib(Operation::Modify, Some("status"), options::CAN_CREATE, Some(state));
        }
        self.write_node_states(env, &[from], "do_state_transition");
        if self.is_integrated() {
            self.join_deadline_ms = None;
            self.finalization_deadline_ms = None;
        }
        self.request_transition(&format!("{name} joined"));
    }

    /// Whether all active nodes have joined.
    pub(crate) fn is_integrated(&self) -> bool {
        self.peers.running().all(|peer| matches!(peer.join, Join::Confirmed | Join::None))
            && self.peers.0.get(&self.config.id).is_some_and(|own| own.join == Join::Confirmed)
    }

    /// `join-integration-timeout` has expired. The join goes on without the nodes that have not answered their offer;
    /// they are pending until they announce themselves again.
    pub(crate) fn join_expired(&mut self, env: &Env<'_>) {
        let silent: Vec<NodeId> =
            self.peers.running().filter(|peer| peer.join == Join::Offered).map(|peer| peer.id).collect();
        if self.role != Role::Dc || silent.is_empty() {
            return;
        }
        for id in &silent {
            let peer = self.peers.entry(*id);
            peer.join = Join::None;
            let text = format!("{} did not answer the join offer within join-integration-timeout", peer.name);
            self.log(&text);
        }
        if silent.contains(&self.config.id) {
            return self.start_election(env);
        }
        self.write_node_states(env, &silent, "do_state_transition");
        self.request_transition("Join timed out");
    }

    /// `join-finalization-timeout` has expired. If an accepted node has not confirmed, the join starts over.
    pub(crate) fn finalization_expired(&mut self, env: &Env<'_>) {
        let silent = self.peers.running().find(|peer| peer.join == Join::Acknowledged);
        if let Some(name) = silent.map(|peer| peer.name.clone()) {
            self.log(&format!(
                "{name} did not confirm its join within join-finalization-timeout: starting an election"
            ));
            self.start_election(env);
        }
    }
}

fn major(feature_set: &str) -> &str {
    feature_set.split('.').next().unwrap_or("")
}

/// The feature set to announce with this CIB: the CIB's own, if a newer Pacemaker wrote it. (The schema determines the CIB's
/// content, and the daemons' messages have not changed since our feature set.)
fn feature_set_of(cib: &Document) -> &str {
    newer(base::CRM_FEATURE_SET, cib.attr(cib.root(), "crm_feature_set").unwrap_or(""))
}

/// Finds an option that the DC writes: in the set with the highest precedence, or else in any set.
fn fact_pair<'a>(cib: &'a Document, name: &str) -> Option<NvPair<'a>> {
    let options = cib.root_element().path(&["configuration", "crm_config"])?;
    let pairs = own_pairs(options, SetKind::ClusterProperties).filter(|pair| pair.is_named(name));
    pairs.min_by_key(|pair| pair.set().and_then(NvSet::id) != Some(FIRST_SET))
}

fn fact<'a>(cib: &'a Document, name: &str) -> Option<&'a str> {
    fact_pair(cib, name)?.value()
}

fn newer<'a>(one: &'a str, other: &'a str) -> &'a str {
    let parts = |text: &str| -> Vec<u32> { text.split('.').map(|part| part.parse().unwrap_or(0)).collect() };
    if parts(other) > parts(one) { other } else { one }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::core::Config;

    /// In a configuration that was written by hand, or by another tool, the pairs have other ids than ours.
    #[test]
    fn dc_properties_replace_existing_pairs() {
        let pair = |set: &str, name: &str| format!("<nvpair id='{set}-{name}' name='{name}' value='false'/>");
        let mut cib = Document::parse(&format!(
            "<cib dc-uuid='1'><configuration><crm_config><cluster_property_set id='own'>{}{}</cluster_property_set>\
             <cluster_property_set id='cib-bootstrap-options'>{}</cluster_property_set></crm_config></configuration></cib>",
            pair("a", "dc-version"),
            pair("a", "have-watchdog"),
            pair("b", "have-watchdog"),
        ))
        .unwrap();
        let (name, cluster_name, version, uuid) = ("n1".into(), "one".into(), "test".into(), "uuid".into());
        let mut controller =
            Controller::new(Config { id: NodeId(1), name, cluster_name, nodes: Vec::new(), version, uuid });
        controller.set_watchdog(true);
        assert!(controller.is_claimed_by_another(&Env::at_rest(&cib, 1)));
        controller.write_cluster_facts(&Env::at_rest(&cib, 1));
        let Some(Output::Cib { data: Some(written), .. }) = controller.poll_output() else {
            panic!("nothing")
        };
        let place = cib::section_path(&cib, Some("crm_config")).unwrap();
        cib::merge(&mut cib, place, written.root_element());
        let env = Env::at_rest(&cib, 1);
        assert!(!controller.is_claimed_by_another(&env), "{}", cib.to_text());
        let options = env.options();
        let values = ["dc-version", "have-watchdog", "cluster-name"].map(|name| options.get(name));
        assert_eq!(values, ["test", "true", "one"].map(Some));
    }

    /// A node that has just started loses a peer before it learns the peer's resources. It must not record the peer as down,
    /// which would imply that nothing runs there.
    #[test]
    fn a_node_lost_before_it_was_seen_has_no_state() {
        let nodes = vec![(NodeId(1), "n1".to_string()), (NodeId(2), "n2".to_string())];
        let (version, uuid) = ("test".to_string(), "uuid".to_string());
        let mut controller = Controller::new(Config {
            id: NodeId(2),
            name: "n2".into(),
            cluster_name: "two".into(),
            nodes,
            version,
            uuid,
        });
        let cib = cib::empty_cib();
        let env = Env::at_rest(&cib, 1);
        controller.handle_membership(&env, &[NodeId(1), NodeId(2)], true);
        controller.handle_processes(&env, &[NodeId(1), NodeId(2)], &[]);
        controller.handle_timeout(&Env { now_ms: 30_000, ..env });
        controller.handle_processes(&env, &[NodeId(2)], &[NodeId(1)]);
        controller.handle_membership(&env, &[NodeId(2)], true);
        assert_eq!(controller.role(), Role::Dc);
        let said: Vec<String> = std::iter::from_fn(|| controller.poll_output())
            .filter_map(|output| match output {
                Output::Cib { data: Some(data), .. } => Some(data.to_text()),
                _ => None,
            })
            .collect();
        assert!(said.iter().all(|text| !text.contains("node_state id=\"1\"")), "{said:?}");
    }
}
