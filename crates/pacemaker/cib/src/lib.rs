//! The cluster information base as a core: what an operation does to it, and nothing else.
//!
//! Read [`perform`] first: current document + [`Request`] → [`Outcome`] or [`Failure`]. It keeps the
//! version counters ([`Version`]), refuses what is older or does not conform ([`schema`]), and gives
//! the patch that tells other nodes and clients what changed. [`Replica`] is a node's copy among those
//! of the other nodes. No files, clock or sockets here.

pub mod acl;
mod edit;
mod generation;
pub mod message;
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
mod terms;
mod transfer;
mod update;
pub mod upgrade;
mod version;

pub use edit::{as_update, rebase, with_a_twin};
pub use generation::{Claim, Epochs, Generation, choose, from_file, to_file};
pub use patchset::{apply_patchset, make_patchset, starts_from, with_versions};
pub use pending_replies::{PendingReplies, Situation, Turn, hold};
pub use perform::{
    Failure, Operation, Outcome, Request, is_configuration_change, perform, query, strip_text,
};
pub use replica::{Before, Event, Lost, Moment, Replica, State};
pub use sections::{SECTIONS, parent_of, section_path};
pub use split_files::{MAX_NOTES, Note};
pub use terms::Kept;
pub use transfer::without_status;
pub use update::{merge, merge_or_fail};
pub use version::{Version, empty_cib};
