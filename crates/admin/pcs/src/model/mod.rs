//! The configuration as commands see it: ids, sections, resources, sets of name-value pairs.

pub mod booth;
pub mod conf;
pub mod fencing;
pub mod find;
pub mod id;
pub mod nodes;
pub mod nvset;
pub mod quorum_state;
pub mod removal;
pub mod role;
pub mod rule;
pub mod sbd;
pub mod schema;
pub mod secrets;
pub mod state;

pub use find::{
    child_or_new, constraints, is_resource, primitive_of, resource, resource_ids, resources, section,
};
