//! Bits of `cib_callopt` in requests (upstream's `crm/cib/cib_types.h`).

/// The section attribute is an XPath.
pub const XPATH: u32 = 0x2;
/// All matches, not only the first.
pub const MULTIPLE: u32 = 0x4;
/// A modification may create missing elements.
pub const CAN_CREATE: u32 = 0x8;
/// The client does not wait for a reply.
pub const DISCARD_REPLY: u32 = 0x10;
/// Omit the children of query matches.
pub const NO_CHILDREN: u32 = 0x20;
/// Return the paths of query matches.
pub const XPATH_ADDRESS: u32 = 0x40;
/// The update contains objects to delete, marked with `__delete__`.
pub const MIXED_UPDATE: u32 = 0x80;
/// Only this node's copy.
pub const SCOPE_LOCAL: u32 = 0x100;
/// Report the result without applying it.
pub const DRY_RUN: u32 = 0x200;
/// `NAME++` and `NAME+=N` are increments. Only Pacemaker 3 needs this bit; Relevo and Pacemaker 2.1.5 always read them so.
pub const SCORE_UPDATE: u32 = 0x800;
/// The client waits for the reply.
pub const SYNC_CALL: u32 = 0x1000;
/// Do not update the last-written time.
pub const NO_MTIME: u32 = 0x2000;
/// Permitted without quorum.
pub const QUORUM_OVERRIDE: u32 = 0x100000;
