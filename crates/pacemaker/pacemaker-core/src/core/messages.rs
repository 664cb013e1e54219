//! Routes the messages of the CIB's and the controllers' process groups.

use base::NodeId;
use cib::{Before, Event};
use controller::LocalState;
use controller::message::body;
use pacemaker_wire::own::cib::CONFIGURES;
use pacemaker_wire::own::controller::{SELF_FENCE, SUPERVISOR_RESTARTED};
use xml::{Document, Element};

use crate::cib_sync::loses_attributes;
use crate::clock_skew::{ClockQuestion, NewOffset};
use crate::core::Pacemaker;
use crate::history::History;
use crate::output::{Group, Output};
use crate::shared::env;
use crate::{cib_service, cib_sync, clock_skew, controld, events, history, lrm, migration, restart};

impl Pacemaker {
    pub(super) fn cib_members(&mut self, members: &[NodeId]) {
        self.shared.cib.handle_members(members);
        self.restart.offer_status(&mut self.shared);
    }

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
            self.cib_event(&message, event);
        }
        self.restart.receive_status_offer(&mut self.shared, node, &message);
        if let Some(offset) = self.clock_question.note_reply(&mut self.shared, from, message.root_element()) {
            self.publish_offset(&offset);
        }
        history::restore_history(&mut self.shared, &message);
        migration::forget_completed_migrations(&mut self.shared);
    }

    fn cib_event(&mut self, message: &Document, event: Event) {
        let now_ms = self.shared.now.ms;
        match event {
            Event::Changed { before, is_replaced } => self.cib_changed(message, &before, is_replaced),
            Event::Answer { error, data } => {
                self.durability.change_ended(&mut self.shared, message, error, data)
            }
            Event::Held => self.durability.answers().held(now_ms, message.clone()),
            Event::Overtaken => self.durability.answers().overtaken(now_ms),
            Event::Save => self.durability.save_cib(&mut self.shared),
            Event::Copy(from) => self.shared.controller.handle_copy(&env!(self.shared), from),
            Event::Send { to, mut message } => {
                clock_skew::date_answer(&self.shared, &mut message);
                self.shared.outbox.send(Group::Cib, to.as_deref(), message.to_text());
            }
            Event::Lost(lost) => self.shared.outbox.push(Output::Keep(lost)),
            Event::Log(text) => self.shared.log.notice(cib_sync::LOG_NAME, &text),
        }
    }

    fn cib_changed(&mut self, message: &Document, before: &Before, is_replaced: bool) {
        // This precedes the reply, so a crash cannot bring back a ticket whose revocation was acknowledged.
        self.restart.save_status_after(&mut self.shared, message.root_element());

        let mut patch = None;
        if self.shared.clients.has_listeners() {
            patch = before.patch_to(&self.shared.cib);
        }
        if let Some(patch) = &patch {
            cib_service::notify(&mut self.shared, message, before, patch);
        }
        self.durability.answers().compare_later(self.shared.now.ms);

        if is_replaced {
            // Another copy may have other devices, alerts and resources under the same epoch.
            self.fences.note_replacement();
            self.local_options.read_again();
            self.operations.recheck_orphans();

            // Its status may lack what runs here, and the scheduler would start that a second time.
            self.with_remotes(|remotes, cx| remotes.restore_states(cx));
            self.shared.controller.handle_cib_replaced(&env!(self.shared), before.document());
            self.attrd.write_again();
        }

        if self.shared.controller.reads_changes() && patch.is_none() {
            // The patch is empty if only a comment changed.
            patch = before.patch_to(&self.shared.cib).or_else(|| Some(Document::new("diff")));
        }
        let patch = patch.as_ref().map(Document::root_element);
        events::note_change(&mut self.shared, &mut self.observer, message, before, patch);
        let mut changes = cib::message::changes_in(message.root_element());
        if changes.any(|change| change.attr("cib_op") == Some("cib_delete"))
            && patch.is_some_and(loses_attributes)
        {
            self.attrd.write_again();
        }
        self.shared.controller.handle_cib_change(&env!(self.shared), patch, is_replaced);
    }

    /// Housekeeping after any input: asks for reports of disk writes, and sends deferred changes and replies.
    pub(super) fn maintain_cib(&mut self) {
        if self.shared.controller.is_led_by_foreign() {
            self.shared.cib.follow_foreign();
        } else if self.shared.controller.leads_quorum(self.shared.cib.members())
            && let Some(effect) = self.shared.cib.ask_for_reports(self.shared.controller.is_mixed())
        {
            self.shared.outbox.send(Group::Cib, None, effect.to_text());
        }
        self.durability.serve_waiting(&mut self.shared);
        self.with_remotes(|remotes, cx| remotes.maintain_watchdogs(cx));
        if self.durability.answers().is_time_to_compare(self.shared.now.ms)
            && self.shared.controller.is_dc()
            && self.shared.cib.members().len() > 1
        {
            if !self.shared.cib.is_in_step() {
                return cib_sync::sync_ours(&mut self.shared);
            }
            if let Some(offset) = clock_skew::forget_own_clock(&mut self.shared) {
                self.publish_offset(&offset);
            }
            let ping = self.shared.cib.ping();
            self.clock_question = ClockQuestion::new(ping.root_element(), self.shared.now.ms);
            self.shared.outbox.send(Group::Cib, None, ping.to_text());
        }
    }

    fn publish_offset(&mut self, offset: &NewOffset) {
        let value = offset.ahead_s.map(|ahead_s| ahead_s.to_string());
        self.send_attribute(&offset.node, base::CLOCK_ATTRIBUTE, value.as_deref());
    }

    /// Handles a message from any controller, including this node's.
    pub(super) fn controller_message(&mut self, node: NodeId, from: &str, mut message: Document) {
        // Upstream leaves it to the receiver to name the sender.
        let top = message.root();
        if !from.is_empty() {
            message.set_attr(top, "src", from);
        }
        let root = message.root_element();
        let task = root.attr("crm_task").unwrap_or("").to_string();
        let to = root.attr("crm_sys_to").unwrap_or("");
        // Upstream answers a client's resource request with a request of its own, addressed to that client.
        let is_for_client = task == "lrm_invoke" && !matches!(to, "" | "lrmd" | "crmd" | "tengine");
        // Pacemaker 3 marks a direct result, such as that of a notification, as a response.
        let is_result = task == "lrm_invoke" && to == "tengine";
        if (root.attr("subt") == Some("response") && !is_result) || is_for_client {
            controld::relay_response(&mut self.shared, &message);
            return;
        }
        match (task.as_str(), to) {
            // Upstream broadcasts a request for the DC.
            ("ping", "dc")
                if node != self.shared.identity.id
                    && root.attr("crm_host_to").is_none()
                    && !self.shared.controller.is_dc() => {}
            ("clear_failcount", _) => self.clear_failures(root),
            ("lrm_invoke", "tengine") => controld::direct_results(&mut self.shared, root),
            ("lrm_invoke", _) => {
                if let Some(op) = body(root) {
                    // A DC may have this node stop resources before it lets it join, and then waits for the results.
                    if self.has_corosync() {
                        self.release_results();
                    }
                    if let Some(refusal) = self.operations.invoke(&mut self.shared, op) {
                        self.record(&refusal);
                    }
                }
            }
            ("ping", to) => controld::answer_ping(&mut self.shared, root, to),
            ("node-info", _) => controld::answer_node_info(&mut self.shared, root),
            ("list-nodes", _) => controld::answer_node_list(&mut self.shared, root),
            ("lrm_delete", _) => self.delete_history(root),
            ("lrm_fail", _) => self.fail_resource(root),
            ("probe_again", _) => self.probe_again(root),
            ("remote_state", _) => self.with_remotes(|remotes, cx| remotes.handle_announcement(cx, root)),
            (SELF_FENCE, _) => self.with_remotes(|remotes, cx| remotes.self_fence(cx, root)),
            ("maintenance_nodes", _) => self.with_remotes(|remotes, cx| remotes.set_maintenance(cx, root)),
            ("noop", _) if SUPERVISOR_RESTARTED.is_in(root) => restart::note_supervisor_restart(
                &mut self.shared,
                from,
                root.attr("reference").unwrap_or_default(),
            ),
            ("lrm_refresh", _) => {}
            // A client must not pose as the DC, which sends its account this way.
            ("noop", _) if root.attr("crm_sys_from") != Some("crmd") => {}
            _ => {
                let local = if task == "join_ack_nack" {
                    self.join_as_asked();
                    self.restart.forget_possible_arrivals(&mut self.shared);
                    if self.has_corosync() {
                        self.release_results();
                    }
                    LocalState::new(
                        self.shared.local.history.to_xml(),
                        self.shared.executor.unfinished(self.shared.now.ms),
                    )
                } else {
                    LocalState::new(History::new(self.shared.identity.id).to_xml(), std::iter::empty())
                };
                self.shared.controller.handle_message(&env!(self.shared), node, from, &message, &local);
            }
        }
    }

    /// `crm_resource --refresh/--cleanup`: deletes a resource's local history.
    fn delete_history(&mut self, message: Element<'_>) {
        let Some(op) = body(message) else { return };
        let Some(resource) = op.child("primitive").and_then(|p| p.attr("id")).map(str::to_string) else {
            return;
        };
        if op.attr("mode") != Some("cib") {
            let remote = lrm::remote_target(&self.shared, op);
            self.operations.refresh(&mut self.shared, remote, &resource);
        } else if let Some(node) = op.attr("on_node").filter(|node| *node != self.shared.identity.name) {
            self.shared.controller.lift_lock(node, &resource);
        } else {
            history::forget_history(&mut self.shared, None, &resource);
        }
        controld::reply_done(&mut self.shared, message);
    }

    /// An upstream DC has found that the failures of a resource on this node have expired.
    fn clear_failures(&mut self, message: Element<'_>) {
        let Some(action) = body(message) else { return };
        let Some(resource) = action.child("primitive").and_then(|p| p.attr("id")) else { return };
        if let Some(node) = action.attr("on_node") {
            self.send_clear_failures(Some(resource), Some(node), None);
        }
    }

    /// `crm_resource --fail`: pretend that a monitor failed.
    fn fail_resource(&mut self, message: Element<'_>) {
        let Some(op) = body(message) else { return };
        self.operations.pretend_failure(&mut self.shared, op);
        controld::reply_done(&mut self.shared, message);
    }

    /// `crm_resource --refresh` of everything: forgets all results of a remote node, or of this node and its remote nodes.
    fn probe_again(&mut self, message: Element<'_>) {
        let nodes: Vec<Option<String>> =
            match body(message).and_then(|data| lrm::remote_target(&self.shared, data)) {
                Some(node) => vec![Some(node.to_string())],
                None => self.shared.remotes.connected().into_iter().map(Some).chain([None]).collect(),
            };
        for remote in nodes.iter().map(Option::as_deref) {
            let ids: Vec<String> =
                self.shared.resources_of(remote).history.resources().map(str::to_string).collect();
            ids.iter().for_each(|id| self.operations.refresh(&mut self.shared, remote, id));
        }
        let reply = History::new(self.shared.identity.id).to_xml();
        controld::reply(&mut self.shared, message, "handle_reprobe_op", &reply);
    }
}
