//! Child processes that run operations on behalf of a user.

pub mod client;
pub mod command;
