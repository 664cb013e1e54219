//! The probe of pcsd's port between the nodes, for `relevo vip add` and `relevo doctor`. Corosync's ports cannot be probed
//! from outside, but a firewall that blocks one usually blocks the others too, so the advice names all of them.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::firewall::Advice;
use super::network::{self, Network, Question};

/// A node, and the address at which the others reach it.
#[derive(Debug, Clone)]
pub struct Node {
    pub name: String,
    pub address: IpAddr,
}

/// A node whose pcsd another node cannot reach.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Closed {
    pub node: String,
    pub advice: Advice,
}

pub struct Probe<'a> {
    pub nodes: &'a [Node],
    /// The name of this host.
    pub local: &'a str,
    /// The addresses of all nodes on all links, which each firewall has to admit.
    pub peers: Vec<IpAddr>,
}

impl Probe<'_> {
    /// What to ask each node, so that it tries to reach this host.
    pub fn question(&self) -> Question {
        let own = self.nodes.iter().find(|node| node.name == self.local);
        Question { peers: self.peers.clone(), probe: own.map(|node| node.address) }
    }

    /// Tries to reach the other nodes. `answers` are those to [`Probe::question`], by node.
    pub fn closed(&self, answers: &BTreeMap<String, Network>) -> Vec<Closed> {
        let mut all = Vec::new();
        for node in self.nodes {
            let is_local = node.name == self.local;
            let is_open = if is_local {
                answers.values().all(|answer| !answer.has_probe_failed)
            } else {
                network::reaches_pcsd(node.address)
            };
            if is_open {
                continue;
            }

            let advice = match answers.get(&node.name) {
                Some(answer) => Advice::of_host(answer, &self.peers),
                None if is_local => Advice::of_this_host(&self.peers),
                None => Advice::for_unreachable(node.address),
            };
            all.push(Closed { node: node.name.clone(), advice });
        }
        all
    }
}
