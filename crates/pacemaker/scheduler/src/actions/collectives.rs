//! The pseudo-actions of groups, clones and bundles (AC5).

use cib_model::text::is_true;

use super::{
    Action, ActionIdx, Actions, Blocker, Cause, Flags, Inputs, Operation, Phase, notifications, primitives,
};
use crate::ResourceIdx;
use crate::config::{Bundle, Details};

/// Requests the actions of a resource and of its parts.
pub(super) fn request_for(inputs: Inputs<'_>, plan: &mut Actions, resource: ResourceIdx) {
    match &inputs.resource(resource).details {
        Details::Primitive => primitives::request_for(inputs, plan, resource),
        Details::Group(_) => group(inputs, plan, resource),
        Details::Clone(_) => clone(inputs, plan, resource),
        Details::Bundle(settings) => bundle(inputs, plan, resource, settings),
    }
}

fn request_for_instances(inputs: Inputs<'_>, plan: &mut Actions, collective: ResourceIdx) {
    for &instance in plan.goals.instances(inputs, collective) {
        request_for(inputs, plan, instance);
    }
}

fn group(inputs: Inputs<'_>, plan: &mut Actions, group: ResourceIdx) {
    request_for_instances(inputs, plan, group);
    // A group in a promotable clone gets here twice (AC5.6).
    if plan.table.newest(group, Operation::Running).is_some() {
        return;
    }
    let is_promotable = is_true(inputs.resource(group).meta.get("promotable"));
    for phase in [Phase::Start, Phase::Stop, Phase::Demote, Phase::Promote] {
        if is_promotable || !phase.concerns_promotion() {
            pair(plan, group, phase, false, true);
        }
    }
}

fn clone(inputs: Inputs<'_>, plan: &mut Actions, clone: ResourceIdx) {
    start_and_stop(inputs, plan, clone);
    notifications::add_frame(inputs, plan, clone, Phase::Start);
    notifications::add_frame(inputs, plan, clone, Phase::Stop);
    if inputs.resource(clone).is_promotable {
        request_for_instances(inputs, plan, clone);
        // AC5.3
        for phase in [Phase::Promote, Phase::Demote] {
            let is_required = inputs.state.config.primitives(clone).any(|primitive| {
                plan.table.matching(primitive, phase.opening()).any(|id| plan.table[id].is_required())
            });
            pair(plan, clone, phase, is_required, true);
            notifications::add_frame(inputs, plan, clone, phase);
        }
    }
    notifications::order_frames(plan, clone);
}

/// AC5.5.
fn bundle(inputs: Inputs<'_>, plan: &mut Actions, bundle: ResourceIdx, settings: &Bundle) {
    for replica in &settings.replicas {
        for part in [replica.ip, Some(replica.container), replica.connection].into_iter().flatten() {
            primitives::request_for(inputs, plan, part);
        }
    }
    start_and_stop(inputs, plan, bundle);
    let Some(inner) = settings.inner_clone else { return };
    clone(inputs, plan, inner);
    if inputs.resource(inner).is_promotable {
        pair(plan, bundle, Phase::Promote, false, true);
        pair(plan, bundle, Phase::Demote, false, true);
    }
}

/// AC5.2.
fn start_and_stop(inputs: Inputs<'_>, plan: &mut Actions, collective: ResourceIdx) {
    request_for_instances(inputs, plan, collective);
    let (mut starting, mut stopping, mut restarting, mut active) = (false, false, false, false);
    for &primitive in
        plan.goals.instances(inputs, collective).iter().flat_map(|instance| inputs.members_or_self(instance))
    {
        let required = |operation| {
            plan.table
                .matching(primitive, operation)
                .map(|id| &plan.table[id])
                .filter(|action| action.is_required())
        };
        let starts = required(Operation::Start).any(Action::is_runnable);
        let stops = required(Operation::Stop).any(|stop| stop.is_runnable() || stop.is_pseudo());
        starting |= starts;
        stopping |= stops;
        restarting |= starts && stops;
        active |= inputs.is_active(primitive);
    }
    pair(plan, collective, Phase::Start, starting, starting || active);
    let stop = pair(plan, collective, Phase::Stop, stopping, true);
    plan.table[stop].flags.set(Flags::MIGRATING, !restarting);
}

/// Adds the opening and the closing action of a phase, and returns the former.
fn pair(
    plan: &mut Actions,
    collective: ResourceIdx,
    phase: Phase,
    is_required: bool,
    can_close: bool,
) -> ActionIdx {
    let cause = is_required.then_some(Cause::Parts);
    let blocker = (!can_close).then_some(Blocker::Parts);
    let opening = plan.table.add(Action { cause, ..Action::pseudo(Some(collective), phase.opening()) });
    plan.table.add(Action { cause, blocker, ..Action::pseudo(Some(collective), phase.closing()) });
    opening
}
