//! The steps of a scenario.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::{NodeId, Task};

use super::Does;
use super::expectations::Fact;
use crate::cluster::configuration::{name, set_option, set_standby};
use crate::cluster::{CALM, Cluster, Future, Host, REST};
use crate::node_ids;

/// The interval between checks whether the cluster has settled.
const LOOK: Duration = Duration::from_millis(200);

/// A daemon.
#[derive(Debug, Clone, Copy)]
pub(super) enum Part {
    Manager,
    Engine,
}

/// A line of a scenario.
#[derive(Debug, Clone)]
pub(super) enum Step {
    /// Waits until all nodes have been idle for a while.
    Rest,
    After(Duration),
    /// Partitions these nodes from the others.
    Cut(Vec<NodeId>),
    Join,
    Power {
        is_on: bool,
        nodes: Vec<NodeId>,
    },
    Kill(Part, NodeId),
    Start(Part, NodeId),
    Fence(NodeId),
    Freeze(NodeId),
    Wake(NodeId),
    Hang(NodeId),
    HangSupervised(NodeId),
    Resume(NodeId),
    /// A clean stop of Pacemaker.
    Leave(NodeId),
    Ticket {
        is_granted: bool,
        ticket: String,
    },
    Attribute {
        name: String,
        node: NodeId,
    },
    Disk {
        is_full: bool,
        node: NodeId,
    },
    /// Sets a node's wall clock.
    Clock {
        node: NodeId,
        is_forward: bool,
        time: Duration,
    },
    /// Makes this number of subsequent starts or stops fail.
    Fail {
        operation: &'static str,
        count: u32,
    },
    Standby {
        is_on: bool,
        node: NodeId,
    },
    Set {
        name: String,
        value: String,
        node: NodeId,
    },
    Device {
        device: usize,
        does: Does,
    },
    /// Waits until an agent runs this operation.
    Await {
        resource: String,
        task: Task,
    },
    Refresh(String),
    RefreshOn {
        resource: String,
        node: NodeId,
    },
    Die(String),
    Expect(Fact),
}

impl Cluster {
    pub(in crate::cluster) fn told(&self) -> String {
        self.story.iter().map(String::as_str).collect::<Vec<_>>().join("\n")
    }

    pub(super) fn carry_out_step(&mut self, step: &Step) -> Result<(), String> {
        match step {
            Step::Rest => {
                self.until_rest()?;
                self.check_notified()?;
                self.judge_rest()?;
            }
            Step::Await { resource, task } => self.until_call(resource, task)?,
            Step::Refresh(resource) => self.refresh_everywhere(resource),
            Step::RefreshOn { resource, node } => self.refresh(*node, resource),
            Step::Die(resource) => self.kill_resource(resource),
            Step::After(time) => self.run(self.ring.now.after(*time))?,
            Step::Cut(nodes) => self.cut(nodes),
            Step::Join => self.join_cables(),
            Step::Power { is_on, nodes } => {
                for id in nodes {
                    self.tell(format!("FAULT power of {}: {}", name(*id), if *is_on { "on" } else { "off" }));
                    if *is_on {
                        self.power_on(*id);
                    } else {
                        self.lose_power(*id);
                    }
                }
            }
            Step::Kill(Part::Manager, id) => {
                if !self.kill_pacemaker(*id) {
                    return Err(format!("{} has no manager", name(*id)));
                }
                // The node may or may not return in time.
                self.lose_sight();
            }
            Step::Kill(Part::Engine, id) => {
                if !self.kill_corosync(*id) {
                    return Err(format!("{} has no engine", name(*id)));
                }
                self.lose_sight();
            }
            Step::Start(Part::Manager, id) => self.start_pacemaker(*id),
            Step::Start(Part::Engine, id) => self.start_corosync(*id),
            Step::Fence(target) => {
                let is_there = |host: &&Host| host.pacemaker.is_some() && host.id != *target;
                let at = self.hosts.values().find(is_there).map(|host| host.id);
                let at = at.ok_or("no other node has a manager to ask")?;
                self.blame(*target);
                self.ask_to_fence(at, *target);
            }
            Step::Freeze(id) => self.stand_still(*id),
            Step::Wake(id) => self.wake_up_after(*id, Duration::ZERO),
            Step::Hang(id) => self.hang(*id),
            Step::HangSupervised(id) => self.hang_supervised(*id),
            Step::Resume(id) => self.resume(*id),
            Step::Leave(id) => self.plan(Duration::ZERO, Future::Leave(*id)),
            Step::Ticket { is_granted, ticket } => {
                self.change_ticket(self.any_manager()?, ticket, *is_granted)
            }
            Step::Attribute { name, node } => self.set_attribute(*node, name, Some("1")),
            Step::Disk { is_full, node } => {
                let now_ms = self.now_ms();
                if let Some(host) = self.hosts.get_mut(node) {
                    host.full_until_ms = if *is_full { u64::MAX } else { now_ms };
                }
            }
            Step::Clock { node, is_forward, time } => {
                let seconds = i64::try_from(time.as_secs()).unwrap_or(0);
                if let Some(host) = self.hosts.get_mut(node) {
                    host.clock_s += if *is_forward { seconds } else { -seconds };
                }
            }
            Step::Fail { operation, count } => {
                if let Some(script) = &mut self.script {
                    script.fail.insert(operation, *count);
                }
            }
            Step::Standby { is_on, node } => {
                self.ask(self.any_manager()?, |call| set_standby(call, *node, *is_on));
            }
            Step::Set { name: option, value, node } => {
                if self.hosts.get(node).is_none_or(|host| host.pacemaker.is_none()) {
                    return Err(format!("{} has no manager to ask", name(*node)));
                }
                let call = self.ask(*node, |call| set_option(call, &format!("o-{option}"), option, value));
                if let Some(script) = &mut self.script {
                    script.asked.insert(call, format!("{option}={value}"));
                }
            }
            Step::Device { device, does } => {
                let script = self.script.as_mut();
                if let Some(device) = script.and_then(|script| script.devices.get_mut(*device)) {
                    device.does = *does;
                }
            }
            Step::Expect(_) => {}
        }
        self.problem.take().map_or(Ok(()), Err)
    }

    /// Any node that can run a command.
    fn any_manager(&self) -> Result<NodeId, String> {
        let host = self.hosts.values().find(|host| host.pacemaker.is_some() && !host.is_hung);
        host.map(|host| host.id).ok_or_else(|| "no node has a manager to ask".into())
    }

    pub(in crate::cluster) fn cut(&mut self, nodes: &[NodeId]) {
        let names: Vec<String> = nodes.iter().copied().map(name).collect();
        self.tell(format!("FAULT {} and the others lose each other", names.join(" ")));
        let others: Vec<NodeId> = node_ids(self.nodes).filter(|id| !nodes.contains(id)).collect();
        for (one, other) in nodes.iter().flat_map(|one| others.iter().map(move |other| (*one, *other))) {
            self.ring.cut.extend([(one, other), (other, one)]);
        }
        self.note_isolated_nodes();
        self.blame_all();
    }

    fn until_call(&mut self, resource: &str, task: &Task) -> Result<(), String> {
        let end = self.ring.now.after(CALM);
        let is_called = |host: &Host| {
            host.agents
                .values()
                .any(|agent| agent.operation.resource == resource && agent.operation.task == *task)
        };
        while !self.hosts.values().any(is_called) {
            if self.ring.now >= end {
                return Err(format!("no slow {task} of {resource} within {} s", CALM.as_secs()));
            }
            self.run(self.ring.now.after(LOOK))?;
        }
        Ok(())
    }

    fn until_rest(&mut self) -> Result<(), String> {
        let end = self.ring.now.after(CALM);
        let mut since = self.ring.now;
        loop {
            self.run(self.ring.now.after(LOOK))?;
            match self.what_goes_on() {
                None if self.ring.now.since(since) >= REST => return Ok(()),
                None => {}
                Some(what) if self.ring.now >= end => {
                    return Err(format!("not at rest after {} s: {what}", CALM.as_secs()));
                }
                Some(_) => since = self.ring.now,
            }
        }
    }

    /// Describes any activity that is still under way. Nodes may be off or partitioned.
    pub(in crate::cluster) fn what_goes_on(&self) -> Option<String> {
        for future in self.futures.values() {
            let (id, what) = match future {
                Future::Cut(cut) => (cut.target, "is being switched off"),
                Future::PowerOn(id) | Future::CorosyncStart(id) | Future::PacemakerStart(id) => {
                    (*id, "is starting")
                }
                Future::MissedHeartbeats { host, .. } => (*host, "hangs"),
                Future::Leave(id) => (*id, "is leaving"),
                _ => continue,
            };
            return Some(format!("{} {what}", name(id)));
        }
        let is_awake = |id: &NodeId| !self.ring.paused.contains_key(id);
        let engines: BTreeMap<NodeId, BTreeSet<NodeId>> = (self.ring.nodes.values())
            .filter(|node| is_awake(&node.id))
            .map(|node| (node.id, node.core.engine.members().iter().copied().collect()))
            .collect();
        if let Some(id) =
            engines.keys().find(|id| !self.ring.nodes.get(id).is_some_and(|node| node.is_settled()))
        {
            return Some(format!("{} looks for others", name(*id)));
        }
        let sides: BTreeSet<&BTreeSet<NodeId>> = engines.values().collect();
        for side in sides {
            if side.iter().any(|id| engines.get(id) != Some(side)) {
                return Some(format!("not all of {side:?} agree that they are together"));
            }
            let problem = self.side_goes_on(side);
            if problem.is_some() {
                return problem;
            }
        }
        None
    }

    /// The same for the nodes of one partition.
    fn side_goes_on(&self, side: &BTreeSet<NodeId>) -> Option<String> {
        let hosts = || side.iter().filter_map(|id| self.hosts.get(id));
        let is_busy = |host: &&Host| {
            let controller = host.pacemaker.as_ref().map(pacemaker_core::Pacemaker::controller);
            host.pacemaker.as_ref().is_some_and(|pacemaker| !pacemaker.has_corosync())
                || controller.is_some_and(|core| {
                    !core.is_idle() || core.is_shutting_down() || core.is_fencing_pending()
                })
                || host
                    .agents
                    .values()
                    .chain(host.orphans.values())
                    .any(|agent| agent.operation.interval_ms == 0)
                || !host.fence_agents.is_empty()
        };
        if let Some(host) = hosts().find(is_busy) {
            return Some(format!("{} is busy", name(host.id)));
        }
        let pacemakers: Vec<&pacemaker_core::Pacemaker> =
            hosts().filter_map(|host| host.pacemaker.as_ref()).collect();
        let dcs = pacemakers.iter().filter(|pacemaker| pacemaker.controller().is_dc()).count();
        if dcs != usize::from(!pacemakers.is_empty()) {
            return Some(format!("{dcs} nodes of {side:?} lead"));
        }
        let copies: BTreeSet<String> =
            pacemakers.iter().map(|pacemaker| pacemaker.copy().digest_filtered()).collect();
        (copies.len() > 1).then(|| format!("the copies of the CIB of {side:?} differ"))
    }
}
