//! Queries Corosync about this node and the cluster.

use std::net::IpAddr;
use std::time::Duration;

use base::NodeId;
use corosync_client::{Cfg, Cmap, Error, Quorum, QuorumEvent};
use pacemaker_core::{Identity, Input};
use sys::poll::{Interest, wait_one};

use crate::daemon::Daemon;

/// Maximum links per node.
const MAX_LINKS: usize = 8;
/// Maximum node list entries read.
const MAX_NODES: usize = 384;
/// How long after a change of the membership or of the node list that list is read again.
const LEARN_AFTER_MS: u64 = 300;
/// How long Corosync has to report its ring.
const RING_WAIT: Duration = Duration::from_secs(2);

/// Reads this node's identity from Corosync.
///
/// # Errors
/// When Corosync does not answer.
pub fn identity(local_id: NodeId) -> Result<Identity, Error> {
    let mut cmap = Cmap::open()?;
    let mut text = |key: &str| -> Result<Option<String>, Error> {
        Ok(cmap.find(key)?.and_then(|value| value.as_str().map(str::to_string)))
    };
    let cluster_name = text("totem.cluster_name")?.unwrap_or_default();
    let mut nodes = Vec::new();
    for index in 0..MAX_NODES {
        let Some(id) = cmap.find(&format!("nodelist.node.{index}.nodeid"))?.and_then(|value| value.as_u64())
        else {
            break;
        };
        let mut text = |key: &str| -> Result<Option<String>, Error> {
            let value = cmap.find(&format!("nodelist.node.{index}.{key}"))?;
            Ok(value.and_then(|value| value.as_str().map(str::to_string)))
        };
        let name = match text("name")? {
            Some(name) => Some(name),
            // An IP address cannot serve as the node name, but a host name can.
            None => text("ring0_addr")?.filter(|addr| addr.parse::<std::net::IpAddr>().is_err()),
        };
        let id = u32::try_from(id).unwrap_or(0);
        let id = NodeId(id);
        let name = name.unwrap_or_else(|| if id == local_id { host_name() } else { String::new() });
        nodes.push((id, name));
    }
    let name = nodes.iter().find(|(id, _)| *id == local_id).map_or_else(host_name, |(_, name)| name.clone());
    Ok(Identity { id: local_id, name, cluster_name, nodes })
}

/// The number of Corosync's members, if its ring has this sequence number.
pub fn members_of_ring(sequence: u64) -> Option<usize> {
    let mut quorum = Quorum::open().ok()?;
    quorum.track(true, false).ok()?;
    wait_one(quorum.fd(), Interest::READ, Some(RING_WAIT)).ok()?;
    match quorum.poll_event().ok()?? {
        QuorumEvent::State { ring_sequence, members, .. } if ring_sequence == sequence => Some(members.len()),
        _ => None,
    }
}

/// Whether Corosync confirms that no other node has sent a group message since this time. Upstream's cannot.
pub fn have_peers_been_silent(since_ms: u64) -> bool {
    let silence_ms = statistic("stats.relevo.since_peer_message_ms");
    silence_ms.is_some_and(|ms| ms > sys::clock::monotonic_ms().saturating_sub(since_ms))
}

fn statistic(key: &str) -> Option<u64> {
    let mut statistics = Cmap::open_map(corosync_client::Map::Statistics).ok()?;
    statistics.find(key).ok()??.as_u64()
}

/// The nodes' cluster communication addresses.
pub fn addresses(cfg: &mut Cfg, identity: &Identity) -> Vec<(IpAddr, NodeId)> {
    let mut found = Vec::new();
    for (index, (id, _)) in identity.nodes.iter().enumerate() {
        let mut own = cfg.node_addresses(*id).unwrap_or_default();
        if own.is_empty() {
            // Corosync reports only nodes that it can reach, and a node is configured before it joins.
            own = configured_addresses(index);
        }
        found.extend(own.into_iter().map(|ip| (ip, *id)));
    }
    found
}

/// Says whose each address is, for messages.
pub fn with_owners(addresses: &[(IpAddr, NodeId)], identity: &Identity) -> Vec<(IpAddr, String)> {
    let owner = |id: NodeId| match identity.nodes.iter().find(|(known, _)| *known == id) {
        Some((_, name)) if !name.is_empty() => name.clone(),
        _ => id.to_string(),
    };
    addresses.iter().map(|(ip, id)| (*ip, owner(*id))).collect()
}

/// A node's addresses in the node list, excluding host names.
fn configured_addresses(index: usize) -> Vec<IpAddr> {
    let Ok(mut cmap) = Cmap::open() else { return Vec::new() };
    let mut address = |link: usize| {
        let value = cmap.find(&format!("nodelist.node.{index}.ring{link}_addr")).ok()??;
        value.as_str()?.parse().ok()
    };
    (0..MAX_LINKS).filter_map(&mut address).collect()
}

/// Subscribes to the node list, which a reload of corosync.conf can change without a new membership.
pub(crate) fn track_node_list() -> Result<Cmap, Error> {
    use corosync_client::track::{ADD, DELETE, MODIFY, PREFIX};
    let mut cmap = Cmap::open()?;
    for prefix in ["nodelist.node.", "quorum."] {
        cmap.track(prefix, ADD | DELETE | MODIFY | PREFIX, 0)?;
    }
    Ok(cmap)
}

/// A quorum device or a tie breaker overrides `two_node`.
fn is_two_node(cmap: &mut Cmap) -> Result<bool, Error> {
    let mut is_set = |key| cmap.find(key).map(|value| value.is_some_and(|value| value.as_u64() != Some(0)));
    Ok(is_set("quorum.two_node")? && !is_set("quorum.auto_tie_breaker")? && !is_set("quorum.device.model")?)
}

impl Daemon {
    pub(crate) fn node_list_events(&mut self) {
        loop {
            match self.node_list.poll_event() {
                Ok(Some(_)) => self.learn_at_ms = Some(sys::clock::monotonic_ms() + LEARN_AFTER_MS),
                Ok(None) => return,
                // The other connections report the loss of Corosync.
                Err(_) => {
                    let _ = self.poller.remove(self.node_list.fd());
                    return;
                }
            }
        }
    }

    /// The membership has changed, so nodes may have been added or removed. Querying Corosync takes longer than scheduling
    /// recovery from a lost node, so it is deferred unless a member is unknown.
    pub(crate) fn note_members(&mut self, members: &[NodeId]) {
        let is_known = |id: &NodeId| self.identity.nodes.iter().any(|(known, _)| known == id);
        if members.iter().all(is_known) {
            self.learn_at_ms = Some(sys::clock::monotonic_ms() + LEARN_AFTER_MS);
        } else {
            self.learn_nodes();
        }
    }

    /// No process group reports how a node without a controller has left, so Corosync is asked. Upstream's cannot tell.
    pub(crate) fn note_silent_nodes(&mut self, members: &[NodeId]) {
        for id in self.pacemaker.controller().members_that_never_joined() {
            if !members.contains(&id) && statistic(&format!("stats.relevo.node{id}.fell_silent")).is_some() {
                self.handle_input(Input::FellSilent(id));
            }
        }
    }

    /// Reads the node list again. No resource may have the address of a node.
    pub(crate) fn learn_nodes(&mut self) {
        self.learn_at_ms = None;
        let Ok(identity) = identity(self.identity.id) else { return };
        let is_changed = identity.nodes != self.identity.nodes;
        if is_changed || !self.peer_ports.knows_all(&identity.nodes) {
            let nodes = addresses(&mut self.cfg, &identity);
            self.peer_ports = crate::peer_ports::PeerPorts::new(&nodes);
            self.runner.know_nodes(with_owners(&nodes, &identity));
        }
        if is_changed {
            self.identity.nodes = identity.nodes;
            self.handle_input(Input::Nodes(self.identity.nodes.clone()));
        }
        let is_two_node = is_two_node(&mut self.node_list).unwrap_or(false);
        self.handle_input(Input::TwoNode(is_two_node));
    }
}

pub(crate) fn host_name() -> String {
    let text = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let name = text.trim();
    if name.is_empty() { "localhost".to_string() } else { name.to_string() }
}
