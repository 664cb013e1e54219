//! Which edges make an action wait (GR2.2), and those that would make it wait for ever (RM3.2, GR3.1).

use crate::actions::{Action, ActionIdx, Actions, Edge, EdgeIdx, Inputs, Kind, Marks, Operation};

/// GR2.2.
pub(crate) fn is_input(
    inputs: Inputs<'_>,
    plan: &Actions,
    first: &Action,
    then: &Action,
    marks: Marks,
) -> bool {
    let is_mere_sequence = (Marks::PLAIN | Marks::OPENS | Marks::CLOSES).contains(marks);
    if !first.is_runnable() && (is_mere_sequence || marks.intersects(Marks::VOTE | Marks::HANDOVER)) {
        return false;
    }
    let is_stop = first.operation == Operation::Stop;
    if first.is_migrating() && (marks.contains(Marks::UNLESS_MIGRATING) || (is_stop && marks == Marks::PLAIN))
    {
        return false;
    }
    if marks == Marks::CAPACITY {
        return match (then.operation, then.resource) {
            (Operation::MigrateTo, Some(resource)) => {
                first.node.is_some() && first.node == plan.goals[resource].node
            }
            _ => first.is_required() && first.node.is_some() && first.node == then.node,
        };
    }
    if marks == Marks::VACATE {
        return first.is_required() && first.node.zip(then.node).is_none_or(|(one, other)| one == other);
    }
    let is_hopeless_stop = is_stop
        && first
            .resource
            .is_some_and(|resource| plan.goals[resource].failed && !plan.goals[resource].managed)
        && then.resource.is_some_and(|resource| inputs.kind(resource) == Kind::Clone);
    !is_hopeless_stop && first.is_wanted()
}

/// RM3.2.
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

/// GR3.1.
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
