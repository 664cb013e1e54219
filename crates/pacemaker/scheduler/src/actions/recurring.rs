//! Starts and cancels recurring operations (RO).
//!
//! Each node is to run the operations that fit the resource's next role there. The plan is the difference between those and the
//! operations in effect.

use base::Task;

use super::Operation::{ClearFailcount, Demote, Monitor, Promote, ReloadAgent, Start, Stop};
use super::declared::declare;
use super::request::{Key, NOT_RUNNING, RUNNING_PROMOTED, request, request_key};
use super::{ActionIdx, Actions, Blocker, Cause, Detail, End, Flags, Inputs, Marks, Operation};
use crate::config::{self, Resource};
use crate::{NodeIdx, ResourceIdx, Role};

/// A recurring operation on one node, as it is and as it should be.
struct Watch {
    key: Key,
    node: NodeIdx,
    /// It checks that the resource is not running.
    expects_stopped: bool,
    is_wanted: bool,
    /// It is in effect, and nothing that is planned so far ends it.
    continues: bool,
}

pub(super) fn request_for(inputs: Inputs<'_>, plan: &mut Actions, primitive: ResourceIdx) {
    let goal = plan.goals[primitive];
    if goal.blocked || inputs.state.resource_state(primitive).maintenance {
        return;
    }
    let stays_active = !goal.managed || goal.next_role != Role::Stopped;
    let home = goal.node.filter(|node| stays_active && !inputs.state.node_state(*node).maintenance);
    if let Some(node) = home {
        // An ordering can still restart the resource, and its operations must then begin again.
        request(inputs, plan, primitive, Start, node, None);
    }

    for (key, role) in usable(inputs, plan, primitive) {
        let nodes = match role {
            // Another anonymous instance may rightly run where this one is stopped (RO3.1).
            Some(Role::Stopped) if !inputs.resource(primitive).is_unique => &[],
            Some(Role::Stopped) => inputs.nodes(),
            _ => home.as_slice(),
        };
        for &node in nodes {
            let watch = Watch::of(plan, key, role, node);
            if watch.is_wanted {
                watch.establish(inputs, plan);
            } else if watch.continues {
                watch.retire(inputs, plan);
            }
        }
    }
}

/// The valid, enabled operations with their roles. Invalid ones are reported.
fn usable(inputs: Inputs<'_>, plan: &mut Actions, primitive: ResourceIdx) -> Vec<(Key, Option<Role>)> {
    let resource = inputs.resource(primitive);
    let mut usable = Vec::new();
    for definition in resource.operations().iter().filter(|definition| definition.interval_ms > 0) {
        if let Some(defect) = defect(resource, definition) {
            plan.messages.error(defect);
        } else if definition.enabled {
            let operation = plan.table.operations.intern(&definition.task);
            let key = Key { resource: primitive, operation, interval_ms: definition.interval_ms };
            usable.push((key, definition.role_text().and_then(Role::parse)));
        }
    }
    usable
}

/// Why a configured recurring operation cannot be used (RO1.2).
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

impl Watch {
    fn of(Actions { table, goals, .. }: &Actions, key: Key, role: Option<Role>, node: NodeIdx) -> Watch {
        let goal = &goals[key.resource];
        let is_wanted = match role {
            Some(Role::Stopped) => goal.node != Some(node),
            Some(role) => role == goal.next_role,
            None => goal.next_role != Role::Promoted,
        };
        let expects_stopped = role == Some(Role::Stopped);
        let starts = table.on(key.resource, Start, node).is_some_and(|start| table[start].is_required());
        let continues = table.with_key(key.resource, key.operation, key.interval_ms).any(|id| {
            let is_outdated = starts || table[id].flags.contains(Flags::RUN_AGAIN);
            table[id].node == Some(node) && (expects_stopped || !is_outdated)
        });
        Watch { key, node, expects_stopped, is_wanted, continues }
    }

    /// Requests the operation. One that continues stays optional unless an ordering renews it (RO2.2).
    fn establish(&self, inputs: Inputs<'_>, plan: &mut Actions) {
        let goal = plan.goals[self.key.resource];
        let cause = (!self.continues).then_some(Cause::NotInEffect);
        let id = request_key(inputs, plan, self.key, Some(self.node), cause);
        if plan.table[id].flags.contains(Flags::UNCONFIRMED) && !plan.table[id].is_required() {
            self.confirm(plan, id);
        }

        plan.table[id].blocker = plan.table[id].blocker.or(self.obstacle(plan));
        plan.table[id].expected = match goal.next_role {
            _ if self.expects_stopped => NOT_RUNNING,
            Role::Promoted => RUNNING_PROMOTED,
            _ => 0,
        };
        if goal.managed {
            for (first, marks) in self.prerequisites(plan) {
                declare(inputs, plan, first, id, marks | Marks::GATE);
            }
        }
    }

    /// Starts the operation again after its failure has expired. The executor reports only changes, so a failure that persists
    /// would otherwise never be recovered (RO2.4).
    fn confirm(&self, plan: &mut Actions, id: ActionIdx) {
        plan.table[id].require(Cause::Obsolete);

        // A later clearing would erase the new failure too.
        if let Some(clearing) = plan.table.on(self.key.resource, ClearFailcount, self.node) {
            plan.edges.add(clearing, id, Marks::PLAIN);
        }
    }

    /// Why the expected state will not be reached on the node.
    fn obstacle(&self, plan: &Actions) -> Option<Blocker> {
        let condition = plan.goals.nodes[self.node];
        let change =
            plan.table.on(self.key.resource, if self.expects_stopped { Stop } else { Start }, self.node);
        match (condition.online, condition.unclean) {
            (false, _) => Some(Blocker::NodeOffline),
            (true, true) => Some(Blocker::NodeUnclean),
            (true, false) => change.filter(|id| !plan.table[*id].is_runnable()).map(Blocker::Ordering),
        }
    }

    /// The actions that bring about or confirm the expected state. Running before them would report a false failure. Those
    /// with `TRIGGER` also end the operation, so it has to begin again.
    fn prerequisites(&self, plan: &Actions) -> Vec<(End, Marks)> {
        let resource = self.key.resource;
        if self.expects_stopped {
            let local =
                |(operation, marks)| Some((plan.table.on(resource, operation, self.node)?.into(), marks));
            return [(Monitor, Marks::PLAIN), (Stop, Marks::TRIGGER)].into_iter().filter_map(local).collect();
        }
        let reload = plan.goals[resource].reloads.then_some((ReloadAgent, Marks::TRIGGER));
        let role_change = self.role_change(plan).map(|operation| (operation, Marks::PLAIN));
        let all = [Some((Start, Marks::TRIGGER)), reload, role_change].into_iter().flatten();
        all.map(|(operation, marks)| (End::All(resource, operation), marks)).collect()
    }

    /// The operation that takes an active resource into or out of the promoted role.
    fn role_change(&self, plan: &Actions) -> Option<Operation> {
        let goal = &plan.goals[self.key.resource];
        match (goal.role, goal.next_role) {
            (_, Role::Promoted) => Some(Promote),
            (Role::Promoted, _) => Some(Demote),
            _ => None,
        }
    }

    /// Cancels the operation before the first action that would make it fail (RO2.3).
    fn retire(&self, inputs: Inputs<'_>, plan: &mut Actions) {
        let cancellation = cancel(inputs, plan, self.key, self.node, Cause::WrongRole, None);
        let change = match plan.goals[self.key.resource].role {
            _ if self.expects_stopped => Some(Start),
            Role::Promoted => Some(Demote),
            _ => self.role_change(plan),
        };
        if let Some(change) = change {
            declare(inputs, plan, cancellation, (self.key.resource, change), Marks::GATE);
        }
    }
}

/// Turns a recurring operation's action into its cancellation (RO4.1).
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
