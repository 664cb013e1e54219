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
const SSH_PORT: u16 = 22;
/// The most peers that one question may name; further ones are ignored.
const MAX_PEERS: usize = 256;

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
    /// The address at which an SSH client has reached the host for this question. Earlier releases do not report it.
    #[serde(default)]
    pub ssh_address: Option<IpAddr>,
    /// For each of [`Question::peers`], the address from which the host sends to it. Earlier releases do not report them.
    #[serde(default)]
    pub sources: Vec<Option<IpAddr>>,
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
            ssh_address: ssh_address(),
            sources: peers.iter().map(|peer| source_address(*peer)).collect(),
            addresses: own.iter().map(|address| address.ip).collect(),
            leased: own.iter().filter(|address| address.is_leased()).map(|address| address.ip).collect(),
            has_probe_failed: question.probe.is_some_and(|ip| !reaches_pcsd(ip)),
            firewall: firewall::commands(peers)?,
        })
    }
}

/// sshd sets the variable to the client's address and port, followed by its own.
fn ssh_address() -> Option<IpAddr> {
    std::env::var("SSH_CONNECTION").ok()?.split(' ').nth(2)?.parse().ok()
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

/// Whether a host exists at this name or address: it accepts or refuses a connection to SSH or to pcsd.
pub fn is_up(name: &str) -> bool {
    let answers =
        |ip: IpAddr, port: u16| match TcpStream::connect_timeout(&(ip, port).into(), CONNECT_TIMEOUT) {
            Ok(_) => true,
            Err(error) => error.kind() == std::io::ErrorKind::ConnectionRefused,
        };
    resolve(name).into_iter().any(|ip| answers(ip, SSH_PORT) || answers(ip, PORT))
}

/// The address at which this host has reached another one. A name may also stand for addresses that are of no use between
/// them, such as that of a container bridge, which both hosts have.
fn reached_at(env: &Env<'_>, host: &Host, network: &Network, own: &[IpAddr]) -> Option<IpAddr> {
    let connected = network.ssh_address.filter(|_| env.paths.is_over_ssh(&host.name));

    let mut found: Vec<IpAddr> = connected.into_iter().chain(resolve(&host.address)).collect();
    found.retain(|ip| network.addresses.contains(ip) && !own.contains(ip));
    found.dedup();
    if connected.is_none() && found.len() > 1 {
        found.sort_by_cached_key(|ip| !reaches_pcsd(*ip));
    }
    // A host's IPv6 source address is often a temporary one, so IPv4 is better where both work.
    let routed_v4 = found.iter().find(|ip| ip.is_ipv4() && source_address(**ip).is_some());
    routed_v4.or(found.first()).copied()
}

/// This host's end of its connection to `peer`, unless the user has named it by an address.
fn own_end(host: &Host, own: &[IpAddr], peer: Option<IpAddr>) -> Option<IpAddr> {
    let mut named = resolve(&host.address);
    named.retain(|ip| own.contains(ip));
    if host.address.parse::<IpAddr>().is_ok() && !named.is_empty() {
        return named.pop();
    }

    match peer.and_then(source_address) {
        // The source may be a temporary address, unlike the one in the same network that has the host's name.
        Some(IpAddr::V6(source)) => {
            let is_beside =
                |ip: &IpAddr| matches!(ip, IpAddr::V6(ip) if ip.segments()[..4] == source.segments()[..4]);
            Some(named.into_iter().find(is_beside).unwrap_or(source.into()))
        }
        Some(source) => Some(source),
        None => named.pop().filter(|_| named.is_empty()),
    }
}

/// The addresses over which this host and the others talk, by name. `hosts` must include this host. One whose address cannot
/// be determined is left out.
///
/// # Errors
/// As [`ask`].
pub fn addresses_in_use(env: &mut Env<'_>, hosts: &[Host]) -> Result<BTreeMap<String, IpAddr>, Error> {
    let networks = ask(env, hosts, &Question::default())?;
    let is_local =
        |host: &&Host| networks.get(&host.name).is_some_and(|one| one.host_name == remote::ssh::host_name());
    let local = hosts.iter().find(is_local);
    let own = local.and_then(|host| networks.get(&host.name)).map_or(&[][..], |network| &network.addresses);

    let mut found = BTreeMap::new();
    for host in hosts.iter().filter(|host| Some(*host) != local) {
        let address = match networks.get(&host.name) {
            Some(network) => reached_at(env, host, network, own),
            None => resolve(&host.address).first().copied(),
        };
        found.extend(address.map(|ip| (host.name.clone(), ip)));
    }

    if let Some(local) = local {
        let address = own_end(local, own, found.values().next().copied());
        found.extend(address.map(|ip| (local.name.clone(), ip)));
    }
    Ok(found)
}
