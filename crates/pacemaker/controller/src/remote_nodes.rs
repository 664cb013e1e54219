//! The DC's part in running remote and guest nodes. Their actions go to the cluster node that holds their connection, which
//! the scheduler names as the router.
//!
//! An attempt to reach a dead remote node lasts for the whole start timeout. An aborted transition normally waits for its
//! actions in flight, so every other recovery would wait too. Where it is safe, the DC therefore lets such an attempt run on
//! by itself, and schedules as if that node were still offline.

use base::Task;
use cib::{Operation, options};
use cib_model::status::{Activity, NodeState, Presence};
use xml::{Document, Element};

use crate::active::presumed_activity;
use crate::core::{Controller, Env, Output};
use crate::message::Route;
use crate::transition::{Action, Graph};

/// An attempt to connect that no transition waits for any more.
#[derive(Debug)]
pub(crate) struct Attempt {
    /// The cluster node that makes it.
    pub(crate) host: String,
    until_ms: u64,
}

/// The attributes of a remote node's `<node_state>` that say what it is, and whether it is connected.
pub fn remote_state(node: &str, is_up: bool) -> [(&'static str, &str); 4] {
    [("id", node), ("uname", node), ("remote_node", "true"), ("in_ccm", if is_up { "true" } else { "false" })]
}

/// The XPath of a remote node's `<node_state>`.
pub fn state_path(node: &str) -> String {
    format!("/cib/status/node_state[@id='{node}']")
}

/// Whether the cluster has a remote or guest node of this name.
pub fn is_remote_node(cib: &Document, node: &str) -> bool {
    cib_model::remote::state(cib, node).is_some()
        || cib_model::nodes::remotes(cib).iter().any(|known| known.name == node)
}

/// Whether a remote node is known to be disconnected and to run nothing.
fn is_clean(cib: &Document, node: &str) -> bool {
    cib_model::remote::state(cib, node).map(NodeState::new).is_some_and(|state| {
        // A resource whose stop has failed may still be running.
        state.membership() == Presence::Absent
            && state.histories().all(|history| presumed_activity(history) == Activity::Stopped)
    })
}

/// Keeps resources and probes off a node, in an input of the scheduler.
pub(crate) fn keep_off(input: &mut Document, node: &str) {
    let Some(constraints) = cib::section_path(input, Some("constraints")) else { return };
    let id = format!("relevo-keep-off-{node}");
    let ban = [
        ("id", id.as_str()),
        ("rsc-pattern", ".*"),
        ("node", node),
        ("score", "-INFINITY"),
        ("resource-discovery", "never"),
    ];
    input.append_with(constraints, "rsc_location", &ban);
}

impl Controller {
    /// Executes the pseudo-actions that concern remote nodes.
    pub(crate) fn start_pseudo_action(&mut self, env: &Env<'_>, operation: &Task, action: &Document) {
        match operation {
            // A guest counts as fenced once its container has stopped, or its host was fenced.
            Task::Fence => {
                let downed = action.root_element().child("downed").into_iter().flat_map(Element::children);
                downed.filter_map(|node| node.attr("id")).for_each(|node| self.mark_remote_down(node, None));
            }
            Task::MaintenanceNodes => {
                let route = Route { task: operation.as_str(), to: "crmd", from: "tengine", host: None };
                let message = self.messages.request("execute_pseudo_action", route, env.wall_s, Some(action));
                self.outputs.push_back(Output::Send { host: None, message });
            }
            _ => {}
        }
    }

    /// Records that nothing runs on a remote node. `fenced_s` is when a device has fenced it, in seconds since 1970.
    pub(crate) fn mark_remote_down(&mut self, node: &str, fenced_s: Option<i64>) {
        self.fail_actions_on(node);
        let mut state = Document::new("node_state");
        let root = state.root();
        for (name, value) in remote_state(node, false) {
            state.set_attr(root, name, value);
        }
        if let Some(fenced_s) = fenced_s {
            state.set_attr(root, "node_fenced", &fenced_s.to_string());
        }
        self.change_cib(Operation::Modify, Some("status"), options::CAN_CREATE, Some(state));
        let xpath = format!("{0}/lrm|{0}/transient_attributes", state_path(node));
        self.change_cib(Operation::Delete, Some(&xpath), options::XPATH | options::MULTIPLE, None);
        self.outputs.push_back(Output::RemoteDown(node.to_string()));
    }

    /// Fails the actions in flight that run on a node or go through it, since they can no longer complete.
    pub(crate) fn fail_actions_on(&mut self, node: &str) {
        for graph in &mut self.graphs {
            graph.fail_node(node);
        }
        self.attempts.retain(|_, attempt| attempt.host != node);
    }

    /// The start of a connection has ended. Resources on a guest can be probed only now, so another transition follows.
    pub(crate) fn note_connection_result(&mut self, node: &str) {
        let was_awaited = |graph: &Graph| graph.is_connecting(node);
        if self.attempts.remove(node).is_some() {
            self.request_transition("Remote connection attempt ended");
        } else if self.graphs.iter().any(was_awaited) {
            self.wants_transition.get_or_insert_with(|| "Pacemaker Remote node integrated".into());
        }
    }

    /// Stops aborted transitions from waiting for slow attempts to reach nodes that run nothing.
    pub(crate) fn detach_slow_attempts(&mut self, env: &Env<'_>) {
        let mut detached = Vec::new();
        for graph in &mut self.graphs {
            detached.extend(graph.detach_slow_connections(env.now_ms, |node| is_clean(env.cib, node)));
        }
        for (node, host, until_ms) in detached {
            self.log(&format!("Not waiting for {host} to connect to {node}: scheduling without that node"));
            self.attempts.insert(node, Attempt { host, until_ms });
        }
        if self.attempts.extract_if(.., |_, attempt| attempt.until_ms <= env.now_ms).count() > 0 {
            self.request_transition("Remote connection attempt lost");
        }
    }

    pub(crate) fn next_attempt_deadline_ms(&self) -> Option<u64> {
        self.attempts.values().map(|attempt| attempt.until_ms).min()
    }

    /// The scheduler takes a pending start for a connection that is up. This keeps resources and probes off those nodes.
    pub(crate) fn without_unreachable_nodes(&self, mut input: Document) -> Document {
        self.attempts.keys().for_each(|node| keep_off(&mut input, node));
        input
    }

    /// Leaves the actions on those nodes and their connections to the transition after the attempt.
    pub(crate) fn hold_unreachable_nodes(&self, graph: &mut Graph) {
        let is_unreachable = |node: &str| self.attempts.contains_key(node);
        if !self.attempts.is_empty() {
            graph.hold(|action: &Action| {
                is_unreachable(&action.node) || action.resource().is_some_and(is_unreachable)
            });
        }
    }
}
