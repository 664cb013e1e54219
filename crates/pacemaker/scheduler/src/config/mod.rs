//! The configuration stage: which nodes and resources exist, and with which settings.

mod bundle;
mod definition;
mod draft;
mod meta;
mod nodes;
mod operations;
mod options;
mod policy;
mod resource;
#[cfg(test)]
mod tests;
mod tree;

use std::sync::Arc;

use cib::upgrade::{self, Goal, Note};
use cib_model::fast_hash::FastMap;
use cib_model::nvset::SetKind;
use cib_model::rules::RuleInput;
use cib_model::text::{Str, Table};
use xml::{Document, Element};

pub use cib_model::resource::Kind;
pub(crate) use definition::add_values;
pub use definition::{Agent, Definition};
pub use nodes::{Attributes, Node, NodeKind};
pub use operations::{Operation, OperationSettings};
pub use options::{HealthStrategy, Options, PlacementStrategy, QuorumPolicy};
pub(crate) use policy::Policy;
pub use resource::{
    Bundle, CloneSettings, Details, GroupSettings, MultipleActive, Replica, Requires, Resource,
};
pub(crate) use tree::{add_orphan, add_orphan_instance, link_launcher};

use crate::ids::IndexVec;
use crate::{Messages, NodeIdx, Recheck, ResourceIdx, Settings};

/// The effective configuration. The next stage appends the orphans and their nodes.
#[derive(Debug, Clone)]
pub struct Configuration {
    /// The input, upgraded if necessary. Templates, guest nodes and bundles are not expanded in it.
    pub cib: Arc<Document>,
    pub settings: Settings,
    pub options: Options,
    pub nodes: IndexVec<NodeIdx, Node>,
    /// The order in which nodes are considered, which breaks ties.
    pub node_order: Vec<NodeIdx>,
    pub dc: Option<NodeIdx>,
    pub resources: IndexVec<ResourceIdx, Resource>,
    /// The top-level resources in resource order. Their indexes ascend in configuration order.
    pub top_level: Vec<ResourceIdx>,
    /// For each template that is used, the configured IDs of its primitives.
    pub template_users: FastMap<Str, Vec<Str>>,
    /// Whether there is any means of fencing.
    pub has_fence_device: bool,
    pub messages: Messages,
    pub recheck: Recheck,
    node_names: nodes::Names,
    resource_ids: FastMap<Str, ResourceIdx>,
    resource_defaults: Option<xml::NodeId>,
    operation_defaults: Option<xml::NodeId>,
}

/// Reads the configuration. The CIB is copied only if it is shared and needs an upgrade.
pub fn read(mut cib: Arc<Document>, settings: &Settings) -> Configuration {
    let (mut messages, mut recheck) = (Messages::default(), Recheck::new(settings.now_s));
    if upgrade::is_needed(&cib, Goal::V4) {
        for note in upgrade::transform(Arc::make_mut(&mut cib), Goal::V4) {
            if let Note::Changed(text) = note {
                messages.warning(text);
            }
        }
    }
    // A CIB without a schema is not upgraded, but its `<master>` elements still count.
    if let Some(resources) =
        section(&cib, "resources").filter(|all| all.child("master").is_some()).map(Element::id)
    {
        upgrade::promotable(Arc::make_mut(&mut cib), resources);
    }

    let mut config = Configuration {
        options: Options::read(&cib, settings, &mut recheck, &mut messages),
        settings: settings.clone(),
        nodes: IndexVec::default(),
        node_order: Vec::new(),
        dc: None,
        resources: IndexVec::default(),
        top_level: Vec::new(),
        template_users: FastMap::default(),
        has_fence_device: false,
        messages,
        recheck,
        node_names: nodes::Names::default(),
        resource_ids: FastMap::default(),
        resource_defaults: section(&cib, "rsc_defaults").map(Element::id),
        operation_defaults: section(&cib, "op_defaults").map(Element::id),
        cib: Arc::clone(&cib),
    };
    config.has_fence_device = config.options.have_watchdog;
    nodes::read(&mut config, &cib);

    let inventory = tree::Inventory::of(&mut config, &cib);
    for name in inventory.node_names() {
        nodes::imply(&mut config, name);
    }
    inventory.expand(&mut config);
    meta::require_quorum_for_dependents(&mut config, &cib);
    config.top_level.sort_by_key(|top| std::cmp::Reverse(config.resources[*top].priority));

    config.dc = cib.root_element().attr("dc-uuid").and_then(|id| config.node_with_id(id));
    config
}

impl Configuration {
    /// A child of `<configuration>`.
    pub fn section(&self, name: &str) -> Option<Element<'_>> {
        section(&self.cib, name)
    }

    pub fn node_named(&self, name: &str) -> Option<NodeIdx> {
        self.node_names.named(name)
    }

    pub fn node_with_id(&self, id: &str) -> Option<NodeIdx> {
        self.node_names.with_id(id)
    }

    /// The launcher of a guest node.
    pub fn node_launcher(&self, node: NodeIdx) -> Option<ResourceIdx> {
        self.resources[self.nodes[node].connection?].launcher
    }

    pub fn resource_with_id(&self, id: &str) -> Option<ResourceIdx> {
        self.resource_ids.get(id).copied()
    }

    /// The resource and then its ancestors, nearest first.
    pub fn lineage(&self, resource: ResourceIdx) -> impl Iterator<Item = ResourceIdx> {
        std::iter::successors(Some(resource), |resource| self.resources[*resource].parent)
    }

    /// The top-level resource that contains this one, or this one.
    pub fn top(&self, resource: ResourceIdx) -> ResourceIdx {
        self.lineage(resource).last().unwrap_or(resource)
    }

    /// As [`Configuration::top`], but within a bundle the bundle's child.
    pub fn outermost(&self, resource: ResourceIdx) -> ResourceIdx {
        let below_bundle = self.lineage(resource).take_while(|r| self.resources[*r].kind() != Kind::Bundle);
        below_bundle.last().unwrap_or(resource)
    }

    /// Whether the resource is a descendant of a bundle.
    pub fn is_in_bundle(&self, resource: ResourceIdx) -> bool {
        self.lineage(resource).skip(1).any(|ancestor| self.resources[ancestor].kind() == Kind::Bundle)
    }

    /// Whether the resource is a promotable clone or part of one.
    pub fn can_be_promoted(&self, resource: ResourceIdx) -> bool {
        self.resources[self.outermost(resource)].is_promotable
    }

    /// The resource that is banned for a failure of this primitive.
    pub fn ban_target(&self, primitive: ResourceIdx) -> ResourceIdx {
        let whole = self.outermost(primitive);
        if self.resources[primitive].is_unique && self.has_unique_parts(whole) { primitive } else { whole }
    }

    /// Whether the primitives keep their IDs on any node. Those that are unique by themselves do so even in an anonymous clone.
    pub(crate) fn has_unique_parts(&self, whole: ResourceIdx) -> bool {
        self.resources[whole].is_unique || self.primitives(whole).all(|part| self.resources[part].is_unique)
    }

    /// The resource and its descendants, each before its children.
    pub fn subtree(&self, resource: ResourceIdx) -> impl Iterator<Item = ResourceIdx> {
        let (mut first, mut waiting) = (Some(resource), Vec::new());
        std::iter::from_fn(move || {
            let next = first.take().or_else(|| waiting.pop())?;
            waiting.extend(self.resources[next].children.iter().rev());
            Some(next)
        })
    }

    /// The primitives in a resource; for a primitive, itself.
    pub fn primitives(&self, resource: ResourceIdx) -> impl Iterator<Item = ResourceIdx> {
        self.subtree(resource).filter(|part| self.resources[*part].is_primitive())
    }

    /// The orphans that were primitives of a unique clone before its `clone-max` was lowered.
    pub(crate) fn removed_instances(&self, clone: ResourceIdx) -> Vec<ResourceIdx> {
        if self.resources[clone].as_clone().is_none() || !self.has_unique_parts(clone) {
            return Vec::new();
        }

        let is_instance = |orphan: &ResourceIdx| {
            let name = cib_model::text::clone_strip(&self.resources[*orphan].id);
            self.primitives(clone).any(|part| *self.resources[part].configured_id() == *name)
        };
        self.resources.indices().filter(|one| self.resources[*one].is_removed()).filter(is_instance).collect()
    }

    /// The instances of a clone, or the containers of a bundle. Any other resource has none.
    pub fn instances(&self, resource: ResourceIdx) -> &[ResourceIdx] {
        match &self.resources[resource].details {
            Details::Clone(_) => &self.resources[resource].children,
            Details::Bundle(bundle) => &bundle.containers,
            Details::Primitive | Details::Group(_) => &[],
        }
    }

    /// The resource, or for a bundle the clone of its primitive.
    pub fn service(&self, resource: ResourceIdx) -> ResourceIdx {
        self.resources[resource].as_bundle().and_then(|bundle| bundle.inner_clone).unwrap_or(resource)
    }

    /// The group of which a primitive is a member.
    pub(crate) fn group_of(&self, primitive: ResourceIdx) -> Option<ResourceIdx> {
        self.resources[primitive].parent.filter(|parent| self.resources[*parent].as_group().is_some())
    }

    /// The members of a group, or else the resource itself.
    pub(crate) fn members<'a>(&'a self, resource: &'a ResourceIdx) -> &'a [ResourceIdx] {
        match self.resources[*resource].details {
            Details::Group(_) => &self.resources[*resource].children,
            _ => std::slice::from_ref(resource),
        }
    }

    /// Whether an ordering between two resources relates only their instances on the same node.
    pub(crate) fn are_interleaved(&self, first: ResourceIdx, then: ResourceIdx) -> bool {
        self.resources[then].interleave
            && !self.instances(first).is_empty()
            && !self.instances(then).is_empty()
    }

    /// Whether the resource is the clone of a bundle's primitive, or one of its instances.
    pub(crate) fn is_inside_container(&self, resource: ResourceIdx) -> bool {
        self.resources[resource].parent.is_some()
            && self.is_in_bundle(resource)
            && self.resources[self.outermost(resource)].as_clone().is_some()
    }

    /// The connection of the node inside which the `container` meta attribute puts a primitive.
    pub(crate) fn enclosing_connection(&self, primitive: ResourceIdx) -> Option<ResourceIdx> {
        let launcher =
            self.resources[primitive].launcher.filter(|_| !self.resources[primitive].is_connection)?;
        let mut candidates = std::iter::once(&launcher).chain(&self.resources[launcher].launched).copied();
        candidates.find(|candidate| self.resources[*candidate].is_connection)
    }

    /// Whether a primitive needs the fencer or the controller on its node. A guest node's connection runs beside its launcher.
    pub(crate) fn needs_cluster_node(&self, primitive: ResourceIdx) -> bool {
        let resource = &self.resources[primitive];
        let launches_guest = resource.launched.iter().any(|launched| self.resources[*launched].is_connection);
        resource.is_fence_device
            || resource.is_connection
            || (launches_guest && !self.is_in_bundle(primitive))
    }

    /// What a rule sees if only dates are visible.
    pub fn rule_input(&self) -> RuleInput<'static> {
        RuleInput::at(self.settings.now())
    }

    /// The parameters of a resource on a node with these attributes.
    pub fn parameters(
        &self,
        resource: ResourceIdx,
        node: Option<&Attributes>,
        recheck: &mut Recheck,
    ) -> Arc<Table> {
        if let Some(fixed) = &self.resources[resource].fixed_parameters {
            return Arc::clone(fixed);
        }
        let input = RuleInput { node_attrs: node, ..self.rule_input() };
        let mut parameters = Table::default();
        for owner in self.lineage(resource) {
            self.resources[owner].definition.add_values(
                &self.cib,
                SetKind::Instance,
                &input,
                recheck,
                &mut parameters,
            );
        }
        Arc::new(parameters)
    }
}

fn section<'a>(cib: &'a Document, name: &str) -> Option<Element<'a>> {
    cib.root_element().path(&["configuration", name])
}

/// The meaning of a keyword in any case.
pub(crate) fn keyword<T: Copy>(text: &str, words: &[(&str, T)]) -> Option<T> {
    words.iter().find(|(word, _)| word.eq_ignore_ascii_case(text)).map(|(_, meaning)| *meaning)
}
