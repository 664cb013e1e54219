//! Terms of a group of CIB managers: tracks which nodes have agreed to a new term, and each node's on-disk state.
//!
//! Every CIB manager sees the same messages in the same order and counts independently; see `docs/reference/cib.md`.

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;

use crate::generation::Epochs;

/// A node's on-disk state, as last reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Kept {
    /// The newest term that it has agreed to.
    pub promised: u64,
    /// The term of its configuration. Epochs of different terms are not comparable.
    pub term: u64,
    pub epochs: Epochs,
}

impl Kept {
    pub fn to_text(self) -> String {
        let Kept { promised, term, epochs: (admin_epoch, epoch) } = self;
        format!("{promised} {term} {admin_epoch} {epoch}")
    }

    pub fn parse(text: &str) -> Option<Kept> {
        let mut words = text.split(' ');
        let mut next = || words.next()?.parse::<u64>().ok();
        let promised = next()?;
        let term = next()?;
        let epochs = (u32::try_from(next()?).ok()?, u32::try_from(next()?).ok()?);
        Some(Kept { promised, term, epochs })
    }
}

/// The group's phase under its current membership.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The members have changed, and no term has begun since.
    Open,
    /// Waits until more than half of the nodes have agreed.
    Proposed(u64),
    /// This term has begun.
    Begun(u64),
    /// Quorate without a majority of the nodes.
    Minor,
    /// A member runs upstream Pacemaker, so there are no terms.
    Mixed,
}

/// The members' agreement, as this node knows it.
#[derive(Debug)]
pub struct Terms {
    /// The number of nodes in this node's corosync.conf.
    configured: usize,
    /// The number of nodes that the current phase counts. It comes with the DC's request, so that all members use one
    /// majority although each reads a changed node list at another time.
    counted: usize,
    members: BTreeSet<NodeId>,
    phase: Phase,
    /// Our request for a term is in flight.
    is_asked: bool,
    kept: BTreeMap<NodeId, Kept>,
    highest_promise: u64,
}

fn majority_of(nodes: usize) -> usize {
    nodes / 2 + 1
}

impl Terms {
    pub fn new(configured: usize) -> Terms {
        Terms {
            configured,
            counted: configured,
            members: BTreeSet::new(),
            phase: Phase::Open,
            is_asked: false,
            kept: BTreeMap::new(),
            highest_promise: 0,
        }
    }

    /// The highest term that any node has promised.
    pub fn highest_promise(&self) -> u64 {
        self.highest_promise
    }

    pub fn members(&self) -> &BTreeSet<NodeId> {
        &self.members
    }

    pub fn configured(&self) -> usize {
        self.configured
    }

    /// The node list has changed. It takes effect with the next term.
    pub fn set_configured(&mut self, nodes: usize) {
        self.configured = nodes;
    }

    /// Takes the number of nodes from a request for a term. Earlier versions send none.
    pub fn count(&mut self, nodes: Option<usize>) {
        self.counted = nodes.unwrap_or(self.configured);
    }

    fn majority(&self) -> usize {
        majority_of(self.counted)
    }

    /// Handles a membership change.
    pub fn handle_members(&mut self, nodes: &[NodeId]) {
        let before = std::mem::replace(&mut self.members, nodes.iter().copied().collect());
        if before != self.members {
            self.phase = Phase::Open;
            self.is_asked = false;
            self.kept.clear();
        }
    }

    /// Whether a new term should be requested.
    pub fn is_open(&self) -> bool {
        let is_outdated = self.counted != self.configured && self.phase != Phase::Mixed;
        (self.phase == Phase::Open || is_outdated) && !self.is_asked
    }

    pub fn has_majority(&self) -> bool {
        self.members.len() >= majority_of(self.configured)
    }

    pub fn asked(&mut self) {
        self.is_asked = true;
    }

    /// A term request could not be honoured, or the state that the term began with is gone: a new request is needed.
    pub fn reopen(&mut self) {
        self.is_asked = false;
        if self.phase != Phase::Mixed {
            self.phase = Phase::Open;
        }
    }

    pub fn propose(&mut self, term: u64) {
        self.is_asked = false;
        self.kept.clear();
        self.phase = Phase::Proposed(term);
    }

    pub fn begin_minor(&mut self) {
        self.is_asked = false;
        self.kept.clear();
        self.phase = Phase::Minor;
    }

    pub fn begin_mixed(&mut self) {
        self.is_asked = false;
        self.phase = Phase::Mixed;
    }

    pub fn is_mixed(&self) -> bool {
        self.phase == Phase::Mixed
    }

    /// The current term, if one has begun. Changes made during it reach a majority of the nodes.
    pub fn begun(&self) -> Option<u64> {
        if let Phase::Begun(term) = self.phase { Some(term) } else { None }
    }

    pub fn is_minor(&self) -> bool {
        self.phase == Phase::Minor
    }

    /// Records a node's on-disk state. Returns the term that begins as a result.
    pub fn hear(&mut self, node: NodeId, kept: Kept) -> Option<u64> {
        self.highest_promise = self.highest_promise.max(kept.promised);
        if self.members.contains(&node) {
            self.kept.insert(node, kept);
        }
        let Phase::Proposed(term) = self.phase else { return None };
        if kept.promised > term {
            // That node has agreed to a newer term, which may have begun elsewhere: ours must be newer still.
            self.phase = Phase::Open;
            return None;
        }
        let agreed = self.kept.values().filter(|kept| kept.promised >= term).count();
        if agreed < self.majority() {
            return None;
        }
        self.phase = Phase::Begun(term);
        Some(term)
    }

    /// Whether a configuration is on enough disks that every later quorum includes it.
    pub fn is_kept(&self, epochs: Epochs) -> bool {
        let (term, needed) = match self.phase {
            Phase::Open | Phase::Proposed(_) => return false,
            Phase::Mixed => return true,
            Phase::Begun(term) => (term, self.majority()),
            Phase::Minor => (0, self.members.len()),
        };
        self.kept.values().filter(|kept| kept.term >= term && kept.epochs >= epochs).count() >= needed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kept(promised: u64, epoch: u32) -> Kept {
        Kept { promised, term: 0, epochs: (0, epoch) }
    }

    #[test]
    fn a_term_begins_when_more_than_half_have_agreed() {
        let mut terms = Terms::new(3);
        terms.handle_members(&[NodeId(1), NodeId(2)]);
        terms.propose(4);
        assert_eq!(terms.hear(NodeId(1), kept(4, 7)), None);
        assert_eq!(terms.hear(NodeId(3), kept(4, 7)), None, "not a member");
        assert_eq!(terms.hear(NodeId(2), kept(3, 7)), None, "agreed to an older one");
        assert!(!terms.is_kept((0, 7)));
        assert_eq!(terms.hear(NodeId(2), kept(4, 7)), Some(4));
        assert!(!terms.is_kept((0, 7)), "a copy of an older term may have other changes");
        for node in [1, 2] {
            assert!(!terms.is_kept((0, 7)));
            terms.hear(NodeId(node), Kept { term: 4, ..kept(4, 7) });
        }
        assert!(terms.is_kept((0, 7)) && !terms.is_kept((0, 8)));
        terms.handle_members(&[NodeId(1)]);
        assert!(terms.begun().is_none() && !terms.is_kept((0, 7)));
    }

    #[test]
    fn a_newer_promise_ends_a_proposal() {
        let mut terms = Terms::new(3);
        terms.handle_members(&[NodeId(1), NodeId(2)]);
        terms.propose(4);
        terms.hear(NodeId(1), kept(4, 7));
        assert_eq!(terms.hear(NodeId(2), kept(9, 7)), None);
        assert!(terms.is_open());
        assert_eq!(terms.highest_promise(), 9);
    }

    #[test]
    fn a_minor_quorum_needs_all_members() {
        let mut terms = Terms::new(4);
        terms.handle_members(&[NodeId(1), NodeId(2)]);
        assert!(!terms.has_majority());
        terms.begin_minor();
        terms.hear(NodeId(1), kept(0, 5));
        assert!(!terms.is_kept((0, 5)));
        terms.hear(NodeId(2), kept(0, 5));
        assert!(terms.is_kept((0, 5)));
    }

    #[test]
    fn texts() {
        assert_eq!(Kept::parse(&kept(3, 9).to_text()), Some(kept(3, 9)));
        for wrong in ["", "3", "3 9 0", "x 3 0 9", "3 3 0 x", "3 3 0 5000000000"] {
            assert_eq!(Kept::parse(wrong), None, "{wrong}");
        }
    }
}
