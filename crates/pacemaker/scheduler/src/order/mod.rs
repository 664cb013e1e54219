//! The order stage: which action waits for which, and which become necessary or impossible as a result (OR2, PG).

mod exemptions;
mod facts;
mod implications;
mod interleave;
mod linking;
mod parts;
mod probes;
mod propagation;
pub(crate) mod waiting;

use crate::actions::{ActionIdx, ActionTable, Actions, Inputs, Kind, notifications};
use crate::{NodeIdx, ResourceIdx, Role};

/// The actions in their final state, with all edges.
#[derive(Debug)]
pub struct Order {
    pub(crate) plan: Actions,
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

/// Turns the declared orderings into edges, and finds their consequences.
pub fn resolve(inputs: Inputs<'_>, plan: Actions) -> Order {
    settle(inputs, link(inputs, plan))
}

fn link(inputs: Inputs<'_>, mut plan: Actions) -> Actions {
    // The position of a constraint in the configuration is significant (OR2.2).
    let mut orderings = std::mem::take(&mut plan.configured);
    for constraint in orderings.chunks(1) {
        linking::add_placeholders(inputs, &mut plan, constraint);
        linking::add_edges(inputs, &mut plan, constraint, usize::MAX);
    }

    let configured = orderings.len();
    let spare = plan.table.ids().len();
    orderings.extend(std::mem::take(&mut plan.implied));
    orderings.extend(std::mem::take(&mut plan.declared));
    linking::add_placeholders(inputs, &mut plan, &orderings[configured..]);
    linking::add_edges(inputs, &mut plan, &orderings[configured..], spare);
    probes::order(inputs, &mut plan, &orderings);
    plan
}

fn settle(inputs: Inputs<'_>, mut plan: Actions) -> Order {
    linking::normalize(inputs, &mut plan);
    let pairs = interleave::pair_instances(inputs, &mut plan);
    propagation::settle(inputs, &mut plan, &pairs);
    waiting::free_launchers(inputs, &mut plan);
    waiting::break_capacity_loops(inputs, &mut plan);

    for primitive in plan.goals.primitives(inputs) {
        // What is active only as the target of a migration is still reported as running (NT2.1).
        if plan.goals[primitive].role == Role::Stopped && inputs.is_active(primitive) {
            plan.goals[primitive].role = Role::Started;
        }
    }
    for &top in plan.goals.resource_order(inputs) {
        let clone = inputs.inner_clone(top).unwrap_or(top);
        if inputs.kind(clone) == Kind::Clone && inputs.resource(clone).notify {
            notifications::request_for(inputs, &mut plan, clone);
        }
    }
    Order { plan }
}
