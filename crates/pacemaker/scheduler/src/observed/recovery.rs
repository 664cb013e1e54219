//! The result of an entry, and the recovery that it demands (H6, F5).

use super::entry::Entry;
use super::{
    BlockReason, Demand, Failure, FenceReason, HistoryReason, ScoreChange, fencing, owner, resources,
};
use crate::config::Policy;
use crate::{ClusterState, NodeIdx, ResourceIdx, Role};

/// Applies an entry whose records have all been read. Adds to `failed_containers` a bundle's container that must be stopped.
pub(super) fn conclude(
    state: &mut ClusterState,
    entry: &Entry<'_>,
    failed_containers: &mut Vec<ResourceIdx>,
) {
    let Entry { resource, node, role, .. } = *entry;
    let is_active = role > Role::Stopped;
    if role != Role::Unknown {
        mark_known(state, resource, node);
    }
    if is_active {
        fence_if_offline(state, resource, node);
    }
    // Fencing recovers everything on an unclean node.
    let recovery = entry.recovery.filter(|_| !state.node_state(node).unclean);
    if let Some((policy, failure)) = recovery {
        recover(state, policy, failure, is_active, failed_containers);
    }
    // F5.3
    if (state.resource_state(resource).failed || is_active && matches!(recovery, Some((Policy::Restart, _))))
        && let Some(remote) = state.resource(resource).remote_node
        && state.node_state(remote).unclean
    {
        state.observed.nodes[remote].unconfirmed = false;
    }

    if is_active {
        resources::activate(state, resource, node, entry.recovery.is_none().then_some(role));
        // F5.2
        if let Some((policy, _)) = recovery {
            state.observed.resources[resource].failed = true;
            state.observed.resources[resource].must_stop |= !matches!(policy, Policy::Demote | Policy::Block);
        }
    } else if state.resource_state(resource).history_name.as_ref().is_some_and(|name| name.contains(':')) {
        owner::drop_history_name(state, resource);
    } else if state.resource_state(resource).stops_demanded.contains(&node) {
        state.observed.demands.push(Demand::WithdrawStop { resource, node });
    }

    // H6.3
    let own = &mut state.observed.resources[resource];
    let is_migrating_away =
        role == Role::Stopped && own.partial_migration.is_some_and(|migration| migration.source == node);
    own.role = own.role.max(if is_migrating_away { Role::Started } else { role });
    if let Some(limit) = state.config.resources[resource].role_limit
        && (own.next_role == Role::Unknown || own.next_role > limit)
    {
        own.next_role = limit;
    }
}

/// H6.6.
fn mark_known(state: &mut ClusterState, primitive: ResourceIdx, node: NodeIdx) {
    for resource in state.config.lineage(primitive) {
        state.observed.resources[resource].known_on.insert(node);
        if state.config.resources[resource].is_unique {
            break;
        }
    }
}

/// H6.1.
fn fence_if_offline(state: &mut ClusterState, resource: ResourceIdx, node: NodeIdx) {
    if state.node_state(node).online
        || state.node_state(node).maintenance
        || !state.resource_state(resource).managed
    {
        return;
    }
    let id = state.resource(resource).id.clone();
    let reason = if state.node(node).is_guest() {
        resources::fail(state, resource);
        FenceReason::ResourceActive(id)
    } else if !state.config.options.fencing_enabled {
        return;
    } else if state.node(node).connection.is_some_and(|connection| !state.resource_state(connection).failed) {
        state.observed.nodes[node].unconfirmed = true;
        FenceReason::ResourceActiveUnconfirmed(id)
    } else {
        FenceReason::ResourceActive(id)
    };
    fencing::request(state, node, reason);
}

/// F5.1.
fn recover(
    state: &mut ClusterState,
    policy: Policy,
    failure: Failure,
    is_active: bool,
    failed_containers: &mut Vec<ResourceIdx>,
) {
    let Failure { resource, node, .. } = failure;
    match policy {
        Policy::Demote => {
            state.observed.resources[resource].failed = true;
            let managed = state.resource_state(resource).managed;
            state.observed.demands.push(Demand::Demote { resource, node, managed });
        }
        Policy::Restart if is_active => resources::demand_stop(state, resource, node),
        Policy::Restart | Policy::Ignore => {}
        Policy::ResetConnection => {
            resources::fail(state, resource);
            if state.config.options.fencing_enabled
                && let Some(remote) = state.resource(resource).remote_node
                && !state.node_state(remote).was_fenced
            {
                fencing::request(state, remote, FenceReason::ConnectionFailed);
            }
            if is_active {
                resources::demand_stop(state, resource, node);
            }
            if state.resource(resource).reconnect_interval_ms > 0 {
                state.observed.resources[resource].next_role = Role::Stopped;
            }
        }
        Policy::RestartContainer => {
            resources::fail(state, resource);
            let launcher = state.resource(resource).launcher.unwrap_or(resource);
            if state.config.is_in_bundle(resource) {
                failed_containers.push(launcher);
            } else {
                resources::demand_stop(state, launcher, node);
            }
        }
        Policy::Migrate => resources::change_score(
            state,
            resource,
            ScoreChange::Ban(node),
            HistoryReason::MigratePolicy(failure),
        ),
        Policy::Block => resources::block(state, resource, BlockReason::Failure(node)),
        Policy::Stop => state.observed.resources[resource].next_role = Role::Stopped,
        Policy::Standby => {
            state.observed.nodes[node].standby = true;
            state.observed.nodes[node].standby_on_fail = true;
        }
        Policy::Fence => {
            let reason = FenceReason::ResourceFailed(state.resource(resource).id.clone());
            fencing::request(state, node, reason);
        }
    }
}
