//! What can happen to a manager, as one type: the driver gives it to [`Pacemaker::handle`], and a recording is a list of it.

use std::collections::BTreeSet;
use std::net::IpAddr;

use base::NodeId;
use cib::Kept;
use controller::FenceRace;
use executor::{Agent, Finish, Stamp};
use serde::{Deserialize, Serialize};
use xml::Document;

use crate::clients::{Request, Service};
use crate::core::{Now, Pacemaker};
use crate::output::{Group, Members};
use crate::recording::format::{KeptOnDisk, text};

/// Something that has happened.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Input {
    /// Comes before [`Input::Start`] if the previous daemon on this node crashed:
    /// [`Output::SaveAttributes`](crate::Output::SaveAttributes).
    SavedAttributes(#[serde(with = "text")] Document),
    /// The first one.
    Start,
    /// The second one, if an earlier manager of this node has left it: [`Output::SaveFenceRace`](crate::Output::KeepTurns).
    #[serde(rename = "turns")]
    FenceRace(FenceRace),
    /// The engine's present ring has stood since then, in ms of the monotonic clock. Given behind those two, if it is known.
    Ring {
        since_ms: u64,
    },
    /// To be given once in each turn of the driver: it also does what a change of the configuration asks for.
    Timeout,
    /// [`Pacemaker::write_collected`] has something to write.
    Collected,
    /// A client has connected; `name` is what to call it until it says its name.
    Connected {
        service: Service,
        conn: u64,
        name: String,
        uid: u32,
        user: String,
    },
    Disconnected {
        service: Service,
        conn: u64,
    },
    Request(Request),
    /// The configured nodes are others now.
    Nodes(Vec<(NodeId, String)>),
    /// The engine's word on its members and quorum.
    Membership {
        members: Vec<NodeId>,
        quorate: bool,
    },
    /// The members of a process group have changed.
    Members {
        group: Group,
        members: Members,
    },
    /// A message of a process group that is for this node. All nodes get those for everybody in the same order.
    Message {
        group: Group,
        node: NodeId,
        from: String,
        #[serde(with = "text")]
        content: Document,
    },
    /// A message that is not XML; `is_direct`: it is for this node alone.
    Unreadable {
        group: Group,
        from: String,
        is_direct: bool,
        text: String,
    },
    /// The scheduler's answer: a graph, and in how many ms to look again.
    Decision {
        id: u32,
        recheck_ms: Option<u64>,
        #[serde(with = "text")]
        graph: Document,
    },
    NoDecision {
        id: u32,
        reason: String,
    },
    /// An agent has ended, or could not be run.
    OperationEnd {
        call_id: i32,
        finish: Finish,
    },
    /// The file of an agent: [`Output::StatAgent`](crate::Output::LookAtAgent) asks for it.
    AgentFile {
        agent: Agent,
        stamp: Option<Stamp>,
    },
    FenceAgentEnd {
        run: u64,
        ended: fencer::Ended,
    },
    /// Whether a watchdog's daemon runs on this node. Without it nodes are not trusted to end themselves.
    Watchdog {
        runs: bool,
        /// `SBD_WATCHDOG_TIMEOUT`, if it is set.
        timeout_ms: Option<u64>,
    },
    /// The kernel has taken addresses away from this host. `None`: nobody knows which.
    AddressesGone(Option<BTreeSet<IpAddr>>),
    /// The network manager of this host will take a floating address away, because of this file of its settings; `None`:
    /// it will not any more.
    NetworkForgets(Option<String>),
    /// The host's one-minute load average, in hundredths.
    Load(u32),
    /// The state of this number is on the disk, or nobody shall wait for that any longer; `kept` tells what it is.
    Saved {
        number: u64,
        #[serde(with = "KeptOnDisk")]
        kept: Kept,
    },
    /// Somebody wants this node to leave the cluster.
    ShutdownRequest,
    /// The engine has closed its connections. It may come back soon: then the driver begins anew with another manager.
    #[serde(rename = "engine_gone")]
    CorosyncGone,
    /// The engine is gone for good: everything that runs here is stopped, then the manager leaves. It comes to this by
    /// itself some time after [`Input::CorosyncGone`].
    #[serde(rename = "engine_lost")]
    CorosyncLost,
}

impl Pacemaker {
    /// Takes what has happened. What follows from it comes out of [`Pacemaker::poll_output`].
    pub fn handle(&mut self, now: Now, input: Input) {
        match input {
            Input::SavedAttributes(saved) => self.restore_attributes(now, &saved),
            Input::Start => self.handle_start(now),
            Input::FenceRace(turns) => self.controller.restore_fence_race(now.ms, turns),
            Input::Ring { since_ms } => self.controller.note_ring(since_ms),
            Input::Timeout => self.handle_timeout(now),
            Input::Collected => {
                self.write_collected(now);
            }
            Input::Connected { service, conn, name, uid, user } => {
                self.clients.add(service, conn, name, (uid, user));
            }
            Input::Disconnected { service, conn } => self.clients.remove(service, conn),
            Input::Request(request) => self.handle_request(now, request),
            Input::Nodes(nodes) => self.know_nodes(&nodes),
            Input::Membership { members, quorate } => self.handle_membership(now, &members, quorate),
            Input::Members { group, members } => self.handle_members(now, group, &members),
            Input::Message { group, node, from, content } => {
                self.handle_message(now, group, node, &from, content);
            }
            Input::Unreadable { group, from, is_direct, text } => {
                self.handle_unreadable(now, group, &from, is_direct, &text);
            }
            Input::Decision { id, recheck_ms, graph } => {
                self.handle_graph(now, id, Ok((&graph, recheck_ms)));
            }
            Input::NoDecision { id, reason } => self.handle_graph(now, id, Err(&reason)),
            Input::OperationEnd { call_id, finish } => self.handle_operation_end(now, call_id, finish),
            Input::AgentFile { agent, stamp } => self.handle_agent_file(now, &agent, stamp),
            Input::FenceAgentEnd { run, ended } => self.handle_fence_agent_end(now, run, ended),
            Input::Watchdog { runs, timeout_ms } => {
                self.handle_watchdog(now, crate::fence::Sbd { runs, timeout_ms })
            }
            Input::AddressesGone(gone) => self.handle_addresses_gone(now, gone.as_ref()),
            Input::NetworkForgets(file) => self.handle_network_forgets(now, file.as_deref()),
            Input::Load(load) => self.handle_load(now, load),
            Input::Saved { number, kept } => self.handle_saved(now, number, kept),
            Input::ShutdownRequest => self.handle_shutdown_request(now),
            Input::CorosyncGone => self.handle_corosync_gone(now),
            Input::CorosyncLost => self.handle_corosync_lost(now),
        }
    }
}
