//! Utilization: what nodes provide and resources consume.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use cib_model::text::{Str, Table, parse_int};

use super::Board;
use super::followers::Wish;
use crate::config::PlacementStrategy;
use crate::node_map::NodeMask;
use crate::{ClusterState, ResourceIdx};

/// An amount for each kind of capacity.
#[derive(Debug, Clone, Default)]
pub struct Amounts(BTreeMap<Str, i64>);

fn amount(text: &str) -> i64 {
    parse_int(text).unwrap_or(0).clamp(i32::MIN.into(), i32::MAX.into())
}

impl Amounts {
    pub fn of(table: &Table) -> Amounts {
        Amounts(table.iter().map(|(name, text)| (name.clone(), amount(text))).collect())
    }

    /// Adds what a primitive, a group or one instance of a clone or bundle consumes.
    fn add_demand(&mut self, state: &ClusterState, resource: ResourceIdx) {
        let members = state.config.members(state.config.instances(resource).first().unwrap_or(&resource));
        for &member in members {
            self.add(&state.resource(member).utilization);
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = (&Str, i64)> {
        self.0.iter().map(|(name, amount)| (name, *amount))
    }

    fn get(&self, name: &Str) -> i64 {
        self.0.get(name).copied().unwrap_or(0)
    }

    pub(crate) fn add(&mut self, utilization: &Table) {
        for (name, text) in utilization.iter() {
            *self.0.entry(name.clone()).or_default() += amount(text);
        }
    }

    /// Consumes the amounts if all of them are left, and returns whether they were.
    pub(crate) fn try_consume(&mut self, utilization: &Table) -> bool {
        let fits = utilization.iter().all(|(name, text)| amount(text) <= self.get(name));
        if fits {
            self.consume(utilization);
        }
        fits
    }

    pub(crate) fn consume(&mut self, utilization: &Table) {
        for (name, text) in utilization.iter() {
            *self.0.entry(name.clone()).or_default() -= amount(text);
        }
    }

    /// The greater of two capacities is the one that is greater in more kinds.
    pub(super) fn compare(&self, other: &Amounts) -> Ordering {
        let names = self.0.keys().chain(other.0.keys().filter(|name| !self.0.contains_key(*name)));
        names.map(|name| (self.get(name) - other.get(name)).signum()).sum::<i64>().cmp(&0)
    }
}

pub(super) fn is_limited(board: &Board<'_>) -> bool {
    board.state.config.options.placement_strategy != PlacementStrategy::Default
}

/// The available nodes that have no room for a primitive.
pub(super) fn full_for(board: &Board<'_>, primitive: ResourceIdx) -> NodeMask {
    exhausted(board, &Amounts::of(&board.state.resource(primitive).utilization))
}

/// The available nodes that cannot take a demand any more.
fn exhausted(board: &Board<'_>, demand: &Amounts) -> NodeMask {
    if !is_limited(board) || demand.0.is_empty() {
        return NodeMask::default();
    }
    let lacks = |left: &Amounts| demand.iter().any(|(name, amount)| amount > left.get(name));
    board.placement.remaining.iter().map(lacks).collect::<NodeMask>().and(&board.placement.available)
}

/// The options that would leave followers of a resource stopped for lack of capacity, as far as `count` others remain.
pub(super) fn too_small(
    board: &Board<'_>,
    resource: ResourceIdx,
    wishes: &[Wish],
    options: &NodeMask,
    count: usize,
) -> NodeMask {
    let mut demand = Amounts::default();
    let mut counted = BTreeSet::new();
    let mut excluded = NodeMask::default();
    let followers =
        wishes.iter().filter(|wish| wish.is_bound && !wish.names_role(board)).map(|wish| wish.follower);
    for consumer in std::iter::once(resource).chain(followers).take_while(|_| is_limited(board)) {
        // A member of a group brings the members before it.
        let top = board.state.config.top(consumer);
        let earlier = board.state.config.members(&top).iter().take_while(|member| **member != consumer);
        for &part in earlier.filter(|part| board.placement.node(**part).is_none()).chain([&consumer]) {
            if counted.insert(part) {
                demand.add_demand(board.state, part);
            }
        }
        let lacking = exhausted(board, &demand).and(options);
        if lacking.count() + count > options.count() {
            // Some followers stay stopped anyway, so a running resource is not interrupted for the others.
            if let Some(current) = board.current_node(resource) {
                excluded.set(current, false);
            }
            break;
        }
        excluded = lacking;
    }
    excluded
}
