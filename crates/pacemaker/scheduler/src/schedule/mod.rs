//! Runs all stages, and presents their results.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use base::Task;
use xml::Document;

use crate::actions::{self, ActionIdx, ActionTable, Inputs};
use crate::constraints::{self, Constraints};
use crate::graph::{self, Graph, SummaryLine, names};
use crate::order::{self, Order};
use crate::placement::{self, Placement};
use crate::{ClusterState, Error, Message, Settings, check_input};

/// The results of all stages.
#[derive(Debug)]
pub struct Schedule {
    pub state: ClusterState,
    pub constraints: Constraints,
    pub placement: Placement,
    pub order: Order,
    pub graph: Graph,
}

/// An action of the graph that a node's executor performs.
#[derive(Debug, Clone)]
pub struct AgentCall<'a> {
    /// The ID under which the node knows the primitive: without the instance number in an anonymous clone.
    pub resource: &'a str,
    /// The ID that tells the instances of an anonymous clone apart.
    pub long_id: Option<&'a str>,
    pub task: Task,
    pub node: &'a str,
}

/// Decides what the cluster must do.
///
/// # Errors
/// If the document is not a CIB, or its feature set is too new.
pub fn schedule(cib: impl Into<Arc<Document>>, settings: &Settings) -> Result<Schedule, Error> {
    let cib = cib.into();
    check_input(&cib)?;
    Ok(Schedule::of(ClusterState::read(cib, settings)))
}

impl Schedule {
    /// Runs the stages that follow the observed state.
    pub fn of(state: ClusterState) -> Schedule {
        let constraints = constraints::read(&state);
        let placement = placement::place(&state, &constraints);
        let inputs = Inputs { state: &state, constraints: &constraints, placement: &placement };
        let order = order::resolve(inputs, actions::plan(inputs));
        let graph = graph::build(inputs, &order);
        Schedule { state, constraints, placement, order, graph }
    }

    fn inputs(&self) -> Inputs<'_> {
        Inputs { state: &self.state, constraints: &self.constraints, placement: &self.placement }
    }

    /// All actions, including those that are optional or cannot run.
    pub fn actions(&self) -> &ActionTable {
        self.order.actions()
    }

    /// The messages of all stages, oldest first.
    pub fn messages(&self) -> impl Iterator<Item = &Message> {
        let later = [&self.constraints.messages, &self.placement.messages, &self.order.plan.messages];
        self.state.messages().chain(later.into_iter().flat_map(|messages| messages.iter()))
    }

    /// The lines that `crm_simulate` prints about digests (DG3.3, FN5.3).
    pub fn notes(&self) -> &[String] {
        &self.order.plan.notes
    }

    /// When to schedule again even if the CIB does not change, in seconds since 1970 (GR6).
    pub fn recheck_by(&self) -> Option<i64> {
        self.graph.recheck.time_s()
    }

    /// The `<transition_graph>`.
    pub fn graph_xml(&self) -> Document {
        graph::xml::write(self.inputs(), &self.order.plan, &self.graph)
    }

    /// The transition as a Graphviz diagram. `all` includes optional actions, and `numbered` shows the actions' numbers.
    pub fn dot(&self, all: bool, numbered: bool) -> String {
        graph::dot::write(&self.state, &self.order.plan, &self.graph, all, numbered)
    }

    pub fn summary(&self) -> Vec<SummaryLine> {
        graph::summary::lines(self.inputs(), &self.order.plan)
    }

    /// An action's key and node, as in a diagram.
    pub fn label(&self, action: ActionIdx) -> String {
        names::label(&self.state, self.actions(), action)
    }

    /// In the order of the graph.
    pub fn agent_calls(&self) -> impl Iterator<Item = AgentCall<'_>> {
        self.graph.synapses().filter_map(|synapse| {
            let action = &self.actions()[synapse.action];
            let primitive = action.resource.filter(|_| graph::xml::calls_executor(action))?;
            let (id, long_id) = names::executor_ids(&self.state, primitive);
            Some(AgentCall {
                resource: id,
                long_id: long_id.map(|id| id.as_str()),
                task: self.actions().task(synapse.action),
                node: self.state.node_name(action.node?),
            })
        })
    }
}
