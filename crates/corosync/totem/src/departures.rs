//! What is known about why members of the installed ring are missing from the next one.

use base::NodeId;

use crate::proposal::Nodes;

#[derive(Debug, Default)]
pub(crate) struct Departures {
    /// The nodes that have announced a clean leave.
    pub(crate) announced: Nodes,
    /// The members whose hosts have reported that their port is closed.
    pub(crate) refusing: Nodes,
    /// The members whose Corosync has restarted and comes straight into the next ring.
    pub(crate) restarted: Nodes,
    /// The members that have declared this node failed.
    pub(crate) accusers: Nodes,
}

impl Departures {
    /// Whether the member's Corosync has exited without announcing it.
    pub(crate) fn has_exited(&self, node: NodeId) -> bool {
        self.refusing.contains(&node) || self.restarted.contains(&node)
    }
}
