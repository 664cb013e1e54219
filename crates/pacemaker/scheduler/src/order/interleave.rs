//! Pairs the instances of interleaved clones and bundles (PG4.2 to PG4.4).

use cib_model::fast_hash::FastMap;

use super::parts::counterpart;
use crate::actions::{self, ActionIdx, Actions, Blocker, Edge, Inputs, Marks, Operation, Phase, only};
use crate::{NodeIdx, ResourceIdx};

/// The marks that an interleaved edge hands on to the pairs of instances.
const PAIRED: Marks =
    Marks::TRIGGER.union(Marks::GATE).union(Marks::ONE_WAY).union(Marks::UNWIND).union(Marks::PLAIN);

/// For the two ends of each edge between partners, the edge between their collectives.
pub(super) type Pairs = FastMap<(ActionIdx, ActionIdx), Edge>;

/// Orders each instance with its partner, and leaves an instance that lacks a partner which it needs without a node.
///
/// That can deprive other instances of their partners. Each round therefore judges all edges by the same placement, and the
/// next one repeats those whose clones have changed.
pub(super) fn pair_instances(inputs: Inputs<'_>, plan: &mut Actions) -> Pairs {
    let mut pairs = Pairs::default();
    let edges = plan.edges.iter().map(|(_, edge)| *edge);
    let interleaved: Vec<Edge> =
        edges.filter(|edge| applies(inputs, plan, edge) && edge.marks.intersects(PAIRED)).collect();
    let mut round = interleaved.clone();
    while !round.is_empty() {
        let mut partners = Partners::default();
        let mut stranded: Vec<_> =
            round.iter().flat_map(|edge| pair(inputs, plan, &mut partners, &mut pairs, edge, true)).collect();
        stranded.sort_unstable();

        let mut changed = Vec::new();
        for (instance, needed) in stranded {
            for &primitive in inputs.members_or_self(&instance) {
                if plan.goals[primitive].node.is_some() {
                    changed.push(inputs.parent(instance));
                }
                actions::unassign(plan, primitive, Blocker::NoPartner(needed));
            }
        }
        changed.dedup();
        round.clone_from(&interleaved);
        round.retain(|edge| changed.contains(&plan.table[edge.first].resource));
    }

    // An instance without a node may take any partner. One that is about to lose its node would make it count as restarting.
    let mut partners = Partners::default();
    for edge in &interleaved {
        pair(inputs, plan, &mut partners, &mut pairs, edge, false);
    }
    pairs
}

/// Adds the edges for the instances that are `placed` on a node, or for the others.
/// Returns the instances that cannot run, each with the collective that has no partner for it.
fn pair(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    partners: &mut Partners,
    pairs: &mut Pairs,
    edge: &Edge,
    placed: bool,
) -> Vec<(ResourceIdx, ResourceIdx)> {
    let mut stranded = Vec::new();
    let [first, then] = [edge.first, edge.then].map(|end| plan.table[end]);
    let (Some(earlier), Some(later)) = (first.resource, then.resource) else { return stranded };
    let basis = Basis::after(first.operation);
    let needs_partner = basis == Basis::Assigned && edge.marks.intersects(Marks::TRIGGER | Marks::GATE);
    for &instance in plan.goals.instances(inputs, later) {
        let Some(partner) = partners.find(inputs, plan, instance, earlier, basis) else {
            stranded.extend(needs_partner.then_some((instance, earlier)));
            continue;
        };
        if placed == plan.goals.only_node(inputs, instance).is_some()
            && let Some(first) = first_in(inputs, plan, partner, first.operation)
            && let Some(then) = then_in(inputs, plan, instance, then.operation)
        {
            plan.edges.push(first, then, edge.marks & PAIRED);
            pairs.insert((first, then), *edge);
        }
    }
    stranded
}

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
}

/// Whether an edge acts on pairs of instances.
pub(super) fn applies(inputs: Inputs<'_>, plan: &Actions, edge: &Edge) -> bool {
    let Edge { first, then, .. } = *edge;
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
fn first_in(inputs: Inputs<'_>, plan: &Actions, partner: ResourceIdx, first: Operation) -> Option<ActionIdx> {
    let bundled = inputs.bundled_primitive(partner).filter(|_| first.phase() != Some(Phase::Stop));
    plan.table.newest(bundled.unwrap_or(partner), counterpart(first, inputs.is_primitive(partner))?)
}

/// The action of an instance that stands for the then of the collectives' edge.
fn then_in(inputs: Inputs<'_>, plan: &Actions, instance: ResourceIdx, then: Operation) -> Option<ActionIdx> {
    let bundled =
        inputs.bundled_primitive(instance).filter(|_| then.phase().is_some_and(Phase::concerns_promotion));
    plan.table.newest(bundled.unwrap_or(instance), then)
}
