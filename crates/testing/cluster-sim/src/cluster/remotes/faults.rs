//! Faults of remote and guest nodes, and administrative actions on them.

use std::time::Duration;

use base::NodeId;

use super::Event;
use crate::cluster::configuration::{name, prefer};
use crate::cluster::{Cluster, Future};

impl Cluster {
    pub(in crate::cluster) fn remote_fault(&mut self) {
        let ids: Vec<NodeId> = self.remotes.nodes.keys().copied().collect();
        let Some(id) = self.random.pick(&ids).copied() else { return };
        let (node, after) = (name(id), self.random.micros(500_000, 40_000_000));
        match self.random.below(6) {
            0 => {
                self.tell(format!("FAULT power of {node}"));
                self.lose_power(id);
                self.plan(after, Future::Remote(Event::Start(id)));
            }
            1 => {
                self.tell(format!("FAULT pacemaker-remoted of {node} crashes"));
                self.blame(id);
                self.end_remote_daemon(id);
                self.plan(after, Future::Remote(Event::Start(id)));
            }
            2 => {
                self.tell(format!("FAULT {node} is cut off"));
                self.blame(id);
                self.remotes.nodes.entry(id).and_modify(|remote| remote.is_unplugged = true);
                self.plan(after, Future::Remote(Event::Plug(id)));
            }
            3 => {
                self.tell(format!("{node} is told to leave"));
                if !self.is_undisturbed() {
                    self.blame(id);
                }
                self.with_remote(id, |daemon, now_ms, _| daemon.handle_shutdown_request(now_ms));
            }
            _ => {
                let host = self.random.node(self.nodes);
                self.tell(format!("the connection to {node} is told to move to {}", name(host)));
                let is_guest = self.remotes.nodes.get(&id).is_some_and(|remote| remote.is_guest);
                let resource = if is_guest { super::container(id) } else { node };
                self.ask(host, |call| prefer(call, &resource, host));
            }
        }
    }

    pub(super) fn plug(&mut self, id: NodeId) {
        if self.remotes.nodes.get_mut(&id).is_some_and(|remote| std::mem::take(&mut remote.is_unplugged)) {
            self.tell(format!("{} is reachable again", name(id)));
            self.blame(id);
        }
    }

    /// Starts the remote nodes that are down, and reconnects their cables.
    pub(in crate::cluster) fn start_remotes(&mut self) {
        for id in self.remotes.nodes.keys().copied().collect::<Vec<_>>() {
            self.plug(id);
            self.plan(Duration::ZERO, Future::Remote(Event::Start(id)));
        }
    }
}
