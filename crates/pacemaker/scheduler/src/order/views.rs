//! The state of a collective's action, as derived from its parts (PG2).

use cib_model::fast_hash::FastMap;

use crate::actions::{Action, ActionIdx, Actions, Blocker, Cause, Inputs, Kind, Operation, Phase};
use crate::ids::Idx;
use crate::{NodeIdx, ResourceIdx};

/// How an action appears to the other end of an edge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct View {
    pub required: bool,
    pub runnable: bool,
}

impl View {
    pub fn own(action: &Action) -> View {
        View { required: action.is_required(), runnable: action.is_runnable() }
    }
}

/// Takes views. A collective's action has an edge to each of its parts, so without these caches the cost of a collective
/// would be the square of its size.
pub(super) struct Views<'a> {
    inputs: Inputs<'a>,
    /// For each collective, how often an action of a primitive in it has changed.
    revisions: Vec<u32>,
    /// Full views, with the revision at which they were taken.
    full: FastMap<ActionIdx, (u32, View)>,
    /// For each clone that was viewed from a node, the instances that have actions on each node.
    local_instances: FastMap<ResourceIdx, FastMap<NodeIdx, Vec<ResourceIdx>>>,
}

impl<'a> Views<'a> {
    pub fn new(inputs: Inputs<'a>) -> Views<'a> {
        let revisions = vec![0; inputs.resource_count()];
        Views { inputs, revisions, full: FastMap::default(), local_instances: FastMap::default() }
    }

    /// Notes that an action of this resource has changed.
    pub fn invalidate(&mut self, resource: Option<ResourceIdx>) {
        for collective in std::iter::successors(resource, |part| self.inputs.parent(*part)).skip(1) {
            self.revisions[collective.index()] += 1;
        }
    }

    /// The full view. Taking it updates the own state of a collective's action (PG7.3).
    pub fn full(&mut self, plan: &mut Actions, id: ActionIdx) -> View {
        let action = &plan.table[id];
        let Some(collective) = action.resource.filter(|resource| !self.inputs.is_primitive(*resource)) else {
            return View::own(action);
        };
        let revision = self.revisions[collective.index()];
        if let Some((_, view)) = self.full.get(&id).filter(|(taken, _)| *taken == revision) {
            return *view;
        }
        let view = if self.inputs.kind(collective) == Kind::Group {
            of_group(self.inputs, plan, id, collective, None)
        } else {
            let instances = viewed_instances(self.inputs, collective, action.operation);
            of_instances(self.inputs, plan, id, instances, None)
        };
        self.full.insert(id, (revision, view));
        view
    }

    /// The view from the other end of an edge (PG2.4).
    pub fn seen_from(&mut self, plan: &mut Actions, id: ActionIdx, other: ActionIdx) -> View {
        let inputs = self.inputs;
        let full = self.full(plan, id);
        let Some(clone) = plan.table[id].resource.filter(|resource| inputs.kind(*resource) == Kind::Clone)
        else {
            return full;
        };
        let Some(node) = effective_node(inputs, plan, other) else { return full };
        let by_node =
            self.local_instances.entry(clone).or_insert_with(|| instances_by_node(inputs, plan, clone));
        let local = of_instances(inputs, plan, id, by_node.get(&node).map_or(&[], Vec::as_slice), Some(node));
        // A group has nothing to stop or demote on a node without its actions, which counts as runnable (PG2.2).
        let operation = plan.table[id].operation.unframed();
        let has_idle_group = || {
            let instances = inputs.children(clone);
            operation.phase().is_some_and(Phase::lowers_role)
                && by_node.get(&node).map_or(0, Vec::len) < instances.len()
                && !inputs.is_primitive(instances[0])
                && plan.table.newest(instances[0], operation).is_some()
        };
        View { required: local.required, runnable: full.runnable || local.runnable || has_idle_group() }
    }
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

/// The operation of a part's counterpart to an action of its collective (PG2.1).
pub(super) fn counterpart(operation: Operation, in_primitive: bool) -> Option<Operation> {
    let operation = operation.unframed();
    match operation.phase() {
        Some(phase) if in_primitive => Some(phase.opening()),
        Some(_) => Some(operation),
        None => (operation == Operation::Monitor).then_some(operation),
    }
}

fn viewed_instances<'a>(
    inputs: Inputs<'a>,
    collective: ResourceIdx,
    operation: Operation,
) -> &'a [ResourceIdx] {
    match inputs.inner_clone(collective) {
        Some(clone) if operation.phase().is_some_and(Phase::concerns_promotion) => inputs.children(clone),
        _ if inputs.kind(collective) == Kind::Bundle => inputs.containers(collective),
        _ => inputs.children(collective),
    }
}

fn instances_by_node(
    inputs: Inputs<'_>,
    plan: &Actions,
    clone: ResourceIdx,
) -> FastMap<NodeIdx, Vec<ResourceIdx>> {
    let mut by_node: FastMap<NodeIdx, Vec<ResourceIdx>> = FastMap::default();
    for instance in inputs.children(clone) {
        for &primitive in inputs.members_or_self(instance) {
            let actions = plan.table.of(primitive).iter().chain(plan.table.probes(primitive));
            for node in actions.filter_map(|id| plan.table[*id].node) {
                let instances = by_node.entry(node).or_default();
                if instances.last() != Some(instance) {
                    instances.push(*instance);
                }
            }
        }
    }
    by_node
}

/// PG2.2.
fn of_group(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    id: ActionIdx,
    group: ResourceIdx,
    node: Option<NodeIdx>,
) -> View {
    let operation = plan.table[id].operation;
    let wanted = counterpart(operation, true);
    let mut view = View { required: false, runnable: true };
    for &member in inputs.children(group) {
        let Some(part) = wanted.and_then(|wanted| plan.table.newest_on(member, wanted, node)) else {
            view.runnable &= operation.phase().is_some_and(Phase::lowers_role);
            continue;
        };
        if plan.table[part].is_required() {
            view.required = true;
            plan.table[id].require(Cause::Parts);
        }
        if operation.is_closing() && !plan.table[part].is_runnable() {
            view.runnable = false;
            plan.table[id].block(Blocker::Ordering(part));
        }
    }
    view
}

/// PG2.3.
fn of_instances(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    id: ActionIdx,
    instances: &[ResourceIdx],
    node: Option<NodeIdx>,
) -> View {
    let operation = plan.table[id].operation;
    let mut view = View { required: false, runnable: false };
    for &instance in instances {
        let is_primitive = inputs.is_primitive(instance);
        let wanted = counterpart(operation, is_primitive);
        let part =
            wanted.and_then(|wanted| plan.table.newest_on(instance, wanted, node.filter(|_| is_primitive)));
        let Some(part) = part else { continue };
        let part = if is_primitive {
            View::own(&plan.table[part])
        } else {
            of_group(inputs, plan, part, instance, node)
        };
        view.required |= part.required;
        view.runnable |= part.runnable;
    }
    if view.required {
        plan.table[id].require(Cause::Parts);
    }
    if !view.runnable && node.is_none() {
        plan.table[id].block(Blocker::Parts);
    }
    view
}
