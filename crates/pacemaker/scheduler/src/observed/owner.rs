//! The resource to which a history entry belongs (H2).

use cib_model::status::ResourceHistory;
use cib_model::text::{Str, clone_strip};

use super::{HistoryReason, ScoreChange, nodes, resources};
use crate::config;
use crate::{ClusterState, NodeIdx, ResourceIdx};

/// Finds the primitive of an entry, or adds it as an orphan. Returns `None` if the entry is ignored (H1.3).
pub(super) fn find(
    state: &mut ClusterState,
    node: NodeIdx,
    history: ResourceHistory<'_>,
) -> Option<ResourceIdx> {
    let Some(name) = history.id() else {
        state.observed.messages.error("Ignoring invalid lrm_resource entry: No id");
        return None;
    };
    let has_records = history.records().next().is_some();
    if !has_records && !state.config.options.shutdown_lock {
        return None;
    }
    let Some(resource) = existing(state, node, name) else {
        return has_records.then(|| add_orphan(state, history));
    };
    if state.resource(resource).id != name && state.history_name(resource) != name {
        drop_history_name(state, resource);
        state.observed.resources[resource].history_name = Some(name.into());
        register(state, resource, name.into());
    }
    Some(resource)
}

/// The known resource that a history entry belongs to (H2.1).
fn existing(state: &mut ClusterState, node: NodeIdx, name: &str) -> Option<ResourceIdx> {
    let first_instance =
        || state.find(&format!("{}:0", clone_strip(name))).filter(|found| !state.resource(*found).is_unique);
    let found =
        state.find(name).or_else(first_instance).filter(|found| state.resource(*found).is_primitive())?;
    let outermost = state.config.outermost(found);
    if state.resource(outermost).is_unique {
        return Some(found);
    }
    match state.resource(outermost).parent {
        Some(bundle) => {
            let (_, number) = state.node(node).replica.filter(|(owner, _)| *owner == bundle)?;
            state.resource(bundle).as_bundle()?.replicas[number].instance
        }
        None => Some(anonymous_instance(state, outermost, found, node)),
    }
}

/// Chooses among the copies of a primitive in an anonymous clone (H2.2, H2.3).
fn anonymous_instance(
    state: &mut ClusterState,
    clone: ResourceIdx,
    any_copy: ResourceIdx,
    node: NodeIdx,
) -> ResourceIdx {
    let group = state.resource(any_copy).parent.filter(|parent| *parent != clone);
    let position =
        group.and_then(|group| state.resource(group).children.iter().position(|member| *member == any_copy));
    let copy_in = |state: &ClusterState, instance| {
        position.map_or(instance, |position| state.resource(instance).children[position])
    };

    let (mut free, mut is_active_here) = (None, false);
    for &instance in &state.resource(clone).children {
        let copy = copy_in(state, instance);
        let location = match position {
            Some(_) => state.resource(instance).children.iter().find_map(|member| location(state, *member)),
            None => location(state, instance),
        };
        match location {
            Some(other) if other != node => {}
            Some(_) if state.resource_state(copy).active_on.is_empty() => {
                (free, is_active_here) = (Some(copy), false);
                break;
            }
            Some(_) => is_active_here = true,
            None if free.is_none() && state.resource_state(instance).blocked.is_none() => free = Some(copy),
            None => {}
        }
    }
    let can_start_elsewhere = !state.resource(any_copy).requires_fencing()
        && !state.node_state(node).is_online_and_clean()
        && !state.node(node).is_guest()
        && state
            .resource(clone)
            .as_clone()
            .is_some_and(|clone| clone.max as usize != state.config.nodes.len());
    free.filter(|_| !is_active_here && !can_start_elsewhere).unwrap_or_else(|| {
        let instance = config::add_orphan_instance(&mut state.config, clone);
        add_states(state);
        resources::change_score(state, instance, ScoreChange::Found, HistoryReason::Orphan);
        copy_in(state, instance)
    })
}

fn location(state: &ClusterState, primitive: ResourceIdx) -> Option<NodeIdx> {
    let primitive = state.resource_state(primitive);
    primitive.active_on.first().copied().or_else(|| Some(primitive.pending.as_ref()?.node))
}

/// Adds a resource that only the history knows, so that it can be stopped (H2.4).
fn add_orphan(state: &mut ClusterState, history: ResourceHistory<'_>) -> ResourceIdx {
    let orphan = config::add_orphan(&mut state.config, history);
    // The orphan's initial table does not include its own node.
    resources::change_score(state, orphan, ScoreChange::Found, HistoryReason::Orphan);
    add_states(state);
    if let Some(node) = state.resource(orphan).remote_node {
        state.observed.nodes[node].unclean |= nodes::initial(&state.config, node).unclean;
        state.observed.nodes[node].shutting_down = true;
    }
    if state.config.options.stop_removed_resources {
        resources::change_score(state, orphan, ScoreChange::BanEverywhere, HistoryReason::Orphan);
    }
    // CH1.1 must find the orphan even if another resource has its ID, now or later.
    register(state, orphan, state.resource(orphan).id.clone());
    orphan
}

/// Gives a state to the resources and nodes that were just added to the configuration.
fn add_states(ClusterState { config, observed }: &mut ClusterState) {
    for resource in config.resources.iter().skip(observed.resources.len()) {
        observed.resources.push(resources::initial(resource));
    }
    for node in config.nodes.indices().skip(observed.nodes.len()) {
        observed.nodes.push(nodes::initial(config, node));
    }
}

fn register(state: &mut ClusterState, resource: ResourceIdx, name: Str) {
    let named = state.observed.history_names.entry(name).or_default();
    named.insert(named.partition_point(|other| *other < resource), resource);
}

pub(super) fn drop_history_name(state: &mut ClusterState, resource: ResourceIdx) {
    if let Some(name) = state.observed.resources[resource].history_name.take()
        && let Some(named) = state.observed.history_names.get_mut(&name)
    {
        named.retain(|other| *other != resource);
    }
}
