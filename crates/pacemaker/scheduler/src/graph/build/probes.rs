//! Probes, and what waits for them. A probe that finds something unexpected aborts the transition.

use base::OcfExit;

use super::{ActionIdx, Draft, Strength, Work};
use crate::config::Details;
use crate::constraints::OrderingKind;
use crate::ids::IndexVec;
use crate::plan::{Access, Phase};
use crate::{ResourceIdx, Role};

/// The most edges and steps that are spent on avoiding needless restarts. A long chain would need quadratically many.
const RESTART_STEPS_MAX: usize = 20_000;

pub(super) fn add(draft: &mut Draft<'_>) {
    let Draft { state, plan, .. } = *draft;
    for &(primitive, node) in &plan.outline.probes {
        // A connection can be probed only while its guest runs.
        let lacks_guest = state.resource(primitive).launcher.is_some_and(|launcher| {
            state.config.is_in_bundle(launcher)
                && state.resource_state(launcher).active_on.is_empty()
                && plan.destination(launcher).is_none()
        });
        let is_cut_off = state.node(node).connection.is_some_and(|connection| {
            draft.placement.node(connection).is_some() && plan.obstacle(Phase::Start.of(connection)).is_some()
        });
        if draft.can_reach(node) && !lacks_guest && !is_cut_off {
            let expected = match state.activity(primitive).find(|presence| presence.node == node) {
                None => OcfExit::NOT_RUNNING,
                Some(presence) if presence.role == Role::Promoted => OcfExit::RUNNING_PROMOTED,
                Some(_) => OcfExit::OK,
            };
            draft.call(Work::Probe { expected }, primitive, node);
        }
    }
}

/// The probes of each resource, including those of its parts.
type Probes = IndexVec<ResourceIdx, Vec<ActionIdx>>;

pub(super) fn order(draft: &mut Draft<'_>) {
    let state = draft.state;
    let mut probes = Probes::filled(Vec::new(), state.config.resources.len());
    for index in state.config.resources.indices() {
        let own = draft.probes(index);
        if !own.is_empty() {
            precede_start(draft, index, &own);
            for whole in state.config.lineage(index) {
                probes[whole].extend(&own);
            }
        }
    }
    await_guests(draft);
    if !draft.plan.outline.probes.is_empty() {
        precede_stops(draft, &probes);
        if draft.spans.keys().any(|step| !step.phase.raises_role()) {
            precede_restarts(draft, &probes);
        }
    }
}

/// A start must not create a second copy, or exceed the limits of a clone or bundle.
fn precede_start(draft: &mut Draft<'_>, primitive: ResourceIdx, probes: &[ActionIdx]) {
    let state = draft.state;
    let resource = state.resource(primitive);
    let subject = if resource.instance.is_some() { state.config.outermost(primitive) } else { primitive };
    let mut later =
        draft.select(subject, |action| matches!(action.work, Work::Role(Phase::Start) | Work::Reload));
    // An instance migrates before its clone's phase of starts begins.
    later.extend(
        draft.select(primitive, |action| matches!(action.work, Work::MigrateTo(_) | Work::MigrateFrom(_))),
    );

    if let Some(bundle) = resource.parent.and_then(|parent| state.resource(parent).as_bundle()) {
        if let Some(inner) = bundle.inner_clone.filter(|_| bundle.containers.contains(&primitive)) {
            draft.order(probes, &draft.entries(Phase::Start.of(inner)), Strength::Helpful);
        }
        if let Some(container) = resource.launcher {
            draft.require(&draft.exits(Phase::Start.of(container)), probes);
        } else if bundle.replicas_per_host == 1 && bundle.containers.contains(&primitive) {
            later.extend(
                bundle.containers.iter().flat_map(|container| draft.entries(Phase::Start.of(*container))),
            );
        }
    }
    // The probe on a remote node waits for the connection, which may be ordered after this very start.
    for &probe in probes {
        let is_remote = draft.actions[probe].node.is_some_and(|node| !state.node(node).is_cluster_node());
        draft.order(&[probe], &later, if is_remote { Strength::Helpful } else { Strength::Required });
    }
}

/// A guest that starts or stops is not probed. Until it has done so, it may be running any resource that is not known there.
fn await_guests(draft: &mut Draft<'_>) {
    let state = draft.state;
    for (node, _) in state
        .config
        .nodes
        .enumerate()
        .filter(|(_, node)| node.replica.is_none() && state.config.options.startup_probes)
    {
        let Some(launcher) = state.config.node_launcher(node) else { continue };
        let is_unknown = state.resource_state(launcher).known_on.is_empty();
        let mut proof = draft.exits(if is_unknown { Phase::Start } else { Phase::Stop }.of(launcher));
        // A migration leaves the guest running, so it proves nothing.
        if proof.is_empty() || draft.plan.migration(launcher).is_some() {
            continue;
        }
        proof.extend(draft.probes(launcher));
        for &primitive in draft.placement.decision_order() {
            if !state.is_known(primitive, node)
                && !state.config.needs_cluster_node(primitive)
                && state.resource(primitive).launcher.is_none()
            {
                draft.order(
                    &proof,
                    &draft.entries(Phase::Start.of(state.config.top(primitive))),
                    Strength::Helpful,
                );
            }
        }
    }
}

/// A dependent that is found active has to stop before its prerequisite does.
fn precede_stops(draft: &mut Draft<'_>, probes: &Probes) {
    let state = draft.state;
    for ordering in draft.plan.orderings.iter() {
        let then = ordering.then_phase.of(ordering.then);
        for first in ordering.first.iter().map(|first| ordering.first_phase.of(*first)) {
            let inverse = ordering.is_symmetrical.then_some((then.inverse(), first.inverse()));
            for (earlier, later) in inverse.into_iter().chain([(first, then)]) {
                if earlier.phase == Phase::Stop {
                    draft.order(&probes[earlier.resource], &draft.entries(later), Strength::Helpful);
                }
            }
        }
    }
    for (index, own) in state.observed.resources.enumerate() {
        for connection in own
            .active_on
            .iter()
            .filter(|node| match draft.plan.access(**node) {
                Access::Reconnect => false,
                Access::Fence(_) => !state.node(**node).is_guest(),
                _ => true,
            })
            .filter_map(|node| state.node(*node).connection)
        {
            draft.order(&probes[index], &draft.entries(Phase::Stop.of(connection)), Strength::Helpful);
        }
    }
    for index in state.config.resources.indices().filter(|index| !state.resource(*index).is_primitive()) {
        let stopped = draft.select(index, |action| action.work == Work::RoleChanged(Phase::Stop));
        draft.order(&probes[index], &stopped, Strength::Helpful);
    }
}

/// A prerequisite that is found active does not start, so its direct and indirect dependents need not restart.
fn precede_restarts(draft: &mut Draft<'_>, probes: &Probes) {
    let state = draft.state;
    let dependents = dependents(draft);
    let interruptions: Probes = probes.indices().map(|resource| interruptions(draft, resource)).collect();
    let mut last_walk = IndexVec::filled(None, probes.len());
    let mut steps = 0;

    for &probed in state.config.top_level.iter().filter(|top| !probes[**top].is_empty()) {
        let mut unvisited = dependents[probed].clone();
        while let Some(top) = unvisited.pop() {
            if last_walk[top].replace(probed) == Some(probed) {
                continue;
            }
            steps += 1 + dependents[top].len() + probes[probed].len() * interruptions[top].len();
            if steps > RESTART_STEPS_MAX {
                return;
            }
            draft.order(&probes[probed], &interruptions[top], Strength::Speculative);
            unvisited.extend(&dependents[top]);
        }
    }
}

/// For each top-level resource, those that may restart when it starts. The parts of a group, bundle or ordered clone can restart each other.
fn dependents(draft: &Draft<'_>) -> IndexVec<ResourceIdx, Vec<ResourceIdx>> {
    let config = &draft.state.config;
    let mut dependents = IndexVec::filled(Vec::new(), config.resources.len());
    for ordering in draft.plan.orderings.iter().filter(|ordering| ordering.kind == OrderingKind::Mandatory) {
        for &first in &ordering.first {
            dependents[config.top(first)].push(config.top(ordering.then));
        }
    }
    for &primitive in draft.placement.decision_order() {
        if let Some(launcher) = draft.placement.node(primitive).and_then(|node| config.node_launcher(node)) {
            dependents[config.top(launcher)].push(config.top(primitive));
        }
    }
    for &top in &config.top_level {
        let has_sequence = |part| match &config.resources[part].details {
            Details::Primitive => false,
            Details::Clone(clone) => clone.ordered,
            Details::Group(_) | Details::Bundle(_) => true,
        };
        if config.subtree(top).any(has_sequence) {
            dependents[top].push(top);
        }
        dependents[top].dedup();
    }
    dependents
}

/// The stops and demotions that are executed in a resource.
fn interruptions(draft: &Draft<'_>, top: ResourceIdx) -> Vec<ActionIdx> {
    let steps = draft
        .state
        .config
        .primitives(top)
        .flat_map(|primitive| [Phase::Demote.of(primitive), Phase::Stop.of(primitive)]);

    steps.flat_map(|step| draft.entries(step)).filter(|action| !draft.actions[*action].is_pseudo).collect()
}
