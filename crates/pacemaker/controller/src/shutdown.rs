//! Graceful shutdown: resources move away first, then the node leaves.

use base::NodeId;
use cib::{Operation, options};
use xml::Document;

use crate::core::{Controller, Env, Output, Role};
use crate::message::Route;

/// Default of `shutdown-escalation`, in ms.
const ESCALATION_MS: u64 = 20 * 60_000;

/// The limit on a graceful shutdown (`shutdown-escalation`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Escalation {
    Off,
    At(u64),
    Overdue,
}

impl Escalation {
    pub fn deadline_ms(self) -> Option<u64> {
        match self {
            Escalation::At(at_ms) => Some(at_ms),
            Escalation::Off | Escalation::Overdue => None,
        }
    }
}

impl Controller {
    /// Handles an administrator's request to shut down this node.
    pub fn handle_shutdown_request(&mut self, env: &Env<'_>) {
        if self.shutting_down {
            return;
        }
        self.shutting_down = true;
        let limit_ms = env.duration_ms(&["shutdown-escalation"]).unwrap_or(ESCALATION_MS);
        self.escalation = Escalation::At(env.now_ms.saturating_add(limit_ms));
        self.request_shutdown(env);
    }

    /// Sends the shutdown request to the DC, and repeats it if the DC appears to have missed it.
    pub fn request_shutdown(&mut self, env: &Env<'_>) {
        match self.role {
            Role::Starting => self.outputs.push_back(Output::Exit),
            Role::Dc => self.shut_down_as_dc(env),
            Role::Seeking if self.peers.running().count() <= 1 => self.start_election(env),
            Role::Seeking | Role::Member => self.ask_to_leave(env),
        }
        self.progress(env);
    }

    /// Whether `shutdown-escalation` has expired: see [`Controller::force_shutdown`].
    pub fn is_shutdown_overdue(&self) -> bool {
        self.escalation == Escalation::Overdue
    }

    /// Exits without the DC's permission. The other nodes treat that as a failure, and fence this one.
    pub fn force_shutdown(&mut self) {
        self.log(
            "Shutdown did not complete within shutdown-escalation: exiting with resources possibly active",
        );
        self.shutdown_ordered();
    }

    /// Upstream nodes expect a departure only after this request, and would fence a DC that left without it.
    pub(crate) fn shut_down_as_dc(&mut self, env: &Env<'_>) {
        self.ask_to_leave(env);
        self.peer_wants_shutdown(env, self.config.id);
    }

    /// Asks the current DC to move our resources away.
    pub(crate) fn ask_to_leave(&mut self, env: &Env<'_>) {
        let route = Route { task: "req_shutdown", to: "crmd", from: "crmd", host: None };
        let message = self.messages.request("do_shutdown_req", route, env.wall_s, None);
        self.outputs.push_back(Output::Send { host: None, message });
    }

    /// Whether a shutdown of this node has been requested.
    pub fn is_shutting_down(&self) -> bool {
        self.shutting_down
    }

    pub(crate) fn peer_wants_shutdown(&mut self, env: &Env<'_>, id: NodeId) {
        // The node counts as leaving only once it has permission. Until then it runs resources, and can still fail with
        // them.
        let node = self.peers.entry(id).name.clone();
        self.log(&format!("{node} requested shutdown: moving its resources away"));
        self.wait_for_attribute(env, &node, "shutdown");
        let value = Some(env.wall_s.to_string());
        self.outputs.push_back(Output::Attribute { node: node.clone(), name: "shutdown".into(), value });
        self.request_transition(&format!("{node} is shutting down"));
    }

    /// Executes a transition's shutdown action, which permits the node to exit.
    pub(crate) fn order_shutdown(&mut self, env: &Env<'_>, node: &str) {
        let id = self.peers.by_name_mut(node).map(|peer| {
            peer.is_leaving = true;
            peer.id
        });
        if let Some(id) = id {
            let mut state = Document::new("node_state");
            let root = state.root();
            state.set_attr(root, "id", &id.to_string());
            state.set_attr(root, "uname", node);
            state.set_attr(root, "expected", "down");
            self.change_cib(Operation::Modify, Some("status"), options::CAN_CREATE, Some(state));
        }
        let route = Route { task: "do_shutdown", to: "crmd", from: "tengine", host: Some(node) };
        let message = self.messages.request("te_crm_command", route, env.wall_s, None);
        self.outputs.push_back(Output::Send { host: Some(node.to_string()), message });
    }

    pub(crate) fn shutdown_ordered(&mut self) {
        self.escalation = Escalation::Off;
        self.shutting_down = true;
        self.outputs.push_back(Output::Exit);
    }
}
