//! Clients of Pacemaker's IPC: CIB, controller, attribute manager, `pacemakerd` and fencer.
//!
//! The calls also work with upstream's daemons (2.1 and later), since the framing and XML are the same. Start with
//! [`Place`], which selects the CIB, then [`Cib`]. All calls block with a timeout; there is no background thread or async
//! runtime.

mod attributes;
mod cib;
pub mod command;
mod connection;
mod controller;
mod discarded;
mod error;
mod fencing;
mod file;
mod history;
mod launcher;
mod overview;
mod place;
pub mod placement;
mod remote_cib;
pub mod shadow;
pub mod store;
pub mod versions;

pub use attributes::{Attributes, Update, Value};
pub use cib::{Answer, Change, Cib, LiveCib};
pub use connection::Connection;
pub use controller::{ClusterNode, Controller, DcInfo, NodeInfo, ResourceRef};
pub use discarded::{LostChanges, RejectedCib, lost_changes, rejected_cib};
pub use error::Error;
pub use fencing::{FenceError, FenceFailure, FenceOrder, Fencer, HistoryOf, LevelTarget};
pub use file::{FileCib, read_document, write_document};
pub use history::{
    FailedOperation, History, connected_remote_nodes, forget, forget_counts, forget_failures, histories,
    online_nodes,
};
pub use launcher::{Launcher, Ping};
pub use overview::{Overview, overview};
pub use place::Place;
