//! Checks the incidents that the nodes derive from their event logs against the faults that were injected.
//!
//! The faults come one at a time, so each must be exactly one incident on every node that it did not hit. Meanwhile the
//! health that those nodes show, and the downtime that they report, are compared with what really runs.

use std::collections::BTreeMap;
use std::time::Duration;

use base::{NodeId, Task};
use event_log::incident::{self, FenceCause, Incident, State, Trigger};
use event_log::{Entry, Event};
use health::{Health, Level, Reason, Reporter};
use pacemaker_core::Decisions;
use scheduler::Schedule;

use super::configuration::{Layout, Resource, name, set_standby};
use super::{CALM, Cluster, ClusterReport, FORMING, Future};
use crate::node_ids;
use crate::random::Random;

const FAULTS_PER_RUN: usize = 4;
/// How long a fault lasts, which is long enough for a monitor or the token timeout to detect it.
const FAULT_TIME: Duration = Duration::from_secs(25);
/// The resource whose node the faults hit, and the attribute that it needs.
const SERVICE: &str = "service";
const UPLINK: &str = "uplink";
/// How often the health is determined.
const STEP: Duration = Duration::from_millis(250);
/// The monitor's interval and a second. The loss of a node is detected sooner.
const DETECTION_MAX: Duration = Duration::from_secs(11);
/// How long a service must run without a failure until it no longer counts as flapping.
const STABLE: Duration = Duration::from_secs(301);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    PowerLoss,
    Partition,
    Crash,
    ManualFencing,
    ServiceDies,
    FailedStop,
    UplinkLost,
    AllUplinksLost,
    /// These two are planned, and must not be incidents.
    Standby,
    Shutdown,
}

const FAULTS: [Fault; 10] = [
    Fault::PowerLoss,
    Fault::Partition,
    Fault::Crash,
    Fault::ManualFencing,
    Fault::ServiceDies,
    Fault::FailedStop,
    Fault::UplinkLost,
    Fault::AllUplinksLost,
    Fault::Standby,
    Fault::Shutdown,
];

/// What the daemons do for the event log.
#[derive(Default)]
pub(super) struct EventLogs {
    pub entries: BTreeMap<NodeId, Vec<Entry>>,
    /// The run of the daemon that has scheduled last, and what it remembers.
    dc: (u64, Decisions),
    /// By the run of the daemon.
    watches: BTreeMap<u64, Watch>,
}

#[derive(Default)]
struct Watch {
    reporter: Reporter,
    /// The number of entries, and the version of the CIB, from which the health was determined.
    seen: usize,
    version: Option<cib::Version>,
    health: Health,
    is_reportable: bool,
}

/// Runs the cluster for a seed.
///
/// # Errors
/// The wrong incident, and the events that preceded it.
pub fn run_incidents(seed: u64) -> Result<ClusterReport, String> {
    let mut random = Random::new(seed);
    let mut layout = Layout::usual(3 + u32::from(random.chance(500)), true);
    layout.resources.push(Resource { needs: Some(UPLINK.into()), ..Resource::new(SERVICE, "Sim") });
    let mut cluster = Cluster::new(random, &layout, 0)?;
    cluster.event_logs = Some(EventLogs::default());
    let outcome = (0..FAULTS_PER_RUN).try_for_each(|_| cluster.play_incident());
    outcome.map_err(|problem| {
        format!("seed {seed}: {problem}\n{}", Vec::from(cluster.story.clone()).join("\n"))
    })?;
    Ok(cluster.report(Duration::ZERO))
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

    /// Determines the health on a node, and reports it if the node is the DC.
    fn assess(&mut self, id: NodeId, is_forced: bool) -> Option<Health> {
        let settings = scheduler::Settings { now_s: self.wall_s(id), ..Default::default() };
        let now_ms = self.now_ms();
        let host = self.hosts.get(&id)?;
        let pacemaker = host.pacemaker.as_ref()?;
        let logs = self.event_logs.as_mut()?;
        let entries = logs.entries.get(&id)?;
        let watch = logs.watches.entry(host.life).or_default();

        let version = Some(cib::Version::of(pacemaker.copy().root_element()));
        if is_forced || watch.version != version || watch.seen < entries.len() {
            for entry in &entries[watch.seen..] {
                watch.reporter.note(entry);
            }
            watch.seen = entries.len();
            watch.version = version;
            let schedule = scheduler::schedule(xml::Document::clone(pacemaker.copy()), &settings).ok()?;
            watch.health = Health::of(&schedule, watch.reporter.facts());
            let members = pacemaker.controller().peers().filter(|peer| peer.is_running());
            let members: Vec<String> = members.map(|peer| peer.name.clone()).collect();
            watch.is_reportable = health::is_reportable(&schedule.state, &members);
        }

        let health = watch.health.clone();
        if watch.is_reportable
            && pacemaker.controller().is_dc()
            && let Some(report) = watch.reporter.next(&health, now_ms)
        {
            self.announce(id, &Event::Health(report));
        }
        Some(health)
    }

    /// Runs the cluster, and checks that no witness calls the service healthy while it is not. Returns its true downtime.
    fn run_assessed(&mut self, time: Duration, witnesses: &[NodeId]) -> Result<Duration, String> {
        let mut downtime = Duration::ZERO;
        for _ in 0..time.as_millis() / STEP.as_millis() {
            self.run(self.ring.now.after(STEP))?;
            let copies =
                self.hosts.values().filter(|host| host.is_on && host.active.contains(SERVICE)).count();
            if copies != 1 {
                downtime += STEP;
            }

            for id in node_ids(self.nodes) {
                let level = self.assess(id, false).and_then(|health| health.services.get(SERVICE).copied());
                if copies != 1
                    && downtime > DETECTION_MAX
                    && witnesses.contains(&id)
                    && level == Some(Level::Ok)
                {
                    return Err(format!("{} shows ok while {copies} copies of the service run", name(id)));
                }
            }
        }
        Ok(downtime)
    }

    /// Checks that all nodes show a cluster that is well again as healthy, without an open incident.
    fn check_recovery(&mut self) -> Result<(), String> {
        let all: Vec<Health> = node_ids(self.nodes).filter_map(|id| self.assess(id, true)).collect();
        if all.iter().flat_map(|it| &it.problems).any(|it| matches!(it.reason, Reason::Flapping { .. })) {
            self.run(self.ring.now.after(STABLE))?;
        }

        for id in node_ids(self.nodes) {
            if let Some(health) = self.assess(id, true).filter(|health| health.level != Level::Ok) {
                return Err(format!("{} shows {}", name(id), health.summary()));
            }
        }
        let open = node_ids(self.nodes)
            .find_map(|id| Some((id, self.incidents(id).into_iter().find(Incident::is_open)?)));
        open.map_or(Ok(()), |(id, incident)| Err(format!("{} still has {incident:?}", name(id))))
    }

    fn play_incident(&mut self) -> Result<(), String> {
        self.restore_uplinks(&[])?;
        self.until_well(FORMING)?;
        self.check_recovery()?;

        let fault = *self.random.pick(&FAULTS).ok_or("no faults")?;
        let victim = self.hosts.values().find(|host| host.active.contains(SERVICE)).ok_or("no service")?.id;
        let witnesses: Vec<NodeId> = node_ids(self.nodes).filter(|id| *id != victim).collect();
        let known: Vec<usize> = witnesses.iter().map(|id| self.incidents(*id).len()).collect();
        self.tell(format!("FAULT {fault:?} of {}", name(victim)));
        if fault == Fault::AllUplinksLost {
            for id in &witnesses {
                self.set_attribute(*id, UPLINK, Some("0"));
            }
            self.run_assessed(Duration::from_secs(1), &witnesses)?;
        }

        let fault_ms = self.event_time_ms(victim);
        let expected = self.cause_incident(fault, victim, witnesses[0]);
        let mut downtime = self.run_assessed(FAULT_TIME, &witnesses)?;

        self.join_cables();
        self.power_on(victim);
        self.ask(witnesses[0], |call| set_standby(call, victim, false));
        let during_repair = self.restore_uplinks(&witnesses)?;
        if fault == Fault::AllUplinksLost {
            downtime += during_repair;
        }
        self.until_well(CALM)?;
        self.check_recovery()?;

        for (witness, known) in witnesses.into_iter().zip(known) {
            let new = self.incidents(witness).split_off(known);
            let is_right = match (&new[..], &expected) {
                ([], None) => true,
                ([incident], Some(trigger)) => {
                    let tolerance_ms = 1_000 + incident.began_ms.abs_diff(fault_ms);
                    let outage = incident.outages.iter().find(|outage| outage.resource == SERVICE);
                    let reported =
                        Duration::from_millis(outage.map_or(0, |it| it.downtime_ms(incident.updated_ms)));
                    incident.trigger == *trigger
                        && has_right_outcome(incident, fault)
                        && reported.abs_diff(downtime) <= Duration::from_millis(tolerance_ms)
                }
                _ => false,
            };
            if !is_right {
                return Err(format!(
                    "{fault:?}: expected {expected:?} for {downtime:?}, but {} has {new:?}",
                    name(witness)
                ));
            }
        }
        Ok(())
    }

    /// Returns the service's downtime meanwhile.
    fn restore_uplinks(&mut self, witnesses: &[NodeId]) -> Result<Duration, String> {
        let mut downtime = Duration::ZERO;
        for _ in 0..2 {
            downtime += self.run_assessed(Duration::from_secs(5), witnesses)?;
            node_ids(self.nodes).for_each(|id| self.set_attribute(id, UPLINK, Some("1")));
        }
        Ok(downtime + self.run_assessed(Duration::from_secs(2), witnesses)?)
    }

    /// Injects a fault, and returns the trigger that describes it.
    fn cause_incident(&mut self, fault: Fault, victim: NodeId, other: NodeId) -> Option<Trigger> {
        let node = name(victim);
        Some(match fault {
            Fault::PowerLoss => {
                self.lose_power(victim);
                Trigger::NodeLost { nodes: vec![node], quorum_lost: false }
            }
            Fault::Partition => {
                self.split(victim);
                Trigger::NodeLost { nodes: vec![node], quorum_lost: false }
            }
            Fault::Crash => {
                self.kill_pacemaker(victim);
                self.plan(Duration::from_millis(500), Future::PacemakerStart(victim));
                Trigger::PacemakerCrashed { node }
            }
            Fault::ManualFencing => {
                self.blame(victim);
                self.ask_to_fence(other, victim);
                Trigger::Fencing {
                    node,
                    cause: FenceCause::Request {
                        client: "stonith_admin".into(),
                        origin: name(other),
                        user: Some("root".into()),
                    },
                }
            }
            Fault::ServiceDies | Fault::FailedStop => {
                self.host_mut(victim)?.active.remove(SERVICE);
                self.agents.fails_next = (fault == Fault::FailedStop).then_some(Task::Stop);
                let [resource, operation, reason] = [SERVICE, "monitor", "not running"].map(str::to_string);
                Trigger::OperationFailed { resource, operation, node, reason }
            }
            Fault::UplinkLost | Fault::AllUplinksLost => {
                self.set_attribute(victim, UPLINK, Some("0"));
                Trigger::AttributeChanged {
                    node,
                    name: UPLINK.into(),
                    from: Some("1".into()),
                    to: Some("0".into()),
                }
            }
            Fault::Standby => {
                self.ask(other, |call| set_standby(call, victim, true));
                return None;
            }
            Fault::Shutdown => {
                self.begin_shutdown(victim);
                return None;
            }
        })
    }

    fn incidents(&self, id: NodeId) -> Vec<Incident> {
        let entries = self.event_logs.as_ref().and_then(|logs| logs.entries.get(&id)).cloned();
        incident::find(&event_log::in_order(entries.unwrap_or_default()), true)
    }
}

fn has_right_outcome(incident: &Incident, fault: Fault) -> bool {
    let is_fenced =
        incident.fencing.iter().any(|it| it.fenced_by.is_some() && it.cause != FenceCause::Unknown);
    let is_recovered =
        incident.outages.iter().any(|outage| outage.resource == SERVICE && outage.to_node.is_some());
    incident.state == State::Resolved
        && is_fenced
            != matches!(fault, Fault::Crash | Fault::ServiceDies | Fault::UplinkLost | Fault::AllUplinksLost)
        && is_recovered == (fault != Fault::Crash)
}
