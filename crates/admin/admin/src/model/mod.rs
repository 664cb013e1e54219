//! Configuration files and checks that operations share.

pub mod bundles;
pub mod fencing;
pub mod members;
pub mod quorum_state;
pub mod schema;
pub mod secrets;
