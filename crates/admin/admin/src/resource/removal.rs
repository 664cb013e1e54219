//! Reporting the side effects of a removal: the dependent elements that were removed too, and the references that were
//! dropped.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use cib_model::{find, removal};
use xml::{Document, Element};

use crate::report::plural;
use crate::{Env, reports};

/// Ids of elements, by the kind of element.
pub type IdsByKind = BTreeMap<&'static str, BTreeSet<String>>;

/// A removed element that other elements referred to.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct References {
    pub kind: &'static str,
    pub from: IdsByKind,
}

reports! {
    pub enum RemovalReport {
        Dependants { elements: IdsByKind } = CibRemoveDependantElements(
            "Removing dependant element{}:{}",
            plural(elements.values().map(BTreeSet::len).sum()),
            list(elements, "  ")
        ),
        References { references: BTreeMap<String, References> } = CibRemoveReferences(
            "Removing references:{}",
            String::from_iter(references.iter().map(|(id, References { kind, from })| {
                format!("\n  {kind} '{id}' from:{}", list(from, "    "))
            }))
        ),
    }
}

/// The name of an element's kind in reports; `None` for elements that are not reported.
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

/// The ids of an element's children, and those that it refers to.
fn named(place: Element<'_>) -> impl Iterator<Item = &str> {
    place.children().filter_map(|member| member.attr("id")).chain(removal::devices(place))
}

fn list(found: &IdsByKind, indent: &str) -> String {
    let line = |(kind, ids): (&&str, &BTreeSet<String>)| {
        let ids: Vec<String> = ids.iter().map(|id| format!("'{id}'")).collect();
        format!("\n{indent}{kind}{}: {}", plural(ids.len()), ids.join(", "))
    };
    let mut lines: Vec<String> = found.iter().map(line).collect();
    lines.sort();
    lines.concat()
}

/// The elements that are in one CIB and not in the next.
#[derive(Debug)]
pub struct Removed<'a> {
    gone: BTreeMap<&'a str, Element<'a>>,
    /// The elements that are in both, in their earlier form.
    stayed: Vec<(&'a str, Element<'a>)>,
}

impl<'a> Removed<'a> {
    pub fn between(before: &'a Document, after: &'a Document) -> Self {
        let left: HashSet<&str> = known(after).map(|(id, _)| id).collect();
        let (stayed, gone): (Vec<_>, Vec<_>) = known(before).partition(|(id, _)| left.contains(id));
        Removed { gone: gone.into_iter().collect(), stayed }
    }

    /// The ids of the removed resources that could keep running. Fence devices leave nothing running.
    pub fn resources(&self) -> Vec<String> {
        let runs = |element: Element<'_>| find::is_resource(element.name()) && !find::is_stonith(element);
        self.gone.iter().filter(|(_, element)| runs(**element)).map(|(id, _)| id.to_string()).collect()
    }
}

/// Reports what was removed besides the elements `asked`, and which references were dropped.
pub fn report(env: &mut Env<'_>, removed: &Removed<'_>, asked: &[String]) {
    let is_asked = |id: &str| asked.iter().any(|word| word == id);
    // Rules, and the sets of a constraint that was asked for, are not reported separately.
    let belongs = |element: Element<'_>| match element.name() {
        "resource_set" => element.parent().and_then(|constraint| constraint.attr("id")).is_some_and(is_asked),
        name => name == "rule",
    };
    let mut dependants = IdsByKind::new();
    for (id, element) in removed.gone.iter().filter(|(id, element)| !is_asked(id) && !belongs(**element)) {
        dependants.entry(kind(*element).unwrap_or_default()).or_default().insert(id.to_string());
    }
    if !dependants.is_empty() {
        env.info(RemovalReport::Dependants { elements: dependants });
    }
    let mut references = BTreeMap::new();
    for (referrer_id, referrer) in &removed.stayed {
        for (id, element) in named(*referrer).filter_map(|id| removed.gone.get_key_value(id)) {
            let new = || References { kind: kind(*element).unwrap_or_default(), from: IdsByKind::new() };
            let from = &mut references.entry(id.to_string()).or_insert_with(new).from;
            from.entry(kind(*referrer).unwrap_or_default()).or_default().insert(referrer_id.to_string());
        }
    }
    if !references.is_empty() {
        env.info(RemovalReport::References { references });
    }
}
