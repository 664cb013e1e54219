//! Recurring operations: those that the next role wants are started, and the others are cancelled.

use std::collections::BTreeMap;

use base::{OcfExit, Task};
use cib_model::status::Record;

use super::{Draft, Strength, Work};
use crate::config::{Operation, Resource};
use crate::digest::Drift;
use crate::observed::{Presence, Recurring};
use crate::placement::ScoreReason;
use crate::plan::{self, Phase};
use crate::{NodeIdx, ResourceIdx, Role};

/// A node on which the role of a primitive is known after the transition, and can be watched.
struct Post {
    node: NodeIdx,
    role: Role,
    /// The transition ends the recurring operations that are running there.
    is_interrupted: bool,
}

pub(super) fn add(draft: &mut Draft<'_>, primitive: ResourceIdx) {
    let state = draft.state;
    let resource = state.resource(primitive);
    for presence in state.resource_state(primitive).presences.iter().filter(|_| !resource.is_removed()) {
        for running in &presence.recurring {
            cancel_if_unwanted(draft, primitive, presence, running);
        }
    }

    for post in posts(draft, primitive) {
        let mut missing: Vec<_> = post.operations(resource).collect();
        missing
            .retain(|operation| post.is_interrupted || !is_in_effect(draft, primitive, post.node, operation));
        for operation in missing {
            post.start(draft, primitive, operation);
        }
    }
}

impl Post {
    fn operations<'a>(&self, resource: &'a Resource) -> impl Iterator<Item = &'a Operation> {
        let recurring =
            resource.operations().iter().filter(|operation| operation.interval_ms > 0 && operation.enabled);
        recurring.filter(|operation| suits(operation, self.role) && defect(resource, operation).is_none())
    }

    fn start(&self, draft: &mut Draft<'_>, primitive: ResourceIdx, operation: &Operation) {
        // A further copy can change which one is kept.
        let is_duplicated = draft.state.resource_state(primitive).is_duplicated;
        let earlier = draft.select(primitive, |action| match action.work {
            Work::Probe { .. } if is_duplicated => true,
            Work::Role(_) | Work::Reload if self.role != Role::Stopped => true,
            Work::Role(_) | Work::Probe { .. } => action.node == Some(self.node),
            _ => false,
        });
        let expected = match self.role {
            Role::Stopped => OcfExit::NOT_RUNNING,
            Role::Promoted => OcfExit::RUNNING_PROMOTED,
            _ => OcfExit::OK,
        };
        let work =
            Work::Recurring { task: operation.task.clone(), interval_ms: operation.interval_ms, expected };
        let monitor = draft.call(work, primitive, self.node);
        draft.require(&earlier, &[monitor]);
    }
}

fn posts(draft: &Draft<'_>, primitive: ResourceIdx) -> Vec<Post> {
    let resource = draft.state.resource(primitive);
    let own = draft.state.resource_state(primitive);
    if own.maintenance || own.blocked.is_some() {
        return Vec::new();
    }

    // A check that an anonymous instance is stopped would find the other instances.
    let checks_absence =
        resource.is_unique && resource.operations().iter().any(|operation| suits(operation, Role::Stopped));
    let others = draft
        .state
        .config
        .node_order
        .iter()
        .take_while(|_| checks_absence)
        .filter_map(|node| vacant_post(draft, primitive, *node));

    let mut posts = changed_posts(draft, primitive);
    let unchanged = active_post(draft, primitive)
        .or_else(|| held_post(draft, primitive))
        .filter(|own| posts.iter().all(|post| post.node != own.node));
    posts.extend(unchanged.into_iter().chain(others));
    posts
}

/// The executor tells recurring operations apart only by name and interval, so it could report the result of the wrong one.
fn has_twin(resource: &Resource, operation: &Operation) -> bool {
    resource
        .operations()
        .iter()
        .filter(|other| other.task == operation.task && other.interval_ms == operation.interval_ms)
        .count()
        > 1
}

/// Why an operation with an interval cannot be used.
fn defect(resource: &Resource, operation: &Operation) -> Option<&'static str> {
    let changes_state = Phase::ALL.iter().any(|phase| phase.task() == operation.task)
        || matches!(operation.task, Task::ReloadAgent | Task::MigrateTo | Task::MigrateFrom);
    let defects = [
        (operation.role_text().is_some() && role(operation).is_none(), "its role is not valid"),
        (changes_state, "this operation cannot recur"),
        (has_twin(resource, operation), "another operation has the same name and interval"),
    ];
    defects.into_iter().find_map(|(applies, text)| applies.then_some(text))
}

/// Reports each unusable operation of the configuration once.
pub(super) fn report_defects(draft: &mut Draft<'_>) {
    for resource in draft.state.config.resources.iter().filter(|resource| resource.instance <= Some(0)) {
        for operation in resource.operations().iter().filter(|operation| operation.interval_ms > 0) {
            if let Some(text) = defect(resource, operation) {
                let id = operation.id.as_deref().unwrap_or_default();
                draft
                    .messages
                    .error(format!("Ignoring operation {id} of {} because {text}", resource.configured_id()));
            }
        }
    }
}

fn role(operation: &Operation) -> Option<Role> {
    operation.role_text().and_then(Role::parse)
}

/// An operation without a role expects the exit status of an active resource that is not promoted.
fn suits(operation: &Operation, next_role: Role) -> bool {
    role(operation).map_or(matches!(next_role, Role::Started | Role::Unpromoted), |role| role == next_role)
}

/// Whether an operation is no longer configured, or suspended by maintenance mode.
fn is_withdrawn(draft: &Draft<'_>, primitive: ResourceIdx, presence: &Presence, is_configured: bool) -> bool {
    let state = draft.state;
    let condition = state.node_state(presence.node);
    // An unfinished migration may have brought the resource to a node whose history does not show it.
    let is_present =
        presence.is_active() || state.resource_state(primitive).active_on.contains(&presence.node);
    let is_suspended = is_present && (state.resource_state(primitive).maintenance || condition.maintenance);
    // The stop ends the operation anyway.
    let is_leaving =
        draft.placement.node(primitive).is_none() && draft.plan.cause(Phase::Stop.of(primitive)).is_some();
    let is_removed =
        !is_configured && presence.is_active() && state.config.options.cancel_removed_actions && !is_leaving;
    (is_suspended || is_removed) && (condition.is_available() || condition.maintenance)
}

/// Whether an operation would report the next role on its node as a failure.
fn is_for_other_role(
    draft: &Draft<'_>,
    primitive: ResourceIdx,
    node: NodeIdx,
    operation: &Operation,
) -> bool {
    let Draft { state, placement, plan, .. } = *draft;
    let resource = state.resource(primitive);
    let own = state.resource_state(primitive);
    // A step that does not happen must not leave the resource unwatched.
    let is_held_up = Phase::ALL.iter().any(|phase| plan.is_held_up(phase.of(primitive)));
    let is_ignored =
        has_twin(resource, operation) || (!resource.is_unique && suits(operation, Role::Stopped));
    if is_held_up || is_ignored || own.blocked.is_some() {
        return false;
    }

    match plan.goal(primitive).or(placement.target(primitive)) {
        Some(goal) => goal.node == node && !suits(operation, goal.role),
        None => {
            own.role == Role::Promoted
                && state.config.is_in_bundle(primitive)
                && state.role_limit(primitive) > Role::Stopped
                && !plan::is_ruled_out(state, placement, primitive)
                && !suits(operation, Role::Unpromoted)
        }
    }
}

fn cancel_if_unwanted(
    draft: &mut Draft<'_>,
    primitive: ResourceIdx,
    presence: &Presence,
    running: &Recurring,
) {
    let state = draft.state;
    let node = presence.node;
    let operation = state.resource(primitive).operations().iter().find(|operation| {
        operation.enabled && operation.task == running.task && operation.interval_ms == running.interval_ms
    });
    let is_withdrawn = is_withdrawn(draft, primitive, presence, operation.is_some());
    let is_outdated = operation.is_some_and(|operation| {
        is_for_other_role(draft, primitive, node, operation)
            && (suits(operation, Role::Stopped) || outlasts_role(draft, primitive, presence, running))
    });
    if !draft.can_reach(node) || !(is_withdrawn || is_outdated) {
        return;
    }

    let call_id = Record::new(state.config.cib.element(running.record)).call_id().filter(|_| is_withdrawn);
    let cancel = draft.call(
        Work::Cancel { task: running.task.clone(), interval_ms: running.interval_ms, call_id },
        primitive,
        node,
    );
    if is_withdrawn {
        draft.require(&draft.exits(Phase::Stop.of(primitive)), &[cancel]);
    } else {
        for phase in
            Phase::ALL.into_iter().filter(|phase| phase.raises_role() || presence.role == Role::Promoted)
        {
            draft.order(&[cancel], &draft.entries(phase.of(primitive)), Strength::Preferred);
        }
    }
}

/// Whether an operation would still be on record in the next role. A recovery or a changed definition ends it anyway.
fn outlasts_role(
    draft: &mut Draft<'_>,
    primitive: ResourceIdx,
    presence: &Presence,
    running: &Recurring,
) -> bool {
    let state = draft.state;
    // A monitor of the promoted role would see the demotion that precedes the stop.
    let is_faulty = match presence.role {
        Role::Promoted => !state.config.can_be_promoted(primitive),
        _ => presence.recovery.is_some_and(|(_, failure)| failure.record == running.record),
    };
    let is_recovered = is_faulty && draft.plan.performs(Phase::Stop.of(primitive));
    let is_pending = Record::new(state.config.cib.element(running.record)).is_pending();
    !is_recovered && !is_pending && is_up_to_date(draft, primitive, presence.node, running)
}

fn is_up_to_date(draft: &mut Draft<'_>, primitive: ResourceIdx, node: NodeIdx, running: &Recurring) -> bool {
    let state = draft.state;
    let record = Record::new(state.config.cib.element(running.record));
    !state.node_state(node).is_available()
        || plan::subject(state, draft.placement, primitive, node).drift(state, record, &mut draft.recheck)
            == Drift::None
}

/// Whether the operation is running on the node as it is configured.
fn is_in_effect(draft: &mut Draft<'_>, primitive: ResourceIdx, node: NodeIdx, operation: &Operation) -> bool {
    let state = draft.state;
    let presences = state.resource_state(primitive).presences.iter().filter(|presence| presence.node == node);
    let running = presences
        .flat_map(|presence| &presence.recurring)
        .find(|running| running.task == operation.task && running.interval_ms == operation.interval_ms);
    let Some(running) = running.filter(|running| !running.is_muted) else { return false };
    role(operation) == Some(Role::Stopped) || is_up_to_date(draft, primitive, node, running)
}

/// The nodes on which the transition changes the primitive and leaves it active, even short of its target. The executor cancels
/// all recurring operations before any change, and no further transition may follow to start them again.
fn changed_posts(draft: &Draft<'_>, primitive: ResourceIdx) -> Vec<Post> {
    let Draft { state, plan, .. } = *draft;
    let started = if state.config.can_be_promoted(primitive) { Role::Unpromoted } else { Role::Started };

    let mut roles = BTreeMap::new();
    if plan.reloads(primitive) && plan.migration(primitive).is_none() {
        roles.extend(plan.destination(primitive).map(|node| (node, state.role(primitive).max(started))));
    }
    for phase in Phase::ALL {
        let role = match phase {
            Phase::Demote | Phase::Start => started,
            Phase::Stop => Role::Stopped,
            Phase::Promote => Role::Promoted,
        };
        for node in draft.entries(phase.of(primitive)).iter().filter_map(|action| draft.actions[*action].node)
        {
            if phase != Phase::Demote || !plan.access(node).is_fenced() {
                roles.insert(node, role);
            }
        }
    }

    roles.retain(|_, role| *role != Role::Stopped);
    roles.into_iter().map(|(node, role)| Post { node, role, is_interrupted: true }).collect()
}

/// The node of a healthy instance that keeps its role, because its demotion or promotion is obstructed. An earlier transition may
/// have cancelled its monitor already.
fn held_post(draft: &Draft<'_>, primitive: ResourceIdx) -> Option<Post> {
    let Draft { state, plan, .. } = *draft;
    let own = state.resource_state(primitive);
    let [node] = own.active_on[..] else { return None };
    let role = if plan.is_held_up(Phase::Demote.of(primitive)) {
        Role::Promoted
    } else if plan.is_held_up(Phase::Promote.of(primitive)) && !plan.performs(Phase::Stop.of(primitive)) {
        Role::Unpromoted
    } else {
        return None;
    };

    let is_watchable = !own.failed && *plan.access(node) == plan::Access::Direct;
    is_watchable.then(|| Post { node, role, is_interrupted: reconnects(draft, node) })
}

/// The primitive's own node, unless it is held up on the way to its role.
fn active_post(draft: &Draft<'_>, primitive: ResourceIdx) -> Option<Post> {
    let Draft { state, plan, .. } = *draft;
    let node = plan.destination(primitive)?;
    let goal = plan.goal(primitive)?;
    if plan.obstacle(Phase::Start.of(primitive)) == Some(plan::Obstacle::NoQuorum) {
        return None;
    }

    let is_held_up = [Phase::Demote, Phase::Promote].iter().any(|phase| plan.is_held_up(phase.of(primitive)));
    let connection = state.node(node).connection.map(|connection| Phase::Start.of(connection));
    if is_held_up
        || !(plan.access(node).is_usable() || reconnects(draft, node))
        || connection.is_some_and(|start| plan.obstacle(start).is_some())
    {
        return None;
    }

    Some(Post { node, role: goal.role, is_interrupted: reconnects(draft, node) })
}

/// Recurring operations end with the connection through which they were started.
fn reconnects(draft: &Draft<'_>, node: NodeIdx) -> bool {
    draft.state.node(node).connection.is_some_and(|connection| {
        draft.plan.performs(Phase::Start.of(connection)) && draft.plan.migration(connection).is_none()
    })
}

/// Another node, if the cluster may look for the primitive there and no copy is left on it.
fn vacant_post(draft: &Draft<'_>, primitive: ResourceIdx, node: NodeIdx) -> Option<Post> {
    let Draft { state, placement, .. } = *draft;
    let stops =
        draft.entries(Phase::Stop.of(primitive)).iter().any(|stop| draft.actions[*stop].node == Some(node));
    let has_copy = state.resource_state(primitive).active_on.contains(&node);
    let is_target = placement.node(primitive) == Some(node);
    let is_off_limits = !state.node(node).is_cluster_node()
        && placement.scores(primitive).has_reason(node, ScoreReason::ExclusiveDiscovery);
    if is_target || is_off_limits || (has_copy && !stops) {
        return None;
    }

    let reconnects = reconnects(draft, node);
    (reconnects || draft.can_reach(node)).then_some(Post {
        node,
        role: Role::Stopped,
        is_interrupted: stops || reconnects,
    })
}
