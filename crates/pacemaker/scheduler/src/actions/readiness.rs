//! What must happen to a node between the stops and the starts on it (OR5.2, OR5.3).

use std::collections::BTreeMap;

use super::Operation::{CapacityFreed, MigrateTo, Start, Stop, Unfence};
use super::{Action, Actions, Cause, Inputs, Marks, Operation, declared, fence_requests};
use crate::config::{PlacementStrategy, Requires};
use crate::{NodeIdx, ResourceIdx};

/// An event on a node that separates the resources that leave it from those that arrive.
#[derive(Default)]
struct Barrier {
    leaving: Vec<ResourceIdx>,
    arriving: Vec<(ResourceIdx, Operation)>,
}

pub(super) fn declare(inputs: Inputs<'_>, plan: &mut Actions) {
    let mut managed = plan.goals.primitives(inputs);
    managed.retain(|primitive| plan.goals[*primitive].managed);

    let mut barriers = Vec::new();
    for (node, barrier) in unfencing(inputs, plan, &managed) {
        let event = fence_requests::action(inputs, plan, node, Unfence);
        barriers.push((barrier, event, Marks::PLAIN | Marks::SAME_NODE, Marks::TRIGGER | Marks::SAME_NODE));
    }
    for (node, barrier) in capacity(inputs, &managed) {
        let freed = Action {
            node: Some(node),
            cause: Some(Cause::Utilization),
            ..Action::pseudo(None, CapacityFreed)
        };
        barriers.push((barrier, plan.table.add(freed), Marks::CAPACITY, Marks::CAPACITY));
    }
    for (barrier, event, before, after) in barriers {
        for primitive in barrier.leaving {
            declared::declare(inputs, plan, (primitive, Stop), event, before);
        }
        for arrival in barrier.arriving {
            declared::declare(inputs, plan, event, arrival, after);
        }
    }
}

/// Unfencing renews a node's access to storage, so the resources that need that access restart around it.
fn unfencing(inputs: Inputs<'_>, plan: &Actions, managed: &[ResourceIdx]) -> Vec<(NodeIdx, Barrier)> {
    let mut users = managed.to_vec();
    users.retain(|user| {
        inputs.options().uses_unfencing && inputs.resource(*user).requires == Requires::Unfencing
    });

    let mut barriers = Vec::new();
    for &node in inputs.nodes() {
        let leaving: Vec<_> =
            users.iter().copied().filter(|user| plan.goals.allows(inputs, *user, node)).collect();
        if !leaving.is_empty() {
            barriers.push((
                node,
                Barrier { arriving: leaving.iter().map(|user| (*user, Start)).collect(), leaving },
            ));
        }
    }
    barriers
}

/// Room on a node is freed before it is used, so that the node is not overloaded in between.
fn capacity(inputs: Inputs<'_>, managed: &[ResourceIdx]) -> BTreeMap<NodeIdx, Barrier> {
    let mut barriers: BTreeMap<NodeIdx, Barrier> = BTreeMap::new();
    if inputs.options().placement_strategy == PlacementStrategy::Default {
        return barriers;
    }
    for &user in managed.iter().filter(|user| !inputs.resource(**user).utilization.is_empty()) {
        for &node in inputs.active_nodes(user) {
            barriers.entry(node).or_default().leaving.push(user);
        }
        if let Some(node) = inputs.placement.node(user) {
            barriers.entry(node).or_default().arriving.extend([(user, Start), (user, MigrateTo)]);
        }
    }
    barriers
}
