//! The remote and guest nodes that this node connects to.
//!
//! The protocol is in the crate `remote`. This module routes between it and the rest of the daemon; `state` tells the
//! cluster which remote nodes are up, `proxy` serves the tools that run on them, and `watchdog` makes them self-fence.

mod proxy;
mod state;
mod watchdog;

use std::collections::{BTreeMap, BTreeSet};

use base::{NodeId, OcfExit, Task};
use controller::Locks;
use executor::{Finish, FinishStatus, Kill, Operation};
use remote::connection::{Connection, LinkFailure, Output as Event};
use serde::{Deserialize, Serialize};
pub(crate) use watchdog::SELF_FENCE;
use xml::Document;

use crate::clients::Service;
use crate::core::{Now, Pacemaker};
use crate::history::History;
use crate::output::Output;
use crate::recording::format::text;
use crate::start_params::Started;

const DAEMON: &str = "pacemaker-controld";
/// A link's number has the serial number of its [`Remote`] above this many bits.
const LINK_BITS: u32 = 24;

/// What has happened on a link to a remote node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LinkEvent {
    /// The TLS handshake is complete.
    Opened,
    Message(#[serde(with = "text")] Document),
    Closed(LinkFailure),
}

/// What the daemon knows about the resources of one node.
#[derive(Debug)]
pub(crate) struct NodeResources {
    pub history: History,
    pub started: Started,
    pub locks: Locks,
}

impl NodeResources {
    pub fn new(node: NodeId, started: Started) -> NodeResources {
        NodeResources { history: History::new(node), started, locks: Locks::default() }
    }

    fn of_remote_node() -> NodeResources {
        NodeResources::new(NodeId::NONE, Started::new(BTreeMap::new()))
    }
}

/// One remote node.
#[derive(Debug)]
pub(crate) struct Remote {
    pub connection: Connection,
    pub resources: NodeResources,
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
    pub last_peer_loss_ms: Option<u64>,
    watches: watchdog::Watches,
}

impl Remotes {
    /// A cluster node of the same name takes precedence.
    pub fn is_remote_node(&self, controller: &controller::Controller, cib: &Document, node: &str) -> bool {
        !controller.peers().any(|peer| peer.name.eq_ignore_ascii_case(node))
            && (self.get(node).is_some() || controller::remote_nodes::is_remote_node(cib, node))
    }

    pub fn poll_timeout(&self) -> Option<u64> {
        self.deadlines.first().map(|(at_ms, _)| *at_ms)
    }

    pub fn get(&self, node: &str) -> Option<&Remote> {
        self.nodes.get(node)
    }

    /// A node that is not known here is one that is not connected.
    pub fn get_mut(&mut self, node: &str) -> &mut Remote {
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

    pub fn is_connected(&self, node: &str) -> bool {
        self.get(node).is_some_and(|remote| remote.connection.is_connected())
    }

    pub fn connected(&self) -> Vec<String> {
        self.nodes.keys().filter(|node| self.is_connected(node)).cloned().collect()
    }

    /// The next event of any node. A node without events gets its deadline updated, and is dropped if it is stopped.
    fn poll(&mut self) -> Option<(String, Event)> {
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
}

impl Pacemaker {
    /// The resources of a remote node, or else of this one.
    pub(crate) fn resources_of(&mut self, remote: Option<&str>) -> &mut NodeResources {
        match remote {
            Some(node) => &mut self.remotes.get_mut(node).resources,
            None => &mut self.local,
        }
    }

    pub(crate) fn is_remote_node(&self, node: &str) -> bool {
        self.remotes.is_remote_node(&self.controller, &self.cib, node)
    }

    /// Begins an action of a resource `ocf:pacemaker:remote`.
    pub(crate) fn operate_connection(&mut self, call_id: i32, operation: &Operation) {
        let (node, now) = (&operation.resource, self.now);
        if let Some(reason) = self.unusable_name(node) {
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
            return self.executor.finished(now.ms, now.wall_s, call_id, finish);
        }
        if operation.task == Task::Stop {
            self.release_remote_watchdog(node);
        }
        self.remotes.calls.insert(call_id, node.clone());
        let remote = self.remotes.get_mut(node);
        let container = operation.parameters.iter().find(|(name, _)| name == "CRM_meta_container");
        remote.container = container.map(|(_, id)| id.clone()).or(remote.container.take());
        remote.connection.operate(now.ms, now.wall_s, call_id, operation);
    }

    fn unusable_name(&self, node: &str) -> Option<&'static str> {
        if self.controller.peers().any(|peer| peer.name.eq_ignore_ascii_case(node)) {
            return Some("A cluster node has this name; give the remote node another one");
        }
        let is_unusable = node.contains('\'') || node.parse::<NodeId>().is_ok();
        is_unusable.then_some("The name of a remote node must not be a number or contain a quotation mark")
    }

    /// The executor cancels an action. Returns whether it was one of a connection.
    pub(crate) fn give_up_connection(&mut self, call_id: i32, why: Kill) -> bool {
        let Some(node) = self.remotes.calls.get(&call_id).cloned() else { return false };
        self.remotes.get_mut(&node).connection.abandon(self.now.wall_s, call_id, why);
        true
    }

    /// A resource has failed. If it is the container of a guest that is being connected, the attempt ends now: until its
    /// timeout, the cluster could recover nothing.
    pub(crate) fn container_failed(&mut self, resource: &str) {
        let is_inside = |node: &&String| {
            self.remotes.get(node).is_some_and(|remote| remote.container.as_deref() == Some(resource))
        };
        for node in self.remotes.calls.values().filter(is_inside).cloned().collect::<Vec<_>>() {
            self.remotes
                .get_mut(&node)
                .connection
                .give_up_start(self.now.wall_s, &format!("{resource} has failed"));
        }
    }

    pub(crate) fn handle_link(&mut self, now: Now, link: u64, event: &LinkEvent) {
        self.begin(now);
        let Some(node) = self.remotes.names_by_serial.get(&(link >> LINK_BITS)).cloned() else { return };
        let connection = &mut self.remotes.get_mut(&node).connection;
        match event {
            LinkEvent::Opened => connection.handle_opened(link),
            LinkEvent::Message(message) => connection.handle_message(now.ms, now.wall_s, link, message),
            LinkEvent::Closed(failure) => connection.handle_closed(now.ms, now.wall_s, link, failure),
        }
    }

    pub(crate) fn remotes_timeout(&mut self) {
        let now = self.now;
        let due = self.remotes.deadlines.iter().take_while(|(at_ms, _)| *at_ms <= now.ms);
        for node in due.map(|(_, node)| node.clone()).collect::<Vec<_>>() {
            let remote = self.remotes.get_mut(&node);
            remote.connection.handle_timeout(now.ms, now.wall_s);
            if remote.check_ms.take_if(|at_ms| *at_ms <= now.ms).is_some() {
                self.check_failure_is_known(&node);
            }
        }
    }

    /// Handles the next event of a remote node; false if there is none.
    pub(crate) fn remote_output(&mut self) -> bool {
        let Some((node, event)) = self.remotes.poll() else { return false };
        match event {
            Event::Dial { link, server, port } => self.outputs.push_back(Output::Dial { link, server, port }),
            Event::Send { link, text } => self.outputs.push_back(Output::SendRemote { link, text }),
            Event::Close(link) => self.outputs.push_back(Output::CloseLink(link)),
            Event::Finished { call_id, finish } => {
                self.remotes.calls.remove(&call_id);
                self.executor.finished(self.now.ms, self.now.wall_s, call_id, finish);
            }
            Event::Up(greeting) => self.remote_node_up(&node, &greeting),
            Event::MovedHere => self.adopt_remote_node(&node),
            Event::Down { was_connected } => self.remote_node_down(&node, was_connected),
            Event::Lost { reason, is_taken_over } => self.remote_node_lost(&node, &reason, is_taken_over),
            Event::Disconnected => {
                self.remotes.get_mut(&node).is_in_maintenance = None;
                self.close_sessions(&node);
            }
            Event::InterimLinked => self.interim_linked(&node),
            Event::SbdChanged => self.follow_remote_watchdog(&node),
            Event::Report(report) => self.record(&report),
            Event::Cancelled(report) => self.alert_cancellation(&report),
            Event::SessionOpened { session, service } => self.open_session(&node, session, &service),
            Event::SessionRequest { session, id, wants_response, message } => {
                self.session_request(&node, &session, id, wants_response, message.map(|boxed| *boxed));
            }
            Event::SessionClosed(session) => self.close_session(&node, &session),
            Event::SessionOverloaded(session) => {
                let text = format!(
                    "Disconnecting a client on {node}: its clients ask for more than the link can carry"
                );
                self.log.warning(DAEMON, &text);
                self.close_session(&node, &session);
            }
            Event::ShutdownRequested => self.remote_node_wants_shutdown(&node),
        }
        true
    }
}
