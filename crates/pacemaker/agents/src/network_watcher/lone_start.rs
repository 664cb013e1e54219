//! Keeps a node that starts without contact to some of its peers from taking an address that one of them serves.
//!
//! Meeting a peer is not enough, because several nodes may start on the same side of a split. The guard ends for good when the
//! node has met the holder, or all peers while no other host serves the address, or finds the address free from the start.
//! It therefore never delays a failover.
//!
//! A holder that fails an HTTP check does not serve. Its addresses count as free, so they are never given back to it.
//!
//! If the unknown holder falls silent, this node takes the address. That holder may belong to a cluster from which this node was
//! removed, and which then fails over too. The two would never meet, so this node lets that failover come first, and gives the
//! address back after a slower one.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use sys::rtnl::Link;

use super::cluster::{Observer, Service};
use super::holder_check::{self, Targets};
use super::holdings::{self, Holdings};
use crate::healthcheck::network::Interfaces;
use crate::ipaddr2::served_elsewhere;
use crate::log;

const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// An address is free if so many probes in a row get no answer.
const ATTEMPTS: u32 = 3;
/// A cluster of virtual IPs has replaced its holder this long after that has last answered a probe.
const FAILOVER_TIME: Duration = PROBE_INTERVAL.saturating_add(Duration::from_millis(3_200));
/// How long two hosts have the address before a node with a failed check yields. The other one must have noticed, because only
/// then does it announce the address again afterwards.
const SHORT_CONTEST: Duration = holdings::PROBE_INTERVAL.saturating_add(Duration::from_secs(3));
/// The same for a healthy node. A failing rival may notice the conflict one probe later, and its release is seen after another.
const LONG_CONTEST: Duration = SHORT_CONTEST.saturating_mul(3);

#[derive(Debug, Clone, PartialEq, Eq)]
enum Finding {
    /// The host with this hardware address serves it.
    Served(String),
    Free,
    /// The host that served it has fallen silent.
    Vacated,
    /// This node has taken a vacated address, and another host has it too.
    Contested {
        since: Instant,
    },
    /// This node is releasing it to the host with this hardware address.
    Yielded(String),
}

impl Finding {
    /// The next finding while this node has the address. `rival` is the hardware address of another holder.
    fn when_held(&self, rival: Option<&str>, fails_check: bool, now: Instant) -> Finding {
        let patience = if fails_check { SHORT_CONTEST } else { LONG_CONTEST };
        match (self, rival) {
            (Finding::Served(_) | Finding::Free, _) => Finding::Free,
            (_, None) => Finding::Vacated,
            (Finding::Vacated, Some(_)) => Finding::Contested { since: now },
            (Finding::Contested { since }, Some(_)) if now - *since < patience => self.clone(),
            (Finding::Contested { .. } | Finding::Yielded(_), Some(mac)) => Finding::Yielded(mac.into()),
        }
    }

    /// The next finding when no host serves the address. If yielding has left it unserved, this node does not yield again.
    fn when_unanswered(&self) -> Finding {
        if matches!(self, Finding::Served(_)) { Finding::Vacated } else { Finding::Free }
    }

    fn other_holder(&self) -> Option<&str> {
        match self {
            Finding::Served(mac) | Finding::Yielded(mac) => Some(mac),
            Finding::Free | Finding::Vacated | Finding::Contested { .. } => None,
        }
    }
}

#[derive(Default)]
pub(super) struct LoneStart {
    has_ended: bool,
    findings: BTreeMap<IpAddr, Finding>,
    /// When each address that another host serves has last answered.
    answered_at: BTreeMap<IpAddr, Instant>,
    probe_at: Option<Instant>,
    /// By the id of the virtual IP.
    holder_checks: BTreeMap<String, JoinHandle<Option<String>>>,
}

impl LoneStart {
    /// Waits for the answers, because the first result of a link check depends on them. Returns when to call again.
    pub fn probe(
        &mut self,
        cluster: &Observer,
        interfaces: &Interfaces,
        holdings: &Holdings,
    ) -> Option<Instant> {
        let services = cluster.services();
        // The removal of an offline node from the cluster does not stop it from serving.
        let is_known = |service: &Service| {
            service.is_held_by_member || !service.has_offline_node && self.objection(service).is_none()
        };
        let are_known = cluster.is_current && services.iter().all(is_known);
        self.has_ended |= are_known;
        if self.has_ended {
            self.findings.clear();
            return None;
        }

        // The addresses of one network are probed together, so that many take no longer than one.
        let is_due = self.probe_at.is_none_or(|at| at <= Instant::now());
        let mut batches = BTreeMap::new();
        for service in services {
            let is_holder = service
                .interfaces
                .keys()
                .flat_map(|ip| interfaces.with_address(*ip))
                .any(Link::has_neighbours);
            for (&ip, name) in &service.interfaces {
                let place = interfaces.place(ip, name.as_deref()).filter(|(link, _)| link.is_running());
                match (self.findings.get(&ip), place) {
                    _ if service.is_held_by_member => drop(self.findings.insert(ip, Finding::Free)),
                    // Its other addresses are still being released.
                    (Some(Finding::Yielded(_)), _) if is_holder && !holdings.is_assigned(ip) => {}
                    (last, _) if is_holder => {
                        let next = last.unwrap_or(&Finding::Free).when_held(
                            holdings.rival(ip),
                            service.fails_check,
                            Instant::now(),
                        );
                        self.findings.insert(ip, next);
                    }
                    (Some(last), _) if last.other_holder().is_none() => {}
                    (_, None) => drop(self.findings.remove(&ip)),
                    (Some(Finding::Served(_)), _) if !is_due => {}
                    (_, Some((link, own))) => {
                        batches
                            .entry((link.index, ip.is_ipv4(), own))
                            .or_insert((link, Vec::new()))
                            .1
                            .push(ip);
                    }
                }
            }
        }
        // Only a node that is out of contact can belong to a cluster that fails over.
        if !services.iter().any(|service| service.has_offline_node) {
            self.answered_at.clear();
        }
        for ((.., own), (link, addresses)) in batches {
            self.probe_network(link, addresses, own);
        }
        for service in services {
            self.check_holder(service, interfaces, is_due);
        }

        self.findings.retain(|ip, _| services.iter().any(|service| service.interfaces.contains_key(ip)));
        self.answered_at.retain(|ip, _| matches!(self.findings.get(ip), Some(Finding::Served(_))));
        self.probe_at.filter(|_| self.is_waiting())
    }

    fn probe_network(&mut self, link: &Link, mut unanswered: Vec<IpAddr>, own: Option<IpAddr>) {
        for _ in 0..ATTEMPTS {
            // A probe that cannot be sent must not leave the address unserved.
            for (ip, mac) in served_elsewhere(link, &unanswered, own).unwrap_or_default() {
                unanswered.retain(|other| *other != ip);
                self.answered_at.insert(ip, Instant::now());
                self.findings.insert(ip, Finding::Served(mac));
            }
        }

        let mut probe_at = Instant::now() + PROBE_INTERVAL;
        for ip in unanswered {
            let failover_end = self.answered_at.get(&ip).map(|at| *at + FAILOVER_TIME);
            if let Some(end) = failover_end.filter(|end| *end > Instant::now()) {
                probe_at = probe_at.min(end);
                continue;
            }

            let next = self.findings.get(&ip).map_or(Finding::Free, Finding::when_unanswered);
            self.findings.insert(ip, next);
        }
        self.probe_at = Some(probe_at);
    }

    /// Frees the addresses of a holder that has failed a check, and otherwise tries the checks again if that is due.
    fn check_holder(&mut self, service: &Service, interfaces: &Interfaces, is_due: bool) {
        let mut targets = Targets::new();
        for (&ip, name) in &service.interfaces {
            if matches!(self.findings.get(&ip), Some(Finding::Served(_))) {
                targets.insert(ip, interfaces.place(ip, name.as_deref()).and_then(|(_, own)| own));
            }
        }

        let previous = self.holder_checks.remove(&service.id);
        if targets.is_empty() {
            return;
        }
        if let Some(thread) = previous {
            if !thread.is_finished() {
                self.holder_checks.insert(service.id.clone(), thread);
                return;
            }
            if let Ok(Some(check)) = thread.join() {
                log::warning(
                    &service.id,
                    &format!("the host that has the address fails {check}, so it does not serve"),
                );
                self.findings.extend(targets.into_keys().map(|ip| (ip, Finding::Free)));
                return;
            }
        }

        // Without a thread, the next probe tries again.
        if is_due && let Ok(thread) = holder_check::start(&service.checks, targets) {
            self.holder_checks.insert(service.id.clone(), thread);
        }
    }

    /// Whether a decision depends on the state of the cluster.
    pub fn is_undecided(&self) -> bool {
        self.is_waiting()
            || self.findings.values().any(|finding| matches!(finding, Finding::Contested { .. }))
    }

    fn is_waiting(&self) -> bool {
        self.findings.values().any(|finding| finding.other_holder().is_some())
    }

    /// Why this node must not start the virtual IP.
    pub fn objection(&self, service: &Service) -> Option<String> {
        service.interfaces.keys().find_map(|ip| {
            let mac = self.findings.get(ip)?.other_holder()?;
            Some(format!("another host ({mac}) serves {ip}, and is not in contact with this node"))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAC: &str = "02:00:00:00:00:01";

    /// The finding after another host has had the address too for this many seconds.
    fn after_contest(first: &Finding, fails_check: bool, seconds: u64) -> Finding {
        let start = Instant::now();
        let contested = first.when_held(Some(MAC), fails_check, start);
        contested.when_held(Some(MAC), fails_check, start + Duration::from_secs(seconds))
    }

    #[test]
    fn only_a_node_that_has_replaced_an_unknown_holder_yields() {
        let vacated = Finding::Served(MAC.into()).when_unanswered();

        assert_eq!(after_contest(&vacated, false, 10).other_holder(), None);
        assert_eq!(after_contest(&vacated, false, 40).other_holder(), Some(MAC));
        assert_eq!(after_contest(&Finding::Free, true, 3_600).other_holder(), None);
    }

    #[test]
    fn a_failing_node_yields_two_probes_before_a_healthy_one() {
        let vacated = Finding::Served(MAC.into()).when_unanswered();

        assert_eq!(after_contest(&vacated, true, 14).other_holder(), Some(MAC));
        assert_eq!(after_contest(&vacated, false, 14 + 2 * 11).other_holder(), None);
    }

    #[test]
    fn a_node_does_not_yield_again_to_a_host_that_does_not_serve() {
        let retaken = Finding::Yielded(MAC.into()).when_unanswered();

        assert_eq!(after_contest(&retaken, true, 3_600).other_holder(), None);
    }
}
