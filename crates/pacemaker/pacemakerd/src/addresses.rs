//! Kernel notifications about this host's addresses.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::Path;

use corosync_client::{Detection, TimeoutReason};
use corosync_core::AUTOMATIC_TOKEN_MS;
use pacemaker_core::Input;
use sys::background::Lookup;
use sys::networkd;
use sys::rtnl::{Address, Change, Link, Rtnl};

use crate::daemon::Daemon;

/// How long after a change of the network its state is compared with the virtual IPs of this node, in ms.
const SETTLE_MS: u64 = 200;

/// Finds the virtual IPs that have vanished and need an early monitor.
///
/// A network restart takes all addresses from an interface for a moment. A start at that moment fails and bans the
/// resource from the node, so the monitor runs early only when a start can succeed. Otherwise the recurring monitor finds
/// the failure, as it does upstream.
#[derive(Debug, Default)]
pub struct Vanished {
    /// The addresses that were last seen outside the node's own networks, each with the name of its interface and the number
    /// of own addresses there. A start may depend on a route that returns with those.
    standalone: BTreeMap<IpAddr, (String, usize)>,
}

impl Vanished {
    fn compare(
        &mut self,
        held: &BTreeSet<IpAddr>,
        links: &[Link],
        addresses: &[Address],
    ) -> BTreeSet<IpAddr> {
        let own: Vec<&Address> = addresses.iter().filter(|address| !held.contains(&address.ip)).collect();
        let network = |ip| agents::ipaddr2::choose(ip, links, own.iter().copied()).map(|(link, _)| link);
        let own_count = |link: &Link| own.iter().filter(|address| address.index == link.index).count();
        self.standalone.retain(|ip, _| held.contains(ip));

        let mut missing = held.clone();
        for address in addresses.iter().filter(|address| held.contains(&address.ip)) {
            // With direct routing, the loopback interface has a permanent copy.
            let Some(link) = links.iter().find(|link| link.index == address.index && !link.is_loopback())
            else {
                continue;
            };
            missing.remove(&address.ip);
            match network(address.ip) {
                Some(_) => self.standalone.remove(&address.ip),
                None => self.standalone.insert(address.ip, (link.name.clone(), own_count(link))),
            };
        }

        missing.retain(|ip| {
            let former = self.standalone.get(ip).and_then(|(name, count)| {
                links.iter().find(|link| link.name == *name && own_count(link) >= *count)
            });
            former.or_else(|| network(*ip)).is_some_and(Link::is_up)
        });
        missing
    }
}

/// Interval between checks of the network manager's settings, in ms. No timer is set for it.
const NETWORK_CHECK_MS: u64 = 30_000;

/// Whether the network manager will remove the local virtual IPs.
#[derive(Debug, Default)]
pub struct Network {
    /// The addresses at the last check, and the time of the next check.
    known: BTreeSet<IpAddr>,
    due_ms: u64,
    told: Option<String>,
}

impl Network {
    /// The configuration file that will cause one of them to be removed, if it differs from the last one reported.
    fn news<'a>(
        &mut self,
        now_ms: u64,
        held: impl Iterator<Item = &'a IpAddr> + Clone,
    ) -> Option<Option<String>> {
        if now_ms < self.due_ms && held.clone().eq(&self.known) {
            return None;
        }
        self.known = held.copied().collect();
        self.due_ms = now_ms + NETWORK_CHECK_MS;
        let root = Path::new("/");
        let is_asked = !self.known.is_empty() && networkd::runs(root);
        let all = if is_asked { Rtnl::open().ok()?.addresses().ok()? } else { Vec::new() };
        let mut here = all.into_iter().filter(|address| self.known.contains(&address.ip));
        let found = here.find_map(|address| forgetful_file(address.index));
        (found != self.told).then(|| {
            self.told.clone_from(&found);
            found
        })
    }
}

fn forgetful_file(interface: u32) -> Option<String> {
    static FILES: Lookup<u32, Option<String>> = Lookup::new();
    FILES.latest(interface, |index| networkd::forgetful(Path::new("/"), *index))?
}

/// The interfaces that have one of these addresses and are down.
fn down_interfaces(held: &BTreeSet<IpAddr>, links: Vec<Link>, addresses: &[Address]) -> Option<String> {
    let has_held =
        |index| addresses.iter().any(|address| address.index == index && held.contains(&address.ip));
    let down = links.into_iter().filter(|link| !link.is_running() && has_held(link.index));
    down.map(|link| link.name).reduce(|all, name| format!("{all} {name}"))
}

/// Whether the token timeout in force is at most the automatic one.
fn has_short_token() -> bool {
    let Ok(Some(detection)) = Detection::read() else { return false };
    detection.reason == TimeoutReason::VirtualIpsOnly || detection.token_ms <= AUTOMATIC_TOKEN_MS.into()
}

impl Daemon {
    pub(crate) fn note_address_changes(&mut self) {
        let now_ms = sys::clock::monotonic_ms();
        let mut running = BTreeSet::new();
        for change in self.watcher.as_mut().and_then(|watcher| watcher.changes().ok()).unwrap_or_default() {
            if let Change::Link(link) = &change
                && link.is_running()
            {
                running.insert(link.index);
            }
            self.interface_check_ms.get_or_insert(now_ms + SETTLE_MS);
        }

        if !running.is_empty() && self.pacemaker.permits_fast_timeouts() && has_short_token() {
            for index in running {
                // Without carrier the kernel forgets its neighbours, and it repeats a lost ARP request only after a second.
                // That would turn a loss of carrier for 2 s into a silence of 3 s. If this fails, the retry remains.
                let _ = Rtnl::open().and_then(|mut kernel| kernel.forget_unresolved(index));
            }
        }
    }

    fn compare_addresses(&mut self) -> sys::Result<()> {
        let mut kernel = Rtnl::open()?;
        let links = kernel.links()?;
        let addresses = kernel.addresses()?;
        let held = self.pacemaker.virtual_ips().copied().collect();

        let gone = self.vanished.compare(&held, &links, &addresses);
        if !gone.is_empty() {
            self.handle_input(Input::AddressesGone(Some(gone)));
        }
        self.handle_input(Input::InterfacesDown(down_interfaces(&held, links, &addresses)));
        Ok(())
    }

    pub(crate) fn check_network(&mut self, now_ms: u64) {
        let is_due = self.interface_check_ms.take_if(|at| *at <= now_ms).is_some();
        let has_failed = is_due && self.compare_addresses().is_err();
        // A probe finds an address without any change of the network.
        if has_failed || !self.pacemaker.virtual_ips().eq(&self.network.known) {
            self.interface_check_ms.get_or_insert(now_ms + SETTLE_MS);
        }

        if let Some(file) = self.network.news(now_ms, self.pacemaker.virtual_ips()) {
            self.handle_input(Input::NetworkForgets(file));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWN: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 1, 0, 1));
    const VIP: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 1, 0, 100));

    /// Whether the monitor runs when `lan` is up, and has this index and these addresses.
    fn is_due(vanished: &mut Vanished, index: u32, present: &[IpAddr]) -> bool {
        let link = Link { index, name: "lan".into(), flags: 1, mac: Vec::new(), mtu: 0 };
        let address = |&ip| Address {
            index,
            ip,
            prefix: 24,
            broadcast: None,
            label: String::new(),
            flags: 0,
            metric: 0,
        };
        vanished.compare(&[VIP].into(), &[link], &Vec::from_iter(present.iter().map(address))).contains(&VIP)
    }

    #[test]
    fn an_address_outside_the_own_networks_needs_only_its_interface() {
        let mut vanished = Vanished::default();
        assert!(!is_due(&mut vanished, 3, &[VIP]));
        assert!(vanished.compare(&[VIP].into(), &[], &[]).is_empty());
        assert!(is_due(&mut vanished, 4, &[]));
    }

    #[test]
    fn an_address_in_a_routed_network_waits_for_the_own_address() {
        let elsewhere = IpAddr::from([10, 2, 0, 1]);
        let mut vanished = Vanished::default();
        assert!(!is_due(&mut vanished, 3, &[elsewhere, VIP]));
        assert!(!is_due(&mut vanished, 3, &[]));
        assert!(is_due(&mut vanished, 3, &[elsewhere]));
    }

    #[test]
    fn a_recreated_interface_is_checked_once_it_has_its_network() {
        let mut vanished = Vanished::default();
        assert!(!is_due(&mut vanished, 3, &[OWN, VIP]));
        assert!(!is_due(&mut vanished, 4, &[]));
        assert!(is_due(&mut vanished, 4, &[OWN]));
    }
}
