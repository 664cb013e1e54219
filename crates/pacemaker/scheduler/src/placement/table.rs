//! Score tables. A score cannot change without a reason, so a table always accounts for its scores.

use std::ops::Range;

use base::Score;

use crate::constraints::{ColocationIdx, LocationIdx, TicketConstraintIdx};
use crate::ids::Idx;
use crate::node_map::{NodeMap, NodeMask, Scores};
use crate::observed::BanReason;
use crate::{NodeIdx, ResourceIdx};

/// Why a score has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScoreReason {
    /// The node is allowed by default.
    Base,
    /// A bundle node runs the instance of its replica and nothing else.
    BundleNode,
    History(BanReason),
    /// The resource is no longer configured.
    Removed,
    /// The resource is unmanaged, and active on the node.
    Unmanaged,
    /// A ticket that the resource needs is not granted, or is in standby.
    Ticket(TicketConstraintIdx),
    /// The same for a ticket that only the promoted role needs.
    PromotionTicket(TicketConstraintIdx),
    /// The resource is locked to another node, which was shut down.
    ShutdownLock,
    Location(LocationIdx),
    /// The node's health attributes.
    Health,
    /// The whole clone or bundle has a finite negative score on the node, which therefore offers no seat.
    Avoided,
    /// The resource is active on the node.
    Stickiness,
    /// Constraints with `resource-discovery=exclusive` name only other nodes.
    ExclusiveDiscovery,
    /// Connections, their launchers and fence devices cannot run on remote or guest nodes.
    NeedsClusterNode,
    /// It runs inside the node of this connection.
    InsideNode(ResourceIdx),
    /// The placement of the colocation's primary.
    Primary(ColocationIdx),
    /// The preferences of the colocation's dependent and of its followers.
    Dependent {
        colocation: ColocationIdx,
        /// The colocation whose dependent has the preferences. It differs from `colocation` for an indirect follower.
        last: ColocationIdx,
        /// The resource among those whose ban from the node is inherited.
        banned: Option<ResourceIdx>,
    },
    /// The resource is interleaved with this clone or bundle and ordered after it, but it has no instance on the node
    /// that is complete, is not blocked, and has the role that the ordering names.
    Prerequisite(ResourceIdx),
    /// `target-role` or a failure rules out the role.
    RoleLimit,
    /// The node has too little capacity left.
    Capacity,
    NodeUnavailable,
    /// The node has as many instances as it may have.
    NodeLimit,
    /// The clone or bundle already has as many instances as it may have.
    TotalLimit,
    /// The agent's promotion score.
    AgentScore,
    /// The agent has set no promotion score that counts.
    NoAgentScore,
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

    /// The steps that lead to the node's score.
    pub fn steps(&self, node: NodeIdx) -> impl Iterator<Item = ScoreStep> {
        let changes = self.changes.iter().filter(move |change| change.nodes.contains(&(node.index() as u32)));
        changes.scan(None, |score, &Change { to, reason, .. }| {
            Some(ScoreStep { reason, from: std::mem::replace(score, to), to })
        })
    }

    pub(crate) fn has_reason(&self, node: NodeIdx, reason: ScoreReason) -> bool {
        self.steps(node).any(|step| step.reason == reason)
    }

    /// The scores of only these nodes.
    pub(super) fn scores_on(&self, nodes: &NodeMask) -> Scores {
        self.scores.combine(nodes, |score, is_listed| score.filter(|_| is_listed))
    }

    /// The nodes that no negative score rules out.
    pub(super) fn domain(&self) -> NodeMask {
        self.scores.map(|score| score >= Some(Score::ZERO))
    }

    /// Adds scores to the existing entries.
    pub(super) fn adjust(&mut self, amounts: &Scores, reason: ScoreReason) {
        self.update(amounts, reason, |score, amount| score + amount.unwrap_or_default());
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
