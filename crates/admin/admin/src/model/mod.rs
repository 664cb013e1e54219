//! Configuration files and checks that operations share.

pub mod members;
pub mod quorum_state;
pub mod schema;
