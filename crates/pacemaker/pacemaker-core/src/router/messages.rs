//! Routes the messages of other nodes and the requests of clients.

use base::NodeId;
use controller::message::body;
use controller::{LocalState, OperationResult};
use pacemaker_wire::own::controller::{SELF_FENCE, SUPERVISOR_RESTARTED};
use xml::{Document, Element};

use super::Pacemaker;
use crate::common::{Effects, acl, env};
use crate::interface::{Group, Level, Request, Service};
use crate::{cib_manager, controller_service, lifecycle};

/// The DC's acknowledgement of this node's join, while it waits for the DC's copy of the CIB.
#[derive(Debug)]
pub(super) struct EarlyAnswer {
    dc: NodeId,
    name: String,
    message: Document,
}

impl Pacemaker {
    pub(super) fn handle_message(&mut self, group: Group, node: NodeId, from: &str, message: Document) {
        self.shared.controller.handle_name(&env!(self.shared), node, from);
        let mut effects = Effects::default();
        match group {
            Group::Cib => self.cib_message(node, from, message),
            Group::Controller => self.controller_message(node, from, message),
            Group::Attributes => {
                self.with_attributes(|attrd, context| attrd.handle_message(context, from, &message))
            }
            Group::Fencer => self.fences.handle_message(&self.shared, &mut effects, node, from, message),
            Group::Manager => {}
        }
        self.perform_all(effects);
    }

    pub(super) fn handle_request(&mut self, request: Request) {
        let admitted = match self.lifecycle.corosync_loss() {
            Some(alone) => alone.admit(request),
            None => Some(request),
        };
        let Some(request) = admitted else { return };
        let mut effects = Effects::default();
        match request.service {
            Service::CibReadOnly | Service::CibReadWrite | Service::CibShared => {
                let has_corosync = self.has_corosync();
                cib_manager::cib_request(
                    &self.shared,
                    &mut self.clients,
                    &mut effects,
                    request,
                    has_corosync,
                );
            }
            Service::Controller => {
                controller_service::controller_request(&self.shared, &mut self.clients, &mut effects, request)
            }
            Service::Attributes => {
                let remotes = self.resources.remotes();
                self.attributes.attribute_request(
                    &self.shared,
                    &mut self.clients,
                    &mut effects,
                    remotes,
                    request,
                );
            }
            Service::Manager => {
                if self.lifecycle.shutdown.manager_request(&self.shared, &mut self.clients, request) {
                    self.handle_shutdown_request();
                }
            }
            Service::Fencer => {
                let readable = acl::readable_resources(&self.shared, &self.clients, &request);
                self.fences.handle_request(&self.shared, &mut self.clients, request, readable);
            }
            Service::Executor => self.clients.acknowledge(&request, base::ExitCode::PROTOCOL.0),
        }
        self.perform_all(effects);
    }

    pub(super) fn handle_unreadable(&mut self, group: Group, from: &str, is_direct: bool, text: &str) {
        self.outbox.log("pacemakerd", Level::Error, format!("Ignoring message from {from}: invalid XML"));
        // A broadcast is never an action for a local resource.
        if group == Group::Controller && is_direct {
            self.call(|core, effects| core.resources.refuse_unreadable(&core.shared, effects, text));
        }
    }

    /// Handles one message that would have come back from the ring; false if there is none.
    pub(super) fn deliver_loopback(&mut self) -> bool {
        let next = self.lifecycle.corosync_loss().and_then(|alone| alone.poll_own_message());
        let Some((group, text)) = next else { return false };
        if let Ok(content) = Document::parse(&text) {
            let (id, name) = (self.shared.identity.id, self.shared.identity.name.clone());
            self.begin(self.shared.now);
            self.handle_message(group, id, &name, content);
        }
        true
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
            controller_service::relay_response(&mut self.clients, &message);
            return;
        }
        let mut effects = Effects::default();
        match (task.as_str(), to) {
            // Upstream broadcasts a request for the DC.
            ("ping", "dc")
                if node != self.shared.identity.id
                    && root.attr("crm_host_to").is_none()
                    && !self.shared.controller.is_dc() => {}
            ("clear_failcount", _) => self.clear_failures(root),
            ("lrm_invoke", "tengine") => self.direct_results(root),
            ("lrm_invoke", _) => self.invoke(node, root),
            ("ping", to) => {
                controller_service::answer_ping(&self.shared, &mut self.clients, &mut effects, root, to)
            }
            ("node-info", _) => {
                let remotes = self.resources.remotes();
                controller_service::answer_node_info(
                    &self.shared,
                    &mut self.clients,
                    &mut effects,
                    remotes,
                    root,
                );
            }
            ("list-nodes", _) => {
                controller_service::answer_node_list(&self.shared, &mut self.clients, &mut effects, root)
            }
            ("lrm_delete", _) => self.delete_history(&mut effects, root),
            ("lrm_fail", _) => self.fail_resource(&mut effects, root),
            ("probe_again", _) => self.probe_again(&mut effects, root),
            ("remote_state", _) => {
                self.resources.remotes_mut().handle_announcement(&self.shared, &mut effects, root)
            }
            (SELF_FENCE, _) => self.resources.remotes_mut().self_fence(&self.shared, root),
            ("maintenance_nodes", _) => {
                self.resources.remotes_mut().set_maintenance(&self.shared, &mut effects, root)
            }
            ("noop", _) if SUPERVISOR_RESTARTED.is_in(root) => {
                let reference = root.attr("reference").unwrap_or_default();
                lifecycle::note_supervisor_restart(&self.shared, &mut effects, from, reference);
            }
            ("lrm_refresh", _) => {}
            // A client must not pose as the DC, which sends its account this way.
            ("noop", _) if root.attr("crm_sys_from") != Some("crmd") => {}
            ("join_ack_nack", _) if self.is_ahead_of_copy(node, root) => {
                self.early_answer = Some(EarlyAnswer { dc: node, name: from.into(), message });
            }
            _ => {
                if task == "join_offer" {
                    self.early_answer = None;
                }
                let local = if task == "join_ack_nack" {
                    self.call(|core, effects| core.lifecycle.join_as_asked(&core.shared, effects));
                    let has_corosync = self.has_corosync();
                    self.call(|core, effects| core.resources.join(&core.shared, effects, has_corosync))
                } else {
                    LocalState::new(controller_service::empty_history(&self.shared), std::iter::empty())
                };
                self.shared.controller.handle_message(&env!(self.shared), node, from, &message, &local);
            }
        }
        self.perform_all(effects);
    }

    /// The DC acknowledges a join as soon as it has asked for its copy of the CIB to be sent, so the copy usually comes later.
    /// Upstream's DC sends the copy first.
    fn is_ahead_of_copy(&self, dc: NodeId, answer: Element<'_>) -> bool {
        answer.attr("join_ack_nack") == Some("true")
            && dc != self.shared.identity.id
            && !self.shared.controller.is_led_by_foreign()
            && !self.shared.cib.is_in_step_with(dc)
            && self.resources.needs_status_to_join(&self.shared)
    }

    /// Call after a message of the CIB's group.
    pub(super) fn resume_join(&mut self) {
        let has_copy = |answer: &mut EarlyAnswer| self.shared.cib.is_in_step_with(answer.dc);
        if let Some(EarlyAnswer { dc, name, message }) = self.early_answer.take_if(has_copy) {
            self.controller_message(dc, &name, message);
        }
    }

    /// An action of the DC.
    fn invoke(&mut self, from: NodeId, message: Element<'_>) {
        let Some(op) = body(message) else { return };
        self.shared.controller.note_action(from);

        // A DC may have this node stop resources before it lets it join, and then waits for the results.
        if self.has_corosync() {
            self.call(|core, effects| core.resources.release_results(&core.shared, effects));
        }
        self.call(|core, effects| core.resources.invoke(&core.shared, effects, op));
    }

    /// Handles results that are sent directly to the DC, bypassing the CIB.
    fn direct_results(&mut self, message: Element<'_>) {
        let Some(content) = body(message) else { return };
        for op in content.descendants().filter(|element| element.name() == "lrm_rsc_op") {
            let resource = op.parent().and_then(|parent| parent.attr("id")).unwrap_or("");
            if let Some(result) = OperationResult::read(op, resource, op.attr("on_node").unwrap_or("")) {
                self.shared.controller.handle_result(&env!(self.shared), &result);
            }
        }
        self.shared.controller.handle_timeout(&env!(self.shared));
    }

    /// An upstream DC has found that the failures of a resource on this node have expired.
    fn clear_failures(&mut self, message: Element<'_>) {
        let Some(action) = body(message) else { return };
        let Some(resource) = action.child("primitive").and_then(|p| p.attr("id")) else { return };
        if let Some(node) = action.attr("on_node") {
            self.send_clear_failures(Some(resource), Some(node), None);
        }
    }

    fn delete_history(&mut self, effects: &mut Effects, message: Element<'_>) {
        if self.resources.delete_history(&self.shared, effects, message) {
            controller_service::reply_done(&self.shared, &mut self.clients, effects, message);
        }
    }

    fn fail_resource(&mut self, effects: &mut Effects, message: Element<'_>) {
        let Some(op) = body(message) else { return };
        self.resources.fail_resource(&self.shared, effects, op);
        controller_service::reply_done(&self.shared, &mut self.clients, effects, message);
    }

    fn probe_again(&mut self, effects: &mut Effects, message: Element<'_>) {
        self.resources.probe_again(&self.shared, effects, message);
        let reply = controller_service::empty_history(&self.shared);
        controller_service::reply(
            &self.shared,
            &mut self.clients,
            effects,
            message,
            "handle_reprobe_op",
            &reply,
        );
    }
}
