//! Keeps a node that starts without contact to some of its peers from taking an address that one of them serves.
//!
//! Meeting a peer is not enough, because several nodes may start on the same side of a split. The guard ends for good when the
//! node has met the holder, or all peers while no other host serves the address, or finds the address free.
//! It therefore never delays a failover.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use sys::rtnl::Link;

use super::cluster::{Observer, Service};
use crate::healthcheck::network::Interfaces;
use crate::ipaddr2::served_elsewhere;

const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// An address is free if so many probes in a row get no answer.
const ATTEMPTS: u32 = 3;

#[derive(Debug, Clone, PartialEq, Eq)]
enum Finding {
    /// The host with this hardware address serves it.
    Served(String),
    Free,
}

#[derive(Default)]
pub(super) struct LoneStart {
    has_ended: bool,
    findings: BTreeMap<IpAddr, Finding>,
    probe_at: Option<Instant>,
}

impl LoneStart {
    /// Waits for the answers, because the first result of a link check depends on them. Returns when to call again.
    pub fn probe(&mut self, cluster: &Observer, interfaces: &Interfaces) -> Option<Instant> {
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
                    _ if is_holder || service.is_held_by_member => {
                        drop(self.findings.insert(ip, Finding::Free))
                    }
                    (Some(Finding::Free), _) => {}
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
        for ((.., own), (link, addresses)) in batches {
            self.probe_network(link, addresses, own);
        }

        self.findings.retain(|ip, _| services.iter().any(|service| service.interfaces.contains_key(ip)));
        self.probe_at.filter(|_| self.is_waiting())
    }

    fn probe_network(&mut self, link: &Link, mut unanswered: Vec<IpAddr>, own: Option<IpAddr>) {
        for _ in 0..ATTEMPTS {
            // A probe that cannot be sent must not leave the address unserved.
            for (ip, mac) in served_elsewhere(link, &unanswered, own).unwrap_or_default() {
                unanswered.retain(|other| *other != ip);
                self.findings.insert(ip, Finding::Served(mac));
            }
        }

        self.findings.extend(unanswered.into_iter().map(|ip| (ip, Finding::Free)));
        self.probe_at = Some(Instant::now() + PROBE_INTERVAL);
    }

    pub fn is_waiting(&self) -> bool {
        self.findings.values().any(|finding| *finding != Finding::Free)
    }

    /// Why this node must not start the virtual IP.
    pub fn objection(&self, service: &Service) -> Option<String> {
        service.interfaces.keys().find_map(|ip| match self.findings.get(ip)? {
            Finding::Served(mac) => {
                Some(format!("another host ({mac}) serves {ip}, and is not in contact with this node"))
            }
            Finding::Free => None,
        })
    }
}
