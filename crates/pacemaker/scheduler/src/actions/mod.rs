//! The actions stage: the operations that lead from the observed state to the placement, and the orderings that they
//! declare (AC, CH, PR, RO, MG, FN, OR, RM).
//!
//! Many actions are only candidates. The next stage decides which of them must and can run.

mod action;
mod changes;
mod collectives;
mod course;
mod declared;
mod edges;
mod fence_requests;
mod fencing;
mod goals;
mod history;
mod implied;
mod inputs;
pub(crate) mod notifications;
mod operation;
mod primitives;
mod probes;
mod readiness;
mod recurring;
mod remote;
mod request;
mod table;

pub use action::{Action, ActionIdx, Blocker, Cause};
pub(crate) use action::{Flags, Remark};
pub(crate) use declared::{Declared, End};
pub(crate) use edges::{Edge, EdgeIdx, Edges, Marks};
pub use fence_requests::Fencing;
pub(crate) use goals::{Goals, only};
pub use inputs::Inputs;
pub use operation::{NotifyStep, Operation, Phase};
pub(crate) use remote::maintenance_changes;
pub(crate) use request::unassign;
pub use table::{ActionTable, Detail};

pub(crate) use crate::config::Kind;
use crate::{Messages, Recheck};

/// The candidate actions and what orders them.
#[derive(Debug)]
pub struct Actions {
    pub table: ActionTable,
    pub messages: Messages,
    /// The lines that `crm_simulate` prints about digests (DG3.3, FN5.3).
    pub notes: Vec<String>,
    pub(crate) recheck: Recheck,
    /// The direct edges (OR2.1). The next stage adds the others.
    pub(crate) edges: Edges,
    /// The orderings of the constraints.
    pub(crate) configured: Vec<Declared>,
    /// The orderings that follow from the structure of resources.
    pub(crate) implied: Vec<Declared>,
    /// All other orderings between actions that may not exist yet.
    pub(crate) declared: Vec<Declared>,
    pub(crate) goals: Goals,
    fencing: fence_requests::Register,
}

/// Requests all actions, in the order of AC1.5.
pub fn plan(inputs: Inputs<'_>) -> Actions {
    let mut actions = Actions {
        table: ActionTable::new(inputs.resource_count()),
        messages: Messages::default(),
        notes: Vec::new(),
        recheck: inputs.placement.recheck,
        edges: Edges::default(),
        configured: Vec::new(),
        implied: Vec::new(),
        declared: Vec::new(),
        goals: Goals::before_placement(inputs),
        fencing: fence_requests::Register::default(),
    };
    let plan = &mut actions;
    history::request_demanded(inputs, plan);
    declared::from_constraints(inputs, plan);
    plan.configured = std::mem::take(&mut plan.declared);
    implied::declare(inputs, plan);
    readiness::declare(inputs, plan);
    plan.implied = std::mem::take(&mut plan.declared);
    history::order_with_probes(inputs, plan);
    let deferred = changes::check(inputs, plan);

    plan.goals.adopt_placement(inputs);
    for primitive in plan.goals.primitives(inputs) {
        if inputs.placement.is_unplaced(primitive) {
            unassign(plan, primitive, Blocker::NoNode);
        } else if inputs.placement.was_unplaced(primitive) {
            request::block_recurring(plan, primitive, Blocker::NoNode);
        }
    }
    changes::check_deferred(inputs, plan, deferred);
    probes::request_all(inputs, plan);
    history::clear_orphans(inputs, plan);
    for &resource in plan.goals.resource_order(inputs) {
        collectives::request_for(inputs, plan, resource);
    }
    remote::declare(inputs, plan);
    fencing::take_nodes_down(inputs, plan);
    remote::announce_maintenance(inputs, plan);
    actions
}
