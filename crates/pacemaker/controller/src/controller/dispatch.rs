//! Dispatches the actions of a transition to nodes, the fencer and controllers, and handles the results of fencing.

use std::collections::BTreeSet;
use std::net::IpAddr;

use base::{NodeId, Task};
use xml::{Document, Element};

use super::Controller;
use crate::evidence::Evidence;
use crate::fencing::{FenceOrder, Fencing, UNFENCED, UNFENCING_ATTRIBUTES};
use crate::membership::{Join, Peer};
use crate::message::Route;
use crate::status::node_states;
use crate::timers::Timer;
use crate::transition::{Kind, invariants};
use crate::{Env, Output, remote_nodes, shutdown};

/// The time that an upstream DC is given to record a fencing result, which it receives together with this node, in ms.
const RECORDING_MS: u64 = 3_000;

impl Controller {
    pub(super) fn run_graphs(&mut self, env: &Env<'_>) {
        let graphs = self.transitions.graphs().iter().filter(|graph| !self.returns.pauses(graph));
        let transitions: Vec<i32> = graphs.map(|graph| graph.id).collect();
        for transition in transitions {
            self.run_graph(env, transition);
        }
    }

    fn run_graph(&mut self, env: &Env<'_>, transition: i32) {
        let Some(graph) = self.transitions.graph_mut(transition) else { return };
        if self.fencings.hold_back(&mut self.cx.out, graph, env.now_ms) {
            return;
        }

        while let Some(graph) = self.transitions.graph_mut(transition) {
            if self.final_stop.is_none() {
                self.lingering.hold_actions(env.cib, graph);
            }
            let fired = graph.fire(env.now_ms);
            if fired.is_empty() {
                break;
            }
            for id in fired {
                self.start_action(env, transition, id);
            }
        }

        let Some(graph) = self.transitions.take_if_over(&mut self.cx.out, transition) else { return };
        if let Some(reason) = &graph.aborted {
            // Whatever aborted the transition, the target state has not been reached.
            self.transitions.request_next(reason);
        } else if graph.shuts_down_dc {
            self.handover.begin(&mut self.cx, env, &self.exchange, graph.id);
        } else if self.final_stop.is_some() {
            self.transitions.request_next("Checking that all resources are stopped");
        }
    }

    fn start_action(&mut self, env: &Env<'_>, transition: i32, id: i32) {
        let Some(graph) = self.transitions.graph(transition) else { return };
        let Some((action, element)) = graph.action(id).zip(graph.element(id)) else { return };
        if let Some(objection) = invariants::objection(&self.cx, env, &self.quorum_loss, graph, action) {
            return self.transitions.refuse(&mut self.cx, env, transition, id, &objection);
        }

        let node = action.node.clone();
        let host = action.host().to_string();
        let xml = || element.document().extract(element.id());
        let mut shuts_down_dc = false;
        match (action.kind, action.operation.clone()) {
            (Kind::Resource, _) if !self.cx.peers.by_name(&host).is_some_and(Peer::is_running) => {
                return self.transitions.skip(transition, id, "Target node of an action lost");
            }
            (Kind::Resource, _) => {
                let mut xml = xml();
                let key = format!("{id}:{transition}:{}:{}", action.target_rc, self.cx.config.uuid);
                xml.set_attr(xml.root(), "transition-key", &key);
                return self.send_operation(env, id, &node, &host, &xml);
            }
            (Kind::Controller, Task::Fence) => {
                return self.cx.out.push(Output::Fence(FenceOrder::read(transition, id, &node, element)));
            }
            // The DC leaves last. Its successor would repeat the actions in flight, and drop their post-notifications.
            (Kind::Controller, Task::Shutdown) if node == self.cx.config.name => shuts_down_dc = true,
            (Kind::Controller, Task::Shutdown) => shutdown::permit(&mut self.cx, env, &node),
            (Kind::Controller, task) => self.clear_history(env, id, &task, &node, &host, &xml()),
            (Kind::Pseudo, Task::Fence) => self.note_guests_stopped(env, xml().root_element()),
            (Kind::Pseudo, task @ Task::MaintenanceNodes) => {
                let route = Route { task: task.as_str(), to: "crmd", from: "tengine", host: None };
                self.cx.out.send(env, "execute_pseudo_action", route, Some(&xml()), &[]);
            }
            (Kind::Pseudo, _) => {}
        }

        // These actions have no result to wait for.
        if let Some(graph) = self.transitions.graph_mut(transition) {
            graph.shuts_down_dc |= shuts_down_dc;
            graph.confirm(id, false);
        }
    }

    fn send_operation(&mut self, env: &Env<'_>, id: i32, node: &str, host: &str, xml: &Document) {
        let task = xml.root_element().attr("operation").unwrap_or_default();
        let key = xml.root_element().attr("operation_key").unwrap_or_default();
        let locally = if node == self.cx.config.name { " locally" } else { "" };
        self.cx.out.log(format!("Initiating {task} operation {key}{locally} on {node} | action {id}"));

        let route = Route { task: "lrm_invoke", to: "lrmd", from: "tengine", host: Some(host) };
        self.cx.out.send(env, "execute_rsc_action", route, Some(xml), &[]);
    }

    fn clear_history(&mut self, env: &Env<'_>, id: i32, task: &Task, node: &str, host: &str, xml: &Document) {
        let resource = xml.root_element().child("primitive").and_then(|it| it.attr("id")).unwrap_or("");
        match task.as_str() {
            "lrm_delete" => self.lift_lock(node, resource),
            // Upstream drops its record of the last failure only when its own controller is asked.
            "clear_failcount" if self.integration.is_upstream(&self.cx.peers, host) => {
                let route = Route { task: task.as_str(), to: "crmd", from: "tengine", host: Some(host) };
                self.cx.out.send(env, "te_crm_command", route, Some(xml), &[]);
            }
            "clear_failcount" => {
                self.cx.out.push(Output::ClearFailures {
                    resource: resource.into(),
                    node: node.into(),
                    operation: None,
                });
            }
            other => self.cx.out.log(format!("Action {id} ({other}) requires no execution")),
        }
    }

    /// A guest counts as fenced once its container has stopped, or its host was fenced.
    fn note_guests_stopped(&mut self, env: &Env<'_>, action: Element<'_>) {
        let downed = action.child("downed").into_iter().flat_map(Element::children);
        for node in downed.filter_map(|node| node.attr("id")) {
            let evidence = self.cx.account.note_clean_stop(self.cx.peers.node(node), env.now_ms);
            self.record_down(env, node, evidence);
        }
    }

    /// Call on every node with the nodes that are finishing connections, each with its former address.
    pub fn handle_handovers(&mut self, env: &Env<'_>, handovers: BTreeSet<(String, IpAddr)>) {
        if self.lingering.update(handovers) {
            self.request_transition("A handover of connections has ended");
            self.progress(env);
        }
    }

    /// Call on every node with the targets of the pending fencing operations, after the results of those that have ended.
    pub fn handle_fencing_targets(&mut self, env: &Env<'_>, targets: &BTreeSet<String>) {
        if self.fencings.set_targets(targets, env.now_ms) {
            self.progress(env);
        }
    }

    /// Handles the result of one of this controller's requests.
    pub fn handle_fenced(&mut self, env: &Env<'_>, order: &FenceOrder, end: Fencing) {
        let node = &order.node;
        let graph = self.transitions.graph_mut(order.transition);
        let graph = graph.filter(|graph| graph.running().any(|action| action.id == order.id));
        match (graph, end) {
            // The transition has waited, so the target was given nothing to run, even if it has returned in between.
            (Some(_), Fencing::Confirmed) => self.note_fencing(env, node),
            (Some(graph), _) => {
                graph.confirm(order.id, end != Fencing::Unfenced);
            }
            (None, _) => {}
        }

        match end {
            // Until these are in the CIB, the scheduler would unfence the node again.
            Fencing::Unfenced => {
                for name in UNFENCING_ATTRIBUTES {
                    self.transitions.await_attribute(&self.cx, env, node, name);
                }
            }
            Fencing::Failed => {
                // Upstream does not try again once the target has rejoined, so an excluded node joins and is probed.
                if let Some(id) = self.cx.peers.by_name(node).map(|peer| peer.id)
                    && self.returns.admit(id)
                {
                    self.integration.offer(&mut self.cx, env, id);
                }
                self.request_transition(&format!("Fencing of {node} failed"));
            }
            // Actions that do not depend on the fencing continue in any case.
            Fencing::Confirmed | Fencing::GivenUp => {}
        }
        self.progress(env);
    }

    /// Call on every node when the fencer reports that the current incarnation of a node was fenced, whoever requested it.
    pub fn handle_node_fenced(&mut self, env: &Env<'_>, node: &str) {
        // The reply to our own request comes first.
        let is_known = self.cx.account.evidence(self.cx.peers.node(node)).is_some_and(Evidence::is_fencing);
        if !is_known && !self.fencings.is_outdated(node, env.now_ms) {
            self.note_fencing(env, node);
            self.progress(env);
        }
    }

    /// Call on every node when a fencing has succeeded whose target has restarted since the request. A device that cuts off
    /// storage may have acted after the restart, so the node must be unfenced again.
    pub fn handle_late_fencing(&mut self, env: &Env<'_>, node: &str) {
        // An upstream DC forgets the target's join and makes no new offer, which would leave this node pending.
        if node.eq_ignore_ascii_case(&self.cx.config.name) {
            self.cx.timers.start(Timer::Rejoin, env.now_ms, RECORDING_MS);
        }

        let state = cib_model::status::node_named(env.cib, node);
        let was_unfenced = state.is_some_and(|state| state.attributes().any(|pair| pair.is_named(UNFENCED)));
        if was_unfenced && (self.is_dc() || node == self.cx.config.name) {
            self.transitions.set_attribute(&mut self.cx, env, node, UNFENCED, "0".into());
            self.request_transition(&format!("{node} must be unfenced again"));
            self.progress(env);
        }
    }

    /// Call when a node's fencer announces a new incarnation. A result that has waited in the ring can arrive between the
    /// node's return and that announcement, and must not remain as evidence for the node that is now running.
    pub fn handle_new_incarnation(&mut self, env: &Env<'_>, id: NodeId) {
        if self.cx.peers.is_running(id) && self.cx.account.evidence(id).is_some_and(Evidence::is_fencing) {
            self.cx.account.note_arrival(id, env.now_ms);
        }
    }

    fn note_fencing(&mut self, env: &Env<'_>, node: &str) {
        let evidence = self.cx.account.note_fencing(self.cx.peers.node(node), env.now_ms);
        self.discarded.forget(node);
        if let Some(id) = self.cx.peers.by_name(node).map(|peer| peer.id) {
            self.cx.peers.stop_waiting_for(id);
            self.returns.note_down(id);
        }

        if self.is_dc() && !self.record_down(env, node, evidence) {
            self.request_transition(&format!("{node} was fenced"));
        }
    }

    /// Records that all resources of a node are stopped. Returns whether a transition was fencing it.
    fn record_down(&mut self, env: &Env<'_>, node: &str, evidence: Evidence) -> bool {
        if let Some(peer) = self.cx.peers.by_name(node) {
            let id = peer.id;
            node_states::write_down(&mut self.cx.out, peer, evidence);
            self.cx.peers.set_phase(id, Join::None);

            // The loss may not have been detected yet. The node is asked to rejoin, so that it is either declared lost or
            // reports its current resources.
            if self.cx.peers.is_running(id) && id != self.cx.config.id {
                self.integration.offer(&mut self.cx, env, id);
            }
        } else if !evidence.is_fencing() || remote_nodes::is_remote_node(env.cib, node) {
            self.transitions.fail_actions_on(node);
            remote_nodes::write_down(&mut self.cx.out, env, node, evidence);
        } else if let Some(id) = cib_model::nodes::all(env.cib)
            .find(|entry| entry.name() == Some(node))
            .and_then(|entry| entry.id())
        {
            node_states::write_down_as(&mut self.cx.out, id, &Peer::without_id(node), evidence);
        } else {
            self.cx.out.log(format!("{node} was fenced, but is not a known node"));
        }
        self.transitions.note_node_down(node, evidence)
    }
}
