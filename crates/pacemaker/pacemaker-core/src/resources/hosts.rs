//! The nodes on which this daemon runs operations: its own, and the remote nodes to which it connects.

use executor::Executor;

use super::node_resources::NodeResources;
use super::remote_nodes::Remotes;
use super::virtual_ips::VirtualIps;

#[derive(Debug)]
pub(super) struct Hosts {
    pub executor: Executor,
    /// The resources on this node.
    pub local: NodeResources,
    pub virtual_ips: VirtualIps,
    pub remotes: Remotes,
}

impl Hosts {
    /// The resources of a remote node, or else of this one.
    pub fn resources_of(&mut self, remote: Option<&str>) -> &mut NodeResources {
        match remote {
            Some(node) => self.remotes.resources(node),
            None => &mut self.local,
        }
    }
}
