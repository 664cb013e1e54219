//! Score tables (S1). A score cannot change without a reason, so a table always accounts for its scores.

use std::ops::{Index, IndexMut, Range};

use base::Score;

use crate::constraints::{ColocationIdx, Discovery, LocationIdx, TicketConstraintIdx};
use crate::ids::{Idx, IndexVec};
use crate::node_map::{NodeMap, NodeMask, Scores};
use crate::observed::HistoryReason;
use crate::{ClusterState, NodeIdx, ResourceIdx};

/// Why a score has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScoreReason {
    /// The node's base score (S2).
    Base,
    /// A bundle node runs the instance of its replica and nothing else (S2.3, I6.2, I6.3).
    BundleNode,
    History(HistoryReason),
    /// A ticket that the resource needs is not granted, or is in standby (S6.2).
    Ticket(TicketConstraintIdx),
    /// The same for a ticket that only the promoted role needs (S6.3).
    PromotionTicket(TicketConstraintIdx),
    /// The resource is locked to another node, which was shut down (S7.3).
    ShutdownLock,
    Location(LocationIdx),
    /// The node's health attributes (S5.2).
    Health,
    /// The resource is active on the node (S4.1).
    Stickiness,
    /// This primitive has reached its migration threshold (F3.2).
    Threshold(ResourceIdx),
    /// Constraints with `resource-discovery=exclusive` name only other nodes (S8.2).
    ExclusiveDiscovery,
    /// Connections, their launchers and fence devices cannot run on remote or guest nodes (S9.1).
    NeedsClusterNode,
    /// It runs inside the node of this connection (S9.2).
    InsideNode(ResourceIdx),
    /// The placement of the colocation's primary (L3, L4).
    Primary(ColocationIdx),
    /// The preferences of the colocation's dependent and of its followers (L5).
    Dependent {
        colocation: ColocationIdx,
        /// The resource among those whose ban from the node is inherited.
        banned: Option<ResourceIdx>,
    },
    /// The next role rules out running (P3.3) or promotion (I5.1).
    NextRole,
    /// The node has too little capacity left (P5.4).
    Capacity,
    /// Instances may not use a node that is not available (I3.1).
    NodeUnavailable,
    /// This clone or bundle has no score or a negative one on the node (I3.1).
    ParentExcluded(ResourceIdx),
    /// The node has, or is reserved for, as many instances as it may have (I3.1).
    NodeLimit,
    /// The clone or bundle already has as many instances as it may have (I3.5).
    TotalLimit,
    /// The agent's promotion score (I4).
    AgentScore,
    /// The agent has set no promotion score that counts (I4.2, I5.1).
    NoAgentScore,
    /// The bid of this instance for promotion (I5.3).
    Bid(ResourceIdx),
}

/// One change of a score. `None` means that the node is absent from the table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ScoreStep {
    pub reason: ScoreReason,
    pub from: Option<Score>,
    pub to: Option<Score>,
}

/// A step that neighbouring nodes share.
#[derive(Debug, Clone)]
struct Change {
    nodes: Range<u32>,
    to: Option<Score>,
    reason: ScoreReason,
}

#[derive(Debug, Clone, Default)]
pub struct ScoreTable {
    scores: Scores,
    changes: Vec<Change>,
    /// How many of the changes precede the first decision.
    initial_changes: usize,
    /// For an absent node, the mode that its entry would start with.
    pub(super) discovery: NodeMap<Discovery>,
    pub(super) has_exclusive_discovery: bool,
}

impl ScoreTable {
    pub fn scores(&self) -> &Scores {
        &self.scores
    }

    pub fn score(&self, node: NodeIdx) -> Option<Score> {
        self.scores.get(node)
    }

    /// The nodes that have an entry, by ascending index.
    pub fn nodes(&self) -> impl Iterator<Item = NodeIdx> {
        self.scores.entries().map(|(node, _)| node)
    }

    /// Whether the node had an entry before the first decision.
    pub fn was_allowed(&self, node: NodeIdx) -> bool {
        self.changes[..self.initial_changes]
            .iter()
            .any(|change| change.nodes.contains(&(node.index() as u32)))
    }

    pub fn discovery(&self, node: NodeIdx) -> Discovery {
        self.discovery.get(node)
    }

    /// The steps that lead to the node's score.
    pub fn steps(&self, node: NodeIdx) -> impl Iterator<Item = ScoreStep> {
        let changes = self.changes.iter().filter(move |change| change.nodes.contains(&(node.index() as u32)));
        changes.scan(None, |score, &Change { to, reason, .. }| {
            Some(ScoreStep { reason, from: std::mem::replace(score, to), to })
        })
    }

    /// Computes each score, and the reason for it, from the present score and the node's value in `values`.
    pub(super) fn revise<T: Copy + Default>(
        &mut self,
        values: &NodeMap<T>,
        revise: impl Fn(Option<Score>, T) -> (Option<Score>, ScoreReason),
    ) {
        let count = self.changes.len();
        for (nodes, from, value) in self.scores.zip(values) {
            let (to, reason) = revise(from, value);
            if to != from {
                self.changes.push(Change { nodes, to, reason });
            }
        }
        if self.changes.len() > count {
            self.scores = self.scores.combine(values, |from, value| revise(from, value).0);
        }
    }

    /// Changes the existing entries.
    pub(super) fn update<T: Copy + Default>(
        &mut self,
        values: &NodeMap<T>,
        reason: ScoreReason,
        update: impl Fn(Score, T) -> Score,
    ) {
        self.revise(values, |score, value| (score.map(|score| update(score, value)), reason));
    }

    pub(super) fn replace(&mut self, scores: &Scores, reason: ScoreReason) {
        self.revise(scores, |_, score| (score, reason));
    }

    /// Adds scores, and creates the entries that are missing.
    pub(super) fn add(&mut self, amounts: &Scores, reason: ScoreReason) {
        self.revise(amounts, |score, amount| (sum(score, amount), reason));
    }

    /// Sets the existing entries for these nodes to `-INFINITY`.
    pub(super) fn exclude(&mut self, nodes: &NodeMask, reason: ScoreReason) {
        self.update(nodes, reason, |score, excluded| if excluded { Score::MINUS_INFINITY } else { score });
    }

    /// Sets the existing entries for all other nodes to `-INFINITY`.
    pub(super) fn confine(&mut self, nodes: &NodeMask, reason: ScoreReason) {
        self.update(nodes, reason, |score, kept| if kept { score } else { Score::MINUS_INFINITY });
    }
}

/// The sum of two scores, of which either may be missing.
pub(super) fn sum(score: Option<Score>, amount: Option<Score>) -> Option<Score> {
    amount.map(|amount| score.unwrap_or_default() + amount).or(score)
}

/// The tables of all resources.
#[derive(Debug, Clone)]
pub struct ScoreTables {
    tables: IndexVec<ResourceIdx, ScoreTable>,
    /// The tables that may have changed since [`ScoreTables::drain_modified`].
    modified: Vec<ResourceIdx>,
}

impl ScoreTables {
    pub(super) fn filled(table: ScoreTable, count: usize) -> ScoreTables {
        ScoreTables { tables: IndexVec::filled(table, count), modified: Vec::new() }
    }

    /// Adds a score on one node to a resource and all its descendants (S1.3).
    pub(super) fn give(
        &mut self,
        state: &ClusterState,
        resource: ResourceIdx,
        node: NodeIdx,
        score: Score,
        reason: ScoreReason,
    ) {
        for part in state.config.subtree(resource) {
            if self[part].score(node).is_none() && score != Score::MINUS_INFINITY {
                self[part]
                    .add(&Scores::single(node, Some(state.node_state(node).base_score)), ScoreReason::Base);
            }
            self[part].add(&Scores::single(node, Some(score)), reason);
        }
    }

    pub(super) fn ban(
        &mut self,
        state: &ClusterState,
        resource: ResourceIdx,
        nodes: &NodeMask,
        reason: ScoreReason,
    ) {
        let bans = nodes.map(|banned| banned.then_some(Score::MINUS_INFINITY));
        for part in state.config.subtree(resource) {
            self[part].add(&bans, reason);
        }
    }

    pub(super) fn ban_everywhere(
        &mut self,
        state: &ClusterState,
        resource: ResourceIdx,
        reason: ScoreReason,
    ) {
        self.ban(state, resource, &NodeMask::uniform(state.config.nodes.len(), true), reason);
    }

    pub(super) fn begin_placement(&mut self) {
        self.modified.clear();
        for resource in self.tables.indices() {
            self.tables[resource].initial_changes = self.tables[resource].changes.len();
        }
    }

    pub(super) fn drain_modified(&mut self) -> impl Iterator<Item = ResourceIdx> {
        self.modified.drain(..)
    }
}

impl Index<ResourceIdx> for ScoreTables {
    type Output = ScoreTable;

    fn index(&self, resource: ResourceIdx) -> &ScoreTable {
        &self.tables[resource]
    }
}

impl IndexMut<ResourceIdx> for ScoreTables {
    fn index_mut(&mut self, resource: ResourceIdx) -> &mut ScoreTable {
        self.modified.push(resource);
        &mut self.tables[resource]
    }
}
