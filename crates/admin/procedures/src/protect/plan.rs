//! Chooses a kind of fencing, and works out the steps and timeouts that set it up.

use admin::platform::Platform;
use admin::quorum::device::DeviceOptions;
use admin::sbd::timeouts::{MAX_START_DELAY_S, Timeouts};
use admin::sbd::{self, Enable};
use cib_model::{Pairs, vip};
use fencer::sbd::SbdState;
use scheduler::{ClusterState, Settings};
use snapshot::hazards::{self, NodeSbd};
use snapshot::ring_settings::{VIP_DEADTIME, has_vip_deadtime, vip_timeouts};
use snapshot::{DeviceTimeouts, RingSettings};
use status::Remedy;
use status::fencing_delay::FencingDelay;
use status::protection::{Protection, Verdict, with_ports};

use super::choices::{Choice, Method, Obstacle, property_name};
use super::survey::{DiskContent, Survey};
use super::{Facts, Request, Step};

/// The shortest watchdog timeout that is proposed, in seconds. A node that has lost quorum may feed its watchdog for four more
/// seconds, which must fit into the second half of `stonith-watchdog-timeout` with room to spare.
const MIN_WATCHDOG_S: u64 = 10;
/// How much longer than `token` plus `consensus` a watchdog timeout is, so that a tolerated stall resets no node.
const STALL_MARGIN_S: u64 = 5;
/// sbd does not accept a longer timeout for a disk.
const MAX_MSGWAIT_S: u64 = 255;
/// How long qnetd before 3.0.1 may take to give up on a silent node: two turns of its timer.
const OLD_QNETD_VOTE_S: u64 = 20;
const DEVICE_ID: &str = "sbd";

/// What was found, and what can be done.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proposal {
    pub nodes: Vec<(String, Survey)>,
    /// The present state of fencing; `None` for a single node.
    pub protection: Option<Protection>,
    pub choices: Vec<Choice>,
    pub plan: Result<Plan, Refusal>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    pub method: Method,
    /// Empty if the cluster is set up already.
    pub steps: Vec<Step>,
    /// `None` unless the method is SBD.
    pub timeouts: Option<Timeouts>,
}

/// Why nothing can be run.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("A cluster of one node needs no fencing")]
    SingleNode,
    #[error("No kind of fencing is possible with what the nodes have")]
    NothingPossible,
    /// `commands` show how the user can go on.
    #[error("Cannot set up {}: {obstacle}", .method.name())]
    Obstructed { method: Method, obstacle: Obstacle, commands: Vec<String> },
    #[error("{0} is not online, and all nodes must be. Next: pcs cluster start --all")]
    Offline(String),
    #[error("Resources are unmanaged or in maintenance mode, so the nodes cannot be restarted safely")]
    Unmanaged,
    #[error("The present settings must be corrected first: {}", .0.line())]
    Hazard(Box<snapshot::Finding>),
    #[error(
        "The watchdog timeout of SBD ({watchdog_s} s) is not longer than the token timeout, so a stall that Corosync \
         tolerates would reset a node. Raise it to {least_s} s first"
    )]
    ShortWatchdog { watchdog_s: u64, least_s: u64 },
    #[error("The timeouts on the SBD disks cannot be read. Next: pcs stonith sbd status --full")]
    UnknownMsgwait,
    #[error("Fencing is configured, but {0}")]
    Unprotected(Verdict),
}

impl Proposal {
    pub(super) fn new(facts: &Facts, request: &Request) -> Proposal {
        let cluster = ClusterState::read(facts.cib.clone(), &Settings::default());
        let choices = facts.choices(request);
        let plan = match recommend(facts, request, &choices) {
            _ if facts.nodes.len() < 2 => Err(Refusal::SingleNode),
            None => Err(Refusal::NothingPossible),
            Some(Choice { method, obstacle: Some(obstacle) }) => {
                let commands = if *obstacle == Obstacle::NeedsCredentials {
                    facts.templates(*method)
                } else {
                    Vec::new()
                };
                Err(Refusal::Obstructed { method: *method, obstacle: obstacle.clone(), commands })
            }
            Some(Choice { method, obstacle: None }) => {
                Planner { facts, request, cluster: &cluster }.plan(*method)
            }
        };
        Proposal { nodes: facts.nodes.clone(), protection: with_ports(&cluster, &facts.ports), choices, plan }
    }

    /// The findings and the recommendation as lines of text.
    pub fn explanation(&self) -> Vec<String> {
        let mut lines = vec!["Nodes:".to_string()];
        lines.extend(self.nodes.iter().map(|(name, survey)| format!("  {name}: {}", describe(survey))));
        lines.push("Kinds of fencing:".into());
        for choice in &self.choices {
            let state = match &choice.obstacle {
                None => "possible".into(),
                Some(obstacle) if choice.is_possible() => format!("possible, but {obstacle}"),
                Some(obstacle) => format!("not possible: {obstacle}"),
            };
            lines.push(format!("  {}: {state}", choice.method.name()));
        }
        lines.extend(self.protection.iter().map(|protection| format!("Now: {}.", protection.verdict)));
        match &self.plan {
            Ok(plan) if plan.steps.is_empty() => {}
            Ok(plan) => {
                lines.push(format!("Recommended: {}", plan.method.name()));
                lines.extend(plan.steps.iter().map(|step| format!("  {step}")));
                lines.extend(self.notes(plan));
            }
            Err(Refusal::Obstructed { method, commands, .. }) => {
                lines.push(format!("Recommended: {}", method.name()));
                lines.extend(commands.iter().map(|command| format!("  {command}")));
            }
            Err(_) => {}
        }
        lines
    }

    /// What the user should know about a plan.
    pub fn notes(&self, plan: &Plan) -> Vec<String> {
        let mut notes = Vec::from_iter(plan.timeouts.map(|timeouts| {
            format!(
                "A node that hangs or is cut off resets itself after {} s. Its resources are recovered {} s after it \
                 has left the cluster.",
                timeouts.watchdog_s,
                timeouts.fencing_s()
            )
        }));
        let device = plan.steps.iter().find_map(|step| match step {
            Step::AddQuorumDevice(options) | Step::UpdateQuorumDevice(options) => Some(options),
            _ => None,
        });
        if device.is_some_and(|options| options.generic.is_empty()) {
            notes.push(
                "The quorum device keeps its default timeouts, because shorter ones need corosync-qnetd 3.0.1 or later."
                    .into(),
            );
        } else if device.is_some() {
            notes.push(
                "The short timeout of the quorum device speeds up failover. While one node is down, a stall of the other \
                 node or the witness for 0.4 times that timeout can cost quorum and restart the resources."
                    .into(),
            );
        }
        if plan.steps.iter().any(|step| matches!(step, Step::DelayFencing(_))) {
            notes.push("The fencing delay lets the active node survive when the two nodes lose each other. If that node fails, \
                 the recovery waits for the delay too.".into());
        }
        if plan.timeouts.is_some() && self.nodes.iter().any(|(_, survey)| survey.is_softdog) {
            notes
                .push("softdog does not reset a node whose kernel hangs; prefer a hardware watchdog.".into());
        }
        notes
    }
}

impl Plan {
    /// What running it does to resources and data.
    pub fn risk(&self) -> String {
        let mut parts = Vec::new();
        for step in &self.steps {
            parts.extend(match step {
                Step::FormatDisk { path, .. } => Some(format!("{path} will be formatted.")),
                Step::Restart(_) => {
                    Some("The nodes will leave the cluster one at a time, so resources will move.".into())
                }
                Step::StopAll => {
                    Some("The whole cluster will be restarted, so all resources will stop.".into())
                }
                _ => None,
            });
        }
        parts.dedup();
        parts.push("From then on, a node that fails will be fenced.".into());
        if self.method == Method::Devices {
            // Not every agent can list its ports, and no list shows which host is connected to a port.
            parts.push("Only a test of fencing shows whether the devices reach the right hosts.".into());
        }
        parts.join(" ")
    }
}

fn describe(survey: &Survey) -> String {
    let kind = if survey.is_softdog { "software watchdog" } else { "watchdog" };
    let watchdog = survey.watchdog.as_ref().map_or("no watchdog".into(), |path| format!("{kind} {path}"));
    format!("{}, {watchdog}, {}", survey.platform.name(), if survey.has_bmc { "BMC" } else { "no BMC" })
}

/// What the user asks for, or else what the cluster has begun to use, or else the most reliable method. A power switch comes
/// first because it also stops a node whose watchdog fails. A hypervisor comes late because it may fail with its guest.
fn recommend<'a>(facts: &Facts, request: &Request, choices: &'a [Choice]) -> Option<&'a Choice> {
    let of = |method| choices.iter().find(|choice| choice.method == method);
    let sbd = facts.nodes.iter().find_map(|(_, survey)| survey.sbd());
    let has_disks = sbd.as_ref().is_some_and(|state| !state.disks.is_empty());
    if request.disk.is_some() || (has_disks && !request.watchdog) {
        return of(Method::Disk);
    }
    if request.witness.is_some() || request.watchdog || sbd.is_some() {
        return of(Method::Watchdog);
    }
    let has_devices = |choice: &&Choice| choice.obstacle != Some(Obstacle::NoDevices);
    let cloud = facts.platform().filter(|platform| platform.is_cloud()).map(|_| Method::Platform);
    let order =
        [Method::Bmc].into_iter().chain(cloud).chain([Method::Watchdog, Method::Disk, Method::Platform]);
    of(Method::Devices)
        .filter(has_devices)
        .or_else(|| order.filter_map(of).find(|choice| choice.is_possible()))
}

struct Planner<'a> {
    facts: &'a Facts,
    request: &'a Request,
    cluster: &'a ClusterState,
}

#[allow(clippy::result_large_err, reason = "a command makes one plan")]
impl Planner<'_> {
    fn plan(&self, method: Method) -> Result<Plan, Refusal> {
        let mut plan = Plan { method, steps: Vec::new(), timeouts: None };
        let mut properties = Pairs::default();
        let mut ring = self.reset_timeouts(&mut plan.steps);
        if !self.cluster.config.options.fencing_enabled
            && let Some(hazard) = hazards::short_token(&ring)
        {
            return Err(Refusal::Hazard(hazard.into()));
        }
        // Otherwise a fenced node that boots without contact to its peer would fence that peer.
        if ring.is_two_node && ring.skips_wait_for_all {
            plan.steps.push(Step::WaitForAll);
            ring.skips_wait_for_all = false;
        }
        if method != Method::Devices {
            let timeouts = self.set_up_sbd(method == Method::Disk, &mut ring, &mut plan.steps)?;
            properties = self.properties(timeouts, &ring);
            plan.timeouts = Some(timeouts);
        }
        if !self.cluster.config.options.fencing_enabled {
            properties.set(&property_name(&self.facts.cib, "stonith-enabled"), "true");
        }
        // Otherwise a node that boots a little later than the others would be fenced.
        if has_vip_deadtime(&self.facts.cib) {
            properties.set(VIP_DEADTIME.0, "");
        }
        if let Some(gap) = with_ports(self.cluster, &self.facts.ports)
            .filter(|found| found.remedy.is_some() && plan.steps.is_empty() && properties.is_empty())
        {
            return Err(Refusal::Unprotected(gap.verdict));
        }

        plan.steps.extend(self.fencing_delay(&ring, &plan.steps));
        let parts = Vec::from_iter(vip::parts_without_quorum(&self.facts.cib).map(|part| part.id().into()));
        plan.steps.extend((!parts.is_empty()).then_some(Step::RequireFencing(parts)));
        plan.steps.extend((!properties.is_empty()).then_some(Step::SetProperties(properties)));

        // Once fencing is enabled, a node that is missing would be fenced at once.
        let is_missing = |name: &&String| !cib_model::status::is_member(&self.facts.cib, name);
        if let Some(name) = self.names().find(is_missing).filter(|_| !plan.steps.is_empty()) {
            return Err(Refusal::Offline(name.clone()));
        }
        let restarts = plan.steps.iter().any(|step| matches!(step, Step::Restart(_) | Step::StopAll));
        if restarts && self.has_unmanaged_resources() { Err(Refusal::Unmanaged) } else { Ok(plan) }
    }

    /// Ends the timeouts of `relevo vip`. Returns the settings after that, on which the timeouts of SBD depend.
    fn reset_timeouts(&self, steps: &mut Vec<Step>) -> RingSettings {
        let mut conf = self.facts.conf.clone();
        let options = vip_timeouts(&conf);
        for (name, _) in &options {
            conf.ensure("totem").set(name, "");
        }

        if !options.is_empty() {
            steps.push(Step::ResetTimeouts(options));
        }
        RingSettings::of(&conf)
    }

    /// The step that gives a pair a delay, including the device that `steps` create.
    fn fencing_delay(&self, ring: &RingSettings, steps: &[Step]) -> Option<Step> {
        if !hazards::can_both_fence(self.cluster, ring) {
            return None;
        }
        let new_device = steps.iter().find_map(|step| match step {
            Step::CreateDiskDevice { id, .. } => Some(id.as_str()),
            _ => None,
        });
        FencingDelay::missing(self.cluster, new_device).map(Step::DelayFencing)
    }

    fn names(&self) -> impl Iterator<Item = &String> {
        self.facts.nodes.iter().map(|(name, _)| name)
    }

    /// Such resources would keep running on a node that leaves, where DLM gets the node fenced.
    fn has_unmanaged_resources(&self) -> bool {
        self.cluster.resources().any(|(_, state)| !state.managed && state.role > scheduler::Role::Stopped)
    }

    /// Adds the steps up to a cluster in which sbd runs on all nodes. `ring` gets the quorum device that they add.
    fn set_up_sbd(
        &self,
        has_disk: bool,
        ring: &mut RingSettings,
        steps: &mut Vec<Step>,
    ) -> Result<Timeouts, Refusal> {
        let Facts { conf, nodes, .. } = self.facts;
        let device_step = self.quorum_device(ring, steps);
        let enabled = nodes.iter().find_map(|(_, survey)| survey.sbd());
        let formatted = nodes.iter().find_map(|(_, survey)| match &survey.named_disk {
            Some(DiskContent::Sbd(header)) => Timeouts::of_header(header),
            _ => None,
        });
        let timeouts = match (&enabled, formatted) {
            (Some(state), _) => {
                let states = nodes.iter().map(|(name, survey)| (name.clone(), survey.sbd()));
                self.check_existing(ring, &states.collect::<Vec<_>>())?;
                if has_disk && state.msgwait_s.is_none() {
                    return Err(Refusal::UnknownMsgwait);
                }
                Timeouts { watchdog_s: state.timeout_s, msgwait_s: state.msgwait_s }
            }
            (None, Some(header @ Timeouts { watchdog_s, msgwait_s })) => {
                let disks = Vec::from_iter(self.request.disk.clone());
                let state = SbdState { timeout_s: watchdog_s, msgwait_s, disks, ..SbdState::default() };
                self.check_existing(ring, &[(String::new(), Some(state))])?;
                header
            }
            (None, None) => self.new_timeouts(ring, has_disk),
        };
        if timeouts.watchdog_s.saturating_mul(1_000) <= ring.token_ms {
            let least_s = ring.membership_s() + STALL_MARGIN_S;
            return Err(Refusal::ShortWatchdog { watchdog_s: timeouts.watchdog_s, least_s });
        }
        if let Some(path) = self.request.disk.clone().filter(|_| formatted.is_none()) {
            steps.push(Step::FormatDisk { path, timeouts });
        }
        // A running Corosync neither adopts nor gives up a tie breaker.
        let changes_quorum = match device_step {
            Some(Step::AddQuorumDevice(_)) => admin::quorum::device::needs_stopped_cluster(conf),
            _ => !has_disk && enabled.is_none() && sbd::lacks_tie_breaker(conf),
        };
        steps.extend(changes_quorum.then_some(Step::StopAll));
        steps.extend(device_step);
        steps.extend(enabled.is_none().then(|| Step::EnableSbd(self.enable(timeouts, ring))));
        if changes_quorum {
            steps.push(Step::StartAll);
        } else {
            let waiting = nodes.iter().filter(|(_, survey)| enabled.is_none() || !survey.is_sbd_running);
            steps.extend(waiting.map(|(name, _)| Step::Restart(name.clone())));
        }
        let disks = enabled.map_or_else(|| Vec::from_iter(self.request.disk.clone()), |state| state.disks);
        steps.extend(timeouts.msgwait_s.and_then(|msgwait_s| self.disk_device(disks, msgwait_s)));
        Ok(timeouts)
    }

    /// The step that adds the witness, or that shortens the default timeouts of the device that a new SBD has to outlast.
    fn quorum_device(&self, ring: &mut RingSettings, steps: &mut Vec<Step>) -> Option<Step> {
        let (mut timeouts, mut options) = (DeviceTimeouts::default(), DeviceOptions::default());
        if self.allows_short_device_timeouts() {
            timeouts = DeviceTimeouts::deciding_within(ring.token_ms + ring.consensus_ms);
            options.generic.set("timeout", &timeouts.timeout_ms.to_string());
            options.generic.set("sync_timeout", &timeouts.sync_timeout_ms.to_string());
        }
        let step = match (self.facts.conf.quorum_device(), &self.request.witness) {
            (None, None) => return None,
            (None, Some(host)) => {
                let is_ready = self.facts.witness.as_ref().is_some_and(|survey| survey.is_qnetd_ready);
                steps.extend((!is_ready).then(|| Step::StartWitness(host.clone())));
                options.model.set("host", host);
                options.model.set("algorithm", "ffsplit");
                Step::AddQuorumDevice(options)
            }
            (Some(device), _) => {
                let is_tuned = ["timeout", "sync_timeout"].iter().any(|name| device.value(name).is_some())
                    || device.all("heuristics").any(|section| section.attributes().next().is_some());
                if is_tuned
                    || options.generic.is_empty()
                    || self.facts.nodes.iter().any(|(_, survey)| survey.sbd.is_some())
                {
                    return None;
                }
                Step::UpdateQuorumDevice(options)
            }
        };
        (ring.device, ring.is_two_node) = (Some(timeouts), false);
        Some(step)
    }

    fn allows_short_device_timeouts(&self) -> bool {
        self.facts.witness.as_ref().is_some_and(Survey::follows_device_timeout)
    }

    /// The timeouts of a new setup. A longer watchdog timeout that is already in the settings stays.
    fn new_timeouts(&self, ring: &RingSettings, has_disk: bool) -> Timeouts {
        let for_device = ring.device.map_or(0, |device| match self.allows_short_device_timeouts() {
            true => device.min_watchdog_s(),
            false => device.min_watchdog_s().max(OLD_QNETD_VOTE_S + STALL_MARGIN_S),
        });
        let prepared = self.facts.nodes.iter().filter_map(|(_, survey)| survey.prepared_sbd());
        let least = [MIN_WATCHDOG_S, ring.membership_s() + STALL_MARGIN_S, for_device];
        let watchdog_s = prepared.map(|state| state.timeout_s).chain(least).fold(0, u64::max);
        match has_disk {
            true => {
                let watchdog_s = watchdog_s.min(MAX_MSGWAIT_S / 2);
                Timeouts { watchdog_s, msgwait_s: Some(2 * watchdog_s) }
            }
            false => Timeouts { watchdog_s, msgwait_s: None },
        }
    }

    /// Refuses to build on SBD settings that are unsafe. Those in the CIB are corrected by the plan itself.
    fn check_existing(&self, ring: &RingSettings, nodes: &[NodeSbd]) -> Result<(), Refusal> {
        // Enabling SBD removes `stonith-watchdog-timeout`.
        let is_new = self.facts.nodes.iter().all(|(_, survey)| survey.sbd.is_none());
        let is_corrected = |hazard: &snapshot::Finding| match hazard.remedy {
            Some(Remedy::SetTimeout { seconds, .. }) => seconds > 0 || is_new,
            Some(Remedy::Protect) => true,
            _ => false,
        };
        let mut found = hazards::find(self.cluster, Some(ring), nodes).into_iter();
        found
            .find(|hazard| !is_corrected(hazard))
            .map_or(Ok(()), |hazard| Err(Refusal::Hazard(hazard.into())))
    }

    fn enable(&self, timeouts: Timeouts, ring: &RingSettings) -> Enable {
        let nodes = &self.facts.nodes;
        let mut options = Pairs::default();
        options.set("SBD_WATCHDOG_TIMEOUT", &timeouts.watchdog_s.to_string());
        // A virtual machine restarts before the other nodes have finished fencing it.
        if nodes.iter().any(|(_, survey)| survey.platform != Platform::Physical) {
            options.set("SBD_DELAY_START", &timeouts.start_delay_s(ring).min(MAX_START_DELAY_S).to_string());
        }
        let own = |(name, survey): &(String, Survey)| {
            Some((name.clone(), survey.watchdog.clone().filter(|path| path != sbd::config::WATCHDOG)?))
        };
        Enable {
            watchdogs: nodes.iter().filter_map(own).collect(),
            default_devices: Vec::from_iter(self.request.disk.clone()),
            options,
            ..Enable::default()
        }
    }

    fn disk_device(&self, disks: Vec<String>, msgwait_s: u64) -> Option<Step> {
        let cib = &self.facts.cib;
        if sbd::fencing::devices(cib).next().is_some() {
            return None;
        }
        let id = sbd::fencing::free_device_id(cib, DEVICE_ID);
        Some(Step::CreateDiskDevice { id, disks, msgwait_s })
    }

    /// The properties that are too low for these timeouts.
    fn properties(&self, timeouts: Timeouts, ring: &RingSettings) -> Pairs {
        let cib = &self.facts.cib;
        // Enabling SBD removes `stonith-watchdog-timeout`.
        let is_new = self.facts.nodes.iter().all(|(_, survey)| survey.sbd.is_none());
        let mut found = Pairs::default();
        for (old_name, least_s) in timeouts.properties(ring) {
            let name = property_name(cib, old_name);
            let value = cib_model::properties::configured(cib, &name).unwrap_or_default().trim();
            let is_enough = match old_name {
                "stonith-timeout" => hazards::fencing_timeout_s(self.cluster) > timeouts.fencing_s() * 6 / 5,
                // A negative value means twice the watchdog timeout.
                _ => !is_new && (value.starts_with('-') || admin::values::seconds(value) >= Some(least_s)),
            };
            if !is_enough {
                found.set(
                    if is_new && old_name != "stonith-timeout" { old_name } else { &name },
                    &least_s.to_string(),
                );
            }
        }
        found
    }
}
