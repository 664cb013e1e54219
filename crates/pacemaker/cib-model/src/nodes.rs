//! Nodes of the cluster: those in the CIB (with remote and guest nodes).

use xml::{Document, Element, NodeId};

use super::{find, nvset};
use base::is_true;

/// `<node>` with this name.
pub fn by_name(doc: &Document, name: &str) -> Option<NodeId> {
    elements(doc).into_iter().find(|n| n.attr("uname") == Some(name)).map(Element::id)
}

/// All `<node>` elements.
pub fn elements(doc: &Document) -> Vec<Element<'_>> {
    doc.root_element()
        .path(&["configuration", "nodes"])
        .map(|nodes| nodes.children().filter(|n| n.name() == "node").collect())
        .unwrap_or_default()
}

/// Names of all nodes that the CIB knows: members, remote nodes, guests.
pub fn names(doc: &Document) -> Vec<String> {
    let mut all: Vec<String> =
        elements(doc).iter().filter_map(|n| n.attr("uname").map(str::to_string)).collect();
    for resource in find::all(doc).into_iter().filter(|r| r.name() == "primitive") {
        if resource.attr("provider") == Some("pacemaker") && resource.attr("type") == Some("remote") {
            all.extend(resource.attr("id").map(str::to_string));
        }
        all.extend(nvset::value(resource, "meta_attributes", "remote-node").map(str::to_string));
    }
    all.sort();
    all.dedup();
    all
}

/// Names of the members: the nodes that take part in the ring themselves.
pub fn members(doc: &Document) -> Vec<String> {
    let connected = remotes(doc);
    let is_member = |node: &Element<'_>| {
        let name = node.attr("uname");
        node.attr("type") != Some("remote") && !connected.iter().any(|other| name == Some(&other.name))
    };
    let mut names: Vec<String> = elements(doc)
        .into_iter()
        .filter(is_member)
        .filter_map(|node| node.attr("uname").map(str::to_string))
        .collect();
    names.sort();
    names
}

/// A node that is connected through a resource: a remote node or a guest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Remote {
    pub resource: String,
    pub name: String,
    pub address: String,
}

/// Nodes that are connected through resources.
pub fn remotes(doc: &Document) -> Vec<Remote> {
    let node = |resource: Element<'_>| {
        let id = resource.attr("id")?.to_string();
        let value = |kind, name| {
            nvset::value(resource, kind, name).filter(|value| !value.is_empty()).map(str::to_string)
        };
        if find::agent_name(resource) == "ocf:pacemaker:remote" {
            let address = value("instance_attributes", "server").unwrap_or_else(|| id.clone());
            return Some(Remote { name: id.clone(), resource: id, address });
        }
        let name = value("meta_attributes", "remote-node")?;
        let address = value("meta_attributes", "remote-addr").unwrap_or_else(|| name.clone());
        Some(Remote { resource: id, name, address })
    };
    find::all(doc).into_iter().filter(|resource| resource.name() == "primitive").filter_map(node).collect()
}

/// Is standby (or another switch) set for this node?
pub fn flag(node: Element<'_>, name: &str) -> bool {
    nvset::value(node, "instance_attributes", name).is_some_and(is_true)
}

/// Sets or (empty value) removes an attribute of a node.
pub fn set_attribute(doc: &mut Document, node: NodeId, name: &str, value: &str) {
    let set = match doc.child(node, "instance_attributes") {
        Some(set) => set,
        None if value.is_empty() => return,
        None => {
            let id = doc.attr(node, "id").unwrap_or_default().to_string();
            let set_id = super::id::unique(doc, &super::id::sanitize(&format!("nodes-{id}")));
            nvset::append_with_id(doc, node, "instance_attributes", &set_id, &[])
        }
    };
    nvset::set_pair(doc, set, name, value);
}
