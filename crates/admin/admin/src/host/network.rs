//! What a host knows about its own network. On a newly installed host, names say little: its own name resolves to a loopback
//! address, and those of the others may not resolve at all.

use std::collections::BTreeMap;
use std::net::{IpAddr, TcpStream, UdpSocket};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::json;
use sys::rtnl::Rtnl;

use super::firewall;
use crate::remote::{self, Body, Host, PORT};
use crate::{Env, Error};

/// The pcsd call that answers a [`Question`], given as `data_json`.
pub const CALL: &str = "relevo_network";
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The most peers that one question may name; further ones are ignored.
const MAX_PEERS: usize = 256;
/// `IFA_F_PERMANENT`: the address has no lifetime.
const PERMANENT: u32 = 0x80;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Question {
    /// The addresses of the nodes, which the host's firewall has to admit.
    pub peers: Vec<IpAddr>,
    /// An address at which the host tries to reach pcsd.
    pub probe: Option<IpAddr>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Network {
    pub host_name: String,
    pub addresses: Vec<IpAddr>,
    /// The addresses that expire, as those from DHCP do.
    pub leased: Vec<IpAddr>,
    pub has_probe_failed: bool,
    /// The commands that admit the peers; empty unless the host has ufw or firewalld.
    pub firewall: Vec<String>,
}

impl Network {
    /// # Errors
    /// When the kernel does not list the addresses.
    pub fn of_this_host(question: &Question) -> sys::Result<Network> {
        let own = Rtnl::open()?.addresses()?;
        let peers = question.peers.get(..MAX_PEERS).unwrap_or(&question.peers);
        Ok(Network {
            host_name: remote::ssh::host_name(),
            addresses: own.iter().map(|address| address.ip).collect(),
            leased: own
                .iter()
                .filter(|address| address.flags & PERMANENT == 0)
                .map(|address| address.ip)
                .collect(),
            has_probe_failed: question.probe.is_some_and(|ip| !reaches_pcsd(ip)),
            firewall: firewall::commands(peers)?,
        })
    }
}

/// The answers by host. A host that is down, or has upstream's pcsd or an earlier release, is left out.
///
/// # Errors
/// When no request can be sent at all.
pub fn ask(
    env: &mut Env<'_>,
    hosts: &[Host],
    question: &Question,
) -> Result<BTreeMap<String, Network>, Error> {
    let replies = remote::query(env, hosts, &format!("remote/{CALL}"), &Body::data_json(&json!(question)))?;
    Ok(replies
        .into_iter()
        .filter_map(|(name, reply)| Some((name, serde_json::from_str(&reply.ok()?).ok()?)))
        .collect())
}

pub fn reaches_pcsd(ip: IpAddr) -> bool {
    TcpStream::connect_timeout(&(ip, PORT).into(), CONNECT_TIMEOUT).is_ok()
}

/// The addresses of a name that other hosts can use too, IPv4 first.
pub fn resolve(name: &str) -> Vec<IpAddr> {
    let mut found = sys::names::address(name).unwrap_or_default();
    found.retain(|ip| !ip.is_loopback());
    found.sort();
    found
}

/// The address from which this host sends to a peer. Connecting a UDP socket only looks up the route.
pub fn source_address(peer: IpAddr) -> Option<IpAddr> {
    let socket = UdpSocket::bind(if peer.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).ok()?;
    socket.connect((peer, PORT)).ok()?;
    Some(socket.local_addr().ok()?.ip())
}
