//! Which actions of its parts a collective's action stands for (PG2.1).

use cib_model::fast_hash::FastMap;

use crate::actions::{ActionIdx, ActionTable, Actions, Inputs, Kind, Operation, Phase};
use crate::{NodeIdx, ResourceIdx, Role};

/// The operation of a part that corresponds to one of its collective. A primitive begins and completes in one action.
pub(super) fn counterpart(operation: Operation, in_primitive: bool) -> Option<Operation> {
    let operation = operation.unframed();
    match operation.phase() {
        Some(phase) if in_primitive => Some(phase.opening()),
        Some(_) => Some(operation),
        None => (operation == Operation::Monitor).then_some(operation),
    }
}

/// The counterparts in the members or instances. A bundle starts and stops containers, but promotes what runs in them.
pub(super) fn of(
    inputs: Inputs<'_>,
    table: &ActionTable,
    collective: ResourceIdx,
    operation: Operation,
) -> Vec<ActionIdx> {
    let parts = match inputs.inner_clone(collective) {
        Some(clone) if operation.phase().is_some_and(Phase::concerns_promotion) => inputs.children(clone),
        _ if inputs.kind(collective) == Kind::Bundle => inputs.containers(collective),
        _ => inputs.children(collective),
    };
    parts
        .iter()
        .filter_map(|part| table.newest(*part, counterpart(operation, inputs.is_primitive(*part))?))
        .collect()
}

/// The counterparts in a clone's primitives, by their nodes.
pub(super) fn by_node(
    inputs: Inputs<'_>,
    table: &ActionTable,
    clone: ResourceIdx,
    operation: Operation,
) -> FastMap<NodeIdx, Vec<ActionIdx>> {
    let mut by_node: FastMap<NodeIdx, Vec<ActionIdx>> = FastMap::default();
    let Some(operation) = counterpart(operation, true) else { return by_node };
    for id in inputs.state.config.primitives(clone).flat_map(|primitive| table.matching(primitive, operation))
    {
        if let Some(node) = table[id].node {
            by_node.entry(node).or_default().push(id);
        }
    }
    by_node
}

/// The starts or promotions that must all be unrunnable for a primary to be stuck; `None` if a part has none (PG5.1).
pub(super) fn arrivals(
    inputs: Inputs<'_>,
    table: &ActionTable,
    primary: ResourceIdx,
    operation: Operation,
) -> Option<Vec<ActionIdx>> {
    inputs.members_or_self(&primary).iter().map(|part| table.newest(*part, operation)).collect()
}

/// The actions of mandatory dependents that rely on a primary's start or promotion (PG5.2).
pub(super) fn colocated(
    inputs: Inputs<'_>,
    table: &ActionTable,
    primary: ResourceIdx,
    operation: Operation,
) -> Vec<ActionIdx> {
    let mut actions = Vec::new();
    for colocation in inputs.mandatory_dependents(primary) {
        if operation == Operation::Promote && colocation.primary_role != Some(Role::Promoted) {
            continue;
        }
        let is_promotion = colocation.dependent_role == Some(Role::Promoted);
        let arrival = if is_promotion { Operation::Promote } else { Operation::Start };
        let dependents = inputs.state.config.subtree(colocation.dependent);
        actions.extend(dependents.flat_map(|part| table.matching(part, arrival)));
    }
    actions
}

/// An action's node. The start of a group is on the only node that its members are assigned to (PG1.2).
pub(super) fn effective_node(inputs: Inputs<'_>, plan: &Actions, id: ActionIdx) -> Option<NodeIdx> {
    let action = &plan.table[id];
    match action.resource {
        Some(group) if action.operation == Operation::Start && inputs.kind(group) == Kind::Group => {
            plan.goals.only_node(inputs, group)
        }
        _ => action.node,
    }
}
