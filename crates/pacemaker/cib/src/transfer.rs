//! Transfers a full copy to all nodes without losing in-flight changes.
//!
//! Copy requests, copies and changes share one total order. The source takes its snapshot when the request is delivered, so
//! changes delivered between the request and the copy are missing from it. Every node records those changes and replays them
//! on the copy. All nodes end with the same document and no change is lost (state transfer in a totally ordered group).

use std::collections::BTreeSet;

use base::NodeId;
use xml::Document;

use crate::Outcome;
use crate::perform::is_configuration_change;
use crate::version::Epochs;

/// Maximum changes recorded for one transfer. Beyond this the transfer is abandoned; the DC starts another when it compares
/// the copies.
pub const MAX_NOTED: usize = 4096;

/// The transfers in progress, and which members are in sync. This state is identical on all members, because it derives from
/// the ordered messages and membership changes. `M` is a change message.
#[derive(Debug)]
pub struct Transfers<M> {
    open: Vec<Transfer<M>>,
    members: BTreeSet<NodeId>,
    /// Members that have had the same copy since the last transfer.
    equal: BTreeSet<NodeId>,
}

/// A transfer in progress.
#[derive(Debug, PartialEq, Eq)]
pub struct Transfer<M> {
    source: NodeId,
    /// The request that the copy answers. A node that joined in between has not seen it.
    request: String,
    /// The recipients, besides the source: nodes whose own copies were compared with it.
    takers: BTreeSet<NodeId>,
    /// The changes to replay on the copy, oldest first.
    pub noted: Vec<M>,
    /// The epochs of our own copy when the snapshot was taken.
    pub own: Epochs,
    /// Too many changes have occurred since, so the copy will be discarded.
    is_void: bool,
}

impl<M> Transfer<M> {
    pub fn is_for(&self, node: NodeId) -> bool {
        self.takers.contains(&node)
    }
}

impl<M> Default for Transfers<M> {
    fn default() -> Self {
        Transfers { open: Vec::new(), members: BTreeSet::new(), equal: BTreeSet::new() }
    }
}

impl<M: Clone> Transfers<M> {
    /// Handles a membership change.
    pub fn handle_members(&mut self, members: &BTreeSet<NodeId>) {
        self.members.clone_from(members);
        self.open.retain(|open| members.contains(&open.source));

        // A node that leaves misses changes, so it must not count as in sync when it returns.
        self.equal.retain(|node| members.contains(node));
        for open in &mut self.open {
            open.takers.retain(|node| members.contains(node));
        }

        if members.len() == 1 {
            self.cover_all();
        }
    }

    /// Whether all members have the same copy.
    pub fn is_in_step(&self) -> bool {
        self.members.is_subset(&self.equal)
    }

    /// The members that were last in sync.
    pub fn equal(&self) -> &BTreeSet<NodeId> {
        &self.equal
    }

    pub fn is_any_open(&self) -> bool {
        !self.open.is_empty()
    }

    /// Marks all members as in sync: a copy arrived that no Relevo peer was involved in, or this node is the only member.
    pub fn cover_all(&mut self) {
        self.equal.clone_from(&self.members);
    }

    /// Records that `source` was asked for its copy; `own` has the epochs of ours.
    pub fn begin(&mut self, source: NodeId, request: String, mut takers: BTreeSet<NodeId>, own: Epochs) {
        takers.insert(source);
        takers.retain(|node| self.members.contains(node));
        self.open.push(Transfer { source, request, takers, noted: Vec::new(), own, is_void: false });
    }

    /// Records a delivered change.
    pub fn note(&mut self, change: &M) {
        for open in self.open.iter_mut().filter(|open| !open.is_void) {
            open.noted.push(change.clone());
            if open.noted.len() > MAX_NOTED {
                open.noted = Vec::new();
                open.is_void = true;
            }
        }
    }

    /// Handles the arrival of the copy of `source`. `None` if it is unusable: it was not requested since we joined, or it is
    /// void.
    pub fn finish(&mut self, source: NodeId, request: &str) -> Option<Transfer<M>> {
        let at = self.open.iter().position(|open| open.source == source && open.request == request)?;
        let transfer = self.open.remove(at);
        if transfer.is_void {
            return None;
        }
        // A recipient of this copy sent its own copy in its earlier state.
        for open in self.open.iter_mut().filter(|open| open.source != source) {
            open.is_void |= transfer.takers.contains(&open.source);
        }
        self.equal.clone_from(&transfer.takers);
        Some(transfer)
    }
}

/// Adopts a document unchanged, whether it is older or newer.
pub(crate) fn adopt(current: &Document, cib: Document) -> Outcome {
    let configuration_changed = is_configuration_change(current, &cib);
    let has_changed = !cib.is_same(cib.root(), current, current.root());
    Outcome { cib, has_changed, configuration_changed, changes: None }
}

/// Reduces a CIB loaded at startup to its configuration. The status, DC, quorum and update count belong to the previous
/// incarnation: a returning node must not consider its copy newer than that of a cluster that continued with the same
/// configuration.
pub fn without_status(mut cib: Document) -> Document {
    let root = cib.root();
    if let Some(status) = cib.child(root, "status") {
        cib.remove(status);
    }
    cib.append(root, "status");
    for name in ["have-quorum", "dc-uuid"] {
        cib.remove_attr(root, name);
    }
    cib.set_attr(root, "num_updates", "0");
    cib
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_from_disk_is_no_newer_than_the_same_configuration_in_a_live_cluster() {
        let text = "<cib admin_epoch='0' epoch='70' num_updates='13' dc-uuid='2' have-quorum='1'><configuration/>\
            <status><node_state id='1'/></status></cib>";
        let cib = without_status(Document::parse(text).unwrap());
        let live = Document::parse("<cib admin_epoch='0' epoch='70' num_updates='0'/>").unwrap();
        let version = |cib: &Document| crate::Version::of(cib.root_element());
        assert!(version(&cib) <= version(&live));
        assert_eq!(cib.attr(cib.root(), "dc-uuid"), None);
        assert_eq!(cib.child(cib.root(), "status").and_then(|status| cib.first_child(status)), None);
    }

    fn transfers<M: Clone>(members: u32) -> Transfers<M> {
        let mut transfers = Transfers::default();
        transfers.handle_members(&(1..=members).map(NodeId).collect());
        transfers
    }

    #[test]
    fn changes_between_request_and_copy_are_made_again() {
        let mut transfers = transfers(NodeId(3).0);
        transfers.note(&"too early");
        transfers.begin(NodeId(2), "q".into(), BTreeSet::new(), (0, 0));
        transfers.note(&"a");
        transfers.begin(NodeId(2), "r".into(), BTreeSet::new(), (0, 0));
        transfers.begin(NodeId(3), "q".into(), BTreeSet::new(), (0, 0));
        transfers.note(&"b");
        assert_eq!(transfers.finish(NodeId(2), "p"), None, "it was asked for before we were here");
        assert_eq!(transfers.finish(NodeId(2), "q").unwrap().noted, ["a", "b"]);
        assert_eq!(transfers.finish(NodeId(2), "r").unwrap().noted, ["b"]);
        assert_eq!(transfers.finish(NodeId(3), "q").unwrap().noted, ["b"]);
    }

    #[test]
    fn changes_sent_before_a_sync_are_discarded() {
        let mut transfers = transfers::<()>(NodeId(3).0);
        transfers.begin(NodeId(1), "q".into(), BTreeSet::from([NodeId(2), NodeId(3)]), (0, 0));
        transfers.begin(NodeId(2), "q".into(), BTreeSet::from([NodeId(1)]), (0, 0));
        assert!(transfers.finish(NodeId(2), "q").is_some());
        assert_eq!(transfers.finish(NodeId(1), "q"), None);
        assert!(!transfers.is_in_step() && !transfers.is_any_open());
    }

    #[test]
    fn a_copy_syncs_the_recipients_that_stayed() {
        let mut transfers = transfers::<()>(NodeId(2).0);
        assert!(!transfers.is_in_step());
        transfers.begin(NodeId(1), "q".into(), BTreeSet::from([NodeId(2)]), (0, 0));
        assert!(transfers.finish(NodeId(1), "q").unwrap().is_for(NodeId(2)) && transfers.is_in_step());
        transfers.begin(NodeId(1), "q".into(), BTreeSet::from([NodeId(2)]), (0, 0));
        transfers.handle_members(&BTreeSet::from([NodeId(1), NodeId(3)]));
        transfers.handle_members(&BTreeSet::from([NodeId(1), NodeId(2), NodeId(3)]));
        assert!(!transfers.finish(NodeId(1), "q").unwrap().is_for(NodeId(2)), "it was away");
        assert!(!transfers.is_in_step());
    }

    #[test]
    fn transfers_end_with_their_source_and_do_not_grow_for_ever() {
        let mut transfers = transfers(NodeId(2).0);
        transfers.begin(NodeId(1), "q".into(), BTreeSet::new(), (0, 0));
        transfers.begin(NodeId(2), "q".into(), BTreeSet::new(), (0, 0));
        transfers.handle_members(&BTreeSet::from([NodeId(2)]));
        assert_eq!(transfers.finish(NodeId(1), "q"), None);
        for _ in 0..=MAX_NOTED {
            transfers.note(&());
        }
        assert_eq!(transfers.finish(NodeId(2), "q"), None);
        assert!(!transfers.is_any_open());
    }
}
