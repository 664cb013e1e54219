//! Validates primitives, groups and clones before they get their indexes.

use std::sync::Arc;

use base::{is_true, parse_bool};
use cib_model::text::min_int;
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
    let mut resource = meta::resolve(config, definition, Kind::Clone, ancestors);
    let (id, node_count) = (resource.id.clone(), config.nodes.len() as u32);
    let meta = Arc::make_mut(&mut resource.meta);
    let limit = |name| meta.get(name).map(|text| min_int(Some(text), 0).unsigned_abs());
    let mut settings = CloneSettings {
        max: limit("clone-max").unwrap_or(node_count.max(1)),
        node_max: limit("clone-node-max").unwrap_or(1),
        promoted_max: limit("promoted-max").or(limit("master-max")).unwrap_or(1),
        promoted_node_max: limit("promoted-node-max").or(limit("master-node-max")).unwrap_or(1),
        ordered: meta.get("ordered").is_some_and(is_true),
        overruled_uniqueness: None,
    };
    resource.is_unique = meta.get("globally-unique").map_or(settings.node_max > 1, is_true);
    if !resource.is_unique && settings.node_max > 1 {
        config.messages.error(format!(
            "Ignoring clone-node-max of {} for {id} because an anonymous clone has at most one instance per node",
            settings.node_max
        ));
        settings.node_max = 1;
    }
    let most = INSTANCES_MAX.max(node_count);
    if settings.max > most {
        config
            .messages
            .warning(format!("Limiting {id} to {most} instances: clone-max {} is too large", settings.max));
        settings.max = most;
    }
    // A little stickiness keeps instances from changing places for no gain.
    meta.set("globally-unique", resource.is_unique.to_string());
    meta.add("resource-stickiness", "1");
    resource.details = Details::Clone(settings);

    let mut instance = read(config, content, templates, &[&[&resource], ancestors].concat())?;
    Arc::make_mut(&mut instance.resource.meta).add("clone-max", settings.max.to_string());

    let mut overruled_uniqueness = instance.force_anonymous();
    if resource.is_promotable {
        // The members that were rejected as not promotable count too.
        let ancestors = [&[&instance.resource, &resource], ancestors].concat();
        let members = content
            .children_named("primitive")
            .filter_map(|member| Definition::read(member, templates, &mut Messages::default()));
        for member in members.filter(|member| !can_be_unique(member)) {
            let (meta, source) = meta::effective_meta(config, &member, &ancestors);
            if meta.get("globally-unique").is_some_and(is_true) {
                overruled_uniqueness = overruled_uniqueness.max(Some(source));
            }
        }
    }
    if overruled_uniqueness.is_some() {
        config.messages.warning(format!("Ignoring globally-unique for {id} because only OCF and fence agents can tell their instances apart"));
        resource.is_unique = false;
        resource.details = Details::Clone(CloneSettings {
            max: settings.max.min(node_count),
            node_max: 1,
            overruled_uniqueness,
            ..settings
        });
    }
    Some(Draft { resource, parts: vec![instance] })
}
