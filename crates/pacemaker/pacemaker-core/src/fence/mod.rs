//! Fencing: this node's fencer, its clients, and the daemon's own requests to it.
//!
//! `service` holds the core, `requests` the DC's fencing requests, `resources` the devices that are started and monitored as
//! resources, `probes` their probes, `devices` the configuration from the CIB, and `watchdog` self-fencing.

mod devices;
mod probes;
mod requests;
mod resources;
mod service;
mod watchdog;

use std::collections::{BTreeMap, BTreeSet};

use base::{NodeId, OpStatus};
use controller::alerts::Event;
use fencer::{Conclusion, Ended, Trust, is_fencing};
pub use service::{FenceService, Todo};
use xml::Document;

pub use crate::common::watchdog::watchdog_objection;
use crate::common::{Clients, ControllerInput, Effect, Effects, RemoteEffect, Shared};
use crate::interface::{Config, Group, Identity, Level, Output, Request};

const DAEMON: &str = "pacemaker-fenced";

/// The fencer in the daemon.
#[derive(Debug)]
pub(crate) struct Fences {
    service: FenceService,
    orders: requests::FenceRequests,
    /// Executor operations that are waiting for the fencer, by call id.
    operations: BTreeMap<i32, resources::Running>,
    probes: probes::Probes,
    last_call: i32,
    own_pid: u32,
    /// The fencing configuration last read from the CIB.
    configured: Option<String>,
    checked_version: Option<[String; 2]>,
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
            probes: probes::Probes::default(),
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

    pub fn fencer(&self) -> &fencer::Fencer {
        &self.service.core
    }

    pub fn poll_timeout(&self) -> Option<u64> {
        [self.service.core.poll_timeout(), self.orders.poll_timeout(), self.probes.poll_timeout()]
            .into_iter()
            .flatten()
            .min()
    }

    /// Another copy of the CIB may have other devices under the same epoch.
    pub fn note_replacement(&mut self) {
        self.checked_version = None;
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
        for (name, value) in [
            ("t", "stonith-ng"),
            ("st_op", op),
            ("st_callid", &self.last_call.to_string()),
            ("st_callopt", &bits.to_string()),
            ("st_timeout", &timeout_s.to_string()),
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

    pub fn handle_request(
        &mut self,
        shared: &Shared,
        clients: &mut Clients,
        request: Request,
        readable: Option<BTreeSet<String>>,
    ) {
        self.service.request(shared.now.of_fencer(), clients, request, readable);
    }

    /// Handles a fence agent's exit or failure to start.
    pub fn handle_agent_end(&mut self, shared: &Shared, run: u64, ended: Ended) {
        self.service.core.handle_agent(shared.now.of_fencer(), run, ended);
    }

    /// Handles a message from any node's fencer, including this one.
    pub fn handle_message(
        &mut self,
        shared: &Shared,
        effects: &mut Effects,
        node: NodeId,
        from: &str,
        message: Document,
    ) {
        let known = self.service.core.incarnation_of(from);
        self.service.core.handle_peer(shared.now.of_fencer(), node, from, message);
        self.has_news = true;

        if self.service.core.incarnation_of(from) != known {
            effects.tell_controller(ControllerInput::NewIncarnation(node));
        }
    }

    pub fn handle_members(&mut self, shared: &Shared, nodes: &[NodeId]) {
        self.service.core.handle_members(shared.now.of_fencer(), nodes);
        self.has_news = true;
        self.report_failures_now();
    }

    pub fn handle_isolation(&mut self) {
        self.service.core.handle_isolation();
    }

    pub fn handle_timeout(&mut self, shared: &Shared, effects: &mut Effects) {
        self.service.core.handle_timeout(shared.now.of_fencer());
        self.fence_requests_timeout(shared, effects);
    }

    /// Handles the fencer's next output; false if there is none. `runs_resources`: a resource may be active on this node.
    pub fn advance(
        &mut self,
        shared: &Shared,
        clients: &mut Clients,
        effects: &mut Effects,
        runs_resources: bool,
    ) -> bool {
        let is_configured = self.awaits_watchdog.is_none();
        if let Some((call_id, finish)) =
            self.probes.poll_result(shared.now.ms, &self.service.core, is_configured)
        {
            effects.end_operation(call_id, finish);
            return true;
        }

        match self.service.next(clients) {
            None if std::mem::take(&mut self.has_news) => self.report_fencing_targets(effects),
            None => return false,
            Some(Todo::Run(order)) => effects.output(Output::RunFenceAgent(order)),
            Some(Todo::Kill(run)) => effects.output(Output::KillFenceAgent(run)),
            Some(Todo::Interrupt(run)) => effects.output(Output::InterruptFenceAgent(run)),
            Some(Todo::Send { to, text }) => effects.ask(Effect::Send { group: Group::Fencer, to, text }),
            Some(Todo::Log(level, text)) => effects.line(DAEMON, level, &text),
            Some(Todo::Concluded(conclusion)) => {
                self.fencing_concluded(shared, effects, &conclusion, runs_resources)
            }
            Some(Todo::Answered { client, message }) => {
                if client == self.service.own_client(requests::CLIENT) {
                    self.handle_fence_reply(shared, effects, &message);
                } else {
                    self.device_answered(shared, effects, &message);
                }
            }
            Some(Todo::EndHost) => effects.output(Output::EndHost),
            Some(Todo::AwaitsRemoteNode(node)) => effects.ask_for(&node, RemoteEffect::RequestSelfFencing),
        }
        true
    }

    fn note_fencing_requests(&mut self, effects: &mut Effects) {
        let logged = std::mem::take(&mut self.logged);
        let fencer = &self.service.core;
        for request in fencer.pending_requests() {
            self.logged.insert(request.id.to_string());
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
            effects.note_with_id(event_log::short_id(request.id), event);
        }
    }

    fn report_fencing_targets(&mut self, effects: &mut Effects) {
        self.note_fencing_requests(effects);
        let targets = self.service.core.pending_targets().map(str::to_string).collect();
        effects.tell_controller(ControllerInput::FencingTargets(targets));
    }

    /// Handles a fencing result, regardless of who requested it.
    fn fencing_concluded(
        &mut self,
        shared: &Shared,
        effects: &mut Effects,
        conclusion: &Conclusion,
        runs_resources: bool,
    ) {
        let Conclusion { target, action, outcome, client_name, originator, .. } = conclusion;
        let by = conclusion.delegate.as_deref().unwrap_or("the cluster");
        let is_success = outcome.is_success();
        effects.note_with_id(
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
        effects.line("pacemaker-controld", level, &text);
        effects.ask(Effect::Alert(Event::fencing(target, &alert_description(conclusion), outcome.legacy())));

        if !is_success || !is_fencing(action) {
            return;
        }

        // A new daemon does not prove a reboot: resources outlive a crash, and the DC may be about to start them elsewhere.
        let is_own = target.eq_ignore_ascii_case(&shared.identity.name);
        if is_own && (!conclusion.is_outdated || runs_resources) {
            handle_own_fencing(shared, effects, by, conclusion.is_survived);
        } else if conclusion.is_outdated {
            effects.tell_controller(ControllerInput::LateFencing(target.clone()));
        } else {
            effects.ask(Effect::Fenced(target.clone()));
        }
    }
}

/// Local resources may also be running elsewhere. Self-fences if the configuration asks for it.
pub(crate) fn self_fence_if_configured(shared: &Shared, effects: &mut Effects) {
    if shared.options().get("fencing-reaction").is_some_and(|how| how.eq_ignore_ascii_case("panic")) {
        effects.output(Output::EndHost);
    }
}

/// This node was reported as fenced. The others are taking over its resources, so they must stop here immediately.
fn handle_own_fencing(shared: &Shared, effects: &mut Effects, by: &str, is_survived: bool) {
    let advice = if by == fencer::MANUAL_DELEGATE {
        "An administrator confirmed that this node was off. Check its data"
    } else if is_survived {
        "Check that the fence device really powers off this node"
    } else {
        "It is not known whether the fence device has rebooted this node. Check its uptime"
    };
    let text = format!(
        "We were allegedly just fenced by {by}, but are still running: stopping local resources \
             and exiting, because other nodes will recover them. {advice}, then run: pcs cluster start"
    );
    effects.error("pacemaker-controld", &text);
    self_fence_if_configured(shared, effects);
    effects.output(Output::Part { is_asked: false });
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
