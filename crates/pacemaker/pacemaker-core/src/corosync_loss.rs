//! The engine is gone: what the manager does until it is back, and if it does not come back.
//!
//! The resources go on running, and the other nodes wait for us as for a manager that crashed. If the engine is back in
//! time, the driver begins anew with it. Otherwise the others will start elsewhere what runs here, so it is stopped
//! before that: the manager goes on alone, and its messages to the groups come back to itself.

use std::collections::VecDeque;

use controller::{Env, Role};
use xml::Document;

use crate::core::{Now, Pacemaker, env};
use crate::output::{Group, Output};

/// How long the engine may be away before the resources are stopped, in ms. The others wait for five seconds; what is
/// left of them is for the agents.
pub const ENGINE_WAIT_MS: u64 = 2_000;

/// State of a manager without an engine.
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

    /// A message for a group, or for one node's process in it. Only ours is left; alone we isolate nobody.
    pub fn keep(&mut self, group: Group, to: Option<&str>, text: String) {
        if to.is_none() && group != Group::Fencer {
            self.own_messages.push_back((group, text));
        }
    }
}

impl Pacemaker {
    /// The engine has not gone, or the manager has not parted from it.
    pub fn has_corosync(&self) -> bool {
        self.alone.is_none()
    }

    /// Without an engine: everything is being stopped, and the manager will leave.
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

    /// The administrator wants this node to leave. Usually the DC moves its resources away first. A manager that has not met
    /// the others yet has no DC, and what the one before it has left running is stopped by itself.
    pub(crate) fn handle_shutdown_request(&mut self, now: Now) {
        self.begin(now);
        let runs_something = self.started.resources().next().is_some();
        if self.controller.role() != Role::Starting || !runs_something {
            return self.controller.handle_shutdown_request(&env!(self));
        }
        if self.has_corosync() {
            let text = "This node leaves before it has met the others: stopping by itself what runs here";
            self.log.notice("pacemaker-controld", text);
            self.outputs.push_back(Output::Part { is_asked: true });
        } else if !self.gives_up() {
            self.handle_corosync_lost(now);
        }
    }

    /// Stopping these resources has failed for good, and this node is on its own: the others start them as well, or fence
    /// it first. It ends itself only where that was asked for.
    pub(crate) fn leave_behind(&mut self, resources: &[String]) {
        let text = format!(
            "This node leaves, and may still run {}: stopping has failed, also when it was tried again. The others may \
             start the same elsewhere. End it by hand or switch this host off; then: pcs cluster start",
            resources.join(" ")
        );
        self.log.error("pacemaker-controld", &text);
        self.shutdown.has_failed = true;
        self.end_host_if_asked();
    }

    /// Handles one message that would have come back from the ring; false if there is none.
    pub(crate) fn hear_itself(&mut self) -> bool {
        let next = self.alone.as_mut().and_then(|alone| alone.own_messages.pop_front());
        let Some((group, text)) = next else { return false };
        if let Ok(content) = Document::parse(&text) {
            let (id, name) = (self.identity.id, self.identity.name.clone());
            self.handle_message(self.now, group, id, &name, content);
        }
        true
    }
}
