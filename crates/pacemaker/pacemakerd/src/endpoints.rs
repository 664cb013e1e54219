//! The daemon's IPC endpoints.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use pacemaker_core::{Answer, Input, Request, Service};
use pacemaker_wire::own::cib::BY_AGENT;
use pacemaker_wire::{ClientMessage, FLAG_CLIENT_RESPONSE, FLAG_SERVER_EVENT};
use qb::{ConnId, Server, ServerEvent, ServerOptions};
use sys::Errno;
use sys::socket::Credentials;
use xml::Document;

use crate::{accounts, agent_clients};

/// Maximum message size that every client can send and receive, in bytes.
const MAX_MESSAGE_BYTES: usize = 8 << 20;
/// The group whose members may connect.
pub const DAEMON_GROUP: &str = "haclient";

/// The endpoints by their libqb names.
pub const SERVICES: [(Service, &str); 8] = [
    (Service::CibReadOnly, "cib_ro"),
    (Service::CibReadWrite, "cib_rw"),
    (Service::CibShared, "cib_shm"),
    (Service::Controller, "crmd"),
    (Service::Attributes, "attrd"),
    (Service::Fencer, "stonith-ng"),
    (Service::Manager, "pacemakerd"),
    (Service::Executor, "lrmd"),
];

/// Who may connect on a remote node. Other clients are told that there is no cluster here.
#[derive(Debug, Default)]
pub struct Gates {
    pub has_cluster: AtomicBool,
    /// Opens the `pacemakerd` endpoint to sbd. Tools are always refused there: that is how they recognise a remote node.
    pub is_watched: AtomicBool,
}

impl Gates {
    fn admit(&self, service: Service, who: &Credentials) -> bool {
        match service {
            Service::Manager => {
                self.is_watched.load(Ordering::Relaxed)
                    && who.uid == 0
                    && crate::sbd::is_sbd(who.pid.cast_unsigned())
            }
            _ => self.has_cluster.load(Ordering::Relaxed),
        }
    }
}

/// All endpoints.
pub struct Endpoints {
    servers: BTreeMap<Service, Server>,
    /// For each connection that can change the CIB, whether an agent has opened it.
    is_agent: BTreeMap<(Service, u64), bool>,
}

impl Endpoints {
    /// # Errors
    /// When a name is taken (another daemon runs) or cannot be bound.
    pub fn open() -> Result<Endpoints, qb::ServerError> {
        Endpoints::open_some(|_| true)
    }

    /// Opens only the selected endpoints.
    ///
    /// # Errors
    /// As [`Endpoints::open`].
    pub fn open_some(wanted: impl Fn(Service) -> bool) -> Result<Endpoints, qb::ServerError> {
        Endpoints::bind(wanted, None)
    }

    /// Opens the endpoints of a remote node.
    ///
    /// # Errors
    /// As [`Endpoints::open`].
    pub fn open_proxies(gates: &Arc<Gates>) -> Result<Endpoints, qb::ServerError> {
        Endpoints::bind(|service| service != Service::Executor, Some(gates))
    }

    fn bind(
        wanted: impl Fn(Service) -> bool,
        gates: Option<&Arc<Gates>>,
    ) -> Result<Endpoints, qb::ServerError> {
        let (user, group) = accounts::daemon_ids().unwrap_or_default();
        let mut servers = BTreeMap::new();
        for (service, name) in SERVICES.into_iter().filter(|(service, _)| wanted(*service)) {
            let gates = gates.cloned();
            let options = ServerOptions::new(MAX_MESSAGE_BYTES).access(move |who| {
                if gates.as_ref().is_some_and(|gates| !gates.admit(service, who)) {
                    return Err(Errno::REMOTEIO.raw_os_error());
                }
                let known = who.uid == 0
                    || who.gid == 0
                    || user == Some(who.uid)
                    || group == Some(who.gid)
                    || accounts::groups_of(&user_name(who.uid))
                        .iter()
                        .flatten()
                        .any(|group| group == DAEMON_GROUP);
                if known { Ok(()) } else { Err(Errno::ACCESS.raw_os_error()) }
            });
            servers.insert(service, Server::bind(name, options)?);
        }
        Ok(Endpoints { servers, is_agent: BTreeMap::new() })
    }

    /// Closes all other endpoints and their connections.
    pub fn keep_only(&mut self, service: Service) {
        self.servers.retain(|known, _| *known == service);
    }

    pub fn stop_accepting(&mut self) {
        for server in self.servers.values_mut() {
            server.stop_accepting();
        }
    }

    pub fn servers(&self) -> impl Iterator<Item = (Service, &Server)> {
        self.servers.iter().map(|(service, server)| (*service, server))
    }

    /// Sizes the buffers of new connections so that a CIB of this size fits uncompressed, with headroom for growth.
    pub fn make_room(&mut self, service: Service, cib_bytes: usize) {
        let is_asked = matches!(service, Service::CibReadOnly | Service::CibReadWrite | Service::CibShared);
        if let Some(server) = self.servers.get_mut(&service).filter(|_| is_asked) {
            server.set_max_message_size(MAX_MESSAGE_BYTES.max(cib_bytes.saturating_mul(2)));
        }
    }

    /// Collects one endpoint's requests, connections and disconnections.
    pub fn dispatch(&mut self, service: Service) -> Vec<Input> {
        let Some(server) = self.servers.get_mut(&service) else { return Vec::new() };
        let mut inputs = Vec::new();
        for event in server.dispatch() {
            match event {
                ServerEvent::Connected(conn, who) => {
                    if matches!(service, Service::CibReadWrite | Service::CibShared) {
                        self.is_agent
                            .insert((service, conn.0), agent_clients::is_agent(who.pid.cast_unsigned()));
                    }
                    inputs.push(Input::Connected {
                        service,
                        conn: conn.0,
                        name: who.pid.to_string(),
                        uid: who.uid,
                        user: user_name(who.uid),
                    });
                }
                ServerEvent::Disconnected(conn) => inputs.push(Input::Disconnected { service, conn: conn.0 }),
                ServerEvent::Request(conn, bytes) => match ClientMessage::decode(&bytes) {
                    Ok(message) => inputs.push(Input::Request(Request {
                        service,
                        conn: conn.0,
                        id: message.id,
                        wants_response: message.flags & FLAG_CLIENT_RESPONSE != 0,
                        message: Document::parse(&message.text).ok(),
                        groups: None,
                    })),
                    // A malformed request cannot be answered, so disconnect the client.
                    Err(_) => {
                        server.disconnect(conn);
                        inputs.push(Input::Disconnected { service, conn: conn.0 });
                    }
                },
            }
        }

        for input in &mut inputs {
            self.track_agents(input);
        }
        inputs
    }

    /// States in a CIB request whether an agent has made it. From a remote node, the mark travels with the request.
    fn track_agents(&mut self, input: &mut Input) {
        match input {
            Input::Request(Request { service, conn, message: Some(message), .. }) => {
                if let Some(is_agent) = self.is_agent.get(&(*service, *conn)) {
                    BY_AGENT.write(message, is_agent);
                }
            }
            Input::Disconnected { service, conn } => {
                self.is_agent.remove(&(*service, *conn));
            }
            _ => {}
        }
    }

    pub fn disconnect(&mut self, service: Service, conn: u64) {
        self.is_agent.remove(&(service, conn));
        self.servers.get_mut(&service).into_iter().for_each(|server| server.disconnect(ConnId(conn)));
    }

    /// Sends a message to a client, unless it has disconnected.
    pub fn answer(&mut self, answer: Answer) {
        let Some(server) = self.servers.get_mut(&answer.service) else { return };
        let (conn, text) = (ConnId(answer.conn), answer.text);
        let Some(most_bytes) = server.max_message_size(conn) else { return };
        let _ = match answer.request {
            Some(id) => server.respond(conn, &ClientMessage { id, flags: 0, text }.encode(most_bytes)),
            None => {
                let event = ClientMessage { id: 0, flags: FLAG_SERVER_EVENT, text };
                server.event(conn, &event.encode(most_bytes))
            }
        };
    }
}

/// A user's name, or else the uid.
fn user_name(uid: u32) -> String {
    accounts::user_name(uid).unwrap_or_else(|| uid.to_string())
}
