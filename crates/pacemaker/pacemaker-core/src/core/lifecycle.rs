//! The start of the daemon, its shutdown, and the loss of Corosync.

use controller::Role;
use xml::Document;

use crate::attrd::Attrd;
use crate::controld;
use crate::core::{Now, Pacemaker};
use crate::corosync_loss::CorosyncLoss;
use crate::output::Output;
use crate::restart::Restored;
use crate::shared::env;

impl Pacemaker {
    pub(super) fn restore_attributes(&mut self, now: Now, saved: &Document) {
        self.begin(now);
        let was_alone = self.restart.was_alone();
        self.with_attrd(|attrd, context| attrd.restore(context, saved, was_alone));
        self.shared.controller.note_restored_state();
        // The node has not been started again, so `PCMK_node_start_state` must not put it in standby.
        self.restart.note_join();
    }

    pub(super) fn handle_restored(&mut self, now: Now, restored: Restored) {
        self.begin(now);
        for id in self.restart.restore(&mut self.shared, restored, self.attrd.is_restored()) {
            if let Some(start) =
                self.shared.local.started.get(&id).filter(|start| start.agent.class == "stonith")
            {
                let start = start.clone();
                self.with_fences(|fences, cx| {
                    fences.register_device(cx, &id, &start.agent, &start.parameters)
                });
            }
        }
    }

    pub(super) fn handle_start(&mut self, now: Now) {
        self.begin(now);
        self.shared.outbox.note(event_log::Event::Started { node: self.shared.identity.name.clone() });
        self.with_attrd(Attrd::start);
    }

    /// `PCMK_node_start_state`: forces a newly started node to join in standby or online.
    pub(super) fn join_as_asked(&mut self) {
        if !self.restart.note_join() {
            return;
        }
        if let Some(state) = self.shared.config.start_state.clone() {
            controld::apply_start_state(&mut self.shared, None, &state);
        }
    }

    /// The output that saves this node's attributes if they have changed.
    pub(super) fn poll_saved_attributes(&mut self) -> Option<Output> {
        // The file stands for the whole state. A node that has lost its state must not gain one by crashing again.
        if !self.restart.has_joined() || self.has_left() {
            return None;
        }
        let values = self.with_attrd(Attrd::poll_unsaved)?;
        Some(Output::SaveAttributes(Some(values)))
    }

    /// Records the results that were held back, and resumes the restored monitors. Agents read the CIB and the attributes,
    /// so a monitor must not run before this node has the cluster's copies.
    pub(super) fn release_results(&mut self) {
        let Some(held) = self.restart.take_held() else { return };
        for report in held {
            self.record(&report);
        }
        self.shared.outbox.write_results();
        self.shared.executor.resume(self.shared.now.ms);
    }

    /// Whether the results of all agents that have exited are in the saved history, once the outputs are performed.
    pub fn has_recorded_all_results(&self) -> bool {
        !self.restart.holds_results()
    }

    /// Whether this node has left the cluster and discarded its saved state.
    pub fn has_left(&self) -> bool {
        self.restart.has_left()
    }

    /// Whether an sbd that knows the handshake is watching this daemon.
    pub fn has_sbd_pinged(&self) -> bool {
        self.shutdown.has_sbd_pinged()
    }

    /// Whether the daemon exited on request and stopped all its resources.
    pub fn has_shut_down_cleanly(&self) -> bool {
        self.shared.controller.is_shutting_down() && !self.shutdown.has_failed()
    }

    /// Whether Corosync is still there and the daemon has not disconnected from it.
    pub fn has_corosync(&self) -> bool {
        self.alone.is_none()
    }

    /// Whether the daemon has stopped waiting for Corosync, and will exit.
    pub fn gives_up(&self) -> bool {
        self.alone.as_ref().is_some_and(|alone| !alone.is_waiting())
    }

    /// Whether fencing is enabled.
    pub fn has_fencing(&self) -> bool {
        env!(self.shared).options().is_on("fencing-enabled")
    }

    pub(super) fn handle_corosync_gone(&mut self, now: Now) {
        self.begin(now);
        self.shared.outbox.results().forget_sent();
        self.fences.handle_isolation();
        if self.alone.is_none() {
            self.restart.hold_results();
            self.alone = Some(CorosyncLoss::waiting_from(now.ms));
            if self.has_fencing() {
                self.end_wait_for_corosync();
            }
        }
    }

    pub(super) fn handle_corosync_gone_everywhere(&mut self) {
        if let Some(alone) = &mut self.alone {
            alone.note_gone_everywhere();
        }
    }

    /// Why the resources can stay active although Corosync has not returned.
    fn reason_to_leave_resources(&self) -> Option<&'static str> {
        let is_other = |peer: &&controller::Peer| peer.id != self.shared.identity.id;
        // A daemon that had not reached its process group yet does not know who else was there.
        let knows_members = self.shared.controller.role() != Role::Starting;
        if self.shared.controller.is_shutting_down() || self.restart.wants_shutdown() {
            None
        } else if self.has_fencing() {
            Some("no other node starts them before this one is fenced")
        } else if !self
            .shared
            .controller
            .peers()
            .filter(is_other)
            .any(|peer| peer.is_member() || !knows_members)
        {
            Some("there is no other member to take them over")
        } else if self.alone.as_ref().is_some_and(CorosyncLoss::is_gone_everywhere) {
            Some("Corosync has exited on all other members too")
        } else {
            None
        }
    }

    /// Corosync has not returned in time, or is not waited for.
    pub(super) fn end_wait_for_corosync(&mut self) {
        let Some(reason) = self.reason_to_leave_resources() else {
            return self.handle_corosync_lost(self.shared.now);
        };
        let text = format!(
            "Corosync is not running: exiting. Resources keep running without being monitored, because \
             {reason}. To continue, run: pcs cluster start"
        );
        self.shared.log.error("pacemaker-controld", &text);
        self.alone.get_or_insert_default().end_wait();
        self.shutdown.note_failure();
        self.shared.outbox.push(Output::Leave);
    }

    pub(super) fn handle_corosync_lost(&mut self, now: Now) {
        self.begin(now);
        self.shared.outbox.results().forget_sent();
        self.fences.handle_isolation();
        let alone = self.alone.get_or_insert_default();
        alone.end_wait();
        let held = alone.take_held();
        // Stop and demote agents set attributes. Their changes are handled like those in a partition of one node.
        self.shared.cib.handle_members(&[self.shared.identity.id]);
        self.release_results();
        self.shared.controller.handle_corosync_lost(&env!(self.shared));
        for request in held {
            self.handle_request(now, request);
        }
    }

    /// Handles an administrator's shutdown request. Normally the DC moves the resources away first. A daemon that has not
    /// joined yet has no DC, and itself stops whatever its predecessor left running.
    pub(super) fn handle_shutdown_request(&mut self, now: Now) {
        self.begin(now);
        let runs_something = self.shared.local.started.resources().next().is_some();
        if self.shared.controller.role() != Role::Starting || !runs_something {
            return self.shared.controller.handle_shutdown_request(&env!(self.shared));
        }
        if self.has_corosync() && self.attrd.is_restored() {
            // The other nodes are waiting for this one, and would fence it if it left without their permission.
            self.restart.defer_shutdown();
        } else if self.has_corosync() {
            let text = "Shutting down before joining the cluster: stopping local resources without a DC";
            self.shared.log.notice("pacemaker-controld", text);
            self.shared.outbox.push(Output::Part { is_asked: true });
        } else if !self.gives_up() {
            self.handle_corosync_lost(now);
        }
    }

    /// This isolated node could not stop these resources: the others will start them too, or fence it first. It self-fences
    /// only if configured to.
    pub(super) fn leave_behind(&mut self, resources: &[String]) {
        let text = format!(
            "Shutting down with {} possibly still active: repeated stop attempts failed. Other nodes \
             may start the same resources. Stop them manually or power off this host, then run: pcs \
             cluster start",
            resources.join(" ")
        );
        self.shared.log.error("pacemaker-controld", &text);
        self.shutdown.note_failure();
        self.with_fences(|_, cx| crate::fence::self_fence_if_configured(cx));
    }

    /// Handles one message that would have come back from the ring; false if there is none.
    pub(super) fn deliver_loopback(&mut self) -> bool {
        let next = self.alone.as_mut().and_then(CorosyncLoss::poll_own_message);
        let Some((group, text)) = next else { return false };
        if let Ok(content) = Document::parse(&text) {
            let (id, name) = (self.shared.identity.id, self.shared.identity.name.clone());
            self.handle_message(self.shared.now, group, id, &name, content);
        }
        true
    }
}
