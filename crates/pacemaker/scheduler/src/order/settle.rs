//! Assigns nodes to actions that exist only because a constraint names them.
//!
//! An ordering may name an action that is not needed, which then exists without a node. Upstream assigns a node to such
//! actions as a side effect of looking them up when it lists each resource's actions, just before building the graph. The
//! difference is visible only in diagrams of the graph.

use base::Task;
use cib_model::text::op_key;

use crate::cluster::Cluster;
use crate::model::*;

impl Cluster {
    /// Assigns each action without a node to the node where its resource would run it.
    pub(crate) fn settle_action_nodes(&mut self) {
        for rsc in self.top.clone() {
            self.settle(rsc);
        }
    }

    fn settle(&mut self, rsc: RscIx) {
        if self.rscs[rsc].variant == Variant::Bundle {
            for replica in self.replicas(rsc) {
                let parts = [replica.ip, Some(replica.container), replica.remote, replica.child];
                parts.into_iter().flatten().for_each(|part| self.settle(part));
            }
            return;
        }
        if !self.rscs[rsc].children.is_empty() {
            for child in self.rscs[rsc].children.clone() {
                self.settle(child);
            }
            return;
        }
        let r = &self.rscs[rsc];
        let loose = r.actions.iter().any(|a| self.actions[*a].node.is_none());
        let next = r.assigned;
        let current = if r.active_nodes.is_empty() { None } else { self.current_node(rsc) };
        if loose && r.is(ResourceFlags::MANAGED) && (current.is_some() || next.is_some()) {
            self.settle_primitive(rsc, current, next);
        }
    }

    fn settle_primitive(&mut self, rsc: RscIx, current: Option<NodeIx>, next: Option<NodeIx>) {
        let start = self.rsc_actions(rsc, next, &Task::Start, false).first().copied();
        let starts = start.is_some_and(|a| self.actions[a].is(ActionFlags::RUNNABLE));
        let stop = self.rsc_actions(rsc, current.filter(|_| starts), &Task::Stop, false).first().copied();
        self.rsc_actions(rsc, next, &Task::Promote, false);
        self.rsc_actions(rsc, next, &Task::Demote, false);
        let r = &self.rscs[rsc];
        let role = if current.is_some() && r.role == Role::Stopped { Role::Started } else { r.role };
        if role == r.next_role {
            self.rsc_actions(rsc, next, &Task::MigrateFrom, false);
        } else if stop.is_some() && (r.next_role == Role::Stopped || (start.is_some() && !starts)) {
            let key = op_key(&r.id, &Task::Stop, 0);
            for node in r.active_nodes.clone() {
                self.find_actions(rsc, &key, Some(node));
            }
        }
    }
}
