//! Carries mandatory orderings through unmanaged resources.
//!
//! A managed resource passes an ordering on by restarting. An unmanaged one takes no step, so its dependents would keep running
//! while its prerequisite restarts, and could start before it: an export would be offered from an unmounted directory.

use std::collections::BTreeSet;

use base::Score;
use cib_model::fast_hash::FastMap;

use super::needs::{Need, Scope};
use super::{Phase, Step};
use crate::placement::Placement;
use crate::requirements::Bond;
use crate::{ClusterState, ResourceIdx};

/// What the managed primitives take over from their unmanaged prerequisites.
#[derive(Default)]
pub(super) struct Inherited<'a> {
    pub needs: Vec<Need<'a>>,
    /// The graph needs edges for these, because the resources in between have no actions.
    pub orderings: BTreeSet<IndirectOrdering>,
}

/// The mandatory ordering of two steps between which only unmanaged resources lie.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct IndirectOrdering {
    pub first: Step,
    pub then: Step,
    pub is_symmetrical: bool,
}

/// How a dependent is related to an unmanaged primitive that it needs, directly or through others.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Passage {
    /// The start or promotion of the unmanaged primitive.
    step: Step,
    /// The dependent would restart after that step.
    restarts: bool,
    substitute: Substitute,
}

/// What could serve the dependent in place of an unmanaged primitive.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Substitute {
    None,
    /// Another instance of a clone on the way, which has the same prerequisites.
    Instance,
    /// Another of an ordering's alternatives, which has its own.
    Alternative,
}

pub(super) fn inherit<'a>(state: &ClusterState, placement: &Placement, direct: &[Need<'a>]) -> Inherited<'a> {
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

    let deserted = direct.iter().filter(|need| is_deserted(state, placement, need));
    let deserted = deserted.map(|need| (need.dependent, need.prerequisite.resource)).collect();

    let mut inherited = Inherited::default();
    if !of_unmanaged.is_empty() {
        for need in orderings.filter(|need| state.is_controlled(need.dependent.resource)) {
            follow(state, &of_unmanaged, &deserted, need, &mut inherited);
        }
    }
    inherited
}

/// Whether an unmanaged primitive must run beside a primitive or group that is placed elsewhere. It cannot follow, so a start of
/// that prerequisite does not serve its dependents: the directory would be mounted on another node than the export.
fn is_deserted(state: &ClusterState, placement: &Placement, need: &Need<'_>) -> bool {
    let (Bond::Colocation(index), Scope::SameNode(None)) = (need.bond, need.scope) else { return false };
    placement.colocation(index).score > Score::ZERO
        && !state.is_controlled(need.dependent.resource)
        && state.config.instances(state.config.top(need.prerequisite.resource)).is_empty()
}

/// Follows one need through any number of unmanaged primitives.
fn follow<'a>(
    state: &ClusterState,
    of_unmanaged: &FastMap<Step, Vec<&Need<'a>>>,
    deserted: &BTreeSet<(Step, ResourceIdx)>,
    own: &Need<'a>,
    inherited: &mut Inherited<'a>,
) {
    let mut visited = BTreeSet::new();
    let mut known = BTreeSet::new();
    let mut unvisited = passages(state, own, Substitute::None);

    while let Some(passage) = unvisited.pop() {
        if !visited.insert(passage) {
            continue;
        }

        for need in of_unmanaged.get(&passage.step).into_iter().flatten() {
            let scope = match need.scope {
                Scope::SameNode(_) | Scope::Any if passage.substitute != Substitute::None => Scope::Any,
                Scope::Any if deserted.contains(&(need.dependent, need.prerequisite.resource)) => {
                    Scope::SameNode(None)
                }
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

            // The parts of a collective repeat the same need.
            if !known.insert((next.prerequisite, next.alternatives(), trigger, passage.substitute)) {
                continue;
            }
            unvisited.extend(passages(state, &next, passage.substitute));

            // The need for a collective covers the orderings among its parts. In a loop, nothing can wait for itself.
            let first = need.prerequisite.resource;
            let is_internal = state.config.top(first) == state.config.top(passage.step.resource)
                && (passage.substitute != Substitute::None
                    || contains(state, own.prerequisite.resource, first));
            if !is_internal && !contains(state, first, own.dependent.resource) {
                inherited.add(next, passage.substitute);
            }
        }
    }
}

impl<'a> Inherited<'a> {
    fn add(&mut self, need: Need<'a>, substitute: Substitute) {
        let firsts = match need.scope {
            Scope::AtLeast(..) => need.alternatives().0,
            Scope::Any | Scope::SameNode(_) => vec![need.prerequisite],
        };
        let is_symmetrical = need.bond == Bond::Lasting;
        let orderings =
            firsts.into_iter().map(|first| IndirectOrdering { first, then: need.dependent, is_symmetrical });
        self.orderings.extend(orderings);

        // The prerequisite of one alternative must not hold back a dependent that another one serves.
        if substitute != Substitute::Alternative {
            self.needs.push(need);
        }
    }
}

fn contains(state: &ClusterState, whole: ResourceIdx, part: ResourceIdx) -> bool {
    state.config.lineage(part).any(|one| one == whole)
}

/// The steps of the unmanaged primitives that satisfy a need. A substitute `earlier` on the way replaces them too.
fn passages(state: &ClusterState, need: &Need<'_>, earlier: Substitute) -> Vec<Passage> {
    let mut all = Vec::new();
    for first in need.alternatives().0 {
        let substitute = earlier.max(match need.scope {
            Scope::AtLeast(..) => Substitute::Alternative,
            _ if state.config.instances(first.resource).is_empty() => Substitute::None,
            _ => Substitute::Instance,
        });

        for part in state.config.primitives(first.resource).filter(|part| !state.is_controlled(*part)) {
            // A promotion is not repeated, so its dependents only wait for the prerequisites.
            let restarts = first.phase == Phase::Start
                && need.trigger.is_some_and(|trigger| contains(state, trigger, part));
            all.push(Passage { step: Phase::Start.of(part), restarts, substitute });
            if first.phase == Phase::Promote {
                all.push(Passage { step: Phase::Promote.of(part), restarts, substitute });
            }
        }
    }
    all
}
