//! The outputs of the ring.

use core::time::Duration;

use base::NodeId;
use bytes::Bytes;

use crate::RingId;
use crate::visit::Visit;
use crate::wire::ByteOrder;

/// Where a packet goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Destination {
    /// One node.
    Node(NodeId),
    /// The members of the ring ([`crate::Totem::ring_members`]); a multicast transport may send to all.
    Members,
    /// Every configured node and any other listener.
    Everybody,
}

/// A packet to send. The sender is never a recipient: its own copies stay inside the core.
#[derive(Clone, Debug)]
pub struct Transmit {
    pub to: Destination,
    pub bytes: Bytes,
    /// The last packet that the recipient had to forward has come round the ring, so its address need not be confirmed
    /// again.
    pub is_reached: bool,
}

/// A change of the membership.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Configuration {
    /// True for the transitional configuration (the members that come from this node's old ring), false for the new ring.
    pub transitional: bool,
    pub members: Vec<NodeId>,
    pub left: Vec<NodeId>,
    pub joined: Vec<NodeId>,
    pub ring: RingId,
    /// All members are Relevo peers, so messages that upstream does not understand may be sent.
    pub only_relevo_peers: bool,
    /// The nodes of `left` whose Corosync has exited while the host is still up: they left cleanly, or the host reported a
    /// closed port.
    pub hosts_up: Vec<NodeId>,
    /// The other nodes left because they continued without this process: it stalled, or received nothing, for longer than
    /// their timeout.
    pub after_pause: bool,
    /// The automatic timeout was in force, so the nodes of `left` might still be members under Corosync's default.
    pub had_automatic_timeout: bool,
}

/// A message in agreed order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivery {
    pub nodeid: NodeId,
    /// Byte order of the sender, for the integers in the payload.
    pub order: ByteOrder,
    pub group: Bytes,
    pub payload: Bytes,
}

/// Deliveries and configurations, in the order that all members see.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    Delivery(Delivery),
    Configuration(Configuration),
}

/// Severity of a [`Note`], as in upstream's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    Error,
    Warning,
    Notice,
    Info,
    Debug,
    Trace,
}

/// A line for the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    pub level: Level,
    pub text: String,
}

/// Why a message was not accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// The send queue is full; retry after it has drained.
    #[error("send queue is full, try again")]
    Full,
    /// Larger than [`crate::MESSAGE_MAX`].
    #[error("message is larger than 1 MiB")]
    TooBig,
}

/// Counters since start (cmap `stats.srp.*`).
#[derive(Clone, Debug, Default)]
pub struct Stats {
    pub orf_token_tx: u64,
    pub orf_token_rx: u64,
    pub memb_merge_detect_tx: u64,
    pub memb_merge_detect_rx: u64,
    pub memb_join_tx: u64,
    pub memb_join_rx: u64,
    pub mcast_tx: u64,
    pub mcast_retx: u64,
    pub mcast_rx: u64,
    pub memb_commit_token_tx: u64,
    pub memb_commit_token_rx: u64,
    pub token_hold_cancel_tx: u64,
    pub token_hold_cancel_rx: u64,
    pub operational_entered: u64,
    pub operational_token_lost: u64,
    pub gather_entered: u64,
    pub gather_token_lost: u64,
    pub commit_entered: u64,
    pub commit_token_lost: u64,
    pub recovery_entered: u64,
    pub recovery_token_lost: u64,
    pub consensus_timeouts: u64,
    pub rx_msg_dropped: u64,
    pub continuous_gather: u32,
    pub pauses: u64,
    pub longest_pause: Duration,
    /// Moving average over about the last hundred token visits.
    pub mean_token_interval: Duration,
    pub mean_backlog: u32,
}

impl Stats {
    /// `interval` is the time since the previous visit.
    pub(crate) fn count_visit(&mut self, visit: &Visit, interval: Duration) {
        self.mcast_tx += u64::from(visit.added);
        self.mcast_retx += u64::from(visit.repeated);
        self.mean_token_interval = if self.mean_token_interval.is_zero() {
            interval
        } else {
            (self.mean_token_interval * 99 + interval) / 100
        };
        self.mean_backlog = self.mean_backlog.saturating_mul(99).saturating_add(visit.backlog) / 100;
    }
}
