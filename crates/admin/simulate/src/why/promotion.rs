//! Why a clone instance is not promoted.

use scheduler::placement::{Promotion, Refusal, ScoreReason};
use scheduler::{ResourceIdx, Schedule};
use status::Remedy;

use super::displacement::weighed;
use super::{Reason, ReasonKind, conditions, primitives};

fn promotion(schedule: &Schedule, instance: ResourceIdx) -> Option<&Promotion> {
    schedule.placement.decision(instance).promotion.as_deref()
}

/// The placed instance of a clone or bundle that comes first for promotion.
pub(super) fn candidate(schedule: &Schedule, resource: ResourceIdx) -> Option<ResourceIdx> {
    let clone = schedule
        .state
        .resource(resource)
        .as_bundle()
        .and_then(|bundle| bundle.inner_clone)
        .unwrap_or(resource);
    let mut instances = schedule.placement.children(clone).iter().copied();
    instances
        .find(|instance| promotion(schedule, *instance).is_some_and(|promotion| promotion.node.is_some()))
}

/// What forbids the promotion of an instance, or else the largest score against it or for the promoted `rival`.
pub(super) fn cause(schedule: &Schedule, own: ResourceIdx, rival: Option<ResourceIdx>) -> Option<Reason> {
    let mut general = primitives(&schedule.state, own)
        .into_iter()
        .flat_map(|member| conditions::of_resource(schedule, member));
    if let Some(reason) = general.next() {
        return Some(reason);
    }
    match promotion(schedule, own)?.refusal? {
        Refusal::NoQuorum => Some(conditions::no_quorum(true)),
        Refusal::PromotedMax | Refusal::PromotedNodeMax if rival.is_none() => {
            Some(Reason::new("promoted-max", ReasonKind::PromotedMaxReached, None))
        }
        Refusal::NotPlaced | Refusal::Unmanaged | Refusal::NodeUnavailable => None,
        Refusal::NegativeScore | Refusal::PromotedMax | Refusal::PromotedNodeMax => {
            let against = weights(schedule, own).into_iter().map(|(weight, reason)| (-weight, reason));
            let holding = rival.into_iter().flat_map(|rival| weights(schedule, rival));
            let all = holding.chain(against).chain([of_agent(schedule, own, rival)]);
            all.filter(|(weight, _)| *weight > 0).max_by_key(|(weight, _)| *weight).map(|(_, reason)| reason)
        }
    }
}

/// The weight of the agent's promotion scores against an instance. The agent knows which copy of the data is newest.
fn of_agent(schedule: &Schedule, own: ResourceIdx, rival: Option<ResourceIdx>) -> (i64, Reason) {
    let score = |instance| {
        let step = promotion(schedule, instance)?
            .bid
            .first()
            .filter(|step| step.reason == ScoreReason::AgentScore)?;
        Some(i64::from(step.to?.value()))
    };
    let (here, there) = (score(own), rival.and_then(score));
    let kind = match (here, there) {
        (None, _) => ReasonKind::NoPromotionScore,
        (Some(own), Some(rival)) if own >= 0 => ReasonKind::LowerPromotionScore { own, rival },
        (Some(score), _) => ReasonKind::PromotionRefused { score },
    };
    // Without a score the scheduler counts -1.
    (
        there.unwrap_or(0).max(0) - here.unwrap_or(-1),
        Reason::new("promotion score", kind, Some(Remedy::ShowPromotionScores)),
    )
}

/// What everything but the agent adds to the promotion score of an instance.
fn weights(schedule: &Schedule, instance: ResourceIdx) -> Vec<(i64, Reason)> {
    let Some(Promotion { node: Some(node), bid, .. }) = promotion(schedule, instance) else {
        return Vec::new();
    };
    let of_clone = schedule.placement.scores(schedule.state.config.outermost(instance)).steps(*node);
    // A negative bid decides alone.
    let counts_clone = bid.last().is_some_and(|step| step.to >= Some(base::Score::ZERO));
    let steps = bid.iter().copied().chain(of_clone.filter(|_| counts_clone));
    let others = steps.filter(|step| {
        !matches!(step.reason, ScoreReason::AgentScore | ScoreReason::NoAgentScore | ScoreReason::Bid(_))
    });
    others.filter_map(|step| weighed(schedule, instance, *node, step)).collect()
}
