//! The graph stage: the actions that the controller receives, and what each waits for (GR).
//!
//! The graph holds only indexes. Attributes and texts are derived when a caller asks for XML, a diagram or the summary.

mod attributes;
pub(crate) mod dot;
pub(crate) mod names;
mod recheck;
mod stalls;
pub(crate) mod summary;
pub(crate) mod xml;

use std::cmp::Reverse;
use std::sync::OnceLock;

use cib_model::fast_hash::FastMap;

pub use stalls::Stall;
pub use summary::{Change, ResourceChange, Subject, SummaryLine};

use crate::actions::{Action, ActionIdx, ActionTable, Actions, Inputs, Marks, Operation};
use crate::config::Details;
use crate::ids::Idx;
use crate::order::{Order, waiting};
use crate::{Recheck, ResourceIdx};

/// An action of the graph.
#[derive(Debug, Clone, Copy)]
pub struct Synapse<'a> {
    pub action: ActionIdx,
    /// In ascending order. An input that is not in the graph never completes (GR2.4).
    pub inputs: &'a [ActionIdx],
}

/// The transition graph.
#[derive(Debug)]
pub struct Graph {
    /// Each action, in the order of GR1.3, with the end of its inputs in `inputs`.
    synapses: Vec<(ActionIdx, u32)>,
    inputs: Vec<ActionIdx>,
    is_included: Vec<bool>,
    /// The results of [`Graph::stalled_by`], which only explanations need.
    stalled: OnceLock<FastMap<ActionIdx, Stall>>,
    /// The time for the attribute `recheck-by`, which leaves out some rules (GR6.3).
    published_recheck: Recheck,
    pub(crate) recheck: Recheck,
}

impl Graph {
    pub fn synapses(&self) -> impl Iterator<Item = Synapse<'_>> {
        let mut begin = 0;
        self.synapses.iter().map(move |&(action, end)| {
            let inputs = &self.inputs[begin..end as usize];
            begin = end as usize;
            Synapse { action, inputs }
        })
    }

    pub fn contains(&self, action: ActionIdx) -> bool {
        self.is_included[action.index()]
    }

    /// Why an action of the graph never becomes ready.
    pub fn stalled_by(&self, table: &ActionTable, action: ActionIdx) -> Option<Stall> {
        self.stalled.get_or_init(|| stalls::find(self, table)).get(&action).copied()
    }

    pub fn is_empty(&self) -> bool {
        self.synapses.is_empty()
    }
}

/// Selects the actions and their inputs.
pub fn build(inputs: Inputs<'_>, order: &Order) -> Graph {
    let plan = &order.plan;
    let graph = Graph {
        synapses: Vec::new(),
        inputs: Vec::new(),
        is_included: vec![false; plan.table.ids().len()],
        stalled: OnceLock::new(),
        published_recheck: plan.recheck,
        recheck: plan.recheck,
    };
    let mut builder = Builder { inputs, plan, graph, edges: Vec::new() };
    for &resource in plan.goals.resource_order(inputs) {
        builder.add_resource(resource);
    }
    for action in plan.table.ids().rev() {
        builder.add(action);
    }
    let mut graph = builder.graph;
    recheck::propose(inputs, plan, &mut graph);
    graph
}

struct Builder<'a> {
    inputs: Inputs<'a>,
    plan: &'a Actions,
    graph: Graph,
    /// Space for merging the edges of one action.
    edges: Vec<(ActionIdx, Marks)>,
}

impl Builder<'_> {
    /// Adds a resource's actions in the order in which the controller is to consider them (GR1.3).
    fn add_resource(&mut self, resource: ResourceIdx) {
        let (inputs, plan) = (self.inputs, self.plan);
        match &inputs.resource(resource).details {
            Details::Primitive | Details::Group(_) => {
                self.add_own_actions(resource);
                for &member in inputs.children(resource) {
                    self.add_own_actions(member);
                }
            }
            Details::Clone(_) => {
                for &instance in plan.goals.children(inputs, resource) {
                    self.add_resource(instance);
                }
                self.add_own_actions(resource);
            }
            Details::Bundle(bundle) => {
                let parts = bundle
                    .replicas
                    .iter()
                    .flat_map(|replica| [replica.ip, Some(replica.container), replica.connection]);
                for part in bundle.inner_clone.into_iter().chain(parts.flatten()) {
                    self.add_resource(part);
                }
            }
        }
    }

    fn add_own_actions(&mut self, resource: ResourceIdx) {
        let mut actions = [self.plan.table.probes(resource), self.plan.table.of(resource)].concat();
        actions.sort_unstable_by_key(|id| Reverse(*id));
        for action in actions {
            self.add(action);
        }
    }

    fn add(&mut self, id: ActionIdx) {
        let (plan, graph) = (self.plan, &mut self.graph);
        let action = &plan.table[id];
        if graph.contains(id) || !belongs(self.inputs, plan, action) {
            return;
        }
        // Parallel edges are judged together, so that a weak one cannot excuse what a strict one demands (GR2.1).
        self.edges.clear();
        self.edges.extend(plan.edges.incoming(id).map(|(_, edge)| (edge.first, edge.marks)));
        self.edges.sort_unstable_by_key(|(first, _)| *first);
        for parallel in self.edges.chunk_by(|one, other| one.0 == other.0) {
            let (first, marks) = (parallel[0].0, parallel.iter().map(|(_, marks)| *marks).collect());
            if waiting::is_input(self.inputs, plan, &plan.table[first], action, marks) {
                graph.inputs.push(first);
            }
        }
        graph.is_included[id.index()] = true;
        graph.synapses.push((id, graph.inputs.len() as u32));
    }
}

/// Whether the controller receives the action. An unmanaged resource is only observed (GR1.1).
fn belongs(inputs: Inputs<'_>, plan: &Actions, action: &Action) -> bool {
    if !action.is_runnable() || !action.is_wanted() {
        return false;
    }
    let Some(resource) = action.resource else { return true };
    let only_observes = action.operation == Operation::Monitor || action.interval_ms > 0;
    let can_execute = |node| {
        let condition = plan.goals.nodes[node];
        condition.is_online_and_clean()
            || action.operation == Operation::LrmDelete
            || (inputs.state.node(node).is_guest() && !condition.needs_reset)
    };
    (only_observes || plan.goals[resource].managed)
        && (action.is_pseudo() || action.node.is_some_and(can_execute))
}
