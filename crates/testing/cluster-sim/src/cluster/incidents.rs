//! Checks incidents, messages and health against the faults that were injected, while clocks step and one node has no uplink.
//!
//! The faults come one at a time, so the nodes that it did not hit must make exactly one incident of each. Afterwards, all
//! nodes must have the same table, and the pager no open alert.

use std::time::Duration;

use base::{NodeId, Task};
use event_log::incident::{FenceCause, Incident, Severity, State, Trigger};
use health::{Health, Level, Reason};
use wording::block;

use super::configuration::{Layout, Resource, ban, name, set_standby};
use super::incident_tables::EventLogs;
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
    outcome.and_then(|()| cluster.check_prediction()).map_err(|problem| {
        format!("seed {seed}: {problem}\n{}", Vec::from(cluster.story.clone()).join("\n"))
    })?;
    Ok(cluster.report(Duration::ZERO))
}

impl Cluster {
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
                let level = self.assess(id).and_then(|health| health.services.get(SERVICE).copied());
                if copies != 1
                    && downtime > DETECTION_MAX
                    && witnesses.contains(&id)
                    && level == Some(Level::Ok)
                {
                    return Err(format!("{} shows ok while {copies} copies of the service run", name(id)));
                }
            }
            self.judge_messages(copies)?;
        }
        Ok(downtime)
    }

    /// An alert may only become less severe, and only while the service works.
    fn judge_messages(&mut self, copies: usize) -> Result<(), String> {
        let logs = self.event_logs.as_mut().ok_or("no event logs")?;
        for due in std::mem::take(&mut logs.messages) {
            for incident in due.incidents() {
                let before = logs.alerts.insert(incident.id.clone(), due.severity);
                let is_early =
                    due.severity < Severity::Critical && copies != 1 && incident.services().contains(SERVICE);
                if is_early || before.is_some_and(|before| before <= due.severity) {
                    return Err(format!("with {copies} copies and after {before:?}, the pager got {due:?}"));
                }
            }
        }
        Ok(())
    }

    /// Sets the clock of a node up to two hours back or ahead.
    fn step_clock(&mut self, id: NodeId) {
        let hours = *self.random.pick(&[-2, -1, 0, 1, 2]).unwrap_or(&0);
        if let Some(logs) = &mut self.event_logs {
            logs.clocks_ms.insert(id, hours * 3_600_000);
        }
    }

    /// Checks that all nodes show a cluster that is well again as healthy, and agree that everything has ended.
    fn check_recovery(&mut self) -> Result<(), String> {
        let all: Vec<Health> = node_ids(self.nodes).filter_map(|id| self.assess(id)).collect();
        if all.iter().flat_map(|it| &it.problems).any(|it| matches!(it.reason, Reason::Flapping { .. })) {
            self.run(self.ring.now.after(STABLE))?;
        }
        self.run_assessed(Duration::from_secs(8), &[])?;

        let first = self.incidents(NodeId(1));
        for id in node_ids(self.nodes) {
            if let Some(health) = self.assess(id).filter(|health| health.level != Level::Ok) {
                return Err(format!("{} shows {}", name(id), block::health_summary(&health)));
            }
            if self.incidents(id) != first {
                return Err(format!("{} has {:?} instead of {first:?}", name(id), self.incidents(id)));
            }
        }

        let alerts = &self.event_logs.as_ref().ok_or("no event logs")?.alerts;
        for incident in first {
            let last = alerts.get(&incident.id).copied();
            if incident.is_open()
                || last > Some(Severity::Info)
                || (incident.state == State::Resolved && last.is_none())
            {
                return Err(format!("the pager has {last:?} for {incident:?}"));
            }
        }
        Ok(())
    }

    fn play_incident(&mut self) -> Result<(), String> {
        self.restore_uplinks(&[])?;
        self.until_well(FORMING)?;
        self.check_recovery()?;

        let fault = *self.random.pick(&FAULTS).ok_or("no faults")?;
        let victim = self.hosts.values().find(|host| host.active.contains(SERVICE)).ok_or("no service")?.id;
        let witnesses: Vec<NodeId> = node_ids(self.nodes).filter(|id| *id != victim).collect();
        let known = self.incidents(victim).len();
        let without_uplink = if self.random.chance(500) { victim } else { witnesses[0] };
        self.event_logs.as_mut().ok_or("no event logs")?.without_uplink = Some(without_uplink);
        self.tell(format!("FAULT {fault:?} of {}", name(victim)));
        if fault == Fault::AllUplinksLost {
            for id in &witnesses {
                self.set_attribute(*id, UPLINK, Some("0"));
            }
            self.run_assessed(Duration::from_secs(1), &witnesses)?;
        }

        let expected = self.cause_incident(fault, victim, witnesses[0]);
        let mut downtime = Duration::ZERO;
        for id in node_ids(self.nodes) {
            downtime += self.run_assessed(FAULT_TIME / self.nodes, &witnesses)?;
            self.step_clock(id);
        }

        // The health was ok, so the cluster must have survived the loss of one node.
        let is_running = self.hosts.values().any(|host| host.is_on && host.active.contains(SERVICE));
        if !is_running && fault != Fault::AllUplinksLost {
            return Err(format!("{fault:?} has cost a healthy cluster its service"));
        }

        self.join_cables();
        self.power_on(victim);
        self.ask(witnesses[0], |call| set_standby(call, victim, false));
        let during_repair = self.restore_uplinks(&witnesses)?;
        if fault == Fault::AllUplinksLost {
            downtime += during_repair;
        }
        self.until_well(CALM)?;
        self.check_recovery()?;

        let mut new = self.incidents(victim).split_off(known);
        // A node that was cut off has its own view.
        new.retain(|it| fault != Fault::Partition || it.observer != Some(name(victim)));
        let is_right = match (&new[..], &expected) {
            ([], None) => true,
            ([incident], Some(trigger)) => {
                let outages = incident.outages.iter().filter(|outage| outage.resource == SERVICE);
                let reported = Duration::from_millis(outages.map(|it| it.time.length_ms()).sum());
                let is_seen_at_once = matches!(fault, Fault::UplinkLost | Fault::AllUplinksLost);
                let tolerance = if is_seen_at_once { Duration::from_secs(1) } else { DETECTION_MAX };
                incident.trigger == *trigger
                    && has_right_outcome(incident, fault)
                    && reported.abs_diff(downtime) <= tolerance
            }
            _ => false,
        };
        if !is_right {
            return Err(format!(
                "{fault:?}: expected {expected:?} for {downtime:?}, but the table has {new:?}"
            ));
        }
        Ok(())
    }

    /// Bars random nodes from the service, which must then be ok exactly if it survives the loss of its node.
    fn check_prediction(&mut self) -> Result<(), String> {
        let holder = self.hosts.values().find(|host| host.active.contains(SERVICE)).ok_or("no service")?.id;
        for id in node_ids(self.nodes).filter(|id| *id != holder) {
            if self.random.chance(500) {
                self.ask(holder, |call| ban(call, SERVICE, id));
            } else if self.random.chance(500) {
                self.ask(holder, |call| set_standby(call, id, true));
            }
        }
        self.run_assessed(FAULT_TIME, &[])?;

        // The changes may have moved it.
        let holder = self.hosts.values().find(|host| host.active.contains(SERVICE)).ok_or("no service")?.id;
        let level = self.assess(holder).and_then(|health| health.services.get(SERVICE).copied());
        self.lose_power(holder);
        // Otherwise it would rejoin after its fencing, and take the service back.
        self.split(holder);
        self.run(self.ring.now.after(FAULT_TIME))?;

        let has_survived = self.hosts.values().any(|host| host.is_on && host.active.contains(SERVICE));
        if has_survived != (level == Some(Level::Ok)) {
            return Err(format!(
                "the health {level:?} did not predict the result of losing {}",
                name(holder)
            ));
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
