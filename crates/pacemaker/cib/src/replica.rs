//! One node's replica of the CIB, in a group of CIB managers with totally ordered messages.
//!
//! Start with [`Replica::deliver`], which takes a message and returns the resulting [`Event`]s. A node's state depends only
//! on the messages and the membership history, so all replicas stay identical. See `docs/reference/cib.md`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::sync::Arc;

use base::{CibError, NodeId};
use pacemaker_wire::own::cib::{AGAIN, HOLD, KEPT, LINEAGE, REPORTS, Reports};
use xml::{Changes, Document, Element};

use crate::disks::{Disks, Kept};
use crate::lineage::Lineage;
use crate::message::{self, calldata, groups_in, is_copy, request_of};
use crate::perform::{Operation, Outcome, Request, is_configuration_change, patch_between, perform};
use crate::schema::{self, Fault};
use crate::split_merge::meet;
use crate::transfer::{Transfers, adopt, without_status};
use crate::version::{Epochs, Version};

/// A consistent snapshot of a node's persistent state.
#[derive(Debug, Clone)]
pub struct State {
    pub cib: Document,
    pub lineage: Lineage,
    /// The configuration before the first change that some configured node lacks.
    pub base: Option<Arc<Document>>,
}

impl State {
    pub fn kept(&self) -> Kept {
        Kept { epochs: Version::of(self.cib.root_element()).epochs() }
    }
}

/// The context in which a message is delivered.
#[derive(Debug, Clone, Copy)]
pub struct Moment<'a> {
    /// The time in `cib-last-written` format.
    pub written: &'a str,
    /// The DC runs upstream Pacemaker and has seen our copy, so the next incoming copy must be adopted.
    pub expects_copy: bool,
    /// Name of the DC, if one is known.
    pub dc: Option<&'a str>,
}

/// An effect of a message. Events must be handled in order.
#[derive(Debug)]
pub enum Event {
    /// The document has changed. `is_replaced`: its status section was replaced by that of another copy.
    Changed {
        before: Box<Before>,
        is_replaced: bool,
    },
    /// The result of a change requested by a local client or the local controller.
    Answer {
        error: Option<CibError>,
        data: Option<Document>,
    },
    /// No node applied our client's change: resend it when [`Replica::is_in_step`].
    Held,
    /// Another configuration replaced ours and lacks the unacknowledged changes. Resend them as for [`Event::Held`].
    Overtaken,
    /// Write [`Replica::state`] to disk, then broadcast [`Replica::tell_kept`].
    Save,
    /// A node's full copy arrived as requested.
    Copy(NodeId),
    /// Send to one node's CIB manager, or to all.
    Send {
        to: Option<String>,
        message: Document,
    },
    /// Local changes were discarded in favour of another copy.
    Lost(Box<Lost>),
    Log(String),
}

/// The document before a change. The diff is computed on demand, since most nodes never need it.
#[derive(Debug)]
pub struct Before {
    cib: Document,
    changes: Option<Changes>,
}

impl Before {
    pub fn document(&self) -> &Document {
        &self.cib
    }

    /// The patch from this document to `after`, the replica's current document.
    pub fn patch_to(&self, after: &Document) -> Option<Document> {
        patch_between(&self.cib, after, self.changes.as_ref())
    }
}

/// Discarded changes that the cluster's configuration lacks.
#[derive(Debug)]
pub struct Lost {
    /// The common base of both partitions, adjusted so that the diff applies to the winning copy.
    pub base: Arc<Document>,
    pub ours: Document,
    /// The node whose copy won, and its version.
    pub winner: String,
    pub version: Version,
}

/// The digest of our copy when our last ping was delivered.
#[derive(Debug)]
struct Asked {
    number: u64,
    digest: Option<String>,
}

/// The replica. It dereferences to its document.
#[derive(Debug)]
pub struct Replica {
    id: NodeId,
    name: String,
    names: BTreeMap<NodeId, String>,
    cib: Document,
    lineage: Lineage,
    /// The configuration is unchanged since the last membership change, so an absent node may have it.
    is_branch_point: bool,
    /// See [`State::base`].
    base: Option<Arc<Document>>,
    transfers: Transfers<Document>,
    disks: Disks,
    asked: Asked,
    /// Identifies this incarnation of the CIB manager.
    life: String,
    copies_asked: u64,
    /// Our request for a copy after an unknown change has not been delivered yet, so that copy will include further ones.
    is_resync_pending: bool,
    /// The configuration has passed validation. Changes keep it valid, but a file or a copy from another node may not be.
    is_validated: bool,
    /// See [`Replica::lacks_status`].
    lacks_status: bool,
}

impl Deref for Replica {
    type Target = Document;

    fn deref(&self) -> &Document {
        &self.cib
    }
}

impl Replica {
    /// Creates a replica from a node's saved copy. `nodes` are the configured nodes; `life` is unique to this incarnation.
    pub fn new(id: NodeId, name: &str, nodes: &[(NodeId, String)], life: &str, state: State) -> Replica {
        let mut names: BTreeMap<NodeId, String> = nodes.iter().cloned().collect();
        names.insert(id, name.to_string());
        Replica {
            id,
            name: name.to_string(),
            names,
            cib: state.cib,
            lineage: state.lineage,
            is_branch_point: true,
            base: state.base,
            transfers: Transfers::default(),
            disks: Disks::new(nodes.len()),
            asked: Asked { number: 0, digest: None },
            life: life.to_string(),
            copies_asked: 0,
            is_resync_pending: false,
            is_validated: false,
            lacks_status: true,
        }
    }

    /// Nodes were added to corosync.conf, or removed from it.
    pub fn know_nodes(&mut self, nodes: &[(NodeId, String)]) {
        for (id, name) in nodes {
            self.names.entry(*id).or_insert_with(|| name.clone());
        }
        self.disks.set_configured(nodes.len());
    }

    /// How the document violates its schema.
    pub fn faults(&mut self) -> Vec<Fault> {
        if self.is_validated {
            return Vec::new();
        }
        let faults = schema::validate(&self.cib).err().unwrap_or_default();
        self.is_validated = faults.is_empty();
        faults
    }

    /// The state to persist.
    pub fn state(&self) -> State {
        // While all nodes are present, the base lasts only until they have written the change, and is not worth a write.
        let base = self.base.clone().filter(|_| !self.disks.is_whole());
        State { cib: self.cib.clone(), lineage: self.lineage.clone(), base }
    }

    pub fn epochs(&self) -> Epochs {
        Version::of(self.cib.root_element()).epochs()
    }

    /// Whether all members of the group have the same copy.
    pub fn is_in_step(&self) -> bool {
        self.transfers.is_in_step()
    }

    /// Whether this copy has come from the disk, which has no status section, and another member may have a complete one.
    pub fn lacks_status(&self) -> bool {
        self.lacks_status && !self.transfers.equal().contains(&self.id)
    }

    /// Whether this node has the same copy as `node`.
    pub fn is_in_step_with(&self, node: NodeId) -> bool {
        [self.id, node].iter().all(|id| self.transfers.equal().contains(id))
    }

    /// Nodes with a CIB manager in the group.
    pub fn members(&self) -> &BTreeSet<NodeId> {
        self.disks.members()
    }

    /// Whether a configuration is durable: every later quorum includes it.
    pub fn is_kept(&self, epochs: Epochs) -> bool {
        self.disks.is_kept(epochs)
    }

    /// Whether changes delivered now belong to a quorate group.
    pub fn is_quorate(&self) -> bool {
        self.disks.is_quorate()
    }

    /// Handles a membership change of the group, at this point in the message order.
    pub fn handle_members(&mut self, nodes: &[NodeId]) {
        self.lacks_status = self.lacks_status();
        self.is_resync_pending = false;
        self.is_branch_point = true;
        self.disks.handle_members(nodes);
        self.transfers.handle_members(self.disks.members());
    }

    /// Fills the empty status section of a copy from the disk. No message is sent, so all members must restore the same.
    pub fn restore_status(&mut self, saved: &Document) {
        let root = self.cib.root();
        let Some(status) = self.cib.child(root, "status") else { return };
        for part in saved.root_element().children() {
            self.cib.import(status, saved, part.id());
        }
        // The copy of a node that starts now has no status, and must not win. Releases up to 0.4.0 count the first writes
        // of a new DC, which may change only that copy, so a lead of one update is not enough.
        self.cib.set_attr(root, "num_updates", "10");
        self.lacks_status = false;
    }

    /// Handles a group message.
    pub fn deliver(
        &mut self,
        from: NodeId,
        name: &str,
        message: &Document,
        moment: &Moment<'_>,
    ) -> Vec<Event> {
        if !name.is_empty() && self.names.get(&from).is_none_or(|known| known != name) {
            self.names.insert(from, name.to_string());
        }
        let root = message.root_element();
        match root.attr("cib_op").unwrap_or("") {
            "cib_sync" | "cib_sync_one" => self.begin_copy(from, root, moment),
            "cib_shutdown_req" if from == self.id || root.attr("cib_isreplyto").is_some() => Vec::new(),
            "cib_shutdown_req" => {
                vec![Event::Send {
                    to: Some(name.to_string()),
                    message: message::shutdown_ack(&self.name, name),
                }]
            }
            "ping" if root.attr("cib_isreplyto").is_some() => self.compare(from, root),
            "ping" => self.answer_ping(from, root),
            "noop" => self.notice(from, root),
            _ if message::repeats_transaction(root) && self.has_reached(root) => Vec::new(),
            _ if is_copy(root) => self.take_copy(from, message, moment),
            _ if message::has_no_effect(root) => Vec::new(),
            _ if message::asks_dc_to_upgrade(root) => self.order_upgrade(message, moment),
            _ => self.change(from, message, moment),
        }
    }

    /// Pacemaker's nodes upgrade, and answer their client, only when the DC repeats the request with the schema to reach.
    fn order_upgrade(&self, request: &Document, moment: &Moment<'_>) -> Vec<Event> {
        if moment.dc != Some(self.name.as_str()) {
            return Vec::new();
        }
        let mut order = request.clone();
        order.remove_attr(order.root(), "cib_host");
        message::make_explicit(&mut order);
        vec![Event::Send { to: None, message: order }]
    }

    /// Whether our copy has at least the version of the one in a message. Adopting that one would undo later results.
    fn has_reached(&self, message: Element<'_>) -> bool {
        calldata(message).is_some_and(|copy| Version::of(copy) <= Version::of(self.cib.root_element()))
    }

    /// Fetches the copy of a peer that has sent a change which this release cannot apply.
    fn resync(&mut self, from: NodeId, operation: &str) -> Vec<Event> {
        let name = self.names.get(&from).cloned().unwrap_or_default();
        let mut events = vec![Event::Log(format!(
            "Cannot apply the CIB operation '{operation}' from {name}. Resynchronising the CIB"
        ))];

        // The copy of a node that has not joined may be outdated. Its join compares the copies.
        if self.transfers.equal().contains(&from) && !self.is_resync_pending {
            self.is_resync_pending = true;
            events.push(Event::Send { to: None, message: self.ask_for_copy(&name, None) });
        }
        events
    }

    /// Handles a request for a node's copy, at this point in the message order.
    fn begin_copy(&mut self, from: NodeId, request: Element<'_>, moment: &Moment<'_>) -> Vec<Event> {
        if from == self.id {
            self.is_resync_pending = false;
        }

        let source = request.attr("cib_host").filter(|host| !host.is_empty()).or(moment.dc);
        let id = source.and_then(|source| self.names.iter().find(|(_, name)| *name == source));
        let Some(id) = id.map(|(id, _)| *id) else { return Vec::new() };
        let takers = message::takers(request).unwrap_or_else(|| self.transfers.equal().clone());
        self.transfers.begin(id, message::copy_request(request), takers, self.epochs());
        if id != self.id {
            return Vec::new();
        }
        let asker = self.names.get(&from).map_or("", String::as_str);
        let message = message::copy(&self.name, asker, request, &self.cib, &self.lineage);
        vec![Event::Send { to: None, message }]
    }

    /// Adopts a node's copy and replays the changes delivered since it was taken.
    fn take_copy(&mut self, from: NodeId, message: &Document, moment: &Moment<'_>) -> Vec<Event> {
        // A copy for other nodes takes this one out of step again.
        self.lacks_status = self.lacks_status();

        let root = message.root_element();
        let transfer = self.transfers.finish(from, &message::copy_request(root));
        let Some(copy) = calldata(root).filter(|copy| copy.name() == "cib") else { return Vec::new() };
        let lineage = LINEAGE.read(root).map(Lineage);
        let is_for_us = match &transfer {
            _ if lineage.is_none() => {
                self.takes_foreign_copy(root, copy, transfer.is_some() && moment.expects_copy)
            }
            Some(transfer) => transfer.is_for(self.id),
            // It was requested before we joined. The DC will compare our copy with its own.
            None => false,
        };

        let mut events = Vec::new();
        if is_for_us {
            let noted = transfer.as_ref().map_or(&[][..], |transfer| &transfer.noted);
            let cib = with_changes(copy, noted, moment);
            let is_older = transfer.is_some_and(|transfer| Version::of(copy).epochs() < transfer.own);

            // Beside upstream nodes, the DC's choice is final.
            events = if is_older && lineage.is_some() && !self.disks.is_mixed() {
                self.keep_ours(from)
            } else {
                self.adopt(from, cib, lineage.clone().unwrap_or_default())
            };
        }

        // Other nodes may request copies from the same source; the controller waits for the one that it requested.
        if lineage.is_none() || root.attr("cib_clientid") == Some(self.life.as_str()) {
            events.push(Event::Copy(from));
        }
        events
    }

    /// Rejects an older copy, which can overtake the request for ours when partitions merge. Its recipients get ours instead.
    fn keep_ours(&mut self, from: NodeId) -> Vec<Event> {
        let name = self.names.get(&from).map_or("", String::as_str);
        let text =
            format!("The CIB from {name} is older than the local one. Syncing the local CIB to all nodes");
        let own = self.name.clone();
        vec![Event::Log(text), Event::Send { to: None, message: self.ask_for_copy(&own, None) }]
    }

    /// Upstream Pacemaker sends its request only to the source node, and does not hold changes back.
    fn takes_foreign_copy(&mut self, message: Element<'_>, copy: Element<'_>, is_expected: bool) -> bool {
        self.transfers.cover_all();
        let own = Version { num_updates: 0, ..Version::of(self.cib.root_element()) };
        is_expected || message::is_correction(message) || Version::of(copy) >= own
    }

    fn adopt(&mut self, from: NodeId, cib: Document, lineage: Lineage) -> Vec<Event> {
        let mut events = Vec::new();
        let outcome = adopt(&self.cib, cib);
        let epochs = self.epochs();
        self.is_validated &= !outcome.configuration_changed;
        let ours = std::mem::replace(&mut self.cib, outcome.cib);
        let must_save = outcome.configuration_changed || self.epochs() != epochs || self.base.is_some();

        if outcome.configuration_changed {
            self.lineage = lineage;
            self.is_branch_point = true;
            events.extend(self.take_lost_changes(from, &ours).map(|lost| Event::Lost(Box::new(lost))));
            events.push(Event::Overtaken);
        }
        if self.disks.is_mixed() {
            self.base = None;
        }
        if must_save {
            events.push(Event::Save);
        }
        // Our own copy comes back to us unchanged.
        if outcome.has_changed {
            let before = Box::new(Before { cib: ours, changes: None });
            events.push(Event::Changed { before, is_replaced: true });
        }
        events
    }

    /// The changes in `ours` that the copy just adopted from `winner` discards.
    fn take_lost_changes(&mut self, winner: NodeId, ours: &Document) -> Option<Lost> {
        let base = self.base.take_if(|_| !self.lineage.includes(ours))?;
        let ours = without_status(ours.clone());
        let base = Arc::new(meet(&base, &ours, &self.cib));
        if !is_configuration_change(&base, &ours) {
            return None;
        }

        let winner = self.names.get(&winner).cloned().unwrap_or_default();
        Some(Lost { base, ours, winner, version: Version::of(self.cib.root_element()) })
    }

    fn change(&mut self, from: NodeId, message: &Document, moment: &Moment<'_>) -> Vec<Event> {
        let root = message.root_element();
        let is_ours = root.attr("cib_delegated_from") == Some(self.name.as_str());
        // Applied to copies that differ, the change would be lost with the copy that loses.
        if HOLD.is_in(root) && !self.is_in_step() {
            return if is_ours { vec![Event::Held] } else { Vec::new() };
        }

        self.transfers.note(message);
        self.cib.share();
        let (mut events, error, data) = match request_of(message, &groups_in(message), moment.written) {
            None => (Vec::new(), Some(CibError::Unsupported), None),
            Some(request) => match perform(&self.cib, &request) {
                Ok(outcome) => {
                    let is_internal = root.attr("cib_clientid") == Some(message::INTERNAL);
                    (self.accept(outcome, replaces_status(&request), is_internal), None, None)
                }
                // The change was already applied, and arrived with another node's copy.
                Err(failure) if failure.error == CibError::Exists && AGAIN.is_in(root) => {
                    (Vec::new(), None, None)
                }
                Err(failure) => (Vec::new(), Some(failure.error), failure.details.map(|details| *details)),
            },
        };

        if let Some(unknown) = message::unknown_operation(root)
            && from != self.id
        {
            events.extend(self.resync(from, unknown));
        }

        if is_ours {
            // Pacemaker before 2.1.7 and earlier releases of Relevo ignore a transaction.
            if error.is_none()
                && root.attr("cib_op") == Some(Operation::Transaction.name())
                && self.is_in_step()
            {
                let own = self.name.clone();
                events.push(Event::Send { to: None, message: self.ask_for_copy(&own, None) });
            }
            events.push(Event::Answer { error, data });
        }
        events
    }

    fn accept(&mut self, outcome: Outcome, is_replaced: bool, is_internal: bool) -> Vec<Event> {
        let before = self.epochs();
        let old = std::mem::replace(&mut self.cib, outcome.cib);
        let mut events = Vec::new();
        if outcome.configuration_changed || self.epochs() != before {
            if std::mem::take(&mut self.is_branch_point) {
                self.lineage.add(&old);
            }
            if !self.disks.is_mixed() && !is_internal && self.base.is_none() {
                self.base = Some(Arc::new(without_status(old.clone())));
            }
            events.push(Event::Save);
        }
        if outcome.has_changed {
            let before = Box::new(Before { cib: old, changes: outcome.changes });
            events.push(Event::Changed { before, is_replaced });
        }
        events
    }

    /// The DC's request for reports of disk writes, if one is needed. `is_mixed`: a member runs upstream Pacemaker.
    pub fn ask_for_reports(&mut self, is_mixed: bool) -> Option<Document> {
        if !self.disks.is_open() || !self.has_one_copy() {
            return None;
        }
        self.disks.asked();
        let request = if is_mixed { Reports::Unwanted } else { Reports::Wanted };
        Some(message::notice(&self.name, &REPORTS, &request))
    }

    fn has_one_copy(&self) -> bool {
        self.transfers.is_in_step() && !self.transfers.is_any_open()
    }

    /// The DC runs upstream Pacemaker, which does not ask for reports of disk writes.
    pub fn follow_foreign(&mut self) {
        self.disks.begin_mixed();
    }

    fn notice(&mut self, from: NodeId, notice: Element<'_>) -> Vec<Event> {
        if let Some(report) = KEPT.read(notice) {
            self.disks.hear(from, Kept { epochs: report.epochs });
            if self.disks.is_everywhere(self.epochs()) {
                self.base = None;
            }
            return Vec::new();
        }

        let Some(request) = REPORTS.read(notice) else { return Vec::new() };
        // The epochs in the reports are comparable only if all members have the same copy.
        if !self.has_one_copy() {
            self.disks.reopen();
            return Vec::new();
        }

        match request {
            Reports::Wanted => self.disks.begin_quorate(),
            Reports::Unwanted => {
                self.disks.begin_mixed();
                self.base = None;
            }
        }
        vec![Event::Save]
    }

    /// The broadcast that reports what is on our disk, if any node needs it.
    pub fn tell_kept(&self, kept: Kept) -> Option<Document> {
        self.disks.report(kept).map(|report| message::notice(&self.name, &KEPT, &report))
    }

    /// Builds a request to adopt the copy of `source`, for `takers` or else for all nodes that were last in sync.
    pub fn ask_for_copy(&mut self, source: &str, takers: Option<&BTreeSet<NodeId>>) -> Document {
        self.copies_asked += 1;
        let takers = takers.unwrap_or(self.transfers.equal());
        message::ask_for_copy(&self.name, &self.life, self.copies_asked, source, takers)
    }

    /// Builds a request for all nodes' digests.
    pub fn ping(&mut self) -> Document {
        self.asked = Asked { number: self.asked.number + 1, digest: None };
        message::ping(&self.name, self.asked.number)
    }

    fn answer_ping(&mut self, from: NodeId, ping: Element<'_>) -> Vec<Event> {
        let number = ping.attr("cib_ping_id").unwrap_or("");
        if from == self.id {
            // At this point in the message order all copies are equal, unless a transfer is in progress.
            let is_ours = number == self.asked.number.to_string();
            self.asked.digest = (is_ours && self.has_one_copy()).then(|| self.cib.digest_filtered());
            return Vec::new();
        }
        let Some(asker) = self.names.get(&from) else { return Vec::new() };
        let message = message::pong(&self.name, asker, number, &self.cib);
        vec![Event::Send { to: Some(asker.clone()), message }]
    }

    /// Compares a peer's digest with ours. On a mismatch, all nodes get the copy with more changes, since the other has
    /// missed some. In a mixed cluster the DC's copy always wins, as upstream, because tools can change a single node's copy
    /// there.
    fn compare(&mut self, from: NodeId, pong: Element<'_>) -> Vec<Event> {
        let Some(theirs) = message::digest_in(pong) else { return Vec::new() };
        let is_answer = theirs.number == self.asked.number.to_string();
        // Another version of Pacemaker may compute another digest for the same copy.
        let differs = |ours: &mut String| {
            is_answer && *ours != theirs.digest && !self.cib.has_digest_filtered(theirs.digest)
        };
        let Some(digest) = self.asked.digest.take_if(differs) else { return Vec::new() };
        let ours = Version::of(self.cib.root_element());
        let name = self.names.get(&from).map_or("", String::as_str);
        let is_newer = theirs.version > ours;
        let is_mixed = self.disks.is_mixed();
        let source = if is_newer && !is_mixed { name } else { &self.name }.to_string();
        let text = format!(
            "The local CIB {ours} ({digest}) differs from the CIB on {name}: {} ({}). Syncing the CIB \
             from {source} to all nodes",
            theirs.version, theirs.digest
        );
        let mut events = vec![Event::Log(text)];
        if is_newer && is_mixed {
            // Upstream Pacemaker rejects an older copy.
            events.push(Event::Send { to: None, message: raise(&self.name, theirs.version) });
        }
        events.push(Event::Send { to: None, message: self.ask_for_copy(&source, None) });
        events
    }
}

/// A copy with the changes that were delivered since it was taken. Without them, it would undo acknowledged changes.
fn with_changes(copy: Element<'_>, changes: &[Document], moment: &Moment<'_>) -> Document {
    let mut cib = copy.document().extract(copy.id());
    for change in changes {
        cib.share();
        if let Some(request) = request_of(change, &groups_in(change), moment.written)
            && let Ok(outcome) = perform(&cib, &request)
        {
            cib = outcome.cib;
        }
    }
    cib
}

/// A change that makes all copies newer than `version`.
fn raise(from: &str, version: Version) -> Document {
    let mut root = Document::new("cib");
    Version { epoch: version.epoch.saturating_add(1), num_updates: 0, ..version }.write(&mut root);
    message::change(from, 0, Operation::Modify, Some("cib"), crate::options::QUORUM_OVERRIDE, Some(&root))
}

/// Whether a change replaces the status section.
fn replaces_status(request: &Request<'_>) -> bool {
    if request.operation == Operation::Transaction {
        return message::steps_of(request).is_ok_and(|steps| steps.iter().any(replaces_status));
    }
    matches!(request.operation, Operation::Replace | Operation::Erase)
        && matches!(request.section, None | Some("" | "all" | "cib" | "status" | "nodes"))
}

#[cfg(test)]
mod tests;
