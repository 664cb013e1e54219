//! Graceful shutdown: resources move away first, then the node leaves.

use base::NodeId;
use pacemaker_wire::own::controller::{WITNESS, WitnessCall};
use xml::Element;

use crate::context::{Context, Env};
use crate::evidence::Exchange;
use crate::message::Route;
use crate::output::{Output, element};
use crate::timers::Timer;
use crate::transition::Transitions;

/// Default of `shutdown-escalation`, in ms.
const ESCALATION_MS: u64 = 20 * 60_000;

/// How long a leaving DC waits for a witness, in ms. A hung controller is restarted within that time.
const WITNESS_WAIT_MS: u64 = 35_000;

/// The last step of a DC's shutdown. Only a responsive controller can record the clean stop. One that is stalled, and then
/// killed, would miss it and fence this node.
#[derive(Debug, Default)]
pub(crate) struct Handover {
    /// The completed transition that shuts this node down.
    transition: Option<i32>,
    is_overdue: bool,
}

impl Handover {
    pub fn begin(&mut self, cx: &mut Context, env: &Env<'_>, exchange: &Exchange, transition: i32) {
        let own = cx.config.name.clone();
        if self.is_overdue || !exchange.has_other_account(cx) {
            return permit(cx, env, &own);
        }

        self.transition = Some(transition);
        cx.timers.start_unless_set(Timer::Witness, env.now_ms, WITNESS_WAIT_MS);
        let call = WITNESS.attribute(&WitnessCall::Wanted);
        cx.out.send(env, "find_witness", Route::to_all("noop"), None, &[call]);
    }

    /// Call on a member for each `noop`.
    pub fn answer(cx: &mut Context, env: &Env<'_>, message: Element<'_>) {
        if WITNESS.read(message) == Some(WitnessCall::Wanted) {
            let call = WITNESS.attribute(&WitnessCall::Present);
            cx.out.send(env, "find_witness", Route::to_all("noop"), None, &[call]);
        }
    }

    /// Call on the DC for each `noop`.
    pub fn receive(
        &mut self,
        cx: &mut Context,
        env: &Env<'_>,
        transitions: &Transitions,
        message: Element<'_>,
    ) {
        if WITNESS.read(message) != Some(WitnessCall::Present) {
            return;
        }

        // A later change may have shown that a resource is active here.
        if self.transition.take().is_some_and(|id| transitions.is_unchanged_since(id)) {
            let own = cx.config.name.clone();
            permit(cx, env, &own);
        }
    }

    pub fn give_up(&mut self) {
        self.is_overdue = true;
    }
}

/// The shutdown of this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shutdown {
    NotRequested,
    Requested,
    /// `shutdown-escalation` has expired.
    Overdue,
    Exiting,
    /// The DC has ordered an exit that this controller has not asked for, as when its predecessor crashed during a shutdown.
    Dismissed,
}

impl Shutdown {
    pub fn begin(&mut self, cx: &mut Context, env: &Env<'_>) {
        *self = Shutdown::Requested;
        let limit_ms = env.duration_ms(&["shutdown-escalation"]).unwrap_or(ESCALATION_MS);
        cx.timers.start(Timer::Escalation, env.now_ms, limit_ms);
    }

    pub fn exit(&mut self, cx: &mut Context) {
        let was_requested = !matches!(self, Shutdown::NotRequested | Shutdown::Dismissed);
        *self = if was_requested { Shutdown::Exiting } else { Shutdown::Dismissed };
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
        cx.account.note_clean_stop(id, env.now_ms);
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
