//! Both ends of the Pacemaker Remote protocol, as sans-IO cores.
//!
//! A cluster node has one [`connection::Connection`] for each remote node. It implements the resource
//! `ocf:pacemaker:remote`, and sends the remote node its operations. [`server::Server`] is `pacemaker-remoted`: it runs those
//! operations, and forwards the IPC sessions of local tools to the cluster node.
//!
//! The driver provides links: authenticated streams of XML messages, each with a number that is never reused.

pub mod connection;
mod fair_queue;
mod message;
pub mod server;

pub use message::{RemoteSbd, Sbd};

/// The port of `pacemaker-remoted`, unless another one is configured.
pub const DEFAULT_PORT: u16 = 3121;
/// The largest message that a cluster node accepts from a remote node, in bytes (as upstream).
pub const MAX_REQUEST_BYTES: usize = 20 << 20;
