//! Determines the interface and prefix length for the address, from the configuration or else from the node's addresses.

use std::cmp::Reverse;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use base::OcfExit;
use sys::rtnl::{Address, Link, Rtnl};

use super::config::Config;
use super::packaged::Packaged;
use super::{failed, links};
use crate::Outcome;
use crate::healthcheck::own_addresses;

pub(super) struct Place {
    pub link: Link,
    pub prefix: u8,
    /// That of the interface's own address in the network.
    pub broadcast: Option<Ipv4Addr>,
}

/// Why no interface was found for the address.
pub(super) enum Unplaced {
    NoInterface(String),
    NoRoute(String),
    Kernel(Outcome),
}

impl Unplaced {
    /// `is_checked` means that the action validates the configuration, so a wrong interface is a configuration error.
    pub fn outcome(self, is_checked: bool) -> Outcome {
        match self {
            Unplaced::NoInterface(text) if is_checked => Outcome::because(OcfExit::NOT_CONFIGURED, text),
            Unplaced::NoInterface(text) | Unplaced::NoRoute(text) => {
                Outcome::because(OcfExit::UNKNOWN_ERROR, text)
            }
            Unplaced::Kernel(outcome) => outcome,
        }
    }
}

/// The interface for a virtual IP, and the node's own address that puts it in that network. The most specific network wins,
/// then an interface that works, then the lowest metric.
pub fn choose<'a>(
    ip: IpAddr,
    links: &'a [Link],
    own: impl IntoIterator<Item = &'a Address>,
) -> Option<(&'a Link, &'a Address)> {
    own.into_iter()
        .filter(|own| contains(own.ip, own.prefix, ip))
        .filter_map(|own| Some((links.iter().find(|link| link.index == own.index)?, own)))
        .min_by_key(|(link, own)| (link.is_loopback(), Reverse(own.prefix), !link.is_running(), own.metric))
}

pub(super) fn find(kernel: &mut Rtnl, config: &Config) -> Result<Place, Unplaced> {
    let mut links = links(kernel).map_err(Unplaced::Kernel)?;
    let addresses = kernel.addresses().map_err(failed("cannot list addresses")).map_err(Unplaced::Kernel)?;

    let mut named = None;
    if let Some(name) = &config.nic {
        links.retain(|link| link.name == *name);
        let missing =
            || Unplaced::NoInterface(format!("interface {name} does not exist; ip link lists them"));
        named = Some(links.first().ok_or_else(missing)?);
    }

    let network = if config.is_watched {
        watched_network(config, &links, &addresses).or_else(|| routed_network(kernel, config, named))
    } else {
        plain_network(config, &links, &addresses, routed_network(kernel, config, named))
    };
    let network = network.as_ref();

    let link = named.or_else(|| links.iter().find(|link| network.is_some_and(|own| own.index == link.index)));
    let Some((link, prefix)) = link.zip(config.prefix.or(network.map(|own| own.prefix))) else {
        return Err(Unplaced::NoRoute(format!(
            "no interface has a route to {}: set nic=… and cidr_netmask=…, or give the node an address \
             in that network",
            config.ip
        )));
    };

    Ok(Place { link: link.clone(), prefix, broadcast: network.and_then(|own| own.broadcast) })
}

/// An address of `relevo vip` stays where it is, even if another interface has become the better choice.
fn watched_network(config: &Config, links: &[Link], addresses: &[Address]) -> Option<Address> {
    let is_running = |address: &&Address| {
        address.ip == config.ip
            && config.prefix.is_none_or(|prefix| prefix == address.prefix)
            && links.iter().any(|link| link.index == address.index && link.has_neighbours())
    };
    let own = own_addresses(addresses).into_iter().filter(|own| own.ip != config.ip);
    addresses.iter().find(is_running).or_else(|| Some(choose(config.ip, links, own)?.1)).cloned()
}

/// Any other address must be where the packaged agent puts it, because either of the two may have to stop it.
fn plain_network(
    config: &Config,
    links: &[Link],
    addresses: &[Address],
    routed: Option<Address>,
) -> Option<Address> {
    let is_usable = |own: &&Address| {
        is_network_of(config, own)
            && links.iter().any(|link| link.index == own.index && link.is_up() && !link.is_loopback())
    };
    let mut candidates: Vec<&Address> = addresses.iter().chain(&routed).filter(is_usable).collect();
    let (_, best) = choose(config.ip, links, candidates.iter().copied())?;
    candidates.retain(|own| own.prefix == best.prefix);

    // The packaged agents disagree about two interfaces in one network. A probe must find the address on both.
    let routed = routed.as_ref().filter(|routed| candidates.contains(routed));
    let has_address =
        |own: &&Address| addresses.iter().any(|held| held.ip == config.ip && held.index == own.index);
    let preferred = candidates.iter().copied().find(has_address).or_else(|| match Packaged::current() {
        Packaged::Debian12 => {
            candidates.iter().copied().filter(|own| Some(*own) != routed).max_by_key(|own| own.metric)
        }
        Packaged::Debian13 => routed,
        Packaged::Absent | Packaged::Other => None,
    });

    let chosen = preferred.unwrap_or(best);
    let primary = candidates.iter().find(|own| own.index == chosen.index)?;
    Some(Address { broadcast: primary.broadcast, ..chosen.clone() })
}

/// Neither a host route nor a default route identifies a network.
fn is_network_of(config: &Config, own: &Address) -> bool {
    let longest = if config.ip.is_ipv6() { 128 } else { 32 };
    (1..longest).contains(&own.prefix)
        && config.prefix.is_none_or(|prefix| own.prefix <= prefix)
        && contains(own.ip, own.prefix, config.ip)
}

/// The network that the node reaches without a gateway. It may have no address with that prefix, as with DHCPv6.
fn routed_network(kernel: &mut Rtnl, config: &Config, named: Option<&Link>) -> Option<Address> {
    // An address that the node has is routed locally, and so may be its neighbours. Ever more distant ones stand in for it.
    let longest = if config.ip.is_ipv6() { 128 } else { 32 };
    let route = [0, 1, 2, 3, 4, 8, 16, 32, 64, 128]
        .into_iter()
        .filter_map(|bits| kernel.route_to(adjacent(config.ip, bits), named.map(|link| link.index)).ok()?)
        .find(|route| route.prefix < longest)?;

    let network = Address {
        index: route.index,
        ip: route.destination?,
        prefix: route.prefix,
        metric: route.metric,
        broadcast: None,
        label: String::new(),
        flags: 0,
    };
    (route.gateway.is_none() && is_network_of(config, &network)).then_some(network)
}

/// The address that differs in these of the lowest bits.
pub(super) fn adjacent(ip: IpAddr, bits: u8) -> IpAddr {
    match ip {
        IpAddr::V4(ip) => Ipv4Addr::from_bits(ip.to_bits() ^ u32::from(bits)).into(),
        IpAddr::V6(ip) => Ipv6Addr::from_bits(ip.to_bits() ^ u128::from(bits)).into(),
    }
}

/// Finds the address on an interface that can no longer be matched because it has lost its routes.
pub(super) fn forlorn(kernel: &mut Rtnl, config: &Config) -> Result<Option<Address>, Outcome> {
    let links = links(kernel)?;
    let may_be = |index: u32| {
        let link = links.iter().find(|link| link.index == index);
        link.is_some_and(|link| match &config.nic {
            Some(name) if !config.is_watched => link.name == *name,
            // The interface may have been renamed.
            _ => !link.is_loopback(),
        })
    };
    let addresses = kernel.addresses().map_err(failed("cannot list addresses"))?;
    let is_ours = |a: &Address| {
        a.ip == config.ip && config.prefix.is_none_or(|prefix| prefix == a.prefix) && may_be(a.index)
    };
    Ok(addresses.into_iter().find(is_ours))
}

/// Whether an address lies in a network.
pub fn contains(network: IpAddr, prefix: u8, ip: IpAddr) -> bool {
    match (network, ip) {
        (IpAddr::V4(network), IpAddr::V4(ip)) => {
            let mask = u32::MAX.checked_shl(32 - u32::from(prefix.min(32))).unwrap_or(0);
            network.to_bits() & mask == ip.to_bits() & mask
        }
        (IpAddr::V6(network), IpAddr::V6(ip)) => {
            let mask = u128::MAX.checked_shl(128 - u32::from(prefix.min(128))).unwrap_or(0);
            network.to_bits() & mask == ip.to_bits() & mask
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_most_specific_network_wins_then_carrier_then_the_metric() {
        /// IFF_UP, and that with IFF_RUNNING.
        const UNPLUGGED: u32 = 0x1;
        const WORKING: u32 = 0x41;
        let ip = IpAddr::from([10, 0, 0, 100]);

        for (ports, expected) in [
            ([(24, WORKING, 0), (24, UNPLUGGED, 600)], 0),
            ([(24, UNPLUGGED, 0), (24, WORKING, 600)], 1),
            ([(24, WORKING, 600), (24, WORKING, 100)], 1),
            ([(16, WORKING, 0), (24, UNPLUGGED, 0)], 1),
            ([(28, WORKING, 0), (24, WORKING, 0)], 1),
        ] {
            let mut links = Vec::new();
            let mut own = Vec::new();
            for (index, (prefix, flags, metric)) in (0..).zip(ports) {
                links.push(Link { index, name: String::new(), flags, mac: Vec::new(), mtu: 0 });
                own.push(Address {
                    index,
                    ip: [10, 0, 0, 1].into(),
                    prefix,
                    metric,
                    broadcast: None,
                    label: String::new(),
                    flags: 0,
                });
            }
            assert_eq!(choose(ip, &links, &own).unwrap().0.index, expected, "{ports:?}");
        }
    }

    #[test]
    fn networks() {
        let ip = |text: &str| text.parse::<IpAddr>().unwrap();
        assert!(contains(ip("172.31.0.11"), 16, ip("172.31.9.100")));
        assert!(!contains(ip("172.31.0.11"), 24, ip("172.31.9.100")));
        assert!(contains(ip("0.0.0.0"), 0, ip("8.8.8.8")));
        assert!(contains(ip("fd00::1"), 64, ip("fd00::ffff")));
        assert!(!contains(ip("fd00::1"), 64, ip("172.31.0.1")));
    }
}
