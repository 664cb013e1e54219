//! Ends or hands over the TCP connections of a virtual IP that moves, so that no client waits for ever.
//!
//! [`Connections`] runs in the daemon's event loop, and does only what must happen just before an address stops or starts.
//! Everything that takes time happens in the thread of `keeper`:
//!
//! | Module | Job |
//! |---|---|
//! | `report` | tells the other nodes which connections this node has |
//! | `departures` | resets the connections of an address that has left, at once or after a handover |
//! | `orphans` | keeps the other nodes' reports, and decides when their clients must be told |
//! | `round` | tells those clients |

mod containers;
mod departures;
pub mod handovers;
mod keeper;
mod message;
mod network;
mod orphans;
mod report;
mod round;
mod segment;
mod service;
pub mod support;
mod survey;

use std::net::SocketAddr;

pub use keeper::Output;
pub use message::Message;
pub use service::{Connections, Destination};

/// A connection as it appears on the network.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
pub struct Connection {
    /// The end with the virtual IP.
    #[serde(rename = "s")]
    pub service: SocketAddr,
    #[serde(rename = "c")]
    pub client: SocketAddr,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    pub id: base::NodeId,
    pub name: String,
}
