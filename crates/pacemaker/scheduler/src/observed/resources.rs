//! Changes to the state of a resource that several rules share.

use cib_model::status::Record;

use super::{
    BlockReason, Demand, Failure, FenceReason, HistoryReason, ResourceState, ScoreChange, ScoreEffect,
    fencing,
};
use crate::config::{Kind, MultipleActive, Resource};
use crate::{ClusterState, NodeIdx, ResourceIdx, Role};

/// The state of a resource without history.
pub(super) fn initial(resource: &Resource) -> ResourceState {
    ResourceState {
        role: Role::Stopped,
        next_role: resource.role_limit.unwrap_or_default(),
        managed: resource.initial.managed,
        maintenance: resource.initial.maintenance,
        allow_migrate: resource.initial.allow_migrate,
        failure_timeout_ms: resource.initial.failure_timeout_ms,
        ..ResourceState::default()
    }
}

/// Records that the resource has failed and must stop.
pub(super) fn fail(state: &mut ClusterState, resource: ResourceIdx) {
    state.observed.resources[resource].failed = true;
    state.observed.resources[resource].must_stop = true;
}

pub(super) fn block(state: &mut ClusterState, resource: ResourceIdx, reason: BlockReason) {
    state.observed.resources[resource].managed = false;
    state.observed.resources[resource].blocked.get_or_insert(reason);
}

pub(super) fn change_score(
    state: &mut ClusterState,
    resource: ResourceIdx,
    change: ScoreChange,
    reason: HistoryReason,
) {
    let node_count = state.observed.nodes.len();
    state.observed.score_effects.push(ScoreEffect { resource, change, reason, node_count });
}

/// Adds a failed operation to those that the status shows, once for each operation and node (F6.1).
pub(super) fn list_failure(state: &mut ClusterState, failure: Failure, record: Record<'_>) {
    // The failures of one node are adjacent, because its history is read at once.
    let mut on_node = state.observed.failures.iter().rev().take_while(|other| other.node == failure.node);
    let key = record.key();
    if state.node_state(failure.node).online && !on_node.any(|other| state.record(*other).key() == key) {
        state.observed.failures.push(failure);
    }
}

/// Whether the node cannot receive actions. A guest that is merely down can still be started (AC2.2).
pub(super) fn is_out_of_reach(state: &ClusterState, node: NodeIdx) -> bool {
    let target = state.node_state(node);
    !target.online && (!state.node(node).is_guest() || target.needs_reset)
}

/// Asks for a stop, and for fencing if the node cannot perform it (AC3.1 and AC2.3).
pub(super) fn demand_stop(state: &mut ClusterState, resource: ResourceIdx, node: NodeIdx) {
    let managed = state.resource_state(resource).managed;
    state.observed.resources[resource].stops_demanded.push(node);
    let offline = is_out_of_reach(state, node);
    state.observed.demands.push(Demand::Stop { resource, node, managed, offline });
    if managed && offline && !state.node_state(node).unclean {
        fencing::request(state, node, FenceReason::StopUnrunnable);
    }
}

/// Adds an active node (H6.2). The primitive counts for the node's priority if it is in a `healthy_role` (N4.1).
pub(super) fn activate(
    state: &mut ClusterState,
    primitive: ResourceIdx,
    node: NodeIdx,
    healthy_role: Option<Role>,
) {
    if state.resource_state(primitive).active_on.contains(&node) {
        return;
    }
    state.observed.nodes[node].active.push(primitive);
    if let Some(role) = healthy_role {
        add_priority(state, primitive, node, role);
    }
    if state.node_state(node).maintenance {
        state.observed.resources[primitive].maintenance = true;
        state.observed.resources[primitive].managed = false;
    }
    let mut next = Some(primitive);
    while let Some(resource) = next {
        if !state.resource_state(resource).managed {
            change_score(state, resource, ScoreChange::Pin(node), HistoryReason::Unmanaged);
            for owner in state.config.lineage(resource) {
                state.observed.resources[owner].active_on.push(node);
            }
            return;
        }
        state.observed.resources[resource].active_on.push(node);
        if resource == primitive {
            handle_multiple_active(state, primitive);
        }
        next = state
            .resource(resource)
            .parent
            .filter(|parent| !state.resource_state(*parent).active_on.contains(&node));
    }
}

/// Credits a resource to its node and that node's host, so that the busier node wins a fence race (N4.1).
fn add_priority(state: &mut ClusterState, primitive: ResourceIdx, node: NodeIdx, role: Role) {
    let priority = i64::from(state.resource(primitive).priority.value());
    if priority == 0 {
        return;
    }
    let hosts =
        state.config.node_launcher(node).map(|launcher| &state.observed.resources[launcher].active_on);
    for node in hosts.into_iter().flatten().chain([&node]) {
        state.observed.nodes[*node].priority += priority + i64::from(role == Role::Promoted);
    }
}

/// Applies the `multiple-active` policies that forbid a restart (H6.5).
fn handle_multiple_active(state: &mut ClusterState, primitive: ResourceIdx) {
    let resource = state.resource(primitive);
    let counts =
        |node: &&NodeIdx| resource.requires_fencing() || state.node_state(**node).is_online_and_clean();
    if state.resource_state(primitive).active_on.iter().filter(counts).nth(1).is_none() {
        return;
    }
    match resource.multiple_active {
        MultipleActive::StopOnly => {
            change_score(state, primitive, ScoreChange::ShutOut, HistoryReason::MultiplyActive)
        }
        MultipleActive::Block => {
            let parent = resource.parent.map(|parent| state.resource(parent));
            let parent = parent.filter(|parent| {
                parent.kind() != Kind::Clone && parent.multiple_active == MultipleActive::Block
            });
            for blocked in parent.map_or(vec![primitive], |parent| parent.children.clone()) {
                block(state, blocked, BlockReason::MultiplyActive(primitive));
            }
        }
        MultipleActive::StopStart | MultipleActive::StopUnexpected => {}
    }
}
