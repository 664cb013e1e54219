//! Tools on remote nodes. Each of their IPC sessions becomes a client of this daemon.
//!
//! As upstream, the user of such a client is the name of its node, whatever the remote node claims. ACLs therefore apply to a
//! remote node as a whole.

use xml::Document;

use super::DAEMON;
use crate::clients::{Answer, Proxied, Request, Service};
use crate::core::Pacemaker;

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

impl Pacemaker {
    pub(super) fn open_session(&mut self, node: &str, session: String, service: &str) {
        self.close_session(node, &session);
        self.remotes.last_session += 1;
        let conn = FIRST_CONN + self.remotes.last_session;
        let remote = self.remotes.get_mut(node);
        let Some(service) = service_named(service) else {
            remote.connection.close_session(&session);
            let text = format!("Refused an IPC session of {node}: unknown service");
            return self.log.warning(DAEMON, &text);
        };
        remote.sessions.insert(session.clone(), (service, conn));
        self.clients.add_proxied(service, conn, Proxied { node: node.to_string(), session });
    }

    pub(super) fn session_request(
        &mut self,
        node: &str,
        session: &str,
        id: i32,
        wants_response: bool,
        message: Option<Document>,
    ) {
        let remote = self.remotes.get_mut(node);
        let Some((service, conn)) = remote.sessions.get(session).copied() else {
            return remote.connection.close_session(session);
        };
        // A local user of the same name must not lend it groups.
        let groups = Some(String::new());
        self.handle_request(self.now, Request { service, conn, id, wants_response, message, groups });
    }

    pub(super) fn close_session(&mut self, node: &str, session: &str) {
        if let Some((service, conn)) = self.remotes.get_mut(node).sessions.remove(session) {
            self.clients.remove(service, conn);
        }
    }

    pub(super) fn close_sessions(&mut self, node: &str) {
        for (service, conn) in std::mem::take(&mut self.remotes.get_mut(node).sessions).into_values() {
            self.clients.remove(service, conn);
        }
    }

    /// The next answer for a client of the driver. Those for proxied clients are passed to their connections.
    pub(crate) fn poll_local_answer(&mut self) -> Option<Answer> {
        loop {
            let answer = self.clients.poll_answer()?;
            if answer.conn < FIRST_CONN {
                return Some(answer);
            }
            let client = self.clients.client(answer.service, answer.conn);
            if let Some(Proxied { node, session }) = client.and_then(|client| client.proxied.as_ref()) {
                self.remotes.get_mut(node).connection.answer_session(
                    self.now.ms,
                    session,
                    answer.request,
                    answer.text,
                );
            }
        }
    }
}
