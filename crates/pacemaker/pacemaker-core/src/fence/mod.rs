//! Fencing: this node's fencer, its clients, and the daemon's own requests to it.
//!
//! `service` holds the core, `requests` the DC's fencing requests, `resources` the devices that are started and monitored as
//! resources, `devices` the configuration from the CIB, and `watchdog` self-fencing.

mod devices;
mod requests;
mod resources;
mod service;
mod watchdog;

use std::collections::{BTreeMap, BTreeSet};

use base::{NodeId, OpStatus};
use controller::Env;
use controller::alerts::Event;
use fencer::{Conclusion, Ended, Trust, is_fencing};
pub use service::{FenceService, Todo};
pub use watchdog::watchdog_objection;
use xml::Document;

use crate::clients::Request;
use crate::core::{Config, Identity, Now, Pacemaker, env};
use crate::output::{Group, Level, Output};

const DAEMON: &str = "pacemaker-fenced";

/// The fencer in the daemon.
#[derive(Debug)]
pub(crate) struct Fences {
    pub service: FenceService,
    orders: requests::FenceRequests,
    /// Executor operations that are waiting for the fencer, by call id.
    operations: BTreeMap<i32, resources::Running>,
    last_call: i32,
    own_pid: u32,
    /// The fencing configuration last read from the CIB.
    configured: Option<String>,
    pub checked_version: Option<[String; 2]>,
    /// The configuration that waits for the watchdog check before it is passed to the fencer.
    awaits_watchdog: Option<Document>,
    /// Why this node would not reset itself in time, and whether that was written into the CIB.
    objection: Option<&'static str>,
    is_objection_published: bool,
    /// Pending operations may have begun or ended since the controller was last told.
    has_news: bool,
    /// The ids of the pending operations that are in the event log.
    logged: BTreeSet<String>,
}

impl Fences {
    pub fn new(identity: &Identity, config: &Config) -> Fences {
        Fences {
            service: FenceService::new(identity, &config.uuid, config.pid, config.seed),
            orders: requests::FenceRequests::default(),
            operations: BTreeMap::new(),
            last_call: 0,
            own_pid: config.pid,
            configured: None,
            checked_version: None,
            awaits_watchdog: None,
            objection: None,
            is_objection_published: true,
            has_news: false,
            logged: BTreeSet::new(),
        }
    }

    pub fn poll_timeout(&self) -> Option<u64> {
        [self.service.core.poll_timeout(), self.orders.poll_timeout()].into_iter().flatten().min()
    }

    /// Sends a request to the fencer as a client.
    fn ask(
        &mut self,
        now: fencer::Now,
        who: &str,
        op: &str,
        bits: u32,
        timeout_s: i64,
        data: &Document,
    ) -> i32 {
        self.last_call = self.last_call.checked_add(1).unwrap_or(1);
        let mut message = Document::new("stonith_command");
        let root = message.root();
        let (call, bits, timeout) = (self.last_call.to_string(), bits.to_string(), timeout_s.to_string());
        for (name, value) in [
            ("t", "stonith-ng"),
            ("st_op", op),
            ("st_callid", &call),
            ("st_callopt", &bits),
            ("st_timeout", &timeout),
            ("st_delay", data.root_element().attr("st_delay").unwrap_or("0")),
        ] {
            message.set_attr(root, name, value);
        }
        let wrapper = message.append(root, "st_calldata");
        message.import(wrapper, data, data.root());
        let client = self.service.own_client(who);
        let name = format!("{who}.{}", self.own_pid);
        self.service.core.handle_client(now, &client, &name, Trust::Full, message);
        self.last_call
    }
}

impl Pacemaker {
    pub(crate) fn fencer_request(&mut self, request: Request) {
        let readable = self.readable_resources(&request);
        self.fences.service.request(self.now.of_fencer(), &mut self.clients, request, readable);
    }

    /// Handles a fence agent's exit or failure to start.
    pub(crate) fn handle_fence_agent_end(&mut self, now: Now, run: u64, ended: Ended) {
        self.begin(now);
        self.fences.service.core.handle_agent(now.of_fencer(), run, ended);
    }

    /// Handles a message from any node's fencer, including this one.
    pub(crate) fn fencer_message(&mut self, node: NodeId, from: &str, message: Document) {
        self.fences.service.core.handle_peer(self.now.of_fencer(), node, from, message);
        self.fences.has_news = true;
    }

    pub(crate) fn fencer_members(&mut self, nodes: &[NodeId]) {
        self.fences.service.core.handle_members(self.now.of_fencer(), nodes);
        self.fences.has_news = true;
        self.report_failures_now();
    }

    pub(crate) fn fences_timeout(&mut self, now_ms: u64) {
        self.fences.service.core.handle_timeout(self.now.of_fencer());
        self.fence_requests_timeout(now_ms);
    }

    /// Handles the fencer's next output; false if there is none.
    pub(crate) fn fencer_output(&mut self) -> bool {
        match self.fences.service.next(&mut self.clients) {
            None if std::mem::take(&mut self.fences.has_news) => self.report_fencing_targets(),
            None => return false,
            Some(Todo::Run(order)) => self.outputs.push_back(Output::RunFenceAgent(order)),
            Some(Todo::Kill(run)) => self.outputs.push_back(Output::KillFenceAgent(run)),
            Some(Todo::Send { to, text }) => self.send(Group::Fencer, to.as_deref(), text),
            Some(Todo::Log(level, text)) => self.log.line(DAEMON, level, &text),
            Some(Todo::Concluded(conclusion)) => self.fencing_concluded(&conclusion),
            Some(Todo::Answered { client, message }) => {
                if client == self.fences.service.own_client(requests::CLIENT) {
                    self.handle_fence_reply(&message);
                } else {
                    self.device_answered(&message);
                }
            }
            Some(Todo::EndHost) => self.outputs.push_back(Output::EndHost),
            Some(Todo::AwaitsRemoteNode(node)) => self.request_remote_self_fencing(&node),
        }
        true
    }

    fn note_fencing_requests(&mut self) {
        let (logged, fencer) = (std::mem::take(&mut self.fences.logged), &self.fences.service.core);
        let mut events = Vec::new();
        for request in fencer.pending_requests() {
            self.fences.logged.insert(request.id.to_string());
            if logged.contains(request.id) {
                continue;
            }
            let event = event_log::Event::FencingRequested {
                node: request.target.into(),
                action: request.action.into(),
                client: request.requester.client.clone(),
                origin: request.requester.node.clone(),
                user: request.requester.user.clone(),
                is_member: fencer.is_member(request.target),
            };
            events.push((event_log::short_id(request.id), event));
        }
        for (id, event) in events {
            self.note_with_id(id, event);
        }
    }

    fn report_fencing_targets(&mut self) {
        self.note_fencing_requests();
        let targets = self.fences.service.core.pending_targets().map(str::to_string).collect();
        self.controller.handle_fencing_targets(&env!(self), &targets);
    }

    /// Handles a fencing result, regardless of who requested it.
    fn fencing_concluded(&mut self, conclusion: &Conclusion) {
        let Conclusion { target, action, outcome, client_name, originator, .. } = conclusion;
        let by = conclusion.delegate.as_deref().unwrap_or("the cluster");
        let is_success = outcome.is_success();
        self.note_with_id(
            event_log::short_id(&conclusion.id),
            event_log::Event::Fenced {
                node: target.clone(),
                action: action.clone(),
                by: by.to_string(),
                failure: (!is_success).then(|| outcome.text()),
            },
        );
        let what = match (is_fencing(action), is_success) {
            (true, true) => "was terminated",
            (true, false) => "was not terminated",
            (false, true) => "was unfenced",
            (false, false) => "was not unfenced",
        };
        let text = format!(
            "Peer {target} {what} ({action}) by {by} on behalf of {client_name}@{originator}: {}",
            outcome.text()
        );
        let level = if is_success { Level::Notice } else { Level::Warning };
        self.log.line("pacemaker-controld", level, &text);
        self.alert(&Event::fencing(target, &alert_description(conclusion), outcome.legacy()));

        if !is_success || !is_fencing(action) || conclusion.is_outdated {
            return;
        }
        if target.eq_ignore_ascii_case(&self.identity.name) {
            return self.handle_own_fencing(by);
        }
        let known = self.controller.peers().find(|peer| peer.name.eq_ignore_ascii_case(target));
        let remote = || self.is_remote_node(target).then(|| target.clone());
        let Some(target) = known.map(|peer| peer.name.clone()).or_else(remote) else { return };
        self.remote_node_fenced(&target);
        self.controller.handle_node_fenced(&env!(self), &target);
        self.confirm_fence_requests(&target);
    }

    /// This node was reported as fenced. The others are taking over its resources, so they must stop here immediately.
    fn handle_own_fencing(&mut self, by: &str) {
        let text = format!(
            "We were allegedly just fenced by {by}, but are still running: stopping local resources \
             and exiting, because other nodes will recover them. Check that the fence device really \
             powers off this node, then run: pcs cluster start"
        );
        self.log.error("pacemaker-controld", &text);
        self.self_fence_if_configured();
        self.outputs.push_back(Output::Part { is_asked: false });
    }

    /// Local resources may also be running elsewhere. Self-fences if the configuration asks for it.
    pub(crate) fn self_fence_if_configured(&mut self) {
        if self.options().get("fencing-reaction").is_some_and(|how| how.eq_ignore_ascii_case("panic")) {
            self.outputs.push_back(Output::EndHost);
        }
    }
}

/// `CRM_alert_desc` of a fencing, in the form that alert agents parse.
fn alert_description(conclusion: &Conclusion) -> String {
    let Conclusion { id, target, action, outcome, client_name, originator, .. } = conclusion;
    let by = conclusion.delegate.as_deref().unwrap_or("the cluster");
    let status = match outcome.status {
        _ if outcome.is_success() => "OK",
        OpStatus::Done => OpStatus::Error.text(),
        status => status.text(),
    };
    let reason = outcome.reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
    format!(
        "Operation {action} of {target} by {by} for {client_name}@{originator}: {status}{reason} (ref={id})"
    )
}
