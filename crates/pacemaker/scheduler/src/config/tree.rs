//! Builds the tree of resources, and links launchers, connections and nodes.

use std::cmp::Reverse;

use base::Score;
use cib_model::status::ResourceHistory;
use xml::{Document, Element};

use super::definition::{Templates, is_connection_agent};
use super::draft::{self, Draft};
use super::resource::UniquenessSource;
use super::{Configuration, Definition, NodeKind, Resource, bundle, nodes, section};
use crate::{Level, ResourceIdx, Topic};

/// Builds the resource tree from the `resources` section (C2.1).
pub(super) fn read(config: &mut Configuration, cib: &Document) {
    let Some(resources) = section(cib, "resources") else { return };
    let mut templates = Templates::default();
    for template in resources.children_named("template") {
        templates.entry(template.attr("id").unwrap_or_default()).or_insert(template);
    }
    // The default of `clone-max` counts the nodes that later resources imply (C5.1).
    let guest_connections = imply_nodes(config, resources);
    for element in resources.children().filter(|element| element.name() != "template") {
        if add_top_level(config, element, &templates).is_none() {
            let (kind, id) = (element.name(), element.attr("id").unwrap_or_default());
            config
                .messages
                .error(format!("Ignoring <{kind}> resource '{id}' because configuration is invalid"));
        }
    }
    for definition in guest_connections {
        let connection = Draft::primitive(config, definition, &[]);
        insert(config, connection, None, None);
    }
    for resource in config.resources.indices() {
        if config.resources[resource].parent.is_none() {
            link_node(config, resource);
        }
        let launcher = config.resources[resource].meta.get("container");
        match launcher.map(|id| (id, config.resource_with_id(id))) {
            Some((_, Some(launcher))) => link_launcher(config, resource, launcher),
            Some((id, None)) => {
                config
                    .messages
                    .error(format!("Resource {}: Unknown container {id}", config.resources[resource].id));
            }
            None => {}
        }
    }
    config.top_level.sort_by_key(|resource| Reverse(config.resources[*resource].priority));
    if config.options.fencing_enabled && !config.has_fence_device {
        config.messages.push(Level::Error, Topic::NoFenceDevices, NO_FENCE_DEVICES);
    }
}

const NO_FENCE_DEVICES: &str = "Resource start-up disabled since no fencing resources have been defined. \
    Create a fence device, or run 'relevo protect' to choose one. Set fencing-enabled=false only if a resource can safely \
    run on two nodes at once.";

/// Adds the remote and guest nodes (N1.2), and returns the connections of the guest nodes (E1).
fn imply_nodes(config: &mut Configuration, resources: Element<'_>) -> Vec<Definition> {
    let mut connections = Vec::new();
    for element in resources.children() {
        let first_new = connections.len();
        match (element.name(), element.attr("id")) {
            ("primitive", Some(id))
                if is_connection_agent(["class", "provider", "type"].map(|name| element.attr(name))) =>
            {
                nodes::imply(config, id);
            }
            ("primitive", _) => connections.extend(Definition::guest_connection(element)),
            ("group", _) => connections
                .extend(element.children_named("primitive").filter_map(Definition::guest_connection)),
            _ => {}
        }
        for connection in &connections[first_new..] {
            nodes::imply(config, &connection.id);
        }
    }
    connections
}

fn add_top_level(
    config: &mut Configuration,
    element: Element<'_>,
    templates: &Templates<'_>,
) -> Option<ResourceIdx> {
    let draft = match element.name() {
        "primitive" | "group" => draft::read(config, element, templates, &[])?,
        "clone" => {
            let definition = Definition::read(element, templates, &mut config.messages)?;
            draft::clone(config, definition, element, templates, &[])?
        }
        "bundle" => return bundle::add(config, element, templates),
        _ => return None,
    };
    Some(insert(config, draft, None, None))
}

/// Adds a resource with its members or instances (C5.4).
pub(super) fn insert(
    config: &mut Configuration,
    draft: Draft,
    parent: Option<ResourceIdx>,
    instance: Option<u32>,
) -> ResourceIdx {
    let Draft { mut resource, parts } = draft;
    let clone_max = resource.as_clone().map(|clone| clone.max);
    resource.parent = parent;
    resource.instance = instance;
    resource.is_orphan |= parent.is_some_and(|parent| config.resources[parent].is_orphan);
    if let Some(number) = instance {
        resource.id = format!("{}:{number}", resource.configured_id()).into();
    }
    config.has_fence_device |= resource.is_fence_device;
    let id = resource.id.clone();
    let index = config.resources.push(resource);
    // C7.1: a clone precedes all top-level orphans, even with an instance that is added later.
    if config.resource_with_id(&id).is_none_or(|other| config.top(index) < config.top(other)) {
        config.resource_ids.insert(id, index);
    }
    match parent {
        Some(parent) => config.resources[parent].children.push(index),
        None => config.top_level.push(index),
    }
    let names_it = |id: &String| {
        config.lineage(index).any(|owner| config.resources[owner].configured_id() == id.as_str())
    };
    if config.settings.without_stickiness.iter().any(names_it) {
        config.resources[index].stickiness = Score::ZERO;
    }
    for mut part in parts {
        let Some(max) = clone_max else {
            insert(config, part, Some(index), instance);
            continue;
        };
        part.resource.is_orphan = max == 0;
        for number in 0..max.max(1) {
            insert(config, part.clone(), Some(index), Some(number));
        }
    }
    if let Some(parent) = parent {
        limit_uniqueness(config, parent);
    }
    index
}

/// Decides which parts stay unique when a clone that had to become anonymous gets another instance (C4.3).
fn limit_uniqueness(config: &mut Configuration, parent: ResourceIdx) {
    let parent = &config.resources[parent];
    let overruled = parent.as_clone().and_then(|clone| clone.overruled_uniqueness);
    let (Some(overruled), &[.., previous, newest]) = (overruled, &parent.children[..]) else { return };
    let is_implied =
        |part: &ResourceIdx| config.resources[*part].uniqueness_source == UniquenessSource::Implied;
    let mut anonymous: Vec<_> = config.subtree(newest).filter(is_implied).collect();
    if overruled == UniquenessSource::Configured {
        anonymous.extend(config.subtree(previous));
    }
    for part in anonymous {
        config.resources[part].is_unique = false;
    }
}

/// Links a connection with the node that has its name.
pub(super) fn link_node(config: &mut Configuration, resource: ResourceIdx) {
    if config.resources[resource].is_connection
        && let Some(node) = config.node_named(&config.resources[resource].id)
    {
        config.resources[resource].remote_node = Some(node);
        config.nodes[node].connection = Some(resource).filter(|_| !config.nodes[node].is_cluster_node());
    }
}

/// Gives a primitive its launcher (C3.3). The node of a connection thereby becomes a guest node.
pub(crate) fn link_launcher(config: &mut Configuration, resource: ResourceIdx, launcher: ResourceIdx) {
    if resource == launcher || !config.resources[resource].is_primitive() {
        return;
    }
    config.resources[resource].launcher = Some(launcher);
    config.resources[launcher].launched.push(resource);
    if let Some(node) = config.resources[resource].remote_node
        && config.nodes[node].kind == NodeKind::Remote
    {
        config.nodes[node].kind = NodeKind::Guest;
    }
}

/// Adds a top-level orphan, and its node if it is a connection (H2.4).
pub(crate) fn add_orphan(config: &mut Configuration, history: ResourceHistory<'_>) -> ResourceIdx {
    let mut draft =
        Draft::primitive(config, Definition::with_attributes(history.element().attrs().collect()), &[]);
    draft.resource.is_orphan = true;
    draft.resource.initial.managed &= config.options.stop_removed_resources;
    if draft.resource.is_connection {
        nodes::imply(config, &draft.resource.id);
    }
    let orphan = insert(config, draft, None, None);
    link_node(config, orphan);
    orphan
}

/// Adds an instance beyond `clone-max` (H2.2).
pub(crate) fn add_orphan_instance(config: &mut Configuration, clone: ResourceIdx) -> ResourceIdx {
    let instances = &config.resources[clone].children;
    let (mut draft, number) = (unlinked_copy(config, instances[instances.len() - 1]), instances.len() as u32);
    draft.resource.is_orphan = true;
    insert(config, draft, Some(clone), Some(number))
}

fn unlinked_copy(config: &Configuration, resource: ResourceIdx) -> Draft {
    let original = &config.resources[resource];
    Draft {
        resource: Resource { children: Vec::new(), launcher: None, launched: Vec::new(), ..original.clone() },
        parts: original.children.iter().map(|child| unlinked_copy(config, *child)).collect(),
    }
}
