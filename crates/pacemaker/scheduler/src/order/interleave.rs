//! Pairs the instances of interleaved clones and bundles (PG4.2, PG4.3).

use cib_model::fast_hash::FastMap;

use super::views::counterpart;
use crate::actions::{ActionIdx, Actions, Inputs, Operation, Phase, only};
use crate::{NodeIdx, ResourceIdx};

/// Which nodes of two instances are compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Basis {
    Current,
    Assigned,
}

impl Basis {
    pub fn after(first: Operation) -> Basis {
        match first.unframed() {
            Operation::Stopped | Operation::Demoted => Basis::Current,
            _ => Basis::Assigned,
        }
    }

    fn node(self, inputs: Inputs<'_>, plan: &Actions, instance: ResourceIdx) -> Option<NodeIdx> {
        match self {
            Basis::Assigned => plan.goals.only_node(inputs, instance),
            Basis::Current => {
                let members = inputs.members_or_self(&instance).iter();
                only(members.flat_map(|member| inputs.active_nodes(*member)).copied())
            }
        }
    }
}

/// Finds partners, with an index by node for each collective that is asked about.
#[derive(Default)]
pub(super) struct Partners(FastMap<(ResourceIdx, Basis), FastMap<NodeIdx, ResourceIdx>>);

impl Partners {
    /// The instance of `collective` that `instance` is paired with.
    pub fn find(
        &mut self,
        inputs: Inputs<'_>,
        plan: &Actions,
        instance: ResourceIdx,
        collective: ResourceIdx,
        basis: Basis,
    ) -> Option<ResourceIdx> {
        let by_node = self.0.entry((collective, basis)).or_insert_with(|| {
            let mut by_node = FastMap::default();
            for candidate in plan.goals.instances(inputs, collective) {
                let mut parts = inputs.members_or_self(candidate).iter().chain([candidate]);
                if !parts.any(|part| plan.goals[*part].blocked)
                    && let Some(node) = basis.node(inputs, plan, *candidate)
                {
                    by_node.entry(node).or_insert(*candidate);
                }
            }
            by_node
        });
        if by_node.is_empty() {
            return None;
        }
        match basis.node(inputs, plan, instance) {
            Some(node) => by_node.get(&node).copied(),
            None => inputs.ranked_nodes(instance).iter().find_map(|node| by_node.get(node)).copied(),
        }
    }

    /// Notes that an instance of this collective has lost its node.
    pub fn invalidate(&mut self, collective: ResourceIdx) {
        self.0.remove(&(collective, Basis::Assigned));
    }
}

/// Whether an edge between these actions acts on pairs of instances.
pub(super) fn applies(inputs: Inputs<'_>, plan: &Actions, first: ActionIdx, then: ActionIdx) -> bool {
    let (Some(earlier), Some(later)) = (plan.table[first].resource, plan.table[then].resource) else {
        return false;
    };
    let is_inverse = matches!(plan.table[then].operation, Operation::Stop | Operation::Demote);
    earlier != later
        && inputs.has_instances(earlier)
        && inputs.has_instances(later)
        && inputs.resource(if is_inverse { earlier } else { later }).interleave
}

/// The action of a partner that stands for the first of the collectives' edge.
pub(super) fn first_in(
    inputs: Inputs<'_>,
    plan: &Actions,
    partner: ResourceIdx,
    first: Operation,
) -> Option<ActionIdx> {
    let bundled = inputs.bundled_primitive(partner).filter(|_| first.phase() != Some(Phase::Stop));
    plan.table.newest(bundled.unwrap_or(partner), counterpart(first, inputs.is_primitive(partner))?)
}

/// The action of an instance that stands for the then of the collectives' edge.
pub(super) fn then_in(
    inputs: Inputs<'_>,
    plan: &Actions,
    instance: ResourceIdx,
    then: Operation,
) -> Option<ActionIdx> {
    let bundled =
        inputs.bundled_primitive(instance).filter(|_| then.phase().is_some_and(Phase::concerns_promotion));
    plan.table.newest(bundled.unwrap_or(instance), then)
}
