//! The join process: turns a group of controllers with a DC into a cluster with one CIB.
//!
//! The DC sends an offer, the node answers with a request, the DC selects the CIB and acknowledges, and the node confirms with
//! its resource history. [`Integration`] is the DC's side, and [`Admission`] that of each node, including the DC.

mod admission;
mod copies;
mod feature_set;
mod integration;

pub(crate) use admission::{Admission, announce, busy_ms, has_stalled, has_state, known_actions};
pub use admission::{LocalState, TOLD_AT_JOINING};
pub use feature_set::can_read;
pub(crate) use feature_set::feature_set_of;
pub(crate) use integration::Integration;
