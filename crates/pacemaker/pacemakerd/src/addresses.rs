//! Kernel notifications about this host's addresses.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::Path;

use pacemaker_core::Input;
use sys::background::Lookup;
use sys::networkd;
use sys::rtnl::{Address, Change, Rtnl};

use crate::daemon::Daemon;

/// How long an interface must be free of changes before a vanished address is checked, in ms.
const SETTLE_MS: u64 = 200;

/// Virtual IPs that have vanished and wait for an early monitor.
///
/// A network restart takes all addresses from an interface for a moment. A start at that moment fails and bans the
/// resource from the node, so the monitor runs early only when a start can succeed. Otherwise the recurring monitor finds
/// the failure, as it does upstream.
#[derive(Debug, Default)]
pub struct Vanished(BTreeMap<u32, Interface>);

#[derive(Debug, Default)]
struct Interface {
    removed: BTreeSet<IpAddr>,
    /// The link, or an address other than a virtual IP, has changed.
    is_disturbed: bool,
    due_ms: Option<u64>,
}

impl Vanished {
    fn note(&mut self, now_ms: u64, change: &Change) {
        let interface = match change {
            Change::AddressRemoved(address) => {
                let interface = self.0.entry(address.index).or_default();
                interface.removed.insert(address.ip);
                Some(interface)
            }
            Change::AddressAdded(address) => self.0.get_mut(&address.index),
            Change::Link(link) => {
                let interface = self.0.entry(link.index).or_default();
                interface.is_disturbed = true;
                Some(interface)
            }
            Change::LinkRemoved(link) => return drop(self.0.remove(&link.index)),
            Change::Lost => return self.0.clear(),
        };
        if let Some(interface) = interface {
            interface.due_ms = Some(now_ms + SETTLE_MS);
        }
    }

    pub fn poll_timeout(&self) -> Option<u64> {
        self.0.values().filter_map(|interface| interface.due_ms).min()
    }

    /// The addresses of `held` to check now. `has_network` tells whether an interface is in the network of an address.
    fn take_due(
        &mut self,
        now_ms: u64,
        held: &BTreeSet<IpAddr>,
        has_network: impl Fn(u32, IpAddr) -> bool,
    ) -> BTreeSet<IpAddr> {
        let mut due = BTreeSet::new();
        self.0.retain(|index, interface| {
            if interface.due_ms.take_if(|at| *at <= now_ms).is_none() {
                return true;
            }
            interface.is_disturbed |= !interface.removed.is_subset(held);
            interface.removed.retain(|ip| held.contains(ip));
            let is_disturbed = interface.is_disturbed;
            due.extend(interface.removed.extract_if(.., |ip| !is_disturbed || has_network(*index, *ip)));
            !interface.removed.is_empty()
        });
        due
    }
}

fn has_network(index: u32, ip: IpAddr) -> bool {
    let Ok(mut kernel) = Rtnl::open() else { return false };
    let covers = |own: &Address| own.index == index && agents::ipaddr2::contains(own.ip, own.prefix, ip);
    kernel.links().is_ok_and(|links| links.iter().any(|link| link.index == index && link.is_up()))
        && kernel.addresses().is_ok_and(|addresses| addresses.iter().any(covers))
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
        let all = is_asked.then(|| Rtnl::open().and_then(|mut kernel| kernel.addresses()).ok()).flatten();
        let mut here = all.into_iter().flatten().filter(|address| self.known.contains(&address.ip));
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
fn down_interfaces(held: &BTreeSet<IpAddr>) -> Option<String> {
    let mut kernel = Rtnl::open().ok()?;
    let (links, addresses) = (kernel.links().ok()?, kernel.addresses().ok()?);
    let has_held =
        |index| addresses.iter().any(|address| address.index == index && held.contains(&address.ip));
    let down = links.into_iter().filter(|link| !link.is_running() && has_held(link.index));
    down.map(|link| link.name).reduce(|all, name| format!("{all} {name}"))
}

impl Daemon {
    pub(crate) fn note_address_changes(&mut self) {
        let now_ms = sys::clock::monotonic_ms();
        for change in self.watcher.as_mut().and_then(|watcher| watcher.changes().ok()).unwrap_or_default() {
            if let Change::Link(link) = &change
                && link.is_running()
                && self.pacemaker.wants_short_timeouts()
            {
                // Without carrier the kernel forgets its neighbours, and it repeats a lost ARP request only after a second,
                // which is longer than the short token timeout. If this fails, that retry remains.
                let _ = Rtnl::open().and_then(|mut kernel| kernel.forget_unresolved(link.index));
            }
            self.vanished.note(now_ms, &change);
            self.interface_check_ms.get_or_insert(now_ms + SETTLE_MS);
        }
    }

    pub(crate) fn check_network(&mut self, now_ms: u64) {
        if self.vanished.poll_timeout().is_some_and(|at| at <= now_ms) {
            let held = self.pacemaker.virtual_ips().copied().collect();
            let gone = self.vanished.take_due(now_ms, &held, has_network);
            if !gone.is_empty() {
                self.handle_input(Input::AddressesGone(Some(gone)));
            }
        }
        if self.interface_check_ms.take_if(|at| *at <= now_ms).is_some() {
            let down = down_interfaces(&self.pacemaker.virtual_ips().copied().collect());
            self.handle_input(Input::InterfacesDown(down));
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

    fn address(ip: IpAddr) -> Address {
        Address { index: 3, ip, prefix: 24, broadcast: None, label: String::new(), flags: 0 }
    }

    #[test]
    fn an_address_that_is_deleted_alone_is_checked_soon() {
        let (mut vanished, held) = (Vanished::default(), BTreeSet::from([VIP]));
        vanished.note(0, &Change::AddressRemoved(address(VIP)));
        assert!(vanished.take_due(SETTLE_MS - 1, &held, |_, _| false).is_empty());
        assert_eq!(vanished.take_due(SETTLE_MS, &held, |_, _| false), held);
        assert!(vanished.0.is_empty());
    }

    #[test]
    fn during_a_network_restart_the_check_waits_for_the_network() {
        let (mut vanished, held) = (Vanished::default(), BTreeSet::from([VIP]));
        vanished.note(0, &Change::AddressRemoved(address(VIP)));
        vanished.note(1, &Change::AddressRemoved(address(OWN)));
        assert!(vanished.take_due(500, &held, |_, _| false).is_empty());
        assert_eq!(vanished.poll_timeout(), None);
        vanished.note(1_000, &Change::AddressAdded(address(OWN)));
        assert_eq!(vanished.take_due(1_000 + SETTLE_MS, &held, |_, _| true), held);
    }
}
