//! A cluster node's connection to one remote node: the actions of the resource `ocf:pacemaker:remote`.
//!
//! The local executor queues those actions, repeats the monitor and enforces timeouts, as for any resource. It calls
//! [`Connection::operate`] instead of running an agent. Operations on the remote node's own resources are in `calls`, and
//! the tools that run there in `sessions`.

mod calls;
mod interim;
mod sessions;

use std::collections::{BTreeMap, VecDeque};

use base::{OcfExit, Task};
use calls::Calls;
use executor::{Agent, Finish, FinishStatus, Kill, Operation, Report};
use interim::Interim;
use pacemaker_wire::own::remote::{CONNECTED_AS, IS_FIRST, IS_INTERIM, IS_WATCHED, NODE, SELF_FENCE, WATCH};
use serde::{Deserialize, Serialize};
use sessions::Sessions;
use xml::{Document, Element};

use crate::message::{self, Kind, Message, PROTOCOL_VERSION, RemoteSbd, ipc, number, op};

/// The time for one attempt to connect, in ms (as upstream).
const ATTEMPT_MS: u64 = 10_000;
/// The pause between attempts doubles from the first to the second value, in ms. A container is often ready within moments.
const PAUSES_MS: [u64; 2] = [100, 1_000];
/// No attempt begins when less of the start's timeout remains, in ms (as upstream).
const LAST_ATTEMPT_MS: u64 = 3_000;
/// Upstream's daemon rejects a key by closing the connection, and so does a port forwarder whose container is still starting.
/// It counts as a rejection once it has persisted this long, in ms.
const REJECTION_MS: u64 = 2_000;
/// A remote node that owes a reply and sends nothing for this long is lost, in ms (as upstream).
const REPLY_MS: u64 = 10_000;
/// The longest that a stop waits for tools on the remote node, in ms.
const TOOLS_MS: u64 = 5_000;

/// Why a link has ended or could not be made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum LinkFailure {
    /// The peer cannot be reached, has closed the link, or has sent invalid data.
    #[error("{0}")]
    Broken(String),
    #[error("the peer closed the connection during the TLS handshake")]
    ClosedInHandshake,
    /// One side has refused the other's key or certificate.
    #[error("{0}")]
    Rejected(String),
    /// This node lacks a key or GnuTLS.
    #[error("{0}")]
    Unusable(String),
}

/// What the remote node says about itself when it accepts a connection.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Greeting {
    /// How long its daemon has been running. Pacemaker 2.1.5 does not say.
    pub uptime_s: Option<u64>,
    /// Its `PCMK_node_start_state`.
    pub start_state: Option<String>,
}

/// An action for the caller, or an event.
#[derive(Debug)]
pub enum Output {
    /// Make a link; answer with [`Connection::handle_opened`] or [`Connection::handle_closed`].
    Dial {
        link: u64,
        server: String,
        port: u16,
    },
    Send {
        link: u64,
        text: String,
    },
    Close(u64),
    /// An action of the connection resource has ended.
    Finished {
        call_id: i32,
        finish: Finish,
    },
    /// A start has connected. The remote node's history is obsolete.
    Up(Greeting),
    /// The connection has moved here; answer with [`Connection::adopt`]. The history stays valid.
    MovedHere,
    /// A stop has ended a connection that no other cluster node has taken over. If the link still worked, no other node can be
    /// connected.
    Down {
        was_connected: bool,
    },
    /// The connection has failed; its monitor reports that from now on.
    Lost {
        reason: String,
        is_taken_over: bool,
    },
    /// [`Connection::sbd`] has changed since the connection was made, or sbd has begun to watch.
    SbdChanged,
    /// The remote node has accepted the link of [`Connection::begin_interim`].
    InterimLinked,
    /// The link is gone for any reason, and all its IPC sessions with it.
    Disconnected,
    /// An operation on the remote node has begun or ended.
    Report(Box<Report>),
    /// A recurring operation that had reported a result was cancelled.
    Cancelled(Box<Report>),
    /// A program on the remote node has connected to one of the cluster's IPC services.
    SessionOpened {
        session: String,
        service: String,
    },
    SessionRequest {
        session: String,
        id: i32,
        wants_response: bool,
        message: Option<Box<Document>>,
    },
    SessionClosed(String),
    /// A session was closed, because there are too many or the link cannot carry its messages.
    SessionOverloaded(String),
    /// The remote node wants to shut down; answer with [`Connection::answer_shutdown`].
    ShutdownRequested,
}

/// A start or `migrate_from` in progress.
#[derive(Debug)]
struct Start {
    call_id: i32,
    is_move: bool,
    server: String,
    port: u16,
    until_ms: u64,
    /// When the present attempt is given up, or the next one begins.
    next_ms: u64,
    pause_ms: u64,
    /// Since when every attempt has been closed in the handshake.
    closed_since_ms: Option<u64>,
    last_failure: Option<String>,
}

#[derive(Debug)]
enum State {
    Stopped,
    Starting(Start),
    Connected,
    Interim(Interim),
    /// With the reason.
    Lost(String),
}

/// Whether another cluster node has connected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Takeover {
    None,
    Expected,
    Done,
}

/// An action that waits for the remote node.
#[derive(Debug, Clone, Copy)]
enum Waiting {
    Monitor(i32),
    /// The stop after `migrate_to` waits for the takeover. Any stop waits until the end of sbd's watch is confirmed, because
    /// the last message on a link that is closed can be lost. It also waits for busy tools, up to `tools_until_ms`: the stop
    /// may be the effect of a command on the remote node that has not got its reply yet.
    Stop {
        call_id: i32,
        until_ms: u64,
        tools_until_ms: u64,
    },
}

/// The connection to one remote node.
#[derive(Debug)]
pub struct Connection {
    node: String,
    state: State,
    link: Option<u64>,
    next_link: u64,
    takeover: Takeover,
    waiting: Option<Waiting>,
    calls: Calls,
    sessions: Sessions,
    last_message: u64,
    /// When the remote node last sent anything, or began to owe a reply.
    heard_ms: u64,
    outputs: VecDeque<Output>,
}

impl Connection {
    /// Links are numbered from `first_link` on.
    pub fn new(node: &str, first_link: u64) -> Connection {
        Connection {
            node: node.to_string(),
            state: State::Stopped,
            link: None,
            next_link: first_link,
            takeover: Takeover::None,
            waiting: None,
            calls: Calls::default(),
            sessions: Sessions::default(),
            last_message: 0,
            heard_ms: 0,
            outputs: VecDeque::new(),
        }
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front().or_else(|| self.sessions.release_query())
    }

    /// When [`Connection::handle_timeout`] is due, in ms of the monotonic clock.
    pub fn poll_timeout(&self) -> Option<u64> {
        match (&self.state, self.waiting) {
            (State::Starting(start), _) => Some(start.next_ms),
            (State::Interim(interim), _) => interim.next_ms,
            (_, Some(Waiting::Stop { .. })) => self.stop_due_ms(),
            (State::Connected, _) if self.calls.awaits_reply() => Some(self.heard_ms + REPLY_MS),
            _ => None,
        }
    }

    /// Whether this cluster node is in charge of the remote node.
    pub fn is_connected(&self) -> bool {
        matches!(self.state, State::Connected) && self.takeover != Takeover::Done
    }

    /// Why the connection has failed, until it is stopped.
    pub fn failure(&self) -> Option<&str> {
        if let State::Lost(reason) = &self.state { Some(reason) } else { None }
    }

    /// Whether nothing is left that a new `Connection` would not have.
    pub fn is_stopped(&self) -> bool {
        matches!(self.state, State::Stopped) && self.takeover == Takeover::None
    }

    /// Begins an action of the connection resource. [`Output::Finished`] follows.
    pub fn operate(&mut self, now_ms: u64, wall_s: i64, call_id: i32, operation: &Operation) {
        let done = |rc: OcfExit| Finish::new(FinishStatus::Done, rc.0, "");
        if operation.task != Task::Monitor {
            self.end_interim(wall_s);
        }
        match (&operation.task, &self.state) {
            (Task::Start | Task::MigrateFrom, _) => self.start(now_ms, wall_s, call_id, operation),
            (Task::Monitor, State::Connected) => {
                self.waiting = Some(Waiting::Monitor(call_id));
                self.send(Message::about(op::POKE, 0, &self.node));
            }
            (Task::Monitor, State::Lost(reason)) if operation.interval_ms > 0 => {
                self.finish(call_id, Finish::new(FinishStatus::Error, OcfExit::UNKNOWN_ERROR.0, reason));
            }
            (Task::Monitor, _) => self.finish(call_id, done(OcfExit::NOT_RUNNING)),
            (Task::Stop, State::Connected) => {
                let until_ms = now_ms + operation.timeout_ms / 2;
                self.waiting = Some(Waiting::Stop {
                    call_id,
                    until_ms,
                    tools_until_ms: until_ms.min(now_ms + TOOLS_MS),
                });
                self.end_stop_if_due(now_ms, wall_s);
            }
            (Task::Stop, _) => self.end_stop(wall_s, call_id),
            (Task::MigrateTo, _) => {
                self.takeover = Takeover::Expected;
                self.finish(call_id, done(OcfExit::OK));
            }
            // Only `reconnect_interval` can be reloaded, and only the scheduler reads it.
            (Task::Reload | Task::ReloadAgent, _) => self.finish(call_id, done(OcfExit::OK)),
            (other, _) => {
                let reason = format!("A remote connection has no action '{other}'");
                self.finish(call_id, Finish::new(FinishStatus::Done, OcfExit::UNIMPLEMENTED.0, reason));
            }
        }
    }

    pub fn is_stopping(&self) -> bool {
        matches!(self.waiting, Some(Waiting::Stop { .. }))
    }

    /// When the stop in progress ends, unless something happens before.
    fn stop_due_ms(&self) -> Option<u64> {
        let Some(Waiting::Stop { until_ms, tools_until_ms, .. }) = self.waiting else { return None };
        if self.takeover == Takeover::Expected || self.calls.watch_request.is_some() {
            return Some(until_ms);
        }
        Some(self.sessions.idle_from_ms().map_or(tools_until_ms, |idle_ms| idle_ms.min(tools_until_ms)))
    }

    fn end_stop_if_due(&mut self, now_ms: u64, wall_s: i64) {
        if let Some(Waiting::Stop { call_id, .. }) = self.waiting
            && self.stop_due_ms().is_some_and(|at_ms| at_ms <= now_ms)
        {
            self.end_stop(wall_s, call_id);
        }
    }

    /// The executor has given up an action. [`Output::Finished`] follows.
    pub fn abandon(&mut self, wall_s: i64, call_id: i32, why: Kill) {
        match (&self.state, self.waiting) {
            (State::Starting(start), _) if start.call_id == call_id => {
                let cause = start.last_failure.clone().unwrap_or_else(|| "no answer".into());
                self.fail_start(wall_s, FinishStatus::TimedOut, OcfExit::UNKNOWN_ERROR, &cause);
            }
            (_, Some(Waiting::Monitor(known))) if known == call_id && why == Kill::TooLong => {
                self.lose(wall_s, "Remote executor did not respond".into());
            }
            (_, Some(Waiting::Monitor(known))) if known == call_id => {
                self.waiting = None;
                self.finish(call_id, Finish::new(FinishStatus::Done, OcfExit::OK.0, ""));
            }
            (_, Some(Waiting::Stop { call_id: known, .. })) if known == call_id => {
                self.end_stop(wall_s, call_id)
            }
            _ => {}
        }
    }

    pub fn handle_timeout(&mut self, now_ms: u64, wall_s: i64) {
        if self.poll_timeout().is_none_or(|at_ms| at_ms > now_ms) {
            return;
        }
        match (&self.state, self.waiting) {
            (State::Interim(_), _) => self.interim_timeout(now_ms, wall_s),
            (State::Starting(_), _) if self.link.is_none() => self.dial(now_ms),
            (State::Starting(_), _) => {
                let failure = LinkFailure::Broken(format!("no answer within {} s", ATTEMPT_MS / 1_000));
                self.attempt_failed(now_ms, wall_s, &failure);
            }
            (_, Some(Waiting::Stop { call_id, .. })) => self.end_stop(wall_s, call_id),
            _ => self.lose(wall_s, format!("Remote executor did not reply within {} s", REPLY_MS / 1_000)),
        }
    }

    fn start(&mut self, now_ms: u64, wall_s: i64, call_id: i32, operation: &Operation) {
        self.disconnect(wall_s);
        (self.state, self.takeover) = (State::Stopped, Takeover::None);
        let parameter = |wanted: &str| {
            let found = operation.parameters.iter().find(|(name, _)| name == wanted);
            found.map(|(_, value)| value.trim()).filter(|value| !value.is_empty())
        };
        let port = match parameter("port").map(|text| (text, text.parse::<u16>())) {
            None | Some((_, Ok(0))) => crate::DEFAULT_PORT,
            Some((_, Ok(port))) => port,
            Some((text, Err(_))) => {
                let reason = format!("port={text} is not a number from 1 to 65535");
                return self
                    .finish(call_id, Finish::new(FinishStatus::Done, OcfExit::NOT_CONFIGURED.0, reason));
            }
        };
        self.state = State::Starting(Start {
            call_id,
            is_move: operation.task == Task::MigrateFrom,
            server: parameter("server").or_else(|| parameter("addr")).unwrap_or(&self.node).to_string(),
            port,
            until_ms: now_ms.saturating_add(operation.timeout_ms),
            next_ms: now_ms,
            pause_ms: PAUSES_MS[0],
            closed_since_ms: None,
            last_failure: None,
        });
        self.dial(now_ms);
    }

    fn dial(&mut self, now_ms: u64) {
        let State::Starting(start) = &mut self.state else { return };
        start.next_ms = now_ms + ATTEMPT_MS;
        let (server, port) = (start.server.clone(), start.port);
        self.open_link(server, port);
    }

    fn open_link(&mut self, server: String, port: u16) {
        let link = self.next_link;
        (self.link, self.next_link) = (Some(link), link + 1);
        self.outputs.push_back(Output::Dial { link, server, port });
    }

    /// The TLS handshake is complete.
    pub fn handle_opened(&mut self, link: u64) {
        let (State::Starting(Start { server, port, .. }) | State::Interim(Interim { server, port, .. })) =
            &self.state
        else {
            return;
        };
        if self.link == Some(link) {
            let hello = Message::command(op::REGISTER, 0)
                .with("lrmd_clientname", format!("pacemaker-remote-{server}:{port}"))
                .with("lrmd_protocol_version", PROTOCOL_VERSION)
                .with("lrmd_is_ipc_provider", true)
                .with_own(&IS_INTERIM, matches!(self.state, State::Interim(_)).then_some(true))
                .with_own(&NODE, self.node.clone());
            self.send(hello);
        }
    }

    pub fn handle_closed(&mut self, now_ms: u64, wall_s: i64, link: u64, failure: &LinkFailure) {
        if self.link != Some(link) {
            return;
        }
        match (&self.state, self.waiting) {
            (State::Starting(_), _) => self.attempt_failed(now_ms, wall_s, failure),
            (State::Interim(_), _) => self.interim_failed(now_ms, wall_s),
            (_, Some(Waiting::Stop { call_id, .. })) => self.end_stop(wall_s, call_id),
            _ => self.lose(wall_s, format!("Lost connection to remote executor: {failure}")),
        }
    }

    fn attempt_failed(&mut self, now_ms: u64, wall_s: i64, failure: &LinkFailure) {
        self.disconnect(wall_s);
        let State::Starting(start) = &mut self.state else { return };
        let is_closed = *failure == LinkFailure::ClosedInHandshake;
        start.closed_since_ms = is_closed.then(|| start.closed_since_ms.unwrap_or(now_ms));
        let is_rejected = matches!(failure, LinkFailure::Rejected(_))
            || start.closed_since_ms.is_some_and(|since_ms| now_ms >= since_ms + REJECTION_MS);
        if is_rejected {
            let cause = format!(
                "key or certificate was rejected ({failure}); both nodes need the same authkey or CA"
            );
            self.fail_start(wall_s, FinishStatus::Error, OcfExit::INVALID_PARAM, &cause);
        } else if let LinkFailure::Unusable(cause) = failure {
            self.fail_start(wall_s, FinishStatus::Error, OcfExit::INVALID_PARAM, cause);
        } else if start.until_ms.saturating_sub(now_ms) <= LAST_ATTEMPT_MS {
            self.fail_start(wall_s, FinishStatus::TimedOut, OcfExit::UNKNOWN_ERROR, &failure.to_string());
        } else {
            (start.next_ms, start.last_failure) = (now_ms + start.pause_ms, Some(failure.to_string()));
            start.pause_ms = (start.pause_ms * 2).min(PAUSES_MS[1]);
        }
    }

    /// Fails a start in progress, which can no longer succeed.
    pub fn give_up_start(&mut self, wall_s: i64, cause: &str) {
        if matches!(self.state, State::Starting(_)) {
            self.fail_start(wall_s, FinishStatus::Error, OcfExit::UNKNOWN_ERROR, cause);
        }
    }

    fn fail_start(&mut self, wall_s: i64, status: FinishStatus, rc: OcfExit, cause: &str) {
        self.disconnect(wall_s);
        if let State::Starting(Start { call_id, server, port, .. }) =
            std::mem::replace(&mut self.state, State::Stopped)
        {
            let reason = format!("Cannot connect to {server} port {port}: {cause}");
            self.finish(call_id, Finish::new(status, rc.0, reason));
        }
    }

    pub fn handle_message(&mut self, now_ms: u64, wall_s: i64, link: u64, message: &Document) {
        if self.link != Some(link) {
            return;
        }
        self.heard_ms = now_ms;
        let root = message.root_element();
        match (Kind::of(root), &self.state) {
            (Some(Kind::Reply), State::Starting(_)) => self.registered(wall_s, root),
            (Some(Kind::Reply), State::Connected) => {
                self.replied(wall_s, root);
                self.acknowledged(message::id_of(root));
                if self.calls.watch_request.take_if(|request| *request == message::id_of(root)).is_some() {
                    self.note_watch(root);
                }
            }
            (Some(Kind::Notification), State::Connected) => self.notified(wall_s, root),
            (_, State::Interim(_)) => self.interim_message(now_ms, wall_s, root),
            _ => {}
        }
        self.end_stop_if_due(now_ms, wall_s);
    }

    fn registered(&mut self, wall_s: i64, reply: Element<'_>) {
        let State::Starting(Start { call_id, is_move, .. }) = self.state else { return };
        if number(reply, "lrmd_rc") != Some(0) || reply.attr("lrmd_op") != Some(op::REGISTER) {
            let cause = match CONNECTED_AS.read(reply) {
                Some(other) => format!("that host is already connected as node {other}; check the address"),
                None => format!("it refuses protocol version {PROTOCOL_VERSION}"),
            };
            return self.fail_start(wall_s, FinishStatus::Error, OcfExit::INVALID_PARAM, &cause);
        }
        self.state = State::Connected;
        self.calls.note_call_id(reply);
        // If the old link is gone, the host may have rebooted, and its resources must be probed.
        let is_first = IS_FIRST.read(reply).unwrap_or(false);
        self.outputs.push_back(match is_move && !is_first {
            true => Output::MovedHere,
            false => Output::Up(Greeting {
                uptime_s: number(reply, "uptime"),
                start_state: reply.attr("node_start_state").map(str::to_ascii_lowercase),
            }),
        });
        self.calls.sbd = RemoteSbd::read(reply);
        self.finish(call_id, Finish::new(FinishStatus::Done, OcfExit::OK.0, ""));
    }

    /// Takes over the recurring operations that another cluster node has started for these resources.
    pub fn adopt(&mut self, agents: BTreeMap<String, Agent>) {
        self.calls.adopted = agents;
    }

    /// SBD on the remote node, if its daemon is Relevo's.
    pub fn sbd(&self) -> Option<&RemoteSbd> {
        self.calls.sbd.as_ref()
    }

    fn notified(&mut self, wall_s: i64, message: Element<'_>) {
        if let Some(session) = message.attr("lrmd_ipc_session") {
            return self.session_message(session, message);
        }
        match (message.attr("lrmd_op"), self.waiting) {
            // The new host records the results from now on.
            (Some(op::EXECUTE), _) if self.takeover != Takeover::Done => self.result(message),
            (Some(op::POKE), Some(Waiting::Monitor(call_id))) => {
                self.waiting = None;
                let known = std::mem::replace(&mut self.calls.sbd, RemoteSbd::read(message));
                self.outputs.extend((known != self.calls.sbd).then_some(Output::SbdChanged));
                self.finish(call_id, Finish::new(FinishStatus::Done, OcfExit::OK.0, ""));
            }
            // While a request is unanswered, the notification may be about an earlier watch.
            (Some(WATCH), _) if self.calls.watch_request.is_none() => self.note_watch(message),
            (Some(op::NEW_CLIENT), _) => {
                let was_expected = std::mem::replace(&mut self.takeover, Takeover::Done) != Takeover::None;
                if !was_expected && !self.is_stopping() {
                    self.lose(wall_s, "Another cluster node has taken over the connection".into());
                }
            }
            _ => {}
        }
    }

    /// Fails the connection. The history of the node was erased, so operations in flight end without a report.
    pub fn handle_fenced(&mut self, wall_s: i64) {
        self.calls = Calls::default();
        self.lose(wall_s, "The remote node was fenced".into());
    }

    fn lose(&mut self, wall_s: i64, reason: String) {
        if !matches!(self.state, State::Connected) {
            return;
        }
        self.state = State::Lost(reason.clone());
        self.outputs.push_back(Output::Lost {
            reason: reason.clone(),
            is_taken_over: self.takeover == Takeover::Done,
        });
        if let Some(Waiting::Monitor(call_id)) = self.waiting {
            self.waiting = None;
            self.finish(call_id, Finish::new(FinishStatus::Error, OcfExit::UNKNOWN_ERROR.0, reason));
        }
        self.disconnect(wall_s);
    }

    /// Does what a stop does, without an action.
    pub fn stop(&mut self, wall_s: i64) {
        let was_connected = self.is_connected();
        self.disconnect(wall_s);
        self.state = State::Stopped;
        if std::mem::replace(&mut self.takeover, Takeover::None) != Takeover::Done {
            self.outputs.push_back(Output::Down { was_connected });
        }
    }

    fn end_stop(&mut self, wall_s: i64, call_id: i32) {
        self.waiting = None;
        self.stop(wall_s);
        self.finish(call_id, Finish::new(FinishStatus::Done, OcfExit::OK.0, ""));
    }

    fn disconnect(&mut self, wall_s: i64) {
        if let Some(link) = self.link.take() {
            self.outputs.extend([Output::Close(link), Output::Disconnected]);
            self.sessions = Sessions::default();
            self.drop_calls(wall_s);
        }
    }

    /// If the cluster will not stop the remote node's resources, its daemon exits and leaves them running.
    pub fn answer_shutdown(&mut self, will_stop_resources: bool) {
        let op = if will_stop_resources { ipc::SHUTDOWN_ACCEPTED } else { ipc::SHUTDOWN_DECLINED };
        self.forward(Message::proxy(op, "0"));
    }

    /// Tells Relevo's daemon whether sbd must reset the remote node when it loses the cluster.
    pub fn set_watched(&mut self, is_watched: bool) {
        if self.calls.sbd.is_some() && self.calls.is_watched.replace(is_watched) != Some(is_watched) {
            let request = self.send(Message::command(WATCH, 0).with_own(&IS_WATCHED, is_watched));
            (self.calls.watch_request, self.calls.is_watch_confirmed) = (Some(request), false);
        }
    }

    /// Earlier versions of Relevo's daemon only acknowledge the request.
    fn note_watch(&mut self, message: Element<'_>) {
        let is_watching = IS_WATCHED.read(message).unwrap_or(true);
        self.calls.is_watch_confirmed = is_watching && self.calls.is_watched == Some(true);
        self.outputs.extend(self.calls.is_watch_confirmed.then_some(Output::SbdChanged));
    }

    /// Whether the remote node has reported that sbd is watching it.
    pub fn is_watch_confirmed(&self) -> bool {
        self.calls.is_watch_confirmed
    }

    /// Whether a disconnection would reset the remote node, unless another cluster node takes over.
    pub fn is_watched(&self) -> bool {
        self.calls.is_watched == Some(true) && self.takeover == Takeover::None
    }

    /// Tells Relevo's daemon to reset the remote node now.
    pub fn request_self_fencing(&mut self) {
        if self.calls.sbd.is_some() {
            self.send(Message::command(SELF_FENCE, 0));
        }
    }

    fn forward(&mut self, message: Message) -> u64 {
        self.send(message.with("lrmd_op", op::FORWARD))
    }

    /// Sends a request, and returns its id.
    fn send(&mut self, message: Message) -> u64 {
        self.last_message += 1;
        if let Some(link) = self.link {
            self.outputs
                .push_back(Output::Send { link, text: message.into_text(Kind::Request, self.last_message) });
        }
        self.last_message
    }

    fn finish(&mut self, call_id: i32, finish: Finish) {
        self.outputs.push_back(Output::Finished { call_id, finish });
    }
}
