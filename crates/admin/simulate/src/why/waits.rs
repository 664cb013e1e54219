//! Why a resource that has a node does not start there yet.

use std::collections::{HashMap, VecDeque};

use base::Score;
use scheduler::config::QuorumPolicy;
use scheduler::constraints::Colocation;
use scheduler::graph::{Action, ActionIdx, Power, Work};
use scheduler::plan::{Obstacle, Phase, Step};
use scheduler::{ClusterState, NodeIdx, ResourceIdx, Role, Schedule};
use status::Remedy;

use super::conditions::{self, enable, is_disabled, no_quorum};
use super::reason::MissingPrimary;
use super::{NodeCondition, Progress, Reason, ReasonKind, causes};

/// The most blocked stops that are followed to the first one. This keeps the overview of a long chain linear.
const BLOCKED_STOPS_MAX: usize = 256;

/// The most resources that are named between a start and the fencing for which it waits.
const CHAIN_MAX: usize = 8;

/// The actions that perform a step of a primitive.
fn actions(schedule: &Schedule, step: Step) -> impl Iterator<Item = ActionIdx> {
    schedule
        .graph
        .actions_of(step.resource)
        .filter(move |(_, action)| action.work == Work::Role(step.phase))
        .map(|(index, _)| index)
}

/// The node on which a primitive is going to run: its assigned node, unless it cannot start there.
pub(crate) fn target_node(schedule: &Schedule, primitive: ResourceIdx) -> Option<NodeIdx> {
    schedule.plan.destination(primitive)
}

/// Whether the transition stops a primitive on a node where it is active.
pub(super) fn is_stopped_by_transition(schedule: &Schedule, primitive: ResourceIdx) -> bool {
    let stop = Phase::Stop.of(primitive);
    schedule.plan.cause(stop).is_some()
        && actions(schedule, stop).any(|action| schedule.graph.awaited_loop(action).is_none())
}

/// Whether a primitive has to stop, but can do so on none of its nodes.
pub(super) fn cannot_stop(schedule: &Schedule, primitive: ResourceIdx) -> bool {
    schedule.plan.cause(Phase::Stop.of(primitive)).is_some() && !is_stopped_by_transition(schedule, primitive)
}

/// Why an action of the graph never runs; `None` if it does.
pub(super) fn of_loop(schedule: &Schedule, action: ActionIdx) -> Option<Reason> {
    let member = schedule.graph.awaited_loop(action)?;
    let task = schedule.graph.actions[action].task().to_string();
    let reason = format!(
        "the orderings form a loop that includes {}",
        name_of(&schedule.state, &schedule.graph.actions[member])
    );
    Some(Reason::new("ordering loop", ReasonKind::Unrunnable { task, reason }, Some(Remedy::ShowConstraints)))
}

/// The first change of a primitive that waits for a loop of orderings.
pub(crate) fn stall(schedule: &Schedule, primitive: ResourceIdx) -> Option<Reason> {
    let changes = schedule.graph.actions_of(primitive).filter_map(|(index, action)| {
        let position = match action.work {
            Work::Role(Phase::Demote) | Work::MigrateTo(_) | Work::Reload => 0,
            Work::Role(Phase::Stop) => 1,
            Work::Role(Phase::Start) => 2,
            Work::Role(Phase::Promote) => 3,
            _ => return None,
        };
        Some((position, of_loop(schedule, index)?))
    });
    changes.min_by_key(|(position, _)| *position).map(|(_, reason)| reason)
}

/// Why a failed primitive cannot be demoted or stopped for its recovery; `None` if nothing holds that up.
pub(crate) fn held_recovery(schedule: &Schedule, primitive: ResourceIdx) -> Option<Reason> {
    let Schedule { state, plan, .. } = schedule;
    let is_held = |step: &Step| plan.cause(*step).is_some() && !plan.performs(*step);
    let step = [Phase::Demote, Phase::Stop].map(|phase| phase.of(primitive)).into_iter().find(is_held)?;
    state.resource_state(primitive).failed.then(|| of_obstacle(schedule, step))
}

/// As in "the stop of web on n1".
fn name_of(state: &ClusterState, action: &Action) -> String {
    let mut name = match action.step().map(|step| step.phase) {
        Some(Phase::Start) => "the start".to_string(),
        Some(Phase::Stop) => "the stop".to_string(),
        Some(Phase::Promote) => "the promotion".to_string(),
        Some(Phase::Demote) => "the demotion".to_string(),
        None => format!("the {} operation", action.task()),
    };
    if let Some(resource) = action.resource {
        name += &format!(" of {}", state.resource(resource).id);
    }
    if let Some(node) = action.node {
        name += &format!(" on {}", state.node_name(node));
    }
    name
}

/// The nodes on which a primitive should take a step, but cannot.
pub(super) fn blocked_nodes(schedule: &Schedule, step: Step) -> Vec<NodeIdx> {
    let Schedule { state, placement, plan, graph, .. } = schedule;
    if plan.obstacle(step).is_none() || !state.is_controlled(step.resource) {
        return Vec::new();
    }
    let mut nodes = match step.phase {
        Phase::Promote if placement.role(step.resource) != Role::Promoted => Vec::new(),
        Phase::Start | Phase::Promote => placement.node(step.resource).into_iter().collect(),
        Phase::Stop | Phase::Demote => plan.nodes(state, step),
    };
    nodes.retain(|node| actions(schedule, step).all(|action| graph.actions[action].node != Some(*node)));
    nodes
}

/// Why the start, or else the promotion, cannot run.
pub(super) fn blocked(schedule: &Schedule, primitive: ResourceIdx) -> Option<Reason> {
    let steps = [Phase::Start.of(primitive), Phase::Promote.of(primitive)];
    steps
        .into_iter()
        .find(|step| !blocked_nodes(schedule, *step).is_empty())
        .map(|step| of_obstacle(schedule, step))
}

/// The resource of an action, unless it is the given one or contains it.
fn other_resource(schedule: &Schedule, own: ResourceIdx, action: &Action) -> Option<ResourceIdx> {
    action.resource.filter(|other| schedule.state.config.lineage(own).all(|ancestor| ancestor != *other))
}

/// Why a step cannot happen. A chain of stops is followed to the one that holds up the others.
pub(super) fn of_obstacle(schedule: &Schedule, step: Step) -> Reason {
    let Schedule { state, plan, .. } = schedule;
    let earlier = |later: &Step| match plan.obstacle(*later)? {
        Obstacle::Awaits(first) if first.resource == later.resource || !first.phase.raises_role() => {
            Some(first)
        }
        Obstacle::Parts => state
            .config
            .primitives(later.resource)
            .map(|part| later.phase.of(part))
            .find(|part| plan.obstacle(*part).is_some()),
        _ => None,
    };
    let origin = std::iter::successors(Some(step), earlier).take(BLOCKED_STOPS_MAX).last().unwrap_or(step);
    if origin.resource == step.resource {
        return describe(schedule, origin, step.phase);
    }
    let resource = state.resource(origin.resource).id.to_string();
    describe(schedule, origin, origin.phase).wrapped(|cause| ReasonKind::BlockedBy {
        resource,
        task: origin.phase.task(),
        cause,
    })
}

/// The obstacle of a step, as the reason why the same resource cannot go through the `delayed` phase.
fn describe(schedule: &Schedule, step: Step, delayed: Phase) -> Reason {
    let state = &schedule.state;
    match schedule.plan.obstacle(step) {
        Some(Obstacle::NoQuorum) => no_quorum(false),
        Some(Obstacle::QuorumFreeze) => no_quorum(true),
        Some(Obstacle::Awaits(first)) => ordered_after(state, beyond_unmanaged(schedule, first)),
        Some(Obstacle::NoPartner(first)) => no_partner(schedule, first),
        Some(Obstacle::Colocation(index)) => colocated_with(state, schedule.placement.colocation(index)),
        Some(Obstacle::Node(node) | Obstacle::Unprobed(node)) => unreachable(state, node, delayed),
        Some(Obstacle::Unmanaged) if state.resource_state(step.resource).blocked.is_some() => {
            conditions::blocked(schedule, step.resource)
        }
        Some(Obstacle::Unmanaged) => conditions::unmanaged(state, step.resource),
        Some(Obstacle::TooFew(ordering)) => {
            // Preferably one that is meant to run.
            let missing = schedule
                .plan
                .missing_alternatives(ordering)
                .min_by_key(|other| (!state.is_running(*other), is_disabled(state, *other), *other));
            let remedy = missing.map(|other| Remedy::ExplainResource(state.resource(other).id.to_string()));
            Reason {
                remedy,
                ..unrunnable(delayed, "too few of the resources that it is ordered after can start")
            }
        }
        Some(Obstacle::Parts | Obstacle::NoTarget) | None => {
            unrunnable(delayed, "an action that it depends on cannot run")
        }
    }
}

/// The step that an ordering really waits for. A running unmanaged resource only passes the lack of its own prerequisite on.
fn beyond_unmanaged(schedule: &Schedule, first: Step) -> Step {
    let Schedule { state, plan, .. } = schedule;
    let is_passive = |part| {
        !state.is_controlled(part) && state.is_running(part) && state.resource_state(part).blocked.is_none()
    };
    let earlier = |later: &Step| {
        let mut parts = state.config.primitives(later.resource);
        let obstructed = parts.find(|part| plan.obstacle(later.phase.of(*part)).is_some())?;
        match plan.obstacle(later.phase.of(obstructed))? {
            Obstacle::Awaits(step) if later.phase.raises_role() && is_passive(obstructed) => Some(step),
            _ => None,
        }
    };
    std::iter::successors(Some(first), earlier).take(CHAIN_MAX).last().unwrap_or(first)
}

fn unrunnable(phase: Phase, text: &str) -> Reason {
    Reason::new(
        text,
        ReasonKind::Unrunnable { task: phase.task().to_string(), reason: text.to_string() },
        None,
    )
}

fn unreachable(state: &ClusterState, node: NodeIdx, delayed: Phase) -> Reason {
    let options = &state.config.options;
    let own = state.node_state(node);
    // A partition without quorum does not fence a lost node, so waiting would not help.
    if own.unclean && !options.has_quorum && options.no_quorum_policy != QuorumPolicy::Ignore {
        return no_quorum(options.no_quorum_policy == QuorumPolicy::Freeze);
    }
    let condition = match (own.unclean, own.pending) {
        (true, _) => NodeCondition::Unclean,
        (_, true) => NodeCondition::Pending,
        _ => NodeCondition::Offline,
    };
    unrunnable(delayed, &format!("{} is {condition}", state.node_name(node)))
}

/// An interleaved prerequisite has no suitable instance on the node, or a prerequisite has left an unmanaged resource behind.
pub(super) fn no_partner(schedule: &Schedule, first: ResourceIdx) -> Reason {
    let start = Phase::Start.of(first);
    if schedule.plan.obstacle(start).is_some() {
        return ordered_after(&schedule.state, start);
    }
    let id = &schedule.state.resource(first).id;
    let config = &schedule.state.config;
    let text = if config.instances(config.top(first)).is_empty() {
        format!(
            "it is ordered after an unmanaged resource that needs {id} on its own node, but {id} is placed elsewhere. That \
             resource can follow when it is managed again"
        )
    } else {
        format!("it is interleaved with {id}, which has no instance on its node that satisfies the ordering")
    };
    unrunnable(Phase::Start, &text)
}

/// A mandatory colocation that placement could not secure.
fn colocated_with(state: &ClusterState, colocation: &Colocation) -> Reason {
    if colocation.score < Score::ZERO {
        return causes::of_colocation(state, colocation, None);
    }
    if colocation.primary_role == Some(Role::Promoted) {
        return causes::of_colocation(state, colocation, Some(MissingPrimary::NotPromoted));
    }
    let resource = state.resource(colocation.primary).id.to_string();
    let remedy = Remedy::ExplainResource(resource.clone());
    Reason::new(
        &format!("colocation with {resource}"),
        ReasonKind::ColocatedWithBlocked { resource, is_stuck: is_stuck(state, colocation.primary) },
        Some(remedy),
    )
}

/// Whether a resource is blocked, as after a failed stop without fencing. It then lacks a stop rather than a start.
fn is_stuck(state: &ClusterState, resource: ResourceIdx) -> bool {
    state.config.primitives(resource).any(|it| state.resource_state(it).blocked.is_some())
}

/// An ordering after a step of another resource that cannot happen.
fn ordered_after(state: &ClusterState, first: Step) -> Reason {
    let resource = state.resource(first.resource).id.to_string();
    let task = if state.resource(first.resource).is_primitive() {
        first.phase.task()
    } else {
        first.phase.completion()
    };
    let cause = format!("unrunnable {resource} {task}");
    let remedy = Remedy::ExplainResource(resource.clone());
    let kind = match first.phase {
        Phase::Stop | Phase::Demote => {
            ReasonKind::WaitsFor { action: format!("the {} operation of {resource}", first.phase.task()) }
        }
        _ if is_disabled(state, first.resource) => {
            return Reason::new(
                &cause,
                ReasonKind::OrderedAfterDisabled { resource },
                enable(state, first.resource),
            );
        }
        Phase::Start => ReasonKind::OrderedAfter { resource, is_stuck: is_stuck(state, first.resource) },
        Phase::Promote => ReasonKind::OrderedAfterPromotion { resource },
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
        let actions = &schedule.graph.actions;
        let mut waits = HashMap::new();
        let mut queue = VecDeque::new();
        for (index, action) in actions.enumerate() {
            if matches!(action.work, Work::Fence(Power::Reboot | Power::Off)) && !action.is_pseudo {
                queue.extend(action.node.map(|node| (index, Wait { node, through: None })));
            }
        }
        if queue.is_empty() {
            return FencingWaits(waits);
        }
        let mut successors: HashMap<ActionIdx, Vec<ActionIdx>> = HashMap::new();
        for index in actions.indices() {
            for &input in schedule.graph.inputs(index) {
                successors.entry(input).or_default().push(index);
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
        let waiting = |phase: Phase| self.0.get(&actions(schedule, phase.of(primitive)).next()?);
        let Wait { node, through } = *waiting(Phase::Start).or(waiting(Phase::Promote))?;
        let mut chain = Vec::new();
        for action in std::iter::successors(through, |action| self.0.get(action)?.through).take(CHAIN_MAX) {
            let other = other_resource(schedule, primitive, &schedule.graph.actions[action]);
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
