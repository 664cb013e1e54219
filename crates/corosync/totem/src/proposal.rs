//! A node's proposal for the next ring. Proposals only grow when they merge, so nodes that hear each other reach equal ones.

use std::collections::BTreeSet;

use base::NodeId;

use crate::wire::Join;

pub(crate) type Nodes = BTreeSet<NodeId>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Proposal {
    /// Every node that is considered.
    pub(crate) candidates: Nodes,
    /// The nodes that are excluded nevertheless.
    pub(crate) failed: Nodes,
}

impl Proposal {
    pub(crate) fn including(nodes: impl IntoIterator<Item = NodeId>) -> Self {
        Self { candidates: nodes.into_iter().collect(), failed: Nodes::new() }
    }

    pub(crate) fn excluding(nodes: impl IntoIterator<Item = NodeId>) -> Self {
        Self { candidates: Nodes::new(), failed: nodes.into_iter().collect() }
    }

    pub(crate) fn from_join(join: &Join) -> Self {
        Self {
            candidates: join.proc.iter().copied().collect(),
            failed: join.failed.iter().copied().collect(),
        }
    }

    pub(crate) fn to_join(&self, sender: NodeId, ring_seq: u64) -> Join {
        let list = |nodes: &Nodes| nodes.iter().copied().collect();
        Join { system_from: sender, ring_seq, proc: list(&self.candidates), failed: list(&self.failed) }
    }

    /// The members of the proposed ring, in the order in which the token would visit them.
    pub(crate) fn members(&self) -> impl Iterator<Item = NodeId> {
        self.candidates.difference(&self.failed).copied()
    }

    /// Whether merging `other` would change nothing.
    pub(crate) fn covers(&self, other: &Self) -> bool {
        other.candidates.is_subset(&self.candidates) && other.failed.is_subset(&self.failed)
    }

    pub(crate) fn merged(&self, other: &Self) -> Self {
        Self { candidates: &self.candidates | &other.candidates, failed: &self.failed | &other.failed }
    }

    /// The part of `sender`'s proposal that `me`, in a ring of `members`, can adopt.
    pub(crate) fn adoptable(mut self, sender: NodeId, me: NodeId, members: &Nodes) -> Self {
        if self.failed.contains(&me) {
            // The two cannot share a ring, so the sender's other verdicts concern a different one.
            self.failed = Nodes::from([sender]);
        } else if !members.contains(&sender) {
            // An outsider with a bad link must not split a working ring.
            self.failed.clear();
        }
        self
    }
}
