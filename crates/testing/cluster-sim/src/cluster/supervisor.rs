//! What survives the end of a Pacemaker daemon, and how the next one gets it.
//!
//! Agents are processes of their own, so they run on, and the next daemon adopts them with their results. Monitors are
//! killed. The saved history and transient attributes are valid for a minute. A daemon that hangs is killed and restarted.

use std::time::Duration;

use base::{NodeId, Task};
use executor::{Finish, FinishStatus, InheritedAgent};
use pacemaker_core::{Input, Restored, SAVED_STATE_LIFETIME_MS, SavedStatus};

use super::configuration::name;
use super::devices::AgentEnd;
use super::host::Agent;
use super::{Cluster, Future};

/// How long the supervisor waits for a heartbeat.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(25);

/// What the daemon records about an agent, unless that only reads.
fn record(call_id: i32, agent: &Agent) -> Option<InheritedAgent> {
    let (operation, started_ms) = (agent.operation.clone(), agent.began.0 / 1_000_000);
    (!matches!(operation.task, Task::Monitor | Task::MetaData)).then_some(InheritedAgent {
        call_id,
        operation,
        started_ms,
    })
}

impl Cluster {
    /// The daemon of a host has crashed or exited.
    pub(super) fn end_daemon(&mut self, id: NodeId) {
        let now_ms = self.now_ms();
        let Some(host) = self.host_mut(id) else { return };
        for (call, agent) in std::mem::take(&mut host.agents) {
            if record(call, &agent).is_some() {
                host.orphans.insert((host.life, call), agent);
            }
        }
        host.served_ms = now_ms;
        if !host.is_hung && !host.is_woken {
            host.turn_ms = now_ms;
        }
        host.lose_pacemaker();
        self.close_links_of(id);
    }

    /// Gives a new daemon what its predecessors have saved, before [`Input::Start`].
    pub(super) fn restore_state(&mut self, id: NodeId) {
        let now_ms = self.now_ms();
        let Some(host) = self.host_mut(id) else { return };
        if now_ms > host.served_ms + SAVED_STATE_LIFETIME_MS {
            host.attributes = None;
        }
        if host.attributes.is_none() {
            host.results.clear();
            host.status = None;
        }
        let running = host.orphans.iter().filter_map(|((_, call), agent)| record(*call, agent));
        let agents: Vec<_> = running.chain(host.results.iter().map(|(agent, _)| agent.clone())).collect();
        let resources: Vec<_> = host.resources.values().cloned().collect();
        let results = host.results.clone();
        if let Some(saved) = host.attributes.clone() {
            if let Some(status) = self.saved_status(id) {
                self.with(id, Input::SavedStatus(status));
            }
            self.with(id, Input::SavedAttributes(saved));
        }
        if !resources.is_empty() || !agents.is_empty() {
            self.with(id, Input::Restored(Restored { resources, agents }));
        }
        for (agent, finish) in results {
            self.with(id, Input::OperationEnd { call_id: agent.call_id, finish });
        }
    }

    fn saved_status(&self, id: NodeId) -> Option<SavedStatus> {
        let host = self.hosts.get(&id)?;
        let is_same_ring =
            self.ring.ring_since.get(&id).is_some_and(|since| since.0 / 1_000_000 <= host.turn_ms);
        let last_message = self.ring.nodes.get(&id)?.core.engine.last_peer_message();
        Some(SavedStatus {
            has_missed_nothing: last_message.is_some_and(|at| at.0 / 1_000_000 < host.turn_ms),
            status: host.status.clone()?,
            absent_ms: self.now_ms() - host.turn_ms,
            unchanged_ring: is_same_ring.then_some(self.ring.nodes.get(&id)?.core.engine.members().len()),
        })
    }

    /// Keeps the result of an agent until a daemon has recorded it.
    pub(super) fn keep_result(&mut self, id: NodeId, call: i32, agent: &Agent, finish: &Finish) {
        if let Some(host) = self.hosts.get_mut(&id) {
            host.results.extend(record(call, agent).map(|agent| (agent, finish.clone())));
        }
    }

    /// An agent has exited after the daemon that started it.
    pub(super) fn orphan_ended(&mut self, id: NodeId, life: u64, call: i32, end: AgentEnd) {
        let Some(agent) = self.host_mut(id).and_then(|host| host.orphans.remove(&(life, call))) else {
            return;
        };
        let finish = Finish::new(FinishStatus::Done, self.take_effect(id, &agent, end), "");
        self.agent_finished(id, call, &agent, finish);
    }

    /// The daemon hangs while its supervisor runs on.
    pub(super) fn hang_supervised(&mut self, id: NodeId) {
        let Some(host) = self.hosts.get_mut(&id).filter(|host| host.pacemaker.is_some()) else { return };
        host.is_hung = true;
        let life = host.life;
        self.tell(format!("FAULT the controller of {} hangs", name(id)));
        // Agents that call tools hang with it, and a stop may time out.
        self.blame(id);
        let after = HEARTBEAT_TIMEOUT + self.random.micros(0, 1_000_000);
        self.plan(after, Future::MissedHeartbeats { host: id, life });
    }

    pub(super) fn kill_hung_daemon(&mut self, id: NodeId) {
        if self.is_hung(id) && self.kill_pacemaker(id) {
            self.judge(|judge| judge.daemon_hung(id));
            self.restart_daemon(id);
        }
    }

    /// A daemon has crashed, and is restarted.
    pub(super) fn restart_daemon(&mut self, id: NodeId) {
        let after = self.random.micros(50_000, 1_500_000);
        self.plan(after, Future::PacemakerStart(id));
    }

    /// Corosync has crashed, and is restarted.
    pub(super) fn restart_corosync(&mut self, id: NodeId) {
        let after = Duration::from_millis(100) + self.random.micros(0, 700_000);
        self.plan(after, Future::CorosyncStart(id));
    }
}
