//! Checks how an unfenced pair reports a split, during which both nodes serve the address.

use std::collections::BTreeSet;

use base::NodeId;
use event_log::incident::{Severity, State};

use super::{ADDRESS, SETTLING, play};
use crate::cluster::configuration::{Layout, Resource};
use crate::cluster::{Cluster, ClusterReport};
use crate::node_ids;
use crate::random::Random;

/// Splits a pair twice, with an address of `relevo vip` or a plain one.
///
/// # Errors
/// The untrue report, and the events that preceded it.
pub fn run_split(seed: u64) -> Result<ClusterReport, String> {
    let mut random = Random::new(seed);
    let mut layout = Layout { resources: Vec::new(), ..Layout::usual(2, false) };
    if random.chance(500) {
        layout.add_checked_address(ADDRESS);
    } else {
        layout.resources.push(Resource::new(ADDRESS, "IPaddr2"));
    }
    play(seed, random, &layout, |cluster| (0..2).try_for_each(|earlier| cluster.play_split(earlier)))
}

impl Cluster {
    /// `earlier` is the number of incidents so far.
    fn play_split(&mut self, earlier: usize) -> Result<(), String> {
        let logs = self.event_logs.as_mut().ok_or("no event logs")?;
        logs.messages.clear();
        logs.without_uplink = self.random.chance(300).then(|| self.random.node(2));

        self.split(NodeId(1));
        let time = self.random.micros(12_000_000, 40_000_000);
        self.watch(time)?;
        if !self.hosts.values().all(|host| host.active.contains(ADDRESS)) {
            return Err("the address does not run on both sides".into());
        }
        self.join_cables();
        self.watch(SETTLING)?;
        self.judge_displays()?;

        for id in node_ids(self.nodes) {
            let incidents = self.incidents(id);
            if incidents.len() != earlier + 1 || incidents.iter().any(|it| it.state != State::Resolved) {
                return Err(format!("the split has not ended as one incident: {incidents:?}"));
            }
        }

        let messages = &self.event_logs.as_ref().ok_or("no event logs")?.messages;
        let keys: BTreeSet<&str> = messages.iter().map(|due| due.row.incident.id.as_str()).collect();
        let ends = messages.iter().filter(|due| due.severity == Severity::Info);
        let headlines: Vec<String> = ends.map(|due| due.row.incident.headline(0)).collect();
        match &headlines[..] {
            [only] if keys.len() == 1 && only.contains("active on n1 and n2") => Ok(()),
            _ => Err(format!("the alerts {keys:?} have ended with {headlines:?}")),
        }
    }
}
