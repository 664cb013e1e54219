//! Pending nodes: Corosync is in the ring but Pacemaker is not running. They are fenced after `node-pending-timeout`.
//!
//! The scheduler counts that time from the attribute `in_ccm` of the node's state, and reads "true" as 1970. Pacemaker 2.1.5
//! reads a time there as "false". So we write a time only where it is needed.

use base::NodeId;
use cib_model::status::{self, NodeState, Presence};
use xml::Element;

use crate::core::{Controller, Env};
use crate::peers::Peer;

/// The time since which a `<node_state>` shows its node as a member, if recorded.
fn since_s(state: NodeState<'_>) -> Option<i64> {
    match state.membership() {
        Presence::Present { since_s } => since_s,
        Presence::Absent | Presence::Unknown => None,
    }
}

pub(crate) fn is_in_ring(state: Element<'_>) -> bool {
    NodeState::new(state).membership().is_present()
}

fn is_timed(env: &Env<'_>, peer: &Peer) -> bool {
    let timeout_ms = || env.options().interval_ms("node-pending-timeout");
    peer.is_member && !peer.is_running && timeout_ms().is_some_and(|ms| ms > 0)
}

/// Whether the state was written before the option was set, and would get the node fenced immediately.
pub(crate) fn lacks_time(env: &Env<'_>, peer: &Peer, state: Element<'_>) -> bool {
    is_timed(env, peer) && since_s(NodeState::new(state)).is_none()
}

impl Controller {
    /// Corosync members whose Pacemaker has not started, and that have no `<node_state>` yet. Without one, startup
    /// fencing would take them for unseen. Just after quorum was gained they stay unseen, which defers the transition:
    /// their Pacemaker may be about to report running resources.
    pub(crate) fn unrecorded_pending_nodes(&self, env: &Env<'_>) -> Vec<NodeId> {
        if !self.quorate || self.quorum.grace_ms(env.now_ms).is_some() {
            return Vec::new();
        }
        let has_state = |id: NodeId| {
            status::nodes(env.cib).any(|state| state.id().and_then(|id| id.parse().ok()) == Some(id))
        };
        let pending =
            self.peers.0.values().filter(|peer| peer.is_member && !peer.has_run && !peer.name.is_empty());
        pending.map(|peer| peer.id).filter(|id| !has_state(*id)).collect()
    }
}

/// The value of `in_ccm` for a node. An existing timestamp is kept.
pub(crate) fn membership(env: &Env<'_>, peer: &Peer) -> String {
    if !is_timed(env, peer) {
        return peer.is_member.to_string();
    }
    let own = status::node_named(env.cib, &peer.name);
    own.and_then(since_s).unwrap_or(env.wall_s).to_string()
}
