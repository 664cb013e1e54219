//! Tracks which configuration each member has on disk, so that a change is acknowledged only when it is durable.
//!
//! After a membership change, the DC of a quorate partition asks for reports as soon as all members have the same copy.
//! Each member then reports every write. See `docs/reference/cib.md`.

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use pacemaker_wire::own::cib::DiskReport;

use crate::version::Epochs;

/// The configuration on a node's disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Kept {
    pub epochs: Epochs,
}

/// The group's phase under its current membership.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The members have changed, and no DC has asked for reports since.
    Open,
    /// Our request for reports is in flight.
    Asked,
    /// The members have quorum and the same copy.
    Quorate,
    /// A member runs upstream Pacemaker, which sends no reports.
    Mixed,
}

/// The members' disks, as this node knows them.
#[derive(Debug)]
pub struct Disks {
    /// The number of nodes in this node's corosync.conf.
    configured: usize,
    members: BTreeSet<NodeId>,
    phase: Phase,
    kept: BTreeMap<NodeId, Kept>,
}

impl Disks {
    pub fn new(configured: usize) -> Disks {
        Disks { configured, members: BTreeSet::new(), phase: Phase::Open, kept: BTreeMap::new() }
    }

    pub fn members(&self) -> &BTreeSet<NodeId> {
        &self.members
    }

    pub fn set_configured(&mut self, nodes: usize) {
        self.configured = nodes;
    }

    /// Handles a membership change.
    pub fn handle_members(&mut self, nodes: &[NodeId]) {
        let before = std::mem::replace(&mut self.members, nodes.iter().copied().collect());
        if before != self.members {
            self.phase = Phase::Open;
            self.kept.clear();
        }
    }

    /// Whether the DC should ask for reports.
    pub fn is_open(&self) -> bool {
        self.phase == Phase::Open
    }

    pub fn asked(&mut self) {
        self.phase = Phase::Asked;
    }

    /// A request for reports could not be honoured, so a new one is needed.
    pub fn reopen(&mut self) {
        if self.phase != Phase::Mixed {
            self.phase = Phase::Open;
        }
    }

    pub fn begin_quorate(&mut self) {
        self.kept.clear();
        self.phase = Phase::Quorate;
    }

    pub fn begin_mixed(&mut self) {
        self.phase = Phase::Mixed;
    }

    pub fn is_mixed(&self) -> bool {
        self.phase == Phase::Mixed
    }

    pub fn is_quorate(&self) -> bool {
        self.phase == Phase::Quorate
    }

    /// Whether all configured nodes receive the changes that are made now.
    pub fn is_whole(&self) -> bool {
        self.is_quorate() && self.members.len() >= self.configured
    }

    /// The text of this node's report, if any member needs it.
    pub fn report(&self, kept: Kept) -> Option<DiskReport> {
        (!self.is_mixed()).then_some(DiskReport { epochs: kept.epochs })
    }

    /// Records a node's report.
    pub fn hear(&mut self, node: NodeId, kept: Kept) {
        if self.members.contains(&node) {
            self.kept.insert(node, kept);
        }
    }

    /// Whether a configuration is on the disks of most configured nodes, or of all members if they are fewer.
    pub fn is_kept(&self, epochs: Epochs) -> bool {
        let needed = self.members.len().min(self.configured / 2 + 1);
        self.is_mixed() || (self.is_quorate() && self.count_with(epochs) >= needed)
    }

    /// Whether a configuration is on the disks of all configured nodes.
    pub fn is_everywhere(&self, epochs: Epochs) -> bool {
        self.is_whole() && self.count_with(epochs) == self.members.len()
    }

    fn count_with(&self, epochs: Epochs) -> usize {
        self.kept.values().filter(|kept| kept.epochs >= epochs).count()
    }
}

#[cfg(test)]
mod tests {
    use pacemaker_wire::own::Value;

    use super::*;

    #[test]
    fn a_change_needs_most_configured_nodes_or_all_members() {
        for (configured, members, needed) in [(3, 3, 2), (3, 2, 2), (4, 4, 3), (4, 2, 2), (2, 1, 1)] {
            let mut disks = Disks::new(configured);
            disks.handle_members(&(1..=members).map(NodeId).collect::<Vec<_>>());
            disks.begin_quorate();
            disks.hear(NodeId(9), Kept { epochs: (0, 7) });

            for node in 1..=needed {
                assert!(!disks.is_kept((0, 7)));
                disks.hear(NodeId(node), Kept { epochs: (0, 7) });
            }
            assert!(disks.is_kept((0, 7)) && !disks.is_kept((0, 8)) && !disks.is_everywhere((0, 7)));
        }
    }

    #[test]
    fn reports_have_the_format_of_the_previous_release() {
        let kept = Kept { epochs: (1, 9) };
        let mut disks = Disks::new(2);
        disks.begin_quorate();
        assert_eq!(disks.report(kept).unwrap().encode(), "0 0 1 9");

        assert_eq!(DiskReport::decode("5 3 1 9").unwrap().epochs, kept.epochs);
        for wrong in ["", "3", "3 9 0", "3 3 0 x", "3 3 0 5000000000"] {
            assert_eq!(DiskReport::decode(wrong), None, "{wrong}");
        }
    }
}
