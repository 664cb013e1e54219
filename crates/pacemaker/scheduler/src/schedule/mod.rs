//! Runs all stages, and presents their results.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use base::Task;
use xml::Document;

use crate::constraints::{self, Constraints};
use crate::graph::{self, ActionIdx, Graph, SummaryLine, names};
use crate::placement::{self, Placement};
use crate::plan::{self, Plan};
use crate::{ClusterState, Error, Message, Settings, check_input};

/// The results of all stages.
#[derive(Debug)]
pub struct Schedule {
    pub state: ClusterState,
    pub constraints: Constraints,
    pub placement: Placement,
    pub plan: Plan,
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

/// Places and plans. If a switchover cannot happen, a dependent that would stay down for it runs beside the present primary.
fn decide(state: &ClusterState, constraints: &Constraints) -> (Placement, Plan) {
    let placement = placement::place(state, constraints, &[]);
    let plan = plan::plan(state, constraints, &placement);

    let held = plan.held_primaries(state);
    if !held.is_empty() {
        let in_place = placement::place(state, constraints, &held);
        let fallback = plan::plan(state, constraints, &in_place);
        if fallback.only_restores(state, &plan) {
            return (in_place, fallback);
        }
    }
    (placement, plan)
}

impl Schedule {
    /// Runs the stages that follow the observed state.
    pub fn of(mut state: ClusterState) -> Schedule {
        let constraints = constraints::read(&state);
        placement::apply_losses(&mut state, &constraints);
        let (placement, plan) = decide(&state, &constraints);
        let graph = graph::build(&state, &placement, &plan);
        Schedule { state, constraints, placement, plan, graph }
    }

    /// The messages of all stages, oldest first.
    pub fn messages(&self) -> impl Iterator<Item = &Message> {
        let later = [&self.constraints.messages, &self.placement.messages, &self.graph.messages];
        self.state.messages().chain(later.into_iter().flat_map(|messages| messages.iter()))
    }

    /// When to schedule again even if the CIB does not change, in seconds since 1970.
    pub fn recheck_by(&self) -> Option<i64> {
        self.graph.recheck.time_s()
    }

    /// The `<transition_graph>`.
    pub fn graph_xml(&self) -> Document {
        graph::xml::write(self)
    }

    /// The transition as a Graphviz diagram. `all` includes the starts that are unnecessary, and `numbered` shows the actions' numbers.
    pub fn dot(&self, all: bool, numbered: bool) -> String {
        graph::dot::write(self, all, numbered)
    }

    pub fn summary(&self) -> Vec<SummaryLine> {
        graph::summary::lines(self)
    }

    /// An action's key and node, as in a diagram.
    pub fn label(&self, action: ActionIdx) -> String {
        names::label(&self.state, &self.graph.actions[action])
    }

    /// In the order of the graph.
    pub fn agent_calls(&self) -> impl Iterator<Item = AgentCall<'_>> {
        self.graph.actions.iter().filter_map(|action| {
            let primitive = action.resource.filter(|_| action.calls_executor())?;
            let (id, long_id) = names::executor_ids(&self.state, primitive, action.node);
            Some(AgentCall {
                resource: id,
                long_id: long_id.map(|id| id.as_str()),
                task: action.task(),
                node: self.state.node_name(action.node?),
            })
        })
    }
}
