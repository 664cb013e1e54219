//! Finds the steps that cannot happen in this transition.

use std::collections::BTreeSet;

use base::Score;

use super::implications::Implications;
use super::migrations::Migrations;
use super::needs::{Need, Scope};
use super::{Access, Cause, OrderingIdx, Outline, Phase, Solution, Step, unfencing};
use crate::config::QuorumPolicy;
use crate::constraints::ColocationIdx;
use crate::placement::Placement;
use crate::requirements::{Bond, Reach, Requirement, performer};
use crate::{ClusterState, NodeIdx, ResourceIdx, Role};

/// Why a step cannot happen. Of several obstacles, the later variant is reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Obstacle {
    /// The same step of a collective's parts is obstructed.
    Parts,
    Colocation(ColocationIdx),
    /// An obstructed step has to come first.
    Awaits(Step),
    /// Too few of the alternatives in this ordering can take their step.
    TooFew(OrderingIdx),
    /// This interleaved prerequisite has no instance on the node.
    NoPartner(ResourceIdx),
    /// The resource may be active on this node, which cannot be probed yet.
    Unprobed(NodeIdx),
    /// The node can be neither reached nor fenced.
    Node(NodeIdx),
    QuorumFreeze,
    NoQuorum,
    /// The resource is unmanaged or blocked.
    Unmanaged,
    /// Placement has not given it the role.
    NoTarget,
}

type Rules = Implications<Step, Obstacle>;

/// A clone or bundle has a role while one instance has it. Any other step of a collective needs all parts.
pub(super) fn add_collective(state: &ClusterState, rules: &mut Rules, step: Step) {
    let subject = performer(state, step).unwrap_or(step.resource);
    let (parts, count) = match state.config.instances(subject) {
        [] => (&state.resource(subject).children[..], 1),
        instances => (instances, if step.phase.raises_role() { instances.len() } else { 1 }),
    };
    let steps: Vec<_> = parts.iter().map(|part| step.phase.of(*part)).collect();
    rules.at_least(count, &steps, step, Obstacle::Parts);
}

/// Obstructs the dependent of a need that cannot be met.
pub(super) fn add_need(rules: &mut Rules, need: &Need<'_>) {
    let (steps, count) = need.alternatives();
    let obstacle = match (need.bond, need.scope) {
        (Bond::Colocation(index), _) => Obstacle::Colocation(index),
        (_, Scope::SameNode(None)) => Obstacle::NoPartner(need.prerequisite.resource),
        (_, Scope::AtLeast(.., ordering)) => Obstacle::TooFew(ordering),
        _ => Obstacle::Awaits(steps[0]),
    };
    rules.at_least(count, &steps, need.dependent, obstacle);
}

pub(super) fn solve(
    state: &ClusterState,
    placement: &Placement,
    outline: &Outline,
    needs: &[Need<'_>],
    shortfalls: &Solution<Obstacle>,
    causes: &Solution<Cause>,
    migrations: &Migrations,
) -> Solution<Obstacle> {
    let pinned = pinned(state, outline, needs);
    let in_use = prerequisites_in_use(state, needs);
    let stalled = stalled_prerequisites(state, placement, outline, needs, causes);
    Solution::of(state, |rules| {
        for (index, resource) in state.config.resources.enumerate() {
            let mut previous = None;
            for step in Phase::ALL.map(|phase| phase.of(index)) {
                if let Some(obstacle) = pinned.get(step) {
                    rules.all(&[], step, obstacle);
                }
                if let Some(obstacle) = shortfalls.get(step) {
                    rules.all(&[], step, obstacle);
                } else if !resource.is_primitive() {
                    add_collective(state, rules, step);
                } else if causes.has(step) {
                    add_node(state, outline, rules, step);
                    if let Some(goal) = outline.goals[index]
                        && step.phase == Phase::Start
                        && let Some(user) = unfencing::withheld_by(state, index, goal.node)
                    {
                        rules.all(&[], step, Obstacle::Awaits(Phase::Stop.of(user)));
                    }
                    if let Some(previous) = previous.replace(step) {
                        rules.all(&[previous], step, Obstacle::Awaits(previous));
                    }
                } else if is_stuck(state, step) {
                    rules.all(&[], step, Obstacle::Unmanaged);
                }
            }
        }

        for &(step, obstacle) in outline.postponed.iter().chain(&outline.futile) {
            rules.all(&[], step, obstacle);
        }

        for (clone, _) in state.config.resources.enumerate().filter(|(_, resource)| resource.is_promotable) {
            add_promotion_limit(state, causes, rules, clone);
        }
        for requirement in placement.requirements.iter().filter(|one| one.reach == Reach::Apart) {
            if let Bond::Colocation(index) = requirement.bond
                && placement.colocation(index).primary_role != Some(Role::Unpromoted)
            {
                add_separation(state, outline, causes, rules, requirement);
            }
        }

        // Its dependents keep running, so a resource that cannot migrate must not merely stop.
        for start in migrations.keys().map(|primitive| Phase::Start.of(*primitive)) {
            rules.all(&[start], start.inverse(), Obstacle::Awaits(start));
        }

        for need in needs {
            let first = need.prerequisite;
            let is_awaited = first.phase.raises_role()
                || causes.has(first)
                || state.resource_state(first.resource).blocked.is_some()
                || awaits_stuck_step(state, outline, need);
            if causes.has(need.dependent) && is_awaited && !is_unconditional(state, outline, need.dependent) {
                add_need(rules, need);
            }
            if need.bond == Bond::Lasting {
                add_reverse(state, outline, causes, &in_use, &stalled, rules, need);
            }
        }
    })
}

/// Whether a stop or demotion waits for nothing, because a fencing stands for it or its role is forfeited.
fn is_unconditional(state: &ClusterState, outline: &Outline, step: Step) -> bool {
    let is_implied =
        || state.activity(step.resource).all(|presence| outline.access[presence.node].is_fenced());
    !step.phase.raises_role() && (is_implied() || outline.forfeits.has(step))
}

/// The stops and demotions that a chain of orderings puts after the stop of an unmanaged or blocked resource. The chain holds
/// even if the resources in between have no reason to stop.
fn pinned(state: &ClusterState, outline: &Outline, needs: &[Need<'_>]) -> Solution<Obstacle> {
    Solution::of(state, |rules| {
        for need in needs {
            let Need { dependent, prerequisite: first, scope, .. } = *need;
            let is_link =
                first.phase == Phase::Stop && !dependent.phase.raises_role() && matches!(scope, Scope::Any);
            if !is_link || is_unconditional(state, outline, dependent) {
                continue;
            }

            if is_whole(state, first.resource) && is_stuck(state, first) {
                rules.all(&[], dependent, Obstacle::Awaits(first));
            }
            for part in state.config.primitives(first.resource) {
                rules.all(&[Phase::Stop.of(part)], dependent, Obstacle::Awaits(first));
            }
        }
    })
}

/// Whether a resource holds back a step as a whole. The instances of a managed clone do so one by one.
fn is_whole(state: &ClusterState, resource: ResourceIdx) -> bool {
    state.config.instances(resource).is_empty() || !state.is_controlled(resource)
}

/// Whether the step would take a resource outside the cluster's control out of a role that it has.
fn is_stuck(state: &ClusterState, step: Step) -> bool {
    let role = if step.phase == Phase::Demote { Role::Promoted } else { Role::Started };
    !step.phase.raises_role() && state.is_stuck_in(step.resource, role)
}

/// Whether the administrator has taken a primitive out of the cluster's control. A failure that blocks it does not count.
fn is_released(state: &ClusterState, primitive: ResourceIdx) -> bool {
    let own = state.resource_state(primitive);
    !own.managed && own.blocked.is_none()
}

/// Whether a dependent has to wait for a stop or demotion that cannot happen, because its resource is unmanaged or blocked.
fn awaits_stuck_step(state: &ClusterState, outline: &Outline, need: &Need<'_>) -> bool {
    let Need { dependent, prerequisite: first, .. } = *need;
    if is_whole(state, first.resource) && first.phase == Phase::Stop {
        // As with Pacemaker, a takeover goes ahead if the administrator controls the resource that should make way for it.
        let is_takeover = dependent.phase.raises_role() && need.bond == Bond::Lasting;
        let mut parts = state.config.primitives(first.resource);
        return parts
            .any(|part| is_stuck(state, first.phase.of(part)) && !(is_takeover && is_released(state, part)));
    }

    // One instance must not keep a dependent running on all other nodes. After a switchover by hand, the promoted one is
    // the instance that the dependent has to join.
    let nodes = &state.resource_state(dependent.resource).active_on;
    let is_held = state.config.primitives(first.resource).any(|part| {
        let is_beside = state.resource_state(part).active_on.iter().any(|node| nodes.contains(node));
        is_stuck(state, first.phase.of(part)) && is_beside
    });
    // Pacemaker waits for neither an instance nor a demotion. An address beside an unmanaged database therefore still recovers in
    // place, stops without quorum, and does not delay the shutdown of its node until that is fenced.
    let gives_way = is_restart(state, outline, dependent)
        || state.quorum_restriction(dependent.resource).is_some()
        || nodes.iter().any(|node| state.node_state(*node).shutting_down);
    is_held && !dependent.phase.raises_role() && !gives_way
}

/// A resource on a node that can be neither reached nor fenced may go on running there.
fn add_node(state: &ClusterState, outline: &Outline, rules: &mut Rules, step: Step) {
    if step.phase.raises_role() {
        return;
    }
    for node in state.activity(step.resource).map(|presence| presence.node) {
        match (&outline.access[node], state.node(node).connection, state.config.node_launcher(node)) {
            (Access::None | Access::Joining, ..) => rules.all(&[], step, Obstacle::Node(node)),
            (Access::Reconnect, Some(connection), _) => {
                rules.all(&[Phase::Start.of(connection)], step, Obstacle::Node(node))
            }
            (Access::Fence(_), _, Some(launcher)) => {
                rules.all(&[Phase::Stop.of(launcher)], step, Obstacle::Node(node))
            }
            _ => {}
        }
    }
}

/// The primitives in a partition without quorum that serve an unmanaged or blocked dependent on their own node.
fn prerequisites_in_use(state: &ClusterState, needs: &[Need<'_>]) -> BTreeSet<ResourceIdx> {
    let mut in_use = BTreeSet::new();
    if state.config.options.has_quorum {
        return in_use;
    }

    for need in needs.iter().filter(|need| is_stuck(state, need.dependent.inverse())) {
        let Some(provider) = need.trigger else { continue };
        let nodes = &state.resource_state(need.dependent.resource).active_on;
        let is_beside =
            |part: &ResourceIdx| state.activity(*part).any(|presence| nodes.contains(&presence.node));
        in_use.extend(state.config.primitives(provider).filter(is_beside));
    }
    in_use
}

/// The prerequisites of the dependents that should leave a node, but cannot. Pacemaker stops and demotes no part of them.
fn stalled_prerequisites(
    state: &ClusterState,
    placement: &Placement,
    outline: &Outline,
    needs: &[Need<'_>],
    causes: &Solution<Cause>,
) -> BTreeSet<ResourceIdx> {
    let lasting = needs.iter().filter(|need| need.bond == Bond::Lasting);
    let stuck_clones: BTreeSet<_> = lasting
        .clone()
        .filter(|need| loses_partner(state, outline, causes, need))
        .map(|need| state.config.top(need.dependent.resource))
        .collect();

    let mut stalled: BTreeSet<_> = lasting
        .filter(|need| stuck_clones.contains(&state.config.top(need.dependent.resource)))
        .map(|need| need.prerequisite.resource)
        .collect();
    for requirement in placement.requirements.iter().filter(|one| one.bond == Bond::Lasting) {
        let dependent = requirement.dependent.resource;
        let is_external = state.config.top(dependent) != state.config.top(requirement.prerequisite.resource);
        if is_kept_by_later_member(state, placement, dependent)
            || (is_external && keeps_earlier_member(state, outline, causes, dependent))
        {
            stalled.insert(requirement.prerequisite.resource);
        }
    }
    stalled
}

/// Whether the dependent is an unmanaged instance whose interleaved partner is missing, or should stop and not start again there.
fn loses_partner(state: &ClusterState, outline: &Outline, causes: &Solution<Cause>, need: &Need<'_>) -> bool {
    let Scope::SameNode(partner) = need.scope else { return false };
    let is_leaving = |stop: Step| {
        causes.has(stop) && !is_restart(state, outline, stop) && !is_unconditional(state, outline, stop)
    };

    need.dependent.phase == Phase::Start
        && is_released(state, need.dependent.resource)
        && is_stuck(state, need.dependent.inverse())
        && partner.is_none_or(|partner| {
            state.config.primitives(partner).any(|part| is_leaving(Phase::Stop.of(part)))
        })
}

/// Whether a primitive is an unmanaged member of a group, in which an earlier member should leave its node.
fn keeps_earlier_member(
    state: &ClusterState,
    outline: &Outline,
    causes: &Solution<Cause>,
    member: ResourceIdx,
) -> bool {
    let Some(group) = state.config.group_of(member) else { return false };
    let earlier = state.resource(group).children.iter().take_while(|one| **one != member);
    let mut stops = earlier.map(|one| Phase::Stop.of(*one));

    is_released(state, member)
        && is_stuck(state, Phase::Stop.of(member))
        && stops.any(|stop| causes.has(stop) && !is_restart(state, outline, stop))
}

/// Whether a running member of a group would move to another node, if a later member had not failed to stop.
fn is_kept_by_later_member(state: &ClusterState, placement: &Placement, member: ResourceIdx) -> bool {
    let Some(group) = state.config.group_of(member) else { return false };
    let has_failed_stop = |later: &ResourceIdx| {
        state.resource_state(*later).is_abandoned()
            && state.observed.bans.iter().any(|ban| ban.resource == *later)
    };
    let mut later = state.resource(group).children.iter().skip_while(|one| **one != member).skip(1);
    if !state.is_controlled(member) || !later.any(has_failed_stop) {
        return false;
    }

    let Some(current) = state.current_node(member) else { return false };
    state.config.nodes.indices().any(|node| {
        node != current
            && state.node_state(node).is_available()
            && placement.scores(group).score(node) > Some(Score::MINUS_INFINITY)
    })
}

/// A prerequisite keeps its role while a dependent cannot give up its own. An administrator who makes a dependent unmanaged takes
/// over that responsibility, except within a group, between interleaved instances, and for a `stalled` prerequisite on its node.
fn add_reverse(
    state: &ClusterState,
    outline: &Outline,
    causes: &Solution<Cause>,
    in_use: &BTreeSet<ResourceIdx>,
    stalled: &BTreeSet<ResourceIdx>,
    rules: &mut Rules,
    need: &Need<'_>,
) {
    let leaving = need.dependent.inverse();
    let group = state.config.group_of(leaving.resource);
    let is_sibling = group.is_some() && group == state.resource(need.prerequisite.resource).parent;
    let is_blocked = state.resource_state(leaving.resource).blocked.is_some();
    let is_interleaved = matches!(need.scope, Scope::SameNode(_));
    let holds_back = is_stuck(state, leaving) && (is_sibling || is_blocked || is_interleaved);
    // The stop of a launcher ends whatever it contains.
    let provider = need.prerequisite.resource;
    let launcher = Some(state.resource(provider).launcher.unwrap_or(provider));
    let is_contained = state.resource(leaving.resource).launcher == Some(provider)
        || state
            .activity(leaving.resource)
            .any(|presence| state.config.node_launcher(presence.node) == launcher);
    let is_stalled = is_stuck(state, leaving) && !is_blocked && !is_contained && stalled.contains(&provider);
    let is_awaited = causes.has(leaving) || holds_back;
    if leaving.phase.raises_role() || (holds_back && is_contained) || !(is_awaited || is_stalled) {
        return;
    }

    if is_sibling && causes.has(need.prerequisite) {
        rules.all(&[leaving], need.prerequisite, Obstacle::Awaits(leaving));
    }
    // An instance that is out of reach must not prevent recoveries in a frozen partition.
    let is_cut_off = !is_contained
        && !state.config.instances(state.config.top(leaving.resource)).is_empty()
        && state.activity(leaving.resource).all(|presence| {
            outline.access[presence.node] == Access::None
                && state.node(presence.node).connection != Some(provider)
        });
    for first in need.alternatives().0 {
        for step in
            state.config.primitives(first.resource).map(|primitive| first.phase.inverse().of(primitive))
        {
            // A fencing does not wait for anything.
            let is_lost =
                state.activity(step.resource).any(|presence| state.node_state(presence.node).unclean);
            // One blocked dependent must not keep a clone running on all other nodes.
            let is_beside = state
                .activity(step.resource)
                .any(|presence| state.resource_state(leaving.resource).active_on.contains(&presence.node));
            let lacks_quorum =
                state.quorum_restriction(step.resource).is_some_and(|policy| policy != QuorumPolicy::Freeze);
            let is_instance = state.resource(step.resource).instance.is_some();
            // Pacemaker waits for a dependent in the other partition. Going ahead must not harm one that stays on this node.
            let goes_ahead = lacks_quorum && !in_use.contains(&step.resource);
            let is_dispensable = !is_beside && (goes_ahead || is_cut_off || (holds_back && is_instance));

            // A blocked dependent gives way to a failure or a loss of quorum, unless both are plain primitives.
            let whole = state.config.group_of(step.resource).unwrap_or(step.resource);
            let is_urgent = || state.has_failed(whole) || (lacks_quorum && !is_interleaved);
            let gives_way = if is_blocked {
                is_urgent() && (is_instance || state.resource(leaving.resource).parent.is_some())
            } else {
                stays_on_its_node(state, outline, step.resource)
            };
            let is_released = is_dispensable || (holds_back && !is_sibling && gives_way);
            let is_held = (is_awaited && !is_released) || (is_stalled && is_beside);
            if causes.has(step) && is_held && !is_lost && !outline.forfeits.has(step) {
                rules.all(&[leaving], step, Obstacle::Awaits(leaving));
            }
        }
    }
}

/// Whether a primitive only restarts or changes its role. The other dependents stop for that, and another promotion may wait for
/// it. They would stay down if an unmanaged dependent prevented it.
fn stays_on_its_node(state: &ClusterState, outline: &Outline, primitive: ResourceIdx) -> bool {
    outline.goals[primitive].is_some_and(|goal| state.current_node(primitive) == Some(goal.node))
}

/// Whether the role is taken again on the same node.
fn is_restart(state: &ClusterState, outline: &Outline, step: Step) -> bool {
    outline.goals[step.resource].is_some_and(|goal| {
        state.current_node(step.resource) == Some(goal.node)
            && (step.phase == Phase::Stop || goal.role == Role::Promoted)
    })
}

/// Placement has given the promotion of a demoted instance to another, so that one has to wait for the demotion.
fn add_promotion_limit(
    state: &ClusterState,
    causes: &Solution<Cause>,
    rules: &mut Rules,
    clone: ResourceIdx,
) {
    let [demotions, promotions] = [Phase::Demote, Phase::Promote].map(|phase| {
        let primitives = state.config.primitives(clone).chain(state.config.removed_instances(clone));
        let steps = primitives.map(|primitive| phase.of(primitive));
        steps.filter(|step| causes.has(*step)).collect::<Vec<_>>()
    });
    for demotion in demotions {
        for &promotion in &promotions {
            rules.all(&[demotion], promotion, Obstacle::Awaits(demotion));
        }
    }
}

/// Neither side of a mandatory anti-colocation takes its role on a node where the other cannot give up its own. As with
/// Pacemaker, an unmanaged dependent does not prevent the failover of its primary. Neither do the unmanaged members of a
/// group whose first member is absent: placement does not avoid that node, so the newcomer would run nowhere.
fn add_separation(
    state: &ClusterState,
    outline: &Outline,
    causes: &Solution<Cause>,
    rules: &mut Rules,
    &Requirement { dependent, prerequisite, .. }: &Requirement,
) {
    for (newcomer, occupant) in [(dependent, prerequisite), (prerequisite, dependent)] {
        for arrival in state.config.primitives(newcomer.resource).map(|part| newcomer.phase.of(part)) {
            let Some(goal) = outline.goals[arrival.resource].filter(|_| causes.has(arrival)) else {
                continue;
            };
            let is_there = |part: &ResourceIdx| state.resource_state(*part).active_on.contains(&goal.node);
            let is_remnant = |part: &ResourceIdx| {
                state
                    .config
                    .group_of(*part)
                    .is_some_and(|group| !is_there(&state.resource(group).children[0]))
            };
            let counts = |part: &ResourceIdx| {
                !is_released(state, *part) || (occupant == prerequisite && !is_remnant(part))
            };
            for part in state.config.primitives(occupant.resource).filter(is_there).filter(counts) {
                let departure = occupant.phase.inverse().of(part);
                rules.all(&[departure], arrival, Obstacle::Awaits(departure));
            }
        }
    }
}
