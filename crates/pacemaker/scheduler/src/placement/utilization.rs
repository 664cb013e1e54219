//! Capacities and demands (P4.2, P5).

use std::cmp::Ordering;
use std::collections::BTreeSet;

use base::Score;
use cib_model::text::{Str, Table, parse_int};

use super::colocations::Direction;
use super::follow::{affects_promotion, has_role};
use super::nodes::in_hash_order;
use super::{Draft, ScoreReason, hash_order};
use crate::config::{Details, PlacementStrategy, Resource};
use crate::node_map::NodeMask;
use crate::{NodeIdx, ResourceIdx};

/// Utilization values by name, in the order in which they were first set.
#[derive(Debug, Clone, Default)]
pub struct Amounts(Vec<Amount>);

#[derive(Debug, Clone)]
struct Amount {
    name: Str,
    value: i32,
    /// The value as configured, until it changes.
    text: Option<Str>,
}

/// Reads a utilization value. As in Pacemaker, one that is not a number is the lowest possible (P5.1).
fn amount(text: &str) -> i32 {
    parse_int(text).map_or(i32::MIN, |value| value.clamp(i32::MIN.into(), i32::MAX.into()) as i32)
}

impl Amounts {
    pub fn of(values: &Table) -> Amounts {
        Amounts(
            values
                .iter()
                .map(|(name, text)| Amount {
                    name: name.clone(),
                    value: amount(text),
                    text: Some(text.clone()),
                })
                .collect(),
        )
    }

    /// The names and values as `crm_simulate -U` lists them (T3.5).
    pub fn listed(&self) -> impl Iterator<Item = (&str, String)> {
        let amounts = hash_order(self.0.iter().map(|amount| (amount.name.as_str(), amount))).into_iter();
        amounts.map(|Amount { name, value, text }| {
            (name.as_str(), text.as_ref().map_or_else(|| value.to_string(), Str::to_string))
        })
    }

    fn iter(&self) -> impl Iterator<Item = (&str, i32)> {
        self.0.iter().map(|amount| (amount.name.as_str(), amount.value))
    }

    fn get(&self, name: &str) -> Option<i32> {
        self.iter().find(|(own, _)| *own == name).map(|(_, value)| value)
    }

    pub(super) fn add(&mut self, values: &Table) {
        self.combine(values, i32::saturating_add);
    }

    pub(super) fn subtract(&mut self, values: &Table) {
        self.combine(values, i32::saturating_sub);
    }

    fn combine(&mut self, values: &Table, operation: fn(i32, i32) -> i32) {
        for (name, text) in values.iter() {
            let value = operation(self.get(name).unwrap_or(0), amount(text));
            let changed = Amount { name: name.clone(), value, text: None };
            match self.0.iter_mut().find(|own| own.name == *name) {
                Some(own) => *own = changed,
                None => self.0.push(changed),
            }
        }
    }

    fn fits(&self, capacity: &Amounts) -> bool {
        self.iter().all(|(name, value)| value <= capacity.get(name).unwrap_or(0))
    }

    /// `Greater` if this is more free capacity (P4.2).
    pub(super) fn compare(&self, other: &Amounts) -> Ordering {
        let own = self.iter().map(|(name, value)| value.cmp(&other.get(name).unwrap_or(0)));
        let missing =
            other.iter().filter(|(name, _)| self.get(name).is_none()).map(|(_, value)| 0.cmp(&value));
        own.chain(missing).map(|ordering| ordering as i32).sum::<i32>().cmp(&0)
    }
}

/// Bans a primitive from the nodes that are too full for it (P5.4). Returns the node that it prefers, if any.
pub(super) fn restrict(draft: &mut Draft<'_>, primitive: ResourceIdx) -> Option<NodeIdx> {
    if draft.state.config.options.placement_strategy == PlacementStrategy::Default {
        return None;
    }
    let (nodes, scores) = (&draft.nodes, draft.tables[primitive].scores());
    let eligible = || scores.entries().map(|(node, _)| node).filter(|node| nodes.is_eligible(scores, *node));
    let mut demand = Amounts::of(&draft.state.resource(primitive).utilization);
    let mut roomiest = None;
    // Companions can only change the choice between nodes, unless their demands are negative. Skipping them keeps the
    // cost of a large group linear, because all members but the first have one node left.
    if eligible().nth(1).is_some() || eligible().any(|node| !demand.fits(nodes.capacity(node))) {
        let joint = joint_demand(draft, &companions(draft, primitive));
        if eligible().any(|node| joint.fits(nodes.capacity(node))) {
            demand = joint;
        } else {
            let candidates = in_hash_order(draft.state, scores)
                .into_iter()
                .filter(|node| nodes.is_eligible(scores, *node));
            roomiest = candidates.reduce(|best, node| {
                if nodes.capacity(node).compare(nodes.capacity(best)).is_gt() { node } else { best }
            });
        }
    }
    let full = NodeMask::from_pairs(eligible().map(|node| (node, !demand.fits(nodes.capacity(node)))));
    draft.tables[primitive].exclude(&full, ScoreReason::Capacity);
    roomiest
}

/// Whether a resource is a colocated or cloned group.
fn moves_as_one(resource: &Resource) -> bool {
    resource.as_group().is_some_and(|group| group.colocated || resource.parent.is_some())
}

/// The resources that must share the primitive's node, and so need room there too (P5.2).
fn companions(draft: &Draft<'_>, primitive: ResourceIdx) -> BTreeSet<ResourceIdx> {
    let is_clone = |resource| draft.state.resource(resource).as_clone().is_some();
    let (mut found, mut waiting) = (BTreeSet::new(), vec![primitive]);
    while let Some(resource) = waiting.pop() {
        if !found.insert(resource) {
            continue;
        }
        if moves_as_one(draft.state.resource(resource)) {
            waiting.extend(&draft.state.resource(resource).children);
            continue;
        }
        for direction in [Direction::Outgoing, Direction::Incoming] {
            for colocation in
                draft.colocations_of(resource, direction).iter().map(|index| &draft.colocations[*index])
            {
                let other = direction.far_end(colocation);
                let (dependent, primary) =
                    if direction == Direction::Outgoing { (resource, other) } else { (other, resource) };
                if colocation.score == Score::INFINITY
                    && (direction == Direction::Outgoing || !is_clone(resource) || is_clone(other))
                    && has_role(draft, dependent, colocation.dependent_role)
                    && has_role(draft, primary, colocation.primary_role)
                    && !affects_promotion(draft, colocation, dependent)
                {
                    waiting.push(other);
                }
            }
        }
    }
    found
}

/// The capacity that the undecided companions will need on one node (P5.3).
fn joint_demand(draft: &Draft<'_>, companions: &BTreeSet<ResourceIdx>) -> Amounts {
    let config = &draft.state.config;
    let is_undecided = |resource: &ResourceIdx| !draft.decisions[*resource].is_decided;
    let is_other = |resource: &ResourceIdx| !companions.contains(resource);
    let contains_companion =
        |resource: &ResourceIdx| config.subtree(*resource).skip(1).any(|part| companions.contains(&part));
    let mut primitives = Vec::new();
    for companion in companions.iter().copied().filter(is_undecided) {
        let (resource, children) =
            (&config.resources[companion], draft.decisions[companion].children.iter().copied());
        match &resource.details {
            Details::Primitive => primitives.push(companion),
            Details::Group(_) => primitives.extend(children.take(1).filter(is_other)),
            Details::Clone(_) if contains_companion(&companion) => {
                let instances = children.filter(is_undecided).filter(is_other).filter(contains_companion);
                primitives
                    .extend(instances.flat_map(|instance| config.primitives(instance)).filter(is_other));
            }
            Details::Clone(_) => {
                primitives.extend(children.take(1).flat_map(|instance| config.primitives(instance)))
            }
            Details::Bundle(bundle) => {
                primitives.extend(bundle.replicas.first().map(|replica| replica.container))
            }
        }
    }
    let mut demand = Amounts::default();
    for primitive in primitives.into_iter().filter(is_undecided) {
        demand.add(&config.resources[primitive].utilization);
    }
    demand
}
