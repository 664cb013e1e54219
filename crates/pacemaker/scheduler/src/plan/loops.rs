//! Relaxes two kinds of mandatory orderings if they are part of a loop.
//!
//! A loop cannot be obeyed, and stalls the stop of a failed member. Pacemaker does not enforce these two kinds, so a working
//! cluster can contain them. Outside a loop they are enforced.

use std::collections::{BTreeMap, BTreeSet};

use super::{Phase, Step};
use crate::constraints::{Ordering, OrderingKind};
use crate::placement::Placement;
use crate::{ClusterState, Messages, ResourceIdx, Role};

/// The starts and promotions that have to follow each step.
struct Successors(BTreeMap<Step, Vec<Step>>);

impl Successors {
    fn of(orderings: &[Ordering]) -> Successors {
        let mut all = BTreeMap::<_, Vec<_>>::new();
        for (first, then) in orderings.iter().filter(|ordering| is_lasting(ordering)).flat_map(pairs) {
            all.entry(first).or_default().push(then);
            if first.phase == Phase::Promote {
                all.entry(Phase::Start.of(first.resource)).or_default().push(first);
            }
        }

        // Only the steps in or behind a loop are kept, so that a correct configuration needs no search.
        let mut inputs = BTreeMap::<Step, usize>::new();
        for &then in all.values().flatten() {
            *inputs.entry(then).or_default() += 1;
        }
        let mut ready: Vec<_> = all.keys().copied().filter(|step| !inputs.contains_key(step)).collect();
        while let Some(step) = ready.pop() {
            for then in all.remove(&step).unwrap_or_default() {
                let count = inputs.entry(then).or_default();
                *count -= 1;
                if *count == 0 {
                    ready.push(then);
                }
            }
        }
        Successors(all)
    }

    /// An alternative that is in a loop of its own counts too. It cannot stop, so its dependent need not.
    fn is_in_loop(&self, ordering: &Ordering) -> bool {
        let later = self.after(ordering.then_phase.of(ordering.then));
        pairs(ordering).any(|(first, _)| {
            later.contains(&first) || (ordering.at_least.is_some() && self.after(first).contains(&first))
        })
    }

    fn after(&self, origin: Step) -> BTreeSet<Step> {
        let mut reached = BTreeSet::new();
        let mut unvisited = vec![origin];
        while let Some(step) = unvisited.pop() {
            for &next in self.0.get(&step).into_iter().flatten() {
                if reached.insert(next) {
                    unvisited.push(next);
                }
            }
        }
        reached
    }
}

fn pairs(ordering: &Ordering) -> impl Iterator<Item = (Step, Step)> {
    let others = ordering.first.iter().filter(|first| **first != ordering.then);
    others.map(|first| (ordering.first_phase.of(*first), ordering.then_phase.of(ordering.then)))
}

fn is_lasting(ordering: &Ordering) -> bool {
    ordering.kind == OrderingKind::Mandatory
        && ordering.is_symmetrical
        && ordering.first_phase.raises_role()
        && ordering.then_phase.raises_role()
}

/// Whether the dependent is running, and one of its alternatives is a group.
fn relies_on_group(state: &ClusterState, ordering: &Ordering) -> bool {
    let mut parts = ordering.first.iter().flat_map(|first| state.config.subtree(*first));
    ordering.at_least.is_some()
        && state.config.primitives(ordering.then).any(|primitive| state.role(primitive) > Role::Stopped)
        && parts.any(|part| state.resource(part).as_group().is_some())
}

/// Only such a prerequisite is released from its dependent. A healthy one would stop for the loop, and not start again.
fn is_going_down(state: &ClusterState, placement: &Placement, resource: ResourceIdx) -> bool {
    state.config.primitives(resource).any(|primitive| state.resource_state(primitive).failed)
        || state.config.primitives(resource).all(|primitive| placement.node(primitive).is_none())
}

pub(super) fn relax(
    state: &ClusterState,
    placement: &Placement,
    orderings: &mut Vec<Ordering>,
    messages: &mut Messages,
) {
    let requires_all = |ordering: &Ordering| ordering.at_least.is_none();
    // A serialization does not say which resource comes first, so it repeats no ordering.
    let weaker: BTreeSet<_> = orderings
        .iter()
        .filter(|ordering| ordering.kind != OrderingKind::Serialize)
        .filter(|ordering| requires_all(ordering) && !is_lasting(ordering))
        .flat_map(pairs)
        .filter(|(first, _)| is_going_down(state, placement, first.resource))
        .collect();
    let is_candidate = |ordering: &Ordering| {
        let has_weaker_twin = requires_all(ordering) && pairs(ordering).any(|pair| weaker.contains(&pair));
        is_lasting(ordering) && (has_weaker_twin || relies_on_group(state, ordering))
    };
    if !orderings.iter().any(is_candidate) {
        return;
    }

    let successors = Successors::of(orderings);
    let relaxed: Vec<_> = orderings
        .extract_if(.., |ordering| is_candidate(ordering) && successors.is_in_loop(ordering))
        .collect();
    for ordering in relaxed {
        if requires_all(&ordering) {
            for (first, then) in pairs(&ordering) {
                let single = Ordering { first: vec![first.resource], ..ordering };
                let yields = weaker.contains(&(first, then)) && successors.is_in_loop(&single);
                orderings.push(Ordering { is_symmetrical: !yields, ..single });
            }
        } else {
            orderings.push(Ordering { at_least: Some(0), ..ordering });
        }

        let then = &state.resource(ordering.then).id;
        messages.situation(format!(
            "{then} may keep running without a prerequisite because mandatory orderings form a loop; remove one of them"
        ));
    }
}
