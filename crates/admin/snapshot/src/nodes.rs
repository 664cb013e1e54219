//! Nodes: how they are, and how the engine reaches them.

use scheduler::{Cluster, NodeIx, nf};
use serde::Serialize;

use crate::{Host, pairs};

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
    /// It runs nothing, because somebody said so.
    Standby,
    /// It runs nothing, because an operation failed.
    StandbyOnFail,
    /// The cluster leaves it as it is.
    Maintenance,
    /// It is joining.
    Pending,
    Leaving,
    Offline,
    /// Nobody knows what it does; it waits for its fencing.
    Lost,
}

impl NodeState {
    /// Whether resources may be placed there.
    pub fn is_usable(self) -> bool {
        self == NodeState::Online
    }

    /// Whether it takes part in the cluster.
    pub fn is_there(self) -> bool {
        !matches!(self, NodeState::Offline | NodeState::Lost)
    }
}

/// A link from the node that answers to another one.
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
    pub state: NodeState,
    /// It is to run nothing, also when it is not there now.
    pub is_standby: bool,
    pub is_maintenance: bool,
    pub addresses: Vec<String>,
    pub votes: Option<u32>,
    pub links: Vec<Link>,
    /// Attributes that the configuration has.
    pub attributes: Vec<(String, String)>,
    pub utilization: Vec<(String, String)>,
}

/// `is_here`: it is the node that answers.
fn state(cluster: &Cluster, node: NodeIx, is_here: bool) -> NodeState {
    let n = &cluster.nodes[node];
    match () {
        // Nobody leads yet, so nobody is found lost.
        () if cluster.dc.is_none() && is_here => NodeState::Pending,
        () if cluster.dc.is_none() && n.unclean => NodeState::Offline,
        () if n.unclean => NodeState::Lost,
        () if n.pending => NodeState::Pending,
        () if !n.online => NodeState::Offline,
        () if n.shutdown => NodeState::Leaving,
        () if n.is(nf::FAIL_STANDBY) => NodeState::StandbyOnFail,
        () if n.is(nf::STANDBY) => NodeState::Standby,
        () if n.maintenance => NodeState::Maintenance,
        () => NodeState::Online,
    }
}

pub(crate) fn all(cluster: &Cluster, hosts: &[Host]) -> Vec<Node> {
    let configured = cluster.doc.root_element().path(&["configuration", "nodes"]);
    // A node has links to the others only.
    let is_seen = hosts.iter().any(|host| !host.links.is_empty());
    let one = |node: NodeIx| {
        let n = &cluster.nodes[node];
        let host = hosts.iter().find(|host| *host.id == *n.id);
        let entry = configured.and_then(|all| all.children().find(|entry| entry.attr("id") == Some(&*n.id)));
        // What commands of their own switch is no attribute for people.
        let mut attributes = pairs(entry, "instance_attributes");
        attributes.retain(|(name, _)| !matches!(name.as_str(), "standby" | "maintenance"));
        Node {
            id: n.id.to_string(),
            name: n.name.to_string(),
            kind: match (n.is_remote, cluster.is_guest(node)) {
                (_, true) => NodeKind::Guest,
                (true, _) => NodeKind::Remote,
                _ => NodeKind::Member,
            },
            state: state(cluster, node, is_seen && host.is_some_and(|host| host.links.is_empty())),
            is_standby: n.is(nf::STANDBY),
            is_maintenance: n.maintenance,
            addresses: host.map(|host| host.addresses.clone()).unwrap_or_default(),
            votes: host.and_then(|host| host.votes),
            links: host.map(|host| host.links.clone()).unwrap_or_default(),
            attributes,
            utilization: pairs(entry, "utilization"),
        }
    };
    cluster.node_order.iter().map(|node| one(*node)).collect()
}
