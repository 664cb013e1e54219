//! Which nodes are present, whether they have quorum, and which of the absent ones are waited for.

pub mod names;
mod peers;
mod quorum;
mod returns;

pub(crate) use peers::{Departure, Join, Node, Peers};
pub use peers::{Peer, Processes};
pub(crate) use quorum::{Quorum, fences_without_quorum};
pub(crate) use returns::Returns;
