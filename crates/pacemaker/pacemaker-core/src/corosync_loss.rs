//! What the daemon does while Corosync is gone, and if it does not return.
//!
//! Resources keep running, and the other nodes wait as they would for a crashed daemon. If Corosync returns in time, the
//! driver reconnects and starts over. Otherwise the other nodes will take over the local resources, so they are stopped
//! first: the daemon continues alone, and its group messages are looped back.

use std::collections::VecDeque;

use controller::{Env, Role};
use xml::Document;

use crate::core::{Now, Pacemaker, env};
use crate::output::{Group, Output};

/// How long Corosync may be gone before the resources are stopped, in ms. The other nodes wait five seconds; the remainder
/// is for the stop operations.
pub const ENGINE_WAIT_MS: u64 = 2_000;

/// State of a daemon without Corosync.
#[derive(Debug, Default)]
pub(crate) struct CorosyncLoss {
    own_messages: VecDeque<(Group, String)>,
    /// `None`: everything is being stopped.
    stop_at_ms: Option<u64>,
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

    /// Whether the daemon is stopping all resources and will exit, because Corosync is gone.
    pub fn gives_up(&self) -> bool {
        self.alone.as_ref().is_some_and(|alone| alone.stop_at_ms.is_none())
    }

    pub(crate) fn handle_corosync_gone(&mut self, now: Now) {
        self.begin(now);
        self.results.forget_sent();
        let stop_at_ms = Some(now.ms + ENGINE_WAIT_MS);
        self.alone.get_or_insert(CorosyncLoss { own_messages: VecDeque::new(), stop_at_ms });
    }

    pub(crate) fn handle_corosync_lost(&mut self, now: Now) {
        self.begin(now);
        self.results.forget_sent();
        self.alone.get_or_insert_default().stop_at_ms = None;
        self.controller.handle_corosync_lost(&env!(self));
    }

    /// Handles an administrator's shutdown request. Normally the DC moves the resources away first. A daemon that has not
    /// joined yet has no DC, and itself stops whatever its predecessor left running.
    pub(crate) fn handle_shutdown_request(&mut self, now: Now) {
        self.begin(now);
        let runs_something = self.local.started.resources().next().is_some();
        if self.controller.role() != Role::Starting || !runs_something {
            return self.controller.handle_shutdown_request(&env!(self));
        }
        if self.has_corosync() {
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
        self.self_fence_if_configured();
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
