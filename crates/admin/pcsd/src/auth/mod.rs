//! Users, passwords, tokens, sessions and permissions.

pub mod access;
pub mod permissions;
pub mod sessions;
pub mod tokens;
pub mod user;
