//! Watchdog fencing of remote nodes. The node that holds a connection tells the remote node when sbd must watch it; see
//! `remote::server`.
//!
//! The fencer assumes self-fencing only of a remote node that has the attribute [`WATCHED`] and lacks [`NO_WATCHDOG`]. Both
//! must be true at every moment, because the holder may fail at any time. The first is therefore set, and the second removed,
//! only after the node has confirmed the watch, and a watch ends only after the second is in the CIB.

use std::collections::BTreeSet;

use cib::acl::{Rights, User};
use cib_model::nvset::{self, SetKind};
use cib_model::resource::Resource;
use controller::message::{Messages, Route};
use fencer::{NO_WATCHDOG, WATCHED};
use pacemaker_wire::own::controller::SELF_FENCE;
use remote::RemoteSbd;
use xml::{Document, Element};

use super::state::is_in_maintenance;
use super::{DAEMON, Remotes};
use crate::common::watchdog::{watchdog_objection, watchdog_timeout_of};
use crate::common::{Effects, RemoteNodes, Shared};

/// For this long after the loss of a cluster node, a new DC makes interim links to its remote nodes, in ms.
const RESCUE_MS: u64 = 60_000;

#[derive(Debug, Default)]
pub(super) struct Watches {
    /// Nodes whose watch ends when the CIB has their [`NO_WATCHDOG`].
    ending: BTreeSet<String>,
    /// Nodes that were told to self-fence and have not been connected since. They get no interim link.
    pub fenced: BTreeSet<String>,
    /// The time of the last loss of a cluster node for which interim links were made.
    rescued_ms: Option<u64>,
}

/// Why a remote node may still be running after this `stonith-watchdog-timeout`.
fn objection(cib: &Document, node: &str, timeout: &str, sbd: Option<&RemoteSbd>) -> Option<&'static str> {
    let Some(sbd) = sbd else {
        return Some("sbd cannot watch upstream's pacemaker-remoted");
    };
    watchdog_objection(timeout, sbd.daemon).or(match &sbd.node {
        None => Some("SBD_PACEMAKER is off"),
        Some(known) if !known.eq_ignore_ascii_case(node) => {
            Some("sbd knows the node under another name (set -n in SBD_OPTS)")
        }
        Some(_) => Rights::of(cib, User::named(node))
            .is_some_and(|rights| !rights.reads_all(cib))
            .then_some("ACLs do not let it read the whole CIB"),
    })
}

fn has_attribute(cib: &Document, node: &str, name: &str) -> bool {
    let entry = cib.root_element().path(&["configuration", "nodes"]).and_then(|nodes| nodes.find_id(node));
    entry.is_some_and(|entry| nvset::value(entry, SetKind::Instance, name).is_some())
}

impl Remotes {
    pub fn follow_watchdogs(&mut self, shared: &Shared, effects: &mut Effects) {
        for node in self.connected() {
            self.follow_watchdog(shared, effects, &node);
        }
    }

    /// Updates the attributes and the watch of a connected remote node.
    pub fn follow_watchdog(&mut self, shared: &Shared, effects: &mut Effects, node: &str) {
        self.watches.ending.remove(node);
        // Guests are never fenced by a watchdog.
        let Some(remote) = self.get(node).filter(|remote| {
            remote.container.is_none() && remote.connection.is_connected() && !remote.connection.is_stopping()
        }) else {
            return;
        };
        let Some(timeout) = watchdog_timeout_of(shared, node) else {
            effects.set_node_attribute(Some(node), WATCHED, None);
            effects.set_node_attribute(Some(node), NO_WATCHDOG, None);
            return self.get_mut(node).connection.set_watched(false);
        };
        // In maintenance mode the cluster may stop and leave the node's resources running.
        let is_unmanaged = remote.is_in_maintenance.unwrap_or_else(|| is_in_maintenance(shared, node));
        let objection = objection(&shared.cib, node, &timeout, remote.connection.sbd())
            .or(is_unmanaged.then_some("sbd does not watch it in maintenance mode"));
        if objection.is_some() {
            effects.set_node_attribute(Some(node), NO_WATCHDOG, objection);
            self.watches.ending.insert(node.to_string());
            return self.end_recorded_watches(shared);
        }
        let connection = &mut self.get_mut(node).connection;
        connection.set_watched(true);
        if connection.is_watch_confirmed() {
            effects.set_node_attribute(Some(node), WATCHED, Some("true"));
            effects.set_node_attribute(Some(node), NO_WATCHDOG, None);
        }
    }

    /// Call after any input.
    pub fn maintain_watchdogs(&mut self, shared: &Shared) {
        self.end_recorded_watches(shared);
        self.rescue_remote_nodes(shared);
    }

    /// Without quorum, the other partition would not know of the attribute.
    fn end_recorded_watches(&mut self, shared: &Shared) {
        if !shared.controller.is_quorate() {
            return;
        }
        let ending = &mut self.watches.ending;
        let recorded: Vec<String> =
            ending.extract_if(.., |node| has_attribute(&shared.cib, node, NO_WATCHDOG)).collect();
        for node in recorded {
            self.get_mut(&node).connection.set_watched(false);
        }
    }

    /// After the loss of a cluster node, the DC of the quorate partition makes an interim link to each watched remote node
    /// that was connected to it. Upstream leaves such a node running, so it must not reset itself.
    fn rescue_remote_nodes(&mut self, shared: &Shared) {
        let lost_ms = self.last_peer_loss_ms.filter(|at_ms| shared.now.ms < at_ms + RESCUE_MS);
        let is_due = lost_ms.is_some() && lost_ms != self.watches.rescued_ms;
        // An upstream node would not tell this one when it fences the remote node.
        if !is_due || !shared.controller.leads_quorum(shared.cib.members()) || shared.controller.is_mixed() {
            return;
        }
        self.watches.rescued_ms = lost_ms;
        let is_lost = |state: &Element<'_>| {
            shared
                .controller
                .peers()
                .any(|peer| !peer.is_running() && state.attr("uname") == Some(&peer.name))
        };
        let states = shared.cib.root_element().child("status").into_iter().flat_map(Element::children);
        let orphans: Vec<String> =
            states.filter(is_lost).flat_map(cib_model::remote::connections).map(str::to_string).collect();
        for node in orphans {
            let is_watched =
                has_attribute(&shared.cib, &node, WATCHED) && !has_attribute(&shared.cib, &node, NO_WATCHDOG);
            let resource = Resource::find(&shared.cib, &node);
            let Some(resource) = resource.filter(|_| is_watched && !self.watches.fenced.contains(&node))
            else {
                continue;
            };
            let parameter = |name| resource.parameter(name).map(str::trim).filter(|value| !value.is_empty());
            let server = parameter("server").or_else(|| parameter("addr")).unwrap_or(&node);
            let port = parameter("port").and_then(|port| port.parse().ok()).filter(|port| *port > 0);
            let connection = &mut self.get_mut(&node).connection;
            connection.begin_interim(shared.now.ms, server, port.unwrap_or(remote::DEFAULT_PORT));
        }
    }

    /// Ends sbd's watch before a stop of the connection. The stop of a failed connection does not wait for the fencing of its
    /// node, so an unclean node stays watched. A node that stopped all its resources needs no attribute: nothing can run twice.
    pub(super) fn release_watchdog(&mut self, shared: &Shared, effects: &mut Effects, node: &str) {
        if !self.get_mut(node).connection.is_watched() {
            return;
        }
        let options = shared.env().scheduler_options();
        let cluster = scheduler::ClusterState::read(shared.env().cib.clone(), &options);
        let state = cluster.config.node_named(node).map(|node| cluster.node_state(node));
        if state.is_some_and(|state| state.unclean) {
            return;
        }
        if state.is_some_and(|state| !state.active.is_empty()) {
            effects.set_node_attribute(
                Some(node),
                NO_WATCHDOG,
                Some("it was disconnected with active resources"),
            );
        }
        self.get_mut(node).connection.set_watched(false);
    }

    pub fn self_fence(&mut self, shared: &Shared, message: Element<'_>) {
        let Some(node) =
            message.attr("id").filter(|node| self.is_remote_node(&shared.controller, &shared.cib, node))
        else {
            return;
        };
        self.watches.fenced.insert(node.to_string());
        let connection = &mut self.get_mut(node).connection;
        connection.request_self_fencing();
        connection.end_interim(shared.now.wall_s);
    }
}

/// A remote node that still has a link must be told to self-fence. Any Relevo node may have an interim link.
pub(crate) fn request_self_fencing(shared: &Shared, effects: &mut Effects, node: &str) {
    let hosts: Vec<Option<String>> = if shared.controller.foreign_members(&shared.cib).is_empty() {
        vec![None]
    } else {
        cib_model::remote::connection_hosts(&shared.cib, node).map(|host| Some(host.to_string())).collect()
    };
    for host in hosts {
        let route = Route { task: SELF_FENCE, to: "crmd", from: "crmd", host: host.as_deref() };
        let mut message = Messages::new().request(SELF_FENCE, route, shared.now.wall_s, None);
        message.set_attr(message.root(), "id", node);
        effects.send_controller(host.as_deref(), message);
    }
}

pub(super) fn interim_linked(effects: &mut Effects, node: &str) {
    let text =
        format!("Serving the CIB to {node} until its connection is recovered, so that sbd does not reset it");
    effects.notice(DAEMON, &text);
}
