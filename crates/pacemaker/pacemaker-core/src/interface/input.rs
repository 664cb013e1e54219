//! All inputs as one type. The driver passes them to [`Pacemaker::handle`], and a recording is a list of them.

use std::collections::BTreeSet;
use std::net::IpAddr;

use base::NodeId;
use cib::Kept;
use executor::{Agent, Finish, Stamp};
use remote::connection::LinkFailure;
use serde::{Deserialize, Serialize};
use xml::Document;

use super::encoding::{KeptOnDisk, text};
use super::ipc::{Request, Service};
use super::output::{Group, Members};
use super::saved::{Restored, SavedStatus};

/// An input event.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Input {
    /// Comes before [`Input::SavedAttributes`] if the previous daemon on this node was the last one:
    /// [`Output::SaveStatus`](crate::Output::SaveStatus).
    SavedStatus(SavedStatus),
    /// Comes before [`Input::Start`] if the previous daemon on this node crashed:
    /// [`Output::SaveAttributes`](crate::Output::SaveAttributes).
    SavedAttributes(#[serde(with = "text")] Document),
    /// Comes after that input and before [`Input::Start`], if an earlier daemon has left anything:
    /// [`Output::SaveResource`](crate::Output::SaveResource).
    Restored(Restored),
    /// The first input.
    Start,
    /// This input and the next two have no effect. Recordings of Relevo 0.1 and 0.2 contain them.
    #[serde(rename = "turns")]
    PeerLost {
        since_ms: u64,
    },
    Ring {
        since_ms: u64,
    },
    NoCarrier,
    /// Must be given once per iteration of the driver's loop; it also applies configuration changes.
    Timeout,
    /// [`Pacemaker::write_collected`] has something to write.
    Collected,
    /// A client has connected; `name` is used until it reports its own.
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
    /// The list of configured nodes has changed.
    Nodes(Vec<(NodeId, String)>),
    /// Whether Corosync's `two_node` is in effect, so that each node keeps quorum without the other.
    TwoNode(bool),
    /// A member that has never joined is missing from the next [`Input::Membership`], and did not leave the ring cleanly.
    FellSilent(NodeId),
    /// Corosync's membership and quorum state.
    Membership {
        members: Vec<NodeId>,
        quorate: bool,
    },
    /// The members of a process group have changed.
    Members {
        group: Group,
        members: Members,
    },
    /// A process group message for this node. All nodes receive broadcasts in the same order.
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
    /// The scheduler's result: a graph, and the time until the next recheck in ms.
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
    /// An agent exited or failed to start.
    OperationEnd {
        call_id: i32,
        finish: Finish,
    },
    /// The file of an agent, in reply to [`Output::StatAgent`](crate::Output::StatAgent).
    AgentFile {
        agent: Agent,
        stamp: Option<Stamp>,
    },
    FenceAgentEnd {
        run: u64,
        ended: fencer::Ended,
    },
    /// Whether a watchdog daemon runs on this node. Without one, nodes are not trusted to self-fence.
    Watchdog {
        runs: bool,
        /// `SBD_WATCHDOG_TIMEOUT`, if it is set.
        timeout_ms: Option<u64>,
    },
    /// The kernel has removed addresses from this host. `None` if it is unknown which.
    AddressesGone(Option<BTreeSet<IpAddr>>),
    /// The process that a built-in agent has left running for this resource has exited.
    WatcherGone(String),
    /// The nodes that are finishing the connections of a virtual IP, each with that address.
    Handovers(BTreeSet<(String, IpAddr)>),
    /// This host's network manager will remove a virtual IP because of this configuration file; `None` if it no longer will.
    NetworkForgets(Option<String>),
    /// The value of [`base::INTERFACES_DOWN_ATTRIBUTE`]; `None` once all are up.
    InterfacesDown(Option<String>),
    /// The value of [`fencer::sbd::SBD_ATTRIBUTE`]; `None` once sbd has stopped.
    SbdState(Option<String>),
    /// The host's one-minute load average, in hundredths.
    Load(u32),
    /// State `number` is on disk, or is no longer waited for; `kept` describes it.
    Saved {
        number: u64,
        #[serde(with = "KeptOnDisk")]
        kept: Kept,
    },
    /// Something has happened on a link that [`Output::Dial`](crate::Output::Dial) asked for.
    Link {
        link: u64,
        event: LinkEvent,
    },
    /// `pacemakerd` has crashed, and a new one has adopted this daemon.
    SupervisorRestarted,
    /// A shutdown of this node was requested.
    ShutdownRequest,
    /// Corosync has closed its connections. If it returns soon, the driver starts over with a new [`Pacemaker`].
    #[serde(rename = "engine_gone")]
    CorosyncGone,
    /// After [`Input::CorosyncGone`]: Corosync has exited on all other members too, so none of them can take over.
    CorosyncGoneEverywhere,
    /// The daemon has left the ring for good: all local resources are stopped, then it exits.
    #[serde(rename = "engine_lost")]
    CorosyncLost,
}

/// What has happened on a link to a remote node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LinkEvent {
    /// The TLS handshake is complete.
    Opened,
    Message(#[serde(with = "text")] Document),
    Closed(LinkFailure),
}
