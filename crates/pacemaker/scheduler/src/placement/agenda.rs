//! The order in which the units are decided.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use base::Score;

use super::Board;
use super::followers::{highest, weighted};
use super::possible::permitted_nodes;
use super::units::{Link, Unit};
use crate::config::PlacementStrategy;
use crate::constraints::{Colocation, ColocationIdx, ColocationOrigin};
use crate::node_map::Scores;
use crate::{ClusterState, ResourceIdx, Role};

/// The most primaries that count for the order of placement. The limit keeps a long chain linear.
const RANKED_PRIMARIES_MAX: usize = 64;

/// All units, each after those that it depends on. The two sequences differ only if constraints form a loop.
pub(super) struct Agenda {
    /// In a loop, the unit with the highest precedence has all its primaries before it.
    pub by_precedence: Vec<Unit>,
    /// A loop is broken at an optional colocation if it has one.
    pub mandatory_first: Vec<Unit>,
    /// When each unit has come up, by slot. One that is decided before a unit with an earlier turn is placed for the sake of that unit.
    pub turns: Vec<usize>,
    /// See [`closing_colocations`].
    pub closing: BTreeSet<ColocationIdx>,
}

impl Agenda {
    pub fn new(board: &Board<'_>) -> Agenda {
        let state = board.state;
        let mut units = Vec::new();
        for top in by_precedence(board) {
            // The last member of a group brings the others with it, so that a loop cannot come between them.
            if state.resource(top).as_group().is_some_and(|group| group.colocated) {
                units.push(Unit::of(state, top, None));
            }
            units.extend(
                state.config.members(&top).iter().map(|part| Unit::of(state, *part, Some(Role::Promoted))),
            );
        }

        let required = |unit| {
            let mut all = predecessors(board, unit, Colocation::is_mandatory);
            all.extend(needed_promotions(board, unit));
            all
        };
        let mandatory = |unit| match unit {
            // An unmanaged primitive cannot follow its primaries, so a loop has to begin with it.
            Unit::Single(primitive) if !state.is_controlled(primitive) => Vec::new(),
            _ => {
                let mut all = predecessors(board, unit, Colocation::is_mandatory);
                all.extend(awaited_promotions(board, unit, required));
                all
            }
        };
        let positions = positions_in(state, &sorted_after(state, units.clone(), mandatory));
        let without_loops = |unit: Unit| {
            mandatory(unit)
                .into_iter()
                .filter(|other| positions[other.slot()] < positions[unit.slot()])
                .collect()
        };

        let mut reached = Vec::new();
        let units = sorted_after(state, units, |unit| {
            reached.push(unit);
            let mut all = predecessors(board, unit, |_| true);
            all.extend(awaited_promotions(board, unit, |other| predecessors(board, other, |_| true)));
            all
        });

        // A loop is never broken between the units of one resource.
        let complete = |units| sorted_after(state, units, |unit| basis(board, unit).into_iter().collect());
        Agenda {
            mandatory_first: complete(sorted_after(state, units.clone(), without_loops)),
            by_precedence: complete(units),
            turns: positions_in(state, &reached),
            closing: closing_colocations(board, reached),
        }
    }
}

/// The dispensable colocations that close a loop of the score `INFINITY`. Each leads back to the unit that was reached first.
fn closing_colocations(board: &Board<'_>, reached: Vec<Unit>) -> BTreeSet<ColocationIdx> {
    let is_binding = |link: &&Link| board.placement.colocation(link.colocation).score == Score::INFINITY;
    let links = |unit| board.relations.of(unit).primaries.iter().filter(is_binding);
    let primaries = |unit| links(unit).map(|link| link.other).chain(basis(board, unit)).collect();
    let units = sorted_after(board.state, reached, primaries);
    let positions = positions_in(board.state, &units);

    let mut closing = BTreeSet::new();
    for unit in units {
        let later = links(unit).filter(|link| positions[link.other.slot()] > positions[unit.slot()]);
        closing.extend(later.filter(|link| is_dispensable(board, unit, link)).map(|link| link.colocation));
    }
    closing
}

/// Whether a unit may do without the primary that closes its loop. As with Pacemaker, that includes an unmanaged or blocked one, which
/// then stays behind. Existing clusters rely on the stop of a whole group to stop its dependents, but not to demote them.
fn is_dispensable(board: &Board<'_>, unit: Unit, link: &Link) -> bool {
    let colocation = board.placement.colocation(link.colocation);
    let primary = board.state.resource(colocation.primary);
    let nodes = permitted_nodes(board, link.other.leader(board.state), &board.placement.available);
    colocation.is_explicit()
        && matches!(link.other, Unit::Single(_))
        && primary.parent.is_none()
        && (primary.is_primitive() || unit.role().is_some() || nodes.count() > 0)
}

/// The position of each unit in a sequence, by slot.
fn positions_in(state: &ClusterState, units: &[Unit]) -> Vec<usize> {
    let mut positions = vec![0; Unit::slots(state)];
    for (position, unit) in units.iter().enumerate() {
        positions[unit.slot()] = position;
    }
    positions
}

/// Moves the predecessors of each unit before it. In a loop, the unit that is reached first comes last.
fn sorted_after(
    state: &ClusterState,
    units: Vec<Unit>,
    mut predecessors: impl FnMut(Unit) -> Vec<Unit>,
) -> Vec<Unit> {
    enum Visit {
        Enter(Unit),
        Leave(Unit),
    }

    let mut sorted = Vec::new();
    let mut is_entered = vec![false; Unit::slots(state)];
    let mut stack: Vec<_> = units.into_iter().rev().map(Visit::Enter).collect();
    while let Some(visit) = stack.pop() {
        match visit {
            Visit::Enter(unit) if is_entered[unit.slot()] => {}
            Visit::Enter(unit) => {
                is_entered[unit.slot()] = true;
                stack.push(Visit::Leave(unit));
                stack.extend(predecessors(unit).into_iter().rev().map(Visit::Enter));
            }
            Visit::Leave(unit) => sorted.push(unit),
        }
    }
    sorted
}

/// The unit of the same resource on which a unit builds.
fn basis(board: &Board<'_>, unit: Unit) -> Option<Unit> {
    match unit {
        Unit::Promoted(collective) => Some(Unit::Instances(collective)),
        Unit::Instances(_) => None,
        Unit::Single(_) => {
            let first = board.relations.of(unit).primaries.first()?;
            (board.placement.colocations[first.colocation].origin == ColocationOrigin::Group)
                .then_some(first.other)
        }
    }
}

fn predecessors(board: &Board<'_>, unit: Unit, is_followed: fn(&Colocation) -> bool) -> Vec<Unit> {
    let counts = |link: &&Link| {
        is_followed(&board.placement.colocations[link.colocation]) && !leads(board, unit, link)
    };
    let neighbours = board.relations.of(unit);
    let mut units: Vec<_> = neighbours.primaries.iter().filter(counts).map(|link| link.other).collect();
    units.extend(neighbours.partners.iter().filter(|partner| partner.role().is_none()));
    units.extend(basis(board, unit));

    units
}

/// The promoted roles after which a unit is ordered.
fn needed_promotions(board: &Board<'_>, unit: Unit) -> Vec<Unit> {
    board.relations.of(unit).partners.iter().copied().filter(|partner| partner.role().is_some()).collect()
}

/// The needed promotions that are decided before a unit. One that follows the unit through `followed` is left out, because it would
/// be decided without its primaries, and could move away from them.
fn awaited_promotions(board: &Board<'_>, unit: Unit, followed: impl Fn(Unit) -> Vec<Unit>) -> Vec<Unit> {
    let mut promotions = needed_promotions(board, unit);
    promotions.retain(|promotion| !sorted_after(board.state, vec![*promotion], &followed).contains(&unit));
    promotions
}

/// A bundle is costly to move or demote, so it does not wait for an optional primary that is also its dependent.
fn leads(board: &Board<'_>, unit: Unit, link: &Link) -> bool {
    let awaiting = [unit, Unit::Promoted(unit.resource())];
    board.state.resource(unit.resource()).as_bundle().is_some()
        && matches!(link.other, Unit::Single(_))
        && !board.placement.colocations[link.colocation].is_mandatory()
        && board.relations.of(link.other).primaries.iter().any(|back| awaiting.contains(&back.other))
}

/// The top-level resources. Connections come first, because they decide which nodes there are.
fn by_precedence(board: &Board<'_>) -> Vec<ResourceIdx> {
    let state = board.state;
    let mut order = state.config.top_level.clone();

    // Where capacity is scarce, a running resource keeps its share, and then the stronger preference wins.
    if state.config.options.placement_strategy != PlacementStrategy::Default {
        let mut nodes: Vec<_> = state.config.nodes.indices().collect();
        nodes.retain(|node| {
            state.node(*node).connection.is_none_or(|connection| !state.resource(connection).is_orphan)
        });
        let is_balanced = state.config.options.placement_strategy == PlacementStrategy::Balanced;
        nodes.sort_by_key(|node| {
            let capacity: i64 = board.placement.remaining[*node].iter().map(|(_, amount)| amount).sum();
            (
                !board.placement.is_available(*node),
                Reverse(is_balanced.then_some(capacity)),
                board.rank[*node],
            )
        });
        order.sort_by_cached_key(|top| {
            let scores = scores_with_primaries(board, *top);
            let score = |node| scores.get(node).unwrap_or(Score::MINUS_INFINITY);
            // What a failed migration has left on its target gives no claim to that node.
            let own = state.resource_state(*top);
            let failed_on = own.active_on.iter().copied().filter(|_| own.needs_stop);
            let here = failed_on.chain(board.current_node(*top)).map(score).min();
            let elsewhere: Vec<_> = nodes.iter().copied().map(score).collect();
            Reverse((state.resource(*top).priority, here.unwrap_or(Score::MINUS_INFINITY), elsewhere))
        });
    }
    order.sort_by_key(|top| !state.resource(*top).is_connection);
    order
}

/// The own scores of a resource and of its nearest primaries, which are placed with it and so share its claim to capacity.
fn scores_with_primaries(board: &Board<'_>, top: ResourceIdx) -> Scores {
    let start = Unit::of(board.state, top, None).resource();
    let mut scores = board.own_scores[start].clone();
    let mut seen = vec![start];
    let mut unvisited = vec![(start, 1.0)];
    while let Some((resource, weight)) = unvisited.pop() {
        let units = [Unit::Instances(resource), Unit::Promoted(resource)];
        for link in units.iter().flat_map(|unit| &board.relations.of(*unit).primaries) {
            let primary = link.other.resource();
            if seen.len() > RANKED_PRIMARIES_MAX {
                return scores;
            }
            if seen.contains(&primary) {
                continue;
            }
            seen.push(primary);

            let weight = weight * f64::from(board.placement.colocations[link.colocation].score.value())
                / f64::from(base::INFINITY);
            let theirs = board.placement.tables[primary].scores_on(&board.placement.available);
            let sum = scores.combine(&theirs, |own, theirs| {
                let theirs = if weight < 0.0 { theirs.max(Some(Score::ZERO)) } else { theirs };
                Some(own? + weighted(theirs, weight))
            });
            if highest(&sum) >= Score::ZERO {
                scores = sum;
                unvisited.push((primary, weight));
            }
        }
    }
    scores
}
