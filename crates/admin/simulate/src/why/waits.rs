//! Why a resource that has a node does not start there yet.

use std::collections::{HashMap, VecDeque};

use base::Task;
use scheduler::actions::{Action, ActionIdx, Blocker, Operation, Phase};
use scheduler::config::QuorumPolicy;
use scheduler::graph::Stall;
use scheduler::{ClusterState, NodeIdx, ResourceIdx, Role, Schedule};
use status::Remedy;

use super::actions::phase_of;
use super::conditions::{self, enable, is_disabled, no_quorum};
use super::reason::MissingPrimary;
use super::{NodeCondition, Progress, Reason, ReasonKind, causes};

/// How many pseudo-actions and own actions are passed over in search of the resource that blocks an action.
const INDIRECTIONS_MAX: usize = 32;

/// The most blocked stops that are followed to the first one. This ends loops.
const BLOCKED_STOPS_MAX: usize = 256;

/// The most resources that are named between a start and the fencing for which it waits.
const CHAIN_MAX: usize = 8;

/// A primitive's action on its assigned node.
fn own_action(schedule: &Schedule, primitive: ResourceIdx, operation: Operation) -> Option<ActionIdx> {
    schedule.actions().on(primitive, operation, schedule.order.node(primitive)?)
}

/// An action that waits for an impossible start or promotion is blocked too, although the scheduler counts it as runnable.
fn blocker(schedule: &Schedule, action: ActionIdx) -> Option<Blocker> {
    let actions = schedule.actions();
    actions[action].blocker.or_else(|| match schedule.graph.stalled_by(actions, action)? {
        Stall::Prerequisite(first) => Some(Blocker::Ordering(first)),
        Stall::Missing(_) | Stall::Loop(_) => None,
    })
}

fn blocked_action(schedule: &Schedule, primitive: ResourceIdx, operation: Operation) -> Option<ActionIdx> {
    own_action(schedule, primitive, operation).filter(|action| blocker(schedule, *action).is_some())
}

/// The node on which a primitive is going to run: its assigned node, unless it cannot start there.
pub(crate) fn target_node(schedule: &Schedule, primitive: ResourceIdx) -> Option<NodeIdx> {
    schedule.order.node(primitive).filter(|_| blocked_action(schedule, primitive, Operation::Start).is_none())
}

fn is_stalled(schedule: &Schedule, action: ActionIdx) -> bool {
    schedule.graph.stalled_by(schedule.actions(), action).is_some()
}

/// Whether the transition stops a primitive on a node where it is active.
pub(super) fn is_stopped_by_transition(schedule: &Schedule, primitive: ResourceIdx) -> bool {
    let nodes = schedule.state.resource_state(primitive).active_on.iter();
    nodes
        .filter_map(|node| schedule.actions().on(primitive, Operation::Stop, *node))
        .any(|stop| schedule.graph.contains(stop) && !is_stalled(schedule, stop))
}

/// Whether a primitive has to stop, but can do so on none of its nodes.
pub(super) fn cannot_stop(schedule: &Schedule, primitive: ResourceIdx) -> bool {
    let actions = schedule.actions();
    let mut own =
        actions.of(primitive).iter().copied().filter(|id| actions[*id].operation == Operation::Stop);
    own.any(|stop| {
        (actions[stop].is_required() && !actions[stop].is_runnable()) || is_stalled(schedule, stop)
    }) && !is_stopped_by_transition(schedule, primitive)
}

/// Why an action of a resource cannot run; `None` if it can.
pub(super) fn obstacle_of(schedule: &Schedule, resource: ResourceIdx, action: ActionIdx) -> Option<Reason> {
    if blocker(schedule, action).is_some() {
        return Some(of_blocked(schedule, resource, action));
    }
    Some(match schedule.graph.stalled_by(schedule.actions(), action)? {
        Stall::Prerequisite(awaited) | Stall::Missing(awaited) => {
            behind_blocked_stop(schedule, resource, awaited)
                .unwrap_or_else(|| Reason::plain(ReasonKind::WaitsFor { action: name_of(schedule, awaited) }))
        }
        Stall::Loop(member) => {
            let task = schedule.actions().task(action).to_string();
            let reason = format!("the orderings form a loop that includes {}", name_of(schedule, member));
            Reason::new(
                "ordering loop",
                ReasonKind::Unrunnable { task, reason },
                Some(Remedy::ShowConstraints),
            )
        }
    })
}

/// As in "the stop of web on n1".
fn name_of(schedule: &Schedule, index: ActionIdx) -> String {
    let action = &schedule.actions()[index];
    let mut name = match phase_of(action) {
        Some(Phase::Start) => "the start".to_string(),
        Some(Phase::Stop) => "the stop".to_string(),
        Some(Phase::Promote) => "the promotion".to_string(),
        Some(Phase::Demote) => "the demotion".to_string(),
        None if action.is_probe() => "the probe".to_string(),
        None => format!("the {} operation", schedule.actions().task(index)),
    };
    if let Some(resource) = action.resource {
        name += &format!(" of {}", schedule.state.resource(resource).id);
    }
    if let Some(node) = action.node {
        name += &format!(" on {}", schedule.state.node_name(node));
    }
    name
}

/// The stop or demotion of a primitive with which a chain of blocked stops and demotions begins.
fn first_blocked_stop(schedule: &Schedule, blocked: ActionIdx) -> Option<(ResourceIdx, ActionIdx)> {
    let actions = schedule.actions();
    let lowers_role =
        |action: &ActionIdx| matches!(phase_of(&actions[*action]), Some(Phase::Stop | Phase::Demote));
    let earlier = |action: &ActionIdx| match actions[*action].blocker {
        Some(Blocker::Ordering(first)) => Some(first),
        // A collective's action is blocked by that of a part.
        Some(Blocker::Parts) | None => {
            let parts = schedule.state.config.subtree(actions[*action].resource?).skip(1);
            let mut stops = parts.flat_map(|part| actions.of(part)).copied().filter(lowers_role);
            stops.find(|stop| actions[*stop].node.is_some() && !actions[*stop].is_runnable())
        }
        Some(_) => None,
    };
    let first = std::iter::successors(Some(blocked), earlier)
        .take(BLOCKED_STOPS_MAX)
        .take_while(lowers_role)
        .last()?;
    let resource = actions[first].resource?;
    (schedule.state.resource(resource).is_primitive() && earlier(&first).is_none())
        .then_some((resource, first))
}

/// Why the stop or demotion of another resource, for which a primitive waits, cannot run.
fn behind_blocked_stop(schedule: &Schedule, primitive: ResourceIdx, awaited: ActionIdx) -> Option<Reason> {
    let (other, stop) = first_blocked_stop(schedule, awaited)?;
    let cause = if schedule.placement.is_blocked(other) {
        conditions::blocked(schedule, other)
    } else if !schedule.placement.was_managed(other) {
        conditions::unmanaged(&schedule.state, other)
    } else {
        schedule.actions()[stop].blocker?;
        of_blocked(schedule, other, stop)
    };
    if other == primitive {
        return Some(cause);
    }

    let resource = schedule.state.resource(other).id.to_string();
    let task = schedule.actions().task(stop);
    Some(cause.wrapped(|cause| ReasonKind::BlockedBy { resource, task, cause }))
}

/// Why the start and the promotion cannot run.
pub(super) fn blocked(schedule: &Schedule, primitive: ResourceIdx) -> Vec<Reason> {
    let start = match (schedule.placement.node(primitive), schedule.order.node(primitive)) {
        // An interleaved ordering has taken the node away.
        (Some(node), None) => schedule.actions().on(primitive, Operation::Start, node),
        _ => blocked_action(schedule, primitive, Operation::Start),
    };
    let promote = blocked_action(schedule, primitive, Operation::Promote)
        .filter(|_| schedule.order.next_role(primitive) == Role::Promoted);
    let mut reasons: Vec<_> =
        start.into_iter().chain(promote).map(|action| of_blocked(schedule, primitive, action)).collect();
    reasons.dedup();
    reasons
}

/// The resource of an action, unless it is the given one or contains it.
fn other_resource(schedule: &Schedule, own: ResourceIdx, action: &Action) -> Option<ResourceIdx> {
    action.resource.filter(|other| schedule.state.config.lineage(own).all(|ancestor| ancestor != *other))
}

fn of_blocked(schedule: &Schedule, primitive: ResourceIdx, blocked: ActionIdx) -> Reason {
    let (state, actions) = (&schedule.state, schedule.actions());
    let (mut last, mut action) = (blocked, &actions[blocked]);
    for _ in 0..INDIRECTIONS_MAX {
        let Some(Blocker::Ordering(first)) = blocker(schedule, last) else { break };
        (last, action) = (first, &actions[first]);
        let is_frame =
            matches!((action.operation, action.blocker), (Operation::Frame(..), Some(Blocker::Ordering(_))));
        if let Some(other) = other_resource(schedule, primitive, action).filter(|_| !is_frame) {
            let task = match action.operation {
                Operation::Frame(_, Phase::Start) => Task::Start,
                Operation::Frame(_, Phase::Promote) => Task::Promote,
                _ => actions.task(first),
            };
            return behind_blocked_stop(schedule, primitive, first)
                .unwrap_or_else(|| ordered_after(state, other, task));
        }
    }
    let id = |resource| state.resource(resource).id.to_string();
    let of_node = |condition| {
        format!("{} is {condition}", action.node.map_or("its node", |node| state.node_name(node)))
    };
    let mut remedy = None;
    let text = match action.blocker {
        Some(Blocker::NoQuorum) => return no_quorum(false),
        Some(Blocker::QuorumFreeze) => return no_quorum(true),
        Some(Blocker::Colocation(other)) if let Some(primary) = actions[other].resource => {
            return colocated_with(schedule, primitive, state.config.top(primary), actions[other].operation);
        }
        Some(Blocker::NodeOffline | Blocker::NodeUnclean)
            if action.node.is_some_and(|node| schedule.order.is_unclean(node)) =>
        {
            let options = &state.config.options;
            // A partition without quorum does not fence a lost node, so waiting would not help.
            if !options.has_quorum && options.no_quorum_policy != QuorumPolicy::Ignore {
                return no_quorum(options.no_quorum_policy == QuorumPolicy::Freeze);
            }
            of_node(NodeCondition::Unclean)
        }
        Some(Blocker::NodeOffline) => of_node(NodeCondition::Offline),
        Some(Blocker::NodePending) => of_node(NodeCondition::Pending),
        Some(Blocker::HostLost) => "the host of its guest node is lost and cannot be fenced".to_string(),
        Some(Blocker::Unmanaged) => "it is unmanaged or blocked".to_string(),
        Some(Blocker::TooFewInputs) => {
            remedy = missing_input(schedule, last).map(|other| Remedy::ExplainResource(id(other)));
            "too few of the resources that it is ordered after can start".to_string()
        }
        Some(Blocker::NoPartner(clone))
            if state.config.primitives(clone).all(|part| target_node(schedule, part).is_none()) =>
        {
            return ordered_after(state, clone, Task::Start);
        }
        Some(Blocker::NoPartner(clone)) => {
            format!("it is interleaved with {}, which has no instance on its node", id(clone))
        }
        _ => "an action that it depends on cannot run".to_string(),
    };
    Reason::new(
        &text,
        ReasonKind::Unrunnable { task: actions.task(blocked).to_string(), reason: text.clone() },
        remedy,
    )
}

/// One of the resources that a threshold counts and that cannot start, preferably one that is meant to run.
fn missing_input(schedule: &Schedule, threshold: ActionIdx) -> Option<ResourceIdx> {
    let inputs = schedule.order.predecessors(threshold).map(|input| &schedule.actions()[input]);
    let missing = inputs.filter(|input| !input.is_runnable()).filter_map(|input| input.resource);
    missing
        .min_by_key(|&other| (!schedule.state.is_running(other), is_disabled(&schedule.state, other), other))
}

/// A mandatory colocation with a resource whose start or promotion cannot run (PG5).
fn colocated_with(
    schedule: &Schedule,
    own: ResourceIdx,
    primary: ResourceIdx,
    operation: Operation,
) -> Reason {
    let state = &schedule.state;
    let resource = state.resource(primary).id.to_string();
    let (cause, remedy) = (format!("colocation with {resource}"), Remedy::ExplainResource(resource.clone()));
    if operation != Operation::Promote {
        return Reason::new(&cause, ReasonKind::ColocatedWithBlocked { resource }, Some(remedy));
    }
    let colocation = schedule.placement.incoming(state, primary).find(|colocation| {
        (colocation.score, colocation.primary_role) == (base::Score::INFINITY, Some(Role::Promoted))
            && state.config.lineage(own).any(|part| part == colocation.dependent)
    });
    match colocation {
        Some(colocation) => causes::of_colocation(state, colocation, Some(MissingPrimary::NotPromoted)),
        None => Reason::new(
            &cause,
            ReasonKind::WaitsFor { action: format!("the promote operation of {resource}") },
            Some(remedy),
        ),
    }
}

/// An ordering after an action of another resource that cannot run.
fn ordered_after(state: &ClusterState, other: ResourceIdx, task: Task) -> Reason {
    let resource = state.resource(other).id.to_string();
    let (cause, remedy) =
        (format!("unrunnable {resource} {task}"), Remedy::ExplainResource(resource.clone()));
    let kind = match task {
        Task::Start | Task::Running | Task::Promote | Task::Promoted if is_disabled(state, other) => {
            return Reason::new(&cause, ReasonKind::OrderedAfterDisabled { resource }, enable(state, other));
        }
        Task::Start | Task::Running => ReasonKind::OrderedAfter { resource },
        Task::Promote | Task::Promoted => ReasonKind::OrderedAfterPromotion { resource },
        Task::Stop | Task::Demote => {
            ReasonKind::WaitsFor { action: format!("the {task} operation of {resource}") }
        }
        _ => ReasonKind::WaitsFor { action: format!("an action of {resource}") },
    };
    Reason::new(&cause, kind, Some(remedy))
}

#[derive(Clone, Copy)]
struct Wait {
    node: NodeIdx,
    /// The last action of another resource on the way from the fencing.
    through: Option<ActionIdx>,
}

/// The actions of the transition that wait for a node to be fenced. Fencing can fail repeatedly, so the wait has no limit.
pub(super) struct FencingWaits(HashMap<ActionIdx, Wait>);

impl FencingWaits {
    pub fn new(schedule: &Schedule) -> FencingWaits {
        let (actions, mut waits, mut queue) = (schedule.actions(), HashMap::new(), VecDeque::new());
        for synapse in schedule.graph.synapses() {
            let action = &actions[synapse.action];
            if matches!(action.operation, Operation::Reboot | Operation::PowerOff) && !action.is_pseudo() {
                queue.extend(action.node.map(|node| (synapse.action, Wait { node, through: None })));
            }
        }
        if queue.is_empty() {
            return FencingWaits(waits);
        }
        let mut successors: HashMap<ActionIdx, Vec<ActionIdx>> = HashMap::new();
        for synapse in schedule.graph.synapses() {
            for &input in synapse.inputs {
                successors.entry(input).or_default().push(synapse.action);
            }
        }
        while let Some((first, wait)) = queue.pop_front() {
            waits.entry(first).or_insert(wait);
            for then in successors.remove(&first).unwrap_or_default() {
                let other = actions[then]
                    .resource
                    .map_or(actions[first].resource, |own| other_resource(schedule, own, &actions[first]));
                queue.push_back((then, Wait { through: other.and(Some(first)).or(wait.through), ..wait }));
            }
        }
        FencingWaits(waits)
    }

    /// The node for whose fencing a primitive's start or promotion waits, and the resources in between.
    fn chain(&self, schedule: &Schedule, primitive: ResourceIdx) -> Option<(NodeIdx, Vec<String>)> {
        let waiting = |operation| self.0.get(&own_action(schedule, primitive, operation)?);
        let Wait { node, through } = *waiting(Operation::Start).or(waiting(Operation::Promote))?;
        let mut chain = Vec::new();
        for action in std::iter::successors(through, |action| self.0.get(action)?.through).take(CHAIN_MAX) {
            let other = other_resource(schedule, primitive, &schedule.actions()[action]);
            let id = other.map(|other| schedule.state.resource(other).id.to_string());
            chain.extend(id.filter(|id| !chain.contains(id)));
        }
        Some((node, chain))
    }

    pub fn progress(&self, schedule: &Schedule, primitive: ResourceIdx) -> Option<Progress> {
        let (node, chain) = self.chain(schedule, primitive)?;
        Some(Progress::WaitsForFencing { node: schedule.state.node_name(node).to_string(), chain })
    }

    pub fn reason(&self, schedule: &Schedule, primitive: ResourceIdx) -> Option<Reason> {
        let (node, chain) = self.chain(schedule, primitive)?;
        let through = chain.into_iter().next();
        let kind = ReasonKind::WaitsForFencing { node: schedule.state.node_name(node).to_string(), through };
        Some(Reason::new(
            "fencing",
            kind,
            conditions::of_node(schedule, node).and_then(|reason| reason.remedy),
        ))
    }
}
