//! What a removal took along: elements that meant nothing without it, and places that named it.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use cib_model::{find, removal};
use xml::{Document, Element};

use crate::context::Context;

/// What messages call the elements that people know.
fn kind(element: Element<'_>) -> Option<&'static str> {
    Some(match element.name() {
        "primitive" => "Resource",
        "group" => "Group",
        "clone" | "master" => "Clone",
        "bundle" => "Bundle",
        "rsc_location" => "Location constraint",
        "rsc_colocation" => "Colocation constraint",
        "rsc_order" => "Order constraint",
        "rsc_ticket" => "Ticket constraint",
        "rule" if element.parent()?.name() == "rsc_location" => "Rule",
        "resource_set" => "Resource set",
        "tag" => "Tag",
        "fencing-level" => "Fencing level",
        "acl_permission" => "Acl permission",
        "acl_role" => "Acl role",
        _ => return None,
    })
}

fn known(doc: &Document) -> impl Iterator<Item = (&str, Element<'_>)> {
    let configuration = doc.root_element().child("configuration");
    let all =
        configuration.into_iter().flat_map(Element::descendants).filter(|element| kind(*element).is_some());
    all.filter_map(|element| Some((element.attr("id")?, element)))
}

/// Ids that an element names: of what is in it, and of what it refers to.
fn named(place: Element<'_>) -> impl Iterator<Item = &str> {
    place.children().filter_map(|member| member.attr("id")).chain(removal::devices(place))
}

fn list(found: &BTreeMap<&str, BTreeSet<&str>>, indent: &str) -> String {
    let line = |(kind, ids): (&&str, &BTreeSet<&str>)| {
        let ids: Vec<String> = ids.iter().map(|id| format!("'{id}'")).collect();
        format!("\n{indent}{kind}{}: {}", if ids.len() == 1 { "" } else { "s" }, ids.join(", "))
    };
    let mut lines: Vec<String> = found.iter().map(line).collect();
    lines.sort();
    lines.concat()
}

/// What is in one configuration and not in the next one.
pub(super) struct Gone<'a> {
    gone: BTreeMap<&'a str, Element<'a>>,
    /// What is in both, as it was.
    stayed: Vec<(&'a str, Element<'a>)>,
}

impl<'a> Gone<'a> {
    pub(super) fn between(before: &'a Document, after: &'a Document) -> Self {
        let left: HashSet<&str> = known(after).map(|(id, _)| id).collect();
        let (stayed, gone): (Vec<_>, Vec<_>) = known(before).partition(|(id, _)| left.contains(id));
        Gone { gone: gone.into_iter().collect(), stayed }
    }

    /// Ids of the resources among it that can run on: fence devices leave nothing behind.
    pub(super) fn resources(&self) -> Vec<String> {
        let runs = |element: Element<'_>| find::is_resource(element.name()) && !find::is_stonith(element);
        self.gone.iter().filter(|(_, element)| runs(**element)).map(|(id, _)| id.to_string()).collect()
    }
}

/// Says what went besides the elements of these ids, and from where they were taken.
pub(super) fn tell(context: &mut Context<'_>, went: &Gone<'_>, asked: &[String]) {
    let is_asked = |id: &str| asked.iter().any(|word| word == id);
    // A constraint is not known without its sets and rules.
    let belongs = |element: Element<'_>| match element.name() {
        "resource_set" => element.parent().and_then(|constraint| constraint.attr("id")).is_some_and(is_asked),
        name => name == "rule",
    };
    let mut dependants: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (id, element) in went.gone.iter().filter(|(id, element)| !is_asked(id) && !belongs(**element)) {
        dependants.entry(kind(*element).unwrap_or_default()).or_default().insert(id);
    }
    let count: usize = dependants.values().map(BTreeSet::len).sum();
    if count > 0 {
        let plural = if count == 1 { "" } else { "s" };
        context.info(format!("Removing dependant element{plural}:{}", list(&dependants, "  ")));
    }
    let mut places: BTreeMap<&str, BTreeMap<&str, BTreeSet<&str>>> = BTreeMap::new();
    for (place_id, place) in &went.stayed {
        for id in named(*place).filter(|id| went.gone.contains_key(id)) {
            places
                .entry(id)
                .or_default()
                .entry(kind(*place).unwrap_or_default())
                .or_default()
                .insert(place_id);
        }
    }
    let mut references = String::new();
    for (id, from) in places {
        let kind = went.gone.get(id).and_then(|element| kind(*element)).unwrap_or_default();
        references.push_str(&format!("\n  {kind} '{id}' from:{}", list(&from, "    ")));
    }
    if !references.is_empty() {
        context.info(format!("Removing references:{references}"));
    }
}
