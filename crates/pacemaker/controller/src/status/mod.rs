//! What the DC writes into the CIB about the cluster and its nodes.

pub mod absent;
pub mod clock;
pub mod facts;
pub mod node_states;
pub mod nodes;
mod pending;
