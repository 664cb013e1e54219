//! Picks the one reason that best explains why a resource runs nowhere.

use scheduler::config::QuorumPolicy;
use scheduler::{ResourceIdx, Schedule};
use status::Remedy;

use super::waits::FencingWaits;
use super::{Answer, Place, Reason, ReasonKind, answer, conditions, find, primitives, target_node};

/// Why a resource cannot run anywhere: a reason that applies on all nodes, or else a ban from a usable node, or else the
/// state of the nodes.
pub fn obstacle(schedule: &Schedule, id: &str) -> Option<Reason> {
    first_obstacle(schedule, &idle(schedule, find(schedule, id)?)?)
}

fn first_obstacle(schedule: &Schedule, answer: &Answer) -> Option<Reason> {
    let options = &schedule.state.config.options;
    answer.reasons.first().cloned().or_else(|| ban(answer)).or_else(|| {
        if !options.has_quorum && options.no_quorum_policy != QuorumPolicy::Ignore {
            Some(conditions::no_quorum(false))
        } else if !options.symmetric && answer.nodes.iter().all(|place| place.score.is_none()) {
            Some(Reason::new("symmetric-cluster", ReasonKind::NoAllowedNode, Some(Remedy::ShowConstraints)))
        } else {
            unusable_all(&answer.nodes)
        }
    })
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
    let resource = find(schedule, id)?;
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
    let ban = ban(answer).filter(|_| answer.reasons.is_empty());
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
    let constraint = ban.filter(|ban| matches!(ban.kind, ReasonKind::Location { .. }));
    let awaited = constraint.and_then(|constraint| {
        let may_run = |place: &&Place| place.score.is_some_and(|score| score > -base::INFINITY);
        let place = answer.nodes.iter().filter(|place| place.unusable.is_some()).find(may_run)?;
        place.unusable_as(|condition| ReasonKind::AllowedNode {
            node: place.node.clone(),
            condition,
            ban: Box::new(constraint.kind),
        })
    });
    awaited.or_else(|| first_obstacle(schedule, answer))
}

/// The first primitive of a resource that is to run nowhere.
pub(super) fn idle(schedule: &Schedule, resource: ResourceIdx) -> Option<Answer> {
    let found = primitives(&schedule.state, resource)
        .into_iter()
        .find(|part| target_node(schedule, *part).is_none())?;
    Some(answer(schedule, found))
}

/// Why a resource is banned from a usable node.
fn ban<'a>(answer: &'a Answer) -> Option<Reason> {
    let usable = answer.nodes.iter().filter(|place| place.unusable.is_none());
    let last_ban = |place: &'a Place, is_cause: fn(&ReasonKind) -> bool| {
        place.steps.iter().rfind(|step| step.to == Some(-base::INFINITY) && is_cause(&step.reason.kind))
    };
    // An instance of a clone finds the other nodes taken; what matters is why the remaining one is not available.
    let specific = usable.clone().filter_map(|place| last_ban(place, |kind| !kind.is_routine()));
    let mut bans = specific.chain(usable.filter_map(|place| last_ban(place, |_| true)));
    // Any negative score keeps it off a node.
    let negative = answer
        .nodes
        .iter()
        .filter(|place| place.unusable.is_none() && place.score.is_some_and(|score| score < 0));
    let mut penalties = negative
        .filter_map(|place| place.steps.iter().rfind(|step| step.to.unwrap_or(0) < step.from.unwrap_or(0)));
    let mut reason = bans.next().or_else(|| penalties.next())?.reason.clone();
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
