//! A Pacemaker daemon that hangs while its Corosync runs on, so that its node stays a member. Here its supervisor hangs too;
//! `supervisor` has the usual case.

use std::time::Duration;

use base::NodeId;

use super::configuration::{name, number, set_standby};
use super::scenario::Does;
use super::{CALM, Cluster, Future};
use crate::node_ids;

/// The timeout of a stop (4 s), the default `cluster-delay` (60 s), and time for the fencer to give up on the hung peer.
const FENCED_WITHIN: Duration = Duration::from_secs(100);

impl Cluster {
    pub(super) fn hang(&mut self, id: NodeId) {
        let Some(host) = self.hosts.get_mut(&id).filter(|host| host.pacemaker.is_some()) else { return };
        host.is_hung = true;
        self.tell(format!("FAULT the manager of {} hangs", name(id)));
        self.blame(id);
        self.lose_sight();
    }

    pub(super) fn resume(&mut self, id: NodeId) {
        if self.hosts.get_mut(&id).is_some_and(|host| std::mem::take(&mut host.is_hung)) {
            self.tell(format!("the manager of {} continues", name(id)));
            self.blame(id);
        }
    }

    pub(super) fn is_hung(&self, id: NodeId) -> bool {
        self.hosts.get(&id).is_some_and(|host| host.is_hung)
    }

    /// A controller sends a message to a node. If it is a stop for a hung Pacemaker daemon, that node must be fenced.
    pub(super) fn note_action(&mut self, to: &str, text: &str) {
        let Some(host) = number(to).filter(|id| self.is_hung(*id) && text.contains("operation=\"stop\""))
        else {
            return;
        };
        let devices = self.script.iter().flat_map(|script| &script.devices);
        if self.has_fencing && self.is_calm && devices.into_iter().all(|device| device.does == Does::Its) {
            let life = self.hosts.get(&host).map_or(0, |host| host.life);
            self.plan(FENCED_WITHIN, Future::MustBeFenced { host, life });
        }
    }

    pub(super) fn check_hung_is_fenced(&mut self, id: NodeId) {
        let has_quorum = self.ring.nodes.get(&id).is_some_and(|node| node.core.engine.is_quorate());
        if self.is_hung(id) && has_quorum {
            self.fail(format!("the manager of {} hangs with a pending stop, and is not fenced", name(id)));
        }
    }

    /// Hangs a member of an idle cluster and puts it in standby; afterwards all resources must run again.
    pub(super) fn evacuate_hung_member(&mut self) -> Result<(), String> {
        let leads = |id: &NodeId| {
            let pacemaker = self.hosts.get(id).and_then(|host| host.pacemaker.as_ref());
            pacemaker.is_some_and(|pacemaker| pacemaker.controller().is_dc())
        };
        let (dcs, members): (Vec<NodeId>, Vec<NodeId>) = node_ids(self.nodes).partition(leads);
        let (Some(&dc), Some(&member)) = (dcs.first(), self.random.pick(&members)) else {
            return Err("there is no DC or no other member".into());
        };
        self.hang(member);
        self.ask(dc, |call| set_standby(call, member, true));
        let end = self.ring.now.after(2 * FENCED_WITHIN);
        while self.is_hung(member) {
            if self.ring.now >= end {
                return Err(format!("{} is in standby and hangs, and nothing happens", name(member)));
            }
            self.run(self.ring.now.after(Duration::from_secs(1)))?;
        }
        self.ask(dc, |call| set_standby(call, member, false));
        self.until_well(CALM)
    }
}
