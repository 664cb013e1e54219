//! Routes the changes of the membership: another node joins or is lost, or this one starts, shuts down or loses Corosync.

use base::NodeId;
use event_log::Event;
use xml::Document;

use super::Pacemaker;
use crate::common::env;
use crate::interface::{Group, Members, Output, Restored, SavedStatus};
use crate::node_attributes::Attrd;
use crate::reporting;

/// The other nodes.
impl Pacemaker {
    /// Corosync has a new ring, or a new quorum result.
    pub(super) fn handle_membership(&mut self, members: &[NodeId], quorate: bool) {
        if quorate != self.shared.controller.is_quorate() {
            self.outbox.note(None, Event::Quorum { has: quorate });
        }
        if self.cib_manager.status.handle_ring(members)
            && self.shared.cib.members().contains(&self.shared.identity.id)
        {
            self.offer_status();
        }
        self.shared.controller.handle_membership(&env!(self.shared), members, quorate);

        // The first membership arrives before the first loop iteration has read the alerts.
        self.follow_configuration();
        self.call(|core, effects| core.reporting.alerts.alert_members(&core.shared, effects, members));
    }

    /// A daemon has joined or left a process group. The loss of a node arrives once for each group.
    pub(super) fn handle_members(&mut self, group: Group, members: &Members) {
        if !members.dead.is_empty() {
            let is_early = self.scheduling.short_timeouts.note_node_loss(&self.shared, members);
            self.shared.controller.tenures().cover_plain_addresses(is_early);
        }

        match group {
            Group::Controller => self.controller_members(members),
            Group::Attributes => {
                self.with_attributes(|attrd, context| attrd.handle_members(context, members))
            }
            Group::Cib => {
                self.shared.cib.handle_members(&members.nodes);
                self.offer_status();
            }
            Group::Fencer => self.fences.handle_members(&self.shared, &members.nodes),
            Group::Manager => {}
        }
    }

    fn controller_members(&mut self, members: &Members) {
        self.call(|core, effects| reporting::note_members(&core.shared, effects, members));
        if self.shared.controller.peers().any(|peer| peer.is_running() && !members.nodes.contains(&peer.id)) {
            self.resources.remotes_mut().note_peer_loss(self.shared.now.ms);
        }

        let processes = controller::Processes {
            running: &members.nodes,
            dead: &members.dead,
            hosts_up: &members.hosts_up,
            is_after_pause: members.after_pause,
        };
        self.shared.controller.handle_processes(&env!(self.shared), processes);

        if self.lifecycle.take_deferred_shutdown() {
            self.handle_shutdown_request();
        }
    }

    pub(super) fn know_nodes(&mut self, nodes: &[(NodeId, String)]) {
        self.shared.identity.nodes = nodes.to_vec();
        self.shared.controller.handle_node_list(&env!(self.shared), nodes);
        self.shared.cib.know_nodes(nodes);
        self.needs_cib_maintenance = true;
    }
}

/// This node.
impl Pacemaker {
    pub(super) fn inherit_status(&mut self, saved: SavedStatus) {
        self.shared.controller.note_former_members(&saved.joined_nodes());
        self.call(|core, effects| core.cib_manager.status.inherit_status(&core.shared, effects, saved));
    }

    pub(super) fn restore_attributes(&mut self, saved: &Document) {
        let was_alone = self.cib_manager.status.was_alone();
        self.with_attributes(|attrd, context| attrd.restore(context, saved, was_alone));
        self.shared.controller.note_restored_state();
        // The node has not been started again, so `PCMK_node_start_state` must not put it in standby.
        self.lifecycle.note_join();
    }

    pub(super) fn handle_restored(&mut self, restored: Restored) {
        let has_state = self.attributes.is_restored();
        let devices = self
            .call(|core, effects| core.resources.handle_restored(&core.shared, effects, restored, has_state));
        for (id, start) in devices {
            self.fences.register_device(&self.shared, &id, &start.agent, &start.parameters);
        }
    }

    pub(super) fn handle_start(&mut self) {
        self.outbox.note(None, Event::Started { node: self.shared.identity.name.clone() });
        self.with_attributes(Attrd::start);
    }

    /// The output that saves this node's attributes if they have changed.
    pub(super) fn poll_saved_attributes(&mut self) -> Option<Output> {
        // The file stands for the whole state. A node that has lost its state must not gain one by crashing again.
        if !self.lifecycle.has_joined() || self.has_left() {
            return None;
        }
        let values = self.with_attributes(Attrd::poll_unsaved)?;
        Some(Output::SaveAttributes(Some(values)))
    }

    pub(super) fn handle_shutdown_request(&mut self) {
        let runs_something = self.resources.runs_something();
        let is_restored = self.attributes.is_restored();
        self.call(|core, effects| {
            core.lifecycle.handle_shutdown_request(&core.shared, effects, runs_something, is_restored)
        });
    }

    /// Anything may happen to this node's resources before it returns, so its saved state is discarded.
    pub(super) fn leave(&mut self) {
        self.outbox.note(None, Event::Stopped { node: self.shared.identity.name.clone() });
        self.shared.has_left = true;
        self.outbox.push(Output::SaveAttributes(None));
        self.outbox.push(Output::SaveStatus(None));
        self.call(|core, effects| core.resources.discard_saved_state(&core.shared, effects));
        self.outbox.push(Output::Leave);
    }

    pub(super) fn handle_corosync_gone(&mut self) {
        self.outbox.results().forget_sent();
        self.fences.handle_isolation();
        if self.has_corosync() {
            self.resources.hold_results();
            self.call(|core, effects| core.lifecycle.handle_corosync_gone(&core.shared, effects));
        }
    }

    pub(super) fn handle_corosync_lost(&mut self) {
        self.outbox.results().forget_sent();
        self.fences.handle_isolation();
        let held = self.lifecycle.handle_corosync_lost();

        // Stop and demote agents set attributes. Their changes are handled like those in a partition of one node.
        self.shared.cib.handle_members(&[self.shared.identity.id]);
        self.call(|core, effects| core.resources.release_results(&core.shared, effects));
        self.shared.controller.handle_corosync_lost(&env!(self.shared));
        for request in held {
            self.handle_request(request);
        }
    }
}
