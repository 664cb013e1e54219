//! What the daemon does while Corosync is gone, and if it does not return.
//!
//! With fencing, it exits at once and leaves its resources running, as upstream does; the other nodes fence this one.
//!
//! Without fencing, they wait as they would for a crashed daemon. If Corosync returns in time, the driver reconnects and
//! starts over. Otherwise they are about to start the same resources, so those are stopped first. The daemon then continues
//! alone, and its group messages are looped back.

use std::collections::VecDeque;

use crate::interface::{Group, Request, Service};

/// How long the daemon waits for Corosync, in ms. The other nodes wait five seconds; the remainder is for the stop
/// operations.
pub const COROSYNC_WAIT_MS: u64 = 2_000;
/// Maximum requests that are held back meanwhile. Further ones get no reply, and their connections close soon.
const HELD_REQUESTS_MAX: usize = 1_000;

/// State of a daemon without Corosync.
#[derive(Debug, Default)]
pub(crate) struct CorosyncLoss {
    own_messages: VecDeque<(Group, String)>,
    /// `None`: the daemon no longer waits for Corosync.
    stop_at_ms: Option<u64>,
    /// Requests for changes. If Corosync returns, the daemon starts over, and a change made until then would be lost.
    held: Vec<Request>,
    is_gone_everywhere: bool,
}

/// Whether a request can be answered from this node's copies alone.
fn only_reads(request: &Request) -> bool {
    let attr = |name: &str| request.message.as_ref().and_then(|message| message.root_element().attr(name));
    match request.service {
        Service::CibReadOnly | Service::CibReadWrite | Service::CibShared => {
            matches!(attr("cib_op"), Some("register" | "cib_notify" | "cib_query"))
        }
        Service::Attributes => attr("task") == Some("query"),
        Service::Controller => matches!(attr("crm_task"), Some("hello" | "node-info" | "list-nodes")),
        Service::Fencer => matches!(attr("st_op"), Some("register" | "st_notify" | "st_fence_history")),
        Service::Manager | Service::Executor => true,
    }
}

impl CorosyncLoss {
    pub fn waiting_from(now_ms: u64) -> CorosyncLoss {
        CorosyncLoss { stop_at_ms: Some(now_ms + COROSYNC_WAIT_MS), ..CorosyncLoss::default() }
    }

    pub fn is_waiting(&self) -> bool {
        self.stop_at_ms.is_some()
    }

    pub fn end_wait(&mut self) {
        self.stop_at_ms = None;
    }

    pub fn note_gone_everywhere(&mut self) {
        self.is_gone_everywhere = true;
    }

    pub fn is_gone_everywhere(&self) -> bool {
        self.is_gone_everywhere
    }

    /// Returns the request unless it has to wait until it is known whether Corosync returns.
    pub fn admit(&mut self, request: Request) -> Option<Request> {
        if !self.is_waiting() || only_reads(&request) {
            return Some(request);
        }
        if self.held.len() < HELD_REQUESTS_MAX {
            self.held.push(request);
        }
        None
    }

    pub fn take_held(&mut self) -> Vec<Request> {
        std::mem::take(&mut self.held)
    }

    pub fn poll_own_message(&mut self) -> Option<(Group, String)> {
        self.own_messages.pop_front()
    }

    pub fn poll_timeout(&self) -> Option<u64> {
        self.stop_at_ms
    }

    /// Loops back a broadcast, since only this node is left. Messages for a single node are dropped, as are fencer messages:
    /// an isolated node does not fence.
    pub fn keep(&mut self, group: Group, to: Option<&str>, text: String) {
        if to.is_none() && group != Group::Fencer {
            self.own_messages.push_back((group, text));
        }
    }
}
