//! The kinds of faults, and the administrative actions that make the cluster busy.

use std::str::FromStr;

use base::{NodeId, Task};
use pacemaker_core::Input;

use super::{BLOCKING, DATABASE, GUEST, ROUND_CHANGES};
use crate::cluster::configuration::{name, prefer, set_option, set_standby};
use crate::cluster::host::Host;
use crate::cluster::promotable::promoted;
use crate::cluster::{Cluster, Future};

/// The id of the option `maintenance-mode`.
const MAINTENANCE: &str = "o-maintenance-mode";

/// What can overlap with a slow action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// An unrelated attribute changes, which aborts the transition.
    Abort,
    /// `crm_resource --refresh`.
    Refresh,
    /// An agent fails, or a resource with `on-fail=block` dies.
    Failure,
    /// An orderly stop of the DC.
    Stop,
    /// A partition that heals.
    Heal,
    /// A node loses its power.
    Power,
    /// `pcs stonith fence`.
    Fence,
    Maintenance,
    /// A new node joins the cluster.
    Addition,
    /// Pacemaker crashes and is restarted.
    Crash,
    /// Corosync crashes and is restarted.
    Corosync,
    /// Pacemaker stops answering.
    Hang,
    /// Not a fault: some clusters also have remote nodes and a guest node.
    Remote,
}

impl Fault {
    pub const ALL: [Fault; 13] = [
        Fault::Abort,
        Fault::Refresh,
        Fault::Failure,
        Fault::Stop,
        Fault::Heal,
        Fault::Power,
        Fault::Fence,
        Fault::Maintenance,
        Fault::Addition,
        Fault::Crash,
        Fault::Corosync,
        Fault::Hang,
        Fault::Remote,
    ];

    /// Its name on the command line.
    pub fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}

impl FromStr for Fault {
    type Err = String;

    fn from_str(word: &str) -> Result<Fault, String> {
        Fault::ALL.into_iter().find(|fault| fault.name() == word).ok_or_else(|| {
            format!(
                "`{word}` is not a kind of fault; the kinds are {}",
                Fault::ALL.map(Fault::name).join(", ")
            )
        })
    }
}

impl Cluster {
    /// The nodes on which a command can be run.
    fn usable_nodes(&self) -> Vec<NodeId> {
        let is_usable = |host: &&Host| {
            !host.is_hung
                && host.pacemaker.as_ref().is_some_and(|pacemaker| {
                    let controller = pacemaker.controller();
                    pacemaker.has_corosync()
                        && controller.dc_name().is_some()
                        && !controller.is_shutting_down()
                })
        };
        self.hosts.values().filter(is_usable).map(|host| host.id).collect()
    }

    fn any_node(&mut self) -> Option<NodeId> {
        let nodes = self.usable_nodes();
        self.random.pick(&nodes).copied()
    }

    pub(super) fn dc(&self) -> Option<NodeId> {
        let is_dc =
            |id: &NodeId| self.hosts[id].pacemaker.as_ref().is_some_and(|daemon| daemon.controller().is_dc());
        self.usable_nodes().into_iter().find(is_dc)
    }

    /// Mostly a node that matters: the DC, the primary, or one with a slow action in flight.
    pub(super) fn victim(&mut self) -> Option<NodeId> {
        let mut nodes = self.usable_nodes().into_iter();
        let chosen = match self.random.below(6) {
            0 => self.dc(),
            1 | 2 => nodes.find(|id| self.hosts[id].active.contains(&promoted(DATABASE))),
            3 | 4 => nodes.find(|id| self.slow_resource(*id).is_some()),
            _ => None,
        };
        chosen.or_else(|| self.any_node())
    }

    /// A resource with a slow action in flight on this node.
    pub(super) fn slow_resource(&self, id: NodeId) -> Option<String> {
        let mut operations = self.host(id)?.agents.values().map(|agent| &agent.operation);
        operations
            .find(|operation| self.agents.duration(operation).is_some())
            .map(|slow| slow.resource.clone())
    }

    /// Causes a transition.
    pub(super) fn make_busy(&mut self) -> Result<(), String> {
        let (Some(at), Some(id)) = (self.dc(), self.victim()) else { return Ok(()) };
        match self.random.below(6) {
            0 => {
                self.tell(format!("{GUEST} is told to move to {}", name(id)));
                self.ask(at, |call| prefer(call, GUEST, id));
            }
            1 => {
                self.tell(format!("{} loses its ping targets", name(id)));
                self.agents.unconnected.insert(id);
            }
            choice => {
                self.tell(format!("{} is put in standby", name(id)));
                self.ask(at, |call| set_standby(call, id, true));
                if choice == 2 {
                    self.run(self.ring.now.after(ROUND_CHANGES))?;
                    self.tell(format!("{} leaves standby", name(id)));
                    self.ask(at, |call| set_standby(call, id, false));
                }
            }
        }
        Ok(())
    }

    pub(super) fn inject(&mut self, fault: Fault) -> Result<(), String> {
        let Some(id) = self.victim() else { return Ok(()) };
        match fault {
            Fault::Abort => {
                self.tell(format!("FAULT an attribute changes on {}", name(id)));
                self.set_attribute(id, "unrelated", Some(&self.now_ms().to_string()));
            }
            Fault::Refresh => {
                let resource = self.slow_resource(id).unwrap_or_else(|| DATABASE.to_string());
                if self.random.chance(500) {
                    self.refresh_everywhere(&resource);
                } else {
                    // As upstream, the next action of the transition may restore the history before a probe is scheduled.
                    self.tell(format!("{resource} is refreshed on {}", name(id)));
                    self.refresh(id, &resource);
                }
            }
            Fault::Failure => self.fail_something()?,
            Fault::Stop => self.dc().into_iter().for_each(|dc| self.begin_shutdown(dc)),
            Fault::Heal => {
                if self.ring.cut.is_empty() {
                    self.cut(&[id]);
                    let pause = self.random.micros(2_000_000, 16_000_000);
                    self.run(self.ring.now.after(pause))?;
                }
                self.join_cables();
            }
            Fault::Power => {
                self.tell(format!("FAULT power of {}", name(id)));
                self.lose_power(id);
                let after = self.random.micros(3_000_000, 30_000_000);
                self.plan(after, Future::PowerOn(id));
            }
            Fault::Fence => {
                let others: Vec<NodeId> =
                    self.usable_nodes().into_iter().filter(|other| *other != id).collect();
                if let Some(at) = self.random.pick(&others).copied().filter(|_| self.has_fencing) {
                    self.tell(format!("FAULT {} is told to fence {}", name(at), name(id)));
                    self.blame(id);
                    self.ask_to_fence(at, id);
                }
            }
            Fault::Maintenance => self.set_maintenance(id, true),
            Fault::Addition => self.add_node(),
            Fault::Crash => {
                if self.kill_pacemaker(id) {
                    self.restart_daemon(id);
                }
            }
            Fault::Corosync => {
                if self.kill_corosync(id) {
                    self.restart_corosync(id);
                }
            }
            Fault::Hang => self.hang_supervised(id),
            Fault::Remote => {}
        }
        Ok(())
    }

    fn fail_something(&mut self) -> Result<(), String> {
        match self.random.below(5) {
            0 => self.agents.fails_next = Some(Task::Start),
            1 => self.agents.fails_next = Some(Task::Promote),
            // Without fencing, a failed stop needs an administrator.
            2 if self.has_fencing => self.agents.fails_next = Some(Task::Stop),
            _ => {
                self.kill_resource(BLOCKING);
                return self.run(self.ring.now.after(ROUND_CHANGES));
            }
        }
        Ok(())
    }

    /// A resource dies wherever it runs.
    pub(in crate::cluster) fn kill_resource(&mut self, resource: &str) {
        self.tell(format!("FAULT {resource} dies"));
        for host in self.hosts.values_mut() {
            host.active.remove(resource);
            host.active.remove(&promoted(resource));
        }
    }

    pub(in crate::cluster) fn refresh_everywhere(&mut self, resource: &str) {
        self.tell(format!("{resource} is refreshed"));
        for id in self.usable_nodes() {
            self.judge(|judge| judge.refreshed(id, resource));
            self.refresh(id, resource);
        }
    }

    fn set_maintenance(&mut self, at: NodeId, is_on: bool) {
        self.tell(format!("{}: maintenance-mode is set to {is_on}", name(at)));
        let since_ms = is_on.then(|| self.now_ms());
        self.judge(|judge| judge.maintenance_since_ms = since_ms);
        self.ask(at, |call| set_option(call, MAINTENANCE, "maintenance-mode", &is_on.to_string()));
    }

    /// The value of the name-value pair with this id in a node's copy of the CIB.
    fn configured(&self, at: NodeId, pair: &str) -> Option<&str> {
        let cib = self.hosts.get(&at)?.pacemaker.as_ref()?.copy();
        cib.attr(cib.find_id(cib.root(), pair)?, "value")
    }

    pub(crate) fn is_in_maintenance(&self, at: NodeId) -> bool {
        self.configured(at, MAINTENANCE) == Some("true")
    }

    fn is_in_standby(&self, at: NodeId, id: NodeId) -> bool {
        self.configured(at, &format!("nodes-{id}-standby")) == Some("on")
    }

    /// Whether any node in the partition of `at` may run a connection to a remote node.
    pub(crate) fn can_host_connections(&self, at: NodeId) -> bool {
        let mut members = self.ring.nodes.get(&at).into_iter().flat_map(|node| node.core.engine.members());
        let daemon_of = |id| self.hosts.get(&id).and_then(|host| host.pacemaker.as_ref());
        let is_leaving = |id| daemon_of(id).is_some_and(|daemon| daemon.controller().is_shutting_down());
        // A member that has failed may be fenced although it has returned.
        members.any(|id| {
            !self.is_in_standby(at, *id) && !is_leaving(*id) && (*id == at || self.checks.is_blameless(*id))
        })
    }

    /// Ends standby and maintenance mode. Returns whether there was anything to end.
    pub(super) fn undo_changes(&mut self) -> bool {
        let Some(dc) = self.dc() else { return true };
        let standby: Vec<NodeId> =
            self.hosts.keys().copied().filter(|id| self.is_in_standby(dc, *id)).collect();
        let is_in_maintenance = self.is_in_maintenance(dc);
        if is_in_maintenance {
            self.set_maintenance(dc, false);
        }
        for id in &standby {
            self.tell(format!("{} leaves standby", name(*id)));
            self.ask(dc, |call| set_standby(call, *id, false));
        }
        is_in_maintenance || !standby.is_empty()
    }

    /// Starts a node with an empty CIB, and tells the daemons of the others. Corosync has had it in its node list all along.
    pub(super) fn add_node(&mut self) {
        if self.nodes == self.ring.options.nodes {
            return;
        }
        self.nodes += 1;
        let id = NodeId(self.nodes);
        self.tell(format!("FAULT {} is added", name(id)));
        let nodes: Vec<_> = crate::node_ids(self.nodes).map(|id| (id, name(id))).collect();
        for other in self.hosts.keys().copied().collect::<Vec<_>>() {
            self.with(other, Input::Nodes(nodes.clone()));
        }
        // A partition stays one.
        let isolated = self.hosts.keys().copied().find(|other| self.is_cut_off(*other));
        self.ring.cut.extend(isolated.into_iter().flat_map(|other| [(id, other), (other, id)]));
        let disk = cib::State { cib: cib::empty_cib(), lineage: cib::Lineage::default(), base: None };
        self.hosts.insert(id, Host { is_on: false, ..Host::new(id, disk) });
        self.power_on(id);
    }
}
