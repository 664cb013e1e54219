//! Tools on remote nodes. Each of their IPC sessions becomes a client of this daemon.
//!
//! As upstream, the user of such a client is the name of its node, whatever the remote node claims. ACLs therefore apply to a
//! remote node as a whole.

use xml::Document;

use super::{DAEMON, Remotes};
use crate::common::{Clients, Effect, Effects, Proxied, Shared};
use crate::interface::{Answer, Request, Service};

/// Proxied clients are numbered from here on, apart from the driver's.
const FIRST_CONN: u64 = 1 << 48;

fn service_named(name: &str) -> Option<Service> {
    Some(match name {
        "cib_ro" => Service::CibReadOnly,
        "cib_rw" | "cib_shm" => Service::CibReadWrite,
        "crmd" => Service::Controller,
        "attrd" => Service::Attributes,
        "stonith-ng" => Service::Fencer,
        _ => return None,
    })
}

impl Remotes {
    pub(super) fn open_session(
        &mut self,
        clients: &mut Clients,
        effects: &mut Effects,
        node: &str,
        session: String,
        service: &str,
    ) {
        self.close_session(clients, node, &session);
        self.last_session += 1;
        let conn = FIRST_CONN + self.last_session;
        let remote = self.get_mut(node);
        let Some(service) = service_named(service) else {
            remote.connection.close_session(&session);
            let text = format!("Refused an IPC session of {node}: unknown service");
            return effects.warning(DAEMON, &text);
        };
        remote.sessions.insert(session.clone(), (service, conn));
        clients.add_proxied(service, conn, Proxied { node: node.to_string(), session });
    }

    pub(super) fn session_request(
        &mut self,
        effects: &mut Effects,
        node: &str,
        session: &str,
        id: i32,
        wants_response: bool,
        message: Option<Document>,
    ) {
        let remote = self.get_mut(node);
        let Some((service, conn)) = remote.sessions.get(session).copied() else {
            return remote.connection.close_session(session);
        };
        // A local user of the same name must not lend it groups.
        let groups = Some(Vec::new());
        effects.ask(Effect::Request(Request { service, conn, id, wants_response, message, groups }));
    }

    pub(super) fn close_session(&mut self, clients: &mut Clients, node: &str, session: &str) {
        if let Some((service, conn)) = self.get_mut(node).sessions.remove(session) {
            clients.remove(service, conn);
        }
    }

    pub(super) fn close_sessions(&mut self, clients: &mut Clients, node: &str) {
        for (service, conn) in std::mem::take(&mut self.get_mut(node).sessions).into_values() {
            clients.remove(service, conn);
        }
    }

    /// The next answer for a client of the driver. Those for proxied clients are passed to their connections.
    pub fn poll_local_answer(&mut self, shared: &Shared, clients: &mut Clients) -> Option<Answer> {
        loop {
            let answer = clients.poll_answer()?;
            if answer.conn < FIRST_CONN {
                return Some(answer);
            }
            let client = clients.client(answer.service, answer.conn);
            if let Some(Proxied { node, session }) = client.and_then(|client| client.proxied.as_ref()) {
                self.get_mut(node).connection.answer_session(
                    shared.now.ms,
                    session,
                    answer.request,
                    answer.text,
                );
            }
        }
    }
}
