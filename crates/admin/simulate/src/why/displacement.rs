//! Finds resources that stay on, or stay promoted on, another node than their location constraints prefer.

use std::collections::BTreeMap;
use std::fmt;

use scheduler::{Cluster, Decision, NoQuorum, NodeIx, ResourceFlags, Role, RscIx, Variant};
use status::Remedy;

use super::{Answer, Reason, ReasonKind, Step, answer, causes, collect, promotion};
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

/// One sentence, without the full stop and the remedy.
impl fmt::Display for Displaced {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { resource, reason, .. } = self;
        match &self.displacement {
            Displacement::Running { nodes, preferred } => {
                write!(
                    f,
                    "{resource} is running on {}, not on its preferred node {preferred}: {reason}",
                    list(nodes)
                )
            }
            Displacement::Promoted { nodes, preferred } => {
                write!(
                    f,
                    "{resource} is promoted on {}, not on its preferred node {preferred}: {reason}",
                    list(nodes)
                )
            }
            Displacement::NotPromoted { best } => {
                write!(f, "{resource} has no promoted instance, not even on {best}: {reason}")
            }
        }
    }
}

/// The sum of the positive location scores for each node.
type Preferences = BTreeMap<NodeIx, i64>;

/// The preferences for running and for the promoted role. The former also count towards the latter.
#[derive(Default)]
struct ByRole {
    started: Preferences,
    promoted: Preferences,
}

/// All displaced resources.
pub fn displaced(decision: &Decision) -> impl Iterator<Item = Displaced> {
    let cluster = &decision.cluster;
    let promotable = cluster.top.iter().filter(|top| cluster.rscs[**top].is(ResourceFlags::PROMOTABLE));
    let mut all: BTreeMap<RscIx, ByRole> = promotable.map(|top| (*top, ByRole::default())).collect();
    for location in cluster.locations.iter().filter(|location| !causes::is_built_in(&location.id)) {
        for (node, slot) in location.nodes.iter().filter(|(_, slot)| slot.score > 0) {
            let preferences = all.entry(cluster.top_of(location.rsc, true)).or_default();
            *preferences.promoted.entry(*node).or_default() += i64::from(slot.score);
            if location.role_filter != Role::Promoted {
                *preferences.started.entry(*node).or_default() += i64::from(slot.score);
            }
        }
    }
    // Without quorum, preferences do not decide where resources run or are promoted.
    if !cluster.config.quorate && cluster.config.no_quorum != NoQuorum::Ignore {
        all.clear();
    }
    all.into_iter().filter_map(|(top, preferences)| one(cluster, top, &preferences))
}

/// A clone instance or an uncloned resource, and the node on which it runs and stays.
pub(super) type Placed = (RscIx, NodeIx);

/// `None` while any instance is starting or moving.
fn placed(cluster: &Cluster, top: RscIx) -> Option<Vec<Placed>> {
    let instances = match cluster.rscs[top].variant {
        Variant::Primitive | Variant::Group => vec![top],
        Variant::Clone => cluster.rscs[top].children.clone(),
        _ => return None,
    };
    let mut found = Vec::new();
    for instance in instances {
        let mut members = Vec::new();
        collect(cluster, instance, &mut members);
        let Some(first) = members.first().map(|first| &cluster.rscs[*first]) else { continue };
        if let Some(node) = first.assigned {
            found.push(first.active_nodes.contains(&node).then_some((instance, node))?);
        }
    }
    found.sort_by_key(|(_, node)| *node);
    Some(found).filter(|found| !found.is_empty())
}

/// The most preferred node without the resource and the least preferred node with it, if the former has the higher score.
fn passed_over(preferences: &Preferences, having: &[Placed]) -> Option<(NodeIx, Placed)> {
    let of = |node: &NodeIx| preferences.get(node).copied().unwrap_or(0);
    let without = preferences.keys().filter(|node| having.iter().all(|(_, own)| own != *node));
    let best = without.max_by_key(|node| of(node))?;
    let worst = having.iter().min_by_key(|(_, node)| of(node))?;
    (of(best) > of(&worst.1)).then_some((*best, *worst))
}

fn one(cluster: &Cluster, top: RscIx, preferences: &ByRole) -> Option<Displaced> {
    let running = placed(cluster, top)?;
    let name = |node: NodeIx| cluster.node_name(node).to_string();
    let names = |all: &[Placed]| all.iter().map(|(_, node)| name(*node)).collect();
    let not_running = |best: NodeIx, here: NodeIx| {
        let mut members = Vec::new();
        collect(cluster, top, &mut members);
        let answers: Vec<Answer> = members.iter().map(|member| answer(cluster, *member)).collect();
        cause(&answers, cluster.node_name(here), cluster.node_name(best))
    };
    let is_promoted =
        |current| move |(instance, _): &&Placed| cluster.role_of(*instance, current) == Role::Promoted;
    let promoted: Vec<Placed> = running.iter().filter(is_promoted(true)).copied().collect();
    let has_roles = cluster.rscs[top].is(ResourceFlags::PROMOTABLE)
        && running.iter().filter(is_promoted(false)).eq(&promoted);
    let (displacement, why) = if has_roles && promoted.is_empty() {
        let best = running.iter().rev().max_by_key(|(_, node)| preferences.promoted.get(node))?;
        (Displacement::NotPromoted { best: name(best.1) }, promotion::cause(cluster, *best, None))
    } else if let Some((best, here)) = passed_over(&preferences.promoted, &promoted).filter(|_| has_roles) {
        let why = match running.iter().find(|(_, node)| *node == best) {
            Some(there) => promotion::cause(cluster, *there, Some(here)),
            None => not_running(best, here.1),
        };
        (Displacement::Promoted { nodes: names(&promoted), preferred: name(best) }, why)
    } else {
        let (best, (_, here)) = passed_over(&preferences.started, &running)?;
        (Displacement::Running { nodes: names(&running), preferred: name(best) }, not_running(best, here))
    };
    let resource = cluster.rscs[top].id.to_string();
    let why = why.map(|reason| of_dependent(cluster, top, &reason).unwrap_or(reason));
    let (reason, remedy) = why.map_or((ReasonKind::OtherScores, None), |why| (why.kind, why.remedy));
    let remedy = remedy.unwrap_or_else(|| Remedy::ExplainResource(resource.clone()));
    Some(Displaced { resource, displacement, reason, remedy })
}

/// If a colocation holds its primary in place, the cause is whatever holds the dependent.
fn of_dependent(cluster: &Cluster, top: RscIx, reason: &Reason) -> Option<Reason> {
    let alike = || cluster.colocations.iter().filter(|one| *one.id == *reason.cause && one.score > 0);
    if alike().any(|one| cluster.top_of(one.dependent, true) == top) {
        return None;
    }
    let follower = &cluster.rscs[alike().find(|one| cluster.top_of(one.primary, true) == top)?.dependent].id;
    let kind = ReasonKind::Dependent { resource: follower.to_string(), constraint: reason.cause.clone() };
    Some(Reason::new(&reason.cause, kind, Some(Remedy::ExplainResource(follower.to_string()))))
}

/// Why the preferred node is unusable, or else the largest score against it or for the current node.
fn cause(answers: &[Answer], here: &str, best: &str) -> Option<Reason> {
    let places = || answers.iter().flat_map(|answer| &answer.nodes);
    if let Some(place) = places().find(|place| place.node == best && place.unusable.is_some()) {
        return place.unusable_as(ReasonKind::PreferredNode);
    }
    if let Some(whole) = answers.first()?.reasons.first() {
        return Some(whole.clone());
    }
    let gain = |step: &Step| i64::from(step.to.unwrap_or(0)) - i64::from(step.from.unwrap_or(0));
    let against = places()
        .filter(|place| place.node == best)
        .flat_map(|place| &place.steps)
        .map(|step| (-gain(step), step));
    let holding = places()
        .filter(|place| place.node == here)
        .flat_map(|place| &place.steps)
        .map(|step| (gain(step), step));
    let told =
        holding.chain(against).filter(|(weight, step)| *weight > 0 && causes::explains(&step.reason.cause));
    let reason = told.max_by_key(|(weight, _)| *weight)?.1.reason.clone();
    Some(match reason.kind {
        ReasonKind::Stickiness => Reason { kind: ReasonKind::HeldByStickiness, ..reason },
        _ => reason,
    })
}
