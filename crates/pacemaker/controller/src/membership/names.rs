//! Which cluster nodes exist, and under what name.
//!
//! A node is in the table if Corosync's node list, its ring or the CIB has it, or if it may still run resources. Its name is
//! never invented. A node that is running or has joined has told its own; for any other, the node list comes before the CIB.

use base::NodeId;

use super::{Node, Peer};
use crate::context::{Context, Env};
use crate::fencing::has_fencing;
use crate::status::nodes;

/// Updates the table from the node list and the CIB.
pub(crate) fn follow(cx: &mut Context, env: &Env<'_>) {
    let configured = cx.config.nodes.clone();
    for (id, name) in &configured {
        cx.peers.add(*id);
        suggest(cx, *id, name);
    }

    let listed = nodes::listed(env.cib);
    for (id, name) in &listed {
        let is_named_by_corosync = configured.iter().any(|(known, name)| known == id && !name.is_empty());
        if !is_named_by_corosync && cx.peers.namesake(*id, name).is_none() {
            suggest(cx, *id, name);
        }
        cx.peers.note_listed(*id);
        cx.account.note_listed(*id, name, env.now_ms);
    }

    let is_retired = |peer: &&Peer| {
        let is_present = peer.id == cx.config.id || peer.is_member() || peer.is_running();
        let is_known =
            configured.iter().any(|(id, _)| *id == peer.id) || listed.iter().any(|(id, _)| *id == peer.id);
        !(is_present || is_known || (cx.account.has_joined(peer.id) && has_fencing(&env.options())))
    };
    let retired: Vec<NodeId> = cx.peers.all().filter(is_retired).map(|peer| peer.id).collect();
    for id in retired {
        cx.account.retire(id, cx.peers.name(id));
        cx.peers.remove(id);
    }
}

/// Takes a name from anyone but the node itself. Fence devices know a lost node by the name under which it ran.
pub(crate) fn suggest(cx: &mut Context, id: NodeId, name: &str) {
    if name.is_empty() || cx.peers.name(id) == name {
        return;
    }

    let has_own_name = |id: NodeId| {
        let has_spoken = id == cx.config.id || cx.peers.is_running(id) || cx.account.has_joined(id);
        has_spoken && !cx.peers.name(id).is_empty()
    };
    if !has_own_name(id) && !cx.peers.namesake(id, name).is_some_and(has_own_name) {
        assign(cx, id, name);
    }
}

/// Names a node. An absent node of the same name is the same host under a former id.
pub(crate) fn assign(cx: &mut Context, id: NodeId, name: &str) {
    if let Some(former) = cx.peers.namesake(id, name)
        && former != cx.config.id
        && !cx.peers.is_running(former)
    {
        cx.peers.set_name(former, "");
        cx.account.transfer(former, id);
    }

    cx.account.transfer(Node::Named(name.to_string()), id);
    cx.peers.set_name(id, name);
}
