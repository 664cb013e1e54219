//! The actions that the core asks of its driver, and the types used in its inputs.

use std::net::IpAddr;

use base::NodeId;
use controller::alerts::{Alert, Event};
use executor::{Agent, Operation};
use serde::{Deserialize, Serialize};
use xml::Document;

use super::ipc::Answer;
use super::saved::{SavedResource, Start};

/// A Pacemaker process group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Group {
    Cib,
    Controller,
    Attributes,
    Fencer,
    Manager,
}

impl Group {
    pub const ALL: [Group; 5] =
        [Group::Cib, Group::Controller, Group::Attributes, Group::Fencer, Group::Manager];
}

/// The membership of a process group after a change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Members {
    /// Nodes with a process in the group now.
    pub nodes: Vec<NodeId>,
    /// Nodes that have left the cluster, not only the group.
    pub dead: Vec<NodeId>,
    /// Those of them whose host is up although Corosync is gone.
    pub hosts_up: Vec<NodeId>,
    /// They have left because this node stalled.
    pub after_pause: bool,
    /// They were removed under the automatic timeout, and might still be members under Corosync's default.
    #[serde(default)]
    pub had_automatic_timeout: bool,
}

/// Log severity, with the values of syslog(3).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    Error = 3,
    Warning = 4,
    Notice = 5,
    Info = 6,
    Debug = 7,
}

impl Level {
    pub fn name(self) -> &'static str {
        match self {
            Level::Error => "error",
            Level::Warning => "warning",
            Level::Notice => "notice",
            Level::Info => "info",
            Level::Debug => "debug",
        }
    }
}

/// A log message, attributed to the daemon that it concerns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    pub daemon: &'static str,
    pub level: Level,
    pub text: String,
}

/// An action for the driver. Actions must be performed in order.
#[derive(Debug)]
pub enum Output {
    Log(Line),
    /// Send to a client.
    Answer(Answer),
    /// Send to one node in a process group, or to all including this one.
    Send {
        group: Group,
        to: Option<String>,
        text: String,
    },
    /// Run an agent; answer with [`Input::OperationEnd`](crate::Input::OperationEnd).
    Run {
        call_id: i32,
        operation: Operation,
    },
    /// Kill an agent and its child processes. Its exit must still be reported.
    Kill {
        call_id: i32,
    },
    /// Announce these virtual IPs again, because another node has had them too.
    Announce(Vec<IpAddr>),
    /// Stat an agent's file; answer with [`Input::AgentFile`](crate::Input::AgentFile).
    StatAgent(Agent),
    /// Save a resource's start parameters for the next daemon on this node, or (`None`) discard them.
    Remember {
        resource: String,
        start: Option<Start>,
    },
    /// Save the state of a resource for the next daemon on this node, which gets it as
    /// [`Input::Restored`](crate::Input::Restored), or (`None`) discard it.
    SaveResource {
        resource: String,
        saved: Option<SavedResource>,
    },
    /// Save this node's transient attributes for a restart after a crash, or (`None`) discard them.
    SaveAttributes(Option<Document>),
    /// The same for the tickets and the states of the absent nodes.
    SaveStatus(Option<Document>),
    /// Run a fence agent; answer with [`Input::FenceAgentEnd`](crate::Input::FenceAgentEnd).
    RunFenceAgent(fencer::Run),
    KillFenceAgent(u64),
    InterruptFenceAgent(u64),
    /// Check whether a watchdog daemon is running; answer with [`Input::Watchdog`](crate::Input::Watchdog).
    CheckWatchdog,
    /// Connect to a remote node; answer with [`Input::Link`](crate::Input::Link).
    Dial {
        link: u64,
        server: String,
        port: u16,
    },
    SendRemote {
        link: u64,
        text: String,
    },
    CloseLink(u64),
    /// Run an alert agent; `number` is this node's alert sequence number.
    Alert {
        alert: Alert,
        event: Event,
        number: u64,
    },
    /// Run the scheduler on this CIB; answer with [`Input::Decision`](crate::Input::Decision).
    Schedule {
        id: u32,
        cib: Document,
        now_s: i64,
    },
    /// Write this to the disk, unless a newer one comes first; answer with
    /// [`Input::Saved`](crate::Input::Saved).
    Save {
        number: u64,
        state: Box<cib::State>,
    },
    /// Archive changes that were superseded by another configuration.
    Keep(Box<cib::Lost>),
    /// Append this to the event log.
    Note(event_log::Entry),
    /// Self-fence this host immediately.
    EndHost,
    /// Disconnect from the other nodes, and answer with [`Input::CorosyncLost`](crate::Input::CorosyncLost). This is a
    /// failure unless an administrator requested it.
    Part {
        is_asked: bool,
    },
    /// Exit once all queued messages are sent.
    Leave,
}
