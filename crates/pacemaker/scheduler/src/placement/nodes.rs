//! The nodes during placement: which are available, how full they are, and how they rank (P4).

use std::cmp::{Ordering, Reverse};

use base::Score;
use cib_model::text::{Table, merge_sort};

use super::{Amounts, hash_order, permits};
use crate::config::PlacementStrategy;
use crate::ids::IndexVec;
use crate::node_map::{NodeMask, Scores, nodes_in};
use crate::{ClusterState, NodeIdx};

/// The facts about a node that placement can revise (S6.2, P3.7).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NodeStatus {
    pub online: bool,
    pub unclean: bool,
    pub shutting_down: bool,
}

impl NodeStatus {
    fn is_available(self, state: &ClusterState, node: NodeIdx) -> bool {
        let observed = state.node_state(node);
        self.online && !self.unclean && !self.shutting_down && !observed.standby && !observed.maintenance
    }
}

#[derive(Debug, Clone)]
pub(super) struct Nodes {
    status: IndexVec<NodeIdx, NodeStatus>,
    available: NodeMask,
    loads: IndexVec<NodeIdx, u32>,
    capacities: IndexVec<NodeIdx, Amounts>,
    /// The position of each name in byte order.
    name_ranks: IndexVec<NodeIdx, u32>,
}

impl Nodes {
    pub fn new(state: &ClusterState) -> Nodes {
        let observed = state.observed.nodes.iter();
        let status: IndexVec<_, _> = observed
            .map(|node| NodeStatus {
                online: node.online,
                unclean: node.unclean,
                shutting_down: node.shutting_down,
            })
            .collect();
        let mut by_name = state.config.node_order.clone();
        by_name.sort_by_key(|node| state.node_name(*node));
        let mut name_ranks = IndexVec::filled(0, status.len());
        for (rank, node) in (0..).zip(by_name) {
            name_ranks[node] = rank;
        }
        Nodes {
            available: status.enumerate().map(|(node, status)| status.is_available(state, node)).collect(),
            loads: IndexVec::filled(0, status.len()),
            capacities: state.observed.nodes.iter().map(|node| Amounts::of(&node.capacity)).collect(),
            name_ranks,
            status,
        }
    }

    pub fn status(&self, node: NodeIdx) -> NodeStatus {
        self.status[node]
    }

    pub fn set_status(&mut self, state: &ClusterState, node: NodeIdx, status: NodeStatus) {
        self.status[node] = status;
        self.available.set(node, status.is_available(state, node));
    }

    pub fn available(&self) -> &NodeMask {
        &self.available
    }

    pub fn is_eligible(&self, scores: &Scores, node: NodeIdx) -> bool {
        self.available.get(node) && permits(scores.get(node))
    }

    pub fn any_eligible(&self, scores: &Scores) -> bool {
        scores.zip(&self.available).any(|(_, score, available)| available && permits(score))
    }

    /// Whether more than one node is eligible.
    pub fn has_choice(&self, scores: &Scores) -> bool {
        let eligible =
            scores.zip(&self.available).filter(|(_, score, available)| *available && permits(*score));
        eligible.flat_map(|(run, _, _)| run).nth(1).is_some()
    }

    pub fn capacity(&self, node: NodeIdx) -> &Amounts {
        &self.capacities[node]
    }

    pub fn occupy(&mut self, node: NodeIdx, utilization: &Table) {
        self.loads[node] += 1;
        self.capacities[node].subtract(utilization);
    }

    pub fn release(&mut self, node: NodeIdx, utilization: &Table) {
        self.loads[node] -= 1;
        self.capacities[node].add(utilization);
    }

    /// The first node of [`Nodes::ranked`].
    pub fn best(&self, state: &ClusterState, scores: &Scores, current: Option<NodeIdx>) -> Option<NodeIdx> {
        let strategy = state.config.options.placement_strategy;
        if strategy == PlacementStrategy::Balanced {
            return self.ranked(state, scores, current).first().copied();
        }
        let runs = || {
            scores.zip(&self.available).map(|(run, score, available)| (run, ranking_score(score, available)))
        };
        let highest = runs().filter_map(|(_, score)| score).max()?;
        let candidates =
            runs().filter(|(_, score)| *score == Some(highest)).flat_map(|(run, _)| nodes_in(run));
        candidates.min_by_key(|node| self.tie_break(strategy, *node, current))
    }

    /// The nodes of a table, best first (P4.1, P4.3).
    pub fn ranked(&self, state: &ClusterState, scores: &Scores, current: Option<NodeIdx>) -> Vec<NodeIdx> {
        let nodes = match state.config.options.placement_strategy {
            PlacementStrategy::Balanced => in_hash_order(state, scores).into_iter().rev().collect(),
            _ => scores.entries().map(|(node, _)| node).collect(),
        };
        self.sorted(state, nodes, scores, current)
    }

    pub fn sorted(
        &self,
        state: &ClusterState,
        nodes: Vec<NodeIdx>,
        scores: &Scores,
        current: Option<NodeIdx>,
    ) -> Vec<NodeIdx> {
        let strategy = state.config.options.placement_strategy;
        let with_score = |node| (Reverse(ranking_score(scores.get(node), self.available.get(node))), node);
        let mut nodes: Vec<_> = nodes.into_iter().map(with_score).collect();
        merge_sort(&mut nodes, &mut |(a_score, a), (b_score, b)| {
            let by_capacity = || match strategy {
                PlacementStrategy::Balanced => self.capacities[b].compare(&self.capacities[a]),
                _ => Ordering::Equal,
            };
            let by_rest = || self.tie_break(strategy, a, current).cmp(&self.tie_break(strategy, b, current));
            a_score.cmp(&b_score).then_with(by_capacity).then_with(by_rest)
        });
        nodes.into_iter().map(|(_, node)| node).collect()
    }

    fn tie_break(
        &self,
        strategy: PlacementStrategy,
        node: NodeIdx,
        current: Option<NodeIdx>,
    ) -> (u32, bool, u32) {
        match strategy {
            PlacementStrategy::Minimal => (0, false, self.name_ranks[node]),
            _ => (self.loads[node], Some(node) != current, self.name_ranks[node]),
        }
    }
}

fn ranking_score(score: Option<Score>, available: bool) -> Option<Score> {
    score.map(|score| if available { score } else { Score::MINUS_INFINITY })
}

/// The nodes of a table (T3.3).
pub(super) fn in_hash_order(state: &ClusterState, scores: &Scores) -> Vec<NodeIdx> {
    let present = state.config.node_order.iter().filter(|node| scores.get(**node).is_some());
    hash_order(present.map(|node| (state.node(*node).id.as_str(), *node)))
}
