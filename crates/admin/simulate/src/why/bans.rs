//! Traces a ban that a resource has through colocations to the resource and the reason with which it began.

use base::Score;
use scheduler::constraints::Colocation;
use scheduler::placement::{ScoreReason, ScoreStep};
use scheduler::plan::{Phase, Step};
use scheduler::{NodeIdx, ResourceIdx, Role, Schedule};
use status::Remedy;

use super::{Reason, ReasonKind, causes};

/// The most primaries that are followed. This ends loops, and keeps the overview of a long chain linear.
const PRIMARIES_MAX: usize = 64;

/// The origin of the ban that a step passes on to a resource; `None` if the step is not an inherited ban.
pub(super) fn origin(
    schedule: &Schedule,
    own: ResourceIdx,
    node: NodeIdx,
    step: ScoreStep,
) -> Option<Reason> {
    if step.to >= step.from || !schedule.placement.is_available(node) {
        return None;
    }
    let mut source = source_of(schedule, node, step.reason)?;
    for _ in 0..PRIMARIES_MAX {
        match source.reason.and_then(|reason| source_of(schedule, node, reason)) {
            Some(earlier) => source = earlier,
            None => break,
        }
    }

    let ban = match source.reason {
        // The primary is not banned; it has merely chosen another node.
        Some(ScoreReason::Primary(index)) if schedule.placement.colocation(index).score > Score::ZERO => {
            return None;
        }
        Some(reason) => causes::of_score(schedule, source.resource, node, reason),
        None if schedule.state.config.options.symmetric => return None,
        None => Reason::new("symmetric-cluster", ReasonKind::NodeNotAllowed, Some(Remedy::ShowConstraints)),
    };
    if source.resource == own || ban.kind.is_routine() {
        return None;
    }
    let resource = schedule.state.resource(source.resource).id.to_string();
    Some(ban.wrapped(|ban| ReasonKind::InheritedBan { resource, ban }))
}

/// A banned resource. It has no reason if the node is absent from its table.
struct Source {
    resource: ResourceIdx,
    reason: Option<ScoreReason>,
}

fn source_of(schedule: &Schedule, node: NodeIdx, reason: ScoreReason) -> Option<Source> {
    match reason {
        ScoreReason::Dependent { banned, .. } => excluded_by(schedule, Phase::Start.of(banned?), node)
            .or_else(|| banned_from(schedule, banned?, node)),
        ScoreReason::Primary(index) => banned_primary(schedule, schedule.placement.colocation(index), node),
        _ => None,
    }
}

/// The ban for which the scheduler has found a node impossible for a start or promotion.
fn excluded_by(schedule: &Schedule, step: Step, node: NodeIdx) -> Option<Source> {
    let Step { resource, phase } = schedule.placement.excluded_by(&schedule.state, step, node)?;
    let of_role = banned_promotion(schedule, resource, node).filter(|_| phase == Phase::Promote);
    of_role.or_else(|| banned_from(schedule, resource, node))
}

/// The first step that bans a resource, or that a clone has softened to a low score.
fn first_ban(mut steps: impl Iterator<Item = ScoreStep>) -> Option<ScoreReason> {
    let ban = steps.find(|step| {
        step.to == Some(Score::MINUS_INFINITY)
            || matches!(step.reason, ScoreReason::Dependent { banned: Some(_), .. })
    });
    ban.map(|step| step.reason)
}

fn banned_from(schedule: &Schedule, resource: ResourceIdx, node: NodeIdx) -> Option<Source> {
    let table = schedule.placement.scores(resource);
    let reason = first_ban(table.steps(node));
    (reason.is_some() || table.score(node).is_none()).then_some(Source { resource, reason })
}

fn banned_promotion(schedule: &Schedule, resource: ResourceIdx, node: NodeIdx) -> Option<Source> {
    let candidates =
        schedule.state.config.subtree(resource).filter_map(|part| schedule.placement.candidate(part));
    let steps = candidates.filter(|candidate| candidate.node == node).flat_map(|candidate| &candidate.steps);
    Some(Source { resource, reason: Some(first_ban(steps.copied())?) })
}

fn banned_primary(schedule: &Schedule, colocation: &Colocation, node: NodeIdx) -> Option<Source> {
    let state = &schedule.state;
    if colocation.score != Score::INFINITY {
        return None;
    }
    let primary = colocation.primary;
    if let Some(source) = excluded_by(schedule, Phase::leading_to(colocation.primary_role).of(primary), node)
    {
        return Some(source);
    }

    // The ban is the primary's own, or has arisen during placement.
    if colocation.primary_role == Some(Role::Promoted)
        && let Some(source) = banned_promotion(schedule, primary, node)
    {
        return Some(source);
    }

    // The first member chooses the node for a whole group.
    let mut lineage = state.config.lineage(primary).map(|part| state.resource(part));
    let group = lineage.find(|part| part.as_group().is_some_and(|group| group.colocated));
    let chooser = group.and_then(|group| group.children.first().copied());
    banned_from(schedule, chooser.unwrap_or(primary), node)
        .or_else(|| banned_instance(schedule, primary, node))
}

/// Failures and interleaved colocations ban the instances of a clone, not the clone.
fn banned_instance(schedule: &Schedule, clone: ResourceIdx, node: NodeIdx) -> Option<Source> {
    let Schedule { state, placement, .. } = schedule;
    state.resource(clone).as_clone()?;

    let unplaced = state
        .config
        .subtree(clone)
        .filter(|part| state.resource(*part).is_primitive() && placement.node(*part).is_none());
    unplaced.filter_map(|part| banned_from(schedule, part, node)).find(|source| source.reason.is_some())
}
