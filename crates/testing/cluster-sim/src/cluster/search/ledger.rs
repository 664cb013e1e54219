//! Which nodes may be fenced. This follows from what really happened, and never from the CIB or a controller.

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use xml::Document;

use crate::cluster::Cluster;
use crate::cluster::configuration::{name, number};

/// What has happened to a node since it was last a healthy member of a settled cluster.
#[derive(Debug)]
enum Record {
    Faulty,
    /// It was stopped cleanly, fenced or confirmed down. Upstream leaves it alone while one of the witnesses remains.
    Down {
        witnesses: BTreeSet<NodeId>,
    },
}

#[derive(Debug, Default)]
pub(in crate::cluster) struct Ledger {
    records: BTreeMap<NodeId, Record>,
    /// Nodes that the administrator has asked to fence.
    requested: BTreeSet<NodeId>,
    /// The node that last ordered an executor to fence a target, by executor and target.
    coordinators: BTreeMap<(NodeId, NodeId), NodeId>,
}

impl Ledger {
    pub(super) fn note_fault(&mut self, id: NodeId) {
        self.set(id, Record::Faulty);
    }

    pub(super) fn note_request(&mut self, id: NodeId) {
        self.requested.insert(id);
    }

    /// These nodes have settled in one partition, so they are healthy and share what they know.
    pub(super) fn note_settled(&mut self, members: &BTreeSet<NodeId>) {
        self.requested.clear();
        self.records.retain(|id, _| !members.contains(id));
        for record in self.records.values_mut() {
            if let Record::Down { witnesses } = record
                && !witnesses.is_disjoint(members)
            {
                witnesses.extend(members);
            }
        }
    }

    pub(super) fn may_be_fenced(&self, id: NodeId) -> bool {
        let is_unaccounted = match self.records.get(&id) {
            None => false,
            Some(Record::Faulty) => true,
            Some(Record::Down { witnesses }) => witnesses.is_empty(),
        };
        is_unaccounted || self.requested.contains(&id)
    }

    fn set(&mut self, id: NodeId, record: Record) {
        self.records.insert(id, record);
        for record in self.records.values_mut() {
            if let Record::Down { witnesses } = record {
                witnesses.remove(&id);
            }
        }
    }
}

impl Cluster {
    /// Records the coordinator if a fencer's message orders a fencing.
    pub(in crate::cluster) fn note_fence_order(&mut self, from: NodeId, to: &str, text: &str) {
        let Ok(message) = Document::parse(text) else { return };
        let root = message.root_element();

        if root.name() == "stonith_command"
            && root.attr("st_op") == Some("st_fence")
            && let Some(executor) = number(to)
            && let Some(target) = root.attr("st_target").and_then(number)
        {
            if let Some(ledger) = &mut self.ledger {
                ledger.coordinators.insert((executor, target), from);
            }

            self.note_target(target);
            let life = self.hosts.get(&from).map_or(0, |host| host.life);
            self.judge(|judge| _ = judge.coordinators.insert(target, (from, life)));
        }
    }

    /// A device has told `executor` that the target is off.
    pub(in crate::cluster) fn note_device_success(&mut self, target: NodeId, executor: NodeId) {
        let Some(ledger) = &self.ledger else { return };

        // The executor tells only the coordinator, which may have departed or be the device's next target.
        let coordinator = ledger.coordinators.get(&(executor, target)).filter(|id| **id != executor);
        let is_unheard =
            coordinator.is_some_and(|id| ledger.records.contains_key(id) || ledger.requested.contains(id));

        // A node that is apart returns with its doubt, which beats the evidence (docs/internals/safety.md).
        let is_doubted = self
            .hosts
            .keys()
            .any(|id| *id != target && self.has_daemon(*id) && !self.can_reach(executor, *id));

        if !is_unheard && !is_doubted {
            self.note_down(target, executor);
        }
    }

    /// `reporter` tells its partition that a node has stopped cleanly, was fenced or is confirmed down.
    pub(in crate::cluster) fn note_down(&mut self, id: NodeId, reporter: NodeId) {
        // Upstream may fence a remote node again when a new connection fails.
        if self.remotes.nodes.contains_key(&id) {
            return;
        }

        let members = self.ring.nodes.get(&reporter).map(|node| node.core.engine.members().to_vec());
        let members = members.unwrap_or_default();
        // A ring that has yet to detect a loss delivers nothing, and the reporter may be gone before it does.
        let is_delivered = members.iter().all(|member| self.can_reach(reporter, *member));
        let witnesses =
            members.into_iter().filter(|member| is_delivered && self.has_joined(*member)).collect();
        // A late result says nothing about a node that has booted since.
        let is_outdated = id != reporter && self.host(id).is_some_and(|host| host.is_on);

        // The others give up an operation when they lose the node that runs it.
        let was_lost =
            id != reporter && self.ledger.as_ref().is_some_and(|ledger| ledger.may_be_fenced(reporter));

        if let Some(ledger) = &mut self.ledger
            && !is_outdated
            && !was_lost
        {
            ledger.set(id, Record::Down { witnesses });
        }
    }

    pub(in crate::cluster) fn note_fault(&mut self, id: NodeId) {
        if let Some(ledger) = &mut self.ledger {
            ledger.note_fault(id);
        }
    }

    pub(in crate::cluster) fn check_fencing_is_needed(&mut self, by: NodeId, target: NodeId) {
        let Some(ledger) = self.ledger.as_ref().filter(|ledger| !ledger.may_be_fenced(target)) else {
            return;
        };
        let state = if ledger.records.contains_key(&target) { "was known to be down" } else { "is healthy" };
        self.fail(format!("{} needlessly fences {}, which {state}", name(by), name(target)));
    }

    fn can_reach(&self, from: NodeId, to: NodeId) -> bool {
        self.ring.nodes.contains_key(&to)
            && !self.ring.paused.contains_key(&to)
            && !self.ring.cut.contains(&(from, to))
    }

    fn has_joined(&self, id: NodeId) -> bool {
        let pacemaker = self.host(id).and_then(|host| host.pacemaker.as_ref());
        !self.is_hung(id) && pacemaker.is_some_and(|pacemaker| pacemaker.controller().dc_name().is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stopped_node_may_be_fenced_only_when_no_witness_remains() {
        let [stopped, witness, newcomer] = [1, 2, 3].map(NodeId);
        let mut ledger = Ledger::default();
        ledger.set(stopped, Record::Down { witnesses: [witness].into() });
        ledger.note_settled(&[witness, newcomer].into());

        ledger.note_fault(witness);
        assert_eq!([stopped, witness, newcomer].map(|id| ledger.may_be_fenced(id)), [false, true, false]);

        ledger.note_fault(newcomer);
        assert!(ledger.may_be_fenced(stopped));
    }
}
