//! Incidents in words.

mod brief;
mod impact;
mod location;
mod present;
mod report;
mod terms;

use std::ops::Deref;

use event_log::incident::Incident;

pub use brief::Brief;
pub use impact::present_outage;
pub use terms::{downtime, longest_downtime, total_downtime};

/// An incident as it is told to people. It serialises to the JSON for users.
#[derive(Debug, Clone, Copy)]
pub struct Account<'a>(pub &'a Incident);

impl Deref for Account<'_> {
    type Target = Incident;

    fn deref(&self) -> &Incident {
        self.0
    }
}
