//! Where this host has its addresses.

use std::collections::BTreeSet;
use std::net::IpAddr;

use sys::rtnl::{Address, Link, Rtnl};

pub(crate) struct Network {
    pub links: Vec<Link>,
    pub addresses: Vec<Address>,
}

impl Network {
    pub fn read() -> sys::Result<Network> {
        let mut kernel = Rtnl::open()?;
        Ok(Network { links: kernel.links()?, addresses: kernel.addresses()? })
    }

    pub fn link(&self, index: u32) -> Option<&Link> {
        self.links.iter().find(|link| link.index == index)
    }

    /// How many interfaces have the address. A server behind a load balancer with direct routing has a permanent copy on its
    /// loopback interface, so its connections do not depend on who holds the address.
    pub fn copies(&self, ip: IpAddr) -> usize {
        self.addresses.iter().filter(|address| address.ip == ip).count()
    }

    /// The interface on which clients reach the address.
    pub fn interface_of(&self, ip: IpAddr) -> Option<&Link> {
        let copies = self.addresses.iter().filter(|address| address.ip == ip);
        copies.filter_map(|address| self.link(address.index)).find(|link| !link.is_loopback())
    }

    /// Whether the clients in the network of this address can still be reached when the virtual IPs have left.
    pub fn keeps_routes_without(&self, ip: IpAddr, virtual_ips: &BTreeSet<IpAddr>) -> bool {
        let Some(own) = self.addresses.iter().find(|address| address.ip == ip) else { return false };
        let has_no_network = own.prefix == if ip.is_ipv4() { 32 } else { 128 };

        let mut others = self
            .addresses
            .iter()
            .filter(|other| other.index == own.index && !virtual_ips.contains(&other.ip));
        has_no_network || others.any(|other| agents::ipaddr2::contains(other.ip, other.prefix, ip))
    }

    /// The addresses of an interface that have the same IP version as `ip`, without that one.
    pub fn others_on(&self, link: &Link, ip: IpAddr) -> impl Iterator<Item = IpAddr> {
        let on_link = self.addresses.iter().filter(|address| address.index == link.index);
        on_link.map(|address| address.ip).filter(move |other| other.is_ipv4() == ip.is_ipv4() && *other != ip)
    }
}
