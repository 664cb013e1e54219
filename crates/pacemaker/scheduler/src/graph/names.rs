//! The keys and labels of actions (AC1.1, GR5.3, GR7.1).

use cib_model::text::{Str, notify_key, op_key};

use crate::ClusterState;
use crate::ResourceIdx;
use crate::actions::{ActionIdx, ActionTable, Detail, Operation};

/// The action's key.
pub(crate) fn key(state: &ClusterState, table: &ActionTable, id: ActionIdx) -> Str {
    let action = &table[id];
    if let Some(resource) = action.resource {
        let resource = &state.resource(resource).id;
        return match action.operation.notification() {
            Some((step, _)) => {
                notify_key(resource, step.name(), notified_task(table, action.operation).as_str())
            }
            None => op_key(resource, table.operations.task(action.operation), action.interval_ms),
        };
    }
    let (task, node) = (table.task(id), action.node.map_or("", |node| state.node_name(node)));
    if let Some(fence_action) = action.operation.fence_action() {
        return format!("{task}-{node}-{fence_action}").into();
    }
    match (action.operation, table.detail(id)) {
        (_, Some(Detail::Threshold { name, .. })) => name.clone(),
        (Operation::Shutdown, _) => format!("{task}-{node}").into(),
        (Operation::CapacityFreed, _) => format!("{task}_{node}").into(),
        _ => Str::from(&task),
    }
}

/// The operation in the key of a notification or of a step of its frame.
pub(super) fn notified_task(table: &ActionTable, operation: Operation) -> base::Task {
    match operation {
        Operation::FencingFrame(_) => base::Task::Fence,
        Operation::Notify(_, phase) => table.operations.task(phase.opening()),
        frame => table.operations.task(frame.unframed()),
    }
}

/// The key under the resource's history name, if it has one.
pub(super) fn history_key(state: &ClusterState, table: &ActionTable, id: ActionIdx) -> Option<Str> {
    let action = &table[id];
    let name = state.resource_state(action.resource?).history_name.as_ref()?;
    Some(match action.operation.notification() {
        Some((step, phase)) if !step.is_confirmation() => {
            notify_key(name, step.name(), table.operations.task(phase.opening()).as_str())
        }
        _ => op_key(name, table.operations.task(action.operation), action.interval_ms),
    })
}

/// The `operation` attribute.
pub(crate) fn operation(state: &ClusterState, table: &ActionTable, id: ActionIdx) -> Str {
    match table[id].operation {
        Operation::Threshold | Operation::CapacityFreed => key(state, table, id),
        _ => Str::from(&table.task(id)),
    }
}

/// The `id` and `long-id` under which a node knows a primitive (GR5.4).
pub(crate) fn executor_ids(state: &ClusterState, primitive: ResourceIdx) -> (&Str, Option<&Str>) {
    let (resource, history_name) =
        (state.resource(primitive), state.resource_state(primitive).history_name.as_ref());
    match history_name {
        Some(name) if resource.is_orphan => (name, Some(&resource.id)),
        _ if resource.is_unique => (&resource.id, None),
        Some(name) if name != resource.configured_id() => (resource.configured_id(), Some(name)),
        _ => (resource.configured_id(), Some(&resource.id)),
    }
}

/// An action's name in diagrams (GR7.1).
pub(crate) fn label(state: &ClusterState, table: &ActionTable, id: ActionIdx) -> String {
    let action = &table[id];
    let mut label = String::from(if action.is_cancellation() { "Cancel " } else { "" });
    if let Some(fence_action) = action.operation.fence_action() {
        label += &format!("{} '{fence_action}'", table.task(id));
    } else if action.resource.is_none() {
        label += &operation(state, table, id);
    } else if let Some((step, _)) = action.operation.notification()
        && let Some(name) =
            action.resource.and_then(|resource| state.resource_state(resource).history_name.as_ref())
    {
        let frame =
            if let Some(Detail::Notified { step: Some(frame), .. }) = table.detail(id) { *frame } else { id };
        label += &notify_key(name, step.name(), notified_task(table, table[frame].operation).as_str());
    } else {
        label += &history_key(state, table, id).unwrap_or_else(|| key(state, table, id));
    }
    match action.node {
        Some(node) => format!("{label} {}", state.node_name(node)),
        None if action.is_pseudo() => label,
        None => format!("{label} <none>"),
    }
}
