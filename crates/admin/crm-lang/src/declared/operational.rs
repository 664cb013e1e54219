//! The operational state in a configuration: what operators, agents and the cluster write while it runs.

use std::collections::HashSet;

use cib_model::nvset::{self, NvPair, NvSet, SetKind};
use cib_model::properties::Property;
use cib_model::renamed;
use xml::{Document, Element, NodeId};

use crate::change::CLUSTER_PROPERTIES;
use crate::object::elements;
use crate::{Kind, Object, objects};

const META: &[&str] = &["target-role", "is-managed", "maintenance"];
const MODES: &[&str] = &["maintenance-mode", "stop-all-resources"];
/// Properties that an administrator sets, although Pacemaker does not define them.
const OWN_PROPERTIES: &[&str] = &["relevo-silenced-warnings"];
/// The CIB does not record who wrote an attribute, so those of agents are recognised by their names.
const NODE_ATTRIBUTES: &[&str] = &[
    "standby",
    "maintenance",
    "terminate",
    "master-*",
    "#health*",
    "*-data-status",
    "hana_*",
    "lpa_*",
    "rmq-node-attr-*",
    "azName",
    "azure-events*",
];
/// What the agents NodeUtilization and VirtualDomain measure.
const MEASURED: &[&str] = &["cpu", "host_memory", "hv_memory"];
/// The constraints of moves and bans, and those with which DRBD prevents the promotion of outdated data.
const LOCATIONS: &[&str] =
    &["cli-prefer-*", "cli-ban-*", "cli-standby-*", "pcs-relocate-*", "drbd-fence-by-handler*"];

fn matches_any(patterns: &[&str], name: &str) -> bool {
    patterns.iter().any(|pattern| match pattern.split_once('*') {
        Some((start, end)) => name.starts_with(start) && name.ends_with(end),
        None => name == *pattern,
    })
}

fn is_operational_property(name: &str) -> bool {
    let is_option = Property::find(name).is_some()
        || renamed::other_name(name).is_some()
        || OWN_PROPERTIES.contains(&name);
    !is_option || MODES.contains(&name) || CLUSTER_PROPERTIES.contains(&name)
}

fn measures_itself(resource: Element<'_>, name: &str) -> bool {
    let switch = nvset::value(resource, SetKind::Instance, &format!("autoset_utilization_{name}"));
    resource.attr("type") == Some("VirtualDomain") && switch.and_then(base::parse_bool) != Some(false)
}

/// The pairs of the object itself, without those of its operations and members.
pub(crate) fn own_pairs(object: Object<'_>) -> impl Iterator<Item = NvPair<'_>> {
    let sets = std::iter::once(object.element).chain(object.element.children());
    sets.filter_map(NvSet::of).flat_map(NvSet::pairs)
}

/// The monitors that `pcs resource unmanage --monitor` has disabled.
pub(crate) fn suspended_monitors(object: Object<'_>) -> Vec<Element<'_>> {
    let is_off = |value: Option<&str>| value.and_then(base::parse_bool) == Some(false);
    let mut lineage = std::iter::successors(Some(object), |inner| inner.container());
    if !lineage
        .any(|it| it.kind.is_resource() && is_off(nvset::value(it.element, SetKind::Meta, "is-managed")))
    {
        return Vec::new();
    }
    monitors(object).filter(|monitor| is_off(monitor.attr("enabled"))).collect()
}

pub(crate) fn monitors(object: Object<'_>) -> impl Iterator<Item = Element<'_>> {
    object.parts().filter(|part| part.name() == "op" && part.attr("name") == Some("monitor"))
}

pub(crate) struct Operational<'d> {
    /// An element to which another refers is never left out, because the reference would dangle.
    referenced: HashSet<&'d str>,
    measures_nodes: bool,
}

impl<'d> Operational<'d> {
    pub fn of(doc: &'d Document) -> Operational<'d> {
        Operational {
            referenced: elements(doc).filter_map(|it| it.attr("id-ref").or(it.attr("reference"))).collect(),
            measures_nodes: elements(doc).any(|it| it.attr("type") == Some("NodeUtilization")),
        }
    }

    /// Whether it has either end of a reference.
    fn is_shared(&self, element: Element<'_>) -> bool {
        let is_target = |part: Element<'_>| part.attr("id").is_some_and(|id| self.referenced.contains(id));
        element.descendants().any(|part| is_target(part) || part.attr("id-ref").is_some())
    }

    /// Whether one of the object's own pairs is operational state. A value that depends on a rule is a policy.
    pub fn has_pair(&self, object: Object<'_>, pair: NvPair<'_>) -> bool {
        let Some((name, set)) = pair.name().zip(pair.set()) else { return false };
        // Pairs with one name are left out together, because an exported one would replace the others.
        let is_shared = own_pairs(object).any(|it| it.is_named(name) && self.is_shared(it.element()));
        if set.rule().is_some() || is_shared {
            return false;
        }

        match (object.kind, set.kind()) {
            (Kind::Property, _) => is_operational_property(name),
            (Kind::Node, SetKind::Instance) => matches_any(NODE_ATTRIBUTES, name),
            (Kind::Node, SetKind::Utilization) => self.measures_nodes && MEASURED.contains(&name),
            (Kind::Primitive, SetKind::Utilization) => {
                MEASURED.contains(&name) && measures_itself(object.element, name)
            }
            (Kind::RscDefaults, _) => name == "maintenance",
            (kind, SetKind::Meta) => kind.is_resource() && META.contains(&name),
            _ => false,
        }
    }

    /// Whether the object consists only of operational state.
    pub fn has_object(&self, object: Object<'_>) -> bool {
        let is_state = match object.kind {
            Kind::Location => matches_any(LOCATIONS, object.id()),
            kind if kind.default_set().is_some() => own_pairs(object).all(|pair| self.has_pair(object, pair)),
            _ => false,
        };
        is_state && !self.is_shared(object.element)
    }

    /// Removes the sets that have no effect, such as the one that remains when a resource is enabled again.
    pub fn remove_empty_sets(&self, doc: &mut Document, owner: NodeId) {
        for child in doc.child_elements(owner) {
            let element = doc.element(child);
            let is_set = NvSet::of(element).is_some() || element.name() == "operations";
            let is_empty = element.children().all(|it| it.name() == "rule");
            if is_set && is_empty && !self.is_shared(element) {
                doc.remove(child);
            }
        }
    }

    /// A copy of the configuration without its operational state.
    pub fn removed_from(&self, doc: &Document) -> Document {
        let mut view = doc.clone();
        for object in objects(doc) {
            if self.has_object(object) {
                view.remove(object.element.id());
                continue;
            }

            for pair in own_pairs(object).filter(|pair| self.has_pair(object, *pair)) {
                view.remove(pair.node());
            }
            for monitor in suspended_monitors(object) {
                view.remove_attr(monitor.id(), "enabled");
            }
            self.remove_empty_sets(&mut view, object.element.id());
        }
        view
    }
}
