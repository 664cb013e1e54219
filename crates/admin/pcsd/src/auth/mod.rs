//! Users, passwords, tokens, sessions and permissions.

pub mod access;
pub mod permissions;
pub mod sessions;
#[cfg(test)]
mod tests;
pub mod tokens;
pub mod user;
