//! The explicit and implicit colocations of each resource (L1.6, L2).

use std::borrow::Cow;
use std::cmp::Reverse;
use std::ops::Index;

use base::Score;

use super::decision::Decisions;
use super::restrictions::enclosing_connection;
use crate::config::{Details, Kind, Replica};
use crate::constraints::{Colocation, ColocationIdx, ColocationOrigin, Constraints};
use crate::ids::IndexVec;
use crate::{ClusterState, ResourceIdx};

/// The score with which a replica's connection prefers the node of its container.
const CONNECTION_WITH_CONTAINER: Score = Score::new(10_000);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    /// From a resource to its primaries.
    Outgoing,
    /// From a resource to its dependents.
    Incoming,
}

impl Direction {
    pub fn far_end(self, colocation: &Colocation) -> ResourceIdx {
        match self {
            Direction::Outgoing => colocation.primary,
            Direction::Incoming => colocation.dependent,
        }
    }
}

#[derive(Debug, Clone)]
pub(super) struct Colocations {
    all: IndexVec<ColocationIdx, Colocation>,
    /// The own lists of each resource, by direction.
    lists: IndexVec<ResourceIdx, [Vec<ColocationIdx>; 2]>,
}

impl Colocations {
    pub fn new(state: &ClusterState, constraints: &Constraints, decisions: &Decisions) -> Colocations {
        let mut all = constraints.colocations.clone();
        add_implicit(state, decisions, &mut all);
        let mut lists = IndexVec::filled([Vec::new(), Vec::new()], state.config.resources.len());
        // The newest comes first among equals.
        for (index, colocation) in all.enumerate().rev() {
            lists[colocation.dependent][Direction::Outgoing as usize].push(index);
            lists[colocation.primary][Direction::Incoming as usize].push(index);
        }
        for resource in lists.indices() {
            for direction in [Direction::Outgoing, Direction::Incoming] {
                lists[resource][direction as usize]
                    .sort_by_key(|index| sort_key(state, direction.far_end(&all[*index])));
            }
        }
        Colocations { all, lists }
    }

    pub fn iter(&self) -> impl Iterator<Item = &Colocation> {
        self.all.iter()
    }

    pub fn add(&mut self, state: &ClusterState, colocation: Colocation) {
        let ends = [(colocation.dependent, Direction::Outgoing), (colocation.primary, Direction::Incoming)];
        let index = self.all.push(colocation);
        for (resource, direction) in ends {
            let mut list = self.list(state, resource, direction);
            list.insert(index, 1);
            self.lists[resource][direction as usize] = list.items.into_owned();
        }
    }

    pub fn own(&self, resource: ResourceIdx, direction: Direction) -> &[ColocationIdx] {
        &self.lists[resource][direction as usize]
    }

    fn list<'s>(&self, state: &'s ClusterState, resource: ResourceIdx, direction: Direction) -> List<'_, 's> {
        List { colocations: self, state, direction, items: self.own(resource, direction).into() }
    }

    /// The colocations that apply to a resource: its own, and those that it inherits from its collectives (L2.3 and L2.4).
    pub fn effective(
        &self,
        state: &ClusterState,
        decisions: &Decisions,
        index: ResourceIdx,
        direction: Direction,
    ) -> Cow<'_, [ColocationIdx]> {
        let (resource, mut list) = (state.resource(index), self.list(state, index, direction));
        if resource.kind() == Kind::Group {
            list.add_surroundings(index, None);
            return list.items;
        }
        let Some(parent_index) = resource.parent else { return list.items };
        let parent = state.resource(parent_index);
        match (parent.kind(), direction) {
            (Kind::Group, Direction::Incoming) if parent.children.last() != Some(&index) => {}
            (Kind::Group, Direction::Outgoing) if parent.children.first() != Some(&index) => {
                let earlier = || parent.children.iter().take_while(|member| **member != index);
                for &colocation in self.own(parent_index, direction) {
                    if self[colocation].score == Score::INFINITY
                        && earlier().any(|member| !decisions[*member].managed)
                    {
                        list.insert(colocation, 1);
                    }
                }
            }
            (Kind::Group, _) => {
                list.merge(parent_index);
                list.add_surroundings(parent_index, Some(index));
            }
            (Kind::Clone, _) => {
                list.merge(parent_index);
                if let Some(bundle) =
                    parent.parent.filter(|_| parent.is_promotable && decisions[index].is_decided)
                {
                    list.merge(bundle);
                }
            }
            _ if decisions[index].has_bids || replica_of(state, index).is_some() => list.merge(parent_index),
            _ => {}
        }
        list.items
    }
}

impl Index<ColocationIdx> for Colocations {
    type Output = Colocation;

    fn index(&self, index: ColocationIdx) -> &Colocation {
        &self.all[index]
    }
}

/// An effective list under construction.
struct List<'a, 's> {
    colocations: &'a Colocations,
    state: &'s ClusterState,
    direction: Direction,
    items: Cow<'a, [ColocationIdx]>,
}

impl List<'_, '_> {
    /// Inserts a colocation in sorted position, before its equals (L2.1).
    fn insert(&mut self, new: ColocationIdx, copies: usize) {
        let key = |index| sort_key(self.state, self.direction.far_end(&self.colocations[index]));
        let position = self.items.partition_point(|item| key(*item) < key(new));
        self.items.to_mut().splice(position..position, std::iter::repeat_n(new, copies));
    }

    /// Merges the own list of a resource, with the quirk of L2.2. A dependent never loses a mandatory colocation.
    fn merge(&mut self, resource: ResourceIdx) {
        let other = self.colocations.own(resource, self.direction);
        if self.items.is_empty() {
            self.items = other.into();
        } else if let Some(first) = other.first() {
            self.insert(*first, other.len());
            for index in other.iter().skip(1) {
                let binds = self.direction == Direction::Outgoing && self.colocations[*index].is_mandatory();
                if binds || self.carries_failover(*index) {
                    self.insert(*index, 1);
                }
            }
        }
    }

    /// Whether a mandatory dependent has reached its migration threshold. It would stay stopped unless its primary moved.
    fn carries_failover(&self, index: ColocationIdx) -> bool {
        let colocation = &self.colocations[index];
        if self.direction != Direction::Incoming || colocation.score != Score::INFINITY {
            return false;
        }

        let dependent = self.state.config.top(colocation.dependent);
        let mut thresholds = self.state.observed.reached_thresholds.iter();
        thresholds.any(|reached| !reached.is_cleared && self.state.config.top(reached.resource) == dependent)
    }

    /// Adds the colocations of a group's clone, and the explicit ones of its members.
    fn add_surroundings(&mut self, group: ResourceIdx, except: Option<ResourceIdx>) {
        let (group, colocations) = (self.state.resource(group), self.colocations);
        if let Some(clone) = group.parent {
            self.merge(clone);
        }
        if group.as_group().is_some_and(|group| group.colocated) {
            for &member in group.children.iter().filter(|member| Some(**member) != except) {
                for &index in colocations
                    .own(member, self.direction)
                    .iter()
                    .filter(|index| colocations[**index].is_explicit())
                {
                    self.insert(index, 1);
                }
            }
        }
    }
}

/// Ranks colocations by their far end. Where dependents conflict, the earlier one prevails (L2.1).
fn sort_key(state: &ClusterState, resource: ResourceIdx) -> (Reverse<Score>, u8, &str) {
    let resource = state.resource(resource);
    let kind = match resource.kind() {
        Kind::Bundle => 0,
        Kind::Clone if resource.is_promotable => 1,
        Kind::Clone => 2,
        Kind::Group => 3,
        Kind::Primitive => 4,
    };
    (Reverse(resource.priority), kind, &resource.id)
}

/// Adds the colocations that keep groups, replicas and launched resources together (L1.6).
fn add_implicit(state: &ClusterState, decisions: &Decisions, all: &mut IndexVec<ColocationIdx, Colocation>) {
    for (index, resource) in state.config.resources.enumerate() {
        match (&resource.details, resource.launcher) {
            (Details::Group(group), _) if group.colocated => {
                for (&previous, &member) in resource.children.iter().zip(resource.children.iter().skip(1)) {
                    let influence = state.resource(member).critical;
                    all.push(Colocation {
                        influence,
                        ..Colocation::new(ColocationOrigin::Group, member, previous)
                    });
                }
            }
            (Details::Bundle(bundle), _) => {
                for replica in &bundle.replicas {
                    if let Some(ip) = replica.ip {
                        all.push(Colocation::new(ColocationOrigin::ReplicaAddress, ip, replica.container));
                    }
                }
            }
            (Details::Primitive, Some(launcher))
                if decisions[index].managed && enclosing_connection(state, index).is_none() =>
            {
                let score = if is_replica_connection(state, index) {
                    CONNECTION_WITH_CONTAINER
                } else {
                    Score::INFINITY
                };
                all.push(Colocation {
                    score,
                    ..Colocation::new(ColocationOrigin::Launcher, index, launcher)
                });
            }
            _ => {}
        }
    }
}

fn is_replica_connection(state: &ClusterState, resource: ResourceIdx) -> bool {
    state.resource(resource).is_connection && state.config.is_in_bundle(resource)
}

/// The replica whose container this is.
pub(super) fn replica_of(state: &ClusterState, container: ResourceIdx) -> Option<&Replica> {
    let replicas = &state.resource(state.resource(container).parent?).as_bundle()?.replicas;
    replicas.get(replicas.binary_search_by_key(&container, |replica| replica.container).ok()?)
}

/// Whether the dependent's preferences may move the primary (L2.5). `primary` is the colocation's own, except in I2.3.
pub(super) fn has_influence(
    state: &ClusterState,
    decisions: &Decisions,
    colocation: &Colocation,
    primary: ResourceIdx,
) -> bool {
    match state.resource_state(primary).active_on.len() {
        0 => true,
        1 if !decisions[primary].failed && is_replica_connection(state, colocation.dependent) => false,
        _ => colocation.influence,
    }
}
