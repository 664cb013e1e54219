//! Which nodes can be fenced, and what it means that one is to be (N5).

use super::{Demand, FenceReason, resources};
use crate::config::{NodeKind, QuorumPolicy};
use crate::{ClusterState, NodeIdx, ResourceIdx};

/// Guests can be nested, and a damaged history can nest them in a circle.
const GUEST_LEVELS_MAX: usize = 8;

/// N5.1. `hosts_are_online` tells whether every node in a connection's score table is online.
pub(crate) fn can_be_fenced(
    state: &ClusterState,
    node: NodeIdx,
    is_online: &dyn Fn(NodeIdx) -> bool,
    hosts_are_online: &dyn Fn(ResourceIdx) -> bool,
) -> bool {
    let (config, options) = (&state.config, &state.config.options);
    let by_device = |node: NodeIdx| {
        if !options.fencing_enabled || !config.has_fence_device {
            false
        } else if options.has_quorum || options.no_quorum_policy == QuorumPolicy::Ignore {
            true
        } else {
            is_online(node)
                && (options.fence_remote_without_quorum
                    || config.nodes[node].connection.is_none_or(hosts_are_online))
        }
    };
    let mut level = vec![node];
    for _ in 0..=GUEST_LEVELS_MAX {
        let mut offline_hosts = Vec::new();
        for node in level {
            match config.node_launcher(node) {
                Some(launcher) => offline_hosts.extend(
                    state.resource_state(launcher).active_on.iter().filter(|host| !is_online(**host)),
                ),
                None if by_device(node) => {}
                None => return false,
            }
        }
        if offline_hosts.is_empty() {
            return true;
        }
        offline_hosts.sort_unstable();
        offline_hosts.dedup();
        level = offline_hosts;
    }
    false
}

/// N5.1 before any constraint is read, when a connection has its initial score table (S2).
pub(crate) fn can_be_fenced_as_observed(state: &ClusterState, node: NodeIdx) -> bool {
    let is_online = |node| state.node_state(node).online;
    can_be_fenced(state, node, &is_online, &|_| {
        !state.config.options.symmetric
            || state.config.nodes.enumerate().all(|(index, host)| host.replica.is_some() || is_online(index))
    })
}

/// Whether a request for fencing leaves the node unclean. A guest is recovered through a resource instead, even if its
/// launcher has been removed (N5.2).
pub(super) fn becomes_unclean(state: &ClusterState, node: NodeIdx) -> bool {
    let connection = state.node(node).connection.map(|connection| state.resource(connection));
    !state.node(node).is_guest()
        && !connection.is_some_and(|connection| {
            connection.is_orphan && connection.definition.attributes.contains("container")
        })
}

/// The facts that decide the effect of a request for fencing. Each stage has its own revision of them.
pub(crate) struct Standing<'a> {
    pub unclean: bool,
    pub needs_reset: bool,
    pub can_be_fenced: &'a dyn Fn() -> bool,
    pub is_managed: &'a dyn Fn(ResourceIdx) -> bool,
    pub has_failed: &'a dyn Fn(ResourceIdx) -> bool,
}

/// What a request for fencing changes (N5.2, FN1.1, FN1.2).
#[derive(Default)]
pub(crate) struct Effect {
    /// The node is unclean, and its fencing action is given the reason.
    pub unclean: bool,
    pub needs_reset: bool,
    /// This resource has failed and must stop.
    pub fails: Option<ResourceIdx>,
    pub warning: Option<String>,
}

impl Effect {
    pub fn of(state: &ClusterState, node: NodeIdx, standing: &Standing<'_>, reason: &FenceReason) -> Effect {
        let (name, connection) = (state.node_name(node), state.node(node).connection);
        let warning = |label: &str| {
            let outlook = if (standing.can_be_fenced)() { "will be fenced" } else { "is unclean" };
            format!("{label} node {name} {outlook}: {reason}")
        };
        let none = Effect::default();
        match (state.node(node).kind, state.config.node_launcher(node)) {
            (NodeKind::Cluster, _) if !standing.unclean => {
                Effect { unclean: true, warning: Some(warning("Cluster")), ..none }
            }
            (NodeKind::Remote, _) if !becomes_unclean(state, node) => Effect { fails: connection, ..none },
            (NodeKind::Remote, _) => {
                let needs_reset = connection.is_none_or(standing.is_managed) && !standing.needs_reset;
                Effect { unclean: true, needs_reset, warning: needs_reset.then(|| warning("Remote")), ..none }
            }
            (NodeKind::Guest, Some(launcher))
                if (standing.is_managed)(launcher) && !(standing.has_failed)(launcher) =>
            {
                let id = &state.resource(launcher).id;
                let text = format!(
                    "Guest node {name} will be fenced (by recovering its guest resource {id}): {reason}"
                );
                Effect { needs_reset: true, fails: Some(launcher), warning: Some(text), ..none }
            }
            _ => none,
        }
    }
}

/// Makes a node one that is to be fenced.
pub(super) fn request(state: &mut ClusterState, node: NodeIdx, reason: FenceReason) {
    let standing = Standing {
        unclean: state.node_state(node).unclean,
        needs_reset: state.node_state(node).needs_reset,
        can_be_fenced: &|| state.can_be_fenced(node),
        is_managed: &|resource| state.resource_state(resource).managed,
        has_failed: &|resource| state.resource_state(resource).failed,
    };
    let effect = Effect::of(state, node, &standing, &reason);
    if let Some(warning) = effect.warning {
        state.observed.messages.situation(warning);
    }
    if let Some(resource) = effect.fails {
        resources::fail(state, resource);
    }
    let target = &mut state.observed.nodes[node];
    target.unclean |= effect.unclean;
    target.needs_reset |= effect.needs_reset;
    if (effect.unclean || effect.needs_reset) && target.fence_reason.is_none() {
        target.fence_reason = Some(reason.clone());
        if effect.unclean {
            let can_be_fenced = state.can_be_fenced(node);
            state.observed.demands.push(Demand::Fence {
                node,
                reason,
                resource_count: state.config.resources.len(),
                can_be_fenced,
            });
        }
    }
}
