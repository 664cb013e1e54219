//! Where this daemon stands between its start and its exit: its first join, a requested shutdown, and the loss of Corosync.
//!
//! `pacemakerd` answers pings and requests to shut down. `corosync_loss` holds requests and messages while Corosync is gone.

mod corosync_loss;
mod pacemakerd;

use controller::Role;
use controller::message::{Messages, Route};
pub use corosync_loss::COROSYNC_WAIT_MS;
use corosync_loss::CorosyncLoss;
use pacemaker_wire::own::controller::SUPERVISOR_RESTARTED;
use pacemakerd::Shutdown;
pub use pacemakerd::{HandshakeEnd, RemotePings, SbdHandshake};

use crate::common::{ControllerInput, Effect, Effects, Shared};
use crate::interface::{Output, Request};

#[derive(Debug, Default)]
pub(crate) struct Lifecycle {
    pub shutdown: Shutdown,
    /// Corosync is gone.
    alone: Option<CorosyncLoss>,
    /// A shutdown was requested before the controller had joined its process group.
    wants_shutdown: bool,
    /// This node has joined since its cluster services were started.
    has_joined: bool,
}

impl Lifecycle {
    pub fn poll_timeout(&self) -> Option<u64> {
        self.alone.as_ref().and_then(CorosyncLoss::poll_timeout)
    }

    /// Returns whether this is the first join since the cluster services were started.
    pub fn note_join(&mut self) -> bool {
        !std::mem::replace(&mut self.has_joined, true)
    }

    pub fn has_joined(&self) -> bool {
        self.has_joined
    }

    /// `PCMK_node_start_state`: forces a newly started node to join in standby or online.
    pub fn join_as_asked(&mut self, shared: &Shared, effects: &mut Effects) {
        if !self.note_join() {
            return;
        }
        if let Some(state) = shared.config.start_state.clone() {
            effects.ask(Effect::StartState { remote: None, state });
        }
    }

    /// Handles an administrator's shutdown request. Normally the DC moves the resources away first. A daemon that has not
    /// joined yet has no DC, and itself stops whatever its predecessor left running.
    pub fn handle_shutdown_request(
        &mut self,
        shared: &Shared,
        effects: &mut Effects,
        runs_something: bool,
        is_restored: bool,
    ) {
        if shared.controller.role() != Role::Starting || !runs_something {
            return effects.tell_controller(ControllerInput::ShutdownRequest);
        }
        if self.has_corosync() && is_restored {
            // The other nodes are waiting for this one, and would fence it if it left without their permission.
            self.wants_shutdown = true;
        } else if self.has_corosync() {
            let text = "Shutting down before joining the cluster: stopping local resources without a DC";
            effects.notice("pacemaker-controld", text);
            effects.output(Output::Part { is_asked: true });
        } else if !self.gives_up() {
            effects.ask(Effect::GiveUpCorosync);
        }
    }

    pub fn take_deferred_shutdown(&mut self) -> bool {
        std::mem::take(&mut self.wants_shutdown)
    }

    /// This isolated node could not stop these resources: the others will start them too, or fence it first.
    pub fn leave_behind(&mut self, effects: &mut Effects, resources: &[String]) {
        let text = format!(
            "Shutting down with {} possibly still active: repeated stop attempts failed. Other nodes \
             may start the same resources. Stop them manually or power off this host, then run: pcs \
             cluster start",
            resources.join(" ")
        );
        effects.error("pacemaker-controld", &text);
        self.shutdown.note_failure();
    }

    /// The state of the daemon without Corosync; `None` while Corosync is there.
    pub fn corosync_loss(&mut self) -> Option<&mut CorosyncLoss> {
        self.alone.as_mut()
    }

    /// Whether Corosync is still there and the daemon has not disconnected from it.
    pub fn has_corosync(&self) -> bool {
        self.alone.is_none()
    }

    /// Whether the daemon has stopped waiting for Corosync, and will exit.
    pub fn gives_up(&self) -> bool {
        self.alone.as_ref().is_some_and(|alone| !alone.is_waiting())
    }

    /// Begins the wait for Corosync.
    pub fn handle_corosync_gone(&mut self, shared: &Shared, effects: &mut Effects) {
        self.alone = Some(CorosyncLoss::waiting_from(shared.now.ms));
        if has_fencing(shared) {
            self.end_wait_for_corosync(shared, effects);
        }
    }

    pub fn handle_corosync_gone_everywhere(&mut self) {
        if let Some(alone) = &mut self.alone {
            alone.note_gone_everywhere();
        }
    }

    /// Why the resources can stay active although Corosync has not returned.
    fn reason_to_leave_resources(&self, shared: &Shared) -> Option<&'static str> {
        let is_other = |peer: &&controller::Peer| peer.id != shared.identity.id;
        // A daemon that had not reached its process group yet does not know who else was there.
        let knows_members = shared.controller.role() != Role::Starting;
        if shared.controller.is_shutting_down() || self.wants_shutdown {
            None
        } else if has_fencing(shared) {
            Some("no other node starts them before this one is fenced")
        } else if !shared.controller.peers().filter(is_other).any(|peer| peer.is_member() || !knows_members) {
            Some("there is no other member to take them over")
        } else if self.alone.as_ref().is_some_and(CorosyncLoss::is_gone_everywhere) {
            Some("Corosync has exited on all other members too")
        } else {
            None
        }
    }

    /// Corosync has not returned in time, or is not waited for.
    pub fn end_wait_for_corosync(&mut self, shared: &Shared, effects: &mut Effects) {
        let Some(reason) = self.reason_to_leave_resources(shared) else {
            return effects.ask(Effect::GiveUpCorosync);
        };
        let text = format!(
            "Corosync is not running: exiting. Resources keep running without being monitored, because \
             {reason}. To continue, run: pcs cluster start"
        );
        effects.error("pacemaker-controld", &text);
        self.alone.get_or_insert_default().end_wait();
        self.shutdown.note_failure();
        effects.output(Output::Leave);
    }

    /// The daemon has left the ring for good. Returns the requests that were held back.
    pub fn handle_corosync_lost(&mut self) -> Vec<Request> {
        let alone = self.alone.get_or_insert_default();
        alone.end_wait();
        alone.take_held()
    }
}

pub(crate) fn has_fencing(shared: &Shared) -> bool {
    shared.options().is_on("fencing-enabled")
}

/// No other node can see a crash of the supervisor, and it belongs in every event log.
pub(crate) fn announce_supervisor_restart(shared: &Shared, effects: &mut Effects) {
    let route = Route { task: "noop", to: "crmd", from: "crmd", host: None };
    let mut message = Messages::new().request("supervisor_restart", route, shared.now.wall_s, None);
    SUPERVISOR_RESTARTED.set(&mut message);
    effects.send_controller(None, message);
}

/// An idle DC rechecks the cluster, so that its log shows the outcome. A running transition is not disturbed.
pub(crate) fn note_supervisor_restart(shared: &Shared, effects: &mut Effects, node: &str, reference: &str) {
    effects.note_with_id(
        event_log::short_id(&format!("{node} {reference}")),
        event_log::Event::Crashed { node: node.to_string() },
    );
    effects.note(event_log::Event::Joined { node: node.to_string() });
    if shared.controller.is_dc() && shared.controller.is_idle() {
        effects.tell_controller(ControllerInput::Reschedule(format!("pacemakerd was restarted on {node}")));
    }
}
