//! Transient node attributes as a sans-IO core: values per node, and what must be written.
//!
//! Read [`Attributes`] first. Every node holds all values; the writer (the DC) writes them into the status section.
//! Updates arrive in total order, so all tables are equal. After a membership change the nodes exchange their tables, and
//! [`Source`] decides which value is kept. [`message`] has the wire format, and [`status`] the format of the CIB.

pub mod message;
pub mod status;
mod table;

pub use table::{Attributes, Change, Definition, SetType, Source, Task, Update};

/// Protocol version that we announce (`#attrd-protocol`): that of Pacemaker 2.1.5.
pub const PROTOCOL_VERSION: &str = "4";
/// Maximum number of attributes.
pub const MAX_ATTRIBUTES: usize = 100_000;
