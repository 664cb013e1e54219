//! Whether this node's interfaces can carry a virtual IP, and the announcements that follow those of its start.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use sys::rtnl::{Address, Change, Rtnl};

use super::process;
use crate::Parameters;
use crate::ipaddr2::{announce_once, contains};

/// The pause between announcements doubles from the first value to the second. A switch may drop frames for seconds after
/// a port comes up, and a router keeps a wrong entry for hours.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

/// The parameters of the same names.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Network {
    interfaces: Vec<String>,
    configured: Vec<String>,
    networks: Vec<IpAddr>,
    pub announced: Vec<IpAddr>,
}

/// The addresses that this node has whether or not it holds a virtual IP, apart from automatic link-local ones.
pub fn own_addresses(all: &[Address]) -> Vec<&Address> {
    let virtual_ips = process::announced_addresses();
    let is_automatic = |ip| matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local());
    all.iter().filter(|address| !virtual_ips.contains(&address.ip) && !is_automatic(address.ip)).collect()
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
        };
        Ok((network != Network::default()).then_some(network))
    }

    pub fn verify(&self) -> Result<(), String> {
        let state = Rtnl::open().and_then(|mut kernel| Ok((kernel.links()?, kernel.addresses()?)));
        let (links, addresses) =
            state.map_err(|error| format!("the network cannot be inspected: {error}"))?;
        let own = own_addresses(&addresses);

        for name in self.interfaces.iter().chain(&self.configured) {
            let link = links
                .iter()
                .find(|link| link.name == *name)
                .ok_or_else(|| format!("{name} does not exist"))?;
            if !link.is_running() {
                return Err(format!("{name} is down"));
            }
            if self.configured.contains(name) && !own.iter().any(|address| address.index == link.index) {
                return Err(format!("{name} has no address of its own"));
            }
        }

        for ip in &self.networks {
            let is_inside =
                |index| own.iter().any(|own| own.index == index && contains(own.ip, own.prefix, *ip));
            match links.iter().filter(|link| is_inside(link.index)).max_by_key(|link| link.is_running()) {
                None => return Err(format!("the node has no address of its own in the network of {ip}")),
                Some(link) if !link.is_running() => return Err(format!("{} is down", link.name)),
                Some(_) => {}
            }
        }
        Ok(())
    }
}

#[derive(Debug)]
struct Schedule {
    due: Instant,
    pause: Duration,
}

/// The next announcement of each address that this node holds, by interface and address.
#[derive(Debug, Default)]
pub(super) struct Announcer(BTreeMap<(u32, IpAddr), Schedule>);

impl Announcer {
    /// A new MAC address or another active port of a bond makes the neighbours' tables wrong.
    pub fn note(&mut self, change: &Change) {
        match change {
            Change::Link(link) => self.0.retain(|(index, _), _| *index != link.index),
            Change::Lost => self.0.clear(),
            _ => {}
        }
    }

    /// Sends what is due, and returns when to call again.
    pub fn announce(&mut self, wanted: &[IpAddr]) -> Option<Instant> {
        let mut kernel = Rtnl::open().ok()?;
        let links = kernel.links().ok()?;
        let mut held = kernel.addresses().ok()?;
        held.retain(|address| wanted.contains(&address.ip));
        self.0.retain(|key, _| held.iter().any(|address| (address.index, address.ip) == *key));

        let now = Instant::now();
        for address in held {
            let Some(link) = links.iter().find(|link| link.index == address.index) else { continue };
            let schedule =
                self.0.entry((link.index, address.ip)).or_insert(Schedule { due: now, pause: FIRST_PAUSE });
            if schedule.due <= now {
                announce_once(link, address.ip);
                schedule.due = now + schedule.pause;
                schedule.pause = LONGEST_PAUSE.min(schedule.pause * 2);
            }
        }
        self.0.values().map(|schedule| schedule.due).filter(|due| *due > now).min()
    }
}
