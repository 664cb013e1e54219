//! Finds the stops that only serve a switchover or a restart which cannot happen.
//!
//! If a healthy primary cannot be demoted, no other instance is promoted. Its dependents would stop, and start nowhere.
//! Those that have failed or are stopped need a plan in which the primary keeps its role.

use std::collections::{BTreeMap, BTreeSet};

use base::Score;

use super::needs::{Need, Scope};
use super::{Cause, Obstacle, Outline, Phase, Plan, Solution, Step};
use crate::placement::{Placement, ScoreReason};
use crate::{ClusterState, ResourceIdx, Role};

impl Plan {
    /// The healthy primaries that should be demoted, but cannot be.
    pub(crate) fn held_primaries(&self, state: &ClusterState) -> Vec<ResourceIdx> {
        held_demotions(state, &self.causes, &self.obstacles).iter().map(|step| step.resource).collect()
    }

    /// Whether this plan runs a primitive that the other leaves down for an obstructed start, and disturbs nothing else.
    pub(crate) fn only_restores(&self, state: &ClusterState, other: &Plan) -> bool {
        let mut restores = false;
        for (primitive, _) in
            state.config.resources.enumerate().filter(|(_, resource)| resource.is_primitive())
        {
            let steps = Phase::ALL.map(|phase| phase.of(primitive));
            let [_, stop, start, _] = steps;
            let is_down = other.performs(stop) || state.role(primitive) == Role::Stopped;
            if is_down && other.is_held_up(start) {
                restores |= self.destination(primitive).is_some();
                continue;
            }

            let has_same_steps = steps.iter().all(|step| self.performs(*step) == other.performs(*step));
            let has_same_node =
                !self.performs(start) || self.destination(primitive) == other.destination(primitive);
            if !has_same_steps || !has_same_node {
                return false;
            }
        }
        restores
    }
}

fn held_demotions(
    state: &ClusterState,
    causes: &Solution<Cause>,
    obstacles: &Solution<Obstacle>,
) -> Vec<Step> {
    let is_held = |demotion: &Step| {
        causes.get(*demotion) == Some(Cause::Placement)
            && matches!(obstacles.get(*demotion), Some(Obstacle::Awaits(_)))
            && !causes.has(Phase::Stop.of(demotion.resource))
    };
    state.config.resources.indices().map(|resource| Phase::Demote.of(resource)).filter(is_held).collect()
}

/// Each such stop, with the step that it would make way for.
pub(super) fn stops(
    state: &ClusterState,
    placement: &Placement,
    outline: &Outline,
    needs: &[Need<'_>],
    causes: &Solution<Cause>,
    obstacles: &Solution<Obstacle>,
) -> Vec<(Step, Obstacle)> {
    let demotions = held_demotions(state, causes, obstacles);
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

/// The obstructed starts and promotions of instances for which a dependent would restart. Another instance meets its need, so
/// the restart would happen, and be repeated in every transition.
pub(super) fn triggers(
    state: &ClusterState,
    needs: &[Need<'_>],
    causes: &Solution<Cause>,
    obstacles: &Solution<Obstacle>,
) -> BTreeSet<Step> {
    let mut triggers = BTreeSet::new();
    for need in needs.iter().filter(|need| matches!(need.scope, Scope::Any)) {
        let phase = need.prerequisite.phase;
        let is_restarted = need.dependent.phase == Phase::Start
            && causes.has(need.dependent.inverse())
            && causes.has(need.dependent)
            && !obstacles.has(need.dependent);
        let Some(trigger) = need.trigger.filter(|_| is_restarted && phase.raises_role()) else { continue };

        let instances = match state.config.instances(trigger) {
            [] => std::slice::from_ref(&trigger),
            instances => instances,
        };
        let is_held = |instance: &&ResourceIdx| {
            let mut ends = state.config.primitives(**instance).map(|part| phase.inverse().of(part));
            ends.any(|end| causes.has(end) && obstacles.has(end))
        };
        let steps = instances.iter().filter(is_held).map(|instance| phase.of(*instance));
        triggers.extend(steps.filter(|step| causes.has(*step) && obstacles.has(*step)));
    }
    triggers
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
