//! Finds the targets that are out of reach. A resource must not keep or take a role without its prerequisites.

use std::collections::BTreeSet;

use super::needs::{Need, Scope, has_unmanaged_connection};
use super::obstacles::{add_collective, add_need};
use super::{Cause, Obstacle, Phase, Solution, Step, causes};
use crate::config::QuorumPolicy;
use crate::digest::Drift;
use crate::ids::IndexVec;
use crate::observed::FenceReason;
use crate::placement::{Placement, Target};
use crate::requirements::Bond;
use crate::{ClusterState, Recheck, ResourceIdx, Role};

/// The starts and promotions whose roles the resources will not have, if the `given` steps do not happen either.
/// An asymmetrical ordering counts only for the steps that are `due`.
pub(super) fn shortfalls(
    state: &ClusterState,
    placement: &Placement,
    needs: &[Need<'_>],
    due: &BTreeSet<Step>,
    given: &[(Step, Obstacle)],
) -> Solution<Obstacle> {
    Solution::of(state, |rules| {
        for &(step, obstacle) in given {
            rules.all(&[], step, obstacle);
        }

        for (index, resource) in state.config.resources.enumerate() {
            let start = Phase::Start.of(index);
            let promote = Phase::Promote.of(index);
            if !resource.is_primitive() {
                add_collective(state, rules, start);
                add_collective(state, rules, promote);
                continue;
            }

            match placement.role(index) {
                Role::Promoted => rules.all(&[start], promote, Obstacle::Awaits(start)),
                _ if state.config.can_be_promoted(index) => rules.all(&[], promote, Obstacle::NoTarget),
                _ => {}
            }
            if placement.node(index).is_none() {
                rules.all(&[], start, Obstacle::NoTarget);
            } else if let Some(obstacle) =
                unreliability(state, placement, index).or_else(|| lack_of_quorum(state, placement, index))
            {
                rules.all(&[], start, obstacle);
            }
        }

        // An unmanaged resource passes its own shortfall on, so the indirect needs add nothing.
        let direct = needs.iter().filter(|need| !need.is_indirect);
        for need in direct.filter(|need| need.bond != Bond::Initial || due.contains(&need.dependent)) {
            if need.dependent.phase.raises_role()
                && need.prerequisite.phase.raises_role()
                && (need.bond == Bond::Lasting || state.is_controlled(need.dependent.resource))
            {
                let scope = if holds_partner(state, need) { Scope::Any } else { need.scope };
                add_need(rules, &Need { scope, ..*need });
            }
        }
    })
}

/// Whether an unmanaged instance keeps its interleaved partner running, even if that should leave the node. As with Pacemaker,
/// its dependents then stop only if no instance of the partner's clone can run.
fn holds_partner(state: &ClusterState, need: &Need<'_>) -> bool {
    let Scope::SameNode(Some(partner)) = need.scope else { return false };
    let holder = need.dependent.resource;
    let nodes = &state.resource_state(holder).active_on;
    let is_held = |part| {
        state.is_controlled(part)
            && state.resource_state(part).active_on.iter().any(|node| nodes.contains(node))
    };

    need.bond == Bond::Lasting
        && [need.prerequisite.phase, need.dependent.phase] == [Phase::Start; 2]
        && !state.is_controlled(holder)
        && state.config.primitives(partner).all(is_held)
}

/// The needed starts and promotions that are subject to an asymmetrical ordering, if one of them lacks its prerequisite but
/// still counts as within reach. Its dependents would otherwise keep running without it.
pub(super) fn overlooked(
    needs: &[Need<'_>],
    shortfalls: &Solution<Obstacle>,
    causes: &Solution<Cause>,
) -> Vec<Step> {
    let is_open = |need: &&Need<'_>| {
        need.bond == Bond::Initial
            && !need.is_indirect
            && need.dependent.phase.raises_role()
            && need.prerequisite.phase.raises_role()
            && causes.has(need.dependent)
            && !shortfalls.has(need.dependent)
    };
    let is_unmet = |need: &Need<'_>| {
        let (steps, count) = need.alternatives();
        steps.into_iter().filter(|step| shortfalls.has(*step)).count() >= count
    };

    let open = needs.iter().filter(is_open);
    if open.clone().any(is_unmet) { open.map(|need| need.dependent).collect() } else { Vec::new() }
}

/// Nothing may build on a resource that is blocked, has failed on a node in maintenance, or is unmanaged and has lost its node.
fn unreliability(state: &ClusterState, placement: &Placement, primitive: ResourceIdx) -> Option<Obstacle> {
    let own = state.resource_state(primitive);
    // A resource survives a new connection to its node.
    let is_reconnected = |node| {
        let has_target = state.node(node).connection.is_some_and(|connection| {
            state.is_controlled(connection) && placement.node(connection).is_some()
        });
        has_target
            && matches!(state.node_state(node).fence_reason, None | Some(FenceReason::Disconnected(_)))
            && state.config.node_launcher(node).is_none_or(|launcher| state.is_running(launcher))
    };
    let is_lost = !own.managed
        && own.active_on.iter().all(|node| {
            !state.node_state(*node).online
                && !is_reconnected(*node)
                && !has_unmanaged_connection(state, *node)
        });
    let is_neglected = own.failed && own.active_on.iter().any(|node| state.node_state(*node).maintenance);
    (own.blocked.is_some() || is_lost || is_neglected).then_some(Obstacle::Unmanaged)
}

/// Another partition may run the resource. A frozen partition keeps only what it knows to be its own. As with Pacemaker, that
/// excludes a start with changed parameters, which may name something that the other partition uses.
fn lack_of_quorum(state: &ClusterState, placement: &Placement, primitive: ResourceIdx) -> Option<Obstacle> {
    // The address of a replica's connection changes with its host, without a change of the configuration.
    let is_redefined = || {
        let mut recheck = Recheck::new(state.config.settings.now_s);
        !state.resource(primitive).is_connection
            && causes::drift(state, placement, primitive, &mut recheck) == Drift::Fundamental
    };

    match state.quorum_restriction(primitive)? {
        QuorumPolicy::Stop => Some(Obstacle::NoQuorum),
        QuorumPolicy::Freeze if state.role(primitive) == Role::Stopped || is_redefined() => {
            Some(Obstacle::QuorumFreeze)
        }
        _ => None,
    }
}

/// What is left of each target.
pub(super) fn remaining(
    state: &ClusterState,
    placement: &Placement,
    shortfalls: &Solution<Obstacle>,
    forfeits: &Solution<()>,
) -> IndexVec<ResourceIdx, Option<Target>> {
    let goal = |resource| {
        // A resource outside the cluster's control stays as it is. Only its dependents feel its shortfall.
        if !state.is_controlled(resource) {
            return placement.target(resource).filter(|_| !state.resource_state(resource).is_abandoned());
        }

        let target = placement.target(resource).filter(|_| !shortfalls.has(Phase::Start.of(resource)))?;
        // An ordering alone demotes no healthy primary, which may be below an unmanaged mount. Its dependents still stop.
        let keeps_promotion = state.role(resource) == Role::Promoted
            && state.current_node(resource) == Some(target.node)
            && !state.resource_state(resource).failed
            && !forfeits.has(Phase::Demote.of(resource));
        let limit = match shortfalls.get(Phase::Promote.of(resource)) {
            None => Role::Promoted,
            Some(Obstacle::Awaits(_)) if keeps_promotion => Role::Promoted,
            Some(_) => Role::Unpromoted,
        };
        Some(Target { role: target.role.min(limit), ..target })
    };
    state.config.resources.indices().map(goal).collect()
}
