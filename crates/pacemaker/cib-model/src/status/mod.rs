//! Typed views of the status section: node states, operation history, transient attributes and tickets.

mod activity;
mod attributes;
mod history;
mod node;
mod ticket;

use xml::{Document, Element};

pub use activity::Activity;
pub use attributes::{FailureAttribute, FailureValue};
pub use history::{EmptyProbes, Record, ResourceHistory};
pub use node::{Join, NodeState, Presence};
pub use ticket::TicketState;

/// All node states, in document order.
pub fn nodes(cib: &Document) -> impl Iterator<Item = NodeState<'_>> {
    children(cib, "node_state").map(NodeState::new)
}

/// The first state of the node with exactly this name.
pub fn node_named<'a>(cib: &'a Document, name: &str) -> Option<NodeState<'a>> {
    nodes(cib).find(|node| node.name() == Some(name))
}

/// Whether the node's controller has joined the cluster.
pub fn is_member(cib: &Document, name: &str) -> bool {
    node_named(cib, name).is_some_and(|node| node.is_online() && node.join() == Some(Join::Member))
}

/// The exit reason of the resource's most recent failed operation.
pub fn failure_reason<'a>(cib: &'a Document, resource: &str) -> Option<&'a str> {
    let histories =
        nodes(cib).flat_map(NodeState::histories).filter(|history| history.id() == Some(resource));
    let failures = histories.flat_map(ResourceHistory::records).filter(|record| record.is_last_failure());
    failures.max_by_key(|record| record.changed_s())?.exit_reason()
}

/// All ticket states, in document order.
pub fn tickets(cib: &Document) -> impl Iterator<Item = TicketState<'_>> {
    children(cib, "tickets").flat_map(|all| all.children_named("ticket_state")).map(TicketState::new)
}

fn children<'a>(cib: &'a Document, name: &'static str) -> impl Iterator<Item = Element<'a>> {
    cib.root_element().child("status").into_iter().flat_map(move |status| status.children_named(name))
}
