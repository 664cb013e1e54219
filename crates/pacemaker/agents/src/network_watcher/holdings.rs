//! The virtual IPs that this node has: whether the cluster has put them here, and whether another host has them too.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use cib_model::status::Activity;
use sys::rtnl::Change;

use super::cluster::Observer;
use crate::healthcheck::network::{Announcer, Interfaces};
use crate::healthcheck::tracker::IDLE_PAUSE;
use crate::ipaddr2::{YIELDING_TIME, rivals};

/// An address is a stray copy if the cluster has not recorded its start after this time.
const RECORDING_TIME: Duration = Duration::from_secs(3);
pub(super) const PROBE_INTERVAL: Duration = Duration::from_secs(10);
/// The time after which the result of a probe is collected, and after which a changed result is probed again.
const PROBE_TIME: Duration = Duration::from_millis(500);
/// A longer gap between two rounds shows that this node has stalled, and another one may have taken its addresses.
const STALL: Duration = IDLE_PAUSE.saturating_add(Duration::from_millis(500));
/// The time that the cluster gets after a stall to decide which node keeps the addresses. That node announces them itself.
const QUIET_TIME: Duration = Duration::from_secs(5);

/// Suspends the announcements of a node that has stalled, because they would draw the clients back from the new holder.
struct Quiet {
    last_round: Instant,
    until: Instant,
}

impl Quiet {
    fn new(now: Instant) -> Quiet {
        Quiet { last_round: now, until: now }
    }

    /// Call in each round. Returns the end of the suspension, while there is one.
    fn end(&mut self, now: Instant) -> Option<Instant> {
        if now.duration_since(self.last_round) > STALL {
            self.until = now + QUIET_TIME;
        }
        self.last_round = now;

        if now < self.until { Some(self.until) } else { None }
    }
}

/// The hardware address of the other holder of each address.
type Rivals = BTreeMap<IpAddr, String>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Holding {
    Unconfirmed {
        since: Instant,
    },
    Confirmed,
    /// It belongs to no virtual IP of `relevo vip`: keepalived still manages it, or the check was written by hand.
    Unrelated,
    Stray,
}

pub(super) struct Holdings {
    pub watched: Vec<IpAddr>,
    held: BTreeMap<IpAddr, Holding>,
    /// When each address was added, during its [`YIELDING_TIME`].
    added: BTreeMap<IpAddr, Instant>,
    /// The addresses that were removed since the last round, even if they have returned.
    removed: Vec<IpAddr>,
    announcer: Announcer,
    quiet: Quiet,
    /// What two probes in a row have found, since a single answer may be lost, or come from a move.
    rivals: Rivals,
    last_probe: Rivals,
    probe: Option<JoinHandle<Rivals>>,
    probe_at: Instant,
}

impl Holdings {
    pub fn new() -> Holdings {
        Holdings {
            watched: Vec::new(),
            held: BTreeMap::new(),
            added: BTreeMap::new(),
            removed: Vec::new(),
            announcer: Announcer::default(),
            quiet: Quiet::new(Instant::now()),
            rivals: Rivals::new(),
            last_probe: Rivals::new(),
            probe: None,
            probe_at: Instant::now(),
        }
    }

    pub fn note(&mut self, change: &Change) {
        self.announcer.note(change);
        match change {
            Change::AddressRemoved(address) => self.interrupt(address.ip),
            Change::AddressAdded(address) => drop(self.added.insert(address.ip, Instant::now())),
            _ => {}
        }
    }

    /// The address was removed, or another node has had it too.
    pub fn interrupt(&mut self, ip: IpAddr) {
        self.held.remove(&ip);
        self.removed.push(ip);
    }

    pub fn compare(&mut self, interfaces: &Interfaces) {
        let previous = std::mem::take(&mut self.held);
        for ip in self.watched.iter().filter(|ip| interfaces.with_address(**ip).next().is_some()) {
            let holding = previous.get(ip).copied().unwrap_or(Holding::Unconfirmed { since: Instant::now() });
            self.held.insert(*ip, holding);
        }
        self.rivals.retain(|ip, _| self.held.contains_key(ip));
    }

    pub fn has_unconfirmed(&self) -> bool {
        self.held.values().any(|holding| *holding != Holding::Confirmed)
    }

    /// An address that has just returned stays unconfirmed for this round, so that the roles notice the interruption.
    pub fn confirm(&mut self, cluster: &Observer, interfaces: &Interfaces) {
        let removed = std::mem::take(&mut self.removed);
        if !cluster.is_current {
            return;
        }

        for (ip, holding) in self.held.iter_mut().filter(|(ip, _)| !removed.contains(ip)) {
            let activity = cluster.addresses().find(|(own, _)| own == ip).map(|(_, activity)| *activity);
            // A server behind a load balancer with direct routing has the address on its loopback interface.
            let is_visible = interfaces.with_address(*ip).any(|link| !link.is_loopback());
            *holding = match (activity, *holding) {
                (None, _) => Holding::Unrelated,
                (Some(Some(Activity::Started)), _) => Holding::Confirmed,
                (Some(Some(Activity::Stopped)), Holding::Confirmed) | (_, Holding::Unrelated) => {
                    Holding::Unconfirmed { since: Instant::now() }
                }
                (Some(Some(Activity::Stopped)), Holding::Unconfirmed { since })
                    if is_visible && since.elapsed() >= RECORDING_TIME =>
                {
                    Holding::Stray
                }
                (_, unchanged) => unchanged,
            };
        }
    }

    pub fn is_assigned(&self, ip: IpAddr) -> bool {
        self.held.contains_key(&ip)
    }

    pub fn is_confirmed(&self, ip: IpAddr) -> bool {
        self.held.get(&ip) == Some(&Holding::Confirmed)
    }

    /// The hardware address of another host that has this address too.
    pub fn rival(&self, ip: IpAddr) -> Option<&str> {
        self.rivals.get(&ip).map(String::as_str)
    }

    pub fn warning(&self, ip: IpAddr) -> Option<String> {
        if self.held.get(&ip) == Some(&Holding::Stray) {
            return Some(format!(
                "this node has {ip} although the cluster has not started it here; remove it, or stop the program that added it"
            ));
        }
        self.rivals.get(&ip).map(|mac| format!("another host ({mac}) also answers for {ip}"))
    }

    fn addresses(&self, wanted: &[Holding]) -> Vec<IpAddr> {
        self.held.iter().filter(|(_, holding)| wanted.contains(holding)).map(|(ip, _)| *ip).collect()
    }

    /// Returns when to call again.
    pub fn announce(&mut self, interfaces: &Interfaces) -> Option<Instant> {
        if let Some(end) = self.quiet.end(Instant::now()) {
            return Some(end);
        }

        let addresses = self.addresses(&[Holding::Confirmed, Holding::Unrelated]);
        self.added.retain(|_, at| at.elapsed() < YIELDING_TIME);
        self.announcer.announce(interfaces, &addresses, &Vec::from_iter(self.added.keys().copied()))
    }

    /// Looks for other holders in a thread, since that waits for their answers. Returns when to call again.
    pub fn probe(&mut self) -> Option<Instant> {
        let now = Instant::now();
        if now < self.probe_at {
            return Some(self.probe_at);
        }

        self.probe_at = now + PROBE_TIME;
        if let Some(finished) = self.probe.take_if(|thread| thread.is_finished()) {
            self.record(finished.join().unwrap_or_default());
            return Some(now);
        }

        let addresses = self.addresses(&[Holding::Confirmed]);
        if addresses.is_empty() {
            self.probe_at = now;
            return None;
        }
        if self.probe.is_none() {
            self.probe =
                std::thread::Builder::new().spawn(move || rivals(&addresses).unwrap_or_default()).ok();
        }
        Some(self.probe_at)
    }

    fn record(&mut self, found: Rivals) {
        if found != self.last_probe {
            self.last_probe = found;
            return;
        }

        self.probe_at = Instant::now() + PROBE_INTERVAL;
        if found != self.rivals {
            // The neighbours may have learned the other host's hardware address.
            self.announcer = Announcer::default();
            self.rivals = found;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn announcements_pause_only_after_a_stall() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let mut quiet = Quiet::new(start);

        assert_eq!(quiet.end(at(2_100)), None, "an idle watcher");
        assert_eq!(quiet.end(at(4_900)), Some(at(9_900)));
        assert_eq!(quiet.end(at(6_900)), Some(at(9_900)));
        assert_eq!(quiet.end(at(8_900)), Some(at(9_900)));
        assert_eq!(quiet.end(at(9_900)), None);
    }
}
