//! What Relevo adds to upstream's messages.
//!
//! Each addition is an attribute that upstream ignores, declared here with the type of its value. Nodes of different
//! releases exchange them during an upgrade, so a name or a notation must never change. `tests/samples` has messages of
//! each release.

pub mod attributes;
pub mod cib;
pub mod connections;
pub mod controller;
pub mod events;
pub mod fencer;
mod field;
pub mod remote;
#[cfg(test)]
mod tests;

pub use field::{Field, Flag, Value};
