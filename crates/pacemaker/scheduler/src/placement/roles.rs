//! Chooses the instances to promote.

use std::cmp::Reverse;

use base::Score;

use super::primaries;
use super::units::Unit;
use super::{Board, ScoreReason, ScoreStep, followers};
use crate::config::QuorumPolicy;
use crate::node_map::{NodeMap, NodeMask, Scores};
use crate::{NodeIdx, ResourceIdx, Role};

/// A placed instance of a promotable clone.
#[derive(Debug, Clone)]
pub struct Candidate {
    pub instance: ResourceIdx,
    pub node: NodeIdx,
    /// The node that constraints see.
    site: NodeIdx,
    pub score: Score,
    pub steps: Vec<ScoreStep>,
    /// `None` if it is promoted.
    pub refusal: Option<Refusal>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refusal {
    Unmanaged,
    /// The agent or a constraint forbids the promotion.
    NegativeScore,
    NoQuorum,
    PromotedMax,
    PromotedNodeMax,
}

impl Candidate {
    fn set(&mut self, score: Score, reason: ScoreReason) {
        let from = self.steps.last().and_then(|step| step.to);
        if from != Some(score) {
            self.steps.push(ScoreStep { reason, from, to: Some(score) });
            self.score = score;
        }
    }

    fn add(&mut self, amount: Score, reason: ScoreReason) {
        self.set(self.score + amount, reason);
    }

    /// Adds a preference that ranks the candidate without ruling it out.
    fn rank(&mut self, amount: Score, reason: ScoreReason) {
        self.set((self.score + amount).max(Score::ZERO), reason);
    }
}

/// The promotion score that the agents of an instance have set for a node.
pub(super) fn agent_score(board: &Board<'_>, instance: ResourceIdx, node: NodeIdx) -> Option<Score> {
    let state = board.state;

    let of_member = |&member: &ResourceIdx| {
        // A score on a node that has not been probed may be left from an earlier run, and must not draw a running instance there.
        if !state.is_known(member, node)
            && state.role(instance) > Role::Stopped
            && !state.config.is_in_bundle(member)
        {
            return None;
        }
        let resource = state.resource(member);
        let owner = match state.config.node_launcher(node).filter(|_| resource.uses_host_attributes) {
            Some(launcher) => board.placement.node(launcher)?,
            None => node,
        };
        // Without fencing, the history of a disconnected node is ignored. Its old score must not demote a healthy instance either.
        let is_disconnected = !state.node_state(owner).online && state.node(owner).replica.is_none();
        if is_disconnected && !state.config.options.fencing_enabled && !state.is_known(member, node) {
            return None;
        }

        let value = |name: &str| state.node_state(owner).attribute(&format!("master-{name}"));
        state
            .config
            .options
            .score(value(state.history_name(member)).or_else(|| value(resource.display_id()))?)
    };
    state.config.members(&instance).iter().filter_map(of_member).reduce(|sum, score| sum + score)
}

pub(super) fn choose(board: &mut Board<'_>, collective: ResourceIdx) {
    let state = board.state;
    let clone = state.resource(state.config.service(collective));
    let Some(limits) = clone.as_clone() else { return };

    let mut candidates: Vec<_> =
        clone.children.iter().filter_map(|instance| nominate(board, collective, *instance)).collect();
    add_primaries(board, collective, &mut candidates);
    for candidate in &mut candidates {
        candidate.refusal = disqualification(board, candidate);
    }
    add_preferences(board, collective, &mut candidates);

    // A promoted instance that the cluster cannot demote uses up a promotion, whatever its score.
    let held = board.held;
    let is_stuck = |instance| {
        state.is_stuck_in(instance, Role::Promoted)
            || state.config.primitives(instance).any(|part| held.contains(&part))
    };
    let mut count = clone.children.iter().filter(|instance| is_stuck(**instance)).count();
    // The members of a removed group are separate orphans on one node.
    let orphans = state.config.removed_instances(collective).into_iter().filter(|orphan| is_stuck(*orphan));
    count += NodeMask::of(orphans.filter_map(|orphan| state.current_node(orphan))).count();
    let mut per_node = NodeMap::<u32>::default();
    candidates.sort_by_cached_key(|candidate| {
        let instance = candidate.instance;
        let own = state.resource_state(state.config.members(&instance)[0]);
        let role =
            own.active_on.contains(&candidate.node).then(|| state.role(instance).max(Role::Unpromoted));
        let number = state.resource(instance).instance.filter(|_| clone.is_unique || clone.parent.is_some());
        (
            Reverse((is_stuck(instance), candidate.score, role, !own.failed)),
            number,
            board.rank[candidate.site],
        )
    });

    for mut candidate in candidates {
        let here = per_node.get(candidate.node);
        candidate.refusal = match candidate.refusal {
            _ if is_stuck(candidate.instance) => None,
            None if count >= limits.promoted_max as usize => Some(Refusal::PromotedMax),
            None if here >= limits.promoted_node_max => Some(Refusal::PromotedNodeMax),
            refusal => refusal,
        };
        if candidate.refusal.is_none() {
            count += usize::from(!is_stuck(candidate.instance));
            per_node.set(candidate.node, here + 1);
            for &member in state.config.members(&candidate.instance) {
                if let Some(target) = &mut board.placement.targets[member] {
                    target.role = Role::Promoted;
                }
            }
        }
        board.placement.candidates.insert(candidate.instance, candidate);
    }
}

/// A candidate with the scores of its agent and of the constraints on the promoted role.
fn nominate(board: &Board<'_>, collective: ResourceIdx, instance: ResourceIdx) -> Option<Candidate> {
    let state = board.state;
    let members = state.config.members(&instance);
    let node = board.placement.node(members[0])?;
    let site = board.placement.site(state, instance).unwrap_or(node);
    let mut candidate =
        Candidate { instance, node, site, score: Score::ZERO, steps: Vec::new(), refusal: None };
    let applies =
        |resource| state.config.lineage(instance).any(|part| part == resource) || members.contains(&resource);

    // Only the agent knows whether its data is fit, so silence is a refusal that a constraint can outweigh.
    match agent_score(board, instance, node) {
        Some(score) => candidate.set(score, ScoreReason::AgentScore),
        None => candidate.set(Score::new(-1), ScoreReason::NoAgentScore),
    }
    if members.iter().any(|member| {
        state.role_limit(*member) == Role::Unpromoted || board.placement.node(*member).is_none()
    }) {
        candidate.set(Score::MINUS_INFINITY, ScoreReason::RoleLimit);
    }
    if state.node(node).replica.is_some() && state.node_state(node).standby {
        candidate.set(Score::MINUS_INFINITY, ScoreReason::NodeUnavailable);
    }
    for &index in &board.relations.of(Unit::Promoted(collective)).locations {
        let location = &board.constraints.locations[index];
        let ban_of_host = location.scores.get(site).filter(|score| *score == Score::MINUS_INFINITY);
        if applies(location.resource)
            && let Some(score) = location.scores.get(node).or(ban_of_host)
        {
            candidate.add(score, ScoreReason::Location(index));
        }
    }
    for (index, ticket) in board.constraints.tickets.enumerate() {
        if !ticket.permits() && applies(ticket.resource) && !super::tickets::spares(state, ticket, members[0])
        {
            candidate.set(Score::MINUS_INFINITY, ScoreReason::PromotionTicket(index));
        }
    }
    Some(candidate)
}

fn add_primaries(board: &Board<'_>, collective: ResourceIdx, candidates: &mut [Candidate]) {
    for anchor in primaries::anchors(board, Unit::Promoted(collective)) {
        let is_about_unpromoted = matches!(anchor.reason, ScoreReason::Primary(index) if board.placement.colocations[index].dependent_role == Some(Role::Unpromoted));
        for candidate in candidates.iter_mut() {
            let amount = match (anchor.nodes.get(candidate.site), is_about_unpromoted) {
                // An infinite score beside every instance of a clone would hide the scores of the agent.
                (true, false) if anchor.score == Score::INFINITY && anchor.collective.is_some() => {
                    Score::ZERO
                }
                (true, false) => anchor.score,
                (true, true) => -anchor.score,
                (false, false) if anchor.score == Score::INFINITY => Score::MINUS_INFINITY,
                (false, _) => Score::ZERO,
            };
            candidate.add(amount, anchor.reason);
        }
    }
}

fn disqualification(board: &Board<'_>, candidate: &Candidate) -> Option<Refusal> {
    let state = board.state;
    let leader = state.config.members(&candidate.instance)[0];
    if !state.is_controlled(leader) {
        return Some(Refusal::Unmanaged);
    }
    match state.quorum_restriction(leader) {
        Some(QuorumPolicy::Demote) => Some(Refusal::NoQuorum),
        Some(QuorumPolicy::Freeze) if state.role(leader) != Role::Promoted => Some(Refusal::NoQuorum),
        _ => (candidate.score < Score::ZERO).then_some(Refusal::NegativeScore),
    }
}

/// Ranks the eligible candidates by the clone's own preferences for their nodes, and by those of the role's dependents.
fn add_preferences(board: &Board<'_>, collective: ResourceIdx, candidates: &mut [Candidate]) {
    let mut eligible: Vec<_> =
        candidates.iter_mut().filter(|candidate| candidate.refusal.is_none()).collect();
    for candidate in &mut eligible {
        for step in board.placement.tables[board.state.config.service(collective)].steps(candidate.site) {
            // A colocation without a role is about the instances, and must not move the promotion.
            if matches!(step.reason, ScoreReason::Primary(_)) {
                continue;
            }
            let amount = step.to.unwrap_or_default().value() - step.from.unwrap_or_default().value();
            candidate.rank(Score::new(amount.into()), step.reason);
        }
    }

    let scores = Scores::from_pairs(eligible.iter().map(|candidate| (candidate.site, Some(candidate.score))));
    let mut wishes = followers::wishes(board, Unit::Promoted(collective), scores, &NodeMask::default());
    // A follower of a bundle that names no role is only concerned with the containers.
    if board.state.resource(collective).as_bundle().is_some() {
        wishes.retain(|wish| wish.names_role(board));
    }
    for candidate in eligible {
        let mut for_instance =
            board.own_scores[collective].get(candidate.site).unwrap_or_default().max(Score::ZERO);
        for wish in &wishes {
            // A follower of the role needs the instance and its promotion, and counts for each. The instance runs on the node in
            // any case, so there a dislike only offsets other preferences. Doubling it would demote a healthy instance.
            let mut amount = wish.amounts.get(candidate.site);
            if let Some(once) = amount
                && wish.seeks_promotion(board)
                && for_instance + once >= Score::ZERO
            {
                for_instance += once;
                amount = Some(once + once);
            }

            // A follower that is content with any instance must not demote one on a node where it cannot run.
            if wish.names_role(board) || candidate.score + amount.unwrap_or_default() >= Score::ZERO {
                candidate.rank(amount.unwrap_or_default(), wish.reason(amount));
            }
        }
    }
}
