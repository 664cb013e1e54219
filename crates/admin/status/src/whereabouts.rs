//! The nodes on which a resource is active, for move and ban.

use scheduler::{ClusterState, NodeIdx, ResourceIdx, Role};

/// Nodes on which a resource is active, sorted by name; a clone may be on many.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Whereabouts {
    pub active: Vec<String>,
    pub promoted: Vec<String>,
}

impl Whereabouts {
    /// Empty if there is no resource with this id.
    pub fn of(cluster: &ClusterState, id: &str) -> Whereabouts {
        let Some(rsc) = cluster.find(id) else { return Whereabouts::default() };
        let found = instances(cluster, rsc);
        let names = |nodes: Vec<NodeIdx>| {
            let mut names: Vec<String> =
                nodes.into_iter().map(|n| cluster.node_name(n).to_string()).collect();
            names.sort();
            names.dedup();
            names
        };
        let promoted = found.iter().filter(|(rsc, _)| cluster.role(*rsc) == Role::Promoted);
        Whereabouts {
            promoted: names(promoted.map(|(_, node)| *node).collect()),
            active: names(found.iter().map(|(_, node)| *node).collect()),
        }
    }

    /// The default node of a command: the only one with an active instance, or else the only one with a promoted instance.
    pub fn meant(&self) -> Option<&str> {
        match (self.active.as_slice(), self.promoted.as_slice()) {
            ([one], _) | (_, [one]) => Some(one),
            _ => None,
        }
    }

    /// Nodes that count for a move: of the promoted instances only, or of all.
    pub fn nodes(&self, promoted_only: bool) -> &[String] {
        if promoted_only { &self.promoted } else { &self.active }
    }
}

/// Primitives of a resource with the nodes on which each is active.
pub fn instances(cluster: &ClusterState, rsc: ResourceIdx) -> Vec<(ResourceIdx, NodeIdx)> {
    let children = &cluster.resource(rsc).children;
    if children.is_empty() {
        return cluster.resource_state(rsc).active_on.iter().map(|node| (rsc, *node)).collect();
    }
    children.iter().flat_map(|child| instances(cluster, *child)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_promoted_instance_is_meant() {
        let place = |active: &[&str], promoted: &[&str]| Whereabouts {
            active: active.iter().map(ToString::to_string).collect(),
            promoted: promoted.iter().map(ToString::to_string).collect(),
        };
        assert_eq!(place(&["a", "b"], &["b"]).meant(), Some("b"));
        assert_eq!(place(&["a"], &[]).meant(), Some("a"));
        assert_eq!(place(&["a", "b"], &[]).meant(), None);
        assert_eq!(place(&["a", "b"], &["a", "b"]).meant(), None);
        assert_eq!(place(&[], &[]).meant(), None);
    }
}
