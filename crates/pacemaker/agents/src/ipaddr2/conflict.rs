//! Finds out whether another host uses an address (RFC 5227 section 2.1, RFC 4862 section 5.4). The probes never have that
//! address as their source, so they draw no client to this node.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv6Addr};
use std::time::{Duration, Instant};

use sys::packet::{ETHERTYPE_ARP, ETHERTYPE_IPV6, FrameSocket};
use sys::poll::{Interest, wait_one};
use sys::rtnl::{Address, Link, Rtnl};

use super::announce::{BROADCAST, ethernet, icmpv6};
use super::echo;
use super::place::adjacent;
use crate::healthcheck::own_addresses;

const PROBES: u32 = 3;
const PROBE_WAIT: Duration = Duration::from_millis(100);

/// The source address of an IPv6 probe.
#[derive(Clone, Copy)]
pub(super) enum Source {
    /// The holder answers to all nodes, which directs the clients to it.
    Unspecified,
    /// The link-local address that follows from the hardware address. The holder answers to this node only.
    LinkLocal,
}

/// The hardware address of another host that answers for `ip` on an Ethernet link. Takes 0.3 s if there is none.
///
/// # Errors
/// If the probes cannot be sent, for example without root privileges.
pub fn other_owner(link: &Link, ip: IpAddr) -> sys::Result<Option<String>> {
    for _ in 0..PROBES {
        if let Some((_, mac)) = answers(link, &[ip], Source::Unspecified)?.pop_first() {
            return Ok(Some(mac));
        }
    }
    Ok(None)
}

/// The hardware address of another host for each of these addresses that this node has too. Each is probed once.
///
/// # Errors
/// As [`other_owner`].
pub fn rivals(addresses: &[IpAddr]) -> sys::Result<BTreeMap<IpAddr, String>> {
    let mut kernel = Rtnl::open()?;
    let assigned = kernel.addresses()?;
    let own = own_addresses(&assigned);

    let mut found = BTreeMap::new();
    for link in kernel.links()?.iter().filter(|link| link.is_running()) {
        for is_ipv4 in [true, false] {
            let fits = |address: &&Address| address.index == link.index && address.ip.is_ipv4() == is_ipv4;
            let mut held: Vec<IpAddr> = assigned.iter().filter(fits).map(|address| address.ip).collect();
            held.retain(|ip| addresses.contains(ip));
            let mut claims = answers(link, &held, Source::LinkLocal)?;

            // A proxy, as in the network of a cloud, answers for the node's own address as well.
            if !claims.is_empty()
                && let Some(control) =
                    own.iter().copied().filter(fits).find(|own| !addresses.contains(&own.ip))
            {
                let proxies = answers(link, &[control.ip], Source::LinkLocal)?;
                claims.retain(|(_, mac)| proxies.iter().all(|(_, proxy)| proxy != mac));
            }
            found.extend(claims);
        }
    }
    Ok(found)
}

/// Those of these addresses of one family that a live host serves, each with that host's hardware address. `own` is an
/// address of this node in their network.
///
/// A proxy may answer a probe for a holder that is dead, so the address must answer an echo request too. A router that does
/// both for every address is recognised by its answers for others.
pub(crate) fn served_elsewhere(
    link: &Link,
    addresses: &[IpAddr],
    own: Option<IpAddr>,
) -> std::io::Result<BTreeMap<IpAddr, String>> {
    /// A peer is unlikely to have all of the addresses that differ from a virtual IP in these bits.
    const CONTROL_BITS: [u8; 3] = [3, 13, 54];

    let mut claims = answers(link, addresses, Source::Unspecified)?;
    let Some(&(first, _)) = claims.first() else { return Ok(BTreeMap::new()) };

    let mut others = CONTROL_BITS.map(|bits| adjacent(first, bits)).to_vec();
    others.retain(|ip| !addresses.contains(ip) && Some(*ip) != own);
    let controls = answers(link, &Vec::from_iter(others.iter().copied().chain(own)), Source::Unspecified)?;
    claims.retain(|(_, mac)| {
        let answers_for = |ip: &IpAddr| controls.contains(&(*ip, mac.clone()));
        let is_proxy = own.iter().any(answers_for) || others.len() > 1 && others.iter().all(answers_for);
        !is_proxy
    });

    let mut served = BTreeMap::from_iter(claims);
    let alive = echo::responders(link, &Vec::from_iter(served.keys().copied()), PROBE_WAIT)?;
    served.retain(|ip, _| alive.contains(ip));
    Ok(served)
}

/// Probes addresses of one family, and returns those that another host claims, with its hardware address.
fn answers(link: &Link, addresses: &[IpAddr], source: Source) -> sys::Result<BTreeSet<(IpAddr, String)>> {
    let Ok(mac) = <[u8; 6]>::try_from(link.mac.as_slice()) else { return Ok(BTreeSet::new()) };
    let Some(first) = addresses.first().filter(|_| !link.is_loopback()) else { return Ok(BTreeSet::new()) };

    let socket = FrameSocket::open(link.index, if first.is_ipv4() { ETHERTYPE_ARP } else { ETHERTYPE_IPV6 })?;
    ask(&socket, mac, addresses, source, PROBE_WAIT)
}

pub(super) fn ask(
    socket: &FrameSocket,
    mac: [u8; 6],
    addresses: &[IpAddr],
    source: Source,
    wait: Duration,
) -> sys::Result<BTreeSet<(IpAddr, String)>> {
    let mut found = BTreeSet::new();
    let own = Rtnl::open()?.links()?;
    for ip in addresses {
        socket.send(&probe(mac, *ip, source))?;
    }

    let deadline = Instant::now() + wait;
    while let Some(left) = deadline.checked_duration_since(Instant::now()) {
        wait_one(socket, Interest::READ, Some(left))?;
        let mut frame = [0; 128];
        socket.receive(&mut frame)?;

        let sender = &frame[6..12];
        if let Some(ip) = addresses.iter().find(|ip| claims(&frame, **ip))
            && own.iter().all(|link| link.mac != sender)
        {
            found
                .insert((*ip, sender.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(":")));
        }
    }
    Ok(found)
}

/// The modified EUI-64 format of RFC 4291, appendix A.
fn link_local([a, b, c, d, e, f]: [u8; 6]) -> Ipv6Addr {
    Ipv6Addr::from([0xfe, 0x80, 0, 0, 0, 0, 0, 0, a ^ 2, b, c, 0xff, 0xfe, d, e, f])
}

fn probe(mac: [u8; 6], ip: IpAddr, source: Source) -> Vec<u8> {
    match ip {
        IpAddr::V4(ip) => {
            // A request in which the sender's IP address and the target's hardware address are zero.
            let header = ethernet(BROADCAST, mac, ETHERTYPE_ARP);
            [&header[..], &[0, 1, 8, 0, 6, 4, 0, 1], &mac, &[0; 10], &ip.octets()].concat()
        }
        IpAddr::V6(ip) => {
            let [.., high, low] = ip.segments();
            let solicited_node = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 1, 0xff00 | high, low);
            let solicitation = [&[135, 0, 0, 0, 0, 0, 0, 0][..], &ip.octets()].concat();
            match source {
                Source::Unspecified => icmpv6(mac, Ipv6Addr::UNSPECIFIED, solicited_node, solicitation),
                Source::LinkLocal => {
                    // The option has the hardware address to which the answer goes.
                    let with_option = [&solicitation[..], &[1, 1], &mac].concat();
                    icmpv6(mac, link_local(mac), solicited_node, with_option)
                }
            }
        }
    }
}

/// Whether the frame is an ARP packet from this address, or a neighbour advertisement for it.
fn claims(frame: &[u8; 128], ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => frame[28..32] == ip.octets(),
        IpAddr::V6(ip) => frame[20] == 58 && frame[54] == 136 && frame[62..78] == ip.octets(),
    }
}
