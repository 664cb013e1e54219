//! Simulated resource and fence agents, which succeed, fail, hang or answer late.

use std::time::Duration;

use base::{NodeId, Task};
use executor::{Finish, FinishStatus, Operation};
use fencer::{End, Ended};
use pacemaker_core::Input;

use super::configuration::{Behaviour, FENCE_AGENTS, FENCE_METADATA, METADATA, name, number};
use super::host::Agent;
use super::scenario::{Device, Does};
use super::{Broken, Cluster, Future};

const RUNNING_NOT: i32 = 7;
const SIGKILL: i32 = 9;
/// The duration of a hung agent.
const FOR_EVER: Duration = Duration::from_secs(3_000);

/// The outcome of a resource agent call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AgentEnd {
    Exits(i32),
    /// Reports a successful start although nothing runs.
    StartsNothing,
}

/// A device switches a node off.
#[derive(Debug, Clone, Copy)]
pub(super) struct Cut {
    pub target: NodeId,
    /// The device acted after the request had timed out.
    pub is_late: bool,
}

impl Cluster {
    pub(super) fn run_agent(&mut self, id: NodeId, call: i32, operation: Operation) {
        let began = self.ring.now;
        let Some(host) = self.host_mut(id) else { return };
        host.agents.insert(call, Agent { operation: operation.clone(), began });
        let name = operation.task.clone();
        self.judge_call(id, &operation);
        if matches!(name.as_str(), "start" | "migrate_from") {
            self.check_start(id, &operation.resource);
            self.check_ticket(id, &operation.resource);
        }
        if self.promotables.contains(&operation.resource) {
            self.instance_called(id, &operation);
        }
        let is_to_fail = self.script.as_mut().is_some_and(|script| script.note_operation(id, &operation));
        let is_to_fail =
            is_to_fail || self.agents.fails(&operation) || self.faults.reason(id, &operation).is_some();
        let mut after =
            self.random.micros(200, 40_000) + self.agents.duration(&operation).unwrap_or_default();
        let Some(host) = self.host_mut(id) else { return };
        let (life, resource) = (host.life, operation.resource.clone());
        let mut end = AgentEnd::Exits(0);
        // A resource counts as active from the beginning of its start to the end of its stop.
        if name == Task::Start {
            host.active.insert(resource.clone());
        }
        // Without fencing, a failed stop needs an administrator.
        if !self.is_calm
            && (name == Task::Start || name == Task::Promote || name == Task::Stop && self.has_fencing)
        {
            match self.random.below(100) {
                0..=2 => end = AgentEnd::Exits(1),
                3 => after = FOR_EVER,
                4 | 5 if name == Task::Start => end = AgentEnd::StartsNothing,
                _ => {}
            }
        }
        if self.agents.hang_on.contains(&id) {
            after = FOR_EVER;
        }
        if is_to_fail {
            end = AgentEnd::Exits(1);
        }
        let how = match end {
            AgentEnd::Exits(0) if after != FOR_EVER => None,
            AgentEnd::Exits(0) => Some("hangs"),
            AgentEnd::Exits(_) => Some("will fail"),
            AgentEnd::StartsNothing => Some("will lie"),
        };
        if let Some(how) = how {
            if name == Task::Stop && self.hosts.contains_key(&id) {
                // As upstream, its connections start elsewhere before the node is fenced, and it sees them fail.
                self.blame_remotes();
            }
            self.tell(format!("{}: {name} of {resource} {how}", super::name(id)));
            self.blame(id);
        }
        self.plan(after, Future::OperationEnd { host: id, life, call, end });
    }

    pub(super) fn operation_ended(&mut self, id: NodeId, call: i32, end: AgentEnd) {
        let Some(agent) = self.host_mut(id).and_then(|host| host.agents.remove(&call)) else { return };
        let mut finish = Finish::new(FinishStatus::Done, self.take_effect(id, &agent, end), "");
        if agent.operation.task == Task::MetaData {
            finish.output = METADATA.into();
        }
        if let Some(reason) = self.faults.reason(id, &agent.operation).filter(|_| finish.rc != 0) {
            finish.exit_reason = reason.into();
            self.faults.note_report(reason);
        }
        self.agent_finished(id, call, &agent, finish);
    }

    /// Whether an agent cannot end yet, because it calls a tool and no daemon answers.
    pub(super) fn awaits_daemon(&self, id: NodeId, life: u64, call: i32) -> bool {
        let Some(host) = self.hosts.get(&id) else { return false };
        let own = host.agents.get(&call).filter(|_| host.life == life);
        let agent = own.or_else(|| host.orphans.get(&(life, call)));
        let answers =
            host.pacemaker.as_ref().is_some_and(|daemon| daemon.has_corosync() || daemon.gives_up());
        !answers && agent.is_some_and(|agent| self.agents.calls_tools(&agent.operation.resource))
    }

    /// Applies what an agent has done when it exits, and returns its exit status.
    pub(super) fn take_effect(&mut self, id: NodeId, agent: &Agent, end: AgentEnd) -> i32 {
        let (operation, resource) = (&agent.operation, &agent.operation.resource);
        let Some(host) = self.host_mut(id) else { return 1 };
        let rc = match end {
            AgentEnd::Exits(rc) => rc,
            AgentEnd::StartsNothing => {
                host.active.remove(resource);
                0
            }
        };
        let is_active = host.active.contains(resource);

        let rc = match operation.task {
            Task::Start if rc != 0 => {
                host.active.remove(resource);
                rc
            }
            Task::Stop if rc == 0 => {
                host.active.remove(resource);
                rc
            }
            Task::Monitor if !is_active => RUNNING_NOT,
            _ => rc,
        };
        let is_still_active = host.active.contains(resource);
        if operation.task == Task::Start && is_still_active || is_active && !is_still_active {
            self.container_changed(resource, is_still_active);
        }
        if self.agents.behaviour(resource) == Behaviour::Ping {
            self.ping_ended(id, operation);
        }
        let rc = match operation.task {
            Task::MigrateTo | Task::MigrateFrom => self.migration_ended(id, agent, rc),
            _ if self.promotables.contains(resource) => self.instance_ended(id, operation, rc),
            _ => rc,
        };
        self.judge_end(id, operation, rc);
        rc
    }

    pub(super) fn agent_finished(&mut self, id: NodeId, call: i32, agent: &Agent, finish: Finish) {
        if self.remotes.nodes.contains_key(&id) {
            return self.remote_agent_finished(id, call, finish);
        }
        self.keep_result(id, call, agent, &finish);
        self.with(id, Input::OperationEnd { call_id: call, finish });
        self.wake(id);
    }

    pub(super) fn operation_killed(&mut self, id: NodeId, call: i32) {
        let Some(host) = self.host_mut(id) else { return };
        let adopted = host.orphans.keys().find(|(_, known)| *known == call).copied();
        let Some(agent) = host.agents.remove(&call).or_else(|| host.orphans.remove(&adopted?)) else {
            return;
        };
        let finish = Finish::new(FinishStatus::Error, 1, "ended by signal 9");
        self.agent_finished(id, call, &agent, finish);
    }

    fn scripted_device(&self, order: &fencer::Run) -> Option<Device> {
        let index = FENCE_AGENTS.iter().position(|agent| *agent == order.agent).unwrap_or(0);
        self.script.as_ref()?.devices.get(index).copied()
    }

    /// A fence agent sends its command, which takes effect even if the agent's host goes down.
    pub(super) fn run_fence_agent(&mut self, id: NodeId, order: fencer::Run) {
        let run = order.run;
        let Some(host) = self.hosts.get_mut(&id) else { return };
        host.fence_agents.insert(run);
        let life = host.life;
        let input = |wanted: &str| {
            order.input.iter().find(|(name, _)| name == wanted).map(|(_, value)| value.as_str())
        };
        let target = input("nodename").and_then(number);
        let end = |output: &str| Ended {
            end: End::Exited(0),
            pid: 1,
            output: output.into(),
            errors: String::new(),
        };
        let after = self.random.micros(500, 30_000);
        let scripted = self.scripted_device(&order);
        match (order.action.as_str(), target) {
            ("metadata", _) => {
                let ended = end(FENCE_METADATA);
                self.plan(after, Future::FenceAgentEnd { host: id, life, run, ended, off: None });
            }
            (action, target) if scripted.is_some_and(|device| device.does == Does::Nothing) => {
                if let Some(target) = target {
                    self.tell(format!("{}: the device is dead: {action} of {}", name(id), name(target)));
                    self.checks.attempts += 1;
                }
                let ended = Ended { end: End::Exited(1), ..end("") };
                self.plan(after, Future::FenceAgentEnd { host: id, life, run, ended, off: None });
            }
            ("off" | "reboot", Some(target)) => match scripted {
                Some(device) => {
                    self.check_shot(id, target);
                    let takes = device.takes();
                    if device.does != Does::Lie {
                        self.note_fencing(id, target);
                    }
                    let deed = match device.does {
                        Does::Lie => Future::Lie(target),
                        _ => Future::Cut(Cut { target, is_late: false }),
                    };
                    self.plan(takes, deed);
                    let report =
                        Future::FenceAgentEnd { host: id, life, run, ended: end(""), off: Some(target) };
                    self.plan(takes + device.report_delay(), report);
                }
                None => self.shoot(id, run, target, end("")),
            },
            _ => self.plan(after, Future::FenceAgentEnd { host: id, life, run, ended: end(""), off: None }),
        }
    }

    fn note_fencing(&mut self, id: NodeId, target: NodeId) {
        let (life, now_ms) = (self.hosts.get(&id).map_or(0, |host| host.life), self.now_ms());
        self.judge(|judge| judge.fencing_began(target, id, life, now_ms));
    }

    fn shoot(&mut self, id: NodeId, run: u64, target: NodeId, ended: Ended) {
        self.tell(format!("{}: the device is to switch {} off", name(id), name(target)));
        self.check_shot(id, target);
        let life = self.hosts.get(&id).map_or(0, |host| host.life);
        let refused = Ended { end: End::Exited(1), ..ended.clone() };
        self.note_fencing(id, target);
        let cut_after = self.agents.fencing_takes.unwrap_or_else(|| self.random.micros(100_000, 2_000_000));
        let cut = |is_late| Future::Cut(Cut { target, is_late });
        let (end_after, ended, off) = match self.random.below(12) {
            0 | 1 if !self.is_calm => (cut_after, refused, None),
            2 if !self.is_calm => (FOR_EVER, refused, None),
            // Slower than any timeout.
            3 if !self.is_calm => {
                let late = self.random.micros(15_000_000, 25_000_000);
                self.plan(late, cut(true));
                (FOR_EVER, refused, None)
            }
            5 | 6 if !self.is_calm => {
                self.plan(cut_after, Future::Lie(target));
                (cut_after + Duration::from_millis(1), ended, Some(target))
            }
            4 => {
                self.plan(cut_after, cut(false));
                (cut_after + self.random.micros(0, 7_000_000), ended, Some(target))
            }
            _ => {
                self.plan(cut_after, cut(false));
                (cut_after + Duration::from_millis(1), ended, Some(target))
            }
        };
        let is_early = self.broken == Some(Broken::ConfirmsEarly) && off.is_some();
        let end_after = if is_early { Duration::from_millis(1) } else { end_after };
        self.plan(end_after, Future::FenceAgentEnd { host: id, life, run, ended, off });
    }

    pub(super) fn fence_agent_ended(&mut self, id: NodeId, run: u64, ended: Ended, off: Option<NodeId>) {
        if !self.hosts.get_mut(&id).is_some_and(|host| host.fence_agents.remove(&run)) {
            return;
        }
        if let Some(target) = off {
            self.tell(format!("{}: the device says that {} is off", name(id), name(target)));
            self.checks.has_returned(target);
            self.note_device_success(target, id);
        }
        self.with(id, Input::FenceAgentEnd { run, ended });
        self.wake(id);
    }

    /// Kills an agent; the operation that its device has begun continues.
    pub(super) fn kill_fence_agent(&mut self, id: NodeId, run: u64) {
        let life = self.hosts.get(&id).map_or(0, |host| host.life);
        let ended = Ended { end: End::Signal(SIGKILL), pid: 1, output: String::new(), errors: String::new() };
        self.plan(Duration::from_millis(1), Future::FenceAgentEnd { host: id, life, run, ended, off: None });
    }
}
