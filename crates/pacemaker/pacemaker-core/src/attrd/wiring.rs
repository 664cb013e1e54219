//! Gives [`Attrd`] its context, and performs its effects.

use attributes::status::Status;
use base::ExitCode;
use cib::{Operation as CibOperation, options};

use super::clients::Caller;
use super::{Attrd, Context, Effect};
use crate::clients::Request;
use crate::core::Pacemaker;
use crate::output::Group;
use crate::virtual_ips::failing_services;

const PACEMAKER_3_FEATURE_SET: &str = "3.20.0";

const DAEMON: &str = "pacemaker-attrd";

/// A macro, because it must borrow individual fields.
macro_rules! context {
    ($pacemaker:expr) => {
        Context {
            now: $pacemaker.now,
            name: &$pacemaker.identity.name,
            controller: &$pacemaker.controller,
            cib: &$pacemaker.cib,
            remotes: &$pacemaker.remotes,
        }
    };
}

impl Pacemaker {
    /// The value of one of this node's transient attributes, which may be private.
    pub fn own_attribute(&self, name: &str) -> Option<&str> {
        self.attrd.table.value(name, &self.identity.name)
    }

    pub(crate) fn with_attrd<T>(&mut self, call: impl FnOnce(&mut Attrd, &Context<'_>) -> T) -> T {
        let result = call(&mut self.attrd, &context!(self));
        while let Some(effect) = self.attrd.effects.pop_front() {
            match effect {
                Effect::Send { to, text } => self.send(Group::Attributes, to.as_deref(), text),
                Effect::Erase(node) => {
                    let xpath = format!("//node_state[@uname='{node}']/transient_attributes");
                    self.write_cib(
                        CibOperation::Delete,
                        &xpath,
                        options::XPATH | options::QUORUM_OVERRIDE,
                        None,
                    );
                }
                Effect::ForgetFailure { node, resource } => self.forget_failure(&node, &resource),
                Effect::Alert(event) => self.alert(&event),
                Effect::Log(text) => self.log.notice(DAEMON, &text),
            }
        }
        result
    }

    pub(crate) fn send_attribute(&mut self, node: &str, name: &str, value: Option<&str>) {
        self.with_attrd(|attrd, context| attrd.set(context, node, name, value));
    }

    pub(crate) fn send_clear_failures(
        &mut self,
        resource: Option<&str>,
        node: Option<&str>,
        operation: Option<&(String, u64)>,
    ) {
        self.with_attrd(|attrd, context| attrd.clear_failures(context, resource, node, operation));
    }

    pub(crate) fn purge_attributes(&mut self, node: &str) {
        self.with_attrd(|attrd, _| attrd.purge(node));
    }

    pub(crate) fn attribute_request(&mut self, request: Request) {
        let Some(message) = &request.message else {
            return self.clients.acknowledge(&request, ExitCode::PROTOCOL.0);
        };
        let caller = Caller {
            node: self.clients.remote_node_of(&request).unwrap_or(&self.identity.name),
            may_set: &|affected| self.may_set_attributes(&request, affected),
            keep_readable: &|entries| self.keep_readable_attributes(&request, entries),
        };

        let task = message.root_element().attr("task").unwrap_or("");
        if task == "query" {
            let answer = self.attrd.answer_query(&context!(self), &caller, message.root_element());
            return self.clients.respond(request.service, request.conn, request.id, &answer);
        }

        match self.attrd.message_for_peers(&context!(self), &caller, message) {
            Ok(message) => {
                self.clients.acknowledge(&request, 0);
                if let Some(message) = message {
                    for service in failing_services(&self.cib, message.root_element()) {
                        self.executor.recheck(&service, self.now.ms, self.now.wall_s);
                    }
                    self.send(Group::Attributes, None, message.to_text());
                }
            }
            Err(refusal) => {
                let user = self.requester(&request).unwrap_or("");
                self.log.warning(DAEMON, &format!("Refused the {task} request of user {user}: {refusal}"));
                self.clients.acknowledge(&request, refusal.status().0);
            }
        }
    }

    /// Merges the writer's pending values into the CIB.
    pub(crate) fn write_attributes(&mut self, mut status: Status) {
        let foreign = self.controller.foreign_members(&self.cib);
        if foreign
            .iter()
            .any(|(_, set)| cib_model::text::compare_versions(set, PACEMAKER_3_FEATURE_SET).is_ge())
        {
            status.use_pacemaker_3_ids();
        }
        status.delete_duplicates(&self.cib);

        let bits = options::CAN_CREATE | options::QUORUM_OVERRIDE;
        if foreign.is_empty() {
            return self.write_cib(
                CibOperation::Modify,
                "status",
                bits | options::MIXED_UPDATE,
                Some(status.document()),
            );
        }

        // Pacemaker 3 has no mixed updates. Its copy would keep a deleted promotion score or fail count.
        let (deleted, rest) = status.split();
        for path in deleted {
            self.write_cib(CibOperation::Delete, &path, options::XPATH | options::QUORUM_OVERRIDE, None);
        }
        self.write_cib(CibOperation::Modify, "status", bits, Some(&rest));
    }

    fn forget_failure(&mut self, node: &str, resource: &str) {
        let key = format!("{resource}_last_failure_0");
        if node == self.identity.name {
            if self.local.history.entry(resource, &key).is_some() {
                self.remove_entry(None, resource, &key);
            }
        } else if self.remotes.is_connected(node) || self.controller.is_dc() && self.is_remote_node(node) {
            // The DC acts for a remote node that is connected nowhere.
            self.remove_entry(Some(node), resource, &key);
        }
    }
}
