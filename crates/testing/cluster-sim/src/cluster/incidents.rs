//! Checks the incidents that the nodes derive from their event logs against the faults that were injected.
//!
//! The faults come one at a time, so each must be exactly one incident on every node that it did not hit.

use std::collections::BTreeMap;
use std::time::Duration;

use base::{NodeId, Task};
use event_log::incident::{self, FenceCause, Incident, State, Trigger};
use event_log::{Entry, Event};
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

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    PowerLoss,
    Partition,
    Crash,
    ManualFencing,
    ServiceDies,
    FailedStop,
    UplinkLost,
    /// These two are planned, and must not be incidents.
    Standby,
    Shutdown,
}

const FAULTS: [Fault; 9] = [
    Fault::PowerLoss,
    Fault::Partition,
    Fault::Crash,
    Fault::ManualFencing,
    Fault::ServiceDies,
    Fault::FailedStop,
    Fault::UplinkLost,
    Fault::Standby,
    Fault::Shutdown,
];

/// What the daemons do for the event log.
#[derive(Default)]
pub(super) struct EventLogs {
    pub entries: BTreeMap<NodeId, Vec<Entry>>,
    /// The run of the daemon that has scheduled last, and what it remembers.
    dc: (u64, Decisions),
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
        let at_ms = self.wall_s(dc) * 1_000 + i64::try_from(self.now_ms() % 1_000).unwrap_or(0);
        let (Some(logs), Some(host)) = (&mut self.event_logs, self.hosts.get(&dc)) else { return };
        if logs.dc.0 != host.life {
            logs.dc = (host.life, Decisions::default());
        }
        let Some(decision) = logs.dc.1.next(schedule, &schedule.summary()) else { return };
        for peer in
            host.pacemaker.iter().flat_map(|it| it.controller().peers()).filter(|peer| peer.is_running())
        {
            logs.entries
                .entry(peer.id)
                .or_default()
                .push(Entry::new(at_ms, Event::Decided(decision.clone())));
        }
    }

    fn play_incident(&mut self) -> Result<(), String> {
        self.restore_uplinks()?;
        self.until_well(FORMING)?;
        let fault = *self.random.pick(&FAULTS).ok_or("no faults")?;
        let victim = self.hosts.values().find(|host| host.active.contains(SERVICE)).ok_or("no service")?.id;
        let witnesses: Vec<NodeId> = node_ids(self.nodes).filter(|id| *id != victim).collect();
        let known: Vec<usize> = witnesses.iter().map(|id| self.incidents(*id).len()).collect();
        self.tell(format!("FAULT {fault:?} of {}", name(victim)));
        let expected = self.cause_incident(fault, victim, witnesses[0]);
        self.run(self.ring.now.after(FAULT_TIME))?;
        self.join_cables();
        self.power_on(victim);
        self.ask(witnesses[0], |call| set_standby(call, victim, false));
        self.restore_uplinks()?;
        self.until_well(CALM)?;
        for (witness, known) in witnesses.into_iter().zip(known) {
            let new = self.incidents(witness).split_off(known);
            let is_right = match (&new[..], &expected) {
                ([], None) => true,
                ([incident], Some(trigger)) => {
                    incident.trigger == *trigger && has_right_outcome(incident, fault)
                }
                _ => false,
            };
            if !is_right {
                return Err(format!("{fault:?}: expected {expected:?}, but {} has {new:?}", name(witness)));
            }
        }
        Ok(())
    }

    fn restore_uplinks(&mut self) -> Result<(), String> {
        for _ in 0..2 {
            self.run(self.ring.now.after(Duration::from_secs(5)))?;
            node_ids(self.nodes).for_each(|id| self.set_attribute(id, UPLINK, Some("1")));
        }
        self.run(self.ring.now.after(Duration::from_secs(2)))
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
            Fault::UplinkLost => {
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
        && is_fenced != matches!(fault, Fault::Crash | Fault::ServiceDies | Fault::UplinkLost)
        && is_recovered == (fault != Fault::Crash)
}
