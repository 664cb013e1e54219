//! Picks the one reason that best explains why a resource runs nowhere.

use scheduler::{ClusterState, NodeIdx, ResourceIdx, Schedule};
use status::Remedy;

use super::primaries::{Primaries, separation};
use super::reason::{Colocation, Failure};
use super::waits::FencingWaits;
use super::{Answer, Place, Reason, ReasonKind, answer, conditions, primitives, target_node};

/// Why a resource cannot run anywhere: a reason that applies on all nodes, or else a ban from a usable node, or else the
/// state of the nodes.
pub fn obstacle(schedule: &Schedule, id: &str) -> Option<Reason> {
    first_obstacle(schedule, &idle(schedule, subject(schedule, id)?)?)
}

/// The resource with this ID. The configured ID of a cloned primitive stands for its stopped instance that comes closest
/// to running.
fn subject(schedule: &Schedule, id: &str) -> Option<ResourceIdx> {
    let state = &schedule.state;
    let of_clone = || {
        let clone = state.config.outermost(state.config.resource_with_id(&format!("{id}:0"))?);
        closest_to_running(schedule, clone, |part| state.resource(part).configured_id() == id)
    };
    // An orphan can have the same ID.
    of_clone().or_else(|| super::find(schedule, id))
}

fn first_obstacle(schedule: &Schedule, answer: &Answer) -> Option<Reason> {
    let options = &schedule.state.config.options;
    let mut general = answer.reasons.iter().filter(|reason| reason.kind != ReasonKind::TargetUnpromoted);
    // Being unmanaged does not stop an active resource, so what blocks its start says more.
    let general = match general.next() {
        Some(first) if *first.kind.root() == ReasonKind::Unmanaged && !answer.active_on.is_empty() => {
            general.next().or(Some(first))
        }
        first => first,
    };
    let of_nodes = || ban(answer).map(|ban| primaries_apart(schedule, answer, &ban).unwrap_or(ban));
    general.cloned().or_else(|| stopped_guest(schedule, answer)).or_else(of_nodes).or_else(|| {
        if conditions::lacks_quorum(options) {
            Some(conditions::no_quorum(false))
        } else if !options.symmetric && answer.nodes.iter().all(|place| place.score.is_none()) {
            Some(Reason::new("symmetric-cluster", ReasonKind::NoAllowedNode, Some(Remedy::ShowConstraints)))
        } else {
            unusable_all(&answer.nodes)
        }
    })
}

/// Names all primaries in place of the colocation with one of them, if they are on different nodes.
fn primaries_apart(schedule: &Schedule, answer: &Answer, ban: &Reason) -> Option<Reason> {
    if !matches!(ban.kind, ReasonKind::Colocation(Colocation { missing: None, .. })) {
        return None;
    }
    let primitive = schedule.state.config.resource_with_id(&answer.resource)?;
    let colocations = Primaries::new(schedule).apart(primitive, None)?;
    Some(separation(schedule, &colocations))
}

/// Whether nothing but the condition of the node keeps the resource from it.
fn is_awaited(place: &Place) -> bool {
    let own = place.steps.iter().rfind(|step| step.reason.kind != ReasonKind::NodeUnavailable);
    place.unusable.is_some() && own.is_some_and(|step| step.to > Some(-base::INFINITY))
}

/// A guest node to which the configuration confines the resource, and whose launcher cannot run.
fn stopped_guest(schedule: &Schedule, answer: &Answer) -> Option<Reason> {
    let config = &schedule.state.config;
    let guests = answer.nodes.iter().filter(|place| is_awaited(place)).filter_map(|place| {
        let launcher = config.node_launcher(config.node_named(&place.node)?)?;
        target_node(schedule, launcher).is_none().then_some((place, launcher))
    });
    let (place, launcher) = guests.min_by_key(|(place, _)| !answer.active_on.contains(&place.node))?;
    let is_confined = match ban(answer) {
        Some(ban) => Relevance::of(&ban.kind) >= Relevance::Intended,
        None => answer.nodes.iter().all(|other| other.node == place.node || !is_awaited(other)),
    };
    let reason =
        place.unusable_as(|condition| ReasonKind::NamedNode { node: place.node.clone(), condition })?;
    let remedy = Remedy::ExplainResource(config.resources[launcher].id.to_string());
    is_confined.then_some(Reason { remedy: Some(remedy), ..reason })
}

/// Why no node is usable. The remedy is that of the first node.
fn unusable_all(places: &[Place]) -> Option<Reason> {
    let all: Vec<_> =
        places.iter().filter_map(|place| Some((place.node.clone(), place.condition()?))).collect();
    places.iter().find(|place| place.unusable.is_some())?.unusable_as(|first| {
        match all.len() == places.len() && all.iter().all(|(_, condition)| *condition == first) {
            true => ReasonKind::AllNodes(first),
            false => ReasonKind::NoUsableNode(all),
        }
    })
}

/// Like [`obstacle`], for the current state. If the constraints leave only an unusable node, that node is the reason: the
/// constraints are the user's intent. A start that waits for fencing counts too.
pub fn obstacle_now(schedule: &Schedule, id: &str) -> Option<Reason> {
    // What keeps one instance of a clone from running does not stop the others.
    let state = &schedule.state;
    let is_placed = |index: &ResourceIdx| {
        let own = state.resource(*index);
        own.is_primitive() && own.configured_id() == id && target_node(schedule, *index).is_some()
    };
    let mut resource = subject(schedule, id)?;
    if !state.resource(resource).is_orphan {
        resource = state.config.resources.indices().find(is_placed).unwrap_or(resource);
    }

    if let Some(answer) = idle(schedule, resource) {
        return of_answer(schedule, &answer);
    }
    let waits = FencingWaits::new(schedule);
    schedule.state.config.primitives(resource).find_map(|primitive| waits.reason(schedule, primitive))
}

/// [`obstacle_now`] for one primitive; `None` if it is going to run.
pub(super) fn of_answer(schedule: &Schedule, answer: &Answer) -> Option<Reason> {
    if answer.wanted_on.is_some() {
        return None;
    }
    if !answer.reasons.is_empty() || stopped_guest(schedule, answer).is_some() {
        return first_obstacle(schedule, answer);
    }
    let ban = ban(answer);
    // The only nodes that could take it are unusable.
    if ban.as_ref().is_some_and(|ban| ban.kind.is_routine())
        && let Some(place) = answer.nodes.iter().find(|place| place.unusable.is_some())
    {
        let all: Vec<_> =
            answer.nodes.iter().filter_map(|place| Some((place.node.clone(), place.condition()?))).collect();
        return place.unusable_as(|condition| match all.len() {
            1 => ReasonKind::NamedNode { node: place.node.clone(), condition },
            _ => ReasonKind::NoUsableNode(all),
        });
    }
    let constraint = ban.filter(|ban| matches!(ban.kind, ReasonKind::Location { .. } | ReasonKind::Check(_)));
    let awaited = constraint.and_then(|constraint| {
        let place = answer.nodes.iter().find(|place| is_awaited(place))?;
        place.unusable_as(|condition| ReasonKind::AllowedNode {
            node: place.node.clone(),
            condition,
            ban: Box::new(constraint.kind),
        })
    });
    awaited.or_else(|| first_obstacle(schedule, answer))
}

/// The primitives of each instance of a clone or replica of a bundle. Any other resource is its own only instance.
pub(super) fn instances(state: &ClusterState, resource: ResourceIdx) -> Vec<Vec<ResourceIdx>> {
    let configured = state.resource(resource);
    if let Some(bundle) = configured.as_bundle() {
        let parts = bundle
            .replicas
            .iter()
            .map(|replica| [Some(replica.container), replica.ip, replica.connection, replica.instance]);
        return parts.map(|parts| parts.into_iter().flatten().collect()).collect();
    }
    let all = primitives(state, resource);
    all.chunk_by(|a, b| state.resource(*a).instance == state.resource(*b).instance)
        .map(<[_]>::to_vec)
        .collect()
}

/// The primitives that keep a collective from running: none if one instance runs, or else the stopped ones of the instance
/// that comes closest.
pub(super) fn stopped_parts(schedule: &Schedule, resource: ResourceIdx) -> Vec<ResourceIdx> {
    let mut all = instances(&schedule.state, resource);
    for parts in &mut all {
        parts.retain(|part| target_node(schedule, *part).is_none());
    }
    if all.iter().any(Vec::is_empty) {
        return Vec::new();
    }

    let closest = closest_to_running(schedule, resource, |_| true);
    all.into_iter().find(|parts| parts.first().copied() == closest).unwrap_or_default()
}

/// The primitive whose scores tell why a collective is not complete on a node.
pub(super) fn part_missing_from(
    schedule: &Schedule,
    resource: ResourceIdx,
    node: NodeIdx,
) -> Option<ResourceIdx> {
    let placement = &schedule.placement;
    let all = instances(&schedule.state, resource);
    let place = |parts: &Vec<ResourceIdx>| placement.node(*parts.first()?);
    let stopped =
        |parts: &Vec<ResourceIdx>| parts.iter().copied().find(|it| target_node(schedule, *it).is_none());

    if let Some(local) = all.iter().find(|parts| place(parts) == Some(node)) {
        return stopped(local);
    }
    all.iter().min_by_key(|parts| place(parts).is_some())?.first().copied()
}

/// A primitive of the resource that is to run nowhere.
pub(super) fn idle(schedule: &Schedule, resource: ResourceIdx) -> Option<Answer> {
    Some(answer(schedule, closest_to_running(schedule, resource, |_| true)?))
}

/// The first such primitive in the instance with the fewest unplaced ones. Another instance may be meant to be stopped.
fn closest_to_running(
    schedule: &Schedule,
    resource: ResourceIdx,
    counts: impl Fn(ResourceIdx) -> bool,
) -> Option<ResourceIdx> {
    let candidates = instances(&schedule.state, resource).into_iter().filter_map(|parts| {
        let unplaced = parts.iter().filter(|part| schedule.placement.node(**part).is_none()).count();
        let mut nodes = parts.iter().flat_map(|part| &schedule.state.resource_state(*part).active_on);
        let is_on_lost_node = nodes
            .any(|node| schedule.state.node_state(*node).unclean || !schedule.state.node_state(*node).online);
        Some((
            (parts.iter().any(|part| schedule.state.resource(*part).is_orphan), unplaced, is_on_lost_node),
            parts.into_iter().find(|part| counts(*part) && target_node(schedule, *part).is_none())?,
        ))
    });
    candidates.min().map(|(_, primitive)| primitive)
}

/// How well a ban from one node explains that a resource runs on none, the best first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Relevance {
    /// It would rule out the other nodes too, so lifting their bans would not help.
    Everywhere,
    /// A failure, or another condition that nobody has configured to last.
    Circumstance,
    /// A manual move or ban.
    LeftOver,
    /// A rule, whose result can change by itself.
    Rule,
    /// A constraint that is meant to hold, such as one that keeps a database off a node without its data.
    Intended,
    /// A guest node that was not up when the resource was placed.
    Unavailable,
    /// A limit on the number of instances.
    Routine,
    /// The node is of a kind that could never run the resource.
    Unsuitable,
}

impl Relevance {
    fn of(kind: &ReasonKind) -> Relevance {
        match kind {
            ReasonKind::BundleNode | ReasonKind::NeedsClusterNode => Relevance::Unsuitable,
            _ if kind.is_routine() => Relevance::Routine,
            ReasonKind::Colocation(Colocation { missing: Some(_), .. })
            | ReasonKind::Failure { failure: Failure::Fatal, .. }
            | ReasonKind::TicketNotGranted { .. }
            | ReasonKind::TicketInStandby { .. }
            | ReasonKind::TicketLost { .. } => Relevance::Everywhere,
            ReasonKind::NegativeCloneScore { penalty } => Relevance::of(penalty),
            ReasonKind::LeftOver { .. } => Relevance::LeftOver,
            ReasonKind::Check(_) => Relevance::Rule,
            ReasonKind::Location { rule: Some(_), facts, .. } if !facts.is_empty() => Relevance::Rule,
            ReasonKind::Location { .. }
            | ReasonKind::Colocation(_)
            | ReasonKind::InsideNode { .. }
            | ReasonKind::ExclusiveDiscovery => Relevance::Intended,
            ReasonKind::NodeUnavailable => Relevance::Unavailable,
            _ => Relevance::Circumstance,
        }
    }
}

/// Why a resource is banned from a usable node.
fn ban(answer: &Answer) -> Option<Reason> {
    let usable = answer.nodes.iter().filter(|place| place.unusable.is_none());
    let bans = usable.filter_map(|place| place.steps.last().filter(|step| step.to == Some(-base::INFINITY)));
    let ban = bans.min_by_key(|step| (Relevance::of(&step.reason.kind), step.from.is_none()));
    // Any negative score keeps it off a node.
    let negative = answer
        .nodes
        .iter()
        .filter(|place| place.unusable.is_none() && place.score.is_some_and(|score| score < 0));
    let mut penalties = negative
        .filter_map(|place| place.steps.iter().rfind(|step| step.to.unwrap_or(0) < step.from.unwrap_or(0)));
    let mut reason = ban.or_else(|| penalties.next())?.reason.clone();
    // The reason is shown on its own, so it has to name the nodes.
    let affected =
        answer.nodes.iter().filter(|place| place.steps.iter().any(|step| step.reason.kind == reason.kind));
    let affected = affected.map(|place| place.node.clone()).collect();
    if let ReasonKind::Failure { nodes, .. } = &mut reason.kind
        && nodes.is_empty()
    {
        *nodes = affected;
    }
    Some(reason)
}
