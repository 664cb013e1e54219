//! What the daemon tells administrators: the event log, the log of configuration changes, and alerts. No decision of the
//! cluster depends on this part.

mod alerts;
mod change_log;
mod decisions;
mod events;

use alerts::Alerts;
pub use decisions::Decisions;
use events::Events;
pub(crate) use events::note_members;

#[derive(Debug, Default)]
pub(crate) struct Reporting {
    pub events: Events,
    pub alerts: Alerts,
}
