//! The store of all actions, with an index by resource.

use std::ops::{Index, IndexMut};
use std::sync::Arc;

use base::Task;
use cib_model::fast_hash::FastMap;
use cib_model::text::{Str, Table};

use super::operation::Operations;
use super::{Action, ActionIdx, Fencing, Operation};
use crate::ids::Idx;
use crate::{NodeIdx, ResourceIdx};

/// Facts that only a few actions have.
#[derive(Debug, Clone)]
pub enum Detail {
    Fencing(Fencing),
    /// Either half of a live migration.
    Migration {
        source: NodeIdx,
        target: NodeIdx,
    },
    /// `was_in_effect`: the recurring operation was an action before it was cancelled (RO4.1).
    Cancellation {
        was_in_effect: bool,
        call_id: Option<i64>,
    },
    /// An action that gets the variables of NT3. A notification also names the first step that requested it.
    Notified {
        step: Option<ActionIdx>,
        variables: Arc<Table>,
    },
    Threshold {
        name: Str,
        votes: usize,
    },
}

/// The actions of one resource, oldest first. Probes are apart because there can be one for each node.
#[derive(Debug, Clone, Default)]
struct Owned {
    probes: Vec<ActionIdx>,
    others: Vec<ActionIdx>,
}

/// All actions, including those that are optional or cannot run.
#[derive(Debug)]
pub struct ActionTable {
    actions: Vec<Action>,
    by_resource: Vec<Owned>,
    details: FastMap<ActionIdx, Detail>,
    pub(crate) operations: Operations,
}

impl ActionTable {
    pub(crate) fn new(resources: usize) -> ActionTable {
        ActionTable {
            actions: Vec::new(),
            by_resource: vec![Owned::default(); resources],
            details: FastMap::default(),
            operations: Operations::default(),
        }
    }

    pub(crate) fn add(&mut self, action: Action) -> ActionIdx {
        let id = ActionIdx::new(self.actions.len());
        if let Some(resource) = action.resource {
            let owned = &mut self.by_resource[resource.index()];
            if action.is_probe() { &mut owned.probes } else { &mut owned.others }.push(id);
        }
        self.actions.push(action);
        id
    }

    /// The actions that exist now, oldest first.
    pub fn ids(&self) -> impl DoubleEndedIterator<Item = ActionIdx> + ExactSizeIterator + use<> {
        (0..self.actions.len()).map(ActionIdx::new)
    }

    /// A resource's actions other than probes, oldest first.
    pub fn of(&self, resource: ResourceIdx) -> &[ActionIdx] {
        &self.by_resource[resource.index()].others
    }

    pub fn probes(&self, resource: ResourceIdx) -> &[ActionIdx] {
        &self.by_resource[resource.index()].probes
    }

    /// The actions with this key, oldest first.
    pub(crate) fn with_key(
        &self,
        resource: ResourceIdx,
        operation: Operation,
        interval_ms: u32,
    ) -> impl DoubleEndedIterator<Item = ActionIdx> {
        let is_probe = operation == Operation::Monitor && interval_ms == 0;
        let candidates = if is_probe { self.probes(resource) } else { self.of(resource) };
        candidates.iter().copied().filter(move |id| {
            is_probe || (self[*id].operation == operation && self[*id].interval_ms == interval_ms)
        })
    }

    /// A resource's non-recurring actions with this operation, oldest first.
    pub fn matching(
        &self,
        resource: ResourceIdx,
        operation: Operation,
    ) -> impl DoubleEndedIterator<Item = ActionIdx> {
        self.with_key(resource, operation, 0)
    }

    /// The action that a request refers to (AC1.3): the oldest with this key whose node does not contradict `node`.
    pub(crate) fn find(
        &self,
        resource: ResourceIdx,
        operation: Operation,
        interval_ms: u32,
        node: Option<NodeIdx>,
    ) -> Option<ActionIdx> {
        let fits = |id: &ActionIdx| node.is_none() || self[*id].node.is_none() || self[*id].node == node;
        self.with_key(resource, operation, interval_ms).find(fits)
    }

    /// A resource's non-recurring action with this operation on exactly this node.
    pub fn on(&self, resource: ResourceIdx, operation: Operation, node: NodeIdx) -> Option<ActionIdx> {
        self.matching(resource, operation).find(|id| self[*id].node == Some(node))
    }

    /// A resource's newest action with the name of this operation, whatever its interval.
    pub fn newest(&self, resource: ResourceIdx, operation: Operation) -> Option<ActionIdx> {
        let fits = |id: &ActionIdx| {
            let action = &self[*id];
            action.operation.has_same_name(operation) && !action.is_cancellation()
        };
        let probes = if operation == Operation::Monitor { self.probes(resource) } else { &[] };
        self.of(resource).iter().copied().rfind(fits).max(probes.iter().copied().rfind(fits))
    }

    pub fn detail(&self, id: ActionIdx) -> Option<&Detail> {
        self.details.get(&id)
    }

    pub(crate) fn detail_mut(&mut self, id: ActionIdx) -> Option<&mut Detail> {
        self.details.get_mut(&id)
    }

    pub(crate) fn set_detail(&mut self, id: ActionIdx, detail: Detail) {
        self.details.insert(id, detail);
    }

    /// What the action does, by the name that the controller knows.
    pub fn task(&self, id: ActionIdx) -> Task {
        if self[id].is_cancellation() { Task::Cancel } else { self.operations.task(self[id].operation) }
    }
}

impl Index<ActionIdx> for ActionTable {
    type Output = Action;

    fn index(&self, id: ActionIdx) -> &Action {
        &self.actions[id.index()]
    }
}

impl IndexMut<ActionIdx> for ActionTable {
    fn index_mut(&mut self, id: ActionIdx) -> &mut Action {
        &mut self.actions[id.index()]
    }
}
