//! Routes a change of the CIB: the replica applies it, `cib_manager` saves and answers it, and then the other parts and the
//! controller learn of it.

use std::collections::BTreeSet;

use base::NodeId;
use pacemaker_wire::own::cib::CONFIGURES;
use xml::Document;

use super::Pacemaker;
use crate::cib_manager::Change;
use crate::common::env;
use crate::interface::{Group, Level, Now};
use crate::scheduling;

impl Pacemaker {
    /// A message of the CIB's process group.
    pub(super) fn cib_message(&mut self, node: NodeId, from: &str, mut message: Document) {
        let written = self.shared.written_now();
        let dc = self.shared.controller.dc_name().map(str::to_string);
        let expects_copy = self.shared.controller.expects_copy();
        let moment = cib::Moment { written: &written, expects_copy, dc: dc.as_deref() };
        let epochs = self.shared.cib.epochs();
        let events = self.shared.cib.deliver(node, from, &message, &moment);
        if node == self.shared.identity.id && self.shared.cib.epochs() != epochs {
            CONFIGURES.set(&mut message);
        }

        for event in events {
            let change = self.call(|core, effects| {
                core.cib_manager.handle_event(&core.shared, &mut core.clients, effects, &message, event)
            });
            if let Some(change) = change {
                self.cib_changed(&message, change);
            }
        }

        if let Some(status) =
            self.cib_manager.status.handle_message(self.shared.cib.members(), node, &message)
        {
            self.restore_status(&status);
            self.call(|core, effects| core.cib_manager.status.save_status(&core.shared, effects));
        }
        let root = message.root_element();
        self.call(|core, effects| {
            core.cib_manager.clock_question.note_reply(&core.shared, effects, from, root)
        });
        self.call(|core, effects| core.resources.handle_cib_message(&core.shared, effects, &message));
        self.resume_join();
    }

    fn cib_changed(&mut self, message: &Document, change: Change) {
        let Change { before, is_replaced, mut patch } = change;
        if is_replaced {
            // Another copy may have other devices, alerts and resources under the same epoch.
            self.fences.note_replacement();
            self.followed = None;
            self.call(|core, effects| core.resources.handle_cib_replaced(&core.shared, effects));
            self.shared.controller.handle_cib_replaced(&env!(self.shared), before.document());
            self.attributes.write_again();
        }

        if self.shared.controller.reads_changes() && patch.is_none() {
            // The patch is empty if only a comment changed.
            patch = before.patch_to(&self.shared.cib).or_else(|| Some(Document::new("diff")));
        }
        let patch = patch.as_ref().map(Document::root_element);
        self.call(|core, effects| {
            core.reporting.events.note_change(&core.shared, effects, message, &before, patch)
        });
        self.attributes.handle_cib_change(message.root_element(), patch);
        self.shared.controller.handle_cib_change(&env!(self.shared), patch, is_replaced);
    }

    /// Call often: does nothing unless the configuration has changed.
    pub(super) fn follow_configuration(&mut self) {
        let epochs = self.shared.cib.epochs();
        if self.followed.replace(epochs) == Some(epochs) {
            return;
        }

        let Now { ms, wall_s, .. } = self.shared.now;
        self.resources.executor().set_places(scheduling::executor_places(&self.shared), ms, wall_s);
        self.call(|core, effects| core.scheduling.handle_configuration(&core.shared, effects));
        self.reporting.alerts.configure(&self.shared);
    }

    /// Housekeeping after any input: asks for reports of disk writes, and sends deferred changes and replies.
    pub(super) fn maintain_cib(&mut self) {
        if self.shared.controller.is_led_by_foreign() {
            self.shared.cib.follow_foreign();
        } else if self.shared.controller.leads_quorum(self.shared.cib.members())
            && let Some(effect) = self.shared.cib.ask_for_reports(self.shared.controller.is_mixed())
        {
            self.outbox.send(Group::Cib, None, effect.to_text());
        }

        self.call(|core, effects| {
            core.cib_manager.durability.serve_waiting(&core.shared, &mut core.clients, effects)
        });
        self.resources.remotes_mut().maintain_watchdogs(&self.shared);

        if self.cib_manager.is_time_to_compare(&self.shared) {
            if !self.shared.cib.is_in_step() {
                return self.sync_ours();
            }
            let ping = self.shared.cib.ping();
            self.call(|core, effects| core.cib_manager.compare_copies(&core.shared, effects, &ping));
        }
    }

    /// Sends our CIB to all nodes whose copies have been compared.
    pub(super) fn sync_ours(&mut self) {
        self.ask_for_cib(&self.shared.identity.name.clone(), Some(&self.shared.controller.compared_nodes()));
    }

    /// Requests the full CIB of `source` for these nodes, or for all that have the same copy.
    pub(super) fn ask_for_cib(&mut self, source: &str, takers: Option<&BTreeSet<NodeId>>) {
        let message = self.shared.cib.ask_for_copy(source, takers);
        self.outbox.send(Group::Cib, None, message.to_text());
    }

    /// Call when the members of the CIB's group have changed.
    pub(super) fn offer_status(&mut self) {
        if let Some(status) =
            self.cib_manager.status.handle_members(self.shared.cib.members(), self.shared.identity.id)
        {
            self.restore_status(&status);
        }
        self.call(|core, effects| core.cib_manager.status.offer_status(&core.shared, effects));
    }

    fn restore_status(&mut self, status: &Document) {
        let text = "Restoring the tickets and node states after a crash";
        self.outbox.log("pacemaker-based", Level::Notice, text.into());
        self.shared.cib.restore_status(status);
        self.shared.controller.handle_saved_status(&env!(self.shared));
    }
}
