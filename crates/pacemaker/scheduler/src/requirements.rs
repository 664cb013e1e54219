//! Resolves the mandatory orderings and colocations to requirements that name no node.
//!
//! Placement derives the possible nodes from them, and planning the steps that must wait, so both agree on what a constraint demands.

use base::Score;

use crate::constraints::{Colocation, ColocationIdx, ColocationOrigin, Constraints, Ordering, OrderingKind};
use crate::ids::IndexVec;
use crate::plan::{OrderingIdx, Phase, Step};
use crate::{ClusterState, ResourceIdx, Role};

/// How much the connection of a guest prefers the host. It works from any cluster node.
const CONNECTION_WITH_HOST: Score = Score::new(10_000);

pub(crate) type Colocations = IndexVec<ColocationIdx, Colocation>;

/// A step of one resource is possible only with a step of another.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Requirement {
    pub dependent: Step,
    pub prerequisite: Step,
    pub reach: Reach,
    pub bond: Bond,
}

/// Where the prerequisite has to be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reach {
    Anywhere,
    SameNode,
    /// As `SameNode`, but nothing is required on a node that gets no instance of the prerequisite.
    SameNodeIfPlaced,
    /// It must not have its role on the dependent's node.
    Apart,
    /// This many of the ordering's alternatives are enough, wherever they are.
    AtLeast(usize, OrderingIdx),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Bond {
    /// The prerequisite is needed only for the step itself.
    Initial,
    /// It is needed for as long as the dependent has its role, so it has to outlast that.
    Lasting,
    /// The dependent has its role only beside the prerequisite, but neither waits for the other.
    Colocation(ColocationIdx),
}

pub(crate) fn resolve(
    state: &ClusterState,
    orderings: &[Ordering],
    colocations: &Colocations,
) -> Vec<Requirement> {
    let mut all = Vec::new();
    for (index, ordering) in orderings.iter().enumerate() {
        if ordering.kind == OrderingKind::Mandatory {
            add_ordering(state, &mut all, OrderingIdx(index), ordering);
        }
    }
    all.extend(colocations.enumerate().filter_map(|(index, one)| of_colocation(state, index, one)));
    all.retain(|requirement| performer(state, requirement.dependent).is_some());
    all
}

fn add_ordering(state: &ClusterState, all: &mut Vec<Requirement>, index: OrderingIdx, ordering: &Ordering) {
    let dependent = ordering.then_phase.of(ordering.then);
    let bond = if ordering.is_symmetrical { Bond::Lasting } else { Bond::Initial };
    for &first in &ordering.first {
        let prerequisite = ordering.first_phase.of(first);
        let mut require = |reach, bond| all.push(Requirement { dependent, prerequisite, reach, bond });
        if let Some(count) = ordering.at_least {
            require(Reach::AtLeast(count, index), Bond::Lasting);
            return;
        }

        // A member must not stop or restart for the later members of its own group.
        let is_same_phase = prerequisite.phase == dependent.phase;
        let is_own_group = is_same_phase && state.resource(ordering.then).parent == Some(first);
        if first == ordering.then || is_own_group || performer(state, prerequisite).is_none() {
            continue;
        }

        if !state.config.are_interleaved(first, ordering.then) || !prerequisite.phase.raises_role() {
            require(Reach::Anywhere, bond);
        } else if !ordering.is_symmetrical {
            // The SAP guides rely on this: the database must start on a node whose topology agent has failed.
            require(Reach::SameNodeIfPlaced, bond);
        } else if is_same_phase && dependent.phase == Phase::Promote {
            // Only a colocation makes a healthy primary follow the switchover of its partner.
            require(Reach::SameNode, Bond::Initial);
            require(Reach::Anywhere, bond);
        } else {
            require(Reach::SameNode, bond);
        }
    }
}

fn of_colocation(state: &ClusterState, index: ColocationIdx, colocation: &Colocation) -> Option<Requirement> {
    let reach = match colocation.score {
        Score::INFINITY if colocation.is_by_node() => Reach::SameNode,
        Score::INFINITY => Reach::Anywhere,
        Score::MINUS_INFINITY => Reach::Apart,
        _ => return None,
    };
    let applies = colocation.has_possible_roles(&state.config)
        && colocation.dependent_role != Some(Role::Unpromoted)
        && colocation.dependent != colocation.primary;
    applies.then_some(Requirement {
        dependent: Phase::leading_to(colocation.dependent_role).of(colocation.dependent),
        prerequisite: Phase::leading_to(colocation.primary_role).of(colocation.primary),
        reach,
        bond: Bond::Colocation(index),
    })
}

/// The resource that performs a step. A bundle starts and stops with its containers, and changes its role with its primitive.
pub(crate) fn performer(state: &ClusterState, step: Step) -> Option<ResourceIdx> {
    match step.phase {
        Phase::Start | Phase::Stop => Some(step.resource),
        Phase::Promote | Phase::Demote => {
            Some(state.config.service(step.resource)).filter(|service| state.config.can_be_promoted(*service))
        }
    }
}

/// The configured orderings, and those that groups, bundles and launchers imply. Their position in the configuration is lost.
pub(crate) fn all_orderings(state: &ClusterState, constraints: &Constraints) -> Vec<Ordering> {
    let mut all = constraints.orderings.clone();
    all.sort();
    let optional: Vec<_> =
        constraints.orderings.iter().filter(|one| one.kind == OrderingKind::Optional).collect();
    for ordering in all.iter_mut() {
        if relies_on_group(state, ordering) {
            ordering.at_least = Some(0);
        }
        // Pacemaker can ignore an ordering that repeats an optional one, so a working cluster can have it in a loop.
        if let [first] = ordering.first[..]
            && (state.has_failed(first) || state.role_limit(first) == Role::Stopped)
            && optional.contains(&&Ordering { kind: OrderingKind::Optional, ..ordering.clone() })
            && precedes(&constraints.orderings, ordering.then, first)
        {
            ordering.is_symmetrical = false;
        }
    }

    for (index, resource) in state.config.resources.enumerate() {
        if resource.as_group().is_some_and(|group| group.ordered) {
            for pair in resource.children.windows(2) {
                all.push(Ordering::new(pair[0], pair[1], Phase::Start));
                if state.config.can_be_promoted(index) {
                    all.push(Ordering::new(pair[0], pair[1], Phase::Promote));
                }
            }
        }
        for replica in resource.as_bundle().iter().flat_map(|bundle| &bundle.replicas) {
            all.extend(replica.ip.map(|ip| Ordering::new(ip, replica.container, Phase::Start)));
        }
        if let Some(launcher) =
            resource.launcher.filter(|_| state.config.enclosing_connection(index).is_none())
        {
            all.push(Ordering::new(launcher, index, Phase::Start));
        }
    }
    all
}

/// Whether a chain of mandatory orderings leads from the start of one resource to that of another.
fn precedes(orderings: &[Ordering], first: ResourceIdx, then: ResourceIdx) -> bool {
    let is_strict = |one: &&Ordering| {
        one.kind == OrderingKind::Mandatory && one.is_symmetrical && one.then_phase == Phase::Start
    };
    let mut unused: Vec<_> = orderings.iter().filter(is_strict).collect();
    let mut unvisited = vec![first];
    while let Some(resource) = unvisited.pop_if(|resource| *resource != then) {
        unvisited.extend(unused.extract_if(.., |one| one.first.contains(&resource)).map(|one| one.then));
    }
    !unvisited.is_empty()
}

/// Whether a running dependent has a group among its alternatives. Pacemaker counts even a stopped group, so a working cluster
/// can lack all of them.
fn relies_on_group(state: &ClusterState, ordering: &Ordering) -> bool {
    let mut parts = ordering.first.iter().flat_map(|first| state.config.subtree(*first));
    ordering.at_least.is_some()
        && state.config.primitives(ordering.then).any(|primitive| state.role(primitive) > Role::Stopped)
        && parts.any(|part| state.resource(part).as_group().is_some())
}

/// The configured colocations, and those that groups, bundles and launchers imply.
pub(crate) fn all_colocations(state: &ClusterState, constraints: &Constraints) -> Colocations {
    let mut all = constraints.colocations.clone();
    for (index, resource) in state.config.resources.enumerate() {
        if resource.as_group().is_some_and(|group| group.colocated) {
            for pair in resource.children.windows(2) {
                let influence = state.resource(pair[1]).critical;
                all.push(Colocation {
                    influence,
                    ..Colocation::new(ColocationOrigin::Group, pair[1], pair[0])
                });
            }
        }
        for replica in resource.as_bundle().iter().flat_map(|bundle| &bundle.replicas) {
            if let Some(ip) = replica.ip {
                all.push(Colocation::new(ColocationOrigin::ReplicaAddress, ip, replica.container));
            }
        }
        if let Some(launcher) =
            resource.launcher.filter(|_| state.config.enclosing_connection(index).is_none())
        {
            let score = if state.config.is_in_bundle(index) { CONNECTION_WITH_HOST } else { Score::INFINITY };
            all.push(Colocation { score, ..Colocation::new(ColocationOrigin::Launcher, index, launcher) });
        }
    }
    all
}
