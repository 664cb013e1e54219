//! The keys and labels of actions.

use cib_model::text::{Str, notify_key, op_key};

use super::{Action, ActionIdx, Work};
use crate::ids::Idx;
use crate::{ClusterState, NodeIdx, ResourceIdx};

/// The action's `id` in the graph.
pub(super) fn number(action: ActionIdx) -> usize {
    action.index() + 1
}

pub(super) fn key(state: &ClusterState, action: &Action) -> Str {
    let task = action.task();
    match (action.resource, action.node.map(|node| state.node_name(node)), &action.work) {
        (Some(resource), ..) => key_under(&state.resource(resource).id, action),
        (_, Some(node), Work::Fence(power)) => format!("{task}-{node}-{}", power.as_str()).into(),
        (_, Some(node), _) => format!("{task}-{node}").into(),
        _ => Str::from(&task),
    }
}

/// The key under the resource's history name, if it has one.
pub(super) fn history_key(state: &ClusterState, action: &Action) -> Option<Str> {
    Some(key_under(state.resource_state(action.resource?).history_name.as_ref()?, action))
}

fn key_under(name: &str, action: &Action) -> Str {
    match action.work {
        Work::Notify(round) if !action.is_pseudo => {
            notify_key(name, round.word(), round.phase.task().as_str())
        }
        Work::Notify(round) => notify_key(name, round.word(), round.event().as_str()),
        Work::NotifyLoss { .. } => notify_key(name, "post", "stop"),
        Work::Notified(round) => {
            notify_key(name, &format!("confirmed-{}", round.word()), round.event().as_str())
        }
        _ => {
            let (task, interval_ms) = action.operation();
            op_key(name, task, interval_ms)
        }
    }
}

/// The `id` and `long-id` under which a node knows a primitive.
pub(crate) fn executor_ids(
    state: &ClusterState,
    primitive: ResourceIdx,
    node: Option<NodeIdx>,
) -> (&Str, Option<&Str>) {
    let (resource, history_name) =
        (state.resource(primitive), state.resource_state(primitive).history_name.as_ref());
    let has_history = state
        .resource_state(primitive)
        .presences
        .iter()
        .any(|presence| Some(presence.node) == node && (resource.is_orphan || presence.is_active()));
    match history_name {
        Some(name) if (resource.is_orphan || resource.is_unique) && has_history => (name, Some(&resource.id)),
        _ if resource.is_unique => (&resource.id, None),
        Some(name) if name != resource.configured_id() => (resource.configured_id(), Some(name)),
        _ => (resource.configured_id(), Some(&resource.id)),
    }
}

/// An action's name in diagrams.
pub(crate) fn label(state: &ClusterState, action: &Action) -> String {
    let key = history_key(state, action).unwrap_or_else(|| key(state, action));
    let name = match action.work {
        Work::Fence(power) => format!("{} '{}'", action.task(), power.as_str()),
        Work::Cancel { .. } => format!("Cancel {key}"),
        _ if action.resource.is_none() => action.task().to_string(),
        _ => key.to_string(),
    };
    match action.node {
        Some(node) => format!("{name} {}", state.node_name(node)),
        None => name,
    }
}

/// What an executor needs to register a primitive.
pub(super) fn registration(
    state: &ClusterState,
    primitive: ResourceIdx,
    node: Option<NodeIdx>,
) -> Vec<(&'static str, &str)> {
    let (id, long_id) = executor_ids(state, primitive, node);
    let agent = state.resource(primitive).agent();
    let values = [Some(id), long_id, agent.class.as_ref(), agent.provider.as_ref(), agent.kind.as_ref()];
    let pairs = ["id", "long-id", "class", "provider", "type"].into_iter().zip(values);
    pairs.filter_map(|(name, value)| Some((name, value?.as_str()))).collect()
}
