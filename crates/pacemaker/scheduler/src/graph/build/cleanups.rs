//! The actions that remove obsolete parts of the status.

use base::Score;
use cib_model::status::Record;

use super::{Action, Draft, Strength, Work};
use crate::plan::{self, Phase};
use crate::{ClusterState, NodeIdx, ResourceIdx};

pub(super) fn add(draft: &mut Draft<'_>) {
    let state = draft.state;
    // A cleanup would also end the standby that a failure has caused.
    let redefined =
        state.observed.redefined.iter().filter(|(_, node)| state.node_state(*node).is_available());
    for &(primitive, node) in state.observed.obsolete_failures.iter().chain(redefined) {
        clear_failures(draft, primitive, node);
    }
    for &(primitive, node) in &state.observed.expired_locks {
        draft.call(Work::Unlock, primitive, node);
    }

    for (index, resource) in state.config.resources.enumerate() {
        let own = state.resource_state(index);
        let is_obsolete = resource.is_removed()
            || (resource.is_orphan
                && state.resource(state.config.top(index)).is_unique
                && !state.config.is_in_bundle(index));
        if resource.is_removed() {
            // A new resource of the same name must not inherit the failures.
            for node in state
                .config
                .nodes
                .indices()
                .filter(|node| state.fail_count(index, *node).effective != Score::ZERO)
            {
                clear_failures(draft, index, node);
            }
        }
        for presence in own.presences.iter().filter(|presence| is_obsolete || presence.has_other_agent) {
            delete(draft, index, presence.node);
        }
        if !state.is_controlled(index) {
            continue;
        }
        if resource.uses_host_address {
            clear_for_other_host(draft, index);
        }
        if let Some(lock) = own.lock.filter(|_| !own.active_on.is_empty() && state.is_lockable(index)) {
            draft.call(Work::Unlock, index, lock.node);
        }
    }
}

/// The failure of a bundle's connection says nothing about a container on another host.
fn clear_for_other_host(draft: &mut Draft<'_>, connection: ResourceIdx) {
    let state = draft.state;
    let has_host = state
        .resource(connection)
        .launcher
        .is_some_and(|container| draft.placement.node(container).or(state.current_node(container)).is_some());
    for presence in &state.resource_state(connection).presences {
        let Some(record) = presence.last_failure.map(|record| Record::new(state.config.cib.element(record)))
        else {
            continue;
        };
        let mut subject = plan::subject(state, draft.placement, connection, presence.node);
        subject.host.take_if(|_| !has_host);
        if subject.has_changed(state, record, &mut draft.recheck) {
            clear_failures(draft, connection, presence.node);
        }
    }
}

/// A cleanup can wait until a remote node is back. A guest returns within the transition, and its resources start there at once.
fn takes_cleanup(draft: &Draft<'_>, node: NodeIdx) -> bool {
    let Draft { state, plan, .. } = *draft;
    match state.node(node).connection {
        Some(connection)
            if plan.destination(connection).is_none()
                || state.resource_state(connection).blocked.is_some() =>
        {
            false
        }
        Some(_) if state.node(node).is_guest() => plan.access(node).is_fenced() || draft.can_reach(node),
        _ => state.node_state(node).online && draft.can_reach(node),
    }
}

fn clear_failures(draft: &mut Draft<'_>, primitive: ResourceIdx, node: NodeIdx) {
    let is_repeated = !draft
        .select(primitive, |action| action.work == Work::ClearFailures && action.node == Some(node))
        .is_empty();
    if is_repeated
        || !takes_cleanup(draft, node)
        || !draft.state.is_controlled(owner(draft.state, primitive, node))
    {
        return;
    }
    // A later cleanup would erase a new failure of these actions.
    let state = draft.state;
    let is_later = |action: &Action| match action.work {
        Work::Role(Phase::Stop) => state.resource(primitive).is_removed(),
        Work::Role(Phase::Start) => state.resource(primitive).is_connection,
        Work::Recurring { .. } => action.node == Some(node),
        _ => false,
    };
    // Anonymous instances share their fail count.
    let sharers = state.config.primitives(state.config.ban_target(primitive)).filter(|other| {
        state.resource_state(*other).representative == state.resource_state(primitive).representative
    });
    let later: Vec<_> = sharers.flat_map(|sharer| draft.select(sharer, is_later)).collect();
    let cleanup = draft.call(Work::ClearFailures, primitive, node);
    draft.order(&[cleanup], &later, Strength::Preferred);
}

/// The executor needs the old definition until the resource has stopped, and must not use it for the next start.
fn delete(draft: &mut Draft<'_>, primitive: ResourceIdx, node: NodeIdx) {
    let owner = owner(draft.state, primitive, node);
    let own = draft.state.resource_state(primitive);
    let stop = Phase::Stop.of(primitive);
    if draft.state.resource_state(owner).failed
        || !draft.state.is_controlled(owner)
        || !(draft.state.node_state(node).is_available() || draft.state.node_state(node).maintenance)
        || !takes_cleanup(draft, node)
        || !draft.can_reach(node)
        || (own.active_on.contains(&node) && !draft.plan.performs(stop))
    {
        return;
    }
    let deletion = draft.call(Work::Delete, primitive, node);
    let subject = if draft.state.resource(primitive).is_unique {
        primitive
    } else {
        draft.state.config.outermost(primitive)
    };
    draft.require(&draft.exits(Phase::Stop.of(subject)), &[deletion]);
    draft.require(&[deletion], &draft.entries(Phase::Start.of(subject)));
}

/// The resource whose state decides about a history. An inactive history belongs to no particular anonymous instance.
fn owner(state: &ClusterState, primitive: ResourceIdx, node: NodeIdx) -> ResourceIdx {
    let is_active = state.resource_state(primitive).active_on.contains(&node);
    if is_active || !state.resource(primitive).initial.managed {
        primitive
    } else {
        state.config.ban_target(primitive)
    }
}
