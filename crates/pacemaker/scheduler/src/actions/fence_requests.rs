//! The fencing and unfencing actions of each node (FN1, FN4, FN5).

use cib_model::fast_hash::FastMap;

use super::{Action, ActionIdx, Actions, Cause, Detail, Inputs, Marks, Operation};
use crate::config::Requires;
use crate::ids::Idx;
use crate::observed::FenceReason;
use crate::observed::fencing::{Effect, Standing};
use crate::{NodeIdx, ResourceIdx, digest};

/// The details of a fencing or unfencing action.
#[derive(Debug, Clone, Default)]
pub struct Fencing {
    /// The first reason given. A required action has none if only a device's digest has changed (FN5.2).
    pub reason: Option<FenceReason>,
    /// The digests of the unfencing devices, which the node stores so that a later change is noticed (FN5.1).
    pub(crate) full_digests: String,
    pub(crate) public_digests: String,
}

/// Finds the actions that exist.
#[derive(Debug, Default)]
pub(super) struct Register {
    actions: FastMap<(NodeIdx, Operation), ActionIdx>,
    /// The devices of FN5.1, and whether they are in the resource order that placement left.
    devices: Option<(Vec<ResourceIdx>, bool)>,
}

/// A node's action for `reboot`, `off` or `on`, which is added if necessary (FN1.3).
pub(super) fn action(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    node: NodeIdx,
    operation: Operation,
) -> ActionIdx {
    find_or_add(inputs, plan, node, operation, inputs.resource_count(), true)
}

/// A new action has the digests of the devices among the first `resource_count` resources. With `may_demand`, a
/// changed digest demands it (FN5.2).
fn find_or_add(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    node: NodeIdx,
    operation: Operation,
    resource_count: usize,
    may_demand: bool,
) -> ActionIdx {
    if let Some(id) = plan.fencing.actions.get(&(node, operation)) {
        return *id;
    }
    let id = plan.table.add(Action::new(None, operation, Some(node)));
    plan.fencing.actions.insert((node, operation), id);
    let mut fencing = Fencing::default();
    for device in unfencing_devices(inputs, plan).into_iter().filter(|device| device.index() < resource_count)
    {
        if add_digests(inputs, plan, device, node, &mut fencing)
            && may_demand
            && plan.goals.can_be_fenced(inputs, node)
        {
            plan.table[id].require(Cause::DefinitionChange);
        }
    }
    plan.table.set_detail(id, Detail::Fencing(fencing));
    id
}

/// A node's action for the cluster's `fencing-action`.
pub(super) fn fencing(inputs: Inputs<'_>, plan: &mut Actions, node: NodeIdx) -> ActionIdx {
    action(inputs, plan, node, fencing_operation(inputs))
}

fn fencing_operation(inputs: Inputs<'_>) -> Operation {
    let is_off = inputs.options().text("fencing-action").is_some_and(|text| text.eq_ignore_ascii_case("off"));
    if is_off { Operation::PowerOff } else { Operation::Reboot }
}

fn give_reason(plan: &mut Actions, id: ActionIdx, reason: FenceReason) {
    if let Some(Detail::Fencing(fencing)) = plan.table.detail_mut(id) {
        fencing.reason.get_or_insert(reason);
    }
}

/// Gives a node's fencing a reason, without making it required yet.
pub(super) fn propose(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    node: NodeIdx,
    reason: FenceReason,
    resource_count: usize,
    may_demand: bool,
) {
    let id = find_or_add(inputs, plan, node, fencing_operation(inputs), resource_count, may_demand);
    give_reason(plan, id, reason);
}

/// Requires a fencing or unfencing, provided that this partition can carry it out (FN1.3).
pub(super) fn demand(inputs: Inputs<'_>, plan: &mut Actions, id: ActionIdx, reason: FenceReason) {
    give_reason(plan, id, reason);
    if plan.table[id].node.is_some_and(|node| plan.goals.can_be_fenced(inputs, node)) {
        plan.table[id].require(Cause::Fencing);
    }
}

/// Makes a node one that is to be fenced (FN1.1).
pub(super) fn request(inputs: Inputs<'_>, plan: &mut Actions, node: NodeIdx, reason: FenceReason) {
    let goals = &mut plan.goals;
    let standing = Standing {
        unclean: goals.nodes[node].unclean,
        needs_reset: goals.nodes[node].needs_reset,
        can_be_fenced: &|| goals.can_be_fenced(inputs, node),
        is_managed: &|resource| goals[resource].managed,
        has_failed: &|resource| goals[resource].failed,
    };
    let effect = Effect::of(inputs.state, node, &standing, &reason);
    goals.nodes[node].needs_reset |= effect.needs_reset;
    goals.nodes[node].unclean |= effect.unclean;
    if let Some(resource) = effect.fails {
        goals[resource].failed = true;
        goals[resource].must_stop = true;
    }
    if let Some(warning) = effect.warning {
        plan.messages.situation(warning);
    }
    if effect.unclean {
        propose(inputs, plan, node, reason, inputs.resource_count(), true);
    }
}

/// Whether the node has recorded an unfencing (FN4.1).
fn is_unfenced(inputs: Inputs<'_>, node: NodeIdx) -> bool {
    inputs.state.node_state(node).attribute("#node-unfenced").is_some_and(|value| value != "0")
}

/// Lets a start or probe wait for the unfencing of its node, if its resource needs that (FN4.2).
pub(super) fn unfence_before(inputs: Inputs<'_>, plan: &mut Actions, id: ActionIdx, marks: Marks) {
    let (Some(resource), Some(node)) = (plan.table[id].resource, plan.table[id].node) else { return };
    let resource = inputs.resource(resource);
    if resource.requires == Requires::Unfencing
        || (resource.is_fence_device && inputs.options().uses_unfencing)
    {
        let unfencing = action(inputs, plan, node, Operation::Unfence);
        plan.edges.add(unfencing, id, marks);
        if plan.goals.nodes[node].is_fit() && !is_unfenced(inputs, node) {
            demand(
                inputs,
                plan,
                unfencing,
                FenceReason::RequiredBy(resource.id.clone(), plan.table.task(id)),
            );
        }
    }
}

/// Lets the unfencing of a node wait for a stop there, if the resource requires unfencing (FN4.3).
pub(super) fn unfence_after(inputs: Inputs<'_>, plan: &mut Actions, stop: ActionIdx) {
    let (Some(resource), Some(node)) = (plan.table[stop].resource, plan.table[stop].node) else { return };
    let resource = inputs.resource(resource);
    if resource.requires == Requires::Unfencing {
        let unfencing = action(inputs, plan, node, Operation::Unfence);
        plan.edges.add(stop, unfencing, Marks::UNWIND);
        if !is_unfenced(inputs, node) {
            plan.messages.error(format!(
                "Stopping {} until {} can be unfenced",
                resource.id,
                inputs.state.node_name(node)
            ));
        }
    }
}

/// Unfences again after a device has changed, because the node's access was granted under the old definition (FN4.4).
pub(super) fn unfence_for_change(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    resource: ResourceIdx,
    found_on: NodeIdx,
    reason: &FenceReason,
) {
    if !inputs.options().uses_unfencing || !inputs.resource(resource).is_fence_device {
        return;
    }
    let is_local = plan.goals.nodes[found_on].is_fit();
    for &node in if is_local { std::slice::from_ref(&found_on) } else { inputs.nodes() } {
        if is_local || (plan.goals.nodes[node].is_fit() && plan.goals.allows(inputs, resource, node)) {
            let unfencing = action(inputs, plan, node, Operation::Unfence);
            demand(inputs, plan, unfencing, reason.clone());
        }
    }
}

/// The fence devices that provide unfencing (FN5.1).
fn unfencing_devices(inputs: Inputs<'_>, plan: &mut Actions) -> Vec<ResourceIdx> {
    if !inputs.options().uses_unfencing {
        return Vec::new();
    }
    let unfences = |device: &ResourceIdx| {
        let device = inputs.resource(*device);
        device.is_fence_device
            && device.meta.get("provides").is_some_and(|value| value.eq_ignore_ascii_case("unfencing"))
    };
    let (goals, cached) = (&plan.goals, &mut plan.fencing.devices);
    cached.take_if(|(_, is_placed)| *is_placed != goals.is_placed);
    let find = || (goals.primitives(inputs).into_iter().rev().filter(unfences).collect(), goals.is_placed);
    cached.get_or_insert_with(find).0.clone()
}

/// Appends a device's digests, and returns whether the device has changed since the node was unfenced (FN5).
fn add_digests(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    device: ResourceIdx,
    node: NodeIdx,
    fencing: &mut Fencing,
) -> bool {
    let state = inputs.state;
    let (id, name) = (&state.resource(device).id, state.node_name(node));
    let agent = state.resource(device).agent().kind.as_deref().unwrap_or_default();
    let digests = digest::of_device(state, device, node, &mut plan.recheck);
    let [full, public] = [digests.full, digests.public].map(|digest| format!("{id}:{agent}:{digest}"));
    fencing.full_digests.extend([full.as_str(), ","]);
    fencing.public_digests.extend([public.as_str(), ","]);
    let observed = state.node_state(node);
    if observed.attribute("#digests-all").is_none_or(|stored| stored.contains(&full)) {
        return false;
    }
    if observed.attribute("#digests-secure").is_some_and(|stored| stored.contains(&public)) {
        plan.notes.push(format!("Only 'private' parameters to {id} for unfencing {name} changed"));
        return false;
    }
    if state.config.settings.sanitized {
        plan.notes.push(format!("Parameters to {id} for unfencing {name} changed, try '{public}'"));
    }
    plan.notes.push(format!("notice: Unfencing node {name} because the definition of {id} changed"));
    true
}
