//! Which resources are shown.

use scheduler::config::Kind;
use scheduler::{ClusterState, ResourceIdx};

use crate::Show;

pub fn is_partly_up(cluster: &ClusterState, resource: ResourceIdx) -> bool {
    cluster.config.primitives(resource).any(|primitive| cluster.is_running(primitive))
}

pub fn is_fully_up(cluster: &ClusterState, resource: ResourceIdx) -> bool {
    cluster.config.primitives(resource).all(|primitive| cluster.is_running(primitive))
}

/// Whether the resource filter is empty or has this resource's ID.
pub(crate) fn is_named(cluster: &ClusterState, resource: ResourceIdx, show: &Show) -> bool {
    let resource = cluster.resource(resource);
    show.names_rsc(&resource.id) || show.names_rsc(resource.display_id())
}

/// Whether the filter names the resource or anything in it.
pub(crate) fn is_selected(cluster: &ClusterState, resource: ResourceIdx, show: &Show) -> bool {
    cluster.config.subtree(resource).any(|part| is_named(cluster, part, show))
        || (cluster.resource(resource).kind() == Kind::Clone
            && show.names_rsc(crate::clone::cloned_id(cluster, resource)))
}

/// Whether the resource filter allows the resource to be shown at all.
pub(crate) fn is_in_scope(cluster: &ClusterState, resource: ResourceIdx, show: &Show) -> bool {
    let top = cluster.config.top(resource);
    match cluster.resource(resource).kind() {
        Kind::Primitive => is_selected(cluster, top, show),
        _ => is_selected(cluster, resource, show) || is_named(cluster, top, show),
    }
}

/// Whether the resource runs only on nodes that the node filter leaves out.
pub(crate) fn is_elsewhere(cluster: &ClusterState, resource: ResourceIdx, show: &Show) -> bool {
    let mut nodes = cluster.resource_state(resource).active_on.iter();
    !show.only_nodes.is_empty()
        && is_partly_up(cluster, resource)
        && !nodes.any(|node| show.node(cluster.node_name(*node)))
}

/// The top-level resources that belong in the resource list, before the resource filter is applied.
pub(crate) fn listed(cluster: &ClusterState, show: &Show) -> Vec<ResourceIdx> {
    let belongs = |&resource: &ResourceIdx| {
        let fully_up = is_fully_up(cluster, resource);
        if cluster.resource(resource).is_orphan && !fully_up {
            false
        } else if show.by_node {
            !fully_up
        } else {
            (show.inactive || is_partly_up(cluster, resource)) && !is_elsewhere(cluster, resource, show)
        }
    };
    cluster.config.top_level.iter().copied().filter(belongs).collect()
}

/// The members of a group that are shown.
pub(crate) fn members(cluster: &ClusterState, group: ResourceIdx, show: &Show) -> Vec<ResourceIdx> {
    let whole = is_named(cluster, group, show);
    let is_shown = |&member: &ResourceIdx| {
        (!show.only_rscs.is_empty() && is_named(cluster, member, show))
            || (whole && (show.inactive || cluster.is_running(member)))
    };
    cluster.resource(group).children.iter().copied().filter(is_shown).collect()
}

/// The instances of a clone that pass the node and resource filters.
pub(crate) fn instances(cluster: &ClusterState, clone: ResourceIdx, show: &Show) -> Vec<ResourceIdx> {
    let whole = is_named(cluster, clone, show);
    let is_considered = |&instance: &ResourceIdx| {
        !is_elsewhere(cluster, instance, show) && (whole || is_selected(cluster, instance, show))
    };
    cluster.resource(clone).children.iter().copied().filter(is_considered).collect()
}
