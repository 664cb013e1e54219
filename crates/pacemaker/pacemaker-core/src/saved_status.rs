//! Tickets and the states of the other nodes, across a crash of the last controller.
//!
//! They exist only in the status section, so a node that has the only copy saves them. The next daemon uses them only if no
//! other Pacemaker can have run in between. Otherwise a node that has started resources meanwhile would look cleanly stopped,
//! or a revoked ticket granted.

use base::NodeId;
use cib_model::status::{self, TicketState};
use serde::{Deserialize, Serialize};
use xml::{Document, Element};

use crate::output::Output;
use crate::recording::format::text;

/// The longest absence that counts as a crash and an immediate restart, in ms. It includes the time between two heartbeats.
const BRIEF_ABSENCE_MS: u64 = 5_000;

/// What an earlier daemon has saved, and what has happened since.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SavedStatus {
    #[serde(with = "text")]
    pub status: Document,
    /// The time since that daemon last handled its inputs, in ms.
    pub absent_ms: u64,
    /// The number of Corosync's members, if the ring is still the one that it last saw.
    pub unchanged_ring: Option<usize>,
}

impl SavedStatus {
    fn is_current(&self) -> bool {
        match self.unchanged_ring {
            None => false,
            Some(1) => true,
            // Pacemaker can start and end on another member without a new ring, but not this fast.
            Some(_) => self.absent_ms <= BRIEF_ABSENCE_MS,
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
    /// A current status that waits for the first membership of the CIB's group.
    inherited: Option<Document>,
}

impl StatusKeeper {
    /// Returns whether the status is current.
    pub fn inherit(&mut self, saved: SavedStatus, wall_s: i64) -> bool {
        if !saved.is_current() {
            return false;
        }
        self.saved = Some(saved.status.clone());
        self.inherited = Some(saved.without_lapsed_tickets(wall_s));
        true
    }

    pub fn has_inherited(&self) -> bool {
        self.inherited.is_some()
    }

    /// The status to restore, once the members are known. Another member has started meanwhile, and may have changed it.
    pub fn take_inherited(&mut self, members: &[NodeId]) -> Option<Document> {
        let status = self.inherited.take()?;
        (members.len() == 1).then_some(status)
    }

    /// The output that brings the saved status up to date, if it is not.
    pub fn follow(&mut self, cib: &cib::Replica, own: &str) -> Option<Output> {
        if cib.members().len() != 1 {
            self.saved.take()?;
            return Some(Output::SaveStatus(None));
        }

        // This node's state is saved separately, and connections to remote nodes end with the daemon.
        let others = status::nodes(cib)
            .filter(|node| !node.is_remote() && node.name().is_some_and(|name| name != own));
        let tickets = cib.root_element().path(&["status", "tickets"]);
        let parts: Vec<Element<'_>> = others.map(|node| node.element()).chain(tickets).collect();
        if self.saved.as_ref().is_some_and(|saved| consists_of(saved, &parts)) {
            return None;
        }

        let mut status = Document::new("status");
        for part in parts {
            status.import(status.root(), cib, part.id());
        }
        self.saved = Some(status.clone());
        Some(Output::SaveStatus(Some(status)))
    }
}

fn consists_of(status: &Document, parts: &[Element<'_>]) -> bool {
    let root = status.root_element();
    root.children().count() == parts.len()
        && root.children().zip(parts).all(|(old, new)| status.is_same(old.id(), new.document(), new.id()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TICKETS: &str = "<status><tickets><ticket_state id='manual'/><ticket_state id='leased' expires='200'/>\
        <ticket_state id='expired' expires='99'/></tickets></status>";

    fn restored(absent_ms: u64, unchanged_ring: Option<usize>, members: &[NodeId]) -> Option<String> {
        let mut keeper = StatusKeeper::default();
        keeper.inherit(
            SavedStatus { status: Document::parse(TICKETS).unwrap(), absent_ms, unchanged_ring },
            100,
        );
        let status = keeper.take_inherited(members)?;
        Some(status.root_element().descendants().filter_map(|it| it.attr("id")).collect::<Vec<_>>().join(" "))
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
