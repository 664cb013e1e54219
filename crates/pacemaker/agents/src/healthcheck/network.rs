//! Whether this node's interfaces can carry a virtual IP, and the announcements that follow those of its start.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use cib_model::vip::Impairment;
use sys::rtnl::{Address, Change, Link, Rtnl};

use super::process;
use crate::Parameters;
use crate::ipaddr2::{announce_once, choose};

/// The pause between announcements doubles from the first value to the second. A switch may drop frames for seconds after
/// a port comes up, and a router keeps a wrong entry for hours.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

/// The parameters of the same names, until [`Network::follow`] replaces the addresses.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Network {
    interfaces: Vec<String>,
    configured: Vec<String>,
    networks: Vec<IpAddr>,
    pub announced: Vec<IpAddr>,
    /// The interfaces that the address resources name.
    named: BTreeMap<IpAddr, String>,
}

/// The addresses that this node has whether or not it holds a virtual IP, apart from automatic link-local ones.
pub fn own_addresses(all: &[Address]) -> Vec<&Address> {
    let virtual_ips = process::announced_addresses();
    let is_automatic = |ip| matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local());
    all.iter().filter(|address| !virtual_ips.contains(&address.ip) && !is_automatic(address.ip)).collect()
}

/// The state of the node's interfaces at one moment.
pub(crate) struct Interfaces {
    links: Vec<Link>,
    addresses: Vec<Address>,
    own: Vec<Address>,
}

impl Interfaces {
    pub fn read() -> sys::Result<Interfaces> {
        let mut kernel = Rtnl::open()?;
        let addresses = kernel.addresses()?;
        let own = own_addresses(&addresses).into_iter().cloned().collect();
        Ok(Interfaces { links: kernel.links()?, addresses, own })
    }

    /// The interfaces that have this address.
    pub fn with_address(&self, ip: IpAddr) -> impl Iterator<Item = &Link> {
        let found = self.addresses.iter().filter(move |address| address.ip == ip);
        found.filter_map(|address| self.links.iter().find(|link| link.index == address.index))
    }

    fn named(&self, name: &str) -> Option<&Link> {
        self.links.iter().find(|link| link.name == name)
    }

    /// The best interface on which the node has an address of its own in the network of this one.
    fn in_network_of(&self, ip: IpAddr) -> Option<&Link> {
        self.place(ip, None).map(|(link, _)| link)
    }

    /// The interface on which an address would start, and the node's own address in its network.
    pub fn place(&self, ip: IpAddr, interface: Option<&str>) -> Option<(&Link, Option<IpAddr>)> {
        let Some(name) = interface else {
            return choose(ip, &self.links, &self.own).map(|(link, own)| (link, Some(own.ip)));
        };
        let link = self.named(name)?;
        Some((link, choose(ip, std::slice::from_ref(link), &self.own).map(|(_, own)| own.ip)))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Fault {
    pub cause: String,
    /// `None` if no address of the virtual IP can work on this node.
    pub impairment: Option<Impairment>,
}

impl Network {
    pub fn read(parameters: &Parameters) -> Result<Option<Network>, String> {
        let words = |name| parameters.text(name).unwrap_or_default().split_whitespace();
        let addresses = |name| {
            let parsed: Result<Vec<IpAddr>, _> = words(name).map(str::parse).collect();
            parsed.map_err(|_| format!("{name} must be a list of IP addresses"))
        };
        let network = Network {
            interfaces: words("interface").map(str::to_string).collect(),
            configured: words("configured").map(str::to_string).collect(),
            networks: addresses("network")?,
            announced: addresses("announce")?,
            named: BTreeMap::new(),
        };
        Ok((network != Network::default()).then_some(network))
    }

    /// Takes the addresses, each with its `nic`, from their resources, where they may have been edited. The parameters
    /// apply only until those resources exist, and on nodes of earlier releases.
    pub fn follow(&mut self, wanted: &BTreeMap<IpAddr, Option<String>>) {
        // A check of the legacy layout knows no addresses.
        if self.announced.is_empty() || wanted.is_empty() {
            return;
        }

        let needs_network = |ip: &IpAddr, interface: &Option<String>| {
            self.networks.contains(ip) || interface.is_none() && !self.announced.contains(ip)
        };
        self.networks =
            wanted.iter().filter(|(ip, name)| needs_network(ip, name)).map(|(ip, _)| *ip).collect();
        self.announced = wanted.keys().copied().collect();
        self.named = wanted.iter().filter_map(|(ip, name)| Some((*ip, name.clone()?))).collect();
    }

    pub fn verify(&self, state: &Interfaces) -> Result<(), Fault> {
        if let Some(cause) = self.failed_interface(state) {
            let impairment = self.has_working_carrier(state).then_some(Impairment::InterfaceDown);
            return Err(Fault { cause, impairment });
        }

        let Some(cause) = self.missing_address(state) else { return Ok(()) };
        Err(Fault { cause, impairment: self.has_working_carrier(state).then_some(Impairment::NoOwnAddress) })
    }

    /// Whether this check reports a fault, and has a working address besides `ip`.
    pub fn works_without(&self, ip: IpAddr, state: &Interfaces) -> bool {
        let others = self.announced.iter().filter(|other| **other != ip);
        let mut links =
            others.flat_map(|other| state.with_address(*other).chain(state.in_network_of(*other)));
        self.announced.contains(&ip) && self.verify(state).is_err() && links.any(Link::is_running)
    }

    fn failed_interface(&self, state: &Interfaces) -> Option<String> {
        for name in self.interfaces.iter().chain(&self.configured) {
            match state.named(name) {
                None => return Some(format!("{name} does not exist")),
                Some(link) if !link.is_running() => return Some(format!("{name} is down")),
                Some(_) => {}
            }
        }

        // A spare port in the same network is of no use to an address that is on the failed one.
        let mut links = self.networks.iter().filter_map(|ip| {
            let holding = state.with_address(*ip).find(|link| link.has_neighbours());
            holding.or_else(|| Some(state.place(*ip, self.named.get(ip).map(String::as_str))?.0))
        });
        links.find(|link| !link.is_running()).map(|link| format!("{} is down", link.name))
    }

    fn missing_address(&self, state: &Interfaces) -> Option<String> {
        let mut links = self.configured.iter().filter_map(|name| state.named(name));
        if let Some(link) = links.find(|link| state.own.iter().all(|own| own.index != link.index)) {
            return Some(format!("{} has no address of its own", link.name));
        }

        let ip = self.networks.iter().find(|ip| state.in_network_of(**ip).is_none())?;
        Some(format!("the node has no address of its own in the network of {ip}"))
    }

    /// Whether one of the interfaces that carry the addresses works, as opposed to those that are only tracked.
    fn has_working_carrier(&self, state: &Interfaces) -> bool {
        let named = self.configured.iter().filter_map(|name| state.named(name));
        let matching = self.networks.iter().filter_map(|ip| state.in_network_of(*ip));
        let holding = self.announced.iter().flat_map(|ip| state.with_address(*ip));
        named.chain(matching).chain(holding).any(|link| link.is_running() && !link.is_loopback())
    }
}

#[derive(Debug)]
struct Schedule {
    due: Instant,
    pause: Duration,
}

/// The next announcement of each address that this node holds, by interface and address.
#[derive(Debug, Default)]
pub(crate) struct Announcer(BTreeMap<(u32, IpAddr), Schedule>);

impl Announcer {
    /// A new MAC address or another active port of a bond makes the neighbours' tables wrong.
    pub fn note(&mut self, change: &Change) {
        match change {
            Change::Link(link) => self.0.retain(|(index, _), _| *index != link.index),
            Change::Lost => self.0.clear(),
            _ => {}
        }
    }

    /// Sends what is due, and returns when to call again. For `yielding`, see [`announce_once`].
    pub fn announce(
        &mut self,
        state: &Interfaces,
        wanted: &[IpAddr],
        yielding: &[IpAddr],
    ) -> Option<Instant> {
        let now = Instant::now();
        let held = state.addresses.iter().filter(|address| wanted.contains(&address.ip));
        let mut previous = std::mem::take(&mut self.0);
        for key in held.map(|address| (address.index, address.ip)) {
            self.0.insert(key, previous.remove(&key).unwrap_or(Schedule { due: now, pause: Duration::ZERO }));
        }

        if self.0.values().any(|schedule| schedule.due <= now) {
            for link in &state.links {
                announce_once(link, &self.take_due(link, now), yielding);
            }
        }
        self.0.values().map(|schedule| schedule.due).filter(|due| *due > now).min()
    }

    /// Includes the addresses that are due soon, so that many of them come to share one socket and one wakeup.
    fn take_due(&mut self, link: &Link, now: Instant) -> Vec<IpAddr> {
        let mut due = Vec::new();
        for ((index, ip), schedule) in &mut self.0 {
            if *index == link.index && schedule.due <= now + schedule.pause / 2 {
                schedule.pause = (schedule.pause * 2).clamp(FIRST_PAUSE, LONGEST_PAUSE);
                schedule.due = now + schedule.pause;
                due.push(*ip);
            }
        }
        due
    }
}
