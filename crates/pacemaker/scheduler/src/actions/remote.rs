//! Orders the actions on remote and guest nodes with their connections (RM).

use base::Task;

use super::Operation::{ClearFailcount, Demote, MigrateFrom, MigrateTo, Promote, Start, Stop};
use super::declared::{self, End};
use super::{
    Action, ActionIdx, ActionTable, Actions, Cause, Goals, Inputs, Marks, Operation, fence_requests,
};
use crate::ids::IndexVec;
use crate::observed::FenceReason;
use crate::{NodeIdx, Role};

/// How a remote or guest node can be reached during the transition (RM1): the rows of RM2.1.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Link {
    Kept,
    Opening,
    Closing,
    Closed,
    Paused,
    Lost,
    Guest,
    FailedGuest,
}

/// Where a connection is now.
enum Holder {
    Healthy,
    Unusable,
    Unclean,
    Nowhere,
}

/// What is to become of a connection.
enum Prospect {
    Runs,
    Ends,
    Pauses,
    Fails,
}

/// The columns of RM2.1.
enum Purpose {
    Activate,
    Vacate,
    Demote,
    Probe,
    Monitor,
    OtherRecurring,
    Other,
}

/// The cells of RM2.1.
#[derive(Clone, Copy)]
enum Need {
    AfterConnection(Marks),
    BeforeConnection(Marks),
    AfterLauncher,
    Fencing,
}

impl Link {
    /// `None` for a node without a connection.
    pub fn to(inputs: Inputs<'_>, goals: &Goals, node: NodeIdx) -> Option<Link> {
        let connection = inputs.state.node(node).connection?;
        if let Some(launcher) = inputs.launcher(connection) {
            return Some(if goals[launcher].failed { Link::FailedGuest } else { Link::Guest });
        }
        let (goal, remote) = (&goals[connection], inputs.state.node_state(node));
        let is_migrating = goal.partial_migration.is_some() && inputs.active_nodes(connection).len() > 1;
        let holder = match goals.current_node(inputs, connection).map(|holder| goals.nodes[holder]) {
            None => Holder::Nowhere,
            Some(holder) if holder.unclean => Holder::Unclean,
            Some(holder) if holder.online && !is_migrating => Holder::Healthy,
            Some(_) => Holder::Unusable,
        };
        let may_return = inputs.resource(connection).reconnect_interval_ms > 0
            && remote.was_fenced
            && remote.attribute("shutdown").is_none_or(|value| value == "0");
        let prospect = match (goal.node.is_some() && goal.next_role != Role::Stopped, goal.failed, may_return)
        {
            (true, _, _) => Prospect::Runs,
            (false, false, _) => Prospect::Ends,
            (false, true, true) => Prospect::Pauses,
            (false, true, false) => Prospect::Fails,
        };
        let row = match holder {
            Holder::Healthy => [Link::Kept, Link::Closing, Link::Paused, Link::Lost],
            Holder::Unusable => [Link::Opening, Link::Closing, Link::Paused, Link::Lost],
            Holder::Unclean => [Link::Opening, Link::Lost, Link::Lost, Link::Lost],
            Holder::Nowhere => [Link::Opening, Link::Closed, Link::Paused, Link::Lost],
        };
        Some(row[prospect as usize])
    }

    /// What an action on a remote or guest node needs from the connection in this state (RM2.1).
    fn needs(self, purpose: Purpose) -> &'static [Need] {
        const NONE: &[Need] = &[];
        const AFTER: &[Need] = &[Need::AfterConnection(Marks::empty())];
        const RENEW: &[Need] = &[Need::AfterConnection(Marks::TRIGGER)];
        const RELAUNCH: &[Need] = &[Need::AfterLauncher, AFTER[0]];
        const BEFORE: &[Need] = &[Need::BeforeConnection(Marks::empty())];
        const DRAIN: &[Need] = &[Need::BeforeConnection(Marks::UNWIND)];
        const HOLD: &[Need] = &[Need::BeforeConnection(Marks::GATE)];
        const FENCE: &[Need] = &[Need::Fencing];
        const FENCE_AFTER: &[Need] = &[Need::Fencing, AFTER[0]];

        #[rustfmt::skip]
        let row = match self {
            //                    Activate  Vacate  Demote  Probe        Monitor OtherRecurring Other
            Link::Kept =>        [AFTER,    DRAIN,  NONE,   AFTER,       RENEW,  RENEW,         AFTER],
            Link::Opening =>     [AFTER,    AFTER,  AFTER,  AFTER,       RENEW,  RENEW,         AFTER],
            Link::Closing =>     [AFTER,    DRAIN,  NONE,   HOLD,        RENEW,  RENEW,         HOLD],
            Link::Closed =>      [AFTER,    DRAIN,  NONE,   AFTER,       RENEW,  RENEW,         AFTER],
            Link::Paused =>      [AFTER,    DRAIN,  AFTER,  AFTER,       RENEW,  RENEW,         AFTER],
            Link::Lost =>        [RENEW,    FENCE,  NONE,   FENCE_AFTER, RENEW,  RENEW,         AFTER],
            Link::Guest =>       [RELAUNCH, BEFORE, BEFORE, AFTER,       RENEW,  NONE,          AFTER],
            Link::FailedGuest => [RELAUNCH, NONE,   NONE,   AFTER,       RENEW,  NONE,          AFTER],
        };
        row[purpose as usize]
    }
}

impl Purpose {
    fn of(table: &ActionTable, id: ActionIdx) -> Purpose {
        match (table[id].interval_ms, table[id].operation) {
            (0, Start | Promote) => Purpose::Activate,
            (0, Stop | MigrateTo | MigrateFrom) => Purpose::Vacate,
            (0, Demote) => Purpose::Demote,
            (0, Operation::Monitor) => Purpose::Probe,
            (0, _) => Purpose::Other,
            _ => match table.task(id) {
                Task::Monitor
                | Task::Notify
                | Task::Notified
                | Task::Running
                | Task::Stopped
                | Task::Promoted
                | Task::Demoted => Purpose::Monitor,
                _ => Purpose::OtherRecurring,
            },
        }
    }
}

/// What the actions on remote and guest nodes need, for the newest action first.
#[derive(Default)]
struct Requirements {
    orderings: Vec<(End, End, Marks)>,
    fencing: Vec<(NodeIdx, FenceReason)>,
}

impl Requirements {
    fn of(inputs: Inputs<'_>, goals: &Goals, table: &ActionTable) -> Requirements {
        let links: IndexVec<NodeIdx, _> =
            goals.nodes.indices().map(|node| Link::to(inputs, goals, node)).collect();
        let mut all = Requirements::default();
        if links.iter().all(Option::is_none) {
            return all;
        }
        for id in table.ids().rev() {
            let (action, this) = (table[id], End::Action(id));
            let (Some(resource), Some(node)) = (action.resource, action.node) else { continue };
            // A later clearing would also erase a failure of the new start (RM4.2).
            if action.operation == ClearFailcount && inputs.resource(resource).is_connection {
                all.orderings.push((this, End::All(resource, Start), Marks::PLAIN));
                continue;
            }
            let (Some(link), Some(connection), false) =
                (links[node], inputs.state.node(node).connection, action.is_pseudo())
            else {
                continue;
            };
            // A resource is not stopped for a move until its destination is reachable (RM4.1).
            if action.operation == Start {
                let elsewhere =
                    table.matching(resource, Stop).rev().filter(|stop| table[*stop].node != Some(node));
                all.orderings
                    .extend(elsewhere.map(|stop| (End::All(connection, Start), stop.into(), Marks::PLAIN)));
            }
            let after = |first, marks: Marks| {
                (End::All(first, Start), this, marks | Marks::GATE | Marks::CROSS_GUEST)
            };
            for need in link.needs(Purpose::of(table, id)) {
                match *need {
                    Need::AfterConnection(marks) => all.orderings.push(after(connection, marks)),
                    Need::BeforeConnection(marks) => {
                        all.orderings.push((this, End::All(connection, Stop), marks | Marks::CROSS_GUEST))
                    }
                    Need::AfterLauncher => all
                        .orderings
                        .extend(inputs.launcher(connection).map(|launcher| after(launcher, Marks::TRIGGER))),
                    Need::Fencing if action.is_probe() => {
                        all.fencing.push((node, FenceReason::ConnectionLostWhileUnknown))
                    }
                    Need::Fencing => all.fencing.push((node, FenceReason::ConnectionLostWhileActive)),
                }
            }
        }
        all
    }
}

pub(super) fn declare(inputs: Inputs<'_>, plan: &mut Actions) {
    let Requirements { orderings, fencing } = Requirements::of(inputs, &plan.goals, &plan.table);
    for (first, then, marks) in orderings {
        declared::declare(inputs, plan, first, then, marks);
    }
    for (node, reason) in fencing {
        fence_requests::request(inputs, plan, node, reason);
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
