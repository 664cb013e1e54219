//! Finds resources that stay on, or stay promoted on, another node than their location constraints prefer.

use std::collections::BTreeMap;
use std::fmt;

use base::{Score, Text, text};
use scheduler::config::{Kind, QuorumPolicy};
use scheduler::placement::{ScoreReason, ScoreStep};
use scheduler::{NodeIdx, ResourceIdx, Role, Schedule};
use status::Remedy;

use super::{NodeCondition, Reason, ReasonKind, bans, causes, conditions, primitives, promotion};
use crate::what_if::list;

/// A primitive, a group or a clone that is not where it is preferred, or a clone that is promoted nowhere.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Displaced {
    pub resource: String,
    pub displacement: Displacement,
    pub reason: ReasonKind,
    pub remedy: Remedy,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Displacement {
    Running { nodes: Vec<String>, preferred: String },
    Promoted { nodes: Vec<String>, preferred: String },
    NotPromoted { best: String },
}

impl Displaced {
    pub fn summary(&self) -> Text {
        let id = &self.resource;
        let named = |nodes: &[String]| Text { english: list(nodes), spanish: nodes.join(", ") };
        match &self.displacement {
            Displacement::Running { nodes, preferred } => {
                let nodes = named(nodes);
                text!(
                    "{id} is running on {nodes}, not on its preferred node {preferred}",
                    "{id} se ejecuta en {nodes:#} y no en su nodo preferido, {preferred}"
                )
            }
            Displacement::Promoted { nodes, preferred } => {
                let nodes = named(nodes);
                text!(
                    "{id} is promoted on {nodes}, not on its preferred node {preferred}",
                    "{id} está promovido en {nodes:#} y no en su nodo preferido, {preferred}"
                )
            }
            Displacement::NotPromoted { best } => text!(
                "{id} has no promoted instance, not even on {best}",
                "{id} no está promovido en ningún nodo, ni siquiera en {best}"
            ),
        }
    }
}

/// One sentence, without the full stop and the remedy.
impl fmt::Display for Displaced {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.summary(), self.reason)
    }
}

/// The sum of the positive location scores for each node.
type Preferences = BTreeMap<NodeIdx, i64>;

/// The preferences for running and for the promoted role. The former also count towards the latter.
#[derive(Default)]
struct ByRole {
    started: Preferences,
    promoted: Preferences,
}

/// All displaced resources.
pub fn displaced(schedule: &Schedule) -> impl Iterator<Item = Displaced> {
    let cluster = &schedule.state;
    let promotable = cluster.config.top_level.iter().filter(|top| cluster.resource(**top).is_promotable);
    let mut all: BTreeMap<ResourceIdx, ByRole> = promotable.map(|top| (*top, ByRole::default())).collect();
    for location in schedule.constraints.locations.iter() {
        for (node, score) in location.scores.entries().filter(|(_, score)| *score > Score::ZERO) {
            let preferences = all.entry(cluster.config.top(location.resource)).or_default();
            *preferences.promoted.entry(node).or_default() += i64::from(score.value());
            if location.role != Some(Role::Promoted) {
                *preferences.started.entry(node).or_default() += i64::from(score.value());
            }
        }
    }
    // Without quorum, preferences do not decide where resources run or are promoted.
    if !cluster.config.options.has_quorum && cluster.config.options.no_quorum_policy != QuorumPolicy::Ignore {
        all.clear();
    }
    all.into_iter().filter_map(|(top, preferences)| one(schedule, top, &preferences))
}

/// A clone instance or an uncloned resource, and the node on which it runs and stays.
type Placed = (ResourceIdx, NodeIdx);

/// `None` while any instance is starting or moving.
fn placed(schedule: &Schedule, top: ResourceIdx) -> Option<Vec<Placed>> {
    let cluster = &schedule.state;
    let instances = match cluster.resource(top).kind() {
        Kind::Primitive | Kind::Group => vec![top],
        Kind::Clone => cluster.resource(top).children.clone(),
        _ => return None,
    };
    let mut found = Vec::new();
    for instance in instances {
        let Some(first) = cluster.config.primitives(instance).next() else { continue };
        if let Some(node) = schedule.placement.node(first) {
            found.push(cluster.resource_state(first).active_on.contains(&node).then_some((instance, node))?);
        }
    }
    found.sort_by_key(|(_, node)| *node);
    Some(found).filter(|found| !found.is_empty())
}

/// The most preferred node without the resource and the least preferred node with it, if the former has the higher score.
fn passed_over(preferences: &Preferences, having: &[Placed]) -> Option<(NodeIdx, Placed)> {
    let of = |node: &NodeIdx| preferences.get(node).copied().unwrap_or(0);
    let without = preferences.keys().filter(|node| having.iter().all(|(_, own)| own != *node));
    let best = without.max_by_key(|node| of(node))?;
    let worst = having.iter().min_by_key(|(_, node)| of(node))?;
    (of(best) > of(&worst.1)).then_some((*best, *worst))
}

fn one(schedule: &Schedule, top: ResourceIdx, preferences: &ByRole) -> Option<Displaced> {
    let cluster = &schedule.state;
    let running = placed(schedule, top)?;
    let name = |node: NodeIdx| cluster.node_name(node).to_string();
    let names = |all: &[Placed]| all.iter().map(|(_, node)| name(*node)).collect();
    let not_running = |best, here| cause(schedule, top, here, best);
    let will_be_promoted = |(instance, _): &&Placed| {
        schedule.placement.candidate(*instance).is_some_and(|candidate| candidate.refusal.is_none())
    };
    let promoted: Vec<Placed> =
        running.iter().filter(|(instance, _)| cluster.role(*instance) == Role::Promoted).copied().collect();
    let has_roles =
        cluster.resource(top).is_promotable && running.iter().filter(will_be_promoted).eq(&promoted);
    let (displacement, why) = if has_roles && promoted.is_empty() {
        let best = running.iter().rev().max_by_key(|(_, node)| preferences.promoted.get(node))?;
        (Displacement::NotPromoted { best: name(best.1) }, promotion::cause(schedule, best.0, None))
    } else if let Some((best, here)) = passed_over(&preferences.promoted, &promoted).filter(|_| has_roles) {
        let why = match running.iter().find(|(_, node)| *node == best) {
            Some(there) => promotion::cause(schedule, there.0, Some(here.0)),
            None => not_running(best, here.1),
        };
        (Displacement::Promoted { nodes: names(&promoted), preferred: name(best) }, why)
    } else {
        let (best, (_, here)) = passed_over(&preferences.started, &running)?;
        (Displacement::Running { nodes: names(&running), preferred: name(best) }, not_running(best, here))
    };
    let resource = cluster.resource(top).id.to_string();
    let (reason, remedy) = why.map_or((ReasonKind::OtherScores, None), |why| (why.kind, why.remedy));
    let remedy = remedy.unwrap_or_else(|| Remedy::ExplainResource(resource.clone()));
    Some(Displaced { resource, displacement, reason, remedy })
}

/// The amount of a step, and its description as the cause of a displacement; `None` if it would explain nothing.
pub(super) fn weighed(
    schedule: &Schedule,
    resource: ResourceIdx,
    node: NodeIdx,
    step: ScoreStep,
) -> Option<(i64, Reason)> {
    let mut reason = causes::of_score(schedule, resource, node, step.reason);
    let colocation = |index| schedule.placement.colocation(index);
    match step.reason {
        ScoreReason::Primary(index) | ScoreReason::Dependent { colocation: index, .. }
            if !colocation(index).is_explicit() =>
        {
            return None;
        }
        ScoreReason::Dependent { .. } if let Some(origin) = bans::origin(schedule, resource, node, step) => {
            reason = origin
        }
        // If a colocation holds its primary in place, the cause is whatever holds the dependent.
        ScoreReason::Dependent { colocation: index, .. } if colocation(index).score > Score::ZERO => {
            let dependent = schedule.state.resource(colocation(index).dependent).id.to_string();
            reason.remedy = Some(Remedy::ExplainResource(dependent.clone()));
            reason.kind = ReasonKind::Dependent { resource: dependent, constraint: reason.cause.clone() };
        }
        ScoreReason::Stickiness => reason.kind = ReasonKind::HeldByStickiness,
        ScoreReason::NodeLimit | ScoreReason::TotalLimit => return None,
        _ => {}
    }
    Some((amount(step), reason))
}

/// How much a step changes a score.
pub(super) fn amount(step: ScoreStep) -> i64 {
    i64::from(step.to.unwrap_or_default().value() - step.from.unwrap_or_default().value())
}

/// Why the preferred node is unusable, or else the largest score against it or for the current node.
fn cause(schedule: &Schedule, top: ResourceIdx, here: NodeIdx, best: NodeIdx) -> Option<Reason> {
    if let Some(reason @ Reason { kind: ReasonKind::Node(condition), .. }) =
        conditions::of_node(schedule, best)
    {
        // A preference is no reason to fence a node.
        let remedy =
            if condition == NodeCondition::Unclean { Some(Remedy::ShowMembers) } else { reason.remedy };
        return Some(Reason { kind: ReasonKind::PreferredNode(condition), remedy, ..reason });
    }
    let members = primitives(&schedule.state, top);
    if let Some(general) = conditions::of_resource(schedule, *members.first()?).into_iter().next() {
        return Some(general);
    }
    let weights = |node| {
        members.iter().flat_map(move |&member| {
            schedule
                .placement
                .scores(member)
                .steps(node)
                .filter_map(move |step| weighed(schedule, member, node, step))
        })
    };
    let all = weights(here).chain(weights(best).map(|(weight, reason)| (-weight, reason)));
    all.filter(|(weight, _)| *weight > 0).max_by_key(|(weight, _)| *weight).map(|(_, reason)| reason)
}
