//! Which resources depend on each other, directly or through others.

use std::collections::BTreeMap;

use cib_model::resource::Resource;
use xml::{Document, Element};

/// The ties between the ids of resources, tags, templates and constraints. Each holds in both directions.
pub(super) struct Ties<'a>(BTreeMap<&'a str, Vec<&'a str>>);

impl<'a> Ties<'a> {
    pub fn of(cib: &'a Document) -> Ties<'a> {
        let mut ties = Ties(BTreeMap::new());
        let section =
            |name| cib.root_element().path(&["configuration", name]).into_iter().flat_map(Element::children);

        for constraint in section("constraints").filter(|constraint| is_binding(*constraint)) {
            let named = ["rsc", "with-rsc", "first", "then"].map(|name| constraint.attr(name));
            let in_sets = constraint.descendants().filter(|element| element.name() == "resource_ref");
            for resource in named.into_iter().chain(in_sets.map(|element| element.attr("id"))) {
                ties.add(constraint.attr("id"), resource);
            }
        }

        // A tag or template ties its resources only if a constraint refers to it.
        for tag in section("tags") {
            for member in tag.children() {
                ties.add(ties.if_used(tag.attr("id")), member.attr("id"));
            }
        }
        for resource in Resource::all(cib) {
            let id = Some(resource.id());
            ties.add(id, ties.if_used(resource.element().attr("template")));
            ties.add(id, resource.parent().map(Resource::id));
            ties.add(id, resource.meta("container"));
            ties.add(id, resource.meta("remote-node"));
        }
        ties
    }

    fn if_used(&self, id: Option<&'a str>) -> Option<&'a str> {
        id.filter(|id| self.0.contains_key(id))
    }

    fn add(&mut self, one: Option<&'a str>, other: Option<&'a str>) {
        if let Some((one, other)) = one.zip(other) {
            self.0.entry(one).or_default().push(other);
            self.0.entry(other).or_default().push(one);
        }
    }

    /// Removes and returns the ids that are tied to this one, and itself.
    pub fn take_set(&mut self, id: &'a str) -> Vec<&'a str> {
        let mut set = Vec::new();
        let mut unvisited = vec![id];
        while let Some(id) = unvisited.pop() {
            set.push(id);
            unvisited.extend(self.0.remove(id).unwrap_or_default());
        }
        set
    }
}

/// An optional ordering applies only within one transition, whose graph shows it.
fn is_binding(constraint: Element<'_>) -> bool {
    match constraint.name() {
        "rsc_colocation" => true,
        "rsc_order" => constraint.attr("kind") != Some("Optional"),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ties_pass_through_groups_sets_and_tags_but_not_optional_orderings() {
        let cib = Document::parse(
            "<cib><configuration><resources><primitive id='vip'/><primitive id='web'/><primitive id='mail'/>\
             <group id='g'><primitive id='disk'/><primitive id='db'/></group><primitive id='app'/></resources>\
             <constraints><rsc_colocation id='c' rsc='db' with-rsc='vip'/>\
             <rsc_order id='o' first='vip' then='web' kind='Optional'/>\
             <rsc_order id='s'><resource_set><resource_ref id='disk'/><resource_ref id='t'/></resource_set></rsc_order>\
             </constraints><tags><tag id='t'><obj_ref id='app'/></tag>\
             <tag id='unused'><obj_ref id='vip'/><obj_ref id='mail'/></tag></tags></configuration></cib>",
).unwrap();

        let set = Ties::of(&cib).take_set("vip");
        assert!(["vip", "db", "disk", "app"].iter().all(|id| set.contains(id)), "{set:?}");
        assert!(!set.contains(&"web") && !set.contains(&"mail"), "{set:?}");
    }
}
