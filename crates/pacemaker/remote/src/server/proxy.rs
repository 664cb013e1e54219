//! What a remote node asks of the cluster: the IPC sessions of its local tools, and its own shutdown.

use std::collections::BTreeMap;

use xml::Element;

use super::{Note, Output, Server};
use crate::fair_queue::FairQueue;
use crate::message::{self, Kind, Message, ipc, number};

/// How long the cluster may take to answer a shutdown request, in ms (as upstream).
const SHUTDOWN_ANSWER_MS: u64 = 20_000;
/// Room for the elements around a forwarded request, in bytes.
const ENVELOPE_BYTES: usize = 4 << 10;

/// A local client's connection to an IPC service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Session {
    /// The libqb name of the service.
    pub service: &'static str,
    pub conn: u64,
}

/// The program at the other end of a session.
#[derive(Debug, Clone)]
pub struct Client {
    pub name: String,
    pub user: String,
}

#[derive(Debug)]
struct Open {
    id: String,
    link: u64,
    client: Client,
}

#[derive(Debug, Default)]
pub(super) struct Proxy {
    /// The link that gets new sessions.
    pub provider: Option<u64>,
    sessions: BTreeMap<Session, Open>,
    sessions_by_id: BTreeMap<String, Session>,
    /// With their links.
    forwarded: FairQueue<(u64, String)>,
    count: u64,
    is_shutting_down: bool,
    /// Set while the shutdown request is unanswered.
    answer_by_ms: Option<u64>,
}

impl Proxy {
    pub fn poll_timeout(&self) -> Option<u64> {
        self.answer_by_ms
    }

    fn remove(&mut self, session: Session) -> Option<Open> {
        self.sessions.remove(&session).inspect(|open| {
            self.sessions_by_id.remove(&open.id);
        })
    }
}

impl Server {
    /// Whether local clients can be served.
    pub fn has_cluster(&self) -> bool {
        self.proxy.provider.is_some()
    }

    pub fn handle_session_opened(&mut self, session: Session, client: Client) {
        let Some(link) = self.proxy.provider else {
            return self.outputs.push_back(Output::CloseSession(session));
        };
        self.proxy.count += 1;
        let id = format!("{}-{}", self.config.uuid, self.proxy.count);
        // Upstream's controller knows only two of the CIB's three services.
        let service = if session.service == "cib_shm" { "cib_rw" } else { session.service };
        self.forward(link, &id, Message::proxy(ipc::NEW, &id).with("lrmd_ipc_server", service));
        self.proxy.sessions_by_id.insert(id.clone(), session);
        self.proxy.sessions.insert(session, Open { id, link, client });
    }

    /// Forwards a request. `text` must be one well-formed element.
    pub fn handle_session_request(&mut self, session: Session, id: i32, wants_response: bool, text: String) {
        let Some(open) = self.proxy.sessions.get(&session) else { return };
        // The cluster node would close the link, and fence this node.
        if text.len() + ENVELOPE_BYTES > crate::MAX_REQUEST_BYTES {
            self.outputs.extend([Output::Log(Note::RequestTooLarge), Output::CloseSession(session)]);
            return self.handle_session_closed(session);
        }
        let request = Message::proxy(ipc::REQUEST, &open.id)
            .with("lrmd_ipc_client", format!("proxy-{}-{}", session.service, open.client.name))
            .with("lrmd_ipc_user", &open.client.user)
            .with("lrmd_ipc_msg_id", id)
            .with("lrmd_ipc_msg_flags", ipc::PROXIED | if wants_response { ipc::WANTS_RESPONSE } else { 0 });
        self.forward(open.link, &open.id.clone(), request.carrying(text));
        while let Some(id) = self.proxy.forwarded.evict() {
            self.outputs.push_back(Output::Log(Note::Overloaded));
            let open = self.proxy.sessions_by_id.get(&id).copied();
            self.outputs.extend(open.map(Output::CloseSession));
            match (open, self.proxy.provider) {
                (Some(session), _) => self.handle_session_closed(session),
                // The client is gone, and the message that said so was discarded.
                (None, Some(link)) => self.forward(link, &id, Message::proxy(ipc::DESTROY, &id)),
                (None, None) => {}
            }
        }
    }

    fn forward(&mut self, link: u64, session: &str, message: Message) {
        let text = message.into_text(Kind::Notification, 0);
        self.proxy.forwarded.push(session, text.len(), false, (link, text));
    }

    /// The next message of a local client, with its link. The driver fetches these separately, and only for links that have
    /// room, so that results and the answers to monitors never wait behind many of them.
    pub fn poll_forwarded(&mut self, has_room: impl Fn(u64) -> bool) -> Option<(u64, String)> {
        self.proxy.forwarded.pop(|(link, _)| has_room(*link)).map(|(message, _)| message)
    }

    pub fn handle_session_closed(&mut self, session: Session) {
        if let Some(open) = self.proxy.remove(session) {
            self.forward(open.link, &open.id, Message::proxy(ipc::DESTROY, &open.id));
        }
    }

    /// Handles a cluster node's message for a session, or its answer to the shutdown request.
    pub(super) fn forwarded(&mut self, now_ms: u64, link: u64, message: Element<'_>) {
        let id = message.attr("lrmd_ipc_session").unwrap_or("");
        match (message.attr("lrmd_ipc_op").unwrap_or(""), self.proxy.sessions_by_id.get(id).copied()) {
            (ipc::SHUTDOWN_ACCEPTED, _) => self.proxy.answer_by_ms = None,
            (ipc::SHUTDOWN_DECLINED, _) if self.proxy.is_shutting_down => {
                self.outputs.push_back(Output::Log(Note::ShutdownDeclined));
                self.exit(now_ms);
            }
            (ipc::DESTROY, Some(session)) => {
                self.proxy.remove(session);
                self.outputs.push_back(Output::CloseSession(session));
            }
            (op @ (ipc::RESPONSE | ipc::EVENT), Some(session)) => {
                let id = (op == ipc::RESPONSE).then(|| number(message, "lrmd_ipc_msg_id").unwrap_or(0));
                let text =
                    message::payload(message).map(|answer| answer.document().node_to_text(answer.id()));
                self.outputs.extend(text.map(|text| Output::Answer { session, id, text }));
            }
            (ipc::RESPONSE | ipc::EVENT, None) => self.notify(link, Message::proxy(ipc::DESTROY, id)),
            _ => {}
        }
    }

    /// Ends the sessions of a link that has closed.
    pub(super) fn remove_provider(&mut self, now_ms: u64, link: u64) {
        let ended: Vec<Session> = self
            .proxy
            .sessions
            .iter()
            .filter(|(_, open)| open.link == link)
            .map(|(session, _)| *session)
            .collect();
        for session in ended {
            self.proxy.remove(session);
            self.outputs.push_back(Output::CloseSession(session));
        }
        // A cluster node that was taken over is about to disconnect, and does not become the provider again.
        if self.proxy.provider.take_if(|provider| *provider == link).is_some() && self.proxy.is_shutting_down
        {
            self.exit(now_ms);
        }
    }

    /// Asks the cluster to move this node's resources away. [`Output::Exit`] follows when it has disconnected.
    pub fn handle_shutdown_request(&mut self, now_ms: u64) {
        let Some(link) = self.proxy.provider else { return self.exit(now_ms) };
        self.outputs.push_back(Output::Log(Note::ShutdownRequested));
        if !std::mem::replace(&mut self.proxy.is_shutting_down, true) {
            self.proxy.answer_by_ms = Some(now_ms + SHUTDOWN_ANSWER_MS);
            self.outputs.push_back(Output::StopListening);
            self.notify(link, Message::proxy(ipc::SHUTDOWN_REQUEST, "0"));
        }
    }

    pub(super) fn shutdown_timeout(&mut self, now_ms: u64) {
        if self.proxy.answer_by_ms.take_if(|at_ms| *at_ms <= now_ms).is_some() {
            self.outputs.push_back(Output::Log(Note::ShutdownUnanswered));
            self.exit(now_ms);
        }
    }
}
