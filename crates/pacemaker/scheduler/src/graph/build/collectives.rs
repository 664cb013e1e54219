//! The pseudo-actions that enclose each phase of a group, clone or bundle, and the notifications around them.

use super::{ActionIdx, Draft, Span, Strength, Work, remote};
use crate::graph::Round;
use crate::plan::{Phase, Step};
use crate::{NodeIdx, ResourceIdx};

pub(super) fn add(draft: &mut Draft<'_>, collective: ResourceIdx) {
    let state = draft.state;
    let resource = state.resource(collective);
    if resource.is_primitive() {
        return;
    }
    for &child in &resource.children {
        add(draft, child);
    }

    // A bundle's addresses and connections follow their containers, and do not delay what is ordered with the bundle.
    let parts = match resource.as_bundle() {
        Some(bundle) => bundle.containers.iter().copied().chain(bundle.inner_clone).collect(),
        None => resource.children.clone(),
    };
    let steps = Phase::ALL.map(|phase| phase.of(collective));
    for step in steps {
        if parts.iter().any(|part| draft.spans.contains_key(&step.phase.of(*part))) {
            enclose(draft, step, &parts);
        }
    }

    // The limits on instances and promotions must also hold during the transition.
    let strength = if resource.as_clone().is_some() { Strength::Required } else { Strength::Preferred };
    draft.chain(steps, strength);
    // A demotion in a fenced guest ends only with the stop of its container. That stop still waits for the dependents of the role.
    if resource.as_bundle().is_some() {
        let [demotion, stop] = [Phase::Demote, Phase::Stop].map(|phase| draft.entries(phase.of(collective)));
        draft.order(&demotion, &stop, Strength::Preferred);
    }

    if resource.as_clone().is_some_and(|clone| clone.ordered)
        || resource.as_group().is_some_and(|group| group.ordered)
    {
        for phase in [Phase::Start, Phase::Promote] {
            draft.chain(parts.iter().map(|part| phase.of(*part)), Strength::Preferred);
            draft.chain(parts.iter().rev().map(|part| phase.inverse().of(*part)), Strength::Preferred);
        }
    }
}

/// `promoted-max` also covers the instances that have become orphans.
pub(super) fn await_removed_instances(draft: &mut Draft<'_>) {
    let config = &draft.state.config;
    for (clone, _) in config.resources.enumerate().filter(|(_, resource)| resource.is_promotable) {
        for orphan in config.removed_instances(clone) {
            draft.order_steps(Phase::Demote.of(orphan), Phase::Promote.of(clone), Strength::Required);
        }
    }
}

fn enclose(draft: &mut Draft<'_>, step: Step, parts: &[ResourceIdx]) {
    let Step { resource, phase } = step;
    let mut entry = draft.milestone(Work::Role(phase), resource);
    let mut exit = draft.milestone(Work::RoleChanged(phase), resource);
    for &part in parts {
        draft.require(&[entry], &draft.entries(phase.of(part)));
        draft.require(&draft.exits(phase.of(part)), &[exit]);
    }

    let whole = draft.state.resource(resource);
    let is_resumed =
        draft.state.config.primitives(resource).all(|part| draft.plan.is_resumed(phase.of(part)));
    let is_announced = (whole.is_promotable || phase != Phase::Demote) && !is_resumed;
    if whole.as_clone().is_some() && whole.notify && is_announced {
        let [announce, announced] = notify(draft, resource, Round { phase, is_after: false });
        let [report, reported] = notify(draft, resource, Round { phase, is_after: true });
        draft.require(&[announced], &[entry]);
        draft.require(&[exit], &[report]);
        entry = announce;
        exit = reported;

        // An instance may not be healthy until it has learnt of the change.
        for primitive in draft.state.config.primitives(resource) {
            draft.require(
                &[reported],
                &draft.select(primitive, |action| matches!(action.work, Work::Recurring { .. })),
            );
        }
    }
    draft.spans.insert(step, Span { entries: vec![entry], exits: vec![exit] });
}

/// Adds a round of notifications, and returns its beginning and its end.
fn notify(draft: &mut Draft<'_>, clone: ResourceIdx, round: Round) -> [ActionIdx; 2] {
    let beginning = draft.milestone(Work::Notify(round), clone);
    let end = draft.milestone(Work::Notified(round), clone);
    draft.require(&[beginning], &[end]);
    for primitive in
        draft.state.config.primitives(clone).filter(|primitive| draft.state.is_controlled(*primitive))
    {
        for node in listeners(draft, primitive, round) {
            let notification = draft.call(Work::Notify(round), primitive, node);
            draft.require(&[beginning], &[notification]);
            draft.require(&[notification], &[end]);
        }
    }
    [beginning, end]
}

/// The nodes on which an instance is active at the time of a round.
fn listeners(draft: &Draft<'_>, primitive: ResourceIdx, round: Round) -> Vec<NodeIdx> {
    let is_past = |phase| phase < round.phase || (phase == round.phase && round.is_after);
    let done = |phase: Phase| {
        draft
            .entries(phase.of(primitive))
            .into_iter()
            .filter(move |_| is_past(phase))
            .filter_map(|action| draft.actions[action].node)
    };

    let mut nodes = draft.state.resource_state(primitive).active_on.clone();
    nodes.retain(|node| {
        draft.can_reach(*node) && done(Phase::Stop).chain(done(Phase::Start)).all(|changed| changed != *node)
    });
    nodes.extend(done(Phase::Start));
    nodes
}

/// A healthy instance that restarts misses the round after the stops, and may hang in its stop while it waits for a fenced peer.
pub(super) fn report_loss(draft: &mut Draft<'_>, fencing: ActionIdx, instance: ResourceIdx, node: NodeIdx) {
    let state = draft.state;
    let clone = state.config.outermost(instance);
    if state.resource(clone).as_clone().is_none() || !state.resource(clone).notify {
        return;
    }

    for peer in state.config.primitives(clone) {
        if draft.placement.node(peer).is_none() || state.resource_state(peer).failed {
            continue;
        }

        let reports = draft.select(peer, |action| matches!(action.work, Work::NotifyLoss { .. }));
        // A second report would have the same key, by which the controller tells results apart.
        if !reports.is_empty() {
            draft.order(&[fencing], &reports, Strength::Preferred);
            continue;
        }

        for stop in draft.select(peer, |action| action.work == Work::Role(Phase::Stop) && !action.is_pseudo) {
            let Some(listener) = draft.actions[stop].node else { continue };
            let report = draft.call(Work::NotifyLoss { instance, node }, peer, listener);
            draft.require(&[fencing], &[report]);
            draft.order(&[report], &[stop], Strength::Helpful);
            remote::order_action(draft, report);
        }
    }
}
