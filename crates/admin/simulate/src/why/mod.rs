//! `relevo why`: why a resource runs where it runs, or does not run, and what would change that.
//!
//! The answer is read from the scheduler's reasons for its scores and actions. No placement logic is duplicated here.

mod actions;
mod bans;
mod causes;
mod command;
mod conditions;
mod diagnosis;
mod displacement;
mod kind_names;
mod obstacles;
mod primaries;
mod progress;
mod promotion;
pub mod reason;
mod rehearsal;
mod repair;
mod roots;
mod text;
mod trace;
mod waits;

pub use actions::PlannedAction;
use base::{Score, Task};
pub use causes::is_left_over;
pub use command::{Args, LiveHealth, main};
pub use displacement::{Displaced, Displacement, displaced};
pub use obstacles::{obstacle, obstacle_now};
pub use progress::Progress;
pub use promotion::Candidacy;
pub use reason::{NodeCondition, Reason, ReasonKind};
pub use roots::{Root, Roots};
use scheduler::placement::ScoreStep;
use scheduler::{ClusterState, NodeIdx, ResourceIdx, Schedule};
use waits::FencingWaits;
pub(crate) use waits::{held_recovery, stall, target_node};

/// Why one primitive is where it is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    pub resource: String,
    /// As in `ocf:heartbeat:IPaddr2`.
    pub agent: String,
    /// Nodes on which it is active now.
    pub active_on: Vec<String>,
    pub role: &'static str,
    /// Qualifies `active_on` and `role`, which count a resource as active from the moment that it may be.
    pub progress: Option<Progress>,
    /// The node and role that the scheduler has assigned.
    pub wanted_on: Option<String>,
    pub wanted_role: &'static str,
    pub outlook: Outlook,
    /// Maintenance has suspended its monitors, so it may have stopped since.
    pub is_unmonitored: bool,
    /// Reasons that apply on all nodes.
    pub reasons: Vec<Reason>,
    pub nodes: Vec<Place>,
    pub actions: Vec<PlannedAction>,
    /// For a placed instance of a promotable clone, or a member of one.
    pub promotion: Option<Candidacy>,
}

/// How the cluster treats an active resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outlook {
    Normal,
    /// It has failed, and is stopped before it starts again.
    Recovery,
    /// It has not failed, but the transition stops it.
    Interrupted,
    /// It is unmanaged or blocked.
    LeftAlone,
    /// It can neither stop nor start until other actions can run.
    Waiting,
}

/// One node, and the resource's scores on it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Place {
    pub node: String,
    pub chosen: bool,
    /// Why nothing may run there.
    pub unusable: Option<Reason>,
    pub score: Option<i32>,
    pub steps: Vec<Step>,
}

/// One change of a score.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    pub reason: Reason,
    pub from: Option<i32>,
    pub to: Option<i32>,
    /// Where the ban began, if the step passes one on through a colocation.
    pub origin: Option<Reason>,
}

impl Step {
    /// Whether the score comes from a helper of the same virtual IP, which an explanation does not name.
    pub fn is_from_helper(&self) -> bool {
        matches!(self.reason.kind, ReasonKind::Colocation(_))
            && self.reason.cause.starts_with(cib_model::vip::CONSTRAINT_PREFIX)
    }

    fn new(schedule: &Schedule, resource: ResourceIdx, node: NodeIdx, step: ScoreStep) -> Step {
        Step {
            reason: causes::of_score(schedule, resource, node, step.reason),
            from: step.from.map(Score::value),
            to: step.to.map(Score::value),
            origin: bans::origin(schedule, resource, node, step),
        }
    }
}

/// Nodes for which the explanation is the same.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeGroup<'a> {
    pub nodes: Vec<&'a str>,
    /// The first of the nodes.
    pub place: &'a Place,
    /// Its steps, without those that only repeat [`Answer::reasons`].
    pub steps: Vec<&'a Step>,
}

impl Answer {
    /// What blocks, and what causes, the actions that change an active resource, unless [`Answer::reasons`] has it.
    pub fn action_reasons(&self) -> Vec<&Reason> {
        let starts_again = |action: &PlannedAction| {
            action.task == Task::Start
                && self.outlook == Outlook::Normal
                && self.progress.is_none()
                && self.active_on.contains(&action.node)
        };
        let disruptive =
            || self.actions.iter().filter(|action| action.is_disruptive() || starts_again(action));
        let blockers =
            disruptive().chain(self.delayed_activation()).filter_map(|action| action.blocked_by.as_ref());
        let mut found = Vec::new();
        for reason in blockers.chain(disruptive().map(|action| &action.cause)) {
            // `progress` reports an unclean node, and the other reasons say whether it can be fenced.
            let is_unclean = match reason.kind {
                ReasonKind::NamedNode { condition, .. } => condition == NodeCondition::Unclean,
                // A fence device starts elsewhere before its former node has been fenced.
                ReasonKind::ActiveOnSeveralNodes => matches!(self.progress, Some(Progress::Unknown { .. })),
                _ => false,
            };
            if !is_unclean && !found.contains(&reason) && !self.reasons.contains(reason) {
                found.push(reason);
            }
        }
        found
    }

    /// The start, or else the promotion, that the transition cannot perform although the resource has a node.
    fn delayed_activation(&self) -> Option<&PlannedAction> {
        let node = self.wanted_on.as_ref()?;
        [Task::Start, Task::Promote].iter().find_map(|task| {
            self.actions
                .iter()
                .find(|action| action.task == *task && action.node == *node && action.blocked_by.is_some())
        })
    }

    /// Whether the transition performs this operation.
    fn performs(&self, task: &Task) -> bool {
        self.actions.iter().any(|action| action.task == *task && action.blocked_by.is_none())
    }

    /// The nodes, merged so that no explanation is given twice.
    pub fn node_groups(&self) -> Vec<NodeGroup<'_>> {
        let mut groups: Vec<NodeGroup<'_>> = Vec::new();
        for place in &self.nodes {
            let is_new = |step: &&Step| self.reasons.iter().all(|reason| reason.kind != step.reason.kind);
            let steps: Vec<&Step> = place.steps.iter().filter(is_new).collect();
            let summary = |place: &Place| (place.chosen, place.condition(), place.score);
            match groups
                .iter_mut()
                .find(|group| summary(group.place) == summary(place) && group.steps == steps)
            {
                Some(group) => group.nodes.push(&place.node),
                None => groups.push(NodeGroup { nodes: vec![&place.node], place, steps }),
            }
        }
        groups
    }
}

impl Place {
    /// The condition of the node, if it is unusable.
    fn condition(&self) -> Option<NodeCondition> {
        match self.unusable.as_ref()?.kind {
            ReasonKind::Node(condition) => Some(condition),
            _ => None,
        }
    }

    /// The reason why the node is unusable, restated as `kind`.
    fn unusable_as(&self, kind: impl FnOnce(NodeCondition) -> ReasonKind) -> Option<Reason> {
        Some(Reason { kind: kind(self.condition()?), ..self.unusable.clone()? })
    }
}

/// One answer for each primitive in the resource; `None` if it does not exist. The configured ID of a cloned resource stands for
/// all its instances.
pub fn explain(schedule: &Schedule, id: &str) -> Option<Vec<Answer>> {
    let state = &schedule.state;
    let is_instance = |part: &ResourceIdx| {
        let resource = state.resource(*part);
        resource.configured_id() == id && (!resource.is_orphan || state.is_running(*part))
    };
    let mut resources: Vec<ResourceIdx> = state.config.resources.indices().filter(is_instance).collect();
    if resources.is_empty() {
        resources.push(find(schedule, id)?);
    }
    Some(answers(schedule, resources).collect())
}

/// Answers for everything that is configured or active.
pub fn explain_all(schedule: &Schedule) -> impl Iterator<Item = Answer> {
    let exists =
        |top: &ResourceIdx| !schedule.state.resource(*top).is_orphan || schedule.state.is_running(*top);
    answers(schedule, schedule.state.config.top_level.iter().copied().filter(exists))
}

fn answers(
    schedule: &Schedule,
    resources: impl IntoIterator<Item = ResourceIdx>,
) -> impl Iterator<Item = Answer> {
    let waits = FencingWaits::new(schedule);
    let mut causes = actions::Causes::new(schedule);
    resources.into_iter().flat_map(|resource| primitives(&schedule.state, resource)).map(move |primitive| {
        let mut answer = answer(schedule, primitive);
        answer.reasons.extend(waits.reason(schedule, primitive));
        answer.progress = answer.progress.or_else(|| waits.progress(schedule, primitive));
        answer.actions = causes.actions_of(primitive);
        answer.promotion = promotion::candidacy(schedule, primitive);
        answer
    })
}

/// An ID takes precedence over a history name, which may be the ID of another instance.
fn find(schedule: &Schedule, id: &str) -> Option<ResourceIdx> {
    schedule.state.config.resource_with_id(id).or_else(|| schedule.state.find(id))
}

/// The primitives in a resource, in the order in which they start.
fn primitives(state: &ClusterState, resource: ResourceIdx) -> Vec<ResourceIdx> {
    if let Some(bundle) = state.resource(resource).as_bundle() {
        let parts = bundle
            .replicas
            .iter()
            .flat_map(|replica| [replica.ip, Some(replica.container), replica.connection, replica.instance]);
        return parts.flatten().collect();
    }
    // The scheduler creates an instance for a node on which the clone was only probed.
    let is_placeholder = |part| part != resource && state.resource(part).is_orphan && !state.is_running(part);
    state.config.primitives(resource).filter(|part| !is_placeholder(*part)).collect()
}

/// An answer without its actions and promotion, whose reasons are derived from such answers.
fn answer(schedule: &Schedule, primitive: ResourceIdx) -> Answer {
    let Schedule { state, placement, .. } = schedule;
    let (resource, observed, table) =
        (state.resource(primitive), state.resource_state(primitive), placement.scores(primitive));
    let agent = [&resource.agent().class, &resource.agent().provider, &resource.agent().kind];
    let name = |node| state.node_name(node).to_string();
    let place = |node: NodeIdx| {
        let steps = table.steps(node).map(|step| Step::new(schedule, primitive, node, step));
        Place {
            node: name(node),
            chosen: placement.node(primitive) == Some(node),
            unusable: conditions::of_node(schedule, node),
            score: table.score(node).map(Score::value),
            steps: steps.collect(),
        }
    };
    Answer {
        resource: resource.id.to_string(),
        agent: agent.into_iter().filter_map(Option::as_deref).collect::<Vec<_>>().join(":"),
        active_on: observed.active_on.iter().copied().map(name).collect(),
        role: state.effective_role(primitive).as_str(),
        progress: Progress::observed(state, primitive),
        wanted_on: target_node(schedule, primitive).map(name),
        wanted_role: schedule.plan.next_role(primitive).as_str(),
        outlook: outlook(schedule, primitive),
        is_unmonitored: observed.maintenance,
        reasons: conditions::of_resource(schedule, primitive),
        nodes: state.config.node_order.iter().copied().map(place).collect(),
        actions: Vec::new(),
        promotion: None,
    }
}

fn outlook(schedule: &Schedule, primitive: ResourceIdx) -> Outlook {
    if !schedule.state.is_controlled(primitive) {
        Outlook::LeftAlone
    } else if waits::cannot_stop(schedule, primitive) {
        Outlook::Waiting
    } else if schedule.state.resource_state(primitive).failed {
        Outlook::Recovery
    } else if waits::is_stopped_by_transition(schedule, primitive) {
        Outlook::Interrupted
    } else if target_node(schedule, primitive).is_none() {
        Outlook::Waiting
    } else {
        Outlook::Normal
    }
}
