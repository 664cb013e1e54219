//! Watchdog fencing of remote nodes. The node that holds a connection records whether the remote node would reset itself, and
//! tells it when sbd must watch it; see `remote::server`.

use cib::acl::{Rights, User};
use controller::message::{Messages, Route};
use fencer::NO_WATCHDOG;
use remote::RemoteSbd;
use xml::{Document, Element};

use crate::core::Pacemaker;
use crate::fence::watchdog_objection;

/// The controller request that [`Pacemaker::self_fence_remote_node`] handles.
pub(crate) const SELF_FENCE: &str = "relevo_self_fence";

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

impl Pacemaker {
    /// Updates the attribute and the watch of a connected remote node.
    pub(crate) fn follow_remote_watchdog(&mut self, node: &str) {
        self.set_remote_watchdog(node, self.is_in_maintenance(node));
    }

    /// In maintenance mode the cluster may stop and leave the node's resources running, so sbd does not watch it then.
    pub(super) fn set_remote_watchdog(&mut self, node: &str, is_in_maintenance: bool) {
        // Guests are never fenced by a watchdog.
        let Some(remote) = self
            .remotes
            .get(node)
            .filter(|remote| remote.container.is_none() && remote.connection.is_connected())
        else {
            return;
        };
        let timeout = self.watchdog_timeout_of(node);
        let objection =
            timeout.as_ref().and_then(|timeout| objection(&self.cib, node, timeout, remote.connection.sbd()));
        self.set_node_attribute(Some(node), NO_WATCHDOG, objection);
        let is_watched = timeout.is_some() && objection.is_none() && !is_in_maintenance;
        self.remotes.get_mut(node).connection.set_watched(is_watched);
    }

    /// A node in maintenance mode has disconnected, and may keep running its resources.
    pub(super) fn unwatched_node_left(&mut self, node: &str) {
        let is_guest = self.remotes.get(node).is_some_and(|remote| remote.container.is_some());
        if !is_guest && self.watchdog_timeout_of(node).is_some() {
            self.set_node_attribute(Some(node), NO_WATCHDOG, Some("it disconnected in maintenance mode"));
        }
    }

    /// Ends sbd's watch before a stop of the connection. The stop of a failed connection does not wait for the fencing of its
    /// node, so an unclean node stays watched.
    pub(super) fn release_remote_watchdog(&mut self, node: &str) {
        if !self.remotes.get_mut(node).connection.is_watched() {
            return;
        }
        let options =
            scheduler::Options { now_s: self.now.wall_s, zone: self.config.zone, ..Default::default() };
        let cluster = scheduler::Cluster::unpack(&self.cib, &options);
        if !cluster.find_node(node).is_some_and(|node| cluster.nodes[node].unclean) {
            self.remotes.get_mut(node).connection.set_watched(false);
        }
    }

    /// A remote node that is still connected must be told to self-fence, by whichever node holds the connection.
    pub(crate) fn request_remote_self_fencing(&mut self, node: &str) {
        let hosts: Vec<String> =
            cib_model::remote::connection_hosts(&self.cib, node).map(str::to_string).collect();
        for host in hosts {
            let route = Route { task: SELF_FENCE, to: "crmd", from: "crmd", host: Some(&host) };
            let mut message = Messages::new().request(SELF_FENCE, route, self.now.wall_s, None);
            message.set_attr(message.root(), "id", node);
            self.send_controller(Some(&host), message);
        }
    }

    pub(crate) fn self_fence_remote_node(&mut self, message: Element<'_>) {
        if let Some(node) = message.attr("id").filter(|node| self.remotes.is_connected(node)) {
            self.remotes.get_mut(node).connection.request_self_fencing();
        }
    }
}
