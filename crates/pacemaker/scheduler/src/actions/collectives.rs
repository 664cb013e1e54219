//! The pseudo-actions that mark the beginning and the end of each phase of a group, clone or bundle (AC5).

use cib_model::text::is_true;

use super::{Action, Actions, Blocker, Cause, Flags, Inputs, Kind, Phase, notifications, primitives};
use crate::ResourceIdx;

/// Requests the actions of a resource and of its parts.
pub(super) fn request_for(inputs: Inputs<'_>, plan: &mut Actions, resource: ResourceIdx) {
    if inputs.is_primitive(resource) {
        return primitives::request_for(inputs, plan, resource);
    }
    for part in parts(inputs, plan, resource) {
        request_for(inputs, plan, part);
    }
    let has_roles = has_roles(inputs, resource);
    for phase in Phase::ALL.into_iter().filter(|phase| has_roles || !phase.concerns_promotion()) {
        for marker in markers(inputs, plan, resource, phase) {
            plan.table.add(marker);
        }
    }
    if inputs.kind(resource) == Kind::Clone && inputs.resource(resource).notify {
        notifications::add_frames(plan, resource);
    }
}

/// What a bundle runs comes last, because its actions depend on the fate of the containers and connections.
fn parts(inputs: Inputs<'_>, plan: &Actions, collective: ResourceIdx) -> Vec<ResourceIdx> {
    let Some(bundle) = inputs.resource(collective).as_bundle() else {
        return plan.goals.children(inputs, collective).to_vec();
    };
    let hosting =
        bundle.replicas.iter().flat_map(|replica| [replica.ip, Some(replica.container), replica.connection]);
    hosting.chain([bundle.inner_clone]).flatten().collect()
}

fn has_roles(inputs: Inputs<'_>, collective: ResourceIdx) -> bool {
    match inputs.kind(collective) {
        Kind::Group => is_true(inputs.resource(collective).meta.get("promotable")),
        Kind::Bundle => inputs.inner_clone(collective).is_some_and(|clone| has_roles(inputs, clone)),
        _ => inputs.resource(collective).is_promotable,
    }
}

/// The opening and the closing action of a phase. Propagation adds what follows from the final state of the parts (AC5.2).
fn markers(inputs: Inputs<'_>, plan: &Actions, collective: ResourceIdx, phase: Phase) -> [Action; 2] {
    let mut opening = Action::pseudo(Some(collective), phase.opening());
    let mut closing = Action::pseudo(Some(collective), phase.closing());
    // The roles of a bundle are those of its primitive, even if the agent of a container reports one.
    if !inputs.has_instances(collective)
        || (inputs.kind(collective) == Kind::Bundle && phase.concerns_promotion())
    {
        return [opening, closing];
    }
    let primitives = || {
        plan.goals
            .instances(inputs, collective)
            .iter()
            .flat_map(|instance| inputs.members_or_self(instance))
            .copied()
    };
    let undergoes = |primitive, phase: Phase| {
        let mut actions = plan.table.matching(primitive, phase.opening());
        actions.any(|id| plan.table[id].is_required() && plan.table[id].is_runnable())
    };

    if primitives().any(|primitive| undergoes(primitive, phase)) {
        opening.require(Cause::Parts);
        closing.require(Cause::Parts);
    } else if phase == Phase::Start && !primitives().any(|primitive| inputs.is_active(primitive)) {
        closing.block(Blocker::Parts);
    }
    // If instances only leave, their dependents can migrate away live instead of being stopped.
    if phase == Phase::Stop
        && !primitives()
            .any(|primitive| undergoes(primitive, Phase::Stop) && undergoes(primitive, Phase::Start))
    {
        opening.flags |= Flags::MIGRATING;
    }
    [opening, closing]
}
