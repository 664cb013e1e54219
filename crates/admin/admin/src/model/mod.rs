//! Configuration files and checks that operations share.

pub mod booth;
pub mod bundles;
pub mod fencing;
pub mod members;
pub mod quorum_state;
pub mod sbd;
pub mod schema;
pub mod secrets;
