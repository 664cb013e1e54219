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
use remote::RemoteSbd;
use xml::{Document, Element};

use super::DAEMON;
use crate::core::Pacemaker;
use crate::fence::watchdog_objection;

/// The controller request that [`Pacemaker::self_fence_remote_node`] handles.
pub(crate) const SELF_FENCE: &str = "relevo_self_fence";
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

impl Pacemaker {
    /// Updates the attributes and the watch of a connected remote node.
    pub(crate) fn follow_remote_watchdog(&mut self, node: &str) {
        self.remotes.watches.ending.remove(node);
        // Guests are never fenced by a watchdog.
        let Some(remote) = self.remotes.get(node).filter(|remote| {
            remote.container.is_none() && remote.connection.is_connected() && !remote.connection.is_stopping()
        }) else {
            return;
        };
        let Some(timeout) = self.watchdog_timeout_of(node) else {
            self.set_node_attribute(Some(node), WATCHED, None);
            self.set_node_attribute(Some(node), NO_WATCHDOG, None);
            return self.remotes.get_mut(node).connection.set_watched(false);
        };
        // In maintenance mode the cluster may stop and leave the node's resources running.
        let is_in_maintenance = remote.is_in_maintenance.unwrap_or_else(|| self.is_in_maintenance(node));
        let objection = objection(&self.cib, node, &timeout, remote.connection.sbd())
            .or(is_in_maintenance.then_some("sbd does not watch it in maintenance mode"));
        if objection.is_some() {
            self.set_node_attribute(Some(node), NO_WATCHDOG, objection);
            self.remotes.watches.ending.insert(node.to_string());
            return self.end_recorded_watches();
        }
        let connection = &mut self.remotes.get_mut(node).connection;
        connection.set_watched(true);
        if connection.is_watch_confirmed() {
            self.set_node_attribute(Some(node), WATCHED, Some("true"));
            self.set_node_attribute(Some(node), NO_WATCHDOG, None);
        }
    }

    /// Call after any input.
    pub(crate) fn maintain_remote_watchdogs(&mut self) {
        self.end_recorded_watches();
        self.rescue_remote_nodes();
    }

    /// Without quorum, the other partition would not know of the attribute.
    fn end_recorded_watches(&mut self) {
        if !self.controller.is_quorate() {
            return;
        }
        let ending = &mut self.remotes.watches.ending;
        let recorded: Vec<String> =
            ending.extract_if(.., |node| has_attribute(&self.cib, node, NO_WATCHDOG)).collect();
        for node in recorded {
            self.remotes.get_mut(&node).connection.set_watched(false);
        }
    }

    /// After the loss of a cluster node, the DC of the quorate partition makes an interim link to each watched remote node
    /// that was connected to it. Upstream leaves such a node running, so it must not reset itself.
    fn rescue_remote_nodes(&mut self) {
        let lost_ms = self.remotes.last_peer_loss_ms.filter(|at_ms| self.now.ms < at_ms + RESCUE_MS);
        let is_due = lost_ms.is_some() && lost_ms != self.remotes.watches.rescued_ms;
        // An upstream node would not tell this one when it fences the remote node.
        if !is_due || !self.controller.may_begin_term(self.cib.members()) || self.controller.is_mixed() {
            return;
        }
        self.remotes.watches.rescued_ms = lost_ms;
        let is_lost = |state: &Element<'_>| {
            self.controller.peers().any(|peer| !peer.is_running() && state.attr("uname") == Some(&peer.name))
        };
        let states = self.cib.root_element().child("status").into_iter().flat_map(Element::children);
        let orphans: Vec<String> =
            states.filter(is_lost).flat_map(cib_model::remote::connections).map(str::to_string).collect();
        for node in orphans {
            let is_watched =
                has_attribute(&self.cib, &node, WATCHED) && !has_attribute(&self.cib, &node, NO_WATCHDOG);
            let resource = Resource::find(&self.cib, &node);
            let Some(resource) =
                resource.filter(|_| is_watched && !self.remotes.watches.fenced.contains(&node))
            else {
                continue;
            };
            let parameter = |name| resource.parameter(name).map(str::trim).filter(|value| !value.is_empty());
            let server = parameter("server").or_else(|| parameter("addr")).unwrap_or(&node);
            let port = parameter("port").and_then(|port| port.parse().ok()).filter(|port| *port > 0);
            let connection = &mut self.remotes.get_mut(&node).connection;
            connection.begin_interim(self.now.ms, server, port.unwrap_or(remote::DEFAULT_PORT));
        }
    }

    pub(super) fn interim_linked(&mut self, node: &str) {
        let text = format!(
            "Serving the CIB to {node} until its connection is recovered, so that sbd does not reset it"
        );
        self.log.notice(DAEMON, &text);
    }

    /// Ends sbd's watch before a stop of the connection. The stop of a failed connection does not wait for the fencing of its
    /// node, so an unclean node stays watched. A node that stopped all its resources needs no attribute: nothing can run twice.
    pub(super) fn release_remote_watchdog(&mut self, node: &str) {
        if !self.remotes.get_mut(node).connection.is_watched() {
            return;
        }
        let options =
            scheduler::Settings { now_s: self.now.wall_s, zone: self.config.zone, ..Default::default() };
        let cluster = scheduler::ClusterState::read(self.cib.clone(), &options);
        let state = cluster.config.node_named(node).map(|node| cluster.node_state(node));
        if state.is_some_and(|state| state.unclean) {
            return;
        }
        if state.is_some_and(|state| !state.active.is_empty()) {
            self.set_node_attribute(
                Some(node),
                NO_WATCHDOG,
                Some("it was disconnected with active resources"),
            );
        }
        self.remotes.get_mut(node).connection.set_watched(false);
    }

    /// A remote node that still has a link must be told to self-fence. Any Relevo node may have an interim link.
    pub(crate) fn request_remote_self_fencing(&mut self, node: &str) {
        let hosts: Vec<Option<String>> = if self.controller.foreign_members(&self.cib).is_empty() {
            vec![None]
        } else {
            cib_model::remote::connection_hosts(&self.cib, node).map(|host| Some(host.to_string())).collect()
        };
        for host in hosts {
            let route = Route { task: SELF_FENCE, to: "crmd", from: "crmd", host: host.as_deref() };
            let mut message = Messages::new().request(SELF_FENCE, route, self.now.wall_s, None);
            message.set_attr(message.root(), "id", node);
            self.send_controller(host.as_deref(), message);
        }
    }

    pub(crate) fn self_fence_remote_node(&mut self, message: Element<'_>) {
        let Some(node) = message.attr("id").filter(|node| self.is_remote_node(node)) else { return };
        self.remotes.watches.fenced.insert(node.to_string());
        let connection = &mut self.remotes.get_mut(node).connection;
        connection.request_self_fencing();
        connection.end_interim(self.now.wall_s);
    }
}
