//! The format of corosync.conf (corosync.conf(5)): a tree of sections and `key: value` attributes.
//!
//! [`File`] reads it from disk, [`Section::text`] writes it in the layout of pcs, and methods such as
//! [`Section::nodes`] give a typed view. Comments are dropped, as pcs drops them. Only the syntax is checked here; the
//! tables of valid keys belong to the daemon.

mod cluster;
mod file;
mod parse;
mod section;

pub use cluster::{MAX_LINKS, Node, address_key};
pub use file::{File, ReadError, is_absent};
pub use parse::{ParseError, Problem, Syntax};
pub use section::{Attribute, Entry, InvalidValues, Section};

/// The default location of the file.
pub const PATH: &str = "/etc/corosync/corosync.conf";
/// The section and the key in which `relevo run` records from which nodes and key it has derived the file.
pub const RING_DIGEST: (&str, &str) = ("relevo", "ring");
