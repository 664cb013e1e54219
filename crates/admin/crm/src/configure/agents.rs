//! What the metadata of agents says about the resources that use them.

use std::collections::HashMap;
use std::rc::Rc;

use admin::agent::Metadata;
use cib_model::nvset::{self, NvPair, NvSet, SetKind};
use cib_model::resource::AgentName;
use crm_lang::{Kind, Object, compare};
use xml::{Document, Element, NodeId};

/// The metadata of an agent; `None` if it is not installed or does not answer.
pub(super) fn metadata(agent: &AgentName) -> Option<Metadata> {
    let text = admin::agent::raw::metadata(&agent.to_string()).ok()?;
    Metadata::parse(agent, text.get(text.find('<')?..)?).ok()
}

/// Asks each agent for its metadata only once.
#[derive(Default)]
pub(super) struct Agents(HashMap<String, Option<Rc<Metadata>>>);

impl Agents {
    pub fn metadata(&mut self, agent: &AgentName) -> Option<Rc<Metadata>> {
        self.0.entry(agent.to_string()).or_insert_with(|| metadata(agent).map(Rc::new)).clone()
    }
}

/// A primitive or template, together with the template that it uses.
#[derive(Clone, Copy)]
pub(super) struct Primitive<'d> {
    pub object: Object<'d>,
    template: Option<Element<'d>>,
}

impl<'d> Primitive<'d> {
    pub fn of(object: Object<'d>) -> Option<Primitive<'d>> {
        let template = object.element.attr("template").and_then(|id| {
            let resources = object.element.document().root_element().path(&["configuration", "resources"])?;
            resources.children_named("template").find(|template| template.attr("id") == Some(id))
        });
        matches!(object.kind, Kind::Primitive | Kind::Template).then_some(Primitive { object, template })
    }

    pub fn agent(self) -> AgentName {
        AgentName::of(self.template.unwrap_or(self.object.element))
    }

    /// Whether metadata can be expected. Remote connections are built in, and Linux-HA fence plugins have none here.
    pub fn has_metadata(self) -> bool {
        let agent = self.agent();
        let is_plugin = agent.is_fence_agent() && !agent.kind.starts_with("fence_");
        !is_plugin && !agent.is_remote_connection()
    }

    fn definitions(self) -> impl Iterator<Item = Element<'d>> {
        std::iter::once(self.object.element).chain(self.template)
    }

    /// The parameters that the primitive or its template sets.
    pub fn parameters(self) -> impl Iterator<Item = (&'d str, Option<&'d str>)> {
        self.definitions().flat_map(parameters)
    }

    /// The parameters that its group or clone sets.
    pub fn inherited_parameters(self) -> impl Iterator<Item = (&'d str, Option<&'d str>)> {
        let containers = std::iter::successors(self.object.container(), |inner| inner.container());
        containers.flat_map(|container| parameters(container.element))
    }

    /// The operations of the primitive, followed by those of its template.
    pub fn operations(self) -> impl Iterator<Item = Element<'d>> {
        self.definitions()
            .flat_map(|element| element.children_named("operations"))
            .flat_map(Element::children)
    }
}

fn parameters(resource: Element<'_>) -> impl Iterator<Item = (&str, Option<&str>)> {
    let pairs = nvset::sets(resource, SetKind::Instance).filter_map(NvSet::resolved).flat_map(NvSet::pairs);
    pairs.filter_map(|pair| {
        let target = pair.resolved();
        Some((pair.name().or_else(|| target?.name())?, target.and_then(NvPair::value)))
    })
}

/// The timeout that an agent advises for an action in a role.
pub(super) fn advised_timeout<'m>(
    metadata: &'m Metadata,
    action: &str,
    role: Option<&str>,
) -> Option<&'m str> {
    let is_for_role =
        |own: Option<&str>| own.map(cib_model::role::primary) == role.map(cib_model::role::primary);
    let actions = metadata.actions.iter().filter(|known| known.name == action);
    actions.min_by_key(|known| !is_for_role(known.role.as_deref()))?.timeout.as_deref()
}

/// Corrects newly typed parameters that have `-` where the agent's name has `_`, as crmsh does.
pub(super) fn correct_parameter_names(before: &Document, after: &mut Document) {
    let mut agents = Agents::default();
    let old: HashMap<_, _> =
        crm_lang::objects(before).into_iter().map(|object| (object.key(), object)).collect();
    let mut corrections: Vec<(NodeId, String)> = Vec::new();
    for primitive in compare::changed(before, after).into_iter().filter_map(Primitive::of) {
        corrections.extend(corrected_names(
            primitive,
            old.get(&primitive.object.key()).copied(),
            &mut agents,
        ));
    }
    corrections.into_iter().for_each(|(pair, name)| after.set_attr(pair, "name", &name));
}

/// The pairs to correct in one primitive, each with the agent's name for it. `old` is its former definition.
pub(super) fn corrected_names(
    primitive: Primitive<'_>,
    old: Option<Object<'_>>,
    agents: &mut Agents,
) -> Vec<(NodeId, String)> {
    let is_new = |name: &str| !old.is_some_and(|old| parameters(old.element).any(|(known, _)| known == name));
    let mut corrections = Vec::new();
    for pair in nvset::own_pairs(primitive.object.element, SetKind::Instance) {
        if let Some(name) = pair.name().filter(|name| name.contains('-') && is_new(name))
            && let Some(metadata) = agents.metadata(&primitive.agent())
            && metadata.parameter(name).is_none()
            && let Some(meant) = metadata.parameter(&name.replace('-', "_"))
        {
            corrections.push((pair.node(), meant.name.clone()));
        }
    }
    corrections
}
