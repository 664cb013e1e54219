//! Which resources belong to one virtual IP alone, and so may be changed or deleted with it.

use cib_model::resource::Resource;
use cib_model::vip::{self, CONSTRAINT_PREFIX, OWNER, Part};
use cib_model::{constraint, nvset};
use xml::Document;

/// The parts of a virtual IP that nothing else needs, including those left over after its address was deleted.
pub(super) fn exclusive_parts<'a>(cib: &'a Document, id: &str) -> Vec<Resource<'a>> {
    let all = vip::all(cib);
    let is_member =
        |name: &str| name == id || Resource::find(cib, name).is_some_and(|one| one.meta(OWNER) == Some(id));
    let has_other_reader = |check: &str| {
        constraint::all(cib).any(|one| vip::reads_attribute(one, check) && !one.resources().any(is_member))
    };
    let is_followed = |check: &str| {
        all.iter()
            .filter(|vip| vip.id == id)
            .flat_map(|vip| &vip.checks)
            .any(|own| own.resource.id() == check)
    };

    let is_exclusive = |resource: &Resource<'_>| {
        let name = resource.id();
        let is_owned = resource.meta(OWNER) == Some(id);
        match Part::by_agent(*resource) {
            Some(part) if part.is_check() => {
                (is_owned || is_followed(name) || vip::is_legacy_check(name, id)) && !has_other_reader(name)
            }
            Some(Part::Address) => is_owned || name == id && resource.meta(OWNER).is_none(),
            Some(_) => is_owned,
            None => false,
        }
    };
    Resource::all(cib).filter(is_exclusive).collect()
}

/// Gives a virtual IP another id. Its resources keep theirs, because a new id would restart them.
pub(super) fn rename(cib: &mut Document, from: &str, to: &str) {
    let parts = Resource::all(cib).filter(|one| Part::of(*one).is_some() && one.meta(OWNER) == Some(from));
    for part in Vec::from_iter(parts.map(|one| one.element().id())) {
        nvset::set_meta(cib, part, OWNER, to);
    }

    // It records a move by hand. The planner replaces the other constraints.
    let preference = constraint::all(cib).find(|one| one.id() == format!("{CONSTRAINT_PREFIX}{from}-prefer"));
    if let Some(node) = preference.map(|one| one.node()) {
        cib.set_attr(node, "id", &format!("{CONSTRAINT_PREFIX}{to}-prefer"));
    }
}
