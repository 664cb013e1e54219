//! The effect of one mark on the two ends of an edge (PG3).

use super::views::View;
use crate::Role;
use crate::actions::{
    Action, ActionIdx, ActionTable, Actions, Blocker, Cause, Flags, Inputs, Marks, Operation, Remark,
};

/// Two ordered actions, and how the first appears to the second.
#[derive(Debug, Clone, Copy)]
pub(super) struct Pair {
    pub first: ActionIdx,
    pub then: ActionIdx,
    pub view: View,
}

/// Which ends a mark has changed.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Changed {
    pub first: bool,
    pub then: bool,
}

/// Whether a mark that reaches the parts of a collective (PG4.1) can change anything, judging by the first alone.
pub(super) fn is_armed(table: &ActionTable, pair: Pair, mark: Marks) -> bool {
    match mark {
        Marks::TRIGGER => pair.view.required,
        Marks::GATE => !pair.view.runnable,
        Marks::ONE_WAY => !table[pair.first].is_runnable(),
        _ => false,
    }
}

/// Applies one row of PG3.1.
pub(super) fn apply(inputs: Inputs<'_>, plan: &mut Actions, pair: Pair, mark: Marks) -> Changed {
    let (first, then) = (plan.table[pair.first], plan.table[pair.then]);
    let is_accomplished = mark == Marks::ONE_WAY && is_accomplished(inputs, plan, &then);
    let goal = then.resource.map(|resource| &plan.goals[resource]);
    let table = &mut plan.table;
    let mut changed = Changed::default();
    match mark {
        Marks::TRIGGER if pair.view.required && (!first.is_migrating() || then.resource.is_none()) => {
            changed.then = require(table, pair.then, pair.first);
        }
        Marks::RESTART => {
            let is_own = first.resource == then.resource && goal.is_some_and(|goal| goal.managed);
            if then.is_required() || (!then.is_runnable() && is_own) {
                changed = restart(table, pair);
            }
        }
        Marks::UNWIND if then.is_required() && !then.is_migrating() => {
            let is_primitive = first.resource.is_some_and(|resource| inputs.is_primitive(resource));
            changed.first = is_primitive && end_migration(table, pair.first, pair.then);
        }
        Marks::DEMOTE_FIRST if then.is_required() && goal.is_some_and(|goal| goal.role == Role::Promoted) => {
            changed.first = require(table, pair.first, pair.then);
        }
        Marks::GATE if !pair.view.runnable && then.is_runnable() => {
            changed.then = block(table, pair.then, pair.first);
            end_migration(table, pair.then, pair.first);
        }
        Marks::HANDOVER => {
            if !then.is_runnable() || !then.is_migrating() {
                changed.first = table[pair.first].block(Blocker::MigrationAbandoned(pair.then));
            }
            if then.is_required() {
                changed.first |= require(table, pair.first, pair.then);
            }
        }
        Marks::FALLBACK if !first.is_runnable() => {
            changed.then = then.flags.intersects(Flags::MIGRATING | Flags::PSEUDO);
            table[pair.then].flags -= Flags::MIGRATING | Flags::PSEUDO;
        }
        Marks::ONE_WAY if !first.is_runnable() && then.resource.is_some() && !is_accomplished => {
            changed.then = require(table, pair.then, pair.first);
            changed.then |= block(table, pair.then, pair.first);
        }
        _ => {}
    }
    changed
}

/// The three rows for a live `restart` edge.
fn restart(table: &mut ActionTable, Pair { first, then, .. }: Pair) -> Changed {
    let mut changed = Changed::default();
    if table[then].is_required() || table[first].is_runnable() {
        changed.first = require(table, first, then);
    }
    if !table[then].is_migrating() {
        changed.first |= end_migration(table, first, then);
    }
    if table[first].is_required() && !table[first].is_runnable() {
        changed.then = block(table, then, first);
    }
    changed
}

/// Applies `supersede`.
pub(super) fn supersede(plan: &mut Actions, first: ActionIdx) {
    let action = &mut plan.table[first];
    action.cause = None;
    action.flags |= Flags::SUPERSEDED;
    if let (Operation::ReloadAgent, Some(resource)) = (action.operation, action.resource) {
        plan.goals[resource].reloads = false;
    }
}

/// Whether this is the stop of a blocked resource, which blocks whatever depends on it (PG3.4).
pub(super) fn is_blocked_stop(plan: &Actions, id: ActionIdx) -> bool {
    let action = &plan.table[id];
    action.operation == Operation::Stop
        && !action.is_runnable()
        && action
            .resource
            .is_some_and(|resource| plan.goals[resource].blocked && !plan.goals[resource].managed)
}

fn is_accomplished(inputs: Inputs<'_>, plan: &Actions, action: &Action) -> bool {
    let Some(resource) = action.resource.filter(|_| !action.is_required()) else { return false };
    let role = plan.goals.current_role(inputs, resource);
    match (action.operation, action.node) {
        (Operation::Stop, _) => role == Role::Stopped,
        (Operation::Start, Some(node)) => role >= Role::Started && inputs.active_nodes(resource) == [node],
        _ => false,
    }
}

fn require(table: &mut ActionTable, id: ActionIdx, other: ActionIdx) -> bool {
    let changed = table[id].require(Cause::Ordering(other));
    if changed {
        remark(table, id, other, Remark::Required(other));
    }
    changed
}

fn block(table: &mut ActionTable, id: ActionIdx, other: ActionIdx) -> bool {
    let changed = table[id].block(Blocker::Ordering(other));
    if changed {
        remark(table, id, other, Remark::Unrunnable(other));
    }
    changed
}

fn end_migration(table: &mut ActionTable, id: ActionIdx, other: ActionIdx) -> bool {
    let changed = table[id].is_migrating();
    if changed {
        table[id].flags -= Flags::MIGRATING;
        remark(table, id, other, Remark::Unmigratable(other));
    }
    changed
}

/// SM3.2.
fn remark(table: &mut ActionTable, id: ActionIdx, other: ActionIdx, remark: Remark) {
    if table[id].resource.is_some() && table[id].resource != table[other].resource {
        table[id].remark.get_or_insert(remark);
    }
}
