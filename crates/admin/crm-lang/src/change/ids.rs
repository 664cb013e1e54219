//! The ids of the elements inside objects. A changed object keeps the ids that it had, and new elements get crmsh's.

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};

use xml::{Document, Element, NodeId};

use crate::compare::level_target;
use crate::object::{is_member, is_plain, is_reference, is_valid_id, own_id};
use crate::parse::Definition;
use crate::{Error, Kind, Object};

/// The ids that are taken.
#[derive(Debug)]
pub(super) struct Ids<'d> {
    taken: HashSet<Cow<'d, str>>,
    /// For each base, the next number to try.
    numbers: HashMap<String, usize>,
}

fn needs_id(element: Element<'_>) -> bool {
    const WITHOUT_ID: &[&str] = &[
        "operations",
        "fencing-topology",
        "docker",
        "podman",
        "rkt",
        "network",
        "storage",
        "lifetime",
        "attributes",
    ];
    let has_none = WITHOUT_ID.contains(&element.name()) || element.name().starts_with("select");
    !has_none && !is_reference(element) && element.attr("id").or(element.attr("id-ref")).is_none()
}

/// What a new element must have in common with an old one to inherit its id.
fn identity(element: Element<'_>) -> (&str, Option<String>, [Option<&str>; 4], Option<&str>) {
    // A parameter may be typed with `-` for `_`.
    let name = element.attr("name").map(|name| name.replace('-', "_"));
    let detail = match element.name() {
        "op" => element.attr("interval"),
        "recipient" => element.attr("value"),
        "fencing-level" => element.attr("index"),
        _ => None,
    };
    (element.name(), name, level_target(element), detail)
}

impl<'d> Ids<'d> {
    pub fn of(objects: impl IntoIterator<Item = Object<'d>>) -> Ids<'d> {
        let taken = objects.into_iter().flat_map(Object::parts).filter_map(own_id).map(Cow::from).collect();
        Ids { taken, numbers: HashMap::new() }
    }

    /// A copy that does not borrow from the document.
    pub fn into_owned(self) -> Ids<'static> {
        Ids {
            taken: self.taken.into_iter().map(|id| id.into_owned().into()).collect(),
            numbers: self.numbers,
        }
    }

    pub fn is_taken(&self, id: &str) -> bool {
        self.taken.contains(id)
    }

    /// Takes the ids that a definition gives.
    pub fn reserve(&mut self, new: &Definition) -> Result<(), Error> {
        for id in new.object().parts().filter_map(own_id) {
            if !is_valid_id(id) {
                return Err(Error::InvalidId(id.into()));
            } else if !self.taken.insert(id.to_string().into()) {
                return Err(Error::IdInUse(id.into()));
            }
        }
        Ok(())
    }

    /// Gives the elements in `new` the ids of their counterparts in `old`.
    pub fn inherit(&mut self, xml: &mut Document, new: NodeId, old: Element<'d>) {
        let mut candidates: HashMap<_, Vec<Element<'d>>> = HashMap::new();
        let children: Vec<Element<'d>> =
            old.children().filter(|child| !is_member(*child) && !is_reference(*child)).collect();
        for child in children.into_iter().rev().filter(|child| child.attr("id-ref").is_none()) {
            candidates.entry(format!("{:?}", identity(child))).or_default().push(child);
        }
        for child in xml.child_elements(new) {
            let element = xml.element(child);
            let Some(list) = candidates.get_mut(&format!("{:?}", identity(element))) else { continue };
            let is_available = |old: &Element<'_>| match (element.attr("id"), old.attr("id")) {
                (Some(given), old) => Some(given) == old,
                (None, old) => element.attr("id-ref").is_none() && !old.is_some_and(|id| self.is_taken(id)),
            };
            let Some(counterpart) = list.iter().rposition(is_available).map(|at| list.remove(at)) else {
                continue;
            };
            if let Some(id) = counterpart.attr("id").filter(|_| needs_id(element)) {
                self.taken.insert(id.into());
                xml.set_attr(child, "id", id);
            }
            self.inherit(xml, child, counterpart);
        }
    }

    /// Gives each element of a definition that still needs an id a new one.
    pub fn complete(&mut self, new: &mut Definition) {
        let prefix =
            if new.kind == Kind::Topology { "fencing".to_string() } else { new.object().name().to_string() };
        let root = new.xml.root();
        new.xml.child_elements(root).into_iter().for_each(|child| self.assign(&mut new.xml, child, &prefix));
    }

    /// Gives an element, and those in it, ids that start with a prefix.
    pub fn assign(&mut self, xml: &mut Document, node: NodeId, prefix: &str) {
        let element = xml.element(node);
        if needs_id(element) {
            let name = element.attr("name").unwrap_or_default();
            let base = match element.name() {
                "nvpair" | "attribute" => format!("{prefix}-{name}"),
                "op" => format!("{prefix}-{name}-{}", element.attr("interval").unwrap_or_default()),
                "date_expression" => format!("{prefix}-expression"),
                "resource_set" | "fencing-level" | "acl_permission" => prefix.to_string(),
                other => format!("{prefix}-{other}"),
            };
            let id = self.fresh(&base);
            xml.set_attr(node, "id", &id);
        }
        let prefix =
            xml.attr(node, "id").filter(|_| xml.name(node) != "operations").unwrap_or(prefix).to_string();
        xml.child_elements(node).into_iter().for_each(|child| self.assign(xml, child, &prefix));
    }

    /// Takes `base`, or else the first free one of `base-0`, `base-1` and so on.
    pub fn fresh(&mut self, base: &str) -> String {
        let valid = |letter| match letter {
            '#' => '.',
            other if other.is_ascii() && is_plain(other) => other,
            _ => '_',
        };
        let base: String = base.chars().map(valid).collect();
        let base = if is_valid_id(&base) { base } else { format!("num-{base}") };
        let mut id = base.clone();
        while self.is_taken(&id) {
            let number = self.numbers.entry(base.clone()).or_default();
            id = format!("{base}-{number}");
            *number += 1;
        }
        self.taken.insert(id.clone().into());
        id
    }
}
