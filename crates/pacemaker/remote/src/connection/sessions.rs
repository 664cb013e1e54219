//! The IPC sessions of tools on the remote node, with flow control.
//!
//! Both implementations of `pacemaker-remoted` acknowledge each forwarded message. Only a window of unacknowledged bytes is
//! sent, so a monitor of the connection never waits behind more than that. While the window is full, CIB queries are held
//! back, because each answer may be the whole CIB.

use std::collections::{BTreeMap, VecDeque};

use xml::Element;

use super::{Connection, Output};
use crate::fair_queue::FairQueue;
use crate::message::{self, Message, ipc, number};

/// No further message is sent while this many bytes are unacknowledged.
const WINDOW_BYTES: usize = 1 << 20;
/// The size of the elements around a forwarded message, roughly, in bytes.
const ENVELOPE_BYTES: usize = 256;
const MAX_SESSIONS: usize = 1_024;
const MAX_HELD_QUERIES: usize = 4 * MAX_SESSIONS;
/// A tool that was answered less than this long ago may be about to send its next request, in ms.
const LINGER_MS: u64 = 1_000;

#[derive(Debug, Default)]
struct Session {
    /// sbd resets the host if its answers are late, and never stops asking.
    is_sbd: bool,
    is_owed_answer: bool,
    answered_ms: Option<u64>,
}

/// The sessions of the present link.
#[derive(Debug, Default)]
pub(super) struct Sessions {
    open: BTreeMap<String, Session>,
    answers: FairQueue<Message>,
    /// The sizes of the sent messages, by the id of the request that carried them.
    unacknowledged: BTreeMap<u64, usize>,
    unacknowledged_bytes: usize,
    /// Each with its session.
    held_queries: VecDeque<(String, Output)>,
}

impl Sessions {
    fn has_room(&self) -> bool {
        self.unacknowledged_bytes < WINDOW_BYTES
    }

    /// The next query to answer. The caller answers it before it asks for another one.
    pub fn release_query(&mut self) -> Option<Output> {
        if self.has_room() { self.held_queries.pop_front().map(|(_, query)| query) } else { None }
    }

    fn remove(&mut self, session: &str) {
        self.open.remove(session);
        self.held_queries.retain(|(owner, _)| owner != session);
    }

    /// From when the link can close without failing a tool, in ms; `None` while an answer is outstanding.
    pub fn idle_from_ms(&self) -> Option<u64> {
        let tools = || self.open.values().filter(|session| !session.is_sbd);
        let is_sending = !self.unacknowledged.is_empty() || !self.answers.is_empty();
        if tools().any(|tool| tool.is_owed_answer || is_sending) {
            return None;
        }
        Some(tools().filter_map(|tool| tool.answered_ms).max().map_or(0, |at_ms| at_ms + LINGER_MS))
    }
}

impl Connection {
    pub(super) fn session_message(&mut self, session: &str, message: Element<'_>) {
        match message.attr("lrmd_ipc_op").unwrap_or("") {
            ipc::NEW if self.sessions.open.len() >= MAX_SESSIONS => self.overload(session),
            ipc::NEW => {
                let service = message.attr("lrmd_ipc_server").unwrap_or("").to_string();
                self.sessions.open.insert(session.to_string(), Session::default());
                self.outputs.push_back(Output::SessionOpened { session: session.to_string(), service });
            }
            ipc::DESTROY => {
                self.sessions.remove(session);
                self.sessions.answers.discard(session);
                self.outputs.push_back(Output::SessionClosed(session.to_string()));
            }
            ipc::SHUTDOWN_REQUEST => self.outputs.push_back(Output::ShutdownRequested),
            ipc::REQUEST => self.session_request(session, message),
            _ => {}
        }
    }

    fn session_request(&mut self, session: &str, message: Element<'_>) {
        let Some(known) = self.sessions.open.get_mut(session) else { return self.close_session(session) };
        let payload = message::payload(message);
        let field = |name| payload.and_then(|request| request.attr(name));
        known.is_sbd |= field("cib_clientname").is_some_and(|name| name.starts_with("sbd:"));
        known.is_owed_answer = true;
        let is_plain_query = field("cib_op") == Some("cib_query")
            && payload.is_some_and(|request| request.children().next().is_none());
        let request = Output::SessionRequest {
            session: session.to_string(),
            id: number(message, "lrmd_ipc_msg_id").unwrap_or(0),
            wants_response: number(message, "lrmd_ipc_msg_flags")
                .is_some_and(|flags: i64| flags & i64::from(ipc::WANTS_RESPONSE) != 0),
            message: payload.map(|request| Box::new(request.document().extract(request.id()))),
        };
        let held = &mut self.sessions.held_queries;
        if known.is_sbd || !is_plain_query {
            // The requests of one session keep their order.
            let (own, others): (VecDeque<_>, _) = held.drain(..).partition(|(owner, _)| owner == session);
            *held = others;
            self.outputs.extend(own.into_iter().map(|(_, query)| query).chain([request]));
        } else if held.len() < MAX_HELD_QUERIES {
            held.push_back((session.to_string(), request));
        } else {
            self.overload(session);
        }
    }

    /// Sends a client on the remote node the response to its request `id`, or else an event.
    pub fn answer_session(&mut self, now_ms: u64, session: &str, id: Option<i32>, text: String) {
        let Some(known) = self.sessions.open.get_mut(session) else { return };
        if std::mem::take(&mut known.is_owed_answer) {
            known.answered_ms = Some(now_ms);
        }
        let (op, bytes) =
            (if id.is_some() { ipc::RESPONSE } else { ipc::EVENT }, text.len() + ENVELOPE_BYTES);
        let answer = Message::proxy(op, session).with_some("lrmd_ipc_msg_id", id).carrying(text);
        self.sessions.answers.push(session, bytes, known.is_sbd, answer);
        while let Some(evicted) = self.sessions.answers.evict() {
            self.overload(&evicted);
        }
        self.send_answers();
    }

    /// Closes a session after the answers that it already has.
    pub fn close_session(&mut self, session: &str) {
        self.sessions.remove(session);
        self.sessions.answers.push(session, ENVELOPE_BYTES, false, Message::proxy(ipc::DESTROY, session));
        self.send_answers();
    }

    fn overload(&mut self, session: &str) {
        self.close_session(session);
        self.outputs.push_back(Output::SessionOverloaded(session.to_string()));
    }

    /// The remote node has replied to a request, which may have carried an answer.
    pub(super) fn acknowledged(&mut self, request: u64) {
        if let Some(bytes) = self.sessions.unacknowledged.remove(&request) {
            self.sessions.unacknowledged_bytes -= bytes;
            self.send_answers();
        }
    }

    fn send_answers(&mut self) {
        while self.sessions.has_room()
            && let Some((answer, bytes)) = self.sessions.answers.pop(|_| true)
        {
            let request = self.forward(answer);
            self.sessions.unacknowledged.insert(request, bytes);
            self.sessions.unacknowledged_bytes += bytes;
        }
    }
}
