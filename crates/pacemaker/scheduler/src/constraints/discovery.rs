//! The nodes on which `resource-discovery` lets each resource be probed.

use cib_model::fast_hash::FastMap;

use super::{Constraints, Discovery};
use crate::node_map::NodeMask;
use crate::{ClusterState, ResourceIdx};

#[derive(Default)]
pub(crate) struct Discoveries {
    exclusive: FastMap<ResourceIdx, NodeMask>,
    never: FastMap<ResourceIdx, NodeMask>,
}

impl Discoveries {
    pub fn new(state: &ClusterState, constraints: &Constraints) -> Discoveries {
        let mut all = Discoveries::default();
        for location in constraints.locations.iter().filter(|location| location.role.is_none()) {
            let lists = match location.discovery {
                Discovery::Always => continue,
                Discovery::Never => &mut all.never,
                Discovery::Exclusive => &mut all.exclusive,
            };
            // A bundle's connections do not run where its containers do.
            for part in state
                .config
                .subtree(location.resource)
                .filter(|part| *part == location.resource || !state.resource(*part).is_connection)
            {
                let nodes = lists.entry(part).or_default();
                *nodes = nodes.combine(&location.scores, |is_listed, score| is_listed || score.is_some());
            }
        }
        all
    }

    /// The only nodes on which a resource is probed and may run, if it is limited.
    pub fn exclusive(&self, resource: ResourceIdx) -> Option<&NodeMask> {
        self.exclusive.get(&resource)
    }

    /// Those of the nodes on which a resource may be probed.
    pub fn among(&self, resource: ResourceIdx, nodes: &NodeMask) -> NodeMask {
        match (self.exclusive(resource), self.never.get(&resource)) {
            (Some(only), _) => nodes.and(only),
            (_, Some(never)) => nodes.combine(never, |is_listed, is_excluded| is_listed && !is_excluded),
            _ => nodes.clone(),
        }
    }
}
