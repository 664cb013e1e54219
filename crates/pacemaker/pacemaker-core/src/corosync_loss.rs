//! What the daemon does while Corosync is gone, and if it does not return.
//!
//! Resources keep running, and the other nodes wait as they would for a crashed daemon. If Corosync returns in time, the
//! driver reconnects and starts over. Otherwise the daemon exits and leaves its resources running, as upstream does. There is
//! one exception: without fencing, the other nodes are about to start the same resources, so they are stopped first. The
//! daemon then continues alone, and its group messages are looped back.

use std::collections::VecDeque;

use controller::{Env, Role};
use xml::Document;

use crate::clients::{Request, Service};
use crate::core::{Now, Pacemaker, env};
use crate::output::{Group, Output};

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

impl Pacemaker {
    /// Whether Corosync is still there and the daemon has not disconnected from it.
    pub fn has_corosync(&self) -> bool {
        self.alone.is_none()
    }

    /// Whether the daemon has stopped waiting for Corosync, and will exit.
    pub fn gives_up(&self) -> bool {
        self.alone.as_ref().is_some_and(|alone| alone.stop_at_ms.is_none())
    }

    pub(crate) fn handle_corosync_gone(&mut self, now: Now) {
        self.begin(now);
        self.results.forget_sent();
        if self.alone.is_none() {
            self.restart.hold_results();
            self.alone =
                Some(CorosyncLoss { stop_at_ms: Some(now.ms + COROSYNC_WAIT_MS), ..CorosyncLoss::default() });
        }
    }

    pub(crate) fn handle_corosync_gone_everywhere(&mut self) {
        if let Some(alone) = &mut self.alone {
            alone.is_gone_everywhere = true;
        }
    }

    /// Returns the request unless it has to wait until it is known whether Corosync returns.
    pub(crate) fn admit_request(&mut self, request: Request) -> Option<Request> {
        match self.alone.as_mut().filter(|alone| alone.stop_at_ms.is_some() && !only_reads(&request)) {
            Some(alone) if alone.held.len() < HELD_REQUESTS_MAX => alone.held.push(request),
            Some(_) => {}
            None => return Some(request),
        }
        None
    }

    /// Why the resources can stay active although Corosync has not returned.
    fn reason_to_leave_resources(&self) -> Option<&'static str> {
        let is_other = |peer: &&controller::Peer| peer.id != self.identity.id;
        // A daemon that had not reached its process group yet does not know who else was there.
        let knows_members = self.controller.role() != Role::Starting;
        if self.controller.is_shutting_down() || self.restart.wants_shutdown {
            None
        } else if env!(self).options().is_on("fencing-enabled") {
            Some("no other node starts them before this one is fenced")
        } else if !self.controller.peers().filter(is_other).any(|peer| peer.is_member() || !knows_members) {
            Some("there is no other member to take them over")
        } else if self.alone.as_ref().is_some_and(|alone| alone.is_gone_everywhere) {
            Some("Corosync has exited on all other members too")
        } else {
            None
        }
    }

    /// Corosync has not returned in time.
    pub(crate) fn end_wait_for_corosync(&mut self) {
        let Some(reason) = self.reason_to_leave_resources() else {
            return self.handle_corosync_lost(self.now);
        };
        let text = format!(
            "Corosync did not return in time: exiting. Resources keep running without being monitored, because \
             {reason}. To continue, run: pcs cluster start"
        );
        self.log.error("pacemaker-controld", &text);
        self.alone.get_or_insert_default().stop_at_ms = None;
        self.shutdown.has_failed = true;
        self.outputs.push_back(Output::Leave);
    }

    pub(crate) fn handle_corosync_lost(&mut self, now: Now) {
        self.begin(now);
        self.results.forget_sent();
        let alone = self.alone.get_or_insert_default();
        alone.stop_at_ms = None;
        let held = std::mem::take(&mut alone.held);
        // Stop and demote agents set attributes. Their changes are handled like those in a partition of one node.
        self.cib.handle_members(&[self.identity.id]);
        self.release_results();
        self.controller.handle_corosync_lost(&env!(self));
        for request in held {
            self.handle_request(now, request);
        }
    }

    /// Handles an administrator's shutdown request. Normally the DC moves the resources away first. A daemon that has not
    /// joined yet has no DC, and itself stops whatever its predecessor left running.
    pub(crate) fn handle_shutdown_request(&mut self, now: Now) {
        self.begin(now);
        let runs_something = self.local.started.resources().next().is_some();
        if self.controller.role() != Role::Starting || !runs_something {
            return self.controller.handle_shutdown_request(&env!(self));
        }
        if self.has_corosync() && self.attrd.is_restored() {
            // The other nodes are waiting for this one, and would fence it if it left without their permission.
            self.restart.wants_shutdown = true;
        } else if self.has_corosync() {
            let text = "Shutting down before joining the cluster: stopping local resources without a DC";
            self.log.notice("pacemaker-controld", text);
            self.outputs.push_back(Output::Part { is_asked: true });
        } else if !self.gives_up() {
            self.handle_corosync_lost(now);
        }
    }

    /// This isolated node could not stop these resources: the others will start them too, or fence it first. It self-fences
    /// only if configured to.
    pub(crate) fn leave_behind(&mut self, resources: &[String]) {
        let text = format!(
            "Shutting down with {} possibly still active: repeated stop attempts failed. Other nodes \
             may start the same resources. Stop them manually or power off this host, then run: pcs \
             cluster start",
            resources.join(" ")
        );
        self.log.error("pacemaker-controld", &text);
        self.shutdown.has_failed = true;
        self.with_fences(|_, cx| crate::fence::self_fence_if_configured(cx));
    }

    /// Handles one message that would have come back from the ring; false if there is none.
    pub(crate) fn deliver_loopback(&mut self) -> bool {
        let next = self.alone.as_mut().and_then(|alone| alone.own_messages.pop_front());
        let Some((group, text)) = next else { return false };
        if let Ok(content) = Document::parse(&text) {
            let (id, name) = (self.identity.id, self.identity.name.clone());
            self.handle_message(self.now, group, id, &name, content);
        }
        true
    }
}
