//! Turns orderings between resources into edges between actions (OR2, PG1).

use super::parts::effective_node;
use crate::actions::{
    Action, ActionIdx, Actions, Blocker, Declared, Edge, End, Inputs, Kind, Marks, NotifyStep, Operation,
};
use crate::config::Details;
use crate::ids::Idx;
use crate::{ResourceIdx, Role};

/// Adds an unrunnable action for each prerequisite that is neither met nor planned. Without one, the ordering would have no
/// edge and the dependent would go ahead (OR2.3).
pub(super) fn add_placeholders(inputs: Inputs<'_>, plan: &mut Actions, orderings: &[Declared]) {
    let mut unplanned: Vec<(ResourceIdx, Operation)> = Vec::new();
    for ordering in orderings {
        if let End::All(resource, operation) = ordering.first
            && ordering.then.key(&plan.table).is_none_or(|(dependent, _)| dependent != resource)
            && plan.table.matching(resource, operation).next().is_none()
        {
            unplanned.push((resource, operation));
        }
    }
    unplanned.sort_unstable();
    unplanned.dedup();

    for (resource, operation) in unplanned {
        let role = plan.goals.current_role(inputs, resource);
        let is_met = matches!(
            (operation, role),
            (Operation::Stop, Role::Stopped) | (Operation::Demote, Role::Unpromoted)
        );
        if !is_met {
            plan.table.add(Action {
                blocker: Some(Blocker::NoNode),
                ..Action::new(Some(resource), operation, None)
            });
        }
    }
}

/// Joins all actions that fit the ends of each ordering.
///
/// The actions from `spare` on are placeholders that no constraint names. Only probes and their own group precede
/// them. The stop of an instance would otherwise count as a restart, and restart everything that depends on its clone.
pub(super) fn add_edges(inputs: Inputs<'_>, plan: &mut Actions, orderings: &[Declared], spare: usize) {
    let table = &plan.table;
    for ordering in orderings {
        for first in ordering.first.actions(table) {
            for then in ordering.then.actions(table) {
                if then.index() >= spare
                    && !table[first].is_probe()
                    && !are_fellow_members(inputs, &table[first], &table[then])
                {
                    // In an unordered group, only this edge leads the probes to the stop of a member that stays down (PR3.3).
                    if raises_unordered_group(inputs, &table[first], &table[then]) {
                        plan.edges.add(first, then, ordering.marks | Marks::TRIGGER);
                    }
                    continue;
                }
                let only_cleans_up = is_left_by_migration(inputs, &table[first])
                    && table[first].resource == table[then].resource;
                plan.edges.add(first, then, ordering.marks - Marks::TRIGGER.when(only_cleans_up));
            }
        }
    }
}

fn raises_unordered_group(inputs: Inputs<'_>, whole: &Action, part: &Action) -> bool {
    let parent = part
        .resource
        .and_then(|member| inputs.parent(member))
        .filter(|parent| whole.resource == Some(*parent));
    matches!(whole.operation, Operation::Start | Operation::Promote)
        && parent.is_some_and(
            |parent| matches!(&inputs.resource(parent).details, Details::Group(group) if !group.ordered),
        )
}

fn are_fellow_members(inputs: Inputs<'_>, one: &Action, other: &Action) -> bool {
    let group = |action: &Action| {
        inputs.parent(action.resource?).filter(|parent| inputs.kind(*parent) == Kind::Group)
    };
    one.resource != other.resource && group(one).is_some() && group(one) == group(other)
}

/// Whether this is the stop that ends a migration which has succeeded, and which must not restart the resource (OR2.5).
fn is_left_by_migration(inputs: Inputs<'_>, action: &Action) -> bool {
    let Action { operation: Operation::Stop, resource: Some(resource), node: Some(node), .. } = *action
    else {
        return false;
    };
    inputs.state.resource_state(resource).dangling_sources.contains(&node)
}

/// Removes local orderings between different nodes, and makes what follows a collective wait for its completion (PG1).
pub(super) fn normalize(inputs: Inputs<'_>, plan: &mut Actions) {
    let mut replaced = Vec::new();
    for (id, edge) in plan.edges.iter() {
        if edge.marks.contains(Marks::SAME_NODE)
            && let [Some(one), Some(other)] =
                [edge.first, edge.then].map(|end| effective_node(inputs, plan, end))
            && one != other
        {
            replaced.push((id, None));
        } else if let Some(completion) = completion(inputs, plan, edge) {
            replaced.push((id, Some(completion)));
        }
    }
    for (id, completion) in replaced {
        let Edge { then, marks, .. } = plan.edges[id];
        plan.edges.remove(id);
        if let Some(first) = completion {
            plan.edges.push(first, then, marks);
        }
    }
}

/// The action that replaces the first of an edge which leaves a collective. Notifications are part of a clone's phase.
fn completion(inputs: Inputs<'_>, plan: &Actions, edge: &Edge) -> Option<ActionIdx> {
    let first = &plan.table[edge.first];
    let phase = first.operation.phase()?;
    let collective = first.resource.filter(|resource| !inputs.is_primitive(*resource))?;
    if inputs.contains(collective, plan.table[edge.then].resource?) {
        return None;
    }
    let operation = if inputs.has_instances(collective) && inputs.resource(collective).notify {
        Operation::Frame(NotifyStep::ConfirmedPost, phase)
    } else {
        phase.closing()
    };
    plan.table.matching(collective, operation).next_back().filter(|id| *id != edge.first)
}
