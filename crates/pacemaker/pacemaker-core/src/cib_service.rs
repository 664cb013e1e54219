//! Serves local CIB clients. A change goes to the process group and is applied by all nodes in delivery order (see
//! `cib_sync.rs`); the client's node replies.

use pacemaker_wire::own::cib::WARNING;
use base::CibError;
use cib::{Before, Operation, options};
use xml::{Document, Element};

use crate::acl::user_of;
use crate::clients::{Request, Service, Watcher};
use crate::core::Pacemaker;
use crate::output::Group;

/// Call number of changes whose reply is not needed.
const NO_CALL: u32 = 0;

impl Pacemaker {
    /// A request on one of the CIB's endpoints.
    pub(crate) fn cib_request(&mut self, mut request: Request) {
        let Some(message) = request.message.take() else {
            self.clients.acknowledge(&request, base::ExitCode::PROTOCOL.0);
            return;
        };
        let root = message.root_element();
        if let (Some(client), Some(name)) =
            (self.clients.client_mut(request.service, request.conn), root.attr("cib_clientname"))
        {
            client.name = name.to_string();
        }
        match root.attr("cib_op").unwrap_or("") {
            "register" => self.register(&request),
            "cib_notify" => {
                let on = root.attr("cib_notify_activate") == Some("1");
                let diffs = root.attr("cib_notify_type") == Some("cib_diff_notify");
                if let Some(client) = self.clients.client_mut(request.service, request.conn).filter(|_| diffs)
                {
                    let user = user_of(&message, client).to_string();
                    client.watcher =
                        on.then(|| Watcher { user, groups: request.groups.clone().unwrap_or_default() });
                }
                self.clients.acknowledge(&request, 0);
            }
            _ => self.cib_operation(&request, message),
        }
    }

    fn register(&mut self, request: &Request) {
        let Some(client) = self.clients.client(request.service, request.conn) else { return };
        let mut answer = Document::new("cib_common_callback_worker");
        let root = answer.root();
        answer.set_attr(root, "cib_op", "register");
        answer.set_attr(root, "cib_clientid", &client.uuid);
        if request.wants_response {
            self.clients.respond(request.service, request.conn, request.id, &answer);
        }
    }

    fn cib_operation(&mut self, request: &Request, mut message: Document) {
        let Some(client) = self.clients.client_mut(request.service, request.conn) else { return };
        let top = message.root();
        let bits = message.attr(top, "cib_callopt").and_then(|text| text.parse::<u32>().ok()).unwrap_or(0);
        if bits & options::SYNC_CALL != 0 {
            client.waiting_id = Some(request.id);
        }
        let client = client.clone();
        self.name_user(&mut message, &client, request.groups.as_deref());
        for (name, value) in [
            ("cib_clientid", &client.uuid),
            ("cib_clientname", &client.name),
            ("src", &self.identity.name),
            ("cib_delegated_from", &self.identity.name),
        ] {
            message.set_attr(top, name, value);
        }
        let op = message.attr(top, "cib_op").unwrap_or("");
        match Operation::from_name(op) {
            Some(Operation::Query) => {
                let section = message.attr(top, "cib_section");
                let text = match self.readable_cib(&message, &self.cib) {
                    Ok(part) => found_text(&message, part.as_ref().unwrap_or(&self.cib), section, bits),
                    Err(error) => reply_text(&message, error.code(), None),
                };
                self.answer_client(&message, text);
            }
            Some(_) if request.service == Service::CibReadOnly => {
                self.cib_reply(&message, CibError::Denied.code(), None);
            }
            Some(_) if self.is_forbidden(&message) => {
                self.cib_reply(&message, CibError::Denied.code(), None);
            }
            Some(_) if bits & options::DRY_RUN != 0 => self.try_change(&message),
            Some(_) if let Some(fault) = self.unreadable_elsewhere(&message) => {
                self.cib_reply(&message, CibError::BadSchemaName.code(), Some(&fault));
            }
            Some(operation) => {
                // An upgrade that names no schema waits for a DC once its hold has ended.
                if operation == Operation::Upgrade || !self.controller.foreign_members(&self.cib).is_empty() {
                    cib::message::make_explicit(&mut message);
                }
                cib::hold(&mut message, true);
                if self.controller.is_quorate() && self.has_corosync() {
                    cib::require_quorum(&mut message);
                }
                self.send_change(message);
            }
            None if matches!(op, "cib_sync" | "cib_sync_one") => {
                // Sync from the DC, because this node may still be joining.
                if let Some(dc) = self.controller.dc_name().map(str::to_string) {
                    self.ask_for_cib(&dc, None);
                }
                self.cib_reply(&message, 0, None);
            }
            // The daemons' roles are irrelevant to our clients.
            None if matches!(op, "noop" | "cib_master" | "cib_slave" | "cib_ismaster") => {
                self.cib_reply(&message, 0, None);
            }
            None => self.cib_reply(&message, CibError::Unsupported.code(), None),
        }
    }

    /// Dry run: replies with the CIB that a change would produce.
    fn try_change(&mut self, message: &Document) {
        let written = self.written_now();
        let Some(request) = cib::message::request_of(message, &written) else { return };
        match cib::perform(&self.cib, &request) {
            Ok(outcome) => match self.readable_cib(message, &outcome.cib) {
                Ok(part) => self.cib_reply(message, 0, Some(part.as_ref().unwrap_or(&outcome.cib))),
                Err(_) => self.cib_reply(message, 0, None),
            },
            Err(failure) => self.cib_reply(message, failure.error.code(), failure.details.as_deref()),
        }
    }

    /// Notifies subscribed clients of a change, each filtered by its user's ACLs.
    pub(crate) fn notify(&mut self, message: &Document, before: &Before, patch: &Document) {
        let operation = message.root_element().attr("cib_op").unwrap_or("");
        let mut whole = None;
        for (service, conn, watcher) in self.clients.listeners() {
            let text = if self.has_rules_for(&watcher.user) {
                let [old, new] = [before.document(), &self.cib].map(|cib| watcher.view_of(cib));
                cib::make_patchset(&old, &new).map(|patch| notification(operation, &new, &patch))
            } else {
                Some(whole.get_or_insert_with(|| notification(operation, &self.cib, patch)).clone())
            };
            text.iter().for_each(|text| self.clients.event(service, conn, text));
        }
    }

    /// Sends the result to a local client.
    pub(crate) fn cib_reply(&mut self, message: &Document, rc: i32, data: Option<&Document>) {
        let client = message.root_element().attr("cib_clientid").unwrap_or("");
        if self.clients.by_uuid(client).is_some() {
            self.answer_client(message, reply_text(message, rc, data.map(Document::root_element)));
        }
    }

    fn answer_client(&mut self, message: &Document, reply: String) {
        let root = message.root_element();
        let Some(client) = self.clients.by_uuid(root.attr("cib_clientid").unwrap_or("")) else { return };
        let (service, conn) = (client.service, client.conn);
        let bits = root.attr("cib_callopt").and_then(|text| text.parse::<u32>().ok()).unwrap_or(0);
        if bits & options::DISCARD_REPLY != 0 && bits & options::SYNC_CALL == 0 {
            return;
        }
        let waiting = self.clients.client_mut(service, conn).and_then(|client| client.waiting_id.take());
        match waiting.filter(|_| bits & options::SYNC_CALL != 0) {
            Some(id) => self.clients.respond_text(service, conn, id, reply),
            None => self.clients.event(service, conn, &reply),
        }
    }

    /// A change that the daemon itself makes.
    pub(crate) fn internal_cib(
        &mut self,
        call: u32,
        operation: Operation,
        section: Option<&str>,
        bits: u32,
        data: Option<&Document>,
    ) {
        let change = cib::message::change(&self.identity.name, call, operation, section, bits, data);
        self.send(Group::Cib, None, change.to_text());
    }

    /// Like [`Pacemaker::internal_cib`], without a reply.
    pub(crate) fn write_cib(
        &mut self,
        operation: Operation,
        section: &str,
        bits: u32,
        data: Option<&Document>,
    ) {
        self.internal_cib(NO_CALL, operation, Some(section), bits, data);
    }
}

/// The notification for a patch that produced `cib`.
fn notification(operation: &str, cib: &Document, patch: &Document) -> String {
    let mut note = Document::new("notify");
    let root = note.root();
    for (name, value) in [
        ("t", "cib_notify"),
        ("subt", "cib_diff_notify"),
        ("cib_op", operation),
        ("cib_rc", "0"),
        ("cib_object_type", "diff"),
    ] {
        note.set_attr(root, name, value);
    }
    let generation = note.append(root, "cib_generation");
    let attributes: Vec<(&str, &str)> = cib.attrs(cib.root()).collect();
    note.append_with(generation, "generation_tuple", &attributes);
    let result = note.append(root, "cib_update_result");
    note.import(result, patch, patch.root());
    note.to_text()
}

/// The reply to a query. Unfiltered content is serialized without being copied first.
fn found_text(message: &Document, cib: &Document, section: Option<&str>, bits: u32) -> String {
    let is_plain = bits & (options::XPATH | options::NO_CHILDREN) == 0;
    if let Some(found) = cib::section_path(cib, section).filter(|_| is_plain) {
        return reply_text(message, 0, Some(cib.element(found)));
    }
    match cib::query(cib, section, bits) {
        Ok(found) => reply_text(message, 0, Some(found.root_element())),
        Err(error) => reply_text(message, error.code(), None),
    }
}

fn reply_text(message: &Document, rc: i32, data: Option<Element<'_>>) -> String {
    let asked = message.root_element();
    let attr = |name| asked.attr(name).unwrap_or("");
    let mut reply = Document::new("cib-reply");
    let top = reply.root();
    for (name, value) in [
        ("t", "cib"),
        ("cib_op", attr("cib_op")),
        ("cib_callid", attr("cib_callid")),
        ("cib_clientid", attr("cib_clientid")),
        ("cib_callopt", attr("cib_callopt")),
        ("cib_rc", &rc.to_string()),
    ] {
        reply.set_attr(top, name, value);
    }
    if let Some(warning) = WARNING.read(asked) {
        WARNING.write(&mut reply, &warning);
    }

    let text = reply.to_text();
    let Some(data) = data else { return text };
    let start = text.strip_suffix("/>").unwrap_or(&text);
    let data = data.document().node_to_text(data.id());
    [start, "><cib_calldata>", &data, "</cib_calldata></cib-reply>"].concat()
}
