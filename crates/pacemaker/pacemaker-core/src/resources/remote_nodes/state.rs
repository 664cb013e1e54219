//! The state of remote nodes in the CIB. They are not in Corosync's membership, so the node that holds a connection reports
//! when its remote node comes and goes.

use base::{NodeId, is_true};
use cib_model::nvset::pairs_below;
use cib_model::status::{NodeState, ResourceHistory};
use controller::alerts::Event as Alert;
use controller::message::{Messages, Route, body};
use executor::{Agent, Executor};
use remote::connection::Greeting;
use xml::Element;

use super::{DAEMON, NodeResources, Outcome, Remotes};
use crate::common::{ControllerInput, Effect, Effects, RemoteEffect, RemoteNodes, Shared};

const IN_MAINTENANCE: &str = "node_in_maintenance";
/// Allowance for the time that Corosync takes to notice a failure, in s (as upstream).
const DETECTION_S: u64 = 20;
/// For this long after the loss of a cluster node, that node may be alive in another partition, in ms.
const PARTITION_MS: u64 = 60_000;
const FAILURE_CHECK_MS: u64 = 30_000;

fn resources_in(state: Option<Element<'_>>) -> impl Iterator<Item = Element<'_>> {
    state.map(NodeState::new).into_iter().flat_map(NodeState::histories).map(ResourceHistory::element)
}

impl Remotes {
    /// A start has connected. The history is erased, so that the node's resources are probed.
    pub(super) fn node_up(
        &mut self,
        shared: &Shared,
        effects: &mut Effects,
        node: &str,
        greeting: &Greeting,
    ) {
        effects.notice(DAEMON, &format!("Announcing Pacemaker Remote node {node}"));
        let remote = self.get_mut(node);
        remote.resources = NodeResources::of_remote_node();
        let state = cib_model::remote::state(&shared.cib, node);
        let was_up = state.is_some_and(|state| NodeState::new(state).membership().is_present());
        effects.ask_for(node, RemoteEffect::EraseHistory);

        // If only the previous host of the connection has failed, promotion scores and the like are still true.
        let lost_s = self.last_peer_loss_ms.map(|at_ms| shared.now.ms.saturating_sub(at_ms) / 1_000);
        let ran_through =
            greeting.uptime_s.zip(lost_s).is_some_and(|(up_s, lost_s)| up_s >= lost_s + DETECTION_S);
        if !(was_up && ran_through) {
            effects.ask_for(node, RemoteEffect::EraseAttributes);
        }
        // Upstream's attribute manager learns from any update that a node is remote.
        effects.send_attribute(node, "probe_complete", None);
        effects.ask_for(node, RemoteEffect::WriteState { is_up: true, more: Some(("node_fenced", "0")) });
        announce(shared, effects, node, true);
        if let Some(state) = greeting.start_state.as_deref() {
            effects.ask(Effect::StartState { remote: Some(node.to_string()), state: state.to_string() });
        }
        self.follow_watchdog(shared, effects, node);
    }

    /// The connection has moved here without a restart of anything.
    pub(super) fn adopt(&mut self, shared: &Shared, effects: &mut Effects, node: &str) {
        let remote = self.get_mut(node);
        remote.resources = NodeResources::of_remote_node();
        let known = resources_in(cib_model::remote::state(&shared.cib, node)).filter_map(|resource| {
            remote.resources.history.keep(shared.cib.extract(resource.id()));
            let text = |name| resource.attr(name).map(str::to_string);
            Some((
                text("id")?,
                Agent { class: text("class")?, provider: text("provider"), kind: text("type")? },
            ))
        });
        let agents = known.collect();
        remote.connection.adopt(agents);
        self.follow_watchdog(shared, effects, node);
    }

    /// A stop has ended the connection. The history stays: it shows whether the node must be fenced.
    pub(super) fn node_down(
        &mut self,
        shared: &Shared,
        effects: &mut Effects,
        node: &str,
        was_connected: bool,
    ) {
        // After a partition, another node may have connected without this one hearing of it.
        if !was_connected
            && cib_model::remote::connection_hosts(&shared.cib, node).any(|host| host != shared.identity.name)
        {
            return;
        }
        effects.ask_for(node, RemoteEffect::EraseAttributes);
        effects.ask_for(node, RemoteEffect::WriteState { is_up: false, more: None });
        announce(shared, effects, node, false);
    }

    fn may_be_partitioned(&self, shared: &Shared) -> bool {
        self.last_peer_loss_ms.is_some_and(|at_ms| shared.now.ms < at_ms + PARTITION_MS)
    }

    pub(super) fn node_lost(
        &mut self,
        shared: &Shared,
        executor: &mut Executor,
        effects: &mut Effects,
        node: &str,
        reason: &str,
        is_taken_over: bool,
    ) -> Option<Outcome> {
        if is_taken_over && self.may_be_partitioned(shared) {
            // The remote node is healthy. A failure would get it fenced, even before the other partition.
            effects.notice(DAEMON, &format!("A node of another partition has connected to {node}"));
        } else if is_in_maintenance(shared, node) {
            // An administrator may restart the daemon of an unmanaged node without getting it fenced.
            effects.notice(DAEMON, &format!("Unmanaged Pacemaker Remote node {node} disconnected"));
        } else {
            effects.error(DAEMON, &format!("Lost connection to Pacemaker Remote node {node} ({reason})"));
            executor.recheck(node, shared.now.ms, shared.now.wall_s);
            return None;
        }
        executor.forget(shared.now.wall_s, node);
        self.get_mut(node).connection.stop(shared.now.wall_s);
        Some(Outcome::ConnectionStopped(node.to_string()))
    }

    /// The monitor of a connection has reported its failure. A connection does not recover by itself, and each further result
    /// would count as another failure, so the monitor ends.
    pub fn connection_failed(&mut self, shared: &Shared, executor: &mut Executor, node: &str) {
        executor.forget(shared.now.wall_s, node);
        self.get_mut(node).check_ms = Some(shared.now.ms + FAILURE_CHECK_MS);
    }

    /// If the failure expires while fencing keeps failing, the cluster would take the dead connection for a working one.
    pub(super) fn check_failure_is_known(
        &mut self,
        shared: &Shared,
        executor: &mut Executor,
        node: &str,
    ) -> Option<Outcome> {
        let reason = self.get_mut(node).connection.failure().map(str::to_string)?;
        self.connection_failed(shared, executor, node);
        let states = shared.cib.root_element().child("status").into_iter().flat_map(Element::children);
        let own = states.filter(|state| state.attr("uname") == Some(&shared.identity.name));
        let pairs = own.filter_map(|state| state.child("transient_attributes")).flat_map(pairs_below);
        let prefix = format!("fail-count-{node}#");
        let is_known = pairs.filter_map(|pair| pair.name()).any(|name| name.starts_with(&prefix));
        if is_known { None } else { Some(Outcome::ConnectionFailed { node: node.to_string(), reason }) }
    }

    /// A fenced host does not close its connection, and the next monitor may be a minute away.
    pub fn node_fenced(&mut self, shared: &Shared, node: &str) {
        if self.is_connected(node) {
            self.get_mut(node).connection.handle_fenced(shared.now.wall_s);
        }
    }

    pub(super) fn node_wants_shutdown(&mut self, shared: &Shared, effects: &mut Effects, node: &str) {
        effects.notice(DAEMON, &format!("{node} requested shutdown of its remote connection"));
        let is_managed = !is_in_maintenance(shared, node);
        if is_managed {
            effects.send_attribute(node, "shutdown", Some(&shared.now.wall_s.to_string()));
        }
        self.get_mut(node).connection.answer_shutdown(is_managed);
    }

    /// The DC says which remote nodes are in maintenance mode, or have an unmanaged connection.
    pub fn set_maintenance(&mut self, shared: &Shared, effects: &mut Effects, message: Element<'_>) {
        let nodes = body(message)
            .and_then(|action| action.child("maintenance"))
            .into_iter()
            .flat_map(Element::children);
        for (node, value) in nodes.filter_map(|node| node.attr("id").zip(node.attr(IN_MAINTENANCE))) {
            if self.is_connected(node) {
                effects.ask_for(
                    node,
                    RemoteEffect::WriteState {
                        is_up: true,
                        more: Some((IN_MAINTENANCE, if is_true(value) { "1" } else { "0" })),
                    },
                );
                self.get_mut(node).is_in_maintenance = Some(is_true(value));
                self.follow_watchdog(shared, effects, node);
            }
        }
    }

    /// The status section was replaced. Cluster nodes report their history when they rejoin; remote nodes do not join.
    pub fn restore_states(&mut self, shared: &Shared, effects: &mut Effects) {
        for node in self.connected() {
            // The other partition may have taken the connection over unnoticed. Either history could then be the older one,
            // so the node is probed.
            let has_rival = cib_model::remote::connection_hosts(&shared.cib, &node)
                .any(|host| host != shared.identity.name);
            if has_rival && self.may_be_partitioned(shared) {
                effects.ask_for(&node, RemoteEffect::EraseHistory);
                continue;
            }

            let state = cib_model::remote::state(&shared.cib, &node);
            let told = state.map(NodeState::new);
            let (newer, removed) = self.get_mut(&node).resources.history.since(told);
            effects
                .ask_for(&node, RemoteEffect::WriteState { is_up: true, more: Some(("node_fenced", "0")) });
            for result in newer {
                effects.add_result(Some(&node), result);
            }
            for resource in removed {
                self.resources(&node).history.forget_history(shared, effects, Some(&node), &resource);
            }
        }
    }

    /// Handles such an announcement from any node.
    pub fn handle_announcement(&mut self, shared: &Shared, effects: &mut Effects, message: Element<'_>) {
        let Some((node, is_up)) = message.attr("id").zip(message.attr("in_ccm").map(is_true)) else { return };
        effects.tell_controller(ControllerInput::RemoteNode { node: node.to_string(), is_up });
        if is_up {
            self.watches.fenced.remove(node);
            self.get_mut(node).connection.end_interim(shared.now.wall_s);
        }
        if self.announced.insert(node.to_string(), is_up) != Some(is_up) {
            effects.notice(
                DAEMON,
                &format!("Node {node} state is now {}", if is_up { "member" } else { "lost" }),
            );
            effects.ask(Effect::Alert(Alert::node(node, NodeId::NONE, is_up)));
        }
    }
}

pub(super) fn is_in_maintenance(shared: &Shared, node: &str) -> bool {
    cib_model::remote::state(&shared.cib, node)
        .and_then(|state| state.attr(IN_MAINTENANCE))
        .is_some_and(is_true)
}

/// Tells all controllers. Upstream's DC learns of remote nodes only this way.
pub(crate) fn announce(shared: &Shared, effects: &mut Effects, node: &str, is_up: bool) {
    let route = Route { task: "remote_state", to: "crmd", from: "crmd", host: None };
    let mut message =
        Messages::new().request("broadcast_remote_state_message", route, shared.now.wall_s, None);
    message.set_attr(message.root(), "id", node);
    message.set_attr(message.root(), "in_ccm", &is_up.to_string());
    if is_up {
        message.set_attr(message.root(), "connection_host", &shared.identity.name);
    }
    effects.send_controller(None, message);
}
