//! The resources that a dependent needs on its own node, and where they are.

use std::collections::HashMap;

use base::Score;
use scheduler::constraints::Colocation;
use scheduler::{NodeIdx, ResourceIdx, Role, Schedule};

use super::reason::PlacedPrimary;
use super::{Reason, ReasonKind};

/// The mandatory colocations that are in force, by dependent.
#[derive(Debug)]
pub(super) struct Primaries<'a> {
    schedule: &'a Schedule,
    by_dependent: HashMap<ResourceIdx, Vec<&'a Colocation>>,
}

impl<'a> Primaries<'a> {
    pub fn new(schedule: &'a Schedule) -> Primaries<'a> {
        let mut by_dependent: HashMap<_, Vec<_>> = HashMap::new();
        for colocation in schedule.placement.colocations() {
            if colocation.score == Score::INFINITY {
                by_dependent.entry(colocation.dependent).or_default().push(colocation);
            }
        }
        Primaries { schedule, by_dependent }
    }

    /// The colocations that limit where a resource has a role. The first member of a group chooses the node for all
    /// members, so it also obeys theirs.
    pub fn of(&self, resource: ResourceIdx, role: Option<Role>) -> Vec<&'a Colocation> {
        let config = &self.schedule.state.config;
        let top = config.top(resource);
        let declared = |dependent| self.by_dependent.get(&dependent).into_iter().flatten().copied();
        let mut all: Vec<_> = config.lineage(resource).flat_map(declared).collect();

        let collective = &config.resources[top];
        if let [first, later @ ..] = collective.children.as_slice()
            && *first == resource
            && collective.as_group().is_some_and(|group| group.colocated)
        {
            let of_members = later.iter().copied().flat_map(declared);
            all.extend(of_members.filter(|colocation| config.top(colocation.primary) != top));
        }

        all.retain(|colocation| colocation.dependent_role == role);
        all
    }

    /// The colocations of a resource, if all their primaries are placed but have no node in common.
    pub fn apart(&self, resource: ResourceIdx, role: Option<Role>) -> Option<Vec<&'a Colocation>> {
        let mut all = self.of(resource, role);
        all.retain(|colocation| colocation.is_by_node());

        let places: Vec<_> = all.iter().map(|colocation| sites(self.schedule, colocation)).collect();
        let is_shared = |node| places.iter().all(|nodes| nodes.contains(node));
        let is_apart = places.iter().all(|nodes| !nodes.is_empty()) && !places.first()?.iter().any(is_shared);
        is_apart.then_some(all)
    }
}

/// The nodes on which the primary of a colocation is to have its role.
pub(super) fn sites(schedule: &Schedule, colocation: &Colocation) -> Vec<NodeIdx> {
    let providers =
        schedule.placement.providers(&schedule.state, colocation.primary, colocation.primary_role, true);
    let mut nodes: Vec<_> = providers.into_iter().map(|(_, node)| node).collect();
    nodes.sort();
    nodes.dedup();
    nodes
}

/// Describes the result of [`Primaries::apart`].
pub(super) fn separation(schedule: &Schedule, colocations: &[&Colocation]) -> Reason {
    let state = &schedule.state;
    let mut primaries = Vec::new();
    for colocation in colocations {
        let nodes = sites(schedule, colocation).into_iter().map(|node| state.node_name(node).to_string());
        let primary = PlacedPrimary {
            resource: state.resource(colocation.primary).id.to_string(),
            is_promoted: colocation.primary_role == Some(Role::Promoted),
            nodes: nodes.collect(),
        };
        if !primaries.contains(&primary) {
            primaries.push(primary);
        }
    }

    // Scripts read the constraint's ID from `cause`.
    let explicit = colocations.iter().find(|colocation| colocation.is_explicit());
    let cause = explicit.map(|colocation| super::causes::of_colocation(state, colocation, None).cause);
    Reason::new(&cause.unwrap_or_default(), ReasonKind::PrimariesApart(primaries), None)
}
