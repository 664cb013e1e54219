//! Determines the interface and prefix length for the address, from the configuration or else from the most specific route.

use std::net::{IpAddr, Ipv4Addr};

use base::OcfExit;
use sys::rtnl::{Address, Link, Route, Rtnl};

use super::config::Config;
use super::{failed, links};
use crate::Outcome;

pub(super) struct Place {
    pub link: Link,
    pub prefix: u8,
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

pub(super) fn find(kernel: &mut Rtnl, config: &Config) -> Result<Place, Unplaced> {
    let links = links(kernel).map_err(Unplaced::Kernel)?;
    let named = match &config.nic {
        Some(name) => Some(links.iter().find(|link| link.name == *name).ok_or_else(|| {
            Unplaced::NoInterface(format!("interface {name} does not exist; ip link lists them"))
        })?),
        None => None,
    };
    if let (Some(link), Some(prefix)) = (named, config.prefix) {
        return Ok(Place { link: link.clone(), prefix });
    }
    let route = nearest(kernel, config, named.map(|link| link.index)).map_err(Unplaced::Kernel)?;
    let link =
        named.or_else(|| links.iter().find(|link| Some(link.index) == route.as_ref().map(|r| r.index)));
    let prefix = config.prefix.or(route.as_ref().map(|route| route.prefix));
    let (Some(link), Some(prefix)) = (link, prefix) else {
        return Err(Unplaced::NoRoute(format!(
            "no interface has a route to {}: set nic=… and cidr_netmask=…, or give the node an address \
             in that network",
            config.ip
        )));
    };
    Ok(Place { link: link.clone(), prefix })
}

/// The most specific route to the address's network that needs no gateway.
fn nearest(kernel: &mut Rtnl, config: &Config, only: Option<u32>) -> Result<Option<Route>, Outcome> {
    let longest = if config.ip.is_ipv6() { 128 } else { 32 };
    let most = config.prefix.unwrap_or(longest);
    let fits = |route: &Route| {
        // A host route does not identify a network.
        let is_network = route.prefix > 0 && route.prefix < longest && route.prefix <= most;
        route.gateway.is_none()
            && route.ipv6 == config.ip.is_ipv6()
            && only.is_none_or(|only| only == route.index)
            && is_network
            && route.destination.is_some_and(|network| contains(network, route.prefix, config.ip))
    };
    let routes = kernel.routes().map_err(failed("cannot list routes"))?;
    Ok(routes.into_iter().filter(fits).max_by_key(|route| route.prefix))
}

/// The broadcast address of the interface's own address in the virtual IP's network.
pub(super) fn own_broadcast(
    kernel: &mut Rtnl,
    config: &Config,
    place: &Place,
) -> Result<Option<Ipv4Addr>, Outcome> {
    let Some(route) = nearest(kernel, config, Some(place.link.index))? else { return Ok(None) };
    let Some(network) = route.destination else { return Ok(None) };
    let addresses = kernel.addresses().map_err(failed("cannot list addresses"))?;
    let own = |a: &&Address| {
        a.index == route.index && a.prefix == route.prefix && contains(network, route.prefix, a.ip)
    };
    Ok(addresses.iter().find(own).and_then(|address| address.broadcast))
}

/// Finds the address on an interface that can no longer be matched because it has lost its routes.
pub(super) fn forlorn(kernel: &mut Rtnl, config: &Config) -> Result<Option<Address>, Outcome> {
    let links = links(kernel)?;
    let may_be = |index: u32| {
        let link = links.iter().find(|link| link.index == index);
        link.is_some_and(|link| match &config.nic {
            Some(name) if !crate::healthcheck::is_watched(config.ip) => link.name == *name,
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
    fn networks() {
        let ip = |text: &str| text.parse::<IpAddr>().unwrap();
        assert!(contains(ip("172.31.0.11"), 16, ip("172.31.9.100")));
        assert!(!contains(ip("172.31.0.11"), 24, ip("172.31.9.100")));
        assert!(contains(ip("0.0.0.0"), 0, ip("8.8.8.8")));
        assert!(contains(ip("fd00::1"), 64, ip("fd00::ffff")));
        assert!(!contains(ip("fd00::1"), 64, ip("172.31.0.1")));
    }
}
