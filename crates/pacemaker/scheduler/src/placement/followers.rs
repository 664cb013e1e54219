//! What the dependents of a unit prefer.
//!
//! A primary is placed first, so it has to choose for its dependents too. An indirect one counts once, however many colocations lead
//! to it, and none counts if it would leave the primary without a node. A dependent passes on its own preferences, and not those
//! of its other primaries, because no constraint says that it matters more than they do.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use base::{INFINITY, Score};

use super::capacity;
use super::primaries::{Anchor, prefer_instances, zone};
use super::units::{Link, Unit};
use super::{Board, ScoreReason, ScoreTable, table};
use crate::constraints::{Colocation, ColocationIdx};
use crate::node_map::{NodeMask, Scores};
use crate::{NodeIdx, ResourceIdx, Role};

/// The most optional colocations in a row that pass a preference on. Each one weakens it, and the limit keeps long chains cheap.
const OPTIONAL_LINKS_MAX: u32 = 4;

/// The most anti-colocations that pass a preference on. They leave each resource a choice, so a long chain would take quadratic time.
const REVERSALS_MAX: u32 = 4;

/// The most colocations of followers that one walk examines. Only large sets, which relate all pairs of their members, have more.
const INDIRECT_LINKS_MAX: usize = 20_000;

/// The scores that one follower adds.
pub(super) struct Wish {
    pub amounts: Scores,
    pub follower: ResourceIdx,
    /// It runs only on the unit's node.
    pub is_bound: bool,
    /// The unit's own colocation through which the follower is reached.
    colocation: ColocationIdx,
    /// The follower's own colocation on that way.
    last: Link,
}

impl Wish {
    pub fn reason(&self, amount: Option<Score>) -> ScoreReason {
        ScoreReason::Dependent {
            colocation: self.colocation,
            last: self.last.colocation,
            banned: (amount == Some(Score::MINUS_INFINITY)).then_some(self.follower),
        }
    }

    /// Whether it reaches the unit through a mandatory colocation.
    pub fn is_firm(&self, board: &Board<'_>) -> bool {
        board.placement.colocations[self.colocation].is_mandatory()
    }

    pub fn leaves_node(&self, table: &ScoreTable) -> bool {
        highest(&table.scores().combine(&self.amounts, |own, amount| Some(own? + amount?))) >= Score::ZERO
    }

    pub fn names_role(&self, board: &Board<'_>) -> bool {
        board.placement.colocations[self.colocation].primary_role.is_some()
    }

    pub fn seeks_promotion(&self, board: &Board<'_>) -> bool {
        let colocation = &board.placement.colocations[self.colocation];
        colocation.primary_role == Some(Role::Promoted) && colocation.score > Score::ZERO
    }

    pub fn apply(&self, table: &mut ScoreTable) {
        table.revise(&self.amounts, |score, amount| {
            (score.map(|score| score + amount.unwrap_or_default()), self.reason(amount))
        });
    }
}

/// A way from the unit to a follower.
#[derive(Clone, Copy)]
struct Path {
    first: ColocationIdx,
    last: Link,
    /// The product of the colocations' scores, as fractions of `INFINITY`.
    weight: f64,
    optional_links: u32,
    /// The number of anti-colocations on the way.
    reversals: u32,
    /// Each colocation on the way demands the same node.
    is_binding: bool,
    /// The way leads through a follower whose own scores would leave the unit no node.
    is_broken: bool,
    round: Round,
}

/// The order in which followers count. A later one cannot take the last node from an earlier one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Round {
    Mandatory,
    /// It needs a switchover, which must not strand a follower that can stay.
    Leaving,
    /// The way to it has an optional colocation, or it can run nowhere.
    Optional,
}

/// Which scores of the followers count.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outlook {
    /// Those before any decision.
    Own,
    /// Those that the earlier decisions have left to a follower that takes precedence.
    Remaining,
}

/// The wishes that can be granted to the followers of a unit, whose scores on its possible nodes are `scores`.
/// The `full` nodes have no room for the unit.
pub(super) fn wishes(board: &Board<'_>, unit: Unit, scores: Scores, full: &NodeMask) -> Vec<Wish> {
    walk(board, unit, scores, full, Outlook::Remaining)
}

/// How much the followers of a clone or bundle can set against a negative score on each node. Other instances serve those that run
/// elsewhere, so neither their other primaries nor the dislike of a less important one takes an instance from those that want it.
pub(super) fn support(board: &Board<'_>, collective: ResourceIdx, scores: Scores) -> Scores {
    let wishes = walk(board, Unit::Instances(collective), scores, &NodeMask::default(), Outlook::Own);

    let mut total = Scores::default();
    let mut peak = Scores::default();
    for branch in wishes.chunk_by(|one, other| one.colocation == other.colocation) {
        total = branch.iter().fold(total, |total, wish| total.combine(&wish.amounts, table::sum));
        peak = peak.combine(&total, |peak, total| peak.max(total).filter(|peak| *peak > Score::ZERO));
    }
    peak
}

fn walk(board: &Board<'_>, unit: Unit, mut scores: Scores, full: &NodeMask, outlook: Outlook) -> Vec<Wish> {
    let mut granted = Vec::new();
    let mut paths = Vec::new();
    extend(board, unit, None, &mut paths);
    let mut seen = BTreeSet::new();
    let mut links = 0;
    if scores.entries().next().is_none() {
        return granted;
    }

    // The unit could stay only where it has a score.
    let occupied = NodeMask::of(board.occupied_nodes(unit).filter(|node| scores.get(*node).is_some()));
    let is_held = unit.role().is_some() && occupied.nodes().any(|node| is_held(board, paths.clone(), node));

    let mut deferred = BTreeMap::<Round, VecDeque<Path>>::new();
    while let Some(path) = paths.pop().or_else(|| deferred.values_mut().find_map(VecDeque::pop_front)) {
        let possible = board.placement.possible.nodes(path.last.other);
        let round = match unit {
            _ if path.optional_links > 0 => Round::Optional,
            Unit::Single(_) | Unit::Promoted(_) if possible.count() == 0 => Round::Optional,
            Unit::Promoted(_) if path.is_binding && occupied.nodes().any(|node| !possible.get(node)) => {
                Round::Leaving
            }
            _ => Round::Mandatory,
        };
        if round > path.round {
            deferred.entry(round).or_default().push_back(Path { round, ..path });
            continue;
        }

        let follower = path.last.other;
        let is_new = seen.insert(follower.resource());
        let is_direct = path.first == path.last.colocation;
        if follower.resource() == unit.resource() || !(is_new || is_direct) {
            continue;
        }
        let mut preferred = preference(board, unit, path, outlook);
        if unit.role().is_some()
            && board.placement.colocations[path.first].primary_role == Some(Role::Unpromoted)
        {
            let attraction = attraction_of_reader(board, unit, follower, preferred);
            preferred = scores.combine(&attraction, |own, theirs| own.and(theirs.max(Some(Score::ZERO))));
        }

        // A follower that is unmanaged or blocked cannot come along, and may use the unit where it is. Its own followers still count.
        let is_immobile = is_held || board.placement.possible.is_fixed(follower);
        let reachable = if is_held { &occupied } else { possible };
        let is_ignored = is_immobile || path.is_broken || is_outlasted(board, unit, path);
        if is_ignored && path.weight > 0.0 && is_futile_ban(&preferred, reachable, &occupied) {
            preferred = scores.map(|own| own.and(Some(Score::ZERO)));
        }

        // The unit makes way for a follower that avoids it only if that follower has nowhere else to go.
        if path.weight < 0.0 && !is_cornered(board, unit, path, &preferred) {
            preferred = scores.combine(&preferred, |own, theirs| own.and(theirs.max(Some(Score::ZERO))));
        }
        let amounts = scores.combine(&preferred, |own, theirs| own.map(|_| weighted(theirs, path.weight)));
        let sum = scores
            .combine(&amounts, |own, amount| Some(own? + amount?).filter(|sum| *sum > Score::MINUS_INFINITY));
        // A lack of capacity elsewhere does not entitle the unit to the node of a running follower that must avoid it.
        let is_displaced = path.weight < 0.0 && path.optional_links == 0 && has_role(board, follower);
        let best = |scores: &Scores| {
            scores
                .zip(full)
                .filter_map(|(_, score, is_full)| score.filter(|_| is_displaced || !is_full))
                .max()
        };
        let is_granted = best(&sum) >= best(&scores).min(Some(Score::ZERO));
        if is_granted {
            scores = sum;
            let is_bound = path.is_binding && !matches!(follower, Unit::Promoted(_));
            granted.push(Wish {
                amounts,
                follower: follower.resource(),
                is_bound,
                colocation: path.first,
                last: path.last,
            });
        }

        // As with Pacemaker, the followers of one that cannot run still count for a promotion, so that its loss demotes nothing.
        let is_passed_over = matches!(unit, Unit::Promoted(_));
        if is_new && (is_granted || is_passed_over) {
            let path = Path { is_broken: path.is_broken || !is_granted, ..path };
            links += board.relations.dependents(follower).len();
            if path.optional_links < OPTIONAL_LINKS_MAX && path.reversals < REVERSALS_MAX {
                if links <= INDIRECT_LINKS_MAX {
                    links += extend_through_group(board, path, &mut paths);
                    extend(board, follower, Some(path), &mut paths);
                } else {
                    board.truncated_walk.get_or_init(|| unit.resource());
                }
            }
        }
    }
    granted
}

/// Warns once, because all members of a large set reach the limit.
pub(super) fn report_limit(board: &mut Board<'_>) {
    if let Some(&primary) = board.truncated_walk.get() {
        let id = &board.state.resource(primary).id;
        board.placement.messages.warning(format!(
            "The dependents of {id} have more than {INDIRECT_LINKS_MAX} colocations, so its placement may ignore \
             the preferences of indirect dependents; use smaller colocation sets"
));
    }
}

/// Whether an unmanaged follower keeps a promotion on its node against the bans of the others. As with Pacemaker, a ban
/// overrides only the followers before it, and those up to the end of its first branch.
fn is_held(board: &Board<'_>, mut paths: Vec<Path>, node: NodeIdx) -> bool {
    let mut seen = BTreeSet::new();
    let mut is_banned = false;
    let mut is_held = false;
    while let Some(path) = paths.pop() {
        let follower = path.last.other.resource();
        let waiting = paths.len();
        if path.is_binding {
            let own = board.state.resource_state(follower);
            is_banned |= board.own_scores[follower].get(node) <= Some(Score::MINUS_INFINITY);
            is_held = !is_banned && (is_held || (!own.managed && own.active_on == [node]));
            // A follower that several ways lead to counts on each, but its branch is walked again only with another outcome.
            if seen.insert((follower, is_banned, is_held)) {
                extend(board, path.last.other, Some(path), &mut paths);
            }
        }
        is_banned &= paths.len() > waiting;
    }
    is_held
}

/// Whether a less important dependent runs beside a promoted role. Pacemaker then keeps the promotion in place against a ban, so
/// a switchover that the banned follower cannot join would interrupt a service that Pacemaker leaves alone.
fn is_outlasted(board: &Board<'_>, unit: Unit, path: Path) -> bool {
    let mut later =
        board.relations.dependents(unit).iter().skip_while(|link| link.colocation != path.first).skip(1);
    unit.role().is_some()
        && later.any(|link| {
            board.placement.colocations[link.colocation].score > Score::ZERO && has_role(board, link.other)
        })
}

/// Whether a follower rejects all nodes that the unit occupies, although it can run on no other.
fn is_futile_ban(preferred: &Scores, possible: &NodeMask, occupied: &NodeMask) -> bool {
    occupied.count() > 0
        && occupied.nodes().all(|node| preferred.get(node) <= Some(Score::MINUS_INFINITY))
        && possible.nodes().all(|node| occupied.get(node))
}

/// Whether a follower has one node left. A node that is down still counts, so that its loss moves no primary. A group is judged by
/// its own locations, so that a failure of its first member does not evict a healthy primary either.
fn is_cornered(board: &Board<'_>, unit: Unit, path: Path, preferred: &Scores) -> bool {
    let follower = path.last.other.resource();
    let dependent = board.placement.colocations[path.last.colocation].dependent;
    let scores = match board.state.resource(follower).parent {
        Some(group) if group == dependent => &board.own_scores[group],
        None if is_waiting(board, unit, path) => preferred,
        _ => &without_group_bans(board, follower, board.placement.tables[follower].scores().clone()),
    };
    scores.map(|score| score >= Some(Score::ZERO)).count() == 1
}

/// Whether the unit is being placed ahead of its turn so that this follower, which takes precedence, can choose its node.
fn is_waiting(board: &Board<'_>, unit: Unit, path: Path) -> bool {
    let follower = path.last.other;
    matches!(follower, Unit::Single(_))
        && board.placement.colocations[path.last.colocation].is_explicit()
        && !board.is_decided[follower.slot()]
        && board.turns[follower.slot()] < board.turns[unit.slot()]
}

/// A follower's scores within the limits of the earlier decisions. They count only if the follower takes precedence, or has been
/// placed already.
fn remaining_scores(board: &Board<'_>, unit: Unit, path: Path, outlook: Outlook) -> Option<Scores> {
    let follower = path.last.other;
    let table = &board.placement.tables[follower.resource()];
    let first = &board.placement.colocations[path.first];
    if outlook == Outlook::Own
        || (unit.role().is_some() && !(first.primary_role.is_some() && first.influence))
    {
        return None;
    }

    // Of two resources that avoid each other, the later one knows the node of the earlier one from its own colocation.
    let is_mutual = || {
        board.relations.of(unit).primaries.iter().any(|link| {
            link.other == follower && board.placement.colocations[link.colocation].score <= first.score
        })
    };
    if board.is_decided[follower.slot()]
        && path.first == path.last.colocation
        && first.score < Score::ZERO
        && is_mutual()
    {
        return Some(table.scores().clone());
    }

    if path.optional_links == 0 && board.is_decided[follower.slot()] {
        // In a loop, a dependent can precede its primary. It can then run only where it is.
        let providers = board.placement.providers(board.state, follower.resource(), None, false);
        return Some(table.scores_on(&NodeMask::of(providers.into_iter().map(|(_, site)| site))));
    }

    let links = &board.relations.of(follower).primaries;
    if !is_waiting(board, unit, path) || links.len() < 2 {
        return None;
    }

    // As with Pacemaker, the unit joins only the more important primaries, so that a primitive demotes no instance.
    let mut table = table.clone();
    let mandatory = links.iter().take_while(|link| {
        board.placement.colocations[link.colocation].is_mandatory() && link.colocation != path.last.colocation
    });
    let decided = mandatory.filter(|link| board.is_decided[link.other.slot()]);
    for anchor in decided.filter_map(|link| Anchor::of(board, link.colocation)) {
        anchor.apply(&mut table, &board.placement.available);
    }
    prefer_instances(board, follower, &mut table);
    Some(table.scores().clone())
}

/// Adds the paths to the direct dependents of a unit, the most important last.
fn extend(board: &Board<'_>, unit: Unit, path: Option<Path>, paths: &mut Vec<Path>) {
    for &link in board.relations.dependents(unit).iter().rev() {
        let colocation = &board.placement.colocations[link.colocation];
        let weight = path.map_or(1.0, |path| path.weight);
        if link.other.resource() == unit.resource() || !has_influence(board, colocation, unit) {
            continue;
        }
        paths.push(Path {
            first: path.map_or(link.colocation, |path| path.first),
            last: link,
            round: path.map_or(Round::Mandatory, |path| path.round),
            weight: weight * f64::from(colocation.score.value()) / f64::from(INFINITY),
            optional_links: path.map_or(0, |path| path.optional_links)
                + u32::from(!colocation.is_mandatory()),
            reversals: path.map_or(0, |path| path.reversals) + u32::from(colocation.score < Score::ZERO),
            is_binding: colocation.score == Score::INFINITY
                && colocation.is_by_node()
                && path.is_none_or(|path| path.is_binding),
            is_broken: path.is_some_and(|path| path.is_broken),
        });
    }
}

/// Adds the paths to the dependents of a follower's earlier group members, and returns the number of colocations examined. The
/// follower's primary decides the node of those members too, so their dependents could not fail over otherwise.
fn extend_through_group(board: &Board<'_>, path: Path, paths: &mut Vec<Path>) -> usize {
    let Some(group) = entered_group(board, path).map(|group| board.state.resource(group)) else { return 0 };
    if !group.as_group().is_some_and(|group| group.colocated) {
        return 0;
    }

    let mut found = Vec::new();
    for &member in group.children.iter().take_while(|member| **member != path.last.other.resource()) {
        extend(board, Unit::Single(member), Some(path), &mut found);
    }
    paths.extend(found.iter().filter(|path| board.placement.colocations[path.last.colocation].is_explicit()));
    found.len()
}

/// The group that a path enters from outside, if it does so at a later member.
fn entered_group(board: &Board<'_>, path: Path) -> Option<ResourceIdx> {
    let state = board.state;
    let member = path.last.other.resource();
    let primary = board.placement.colocations[path.last.colocation].primary;
    let group = state.resource(member).parent?;
    (state.resource(group).children[0] != member && state.config.top(primary) != group).then_some(group)
}

/// Without `influence`, a dependent may choose where its primary starts, but never interrupts it.
fn has_influence(board: &Board<'_>, colocation: &Colocation, primary: Unit) -> bool {
    colocation.influence || board.state.resource_state(primary.resource()).active_on.is_empty()
}

/// The scores with which a follower of the unpromoted role attracts the promotion; as with Pacemaker, only positive ones count.
/// Merely running on a node attracts nothing, or the promotion would chase the follower from node to node without end.
fn attraction_of_reader(board: &Board<'_>, promoted: Unit, follower: Unit, mut scores: Scores) -> Scores {
    if !has_role(board, promoted) {
        return scores;
    }
    if board.placement.possible.is_fixed(follower) {
        return Scores::default();
    }

    if let Some(current) = board.current_node(follower.resource())
        && let Some(stickiness) = board.placement.tables[follower.resource()]
            .steps(current)
            .find(|step| step.reason == ScoreReason::Stickiness)
    {
        scores.set(current, stickiness.from);
    }
    scores
}

/// A follower's own score on each node of the unit.
fn preference(board: &Board<'_>, unit: Unit, path: Path, outlook: Outlook) -> Scores {
    let follower = path.last.other;
    let remaining = remaining_scores(board, unit, path, outlook);
    let mut scores = remaining.unwrap_or_else(|| board.own_scores[follower.resource()].clone());

    // If the first member of a group cannot run, the ban that the others share with it must not cause a switchover.
    let colocation = &board.placement.colocations[path.last.colocation];
    if path.optional_links > 0 || (matches!(unit, Unit::Promoted(_)) && !colocation.is_explicit()) {
        scores = without_group_bans(board, follower.resource(), scores);
    }

    // Only the first member has the locations of its group, but each one brings the group to its primary.
    if let Some(group) = entered_group(board, path) {
        scores =
            scores.combine(&board.own_scores[group], |own, shared| Some(own? + shared.unwrap_or_default()));
    }

    // The wishes of its own followers must not lead a running follower to a node that has no room for it.
    if let (Unit::Single(_), Unit::Single(primitive)) = (unit, follower)
        && capacity::is_limited(board)
        && path.is_binding
        && let Some(current) = board.current_node(primitive)
    {
        let exhausted = capacity::full_for(board, primitive);
        if !exhausted.get(current)
            && board.placement.is_available(current)
            && scores.get(current) >= Some(Score::ZERO)
        {
            scores = scores.combine(&exhausted, |score, is_full| score.filter(|_| !is_full));
        }
    }

    if colocation.is_by_node() {
        return scores;
    }
    let zone_of = |node| zone(board.state, colocation, node);
    let mut best = BTreeMap::new();
    for (node, score) in scores.entries().filter(|(node, _)| board.placement.is_available(*node)) {
        let entry = best.entry(zone_of(node)).or_insert(score);
        *entry = score.max(*entry);
    }
    board.state.config.nodes.indices().map(|node| best.get(&zone_of(node)).copied()).collect()
}

/// The scores of a later member of a group, with only its stickiness where the group is banned. If each member passed that ban on,
/// an optional colocation would weigh several times its score.
fn without_group_bans(board: &Board<'_>, member: ResourceIdx, scores: Scores) -> Scores {
    let state = board.state;
    let Some(parent) = state.resource(member).parent else { return scores };
    let group = state.resource(parent);
    if group.children[0] == member || !group.as_group().is_some_and(|group| group.colocated) {
        return scores;
    }

    let banned = board.own_scores[parent].map(|score| score == Some(Score::MINUS_INFINITY));
    let mut scores =
        scores.combine(&banned, |own, is_banned| if is_banned { Some(Score::ZERO) } else { own });
    if let Some(current) = board.current_node(member).filter(|node| banned.get(*node)) {
        scores.set(current, Some(state.resource(member).stickiness.max(Score::ZERO)));
    }
    scores
}

/// Whether a follower runs on the unit's `current` node with another primary that it would not find on the `other` node.
pub(super) fn would_strand(
    board: &Board<'_>,
    unit: Unit,
    wishes: &[Wish],
    current: NodeIdx,
    other: NodeIdx,
) -> bool {
    let state = board.state;
    let bound: BTreeSet<_> = wishes.iter().filter(|wish| wish.is_bound).map(|wish| wish.last.other).collect();
    let has_role_on = |one: Unit, node| {
        let role = one.role().unwrap_or(Role::Started);
        let mut parts = state.config.primitives(one.resource());
        board.placement.possible.nodes(one).get(node)
            && parts.any(|part| state.role(part) >= role && board.current_node(part) == Some(node))
    };
    let stays_behind =
        |primary: Unit| primary != unit && !bound.contains(&primary) && !has_role_on(primary, other);

    let mut running = bound.iter().filter(|follower| has_role_on(**follower, current));
    running.any(|follower| board.relations.supports(*follower).any(stays_behind))
}

fn has_role(board: &Board<'_>, unit: Unit) -> bool {
    match unit {
        Unit::Promoted(_) => unit.holders(board.state).next().is_some(),
        _ => !board.state.resource_state(unit.resource()).active_on.is_empty(),
    }
}

/// A preference never vanishes by rounding. What is left has the colocation's sign, as in the clusters that Pacemaker has settled,
/// so a negligible dislike cannot drive a primary from its node.
pub(super) fn weighted(score: Option<Score>, weight: f64) -> Score {
    let score = score.unwrap_or(Score::MINUS_INFINITY);
    if score == Score::ZERO {
        return Score::ZERO;
    }
    let exact = f64::from(score.value()) * weight;
    Score::new(if exact.abs() < 0.5 { weight.signum() } else { exact.round() } as i64)
}

pub(super) fn highest(scores: &Scores) -> Score {
    scores.runs().filter_map(|(_, score)| score).max().unwrap_or(Score::MINUS_INFINITY)
}
