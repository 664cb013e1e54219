//! Keeps the CIB's node entries in step with Corosync when node ids or names change, for example after `corosync.conf`
//! was rewritten or a saved configuration was loaded into a new cluster.

use base::NodeId;
use xml::{Document, Element};

use crate::context::{Context, Env};
use crate::membership::Peer;
use crate::output::{Outbox, element};

/// The id and name of each cluster node in `<nodes>` or `<status>`. Remote nodes have no numeric id.
fn entries<'a>(section: Option<Element<'a>>) -> Vec<(NodeId, &'a str)> {
    let is_remote = |entry: &Element<'_>| {
        entry.attr("type") == Some("remote") || entry.attr("remote_node") == Some("true")
    };
    let entries = section.into_iter().flat_map(Element::children).filter(|entry| !is_remote(entry));
    entries.filter_map(|entry| Some((entry.attr("id")?.parse().ok()?, entry.attr("uname")?))).collect()
}

/// Corosync's nodes. A running node outranks the node list, which may be older.
fn current_nodes(cx: &Context) -> Vec<(NodeId, String)> {
    let mut nodes: Vec<(NodeId, String)> =
        cx.peers.running().map(|peer| (peer.id, peer.name.clone())).collect();
    for (id, name) in &cx.config.nodes {
        if !nodes.iter().any(|(known_id, known)| known_id == id || known.eq_ignore_ascii_case(name)) {
            nodes.push((*id, name.clone()));
        }
    }
    nodes.retain(|(_, name)| !name.is_empty());
    nodes
}

/// Replaces entries that have a node's name under another id, and renames those that have its id under another
/// name. Returns whether there were any.
pub(crate) fn reconcile(cx: &mut Context, env: &Env<'_>) -> bool {
    let root = env.cib.root_element();
    let configured = entries(root.path(&["configuration", "nodes"]));
    let states = entries(root.child("status"));
    let current = current_nodes(cx);
    let has_other_id = |(id, name): &&(NodeId, &str)| {
        let is_current = current.iter().any(|(own, known)| own == id && known.eq_ignore_ascii_case(name));
        !is_current && current.iter().any(|(_, known)| known.eq_ignore_ascii_case(name))
    };

    let mut has_changed = false;
    for (path, section) in
        [("/cib/configuration/nodes/node", &configured), ("/cib/status/node_state", &states)]
    {
        // A quote would change the meaning of the XPath, and no host name has one.
        for (id, name) in section.iter().filter(has_other_id).filter(|(_, name)| !name.contains('\'')) {
            let xpath = format!("{path}[@id='{id}'][@uname='{name}']");
            cx.out.log(format!("Node {name} no longer has the id {id}: deleting {xpath}"));
            cx.out.delete(&xpath);
            has_changed = true;
        }
    }

    for (id, name) in &current {
        let is_renamed = |(old_id, old): &&(NodeId, &str)| old_id == id && old != name;
        let is_renumbered = |(old_id, old): &&(NodeId, &str)| old_id != id && old.eq_ignore_ascii_case(name);
        if configured.iter().any(|entry| is_renamed(&entry) || is_renumbered(&entry)) {
            enter(&mut cx.out, *id, name);
            has_changed = true;
        }
        if states.iter().any(|state| is_renamed(&state) && !has_other_id(&state)) {
            cx.out.modify("status", element("node_state", &[("id", &id.to_string()), ("uname", name)]));
            has_changed = true;
        }
    }
    has_changed
}

/// At a cluster's first start, all nodes of `corosync.conf` are added to the CIB: an unseen node may be unreachable and
/// running resources, so `startup-fencing` must apply to it. Later, this controller's copy of the file may be older than
/// the CIB and list removed nodes.
pub(crate) fn enter_unseen(cx: &mut Context, env: &Env<'_>, joined: &[NodeId]) {
    let nodes = env.cib.root_element().path(&["configuration", "nodes"]);
    if nodes.is_some_and(|nodes| nodes.children().next().is_some()) {
        return;
    }

    for (id, name) in &cx.config.nodes {
        if !joined.contains(id) && !name.is_empty() {
            enter(&mut cx.out, *id, name);
        }
    }
}

pub(crate) fn enter(out: &mut Outbox, id: NodeId, name: &str) {
    out.write("nodes", element("node", &[("id", &id.to_string()), ("uname", name)]));
}

/// Whether the configuration has this node. The scheduler ignores any other.
pub(crate) fn is_listed(cib: &Document, peer: &Peer) -> bool {
    entries(cib.root_element().path(&["configuration", "nodes"])).iter().any(|(id, _)| *id == peer.id)
}
