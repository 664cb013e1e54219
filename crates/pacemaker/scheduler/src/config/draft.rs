//! Validates primitives, groups and clones before they get their indexes.

use std::sync::Arc;

use base::{is_true, parse_bool};
use cib_model::text::{Table, min_int};
use xml::Element;

use super::definition::Templates;
use super::resource::UniquenessSource;
use super::{CloneSettings, Configuration, Definition, Details, GroupSettings, Kind, Resource, meta};
use crate::Messages;

/// The most instances of a clone or replicas of a bundle, so that a typo cannot exhaust memory.
pub(super) const INSTANCES_MAX: u32 = 1000;

/// A valid resource that is not yet part of the configuration.
#[derive(Debug, Clone)]
pub(super) struct Draft {
    pub resource: Resource,
    /// The members of a group, or the one resource from which a clone's instances are copied.
    pub parts: Vec<Draft>,
}

impl Draft {
    pub(super) fn primitive(
        config: &mut Configuration,
        definition: Definition,
        ancestors: &[&Resource],
    ) -> Draft {
        Draft { resource: meta::resolve(config, definition, Kind::Primitive, ancestors), parts: Vec::new() }
    }

    /// Makes the primitives anonymous whose agents cannot tell instances apart. Returns why they were unique, if any were.
    fn force_anonymous(&mut self) -> Option<UniquenessSource> {
        let resource = &mut self.resource;
        if resource.is_primitive() && resource.is_unique && !can_be_unique(&resource.definition) {
            resource.is_unique = false;
            return Some(resource.uniqueness_source);
        }
        self.parts.iter_mut().filter_map(Draft::force_anonymous).max()
    }
}

/// Whether a primitive's agent can tell instances apart.
fn can_be_unique(primitive: &Definition) -> bool {
    primitive.agent.has_class("ocf") || primitive.agent.has_class("stonith")
}

/// Reads a `<primitive>` or `<group>`.
pub(super) fn read(
    config: &mut Configuration,
    element: Element<'_>,
    templates: &Templates<'_>,
    ancestors: &[&Resource],
) -> Option<Draft> {
    let definition = Definition::read(element, templates, &mut config.messages)?;
    if element.name() == "group" {
        return group(config, definition, element, templates, ancestors);
    }
    if ancestors.iter().any(|ancestor| ancestor.is_promotable) && !definition.agent.has_class("ocf") {
        // Without any fence device, no fencing is scheduled.
        config.has_fence_device |= definition.agent.has_class("stonith");
        let (id, class) = (&definition.id, definition.agent.class.as_deref().unwrap_or("unknown"));
        // Upstream's message names the first instance.
        config.messages.error(format!(
            "Resource {id}:0 is of type {class} and therefore cannot be used as a promotable clone resource"
        ));
        return None;
    }
    if let Some(template) = element.attr("template") {
        config.template_users.entry(template.into()).or_default().push(definition.id.clone());
    }
    Some(Draft::primitive(config, definition, ancestors))
}

/// Reads a group and its members.
fn group(
    config: &mut Configuration,
    definition: Definition,
    element: Element<'_>,
    templates: &Templates<'_>,
    ancestors: &[&Resource],
) -> Option<Draft> {
    let mut resource = meta::resolve(config, definition, Kind::Group, ancestors);
    let [ordered, colocated] =
        ["ordered", "collocated"].map(|name| resource.meta.get(name).and_then(parse_bool).unwrap_or(true));
    resource.details = Details::Group(GroupSettings { ordered, colocated });
    let ancestors = [&[&resource], ancestors].concat();
    let parts: Vec<Draft> = element
        .children_named("primitive")
        .filter_map(|member| read(config, member, templates, &ancestors))
        .collect();
    if parts.is_empty() {
        config.messages.error(format!("Group {} has no members", resource.id));
        return None;
    }
    Some(Draft { resource, parts })
}

/// A clone of the first primitive or group in `element`.
pub(super) fn clone(
    config: &mut Configuration,
    definition: Definition,
    element: Element<'_>,
    templates: &Templates<'_>,
    ancestors: &[&Resource],
) -> Option<Draft> {
    let Some(content) = element.children().find(|child| matches!(child.name(), "primitive" | "group")) else {
        config.messages.error(format!("Clone {} has no resource to clone", definition.id));
        return None;
    };
    let mut clone = EmptyClone::new(config, definition, ancestors);
    clone.enforce_limits(&mut config.messages);

    let ancestors = [&[&clone.resource], ancestors].concat();
    let mut instance = read(config, content, templates, &ancestors)?;
    Arc::make_mut(&mut instance.resource.meta).add("clone-max", clone.settings.max.to_string());

    let of_rejected = uniqueness_of_rejected_members(config, content, templates, &instance, &ancestors);
    if let Some(source) = instance.force_anonymous().max(of_rejected) {
        clone.overrule_uniqueness(source, &mut config.messages);
    }
    Some(clone.filled_with(instance))
}

/// A clone that does not have its primitive or group yet.
struct EmptyClone {
    resource: Resource,
    settings: CloneSettings,
    node_count: u32,
}

impl EmptyClone {
    fn new(config: &mut Configuration, definition: Definition, ancestors: &[&Resource]) -> EmptyClone {
        let node_count = config.nodes.len() as u32;
        let mut resource = meta::resolve(config, definition, Kind::Clone, ancestors);
        let settings = requested_settings(&resource.meta, node_count);
        // The content has to see that its ancestor is a clone.
        resource.details = Details::Clone(settings);

        // The instances inherit these defaults. The stickiness keeps them from swapping nodes.
        let meta = Arc::make_mut(&mut resource.meta);
        meta.add("globally-unique", (settings.node_max > 1).to_string());
        meta.add("resource-stickiness", "1");
        resource.is_unique = meta.get("globally-unique").is_some_and(is_true);
        EmptyClone { resource, settings, node_count }
    }

    fn enforce_limits(&mut self, messages: &mut Messages) {
        let id = &self.resource.id;
        let CloneSettings { max, node_max, .. } = &mut self.settings;
        if *node_max > 1 && !self.resource.is_unique {
            messages.error(format!(
                "Ignoring clone-node-max of {node_max} for {id} because an anonymous clone has at most one instance per node"
            ));
            *node_max = 1;
        }

        let limit = INSTANCES_MAX.max(self.node_count);
        if *max > limit {
            messages.warning(format!("Limiting {id} to {limit} instances: clone-max {max} is too large"));
            *max = limit;
        }
    }

    /// Makes the clone anonymous for the sake of one of its agents.
    fn overrule_uniqueness(&mut self, source: UniquenessSource, messages: &mut Messages) {
        messages.warning(format!(
            "Ignoring globally-unique for {} because only OCF and fence agents can tell their instances apart",
            self.resource.id
        ));
        self.resource.is_unique = false;
        self.settings = CloneSettings {
            max: self.settings.max.min(self.node_count),
            node_max: 1,
            overruled_uniqueness: Some(source),
            ..self.settings
        };
    }

    fn filled_with(self, instance: Draft) -> Draft {
        Draft {
            resource: Resource { details: Details::Clone(self.settings), ..self.resource },
            parts: vec![instance],
        }
    }
}

/// The options of a clone. A current name hides the deprecated one, and an invalid number counts as 0.
fn requested_settings(meta: &Table, node_count: u32) -> CloneSettings {
    let count = |names: &[&str]| {
        let text = names.iter().find_map(|name| meta.get(name))?;
        Some(min_int(Some(text), 0).unsigned_abs())
    };
    CloneSettings {
        max: count(&["clone-max"]).unwrap_or(node_count.max(1)),
        node_max: count(&["clone-node-max"]).unwrap_or(1),
        promoted_max: count(&["promoted-max", "master-max"]).unwrap_or(1),
        promoted_node_max: count(&["promoted-node-max", "master-node-max"]).unwrap_or(1),
        overruled_uniqueness: None,
        ordered: meta.get("ordered").is_some_and(is_true),
    }
}

/// As the result of [`Draft::force_anonymous`], for the members of a cloned group that are left out because they cannot be
/// promoted. They still make the clone anonymous, so that the other members keep the IDs that Pacemaker gives them.
fn uniqueness_of_rejected_members(
    config: &mut Configuration,
    element: Element<'_>,
    templates: &Templates<'_>,
    group: &Draft,
    ancestors: &[&Resource],
) -> Option<UniquenessSource> {
    if !ancestors.iter().any(|ancestor| ancestor.is_promotable) {
        return None;
    }

    let ancestors = [&[&group.resource], ancestors].concat();
    let mut already_reported = Messages::default();
    element
        .children_named("primitive")
        .filter_map(|member| Definition::read(member, templates, &mut already_reported))
        .filter(|member| !can_be_unique(member))
        .map(|member| meta::effective_meta(config, &member, &ancestors))
        .filter(|(meta, _)| meta.get("globally-unique").is_some_and(is_true))
        .map(|(_, source)| source)
        .max()
}
