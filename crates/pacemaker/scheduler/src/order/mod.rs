//! The order stage: which action waits for which, and which become necessary or impossible as a result (OR2, PG).

mod colocation;
mod effects;
mod interleave;
mod probes;
mod propagation;
mod views;
pub(crate) mod waiting;

use cib_model::fast_hash::FastMap;

use crate::actions::{
    Action, ActionIdx, ActionTable, Actions, Blocker, Declared, End, Flags, Inputs, Kind, Marks, Operation,
    notifications,
};
use crate::{NodeIdx, ResourceIdx, Role};
use propagation::Propagation;
use views::Views;

/// The actions in their final state, with all edges.
#[derive(Debug)]
pub struct Order {
    pub(crate) plan: Actions,
    /// The pseudo-actions that changed when their clone's notifications were decided, as they were before (GR2.5).
    pub(crate) before_notifications: FastMap<ActionIdx, Action>,
}

impl Order {
    pub fn actions(&self) -> &ActionTable {
        &self.plan.table
    }

    /// A primitive's assigned node. It differs from the placement only if an ordering has taken it away (PG4.4).
    pub fn node(&self, primitive: ResourceIdx) -> Option<NodeIdx> {
        self.plan.goals[primitive].node
    }

    /// A primitive's next role, which lack of quorum (AC2.2) or an ordering (PG4.4) may have lowered.
    pub fn next_role(&self, primitive: ResourceIdx) -> Role {
        self.plan.goals[primitive].next_role
    }

    /// Whether the node is unclean, including by the requests of FN1.1.
    pub fn is_unclean(&self, node: NodeIdx) -> bool {
        self.plan.goals.nodes[node].unclean
    }

    /// The actions that are ordered directly before this one, whether or not they are needed.
    pub fn predecessors(&self, action: ActionIdx) -> impl Iterator<Item = ActionIdx> {
        self.plan.edges.incoming(action).map(|(_, edge)| edge.first)
    }
}

/// Turns the declared orderings into edges and propagates their effects, in the order of PG7.1.
pub fn resolve(inputs: Inputs<'_>, mut plan: Actions) -> Order {
    let declared = std::mem::take(&mut plan.declared);
    for ordering in &declared {
        add_placeholder(inputs, &mut plan, ordering);
        add_edges(inputs, &mut plan, ordering);
    }
    let mut propagation = Propagation::new(inputs);
    propagation.check_colocations(&mut plan);
    probes::order(inputs, &mut plan, &declared);
    drop(declared);
    propagation.visit_all(&mut plan);
    waiting::free_launchers(inputs, &mut plan);
    waiting::break_capacity_loops(inputs, &mut plan);
    for primitive in plan.goals.primitives(inputs) {
        // NT2.1
        if plan.goals[primitive].role == Role::Stopped && inputs.is_active(primitive) {
            plan.goals[primitive].role = Role::Started;
        }
        locate_placeholders(inputs, &mut plan, primitive);
    }
    let before_notifications = complete_clones(inputs, &mut plan);
    Order { plan, before_notifications }
}

/// OR2.3.
fn add_placeholder(inputs: Inputs<'_>, plan: &mut Actions, ordering: &Declared) {
    let End::All(resource, operation) = ordering.first else { return };
    let is_internal = ordering.then.key(&plan.table).is_some_and(|(other, _)| other == resource);
    if is_internal || plan.table.matching(resource, operation).next().is_some() {
        return;
    }
    let role = plan.goals.current_role(inputs, resource);
    if !matches!((operation, role), (Operation::Stop, Role::Stopped) | (Operation::Demote, Role::Unpromoted))
    {
        plan.table
            .add(Action { blocker: Some(Blocker::NoNode), ..Action::new(Some(resource), operation, None) });
    }
}

fn add_edges(inputs: Inputs<'_>, plan: &mut Actions, ordering: &Declared) {
    for first in ordering.first.actions(&plan.table) {
        let action = &plan.table[first];
        let is_dangling = action.operation == Operation::Stop
            && action.resource.zip(action.node).is_some_and(|(resource, node)| {
                inputs.state.resource_state(resource).dangling_sources.contains(&node)
            });
        for then in ordering.then.actions(&plan.table) {
            // OR2.5
            let lost = Marks::TRIGGER.when(is_dangling && plan.table[then].resource == action.resource);
            plan.edges.add(first, then, ordering.marks - lost);
        }
    }
}

/// GR7.2.
fn locate_placeholders(inputs: Inputs<'_>, plan: &mut Actions, primitive: ResourceIdx) {
    let goal = plan.goals[primitive];
    if !goal.managed || plan.table.of(primitive).iter().all(|id| plan.table[*id].node.is_some()) {
        return;
    }
    let start = plan.table.find(primitive, Operation::Start, 0, goal.node).map(|id| plan.table[id]);
    let stop_node = if start.is_some_and(|start| start.is_runnable()) {
        plan.goals.current_node(inputs, primitive)
    } else {
        let is_stopping = goal.role != goal.next_role && (goal.next_role == Role::Stopped || start.is_some());
        inputs.active_nodes(primitive).first().copied().filter(|_| is_stopping)
    };
    for id in plan.table.of(primitive).to_vec() {
        let action = &mut plan.table[id];
        action.flags.set(Flags::LOCATED_LATE, action.node.is_none());
        action.node = action.node.or(match action.operation {
            Operation::Start | Operation::Promote | Operation::Demote => goal.node,
            Operation::MigrateFrom if goal.role == goal.next_role => goal.node,
            Operation::Stop => stop_node,
            _ => None,
        });
    }
}

/// Takes the last view of each clone's actions (PG7.3), and requests its notifications. Returns the earlier state of the
/// pseudo-actions that this has changed.
fn complete_clones(inputs: Inputs<'_>, plan: &mut Actions) -> FastMap<ActionIdx, Action> {
    let mut changed = FastMap::default();
    let mut views = Views::new(inputs);
    for &top in plan.goals.resource_order(inputs) {
        let clone = inputs.inner_clone(top).unwrap_or(top);
        if inputs.kind(clone) != Kind::Clone {
            continue;
        }
        let collectives = inputs.state.config.subtree(clone).filter(|part| !inputs.is_primitive(*part));
        let before: Vec<_> =
            collectives.flat_map(|part| plan.table.of(part)).map(|id| (*id, plan.table[*id])).collect();
        for id in plan.table.of(clone).to_vec() {
            views.full(plan, id);
        }
        if inputs.resource(clone).notify {
            notifications::request_for(inputs, plan, clone);
        }
        changed.extend(before.into_iter().filter(|(id, action)| plan.table[*id] != *action));
    }
    changed
}
