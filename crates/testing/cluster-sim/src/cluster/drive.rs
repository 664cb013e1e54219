//! The simulated Pacemaker daemon around the core: feeds it events, performs its actions, and models the disk and the
//! clients.

use std::time::Duration;

use base::NodeId;
use base::iso8601::Zone;
use controller::Age;
use pacemaker_core::recording::Origin;
use pacemaker_core::{Config, Group, Identity, Input, Level, Now, Output, Pacemaker, Request, Service};
use xml::Document;

use super::configuration::{fence_order, name, option, refresh_order, set_option};
use super::recording::Tape;
use super::wire::{Event, connections, first_request, message, to_group};
use super::{Broken, Cluster, Future, Posted};
use crate::node_ids;

/// The wall clock at the start, in s.
const START_S: i64 = 1_800_000_000;
/// How soon Pacemaker retries connecting to a Corosync that is not ready.
const COROSYNC_POLL: Duration = Duration::from_millis(20);
/// How long Corosync may be down before Pacemaker stops all resources.
pub(super) const COROSYNC_WAIT: Duration = Duration::from_millis(pacemaker_core::COROSYNC_WAIT_MS);
/// How long Pacemaker may take to stop its resources on its own.
pub(super) const TIME_TO_STOP: Duration = Duration::from_secs(15);
/// The timeout and retry interval for a full disk, as in the daemon.
const DISK_TIMEOUT_MS: u64 = 5_000;
const DISK_RETRY: Duration = Duration::from_secs(1);
/// The connection of the client that makes changes.
const CLIENT: (Service, u64) = (Service::CibReadWrite, 1);
/// The connection of the agents and clients that set attributes.
const ATTRIBUTE_CLIENT: (Service, u64) = (Service::Attributes, 1);
/// The connection of the client that requests fencing.
const FENCING_CLIENT: (Service, u64) = (Service::Fencer, 1);
/// The connection of the client that refreshes resources.
const REFRESH_CLIENT: (Service, u64) = (Service::Controller, 1);
/// The request id of the queries of attributes.
const QUERY: i32 = 2;

impl Cluster {
    /// A host's wall clock, in s.
    pub(super) fn wall_s(&self, id: NodeId) -> i64 {
        let clock_s = self.hosts.get(&id).map_or(0, |host| host.clock_s);
        START_S + clock_s + i64::try_from(self.now_ms() / 1_000).unwrap_or(0)
    }

    pub(super) fn now_of(&mut self, id: NodeId) -> Now {
        let (ms, ns) = (self.now_ms(), self.ring.now.0);
        let used_ns = self.hosts.get_mut(&id).map_or(0, |host| {
            host.used_ns += 1_000;
            host.used_ns
        });
        Now {
            ms,
            wall_s: self.wall_s(id),
            wall_ns: u32::try_from(ns % 1_000_000_000).unwrap_or(0),
            age: Age { seconds: used_ns / 1_000_000_000, nanoseconds: used_ns % 1_000_000_000 },
        }
    }

    pub(super) fn node_list(&self) -> Vec<(NodeId, String)> {
        node_ids(self.nodes).map(|id| (id, if self.has_names { name(id) } else { String::new() })).collect()
    }

    /// The supervisor starts a Pacemaker daemon as soon as its Corosync accepts clients.
    pub(super) fn start_pacemaker(&mut self, id: NodeId) {
        let nodes = self.node_list();
        let is_ready = self.ring.nodes.get(&id).is_some_and(|node| node.is_settled());
        let now = self.now_of(id);
        let Some(host) = self.hosts.get_mut(&id).filter(|host| host.is_on && host.pacemaker.is_none()) else {
            return;
        };
        if !is_ready {
            return self.plan(COROSYNC_POLL, Future::PacemakerStart(id));
        }
        self.incarnations += 1;
        let life = self.incarnations;
        host.lose_pacemaker();
        host.life = life;
        let identity = Identity { id, name: name(id), cluster_name: "sim".into(), nodes };
        let config = Config {
            uuid: format!("life-{life}"),
            pid: u32::try_from(life).unwrap_or(0),
            seed: self.random.next(),
            zone: Zone::Fixed(0),
            start_state: None,
            action_limit: None,
            processors: 2,
            agents: None,
        };
        let state = cib::State { cib: cib::without_status(host.disk.cib.clone()), ..host.disk.clone() };
        if self.tapes.is_some() || super::fingerprint::is_wanted() {
            let origin =
                Origin { now, identity: &identity, config: &config, state: &state, started: &host.started };
            let previous = std::mem::replace(&mut host.tape, Tape::start(&origin));
            if let Some(tapes) = &mut self.tapes {
                tapes.push(previous);
            }
        }
        host.pacemaker = Some(Pacemaker::new(now, identity, config, state, host.started.clone()));
        for (service, conn) in [CLIENT, ATTRIBUTE_CLIENT, FENCING_CLIENT] {
            let (name, user) = ("sim".into(), "root".into());
            self.with(id, Input::Connected { service, conn, name, uid: 0, user });
        }
        self.checks.has_returned(id);
        self.tell(format!("{}: its manager starts", name(id)));
        for client in connections(life) {
            if let Some(node) = self.ring.nodes.get_mut(&id) {
                node.core.engine.handle_connect(client);
            }
            self.request(id, client, &first_request(client, life as u32));
        }
        self.restore_state(id);
        if self.watchdogs.is_some() {
            self.with(id, self.sbd_state());
        }
        self.with(id, Input::Start);
        self.with(id, Input::TwoNode(self.ring.options.quorum == crate::options::QuorumKind::TwoNode));
        self.wake(id);
    }

    fn request(&mut self, id: NodeId, client: corosync_core::Client, bytes: &bytes::Bytes) {
        let now = self.ring.now;
        let Some(node) = self.ring.nodes.get_mut(&id) else { return };
        node.core.engine.handle_request(now, client, bytes);
        if let Err(problem) = self.ring.settle(id) {
            self.fail(problem);
        }
    }

    /// Gives Pacemaker an input and performs the resulting actions.
    pub(super) fn with(&mut self, id: NodeId, input: Input) {
        self.with_undrained(id, input);
        self.drain(id);
    }

    fn drain(&mut self, id: NodeId) {
        loop {
            let Some(host) = self.hosts.get_mut(&id) else { return };
            let Some(pacemaker) = host.pacemaker.as_mut() else { return };
            let output = pacemaker.poll_output();
            host.tape.output(output.as_ref());
            let Some(output) = output else { return };
            self.carry_out(id, output);
        }
    }

    /// One iteration of Pacemaker's loop: handles the pending events, stream by stream.
    pub(super) fn turn(&mut self, id: NodeId) {
        self.note_reunion();
        self.note_tickets(id);
        if let Some(host) = self.hosts.get_mut(&id) {
            host.is_woken = false;
            host.turn_ms = self.ring.now.0 / 1_000_000;
        }
        loop {
            let Some(host) = self.hosts.get_mut(&id) else { return };
            let full: Vec<usize> = (0..host.inbox.len()).filter(|at| !host.inbox[*at].is_empty()).collect();
            let Some(stream) = self.random.pick(&full) else { break };
            for event in std::mem::take(&mut host.inbox[*stream]) {
                self.hear(id, event);
            }
        }
        self.with(id, Input::Timeout);
        while self.write_collected(id) {
            self.drain(id);
        }
        if let Some(host) = self.hosts.get_mut(&id) {
            host.next_ms = host.pacemaker.as_ref().and_then(Pacemaker::poll_timeout);
            if host.pacemaker.as_ref().is_some_and(Pacemaker::has_recorded_all_results) {
                host.results.clear();
            }
        }
    }

    /// The members that have never joined, and that the Corosync of this host has lost.
    fn silent_nodes(&self, id: NodeId) -> Vec<NodeId> {
        let pacemaker = self.hosts.get(&id).and_then(|host| host.pacemaker.as_ref());
        let Some((pacemaker, corosync)) = pacemaker.zip(self.ring.nodes.get(&id)) else { return Vec::new() };

        let mut nodes = pacemaker.controller().members_that_never_joined();
        nodes.retain(|node| corosync.core.engine.silent_nodes().contains(node));
        nodes
    }

    fn hear(&mut self, id: NodeId, event: Event) {
        match event {
            Event::Members(group, members) => {
                self.with(id, Input::Members { group, members });
            }
            Event::Quorum { members, quorate } => {
                for node in self.silent_nodes(id) {
                    self.with(id, Input::FellSilent(node));
                }
                self.with(id, Input::Membership { members, quorate });
            }
            Event::Message { group, number } => {
                let posted = usize::try_from(number).ok().and_then(|number| self.messages.get_mut(number));
                let Some(posted) =
                    posted.filter(|posted| posted.to.as_ref().is_none_or(|to| *to == name(id)))
                else {
                    return;
                };
                if posted.content.is_none() {
                    posted.content = Document::parse(&posted.text).ok();
                    posted.text = String::new();
                }
                let from = posted.from;
                if group == Group::Controller {
                    self.busy_until = self.busy_until.max(self.ring.now).after(self.reading);
                }
                let Some(content) = posted.content.clone() else {
                    return self.fail(format!("a message of {} is not XML", name(from)));
                };
                self.with(id, Input::Message { group, node: from, from: name(from), content });
            }
        }
    }

    fn carry_out(&mut self, id: NodeId, output: Output) {
        let life = self.hosts.get(&id).map_or(0, |host| host.life);
        match output {
            Output::Log(line) => self.log(id, line.level, &line.text),
            Output::Answer(answer)
                if answer.service == Service::Attributes && answer.request == Some(QUERY) =>
            {
                let answer = Document::parse(&answer.text).ok();
                let mut elements = answer.iter().flat_map(|answer| answer.root_element().descendants());
                self.queried = elements.find_map(|element| element.attr("attr_value")).map(str::to_string);
            }
            Output::Answer(answer) => self.answered(id, &answer.text),
            Output::Send { group, to, text } => self.send(id, group, to, text),
            Output::Run { call_id, operation } => self.run_agent(id, call_id, operation),
            Output::Kill { call_id } => {
                let after = self.random.micros(100, 2_000);
                self.plan(after, Future::OperationKilled { host: id, life, call: call_id });
            }
            Output::StatAgent(agent) => {
                self.with_undrained(id, Input::AgentFile { agent, stamp: None });
            }
            Output::Remember { resource, start } => {
                let Some(host) = self.hosts.get_mut(&id) else { return };
                match start {
                    Some(start) => host.started.insert(resource, start),
                    None => host.started.remove(&resource),
                };
            }
            Output::SaveResource { resource, saved } => {
                let Some(host) = self.hosts.get_mut(&id) else { return };
                match saved {
                    Some(saved) => host.resources.insert(resource, saved),
                    None => host.resources.remove(&resource),
                };
            }
            Output::SaveStatus(saved) => {
                if let Some(host) = self.hosts.get_mut(&id) {
                    host.status = saved;
                }
            }
            Output::SaveAttributes(saved) => {
                if let Some(host) = self.hosts.get_mut(&id) {
                    host.attributes = saved;
                }
            }
            Output::RunFenceAgent(order) => self.run_fence_agent(id, order),
            Output::KillFenceAgent(run) => self.kill_fence_agent(id, run),
            // The simulated agents ignore the signal.
            Output::InterruptFenceAgent(_) => {}
            Output::CheckWatchdog => self.with_undrained(id, self.sbd_state()),
            Output::Dial { link, server, .. } => self.dial(id, life, link, &server),
            Output::SendRemote { link, text } => self.send_to_remote(life, link, Some(text)),
            Output::CloseLink(link) => self.send_to_remote(life, link, None),
            Output::Keep(lost) => self.checks.discarded.push(lost.ours),
            Output::Alert { .. } | Output::Announce(_) => {}
            Output::Note(entry) => {
                if let Some(logs) = &mut self.event_logs {
                    logs.entries.entry(id).or_default().push(entry);
                }
            }
            Output::Schedule { id: number, cib, now_s } => {
                let after = self.random.micros(500, 30_000);
                let cib = Box::new(cib);
                self.plan(after, Future::Decision { host: id, life, id: number, cib, now_s });
            }
            Output::Save { number, state } => self.save(id, number, state),
            Output::EndHost if self.watchdogs.is_some() => self.reset(id, "it fences itself"),
            Output::EndHost if self.script.is_some() => {
                self.tell(format!("{} ends its host", name(id)));
                self.lose_power(id);
            }
            Output::EndHost => self.fail(format!("{} ends its host, and nobody asked for that", name(id))),
            Output::Part { .. } => self.part(id, true),
            Output::Leave => self.manager_left(id),
        }
    }

    /// An answer that is given while other actions of Pacemaker are pending.
    fn with_undrained(&mut self, id: NodeId, input: Input) {
        let now = self.now_of(id);
        let Some(host) = self.hosts.get_mut(&id) else { return };
        if let Some(pacemaker) = &mut host.pacemaker {
            host.tape.input(now, &input);
            pacemaker.handle(now, input);
        }
    }

    fn write_collected(&mut self, id: NodeId) -> bool {
        let now = self.now_of(id);
        let Some(host) = self.hosts.get_mut(&id) else { return false };
        let has_written = host.pacemaker.as_mut().is_some_and(|pacemaker| pacemaker.write_collected(now));
        if has_written {
            host.tape.input(now, &Input::Collected);
        }
        has_written
    }

    fn log(&mut self, id: NodeId, level: Level, text: &str) {
        if text.starts_with("BROKEN") && self.broken.is_some_and(Broken::is_refused) {
            self.checks.refused += 1;
        } else if text.starts_with("BROKEN") {
            self.fail(format!("{}: {text}", name(id)));
        }
        if text.contains("may not have been written to disk") {
            self.checks.next_answer_is_unsure = true;
        }
        if text.contains("possibly still active") {
            self.checks.left_behind.insert(id, text.to_string());
        }
        if level <= Level::Notice {
            self.tell(format!("{}: {text}", name(id)));
        }
    }

    pub(super) fn send(&mut self, id: NodeId, group: Group, to: Option<String>, text: String) {
        let life = self.hosts.get(&id).map_or(0, |host| host.life);
        match (group, to.as_deref()) {
            (Group::Controller, Some(to)) => self.note_action(to, &text),
            (Group::Fencer, Some(to)) => self.note_fence_order(id, to, &text),
            _ => {}
        }
        let number = self.messages.len() as u64;
        self.messages.push(Posted { from: id, to, content: None, text });
        self.request(id, to_group(life, group), &message(number));
    }

    /// Pacemaker can no longer communicate with the other nodes. It stops its resources immediately (`at_once`), or if
    /// Corosync stays down.
    pub(super) fn part(&mut self, id: NodeId, at_once: bool) {
        let Some(host) = self.hosts.get(&id) else { return };
        let Some(pacemaker) = &host.pacemaker else { return };
        let (life, has_corosync) = (host.life, pacemaker.has_corosync());
        if has_corosync {
            self.disconnect(id);
        }
        let (input, wait) = match at_once {
            true => (Input::CorosyncLost, Duration::ZERO),
            false => (Input::CorosyncGone, COROSYNC_WAIT),
        };
        self.plan(
            wait + TIME_TO_STOP + 3 * self.agents.total_duration(),
            Future::MustHaveStopped { host: id, life },
        );
        self.with(id, input);
        self.wake(id);
    }

    /// Corosync notices that its Pacemaker is gone.
    pub(super) fn disconnect(&mut self, id: NodeId) {
        let (now, life) = (self.ring.now, self.hosts.get(&id).map_or(0, |host| host.life));
        let Some(node) = self.ring.nodes.get_mut(&id) else { return };
        for client in connections(life) {
            node.core.engine.handle_disconnect(now, client);
        }
        if let Err(problem) = self.ring.settle(id) {
            self.fail(problem);
        }
    }

    fn manager_left(&mut self, id: NodeId) {
        self.tell(format!("{}: its manager has left", name(id)));
        let Some(host) = self.hosts.get(&id) else { return };
        let has_corosync = host.pacemaker.as_ref().is_some_and(Pacemaker::has_corosync);
        let is_clean = host.pacemaker.as_ref().is_some_and(Pacemaker::has_shut_down_cleanly);
        // Without Corosync, a daemon may exit like upstream's: it leaves its resources running, and keeps their state.
        let keeps_state =
            !has_corosync && host.pacemaker.as_ref().is_some_and(|pacemaker| !pacemaker.has_left());
        let may_run_on = keeps_state || self.is_in_maintenance(id);
        let left = if may_run_on { Default::default() } else { self.checks.not_warned_of(host) };
        self.end_daemon(id);
        if !keeps_state {
            self.judge(|judge| judge.node_left(id));
        }
        if is_clean {
            self.disarm(id);
            self.note_down(id, id);
        } else {
            self.note_fault(id);
        }
        if has_corosync {
            self.disconnect(id);
        }
        if !left.is_empty() {
            self.fail(format!("{} leaves while it runs {left:?}", name(id)));
        }
        // An administrator or the supervisor restarts it.
        let after = self.random.micros(500_000, 20_000_000);
        self.plan_by_chance(after, Future::PacemakerStart(id));
    }

    pub(super) fn decide(&mut self, host: NodeId, id: u32, cib: &Document, now_s: i64) {
        let options = scheduler::Settings { now_s, ..scheduler::Settings::default() };
        let cib = self.spoil_input(cib);
        let decision = scheduler::schedule(cib.into_owned(), &options).map(|decision| {
            self.announce_decision(host, &decision);
            let wait_s = decision.recheck_by().and_then(|by_s| u64::try_from(by_s - now_s).ok());
            (decision.graph_xml(), wait_s.map(|wait_s| wait_s.saturating_mul(1_000)))
        });
        match decision {
            Ok((mut graph, recheck_ms)) => {
                self.spoil(&mut graph);
                self.with(host, Input::Decision { id, recheck_ms, graph });
            }
            Err(error) => self.fail(format!("no decision: {error}")),
        }
        self.wake(host);
    }

    // ---- the disk

    fn save(&mut self, id: NodeId, number: u64, state: Box<cib::State>) {
        let Some(host) = self.hosts.get_mut(&id) else { return };
        let is_writing = host.unsaved.replace((number, state)).is_some();
        let life = host.life;
        if !is_writing {
            let after = self.random.micros(100, 15_000);
            self.plan(after, Future::Saved { host: id, life });
        }
    }

    /// The last disk write has completed or failed.
    pub(super) fn saved(&mut self, id: NodeId) {
        let (now_ms, broken) = (self.now_ms(), self.broken);
        let Some(host) = self.hosts.get_mut(&id) else { return };
        let Some((number, state)) = host.unsaved.take() else { return };
        let (life, kept) = (host.life, state.kept());
        if host.full_until_ms > now_ms {
            host.unsaved = Some((number, state));
            let since_ms = *host.refuses_since_ms.get_or_insert(now_ms);
            self.plan(DISK_RETRY, Future::Saved { host: id, life });
            if now_ms - since_ms < DISK_TIMEOUT_MS {
                return;
            }
        } else {
            host.refuses_since_ms = None;
            if broken != Some(Broken::ForgetsChanges) {
                host.disk = *state;
            }
        }
        self.with(id, Input::Saved { number, kept });
        self.wake(id);
    }

    // ---- a client that changes the configuration

    pub(super) fn change(&mut self, id: NodeId) {
        let option = option(self.changes + 1);
        self.checks.probes.insert(self.changes + 1);
        self.ask(id, |call| set_option(call, &option, &option, "1"));
    }

    /// Requests a CIB change from a client on a node. Returns the call id.
    pub(super) fn ask(&mut self, id: NodeId, effect: impl FnOnce(u32) -> Option<Document>) -> u32 {
        let Some(effect) = effect(self.changes + 1) else { return 0 };
        self.changes += 1;
        let number = i32::try_from(self.changes).unwrap_or(0);
        let (service, conn) = CLIENT;
        let message = Some(effect);
        let request = Request { service, conn, id: number, wants_response: true, message, groups: None };
        self.with(id, Input::Request(request));
        self.wake(id);
        self.changes
    }

    /// `attrd_updater` on a node; `None` deletes the attribute.
    pub(super) fn set_attribute(&mut self, id: NodeId, name: &str, value: Option<&str>) {
        let mut message = Document::new("create_attrd_op");
        for (key, text) in [("task", Some("update")), ("attr_name", Some(name)), ("attr_value", value)] {
            text.iter().for_each(|text| message.set_attr(message.root(), key, text));
        }
        let ((service, conn), message) = (ATTRIBUTE_CLIENT, Some(message));
        self.with(
            id,
            Input::Request(Request { service, conn, id: 1, wants_response: false, message, groups: None }),
        );
        self.wake(id);
    }

    /// `attrd_updater --query` on a node.
    pub(super) fn query_attribute(&mut self, id: NodeId, attribute: &str) -> Option<String> {
        let mut message = Document::new("create_attrd_op");
        for (key, text) in [("task", "query"), ("attr_name", attribute), ("attr_host", &name(id))] {
            message.set_attr(message.root(), key, text);
        }
        let ((service, conn), message) = (ATTRIBUTE_CLIENT, Some(message));
        self.with(
            id,
            Input::Request(Request { service, conn, id: QUERY, wants_response: true, message, groups: None }),
        );
        self.queried.take()
    }

    /// `crm_resource --refresh` of one resource on one node.
    pub(super) fn refresh(&mut self, id: NodeId, resource: &str) {
        self.judge(|judge| judge.history_deleted(id, resource));

        let (service, conn) = REFRESH_CLIENT;
        let message = refresh_order(id, resource);
        self.with(id, Input::Connected { service, conn, name: "sim".into(), uid: 0, user: "root".into() });
        self.with(
            id,
            Input::Request(Request { service, conn, id: 1, wants_response: true, message, groups: None }),
        );
        self.with(id, Input::Disconnected { service, conn });
        self.wake(id);
    }

    /// Requests the fencing of `target` from a client on a node.
    pub(super) fn ask_to_fence(&mut self, id: NodeId, target: NodeId) {
        self.ask_fencer(id, fence_order(target));
    }

    pub(super) fn ask_fencer(&mut self, id: NodeId, message: Option<Document>) {
        let (service, conn) = FENCING_CLIENT;
        let request = Request { service, conn, id: 1, wants_response: true, message, groups: None };
        self.with(id, Input::Request(request));
        self.wake(id);
    }

    /// A client receives the result of its change. A change made with quorum must survive or be reported as discarded.
    fn answered(&mut self, id: NodeId, text: &str) {
        let is_unsure = std::mem::take(&mut self.checks.next_answer_is_unsure);
        let Ok(answer) = Document::parse(text) else { return };
        let root = answer.root_element();
        let change = root.attr("cib_callid").and_then(|call| call.parse::<u32>().ok());
        let (Some(change), Some("0")) = (change, root.attr("cib_rc")) else { return };
        if let Some(script) = &mut self.script {
            return script.note_answer(change);
        }
        let pacemaker = self.hosts.get(&id).and_then(|host| host.pacemaker.as_ref());
        let counts = pacemaker.is_some_and(|pacemaker| pacemaker.controller().is_quorate() && !is_unsure);
        // As upstream, a full disk does not refuse a change, so a node that is alone has it only in memory.
        let is_disk_full = self.hosts.get(&id).is_some_and(|host| host.refuses_since_ms.is_some());
        let is_volatile =
            is_disk_full && pacemaker.is_some_and(|pacemaker| pacemaker.copy().members().len() == 1);
        if counts && !is_volatile && self.checks.probes.contains(&change) {
            self.tell(format!("{}: {} is acknowledged", name(id), option(change)));
            self.checks.acknowledged.push(option(change));
        }
    }
}
