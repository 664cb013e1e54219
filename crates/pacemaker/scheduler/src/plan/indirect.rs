//! Carries mandatory orderings through unmanaged resources.
//!
//! A managed resource passes an ordering on by restarting. An unmanaged one takes no step, so its dependents would keep running
//! while its prerequisite restarts, and could start before it: an export would be offered from an unmounted directory.

use std::collections::BTreeSet;

use cib_model::fast_hash::FastMap;

use super::needs::{Need, Scope};
use super::{Phase, Step};
use crate::requirements::Bond;
use crate::{ClusterState, ResourceIdx};

/// How a dependent is related to an unmanaged primitive that it needs, directly or through others.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Passage {
    /// The start or promotion of the unmanaged primitive.
    step: Step,
    /// The dependent would restart after that step.
    restarts: bool,
    /// Another instance of a clone on the way would serve the dependent too.
    has_choice: bool,
}

/// The needs that the managed primitives take over from their unmanaged prerequisites.
pub(super) fn needs<'a>(state: &ClusterState, direct: &[Need<'a>]) -> Vec<Need<'a>> {
    let orderings = direct.iter().filter(|need| {
        !matches!(need.bond, Bond::Colocation(_))
            && need.dependent.phase.raises_role()
            && need.prerequisite.phase.raises_role()
    });

    // An asymmetrical ordering asks nothing for a resource that is running already.
    let mut of_unmanaged = FastMap::<Step, Vec<&Need<'a>>>::default();
    for need in orderings.clone() {
        if need.bond == Bond::Lasting && !state.is_controlled(need.dependent.resource) {
            of_unmanaged.entry(need.dependent).or_default().push(need);
        }
    }
    if of_unmanaged.is_empty() {
        return Vec::new();
    }

    let of_managed = orderings.filter(|need| state.is_controlled(need.dependent.resource));
    of_managed.flat_map(|need| inherited(state, &of_unmanaged, need)).collect()
}

/// The mandatory ordering of two steps between which only unmanaged resources lie.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct IndirectOrdering {
    pub first: Step,
    pub then: Step,
    pub is_symmetrical: bool,
}

/// The orderings for which the graph needs edges of their own, because the resources in between have no actions.
pub(super) fn orderings(needs: &[Need<'_>]) -> BTreeSet<IndirectOrdering> {
    let mut all = BTreeSet::new();
    for need in needs.iter().filter(|need| need.is_indirect) {
        let firsts = match need.scope {
            Scope::AtLeast(..) => need.alternatives().0,
            Scope::Any | Scope::SameNode(_) => vec![need.prerequisite],
        };
        let is_symmetrical = need.bond == Bond::Lasting;
        all.extend(firsts.into_iter().map(|first| IndirectOrdering {
            first,
            then: need.dependent,
            is_symmetrical,
        }));
    }
    all
}

/// Follows one need through any number of unmanaged primitives.
fn inherited<'a>(
    state: &ClusterState,
    of_unmanaged: &FastMap<Step, Vec<&Need<'a>>>,
    own: &Need<'a>,
) -> Vec<Need<'a>> {
    let mut found = Vec::new();
    let mut visited = BTreeSet::new();
    let mut unvisited = passages(state, own);

    while let Some(passage) = unvisited.pop() {
        if !visited.insert(passage) {
            continue;
        }

        for need in of_unmanaged.get(&passage.step).into_iter().flatten() {
            let scope = match need.scope {
                Scope::SameNode(_) if passage.has_choice => Scope::Any,
                scope => scope,
            };
            let trigger = need.trigger.filter(|_| passage.restarts);
            let next = Need {
                dependent: own.dependent,
                bond: own.bond,
                scope,
                trigger,
                is_indirect: true,
                ..**need
            };
            unvisited.extend(
                passages(state, &next).into_iter().map(|further| Passage {
                    has_choice: further.has_choice || passage.has_choice,
                    ..further
                }),
            );

            // The need for a collective covers the orderings among its parts. In a loop, nothing can wait for itself.
            let first = need.prerequisite.resource;
            let is_internal = state.config.top(first) == state.config.top(passage.step.resource)
                && (passage.has_choice || contains(state, own.prerequisite.resource, first));
            if !is_internal && !contains(state, first, own.dependent.resource) {
                found.push(next);
            }
        }
    }
    found
}

fn contains(state: &ClusterState, whole: ResourceIdx, part: ResourceIdx) -> bool {
    state.config.lineage(part).any(|one| one == whole)
}

/// The steps of the unmanaged primitives that satisfy a need.
fn passages(state: &ClusterState, need: &Need<'_>) -> Vec<Passage> {
    let mut all = Vec::new();
    for first in need.alternatives().0 {
        let has_choice =
            matches!(need.scope, Scope::AtLeast(..)) || !state.config.instances(first.resource).is_empty();

        for part in state.config.primitives(first.resource).filter(|part| !state.is_controlled(*part)) {
            // A promotion is not repeated, so its dependents only wait for the prerequisites.
            let restarts = first.phase == Phase::Start
                && need.trigger.is_some_and(|trigger| contains(state, trigger, part));
            all.push(Passage { step: Phase::Start.of(part), restarts, has_choice });
            if first.phase == Phase::Promote {
                all.push(Passage { step: Phase::Promote.of(part), restarts, has_choice });
            }
        }
    }
    all
}
