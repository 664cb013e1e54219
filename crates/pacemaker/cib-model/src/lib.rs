//! Typed access to the configuration in a CIB.
//!
//! The XML document remains the only copy of the data: types here are views of it, and edits change only the elements that
//! they concern. Anything that the model does not understand is therefore preserved.

mod cluster_options;
pub mod constraint;
mod dependents;
pub mod fast_hash;
pub mod find;
pub mod id;
pub mod nodes;
pub mod nvset;
mod pairs;
pub mod properties;
pub mod remote;
pub mod removal;
pub mod renamed;
pub mod resource;
pub mod role;
pub mod rules;
pub mod secrets;
pub mod status;
pub mod text;
pub mod vip;

pub use cluster_options::{ClusterOptions, FIRST_SET};
pub use pairs::Pairs;
