//! The graph stage: the actions that carry out a plan, and what each waits for.
//!
//! Every action is meant to be executed, and an edge means only "before". Attributes and texts are derived when a caller asks for
//! XML, a diagram or the summary.

mod action;
mod attributes;
mod build;
mod departure;
pub(crate) mod dot;
mod edges;
pub(crate) mod names;
pub(crate) mod summary;
mod variables;
pub(crate) mod xml;

use cib_model::fast_hash::FastMap;

pub use action::{Action, ActionIdx, Power, Round, Work};
pub(crate) use build::build;
pub use summary::{ResourceChange, Subject, SummaryLine};

use crate::ids::IndexVec;
pub use crate::plan::Change;
use crate::{Messages, Recheck, ResourceIdx};

/// The transition graph.
#[derive(Debug)]
pub struct Graph {
    pub actions: IndexVec<ActionIdx, Action>,
    inputs: IndexVec<ActionIdx, Vec<ActionIdx>>,
    by_resource: IndexVec<ResourceIdx, Vec<ActionIdx>>,
    loops: FastMap<ActionIdx, ActionIdx>,
    pub(crate) messages: Messages,
    pub(crate) recheck: Recheck,
}

impl Graph {
    /// The actions that an action waits for directly.
    pub fn inputs(&self, action: ActionIdx) -> &[ActionIdx] {
        &self.inputs[action]
    }

    pub fn actions_of(&self, resource: ResourceIdx) -> impl Iterator<Item = (ActionIdx, &Action)> {
        self.by_resource[resource].iter().map(|index| (*index, &self.actions[*index]))
    }

    /// If an action never becomes ready: a member of the loop of mandatory orderings that it waits for.
    pub fn awaited_loop(&self, action: ActionIdx) -> Option<ActionIdx> {
        self.loops.get(&action).copied()
    }

    pub fn is_empty(&self) -> bool {
        self.actions.is_empty()
    }
}
