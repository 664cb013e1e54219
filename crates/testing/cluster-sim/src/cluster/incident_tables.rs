//! What the daemons do for the event log and the table of incidents, and a pager that receives their messages.

use std::collections::BTreeMap;

use base::NodeId;
use event_log::incident::{Incident, Severity};
use event_log::notification::{Channel, Due, Options, Target};
use event_log::{Entry, Event};
use health::Health;
use health::incidents::{Incidents, Now, Output, Partition, Stored, Update};
use pacemaker_core::Decisions;
use scheduler::Schedule;
use snapshot::{Outside, Snapshot};

use super::Cluster;
use super::configuration::name;

#[derive(Default)]
pub(super) struct EventLogs {
    /// Those that each node has not yet passed to its table.
    pub entries: BTreeMap<NodeId, Vec<Entry>>,
    /// The run of the daemon that has scheduled last, and what it remembers.
    dc: (u64, Decisions),
    watches: BTreeMap<NodeId, Watch>,
    disks: BTreeMap<NodeId, Stored>,
    updates: BTreeMap<NodeId, Vec<(NodeId, Update)>>,
    /// How far each node's clock is ahead.
    pub clocks_ms: BTreeMap<NodeId, i64>,
    /// The node that cannot reach the pager.
    pub without_uplink: Option<NodeId>,
    /// The messages that have arrived and have not been judged.
    pub messages: Vec<Due>,
    /// The last severity that the pager has received under each key.
    pub alerts: BTreeMap<String, Severity>,
    /// The incidents get their explanations and remedies from the findings, as in the daemon. That takes longer.
    has_findings: bool,
}

impl EventLogs {
    pub fn with_findings() -> EventLogs {
        EventLogs { has_findings: true, ..EventLogs::default() }
    }
}

struct Watch {
    /// The run of the daemon.
    life: u64,
    incidents: Incidents,
    /// What the health was determined from.
    inputs: Option<(cib::Version, Partition, health::Facts)>,
    health: Health,
}

/// The votes in Corosync. A pair has `two_node`, with which one vote is a quorum.
fn votes(nodes: u32) -> health::Votes {
    health::Votes {
        quorum: if nodes == 2 { 1 } else { nodes / 2 + 1 },
        nodes: crate::node_ids(nodes).map(|id| (name(id), 1)).collect(),
        device: None,
    }
}

impl Cluster {
    /// A decision reaches the DC's peers at once, and so sometimes before they have seen its cause.
    pub(super) fn announce_decision(&mut self, dc: NodeId, schedule: &Schedule) {
        let (Some(logs), Some(host)) = (&mut self.event_logs, self.hosts.get(&dc)) else { return };
        if logs.dc.0 != host.life {
            logs.dc = (host.life, Decisions::default());
        }
        let Some(decision) = logs.dc.1.next(schedule, &schedule.summary()) else { return };
        self.announce(dc, &Event::Decided(decision));
    }

    fn event_time_ms(&self, id: NodeId) -> i64 {
        self.wall_s(id) * 1_000 + i64::try_from(self.now_ms() % 1_000).unwrap_or(0)
    }

    fn announce(&mut self, dc: NodeId, event: &Event) {
        let at_ms = self.event_time_ms(dc);
        let (Some(logs), Some(host)) = (&mut self.event_logs, self.hosts.get(&dc)) else { return };
        for peer in
            host.pacemaker.iter().flat_map(|it| it.controller().peers()).filter(|peer| peer.is_running())
        {
            logs.entries.entry(peer.id).or_default().push(Entry::new(at_ms, event.clone()));
        }
    }

    /// Lets a node's table catch up, and returns the health that the node shows.
    pub(super) fn assess(&mut self, id: NodeId) -> Option<Health> {
        let settings = scheduler::Settings { now_s: self.wall_s(id), ..Default::default() };
        let mut now = Now { monotonic_ms: self.now_ms(), wall_ms: self.event_time_ms(id) };
        let logs = self.event_logs.as_mut()?;
        let entries = logs.entries.remove(&id).unwrap_or_default();
        let updates = logs.updates.remove(&id).unwrap_or_default();
        let host = self.hosts.get(&id)?;
        let pacemaker = host.pacemaker.as_ref()?;
        now.wall_ms += logs.clocks_ms.get(&id).unwrap_or(&0);

        if logs.watches.get(&id).is_none_or(|watch| watch.life != host.life) {
            let stored = logs.disks.get(&id).cloned().unwrap_or_default();
            let mut incidents = Incidents::new(now, name(id), host.life.to_string(), stored);
            incidents.facts_mut().votes = Some(votes(self.nodes));
            let options = Options { rate_limit: Some(3_600), ..Options::default() };
            let channel = Channel::Script { path: "/pager".into() };
            incidents.handle_targets(vec![Target { id: "pager".into(), channel, options, is_enabled: true }]);
            logs.watches
                .insert(id, Watch { life: host.life, incidents, inputs: None, health: Health::default() });
        }

        let watch = logs.watches.get_mut(&id)?;
        let peers = || pacemaker.controller().peers().filter(|peer| peer.is_running());
        let members: Vec<String> = peers().map(|peer| peer.name.clone()).collect();
        let dc = pacemaker.controller().dc_name().map(str::to_string);
        let partition = Partition { members: members.iter().cloned().collect(), dc };
        watch.incidents.handle_partition(now, partition.clone());
        for entry in entries {
            watch.inputs = None;
            watch.incidents.handle_event(now, entry);
        }
        for (from, update) in updates {
            watch.incidents.handle_update(now, &name(from), update);
        }

        let inputs = Some((
            cib::Version::of(pacemaker.copy().root_element()),
            partition,
            watch.incidents.facts().clone(),
        ));
        if watch.inputs != inputs {
            watch.inputs = inputs;
            let schedule = scheduler::schedule(xml::Document::clone(pacemaker.copy()), &settings).ok()?;
            watch.health = if logs.has_findings {
                let mut outside = Outside { now_s: settings.now_s, ..Outside::default() };
                outside.published.facts = watch.incidents.facts().clone();
                Snapshot::of_schedule(&schedule, &outside).health
            } else {
                Health::of(&schedule, watch.incidents.facts())
            };
            let is_reportable = health::is_reportable(&schedule.state, &members);
            watch.incidents.handle_health(now, is_reportable.then(|| watch.health.clone()));
        }
        watch.incidents.handle_timeout(now);

        while let Some(output) = watch.incidents.poll_output() {
            match output {
                Output::Send(update) => {
                    for peer in peers().filter(|peer| peer.id != id) {
                        logs.updates.entry(peer.id).or_default().push((id, (*update).clone()));
                    }
                }
                // No simulated administrator silences a node.
                Output::Unsilence(_) => {}
                Output::Announce(entry) => {
                    for peer in peers() {
                        logs.entries.entry(peer.id).or_default().push((*entry).clone());
                    }
                }
                Output::Deliver(due) => {
                    let mut attempt = due.attempt();
                    if logs.without_uplink == Some(id) {
                        attempt.failure = Some("no route".into());
                    } else {
                        logs.messages.push(*due);
                    }
                    watch.incidents.handle_attempt(now, attempt);
                }
            }
        }
        logs.disks.extend(watch.incidents.poll_stored().map(|stored| (id, stored)));
        Some(watch.health.clone())
    }

    /// What `relevo status` reads on a node.
    pub(super) fn snapshot(&self, id: NodeId) -> Option<Snapshot> {
        let incidents = &self.event_logs.as_ref()?.watches.get(&id)?.incidents;
        let cib = xml::Document::clone(self.hosts.get(&id)?.pacemaker.as_ref()?.copy());

        let mut outside = Outside { now_s: self.wall_s(id), ..Outside::default() };
        outside.published.facts = incidents.facts().clone();
        outside.published.table = incidents.table().current(self.event_time_ms(id));
        Snapshot::new(&cib.into(), &outside).ok()
    }

    pub(super) fn incidents(&self, id: NodeId) -> Vec<Incident> {
        let watch = self.event_logs.as_ref().and_then(|logs| logs.watches.get(&id));
        watch.map(|it| it.incidents.table().incidents()).unwrap_or_default()
    }
}
