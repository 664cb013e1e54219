//! The oracle's own reading of a configuration. It evaluates no rules: a value that depends on one is unknown, and the checks
//! that need it are left to the comparison with the reference.

use std::collections::{BTreeMap, BTreeSet};

use base::Score;
use xml::{Document, Element};

/// Stands for a value that the oracle cannot determine. It is no number, boolean or keyword.
const UNKNOWN: &str = "?";

pub struct Configuration<'a> {
    pub cib: Element<'a>,
    pub resources: BTreeMap<&'a str, Element<'a>>,
}

/// A mandatory relation between two resources, or their promoted roles.
pub struct Relation<'a> {
    pub id: &'a str,
    pub dependent: (&'a str, bool),
    pub primary: (&'a str, bool),
}

impl<'a> Configuration<'a> {
    pub fn new(cib: &'a Document) -> Self {
        let cib = cib.root_element();
        let elements = cib.path(&["configuration", "resources"]).into_iter().flat_map(Element::descendants);
        Configuration {
            cib,
            resources: elements.filter(is_resource).map(|element| (id(element), element)).collect(),
        }
    }

    fn section(&self, name: &str) -> Option<Element<'a>> {
        self.cib.path(&["configuration", name])
    }

    pub fn entries(&self, section: &str, kind: &'a str) -> Vec<Element<'a>> {
        self.section(section).into_iter().flat_map(|list| list.children_named(kind)).collect()
    }

    /// The constraints of a kind that a scheduler has to obey.
    pub fn valid_constraints(&self, kind: &'a str) -> Vec<Element<'a>> {
        let mut all = self.entries("constraints", kind);
        all.retain(|constraint| !self.names_part_of_clone(*constraint));
        all
    }

    /// Whether a name is that of a cloned group, or of a primitive in a unique clone.
    fn is_ambiguous_part(&self, name: &str) -> bool {
        let is_unique = match self.meta(name, "globally-unique") {
            Some(text) => base::is_true(text),
            None => !matches!(self.meta(name, "clone-node-max"), None | Some("0" | "1")),
        };
        self.top(name).is_some_and(|top| top.name() == "clone" && id(top) != name)
            && (is_unique || self.resources[name].name() == "group")
    }

    /// Such a constraint is invalid. It is ignored with an error, because it has to name the clone.
    fn names_part_of_clone(&self, constraint: Element<'a>) -> bool {
        let direct =
            ["rsc", "with-rsc", "first", "then"].into_iter().filter_map(|name| constraint.attr(name));
        let in_sets = constraint.children_named("resource_set").flat_map(Element::children).map(id);
        direct.chain(in_sets).any(|name| self.is_ambiguous_part(name))
    }

    pub fn option(&self, name: &str) -> Option<&'a str> {
        value(self.section("crm_config")?, "cluster_property_set", name)
    }

    pub fn has_quorum(&self) -> bool {
        self.cib.attr("have-quorum").is_some_and(base::is_true)
            || self.option("no-quorum-policy") == Some("ignore")
    }

    pub fn has_fencing(&self) -> bool {
        ["fencing-enabled", "stonith-enabled"].iter().all(|name| self.option(name).is_none_or(base::is_true))
    }

    pub fn ignores_utilization(&self) -> bool {
        matches!(self.option("placement-strategy"), None | Some("default"))
    }

    /// A resource and the collectives that contain it.
    fn lineage(&self, resource: &str) -> impl Iterator<Item = Element<'a>> + use<'a> {
        std::iter::successors(self.resources.get(resource).copied(), |element| {
            element.parent().filter(is_resource)
        })
    }

    pub fn top(&self, resource: &str) -> Option<Element<'a>> {
        self.lineage(resource).last()
    }

    /// Whether a resource is configured, and can have only one instance.
    pub fn is_single(&self, resource: &str) -> bool {
        self.top(resource).is_some_and(|top| matches!(top.name(), "primitive" | "group"))
    }

    /// Whether a resource is certainly neither a fence device nor a part of a remote node or bundle.
    pub fn is_ordinary(&self, resource: &str) -> bool {
        let Some(element) = self.resources.get(resource) else { return false };
        element.attr("class").is_some_and(|class| class != "stonith")
            && element.attr("type") != Some("remote")
            && self.lineage(resource).all(|element| element.name() != "bundle")
            && self.meta(resource, "remote-node").or(self.meta(resource, "container")).is_none()
    }

    pub fn meta(&self, resource: &str, name: &str) -> Option<&'a str> {
        let template = self.resources.get(resource)?.attr("template");
        let template = template.and_then(|id| self.section("resources")?.find_id(id));
        let owners = self.lineage(resource).chain(template).chain(self.section("rsc_defaults"));
        agreed(owners.filter_map(|owner| value(owner, "meta_attributes", name)))
    }

    /// How many instances of a clone may be promoted.
    pub fn promoted_max(&self, resource: &str) -> Option<usize> {
        let values = ["promoted-max", "master-max"].map(|name| self.meta(resource, name));
        agreed(values.into_iter().flatten()).unwrap_or("1").parse().ok()
    }

    /// The names under which the status shows the instances of a resource.
    pub fn leaves(&self, resource: &str) -> Vec<&'a str> {
        let Some(&element) = self.resources.get(resource) else { return Vec::new() };
        match element.name() {
            "group" | "clone" => {
                element.descendants().filter(|part| part.name() == "primitive").map(id).collect()
            }
            _ if element.parent().is_some_and(|parent| parent.name() == "bundle") => Vec::new(),
            _ => vec![id(element)],
        }
    }

    /// The top-level resources that a constraint names, also through sets, tags and templates.
    pub fn named_by(&self, constraint: Element<'a>) -> BTreeSet<&'a str> {
        let mut names: Vec<_> =
            ["rsc", "with-rsc", "first", "then"].iter().filter_map(|name| constraint.attr(name)).collect();
        names.extend(constraint.children().flat_map(Element::children).map(id));
        for tag in self.entries("tags", "tag") {
            if names.contains(&id(tag)) {
                names.extend(tag.children().map(id));
            }
        }
        if names.iter().any(|name| !self.resources.contains_key(name)) {
            for (name, element) in &self.resources {
                if element.attr("template").is_some_and(|template| names.contains(&template)) {
                    names.push(name);
                }
            }
        }
        names.iter().filter_map(|name| self.top(name)).map(id).collect()
    }

    /// The top-level resources that orderings and colocations connect with any of these.
    pub fn related<'n>(&self, resources: impl IntoIterator<Item = &'n String>) -> BTreeSet<&'a str> {
        let mut reached: BTreeSet<_> =
            resources.into_iter().filter_map(|name| self.top(name)).map(id).collect();
        let constraints =
            ["rsc_order", "rsc_colocation"].map(|kind| self.entries("constraints", kind)).concat();
        let mut links: Vec<_> = constraints.into_iter().map(|constraint| self.named_by(constraint)).collect();
        while let Some(link) = links.iter().position(|link| !link.is_disjoint(&reached)) {
            reached.extend(links.swap_remove(link));
        }
        reached
    }

    /// The colocations by node name that have this score.
    pub fn colocations(&self, wanted: Score) -> Vec<Relation<'a>> {
        let mut all = if wanted == Score::INFINITY { self.within_groups("collocated") } else { Vec::new() };
        for constraint in self.valid_constraints("rsc_colocation") {
            if score(constraint) == Some(wanted) && constraint.attr("node-attribute").is_none() {
                all.extend(relations(constraint, ["rsc", "rsc-role"], ["with-rsc", "with-rsc-role"]));
            }
        }
        all
    }

    /// The mandatory, symmetrical orderings of starts and promotions.
    pub fn orderings(&self) -> Vec<Relation<'a>> {
        let mut all = self.within_groups("ordered");
        for constraint in self.valid_constraints("rsc_order") {
            if matches!(constraint.attr("kind"), None | Some("Mandatory"))
                && score(constraint).is_none_or(|score| score > Score::ZERO)
                && constraint.attr("symmetrical").is_none_or(base::is_true)
            {
                let action =
                    if constraint.attr("then-action").is_some() { "then-action" } else { "first-action" };
                all.extend(relations(constraint, ["then", action], ["first", "first-action"]));
            }
        }
        all
    }

    fn within_groups(&self, option: &str) -> Vec<Relation<'a>> {
        let groups = self.resources.values().filter(|element| element.name() == "group");
        let groups = groups.filter(|group| self.meta(id(**group), option).is_none_or(base::is_true));
        groups.flat_map(|group| chain(*group, "primitive")).collect()
    }
}

/// The relations of a constraint. Each side is given by the attributes with its resource and its role or action.
fn relations<'a>(constraint: Element<'a>, dependent: [&str; 2], primary: [&str; 2]) -> Vec<Relation<'a>> {
    let side = |[resource, role]: [&str; 2]| {
        Some((constraint.attr(resource)?, means_promoted(constraint.attr(role))?))
    };
    if let (Some(dependent), Some(primary)) = (side(dependent), side(primary)) {
        return vec![Relation { id: id(constraint), dependent, primary }];
    }

    let is_default =
        |pair| matches!(pair, ("id", _) | ("sequential", "true") | ("action", "start") | ("role", "Started"));
    let sets = constraint.children_named("resource_set").filter(|set| set.attrs().all(is_default));
    sets.flat_map(|set| chain(set, "resource_ref")).collect()
}

/// Makes each member depend on the previous one.
fn chain<'a>(owner: Element<'a>, kind: &'a str) -> Vec<Relation<'a>> {
    let members = || owner.children_named(kind).map(|member| (id(member), false));
    members()
        .zip(members().skip(1))
        .map(|(primary, dependent)| Relation { id: id(owner), dependent, primary })
        .collect()
}

/// Whether a role or action concerns the promoted instances, or all. `None` for any other.
pub fn means_promoted(role: Option<&str>) -> Option<bool> {
    match role {
        None | Some("Started" | "start") => Some(false),
        Some("Promoted" | "Master" | "promote") => Some(true),
        _ => None,
    }
}

fn is_resource(element: &Element<'_>) -> bool {
    matches!(element.name(), "primitive" | "group" | "clone" | "bundle")
}

pub fn id(element: Element<'_>) -> &str {
    element.attr("id").unwrap_or_default()
}

pub fn score(element: Element<'_>) -> Option<Score> {
    element.attr("score")?.parse().ok()
}

/// The value of a name in an element's sets of one kind.
pub fn value<'a>(owner: Element<'a>, kind: &'a str, name: &str) -> Option<&'a str> {
    let mut values = Vec::new();
    for set in owner.children_named(kind) {
        for pair in set.children().chain([set]) {
            if pair.attr("id-ref").is_some() {
                values.push(UNKNOWN);
            } else if pair.attr("name") == Some(name) {
                values.push(pair.attr("value").filter(|_| set.child("rule").is_none()).unwrap_or(UNKNOWN));
            }
        }
    }
    agreed(values.into_iter())
}

fn agreed<'a>(values: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    values.reduce(|one, other| if one == other { one } else { UNKNOWN })
}
