//! Sections of the configuration and the resources in them.

use std::collections::HashMap;

use xml::{Document, Element, NodeId};

use crate::resource::{AgentName, Kind};

/// The first child of this name, which is created if it is missing.
pub fn child_or_new(doc: &mut Document, parent: NodeId, name: &str) -> NodeId {
    match doc.child(parent, name) {
        Some(found) => found,
        None => doc.append(parent, name),
    }
}

/// A section of `<configuration>`, which is created if it is missing.
pub fn section(doc: &mut Document, name: &str) -> NodeId {
    let root = doc.root();
    let configuration = child_or_new(doc, root, "configuration");
    child_or_new(doc, configuration, name)
}

/// The `<resources>` section.
pub fn resources(doc: &mut Document) -> NodeId {
    section(doc, "resources")
}

/// The `<constraints>` section.
pub fn constraints(doc: &mut Document) -> NodeId {
    section(doc, "constraints")
}

pub fn is_resource(name: &str) -> bool {
    Kind::of(name).is_some()
}

/// All resources at every depth, in document order.
pub fn all(doc: &Document) -> Vec<Element<'_>> {
    doc.root_element()
        .path(&["configuration", "resources"])
        .map(|top| top.descendants().filter(|e| is_resource(e.name())).collect())
        .unwrap_or_default()
}

/// The resource with this id.
pub fn resource(doc: &Document, id: &str) -> Option<NodeId> {
    let top = doc.root_element().path(&["configuration", "resources"])?;
    // The id is compared first, because it rules out nearly all elements.
    top.descendants().find(|e| e.attr("id") == Some(id) && is_resource(e.name())).map(Element::id)
}

/// An index of all resources by id, for many lookups.
pub fn by_id(doc: &Document) -> HashMap<&str, NodeId> {
    all(doc).into_iter().filter_map(|resource| Some((resource.attr("id")?, resource.id()))).collect()
}

/// The resource with this id, or the resources in the tag with this id. `None` if there is neither.
pub fn resource_or_tagged(doc: &Document, id: &str) -> Option<Vec<NodeId>> {
    if let Some(node) = resource(doc, id) {
        return Some(vec![node]);
    }
    let tags = doc.root_element().path(&["configuration", "tags"])?;
    let tag = tags.children().find(|tag| tag.attr("id") == Some(id))?;
    let by_id = by_id(doc);
    Some(tag.children().filter_map(|member| by_id.get(member.attr("id")?).copied()).collect())
}

/// The container types that pcs supports.
pub const CONTAINERS: &[&str] = &["docker", "podman"];

/// The element that describes a bundle's containers, if their type is supported.
pub fn container(bundle: Element<'_>) -> Option<Element<'_>> {
    bundle.children().find(|part| CONTAINERS.contains(&part.name()))
}

/// Ids of all resources.
pub fn resource_ids(doc: &Document) -> Vec<String> {
    all(doc).into_iter().filter_map(|e| e.attr("id").map(str::to_string)).collect()
}

/// The clone, master, or bundle around a resource (or around its group).
pub fn wrapper(doc: &Document, node: NodeId) -> Option<NodeId> {
    let mut at = doc.parent(node)?;
    loop {
        match doc.name(at) {
            "clone" | "master" | "bundle" => return Some(at),
            "group" => at = doc.parent(at)?,
            _ => return None,
        }
    }
}

/// The agent's full name, such as `ocf:heartbeat:IPaddr2` or `systemd:httpd`.
pub fn agent_name(element: Element<'_>) -> String {
    AgentName::of(element).to_string()
}

/// Whether the element is a fence device.
pub fn is_stonith(element: Element<'_>) -> bool {
    element.name() == "primitive" && element.attr("class") == Some("stonith")
}

/// Removes a resource from the sets of a constraint, then any empty sets, and then the constraint if it has no set left.
/// Returns whether the resource was in a set.
pub fn drop_references(doc: &mut Document, constraint: NodeId, resource: &str) -> bool {
    let mut found = false;
    for set in doc.child_elements(constraint) {
        if doc.name(set) != "resource_set" {
            continue;
        }
        for reference in doc.child_elements(set) {
            if doc.attr(reference, "id") == Some(resource) {
                doc.remove(reference);
                found = true;
            }
        }
        if found && doc.child(set, "resource_ref").is_none() {
            doc.remove(set);
        }
    }
    if found && doc.child(constraint, "resource_set").is_none() {
        doc.remove(constraint);
    }
    found
}
