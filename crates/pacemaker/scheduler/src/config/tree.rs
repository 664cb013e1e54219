//! Builds the tree of resources, and links launchers, connections and nodes.

use std::collections::{BTreeMap, BTreeSet};

use base::Score;
use cib_model::status::ResourceHistory;
use cib_model::text::Str;
use xml::{Document, Element};

use super::definition::{Templates, is_connection_agent};
use super::draft::{self, Draft};
use super::resource::UniquenessSource;
use super::{Configuration, Definition, NodeKind, Resource, bundle, nodes, section};
use crate::ResourceIdx;

/// A top-level resource before it is expanded.
enum Blueprint<'a> {
    Written(Element<'a>),
    GuestConnection(Box<Definition>),
}

impl Blueprint<'_> {
    /// The node to which the resource connects.
    fn node_name(&self) -> Option<&str> {
        match self {
            Blueprint::GuestConnection(definition) => Some(definition.id.as_str()),
            Blueprint::Written(element) => {
                let agent = ["class", "provider", "type"].map(|name| element.attr(name));
                element.attr("id").filter(|_| is_connection_agent(agent))
            }
        }
    }

    fn expand(self, config: &mut Configuration, templates: &Templates<'_>) {
        match self {
            Blueprint::Written(element) => {
                let kind = element.name();
                if add_top_level(config, element, templates).is_none() {
                    let id = element.attr("id").unwrap_or_default();
                    config
                        .messages
                        .error(format!("Ignoring <{kind}> resource '{id}' because configuration is invalid"));
                }
            }
            Blueprint::GuestConnection(definition) => {
                let draft = Draft::primitive(config, *definition, &[]);
                insert(config, draft, None, None);
            }
        }
    }
}

/// What the `resources` section asks for, explicitly or not.
pub(super) struct Inventory<'a> {
    templates: Templates<'a>,
    blueprints: Vec<Blueprint<'a>>,
}

impl<'a> Inventory<'a> {
    pub fn of(config: &mut Configuration, cib: &'a Document) -> Inventory<'a> {
        let (templates, written): (Vec<_>, Vec<_>) = section(cib, "resources")
            .into_iter()
            .flat_map(Element::children)
            .partition(|element| element.name() == "template");
        let guests = guest_connections(config, written.iter().copied())
            .into_iter()
            .map(Box::new)
            .map(Blueprint::GuestConnection);
        Inventory {
            templates: templates
                .into_iter()
                .filter_map(|template| Some((template.attr("id")?, template)))
                .collect(),
            blueprints: written.into_iter().map(Blueprint::Written).chain(guests).collect(),
        }
    }

    pub fn node_names(&self) -> impl Iterator<Item = &str> {
        self.blueprints.iter().filter_map(Blueprint::node_name)
    }

    /// Adds the resources. The default of `clone-max` is the number of nodes, so those must exist already.
    pub fn expand(self, config: &mut Configuration) {
        for blueprint in self.blueprints {
            blueprint.expand(config, &self.templates);
        }
        for link in Link::all(config) {
            link.establish(config);
        }
    }
}

/// A reference by name, whose target may be defined later. Nodes come first, because a launcher turns one into a guest.
enum Link {
    Node { connection: ResourceIdx },
    Launcher { name: Str, launched: Vec<ResourceIdx> },
}

impl Link {
    fn all(config: &Configuration) -> Vec<Link> {
        let mut by_launcher: BTreeMap<Str, Vec<ResourceIdx>> = BTreeMap::new();
        for (index, resource) in config.resources.enumerate() {
            if let Some(name) = resource.meta.get_str("container") {
                by_launcher.entry(name).or_default().push(index);
            }
        }

        let connections = config.resources.indices().filter(|index| config.resources[*index].is_connection);
        let launchers = by_launcher.into_iter().map(|(name, launched)| Link::Launcher { name, launched });
        connections.map(|connection| Link::Node { connection }).chain(launchers).collect()
    }

    fn establish(self, config: &mut Configuration) {
        match self {
            Link::Node { connection } => link_node(config, connection),
            Link::Launcher { name, launched } if let Some(launcher) = config.resource_with_id(&name) => {
                for resource in launched {
                    link_launcher(config, resource, launcher);
                }
            }
            Link::Launcher { name, launched } => {
                let ids: Vec<_> =
                    launched.iter().map(|resource| config.resources[*resource].id.as_str()).collect();
                config
                    .messages
                    .error(format!("Ignoring the unknown container '{name}' of resource {}", ids.join(", ")));
            }
        }
    }
}

/// The connections that `remote-node` implies. A cloned primitive implies none, because its instances would share one node name.
fn guest_connections<'a>(
    config: &mut Configuration,
    top_level: impl Iterator<Item = Element<'a>> + Clone,
) -> Vec<Definition> {
    let members = |top: Element<'a>| top.children().filter(move |_| top.name() == "group");
    let uncloned = top_level.clone().flat_map(|top| std::iter::once(top).chain(members(top)));
    let mut guests: Vec<_> = uncloned
        .filter(|element| element.name() == "primitive")
        .filter_map(Definition::guest_connection)
        .collect();
    if guests.is_empty() {
        return guests;
    }

    let mut taken: BTreeSet<Str> = top_level
        .flat_map(|top| std::iter::once(top).chain(top.children()))
        .filter_map(|element| element.attr("id"))
        .map(Str::from)
        .collect();
    guests.retain(|guest| {
        let is_free = taken.insert(guest.id.clone());
        if !is_free {
            config.messages.situation(format!(
                "Adding no connection for guest node {} because a resource has that name",
                guest.id
            ));
        }
        is_free
    });
    guests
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

/// Adds a resource with its members or instances.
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
    // A clone precedes all top-level orphans, even with an instance that is added later.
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

/// Decides which parts stay unique when a clone that had to become anonymous gets another instance.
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
        config.nodes[node].connection = (!config.nodes[node].is_cluster_node()).then_some(resource);
    }
}

/// Gives a primitive its launcher. The node of a connection thereby becomes a guest node.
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

/// Adds a top-level orphan, and its node if it is a connection.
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

/// Adds an instance beyond `clone-max`.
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
