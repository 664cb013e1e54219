//! Derives the actions and their edges from a plan. Each module adds one concern to a [`Draft`].

mod cleanups;
mod collectives;
mod monitors;
pub(super) mod nodes;
mod orderings;
mod probes;
pub(super) mod remote;
mod roles;

use cib_model::fast_hash::FastMap;
use cib_model::text::ms_to_s;

use super::edges::{self, Edge, Strength};
use super::{Action, ActionIdx, Graph, Work, names};
use crate::ids::IndexVec;
use crate::placement::Placement;
use crate::plan::{Access, Phase, Plan, Step};
use crate::{ClusterState, Messages, NodeIdx, Recheck, ResourceIdx};

/// The actions with which a step begins and ends. A primitive has several if it stops on several nodes.
#[derive(Default)]
struct Span {
    entries: Vec<ActionIdx>,
    exits: Vec<ActionIdx>,
}

/// A graph under construction.
struct Draft<'a> {
    state: &'a ClusterState,
    placement: &'a Placement,
    plan: &'a Plan,
    actions: IndexVec<ActionIdx, Action>,
    by_resource: IndexVec<ResourceIdx, Vec<ActionIdx>>,
    /// Only the steps that have actions.
    spans: FastMap<Step, Span>,
    edges: Vec<Edge>,
    messages: Messages,
    recheck: Recheck,
}

pub(crate) fn build(state: &ClusterState, placement: &Placement, plan: &Plan) -> Graph {
    let mut draft = Draft {
        state,
        placement,
        plan,
        actions: IndexVec::default(),
        by_resource: IndexVec::filled(Vec::new(), state.config.resources.len()),
        spans: FastMap::default(),
        edges: Vec::new(),
        messages: Messages::default(),
        recheck: plan.recheck,
    };

    // Of the actions that are ready together, the controller starts the earlier one first.
    probes::add(&mut draft);
    for &top in &state.config.top_level {
        for primitive in state.config.primitives(top) {
            roles::add(&mut draft, primitive);
            monitors::add(&mut draft, primitive);
        }
        collectives::add(&mut draft, top);
    }
    collectives::await_removed_instances(&mut draft);
    cleanups::add(&mut draft);
    orderings::add(&mut draft);
    remote::order(&mut draft);
    nodes::add(&mut draft);
    probes::order(&mut draft);
    roles::order_migrations(&mut draft);
    monitors::report_defects(&mut draft);
    nodes::report_unfenceable(&mut draft);
    draft.finish()
}

impl Draft<'_> {
    fn push(&mut self, action: Action) -> ActionIdx {
        let resource = action.resource;
        let index = self.actions.push(action);
        if let Some(resource) = resource {
            self.by_resource[resource].push(index);
        }
        index
    }

    /// Adds an action that is executed for a primitive on a node.
    fn call(&mut self, work: Work, primitive: ResourceIdx, node: NodeIdx) -> ActionIdx {
        self.push(Action { work, resource: Some(primitive), node: Some(node), is_pseudo: false })
    }

    /// Adds a pseudo-action that marks a point in the changes of a resource.
    fn milestone(&mut self, work: Work, resource: ResourceIdx) -> ActionIdx {
        self.push(Action { work, resource: Some(resource), node: None, is_pseudo: true })
    }

    /// Whether an action on the node can be executed at some point of the transition.
    fn can_reach(&self, node: NodeIdx) -> bool {
        match (self.plan.access(node), self.state.node(node).connection) {
            (Access::Reconnect, Some(connection)) => self.plan.performs(Phase::Start.of(connection)),
            (access, _) => *access == Access::Direct,
        }
    }

    fn select(&self, resource: ResourceIdx, is_wanted: impl Fn(&Action) -> bool) -> Vec<ActionIdx> {
        self.by_resource[resource].iter().copied().filter(|index| is_wanted(&self.actions[*index])).collect()
    }

    /// As [`Draft::select`], among the actions of all primitives of a resource.
    fn select_within(&self, resource: ResourceIdx, is_wanted: impl Fn(&Action) -> bool) -> Vec<ActionIdx> {
        self.state.config.primitives(resource).flat_map(|part| self.select(part, &is_wanted)).collect()
    }

    fn probes(&self, primitive: ResourceIdx) -> Vec<ActionIdx> {
        self.select(primitive, |action| matches!(action.work, Work::Probe { .. }))
    }

    fn entries(&self, step: Step) -> Vec<ActionIdx> {
        self.spans.get(&step).map(|span| span.entries.clone()).unwrap_or_default()
    }

    fn exits(&self, step: Step) -> Vec<ActionIdx> {
        self.spans.get(&step).map(|span| span.exits.clone()).unwrap_or_default()
    }

    /// Makes each action of `then` wait for each of `first`.
    fn order(&mut self, first: &[ActionIdx], then: &[ActionIdx], strength: Strength) {
        for &first in first {
            for &then in then {
                if first != then {
                    self.edges.push(Edge { strength, first, then });
                }
            }
        }
    }

    fn require(&mut self, first: &[ActionIdx], then: &[ActionIdx]) {
        self.order(first, then, Strength::Required);
    }

    fn order_steps(&mut self, first: Step, then: Step, strength: Strength) {
        if first != then && self.spans.contains_key(&first) {
            self.order(&self.exits(first), &self.entries(then), strength);
        }
    }

    /// Orders those of the steps that have actions one after another.
    fn chain(&mut self, steps: impl IntoIterator<Item = Step>, strength: Strength) {
        let steps: Vec<_> = steps.into_iter().filter(|step| self.spans.contains_key(step)).collect();
        for pair in steps.windows(2) {
            self.order_steps(pair[0], pair[1], strength);
        }
    }

    fn finish(mut self) -> Graph {
        self.propose_rechecks();
        let (inputs, loops) = edges::resolve(self.actions.len(), self.edges, &mut self.messages);
        if let Some(&member) = loops.values().min() {
            let label = names::label(self.state, &self.actions[member]);
            self.messages.situation(format!(
                "Some actions cannot run because mandatory orderings form a loop that includes {label}"
            ));
        }
        Graph {
            actions: self.actions,
            inputs,
            by_resource: self.by_resource,
            loops,
            messages: self.messages,
            recheck: self.recheck,
        }
    }

    /// The scheduler has to run again when a shutdown lock ends, or when a rule changes what an operation runs with.
    fn propose_rechecks(&mut self) {
        let state = self.state;
        let limit_s = i64::from(ms_to_s(state.config.options.shutdown_lock_limit_ms));
        if limit_s > 0 {
            for lock in self
                .placement
                .decision_order()
                .iter()
                .filter_map(|primitive| state.effective_lock(*primitive))
            {
                self.recheck.propose(lock.since_s.saturating_add(limit_s + 1));
            }
        }

        let cib = &state.config.cib;
        let date = cib.key("date_expression");
        if !cib
            .root_element()
            .child("configuration")
            .is_some_and(|all| all.descendants().any(|element| cib.is_named(element.id(), date)))
        {
            return;
        }
        for action in self.actions.iter() {
            let Some((resource, node)) = action.resource.zip(action.node) else { continue };
            let (task, interval_ms) = action.operation();
            state.operation_settings(resource, &task, interval_ms, Some(node), &mut self.recheck);
            state.operation_parameters(resource, &task, interval_ms, node, &mut self.recheck);
            state.parameters(resource, Some(node), &mut self.recheck);
        }
    }
}
