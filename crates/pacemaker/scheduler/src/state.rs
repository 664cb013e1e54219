//! The results of the first two stages, and the questions that need both.

use std::sync::Arc;

use base::{Score, Task};
use cib_model::status::Record;
use cib_model::text::{Str, Table, parse_int};
use xml::Document;

use crate::config::{
    self, Attributes, Configuration, HealthStrategy, Kind, Node, OperationSettings, QuorumPolicy, Requires,
    Resource,
};
use crate::observed::{self, FailCount, Failure, Lock, NodeState, Observed, Presence, ResourceState};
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

    /// The score that a node's health attributes add up to.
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

    /// The resource with this ID or history name.
    pub fn find(&self, name: &str) -> Option<ResourceIdx> {
        let by_id = self.config.resource_with_id(name);
        let by_history = self.observed.history_names.get(name).copied();
        by_id.into_iter().chain(by_history).min_by_key(|found| (self.config.top(*found), *found))
    }

    /// The history name, or the ID without one.
    pub fn history_name(&self, resource: ResourceIdx) -> &Str {
        self.resource_state(resource).history_name.as_ref().unwrap_or(&self.resource(resource).id)
    }

    /// The current role; for a group or clone, the highest among its primitives.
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

    /// As [`ClusterState::role`], but an instance of a promotable clone that has merely started is unpromoted.
    pub fn effective_role(&self, resource: ResourceIdx) -> Role {
        match self.role(resource) {
            Role::Started if self.config.can_be_promoted(resource) => Role::Unpromoted,
            role => role,
        }
    }

    /// The one node that stands for a resource which may be active on several.
    pub fn current_node(&self, resource: ResourceIdx) -> Option<NodeIdx> {
        if let Some(bundle) = self.resource(resource).as_bundle() {
            return bundle.containers.iter().find_map(|container| self.current_node(*container));
        }
        let own = self.resource_state(resource);
        let reached = || {
            own.presences.iter().find(|presence| presence.stands_for_migration).map(|presence| presence.node)
        };
        let preferred = own.partial_migration.map(|migration| migration.source).or_else(reached);
        let is_written_off = |node| {
            !self.resource(resource).requires_fencing() && !self.node_state(node).is_online_and_clean()
        };
        own.active_on.iter().copied().min_by_key(|node| (Some(*node) != preferred, is_written_off(*node)))
    }

    /// Whether a result shows the state of a primitive on a node. Any instance of an anonymous clone answers for all.
    pub fn is_known(&self, primitive: ResourceIdx, node: NodeIdx) -> bool {
        self.resource_state(self.resource_state(primitive).representative).known_on.contains(node)
    }

    /// What a primitive's histories show on the nodes where it is active.
    pub fn activity(&self, primitive: ResourceIdx) -> impl Iterator<Item = &Presence> {
        self.resource_state(primitive).presences.iter().filter(|presence| presence.is_active())
    }

    /// Whether the cluster may change a resource. If fencing is enabled but impossible, no recovery would be safe.
    pub fn is_controlled(&self, resource: ResourceIdx) -> bool {
        self.resource_state(resource).managed
            && (self.config.has_fence_device || !self.config.options.fencing_enabled)
    }

    /// Whether a part of a resource has at least this role, and the cluster cannot change that.
    pub(crate) fn is_stuck_in(&self, resource: ResourceIdx, role: Role) -> bool {
        self.config.primitives(resource).any(|part| !self.is_controlled(part) && self.role(part) >= role)
    }

    /// Whether any primitive of a resource has failed.
    pub(crate) fn has_failed(&self, resource: ResourceIdx) -> bool {
        self.config.primitives(resource).any(|part| self.resource_state(part).failed)
    }

    /// The highest role that `target-role` and its failures leave to a primitive.
    pub(crate) fn role_limit(&self, primitive: ResourceIdx) -> Role {
        // A remote node shuts down by having its connection stopped.
        if self.resource(primitive).remote_node.is_some_and(|node| self.node_state(node).shutting_down) {
            return Role::Stopped;
        }
        let from_failures = self.activity(primitive).filter_map(|presence| presence.role_limit);
        from_failures.chain(self.resource(primitive).role_limit).min().unwrap_or(Role::Promoted)
    }

    /// The `no-quorum-policy` that restricts a primitive now: `Stop`, `Freeze` or `Demote`.
    pub(crate) fn quorum_restriction(&self, primitive: ResourceIdx) -> Option<QuorumPolicy> {
        match self.config.options.no_quorum_policy {
            _ if self.config.options.has_quorum || self.resource(primitive).requires == Requires::Nothing => {
                None
            }
            QuorumPolicy::Ignore => None,
            QuorumPolicy::Freeze => Some(QuorumPolicy::Freeze),
            QuorumPolicy::Demote
                if self.config.can_be_promoted(primitive) && self.role(primitive) > Role::Stopped =>
            {
                Some(QuorumPolicy::Demote)
            }
            _ => Some(QuorumPolicy::Stop),
        }
    }

    /// The cluster needs fence devices and connections while a node is shut down, and the instances of a clone do not move anyway.
    pub(crate) fn is_lockable(&self, primitive: ResourceIdx) -> bool {
        let resource = self.resource(primitive);
        self.config.options.shutdown_lock
            && !resource.is_fence_device
            && !resource.is_connection
            && self.config.instances(self.config.top(primitive)).is_empty()
    }

    /// The recorded shutdown lock of a stopped primitive, or the one that it gets because its node is shutting down.
    pub(crate) fn effective_lock(&self, primitive: ResourceIdx) -> Option<Lock> {
        if !self.is_lockable(primitive) {
            return None;
        }
        match self.resource_state(primitive).active_on[..] {
            [] => self.resource_state(primitive).lock,
            [node] if self.node_state(node).shutting_down && !self.node_state(node).unclean => {
                let since_s = self
                    .node_state(node)
                    .attribute("shutdown")
                    .and_then(parse_int)
                    .filter(|time_s| *time_s > 0);
                Some(Lock { node, since_s: since_s.unwrap_or(self.config.settings.now_s) })
            }
            _ => None,
        }
    }

    /// Whether a primitive counts as running.
    pub fn is_running(&self, primitive: ResourceIdx) -> bool {
        let state = self.resource_state(primitive);
        let mut nodes = state.active_on.iter().map(|node| self.node_state(*node));
        nodes.any(|node| node.online || node.unclean || !state.managed)
    }

    /// How often a primitive has failed on a node, with and without expired failures.
    pub fn fail_count(&self, primitive: ResourceIdx, node: NodeIdx) -> FailCount {
        FailCount::of(self, primitive, node)
    }

    /// Whether this partition has the means and the right to fence a node.
    pub fn can_be_fenced(&self, node: NodeIdx) -> bool {
        observed::fencing::is_possible(self, node)
    }

    pub fn record(&self, failure: Failure) -> Record<'_> {
        Record::new(self.config.cib.element(failure.record))
    }

    /// A resource's instance attributes, with rules evaluated for the node.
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

    /// The settings that an operation runs with. The node matters only for a fence device's start or probe.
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
