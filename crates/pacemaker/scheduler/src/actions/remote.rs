//! Ordering and routing of actions on remote and guest nodes, relative to their connection resources.

use std::collections::BTreeMap;

use base::Task;
use cib_model::text::{Str, meta_name, op_key};

use crate::cluster::Cluster;
use crate::model::*;

/// State of the connection to a remote node.
#[derive(Clone, Copy, PartialEq)]
enum Connection {
    Unknown,
    Alive,
    Resting,
    Failed,
    Stopped,
}

impl Cluster {
    fn start_then(&mut self, first: RscIx, then: ActIx, extra: OrderFlags) {
        let start = op_key(&self.rscs[first].id, &Task::Start, 0);
        let then_rsc = self.actions[then].rsc;
        self.new_ordering(
            (Some(first), Some(start), None),
            (then_rsc, None, Some(then)),
            OrderFlags::GUEST_ALLOWED | OrderFlags::UNRUNNABLE_FIRST_BLOCKS | extra,
        );
    }

    fn then_stop(&mut self, first: ActIx, then: RscIx, extra: OrderFlags) {
        let stop = op_key(&self.rscs[then].id, &Task::Stop, 0);
        let first_rsc = self.actions[first].rsc;
        self.new_ordering(
            (first_rsc, None, Some(first)),
            (Some(then), Some(stop), None),
            OrderFlags::GUEST_ALLOWED | extra,
        );
    }

    fn connection_state(&self, node: NodeIx, remote: RscIx) -> Connection {
        let r = &self.rscs[remote];
        let host = self.current_node(remote);
        if r.next_role == Role::Stopped || r.assigned.is_none() {
            if host.is_some_and(|h| self.nodes[h].unclean) {
                return Connection::Failed;
            }
            if !r.is(ResourceFlags::FAILED) {
                return Connection::Stopped;
            }
            let reconnects = r.next_role == Role::Stopped
                && r.remote_reconnect_ms > 0
                && self.nodes[node].is(NodeFlags::REMOTE_FENCED)
                && !self.shutdown_requested(node);
            return if reconnects { Connection::Unknown } else { Connection::Failed };
        }
        let Some(host) = host else { return Connection::Unknown };
        let migrating = r.active_nodes.len() > 1 && r.partial_source.is_some() && r.partial_target.is_some();
        if self.nodes[host].unclean || !self.nodes[host].online || migrating {
            return Connection::Resting;
        }
        Connection::Alive
    }

    pub(crate) fn is_failed_remote(&self, node: NodeIx) -> bool {
        self.is_remote_node(node)
            && self.nodes[node].remote.is_some_and(|r| self.connection_state(node, r) == Connection::Failed)
    }

    /// Orders actions on remote and guest nodes relative to their connections.
    pub(crate) fn order_remote_actions(&mut self) {
        if !self.config.have_remote_nodes {
            return;
        }
        for action in self.actions.indices().rev() {
            let a = &self.actions[action];
            let Some(rsc) = a.rsc else { continue };
            if self.rscs[rsc].is(ResourceFlags::REMOTE_CONNECTION) && a.task == Task::ClearFailcount {
                let start = op_key(&self.rscs[rsc].id, &Task::Start, 0);
                self.new_ordering(
                    (Some(rsc), None, Some(action)),
                    (Some(rsc), Some(start), None),
                    OrderFlags::ORDERED,
                );
                continue;
            }
            let Some(node) = a.node.filter(|n| self.nodes[*n].is_remote && !a.is(ActionFlags::PSEUDO)) else {
                continue;
            };
            let Some(remote) = self.nodes[node].remote else { continue };
            if a.task == Task::Start {
                self.order_stops_elsewhere(rsc, node, remote);
            }
            if self.rscs[remote].launcher.is_some() {
                self.order_guest_action(action, node, remote);
            } else {
                self.order_remote_action(action, node, remote);
            }
        }
    }

    fn order_stops_elsewhere(&mut self, rsc: RscIx, node: NodeIx, remote: RscIx) {
        for other in self.rscs[rsc].actions.clone().into_iter().rev() {
            let o = &self.actions[other];
            if o.node != Some(node) && o.task == Task::Stop {
                let start = op_key(&self.rscs[remote].id, &Task::Start, 0);
                self.new_ordering(
                    (Some(remote), Some(start), None),
                    (Some(rsc), None, Some(other)),
                    OrderFlags::ORDERED,
                );
            }
        }
    }

    fn order_remote_action(&mut self, action: ActIx, node: NodeIx, remote: RscIx) {
        let state = self.connection_state(node, remote);
        let task = self.actions[action].task.clone();
        match &task {
            Task::Start | Task::Promote => {
                let extra = if state == Connection::Failed {
                    OrderFlags::FIRST_IMPLIES_THEN
                } else {
                    OrderFlags::empty()
                };
                self.start_then(remote, action, extra);
            }
            Task::Stop | Task::MigrateTo | Task::MigrateFrom => match state {
                Connection::Alive => self.then_stop(action, remote, OrderFlags::THEN_IMPLIES_FIRST),
                Connection::Failed => {
                    self.fence_node(node, "resources are active but connection is unrecoverable", false);
                }
                _ if self.rscs[remote].next_role == Role::Stopped => {
                    self.then_stop(action, remote, OrderFlags::THEN_IMPLIES_FIRST);
                }
                _ => self.start_then(remote, action, OrderFlags::empty()),
            },
            Task::Demote => {
                if matches!(state, Connection::Resting | Connection::Unknown) {
                    self.start_then(remote, action, OrderFlags::empty());
                }
            }
            _ if self.is_recurring(action) => self.start_then(remote, action, OrderFlags::FIRST_IMPLIES_THEN),
            _ => {
                if task == Task::Monitor && state == Connection::Failed {
                    let reason = "resources are in unknown state and connection is unrecoverable";
                    self.fence_node(node, reason, false);
                }
                if self.current_node(remote).is_some() && state == Connection::Stopped {
                    self.then_stop(action, remote, OrderFlags::UNRUNNABLE_FIRST_BLOCKS);
                } else {
                    self.start_then(remote, action, OrderFlags::empty());
                }
            }
        }
    }

    fn order_guest_action(&mut self, action: ActIx, node: NodeIx, remote: RscIx) {
        let Some(launcher) = self.rscs[remote].launcher else { return };
        let failed = self.rscs[launcher].is(ResourceFlags::FAILED);
        if failed {
            self.fence_node(node, "container failed", false);
        }
        let task = self.actions[action].task.clone();
        match &task {
            Task::Start | Task::Promote => {
                self.start_then(launcher, action, OrderFlags::FIRST_IMPLIES_THEN);
                self.start_then(remote, action, OrderFlags::empty());
            }
            Task::Stop | Task::Demote | Task::MigrateTo | Task::MigrateFrom => {
                if !failed {
                    self.then_stop(action, remote, OrderFlags::empty());
                }
            }
            _ if self.is_recurring(action) => {
                if crate::order::is_known_task(&task) {
                    self.start_then(remote, action, OrderFlags::FIRST_IMPLIES_THEN);
                }
            }
            _ => self.start_then(remote, action, OrderFlags::empty()),
        }
    }

    /// Whether a resource is the launcher of a guest node.
    pub(crate) fn runs_guest(&self, rsc: Option<RscIx>, node: Option<NodeIx>) -> bool {
        let (Some(rsc), Some(node)) = (rsc, node) else { return false };
        !self.rscs[rsc].launched.is_empty()
            && self.nodes[node].remote.is_some_and(|r| self.rscs[r].launcher == Some(rsc))
    }

    /// The cluster node through which an action on a remote node is routed.
    pub(crate) fn router_node(&self, action: ActIx) -> Option<NodeIx> {
        let a = &self.actions[action];
        let node = a.node.filter(|n| self.nodes[*n].is_remote && a.task != Task::Fence)?;
        let remote = self.nodes[node].remote?;
        let (began, ended) = (self.current_node(remote), self.rscs[remote].assigned);
        let (Some(began), Some(ended)) = (began, ended) else { return began.or(ended) };
        let partial = self.rscs[remote].launcher.is_none() && self.rscs[remote].partial_target.is_some();
        let task = if a.task == Task::Notify {
            a.meta.get("notify_operation").unwrap_or("").into()
        } else {
            a.task.clone()
        };
        let early =
            [Task::Cancel, Task::Stop, Task::Demote, Task::MigrateFrom, Task::MigrateTo].contains(&task);
        Some(if early && !partial { began } else { ended })
    }

    /// Adds the meta-attributes that tell an agent in a guest about its host.
    pub(crate) fn add_guest_meta(&self, action: ActIx, attrs: &mut BTreeMap<Str, Str>) {
        let a = &self.actions[action];
        let Some(launcher) = a.node.and_then(|n| self.guest_launcher(n)) else { return };
        let task = match &a.task {
            Task::Notify | Task::Notified => a.meta.get("notify_operation").unwrap_or("").into(),
            task => task.clone(),
        };
        let host = match task {
            Task::Stop | Task::Stopped | Task::Demote | Task::Demoted => self.current_node(launcher),
            Task::Start | Task::Running | Task::Monitor | Task::Promote | Task::Promoted => {
                self.rscs[launcher].assigned
            }
            _ => None,
        };
        let (Some(host), Some(rsc)) = (host, a.rsc) else { return };
        let name = "container-attribute-target";
        if let Some(target) = self.rscs[rsc].meta.get_str(name) {
            attrs.entry(meta_name(name)).or_insert(target);
        }
        attrs.entry(meta_name("physical-host")).or_insert(self.nodes[host].name.clone());
    }
}
