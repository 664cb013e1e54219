//! Graceful shutdown: resources move away first, then the node leaves.

use base::NodeId;

use crate::context::{Context, Env};
use crate::evidence::Exchange;
use crate::message::Route;
use crate::output::{Output, element};
use crate::timers::Timer;
use crate::transition::Transitions;

/// Default of `shutdown-escalation`, in ms.
const ESCALATION_MS: u64 = 20 * 60_000;

/// The shutdown of this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shutdown {
    NotRequested,
    Requested,
    /// `shutdown-escalation` has expired.
    Overdue,
    Exiting,
}

impl Shutdown {
    pub fn begin(&mut self, cx: &mut Context, env: &Env<'_>) {
        *self = Shutdown::Requested;
        let limit_ms = env.duration_ms(&["shutdown-escalation"]).unwrap_or(ESCALATION_MS);
        cx.timers.start(Timer::Escalation, env.now_ms, limit_ms);
    }

    pub fn exit(&mut self, cx: &mut Context) {
        *self = Shutdown::Exiting;
        cx.timers.stop(Timer::Escalation);
        cx.out.push(Output::Exit);
    }
}

/// Asks the DC to move our resources away. The DC sends this too: upstream nodes expect a departure only after it, and would
/// fence a node that left without it.
pub(crate) fn ask_to_leave(cx: &mut Context, env: &Env<'_>) {
    cx.out.send(env, "do_shutdown_req", Route::to_all("req_shutdown"), None, &[]);
}

/// Has the scheduler move a node's resources away. The node does not count as leaving yet: it still runs them, and must be
/// fenced if it fails.
pub(crate) fn evacuate(cx: &mut Context, env: &Env<'_>, transitions: &mut Transitions, id: NodeId) {
    let node = cx.peers.name(id).to_string();
    cx.out.log(format!("{node} requested shutdown: moving its resources away"));
    transitions.set_attribute(cx, env, &node, "shutdown", env.wall_s.to_string());
    transitions.request(&format!("{node} is shutting down"));
}

/// Executes a transition's shutdown action, which permits the node to exit.
pub(crate) fn permit(cx: &mut Context, env: &Env<'_>, node: &str) {
    if let Some(id) = cx.peers.by_name(node).filter(|peer| peer.is_running()).map(|peer| peer.id) {
        cx.peers.permit_leaving(id);
        cx.account.note_clean_stop(node, env.now_ms);
        // The others must know before the node exits, or the next DC would fence it.
        Exchange::broadcast(cx, env);
        cx.out.write(
            "status",
            element("node_state", &[("id", &id.to_string()), ("uname", node), ("expected", "down")]),
        );
    }

    let route = Route { task: "do_shutdown", to: "crmd", from: "tengine", host: Some(node) };
    cx.out.send(env, "te_crm_command", route, None, &[]);
}
