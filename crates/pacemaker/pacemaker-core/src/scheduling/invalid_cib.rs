//! Scheduling from a stored CIB that violates its schema.
//!
//! Upstream runs nothing from such a file. Relevo manages what is valid, but the scheduler skips a constraint that it cannot
//! read, and a resource would then start on a banned node or before its storage. Such resources are left as they are.

use std::collections::BTreeSet;

use cib::schema::Fault;
use cib_model::nvset::{self, SetKind};
use cib_model::resource::Resource;
use xml::{Document, Element};

/// Makes the resources of invalid constraints unmanaged, unless the constraint is only a preference. Returns their ids.
pub(crate) fn unmanage_affected(view: &mut Document, faults: &[Fault]) -> BTreeSet<String> {
    let constraints = view.root_element().path(&["configuration", "constraints"]);
    let mut affected = BTreeSet::new();
    for constraint in constraints.into_iter().flat_map(Element::children) {
        let place = format!("/cib/configuration/constraints/{}", constraint.name());
        let place = constraint.attr("id").map_or(place.clone(), |id| format!("{place}[@id='{id}']"));
        if is_preference(constraint) || !faults.iter().any(|fault| fault.place.starts_with(&place)) {
            continue;
        }
        // The name of any attribute may be misspelt, so all values count.
        let values = constraint.descendants().flat_map(Element::attrs).map(|(_, value)| value);
        let mut named: Vec<Resource<'_>> =
            values.filter_map(|id| Resource::find_or_tagged(view, id)).flatten().collect();
        if constraint.attr("rsc-pattern").is_some() {
            named.extend(Resource::all(view));
        }
        // A lost node must still be fenced.
        let all = named.into_iter().flat_map(|resource| resource.outermost().subtree());
        affected.extend(
            all.filter(|resource| !resource.is_fence_device()).map(|resource| resource.id().to_string()),
        );
    }
    for id in &affected {
        if let Some(resource) = Resource::find(view, id).map(Resource::node) {
            nvset::assign(view, resource, SetKind::Meta, &format!("{id}-invalid"), "is-managed", "false");
        }
    }
    affected
}

/// Whether a constraint is evidently optional: an optional ordering, or a placement with a finite score.
fn is_preference(constraint: Element<'_>) -> bool {
    let values = || constraint.descendants().flat_map(Element::attrs).filter(|(name, _)| *name != "id");
    let is_finite = |value: &str| {
        value.parse::<i32>().is_ok_and(|score| score.unsigned_abs() < base::INFINITY.unsigned_abs())
    };
    match constraint.name() {
        "rsc_order" => constraint.attr("kind") == Some("Optional"),
        "rsc_location" | "rsc_colocation" => {
            let mut scores = values().filter(|(name, _)| name.starts_with("sc")).peekable();
            scores.peek().is_some() && scores.all(|(_, value)| is_finite(value))
        }
        _ => false,
    }
}
