//! Makes the nodes of a running cluster those of `--nodes`.
//!
//! Each host reports its [`Standing`]. The [`Roster`] picks the partition that keeps running, and judges every other host
//! against it. [`addresses`] works out the links, and [`changes`] the steps. Nothing records their progress: an interrupted
//! command leaves hosts whose standings lead to the remaining steps.

mod addresses;
mod change;
mod changes;
mod relink;
mod removal;
mod roster;
mod standing;

pub use change::NodeChange;
pub use changes::ChangesReport;
pub(crate) use changes::plan;
pub use removal::RemovalReport;
pub(crate) use roster::Roster;
pub use roster::RosterReport;
pub(crate) use standing::{Standing, describe};
