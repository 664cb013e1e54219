//! The facts about resources and nodes that planning can revise.
//!
//! They start as observed, because the history and changed definitions request their actions before placement (AC1.5).

use std::ops::{Index, IndexMut};

use super::{Inputs, Kind};
use crate::ids::IndexVec;
use crate::observed::{self, Migration};
use crate::{NodeIdx, ResourceIdx, Role};

/// Where a resource stands, and where the transition is to take it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Goal {
    /// The assigned node of a primitive.
    pub node: Option<NodeIdx>,
    pub role: Role,
    pub next_role: Role,
    pub managed: bool,
    pub blocked: bool,
    pub failed: bool,
    pub must_stop: bool,
    pub has_pending_start: bool,
    pub partial_migration: Option<Migration>,
    /// A changed parameter is applied without a restart (CH3.2).
    pub reloads: bool,
    /// It is multiply active, and stops only where it is not placed (AC4.8).
    pub stops_unexpected: bool,
    /// The children are in the order that placement gave them, not in numerical order (PR2.4).
    pub has_placed_order: bool,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct NodeCondition {
    pub online: bool,
    pub unclean: bool,
    pub needs_reset: bool,
    pub shutting_down: bool,
    /// Probes were considered on the node (PR1.1).
    pub is_probed: bool,
}

impl NodeCondition {
    pub fn is_online_and_clean(self) -> bool {
        self.online && !self.unclean
    }

    /// Whether the node is up and is going to stay up (FN4.1).
    pub fn is_fit(self) -> bool {
        self.is_online_and_clean() && !self.shutting_down
    }
}

#[derive(Debug)]
pub(crate) struct Goals {
    resources: IndexVec<ResourceIdx, Goal>,
    pub nodes: IndexVec<NodeIdx, NodeCondition>,
    pub is_placed: bool,
}

impl Goals {
    pub fn before_placement(inputs: Inputs<'_>) -> Goals {
        let observed = &inputs.state.observed;
        let resources = observed.resources.enumerate().map(|(resource, state)| Goal {
            node: None,
            role: state.role,
            next_role: state.next_role,
            managed: inputs.placement.was_managed(resource),
            blocked: inputs.placement.is_blocked(resource),
            failed: state.failed,
            must_stop: state.must_stop,
            has_pending_start: state.has_pending_start,
            partial_migration: state.partial_migration,
            reloads: false,
            stops_unexpected: false,
            has_placed_order: false,
        });
        let nodes = observed.nodes.iter().map(|state| NodeCondition {
            online: state.online,
            unclean: state.unclean,
            needs_reset: state.needs_reset,
            shutting_down: state.shutting_down,
            is_probed: false,
        });
        Goals { resources: resources.collect(), nodes: nodes.collect(), is_placed: false }
    }

    pub fn adopt_placement(&mut self, inputs: Inputs<'_>) {
        let placement = inputs.placement;
        self.is_placed = true;
        for resource in self.resources.indices() {
            let goal = &mut self.resources[resource];
            goal.managed = placement.is_managed(resource);
            goal.has_placed_order = inputs.kind(resource) == Kind::Clone;
            if inputs.is_primitive(resource) {
                goal.node = placement.node(resource);
                goal.role = placement.role(resource);
                goal.next_role = placement.next_role(resource);
            }
        }
        for node in self.nodes.indices() {
            let (condition, placed) = (&mut self.nodes[node], placement.node_state(node));
            condition.online = placed.online;
            condition.unclean = placed.unclean;
            condition.shutting_down = placed.shutting_down;
        }
    }

    /// The top-level resources (P1).
    pub fn resource_order<'a>(&self, inputs: Inputs<'a>) -> &'a [ResourceIdx] {
        if self.is_placed { inputs.placement.resource_order() } else { &inputs.state.config.top_level }
    }

    pub fn children<'a>(&self, inputs: Inputs<'a>, resource: ResourceIdx) -> &'a [ResourceIdx] {
        if self[resource].has_placed_order {
            inputs.placement.children(resource)
        } else {
            inputs.children(resource)
        }
    }

    /// The children, but of a bundle only the containers (AC5.2).
    pub fn instances<'a>(&self, inputs: Inputs<'a>, resource: ResourceIdx) -> &'a [ResourceIdx] {
        if inputs.kind(resource) == Kind::Bundle {
            inputs.containers(resource)
        } else {
            self.children(inputs, resource)
        }
    }

    /// All primitives, in resource order.
    pub fn primitives(&self, inputs: Inputs<'_>) -> Vec<ResourceIdx> {
        self.primitives_in(inputs, self.resource_order(inputs))
    }

    pub fn primitives_in(&self, inputs: Inputs<'_>, resources: &[ResourceIdx]) -> Vec<ResourceIdx> {
        let mut parts = self.subtrees(inputs, resources);
        parts.retain(|part| inputs.is_primitive(*part));
        parts
    }

    fn subtrees(&self, inputs: Inputs<'_>, roots: &[ResourceIdx]) -> Vec<ResourceIdx> {
        let mut waiting: Vec<ResourceIdx> = roots.iter().rev().copied().collect();
        let mut found = Vec::with_capacity(roots.len());
        while let Some(resource) = waiting.pop() {
            found.push(resource);
            waiting.extend(self.children(inputs, resource).iter().rev());
        }
        found
    }

    /// The assigned node of a primitive or group, if it has exactly one.
    pub fn only_node(&self, inputs: Inputs<'_>, resource: ResourceIdx) -> Option<NodeIdx> {
        only(inputs.members_or_self(&resource).iter().filter_map(|member| self[*member].node))
    }

    /// The highest role among the resource's primitives. A bundle has none (H6.3).
    pub fn current_role(&self, inputs: Inputs<'_>, resource: ResourceIdx) -> Role {
        if inputs.kind(resource) == Kind::Bundle {
            return Role::Unknown;
        }
        inputs
            .state
            .config
            .primitives(resource)
            .map(|primitive| self[primitive].role)
            .max()
            .unwrap_or_default()
    }

    /// A primitive's current node (H6.4).
    pub fn current_node(&self, inputs: Inputs<'_>, primitive: ResourceIdx) -> Option<NodeIdx> {
        let active = inputs.active_nodes(primitive);
        let source = self[primitive].partial_migration.map(|migration| migration.source);
        let counted = || self.counted_nodes(inputs, primitive).next();
        source.filter(|source| active.contains(source)).or_else(counted).or(active.first().copied())
    }

    /// The active nodes that count towards being multiply active (H6.5).
    pub fn counted_nodes(&self, inputs: Inputs<'_>, primitive: ResourceIdx) -> impl Iterator<Item = NodeIdx> {
        let counts_all = inputs.resource(primitive).requires_fencing();
        inputs
            .active_nodes(primitive)
            .iter()
            .copied()
            .filter(move |node| counts_all || self.nodes[*node].is_online_and_clean())
    }

    /// The address that replaces `#uname` for a bundle's connection is the name of this node (DG2.1).
    pub fn address_host(&self, inputs: Inputs<'_>, connection: ResourceIdx) -> Option<NodeIdx> {
        let container =
            inputs.launcher(connection).filter(|_| inputs.resource(connection).uses_host_address)?;
        self[container].node.or_else(|| self.current_node(inputs, container))
    }

    /// Whether the node is in the resource's score table, with any score.
    pub fn allows(&self, inputs: Inputs<'_>, resource: ResourceIdx, node: NodeIdx) -> bool {
        let scores = inputs.placement.scores(resource);
        if self.is_placed { scores.score(node).is_some() } else { scores.was_allowed(node) }
    }

    /// Whether this partition can fence the node, by the present state of the plan (N5.1).
    pub fn can_be_fenced(&self, inputs: Inputs<'_>, node: NodeIdx) -> bool {
        let is_online = |node: NodeIdx| self.nodes[node].online;
        let has_all_online = |connection| {
            inputs.nodes().iter().all(|node| is_online(*node) || !self.allows(inputs, connection, *node))
        };
        observed::fencing::can_be_fenced(inputs.state, node, &is_online, &has_all_online)
    }
}

impl Index<ResourceIdx> for Goals {
    type Output = Goal;

    fn index(&self, resource: ResourceIdx) -> &Goal {
        &self.resources[resource]
    }
}

impl IndexMut<ResourceIdx> for Goals {
    fn index_mut(&mut self, resource: ResourceIdx) -> &mut Goal {
        &mut self.resources[resource]
    }
}

/// The node, if there is one and all are the same.
pub(crate) fn only(mut nodes: impl Iterator<Item = NodeIdx>) -> Option<NodeIdx> {
    nodes.next().filter(|first| nodes.all(|node| node == *first))
}
