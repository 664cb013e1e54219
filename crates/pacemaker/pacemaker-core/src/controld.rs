//! Messages between controllers and requests of clients to the controller.

use pacemaker_wire::own::controller::{SELF_FENCE,SUPERVISOR_RESTARTED,WAIT};
use base::NodeId;
use cib::{Operation as CibOperation, options};
use cib_model::nvset::{NvPair, SetKind, append_pair, pairs_below};
use controller::message::{body, response, response_as};
use controller::{Env, LocalState, OperationResult};
use xml::{Document, Element};

use crate::clients::Request;
use crate::core::{Pacemaker, env};
use crate::history::History;
use crate::output::Group;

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

impl Pacemaker {
    /// Sends to one node's controller or to all. Messages to this node bypass Corosync.
    pub(crate) fn send_controller(&mut self, host: Option<&str>, message: Document) {
        if host == Some(self.identity.name.as_str()) {
            self.loopback.push_back(message);
        } else {
            self.send(Group::Controller, host, message.to_text());
        }
    }

    pub(crate) fn controller_request(&mut self, request: Request) {
        let Some(message) = &request.message else {
            self.clients.acknowledge(&request, base::ExitCode::PROTOCOL.0);
            return;
        };
        let Some(client) = self.clients.client(request.service, request.conn) else { return };
        // A remote node must not pose as a controller.
        let is_for_peers = client.proxied.is_some()
            && !CLIENT_TASKS.contains(&message.root_element().attr("crm_task").unwrap_or(""));
        if is_for_peers || self.may_not_command(client, request.groups.as_deref(), message) {
            return self.refuse_command(&request);
        }
        self.clients.acknowledge(&request, INDETERMINATE);
        let Some(client) = self.clients.client(request.service, request.conn) else { return };
        let mut message = message.clone();
        let root = message.root();
        message.set_attr(root, "crm_sys_from", &client.uuid);
        message.set_attr(root, "src", &self.identity.name);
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
            (_, Some("dc")) => match self.controller.dc_name() {
                Some(dc) => Some(dc.to_string()),
                // There is no DC: answer locally, so that the client sees the state.
                None => Some(self.identity.name.clone()),
            },
            _ => Some(self.identity.name.clone()),
        };
        self.send_controller(target.as_deref(), message);
    }

    fn refuse_command(&mut self, request: &Request) {
        let Some(message) = &request.message else { return };
        let root = message.root_element();
        let client = self.clients.client(request.service, request.conn);
        let (user, uuid) = (self.requester(request).unwrap_or(""), client.map_or("", |client| &client.uuid));
        let task = root.attr("crm_task").unwrap_or("?");
        let text = format!("Refused {task} request from {user}: denied by ACLs");
        let mut asked = message.clone();
        let top = asked.root();
        asked.set_attr(top, "crm_sys_from", uuid);
        self.log.warning("pacemaker-controld", &text);
        self.clients.acknowledge(request, base::ExitCode::INSUFFICIENT_PRIV.0);
        // Pacemaker's own tools wait for this, whatever the acknowledgement says.
        let content = History::new(self.identity.id).to_xml();
        let answer = response_as(asked.root_element(), "lrm_invoke", &self.identity.name, Some(&content));
        self.relay_response(&answer);
    }

    /// Handles a message from any controller, including this node's.
    pub(crate) fn controller_message(&mut self, node: NodeId, from: &str, mut message: Document) {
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
            self.relay_response(&message);
            return;
        }
        match (task.as_str(), to) {
            // Upstream broadcasts a request for the DC.
            ("ping", "dc")
                if node != self.identity.id
                    && root.attr("crm_host_to").is_none()
                    && !self.controller.is_dc() => {}
            ("clear_failcount", _) => self.clear_failures(root),
            ("lrm_invoke", "tengine") => self.direct_results(root),
            ("lrm_invoke", _) => {
                if let Some(op) = body(root) {
                    self.invoke(op);
                }
            }
            ("ping", to) => self.answer_ping(root, to),
            ("node-info", _) => self.answer_node_info(root),
            ("list-nodes", _) => self.answer_node_list(root),
            ("lrm_delete", _) => self.delete_history(root),
            ("lrm_fail", _) => self.fail_resource(root),
            ("probe_again", _) => self.probe_again(root),
            ("remote_state", _) => self.with_remotes(|remotes, cx| remotes.handle_announcement(cx, root)),
            (SELF_FENCE, _) => {
                self.with_remotes(|remotes, cx| remotes.self_fence(cx, root))
            }
            ("maintenance_nodes", _) => self.with_remotes(|remotes, cx| remotes.set_maintenance(cx, root)),
            ("noop", _) if SUPERVISOR_RESTARTED.is_in(root) => {
                self.note_supervisor_restart(from, root.attr("reference").unwrap_or_default())
            }
            ("lrm_refresh", _) => {}
            // A client must not pose as the DC, which sends its account this way.
            ("noop", _) if root.attr("crm_sys_from") != Some("crmd") => {}
            _ => {
                let local = if task == "join_ack_nack" {
                    self.join_as_asked();
                    if self.has_corosync() {
                        self.release_results();
                    }
                    LocalState::new(self.local.history.to_xml(), self.executor.unfinished(self.now.ms))
                } else {
                    LocalState::new(History::new(self.identity.id).to_xml(), std::iter::empty())
                };
                self.controller.handle_message(&env!(self), node, from, &message, &local);
            }
        }
    }

    /// Delivers a response to a local client, or relays it to the client's node.
    fn relay_response(&mut self, message: &Document) {
        let root = message.root_element();
        let client = self.clients.by_uuid(root.attr("crm_sys_to").unwrap_or(""));
        if let Some((service, conn)) = client.map(|client| (client.service, client.conn)) {
            self.clients.event(service, conn, &message.to_text());
        }
    }

    fn reply(&mut self, request: Element<'_>, origin: &str, content: &Document) {
        let answer = response(request, origin, &self.identity.name, Some(content));
        self.route_answer(request, answer);
    }

    /// Replies that a resource request has completed.
    fn reply_done(&mut self, request: Element<'_>) {
        let content = History::new(self.identity.id).to_xml();
        let answer = response_as(request, "lrm_invoke", &self.identity.name, Some(&content));
        self.route_answer(request, answer);
    }

    fn route_answer(&mut self, request: Element<'_>, answer: Document) {
        let host = request.attr("src").unwrap_or("").to_string();
        if host == self.identity.name || host.is_empty() {
            self.relay_response(&answer);
        } else {
            self.send_controller(Some(&host), answer);
        }
    }

    fn answer_ping(&mut self, request: Element<'_>, to: &str) {
        // Commands that wait for the cluster poll the DC, which would flood the log.
        if to != "dc" {
            self.log.notice(
                "pacemaker-controld",
                &format!("Current ping state: {}", self.controller.state_name()),
            );
        }
        let mut content = Document::new("ping_response");
        let root = content.root();
        content.set_attr(root, "crm_subsystem", to);
        content.set_attr(root, "crmd_state", self.controller.state_name());
        content.set_attr(root, "result", "ok");
        if let Some(wait) = self.controller.scheduling_wait() {
            WAIT.write(&mut content, &wait);
        }
        self.reply(request, "handle_ping", &content);
    }

    fn answer_node_info(&mut self, request: Element<'_>) {
        let id =
            request.attr("id").and_then(|text| text.parse::<NodeId>().ok()).filter(|id| *id != NodeId::NONE);
        let name = request.attr("uname").map(str::to_string);
        let own = id.is_none() && name.is_none();
        let wanted = id.unwrap_or(if own { self.identity.id } else { NodeId::NONE });
        let mut content = Document::new("node");
        let root = content.root();
        content.set_attr(root, "crm_subsystem", "crmd");
        content.set_attr(root, "have-quorum", if self.controller.is_quorate() { "true" } else { "false" });
        let found =
            self.controller.peers().find(|peer| peer.id == wanted || Some(&peer.name) == name.as_ref());
        if let Some(peer) = found {
            content.set_attr(root, "id", &peer.id.to_string());
            content.set_attr(root, "uname", &peer.name);
            content.set_attr(root, "crmd", if peer.is_member() { "member" } else { "lost" });
            content.set_attr(root, "remote_node", "false");
        } else if let Some(node) = name.as_deref().filter(|node| self.is_remote_node(node)) {
            let is_up = self.remotes.is_connected(node)
                || cib_model::remote::connection_hosts(&self.cib, node).next().is_some();
            for (name, value) in [
                ("id", node),
                ("uname", node),
                ("crmd", if is_up { "member" } else { "lost" }),
                ("remote_node", "true"),
            ] {
                content.set_attr(root, name, value);
            }
        }
        self.reply(request, "handle_node_info_request", &content);
    }

    fn answer_node_list(&mut self, request: Element<'_>) {
        let mut content = Document::new("nodes");
        let root = content.root();
        let peers: Vec<(String, String, bool)> = self
            .controller
            .peers()
            .filter(|peer| !peer.name.is_empty() || peer.is_member())
            .map(|peer| (peer.id.to_string(), peer.name.clone(), peer.is_member()))
            .collect();
        for (id, name, member) in peers {
            let state = if member { "member" } else { "lost" };
            content.append_with(root, "node", &[("id", &id), ("uname", &name), ("in_ccm", state)]);
        }
        self.reply(request, "handle_node_list", &content);
    }

    /// Handles results that are sent directly to the DC, bypassing the CIB.
    fn direct_results(&mut self, message: Element<'_>) {
        let Some(content) = body(message) else { return };
        for op in content.descendants().filter(|element| element.name() == "lrm_rsc_op") {
            let resource = op.parent().and_then(|parent| parent.attr("id")).unwrap_or("");
            if let Some(result) = OperationResult::read(op, resource, op.attr("on_node").unwrap_or("")) {
                self.controller.handle_result(&env!(self), &result);
            }
        }
        self.controller.handle_timeout(&env!(self));
    }

    /// `crm_resource --refresh/--cleanup`: deletes a resource's local history.
    fn delete_history(&mut self, message: Element<'_>) {
        let Some(op) = body(message) else { return };
        let Some(resource) = op.child("primitive").and_then(|p| p.attr("id")).map(str::to_string) else {
            return;
        };
        if op.attr("mode") != Some("cib") {
            self.refresh(self.remote_target(op), &resource);
        } else if let Some(node) = op.attr("on_node").filter(|node| *node != self.identity.name) {
            self.controller.lift_lock(node, &resource);
        } else {
            self.forget_history(None, &resource);
        }
        self.reply_done(message);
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
        self.pretend_failure(op);
        self.reply_done(message);
    }

    /// `crm_resource --refresh` of everything: forgets all results of a remote node, or of this node and its remote nodes.
    fn probe_again(&mut self, message: Element<'_>) {
        let nodes: Vec<Option<String>> = match body(message).and_then(|data| self.remote_target(data)) {
            Some(node) => vec![Some(node.to_string())],
            None => self.remotes.connected().into_iter().map(Some).chain([None]).collect(),
        };
        for remote in nodes.iter().map(Option::as_deref) {
            let ids: Vec<String> =
                self.resources_of(remote).history.resources().map(str::to_string).collect();
            ids.iter().for_each(|id| self.refresh(remote, id));
        }
        let reply = History::new(self.identity.id).to_xml();
        self.reply(message, "handle_reprobe_op", &reply);
    }

    /// `PCMK_node_start_state`: forces a newly started node to join in standby or online.
    fn join_as_asked(&mut self) {
        if std::mem::replace(&mut self.has_joined, true) {
            return;
        }
        if let Some(state) = self.config.start_state.clone() {
            self.apply_start_state(None, &state);
        }
    }

    /// Applies the `PCMK_node_start_state` of a remote node, or else of this one.
    pub(crate) fn apply_start_state(&mut self, remote: Option<&str>, state: &str) {
        let standby = match state {
            "standby" => "on",
            "online" => "off",
            "default" => return,
            other => {
                let text = format!(
                    "Ignoring PCMK_node_start_state={other}: valid values are standby, online and default"
                );
                return self.log.warning("pacemaker-controld", &text);
            }
        };
        let node = remote.unwrap_or(&self.identity.name);
        let text = format!("{node} joins with standby={standby}, as set by PCMK_node_start_state");
        self.log.notice("pacemaker-controld", &text);
        self.set_node_attribute(remote, "standby", Some(standby));
    }

    /// Sets a permanent attribute of a remote node, or else of this one, or removes it.
    pub(crate) fn set_node_attribute(&mut self, remote: Option<&str>, name: &str, value: Option<&str>) {
        let id = remote.map_or_else(|| self.identity.id.to_string(), str::to_string);
        let known =
            self.cib.root_element().path(&["configuration", "nodes"]).and_then(|nodes| nodes.find_id(&id));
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
            return self.write_cib(CibOperation::Delete, "nodes", options::QUORUM_OVERRIDE, Some(&gone));
        };
        let mut nodes = Document::new("nodes");
        let root = nodes.root();
        let node =
            nodes.append_with(root, "node", &[("id", &id), ("uname", remote.unwrap_or(&self.identity.name))]);
        if remote.is_some() {
            nodes.set_attr(node, "type", "remote");
        }
        let set = nodes.append_with(node, SetKind::Instance.element(), &[("id", &set)]);
        append_pair(&mut nodes, set, &pair, name, value);
        let bits = options::CAN_CREATE | options::QUORUM_OVERRIDE;
        self.write_cib(CibOperation::Modify, "nodes", bits, Some(&nodes));
    }
}
