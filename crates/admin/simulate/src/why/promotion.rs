//! Why a clone instance is promoted or not.

use std::cmp::Reverse;

use scheduler::config::QuorumPolicy;
use scheduler::placement::{Candidate, Refusal, ScoreReason};
use scheduler::{ResourceIdx, Schedule};
use status::Remedy;

use super::displacement::weighed;
use super::{Reason, ReasonKind, Step, conditions, primitives};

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
        config.lineage(primitive).find_map(|part| Some((part, schedule.placement.candidate(part)?)))?;
    let node = own.node;
    let name = schedule.state.node_name(node);

    let promoted = candidates(schedule, config.outermost(instance)).filter(|other| other.refusal.is_none());
    let rival = promoted.min_by_key(|other| other.score).map(|weakest| (weakest.instance, weakest.score));
    let reason = match (own.refusal, rival) {
        (None, _) if !schedule.state.is_controlled(primitive) => {
            conditions::of_resource(schedule, primitive).into_iter().next()
        }
        (None, _) => Some(Reason::plain(ReasonKind::BestPromotionScore)),
        (Some(Refusal::PromotedMax), Some((_, score))) if score == own.score => {
            Some(Reason::plain(ReasonKind::PromotionTie))
        }
        (Some(Refusal::PromotedNodeMax), _) => cause(schedule, instance, None),
        // A negative score rules the instance out, whatever the others have.
        (Some(Refusal::NegativeScore), _) => cause(schedule, instance, None),
        (Some(_), _) => cause(schedule, instance, rival.map(|(rival, _)| rival)),
    };
    Some(Candidacy {
        node: name.to_string(),
        chosen: own.refusal.is_none(),
        score: own.score.value(),
        steps: own.steps.iter().copied().map(|step| Step::new(schedule, instance, node, step)).collect(),
        reason: reason.unwrap_or_else(|| Reason::plain(ReasonKind::OtherScores)),
    })
}

fn candidates(schedule: &Schedule, clone: ResourceIdx) -> impl Iterator<Item = &Candidate> {
    schedule
        .state
        .resource(clone)
        .children
        .iter()
        .filter_map(|instance| schedule.placement.candidate(*instance))
}

/// The placed instance of a clone or bundle that comes first for promotion.
pub(super) fn candidate(schedule: &Schedule, resource: ResourceIdx) -> Option<ResourceIdx> {
    let all = candidates(schedule, schedule.state.config.service(resource));
    all.min_by_key(|candidate| (candidate.refusal.is_some(), Reverse(candidate.score)))
        .map(|best| best.instance)
}

/// What forbids the promotion of an instance, or else the largest score against it or for the promoted `rival`.
pub(super) fn cause(schedule: &Schedule, own: ResourceIdx, rival: Option<ResourceIdx>) -> Option<Reason> {
    let mut general = primitives(&schedule.state, own)
        .into_iter()
        .flat_map(|member| conditions::of_resource(schedule, member));
    if let Some(reason) = general.next() {
        return Some(reason);
    }
    match schedule.placement.candidate(own)?.refusal? {
        Refusal::NoQuorum => Some(conditions::no_quorum(
            schedule.state.config.options.no_quorum_policy == QuorumPolicy::Freeze,
        )),
        Refusal::PromotedMax | Refusal::PromotedNodeMax if rival.is_none() => {
            Some(Reason::new("promoted-max", ReasonKind::PromotedMaxReached, None))
        }
        Refusal::Unmanaged => None,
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
        let step = schedule
            .placement
            .candidate(instance)?
            .steps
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
    let Some(candidate) = schedule.placement.candidate(instance) else { return Vec::new() };
    let others = candidate
        .steps
        .iter()
        .filter(|step| !matches!(step.reason, ScoreReason::AgentScore | ScoreReason::NoAgentScore));
    others.filter_map(|step| weighed(schedule, instance, candidate.node, *step)).collect()
}
