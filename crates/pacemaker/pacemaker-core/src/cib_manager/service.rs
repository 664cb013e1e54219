//! Serves local CIB clients. A change goes to the process group and is applied by all nodes in delivery order (see
//! `durability.rs`); the client's node replies.

use base::CibError;
use cib::{Before, Operation, options};
use pacemaker_wire::own::cib::{BY_AGENT, URGENT, WARNING};
use xml::{Document, Element};

use super::mixed_versions;
use crate::common::acl::user_of;
use crate::common::{Client, Clients, Effect, Effects, Shared, Watcher, acl};
use crate::interface::{Group, Request, Service};

/// A request on one of the CIB's endpoints.
pub(crate) fn cib_request(
    shared: &Shared,
    clients: &mut Clients,
    effects: &mut Effects,
    mut request: Request,
    has_corosync: bool,
) {
    let Some(message) = request.message.take() else {
        clients.acknowledge(&request, base::ExitCode::PROTOCOL.0);
        return;
    };
    let root = message.root_element();
    if let (Some(client), Some(name)) =
        (clients.client_mut(request.service, request.conn), root.attr("cib_clientname"))
    {
        client.name = name.to_string();
    }
    match root.attr("cib_op").unwrap_or("") {
        "register" => register(clients, &request),
        "cib_notify" => {
            let on = root.attr("cib_notify_activate") == Some("1");
            let diffs = root.attr("cib_notify_type") == Some("cib_diff_notify");
            if let Some(client) = clients.client_mut(request.service, request.conn).filter(|_| diffs) {
                let user = user_of(&message, client).to_string();
                client.watcher =
                    on.then(|| Watcher { user, groups: request.groups.clone().unwrap_or_default() });
            }
            clients.acknowledge(&request, 0);
        }
        _ => cib_operation(shared, clients, effects, &request, message, has_corosync),
    }
}

fn register(clients: &mut Clients, request: &Request) {
    let Some(client) = clients.client(request.service, request.conn) else { return };
    let mut answer = Document::new("cib_common_callback_worker");
    let root = answer.root();
    answer.set_attr(root, "cib_op", "register");
    answer.set_attr(root, "cib_clientid", &client.uuid);
    if request.wants_response {
        clients.respond(request.service, request.conn, request.id, &answer);
    }
}

fn cib_operation(
    shared: &Shared,
    clients: &mut Clients,
    effects: &mut Effects,
    request: &Request,
    mut message: Document,
    has_corosync: bool,
) {
    let Some(client) = clients.client_mut(request.service, request.conn) else { return };
    let top = message.root();
    let bits = message.attr(top, "cib_callopt").and_then(|text| text.parse::<u32>().ok()).unwrap_or(0);
    if bits & options::SYNC_CALL != 0 {
        client.waiting_id = Some(request.id);
    }
    let client = client.clone();
    acl::name_user(&mut message, &client, request.groups.as_deref());
    for (name, value) in [
        ("cib_clientid", &client.uuid),
        ("cib_clientname", &client.name),
        ("src", &shared.identity.name),
        ("cib_delegated_from", &shared.identity.name),
    ] {
        message.set_attr(top, name, value);
    }
    let op = message.attr(top, "cib_op").unwrap_or("");
    match Operation::from_name(op) {
        Some(Operation::Query) => {
            let section = message.attr(top, "cib_section");
            let text = match acl::readable_cib(shared, &message, &shared.cib) {
                Ok(part) => found_text(&message, part.as_ref().unwrap_or(&shared.cib), section, bits),
                Err(error) => reply_text(&message, error.code(), None),
            };
            answer_client(clients, &message, text);
        }
        Some(_) if request.service == Service::CibReadOnly => {
            cib_reply(clients, &message, CibError::Denied.code(), None);
        }
        Some(_) if acl::is_forbidden(shared, &message) => {
            cib_reply(clients, &message, CibError::Denied.code(), None);
        }
        Some(_) if bits & options::DRY_RUN != 0 => try_change(shared, clients, &message),
        Some(_) if let Some(fault) = mixed_versions::unreadable_elsewhere(shared, &message) => {
            cib_reply(clients, &message, CibError::BadSchemaName.code(), Some(&fault));
        }
        Some(operation) => {
            // An upgrade that names no schema waits for a DC once its hold has ended.
            if operation == Operation::Upgrade || !shared.controller.foreign_members(&shared.cib).is_empty() {
                cib::message::make_explicit(&mut message);
            }
            choose_waits(shared, &client, &mut message, has_corosync);
            send_change(shared, effects, message);
        }
        None if matches!(op, "cib_sync" | "cib_sync_one") => {
            // Sync from the DC, because this node may still be joining.
            if let Some(dc) = shared.controller.dc_name().map(str::to_string) {
                effects.ask(Effect::SyncFromDc(dc));
            }
            cib_reply(clients, &message, 0, None);
        }
        // The daemons' roles are irrelevant to our clients.
        None if matches!(op, "noop" | "cib_master" | "cib_slave" | "cib_ismaster") => {
            cib_reply(clients, &message, 0, None);
        }
        None => cib_reply(clients, &message, CibError::Unsupported.code(), None),
    }
}

/// Marks a change with what its client waits for.
///
/// An agent's timeout runs while it waits, so a fault of another node would fail a healthy resource. The same holds for
/// the hooks of a service, which set node attributes.
fn choose_waits(shared: &Shared, client: &Client, change: &mut Document, has_corosync: bool) {
    // Upstream's `pacemaker-remoted` and earlier releases do not identify their clients, most of which are agents.
    let is_agent = BY_AGENT.read(change.root_element()).unwrap_or(client.proxied.is_some());
    cib::hold(change, !is_agent);

    if is_agent || writes_only_node_attributes(shared, change) {
        URGENT.set(change);
    } else if shared.controller.is_quorate() && has_corosync {
        cib::require_quorum(change);
    }
}

fn writes_only_node_attributes(shared: &Shared, change: &Document) -> bool {
    cib::message::request_of(change, &cib::message::groups_in(change), &shared.written_now())
        .is_some_and(|request| cib::writes_only_node_attributes(&shared.cib, &request))
}

/// Dry run: replies with the CIB that a change would produce.
fn try_change(shared: &Shared, clients: &mut Clients, message: &Document) {
    let written = shared.written_now();
    let groups = cib::message::groups_in(message);
    let Some(request) = cib::message::request_of(message, &groups, &written) else { return };
    match cib::perform(&shared.cib, &request) {
        Ok(outcome) => match acl::readable_cib(shared, message, &outcome.cib) {
            Ok(part) => cib_reply(clients, message, 0, Some(part.as_ref().unwrap_or(&outcome.cib))),
            Err(_) => cib_reply(clients, message, 0, None),
        },
        Err(failure) => cib_reply(clients, message, failure.error.code(), failure.details.as_deref()),
    }
}

/// Notifies subscribed clients of a change, each filtered by its user's ACLs.
pub(crate) fn notify(
    shared: &Shared,
    clients: &mut Clients,
    message: &Document,
    before: &Before,
    patch: &Document,
) {
    let operation = message.root_element().attr("cib_op").unwrap_or("");
    let mut whole = None;
    for (service, conn, watcher) in clients.listeners() {
        let text = if acl::has_rules_for(shared, &watcher.user) {
            let [old, new] = [before.document(), &shared.cib].map(|cib| watcher.view_of(cib));
            cib::make_patchset(&old, &new).map(|patch| notification(operation, &new, &patch))
        } else {
            Some(whole.get_or_insert_with(|| notification(operation, &shared.cib, patch)).clone())
        };
        text.iter().for_each(|text| clients.event(service, conn, text));
    }
}

/// Sends the result to a local client.
pub(crate) fn cib_reply(clients: &mut Clients, message: &Document, rc: i32, data: Option<&Document>) {
    let client = message.root_element().attr("cib_clientid").unwrap_or("");
    if clients.by_uuid(client).is_some() {
        answer_client(clients, message, reply_text(message, rc, data.map(Document::root_element)));
    }
}

fn answer_client(clients: &mut Clients, message: &Document, reply: String) {
    let root = message.root_element();
    let Some(client) = clients.by_uuid(root.attr("cib_clientid").unwrap_or("")) else { return };
    let (service, conn) = (client.service, client.conn);
    let bits = root.attr("cib_callopt").and_then(|text| text.parse::<u32>().ok()).unwrap_or(0);
    if bits & options::DISCARD_REPLY != 0 && bits & options::SYNC_CALL == 0 {
        return;
    }
    let waiting = clients.client_mut(service, conn).and_then(|client| client.waiting_id.take());
    match waiting.filter(|_| bits & options::SYNC_CALL != 0) {
        Some(id) => clients.respond_text(service, conn, id, reply),
        None => clients.event(service, conn, &reply),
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

/// Broadcasts a client's change.
pub(crate) fn send_change(shared: &Shared, effects: &mut Effects, mut change: Document) {
    if shared.controller.is_mixed() || shared.controller.is_led_by_foreign() {
        cib::hold(&mut change, false);
    }
    effects.send(Group::Cib, None, change.to_text());
}
