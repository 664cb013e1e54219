//! Requests to the `pacemakerd` endpoint: ping and shutdown.
//!
//! sbd pings once a second. It feeds the watchdog while the state is `running` or `shutting_down`, and stops watching
//! Pacemaker when it reads `shutdown_complete`. [`SbdHandshake`] answers before the daemon starts and after it has stopped, and
//! [`RemotePings`] on a remote node.

use base::ExitCode;
use controller::Role;
use controller::message::response;
use xml::{Document, Element};

use crate::common::{Clients, Shared};
use crate::interface::{Answer, Input, Request, Service};

const INDETERMINATE: i32 = 112;

/// The state that a ping reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    WaitForPing,
    StartingDaemons,
    Running,
    ShuttingDown,
    ShutdownComplete,
}

impl State {
    fn name(self) -> &'static str {
        match self {
            State::WaitForPing => "wait_for_ping",
            State::StartingDaemons => "starting_daemons",
            State::Running => "running",
            State::ShuttingDown => "shutting_down",
            State::ShutdownComplete => "shutdown_complete",
        }
    }
}

/// A request that the caller has to act on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Asked {
    PingFromSbd,
    Shutdown,
}

/// The state that determines whether a shutdown is reported to sbd.
#[derive(Debug, Default)]
pub(crate) struct Shutdown {
    has_sbd_pinged: bool,
    /// A resource could not be stopped.
    has_failed: bool,
}

impl Shutdown {
    pub fn has_sbd_pinged(&self) -> bool {
        self.has_sbd_pinged
    }

    pub fn has_failed(&self) -> bool {
        self.has_failed
    }

    pub fn note_failure(&mut self) {
        self.has_failed = true;
    }

    /// Answers a request, and returns whether it asks for a shutdown.
    pub fn manager_request(&mut self, shared: &Shared, clients: &mut Clients, request: Request) -> bool {
        let state = match shared.controller.role() {
            _ if shared.controller.is_shutting_down() => State::ShuttingDown,
            Role::Starting => State::StartingDaemons,
            _ => State::Running,
        };
        let asked = answer(clients, &request, state, &shared.identity.name, shared.now.wall_s);
        self.has_sbd_pinged |= asked == Some(Asked::PingFromSbd);
        asked == Some(Asked::Shutdown)
    }
}

/// How a handshake with sbd has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HandshakeEnd {
    Done,
    /// An administrator has asked for a shutdown before the start.
    Cancelled,
}

/// The `pacemakerd` endpoint while no daemon runs.
#[derive(Debug)]
pub struct SbdHandshake {
    state: State,
    clients: Clients,
    /// The connection on which sbd was told that the shutdown is complete.
    told: Option<u64>,
}

impl SbdHandshake {
    /// Ends with sbd's first ping, so that no resource runs unwatched.
    pub fn at_start() -> SbdHandshake {
        SbdHandshake { state: State::WaitForPing, clients: Clients::new("start"), told: None }
    }

    /// Ends when sbd has read the state and closed its connection.
    pub fn at_shutdown() -> SbdHandshake {
        SbdHandshake { state: State::ShutdownComplete, clients: Clients::new("shutdown"), told: None }
    }

    pub fn has_reported_shutdown(&self) -> bool {
        self.told.is_some()
    }

    /// Takes an event of the endpoint; `wall_s` is the time in seconds since 1970.
    pub fn handle(&mut self, wall_s: i64, input: Input) -> Option<HandshakeEnd> {
        match input {
            Input::Connected { service, conn, name, uid, user } => {
                self.clients.add(service, conn, name, (uid, user));
                None
            }
            Input::Disconnected { service, conn } => {
                self.clients.remove(service, conn);
                (self.told == Some(conn)).then_some(HandshakeEnd::Done)
            }
            Input::Request(request) => {
                match (answer(&mut self.clients, &request, self.state, "", wall_s)?, self.state) {
                    (Asked::PingFromSbd, State::WaitForPing) => Some(HandshakeEnd::Done),
                    (Asked::Shutdown, State::WaitForPing) => Some(HandshakeEnd::Cancelled),
                    (Asked::PingFromSbd, _) => {
                        self.told = Some(request.conn);
                        None
                    }
                    (Asked::Shutdown, _) => None,
                }
            }
            _ => None,
        }
    }

    pub fn poll_answer(&mut self) -> Option<Answer> {
        self.clients.poll_answer()
    }
}

/// The `pacemakerd` endpoint of a remote node, to which only sbd may connect.
#[derive(Debug)]
pub struct RemotePings(Clients);

impl Default for RemotePings {
    fn default() -> RemotePings {
        RemotePings(Clients::new("remote"))
    }
}

impl RemotePings {
    /// Answers a request with `running` if the node is to be watched, and returns whether it was a ping from sbd.
    pub fn handle(&mut self, wall_s: i64, request: &Request, is_watched: bool) -> bool {
        let state = if is_watched { State::Running } else { State::ShutdownComplete };
        answer(&mut self.0, request, state, "", wall_s) == Some(Asked::PingFromSbd)
    }

    pub fn poll_answer(&mut self) -> Option<Answer> {
        self.0.poll_answer()
    }
}

fn answer(clients: &mut Clients, request: &Request, state: State, node: &str, wall_s: i64) -> Option<Asked> {
    let Some(root) = request.message.as_ref().map(Document::root_element) else {
        clients.acknowledge(request, ExitCode::PROTOCOL.0);
        return None;
    };
    let is_root = clients.client(request.service, request.conn).is_some_and(|client| client.uid == 0);
    let mut reply = |origin: &str, element: &str, attributes: &[(&str, &str)]| {
        clients.acknowledge(request, INDETERMINATE);
        let mut content = Document::new(element);
        attributes.iter().for_each(|(name, value)| content.set_attr(content.root(), name, value));
        clients.event(
            Service::Manager,
            request.conn,
            &response(root, origin, node, Some(&content)).to_text(),
        );
    };
    match root.attr("crm_task") {
        Some("ping") => {
            let attributes = [
                ("crm_subsystem", root.attr("crm_sys_to").unwrap_or("pacemakerd")),
                ("pacemakerd_state", state.name()),
                ("crm-timestamp", &wall_s.to_string()),
                ("result", "ok"),
            ];
            reply("handle_ping_request", "ping_response", &attributes);
            is_from_sbd(root).then_some(Asked::PingFromSbd)
        }
        Some("quit") => {
            reply("handle_shutdown_request", "shutdown", &[("op-status", if is_root { "0" } else { "4" })]);
            is_root.then_some(Asked::Shutdown)
        }
        task => {
            clients.acknowledge(request, if task == Some("rm_node_cache") { 0 } else { 2 });
            None
        }
    }
}

fn is_from_sbd(request: Element<'_>) -> bool {
    request.attr("crm_sys_from").is_some_and(|name| name.contains("sbd"))
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests report failure by panicking")]
mod tests {
    use super::*;

    /// Pings as libpacemaker does; returns the end of the handshake and the state in the answer.
    fn ping(handshake: &mut SbdHandshake, conn: u64, name: &str) -> (Option<HandshakeEnd>, String) {
        let text = format!("<request crm_task='ping' crm_sys_to='pacemakerd' crm_sys_from='77_{name}'/>");
        let (service, message) = (Service::Manager, Document::parse(&text).ok());
        let request = Request { service, conn, id: 1, wants_response: false, message, groups: None };
        let end = handshake.handle(1_800_000_000, Input::Request(request));
        let answer = Document::parse(&handshake.poll_answer().unwrap().text).unwrap();
        let content = controller::message::body(answer.root_element()).unwrap();
        assert_eq!((content.attr("result"), content.attr("crm-timestamp")), (Some("ok"), Some("1800000000")));
        (end, content.attr("pacemakerd_state").unwrap().to_string())
    }

    #[test]
    fn only_a_ping_from_sbd_ends_the_wait_at_start() {
        let mut handshake = SbdHandshake::at_start();
        assert_eq!(ping(&mut handshake, 1, "crm_mon"), (None, "wait_for_ping".into()));
        assert_eq!(ping(&mut handshake, 2, "sbd:pcmk"), (Some(HandshakeEnd::Done), "wait_for_ping".into()));
    }

    #[test]
    fn the_shutdown_ends_when_sbd_has_read_the_state_and_disconnected() {
        let mut handshake = SbdHandshake::at_shutdown();
        let closed = |conn| Input::Disconnected { service: Service::Manager, conn };
        assert_eq!(ping(&mut handshake, 1, "crm_mon"), (None, "shutdown_complete".into()));
        assert_eq!(ping(&mut handshake, 2, "sbd:pcmk"), (None, "shutdown_complete".into()));
        assert_eq!(handshake.handle(0, closed(1)), None);
        assert_eq!(handshake.handle(0, closed(2)), Some(HandshakeEnd::Done));
    }
}
