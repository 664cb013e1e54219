//! The network addresses of this node.

use std::net::IpAddr;
use std::process::{Command, Stdio};

use sys::rtnl::{Address, Link, Route, Rtnl};

use super::ClusterError;
use crate::Error;

/// `IFA_F_SECONDARY`, which for IPv6 is `IFA_F_TEMPORARY`. A virtual IP is usually a secondary address.
const SECONDARY: u32 = 1;

pub(super) struct Network {
    links: Vec<Link>,
    addresses: Vec<Address>,
    routes: Vec<Route>,
}

/// Whether an address is in the network of an interface's address.
fn contains(own: &Address, other: IpAddr) -> bool {
    let common_bits = match (own.ip, other) {
        (IpAddr::V4(a), IpAddr::V4(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
        (IpAddr::V6(a), IpAddr::V6(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
        _ => return false,
    };
    common_bits >= own.prefix.into()
}

impl Network {
    pub fn read() -> Result<Network, Error> {
        let read = || -> sys::Result<Network> {
            let mut rtnl = Rtnl::open()?;
            Ok(Network { links: rtnl.links()?, addresses: rtnl.addresses()?, routes: rtnl.routes()? })
        };
        read().map_err(|error| {
            Error::at("could not read the network configuration", std::io::Error::from(error))
        })
    }

    /// The addresses that other nodes can reach.
    fn usable(&self) -> impl Iterator<Item = &Address> {
        let is_local_only =
            |ip: IpAddr| ip.is_loopback() || matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local());
        self.addresses
            .iter()
            .filter(move |address| address.flags & SECONDARY == 0 && !is_local_only(address.ip))
    }

    pub fn has(&self, ip: IpAddr) -> bool {
        self.addresses.iter().any(|address| address.ip == ip)
    }

    /// The address of the interface with the default route, or else the first usable one.
    pub fn default_address(&self, is_ipv6: bool) -> Option<IpAddr> {
        let defaults = self.routes.iter().filter(|route| route.prefix == 0 && route.ipv6 == is_ipv6);
        let index = defaults.min_by_key(|route| route.metric).map(|route| route.index);
        let all = self.usable().filter(|address| address.ip.is_ipv6() == is_ipv6);
        all.min_by_key(|address| Some(address.index) != index).map(|address| address.ip)
    }

    /// The address that a word names: an interface, or an address of this node.
    pub fn resolve(&self, word: &str, is_ipv6: bool) -> Result<IpAddr, Error> {
        let index = self.links.iter().find(|link| link.name == word).map(|link| link.index);
        let of_interface =
            self.usable().find(|address| Some(address.index) == index && address.ip.is_ipv6() == is_ipv6);
        let own = word.parse().ok().filter(|ip| self.has(*ip));
        own.or(of_interface.map(|address| address.ip))
            .ok_or_else(|| ClusterError::NoInterface(word.into()).into())
    }

    /// This node's address in the network of another address.
    pub fn address_beside(&self, other: IpAddr) -> Option<IpAddr> {
        self.usable().filter(|own| contains(own, other)).max_by_key(|own| own.prefix).map(|own| own.ip)
    }

    /// Parses a virtual IP, and checks that it can be started on this node and that no host has it.
    pub fn virtual_ip(&self, word: &str) -> Result<IpAddr, Error> {
        let ip: IpAddr = word.parse().map_err(|_| ClusterError::BadAddress(word.into()))?;
        let has_route = self.routes.iter().any(|route| {
            let network = route.destination.filter(|_| route.gateway.is_none());
            let as_address = |ip| Address {
                metric: 0,
                index: 0,
                ip,
                prefix: route.prefix,
                broadcast: None,
                label: String::new(),
                flags: 0,
            };
            network.is_some_and(|network| contains(&as_address(network), ip))
        });
        if self.address_beside(ip).is_none() && !has_route {
            return Err(ClusterError::ForeignAddress(ip).into());
        }
        let mut ping = Command::new("ping");
        ping.args(["-c", "1", "-W", "1", &ip.to_string()]).stdin(Stdio::null());
        if self.has(ip) || ping.output().is_ok_and(|output| output.status.success()) {
            return Err(ClusterError::AddressInUse(ip).into());
        }
        Ok(ip)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_chosen_by_route_interface_and_network() {
        let ip = |text: &str| text.parse::<IpAddr>().unwrap();
        let address = |index, text, prefix, flags| Address {
            metric: 0,
            index,
            ip: ip(text),
            prefix,
            broadcast: None,
            label: String::new(),
            flags,
        };
        let network = Network {
            links: vec![Link { index: 2, name: "eth0".into(), flags: 0, mac: Vec::new(), mtu: 1500 }],
            addresses: vec![
                address(1, "127.0.0.1", 8, 0),
                address(2, "192.0.2.100", 24, SECONDARY),
                address(2, "192.0.2.1", 24, 0),
                address(2, "fe80::1", 64, 0),
                address(3, "198.51.100.1", 25, 0),
            ],
            routes: vec![Route {
                destination: None,
                prefix: 0,
                gateway: None,
                index: 3,
                ipv6: false,
                kind: 1,
                table: 254,
                metric: 0,
            }],
        };
        assert_eq!(network.default_address(false), Some(ip("198.51.100.1")));
        assert_eq!(network.default_address(true), None);
        assert_eq!(network.resolve("eth0", false).unwrap(), ip("192.0.2.1"));
        assert!(network.resolve("eth1", false).is_err() && network.resolve("192.0.2.2", false).is_err());
        assert_eq!(network.address_beside(ip("192.0.2.2")), Some(ip("192.0.2.1")));
        assert_eq!(network.address_beside(ip("198.51.100.200")), None);
    }
}
