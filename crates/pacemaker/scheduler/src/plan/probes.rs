//! Finds where the state of a primitive has to be established, so that a start cannot create a second copy.

use cib_model::fast_hash::FastMap;

use super::{Access, Obstacle, Phase, Step};
use crate::constraints::{Constraints, Discoveries};
use crate::ids::IndexVec;
use crate::node_map::NodeMask;
use crate::placement::Placement;
use crate::{ClusterState, NodeIdx, ResourceIdx, Role};

pub(super) fn wanted(
    state: &ClusterState,
    constraints: &Constraints,
    placement: &Placement,
) -> Vec<(ResourceIdx, NodeIdx)> {
    let config = &state.config;
    let mut probes = Vec::new();
    if !config.options.startup_probes {
        return probes;
    }
    let discoveries = Discoveries::new(state, constraints);
    let all: NodeMask = config
        .nodes
        .indices()
        .map(|node| state.node(node).replica.is_none() && is_probed(state, placement, node))
        .collect();
    let cluster_nodes = all.and(&config.nodes.iter().map(|node| node.is_cluster_node()).collect());

    // One probe answers for all anonymous instances. It goes to the instance that the node is going to have.
    let mut residents = FastMap::default();
    for &primitive in
        placement.decision_order().iter().filter(|primitive| state.resource(**primitive).instance.is_some())
    {
        residents.extend(
            placement
                .node(primitive)
                .map(|node| ((state.resource_state(primitive).representative, node), primitive)),
        );
    }

    for (index, resource) in config.resources.enumerate() {
        let bundled = resource
            .as_bundle()
            .into_iter()
            .flat_map(|bundle| &bundle.replicas)
            .filter_map(|replica| replica.instance.zip(replica.node));
        probes.extend(bundled.filter(|(instance, node)| {
            !state.is_known(*instance, *node) && is_probed(state, placement, *node)
        }));

        // What a launcher contains cannot run without it.
        let is_contained =
            config.is_inside_container(index) || (resource.launcher.is_some() && !resource.is_connection);
        if !resource.is_primitive()
            || resource.is_orphan
            || is_contained
            || state.resource_state(index).representative != index
        {
            continue;
        }
        // The launcher of a guest is not placed on a remote node, but may have been started there by hand.
        let needs_cluster_stack = resource.is_fence_device || resource.is_connection;
        let nodes = discoveries.among(index, if needs_cluster_stack { &cluster_nodes } else { &all });
        // Guests cannot be nested.
        let is_possible = |node| resource.launched.is_empty() || !state.node(node).is_guest();
        for node in nodes.nodes().filter(|node| !state.is_known(index, *node) && is_possible(*node)) {
            probes.push((residents.get(&(index, node)).copied().unwrap_or(index), node));
        }
    }
    probes
}

/// A guest that is starting has nothing running yet, and one that is stopping takes everything down with it.
fn is_probed(state: &ClusterState, placement: &Placement, node: NodeIdx) -> bool {
    let own = state.node_state(node);
    let Some(connection) = state.node(node).connection else { return own.is_online_and_clean() };
    let is_disabled = own.attribute("resource-discovery-enabled").is_some_and(|text| !base::is_true(text));
    if is_disabled && (state.config.options.fencing_enabled || state.node(node).is_guest()) {
        return false;
    }
    match state.config.node_launcher(node) {
        Some(launcher) => {
            let stays = placement
                .node(launcher)
                .is_some_and(|host| state.resource_state(launcher).active_on.contains(&host));
            stays
                && !(own.shutting_down && state.is_controlled(connection))
                && !state.resource_state(launcher).failed
                && (own.online || placement.node(connection).is_some())
        }
        None => own.online || placement.node(connection).is_some(),
    }
}

/// A stopped resource may be active on a joining node, which cannot be probed yet.
pub(super) fn postponed_starts(
    state: &ClusterState,
    probes: &[(ResourceIdx, NodeIdx)],
    access: &IndexVec<NodeIdx, Access>,
) -> Vec<(Step, Obstacle)> {
    let mut starts = Vec::new();
    for &(probed, node) in probes.iter().filter(|(_, node)| access[*node] == Access::Joining) {
        let subject =
            if state.resource(probed).instance.is_some() { state.config.outermost(probed) } else { probed };
        // Completing an instance that runs in part creates no further one.
        let instances = match state.config.instances(subject) {
            [] => std::slice::from_ref(&subject),
            instances => instances,
        };
        let stopped = instances.iter().filter(|instance| state.role(**instance) == Role::Stopped);
        for primitive in stopped.flat_map(|instance| state.config.primitives(*instance)) {
            starts.push((Phase::Start.of(primitive), Obstacle::Unprobed(node)));
        }
    }
    starts
}
