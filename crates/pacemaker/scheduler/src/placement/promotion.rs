//! Chooses the instances to promote (I4, I5).

use std::cmp::Reverse;

use base::Score;
use cib_model::fast_hash::FastMap;

use super::blend::{self, Mode};
use super::colocations::Direction;
use super::{Draft, ScoreReason, ScoreStep, follow, instances, permits};
use crate::config::{CloneSettings, QuorumPolicy};
use crate::constraints::ColocationIdx;
use crate::node_map::NodeMap;
use crate::{ClusterState, NodeIdx, ResourceIdx, Role};

/// Why an instance is promoted or not.
#[derive(Debug, Clone, Default)]
pub struct Promotion {
    /// The instance's node, if it has exactly one.
    pub node: Option<NodeIdx>,
    /// The steps that lead to its bid (I5.2). A bid of 0 or more enters the clone's table, which has the further steps.
    pub bid: Vec<ScoreStep>,
    /// The score by which instances are ranked for promotion (I5.4).
    pub score: Score,
    /// `None` if it is promoted.
    pub refusal: Option<Refusal>,
}

impl Promotion {
    fn current_bid(&self) -> Option<Score> {
        self.bid.last()?.to
    }

    fn record(&mut self, reason: ScoreReason, value: i64) {
        let (from, to) = (self.current_bid(), Some(Score::new(value)));
        if from != to {
            self.bid.push(ScoreStep { reason, from, to });
        }
    }
}

/// The first condition of I5.5 that an instance does not meet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refusal {
    NotPlaced,
    NegativeScore,
    PromotedMax,
    PromotedNodeMax,
    NoQuorum,
    Unmanaged,
    NodeUnavailable,
}

/// Reads the agent scores of one clone (I4.1, I4.2).
struct AgentScores<'a> {
    state: &'a ClusterState,
    clone: ResourceIdx,
    /// Whether all instances of a primitive are known to be stopped on a node.
    known_stopped: FastMap<(&'a str, NodeIdx), bool>,
}

impl<'a> AgentScores<'a> {
    fn new(state: &'a ClusterState, clone: ResourceIdx) -> AgentScores<'a> {
        AgentScores { state, clone, known_stopped: FastMap::default() }
    }

    fn of_instance(&mut self, draft: &Draft<'_>, instance: ResourceIdx, node: NodeIdx) -> Option<i64> {
        let scores = draft
            .state
            .config
            .primitives(instance)
            .filter_map(|member| self.of_primitive(draft, member, node));
        scores.map(|score| i64::from(score.value())).reduce(|sum, score| sum + score)
    }

    fn of_primitive(&mut self, draft: &Draft<'_>, primitive: ResourceIdx, node: NodeIdx) -> Option<Score> {
        if !permits(draft.tables[primitive].score(node)) || !self.is_current(primitive, node) {
            return None;
        }
        let (state, resource) = (self.state, self.state.resource(primitive));
        let source = match state.config.node_launcher(node).filter(|_| resource.uses_host_attributes) {
            Some(launcher) if draft.decisions[primitive].is_decided => draft.decisions[launcher].node?,
            Some(launcher) => *state.resource_state(launcher).active_on.first()?,
            None => node,
        };
        let attribute = |name: &str| state.node_state(source).attribute(&["master-", name].concat());
        let value = attribute(state.history_name(primitive))
            .or_else(|| attribute(resource.configured_id()).filter(|_| !resource.is_unique))?;
        Some(state.config.options.score(value).unwrap_or_default())
    }

    /// Whether the attribute can be trusted not to be left over from earlier.
    fn is_current(&mut self, primitive: ResourceIdx, node: NodeIdx) -> bool {
        let (state, observed) = (self.state, self.state.resource_state(primitive));
        if observed.active_on.contains(&node)
            || observed.known_on.contains(node)
            || observed.active_on.is_empty() && observed.known_on.is_empty()
        {
            return true;
        }
        let id = state.resource(primitive).configured_id();
        let is_known_stopped = || {
            let alike = state
                .config
                .primitives(self.clone)
                .filter(|other| state.resource(*other).configured_id() == id);
            let alike: Vec<_> = alike.map(|other| state.resource_state(other)).collect();
            alike.iter().any(|other| other.known_on.contains(node))
                && !alike.iter().any(|other| other.active_on.contains(&node))
        };
        !state.resource(primitive).is_unique
            && *self.known_stopped.entry((id, node)).or_insert_with(is_known_stopped)
    }
}

/// Draws instances to the nodes that the agent rates best, so that one is there to be promoted (I4.3).
pub(super) fn add_agent_scores(draft: &mut Draft<'_>, clone: ResourceIdx) {
    let mut agent = AgentScores::new(draft.state, clone);
    for &instance in &draft.state.resource(clone).children {
        let nodes = draft.tables[instance].nodes().filter(|node| draft.nodes.available().get(*node));
        let scores: Vec<_> =
            nodes.map(|node| (node, agent.of_instance(draft, instance, node).unwrap_or(0))).collect();
        let priority = &mut draft.decisions[instance].priority;
        *priority = scores.iter().map(|(_, score)| *score).fold(*priority, i64::max);
        draft.tables[instance].update(
            &NodeMap::from_pairs(scores),
            ScoreReason::AgentScore,
            |score, amount| score + Score::new(amount.max(0)),
        );
    }
}

/// Promotes the best eligible instances within the clone's limits, and records why each other one is not (I5).
pub(super) fn choose_roles(draft: &mut Draft<'_>, clone: ResourceIdx, settings: CloneSettings) {
    let (state, instances) = (draft.state, draft.decisions[clone].children.clone());
    let mut agent = AgentScores::new(state, clone);
    let bids: Vec<_> =
        instances.iter().map(|&instance| (instance, bid(draft, &mut agent, instance))).collect();
    add_bids(draft, clone, &bids);
    for (instance, mut promotion) in bids {
        // A negative bid stands, so that no dependent can get an outdated replica promoted (I5.4).
        let decision = &mut draft.decisions[instance];
        promotion.score = match promotion.node.zip(promotion.current_bid()) {
            _ if !decision.managed && decision.next_role == Role::Promoted => Score::INFINITY,
            Some((node, bid)) => {
                draft.tables[clone].score(node).filter(|_| bid >= Score::ZERO).unwrap_or(bid)
            }
            None => Score::MINUS_INFINITY,
        };
        decision.promotion = Some(Box::new(promotion));
    }
    draft.on_chain[clone] = true;
    let order = instances::sorted(draft, clone, &instances, |draft, instance| {
        Reverse((score_of(draft, instance), draft.decisions.highest_role(instance)))
    });
    draft.on_chain[clone] = false;
    let mut promoted_on = Vec::new();
    for &instance in &order {
        let result = check(draft, clone, settings, instance, &promoted_on);
        promoted_on.extend(result);
        if let Some(promotion) = &mut draft.decisions[instance].promotion {
            promotion.refusal = result.err();
        }
        // The members of a cloned group get their roles together (I5.6).
        for part in state.config.subtree(instance) {
            draft.decisions[part].next_role = match (result, draft.decisions[part].next_role) {
                (Ok(_), Role::Unknown) => Role::Promoted,
                (Ok(_), role) => role,
                _ if draft.decisions.members(part).any(|member| member.node.is_some()) => Role::Unpromoted,
                _ => Role::Stopped,
            };
        }
    }
    draft.decisions[clone].children = order;
}

fn score_of(draft: &Draft<'_>, instance: ResourceIdx) -> Option<Score> {
    draft.decisions[instance].promotion.as_ref().map(|promotion| promotion.score)
}

/// An instance's own claim to promotion: its agent score and the constraints on its promoted role (I5.1 and I5.2).
fn bid(draft: &mut Draft<'_>, agent: &mut AgentScores<'_>, instance: ResourceIdx) -> Promotion {
    if draft.decisions.highest_role(instance) == Role::Started {
        for part in draft.state.config.subtree(instance) {
            if draft.decisions[part].role == Role::Started {
                draft.decisions[part].role = Role::Unpromoted;
            }
        }
    }
    let mut promotion = Promotion::default();
    let Some(node) = draft.decisions.sole_node(instance) else { return promotion };
    let next_role = draft.decisions.highest_next_role(instance);
    let (reason, start) = match next_role {
        Role::Unknown | Role::Started => match agent.of_instance(draft, instance, node) {
            Some(score) => (ScoreReason::AgentScore, score),
            None => (ScoreReason::NoAgentScore, -1),
        },
        Role::Stopped | Role::Unpromoted => (ScoreReason::NextRole, Score::MINUS_INFINITY.value().into()),
        Role::Promoted => (ScoreReason::NextRole, draft.decisions[instance].priority),
    };
    draft.decisions[instance].priority = start;
    promotion.record(reason, start);
    for &index in
        [instance, agent.clone].iter().filter_map(|named| draft.locations.for_promotion.get(named)).flatten()
    {
        let priority = &mut draft.decisions[instance].priority;
        raise(priority, draft.constraints.locations[index].scores.get(node).unwrap_or_default());
        promotion.record(ScoreReason::Location(index), *priority);
    }
    for index in blend::followers(draft, instance, Direction::Outgoing) {
        apply_colocation(draft, instance, index);
        promotion.record(ScoreReason::Primary(index), draft.decisions[instance].priority);
    }
    if next_role == Role::Promoted {
        promotion.record(ScoreReason::NextRole, Score::INFINITY.value().into());
    }
    // L4.4 may have taken the node away.
    Promotion { node: draft.decisions.sole_node(instance), ..promotion }
}

fn raise(priority: &mut i64, amount: Score) {
    if amount != Score::ZERO {
        *priority = (Score::new(*priority) + amount).value().into();
    }
}

/// Applies a colocation to a decided instance or member (L4.8). Returns what it has added to the priority.
fn apply_colocation(draft: &mut Draft<'_>, target: ResourceIdx, index: ColocationIdx) -> Score {
    let resource = draft.state.resource(target);
    let amount = match resource.as_group() {
        None => follow::apply(draft, target, index),
        Some(group) if !group.colocated && draft.colocations[index].score == Score::INFINITY => {
            let id = &resource.id;
            draft.messages.error(format!(
                "Cannot perform mandatory colocation of group {id}, because its members are not colocated"
            ));
            Score::ZERO
        }
        Some(group) => {
            let members = resource.children.iter().take(if group.colocated { 1 } else { usize::MAX });
            members.fold(Score::ZERO, |sum, member| sum + apply_colocation(draft, *member, index))
        }
    };
    raise(&mut draft.decisions[target].priority, amount);
    amount
}

/// Turns the clone's table into promotion scores, with the bids, the dependents of the role, and tickets (I5.3).
fn add_bids(draft: &mut Draft<'_>, clone: ResourceIdx, bids: &[(ResourceIdx, Promotion)]) {
    draft.decisions[clone].has_bids = true;
    for (instance, promotion) in bids {
        if let Some((node, bid)) =
            promotion.node.zip(promotion.current_bid()).filter(|(_, bid)| *bid >= Score::ZERO)
        {
            draft.tables[clone].update(
                &NodeMap::single(node, bid),
                ScoreReason::Bid(*instance),
                |score, bid| score + bid,
            );
        }
    }
    for index in blend::followers(draft, clone, Direction::Incoming) {
        if draft.colocations[index].primary_role == Some(Role::Promoted) {
            blend::add_dependent(draft, clone, index, Mode { owner_on_chain: true, ..Mode::PROTECTIVE });
        }
    }
    for (index, ticket) in draft.constraints.tickets.enumerate() {
        if ticket.resource == clone && ticket.role == Some(Role::Promoted) && !ticket.permits() {
            draft.tables.ban_everywhere(draft.state, clone, ScoreReason::PromotionTicket(index));
        }
    }
}

/// The node on which the instance may be promoted, given the promotions so far (I5.5).
fn check(
    draft: &Draft<'_>,
    clone: ResourceIdx,
    settings: CloneSettings,
    instance: ResourceIdx,
    promoted_on: &[NodeIdx],
) -> Result<NodeIdx, Refusal> {
    let (config, decisions) = (&draft.state.config, &draft.decisions);
    let require = |condition: bool, refusal| if condition { Ok(()) } else { Err(refusal) };
    let node = decisions.sole_node(instance).ok_or(Refusal::NotPlaced)?;
    require(
        permits(score_of(draft, instance)) && draft.tables[clone].score(node).is_some(),
        Refusal::NegativeScore,
    )?;
    require(
        promoted_on.len() < settings.promoted_max as usize || !decisions[clone].managed,
        Refusal::PromotedMax,
    )?;
    let is_frozen = !config.options.has_quorum && config.options.no_quorum_policy == QuorumPolicy::Freeze;
    require(!is_frozen || decisions[instance].role == Role::Promoted, Refusal::NoQuorum)?;
    let is_hosted = config.node_launcher(node).is_none_or(|launcher| decisions[launcher].node.is_some());
    let promoted_here = promoted_on.iter().filter(|other| **other == node).count();
    for part in config.subtree(instance) {
        require(decisions.sole_node(part).is_some(), Refusal::NotPlaced)?;
        if decisions[part].managed {
            require(decisions[part].priority >= 0, Refusal::NegativeScore)?;
            require(draft.nodes.available().get(node) && is_hosted, Refusal::NodeUnavailable)?;
            require(promoted_here < settings.promoted_node_max as usize, Refusal::PromotedNodeMax)?;
        } else {
            require(decisions.highest_role(part) == Role::Promoted, Refusal::Unmanaged)?;
        }
    }
    Ok(node)
}
