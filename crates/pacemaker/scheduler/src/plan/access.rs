//! How the transition can act on each node.

use crate::ids::IndexVec;
use crate::node_map::NodeMask;
use crate::observed::{FenceReason, fencing};
use crate::placement::{Placement, Target};
use crate::{ClusterState, NodeIdx, ResourceIdx};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Access {
    Direct,
    /// Only after its connection has been started.
    Reconnect,
    /// The fencing stands for the stops and demotions there. A guest node can be used again afterwards.
    Fence(FenceReason),
    /// Not before its controller has joined.
    Joining,
    /// It is offline, or needs a fencing that is impossible.
    None,
}

impl Access {
    pub fn is_usable(&self) -> bool {
        matches!(self, Access::Direct | Access::Reconnect)
    }

    pub fn is_fenced(&self) -> bool {
        matches!(self, Access::Fence(_))
    }
}

pub(super) fn of_all(
    state: &ClusterState,
    placement: &Placement,
    goals: &IndexVec<ResourceIdx, Option<Target>>,
    probes: &[(ResourceIdx, NodeIdx)],
) -> IndexVec<NodeIdx, Access> {
    let unprobed = NodeMask::of(
        probes.iter().map(|(_, node)| *node).filter(|node| !state.node(*node).is_cluster_node()),
    );
    // Fencing serves the recovery of resources. If the cluster may recover none, it would only do harm.
    let manages_any = state.observed.resources.iter().any(|resource| resource.managed);
    let access = |node| {
        let own = state.node_state(node);
        let wanted = match (state.node(node).connection, &own.fence_reason) {
            (Some(connection), None | Some(FenceReason::Disconnected(_) | FenceReason::Unaccounted)) => {
                of_remote(state, placement, node, connection, goals[connection].is_some(), unprobed.get(node))
            }
            (_, Some(reason)) => Access::Fence(reason.clone()),
            _ if !own.online => Access::None,
            _ if own.pending => Access::Joining,
            _ => Access::Direct,
        };
        let is_spared = state
            .config
            .node_launcher(node)
            .is_some_and(|launcher| !state.is_controlled(launcher) && state.is_running(launcher));
        if wanted.is_fenced() && (is_spared || !manages_any || !may_fence(state, placement, node)) {
            Access::None
        } else {
            wanted
        }
    };
    state.config.nodes.indices().map(access).collect()
}

/// Without quorum, a partition has no claim to a remote node that it neither reaches nor has a host for.
fn may_fence(state: &ClusterState, placement: &Placement, node: NodeIdx) -> bool {
    let Some(connection) = state.node(node).connection.filter(|_| !state.node(node).is_guest()) else {
        return fencing::is_possible(state, node);
    };
    let has_claim = fencing::has_authority(state)
        || state.node_state(node).online
        || placement.node(connection).is_some();
    let may_connect = |host| {
        placement.scores(connection).score(host).is_some()
            || state.resource_state(connection).active_on.contains(&host)
    };
    has_claim && fencing::is_possible_among(state, node, may_connect)
}

/// A remote node that has lost its connection for good is fenced if anything may be running there.
fn of_remote(
    state: &ClusterState,
    placement: &Placement,
    node: NodeIdx,
    connection: ResourceIdx,
    will_connect: bool,
    is_unprobed: bool,
) -> Access {
    let own = state.node_state(node);
    let link = state.resource_state(connection);
    let has_holder = link.active_on.iter().any(|holder| state.node_state(*holder).is_online_and_clean());
    let is_in_doubt = own.unclean
        || (own.online && is_unprobed)
        || (link.failed && link.managed && !own.was_fenced && !state.node(node).is_guest());
    // A guest does not survive its host, so a new connection would reach another one.
    let hosts = state
        .config
        .node_launcher(node)
        .map_or(&[][..], |launcher| &state.resource_state(launcher).active_on);
    let loses_host = hosts.iter().any(|host| state.node_state(*host).unclean);
    // Even an unmanaged resource must not be left running on a remote node that the cluster gives up.
    let is_at_risk = |resource: &ResourceIdx| {
        state.is_controlled(*resource) || (link.managed && own.online && !state.node(node).is_guest())
    };
    // A connection that only waits for quorum or for a prerequisite says nothing against its node.
    let is_delayed = placement.node(connection).is_some()
        && state.is_controlled(connection)
        && !state.node(node).is_guest();
    // A connection that has only failed to deliver an operation is still worth a try, if no new one can precede the stops.
    // So is any failed one without fencing, because nothing else would stop the resources of a partition without quorum.
    let is_last_resort = is_delayed && !will_connect && !state.config.options.fencing_enabled;
    let is_worth_trying = is_last_resort || (own.online && (state.node(node).is_guest() || !will_connect));
    // Once the connection is given up, nothing can show what runs on a node that has never reported.
    if own.is_unaccounted && !state.node(node).is_guest() && placement.node(connection).is_none() {
        Access::Fence(FenceReason::Unaccounted)
    } else if has_holder && (!link.failed || is_worth_trying) {
        Access::Direct
    } else if will_connect && !loses_host {
        Access::Reconnect
    } else if !is_delayed && (own.active.iter().any(is_at_risk) || is_in_doubt) {
        Access::Fence(if state.node(node).is_guest() {
            FenceReason::GuestFailed
        } else {
            FenceReason::Unreachable
        })
    } else {
        Access::None
    }
}
