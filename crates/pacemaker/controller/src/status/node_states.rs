//! The `<node_state>` elements of cluster nodes.

use std::collections::BTreeMap;

use base::{FOREIGN_MARK, NodeId};
use cib_model::status::{self, NodeState};
use xml::{Document, Element};

use super::{nodes, pending};
use crate::context::{Context, Env};
use crate::evidence::{Evidence, Exchange};
use crate::membership::{Join, Peer, Peers};
use crate::output::{Outbox, element};

/// Writes the presence of these nodes. `upstream_nodes` has the feature sets of those that run upstream Pacemaker.
pub(crate) fn write(
    cx: &mut Context,
    env: &Env<'_>,
    exchange: &Exchange,
    upstream_nodes: &BTreeMap<NodeId, String>,
    ids: &[NodeId],
    origin: &str,
) {
    let mut status = Document::new("status");
    for peer in ids.iter().filter_map(|id| cx.peers.get(*id)).filter(|peer| !peer.name.is_empty()) {
        // A node of which nothing is known has no state, so that `startup-fencing` applies.
        let is_known = cx.account.has_joined(peer.id)
            || (cx.account.evidence(peer.id).is_some() && nodes::is_listed(env.cib, peer));
        if !is_known && !peer.is_running() && state_of(env.cib, peer.id).is_none() {
            continue;
        }

        let state = status.append_with(
            status.root(),
            "node_state",
            &[
                ("id", &peer.id.to_string()),
                ("uname", &peer.name),
                ("in_ccm", &pending::membership(env, peer)),
                ("crmd", controller_text(peer)),
                ("join", peer.join().state_text()),
            ],
        );

        // The account is complete only when all members have joined, and the last updates of the former DC have arrived.
        let is_decided = cx.peers.are_integrated() && !exchange.follows_status();
        if peer.may_leave() || (is_decided && cx.account.evidence(peer.id).is_some()) {
            status.set_attr(state, "expected", "down");
        } else if peer.join() == Join::Confirmed
            || (cx.account.has_joined(peer.id) && !exchange.follows_status())
            || (is_decided && is_unclean(cx, env, peer))
        {
            status.set_attr(state, "expected", "member");
        }

        // The mark shares the DC's knowledge with all Relevo nodes. It is emptied when Relevo has replaced upstream.
        if let Some(feature_set) = upstream_nodes.get(&peer.id) {
            status.set_attr(state, FOREIGN_MARK, feature_set);
        } else if upstream_marks(env.cib).any(|(id, _)| id == peer.id) {
            status.set_attr(state, FOREIGN_MARK, "");
        }
        status.set_attr(state, "crm-debug-origin", origin);
    }

    if status.first_child(status.root()).is_some() {
        cx.out.write("status", status);
    }
}

pub(super) fn is_unclean(cx: &Context, env: &Env<'_>, peer: &Peer) -> bool {
    !peer.is_running() && cx.account.verdict(peer.id, &env.options()).is_none()
}

fn controller_text(peer: &Peer) -> &'static str {
    if peer.is_running() { "online" } else { "offline" }
}

/// Records that all resources that were active on a node are stopped.
pub(crate) fn write_down(out: &mut Outbox, peer: &Peer, evidence: Evidence) {
    write_down_as(out, &peer.id.to_string(), peer, evidence);
}

/// The same for a node whose id in the CIB need not be a Corosync id.
pub(crate) fn write_down_as(out: &mut Outbox, id: &str, peer: &Peer, evidence: Evidence) {
    debug_assert!(evidence.is_fencing());
    let state = element(
        "node_state",
        &[
            ("id", id),
            ("uname", &peer.name),
            ("in_ccm", &peer.is_member().to_string()),
            ("crmd", controller_text(peer)),
            ("join", "down"),
            ("expected", "down"),
            ("crm-debug-origin", "update_node_state_after_fencing"),
        ],
    );
    out.write("status", state);
    out.delete(&format!("//node_state[@id='{id}']/lrm|//node_state[@id='{id}']/transient_attributes"));
}

/// The nodes that a Relevo DC has marked as upstream Pacemaker, with their feature sets.
pub(crate) fn upstream_marks(cib: &Document) -> impl Iterator<Item = (NodeId, &str)> {
    let marks =
        status::nodes(cib).filter_map(|state| Some((id_of(state)?, state.element().attr(FOREIGN_MARK)?)));
    marks.filter(|(_, feature_set)| !feature_set.is_empty())
}

fn id_of(state: NodeState<'_>) -> Option<NodeId> {
    state.id()?.parse().ok()
}

/// The nodes that have a state for which `is_wanted` holds.
fn select(peers: &Peers, cib: &Document, is_wanted: impl Fn(&Peer, NodeState<'_>) -> bool) -> Vec<NodeId> {
    let known = status::nodes(cib).filter_map(|state| Some((peers.get(id_of(state)?)?, state)));
    known.filter(|(peer, state)| is_wanted(peer, *state)).map(|(peer, _)| peer.id).collect()
}

fn is_shown_online(state: NodeState<'_>) -> bool {
    state.element().attr("crmd") == Some("online")
}

/// Nodes that the CIB wrongly shows as active.
pub(crate) fn lost(peers: &Peers, cib: &Document) -> Vec<NodeId> {
    select(peers, cib, |peer, state| {
        !peer.is_running() && (is_shown_online(state) || state.membership().is_present())
    })
}

/// Nodes that the CIB shows as online and are not, or the reverse. Scheduling on that state would fence a healthy node
/// or the DC itself.
pub(crate) fn wrong(cx: &Context, env: &Env<'_>) -> Vec<NodeId> {
    select(&cx.peers, env.cib, |peer, state| {
        let has_joined = peer.is_running() && peer.join() == Join::Confirmed;
        let is_shown_joined = is_shown_online(state) && state.join() == Some(status::Join::Member);
        let has_exited = is_shown_online(state) && !peer.is_running();
        let has_left_ring = state.membership().is_present() && !peer.is_member();
        (has_joined && !is_shown_joined)
            || has_exited
            || has_left_ring
            || pending::lacks_time(env, peer, state)
    })
}

/// A departed node's transient attributes remain in the CIB. They include its shutdown request, which would shut it down
/// again as soon as it rejoins.
pub(crate) fn delete_attributes_of_absent(cx: &mut Context, cib: &Document) {
    let absent =
        select(&cx.peers, cib, |peer, state| !peer.is_running() && state.attribute_owner().is_some());
    delete_attributes(cx, &absent);
}

/// Deletes the transient attributes of these nodes, including those not yet written to the CIB. A node whose daemon is
/// restarting keeps them.
pub(crate) fn delete_attributes(cx: &mut Context, absent: &[NodeId]) {
    for id in absent {
        if !cx.peers.get(*id).is_some_and(Peer::is_restarting) {
            cx.out.delete(&format!("//node_state[@id='{id}']/transient_attributes"));
        }
    }
}

pub(crate) fn state_of(cib: &Document, id: NodeId) -> Option<Element<'_>> {
    status::nodes(cib).find(|state| id_of(*state) == Some(id)).map(NodeState::element)
}
