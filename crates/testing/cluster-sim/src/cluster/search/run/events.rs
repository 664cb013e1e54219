//! When each event is possible, and what it does.

use std::time::Duration;

use base::NodeId;
use pacemaker_core::Input;
use xml::Document;

use super::{Run, service};
use crate::cluster::Future;
use crate::cluster::configuration::{confirmation, name, replace};
use crate::cluster::search::step::Event;
use crate::node_ids;

/// How often a lasting fault strikes.
const RELAPSE: Duration = Duration::from_secs(1);
/// How soon a crashed daemon is restarted.
const RESTART: Duration = Duration::from_millis(100);

impl Event {
    fn is_replacement(self) -> bool {
        matches!(
            self,
            Event::ReplaceEmpty | Event::ReplaceOnline | Event::ReplaceOffline | Event::EraseStatus
        )
    }

    fn edits_nodes(self) -> bool {
        matches!(self, Event::DropEntry | Event::Retire | Event::RenameEntry | Event::RenumberEntry)
    }

    pub(super) fn may_remove_node(self) -> bool {
        !self.is_replacement() && !self.edits_nodes() && !matches!(self, Event::Return | Event::ReturnNewer)
    }
}

impl Run {
    pub(super) fn is_possible(&self, event: Event, id: NodeId) -> bool {
        let members = self.members();
        let is_member = members.contains(&id);
        let is_absent = self.cluster.hosts.contains_key(&id) && !is_member && !self.lasting.contains_key(&id);
        match event {
            Event::RemoteLoss => self.cluster.remotes.nodes.contains_key(&id),
            Event::Return => is_absent,
            Event::ReturnNewer => is_absent && !self.cluster.has_daemon(id),
            Event::Confirm => is_absent && self.may_be_fenced(id) && !members.is_empty(),
            Event::Fence => is_member && members.len() > 1,
            Event::Retire => is_absent && !members.is_empty(),
            _ if event.edits_nodes() => self.cluster.hosts.contains_key(&id) && !members.is_empty(),
            // Every member applies the change, so it does not matter which one receives it.
            _ if event.is_replacement() => members.first() == Some(&id),
            _ => is_member,
        }
    }

    pub(super) fn inject(&mut self, event: Event, id: NodeId) {
        // Any event may abort a transition.
        self.cluster.blame(id);
        match event {
            Event::Hang => {
                self.cluster.note_fault(id);
                self.cluster.stand_still(id);
            }
            Event::PowerLoss => {
                self.cluster.note_fault(id);
                self.cluster.lose_power(id);
            }
            Event::Partition => {
                self.note_separation(id);
                self.partitioned.insert(id);
                self.cluster.cut(&[id]);
            }
            Event::RemoteLoss => {
                self.cluster.note_fault(id);
                self.cluster.remotes.nodes.entry(id).and_modify(|remote| remote.is_unplugged = true);
            }
            Event::Crash => self.strike(event, id),
            Event::Stop => self.cluster.plan(Duration::ZERO, Future::Leave(id)),
            Event::Halt => {
                self.halting.insert(id);
                self.cluster.plan(Duration::ZERO, Future::Leave(id));
            }
            Event::Fence => self.fence(id),
            Event::Confirm => self.confirm(id),
            Event::Return => self.bring_back(id),
            Event::ReturnNewer => {
                self.raise_admin_epoch(id);
                self.bring_back(id);
            }
            Event::ReplaceEmpty => self.replace_cib(id, &Document::new("status")),
            Event::ReplaceOnline => {
                // Upstream fences an absent node whose history shows active resources.
                for node in node_ids(self.setup.nodes) {
                    if self.pacemaker(node).is_none_or(|pacemaker| pacemaker.controller().is_shutting_down())
                    {
                        self.cluster.note_fault(node);
                    }
                }
                if let Some(status) = self.first_cib.child(self.first_cib.root(), "status") {
                    self.replace_cib(id, &self.first_cib.extract(status));
                }
            }
            Event::ReplaceOffline => self.replace_cib(id, &offline_status(self.setup.nodes)),
            Event::EraseStatus => {
                self.cluster.ask(id, |call| Some(replace(call, Some("status"), &Document::new("status"))));
            }
            Event::DropEntry => self.replace_entry(id, None),
            Event::Retire => {
                let mut nodes = self.cluster.node_list();
                nodes.retain(|(other, _)| *other != id);
                for member in self.members() {
                    self.cluster.with(member, Input::Nodes(nodes.clone()));
                }
                self.replace_entry(id, None);
            }
            Event::RenameEntry => self.replace_entry(id, Some((id, "former".into()))),
            Event::RenumberEntry => self.replace_entry(id, Some((NodeId(id.0 + 10), name(id)))),
            Event::CrashLoop | Event::CorosyncLoop | Event::HangLoop | Event::HungAgents => {
                self.lasting.insert(id, (event, self.cluster.ring.now.after(RELAPSE)));
                self.strike(event, id);
                // The faulty node must delay neither the recovery of its own service nor that of the others.
                for node in node_ids(self.setup.nodes) {
                    self.cluster.kill_resource(&service(node));
                }
            }
        }
    }

    /// Each node of a pair keeps quorum without the other, and so may fence it.
    fn note_separation(&mut self, id: NodeId) {
        self.cluster.note_fault(id);
        if self.setup.nodes == 2 {
            self.cluster.note_fault(NodeId(3 - id.0));
        }
    }

    fn strike(&mut self, event: Event, id: NodeId) {
        self.cluster.note_fault(id);
        match event {
            Event::HungAgents => {
                self.cluster.agents.hang_on.insert(id);
            }
            Event::HangLoop if self.cluster.is_hung(id) => {}
            Event::HangLoop => self.cluster.hang_supervised(id),
            Event::CorosyncLoop => {
                self.cluster.kill_corosync(id);
                self.cluster.plan(RESTART, Future::CorosyncStart(id));
            }
            _ => {
                self.cluster.kill_pacemaker(id);
                self.cluster.plan(RESTART, Future::PacemakerStart(id));
            }
        }
    }

    /// Continues the events that take more than an instant.
    pub(super) fn continue_events(&mut self) {
        for remote in self.cluster.remotes.nodes.values_mut() {
            remote.is_unplugged &= remote.host.is_on;
        }

        for id in self.halting.clone() {
            if !self.cluster.has_daemon(id) {
                self.halting.remove(&id);
                self.cluster.lose_power(id);
            }
        }

        let now = self.cluster.ring.now;
        for (id, (event, due)) in self.lasting.clone() {
            if !self.is_on(id) {
                self.lasting.remove(&id);
                self.cluster.agents.hang_on.remove(&id);
            } else if due <= now {
                self.lasting.insert(id, (event, now.after(RELAPSE)));
                self.strike(event, id);
            }
        }
    }

    fn fence(&mut self, target: NodeId) {
        let Some(requester) = self.members().into_iter().find(|id| *id != target) else { return };
        if let Some(ledger) = &mut self.cluster.ledger {
            ledger.note_request(target);
        }
        self.cluster.ask_to_fence(requester, target);
    }

    fn confirm(&mut self, target: NodeId) {
        let Some(requester) = self.members().first().copied() else { return };
        self.cluster.lose_power(target);
        self.cluster.checks.has_returned(target);
        self.cluster.note_down(target, requester);
        self.cluster.ask_fencer(requester, confirmation(target));
    }

    pub(super) fn bring_back(&mut self, id: NodeId) {
        if self.partitioned.remove(&id) {
            let others = &self.partitioned;
            self.cluster.ring.cut.retain(|(from, to)| others.contains(from) || others.contains(to));
        }
        if self.is_frozen(id) {
            self.note_separation(id);
            self.cluster.wake_up_after(id, Duration::ZERO);
        } else if !self.cluster.has_daemon(id) {
            if let Some(host) = self.cluster.host_mut(id) {
                host.used_ns = 0;
            }
            self.cluster.power_on(id);
            self.cluster.start_pacemaker(id);
        }
    }

    fn raise_admin_epoch(&mut self, id: NodeId) {
        self.admin_epoch += 1;
        if let Some(host) = self.cluster.host_mut(id) {
            let cib = &mut host.disk.cib;
            cib.set_attr(cib.root(), "admin_epoch", &self.admin_epoch.to_string());
        }
    }

    fn replace_entry(&mut self, id: NodeId, replacement: Option<(NodeId, String)>) {
        let Some(member) = self.members().pop_first() else { return };
        let others =
            node_ids(self.setup.nodes).filter(|other| *other != id).map(|other| (other, name(other)));
        let mut nodes = Document::new("nodes");
        for (id, name) in others.chain(replacement) {
            nodes.append_with(nodes.root(), "node", &[("id", &id.to_string()), ("uname", &name)]);
        }
        self.cluster.ask(member, |call| Some(replace(call, Some("nodes"), &nodes)));
    }

    fn replace_cib(&mut self, id: NodeId, status: &Document) {
        let Some(pacemaker) = self.pacemaker(id) else { return };
        let mut cib = Document::clone(pacemaker.copy());
        let root = cib.root();
        if let Some(old) = cib.child(root, "status") {
            cib.remove(old);
        }
        let new = cib.append(root, "status");
        cib::merge(&mut cib, new, status.root_element());

        self.admin_epoch += 1;
        cib.set_attr(root, "admin_epoch", &self.admin_epoch.to_string());
        self.cluster.ask(id, |call| Some(replace(call, None, &cib)));
    }
}

fn offline_status(nodes: u32) -> Document {
    let mut status = Document::new("status");
    for id in node_ids(nodes) {
        let stopped = [("in_ccm", "false"), ("crmd", "offline"), ("join", "down"), ("expected", "down")];
        let state = status.append_with(status.root(), "node_state", &stopped);
        status.set_attr(state, "id", &id.to_string());
        status.set_attr(state, "uname", &name(id));
    }
    status
}
