//! Where each unit can have its role, whatever placement decides.
//!
//! A unit begins with the nodes from which it is not banned, and keeps those that are possible for all its mandatory primaries.
//! It has none if a mandatory prerequisite has none.
//! The sets only shrink, so the order of the constraints has no influence.

use std::collections::BTreeSet;

use base::Score;

use super::units::Unit;
use super::{Board, followers, roles};
use crate::node_map::{NodeMap, NodeMask};
use crate::{NodeIdx, ResourceIdx, Role};

#[derive(Debug, Clone, Default)]
pub(super) struct Possible {
    masks: Vec<NodeMask>,
    /// For each node that a unit has lost to its primaries, the unit that lacked it first.
    origins: Vec<NodeMap<Option<Unit>>>,
    /// The units that stay where they are, whatever their constraints.
    fixed: BTreeSet<Unit>,
}

impl Possible {
    pub fn new(board: &Board<'_>, units: &[Unit]) -> Possible {
        let state = board.state;
        // A remote node becomes available when its connection is placed.
        let is_usable = |node| board.placement.is_available(node) || !state.node(node).is_cluster_node();
        let usable: NodeMask = state.config.nodes.indices().map(is_usable).collect();

        let mut masks = vec![NodeMask::default(); Unit::slots(state)];
        let mut origins = vec![NodeMap::<Option<Unit>>::default(); masks.len()];
        let mut dependents = vec![Vec::new(); masks.len()];
        let mut successors = dependents.clone();
        let mut fixed = BTreeSet::new();
        for (position, &unit) in units.iter().enumerate() {
            if let Some(nodes) = fixed_nodes(board, unit) {
                masks[unit.slot()] = nodes;
                fixed.insert(unit);
                continue;
            }
            masks[unit.slot()] = permitted_nodes(board, unit, &usable);
            for support in board.relations.supports(unit) {
                dependents[support.slot()].push(position);
            }
            for prerequisite in &board.relations.of(unit).prerequisites {
                successors[prerequisite.slot()].push(position);
            }
        }

        // The units follow their primaries, so only a loop or an ordering makes one come up again.
        let mut changed: BTreeSet<_> = (0..units.len()).collect();
        while let Some(position) = changed.pop_first() {
            let primary = units[position].slot();
            if masks[primary].count() == 0 {
                dependents[primary].append(&mut successors[primary]);
            }
            for &dependent in &dependents[primary] {
                let slot = units[dependent].slot();
                let lost = masks[slot].combine(&masks[primary], |own, theirs| own && !theirs);
                if lost.count() > 0 {
                    let blame = |is_lost, earlier: Option<Unit>| {
                        earlier.or(Some(units[position])).filter(|_| is_lost)
                    };
                    origins[slot] =
                        origins[slot].combine(&lost.combine(&origins[primary], blame), Option::or);
                    masks[slot] = masks[slot].and(&masks[primary]);
                    changed.insert(dependent);
                }
            }
        }
        Possible { masks, origins, fixed }
    }

    pub fn origin(&self, unit: Unit, node: NodeIdx) -> Option<Unit> {
        self.origins[unit.slot()].get(node)
    }

    pub fn is_fixed(&self, unit: Unit) -> bool {
        self.fixed.contains(&unit)
    }

    pub fn nodes(&self, unit: Unit) -> &NodeMask {
        &self.masks[unit.slot()]
    }
}

/// The nodes of a unit that does not obey its constraints, because it is unmanaged or blocked, at least in part.
fn fixed_nodes(board: &Board<'_>, unit: Unit) -> Option<NodeMask> {
    let state = board.state;
    match unit {
        Unit::Single(primitive) if !state.is_controlled(primitive) => {
            let mut nodes = super::primaries::unmanaged_copies(state, primitive, true);
            if nodes.is_empty() {
                nodes.extend(board.current_node(primitive));
            }
            Some(NodeMask::of(nodes))
        }
        Unit::Single(primitive) => blocked_node(board, primitive).map(|node| NodeMask::single(node, true)),
        Unit::Instances(collective) | Unit::Promoted(collective) => {
            let has_fixed_part = state.config.primitives(collective).any(|part| !state.is_controlled(part));
            has_fixed_part.then(|| NodeMask::uniform(state.config.nodes.len(), true))
        }
    }
}

/// The node on which a member of a primitive's group is blocked after a failure.
fn blocked_node(board: &Board<'_>, primitive: ResourceIdx) -> Option<NodeIdx> {
    let state = board.state;
    let group = state.resource(state.resource(primitive).parent?);
    if !group.as_group()?.colocated {
        return None;
    }
    let blocked = group.children.iter().find(|member| state.resource_state(**member).is_abandoned())?;
    board.current_node(*blocked)
}

/// Those of the usable nodes that a unit's own bans and `target-role` leave to it.
pub(super) fn permitted_nodes(board: &Board<'_>, unit: Unit, usable: &NodeMask) -> NodeMask {
    let state = board.state;
    let resource = unit.resource();
    let role = unit.role().unwrap_or(Role::Started);
    if state.config.primitives(resource).all(|part| state.role_limit(part) < role) {
        return NodeMask::default();
    }

    let scores = &board.own_scores[resource];
    if matches!(unit, Unit::Single(_)) {
        return usable.combine(scores, |is_usable, score| is_usable && score > Some(Score::MINUS_INFINITY));
    }

    // An instance can have a score where its clone has none.
    let of_role =
        board.relations.of(unit).locations.iter().map(|index| &board.constraints.locations[*index].scores);
    of_role.chain([scores]).fold(scored_nodes(board, unit, usable), |nodes, scores| {
        nodes.combine(scores, |is_left, score| is_left && score != Some(Score::MINUS_INFINITY))
    })
}

/// For a promoted role, those of the usable nodes that the agent accepts. All are left if a constraint could outweigh its refusal.
fn scored_nodes(board: &Board<'_>, unit: Unit, usable: &NodeMask) -> NodeMask {
    let Unit::Promoted(collective) = unit else { return usable.clone() };
    let clone = board.state.resource(collective);
    let neighbours = board.relations.of(unit);
    let has_preference = neighbours
        .locations
        .iter()
        .any(|index| followers::highest(&board.constraints.locations[*index].scores) > Score::ZERO);
    if has_preference
        || !neighbours.primaries.is_empty()
        || board.relations.dependents(unit).is_empty()
        || clone.as_clone().is_none()
    {
        return usable.clone();
    }

    // An agent sets its score only where it runs, and an instance may yet move to another node.
    let running = NodeMask::of(clone.children.iter().filter_map(|instance| board.current_node(*instance)));
    // A score can be stored under the number of an instance. A guest may take it from a host that has not been chosen yet.
    let is_accepted = |node: &NodeIdx| {
        !running.get(*node)
            || board.state.node(*node).is_guest()
            || clone
                .children
                .iter()
                .any(|instance| roles::agent_score(board, *instance, *node) >= Some(Score::ZERO))
    };
    NodeMask::of(usable.nodes().filter(is_accepted))
}
