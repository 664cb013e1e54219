//! Why the transition needs each action of a primitive, from the causes that the scheduler has recorded.

use std::collections::HashMap;

use base::{Score, Task};
use scheduler::graph::{Action, Work};
use scheduler::plan::{Cause, Phase, Step};
use scheduler::{ClusterState, NodeIdx, ResourceIdx, Schedule};

use super::{
    Reason, ReasonKind, answer, bans, causes, conditions, displacement, obstacles, promotion, waits,
};

/// An action that the scheduler requires.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlannedAction {
    pub task: Task,
    pub node: String,
    pub cause: Reason,
    /// Why it cannot run.
    pub blocked_by: Option<Reason>,
}

impl PlannedAction {
    /// Whether it changes a resource that is active.
    pub(super) fn is_disruptive(&self) -> bool {
        matches!(self.task, Task::Stop | Task::Demote | Task::MigrateTo | Task::ReloadAgent)
    }
}

/// The causes of all actions of a transition. They are traced once, because a restart can pass along a long chain.
pub(super) struct Causes<'a> {
    schedule: &'a Schedule,
    /// The step with which the need for each step began.
    origins: HashMap<Step, Step>,
    /// By origin.
    reasons: HashMap<Step, Reason>,
}

impl<'a> Causes<'a> {
    pub fn new(schedule: &'a Schedule) -> Causes<'a> {
        Causes { schedule, origins: HashMap::new(), reasons: HashMap::new() }
    }

    /// The primitive's actions in the transition, and the changes of its role that are blocked.
    pub fn actions_of(&mut self, primitive: ResourceIdx) -> Vec<PlannedAction> {
        let schedule = self.schedule;
        let name = |node| schedule.state.node_name(node).to_string();
        let mut planned = Vec::new();
        for (index, action) in schedule.graph.actions_of(primitive) {
            let Some(node) = action.node else { continue };
            planned.push(PlannedAction {
                task: action.task(),
                node: name(node),
                cause: self.of_action(primitive, action),
                blocked_by: waits::of_loop(schedule, index),
            });
        }
        for step in Phase::ALL.map(|phase| phase.of(primitive)) {
            for node in waits::blocked_nodes(schedule, step) {
                planned.push(PlannedAction {
                    task: step.phase.task(),
                    node: name(node),
                    cause: self.of_step(primitive, step),
                    blocked_by: Some(waits::of_obstacle(schedule, step)),
                });
            }
        }
        planned
    }

    fn of_action(&mut self, primitive: ResourceIdx, action: &Action) -> Reason {
        let state = &self.schedule.state;
        Reason::plain(match action.work {
            Work::NotifyLoss { instance, .. } => return self.of_step(primitive, Phase::Stop.of(instance)),
            Work::Notify(round) => {
                return self.of_step(primitive, round.phase.of(state.config.outermost(primitive)));
            }
            _ if let Some(step) = action.step() => return self.of_step(primitive, step),
            Work::Cancel { .. } if state.resource_state(primitive).maintenance => {
                return conditions::unmanaged(state, primitive);
            }
            Work::Probe { .. } => ReasonKind::NotProbed,
            Work::Delete if state.resource(primitive).is_orphan => ReasonKind::Removed,
            Work::Reload | Work::Delete => ReasonKind::DefinitionChanged,
            Work::Unlock | Work::ClearFailures => ReasonKind::ObsoleteHistory,
            _ => ReasonKind::RecurringOperations,
        })
    }

    fn of_step(&mut self, primitive: ResourceIdx, step: Step) -> Reason {
        let schedule = self.schedule;
        let origin = self.origin(step);
        let reason = self.reasons.entry(origin).or_insert_with(|| describe(schedule, origin)).clone();
        if origin.resource == primitive {
            return reason;
        }
        let resource = schedule.state.resource(origin.resource).id.to_string();
        reason.wrapped(|cause| ReasonKind::RequiredBy { resource, task: origin.phase.task(), cause })
    }

    fn origin(&mut self, mut step: Step) -> Step {
        let mut path = Vec::new();
        while let Some(Cause::Follows(first)) = self.schedule.plan.cause(step) {
            path.push(step);
            step = self.origins.get(&step).copied().unwrap_or(first);
        }
        self.origins.extend(path.into_iter().map(|consequence| (consequence, step)));
        step
    }
}

/// The reason for a step that no other one explains.
fn describe(schedule: &Schedule, step: Step) -> Reason {
    let reason = match schedule.plan.cause(step) {
        Some(Cause::Placement) => of_role_change(schedule, step),
        Some(Cause::Shortfall) => Some(waits::of_obstacle(schedule, step.inverse())),
        Some(Cause::Move) => of_move(schedule, step.resource),
        Some(Cause::Failure) => Some(of_failure(schedule, step.resource)),
        Some(Cause::Unfencing(node)) => {
            Some(Reason::plain(ReasonKind::Unfencing { node: schedule.state.node_name(node).to_string() }))
        }
        Some(Cause::DefinitionChange) => Some(Reason::plain(ReasonKind::DefinitionChanged)),
        Some(Cause::MultiplyActive) => Some(Reason::plain(ReasonKind::ActiveOnSeveralNodes)),
        // A start that is in flight, or a target that is out of reach.
        None if step.phase.raises_role() => of_role_change(schedule, step),
        Some(Cause::UnfinishedMigration) | None => Some(Reason::plain(ReasonKind::UnfinishedMigration)),
        Some(Cause::Follows(_)) => None,
    };
    reason.unwrap_or_else(|| Reason::plain(ReasonKind::Ordering))
}

fn unusable(schedule: &Schedule, node: NodeIdx) -> Option<Reason> {
    conditions::of_node(schedule, node).map(|reason| reason.on_node(schedule.state.node_name(node)))
}

fn of_role_change(schedule: &Schedule, step: Step) -> Option<Reason> {
    match step.phase {
        Phase::Start => Some(Reason::plain(ReasonKind::ShouldRun)),
        Phase::Promote => Some(Reason::plain(ReasonKind::BestPromotionScore)),
        Phase::Stop if schedule.placement.node(step.resource).is_some() => {
            Some(Reason::plain(ReasonKind::UnexpectedRole))
        }
        Phase::Stop => obstacles::of_answer(schedule, &answer(schedule, step.resource)),
        Phase::Demote => Some(match promotion::candidacy(schedule, step.resource) {
            Some(candidacy) => candidacy.reason.on_node(&candidacy.node),
            None => Reason::plain(ReasonKind::UnexpectedRole),
        }),
    }
}

/// Why a primitive leaves its current node.
fn of_move(schedule: &Schedule, primitive: ResourceIdx) -> Option<Reason> {
    let Schedule { state, placement, .. } = schedule;
    let target = placement.node(primitive)?;
    let source = *state.resource_state(primitive).active_on.iter().find(|node| **node != target)?;
    if let Some(reason) = unusable(schedule, source) {
        return Some(reason);
    }

    let table = placement.scores(primitive);
    let reason = if let Some(ban) = table.steps(source).find(|step| step.to == Some(Score::MINUS_INFINITY)) {
        bans::origin(schedule, primitive, source, ban)
            .unwrap_or_else(|| causes::of_score(schedule, primitive, source, ban.reason))
    } else if table.score(source).is_none() {
        Reason::plain(ReasonKind::NodeNotAllowed)
    } else if table.score(source) == table.score(target) {
        Reason::plain(ReasonKind::LoadBalancing)
    } else {
        let gain = |node, sign: i64| {
            table.steps(node).map(move |step| (sign * displacement::amount(step), node, step))
        };
        let (_, node, step) = gain(target, 1).chain(gain(source, -1)).max_by_key(|(gain, _, _)| *gain)?;
        let largest = causes::of_score(schedule, primitive, node, step.reason);
        largest.wrapped(|cause| ReasonKind::HigherScore { node: state.node_name(target).to_string(), cause })
    };
    Some(reason.on_node(state.node_name(source)))
}

/// The failed operation of a primitive, of one that it launches or of its launcher; or else the loss of its node.
fn of_failure(schedule: &Schedule, primitive: ResourceIdx) -> Reason {
    let state = &schedule.state;
    let nodes = &state.resource_state(primitive).active_on;
    let resource = state.resource(primitive);
    let beneath =
        nodes.iter().flat_map(|node| [state.node(*node).connection, state.config.node_launcher(*node)]);
    let suspects = std::iter::once(primitive)
        .chain(resource.launched.iter().copied())
        .chain(resource.launcher)
        .chain(beneath.flatten());

    failed_operation(state, suspects)
        .or_else(|| nodes.iter().find_map(|node| unusable(schedule, *node)))
        .unwrap_or_else(|| Reason::plain(ReasonKind::NeedsRecovery))
}

/// The latest failed operation of the first suspect that has one.
pub(super) fn failed_operation(
    state: &ClusterState,
    mut suspects: impl Iterator<Item = ResourceIdx>,
) -> Option<Reason> {
    let failure = *suspects.find_map(|suspect| {
        // An old failure on another node does not explain a recovery.
        let active_on = &state.resource_state(suspect).active_on;
        let is_current = |node| active_on.is_empty() || active_on.contains(&node);
        state
            .observed
            .failures
            .iter()
            .rfind(|failure| failure.resource == suspect && is_current(failure.node))
    })?;

    Some(Reason::plain(ReasonKind::OperationFailed {
        resource: state.resource(failure.resource).id.to_string(),
        task: state.record(failure).task()?,
        node: state.node_name(failure.node).to_string(),
        exit_reason: causes::exit_reason(state.record(failure)),
    }))
}
