//! Pairs the instances of interleaved clones and bundles (PG4.2 to PG4.4).
//!
//! The instances that keep their nodes are the largest set in which each has the partners that it needs. The edges between
//! instances are those between their collectives, mapped through the partnerships.

use std::cmp::Reverse;

use cib_model::fast_hash::FastMap;

use super::implications::{Implications, Statement};
use super::parts::counterpart;
use crate::actions::{self, ActionIdx, Actions, Blocker, Edge, Inputs, Marks, Operation, Phase, only};
use crate::ids::Idx;
use crate::{NodeIdx, ResourceIdx};

/// The marks that an interleaved edge hands on to the pairs of instances.
const PAIRED: Marks =
    Marks::TRIGGER.union(Marks::GATE).union(Marks::ONE_WAY).union(Marks::UNWIND).union(Marks::PLAIN);

/// For the two ends of each edge between partners, the edge between their collectives.
pub(super) type Pairs = FastMap<(ActionIdx, ActionIdx), Edge>;

/// An interleaved edge, with the collectives at its ends.
struct Coupling {
    edge: Edge,
    earlier: ResourceIdx,
    later: ResourceIdx,
    basis: Basis,
}

/// The statement that an instance cannot run for lack of a partner.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Stranded(ResourceIdx);

impl Statement for Stranded {
    fn slot(self) -> usize {
        self.0.index()
    }
}

/// Orders each instance with its partner, and leaves an instance that lacks a partner which it needs without a node.
pub(super) fn pair_instances(inputs: Inputs<'_>, plan: &mut Actions) -> Pairs {
    let couplings: Vec<Coupling> =
        plan.edges.iter().filter_map(|(_, edge)| Coupling::of(inputs, plan, edge)).collect();
    let stranded = stranded(inputs, plan, &couplings);

    // A placed instance stays ordered with a partner that loses its node. An instance without a node may take any partner, and
    // must not take such a one, which would make it count as restarting.
    let mut links = Vec::new();
    if !stranded.is_empty() {
        links =
            links_of(inputs, plan, &couplings, |instance| plan.goals.only_node(inputs, instance).is_some());
    }
    for (Stranded(instance), Reverse(needed)) in stranded {
        for &primitive in inputs.members_or_self(&instance) {
            actions::unassign(plan, primitive, Blocker::NoPartner(needed));
        }
    }
    links.extend(links_of(inputs, plan, &couplings, |_| true));

    for &((first, then), whole) in &links {
        plan.edges.push(first, then, whole.marks & PAIRED);
    }
    links.into_iter().collect()
}

impl Coupling {
    fn of(inputs: Inputs<'_>, plan: &Actions, edge: &Edge) -> Option<Coupling> {
        if !applies(inputs, plan, edge) || !edge.marks.intersects(PAIRED) {
            return None;
        }
        Some(Coupling {
            edge: *edge,
            earlier: plan.table[edge.first].resource?,
            later: plan.table[edge.then].resource?,
            basis: Basis::after(plan.table[edge.first].operation),
        })
    }

    fn requires_partner(&self) -> bool {
        self.basis == Basis::Assigned && self.edge.marks.intersects(Marks::TRIGGER | Marks::GATE)
    }
}

/// An instance is stranded if all its candidates in a required collective are, which includes having none (PG4.4).
/// Each comes with that collective, or with the first of several.
fn stranded(
    inputs: Inputs<'_>,
    plan: &Actions,
    couplings: &[Coupling],
) -> Vec<(Stranded, Reverse<ResourceIdx>)> {
    let mut partners = Partners::default();
    let mut known = Implications::new(inputs.state.config.resources.len(), Vec::new());
    for coupling in couplings.iter().filter(|coupling| coupling.requires_partner()) {
        for &instance in plan.goals.instances(inputs, coupling.later) {
            let candidates = partners.candidates(inputs, plan, instance, coupling.earlier, coupling.basis);
            let premises: Vec<Stranded> = candidates.map(Stranded).collect();
            known.all(&premises, Stranded(instance), Reverse(coupling.earlier));
        }
    }
    known.conclude()
}

/// The pairs of actions that order the selected instances with their partners, each with the edge that it stands for (PG4.3).
fn links_of(
    inputs: Inputs<'_>,
    plan: &Actions,
    couplings: &[Coupling],
    is_selected: impl Fn(ResourceIdx) -> bool,
) -> Vec<((ActionIdx, ActionIdx), Edge)> {
    let mut partners = Partners::default();
    let mut links = Vec::new();
    for &Coupling { edge, earlier, later, basis } in couplings {
        for &instance in plan.goals.instances(inputs, later) {
            if is_selected(instance)
                && let Some(partner) = partners.find(inputs, plan, instance, earlier, basis)
                && let Some(first) = first_in(inputs, plan, partner, plan.table[edge.first].operation)
                && let Some(then) = then_in(inputs, plan, instance, plan.table[edge.then].operation)
            {
                links.push(((first, then), edge));
            }
        }
    }
    links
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
pub(super) struct Partners(FastMap<(ResourceIdx, Basis), FastMap<NodeIdx, Vec<ResourceIdx>>>);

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
        self.candidates(inputs, plan, instance, collective, basis).next()
    }

    /// The instances of `collective` that could be the partner, best first (PG4.2).
    fn candidates(
        &mut self,
        inputs: Inputs<'_>,
        plan: &Actions,
        instance: ResourceIdx,
        collective: ResourceIdx,
        basis: Basis,
    ) -> impl Iterator<Item = ResourceIdx> {
        let by_node = &*self.0.entry((collective, basis)).or_insert_with(|| {
            let mut by_node: FastMap<NodeIdx, Vec<ResourceIdx>> = FastMap::default();
            for candidate in plan.goals.instances(inputs, collective) {
                let mut parts = inputs.members_or_self(candidate).iter().chain([candidate]);
                if !parts.any(|part| plan.goals[*part].blocked)
                    && let Some(node) = basis.node(inputs, plan, *candidate)
                {
                    by_node.entry(node).or_default().push(*candidate);
                }
            }
            by_node
        });

        let nodes = match basis.node(inputs, plan, instance) {
            _ if by_node.is_empty() => Vec::new(),
            Some(node) => vec![node],
            None => inputs.ranked_nodes(instance),
        };
        nodes.into_iter().filter_map(|node| by_node.get(&node)).flatten().copied()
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
