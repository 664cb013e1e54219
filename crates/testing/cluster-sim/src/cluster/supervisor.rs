//! What survives the end of a Pacemaker daemon, and how the next one gets it.
//!
//! Agents are processes of their own, so they run on. Their results are lost, and the next daemon's operations on the same
//! resource wait for them. Transient attributes are saved, and are valid under the same Corosync process.

use std::time::Duration;

use base::NodeId;
use pacemaker_core::Input;

use super::devices::AgentEnd;
use super::{Cluster, Future};

impl Cluster {
    /// The daemon of a host has crashed or exited.
    pub(super) fn end_daemon(&mut self, id: NodeId) {
        let now = self.ring.now;
        let Some(host) = self.host_mut(id) else { return };
        let life = host.life;
        let mut deadlines = Vec::new();
        for (call, agent) in std::mem::take(&mut host.agents) {
            if agent.has_begun {
                deadlines.push((call, agent.deadline.since(now)));
                host.orphans.insert((life, call), agent);
            }
        }
        host.lose_pacemaker();
        for (call, after) in deadlines {
            self.plan(after, Future::OperationKilled { host: id, life, call });
        }
        self.close_links_of(id);
    }

    /// Corosync has crashed under a running daemon.
    pub(super) fn note_corosync_crash(&mut self, id: NodeId) {
        self.hosts.entry(id).and_modify(|host| host.attributes = None);
    }

    /// Gives a new daemon what its predecessors have saved, before [`Input::Start`].
    pub(super) fn restore_state(&mut self, id: NodeId) {
        if let Some(saved) = self.hosts.get(&id).and_then(|host| host.attributes.clone()) {
            self.with(id, Input::SavedAttributes(saved));
        }
    }

    /// Whether an operation has to wait for an agent of an earlier daemon.
    pub(super) fn has_orphan(&self, id: NodeId, resource: &str) -> bool {
        self.host(id)
            .is_some_and(|host| host.orphans.values().any(|agent| agent.operation.resource == resource))
    }

    /// An agent has exited after the daemon that started it; `end` is `None` if it was killed at its deadline.
    pub(super) fn orphan_ended(&mut self, id: NodeId, life: u64, call: i32, end: Option<AgentEnd>) {
        let Some(agent) = self.host_mut(id).and_then(|host| host.orphans.remove(&(life, call))) else {
            return;
        };
        if let Some(end) = end {
            self.take_effect(id, &agent, end);
        }
        let waiting = self.host(id).into_iter().flat_map(|host| &host.agents);
        let waiting = waiting.filter(|(_, next)| next.operation.resource == agent.operation.resource);
        for call in waiting.map(|(call, _)| *call).collect::<Vec<_>>() {
            self.begin_agent(id, call);
        }
    }

    /// A daemon has crashed, and is restarted.
    pub(super) fn restart_daemon(&mut self, id: NodeId) {
        let after = self.random.micros(50_000, 1_500_000);
        self.plan(after, Future::ManagerStart(id));
    }

    /// Corosync has crashed, and is restarted.
    pub(super) fn restart_corosync(&mut self, id: NodeId) {
        let after = Duration::from_millis(100) + self.random.micros(0, 700_000);
        self.plan(after, Future::EngineStart(id));
    }
}
