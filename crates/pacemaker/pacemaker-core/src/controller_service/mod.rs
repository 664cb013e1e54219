//! The controller's IPC endpoint: relays the request of a client to the node that answers it, and the answer back. It keeps no
//! state, because each message names its client.

use base::NodeId;
use controller::message::{response, response_as};
use pacemaker_wire::own::controller::WAIT;
use xml::{Document, Element};

use crate::common::{Clients, Effects, RemoteNodes, Shared, acl};
use crate::interface::Request;

/// Status of an acknowledgement that says "an answer follows".
const INDETERMINATE: i32 = 112;
/// What tools ask of a controller.
const CLIENT_TASKS: [&str; 10] = [
    "hello",
    "ping",
    "node-info",
    "list-nodes",
    "noop",
    "lrm_delete",
    "lrm_fail",
    "lrm_refresh",
    "probe_again",
    "rm_node_cache",
];

pub(crate) fn controller_request(
    shared: &Shared,
    clients: &mut Clients,
    effects: &mut Effects,
    request: Request,
) {
    let Some(message) = &request.message else {
        clients.acknowledge(&request, base::ExitCode::PROTOCOL.0);
        return;
    };
    let Some(client) = clients.client(request.service, request.conn) else { return };
    // A remote node must not pose as a controller.
    let is_for_peers = client.proxied.is_some()
        && !CLIENT_TASKS.contains(&message.root_element().attr("crm_task").unwrap_or(""));
    if is_for_peers || acl::may_not_command(shared, client, request.groups.as_deref(), message) {
        return refuse_command(shared, clients, effects, &request);
    }
    clients.acknowledge(&request, INDETERMINATE);
    let Some(client) = clients.client(request.service, request.conn) else { return };
    let mut message = message.clone();
    let root = message.root();
    message.set_attr(root, "crm_sys_from", &client.uuid);
    message.set_attr(root, "src", &shared.identity.name);
    let asks_for_own_node = message.attr(root, "crm_task") == Some("node-info")
        && message.attr(root, "uname").is_none()
        && matches!(message.attr(root, "id"), None | Some("0"));
    if let Some(proxied) = client.proxied.as_ref().filter(|_| asks_for_own_node) {
        message.set_attr(root, "uname", &proxied.node);
    }
    let top = message.root_element();
    let host = top.attr("crm_host_to").map(str::to_string);
    let target = match (host, top.attr("crm_sys_to")) {
        // Every node keeps an account of the nodes that are down.
        _ if top.attr("crm_task") == Some("rm_node_cache") => None,
        (Some(host), _) if !host.is_empty() => Some(host),
        (_, Some("dc")) => match shared.controller.dc_name() {
            Some(dc) => Some(dc.to_string()),
            // There is no DC: answer locally, so that the client sees the state.
            None => Some(shared.identity.name.clone()),
        },
        _ => Some(shared.identity.name.clone()),
    };
    effects.send_controller(target.as_deref(), message);
}

fn refuse_command(shared: &Shared, clients: &mut Clients, effects: &mut Effects, request: &Request) {
    let Some(message) = &request.message else { return };
    let root = message.root_element();
    let client = clients.client(request.service, request.conn);
    let (user, uuid) =
        (acl::requester(clients, request).unwrap_or(""), client.map_or("", |client| &client.uuid));
    let task = root.attr("crm_task").unwrap_or("?");
    let text = format!("Refused {task} request from {user}: denied by ACLs");
    let mut asked = message.clone();
    let top = asked.root();
    asked.set_attr(top, "crm_sys_from", uuid);
    effects.warning("pacemaker-controld", &text);
    clients.acknowledge(request, base::ExitCode::INSUFFICIENT_PRIV.0);
    // Pacemaker's own tools wait for this, whatever the acknowledgement says.
    let content = empty_history(shared);
    let answer = response_as(asked.root_element(), "lrm_invoke", &shared.identity.name, Some(&content));
    relay_response(clients, &answer);
}

/// Delivers a response to a local client, or relays it to the client's node.
pub(crate) fn relay_response(clients: &mut Clients, message: &Document) {
    let root = message.root_element();
    let client = clients.by_uuid(root.attr("crm_sys_to").unwrap_or(""));
    if let Some((service, conn)) = client.map(|client| (client.service, client.conn)) {
        clients.event(service, conn, &message.to_text());
    }
}

pub(crate) fn reply(
    shared: &Shared,
    clients: &mut Clients,
    effects: &mut Effects,
    request: Element<'_>,
    origin: &str,
    content: &Document,
) {
    let answer = response(request, origin, &shared.identity.name, Some(content));
    route_answer(shared, clients, effects, request, answer);
}

/// Replies that a resource request has completed.
pub(crate) fn reply_done(
    shared: &Shared,
    clients: &mut Clients,
    effects: &mut Effects,
    request: Element<'_>,
) {
    let content = empty_history(shared);
    let answer = response_as(request, "lrm_invoke", &shared.identity.name, Some(&content));
    route_answer(shared, clients, effects, request, answer);
}

fn route_answer(
    shared: &Shared,
    clients: &mut Clients,
    effects: &mut Effects,
    request: Element<'_>,
    answer: Document,
) {
    let host = request.attr("src").unwrap_or("").to_string();
    if host == shared.identity.name || host.is_empty() {
        relay_response(clients, &answer);
    } else {
        effects.send_controller(Some(&host), answer);
    }
}

pub(crate) fn answer_ping(
    shared: &Shared,
    clients: &mut Clients,
    effects: &mut Effects,
    request: Element<'_>,
    to: &str,
) {
    // Commands that wait for the cluster poll the DC, which would flood the log.
    if to != "dc" {
        effects
            .notice("pacemaker-controld", &format!("Current ping state: {}", shared.controller.state_name()));
    }
    let mut content = Document::new("ping_response");
    let root = content.root();
    content.set_attr(root, "crm_subsystem", to);
    content.set_attr(root, "crmd_state", shared.controller.state_name());
    content.set_attr(root, "result", "ok");
    if let Some(wait) = shared.controller.scheduling_wait() {
        WAIT.write(&mut content, &wait);
    }
    reply(shared, clients, effects, request, "handle_ping", &content);
}

pub(crate) fn answer_node_info(
    shared: &Shared,
    clients: &mut Clients,
    effects: &mut Effects,
    remotes: &dyn RemoteNodes,
    request: Element<'_>,
) {
    let id = request.attr("id").and_then(|text| text.parse::<NodeId>().ok()).filter(|id| *id != NodeId::NONE);
    let name = request.attr("uname").map(str::to_string);
    let own = id.is_none() && name.is_none();
    let wanted = id.unwrap_or(if own { shared.identity.id } else { NodeId::NONE });
    let mut content = Document::new("node");
    let root = content.root();
    content.set_attr(root, "crm_subsystem", "crmd");
    content.set_attr(root, "have-quorum", if shared.controller.is_quorate() { "true" } else { "false" });
    let found = shared.controller.peers().find(|peer| peer.id == wanted || Some(&peer.name) == name.as_ref());
    if let Some(peer) = found {
        content.set_attr(root, "id", &peer.id.to_string());
        content.set_attr(root, "uname", &peer.name);
        content.set_attr(root, "crmd", if peer.is_member() { "member" } else { "lost" });
        content.set_attr(root, "remote_node", "false");
    } else if let Some(node) =
        name.as_deref().filter(|node| remotes.is_remote_node(&shared.controller, &shared.cib, node))
    {
        let is_up = remotes.is_connected(node)
            || cib_model::remote::connection_hosts(&shared.cib, node).next().is_some();
        for (name, value) in [
            ("id", node),
            ("uname", node),
            ("crmd", if is_up { "member" } else { "lost" }),
            ("remote_node", "true"),
        ] {
            content.set_attr(root, name, value);
        }
    }
    reply(shared, clients, effects, request, "handle_node_info_request", &content);
}

pub(crate) fn answer_node_list(
    shared: &Shared,
    clients: &mut Clients,
    effects: &mut Effects,
    request: Element<'_>,
) {
    let mut content = Document::new("nodes");
    let root = content.root();
    let peers: Vec<(String, String, bool)> = shared
        .controller
        .peers()
        .filter(|peer| !peer.name.is_empty() || peer.is_member())
        .map(|peer| (peer.id.to_string(), peer.name.clone(), peer.is_member()))
        .collect();
    for (id, name, member) in peers {
        let state = if member { "member" } else { "lost" };
        content.append_with(root, "node", &[("id", &id), ("uname", &name), ("in_ccm", state)]);
    }
    reply(shared, clients, effects, request, "handle_node_list", &content);
}

/// An `<lrm>` element without resources, for a message that must have one.
pub(crate) fn empty_history(shared: &Shared) -> Document {
    let mut history = Document::new("lrm");
    let root = history.root();
    history.set_attr(root, "id", &shared.identity.id.to_string());
    history.append(root, "lrm_resources");
    history
}
