//! The canonical form of a configuration object: two objects with the same form have the same effect.

use std::collections::HashSet;

use xml::{Document, Element};

use crate::render::is_resource;

/// Elements that have no effect when they are empty.
const CONTAINERS: &[&str] = &["operations", "instance_attributes", "meta_attributes", "utilization"];

/// Computes canonical forms for the objects of one configuration.
pub(crate) struct Canonical {
    /// Ids that other elements refer to. Other ids inside an object are arbitrary.
    referenced: HashSet<String>,
}

impl Canonical {
    pub(crate) fn of(doc: &Document) -> Canonical {
        let all = doc.root_element().child("configuration").into_iter().flat_map(Element::descendants);
        let ids = all.filter_map(|element| element.attr("id-ref").or(element.attr("reference")));
        Canonical { referenced: ids.map(str::to_string).collect() }
    }

    /// The form of an object. Resources that it contains are represented by their ids.
    pub(crate) fn form(&self, object: Element<'_>) -> String {
        let is_promotable = object.name() == "master" || {
            let sets = object.children_named("meta_attributes");
            sets.flat_map(Element::children).any(makes_promotable)
        };
        format!("{:?} {is_promotable} {}", object.attr("id"), self.content(object))
    }

    fn content(&self, element: Element<'_>) -> String {
        let name = if element.name() == "master" { "clone" } else { element.name() };
        let is_reference = matches!(name, "resource_ref" | "obj_ref" | "role");
        let mut attributes: Vec<(&str, &str)> = element
            .attrs()
            .filter(|(key, value)| *key != "id" || is_reference || self.referenced.contains(*value))
            .filter_map(|(key, value)| significant(element, key, value))
            .collect();
        attributes.sort_unstable();
        let mut children: Vec<(_, String)> = element
            .children()
            .filter(|child| !makes_promotable(*child))
            .map(|child| match child.name() {
                name if is_resource(name) => (("resource", None), format!("{:?}", child.attr("id"))),
                "nvpair" => (("nvpair", child.attr("name")), self.content(child)),
                name => ((name, None), self.content(child)),
            })
            .filter(|(_, content)| !content.is_empty())
            .collect();
        // The order matters only among children of one kind, and among pairs of one name.
        children.sort_by_key(|(kind, _)| *kind);
        let is_empty = children.is_empty() && attributes.iter().all(|(key, _)| *key == "score");
        if is_empty && CONTAINERS.contains(&name) {
            return String::new();
        }
        let children: String = children.into_iter().map(|(_, content)| content).collect();
        format!("({name} {attributes:?} {children})")
    }
}

/// Whether this is the pair that makes a clone equivalent to a `<master>`.
fn makes_promotable(pair: Element<'_>) -> bool {
    let is_unconditional = |set: Element<'_>| {
        set.name() == "meta_attributes"
            && set.child("rule").is_none()
            && set.parent().is_some_and(|owner| matches!(owner.name(), "clone" | "master"))
    };
    pair.attr("name") == Some("promotable")
        && pair.attr("value") == Some("true")
        && pair.parent().is_some_and(is_unconditional)
}

/// An attribute in its usual spelling; `None` if it states a default or has no effect.
fn significant<'a>(element: Element<'_>, key: &'a str, value: &'a str) -> Option<(&'a str, &'a str)> {
    let is_location_rule = || element.parent().is_some_and(|owner| owner.name() == "rsc_location");
    match (element.name(), key, value) {
        ("rule", "boolean-op", "and")
        | ("node", "type", "member")
        | ("resource_set", "sequential" | "require-all", "true") => None,
        ("expression", "type", "string")
            if !matches!(element.attr("operation"), Some("lt" | "gt" | "lte" | "gte")) =>
        {
            None
        }
        ("rule", "score", _) if !is_location_rule() => None,
        ("rsc_order", "score", "0") => Some(("kind", "Optional")),
        ("rsc_order", "score", score) if !score.starts_with('-') => Some(("kind", "Mandatory")),
        (_, "score", score) => Some((key, score.trim_start_matches('+'))),
        _ => Some((key, value)),
    }
}
