//! Why a clone instance is promoted or not.

use base::Score;
use scheduler::placement::{Promotion, Refusal, ScoreReason, ScoreStep};
use scheduler::{NodeIdx, ResourceIdx, Schedule};
use status::Remedy;

use super::displacement::weighed;
use super::{Reason, ReasonKind, Step, conditions, obstacles, primitives};

/// How an instance has fared in the choice of those to promote.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Candidacy {
    pub node: String,
    pub chosen: bool,
    /// The promotion score, as `crm_simulate -s` prints it.
    pub score: i32,
    pub steps: Vec<Step>,
    pub reason: Reason,
}

/// The candidacy of a primitive, or of its cloned group; `None` unless it is a placed instance of a promotable clone.
pub(super) fn candidacy(schedule: &Schedule, primitive: ResourceIdx) -> Option<Candidacy> {
    let config = &schedule.state.config;
    let (instance, own) =
        config.lineage(primitive).find_map(|part| Some((part, promotion(schedule, part)?)))?;
    let node = own.node?;
    let name = schedule.state.node_name(node);

    // Instances are in the order of their promotion scores, so this is the weakest of those promoted.
    let mut others = schedule.placement.children(config.outermost(instance)).iter().rev();
    let rival = others.find_map(|other| {
        let promoted = promotion(schedule, *other).filter(|other| other.refusal.is_none())?;
        Some((*other, promoted.score))
    });
    let reason = match (own.refusal, rival) {
        (None, _) if !schedule.placement.is_managed(primitive) => {
            conditions::of_resource(schedule, primitive).into_iter().next()
        }
        (None, _) => Some(Reason::plain(ReasonKind::BestPromotionScore)),
        (Some(Refusal::PromotedMax), Some((_, score))) if score == own.score => {
            Some(Reason::plain(ReasonKind::PromotionTie))
        }
        (Some(Refusal::PromotedNodeMax), _) => cause(schedule, instance, None),
        (Some(Refusal::NodeUnavailable), _) => Some(Reason::plain(ReasonKind::NodeUnavailable)),
        (Some(Refusal::NotPlaced), _) => {
            obstacles::idle(schedule, instance).and_then(|member| obstacles::of_answer(schedule, &member))
        }
        // A negative score rules the instance out, whatever the others have.
        (Some(Refusal::NegativeScore), _) => cause(schedule, instance, None),
        (Some(_), _) => cause(schedule, instance, rival.map(|(rival, _)| rival)),
    };
    Some(Candidacy {
        node: name.to_string(),
        chosen: own.refusal.is_none(),
        score: own.score.value(),
        steps: steps(schedule, instance, node, own)
            .into_iter()
            .map(|step| Step::new(schedule, instance, node, step))
            .collect(),
        reason: reason.unwrap_or_else(|| Reason::plain(ReasonKind::OtherScores)),
    })
}

/// The steps to a promotion score: those of the instance's bid, and then those of the clone on its node.
fn steps(schedule: &Schedule, instance: ResourceIdx, node: NodeIdx, own: &Promotion) -> Vec<ScoreStep> {
    let mut steps = own.bid.clone();
    let table = schedule.placement.scores(schedule.state.config.outermost(instance));
    let bid = steps.last().and_then(|step| step.to).unwrap_or_default();
    if bid < Score::ZERO || table.score(node) != Some(own.score) {
        return steps;
    }

    // The clone's table receives the bid later, so its earlier totals lack it.
    let bid_position = table.steps(node).position(|step| step.reason == ScoreReason::Bid(instance));
    for (position, step) in table.steps(node).enumerate() {
        let lacks_bid = Some(position) < bid_position || step.reason == ScoreReason::Base;
        let from = steps.last().and_then(|last| last.to);
        let to = step.to.map(|score| if lacks_bid { score + bid } else { score });
        if from != to {
            steps.push(ScoreStep { reason: step.reason, from, to });
        }
    }
    steps
}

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
    let counts_clone = bid.last().is_some_and(|step| step.to >= Some(Score::ZERO));
    let steps = bid.iter().copied().chain(of_clone.filter(|_| counts_clone));
    let others = steps.filter(|step| {
        !matches!(step.reason, ScoreReason::AgentScore | ScoreReason::NoAgentScore | ScoreReason::Bid(_))
    });
    others.filter_map(|step| weighed(schedule, instance, *node, step)).collect()
}
