//! The state of remote nodes in the CIB. They are not in Corosync's membership, so the node that holds a connection reports
//! when its remote node comes and goes.

use base::{NodeId, is_true};
use cib_model::nvset::pairs_below;
use cib_model::status::{NodeState, ResourceHistory};
use controller::alerts::Event as Alert;
use controller::message::{Messages, Route, body};
use controller::remote_nodes::{remote_state, state_path};
use controller::{Env, outdated_history};
use executor::Agent;
use remote::connection::Greeting;
use xml::Element;

use super::{DAEMON, NodeResources};
use crate::core::{Pacemaker, env};

const IN_MAINTENANCE: &str = "node_in_maintenance";
/// Allowance for the time that Corosync takes to notice a failure, in s (as upstream).
const DETECTION_S: u64 = 20;
/// For this long after the loss of a cluster node, that node may be alive in another partition, in ms.
const PARTITION_MS: u64 = 60_000;
const FAILURE_CHECK_MS: u64 = 30_000;

fn resources_in(state: Option<Element<'_>>) -> impl Iterator<Item = Element<'_>> {
    state.map(NodeState::new).into_iter().flat_map(NodeState::histories).map(ResourceHistory::element)
}

impl Pacemaker {
    /// A start has connected. The history is erased, so that the node's resources are probed.
    pub(super) fn remote_node_up(&mut self, node: &str, greeting: &Greeting) {
        self.log.notice(DAEMON, &format!("Announcing Pacemaker Remote node {node}"));
        let remote = self.remotes.get_mut(node);
        remote.resources = NodeResources::of_remote_node();
        let state = cib_model::remote::state(&self.cib, node);
        let was_up = state.is_some_and(|state| NodeState::new(state).membership().is_present());
        if state.is_some_and(|state| state.child("lrm").is_some()) {
            self.results.erase_history(node, outdated_history(&env!(self), &state_path(node)));
        }
        // If only the previous host of the connection has failed, promotion scores and the like are still true.
        let lost_s = self.remotes.last_peer_loss_ms.map(|at_ms| self.now.ms.saturating_sub(at_ms) / 1_000);
        let ran_through =
            greeting.uptime_s.zip(lost_s).is_some_and(|(up_s, lost_s)| up_s >= lost_s + DETECTION_S);
        if !(was_up && ran_through) {
            self.erase_remote_attributes(node);
        }
        // Upstream's attribute manager learns from any update that a node is remote.
        self.send_attribute(node, "probe_complete", None);
        self.write_remote_state(node, true, &[("node_fenced", "0")]);
        self.announce_remote_node(node, true);
        if let Some(state) = greeting.start_state.as_deref() {
            self.apply_start_state(Some(node), state);
        }
        self.follow_remote_watchdog(node);
    }

    /// The connection has moved here without a restart of anything.
    pub(super) fn adopt_remote_node(&mut self, node: &str) {
        let remote = self.remotes.get_mut(node);
        remote.resources = NodeResources::of_remote_node();
        let known = resources_in(cib_model::remote::state(&self.cib, node)).filter_map(|resource| {
            remote.resources.history.keep(self.cib.extract(resource.id()));
            let text = |name| resource.attr(name).map(str::to_string);
            Some((
                text("id")?,
                Agent { class: text("class")?, provider: text("provider"), kind: text("type")? },
            ))
        });
        let agents = known.collect();
        remote.connection.adopt(agents);
        self.follow_remote_watchdog(node);
    }

    /// A stop has ended the connection. The history stays: it shows whether the node must be fenced.
    pub(super) fn remote_node_down(&mut self, node: &str, was_connected: bool) {
        // After a partition, another node may have connected without this one hearing of it.
        if !was_connected
            && cib_model::remote::connection_hosts(&self.cib, node).any(|host| host != self.identity.name)
        {
            return;
        }
        self.erase_remote_attributes(node);
        self.write_remote_state(node, false, &[]);
        self.announce_remote_node(node, false);
    }

    pub(super) fn remote_node_lost(&mut self, node: &str, reason: &str, is_taken_over: bool) {
        let is_partitioned =
            self.remotes.last_peer_loss_ms.is_some_and(|at_ms| self.now.ms < at_ms + PARTITION_MS);
        if is_taken_over && is_partitioned {
            // The remote node is healthy. A failure would get it fenced, even before the other partition.
            self.log.notice(DAEMON, &format!("A node of another partition has connected to {node}"));
        } else if self.is_in_maintenance(node) {
            // An administrator may restart the daemon of an unmanaged node without getting it fenced.
            self.log.notice(DAEMON, &format!("Unmanaged Pacemaker Remote node {node} disconnected"));
        } else {
            self.log.error(DAEMON, &format!("Lost connection to Pacemaker Remote node {node} ({reason})"));
            return self.executor.recheck(node, self.now.ms, self.now.wall_s);
        }
        self.executor.forget(self.now.wall_s, node);
        self.remotes.get_mut(node).connection.stop(self.now.wall_s);
        self.record_connection_stop(node);
    }

    /// The monitor of a connection has reported its failure. A connection does not recover by itself, and each further result
    /// would count as another failure, so the monitor ends.
    pub(crate) fn connection_failed(&mut self, node: &str) {
        self.executor.forget(self.now.wall_s, node);
        self.remotes.get_mut(node).check_ms = Some(self.now.ms + FAILURE_CHECK_MS);
    }

    /// If the failure expires while fencing keeps failing, the cluster would take the dead connection for a working one.
    pub(super) fn check_failure_is_known(&mut self, node: &str) {
        let Some(reason) = self.remotes.get_mut(node).connection.failure().map(str::to_string) else {
            return;
        };
        self.connection_failed(node);
        let states = self.cib.root_element().child("status").into_iter().flat_map(Element::children);
        let own = states.filter(|state| state.attr("uname") == Some(&self.identity.name));
        let pairs = own.filter_map(|state| state.child("transient_attributes")).flat_map(pairs_below);
        let prefix = format!("fail-count-{node}#");
        let is_known = pairs.filter_map(|pair| pair.name()).any(|name| name.starts_with(&prefix));
        if !is_known {
            self.record_connection_failure(node, &reason);
        }
    }

    /// A fenced host does not close its connection, and the next monitor may be a minute away.
    pub(crate) fn remote_node_fenced(&mut self, node: &str) {
        if self.remotes.is_connected(node) {
            self.remotes.get_mut(node).connection.handle_fenced(self.now.wall_s);
        }
    }

    pub(super) fn remote_node_wants_shutdown(&mut self, node: &str) {
        self.log.notice(DAEMON, &format!("{node} requested shutdown of its remote connection"));
        let is_managed = !self.is_in_maintenance(node);
        if is_managed {
            self.send_attribute(node, "shutdown", Some(&self.now.wall_s.to_string()));
        }
        self.remotes.get_mut(node).connection.answer_shutdown(is_managed);
    }

    pub(super) fn is_in_maintenance(&self, node: &str) -> bool {
        cib_model::remote::state(&self.cib, node)
            .and_then(|state| state.attr(IN_MAINTENANCE))
            .is_some_and(is_true)
    }

    /// The DC says which remote nodes are in maintenance mode, or have an unmanaged connection.
    pub(crate) fn set_remote_maintenance(&mut self, message: Element<'_>) {
        let nodes = body(message)
            .and_then(|action| action.child("maintenance"))
            .into_iter()
            .flat_map(Element::children);
        for (node, value) in nodes.filter_map(|node| node.attr("id").zip(node.attr(IN_MAINTENANCE))) {
            if self.remotes.is_connected(node) {
                self.write_remote_state(
                    node,
                    true,
                    &[(IN_MAINTENANCE, if is_true(value) { "1" } else { "0" })],
                );
                self.remotes.get_mut(node).is_in_maintenance = Some(is_true(value));
                self.follow_remote_watchdog(node);
            }
        }
    }

    /// The status section was replaced. Cluster nodes report their history when they rejoin; remote nodes do not join.
    pub(crate) fn restore_remote_states(&mut self) {
        for node in self.remotes.connected() {
            let state = cib_model::remote::state(&self.cib, &node);
            let told = state.map(NodeState::new);
            let (newer, removed) = self.remotes.get_mut(&node).resources.history.since(told);
            self.write_remote_state(&node, true, &[("node_fenced", "0")]);
            newer.iter().for_each(|resource| self.add_result(Some(&node), resource));
            removed.iter().for_each(|resource| self.forget_history(Some(&node), resource));
        }
    }

    fn write_remote_state(&mut self, node: &str, is_up: bool, more: &[(&str, &str)]) {
        self.results.set_state(node, &[&remote_state(node, is_up), more].concat());
    }

    fn erase_remote_attributes(&mut self, node: &str) {
        self.purge_attributes(node);
        if cib_model::remote::state(&self.cib, node)
            .is_some_and(|state| state.child("transient_attributes").is_some())
        {
            self.results.erase(format!("{}/transient_attributes", state_path(node)));
        }
    }

    /// Tells all controllers. Upstream's DC learns of remote nodes only this way.
    pub(crate) fn announce_remote_node(&mut self, node: &str, is_up: bool) {
        let route = Route { task: "remote_state", to: "crmd", from: "crmd", host: None };
        let mut message =
            Messages::new().request("broadcast_remote_state_message", route, self.now.wall_s, None);
        message.set_attr(message.root(), "id", node);
        message.set_attr(message.root(), "in_ccm", &is_up.to_string());
        if is_up {
            message.set_attr(message.root(), "connection_host", &self.identity.name);
        }
        self.send_controller(None, message);
    }

    /// Handles such an announcement from any node.
    pub(crate) fn remote_node_announced(&mut self, message: Element<'_>) {
        let Some((node, is_up)) = message.attr("id").zip(message.attr("in_ccm").map(is_true)) else { return };
        self.controller.handle_remote_node(&env!(self), node, is_up);
        if is_up {
            self.remotes.watches.fenced.remove(node);
            self.remotes.get_mut(node).connection.end_interim(self.now.wall_s);
        }
        if self.remotes.announced.insert(node.to_string(), is_up) != Some(is_up) {
            self.log.notice(
                DAEMON,
                &format!("Node {node} state is now {}", if is_up { "member" } else { "lost" }),
            );
            self.alert(&Alert::node(node, NodeId::NONE, is_up));
        }
    }
}
