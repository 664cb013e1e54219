//! The records of the resources on one node.

use std::collections::BTreeMap;

use base::NodeId;
use controller::Locks;

use super::history::History;
use super::start_params::Started;

/// What the daemon knows about the resources of one node.
#[derive(Debug)]
pub(super) struct NodeResources {
    pub history: History,
    pub started: Started,
    pub locks: Locks,
}

impl NodeResources {
    pub fn new(node: NodeId, started: Started) -> NodeResources {
        NodeResources { history: History::new(node), started, locks: Locks::default() }
    }

    pub fn of_remote_node() -> NodeResources {
        NodeResources::new(NodeId::NONE, Started::new(BTreeMap::new()))
    }
}
