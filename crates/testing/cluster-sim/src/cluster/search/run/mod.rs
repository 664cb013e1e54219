//! One cluster that follows a sequence of steps.

mod events;
mod pauses;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::NodeId;
use pacemaker_core::Pacemaker;
use totem::Instant;
use xml::Document;

use super::Ledger;
use super::step::{Device, Event, Pause, Step};
use crate::cluster::configuration::{Layout, Resource, fencing_delay, remote_id, set_fencing_delay};
use crate::cluster::scenario::{self, Does, Script};
use crate::cluster::{Cluster, FORMING};
use crate::node_ids;
use crate::random::Random;

const FENCING_TAKES: Duration = Duration::from_secs(1);
/// The delay of a slow device, and the time that it takes afterwards.
const SLOW: Duration = Duration::from_secs(5);
/// Long enough for the target to boot, join, and be lost again.
const LATE_REPORT: Duration = Duration::from_secs(15);
/// The lead in processor time with which a node wins an election.
const ELECTION_LEAD_NS: u64 = 10_000_000_000;

/// The cluster of a sequence. Each node prefers one resource, so that every loss requires a recovery. n1 is the first DC.
#[derive(Debug, Clone, Copy)]
pub struct Setup {
    pub nodes: u32,
    pub extra: Option<Extra>,
}

/// What a cluster may have in addition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extra {
    /// A promotable clone with notifications.
    Promotable,
    /// A remote node with a resource of its own.
    Remote,
    /// A promotable clone, and no names in corosync.conf.
    Nameless,
}

pub(super) struct Run {
    cluster: Cluster,
    setup: Setup,
    steps: Vec<Step>,
    device: Device,
    fencing_delay: Duration,
    /// The CIB when the cluster had formed.
    first_cib: Document,
    admin_epoch: u32,
    partitioned: BTreeSet<NodeId>,
    /// Nodes that are switched off as soon as Pacemaker has stopped.
    halting: BTreeSet<NodeId>,
    /// The lasting faults, and when each strikes next.
    lasting: BTreeMap<NodeId, (Event, Instant)>,
}

fn service(id: NodeId) -> String {
    format!("service{id}")
}

impl Run {
    pub fn new(setup: Setup) -> Result<Run, String> {
        let mut layout = Layout { nodes: setup.nodes, devices: 1, ..Layout::default() };
        layout.device_options.push(fencing_delay(setup.nodes, 0));
        for id in node_ids(setup.nodes) {
            layout.resources.push(Resource { prefers: vec![id], ..Resource::new(&service(id), "Sim") });
        }
        match setup.extra {
            None => {}
            Some(Extra::Promotable | Extra::Nameless) => {
                layout.promotables.push(Resource::new("store", "Sim"))
            }
            Some(Extra::Remote) => {
                let id = remote_id(1);
                layout.remotes.push(id);
                layout.resources.push(Resource { prefers: vec![id], ..Resource::new(&service(id), "Sim") });
                // A connection is tried again only after its failures have expired.
                layout.failure_timeout_s = Some(20);
            }
        }

        let mut cluster = Cluster::new(Random::new(0), &layout, 0)?;
        cluster.has_names = setup.extra != Some(Extra::Nameless);
        cluster.script = Some(Script::default());
        cluster.ledger = Some(Ledger::default());
        let mut run = Run {
            cluster,
            setup,
            steps: Vec::new(),
            device: Device::Works,
            fencing_delay: Duration::ZERO,
            first_cib: cib::empty_cib(),
            admin_epoch: 0,
            partitioned: BTreeSet::new(),
            halting: BTreeSet::new(),
            lasting: BTreeMap::new(),
        };
        run.set_device(Device::Works);
        run.favour(NodeId(1));
        run.cluster.until_well(FORMING)?;

        let dc = run.pacemaker(NodeId(1)).filter(|_| run.is_dc(NodeId(1))).ok_or("n1 is not the first DC")?;
        run.first_cib = Document::clone(dc.copy());
        Ok(run)
    }

    /// An error includes the command that reproduces it.
    pub fn take(&mut self, step: Step) -> Result<(), String> {
        self.steps.push(step);
        self.cluster.tell(format!("STEP {step}"));
        self.apply(step).map_err(|problem| format!("{problem}; to reproduce: {}", self.command()))
    }

    fn apply(&mut self, step: Step) -> Result<(), String> {
        match step {
            Step::Device(device) => {
                self.set_device(device);
                self.configure_delay(if device == Device::Slow { SLOW } else { Duration::ZERO })?;
            }
            Step::Pause(pause) => self.pause(pause)?,
            Step::Event { event, node, successor } => {
                if !self.is_possible(event, node) {
                    return Err(format!("{step} is not possible at this point"));
                }
                if let Some(successor) = successor {
                    self.favour(successor);
                }
                self.inject(event, node);
            }
        }
        self.cluster.problem.take().map_or(Ok(()), Err)
    }

    fn command(&self) -> String {
        let steps: Vec<String> = self.steps.iter().map(Step::to_string).collect();
        let resources = match self.setup.extra {
            None => "plain",
            Some(Extra::Promotable) => "promotable",
            Some(Extra::Remote) => "remote",
            Some(Extra::Nameless) => "nameless",
        };
        format!("sim sequence {} {resources} {}", self.setup.nodes, steps.join(" "))
    }

    pub fn log(&self) -> String {
        self.cluster.told()
    }

    pub fn fencings(&self) -> u32 {
        self.cluster.checks.shots
    }

    /// The ways in which an event can happen now: to each node, and to the DC with each successor.
    pub fn variants(&self, event: Event, is_dc_only: bool) -> Vec<Step> {
        // n2 and n3 differ only in their names until the first event, so that one leaves n3 out.
        let is_first = !self.steps.iter().any(|step| matches!(step, Step::Event { .. }));
        let nodes = node_ids(if is_first { 2 } else { self.setup.nodes });

        let mut steps = Vec::new();
        for node in nodes.clone().chain([remote_id(1)]).filter(|node| self.is_possible(event, *node)) {
            if self.is_dc(node) && event.may_remove_node() && self.members().len() > 2 {
                let others = nodes.clone().filter(|other| *other != node);
                steps.extend(others.map(|other| Step::Event { event, node, successor: Some(other) }));
            } else if self.is_dc(node) || !is_dc_only || event == Event::RemoteLoss {
                steps.push(Step::Event { event, node, successor: None });
            }
        }
        steps
    }

    fn set_device(&mut self, device: Device) {
        self.device = device;
        let does = match device {
            Device::Works => Does::Its,
            Device::Slow => Does::Late(SLOW),
            Device::Fails => Does::Nothing,
            Device::ReportsLate => Does::ReportsLate(LATE_REPORT),
        };
        if let Some(script) = &mut self.cluster.script {
            script.devices = vec![scenario::Device { usual: FENCING_TAKES, does }];
        }
    }

    fn configure_delay(&mut self, delay: Duration) -> Result<(), String> {
        if delay == self.fencing_delay {
            return Ok(());
        }
        self.fencing_delay = delay;
        let member = self.members().pop_first().ok_or("no node can change the configuration")?;
        self.cluster.ask(member, |call| set_fencing_delay(call, self.setup.nodes, delay.as_secs()));
        self.pause(Pause::Soon)
    }

    /// Makes a node win the next election.
    fn favour(&mut self, id: NodeId) {
        let most_ns = self.cluster.hosts.values().map(|host| host.used_ns).max().unwrap_or(0);
        if let Some(host) = self.cluster.host_mut(id) {
            host.used_ns = most_ns + ELECTION_LEAD_NS;
        }
    }

    fn pacemaker(&self, id: NodeId) -> Option<&Pacemaker> {
        self.cluster.host(id)?.pacemaker.as_ref()
    }

    fn is_dc(&self, id: NodeId) -> bool {
        self.pacemaker(id).is_some_and(|pacemaker| pacemaker.controller().is_dc())
    }

    fn is_on(&self, id: NodeId) -> bool {
        self.cluster.host(id).is_some_and(|host| host.is_on)
    }

    fn is_frozen(&self, id: NodeId) -> bool {
        self.cluster.ring.paused.contains_key(&id)
    }

    /// Whether Pacemaker works on a node, which may be partitioned.
    fn is_working(&self, id: NodeId) -> bool {
        self.cluster.has_daemon(id) && !self.is_frozen(id) && !self.lasting.contains_key(&id)
    }

    /// The working nodes that can reach each other.
    fn members(&self) -> BTreeSet<NodeId> {
        node_ids(self.setup.nodes)
            .filter(|id| self.is_working(*id) && !self.partitioned.contains(id))
            .collect()
    }

    fn may_be_fenced(&self, id: NodeId) -> bool {
        self.cluster.ledger.as_ref().is_some_and(|ledger| ledger.may_be_fenced(id))
    }
}
