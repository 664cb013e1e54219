//! The outputs and counters of the core.

use std::net::SocketAddr;

use bytes::Bytes;
use totem::Instant;

use crate::stopwatch::Times;

/// The recipients of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Destination {
    Host(u16),
    /// All hosts that can be reached.
    Everybody,
}

/// What a datagram carries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    Data,
    Beat,
    /// A path MTU probe, which may exceed the interface's MTU.
    Probe,
}

/// A datagram to send, unfragmented by IP.
#[derive(Clone, Debug)]
pub struct Transmit {
    /// The link number, which selects the local socket.
    pub link: u8,
    /// The destination host.
    pub host: u16,
    pub to: SocketAddr,
    pub content: Content,
    pub bytes: Bytes,
    /// The last ping to this destination was answered, so its address need not be confirmed again.
    pub is_reached: bool,
}

/// A message that arrived.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivery {
    pub host: u16,
    pub bytes: Vec<u8>,
}

/// A state change that is reported to the caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    LinkUp { host: u16, link: u8 },
    LinkDown { host: u16, link: u8 },
    HostReachable(u16),
    HostUnreachable(u16),
}

/// The error that the operating system reported for a datagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SendFailure {
    /// The datagram exceeds the interface or path MTU, given as an IP packet size in bytes (0 if unknown).
    TooBig(usize),
    /// The host reports that the port is closed.
    Refused,
    /// Anything else.
    Other,
}

/// Counters of one link (cmap `stats.knet.nodeX.linkY.*`).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LinkStats {
    pub tx_data_packets: u64,
    pub rx_data_packets: u64,
    pub tx_data_bytes: u64,
    pub rx_data_bytes: u64,
    pub tx_ping_packets: u64,
    pub rx_ping_packets: u64,
    pub tx_ping_bytes: u64,
    pub rx_ping_bytes: u64,
    pub tx_pong_packets: u64,
    pub rx_pong_packets: u64,
    pub tx_pong_bytes: u64,
    pub rx_pong_bytes: u64,
    pub tx_pmtu_packets: u64,
    pub rx_pmtu_packets: u64,
    pub tx_pmtu_bytes: u64,
    pub rx_pmtu_bytes: u64,
    pub tx_data_errors: u32,
    pub tx_ping_errors: u32,
    pub tx_pmtu_errors: u32,
    pub latency_min_us: u32,
    pub latency_max_us: u32,
    pub down_count: u32,
    pub up_count: u32,
}

/// Counters of the whole transport (cmap `stats.knet.handle.*`).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stats {
    pub tx_uncompressed_packets: u64,
    pub tx_compressed_packets: u64,
    pub tx_compressed_original_bytes: u64,
    pub tx_compressed_size_bytes: u64,
    pub rx_compressed_packets: u64,
    pub rx_compressed_original_bytes: u64,
    pub rx_compressed_size_bytes: u64,
    pub tx_crypt_byte_overhead: u64,
    pub tx_crypt_packets: u64,
    pub rx_crypt_packets: u64,
    /// Datagrams that were not authentic, not understood, or not from a known address.
    pub rx_refused_packets: u64,
    /// Duplicate encrypted datagrams: copies sent on lossy links, or replays.
    pub rx_repeated_packets: u64,
    pub tx_compress_time: Times,
    pub rx_compress_time: Times,
    pub tx_crypt_time: Times,
    pub rx_crypt_time: Times,
}

/// What is wrong with a link that is down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The peer's pings arrive, but local pings go unanswered: outgoing packets are lost.
    Outgoing,
    /// The host is alive on another link, but nothing arrives on this one.
    Incoming,
    /// Nothing arrives from the host on any link.
    Silent,
}

impl Fault {
    /// A description from the local node's point of view.
    #[must_use]
    pub fn text(self) -> &'static str {
        match self {
            Self::Outgoing => "outgoing packets are lost",
            Self::Incoming => "no packets are received",
            Self::Silent => "silent",
        }
    }
}

/// One link to one host, as it is now.
#[derive(Clone, Debug)]
pub struct LinkStatus {
    pub host: u16,
    pub link: u8,
    pub peer: SocketAddr,
    pub connected: bool,
    /// Bytes of user data in a datagram; 0 while it is not known.
    pub mtu: u32,
    /// Average round trip in microseconds.
    pub latency_us: u32,
    pub latency_samples: u32,
    pub fault: Option<Fault>,
    pub stats: LinkStats,
}

/// The earlier of two deadlines.
pub(crate) fn earlier(a: Option<Instant>, b: Option<Instant>) -> Option<Instant> {
    match (a, b) {
        (Some(a), Some(b)) => Some(a.min(b)),
        (a, b) => a.or(b),
    }
}
