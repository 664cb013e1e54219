//! Finds the nodes that need access to shared storage before they can run resources.

use base::Score;

use super::Access;
use crate::config::Requires;
use crate::digest::Drift;
use crate::ids::IndexVec;
use crate::node_map::NodeMask;
use crate::observed::FenceReason;
use crate::placement::{Placement, ScoreReason};
use crate::{ClusterState, NodeIdx, Recheck, ResourceIdx, Role, digest};

/// Whether a primitive can be probed and started only on an unfenced node.
pub(crate) fn is_awaited_by(state: &ClusterState, primitive: ResourceIdx) -> bool {
    state.resource(primitive).requires == Requires::Unfencing || state.resource(primitive).is_fence_device
}

/// For each fence device, its entries in the node attributes `#digests-all` and `#digests-secure`.
pub(crate) fn device_entries(state: &ClusterState, node: NodeIdx, recheck: &mut Recheck) -> Vec<[String; 2]> {
    let devices = state.config.resources.enumerate().filter(|(_, resource)| resource.provides_unfencing());
    let entries = devices.map(|(index, device)| {
        let digests = digest::of_device(state, index, node, recheck);
        [digests.full, digests.public].map(|digest| {
            format!("{}:{}:{digest}", device.id, device.agent().kind.as_deref().unwrap_or_default())
        })
    });
    entries.collect()
}

/// The target of a primitive, or else the nodes on which an instance lacks only its container or an interleaved prerequisite.
fn intended_nodes(state: &ClusterState, placement: &Placement, primitive: ResourceIdx) -> Vec<NodeIdx> {
    if let Some(node) = placement.node(primitive) {
        return vec![node];
    }
    if super::is_ruled_out(state, placement, primitive) {
        return Vec::new();
    }

    let table = placement.scores(primitive);
    let is_intended = |&node: &NodeIdx| match state.node(node).connection {
        Some(connection) if state.node(node).replica.is_some() => {
            table.score(node) >= Some(Score::ZERO) && placement.node(connection).is_some()
        }
        _ => {
            placement.is_available(node)
                && table.steps(node).any(|step| {
                    matches!(step.reason, ScoreReason::Prerequisite(_)) && step.from >= Some(Score::ZERO)
                })
        }
    };
    table.nodes().filter(is_intended).collect()
}

fn is_enabled(state: &ClusterState) -> bool {
    state.config.options.uses_unfencing
        && state.config.options.fencing_enabled
        && state.config.has_fence_device
}

fn was_unfenced(state: &ClusterState, node: NodeIdx) -> bool {
    !matches!(state.node_state(node).attribute("#node-unfenced"), None | Some("0"))
}

/// A new key could invalidate the one that a blocked resource is using.
fn blocked_user(state: &ClusterState, node: NodeIdx) -> Option<ResourceIdx> {
    let is_blocked = |user: &ResourceIdx| {
        state.resource(*user).requires == Requires::Unfencing && state.resource_state(*user).blocked.is_some()
    };
    state.node_state(node).active.iter().copied().filter(is_blocked).min()
}

/// The blocked resource that prevents the first unfencing of a node, so that a primitive would start there without access.
pub(super) fn withheld_by(
    state: &ClusterState,
    primitive: ResourceIdx,
    node: NodeIdx,
) -> Option<ResourceIdx> {
    if !is_enabled(state) || !is_awaited_by(state, primitive) || was_unfenced(state, node) {
        return None;
    }
    blocked_user(state, node)
}

pub(super) fn due(
    state: &ClusterState,
    placement: &Placement,
    access: &IndexVec<NodeIdx, Access>,
    probes: &[(ResourceIdx, NodeIdx)],
    drift: &IndexVec<ResourceIdx, Drift>,
    recheck: &mut Recheck,
) -> IndexVec<NodeIdx, Option<FenceReason>> {
    let mut due = IndexVec::filled(None, state.config.nodes.len());
    if !is_enabled(state) {
        return due;
    }

    // Unmanaged resources count too. A later unfencing would restart them as soon as they are managed again.
    let users = placement.decision_order().iter().copied().filter(|&primitive| {
        // An unfencing would turn a demotion into a restart.
        let is_demoted = state.role(primitive) == Role::Promoted
            && placement.role(primitive) != Role::Promoted
            && !(state.resource_state(primitive).needs_stop && placement.node(primitive).is_some());
        state.resource_state(primitive).blocked.is_none() && !is_demoted
    });
    let placed = users.flat_map(|primitive| {
        intended_nodes(state, placement, primitive).into_iter().map(move |node| (primitive, node))
    });
    let uses = placed.chain(probes.iter().copied());
    let in_use =
        NodeMask::of(uses.filter(|(primitive, _)| is_awaited_by(state, *primitive)).map(|(_, node)| node));

    // A guest that is fenced comes back within the transition.
    let is_expected = |node: &NodeIdx| match access[*node] {
        Access::Fence(_) => state.config.node_launcher(*node).is_some_and(|launcher| {
            state.node(*node).replica.is_some() || placement.node(launcher).is_some()
        }),
        Access::None => {
            state.node(*node).is_guest() && in_use.get(*node) && state.node_state(*node).active.is_empty()
        }
        Access::Direct | Access::Reconnect | Access::Joining => true,
    };
    for node in state.config.nodes.indices().filter(is_expected) {
        let own = state.node_state(node);
        if blocked_user(state, node).is_some() {
            continue;
        }

        let has = |name, entry: &str| {
            own.attribute(name).is_some_and(|list| list.split(',').any(|listed| listed == entry))
        };
        let is_current = |[full, public]: &[String; 2]| {
            has("#digests-all", full) || (state.config.settings.sanitized && has("#digests-secure", public))
        };
        if !was_unfenced(state, node) {
            due[node] = (in_use.get(node) && !own.shutting_down).then_some(FenceReason::NotUnfenced);
            continue;
        }

        // Without digests, only a device that runs on the node shows a change.
        let has_changed = match own.attribute("#digests-all") {
            Some(_) => !device_entries(state, node, recheck).iter().all(is_current),
            None => own
                .active
                .iter()
                .any(|device| state.resource(*device).provides_unfencing() && drift[*device] != Drift::None),
        };
        if has_changed || (own.is_available() && had_other_agent(state, node)) {
            due[node] = Some(FenceReason::DeviceChanged);
        }
    }
    due
}

/// Whether the node was unfenced while a device had another agent.
fn had_other_agent(state: &ClusterState, node: NodeIdx) -> bool {
    let devices = state.resources().filter(|(resource, _)| resource.provides_unfencing());
    devices
        .flat_map(|(_, device)| &device.presences)
        .any(|presence| presence.node == node && presence.has_other_agent)
}
