//! Adds the preferences of colocated resources to a table (L5).

use std::collections::BTreeSet;

use base::{INFINITY, Score};

use super::colocations::{Direction, has_influence};
use super::matching::{Side, may_use_host};
use super::table::sum;
use super::{Draft, ScoreReason, permits, sums};
use crate::constraints::{Colocation, ColocationIdx};
use crate::node_map::{NodeMap, NodeMask, Scores};
use crate::{ClusterState, ResourceIdx};

/// The fixed part of what blending one resource costs against the budget (L5.7).
const STEPS_PER_BLEND: usize = 16;

/// Scores that include the preferences of other resources.
pub(super) struct Blended {
    pub scores: Scores,
    /// For each node, the first of those resources that has passed on its ban from it.
    pub banned: NodeMap<Option<ResourceIdx>>,
}

/// The variants of a blend.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Mode {
    /// Which end of the given colocation is blended.
    pub first: Direction,
    /// Where the followers are found.
    pub followers: Direction,
    /// Dependents only rank the nodes, and exclude none (L5.6).
    pub protective: bool,
    /// The preferences of the first resource are never dropped (I2.3).
    pub keeps_first: bool,
    pub owner_on_chain: bool,
    /// The colocation is one of the [`omitted_dependents`].
    pub only_bans: bool,
}

impl Mode {
    pub const PLAIN: Mode = Mode {
        first: Direction::Incoming,
        followers: Direction::Incoming,
        protective: false,
        keeps_first: false,
        owner_on_chain: false,
        only_bans: false,
    };
    pub const BANS: Mode = Mode { only_bans: true, ..Mode::PLAIN };
    pub const PROTECTIVE: Mode = Mode { protective: true, ..Mode::PLAIN };
}

enum Visit {
    Enter {
        colocation: ColocationIdx,
        weight: f32,
        is_first: bool,
        /// The group to which this chain passes only bans.
        bans_for: Option<ResourceIdx>,
    },
    Leave(ResourceIdx),
}

/// Blends the dependent of a colocation into the table of `owner`, if the colocation has influence.
pub(super) fn add_dependent(
    draft: &mut Draft<'_>,
    owner: ResourceIdx,
    colocation: ColocationIdx,
    mode: Mode,
) {
    if is_influential(draft, &draft.colocations[colocation]) {
        let Blended { scores, banned } =
            blend(draft, owner, draft.tables[owner].scores().clone(), colocation, mode);
        let results = scores.combine(&banned, |score, banned| (score, banned));
        draft.tables[owner]
            .revise(&results, |_, (score, banned)| (score, ScoreReason::Dependent { colocation, banned }));
    }
}

/// Adds the preferences of the resource at one end of a colocation, and of its followers, to `scores` (L5.1).
pub(super) fn blend(
    draft: &mut Draft<'_>,
    owner: ResourceIdx,
    mut scores: Scores,
    colocation: ColocationIdx,
    mode: Mode,
) -> Blended {
    let may_use_sums = mode == Mode::PLAIN && !may_use_host(draft.state, owner);
    let mut suspended = NodeMask::default();
    let mut banned = NodeMap::default();
    let mut passed_on = BTreeSet::new();
    let mut expanded = BTreeSet::new();
    let bans_for = mode.only_bans.then(|| draft.colocations[colocation].primary);
    let mut visits = vec![Visit::Enter { colocation, weight: 1.0, is_first: true, bans_for }];
    draft.on_chain[owner] = mode.owner_on_chain;
    while let Some(visit) = visits.pop() {
        let (index, weight, is_first, bans_for) = match visit {
            Visit::Enter { colocation, weight, is_first, bans_for } => {
                (colocation, weight, is_first, bans_for)
            }
            Visit::Leave(resource) => {
                draft.on_chain[resource] = false;
                if mode.protective {
                    scores = resume(&scores, &std::mem::take(&mut suspended));
                }
                continue;
            }
        };
        let direction = if is_first { mode.first } else { mode.followers };
        let named = direction.far_end(&draft.colocations[index]);
        let resource = representative(draft.state, named);
        // The owner of a group's outlook is its last member (P1.3).
        let is_own_group =
            mode.owner_on_chain && named != resource && draft.state.resource(owner).parent == Some(named);
        if draft.on_chain[resource] || is_own_group {
            continue;
        }

        spend(draft, resource);
        if may_use_sums
            && bans_for.is_none()
            && weight == 1.0
            && let Some(total) = sums::add(draft, owner, &scores, index)
        {
            scores = total.scores;
            banned = banned.combine(&total.banned, Option::or);
            continue;
        }
        let colocation = &draft.colocations[index];
        let weight = weight * colocation.score.value() as f32 / INFINITY as f32;
        let mut preferences = preferences(draft, owner, colocation, resource);
        if let Some(group) = bans_for {
            preferences = only_bans(draft, group, resource, &preferences);
        }
        let mut result = add_weighted(draft, colocation, &scores, &preferences, weight);
        let newly_suspended =
            if mode.protective { protect(&scores, &mut result) } else { NodeMask::default() };
        if !draft.nodes.any_eligible(&result) {
            // A dependent that cannot run must not stop its primary (L5.5).
            if is_first && mode.keeps_first {
                scores = resume(&result, &newly_suspended);
            }
            continue;
        }

        scores = result;
        if weight == 1.0 {
            banned = banned.combine(&bans_of(draft, resource, &preferences), Option::or);
        }
        suspended = suspended.combine(&newly_suspended, |old, new| old || new);
        draft.on_chain[resource] = true;
        visits.push(Visit::Leave(resource));

        let mut next = if !draft.budgets.is_exhausted(resource) {
            followers(draft, resource, mode.followers)
        } else if weight.abs() == 1.0
            && draft.nodes.has_choice(&scores)
            && expanded.insert((resource, weight > 0.0))
        {
            // A ban that did not arrive would leave its resource stopped although another node could run the whole chain.
            // One visit passes it on, so the cost is linear.
            let mut mandatory = followers(draft, resource, mode.followers);
            mandatory.retain(|index| draft.colocations[*index].is_mandatory());
            mandatory
        } else {
            Vec::new()
        };
        if bans_for.is_some() {
            next.retain(|index| draft.colocations[*index].score == Score::INFINITY);
        }
        if weight == 1.0 && mode.followers == Direction::Incoming {
            for colocation in omitted_dependents(draft, resource).into_iter().rev() {
                let bans_for = bans_for.or(Some(draft.colocations[colocation].primary));
                if passed_on.insert(colocation) {
                    visits.push(Visit::Enter { colocation, weight, is_first: false, bans_for });
                }
            }
        }
        visits.extend(next.into_iter().rev().map(|colocation| Visit::Enter {
            colocation,
            weight,
            is_first: false,
            bans_for,
        }));
    }
    draft.on_chain[owner] = false;
    Blended { scores, banned }
}

/// For the last member of a group, the group's mandatory dependents that its effective list omits (L2.2).
pub(super) fn omitted_dependents(draft: &Draft<'_>, member: ResourceIdx) -> Vec<ColocationIdx> {
    let Some(parent) = draft.state.resource(member).parent else { return Vec::new() };
    let group = draft.state.resource(parent);
    if group.as_group().is_none()
        || group.children.last() != Some(&member)
        || draft.colocations.own(member, Direction::Incoming).is_empty()
    {
        return Vec::new();
    }

    let effective = draft.colocations_of(member, Direction::Incoming);
    let mut omitted = draft.colocations.own(parent, Direction::Incoming).to_vec();
    omitted.retain(|index| {
        let colocation = &draft.colocations[*index];
        colocation.score == Score::INFINITY && is_influential(draft, colocation) && !effective.contains(index)
    });
    omitted
}

/// Reduces a dependent's preferences to its bans. A dependent that is already stopped does not move an active group, or else an
/// upgrade or a change of DC would interrupt healthy resources (L2.2).
fn only_bans(draft: &Draft<'_>, group: ResourceIdx, dependent: ResourceIdx, preferences: &Scores) -> Scores {
    let mut bans = bans_of(draft, dependent, preferences);
    if draft.state.resource_state(dependent).active_on.is_empty() {
        for &node in &draft.state.resource_state(group).active_on {
            bans.set(node, None);
        }
    }
    bans.map(|ban| Some(if ban.is_some() { Score::MINUS_INFINITY } else { Score::ZERO }))
}

/// Charges the blending of one resource to the budget of its set (L5.7).
fn spend(draft: &mut Draft<'_>, resource: ResourceIdx) {
    let dependents = draft.colocations.own(resource, Direction::Incoming).len();
    draft.budgets.spend(resource, draft.state.config.nodes.len() + dependents + STEPS_PER_BLEND);
}

/// Names a resource on each available node that its preferences rule out.
pub(super) fn bans_of(
    draft: &Draft<'_>,
    resource: ResourceIdx,
    preferences: &Scores,
) -> NodeMap<Option<ResourceIdx>> {
    preferences.combine(draft.nodes.available(), |score, is_available| {
        (is_available && score <= Some(Score::MINUS_INFINITY)).then_some(resource)
    })
}

/// A group is represented by its first member.
pub(super) fn representative(state: &ClusterState, index: ResourceIdx) -> ResourceIdx {
    let resource = state.resource(index);
    resource.as_group().and(resource.children.first().copied()).unwrap_or(index)
}

fn is_influential(draft: &Draft<'_>, colocation: &Colocation) -> bool {
    has_influence(draft.state, &draft.decisions, colocation, colocation.primary)
}

pub(super) fn followers(
    draft: &Draft<'_>,
    resource: ResourceIdx,
    direction: Direction,
) -> Vec<ColocationIdx> {
    let mut list = draft.colocations_of(resource, direction).into_owned();
    list.retain(|index| {
        direction == Direction::Outgoing || is_influential(draft, &draft.colocations[*index])
    });
    list
}

/// How much a blended resource wants each of the owner's nodes (L5.2). A missing value stands for `-INFINITY`.
pub(super) fn preferences(
    draft: &Draft<'_>,
    owner: ResourceIdx,
    colocation: &Colocation,
    resource: ResourceIdx,
) -> Scores {
    let is_named = colocation.is_explicit() && colocation.dependent == resource;
    let group = draft
        .state
        .resource(resource)
        .parent
        .filter(|group| is_named && representative(draft.state, *group) != resource);
    let scores = match group.and_then(|group| draft.locations.of_groups.get(&group)) {
        Some(of_group) => &draft.tables[resource].scores().combine(of_group, sum),
        None => draft.tables[resource].scores(),
    };
    let available = scores.combine(draft.nodes.available(), |score, available| score.filter(|_| available));
    Side::new(draft, colocation, owner).highest(&Side::new(draft, colocation, resource), available)
}

/// Scales preferences and adds them. A node that an anti-colocated dependent avoids attracts the primary only if
/// the dependent has a single node left (L5.3 and L5.4).
fn add_weighted(
    draft: &Draft<'_>,
    colocation: &Colocation,
    scores: &Scores,
    preferences: &Scores,
    weight: f32,
) -> Scores {
    let permitted =
        draft.tables[colocation.dependent].scores().entries().filter(|(_, score)| permits(Some(*score)));
    let may_attract = weight < 0.0 && is_influential(draft, colocation) && permitted.take(2).count() == 1;
    let stickiness = draft.state.resource(colocation.primary).stickiness;
    scores.combine(preferences, |score, preference| {
        let preference = preference.unwrap_or(Score::MINUS_INFINITY);
        if weight < 0.0 && preference < Score::ZERO && !(may_attract && stickiness < -preference) {
            return score;
        }
        let amount = match (weight * preference.value() as f32).round() as i64 {
            0 if preference != Score::ZERO && weight != 0.0 => weight.signum() as i64,
            amount => amount,
        };
        Some(score? + Score::new(amount))
    })
}

/// Keeps a dependent from excluding a node for a whole clone (L5.6).
///
/// Returns the entries that become suspended. They hold `-INFINITY` meanwhile, which no amount can change.
fn protect(before: &Scores, after: &mut Scores) -> NodeMask {
    let suspended = before.combine(after, |before, after| before > Some(Score::ZERO) && !permits(after));
    *after = before.combine(after, |before, after| match before {
        _ if permits(after) || !permits(before) => after,
        Some(Score::ZERO) => before,
        _ => Some(Score::MINUS_INFINITY),
    });
    suspended
}

/// Ends the suspension of entries (L5.6).
fn resume(scores: &Scores, suspended: &NodeMask) -> Scores {
    scores.combine(suspended, |score, suspended| if suspended { Some(Score::new(1)) } else { score })
}
