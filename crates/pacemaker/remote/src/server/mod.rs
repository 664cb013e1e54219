//! `pacemaker-remoted`: runs the operations that cluster nodes request, with the executor of a cluster node.
//!
//! Several cluster nodes are connected while a connection moves, or after one has failed. All get the results. The one that
//! registered last gets new IPC sessions and the shutdown request; see `proxy`.

mod proxy;
mod watchdog;

use std::collections::{BTreeMap, VecDeque};

use base::is_true;
use executor::{Agent, Executor, Finish, Kill, Operation, Report, read_parameters};
use pacemaker_wire::own::remote::{CONNECTED_AS, IS_FIRST, IS_INTERIM, IS_WATCHED, NODE, SELF_FENCE, WATCH};
pub use proxy::{Client, Session};
use xml::{Document, Element};

use crate::message::{self, Kind, Message, PROTOCOL_VERSION, Recurrence, number, op};

// Negative errno values, as upstream's clients expect them.
const BUSY: i32 = -16;
const NO_SUCH_RESOURCE: i32 = -19;
const INVALID: i32 = -22;
const PROTOCOL: i32 = -71;
const NOT_SUPPORTED: i32 = -95;

/// A cluster node that has not disconnected this long after another took over is assumed to be dead, in ms.
const TAKEOVER_MS: u64 = 60_000;
/// A cluster node that has been silent for this long no longer reserves this host for its node name, in ms.
const NAME_RESERVED_MS: u64 = 300_000;
const MAX_RESOURCES: usize = 100_000;

/// Facts about this run of the daemon.
#[derive(Debug, Clone)]
pub struct Config {
    /// A random UUID. Upstream's controller keeps the sessions of all remote nodes in one table.
    pub uuid: String,
    pub started_ms: u64,
    /// `PCMK_node_start_state`.
    pub start_state: Option<String>,
}

/// An alert agent to run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlertCall {
    pub id: String,
    pub path: String,
    pub timeout_ms: u64,
    pub environment: Vec<(String, String)>,
}

/// An action for the driver. Actions must be performed in order.
#[derive(Debug)]
pub enum Output {
    Send {
        link: u64,
        text: String,
    },
    Close(u64),
    /// Run an agent; answer with [`Server::handle_finished`].
    Run {
        call_id: i32,
        operation: Operation,
    },
    /// Kill an agent and its child processes. Its exit must still be reported.
    Kill(i32),
    Alert(AlertCall),
    /// The cluster relies on this node to reset itself within this `stonith-watchdog-timeout`.
    CheckWatchdog(String),
    /// [`Server::is_watched`] has changed. A daemon that crashes while it is true must reset the host when it is restarted.
    Watched(bool),
    /// Reset this host now.
    SelfFence,
    /// Send a local client the response to its request `id`, or else an event.
    Answer {
        session: Session,
        id: Option<i32>,
        text: String,
    },
    CloseSession(Session),
    Log(Note),
    /// Accept no more links.
    StopListening,
    Exit,
}

/// Something to log.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Note {
    #[error("Accepted new remote client connection from {0}")]
    Connected(String),
    #[error("Refused {peer}: it takes this host for node {asked}, but the host is connected as node {known}")]
    OtherName { peer: String, asked: String, known: String },
    #[error("Refused {peer}: its protocol version '{version}' is not supported")]
    OldVersion { peer: String, version: String },
    #[error("Closing the connection from {0}: another cluster node has taken over")]
    Superseded(String),
    #[error("Cleaning up after remote client {0} disconnected")]
    Disconnected(String),
    #[error("Result of {task} operation for {resource}: {result} in {exec_ms} ms")]
    Result { task: base::Task, resource: String, result: String, exec_ms: u64 },
    #[error("Operation {0} timed out: killing its agent")]
    TimedOut(i32),
    #[error("Disconnecting a local client: its request exceeds {} bytes", crate::MAX_REQUEST_BYTES)]
    RequestTooLarge,
    #[error("Disconnecting a local client: too many requests wait for the link to the cluster")]
    Overloaded,
    #[error("Waiting for the cluster to stop resources before exiting")]
    ShutdownRequested,
    #[error("Exiting with resources left running: this node is in maintenance mode")]
    ShutdownDeclined,
    #[error("Exiting with resources left running: the cluster did not answer the shutdown request")]
    ShutdownUnanswered,
    #[error("Operations wait until sbd watches this node")]
    AwaitingSbd,
    #[error("Not exiting: this node has lost the cluster, which relies on the watchdog to reset it")]
    AwaitingReset,
}

/// A connected cluster node.
#[derive(Debug)]
struct Link {
    /// Its address.
    peer: String,
    is_registered: bool,
    /// The name that it uses for this node, if it says so.
    node: Option<String>,
    heard_ms: u64,
    /// Set once another cluster node has registered.
    close_at_ms: Option<u64>,
}

/// The state of `pacemaker-remoted`.
#[derive(Debug)]
pub struct Server {
    config: Config,
    executor: Executor,
    links: BTreeMap<u64, Link>,
    resources: BTreeMap<String, Agent>,
    /// With their timeouts.
    recurring: BTreeMap<Recurrence, u64>,
    proxy: proxy::Proxy,
    watchdog: watchdog::Watchdog,
    outputs: VecDeque<Output>,
}

impl Server {
    pub fn new(config: Config) -> Server {
        Server {
            config,
            executor: Executor::new(),
            links: BTreeMap::new(),
            resources: BTreeMap::new(),
            recurring: BTreeMap::new(),
            proxy: proxy::Proxy::default(),
            watchdog: watchdog::Watchdog::default(),
            outputs: VecDeque::new(),
        }
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        // A reply must precede the result of its operation, so the executor's outputs come second.
        while self.outputs.is_empty() {
            match self.executor.poll_output()? {
                executor::Output::Run { call_id, operation } => self.run_when_watched(call_id, operation),
                executor::Output::Kill { call_id, why } => {
                    self.outputs
                        .extend((why == Kill::TooLong).then_some(Output::Log(Note::TimedOut(call_id))));
                    self.kill(call_id);
                }
                executor::Output::Report(report) | executor::Output::Cancelled(report) => {
                    self.report(&report)
                }
            }
        }
        self.outputs.pop_front()
    }

    /// When [`Server::handle_timeout`] is due, in ms of the monotonic clock.
    pub fn poll_timeout(&self) -> Option<u64> {
        let links = self.links.values().map(|link| link.close_at_ms);
        links
            .chain([self.executor.poll_timeout(), self.proxy.poll_timeout(), self.watchdog.poll_timeout()])
            .flatten()
            .min()
    }

    pub fn handle_timeout(&mut self, now_ms: u64, wall_s: i64) {
        self.executor.handle_timeout(now_ms, wall_s);
        self.shutdown_timeout(now_ms);
        self.watchdog_timeout(now_ms, wall_s);
        let late =
            self.links.iter().filter(|(_, link)| link.close_at_ms.is_some_and(|at_ms| at_ms <= now_ms));
        for (link, peer) in late.map(|(id, link)| (*id, link.peer.clone())).collect::<Vec<_>>() {
            self.outputs.extend([Output::Log(Note::Superseded(peer)), Output::Close(link)]);
            self.handle_closed(now_ms, wall_s, link);
        }
    }

    pub fn handle_finished(&mut self, now_ms: u64, wall_s: i64, call_id: i32, finish: Finish) {
        self.executor.finished(now_ms, wall_s, call_id, finish);
    }

    /// A peer has authenticated itself.
    pub fn handle_opened(&mut self, link: u64, peer: String) {
        self.links
            .insert(link, Link { peer, is_registered: false, node: None, heard_ms: 0, close_at_ms: None });
    }

    /// The resources keep running. Their monitors end with the last link, since nobody would learn the results.
    pub fn handle_closed(&mut self, now_ms: u64, wall_s: i64, link: u64) {
        let Some(closed) = self.links.remove(&link).filter(|closed| closed.is_registered) else { return };
        self.outputs.push_back(Output::Log(Note::Disconnected(closed.peer)));
        if !self.links.values().any(|link| link.is_registered) {
            for key in std::mem::take(&mut self.recurring).into_keys() {
                self.executor.forget(wall_s, &key.resource);
            }
        }
        self.remove_provider(now_ms, link);
    }

    pub fn handle_message(&mut self, now_ms: u64, wall_s: i64, link: u64, message: &Document) {
        let root = message.root_element();
        let Some(known) = self.links.get_mut(&link) else { return };
        known.heard_ms = now_ms;
        let (op, arguments) = (root.attr("lrmd_op").unwrap_or(""), message::arguments(root));
        // As upstream, every request uses up a call id.
        let call_id = self.executor.next_call();
        let status = |rc: Option<i32>| Message::reply(rc.unwrap_or(INVALID), call_id);
        let resource = arguments.and_then(|arguments| arguments.attr("lrmd_rsc_id"));
        let reply = match op {
            op::REGISTER => self.register(now_ms, link, root, call_id),
            _ if !known.is_registered => status(Some(PROTOCOL)),
            // After an outage, a link that was given up still delivers its requests. They would undo those of its successor.
            op::ADD_RESOURCE | op::REMOVE_RESOURCE | op::EXECUTE | op::CANCEL
                if known.close_at_ms.is_some() =>
            {
                status(Some(BUSY))
            }
            op::ADD_RESOURCE => status(arguments.and_then(|arguments| self.add_resource(wall_s, arguments))),
            op::REMOVE_RESOURCE => status(resource.map(|resource| self.remove_resource(wall_s, resource))),
            op::INFO => match resource.and_then(|id| self.resources.get_key_value(id)) {
                Some((id, agent)) => status(Some(0)).with("lrmd_rsc_id", id).with_agent(agent),
                None => status(Some(NO_SUCH_RESOURCE)),
            },
            op::EXECUTE => match arguments.and_then(|arguments| self.execute(now_ms, wall_s, arguments)) {
                Some(call_id) => Message::reply(call_id, call_id),
                None => status(Some(NO_SUCH_RESOURCE)),
            },
            op::CANCEL => status(arguments.and_then(Recurrence::read).map(|key| self.cancel(wall_s, &key))),
            op::RECURRING => self.list_recurring(status(Some(0)), resource),
            op::ALERT => status(arguments.and_then(|arguments| self.alert(arguments))),
            op::POKE => status(Some(0)),
            op::FORWARD => {
                self.forwarded(now_ms, link, root);
                status(Some(0))
            }
            WATCH => {
                // A cluster node that was taken over no longer decides.
                if self.proxy.provider == Some(link) {
                    self.set_watched(IS_WATCHED.read(root).unwrap_or(false));
                }
                status(Some(0)).with_own(&IS_WATCHED, self.watchdog.is_watching)
            }
            SELF_FENCE => return self.outputs.push_back(Output::SelfFence),
            op::CHECK => {
                let timeout = arguments.and_then(|arguments| arguments.attr("lrmd_watchdog"));
                return self
                    .outputs
                    .extend(timeout.map(|timeout| Output::CheckWatchdog(timeout.to_string())));
            }
            _ => status(Some(NOT_SUPPORTED)),
        };
        self.outputs
            .push_back(Output::Send { link, text: reply.into_text(Kind::Reply, message::id_of(root)) });
        if op == op::POKE {
            let poked = Message::notification(op).with("lrmd_rc", 0).with("lrmd_callid", call_id);
            self.notify(link, poked.with_sbd(&self.watchdog.sbd));
        }
    }

    fn register(&mut self, now_ms: u64, id: u64, request: Element<'_>, call_id: i32) -> Message {
        let reply = |rc| {
            Message::reply(rc, call_id)
                .with("lrmd_op", op::REGISTER)
                .with("lrmd_protocol_version", PROTOCOL_VERSION)
        };
        let Some(Link { peer, .. }) = self.links.get(&id) else { return reply(INVALID) };
        let peer = peer.clone();
        let node = NODE.read(request);
        let node = node.as_deref();
        let version = request.attr("lrmd_protocol_version").unwrap_or("");
        if version.split('.').next().and_then(|major| major.parse::<u32>().ok()).is_none_or(|major| major < 1)
        {
            self.outputs.push_back(Output::Log(Note::OldVersion { peer, version: version.to_string() }));
            return reply(PROTOCOL);
        }
        if IS_INTERIM.is_in(request) && (self.has_cluster() || !self.is_watched()) {
            return reply(BUSY);
        }
        // Two connection resources with one address would take the link from each other, and get this host fenced.
        let recent = self.links.values().filter(|link| now_ms < link.heard_ms + NAME_RESERVED_MS);
        let known = recent.filter_map(|link| link.node.clone()).find(|known| Some(known.as_str()) != node);
        if let Some((asked, known)) = node.zip(known) {
            let refusal = reply(BUSY).with_own(&CONNECTED_AS, known.clone());
            self.outputs.push_back(Output::Log(Note::OtherName { peer, asked: asked.to_string(), known }));
            return refusal;
        }
        let mut others = Vec::new();
        for (number, link) in &mut self.links {
            if *number == id {
                (link.is_registered, link.node) = (true, node.map(str::to_string));
            } else if link.is_registered {
                link.close_at_ms.get_or_insert(now_ms + TAKEOVER_MS);
                others.push(*number);
            }
        }
        let is_first = others.is_empty();
        others.into_iter().for_each(|other| self.notify(other, Message::notification(op::NEW_CLIENT)));
        if request.attr("lrmd_is_ipc_provider").is_some_and(is_true) {
            self.proxy.provider = Some(id);
        }
        // Upstream's controller would not end sbd's watch before it disconnects.
        if node.is_none() {
            self.set_watched(false);
        }
        self.outputs.push_back(Output::Log(Note::Connected(peer)));
        reply(0)
            .with("lrmd_clientid", format!("{}-{id}", self.config.uuid))
            .with("uptime", now_ms.saturating_sub(self.config.started_ms) / 1_000)
            .with_some("node_start_state", self.config.start_state.as_ref())
            .with_own(&IS_FIRST, is_first)
            .with_sbd(&self.watchdog.sbd)
    }

    fn add_resource(&mut self, wall_s: i64, arguments: Element<'_>) -> Option<i32> {
        let (id, agent) = (arguments.attr("lrmd_rsc_id")?, message::read_agent(arguments)?);
        if self.resources.get(id) != Some(&agent) {
            self.remove_resource(wall_s, id);
        }
        (self.resources.len() < MAX_RESOURCES).then(|| {
            self.resources.insert(id.to_string(), agent);
            0
        })
    }

    fn remove_resource(&mut self, wall_s: i64, id: &str) -> i32 {
        if self.resources.remove(id).is_some() {
            self.executor.forget(wall_s, id);
            self.forget_recurring(id);
        }
        0
    }

    fn forget_recurring(&mut self, resource: &str) {
        self.recurring.retain(|key, _| key.resource != resource);
    }

    /// Returns the call id.
    fn execute(&mut self, now_ms: u64, wall_s: i64, arguments: Element<'_>) -> Option<i32> {
        let agent = self.resources.get(arguments.attr("lrmd_rsc_id")?)?.clone();
        let operation = message::read_operation(arguments, agent)?;
        if operation.interval_ms > 0 {
            self.recurring.insert(Recurrence::of(&operation), operation.timeout_ms);
        } else if operation.is_change() {
            // The executor cancels them.
            self.forget_recurring(&operation.resource);
        }
        Some(self.executor.execute(now_ms, wall_s, operation))
    }

    /// Upstream's controller waits for a notification if this succeeds, and for none otherwise.
    fn cancel(&mut self, wall_s: i64, key: &Recurrence) -> i32 {
        self.executor.cancel(wall_s, &key.resource, &key.task, key.interval_ms);
        if self.recurring.remove(key).is_some() { 0 } else { NOT_SUPPORTED }
    }

    fn list_recurring(&self, mut reply: Message, wanted: Option<&str>) -> Message {
        for id in self.resources.keys().filter(|id| wanted.is_none_or(|wanted| wanted == *id)) {
            reply = reply.within("lrmd_rsc").with("lrmd_rsc_id", id);
            let own =
                self.recurring.range(Recurrence::first_of(id)..).take_while(|(key, _)| key.resource == *id);
            for (key, timeout_ms) in own {
                reply = reply.within("lrmd_rsc_op").with_action(&key.task, key.interval_ms);
                reply = reply.with("lrmd_timeout", timeout_ms).up();
            }
            reply = reply.up();
        }
        reply
    }

    fn alert(&mut self, arguments: Element<'_>) -> Option<i32> {
        self.outputs.push_back(Output::Alert(AlertCall {
            id: arguments.attr("lrmd_alert_id")?.to_string(),
            path: arguments.attr("lrmd_alert_path")?.to_string(),
            timeout_ms: number(arguments, "lrmd_timeout")?,
            environment: arguments.child("attributes").map(read_parameters).unwrap_or_default(),
        }));
        Some(0)
    }

    fn report(&mut self, report: &Report) {
        let (Some(result), Some((status, rc, reason))) = (Message::result(report), report.outcome()) else {
            return;
        };
        if !report.cancelled {
            let summary =
                if status == base::OpStatus::Done { base::OcfExit(rc).text() } else { status.text() };
            self.outputs.push_back(Output::Log(Note::Result {
                task: report.operation.task.clone(),
                resource: report.operation.resource.clone(),
                result: if reason.is_empty() { summary.to_string() } else { format!("{summary} ({reason})") },
                exec_ms: report.exec_ms,
            }));
        }
        let links: Vec<u64> =
            self.links.iter().filter(|(_, link)| link.is_registered).map(|(id, _)| *id).collect();
        links.into_iter().for_each(|link| self.notify(link, result.clone()));
    }

    fn notify(&mut self, link: u64, message: Message) {
        self.outputs.push_back(Output::Send { link, text: message.into_text(Kind::Notification, 0) });
    }
}
