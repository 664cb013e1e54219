//! Messages between controllers and requests of clients to the controller.

use base::NodeId;
use cib::{Operation as CibOperation, options};
use cib_model::nvset::{NvPair, SetKind, append_pair, pairs_below};
use controller::OperationResult;
use controller::message::{body, response, response_as};
use pacemaker_wire::own::controller::WAIT;
use xml::{Document, Element};

use crate::acl;
use crate::clients::Request;
use crate::history::History;
use crate::shared::{Shared, env};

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

pub(crate) fn controller_request(shared: &mut Shared, request: Request) {
    let Some(message) = &request.message else {
        shared.clients.acknowledge(&request, base::ExitCode::PROTOCOL.0);
        return;
    };
    let Some(client) = shared.clients.client(request.service, request.conn) else { return };
    // A remote node must not pose as a controller.
    let is_for_peers = client.proxied.is_some()
        && !CLIENT_TASKS.contains(&message.root_element().attr("crm_task").unwrap_or(""));
    if is_for_peers || acl::may_not_command(shared, client, request.groups.as_deref(), message) {
        return refuse_command(shared, &request);
    }
    shared.clients.acknowledge(&request, INDETERMINATE);
    let Some(client) = shared.clients.client(request.service, request.conn) else { return };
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
    shared.outbox.send_controller(target.as_deref(), message);
}

fn refuse_command(shared: &mut Shared, request: &Request) {
    let Some(message) = &request.message else { return };
    let root = message.root_element();
    let client = shared.clients.client(request.service, request.conn);
    let (user, uuid) =
        (acl::requester(shared, request).unwrap_or(""), client.map_or("", |client| &client.uuid));
    let task = root.attr("crm_task").unwrap_or("?");
    let text = format!("Refused {task} request from {user}: denied by ACLs");
    let mut asked = message.clone();
    let top = asked.root();
    asked.set_attr(top, "crm_sys_from", uuid);
    shared.log.warning("pacemaker-controld", &text);
    shared.clients.acknowledge(request, base::ExitCode::INSUFFICIENT_PRIV.0);
    // Pacemaker's own tools wait for this, whatever the acknowledgement says.
    let content = History::new(shared.identity.id).to_xml();
    let answer = response_as(asked.root_element(), "lrm_invoke", &shared.identity.name, Some(&content));
    relay_response(shared, &answer);
}

/// Delivers a response to a local client, or relays it to the client's node.
pub(crate) fn relay_response(shared: &mut Shared, message: &Document) {
    let root = message.root_element();
    let client = shared.clients.by_uuid(root.attr("crm_sys_to").unwrap_or(""));
    if let Some((service, conn)) = client.map(|client| (client.service, client.conn)) {
        shared.clients.event(service, conn, &message.to_text());
    }
}

pub(crate) fn reply(shared: &mut Shared, request: Element<'_>, origin: &str, content: &Document) {
    let answer = response(request, origin, &shared.identity.name, Some(content));
    route_answer(shared, request, answer);
}

/// Replies that a resource request has completed.
pub(crate) fn reply_done(shared: &mut Shared, request: Element<'_>) {
    let content = History::new(shared.identity.id).to_xml();
    let answer = response_as(request, "lrm_invoke", &shared.identity.name, Some(&content));
    route_answer(shared, request, answer);
}

fn route_answer(shared: &mut Shared, request: Element<'_>, answer: Document) {
    let host = request.attr("src").unwrap_or("").to_string();
    if host == shared.identity.name || host.is_empty() {
        relay_response(shared, &answer);
    } else {
        shared.outbox.send_controller(Some(&host), answer);
    }
}

pub(crate) fn answer_ping(shared: &mut Shared, request: Element<'_>, to: &str) {
    // Commands that wait for the cluster poll the DC, which would flood the log.
    if to != "dc" {
        shared
            .log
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
    reply(shared, request, "handle_ping", &content);
}

pub(crate) fn answer_node_info(shared: &mut Shared, request: Element<'_>) {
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
    } else if let Some(node) = name.as_deref().filter(|node| shared.is_remote_node(node)) {
        let is_up = shared.remotes.is_connected(node)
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
    reply(shared, request, "handle_node_info_request", &content);
}

pub(crate) fn answer_node_list(shared: &mut Shared, request: Element<'_>) {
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
    reply(shared, request, "handle_node_list", &content);
}

/// Handles results that are sent directly to the DC, bypassing the CIB.
pub(crate) fn direct_results(shared: &mut Shared, message: Element<'_>) {
    let Some(content) = body(message) else { return };
    for op in content.descendants().filter(|element| element.name() == "lrm_rsc_op") {
        let resource = op.parent().and_then(|parent| parent.attr("id")).unwrap_or("");
        if let Some(result) = OperationResult::read(op, resource, op.attr("on_node").unwrap_or("")) {
            shared.controller.handle_result(&env!(shared), &result);
        }
    }
    shared.controller.handle_timeout(&env!(shared));
}

/// Applies the `PCMK_node_start_state` of a remote node, or else of this one.
pub(crate) fn apply_start_state(shared: &mut Shared, remote: Option<&str>, state: &str) {
    let standby = match state {
        "standby" => "on",
        "online" => "off",
        "default" => return,
        other => {
            let text = format!(
                "Ignoring PCMK_node_start_state={other}: valid values are standby, online and default"
            );
            return shared.log.warning("pacemaker-controld", &text);
        }
    };
    let node = remote.unwrap_or(&shared.identity.name);
    let text = format!("{node} joins with standby={standby}, as set by PCMK_node_start_state");
    shared.log.notice("pacemaker-controld", &text);
    set_node_attribute(shared, remote, "standby", Some(standby));
}

/// Sets a permanent attribute of a remote node, or else of this one, or removes it.
pub(crate) fn set_node_attribute(shared: &mut Shared, remote: Option<&str>, name: &str, value: Option<&str>) {
    let id = remote.map_or_else(|| shared.identity.id.to_string(), str::to_string);
    let known =
        shared.cib.root_element().path(&["configuration", "nodes"]).and_then(|nodes| nodes.find_id(&id));
    let pair = known.into_iter().flat_map(pairs_below).find(|pair| pair.is_named(name));
    if (value.is_none() || remote.is_some()) && pair.and_then(NvPair::value) == value {
        return;
    }
    let ids = pair.and_then(|pair| Some((pair.set()?.id()?.to_string(), pair.id()?.to_string())));
    let (set, pair) = ids.unwrap_or_else(|| (format!("nodes-{id}"), format!("nodes-{id}-{name}")));
    let Some(value) = value else {
        let mut gone = Document::new(NvPair::ELEMENT);
        let root = gone.root();
        gone.set_attr(root, "id", &pair);
        return shared.outbox.write_cib(CibOperation::Delete, "nodes", options::QUORUM_OVERRIDE, Some(&gone));
    };
    let mut nodes = Document::new("nodes");
    let root = nodes.root();
    let node =
        nodes.append_with(root, "node", &[("id", &id), ("uname", remote.unwrap_or(&shared.identity.name))]);
    if remote.is_some() {
        nodes.set_attr(node, "type", "remote");
    }
    let set = nodes.append_with(node, SetKind::Instance.element(), &[("id", &set)]);
    append_pair(&mut nodes, set, &pair, name, value);
    let bits = options::CAN_CREATE | options::QUORUM_OVERRIDE;
    shared.outbox.write_cib(CibOperation::Modify, "nodes", bits, Some(&nodes));
}
