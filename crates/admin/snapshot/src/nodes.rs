//! The nodes, their states and their Corosync links.

use cib_model::nvset::SetKind;
use scheduler::{ClusterState, NodeIdx};
use serde::Serialize;

use crate::{Absence, Check, Host, checks, pairs};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum NodeKind {
    Member,
    Remote,
    Guest,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum NodeState {
    Online,
    /// Put in standby by an administrator.
    Standby,
    /// In standby because an operation with `on-fail=standby` failed.
    StandbyOnFail,
    Maintenance,
    /// Joining the cluster.
    Pending,
    Leaving,
    Offline,
    /// Unclean: its state is unknown until it has been fenced.
    Lost,
}

impl NodeState {
    /// Whether resources may be placed there.
    pub fn is_usable(self) -> bool {
        self == NodeState::Online
    }

    /// Whether it is a member of the cluster.
    pub fn is_there(self) -> bool {
        !matches!(self, NodeState::Offline | NodeState::Lost)
    }
}

/// A link from the local node to this one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Link {
    pub number: u8,
    pub address: String,
    pub is_up: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Node {
    pub id: String,
    pub name: String,
    pub kind: NodeKind,
    /// The node that runs the virtual machine or container of a guest node.
    pub host: Option<String>,
    /// The bundle of which this guest node is a replica.
    pub bundle: Option<String>,
    pub state: NodeState,
    /// Why it is missing, if that was not requested.
    #[serde(skip)]
    pub absence: Option<Absence>,
    /// Whether standby is set, even if the node is offline.
    pub is_standby: bool,
    pub is_maintenance: bool,
    /// A `#health` attribute bans resources from it.
    #[serde(skip)]
    pub has_bad_health: bool,
    pub addresses: Vec<String>,
    pub votes: Option<u32>,
    pub links: Vec<Link>,
    /// The checks of the virtual IPs, the worst first. None run on a node that is offline or in standby.
    #[serde(skip)]
    pub checks: Vec<Check>,
    /// Its permanent attributes.
    pub attributes: Vec<(String, String)>,
    pub utilization: Vec<(String, String)>,
}

/// `is_here` tells whether it is the local node.
fn state(cluster: &ClusterState, node: NodeIdx, is_here: bool) -> NodeState {
    let n = cluster.node_state(node);
    match () {
        // Without a DC, no node has been declared unclean yet.
        () if cluster.config.dc.is_none() && is_here => NodeState::Pending,
        () if cluster.config.dc.is_none() && n.unclean => NodeState::Offline,
        () if n.unclean => NodeState::Lost,
        () if n.pending => NodeState::Pending,
        () if !n.online => NodeState::Offline,
        () if n.shutting_down => NodeState::Leaving,
        () if n.standby_on_fail => NodeState::StandbyOnFail,
        () if n.standby => NodeState::Standby,
        () if n.maintenance => NodeState::Maintenance,
        () => NodeState::Online,
    }
}

pub(crate) fn all(cluster: &ClusterState, hosts: &[Host]) -> Vec<Node> {
    let configured = cluster.config.cib.root_element().path(&["configuration", "nodes"]);
    // Only the other nodes have links.
    let is_seen = hosts.iter().any(|host| !host.links.is_empty());
    let vips = cib_model::vip::all(&cluster.config.cib);
    let one = |node: NodeIdx| {
        let n = cluster.node(node);
        let host = hosts.iter().find(|host| *host.id == *n.id);
        let entry = configured.and_then(|all| all.children().find(|entry| entry.attr("id") == Some(&*n.id)));
        // These two attributes have commands and fields of their own.
        let mut attributes = pairs(entry, SetKind::Instance);
        attributes.retain(|(name, _)| !matches!(name.as_str(), "standby" | "maintenance"));
        let launcher = cluster.config.node_launcher(node);
        let bundle = n.replica.map(|(bundle, _)| bundle);
        let own = cluster.node_state(node);
        let runs_checks = n.is_cluster_node() && own.is_online_and_clean() && !own.standby;
        Node {
            checks: if runs_checks { checks::on_node(&vips, &n.name) } else { Vec::new() },
            host: launcher
                .and_then(|rsc| cluster.current_node(rsc))
                .map(|host| cluster.node_name(host).to_string()),
            bundle: bundle.map(|rsc| cluster.resource(rsc).id.to_string()),
            id: n.id.to_string(),
            name: n.name.to_string(),
            kind: match (!n.is_cluster_node(), n.is_guest()) {
                (_, true) => NodeKind::Guest,
                (true, _) => NodeKind::Remote,
                _ => NodeKind::Member,
            },
            state: state(cluster, node, is_seen && host.is_some_and(|host| host.links.is_empty())),
            absence: None,
            has_bad_health: cluster.health(node) == base::Score::MINUS_INFINITY,
            is_standby: cluster.node_state(node).standby,
            is_maintenance: cluster.node_state(node).maintenance,
            addresses: host.map(|host| host.addresses.clone()).unwrap_or_default(),
            votes: host.and_then(|host| host.votes),
            links: host.map(|host| host.links.clone()).unwrap_or_default(),
            attributes,
            utilization: pairs(entry, SetKind::Utilization),
        }
    };
    cluster.config.node_order.iter().map(|node| one(*node)).collect()
}
