//! Removing the references to a group or clone that is dissolved. Upstream reports each step of this, and only the result
//! for a deleted resource (see [`super::removal`]).

use cib_model::removal::{Removal, Section};
use xml::{Document, Element};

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

fn id_of(element: Element<'_>) -> String {
    element.attr("id").unwrap_or_default().to_string()
}

/// Removes the constraints, set members, tag members and ACL permissions that refer to a group or clone.
pub(super) fn remove(doc: &mut Document, id: &str) -> Vec<ReferenceReport> {
    let removal = Removal::of_references(doc, &[id], &Section::ALL);
    let section = doc.root_element().path(&["configuration", "constraints"]);
    let (with_sets, mut direct): (Vec<_>, Vec<_>) = section
        .into_iter()
        .flat_map(Element::children)
        .partition(|constraint| constraint.child("resource_set").is_some());
    direct.retain(|constraint| removal.removes(*constraint));
    // The constraints of a tag that has become empty come first.
    let names_it =
        |constraint: &Element<'_>| RESOURCE_ATTRIBUTES.iter().any(|name| constraint.attr(name) == Some(id));
    direct.sort_by_key(|constraint| (names_it(constraint), constraint.attr("id")));
    let mut reports: Vec<_> =
        direct.into_iter().map(|one| ReferenceReport::ConstraintRemoved { id: id_of(one) }).collect();
    for constraint in with_sets {
        for set in constraint.children_named("resource_set") {
            for member in set.children().filter(|member| removal.removes(*member)) {
                reports.push(ReferenceReport::RemovedFromSet { id: id_of(member), set_id: id_of(set) });
            }
            if removal.removes(set) {
                reports.push(ReferenceReport::EmptySetRemoved { id: id_of(set) });
            }
        }
        if removal.removes(constraint) {
            reports.push(ReferenceReport::EmptyConstraintRemoved { id: id_of(constraint) });
        }
    }
    removal.apply(doc);
    reports
}
