//! The results of the earlier stages, with the questions that the later ones ask most.

use base::Score;

use crate::config::{Kind, Options, Resource};
use crate::constraints::{Colocation, Constraints};
use crate::placement::Placement;
use crate::{ClusterState, NodeIdx, ResourceIdx};

/// What the stages after placement read.
#[derive(Debug, Clone, Copy)]
pub struct Inputs<'a> {
    pub state: &'a ClusterState,
    pub constraints: &'a Constraints,
    pub placement: &'a Placement,
}

impl<'a> Inputs<'a> {
    pub(crate) fn options(self) -> &'a Options {
        &self.state.config.options
    }

    /// All nodes, in node order.
    pub(crate) fn nodes(self) -> &'a [NodeIdx] {
        &self.state.config.node_order
    }

    pub(crate) fn resource_count(self) -> usize {
        self.state.config.resources.len()
    }

    pub(crate) fn resource(self, resource: ResourceIdx) -> &'a Resource {
        self.state.resource(resource)
    }

    pub(crate) fn kind(self, resource: ResourceIdx) -> Kind {
        self.resource(resource).kind()
    }

    pub(crate) fn is_primitive(self, resource: ResourceIdx) -> bool {
        self.resource(resource).is_primitive()
    }

    /// Whether it is a clone or bundle.
    pub(crate) fn has_instances(self, resource: ResourceIdx) -> bool {
        matches!(self.kind(resource), Kind::Clone | Kind::Bundle)
    }

    pub(crate) fn parent(self, resource: ResourceIdx) -> Option<ResourceIdx> {
        self.resource(resource).parent
    }

    pub(crate) fn outermost(self, resource: ResourceIdx) -> ResourceIdx {
        self.state.config.outermost(resource)
    }

    /// Whether `part` is `whole` or one of its descendants.
    pub(crate) fn contains(self, whole: ResourceIdx, part: ResourceIdx) -> bool {
        self.state.config.lineage(part).any(|ancestor| ancestor == whole)
    }

    /// Instances are in numerical order.
    pub(crate) fn children(self, resource: ResourceIdx) -> &'a [ResourceIdx] {
        &self.resource(resource).children
    }

    /// The primitives of a group or primitive.
    pub(crate) fn members_or_self<'b>(self, resource: &'b ResourceIdx) -> &'b [ResourceIdx]
    where
        'a: 'b,
    {
        if self.is_primitive(*resource) { std::slice::from_ref(resource) } else { self.children(*resource) }
    }

    pub(crate) fn containers(self, bundle: ResourceIdx) -> &'a [ResourceIdx] {
        self.resource(bundle).as_bundle().map_or(&[], |bundle| &bundle.containers)
    }

    pub(crate) fn inner_clone(self, bundle: ResourceIdx) -> Option<ResourceIdx> {
        self.resource(bundle).as_bundle()?.inner_clone
    }

    /// The primitive that runs in a bundle's container.
    pub(crate) fn bundled_primitive(self, container: ResourceIdx) -> Option<ResourceIdx> {
        let bundle = self.resource(self.parent(container)?).as_bundle()?;
        bundle.replicas[bundle.containers.binary_search(&container).ok()?].instance
    }

    pub(crate) fn launcher(self, resource: ResourceIdx) -> Option<ResourceIdx> {
        self.resource(resource).launcher
    }

    /// Whether the resource is the launcher of a guest node.
    pub(crate) fn launches_guest(self, resource: ResourceIdx) -> bool {
        self.resource(resource).launched.iter().any(|launched| self.resource(*launched).is_connection)
    }

    /// The node's connection, or else a top-level or bundled one with its name, which even a cluster node can have (N1.2).
    pub(crate) fn connection_named_after(self, node: NodeIdx) -> Option<ResourceIdx> {
        let namesake = || {
            self.state
                .config
                .resource_with_id(self.state.node_name(node))
                .filter(|found| self.parent(*found).is_none_or(|parent| self.kind(parent) == Kind::Bundle))
        };
        self.state.node(node).connection.or_else(namesake).filter(|found| self.resource(*found).is_connection)
    }

    pub(crate) fn active_nodes(self, resource: ResourceIdx) -> &'a [NodeIdx] {
        &self.state.resource_state(resource).active_on
    }

    pub(crate) fn is_active(self, resource: ResourceIdx) -> bool {
        !self.active_nodes(resource).is_empty()
    }

    pub(crate) fn is_known(self, resource: ResourceIdx, node: NodeIdx) -> bool {
        self.state.resource_state(resource).known_on.contains(node)
    }

    pub(crate) fn ranked_nodes(self, resource: ResourceIdx) -> Vec<NodeIdx> {
        self.placement.ranked_nodes(self.state, resource)
    }

    /// The effective incoming colocations with the score `INFINITY`.
    pub(crate) fn mandatory_dependents(self, primary: ResourceIdx) -> impl Iterator<Item = &'a Colocation> {
        self.placement.incoming(self.state, primary).filter(|colocation| colocation.score == Score::INFINITY)
    }
}
