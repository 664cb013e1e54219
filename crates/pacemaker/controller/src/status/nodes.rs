//! Keeps the CIB's node entries in step with the table of nodes, for example after `corosync.conf` was rewritten or a saved
//! configuration was restored. The scheduler ignores a node without an entry, together with everything that it runs.

use base::NodeId;
use xml::{Document, Element};

use crate::context::{Context, Env};
use crate::membership::Peer;
use crate::output::{Outbox, element};

const ENTRY_PATH: &str = "/cib/configuration/nodes/node";
const STATE_PATH: &str = "/cib/status/node_state";

/// The id and name of each cluster node in `<nodes>` or `<status>`.
fn entries<'a>(section: Option<Element<'a>>) -> Vec<(&'a str, &'a str)> {
    let is_remote = |entry: &Element<'_>| {
        entry.attr("type") == Some("remote") || entry.attr("remote_node") == Some("true")
    };
    let entries = section.into_iter().flat_map(Element::children).filter(|entry| !is_remote(entry));
    entries.filter_map(|entry| Some((entry.attr("id")?, entry.attr("uname")?))).collect()
}

fn configured(cib: &Document) -> Vec<(&str, &str)> {
    entries(cib.root_element().path(&["configuration", "nodes"]))
}

/// The entries of `<nodes>` that have a Corosync id.
pub(crate) fn listed(cib: &Document) -> Vec<(NodeId, &str)> {
    configured(cib).into_iter().filter_map(|(id, name)| Some((id.parse().ok()?, name))).collect()
}

pub(crate) fn is_listed(cib: &Document, peer: &Peer) -> bool {
    listed(cib).iter().any(|(id, _)| *id == peer.id)
}

/// Replaces entries that have a node's name under another id, renames those that have its id under another name, and adds
/// the nodes that may run something. Returns whether anything was wrong.
pub(crate) fn reconcile(cx: &mut Context, env: &Env<'_>) -> bool {
    let configured = configured(env.cib);
    let states = entries(env.cib.root_element().child("status"));
    let named = cx.peers.all().filter(|peer| !peer.name.is_empty());
    let current: Vec<(String, &Peer)> = named.map(|peer| (peer.id.to_string(), peer)).collect();
    let has_other_id = |(id, name): &&(&str, &str)| {
        let mut namesakes =
            current.iter().filter(|(_, peer)| peer.name.eq_ignore_ascii_case(name)).peekable();
        namesakes.peek().is_some() && namesakes.all(|(own, _)| own != id)
    };

    let mut has_changed = false;
    for (path, section) in [(ENTRY_PATH, &configured), (STATE_PATH, &states)] {
        for (id, name) in section.iter().filter(has_other_id) {
            // A quote would change the meaning of the XPath, and no host name has one.
            if id.contains('\'') || name.contains('\'') {
                continue;
            }
            let xpath = format!("{path}[@id='{id}'][@uname='{name}']");
            cx.out.log(format!("Node {name} no longer has the id {id}: deleting {xpath}"));
            cx.out.delete(&xpath);
            has_changed = true;
        }
    }

    for (id, peer) in &current {
        let name = peer.name.as_str();
        let identity = [("id", id.as_str()), ("uname", name)];

        if !configured.contains(&(id, name)) {
            let has_entry =
                configured.iter().any(|(old_id, old)| old_id == id || old.eq_ignore_ascii_case(name));
            let is_pending = peer.is_member() && peer.was_listed();
            let may_run =
                peer.is_running() || is_pending || cx.account.verdict(peer.id, &env.options()).is_none();
            if has_entry || may_run || configured.is_empty() {
                cx.out.write("nodes", element("node", &identity));
                has_changed = true;
            }
        }

        if states.iter().any(|state| state.0 == id && state.1 != name && !has_other_id(&state)) {
            cx.out.modify("status", element("node_state", &identity));
            has_changed = true;
        }
    }
    has_changed
}

/// Deletes a node's entry and its state.
pub(crate) fn delete(out: &mut Outbox, id: NodeId) {
    for path in [ENTRY_PATH, STATE_PATH] {
        out.delete(&format!("{path}[@id='{id}']"));
    }
}
