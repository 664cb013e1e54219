//! Dispatches the actions of a transition to nodes, the fencer and controllers.

use base::Task;
use xml::Element;

use crate::core::{Controller, Env, Output};
use crate::message::Route;
use crate::transition::{Graph, Kind};

impl Controller {
    pub(crate) fn run_graphs(&mut self, env: &Env<'_>) {
        let transitions: Vec<i32> =
            self.graphs.iter().filter(|graph| !self.returns.pauses(graph)).map(|graph| graph.id).collect();
        for transition in transitions {
            self.run_graph(env, transition);
        }
    }

    fn graph_mut(&mut self, transition: i32) -> Option<&mut Graph> {
        self.graphs.iter_mut().find(|graph| graph.id == transition)
    }

    fn run_graph(&mut self, env: &Env<'_>, transition: i32) {
        if self.waits_for_fencing(env, transition) {
            return;
        }
        loop {
            let Some(graph) = self.graph_mut(transition) else { return };
            let fired = graph.fire(env.now_ms);
            if fired.is_empty() {
                break;
            }
            for id in fired {
                self.start_action(env, transition, id);
            }
        }
        let ended = self.graphs.iter().position(|graph| graph.id == transition && graph.is_over());
        if let Some(graph) = ended.map(|place| self.graphs.remove(place)) {
            self.log_end(&graph);
            if graph.shuts_down_dc && graph.aborted.is_none() {
                return self.order_shutdown(env, &self.config.name.clone());
            }
            // Whatever aborted the transition, the target state has not been reached.
            let again = graph
                .aborted
                .or_else(|| self.is_alone.then(|| "Checking that all resources are stopped".to_string()));
            if let Some(reason) = again {
                self.wants_transition.get_or_insert(reason);
            }
        }
    }

    fn start_action(&mut self, env: &Env<'_>, transition: i32, id: i32) {
        let Some(graph) = self.graphs.iter().find(|graph| graph.id == transition) else { return };
        let (Some(action), Some(element)) = (graph.action(id), graph.element(id)) else { return };
        let (node, operation) = (action.node.clone(), action.operation.clone());
        let host = action.host().to_string();
        if let Some(objection) = self.objection(env, graph, action) {
            return self.refuse(env, transition, id, &objection);
        }
        let is_over = match action.kind {
            Kind::Pseudo => {
                if matches!(operation, Task::Fence | Task::MaintenanceNodes) {
                    let pseudo = element.document().extract(element.id());
                    self.start_pseudo_action(env, &operation, &pseudo);
                }
                true
            }
            Kind::Resource => {
                if !self.peers.by_name(&host).is_some_and(|peer| peer.is_running) {
                    if let Some(graph) = self.graph_mut(transition) {
                        graph.confirm(id, true);
                        graph.abort("Target node of an action lost");
                    }
                    return;
                }
                let mut op = element.document().extract(element.id());
                let root = op.root();
                let key = format!("{id}:{transition}:{}:{}", action.target_rc, self.config.uuid);
                op.set_attr(root, "transition-key", &key);
                self.log_initiation(id, op.root_element(), &node);
                let route = Route { task: "lrm_invoke", to: "lrmd", from: "tengine", host: Some(&host) };
                let message = self.messages.request("execute_rsc_action", route, env.wall_s, Some(&op));
                self.outputs.push_back(Output::Send { host: Some(host), message });
                false
            }
            // The DC leaves last. Its successor would repeat the actions in flight, and drop their post-notifications.
            Kind::Controller if operation == Task::Shutdown && node == self.config.name => {
                if let Some(graph) = self.graph_mut(transition) {
                    graph.shuts_down_dc = true;
                }
                true
            }
            Kind::Controller => {
                let order = element.document().extract(element.id());
                self.start_controller_action(env, id, operation.as_str(), &node, order.root_element())
            }
        };
        if is_over && let Some(graph) = self.graph_mut(transition) {
            graph.confirm(id, false);
        }
    }

    /// Returns true if the action completes immediately.
    fn start_controller_action(
        &mut self,
        env: &Env<'_>,
        id: i32,
        operation: &str,
        node: &str,
        xml: Element<'_>,
    ) -> bool {
        let resource = xml.child("primitive").and_then(|rsc| rsc.attr("id")).unwrap_or("");
        let host = xml.attr("router_node").unwrap_or(node);
        match operation {
            "stonith" => {
                self.order_fencing(env, id, node, xml);
                return false;
            }
            "do_shutdown" => self.order_shutdown(env, node),
            "lrm_delete" => self.lift_lock(node, resource),
            // Upstream drops its record of the last failure only when its own controller is asked.
            "clear_failcount" if self.runs_pacemaker(host) => {
                let route = Route { task: operation, to: "crmd", from: "tengine", host: Some(host) };
                let message =
                    self.messages.request("te_crm_command", route, env.wall_s, Some(xml.document()));
                self.outputs.push_back(Output::Send { host: Some(host.to_string()), message });
            }
            "clear_failcount" => {
                self.outputs.push_back(Output::ClearFailures {
                    resource: resource.to_string(),
                    node: node.to_string(),
                    operation: None,
                });
            }
            other => self.log(&format!("Action {id} ({other}) requires no execution")),
        }
        true
    }
}
