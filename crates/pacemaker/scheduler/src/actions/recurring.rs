//! Starts and cancels recurring operations (RO).

use base::Task;

use super::Operation::{Demote, Monitor, Promote, ReloadAgent, Start, Stop};
use super::declared::declare;
use super::request::{Key, NOT_RUNNING, RUNNING_PROMOTED, request, request_key};
use super::{ActionIdx, Actions, Blocker, Cause, Detail, Flags, Inputs, Marks};
use crate::config::{self, Resource};
use crate::{NodeIdx, ResourceIdx, Role};

pub(super) fn request_for(inputs: Inputs<'_>, plan: &mut Actions, primitive: ResourceIdx) {
    let (goal, resource) = (plan.goals[primitive], inputs.resource(primitive));
    if goal.blocked || inputs.state.resource_state(primitive).maintenance {
        return;
    }
    // RO2.1
    let stays_active = !goal.managed || goal.next_role != Role::Stopped;
    let node = goal.node.filter(|node| stays_active && !inputs.state.node_state(*node).maintenance);
    let start = node.map(|node| request(inputs, plan, primitive, Start, node, None));
    for definition in resource.operations().iter().filter(|definition| definition.interval_ms > 0) {
        if let Some(defect) = defect(resource, definition) {
            plan.messages.error(defect);
            continue;
        }
        if !definition.enabled {
            continue;
        }
        let operation = plan.table.operations.intern(&definition.task);
        let key = Key { resource: primitive, operation, interval_ms: definition.interval_ms };
        let role = definition.role_text().and_then(Role::parse);
        if role == Some(Role::Stopped) {
            while_stopped(inputs, plan, key);
        } else if let (Some(node), Some(start)) = (node, start) {
            while_active(inputs, plan, key, role, node, start);
        }
    }
}

/// RO1.2.
fn defect(resource: &Resource, definition: &config::Operation) -> Option<String> {
    use Task::{Demote, MigrateFrom, MigrateTo, Promote, ReloadAgent, Start, Stop};

    let is_alike = |other: &&config::Operation| {
        other.task == definition.task && other.interval_ms == definition.interval_ms
    };
    let Some(id) = &definition.id else {
        return Some(format!("Ignoring an operation of {} without id", resource.id));
    };
    if matches!(definition.task, Start | Stop | Promote | Demote | ReloadAgent | MigrateTo | MigrateFrom) {
        Some(format!("Ignoring {id} because {} action cannot be recurring", definition.task))
    } else if resource.operations().iter().filter(is_alike).count() > 1 {
        Some(format!("Operation {id} is a duplicate: give each {} a different interval", definition.task))
    } else if definition.role_text().is_some_and(|role| Role::parse(role).is_none()) {
        Some(format!("Ignoring {id} because its role is not valid"))
    } else {
        None
    }
}

/// RO1.1.
fn in_effect(plan: &Actions, key: Key, node: NodeIdx) -> Option<ActionIdx> {
    plan.table
        .with_key(key.resource, key.operation, key.interval_ms)
        .find(|id| plan.table[*id].node == Some(node))
}

/// RO2.
fn while_active(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    key: Key,
    role: Option<Role>,
    node: NodeIdx,
    start: ActionIdx,
) {
    let (primitive, goal) = (key.resource, plan.goals[key.resource]);
    let is_undisturbed = !plan.table[start].is_required()
        && in_effect(plan, key, node).is_some_and(|id| !plan.table[id].flags.contains(Flags::RUN_AGAIN));
    let fits = role.map_or(goal.next_role != Role::Promoted, |role| role == goal.next_role);
    if !fits {
        if is_undisturbed {
            let cancellation = cancel(inputs, plan, key, node, Cause::WrongRole, None);
            let then = match (goal.role, goal.next_role) {
                (Role::Started | Role::Unpromoted, Role::Promoted) => Promote,
                (Role::Started | Role::Unpromoted, Role::Stopped) => Stop,
                (Role::Promoted, _) => Demote,
                _ => return,
            };
            declare(inputs, plan, cancellation, (primitive, then), Marks::GATE);
        }
        return;
    }
    let action = request_on(inputs, plan, key, node, is_undisturbed);
    if !plan.table[start].is_runnable() {
        plan.table[action].block(Blocker::Ordering(start));
    }
    if goal.next_role == Role::Promoted {
        plan.table[action].expected = RUNNING_PROMOTED;
    }
    if !goal.managed {
        return;
    }
    declare(inputs, plan, (primitive, Start), action, Marks::TRIGGER | Marks::GATE);
    if goal.reloads {
        declare(inputs, plan, (primitive, ReloadAgent), action, Marks::TRIGGER | Marks::GATE);
    }
    if goal.next_role == Role::Promoted {
        declare(inputs, plan, (primitive, Promote), action, Marks::PLAIN | Marks::GATE);
    } else if goal.role == Role::Promoted {
        declare(inputs, plan, (primitive, Demote), action, Marks::PLAIN | Marks::GATE);
    }
}

/// RO3.
fn while_stopped(inputs: Inputs<'_>, plan: &mut Actions, key: Key) {
    let (primitive, goal) = (key.resource, plan.goals[key.resource]);
    if !inputs.resource(primitive).is_unique {
        return;
    }
    if let Some(node) = goal.node.filter(|node| in_effect(plan, key, *node).is_some()) {
        let cancellation = cancel(inputs, plan, key, node, Cause::WrongRole, None);
        if matches!(goal.next_role, Role::Started | Role::Unpromoted) {
            declare(inputs, plan, cancellation, (primitive, Start), Marks::GATE);
        }
    }
    for &node in inputs.nodes().iter().filter(|node| Some(**node) != goal.node) {
        let action = request_on(inputs, plan, key, node, in_effect(plan, key, node).is_some());
        plan.table[action].expected = NOT_RUNNING;
        if let Some(probe) = plan.table.on(primitive, Monitor, node).filter(|_| goal.managed) {
            plan.edges.add(probe, action, Marks::GATE);
        }
        let Some(stop) = plan.table.on(primitive, Stop, node) else { continue };
        if !plan.table[stop].is_runnable() {
            plan.table[action].block(Blocker::Ordering(stop));
        }
        if goal.managed {
            declare(inputs, plan, stop, action, Marks::TRIGGER | Marks::GATE);
        } else if plan.table[stop].is_required() {
            plan.table[action].cause = None;
        }
    }
}

/// Requests a recurring operation, which can run only on a node that is online and clean.
fn request_on(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    key: Key,
    node: NodeIdx,
    is_optional: bool,
) -> ActionIdx {
    let action = request_key(inputs, plan, key, Some(node), (!is_optional).then_some(Cause::NotInEffect));
    if !plan.goals.nodes[node].online {
        plan.table[action].block(Blocker::NodeOffline);
    } else if plan.goals.nodes[node].unclean {
        plan.table[action].block(Blocker::NodeUnclean);
    }
    action
}

/// RO4.1.
pub(super) fn cancel(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    key: Key,
    node: NodeIdx,
    cause: Cause,
    call_id: Option<i64>,
) -> ActionIdx {
    let was_in_effect = plan.table.find(key.resource, key.operation, key.interval_ms, Some(node)).is_some();
    let action = request_key(inputs, plan, key, Some(node), Some(cause));
    plan.table[action].flags |= Flags::CANCELS;
    match plan.table.detail_mut(action) {
        Some(Detail::Cancellation { call_id: earlier, .. }) => *earlier = call_id.or(*earlier),
        _ => plan.table.set_detail(action, Detail::Cancellation { was_in_effect, call_id }),
    }
    action
}
