//! Orders the actions on remote and guest nodes with their connections (RM).

use base::Task;

use super::Operation::{ClearFailcount, Demote, MigrateFrom, MigrateTo, Promote, Start, Stop};
use super::{Action, ActionIdx, Actions, Cause, Inputs, Marks, Operation, declared, fence_requests};
use crate::observed::FenceReason;
use crate::{NodeIdx, ResourceIdx, Role};

/// The state of a remote node's connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Connection {
    Up,
    Closing,
    Absent,
    Lost,
}

/// What an action needs of its node's connection.
enum Need {
    Nothing,
    After(Marks),
    Before(Marks),
}

/// RM1.1.
pub(super) fn state(
    inputs: Inputs<'_>,
    plan: &Actions,
    connection: ResourceIdx,
    node: NodeIdx,
) -> Connection {
    let goal = &plan.goals[connection];
    let holder = plan.goals.current_node(inputs, connection).map(|holder| plan.goals.nodes[holder]);
    if goal.node.is_some() && goal.next_role != Role::Stopped {
        let is_migrating = goal.partial_migration.is_some() && inputs.active_nodes(connection).len() > 1;
        let is_up = holder.is_some_and(|holder| holder.is_online_and_clean()) && !is_migrating;
        return if is_up { Connection::Up } else { Connection::Absent };
    }
    let remote = inputs.state.node_state(node);
    let awaits_reconnect = goal.next_role == Role::Stopped
        && inputs.resource(connection).reconnect_interval_ms > 0
        && remote.was_fenced
        && remote.attribute("shutdown").is_none_or(|value| value == "0");
    if holder.is_some_and(|holder| holder.unclean) {
        Connection::Lost
    } else if !goal.failed {
        Connection::Closing
    } else if awaits_reconnect {
        Connection::Absent
    } else {
        Connection::Lost
    }
}

pub(super) fn declare(inputs: Inputs<'_>, plan: &mut Actions) {
    if inputs.state.config.nodes.iter().all(|node| node.connection.is_none()) {
        return;
    }
    for id in plan.table.ids().rev() {
        let action = plan.table[id];
        let (Some(resource), Some(node)) = (action.resource, action.node) else { continue };
        // RM4.2
        if action.operation == ClearFailcount && inputs.resource(resource).is_connection {
            declared::declare(inputs, plan, id, (resource, Start), Marks::PLAIN);
            continue;
        }
        let Some(connection) = inputs.state.node(node).connection.filter(|_| !action.is_pseudo()) else {
            continue;
        };
        // RM4.1
        if action.operation == Start {
            let stops =
                plan.table.matching(resource, Stop).rev().filter(|stop| plan.table[*stop].node != Some(node));
            for stop in stops.collect::<Vec<_>>() {
                declared::declare(inputs, plan, (connection, Start), stop, Marks::PLAIN);
            }
        }
        let need = match inputs.launcher(connection) {
            Some(launcher) => on_guest(inputs, plan, id, launcher),
            None => on_remote(inputs, plan, &action, connection, node),
        };
        order(inputs, plan, id, connection, need);
    }
}

fn order(inputs: Inputs<'_>, plan: &mut Actions, id: ActionIdx, other: ResourceIdx, need: Need) {
    match need {
        Need::Nothing => {}
        Need::After(marks) => {
            declared::declare(inputs, plan, (other, Start), id, marks | Marks::GATE | Marks::CROSS_GUEST)
        }
        Need::Before(marks) => declared::declare(inputs, plan, id, (other, Stop), marks | Marks::CROSS_GUEST),
    }
}

/// RM2.
fn on_remote(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    action: &Action,
    connection: ResourceIdx,
    node: NodeIdx,
) -> Need {
    let after = Need::After(Marks::empty());
    if action.interval_ms > 0 {
        return Need::After(Marks::TRIGGER);
    }
    match (action.operation, state(inputs, plan, connection, node)) {
        (Start | Promote, state) => Need::After(Marks::TRIGGER.when(state == Connection::Lost)),
        (Stop | MigrateTo | MigrateFrom, Connection::Lost) => {
            fence_requests::request(inputs, plan, node, FenceReason::ConnectionLostWhileActive);
            Need::Nothing
        }
        (Stop | MigrateTo | MigrateFrom, state) => {
            let uses_current = state == Connection::Up || plan.goals[connection].next_role == Role::Stopped;
            if uses_current { Need::Before(Marks::UNWIND) } else { after }
        }
        (Demote, Connection::Absent) => after,
        (Demote, _) => Need::Nothing,
        (_, Connection::Closing) if inputs.is_active(connection) => Need::Before(Marks::GATE),
        (_, Connection::Lost) if action.is_probe() => {
            fence_requests::request(inputs, plan, node, FenceReason::ConnectionLostWhileUnknown);
            after
        }
        _ => after,
    }
}

/// RM3.1.
fn on_guest(inputs: Inputs<'_>, plan: &mut Actions, id: ActionIdx, launcher: ResourceIdx) -> Need {
    if plan.table[id].interval_ms > 0 {
        let counts_as_monitor = matches!(
            plan.table.task(id),
            Task::Monitor
                | Task::Notify
                | Task::Notified
                | Task::Running
                | Task::Stopped
                | Task::Promoted
                | Task::Demoted
        );
        return if counts_as_monitor { Need::After(Marks::TRIGGER) } else { Need::Nothing };
    }
    match plan.table[id].operation {
        Start | Promote => {
            order(inputs, plan, id, launcher, Need::After(Marks::TRIGGER));
            Need::After(Marks::empty())
        }
        Stop | Demote | MigrateTo | MigrateFrom if plan.goals[launcher].failed => Need::Nothing,
        Stop | Demote | MigrateTo | MigrateFrom => Need::Before(Marks::empty()),
        _ => Need::After(Marks::empty()),
    }
}

/// The remote and guest nodes whose maintenance state the controller has not recorded yet (GR1.2).
pub(crate) fn maintenance_changes(inputs: Inputs<'_>) -> impl Iterator<Item = NodeIdx> {
    inputs.nodes().iter().copied().filter(move |node| {
        let observed = inputs.state.node_state(*node);
        !inputs.state.node(*node).is_cluster_node() && observed.maintenance != observed.recorded_maintenance
    })
}

pub(super) fn announce_maintenance(inputs: Inputs<'_>, plan: &mut Actions) {
    if maintenance_changes(inputs).next().is_some() {
        plan.table.add(Action {
            cause: Some(Cause::Maintenance),
            ..Action::pseudo(None, Operation::MaintenanceNodes)
        });
    }
}
