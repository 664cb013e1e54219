//! Keeps the cost of large groups and long chains of colocations linear.
//!
//! Each resource of a chain blends all later ones (L5.1). If the colocations are mandatory and form no loop, and no
//! preference is negative and finite, the order of the additions does not matter. The sum for the rest of the chain can
//! then be computed once, and used until one of its tables changes.

use base::Score;
use cib_model::fast_hash::FastMap;

use super::blend::{Blended, bans_of, followers, omitted_dependents, preferences, representative};
use super::colocations::Direction;
use super::matching::may_use_host;
use super::{Draft, permits};
use crate::ResourceIdx;
use crate::constraints::ColocationIdx;
use crate::node_map::Scores;

/// Must be reset when a node's availability changes or a colocation is added.
#[derive(Default)]
pub(super) struct Sums {
    /// The preferences of a colocation's dependent and all its followers; `None` if they must be added one by one.
    totals: FastMap<ColocationIdx, Option<Blended>>,
    /// The totals that include a resource's table directly.
    readers: FastMap<ResourceIdx, Vec<ColocationIdx>>,
    /// The totals that include another total.
    users: FastMap<ColocationIdx, Vec<ColocationIdx>>,
}

impl Sums {
    fn invalidate(&mut self, resource: ResourceIdx) {
        let mut stale = self.readers.remove(&resource).unwrap_or_default();
        while let Some(colocation) = stale.pop() {
            self.totals.remove(&colocation);
            stale.extend(self.users.remove(&colocation).unwrap_or_default());
        }
    }
}

/// The result of blending a colocation's dependent into `scores` at full weight, if a sum is known to give it.
pub(super) fn add(
    draft: &mut Draft<'_>,
    owner: ResourceIdx,
    scores: &Scores,
    colocation: ColocationIdx,
) -> Option<Blended> {
    let dependent = representative(draft.state, draft.colocations[colocation].dependent);
    if draft.colocations_of(dependent, Direction::Incoming).is_empty() {
        return None;
    }
    for resource in draft.tables.drain_modified() {
        draft.sums.invalidate(resource);
    }
    compute(draft, owner, colocation);
    let Blended { scores: total, banned } = draft.sums.totals.get(&colocation)?.as_ref()?;
    // A node that is eligible before and after is eligible at every step, so L5.5 drops nothing.
    let keeps_a_node = draft.nodes.any_eligible(&scores.combine(total, Option::min));
    // A total that has reached `INFINITY` might not have done so from a negative start.
    let is_exact = !scores
        .zip(total)
        .any(|(_, score, total)| is_finite_negative(score) && total == Some(Score::INFINITY));
    (keeps_a_node && is_exact)
        .then(|| Blended { scores: scores.combine(total, plus), banned: banned.clone() })
}

fn plus(score: Option<Score>, preference: Option<Score>) -> Option<Score> {
    Some(score? + preference.unwrap_or(Score::MINUS_INFINITY))
}

fn is_finite_negative(score: Option<Score>) -> bool {
    score > Some(Score::MINUS_INFINITY) && !permits(score)
}

/// Computes the missing totals, those of followers first.
fn compute(draft: &mut Draft<'_>, owner: ResourceIdx, first: ColocationIdx) {
    let mut stack = vec![(first, None::<Vec<ColocationIdx>>)];
    while let Some((index, finished)) = stack.pop() {
        let colocation = &draft.colocations[index];
        let resource = representative(draft.state, colocation.dependent);
        if let Some(followers) = finished {
            let own = Some(preferences(draft, owner, colocation, resource));
            let mut total = own
                .filter(|own| !own.runs().any(|(_, score)| is_finite_negative(score)))
                .map(|scores| Blended { banned: bans_of(draft, resource, &scores), scores });
            for follower in followers {
                let rest = draft.sums.totals.get(&follower).and_then(Option::as_ref);
                total = total.zip(rest).map(|(total, rest)| Blended {
                    scores: total.scores.combine(&rest.scores, plus),
                    banned: total.banned.combine(&rest.banned, Option::or),
                });
                if total.is_some() {
                    draft.sums.users.entry(follower).or_default().push(index);
                }
            }
            draft.sums.readers.entry(resource).or_default().push(index);
            draft.sums.totals.insert(index, total);
        } else if let std::collections::hash_map::Entry::Vacant(entry) = draft.sums.totals.entry(index) {
            // A loop finds this entry, and so gets no total.
            entry.insert(None);
            if colocation.score == Score::INFINITY
                && !may_use_host(draft.state, resource)
                && omitted_dependents(draft, resource).is_empty()
            {
                let followers = followers(draft, resource, Direction::Incoming);
                stack.push((index, Some(followers.clone())));
                stack.extend(followers.into_iter().map(|follower| (follower, None)));
            }
        }
    }
}
