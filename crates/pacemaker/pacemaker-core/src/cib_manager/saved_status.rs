//! Tickets and the states of the absent nodes, across a crash of all controllers.
//!
//! They exist only in the status section, so every node saves them, with the list of its *witnesses*: the other nodes that
//! had a copy, and may have seen a later change. Restarted daemons offer each other what they have saved. Once all witnesses
//! have done so, each daemon restores the parts on which all offers agree. A node with a live copy makes no offer, so nothing
//! is restored over it. Otherwise a node that has started resources would look cleanly stopped, or a revoked ticket granted.

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use cib_model::status::{self, TicketState};
use pacemaker_wire::own::Value;
use pacemaker_wire::own::cib::OFFER;
use xml::{Document, Element};

use crate::common::{Effects, Shared, result_batch};
use crate::interface::{Group, Output, SavedStatus};

/// The longest absence that counts as a crash and an immediate restart, in ms. It includes the time between two heartbeats.
const BRIEF_ABSENCE_MS: u64 = 5_000;
/// The attribute of a saved status that lists the ids of its witnesses.
const WITNESSES: &str = "witnesses";
/// The attribute that lists the nodes that may run resources. After a restart, the status section does not show them yet.
const JOINED: &str = "joined";
/// Marks an inherited status whose witnesses may have changed it. The mark outlasts further crashes.
const UNCERTAIN: &str = "uncertain";

impl SavedStatus {
    /// The nodes that were running or lost, and may still run resources even if the rest of this status is outdated.
    pub(crate) fn joined_nodes(&self) -> BTreeSet<NodeId> {
        &listed_ids(&self.status, JOINED) | &witnesses(&self.status)
    }

    fn is_current(&self) -> bool {
        match self.unchanged_ring {
            None => false,
            Some(1) => true,
            // Pacemaker can start and end on another member without a new ring, but not this fast.
            Some(_) => self.has_missed_nothing || self.absent_ms <= BRIEF_ABSENCE_MS,
        }
    }

    /// booth cannot revoke a ticket while the daemon is away, and grants it to another site all the same.
    fn may_have_lapsed(&self, ticket: TicketState<'_>, wall_s: i64) -> bool {
        let Some((_, expires)) = ticket.attributes().find(|(name, _)| *name == "expires") else {
            return false;
        };
        self.absent_ms > BRIEF_ABSENCE_MS || expires.parse().is_ok_and(|at_s| (1..=wall_s).contains(&at_s))
    }

    fn without_lapsed_tickets(mut self, wall_s: i64) -> Document {
        let tickets = self.status.root_element().children_named("tickets").flat_map(Element::children);
        let lapsed = tickets.filter(|ticket| self.may_have_lapsed(TicketState::new(*ticket), wall_s));
        for ticket in lapsed.map(Element::id).collect::<Vec<_>>() {
            self.status.remove(ticket);
        }
        self.status
    }
}

#[derive(Debug, Default)]
pub(crate) struct StatusKeeper {
    /// What the driver has.
    saved: Option<Document>,
    /// A current status that waits for its witnesses.
    inherited: Option<Document>,
    /// The offers since the last membership change of the CIB's group.
    offers: BTreeMap<NodeId, Document>,
}

impl StatusKeeper {
    /// Returns whether any part of the status is current.
    fn inherit(&mut self, saved: SavedStatus, wall_s: i64) -> bool {
        let is_current = saved.is_current();
        let has_missed_nothing = saved.has_missed_nothing;
        if !is_current && !has_missed_nothing {
            return false;
        }

        let mut status = saved.without_lapsed_tickets(wall_s);
        if !is_current {
            remove_node_states(&mut status);
        }
        if !has_missed_nothing {
            status.set_attr(status.root(), UNCERTAIN, "true");
        }
        self.inherited = Some(status);
        true
    }

    /// Stops waiting for witnesses that have left the ring without sending anything, and returns whether there were any. A
    /// daemon that had not crashed would have kept its tickets too.
    pub fn handle_ring(&mut self, members: &[NodeId]) -> bool {
        let Some(status) = &mut self.inherited else { return false };
        let mut nodes = witnesses(status);
        if status.root_element().attr(UNCERTAIN).is_some() || nodes.iter().all(|id| members.contains(id)) {
            return false;
        }

        nodes.retain(|id| members.contains(id));
        status.set_attr(status.root(), WITNESSES, &nodes.encode());
        remove_node_states(status);
        true
    }

    fn has_inherited(&self) -> bool {
        self.inherited.is_some()
    }

    /// Whether no other node has run since the inherited status was saved.
    pub fn was_alone(&self) -> bool {
        self.inherited.as_ref().is_some_and(|status| witnesses(status).is_empty())
    }

    /// Returns the status to restore if it needs no witness.
    pub fn handle_members(&mut self, members: &BTreeSet<NodeId>, own: NodeId) -> Option<Document> {
        self.offers.clear();
        let status = self.inherited.as_mut()?;

        // A member may have changed the status, even if it leaves again.
        let mut nodes = witnesses(status);
        nodes.extend(members.iter().filter(|id| **id != own));
        status.set_attr(status.root(), WITNESSES, &nodes.encode());
        if members.iter().any(|id| *id != own) {
            status.set_attr(status.root(), UNCERTAIN, "true");
        }

        self.inherited.take_if(|_| nodes.is_empty())
    }

    /// The message that offers the inherited status to these members.
    fn offer(&self, members: &BTreeSet<NodeId>, own_name: &str) -> Option<Document> {
        let status = self.inherited.as_ref()?;
        let mut message = Document::new("cib_command");
        for (name, value) in [("t", "cib"), ("cib_op", "noop"), ("src", own_name)] {
            message.set_attr(message.root(), name, value);
        }
        OFFER.write(&mut message, members);
        message.import(message.root(), status, status.root());
        Some(message)
    }

    /// Returns the status to restore if this message is the last offer that was missing.
    pub fn handle_message(
        &mut self,
        members: &BTreeSet<NodeId>,
        from: NodeId,
        message: &Document,
    ) -> Option<Document> {
        let root = message.root_element();
        // The sender of an offer for an earlier membership may have seen a change that a new member has missed.
        if !self.has_inherited() || OFFER.read(root)? != *members {
            return None;
        }
        self.offers.insert(from, message.extract(root.child("status")?.id()));

        let is_complete = self.offers.keys().eq(members)
            && self.offers.values().all(|offer| witnesses(offer).is_subset(members));
        if !is_complete {
            return None;
        }

        let mut status = self.inherited.take()?;
        for offer in std::mem::take(&mut self.offers).values() {
            keep_common_entries(&mut status, offer);
        }
        Some(status)
    }

    /// The output that brings the saved status up to date, if it is not.
    fn follow(&mut self, cib: &cib::Replica, own: NodeId, joined: &BTreeSet<NodeId>) -> Option<Output> {
        // Whatever a DC, a client or another node's copy has put there is newer.
        if cib.root_element().child("status").is_some_and(|status| status.children().next().is_some()) {
            self.inherited = None;
            self.offers.clear();
        }

        let mut status = self.inherited.clone().unwrap_or_else(|| status_to_save(cib, own));
        status.set_attr(status.root(), JOINED, &joined.encode());
        if self.saved.as_ref().is_some_and(|saved| is_same(saved.root_element(), status.root_element())) {
            return None;
        }
        self.saved = Some(status.clone());
        Some(Output::SaveStatus(Some(status)))
    }

    pub fn inherit_status(&mut self, shared: &Shared, effects: &mut Effects, saved: SavedStatus) {
        if !self.inherit(saved, shared.now.wall_s) {
            let text = "Discarding the saved tickets and node states: another node may have run meanwhile";
            effects.warning("pacemaker-based", text);
            self.save_status(shared, effects);
        }
    }

    /// Call when the members of the CIB's group have changed, after any status has been restored.
    pub fn offer_status(&mut self, shared: &Shared, effects: &mut Effects) {
        self.save_status(shared, effects);

        if let Some(offer) = self.offer(shared.cib.members(), &shared.identity.name) {
            effects.send(Group::Cib, None, offer.to_text());
        }
    }

    /// Most changes are operation results, which concern neither tickets nor absent nodes.
    pub fn save_status_after(&mut self, shared: &Shared, effects: &mut Effects, change: Element<'_>) {
        let is_result = change.attr("cib_clientid") == Some(cib::message::INTERNAL)
            && change.attr("cib_callid").and_then(|call| call.parse().ok()) == Some(result_batch::CALL);
        if !is_result || self.has_inherited() {
            self.save_status(shared, effects);
        }
    }

    pub fn save_status(&mut self, shared: &Shared, effects: &mut Effects) {
        if !shared.has_left
            && let Some(output) =
                self.follow(&shared.cib, shared.identity.id, &shared.controller.joined_peers())
        {
            effects.output(output);
        }
    }
}

fn status_to_save(cib: &cib::Replica, own: NodeId) -> Document {
    let mut status = Document::new("status");
    let mut others = cib.members().clone();
    others.remove(&own);
    status.set_attr(status.root(), WITNESSES, &others.encode());

    // Each member saves its own state, and connections to remote nodes end with the daemons.
    let states = status::nodes(cib).filter(|node| !node.is_remote()).map(|node| node.element());
    let absent = states.filter(|state| {
        state.attr("id").and_then(parse_id).is_some_and(|id| id != own && !others.contains(&id))
    });
    for part in absent.chain(cib.root_element().path(&["status", "tickets"])) {
        status.import(status.root(), cib, part.id());
    }
    status
}

/// After a change of the ring, a node that was down may have joined another partition and started resources.
fn remove_node_states(status: &mut Document) {
    let states: Vec<_> = status.root_element().children_named("node_state").map(Element::id).collect();
    for state in states {
        status.remove(state);
    }
}

fn parse_id(text: &str) -> Option<NodeId> {
    text.parse().ok().map(NodeId)
}

fn witnesses(status: &Document) -> BTreeSet<NodeId> {
    listed_ids(status, WITNESSES)
}

fn listed_ids(status: &Document, attribute: &str) -> BTreeSet<NodeId> {
    let list = status.root_element().attr(attribute).unwrap_or_default();
    list.split_whitespace().filter_map(parse_id).collect()
}

fn is_same(left: Element<'_>, right: Element<'_>) -> bool {
    left.document().is_same(left.id(), right.document(), right.id())
}

/// The states of the single nodes and tickets.
fn entries(status: &Document) -> impl Iterator<Item = Element<'_>> {
    let root = status.root_element();
    root.children_named("node_state").chain(root.children_named("tickets").flat_map(Element::children))
}

/// Removes what has changed between two crashes. Without its entry, a ticket is not granted and a node is unseen.
fn keep_common_entries(status: &mut Document, other: &Document) {
    let disputed = entries(status).filter(|ours| !entries(other).any(|theirs| is_same(*ours, theirs)));
    for entry in disputed.map(Element::id).collect::<Vec<_>>() {
        status.remove(entry);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TICKETS: &str = "<status><tickets><ticket_state id='manual'/><ticket_state id='leased' expires='200'/>\
        <ticket_state id='expired' expires='99'/></tickets></status>";

    fn keeper(status: &str, absent_ms: u64, unchanged_ring: Option<usize>) -> StatusKeeper {
        let mut keeper = StatusKeeper::default();
        keeper.inherit(
            SavedStatus {
                status: Document::parse(status).unwrap(),
                absent_ms,
                unchanged_ring,
                has_missed_nothing: false,
            },
            100,
        );
        keeper
    }

    fn ids(status: &Document) -> String {
        entries(status).filter_map(|entry| entry.attr("id")).collect::<Vec<_>>().join(" ")
    }

    fn restored(absent_ms: u64, unchanged_ring: Option<usize>, members: &[NodeId]) -> Option<String> {
        let members = members.iter().copied().collect();
        keeper(TICKETS, absent_ms, unchanged_ring).handle_members(&members, NodeId(1)).as_ref().map(ids)
    }

    /// What node 1 restores when it meets node 2.
    fn agreed(ours: &str, theirs: &str) -> Option<String> {
        let members = BTreeSet::from([NodeId(1), NodeId(2)]);
        let mut first = keeper(ours, 500, Some(3));
        let mut second = keeper(theirs, 500, Some(3));
        assert!(first.handle_members(&members, NodeId(1)).is_none());
        assert!(second.handle_members(&members, NodeId(2)).is_none());

        let offer = first.offer(&members, "n1").unwrap();
        assert!(first.handle_message(&members, NodeId(1), &offer).is_none());
        let offer = second.offer(&members, "n2").unwrap();
        first.handle_message(&members, NodeId(2), &offer).as_ref().map(ids)
    }

    #[test]
    fn only_what_all_witnesses_confirm_is_restored() {
        let ours = "<status witnesses='2'><node_state id='3'/><node_state id='4'/></status>";
        assert_eq!(agreed(ours, "<status><node_state id='4'/></status>").as_deref(), Some("4"));
        assert_eq!(agreed(ours, "<status witnesses='3'><node_state id='4'/></status>"), None);
    }

    #[test]
    fn only_what_cannot_have_changed_is_restored() {
        let alone = [NodeId(1)];
        assert_eq!(restored(500, Some(2), &alone).as_deref(), Some("manual leased"));
        assert_eq!(restored(26_000, Some(1), &alone).as_deref(), Some("manual"));
        assert_eq!(restored(26_000, Some(2), &alone), None);
        assert_eq!(restored(500, None, &alone), None);
        assert_eq!(restored(500, Some(2), &[NodeId(1), NodeId(2)]), None);
    }
}
