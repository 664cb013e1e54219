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
use crate::{ClusterState, ResourceIdx, Role};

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

    let mut inherited = Inherited::default();
    if !of_unmanaged.is_empty() {
        let deserted = deserted(state, placement, direct, of_unmanaged.values().flatten().copied());
        for need in orderings.filter(|need| state.is_controlled(need.dependent.resource)) {
            follow(state, &of_unmanaged, &deserted, need, &mut inherited);
        }
    }
    inherited
}

/// The orderings of unmanaged primitives after a primitive or group that colocations bind to the same node, but that is placed
/// elsewhere. Its start then does not serve their dependents: the directory would be mounted on another node than the export.
fn deserted<'a>(
    state: &ClusterState,
    placement: &Placement,
    direct: &[Need<'_>],
    of_unmanaged: impl Iterator<Item = &'a Need<'a>>,
) -> BTreeSet<(Step, ResourceIdx)> {
    let config = &state.config;
    let is_single = |resource| config.instances(config.top(resource)).is_empty();

    let mut primaries = FastMap::<ResourceIdx, BTreeSet<ResourceIdx>>::default();
    let mut lost = BTreeSet::new();
    for need in direct {
        let Bond::Colocation(index) = need.bond else { continue };
        let colocation = placement.colocation(index);
        let has_one_node = is_single(colocation.primary) || colocation.primary_role == Some(Role::Promoted);
        if colocation.score > Score::ZERO && has_one_node {
            let primary = config.top(colocation.primary);
            primaries.entry(config.top(need.dependent.resource)).or_default().insert(primary);
            if matches!(need.scope, Scope::SameNode(None)) {
                lost.insert((need.dependent, primary));
            }
        }
    }

    let follows_lost_primary = |need: &&Need<'_>| {
        let mut visited = BTreeSet::new();
        let mut unvisited = vec![config.top(need.prerequisite.resource)];
        while let Some(resource) = unvisited.pop() {
            if visited.insert(resource) {
                unvisited.extend(primaries.get(&resource).into_iter().flatten());
            }
        }
        visited.into_iter().any(|resource| lost.contains(&(need.dependent, resource)))
    };
    let candidates = of_unmanaged.filter(|need| !lost.is_empty() && is_single(need.prerequisite.resource));
    candidates.filter(follows_lost_primary).map(|need| (need.dependent, need.prerequisite.resource)).collect()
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
            let restarts = need.trigger.is_some_and(|trigger| contains(state, trigger, part));
            all.push(Passage { step: first.phase.of(part), restarts, substitute });

            // As with Pacemaker, the dependents of a promotion only wait for the prerequisites of the instance's start.
            if first.phase == Phase::Promote {
                all.push(Passage { step: Phase::Start.of(part), restarts: false, substitute });
            }
        }
    }
    all
}
