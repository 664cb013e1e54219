//! The remote and guest nodes that this node connects to.
//!
//! The protocol is in the crate `remote`. This module routes between it and the rest of the daemon; `state` tells the
//! cluster which remote nodes are up, `proxy` serves the tools that run on them, and `watchdog` makes them self-fence.

mod proxy;
mod state;
mod watchdog;

use std::collections::{BTreeMap, BTreeSet};

use base::{NodeId, OcfExit, Task};
use controller::Controller;
use executor::{Executor, Finish, FinishStatus, Kill, Operation, Report};
use remote::connection::{Connection, Output as Event};
pub(crate) use state::announce;
pub(crate) use watchdog::request_self_fencing;
use xml::Document;

use super::node_resources::NodeResources;
use crate::common::{Clients, Effects, RemoteNodes, Shared};
use crate::interface::{LinkEvent, Output, Service};

const DAEMON: &str = "pacemaker-controld";
/// A link's number has the serial number of its [`Remote`] above this many bits.
const LINK_BITS: u32 = 24;

/// One remote node.
#[derive(Debug)]
struct Remote {
    connection: Connection,
    resources: NodeResources,
    serial: u64,
    /// For a guest node, the resource that it runs in.
    container: Option<String>,
    /// The local clients that stand for its IPC sessions.
    sessions: BTreeMap<String, (Service, u64)>,
    /// What the DC last said about maintenance mode on this link. The CIB shows it a moment later.
    is_in_maintenance: Option<bool>,
    /// When to check that the cluster still knows of the failure of its connection.
    check_ms: Option<u64>,
    /// Its entry in [`Remotes::deadlines`].
    listed_ms: Option<u64>,
}

/// All remote nodes of this node. No input costs more with their number.
#[derive(Debug, Default)]
pub(crate) struct Remotes {
    nodes: BTreeMap<String, Remote>,
    names_by_serial: BTreeMap<u64, String>,
    last_serial: u64,
    last_session: u64,
    /// Nodes that may have outputs.
    touched: BTreeSet<String>,
    deadlines: BTreeSet<(u64, String)>,
    /// The node of each connection action that is running, by the executor's call id.
    calls: BTreeMap<i32, String>,
    /// Whether each remote node of the cluster was last announced as up.
    announced: BTreeMap<String, bool>,
    /// When a cluster node or its daemon was last lost, in ms.
    last_peer_loss_ms: Option<u64>,
    watches: watchdog::Watches,
}

/// A result that belongs in the history.
pub(super) enum Outcome {
    Report(Box<Report>),
    Cancelled(Box<Report>),
    /// The connection to this node is stopped, although no transition has asked for that.
    ConnectionStopped(String),
    /// The cluster no longer knows of this failure.
    ConnectionFailed {
        node: String,
        reason: String,
    },
}

impl RemoteNodes for Remotes {
    fn is_remote_node(&self, controller: &Controller, cib: &Document, node: &str) -> bool {
        !controller.peers().any(|peer| peer.name.eq_ignore_ascii_case(node))
            && (self.get(node).is_some() || controller::remote_nodes::is_remote_node(cib, node))
    }

    fn is_connected(&self, node: &str) -> bool {
        self.get(node).is_some_and(|remote| remote.connection.is_connected())
    }
}

impl Remotes {
    pub fn poll_timeout(&self) -> Option<u64> {
        self.deadlines.first().map(|(at_ms, _)| *at_ms)
    }

    fn get(&self, node: &str) -> Option<&Remote> {
        self.nodes.get(node)
    }

    /// A node that is not known here is one that is not connected.
    fn get_mut(&mut self, node: &str) -> &mut Remote {
        self.touched.insert(node.to_string());
        self.nodes.entry(node.to_string()).or_insert_with(|| {
            self.last_serial += 1;
            self.names_by_serial.insert(self.last_serial, node.to_string());
            Remote {
                connection: Connection::new(node, self.last_serial << LINK_BITS),
                resources: NodeResources::of_remote_node(),
                serial: self.last_serial,
                container: None,
                sessions: BTreeMap::new(),
                is_in_maintenance: None,
                check_ms: None,
                listed_ms: None,
            }
        })
    }

    pub fn connection(&mut self, node: &str) -> &mut Connection {
        &mut self.get_mut(node).connection
    }

    pub(super) fn resources(&mut self, node: &str) -> &mut NodeResources {
        &mut self.get_mut(node).resources
    }

    pub fn note_peer_loss(&mut self, now_ms: u64) {
        self.last_peer_loss_ms = Some(now_ms);
    }

    pub fn connected(&self) -> Vec<String> {
        self.nodes.keys().filter(|node| self.is_connected(node)).cloned().collect()
    }

    /// The next event of any node. A node without events gets its deadline updated, and is dropped if it is stopped.
    pub(super) fn poll(&mut self) -> Option<(String, Event)> {
        loop {
            let node = self.touched.first()?.clone();
            if let Some(event) = self.nodes.get_mut(&node).and_then(|remote| remote.connection.poll_output())
            {
                return Some((node, event));
            }
            self.touched.remove(&node);
            let Some(remote) = self.nodes.get_mut(&node) else { continue };
            let next_ms = remote.connection.poll_timeout().into_iter().chain(remote.check_ms).min();
            if let Some(old_ms) = std::mem::replace(&mut remote.listed_ms, next_ms) {
                self.deadlines.remove(&(old_ms, node.clone()));
            }
            self.deadlines.extend(remote.listed_ms.map(|at_ms| (at_ms, node.clone())));
            if remote.connection.is_stopped() {
                self.names_by_serial.remove(&remote.serial);
                self.nodes.remove(&node);
            }
        }
    }

    /// Begins an action of a resource `ocf:pacemaker:remote`.
    pub fn operate_connection(
        &mut self,
        shared: &Shared,
        executor: &mut Executor,
        effects: &mut Effects,
        call_id: i32,
        operation: &Operation,
    ) {
        let node = &operation.resource;
        let now = shared.now;
        if let Some(reason) = unusable_name(shared, node) {
            // A stop must succeed, or this node would be fenced. It must not touch the state of a cluster node.
            let rc = match operation.task {
                Task::Stop => OcfExit::OK,
                Task::Monitor => OcfExit::NOT_RUNNING,
                _ => OcfExit::NOT_CONFIGURED,
            };
            let finish = Finish::new(
                FinishStatus::Done,
                rc.0,
                if rc == OcfExit::NOT_CONFIGURED { reason } else { "" },
            );
            return executor.finished(now.ms, now.wall_s, call_id, finish);
        }
        if operation.task == Task::Stop {
            self.release_watchdog(shared, effects, node);
        }
        self.calls.insert(call_id, node.clone());
        let remote = self.get_mut(node);
        let container = operation.parameters.iter().find(|(name, _)| name == "CRM_meta_container");
        remote.container = container.map(|(_, id)| id.clone()).or(remote.container.take());
        remote.connection.operate(now.ms, now.wall_s, call_id, operation);
    }

    /// The executor cancels an action. Returns whether it was one of a connection.
    pub fn give_up_connection(&mut self, shared: &Shared, call_id: i32, why: Kill) -> bool {
        let Some(node) = self.calls.get(&call_id).cloned() else { return false };
        self.get_mut(&node).connection.abandon(shared.now.wall_s, call_id, why);
        true
    }

    /// A resource has failed. If it is the container of a guest that is being connected, the attempt ends now: until its
    /// timeout, the cluster could recover nothing.
    pub fn container_failed(&mut self, shared: &Shared, resource: &str) {
        let is_inside = |node: &&String| {
            self.get(node).is_some_and(|remote| remote.container.as_deref() == Some(resource))
        };
        for node in self.calls.values().filter(is_inside).cloned().collect::<Vec<_>>() {
            self.get_mut(&node)
                .connection
                .give_up_start(shared.now.wall_s, &format!("{resource} has failed"));
        }
    }

    pub fn handle_link(&mut self, shared: &Shared, link: u64, event: &LinkEvent) {
        let now = shared.now;
        let Some(node) = self.names_by_serial.get(&(link >> LINK_BITS)).cloned() else { return };
        let connection = &mut self.get_mut(&node).connection;
        match event {
            LinkEvent::Opened => connection.handle_opened(link),
            LinkEvent::Message(message) => connection.handle_message(now.ms, now.wall_s, link, message),
            LinkEvent::Closed(failure) => connection.handle_closed(now.ms, now.wall_s, link, failure),
        }
    }

    pub(super) fn handle_timeout(&mut self, shared: &Shared, executor: &mut Executor) -> Vec<Outcome> {
        let mut outcomes = Vec::new();
        let now = shared.now;
        let due = self.deadlines.iter().take_while(|(at_ms, _)| *at_ms <= now.ms);
        for node in due.map(|(_, node)| node.clone()).collect::<Vec<_>>() {
            let remote = self.get_mut(&node);
            remote.connection.handle_timeout(now.ms, now.wall_s);
            if remote.check_ms.take_if(|at_ms| *at_ms <= now.ms).is_some() {
                outcomes.extend(self.check_failure_is_known(shared, executor, &node));
            }
        }
        outcomes
    }

    /// Handles an event that [`Remotes::poll`] has returned.
    pub(super) fn handle_event(
        &mut self,
        shared: &Shared,
        executor: &mut Executor,
        clients: &mut Clients,
        effects: &mut Effects,
        node: String,
        event: Event,
    ) -> Option<Outcome> {
        match event {
            Event::Dial { link, server, port } => effects.output(Output::Dial { link, server, port }),
            Event::Send { link, text } => effects.output(Output::SendRemote { link, text }),
            Event::Close(link) => effects.output(Output::CloseLink(link)),
            Event::Finished { call_id, finish } => {
                self.calls.remove(&call_id);
                executor.finished(shared.now.ms, shared.now.wall_s, call_id, finish);
            }
            Event::Up(greeting) => self.node_up(shared, effects, &node, &greeting),
            Event::MovedHere => self.adopt(shared, effects, &node),
            Event::Down { was_connected } => self.node_down(shared, effects, &node, was_connected),
            Event::Lost { reason, is_taken_over } => {
                return self.node_lost(shared, executor, effects, &node, &reason, is_taken_over);
            }
            Event::Disconnected => {
                self.get_mut(&node).is_in_maintenance = None;
                self.close_sessions(clients, &node);
            }
            Event::InterimLinked => watchdog::interim_linked(effects, &node),
            Event::SbdChanged => self.follow_watchdog(shared, effects, &node),
            Event::Report(report) => return Some(Outcome::Report(report)),
            Event::Cancelled(report) => return Some(Outcome::Cancelled(report)),
            Event::SessionOpened { session, service } => {
                self.open_session(clients, effects, &node, session, &service)
            }
            Event::SessionRequest { session, id, wants_response, message } => {
                self.session_request(
                    effects,
                    &node,
                    &session,
                    id,
                    wants_response,
                    message.map(|boxed| *boxed),
                );
            }
            Event::SessionClosed(session) => self.close_session(clients, &node, &session),
            Event::SessionOverloaded(session) => {
                let text = format!(
                    "Disconnecting a client on {node}: its clients ask for more than the link can carry"
                );
                effects.warning(DAEMON, &text);
                self.close_session(clients, &node, &session);
            }
            Event::ShutdownRequested => self.node_wants_shutdown(shared, effects, &node),
        }
        None
    }
}

fn unusable_name(shared: &Shared, node: &str) -> Option<&'static str> {
    if shared.controller.peers().any(|peer| peer.name.eq_ignore_ascii_case(node)) {
        return Some("A cluster node has this name; give the remote node another one");
    }
    let is_unusable = node.contains('\'') || node.parse::<NodeId>().is_ok();
    is_unusable.then_some("The name of a remote node must not be a number or contain a quotation mark")
}
