//! Setting meta attributes and node attributes so that the new value takes effect.

use xml::{Document, Element, NodeId};

use crate::actions::find;
use crate::configure::unique;
use crate::render::is_resource;
use crate::shell::{Shell, log};

const META: &str = "meta_attributes";

/// The pairs of this name in the owner's own sets of one kind.
fn pairs(doc: &Document, owner: NodeId, kind: &str, name: &str) -> Vec<NodeId> {
    let all = doc.element(owner).children_named(kind).flat_map(Element::children);
    all.filter(|pair| pair.attr("name") == Some(name)).map(Element::id).collect()
}

/// Sets a value in every set that has the name, and makes sure that a set without a rule has it.
pub(crate) fn set(doc: &mut Document, owner: NodeId, kind: &str, new_set_id: &str, name: &str, value: &str) {
    let existing = pairs(doc, owner, kind, name);
    existing.iter().for_each(|pair| doc.set_attr(*pair, "value", value));
    let is_plain = |set: &Element<'_>| set.child("rule").is_none() && set.attr("id-ref").is_none();
    if existing.iter().filter_map(|pair| doc.element(*pair).parent()).any(|set| is_plain(&set)) {
        return;
    }
    let first = doc.child(owner, kind);
    let set = first.filter(|set| is_plain(&doc.element(*set))).unwrap_or_else(|| {
        let id = unique(doc, new_set_id);
        let set = doc.append_with(owner, kind, &[("id", &id)]);
        // Among sets with the same score the first one wins, also over a set that is included by reference.
        doc.move_to(set, owner, first);
        set
    });
    let id = unique(doc, &format!("{}-{name}", doc.attr(set, "id").unwrap_or_default()));
    doc.append_with(set, "nvpair", &[("id", &id), ("name", name), ("value", value)]);
}

/// The resource with this id, or the resources that a tag of this id lists.
fn resources(doc: &Document, id: &str) -> Result<Vec<NodeId>, String> {
    let tags = doc.root_element().path(&["configuration", "tags"]);
    match tags.into_iter().flat_map(Element::children).find(|tag| tag.attr("id") == Some(id)) {
        Some(tag) => tag.children().map(|member| find(doc, member.attr("id").unwrap_or_default())).collect(),
        None => Ok(vec![find(doc, id)?]),
    }
}

/// A cloned resource is controlled through its clone; a member of a group is controlled on its own.
fn controlling(doc: &Document, resource: NodeId) -> NodeId {
    doc.parent(resource).filter(|parent| matches!(doc.name(*parent), "clone" | "master")).unwrap_or(resource)
}

impl Shell {
    /// Sets a meta attribute of resources, and removes values below them that would override it.
    pub(crate) fn set_meta(&self, ids: &[String], name: &str, value: &str) -> Result<(), String> {
        if ids.is_empty() {
            return Err("name a resource".into());
        }
        self.change(|doc| {
            for id in ids {
                for resource in resources(doc, id)? {
                    let target = controlling(doc, resource);
                    self.remove_overrides(doc, target, name, value);
                    let set_id = format!("{}-{META}", doc.attr(target, "id").unwrap_or_default());
                    set(doc, target, META, &set_id, name, value);
                }
            }
            Ok(())
        })
    }

    /// The value of a clone's child is always removed. A member of a group may have been set on purpose, so the user decides.
    fn remove_overrides(&self, doc: &mut Document, target: NodeId, name: &str, value: &str) {
        let inner = doc.element(target).descendants().filter(|e| e.id() != target && is_resource(e.name()));
        for child in inner.map(Element::id).collect::<Vec<_>>() {
            let own = pairs(doc, child, META, name);
            let id = doc.attr(child, "id").unwrap_or_default();
            let is_member = doc.parent(child).is_some_and(|parent| doc.name(parent) == "group");
            let differing = own
                .iter()
                .filter_map(|pair| doc.attr(*pair, "value"))
                .find(|own| !own.eq_ignore_ascii_case(value));
            if own.is_empty()
                || !is_member
                || self.confirms(&format!("Do you want to override '{name}' for child resource {id}"))
            {
                own.into_iter().for_each(|pair| doc.remove(pair));
            } else if let Some(other) = differing {
                log(
                    "WARNING",
                    33,
                    &format!("{id} keeps its own {name}={other}; to override it, use crm --force"),
                );
            }
        }
    }
}
