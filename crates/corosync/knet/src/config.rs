//! The configuration of the core: local id, links, hosts with their addresses, policy.

use core::time::Duration;
use std::collections::BTreeMap;
use std::net::SocketAddr;

use crate::compress::Compression;

/// Selects which of a host's working links carry a message (`totem.link_mode`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Policy {
    /// The one with the highest priority.
    #[default]
    Passive,
    /// All links.
    Active,
    /// Each link in turn.
    RoundRobin,
}

impl Policy {
    /// The policy of this name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Some(match name {
            "passive" => Self::Passive,
            "active" => Self::Active,
            "rr" => Self::RoundRobin,
            _ => return None,
        })
    }
}

/// Parameters of one link, the same towards all hosts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkConfig {
    /// With [`Policy::Passive`], the link with the highest priority is used.
    pub priority: u8,
    pub ping_interval: Duration,
    /// The ping interval of an upstream host with the same corosync.conf.
    pub upstream_ping_interval: Duration,
    /// A link without a pong for this long is down.
    pub ping_timeout: Duration,
    /// Samples in the average of the latency, at least 1.
    pub ping_precision: u32,
    /// The number of pongs required before the one that brings the link up.
    pub pong_count: u32,
}

/// Everything that a reload may change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Config {
    /// The local node id.
    pub node: u16,
    pub policy: Policy,
    pub links: BTreeMap<u8, LinkConfig>,
    /// Addresses of the other hosts by link.
    pub hosts: BTreeMap<u16, BTreeMap<u8, SocketAddr>>,
    /// Size of the largest IP packet in bytes; 0 enables path MTU discovery.
    pub fixed_mtu: usize,
    /// The interval between two path MTU discoveries.
    pub mtu_interval: Duration,
    pub compression: Option<Compression>,
    /// Accept heartbeats of known hosts from any address (`block_unlisted_ips: no`).
    pub any_source: bool,
}
