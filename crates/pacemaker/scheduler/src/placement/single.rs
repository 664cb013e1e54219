//! Chooses the node of a primitive that runs once.

use super::capacity;
use super::followers::Wish;
use super::units::Unit;
use super::{Board, ScoreReason, followers, own, primaries};
use crate::node_map::NodeMask;
use crate::{NodeIdx, ResourceIdx};

pub(super) fn place(board: &mut Board<'_>, primitive: ResourceIdx) {
    let state = board.state;
    let unit = Unit::Single(primitive);
    let mut table = board.placement.tables[primitive].clone();
    own::apply_role_limit(state, primitive, &mut table);
    let (mandatory, optional): (Vec<_>, Vec<_>) =
        primaries::anchors(board, unit).into_iter().partition(primaries::Anchor::is_mandatory);
    for anchor in mandatory {
        anchor.apply(&mut table, &board.placement.available);
    }
    primaries::prefer_instances(board, unit, &mut table);
    let mut full = NodeMask::default();
    if state.is_controlled(primitive) {
        full = capacity::full_for(board, primitive);
    }

    // Without a choice there is nobody to ask, which keeps a long chain linear.
    let prospects = board.prospects(&table);
    let mut wishes = Vec::new();
    if prospects.count() > board.options(&table).count().min(1) {
        wishes = followers::wishes(board, unit, table.scores_on(&prospects), &full);
    }
    table.exclude(&full, ScoreReason::Capacity);

    let (firm, loose): (Vec<_>, Vec<_>) = wishes.into_iter().partition(|wish| wish.is_firm(board));
    for wish in &firm {
        wish.apply(&mut table);
    }
    if !firm.is_empty() {
        table.exclude(
            &capacity::too_small(board, primitive, &firm, &board.options(&table), 1),
            ScoreReason::Capacity,
        );
    }

    // Where preferences conflict, those of the primitive come before those of its optional dependents.
    for anchor in optional {
        primaries::apply_preference(board, primitive, anchor, &mut table);
    }
    for wish in loose {
        if wish.leaves_node(&table) {
            wish.apply(&mut table);
        }
    }

    let options = board.options(&table);
    board.placement.tables[primitive] = table;

    let best = board.best(primitive, &options).map(|best| break_tie(board, primitive, &options, &firm, best));
    board.assign(primitive, best);
}

/// The node with the same score as `best`, if one has a better reason than its load. Otherwise `best`.
fn break_tie(
    board: &Board<'_>,
    primitive: ResourceIdx,
    options: &NodeMask,
    wishes: &[Wish],
    best: NodeIdx,
) -> NodeIdx {
    let state = board.state;
    let table = &board.placement.tables[primitive];
    let is_tied = |node: &NodeIdx| options.get(*node) && table.score(*node) == table.score(best);

    // Abandoning the migration of a connection would disconnect its node.
    let migration =
        state.resource_state(primitive).partial_migration.filter(|_| state.resource(primitive).is_connection);
    if let Some(target) = migration.map(|migration| migration.target).filter(is_tied) {
        return target;
    }

    // Load is no reason to take a running dependent away from its other primary, or to change to another copy of a primary.
    let unit = Unit::Single(primitive);
    let is_copied = |primary: Unit| !primaries::unmanaged_copies(state, primary.resource(), true).is_empty();
    let stays = |current| {
        followers::would_strand(board, unit, wishes, current, best)
            || board.relations.supports(unit).any(is_copied)
    };
    board
        .current_node(primitive)
        .filter(|node| *node != best && is_tied(node) && stays(*node))
        .unwrap_or(best)
}
