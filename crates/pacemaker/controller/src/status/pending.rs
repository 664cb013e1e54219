//! Pending nodes: Corosync is in the ring but Pacemaker is not running. They are fenced after `node-pending-timeout`.
//!
//! The scheduler counts that time from the attribute `in_ccm` of the node's state, and reads "true" as 1970. Pacemaker 2.1.5
//! reads a time there as "false". So we write a time only where it is needed.

use cib_model::status::{self, NodeState, Presence};

use crate::context::Env;
use crate::membership::Peer;

/// The time since which a `<node_state>` shows its node as a member, if recorded.
fn since_s(state: NodeState<'_>) -> Option<i64> {
    match state.membership() {
        Presence::Present { since_s } => since_s,
        Presence::Absent | Presence::Unknown => None,
    }
}

fn is_timed(env: &Env<'_>, peer: &Peer) -> bool {
    let timeout_ms = || env.options().interval_ms("node-pending-timeout");
    peer.is_member() && !peer.is_running() && timeout_ms().is_some_and(|ms| ms > 0)
}

/// Whether the state was written before the option was set, and would get the node fenced immediately.
pub(crate) fn lacks_time(env: &Env<'_>, peer: &Peer, state: NodeState<'_>) -> bool {
    is_timed(env, peer) && since_s(state).is_none()
}

/// The value of `in_ccm` for a node. An existing timestamp is kept.
pub(crate) fn membership(env: &Env<'_>, peer: &Peer) -> String {
    if !is_timed(env, peer) {
        return peer.is_member().to_string();
    }
    let own = status::node_named(env.cib, &peer.name);
    own.and_then(since_s).unwrap_or(env.wall_s).to_string()
}
