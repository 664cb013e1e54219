//! The state of a ticket.

use xml::Element;

use crate::text::{is_true, parse_int};

/// A `<ticket_state>`.
#[derive(Debug, Clone, Copy)]
pub struct TicketState<'a>(Element<'a>);

impl<'a> TicketState<'a> {
    pub fn new(element: Element<'a>) -> TicketState<'a> {
        TicketState(element)
    }

    pub fn id(self) -> Option<&'a str> {
        self.0.attr("id")
    }

    /// All attributes, including those of the ticket manager.
    pub fn attributes(self) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.0.attrs()
    }

    pub fn is_granted(self) -> bool {
        is_true(self.0.attr("granted"))
    }

    pub fn is_in_standby(self) -> bool {
        is_true(self.0.attr("standby"))
    }

    pub fn last_granted_s(self) -> Option<i64> {
        self.0.attr("last-granted").and_then(parse_int).filter(|time_s| *time_s >= 0)
    }
}
