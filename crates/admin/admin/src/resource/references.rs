//! Removing the references to a group or clone that is dissolved, with a report for each step.
//!
//! Deleted resources go through [`cib_model::removal`] instead, which upstream reports in another form.

use cib_model::find;
use xml::{Document, Element, NodeId};

use crate::reports;

reports! {
    pub enum ReferenceReport {
        ConstraintRemoved { id: String } = Other("Removing Constraint - {id}"),
        RemovedFromSet { id: String, set_id: String } = Other("Removing {id} from set {set_id}"),
        EmptySetRemoved { id: String } = Other("Removing set {id}"),
        EmptyConstraintRemoved { id: String } = Other("Removing constraint {id}"),
    }
}

/// The attributes by which a constraint without sets names its resources.
pub(super) const RESOURCE_ATTRIBUTES: [&str; 4] = ["rsc", "with-rsc", "first", "then"];

fn id_of(doc: &Document, node: NodeId) -> String {
    doc.attr(node, "id").unwrap_or_default().to_string()
}

/// Removes the constraints, set members, tag members and ACL permissions that refer to a group, clone or tag.
pub(super) fn remove(doc: &mut Document, id: &str) -> Vec<ReferenceReport> {
    let mut reports = remove_from_tags(doc, id);
    let top = find::constraints(doc);
    let names_it =
        |constraint: &NodeId| RESOURCE_ATTRIBUTES.iter().any(|name| doc.attr(*constraint, name) == Some(id));
    let (mut direct, others): (Vec<NodeId>, Vec<NodeId>) =
        doc.child_elements(top).into_iter().partition(names_it);
    direct.sort_by_key(|constraint| id_of(doc, *constraint));
    for constraint in direct {
        reports.push(ReferenceReport::ConstraintRemoved { id: id_of(doc, constraint) });
        doc.remove(constraint);
    }
    for constraint in others {
        let is_it = |member: Element<'_>| member.attr("id") == Some(id);
        for set in
            doc.element(constraint).children().filter(|set| set.children_named("resource_ref").any(is_it))
        {
            reports.push(ReferenceReport::RemovedFromSet { id: id.into(), set_id: id_of(doc, set.id()) });
            if set.children_named("resource_ref").all(is_it) {
                reports.push(ReferenceReport::EmptySetRemoved { id: id_of(doc, set.id()) });
            }
        }
        let constraint_id = id_of(doc, constraint);
        if find::drop_references(doc, constraint, id) && !doc.child_elements(top).contains(&constraint) {
            reports.push(ReferenceReport::EmptyConstraintRemoved { id: constraint_id });
        }
    }
    remove_from_levels(doc, id);
    let acls = doc.root_element().path(&["configuration", "acls"]).into_iter().flat_map(Element::descendants);
    let permissions =
        acls.filter(|rule| rule.name() == "acl_permission" && rule.attr("reference") == Some(id));
    permissions
        .map(Element::id)
        .collect::<Vec<_>>()
        .into_iter()
        .for_each(|permission| doc.remove(permission));
    reports
}

/// A tag that becomes empty is removed, together with the references to it.
fn remove_from_tags(doc: &mut Document, id: &str) -> Vec<ReferenceReport> {
    let Some(tags) = doc.root_element().path(&["configuration", "tags"]).map(Element::id) else {
        return Vec::new();
    };
    let mut reports = Vec::new();
    for tag in doc.child_elements(tags) {
        for member in doc.child_elements(tag) {
            if doc.attr(member, "id") == Some(id) {
                doc.remove(member);
            }
        }
        if doc.child_elements(tag).is_empty() {
            let tag_id = id_of(doc, tag);
            doc.remove(tag);
            reports.extend(remove(doc, &tag_id));
        }
    }
    reports
}

fn remove_from_levels(doc: &mut Document, id: &str) {
    let topology = doc.root_element().path(&["configuration", "fencing-topology"]).map(Element::id);
    for level in topology.map(|topology| doc.child_elements(topology)).unwrap_or_default() {
        let devices = doc.attr(level, "devices").unwrap_or_default().to_string();
        let kept: Vec<&str> = devices.split(',').filter(|device| *device != id).collect();
        if kept.is_empty() {
            doc.remove(level);
        } else if kept.len() != devices.split(',').count() {
            doc.set_attr(level, "devices", &kept.join(","));
        }
    }
}
