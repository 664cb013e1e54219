//! The state of remote nodes in the CIB. They are not in Corosync's membership, so the node that holds a connection reports
//! when its remote node comes and goes.

use base::{NodeId, is_true};
use cib_model::nvset::pairs_below;
use cib_model::status::{NodeState, ResourceHistory};
use controller::alerts::Event as Alert;
use controller::message::{Messages, Route, body};
use executor::Agent;
use remote::connection::Greeting;
use xml::Element;

use super::Remotes;
use super::{DAEMON, NodeResources};
use crate::context::{Context, Effect, RemoteEffect};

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
    pub(super) fn node_up(&mut self, cx: &mut Context<'_>, node: &str, greeting: &Greeting) {
        cx.log.notice(DAEMON, &format!("Announcing Pacemaker Remote node {node}"));
        let remote = self.get_mut(node);
        remote.resources = NodeResources::of_remote_node();
        let state = cib_model::remote::state(cx.cib, node);
        let was_up = state.is_some_and(|state| NodeState::new(state).membership().is_present());
        cx.ask_for(node, RemoteEffect::EraseHistory);

        // If only the previous host of the connection has failed, promotion scores and the like are still true.
        let lost_s = self.last_peer_loss_ms.map(|at_ms| cx.now.ms.saturating_sub(at_ms) / 1_000);
        let ran_through =
            greeting.uptime_s.zip(lost_s).is_some_and(|(up_s, lost_s)| up_s >= lost_s + DETECTION_S);
        if !(was_up && ran_through) {
            cx.ask_for(node, RemoteEffect::EraseAttributes);
        }
        // Upstream's attribute manager learns from any update that a node is remote.
        cx.send_attribute(node, "probe_complete", None);
        cx.ask_for(node, RemoteEffect::WriteState { is_up: true, more: Some(("node_fenced", "0")) });
        announce(cx, node, true);
        if let Some(state) = greeting.start_state.as_deref() {
            cx.ask_for(node, RemoteEffect::ApplyStartState(state.to_string()));
        }
        self.follow_watchdog(cx, node);
    }

    /// The connection has moved here without a restart of anything.
    pub(super) fn adopt(&mut self, cx: &mut Context<'_>, node: &str) {
        let remote = self.get_mut(node);
        remote.resources = NodeResources::of_remote_node();
        let known = resources_in(cib_model::remote::state(cx.cib, node)).filter_map(|resource| {
            remote.resources.history.keep(cx.cib.extract(resource.id()));
            let text = |name| resource.attr(name).map(str::to_string);
            Some((
                text("id")?,
                Agent { class: text("class")?, provider: text("provider"), kind: text("type")? },
            ))
        });
        let agents = known.collect();
        remote.connection.adopt(agents);
        self.follow_watchdog(cx, node);
    }

    /// A stop has ended the connection. The history stays: it shows whether the node must be fenced.
    pub(super) fn node_down(&mut self, cx: &mut Context<'_>, node: &str, was_connected: bool) {
        // After a partition, another node may have connected without this one hearing of it.
        if !was_connected
            && cib_model::remote::connection_hosts(cx.cib, node).any(|host| host != cx.identity.name)
        {
            return;
        }
        cx.ask_for(node, RemoteEffect::EraseAttributes);
        cx.ask_for(node, RemoteEffect::WriteState { is_up: false, more: None });
        announce(cx, node, false);
    }

    fn may_be_partitioned(&self, cx: &Context<'_>) -> bool {
        self.last_peer_loss_ms.is_some_and(|at_ms| cx.now.ms < at_ms + PARTITION_MS)
    }

    pub(super) fn node_lost(&mut self, cx: &mut Context<'_>, node: &str, reason: &str, is_taken_over: bool) {
        if is_taken_over && self.may_be_partitioned(cx) {
            // The remote node is healthy. A failure would get it fenced, even before the other partition.
            cx.log.notice(DAEMON, &format!("A node of another partition has connected to {node}"));
        } else if is_in_maintenance(cx, node) {
            // An administrator may restart the daemon of an unmanaged node without getting it fenced.
            cx.log.notice(DAEMON, &format!("Unmanaged Pacemaker Remote node {node} disconnected"));
        } else {
            cx.log.error(DAEMON, &format!("Lost connection to Pacemaker Remote node {node} ({reason})"));
            return cx.executor.recheck(node, cx.now.ms, cx.now.wall_s);
        }
        cx.executor.forget(cx.now.wall_s, node);
        self.get_mut(node).connection.stop(cx.now.wall_s);
        cx.ask_for(node, RemoteEffect::RecordConnectionStop);
    }

    /// The monitor of a connection has reported its failure. A connection does not recover by itself, and each further result
    /// would count as another failure, so the monitor ends.
    pub fn connection_failed(&mut self, cx: &mut Context<'_>, node: &str) {
        cx.executor.forget(cx.now.wall_s, node);
        self.get_mut(node).check_ms = Some(cx.now.ms + FAILURE_CHECK_MS);
    }

    /// If the failure expires while fencing keeps failing, the cluster would take the dead connection for a working one.
    pub(super) fn check_failure_is_known(&mut self, cx: &mut Context<'_>, node: &str) {
        let Some(reason) = self.get_mut(node).connection.failure().map(str::to_string) else {
            return;
        };
        self.connection_failed(cx, node);
        let states = cx.cib.root_element().child("status").into_iter().flat_map(Element::children);
        let own = states.filter(|state| state.attr("uname") == Some(&cx.identity.name));
        let pairs = own.filter_map(|state| state.child("transient_attributes")).flat_map(pairs_below);
        let prefix = format!("fail-count-{node}#");
        let is_known = pairs.filter_map(|pair| pair.name()).any(|name| name.starts_with(&prefix));
        if !is_known {
            cx.ask_for(node, RemoteEffect::RecordConnectionFailure(reason));
        }
    }

    /// A fenced host does not close its connection, and the next monitor may be a minute away.
    pub fn node_fenced(&mut self, cx: &mut Context<'_>, node: &str) {
        if self.is_connected(node) {
            self.get_mut(node).connection.handle_fenced(cx.now.wall_s);
        }
    }

    pub(super) fn node_wants_shutdown(&mut self, cx: &mut Context<'_>, node: &str) {
        cx.log.notice(DAEMON, &format!("{node} requested shutdown of its remote connection"));
        let is_managed = !is_in_maintenance(cx, node);
        if is_managed {
            cx.send_attribute(node, "shutdown", Some(&cx.now.wall_s.to_string()));
        }
        self.get_mut(node).connection.answer_shutdown(is_managed);
    }

    /// The DC says which remote nodes are in maintenance mode, or have an unmanaged connection.
    pub fn set_maintenance(&mut self, cx: &mut Context<'_>, message: Element<'_>) {
        let nodes = body(message)
            .and_then(|action| action.child("maintenance"))
            .into_iter()
            .flat_map(Element::children);
        for (node, value) in nodes.filter_map(|node| node.attr("id").zip(node.attr(IN_MAINTENANCE))) {
            if self.is_connected(node) {
                cx.ask_for(
                    node,
                    RemoteEffect::WriteState {
                        is_up: true,
                        more: Some((IN_MAINTENANCE, if is_true(value) { "1" } else { "0" })),
                    },
                );
                self.get_mut(node).is_in_maintenance = Some(is_true(value));
                self.follow_watchdog(cx, node);
            }
        }
    }

    /// The status section was replaced. Cluster nodes report their history when they rejoin; remote nodes do not join.
    pub fn restore_states(&mut self, cx: &mut Context<'_>) {
        for node in self.connected() {
            // The other partition may have taken the connection over unnoticed. Either history could then be the older one,
            // so the node is probed.
            let has_rival =
                cib_model::remote::connection_hosts(cx.cib, &node).any(|host| host != cx.identity.name);
            if has_rival && self.may_be_partitioned(cx) {
                cx.ask_for(&node, RemoteEffect::EraseHistory);
                continue;
            }

            let state = cib_model::remote::state(cx.cib, &node);
            let told = state.map(NodeState::new);
            let (newer, removed) = self.get_mut(&node).resources.history.since(told);
            cx.ask_for(&node, RemoteEffect::WriteState { is_up: true, more: Some(("node_fenced", "0")) });
            for result in newer {
                cx.ask_for(&node, RemoteEffect::AddResult(result));
            }
            for resource in removed {
                cx.ask_for(&node, RemoteEffect::ForgetResource(resource));
            }
        }
    }

    /// Handles such an announcement from any node.
    pub fn handle_announcement(&mut self, cx: &mut Context<'_>, message: Element<'_>) {
        let Some((node, is_up)) = message.attr("id").zip(message.attr("in_ccm").map(is_true)) else { return };
        cx.controller.handle_remote_node(&cx.env, node, is_up);
        if is_up {
            self.watches.fenced.remove(node);
            self.get_mut(node).connection.end_interim(cx.now.wall_s);
        }
        if self.announced.insert(node.to_string(), is_up) != Some(is_up) {
            cx.log.notice(
                DAEMON,
                &format!("Node {node} state is now {}", if is_up { "member" } else { "lost" }),
            );
            cx.ask(Effect::Alert(Alert::node(node, NodeId::NONE, is_up)));
        }
    }
}

pub(super) fn is_in_maintenance(cx: &Context<'_>, node: &str) -> bool {
    cib_model::remote::state(cx.cib, node).and_then(|state| state.attr(IN_MAINTENANCE)).is_some_and(is_true)
}

/// Tells all controllers. Upstream's DC learns of remote nodes only this way.
pub(crate) fn announce(cx: &mut Context<'_>, node: &str, is_up: bool) {
    let route = Route { task: "remote_state", to: "crmd", from: "crmd", host: None };
    let mut message = Messages::new().request("broadcast_remote_state_message", route, cx.now.wall_s, None);
    message.set_attr(message.root(), "id", node);
    message.set_attr(message.root(), "in_ccm", &is_up.to_string());
    if is_up {
        message.set_attr(message.root(), "connection_host", &cx.identity.name);
    }
    cx.send_controller(None, message);
}
