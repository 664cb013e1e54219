//! Clients of Corosync's IPC: cpg, quorum, votequorum, cmap, cfg.
//!
//! Each client is one connection. Calls block for a bounded time; events come through [`fd`](Cpg::fd) and `poll_event`,
//! which never blocks. They work with both upstream's and Relevo's Corosync.

use base::NodeId;

mod cfg;
mod cmap;
mod connection;
mod cpg;
mod detection;
mod error;
mod quorum;
mod votequorum;
mod wire;

pub use cfg::{Cfg, CfgEvent, LinkStatus, NodeStatus, RingStatus, ShutdownKind};
pub use cmap::{Cmap, CmapEvent, Map, TrackId, Value, track};
pub use cpg::{Cpg, CpgAddress, CpgEvent, CpgMember, Departure, Guarantee, Losses, Reason, Scope};
pub use detection::{Detection, Stall, TimeoutReason};
pub use error::{Error, Status};
pub use quorum::{Quorum, QuorumEvent};
pub use votequorum::{NodeInfo, NodeState, VoteQuorum, VoteQuorumEvent, info_flags};

/// A ring (membership) of Corosync.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RingId {
    /// Lowest node id of the ring.
    pub node: NodeId,
    pub sequence: u64,
}
