//! The subjects of placement, and the relations between them.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use base::Score;

use super::Placement;
use crate::config::Kind;
use crate::constraints::{Colocation, ColocationIdx, ColocationOrigin, Constraints, LocationIdx};
use crate::ids::Idx;
use crate::plan::{Phase, Step};
use crate::requirements::{Bond, Reach, Requirement};
use crate::{ClusterState, ResourceIdx, Role};

/// What one decision is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Unit {
    /// The node of a primitive that runs once. The first member of a group chooses for the others, which are its dependents.
    Single(ResourceIdx),
    /// The nodes of a clone or bundle.
    Instances(ResourceIdx),
    /// Those of its nodes on which it is promoted.
    Promoted(ResourceIdx),
}

impl Unit {
    pub fn slots(state: &ClusterState) -> usize {
        2 * state.config.resources.len()
    }

    pub fn slot(self) -> usize {
        2 * self.resource().index() + usize::from(matches!(self, Unit::Promoted(_)))
    }

    pub fn resource(self) -> ResourceIdx {
        let (Unit::Single(resource) | Unit::Instances(resource) | Unit::Promoted(resource)) = self;
        resource
    }

    pub fn role(self) -> Option<Role> {
        matches!(self, Unit::Promoted(_)).then_some(Role::Promoted)
    }

    /// The primitives that have the unit's role now. Mere instances do not count, because they do not move for a dependent.
    pub fn holders(self, state: &ClusterState) -> impl Iterator<Item = ResourceIdx> {
        let role = self.role().unwrap_or(Role::Started);
        let parts = state.config.primitives(self.resource());
        parts.filter(move |part| !matches!(self, Unit::Instances(_)) && state.role(*part) >= role)
    }

    /// The unit that chooses the node of this one, and therefore has to obey its primaries too: in a group, the first member.
    pub fn leader(self, state: &ClusterState) -> Unit {
        let top = state.resource(state.config.top(self.resource()));
        let first = top.children.first().filter(|_| top.as_group().is_some_and(|group| group.colocated));
        first.map_or(self, |first| Unit::Single(*first))
    }

    pub fn step(self) -> Step {
        Phase::leading_to(self.role()).of(self.resource())
    }

    pub fn of_step(state: &ClusterState, step: Step) -> Unit {
        Unit::of(state, step.resource, (step.phase == Phase::Promote).then_some(Role::Promoted))
    }

    /// The unit that decides whether a resource has a role on a node. A group is complete with its last member.
    pub fn of(state: &ClusterState, resource: ResourceIdx, role: Option<Role>) -> Unit {
        let config = &state.config;
        let top = config.top(resource);
        if config.instances(top).is_empty() {
            Unit::Single(*config.members(&resource).last().unwrap_or(&resource))
        } else if role >= Some(Role::Unpromoted) && state.resource(config.service(top)).is_promotable {
            Unit::Promoted(top)
        } else {
            Unit::Instances(top)
        }
    }
}

/// A colocation, and the unit at its other end.
#[derive(Clone, Copy)]
pub(super) struct Link {
    pub colocation: ColocationIdx,
    pub other: Unit,
}

#[derive(Clone, Default)]
pub(super) struct Neighbours {
    /// The mandatory ones first.
    pub primaries: Vec<Link>,
    /// The most important first.
    dependents: Vec<Link>,
    /// The units after which it is ordered and with which it is interleaved, so that it needs them on its own node.
    pub partners: Vec<Unit>,
    /// The units that it needs on its own node for as long as it has its role, whether by a colocation or as partners.
    supports: BTreeSet<Unit>,
    /// The units that it needs on some node.
    pub prerequisites: Vec<Unit>,
    /// For a promoted role, its own location constraints.
    pub locations: Vec<LocationIdx>,
}

pub(super) struct Relations(Vec<Neighbours>);

impl Relations {
    pub fn new(state: &ClusterState, constraints: &Constraints, placement: &Placement) -> Relations {
        let Placement { colocations, requirements, .. } = placement;
        let config = &state.config;
        let mut all = vec![Neighbours::default(); Unit::slots(state)];
        for (index, colocation) in colocations.enumerate() {
            link(state, &mut all, index, colocation);
        }

        for requirement in requirements {
            if requirement.dependent.phase.raises_role() && requirement.prerequisite.phase.raises_role() {
                require(state, &mut all, requirement);
            }
        }
        for (index, location) in
            constraints.locations.enumerate().filter(|(_, location)| location.role == Some(Role::Promoted))
        {
            all[Unit::Promoted(config.top(location.resource)).slot()].locations.push(index);
        }

        // Nothing here may depend on the position of a constraint.
        let importance = |colocation: &Colocation, side: ResourceIdx| {
            let resource = state.resource(side);
            let size = [Kind::Bundle, Kind::Clone, Kind::Group, Kind::Primitive]
                .iter()
                .position(|kind| *kind == resource.kind());
            (
                colocation.origin != ColocationOrigin::Group,
                Reverse(resource.priority),
                size,
                !resource.is_promotable,
                resource.id.as_str(),
                Reverse(colocation.score),
            )
        };
        for neighbours in &mut all {
            neighbours.partners.sort_unstable_by_key(|partner| partner.slot());
            neighbours.dependents.sort_by_key(|link| {
                importance(&colocations[link.colocation], colocations[link.colocation].dependent)
            });
            neighbours.primaries.sort_by_key(|link| {
                let colocation = &colocations[link.colocation];
                (!colocation.is_mandatory(), importance(colocation, colocation.primary))
            });
        }
        Relations(all)
    }

    /// The dependents of a clone bear on both its nodes and its roles, so the two units share them.
    pub fn dependents(&self, unit: Unit) -> &[Link] {
        &self.of(Unit::Instances(unit.resource())).dependents
    }

    /// The units that must have their roles on the node of this one.
    pub fn supports(&self, unit: Unit) -> impl Iterator<Item = Unit> {
        let instances = unit.role().map(|_| Unit::Instances(unit.resource()));
        self.of(unit).supports.iter().copied().chain(instances)
    }

    pub fn of(&self, unit: Unit) -> &Neighbours {
        &self.0[unit.slot()]
    }
}

/// Enters a requirement at the units whose nodes it limits.
fn require(state: &ClusterState, all: &mut [Neighbours], requirement: &Requirement) {
    let &Requirement { dependent, prerequisite, reach, bond } = requirement;
    let first = Unit::of_step(state, prerequisite);
    let is_external = state.config.top(dependent.resource) != state.config.top(prerequisite.resource);
    for &member in state.config.members(&dependent.resource) {
        let unit = Unit::of_step(state, dependent.phase.of(member));
        match (reach, bond) {
            (Reach::SameNode, Bond::Colocation(_)) => {
                let subject = if is_external { unit.leader(state) } else { unit };
                all[subject.slot()].supports.insert(first);
            }
            (Reach::SameNode, _) => {
                all[unit.slot()].partners.push(first);
                all[unit.slot()].supports.extend((bond == Bond::Lasting).then_some(first));
                // This much also holds if a loop has the instances placed before the promotion of their partner.
                let instances = &mut all[Unit::Instances(unit.resource()).slot()];
                instances.partners.push(Unit::Instances(first.resource()));
                instances.supports.insert(Unit::Instances(first.resource()));
            }
            (Reach::Anywhere, Bond::Lasting) if is_external => all[unit.slot()].prerequisites.push(first),
            _ => {}
        }
    }
}

/// Enters a colocation at both its ends. A group whose members run together follows with its first member. Its dependents
/// attach to the last one, so they cannot move the group past a member that has no influence.
fn link(state: &ClusterState, all: &mut [Neighbours], index: ColocationIdx, colocation: &Colocation) {
    let primary = Unit::of(state, colocation.primary, colocation.primary_role);

    let top = state.config.top(colocation.dependent);
    let leader = Unit::Single(colocation.dependent).leader(state);
    if top != state.config.top(colocation.primary)
        && ![top, leader.resource()].contains(&colocation.dependent)
    {
        all[leader.slot()].primaries.push(Link { colocation: index, other: primary });
    }

    let is_spread = state.resource(colocation.dependent).as_group().is_some_and(|group| !group.colocated);
    for (position, &member) in state.config.members(&colocation.dependent).iter().enumerate() {
        let dependent = Unit::of(
            state,
            member,
            colocation.dependent_role.filter(|_| !confines_instances(state, colocation)),
        );
        let chooses = position == 0 || is_spread;
        if chooses || colocation.is_mandatory() {
            all[dependent.slot()].primaries.push(Link { colocation: index, other: primary });
        }
        if chooses {
            all[Unit::Instances(primary.resource()).slot()]
                .dependents
                .push(Link { colocation: index, other: dependent });
        }
    }
}

/// Whether a colocation of the unpromoted role cannot be met by choosing whom to promote, so that it has to limit the instances.
fn confines_instances(state: &ClusterState, colocation: &Colocation) -> bool {
    let is_with_all_instances = colocation.score == Score::INFINITY
        && matches!(Unit::of(state, colocation.primary, colocation.primary_role), Unit::Instances(_));
    let is_never_promoted = state.resource(colocation.dependent).role_limit == Some(Role::Unpromoted);
    colocation.dependent_role == Some(Role::Unpromoted) && (is_with_all_instances || is_never_promoted)
}
