//! Tickets: a resource that depends on one runs only while it is granted.

use base::NodeId;
use xml::Document;

use super::Cluster;
use super::configuration::{name, set_ticket};
use crate::node_ids;

/// How long after a revocation a start that was decided before it may still begin, in ms. It can wait behind an agent that
/// hangs until its timeout.
const IN_FLIGHT_MS: u64 = 6_000;

pub(super) fn is_granted(cib: &Document, ticket: &str) -> bool {
    let states = cib.root_element().path(&["status", "tickets"]).into_iter().flat_map(|all| all.children());
    states.filter(|state| state.attr("id") == Some(ticket)).any(|state| state.attr("granted") == Some("true"))
}

impl Cluster {
    /// `crm_ticket --grant` or `--revoke` on a node.
    pub(super) fn change_ticket(&mut self, at: NodeId, ticket: &str, is_granted: bool) {
        self.tell(format!(
            "{}: ticket {ticket} is {}",
            name(at),
            if is_granted { "granted" } else { "revoked" }
        ));
        self.ask(at, |call| set_ticket(call, ticket, is_granted));
    }

    /// Records the tickets in a node's current copy of the CIB.
    pub(super) fn note_tickets(&mut self, id: NodeId) {
        let now_ms = self.now_ms();
        let Some(pacemaker) = self.hosts.get(&id).and_then(|host| host.pacemaker.as_ref()) else { return };
        for ticket in self.tickets.values().filter(|ticket| is_granted(pacemaker.copy(), ticket)) {
            self.checks.granted_at_ms.insert(ticket.clone(), now_ms);
        }
    }

    /// Checks a start: some node must have the resource's ticket, or have had it very recently.
    pub(super) fn check_ticket(&mut self, id: NodeId, resource: &str) {
        node_ids(self.nodes).for_each(|id| self.note_tickets(id));
        let Some(ticket) = self.tickets.get(resource) else { return };
        if self.checks.granted_at_ms.get(ticket).is_none_or(|at_ms| at_ms + IN_FLIGHT_MS < self.now_ms()) {
            self.fail(format!("{resource} is started on {} without ticket {ticket}", name(id)));
        }
    }

    /// Whether a resource must be stopped according to this CIB.
    pub(super) fn lacks_ticket(&self, cib: &Document, resource: &str) -> bool {
        self.tickets.get(resource).is_some_and(|ticket| !is_granted(cib, ticket))
    }
}
