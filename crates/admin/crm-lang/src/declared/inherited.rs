//! Keeps a resource disabled, unmanaged or in maintenance mode when a file takes it out of the group or clone that made it so.

use std::collections::HashSet;

use cib_model::nvset;
use cib_model::resource::{Kind, Resource};
use xml::Document;

/// The meta attributes and values that hold the members of a container back.
const HOLDS: [(&str, &str); 3] =
    [("target-role", "Stopped"), ("is-managed", "false"), ("maintenance", "true")];

pub(super) fn keep_holds(before: &Document, after: &mut Document) {
    for (name, value) in HOLDS {
        let is_hold = |given: &str| match base::parse_bool(value) {
            Some(flag) => base::parse_bool(given) == Some(flag),
            None => given.eq_ignore_ascii_case(value),
        };
        let held: HashSet<&str> = primitives(before)
            .filter(|it| nearest(*it, name).is_some_and(is_hold))
            .map(Resource::id)
            .collect();
        let is_released = |it: Resource<'_>| held.contains(it.id()) && nearest(it, name).is_none();

        // A renamed group gets the attribute itself, so that one command still ends the hold.
        let mut heirs = Vec::new();
        for primitive in primitives(after).filter(|it| is_released(*it)) {
            let heir = lineage(primitive).take_while(|it| it.primitives().all(is_released)).last();
            heirs.extend(heir.map(Resource::node));
        }
        heirs.dedup();
        nvset::set_meta_of_all(after, heirs, name, value);
    }
}

fn primitives(doc: &Document) -> impl Iterator<Item = Resource<'_>> {
    Resource::all(doc).filter(|it| it.is(Kind::Primitive))
}

fn lineage(resource: Resource<'_>) -> impl Iterator<Item = Resource<'_>> {
    std::iter::successors(Some(resource), |inner| inner.parent())
}

/// The innermost value of a meta attribute. One that depends on a rule is a policy, which the file describes.
fn nearest<'d>(resource: Resource<'d>, name: &str) -> Option<&'d str> {
    let sets = lineage(resource).flat_map(|it| nvset::sets(it.element(), nvset::SetKind::Meta));
    sets.filter(|set| set.rule().is_none()).find_map(|set| set.pair(name)?.value())
}
