//! Why the transition needs each action of a primitive, from the causes that the scheduler has recorded.

use std::collections::{HashMap, VecDeque};

use base::{Score, Task};
use scheduler::actions::{Action, ActionIdx, Cause, Operation, Phase};
use scheduler::config::QuorumPolicy;
use scheduler::{NodeIdx, ResourceIdx, Schedule};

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
    /// The action with which the need for each action began.
    origins: HashMap<ActionIdx, ActionIdx>,
    /// By origin.
    reasons: HashMap<ActionIdx, Reason>,
}

impl<'a> Causes<'a> {
    pub fn new(schedule: &'a Schedule) -> Causes<'a> {
        let mut consequences: HashMap<ActionIdx, Vec<ActionIdx>> = HashMap::new();
        let mut queue = VecDeque::new();
        for action in schedule.actions().ids().filter(|action| !schedule.actions()[*action].is_probe()) {
            match need_of(schedule, action) {
                Need::Own => queue.push_back((action, action)),
                Need::Through(others) => {
                    for other in others {
                        consequences.entry(other).or_default().push(action);
                    }
                }
            }
        }

        let mut origins = HashMap::new();
        while let Some((action, origin)) = queue.pop_front() {
            origins.entry(action).or_insert(origin);
            let next = consequences.remove(&action).unwrap_or_default();
            queue.extend(next.into_iter().map(|consequence| (consequence, origin)));
        }
        Causes { schedule, origins, reasons: HashMap::new() }
    }

    /// The primitive's actions in the transition, and the changes of its role that are blocked.
    pub fn actions_of(&mut self, primitive: ResourceIdx) -> Vec<PlannedAction> {
        let schedule = self.schedule;
        let table = schedule.actions();
        let mut planned = Vec::new();
        for &index in table.probes(primitive).iter().chain(table.of(primitive)) {
            let action = &table[index];
            let Some(node) = action.node else { continue };
            let changes_role = phase_of(action).is_some() && schedule.placement.is_managed(primitive);
            if schedule.graph.contains(index)
                || (changes_role && action.is_required() && !action.is_runnable())
            {
                planned.push(PlannedAction {
                    task: table.task(index),
                    node: schedule.state.node_name(node).to_string(),
                    cause: self.cause(primitive, index),
                    blocked_by: waits::obstacle_of(schedule, primitive, index),
                });
            }
        }
        planned
    }

    fn cause(&mut self, primitive: ResourceIdx, action: ActionIdx) -> Reason {
        let schedule = self.schedule;
        let Some(&origin) = self.origins.get(&action) else { return describe(schedule, action) };
        let reason = self.reasons.entry(origin).or_insert_with(|| describe(schedule, origin)).clone();

        let Some(other) = schedule.actions()[origin].resource.filter(|other| *other != primitive) else {
            return reason;
        };
        let resource = schedule.state.resource(other).id.to_string();
        let task = schedule.actions().task(origin);
        reason.wrapped(|cause| ReasonKind::RequiredBy { resource, task, cause })
    }
}

enum Need {
    Own,
    /// The action is needed if one of these is.
    Through(Vec<ActionIdx>),
}

fn need_of(schedule: &Schedule, index: ActionIdx) -> Need {
    let table = schedule.actions();
    let action = &table[index];
    if impossible_activation(schedule, action).is_some() {
        return Need::Own;
    }
    match action.cause {
        Some(Cause::Ordering(other)) => Need::Through(vec![other]),
        Some(Cause::Parts) | None => {
            let parts =
                action.resource.into_iter().flat_map(|own| schedule.state.config.subtree(own).skip(1));
            let of_parts = parts.flat_map(|part| table.of(part)).copied();
            let mut needed: Vec<ActionIdx> =
                of_parts.filter(|part| phase_of(&table[*part]) == phase_of(action)).collect();

            // A bundle starts and stops with its containers. The blocked start of a spare connection explains nothing.
            let bundle = action.resource.and_then(|own| schedule.state.resource(own).as_bundle());
            let replicas = bundle.map_or(&[][..], |bundle| &bundle.replicas);
            let of_container = |part: &ActionIdx| {
                table[*part].is_required()
                    && replicas.iter().any(|replica| table[*part].resource == Some(replica.container))
            };
            if needed.iter().any(of_container) {
                needed.retain(of_container);
            }
            Need::Through(needed)
        }
        Some(_) => Need::Own,
    }
}

/// For a stop or demotion: the start or promotion that cannot run, so that the resource may not keep its role.
fn impossible_activation(schedule: &Schedule, action: &Action) -> Option<ActionIdx> {
    let Some(Cause::Ordering(index)) = action.cause else { return None };
    let other = &schedule.actions()[index];
    let is_activation = matches!(phase_of(other), Some(Phase::Start | Phase::Promote));
    let is_deactivation = matches!(action.operation, Operation::Stop | Operation::Demote);
    (is_deactivation && is_activation && !other.is_runnable() && action.is_runnable()).then_some(index)
}

pub(super) fn phase_of(action: &Action) -> Option<Phase> {
    match action.operation {
        Operation::Frame(_, phase) => Some(phase),
        operation => operation.phase(),
    }
}

/// The reason for an action that no other one explains.
fn describe(schedule: &Schedule, index: ActionIdx) -> Reason {
    let action = &schedule.actions()[index];
    let node = || action.node.map(|node| schedule.state.node_name(node).to_string()).unwrap_or_default();
    let Some(resource) = action.resource else {
        return Reason::plain(match action.operation {
            Operation::Unfence => ReasonKind::Unfencing { node: node() },
            Operation::Reboot | Operation::PowerOff => ReasonKind::Fencing { node: node() },
            _ => ReasonKind::Ordering,
        });
    };

    let reason = match action.cause {
        Some(Cause::RoleChange | Cause::Unplaced | Cause::Shutdown) => {
            of_role_change(schedule, resource, action)
        }
        Some(Cause::Move) => of_move(schedule, resource),
        Some(Cause::Failure) => Some(of_failure(schedule, resource)),
        Some(Cause::Ordering(_) | Cause::Parts | Cause::Utilization) => {
            impossible_activation(schedule, action)
                .and_then(|activation| waits::obstacle_of(schedule, resource, activation))
        }
        Some(Cause::MultiplyActive) => Some(Reason::plain(ReasonKind::ActiveOnSeveralNodes)),
        Some(Cause::UnfinishedMigration) => Some(Reason::plain(ReasonKind::UnfinishedMigration)),
        Some(Cause::Blocked) => Some(conditions::blocked(schedule, resource)),
        Some(Cause::DefinitionChange) => Some(Reason::plain(ReasonKind::DefinitionChanged)),
        Some(Cause::Obsolete) => Some(Reason::plain(ReasonKind::ObsoleteHistory)),
        Some(Cause::UnknownState) => Some(Reason::plain(ReasonKind::NotProbed)),
        Some(Cause::NotInEffect | Cause::WrongRole) => Some(Reason::plain(ReasonKind::RecurringOperations)),
        Some(Cause::Maintenance) => {
            let of_node = action.node.and_then(|node| unusable(schedule, node));
            of_node.or_else(|| Some(conditions::unmanaged(&schedule.state, resource)))
        }
        Some(Cause::Fencing) => Some(Reason::plain(ReasonKind::Fencing { node: node() })),
        // A start that is already in flight stays in the transition.
        None => Some(Reason::plain(ReasonKind::ShouldRun)),
    };
    reason.unwrap_or_else(|| Reason::plain(ReasonKind::Ordering))
}

fn unusable(schedule: &Schedule, node: NodeIdx) -> Option<Reason> {
    conditions::of_node(schedule, node).map(|reason| reason.on_node(schedule.state.node_name(node)))
}

fn of_role_change(schedule: &Schedule, primitive: ResourceIdx, action: &Action) -> Option<Reason> {
    let options = &schedule.state.config.options;
    match action.operation {
        Operation::Start => Some(Reason::plain(ReasonKind::ShouldRun)),
        Operation::Promote => Some(Reason::plain(ReasonKind::BestPromotionScore)),
        _ if schedule.order.node(primitive).is_none() => {
            obstacles::of_answer(schedule, &answer(schedule, primitive))
        }
        _ if schedule.state.resource_state(primitive).failed => Some(of_failure(schedule, primitive)),
        Operation::Demote if !options.has_quorum && options.no_quorum_policy == QuorumPolicy::Demote => {
            Some(conditions::no_quorum(false))
        }
        Operation::Demote if let Some(candidacy) = promotion::candidacy(schedule, primitive) => {
            Some(candidacy.reason.on_node(&candidacy.node))
        }
        _ => unusable(schedule, action.node?).or_else(|| Some(Reason::plain(ReasonKind::UnexpectedRole))),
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

    let table = placement.deciding_scores(primitive);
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
    let mut suspects = std::iter::once(primitive)
        .chain(resource.launched.iter().copied())
        .chain(resource.launcher)
        .chain(beneath.flatten());

    let failure = suspects.find_map(|suspect| {
        // An old failure on another node does not explain a recovery.
        let active_on = &state.resource_state(suspect).active_on;
        let is_current = |node| active_on.is_empty() || active_on.contains(&node);
        state
            .observed
            .failures
            .iter()
            .rfind(|failure| failure.resource == suspect && is_current(failure.node))
    });
    if let Some(&failure) = failure
        && let Some(task) = state.record(failure).task()
    {
        return Reason::plain(ReasonKind::OperationFailed {
            resource: state.resource(failure.resource).id.to_string(),
            task,
            node: state.node_name(failure.node).to_string(),
            exit_reason: causes::exit_reason(state.record(failure)),
        });
    }
    nodes
        .iter()
        .find_map(|node| unusable(schedule, *node))
        .unwrap_or_else(|| Reason::plain(ReasonKind::NeedsRecovery))
}
