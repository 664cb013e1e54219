//! The controller's side of fencing: fencing actions of a transition, their results, and fencing requested by others.
//!
//! A node's resources start elsewhere only after it has been fenced successfully. The fencer handles the devices.

use std::collections::{BTreeMap, BTreeSet};

use base::Task;
use cib::{Operation, options};
use cib_model::ClusterOptions;
use xml::{Document, Element};

use crate::core::{Controller, Env, Output, Role};
use crate::peers::Join;
use crate::remote_nodes::is_remote_node;
use crate::transition::Graph;

/// How long a fencing result is kept in case the DC fails before recording it, in ms.
const REMEMBERED_MS: u64 = 30_000;
/// How long transitions wait for a pending fencing operation, in ms, in case its result is never announced.
const PENDING_MAX_MS: u64 = 300_000;
/// The node attributes that record an unfencing.
const UNFENCING_ATTRIBUTES: [&str; 3] = ["#node-unfenced", "#digests-all", "#digests-secure"];

/// The result of fencing. Only a confirmed result lets the node's resources start elsewhere.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fencing {
    /// A fence agent or an administrator confirmed that the node is down.
    Confirmed,
    /// The node was unfenced.
    Unfenced,
    Failed,
    /// Fencing failed, and retrying is pointless until something changes.
    GivenUp,
}

/// The fencing operations of all requesters.
#[derive(Debug, Default)]
pub(crate) struct Fenced {
    /// Recently fenced nodes, and when. The DC that requested the fencing may fail before it records the result.
    recent: BTreeMap<String, u64>,
    /// Nodes that are being fenced, and until when transitions wait for that.
    pending: BTreeMap<String, u64>,
}

impl Fenced {
    pub fn is_recent(&self, node: &str) -> bool {
        self.recent.contains_key(node)
    }

    /// Forgets a node that has rejoined.
    pub fn forget(&mut self, node: &str) {
        self.recent.remove(node);
    }
}

impl Controller {
    /// Executes a transition's `stonith` action.
    pub(crate) fn order_fencing(&mut self, env: &Env<'_>, id: i32, node: &str, order: Element<'_>) {
        let how = meta(order, "stonith_action").unwrap_or("reboot").to_string();
        let priority_s = meta(order, "priority_fencing_delay").and_then(|text| text.parse::<i64>().ok());
        let delay_s = priority_s.unwrap_or(0).max(self.fence_race_delay_s(env, node, &how));
        let digests = ["digests_all", "digests_secure"].map(|name| meta(order, name).map(str::to_string));
        self.outputs.push_back(Output::Fence { action: id, node: node.to_string(), how, delay_s, digests });
    }

    /// Call on every node with the targets of the pending fencing operations, after the results of those that have ended.
    pub fn handle_fencing_targets(&mut self, env: &Env<'_>, targets: &BTreeSet<String>) {
        if self.fenced.pending.keys().eq(targets) {
            return;
        }
        self.fenced.pending.retain(|node, _| targets.contains(node));
        for node in targets {
            self.fenced.pending.entry(node.clone()).or_insert(env.now_ms + PENDING_MAX_MS);
        }
        self.progress(env);
    }

    /// Keeps a transition from placing resources on a node that an administrator or an earlier DC is having fenced. If the
    /// transition has begun, it is aborted. Otherwise it waits for the result, so that nothing is stopped in order to move
    /// there. Returns whether it waits.
    pub(crate) fn waits_for_fencing(&mut self, env: &Env<'_>, transition: i32) -> bool {
        let Some(graph) = self.graphs.iter_mut().find(|graph| graph.id == transition) else { return false };
        let was_paused = graph.paused_until_ms.take().is_some();
        // The scheduler has ordered everything after the transition's own fencing.
        let is_in_the_way = |(node, until_ms): &(&String, &u64)| {
            **until_ms > env.now_ms
                && graph.will_place_on(node)
                && !graph.fencing_targets().any(|target| target == *node)
        };
        let Some((node, until_ms)) = self.fenced.pending.iter().find(is_in_the_way) else { return false };
        if graph.has_begun() {
            graph.abort(&format!("{node} is being fenced"));
            return false;
        }
        graph.paused_until_ms = Some(*until_ms);
        if !was_paused {
            self.log(&format!("Transition {transition} waits until the fencing of {node} has ended"));
        }
        true
    }

    /// Whether SBD runs on this node. The DC writes that as `have-watchdog`, and the scheduler then needs no fence device.
    pub fn set_watchdog(&mut self, runs: bool) {
        self.has_watchdog = runs;
    }

    /// Handles a fencing result, regardless of who requested it.
    pub fn handle_fenced(&mut self, env: &Env<'_>, action: i32, node: &str, end: Fencing) {
        if end == Fencing::Confirmed {
            self.graphs.iter_mut().for_each(|graph| graph.holders.forget(node));
            self.mark_fenced(env, node);
        }
        if end == Fencing::Unfenced {
            // Until these are in the CIB, the scheduler would unfence the node again.
            UNFENCING_ATTRIBUTES.iter().for_each(|name| self.wait_for_attribute(env, node, name));
        }
        // The action id alone could match an action of a later transition.
        let is_meant = |graph: &&mut Graph| {
            graph.action(action).is_some_and(|asked| asked.operation == Task::Fence && asked.node == node)
        };
        let meant = self.graphs.iter_mut().find(is_meant);
        let is_ours = meant.is_some();
        if let Some(graph) = meant {
            graph.confirm(action, !matches!(end, Fencing::Confirmed | Fencing::Unfenced));
        }
        match end {
            Fencing::Failed => {
                self.admit_unfenced(env, node);
                self.request_transition(&format!("Fencing of {node} failed"));
            }
            Fencing::Confirmed if !is_ours => self.request_transition(&format!("{node} was fenced")),
            // Actions that do not depend on the fencing continue in any case.
            _ => {}
        }
        self.progress(env);
    }

    /// Call on every node after any fencing: the DC may fail before it records the result, and no node should be fenced
    /// twice.
    pub fn note_fenced(&mut self, env: &Env<'_>, node: &str) {
        self.fenced.recent.insert(node.to_string(), env.now_ms);
    }

    /// Called on becoming DC: the previous DC may not have recorded its fencing results.
    pub(crate) fn note_recent_fencings(&mut self, env: &Env<'_>) {
        for (node, at_ms) in std::mem::take(&mut self.fenced.recent) {
            let is_gone = self.peers.by_name(&node).is_some_and(|peer| !peer.is_running);
            if is_gone && env.now_ms.saturating_sub(at_ms) <= REMEMBERED_MS {
                self.log(&format!("Marking {node}, target of a previous fencing action, as clean"));
                self.mark_fenced(env, &node);
            }
        }
    }

    /// Records that all resources that were active on the node before it was fenced are stopped.
    ///
    /// The node may still be a member, because its loss has not been detected yet or it is already back. It is then asked to
    /// rejoin, so that it is either declared lost or reports its current resources.
    fn mark_fenced(&mut self, env: &Env<'_>, node: &str) {
        if self.peers.by_name(node).is_none() && is_remote_node(env.cib, node) {
            return self.mark_remote_down(node, Some(env.wall_s));
        }
        let Some(peer) = self.peers.by_name_mut(node) else {
            return self.log(&format!("{node} was fenced, but is not a known node"));
        };
        peer.join = Join::None;
        peer.returns_by_ms = None;
        peer.is_host_up = false;
        let (id, is_member, is_running) = (peer.id, peer.is_member, peer.is_running);
        let mut state = Document::new("node_state");
        let root = state.root();
        for (name, value) in [
            ("id", id.to_string().as_str()),
            ("uname", node),
            ("in_ccm", if is_member { "true" } else { "false" }),
            ("crmd", if is_running { "online" } else { "offline" }),
            ("join", "down"),
            ("expected", "down"),
            ("crm-debug-origin", "update_node_state_after_fencing"),
        ] {
            state.set_attr(root, name, value);
        }
        self.change_cib(Operation::Modify, Some("status"), options::CAN_CREATE, Some(state));
        let xpath = format!("//node_state[@id='{id}']/lrm|//node_state[@id='{id}']/transient_attributes");
        self.change_cib(Operation::Delete, Some(&xpath), options::XPATH | options::MULTIPLE, None);
        if is_running && self.role == Role::Dc && id != self.config.id {
            self.offer(env, id);
        }
    }
}

/// Whether fencing is enabled.
pub(crate) fn has_fencing(options: &ClusterOptions) -> bool {
    options.is_on("fencing-enabled")
}

fn meta<'a>(order: Element<'a>, name: &str) -> Option<&'a str> {
    order.child("attributes")?.attr(&format!("CRM_meta_{name}"))
}

#[cfg(test)]
mod tests {
    use base::NodeId;

    use super::*;
    use crate::core::Config;

    #[test]
    fn scheduling_waits_for_the_attributes_of_an_unfencing() {
        let (name, cluster_name, version, uuid) = ("n1".into(), "one".into(), "test".into(), "uuid".into());
        let mut controller =
            Controller::new(Config { id: NodeId(1), name, cluster_name, nodes: Vec::new(), version, uuid });
        let cib = cib::empty_cib();
        controller.handle_fenced(&Env::at_rest(&cib, 1), 7, "n1", Fencing::Unfenced);
        for name in ["#digests-secure", "#node-unfenced", "#digests-all"] {
            assert!(!controller.attribute_waits.is_empty());
            controller.attribute_waits.end("1", name);
        }
        assert!(controller.attribute_waits.is_empty());
    }
}
