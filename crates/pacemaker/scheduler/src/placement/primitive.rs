//! The decision for a primitive (P3).

use base::Score;

use super::agenda::{Job, Need};
use super::blend::{self, Mode};
use super::colocations::Direction;
use super::sums::Sums;
use super::{Draft, NodeStatus, ScoreReason, ScoreTable, Verdict, collective, follow, permits, utilization};
use crate::config::QuorumPolicy;
use crate::constraints::ColocationIdx;
use crate::{NodeIdx, ResourceIdx, Role};

pub(super) struct PrimitiveJob {
    need: Need,
    /// In the order of P3.1.
    colocations: std::vec::IntoIter<(ColocationIdx, Direction)>,
    /// The outgoing colocation that waits for its primary, and the table to return to by P3.2.
    waiting: Option<(ColocationIdx, Option<ScoreTable>)>,
}

impl PrimitiveJob {
    pub fn new(draft: &Draft<'_>, need: Need) -> PrimitiveJob {
        let mut colocations = Vec::new();
        for direction in [Direction::Outgoing, Direction::Incoming] {
            colocations.extend(
                draft.colocations_of(need.resource, direction).iter().map(|index| (*index, direction)),
            );
        }
        colocations.sort_by_key(|(index, _)| !draft.colocations[*index].is_mandatory());
        PrimitiveJob { need, colocations: colocations.into_iter(), waiting: None }
    }
}

impl Job for PrimitiveJob {
    fn resume(&mut self, draft: &mut Draft<'_>) -> Option<Need> {
        let primitive = self.need.resource;
        loop {
            if let Some((index, fallback)) = self.waiting.take() {
                follow::apply(draft, primitive, index);
                if let Some(table) =
                    fallback.filter(|_| !draft.nodes.any_eligible(draft.tables[primitive].scores()))
                {
                    draft.tables[primitive] = table;
                }
            }
            collective::close_full_hosts(draft, primitive);
            match self.colocations.next() {
                Some((index, Direction::Incoming)) => {
                    blend::add_dependent(draft, primitive, index, Mode::PLAIN)
                }
                Some((index, Direction::Outgoing)) => {
                    let colocation = &draft.colocations[index];
                    let may_yield = colocation.dependent_role == Some(Role::Promoted)
                        || colocation.score < Score::ZERO && !colocation.is_mandatory();
                    self.waiting = Some((index, may_yield.then(|| draft.tables[primitive].clone())));
                    if !draft.decisions[colocation.primary].is_decided {
                        return Some(Need::of(colocation.primary));
                    }
                }
                None => break,
            }
        }
        for index in blend::omitted_dependents(draft, primitive) {
            blend::add_dependent(draft, primitive, index, Mode::BANS);
        }
        finish_scores(draft, primitive);
        decide(draft, self.need);
        let resource = draft.state.resource(primitive);
        if resource.is_connection
            && let Some(node) = draft.state.config.node_named(&resource.id)
        {
            update_remote_node(draft, primitive, node);
        }
        None
    }
}

/// Bans a primitive that must stop, holds its role under a quorum freeze, and records the final scores (P3.3).
fn finish_scores(draft: &mut Draft<'_>, primitive: ResourceIdx) {
    let (options, decision) = (&draft.state.config.options, &mut draft.decisions[primitive]);
    if decision.next_role == Role::Stopped {
        let reason = match decision.verdict {
            Verdict::NoPartner(colocation) => ScoreReason::Primary(colocation),
            _ => ScoreReason::NextRole,
        };
        draft.tables.ban_everywhere(draft.state, primitive, reason);
    } else if !options.has_quorum && options.no_quorum_policy == QuorumPolicy::Freeze {
        decision.next_role = decision.next_role.min(decision.role);
    }
    if !draft.state.resource(primitive).is_orphan {
        decision.final_scores = draft.tables[primitive].scores().clone();
    }
}

/// Gives a primitive its node or none, and records what has determined that (P3.4 and P3.6).
fn decide(draft: &mut Draft<'_>, need: Need) {
    let (state, primitive) = (draft.state, need.resource);
    let decision = &mut draft.decisions[primitive];
    if decision.managed && state.config.options.fencing_enabled && !state.config.has_fence_device {
        (decision.managed, decision.lacks_fence_device) = (false, true);
    }
    let (verdict, choice) = if !decision.managed {
        decision.next_role = decision.role;
        (
            Verdict::Unmanaged,
            draft.current_node(primitive).map(|node| (node, state.node_state(node).base_score)),
        )
    } else if state.config.options.stop_all_resources {
        (Verdict::StopAllResources, None)
    } else if decision.is_decided {
        return;
    } else {
        let roomiest = utilization::restrict(draft, primitive);
        (Verdict::Scores, choose(draft, primitive, need.preferred.or(roomiest)))
    };
    match choice {
        Some((node, score)) => {
            draft.decisions.set_node(state, &mut draft.nodes, primitive, Some(node));
            (draft.decisions[primitive].verdict, draft.decisions[primitive].placement_score) =
                (verdict, score);
        }
        // The instance gets another chance in the second round (I3.4).
        None if need.on_trial && verdict != Verdict::Unmanaged => {}
        None => draft.decisions.stop(state, &mut draft.nodes, primitive, verdict),
    }
}

/// The best node and its score. Ties favour the preferred node and then the current one, which avoids moves (P3.5).
fn choose(draft: &Draft<'_>, primitive: ResourceIdx, preferred: Option<NodeIdx>) -> Option<(NodeIdx, Score)> {
    let (state, nodes, scores) = (draft.state, &draft.nodes, draft.tables[primitive].scores());
    let current = draft.current_node(primitive);
    let best = nodes.best(state, scores, current)?;
    let score = scores.get(best)?;
    let is_as_good = |node: &NodeIdx| nodes.is_eligible(scores, *node) && scores.get(*node) == Some(score);
    let parent = state.resource(primitive).parent.map(|parent| state.resource(parent));
    let may_stay =
        score > Score::ZERO && !parent.is_some_and(|parent| parent.as_clone().is_some() && parent.is_unique);
    let current = current.filter(|node| may_stay && state.node_state(*node).base_score >= Score::ZERO);
    let node = preferred.filter(is_as_good).or(current.filter(is_as_good)).unwrap_or(best);
    (permits(Some(score)) && (nodes.available().get(node) || state.node(node).is_guest()))
        .then_some((node, score))
}

/// Makes a remote or guest node usable for later decisions only if its connection is going to run (P3.7).
fn update_remote_node(draft: &mut Draft<'_>, connection: ResourceIdx, node: NodeIdx) {
    let (decision, before) = (&draft.decisions[connection], draft.nodes.status(node));
    let after = if decision.node.is_some() && decision.next_role != Role::Stopped {
        NodeStatus {
            online: true,
            unclean: before.unclean && !draft.state.node_state(node).unconfirmed,
            ..before
        }
    } else {
        NodeStatus { shutting_down: true, ..before }
    };
    if after != before {
        draft.nodes.set_status(draft.state, node, after);
        draft.sums = Sums::default();
    }
}
