//! The results of the first two stages, and the questions that need both.

use std::sync::Arc;

use base::{Score, Task};
use cib_model::status::Record;
use cib_model::text::{Str, Table};
use xml::Document;

use crate::config::{
    self, Attributes, Configuration, HealthStrategy, Kind, Node, OperationSettings, Resource,
};
use crate::observed::{self, FailCount, Failure, NodeState, Observed, ResourceState};
use crate::{Message, NodeIdx, Recheck, ResourceIdx, Role, Settings};

/// A cluster's configuration and observed state.
#[derive(Debug, Clone)]
pub struct ClusterState {
    pub config: Configuration,
    pub observed: Observed,
}

impl ClusterState {
    /// Reads a CIB. Whatever is invalid is left out, with a message.
    pub fn read(cib: impl Into<Arc<Document>>, settings: &Settings) -> ClusterState {
        observed::observe(config::read(cib.into(), settings))
    }

    pub fn messages(&self) -> impl Iterator<Item = &Message> {
        self.config.messages.iter().chain(self.observed.messages.iter())
    }

    pub fn node(&self, node: NodeIdx) -> &Node {
        &self.config.nodes[node]
    }

    /// All nodes with their states, in node order.
    pub fn nodes(&self) -> impl Iterator<Item = (&Node, &NodeState)> {
        self.config.node_order.iter().map(|node| (self.node(*node), self.node_state(*node)))
    }

    /// All resources with their states.
    pub fn resources(&self) -> impl Iterator<Item = (&Resource, &ResourceState)> {
        self.config.resources.iter().zip(self.observed.resources.iter())
    }

    /// The score that a node's health attributes add up to (S5.2).
    pub fn health(&self, node: NodeIdx) -> Score {
        let options = &self.config.options;
        let base = match options.health_strategy {
            HealthStrategy::None => return Score::ZERO,
            HealthStrategy::Progressive => {
                options.text("node-health-base").and_then(|text| options.score(text))
            }
            _ => None,
        };
        let attributes =
            self.node_state(node).attributes.iter().filter(|(name, _)| name.starts_with("#health"));
        attributes
            .filter_map(|(_, value)| options.score(value))
            .fold(base.unwrap_or_default(), |sum, score| sum + score)
    }

    pub fn node_name(&self, node: NodeIdx) -> &str {
        &self.node(node).name
    }

    pub fn node_state(&self, node: NodeIdx) -> &NodeState {
        &self.observed.nodes[node]
    }

    pub fn resource(&self, resource: ResourceIdx) -> &Resource {
        &self.config.resources[resource]
    }

    pub fn resource_state(&self, resource: ResourceIdx) -> &ResourceState {
        &self.observed.resources[resource]
    }

    /// The resource with this ID or history name (C7.1).
    pub fn find(&self, name: &str) -> Option<ResourceIdx> {
        let by_id = self.config.resource_with_id(name);
        let by_history = self.observed.history_names.get(name).and_then(|all| all.first().copied());
        by_id.into_iter().chain(by_history).min_by_key(|found| (self.config.top(*found), *found))
    }

    /// The history name, or the ID without one (H2.5).
    pub fn history_name(&self, resource: ResourceIdx) -> &Str {
        self.resource_state(resource).history_name.as_ref().unwrap_or(&self.resource(resource).id)
    }

    /// The current role; for a group or clone, the highest among its primitives (H6.3).
    pub fn role(&self, resource: ResourceIdx) -> Role {
        match self.resource(resource).kind() {
            Kind::Primitive => self.resource_state(resource).role,
            Kind::Bundle => Role::Unknown,
            Kind::Group | Kind::Clone => self
                .resource(resource)
                .children
                .iter()
                .map(|child| self.role(*child))
                .max()
                .unwrap_or_default(),
        }
    }

    /// The one node that stands for a resource which may be active on several (H6.4).
    pub fn current_node(&self, resource: ResourceIdx) -> Option<NodeIdx> {
        self.current_node_if(resource, |node| self.node_state(node).is_online_and_clean())
    }

    /// The current node, with a later stage's revision of which nodes are online and clean.
    pub(crate) fn current_node_if(
        &self,
        resource: ResourceIdx,
        is_sound: impl Fn(NodeIdx) -> bool,
    ) -> Option<NodeIdx> {
        let Some(bundle) = self.resource(resource).as_bundle() else {
            return self.current_among(
                resource,
                is_sound,
                self.resource_state(resource).active_on.iter().copied(),
            );
        };
        let hosts =
            bundle.replicas.iter().flat_map(|replica| &self.resource_state(replica.container).active_on);
        self.current_among(resource, is_sound, hosts.copied())
    }

    fn current_among(
        &self,
        resource: ResourceIdx,
        is_sound: impl Fn(NodeIdx) -> bool,
        mut active: impl Iterator<Item = NodeIdx> + Clone,
    ) -> Option<NodeIdx> {
        let first = active.clone().next()?;
        let source = self.resource_state(resource).partial_migration.map(|migration| migration.source);
        if active.clone().any(|node| Some(node) == source) {
            source
        } else if self.resource(resource).requires_fencing() {
            Some(first)
        } else {
            active.find(|node| is_sound(*node)).or(Some(first))
        }
    }

    /// Whether a primitive counts as running (H6.9).
    pub fn is_running(&self, primitive: ResourceIdx) -> bool {
        let state = self.resource_state(primitive);
        let mut nodes = state.active_on.iter().map(|node| self.node_state(*node));
        nodes.any(|node| node.online || node.unclean || !state.managed)
    }

    /// How often a primitive has failed on a node, with and without expired failures (F1).
    pub fn fail_count(&self, primitive: ResourceIdx, node: NodeIdx) -> FailCount {
        FailCount::of(self, primitive, node)
    }

    /// N5.1, with the node states as observed.
    pub fn can_be_fenced(&self, node: NodeIdx) -> bool {
        observed::fencing::can_be_fenced_as_observed(self, node)
    }

    pub fn record(&self, failure: Failure) -> Record<'_> {
        Record::new(self.config.cib.element(failure.record))
    }

    /// A resource's instance attributes, with rules evaluated for the node (C3.2).
    pub fn parameters(
        &self,
        resource: ResourceIdx,
        node: Option<NodeIdx>,
        recheck: &mut Recheck,
    ) -> Arc<Table> {
        self.config.parameters(resource, self.attributes(node), recheck)
    }

    /// As [`ClusterState::parameters`], for a caller that needs no recheck time.
    pub fn parameters_on(&self, resource: ResourceIdx, node: Option<NodeIdx>) -> Arc<Table> {
        self.parameters(resource, node, &mut Recheck::new(self.config.settings.now_s))
    }

    /// C6.2 to C6.5. The node matters only for a fence device's start or probe.
    pub fn operation_settings(
        &self,
        resource: ResourceIdx,
        task: &Task,
        interval_ms: u32,
        node: Option<NodeIdx>,
        recheck: &mut Recheck,
    ) -> OperationSettings {
        OperationSettings::of(&self.config, resource, task, interval_ms, self.attributes(node), recheck)
    }

    /// The instance attributes of an operation's definition.
    pub fn operation_parameters(
        &self,
        resource: ResourceIdx,
        task: &Task,
        interval_ms: u32,
        node: NodeIdx,
        recheck: &mut Recheck,
    ) -> Table {
        match self.resource(resource).definition.operation(task, interval_ms) {
            Some(operation) => operation.parameters(&self.config, &self.node_state(node).attributes, recheck),
            None => Table::default(),
        }
    }

    fn attributes(&self, node: Option<NodeIdx>) -> Option<&Attributes> {
        node.map(|node| &self.node_state(node).attributes)
    }
}
