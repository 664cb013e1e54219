//! Finds the stops that only serve a switchover which cannot happen.
//!
//! If a healthy primary cannot be demoted, no other instance is promoted. Its dependents would stop, and start nowhere.

use std::collections::{BTreeMap, BTreeSet};

use base::Score;

use super::needs::Need;
use super::{Cause, Obstacle, Outline, Phase, Solution, Step};
use crate::placement::{Placement, ScoreReason};
use crate::{ClusterState, ResourceIdx};

/// Each such stop, with the step that it would make way for.
pub(super) fn stops(
    state: &ClusterState,
    placement: &Placement,
    outline: &Outline,
    needs: &[Need<'_>],
    causes: &Solution<Cause>,
    obstacles: &Solution<Obstacle>,
) -> Vec<(Step, Obstacle)> {
    let is_held_switchover = |demotion: &Step| {
        causes.get(*demotion) == Some(Cause::Placement)
            && matches!(obstacles.get(*demotion), Some(Obstacle::Awaits(_)))
            && !causes.has(Phase::Stop.of(demotion.resource))
    };
    let demotions = state.config.resources.indices().map(|resource| Phase::Demote.of(resource));
    let demotions: Vec<_> = demotions.filter(is_held_switchover).collect();
    if demotions.is_empty() {
        return Vec::new();
    }

    // For each stop that no start can follow, the steps in which its prerequisites give up their roles.
    let mut departures = BTreeMap::<Step, BTreeSet<Step>>::new();
    for need in needs.iter().filter(|need| need.prerequisite.phase.raises_role()) {
        let stop = need.dependent.inverse();
        if stop.phase == Phase::Stop
            && obstacles.has(need.dependent)
            && matches!(causes.get(stop), Some(Cause::Move | Cause::Follows(_)))
            && !outline.forfeits.has(stop)
            && may_stay(state, placement, stop.resource)
        {
            let parts = state.config.primitives(need.prerequisite.resource);
            let steps = parts.map(|part| need.prerequisite.phase.inverse().of(part));
            departures.entry(stop).or_default().extend(steps.filter(|step| causes.has(*step)));
        }
    }

    let futile = Solution::of(state, |rules| {
        for &demotion in &demotions {
            rules.all(&[], demotion, Obstacle::Awaits(demotion));
        }
        for (&stop, steps) in &departures {
            if let Some(&first) = steps.first() {
                rules.all(&Vec::from_iter(steps.iter().copied()), stop, Obstacle::Awaits(first));
            }
        }
    });
    departures.into_keys().filter_map(|stop| Some((stop, futile.get(stop)?))).collect()
}

/// Whether nothing but the wish to be with a primary takes a primitive away from its node.
fn may_stay(state: &ClusterState, placement: &Placement, primitive: ResourceIdx) -> bool {
    let Some(node) = state.current_node(primitive) else { return false };
    let exclusion =
        placement.scores(primitive).steps(node).find(|step| step.to == Some(Score::MINUS_INFINITY));
    let is_permitted = exclusion.is_none_or(|step| {
        matches!(step.reason, ScoreReason::Primary(index) if placement.colocation(index).score == Score::INFINITY)
    });
    is_permitted && state.node_state(node).is_available()
}
