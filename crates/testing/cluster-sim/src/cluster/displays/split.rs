//! Checks how an unfenced pair reports a split, during which both nodes run the services.

use std::collections::BTreeSet;

use base::NodeId;
use event_log::incident::{Severity, State};
use wording::Account;

use super::{ADDRESS, DATABASE, GROUP, SETTLING, play};
use crate::cluster::configuration::{Layout, Resource, name};
use crate::cluster::promotable::promoted;
use crate::cluster::{Cluster, ClusterReport};
use crate::node_ids;
use crate::random::Random;

/// Splits a pair twice, with an address of `relevo vip`, a plain one, or services that hold data.
///
/// # Errors
/// The untrue report, and the events that preceded it.
pub fn run_split(seed: u64) -> Result<ClusterReport, String> {
    let mut random = Random::new(seed);
    let mut layout = Layout { resources: Vec::new(), ..Layout::usual(2, false) };
    let has_data = seed % 3 == 2;
    if has_data {
        layout.resources.push(Resource::new(GROUP[0], "Sim"));
        layout.promotables.push(Resource::new(DATABASE, "Sim"));
    } else if random.chance(500) {
        layout.add_checked_address(ADDRESS);
    } else {
        layout.resources.push(Resource::new(ADDRESS, "IPaddr2"));
    }
    play(seed, random, &layout, |cluster| {
        (0..2).try_for_each(|earlier| cluster.play_split(earlier, has_data))
    })
}

impl Cluster {
    /// `earlier` is the number of incidents so far.
    fn play_split(&mut self, earlier: usize, has_data: bool) -> Result<(), String> {
        let logs = self.event_logs.as_mut().ok_or("no event logs")?;
        logs.messages.clear();
        logs.without_uplink = self.random.chance(300).then(|| self.random.node(2));

        self.split(NodeId(1));
        let time = self.random.micros(12_000_000, 40_000_000);
        self.watch(time)?;
        let service = if has_data { promoted(DATABASE) } else { ADDRESS.into() };
        if !self.hosts.values().all(|host| host.active.contains(&service)) {
            return Err(format!("{service} does not run on both sides"));
        }
        if has_data {
            self.judge_lasting_split()?;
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
        let headlines: Vec<String> = ends.map(|due| Account(&due.row.incident).headline(0)).collect();
        match &headlines[..] {
            [only] if keys.len() == 1 && only.contains("active on n1 and n2") => {}
            _ => return Err(format!("the alerts {keys:?} have ended with {headlines:?}")),
        }

        let place = Account(&messages.last().ok_or("no message")?.row.incident).brief(0).place.english;
        let holder = self.hosts.values().find(|host| host.active.contains(&service)).ok_or("no service")?;
        let verb = if has_data { "is now promoted" } else { "now runs" };
        if !place.contains(&format!("{verb} only on {}", name(holder.id))) {
            return Err(format!("{service} runs on {}, but the last message says: {place}", name(holder.id)));
        }
        Ok(())
    }

    /// Either side may be the only one that reaches a person, so both must name the risk of a second copy.
    fn judge_lasting_split(&self) -> Result<(), String> {
        const RISK: &str = "may also be running on";

        for id in node_ids(self.nodes) {
            let status = self.status(id)?;
            if !status.blocks.first().is_some_and(|block| block.text.contains(RISK)) {
                return Err(format!("with two primaries, {} shows {status:?}", name(id)));
            }
        }

        let messages = &self.event_logs.as_ref().ok_or("no event logs")?.messages;
        match messages.last() {
            Some(due) if Account(&due.row.incident).headline(0).contains(RISK) => Ok(()),
            last => Err(format!("with two primaries, the last message is {last:?}")),
        }
    }
}
