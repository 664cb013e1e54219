//! The Cluster Information Base (CIB) as a sans-IO core.
//!
//! Start with [`perform`]: current document + [`Request`] → [`Outcome`] or [`Failure`]. It maintains the version counters
//! ([`Version`]), rejects older or invalid documents ([`schema`]), and produces the patch for other nodes and clients.
//! [`Replica`] is one node's replicated copy. This crate uses no files, clocks or sockets.

pub mod acl;
mod disks;
mod edit;
mod lineage;
pub mod message;
mod node_attributes;
mod ops;
pub mod options;
mod patchset;
mod pending_replies;
mod perform;
mod replica;
pub mod schema;
mod sections;
mod split_files;
mod split_merge;
mod transfer;
mod update;
pub mod upgrade;
mod version;

pub use disks::Kept;
pub use edit::{STAMPS, as_update, complete_root, needs_root, rebase, unversioned_patch, with_a_twin};
pub use lineage::{Lineage, from_file, to_file};
pub use node_attributes::writes_only_node_attributes;
pub use patchset::{apply_patchset, make_patchset, starts_from, with_versions};
pub use pending_replies::{PendingReplies, Situation, Turn, hold, require_quorum};
pub use perform::{
    Failure, Operation, Outcome, Request, is_configuration_change, perform, query, strip_text,
};
pub use replica::{Before, Event, Lost, Moment, Replica, State};
pub use sections::{SECTIONS, parent_of, section_path};
pub use split_files::{MAX_NOTES, Note};
pub use transfer::without_status;
pub use update::{merge, merge_or_fail};
pub use version::{Epochs, Version, empty_cib};
