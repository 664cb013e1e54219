//! Which edges make an action wait (GR2.2), and those that would make it wait for ever (RM3.2, GR3.1).

use crate::actions::{Action, ActionIdx, Actions, Edge, EdgeIdx, Inputs, Kind, Marks, Operation};

/// Whether `then` waits for `first`, given the marks of all edges between them. An action waits only for work that is wanted,
/// that concerns its node, and that it cannot do without (GR2.2).
pub(crate) fn is_input(
    inputs: Inputs<'_>,
    plan: &Actions,
    first: &Action,
    then: &Action,
    marks: Marks,
) -> bool {
    if marks == Marks::CAPACITY || marks == Marks::VACATE {
        first.is_required() && makes_room(plan, first, then, marks)
    } else {
        first.is_wanted() && !is_dispensable(inputs, plan, first, then, marks)
    }
}

/// Whether `first` may free the node that `then` enters. The action of a collective has no node and may concern any.
fn makes_room(plan: &Actions, first: &Action, then: &Action, marks: Marks) -> bool {
    let entered = match then.resource {
        Some(resource) if then.operation == Operation::MigrateTo => plan.goals[resource].node,
        _ => then.node,
    };
    first.node.zip(entered).map_or(marks == Marks::VACATE, |(freed, entered)| freed == entered)
}

/// Whether waiting would stall the transition without protecting anything.
fn is_dispensable(inputs: Inputs<'_>, plan: &Actions, first: &Action, then: &Action, marks: Marks) -> bool {
    const ADVISORY: Marks = Marks::PLAIN.union(Marks::OPENS).union(Marks::CLOSES);
    const HAS_ALTERNATIVE: Marks = Marks::VOTE.union(Marks::HANDOVER);

    let stopping = first.resource.filter(|_| first.operation == Operation::Stop);
    let is_impossible =
        !first.is_runnable() && (ADVISORY.contains(marks) || marks.intersects(HAS_ALTERNATIVE));
    // The steps of a migration have their own orderings, and its stop only cleans up.
    let is_replaced = first.is_migrating()
        && (marks.contains(Marks::UNLESS_MIGRATING) || (stopping.is_some() && marks == Marks::PLAIN));
    // One resource that the cluster has given up on must not hold up the instances on all other nodes.
    let is_abandoned = stopping
        .is_some_and(|resource| plan.goals[resource].failed && !plan.goals[resource].managed)
        && then.resource.is_some_and(|resource| inputs.kind(resource) == Kind::Clone);
    is_impossible || is_replaced || is_abandoned
}

/// A launcher never waits for an action inside its own guest, which could not run without it (RM3.2).
pub(super) fn free_launchers(inputs: Inputs<'_>, plan: &mut Actions) {
    for connection in inputs.state.config.resources.iter() {
        let (Some(guest), Some(launcher)) = (connection.remote_node, connection.launcher) else { continue };
        let mut removed = Vec::new();
        for &action in plan.table.of(launcher).iter().chain(plan.table.probes(launcher)) {
            for (id, edge) in plan.edges.incoming(action) {
                let first = &plan.table[edge.first];
                if first.node == Some(guest)
                    && first.resource.is_some()
                    && !edge.marks.contains(Marks::CROSS_GUEST)
                {
                    removed.push(id);
                }
            }
        }
        for id in removed {
            plan.edges.remove(id);
        }
    }
}

/// Two resources that migrate in opposite directions would each wait for the other to make room (GR3.1).
pub(super) fn break_capacity_loops(inputs: Inputs<'_>, plan: &mut Actions) {
    for action in plan.table.ids().rev() {
        if plan.table[action].operation != Operation::MigrateTo {
            continue;
        }
        let closes_loop = |edge: &Edge| edge.marks == Marks::CAPACITY && leads_back(inputs, plan, edge);
        let looping: Vec<EdgeIdx> =
            plan.edges.incoming(action).filter(|(_, edge)| closes_loop(edge)).map(|(id, _)| id).collect();
        for id in looping {
            plan.edges.remove(id);
        }
    }
}

/// Whether the then of an edge waits for itself through that edge.
fn leads_back(inputs: Inputs<'_>, plan: &Actions, start: &Edge) -> bool {
    let mut seen = std::collections::HashSet::<ActionIdx>::new();
    let mut work = vec![start];
    while let Some(edge) = work.pop() {
        if is_input(inputs, plan, &plan.table[edge.first], &plan.table[edge.then], edge.marks)
            && seen.insert(edge.first)
        {
            if edge.first == start.then {
                return true;
            }
            work.extend(plan.edges.incoming(edge.first).map(|(_, edge)| edge));
        }
    }
    false
}
