//! Requests to the pcsd of other nodes and clusters.

pub mod clusters;
pub mod convergence;
pub mod daemons;
pub mod forward;
pub mod overview;
