//! The nodes in a CIB, including remote and guest nodes.

use base::is_true;
use xml::{Document, Element, NodeId};

use super::{find, nvset};
use crate::nvset::SetKind;

/// A `<node>` of the configuration.
#[derive(Debug, Clone, Copy)]
pub struct Node<'a>(Element<'a>);

impl<'a> Node<'a> {
    pub fn element(self) -> Element<'a> {
        self.0
    }

    pub fn id(self) -> Option<&'a str> {
        self.0.attr("id")
    }

    pub fn name(self) -> Option<&'a str> {
        self.0.attr("uname")
    }

    /// Whether this is a Pacemaker Remote node or a guest node.
    pub fn is_remote(self) -> bool {
        self.0.attr("type") == Some("remote")
    }

    /// The first value of a permanent attribute. Rules are not evaluated.
    pub fn attribute(self, name: &str) -> Option<&'a str> {
        nvset::value(self.0, SetKind::Instance, name)
    }

    /// Whether a permanent boolean attribute, such as `standby`, is true.
    pub fn flag(self, name: &str) -> bool {
        self.attribute(name).is_some_and(is_true)
    }
}

/// All nodes of the configuration, in document order.
pub fn all(doc: &Document) -> impl Iterator<Item = Node<'_>> {
    let section = doc.root_element().path(&["configuration", "nodes"]);
    section.into_iter().flat_map(|nodes| nodes.children_named("node")).map(Node)
}

/// The `<node>` with this name. If there is none, a remote node is added: those get their entry only when it is needed.
pub fn by_name_or_new(doc: &mut Document, name: &str) -> NodeId {
    by_name(doc, name).unwrap_or_else(|| {
        let section = find::section(doc, "nodes");
        doc.append_with(section, "node", &[("id", name), ("type", "remote"), ("uname", name)])
    })
}

/// The `<node>` with this name.
pub fn by_name(doc: &Document, name: &str) -> Option<NodeId> {
    all(doc).find(|node| node.name() == Some(name)).map(|node| node.0.id())
}

/// All `<node>` elements.
pub fn elements(doc: &Document) -> Vec<Element<'_>> {
    all(doc).map(Node::element).collect()
}

/// The sorted names of all cluster, remote and guest nodes.
pub fn names(doc: &Document) -> Vec<String> {
    let mut all: Vec<String> =
        elements(doc).iter().filter_map(|n| n.attr("uname").map(str::to_string)).collect();
    for resource in find::all(doc).into_iter().filter(|r| r.name() == "primitive") {
        if resource.attr("provider") == Some("pacemaker") && resource.attr("type") == Some("remote") {
            all.extend(resource.attr("id").map(str::to_string));
        }
        all.extend(nvset::value(resource, SetKind::Meta, "remote-node").map(str::to_string));
    }
    all.sort();
    all.dedup();
    all
}

/// The sorted names of the cluster nodes, which run Corosync.
pub fn members(doc: &Document) -> Vec<String> {
    let remotes = remotes(doc);
    let names = all(doc).filter(|node| !node.is_remote()).filter_map(Node::name);
    let mut names: Vec<String> =
        names.filter(|name| !remotes.iter().any(|remote| remote.name == *name)).map(str::to_string).collect();
    names.sort();
    names
}

/// A remote or guest node, which is connected through a resource.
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
            let address = value(SetKind::Instance, "server").unwrap_or_else(|| id.clone());
            return Some(Remote { name: id.clone(), resource: id, address });
        }
        let name = value(SetKind::Meta, "remote-node")?;
        let address = value(SetKind::Meta, "remote-addr").unwrap_or_else(|| name.clone());
        Some(Remote { resource: id, name, address })
    };
    find::all(doc).into_iter().filter(|resource| resource.name() == "primitive").filter_map(node).collect()
}

/// Sets an attribute in the node's first set. An empty value removes it.
pub fn set_attribute(doc: &mut Document, node: NodeId, name: &str, value: &str) {
    let set = match doc.child(node, "instance_attributes") {
        Some(set) => set,
        None if value.is_empty() => return,
        None => {
            let id = doc.attr(node, "id").unwrap_or_default().to_string();
            let set_id = super::id::unique(doc, &super::id::sanitize(&format!("nodes-{id}")));
            nvset::append_with_id(doc, node, SetKind::Instance, &set_id, &[])
        }
    };
    nvset::set_pair(doc, set, name, value);
}
