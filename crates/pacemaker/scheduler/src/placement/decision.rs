//! What has been decided about each resource (P2.1, P3.6).

use std::ops::{Index, IndexMut};

use base::Score;

use super::nodes::Nodes;
use super::{Promotion, ScoreTable};
use crate::constraints::ColocationIdx;
use crate::ids::IndexVec;
use crate::node_map::Scores;
use crate::observed::ShutdownLock;
use crate::{ClusterState, NodeIdx, ResourceIdx, Role};

/// What has determined a primitive's node, or that it has none (P3.4).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Verdict {
    #[default]
    Scores,
    Unmanaged,
    StopAllResources,
    /// It has no partner in this interleaved colocation (L4.4).
    NoPartner(ColocationIdx),
}

#[derive(Debug, Clone, Default)]
pub struct Decision {
    pub verdict: Verdict,
    /// The scores of a primitive's last evaluation (P3.3); empty if it had none.
    pub final_scores: Scores,
    /// For an instance of a promotable clone.
    pub promotion: Option<Box<Promotion>>,
    /// The primitive has become unmanaged because the cluster has no fence device (P3.4).
    pub lacks_fence_device: bool,
    /// The table behind a decision that has outlasted its trial (I3.4).
    pub(super) trial_table: Option<Box<ScoreTable>>,
    pub(super) node: Option<NodeIdx>,
    pub(super) placement_score: Score,
    pub(super) role: Role,
    pub(super) next_role: Role,
    pub(super) managed: bool,
    pub(super) blocked: bool,
    pub(super) failed: bool,
    pub(super) lock: Option<ShutdownLock>,
    pub(super) is_forced_to_stop: bool,
    pub(super) is_decided: bool,
    /// A missing partner (L4.4) can decide a resource that is still in progress.
    pub(super) in_progress: bool,
    /// I4.3 and I5.1 change it. The sum for a group can exceed `INFINITY`.
    pub(super) priority: i64,
    pub(super) children: Vec<ResourceIdx>,
    /// A clone has reached I5.3.
    pub(super) has_bids: bool,
    /// An inner clone is in progress only because it waits for its bundle's replicas (I6.3).
    pub(super) awaits_replicas: bool,
    /// A colocation loop has had several of a bundle's containers in progress at once (I6.4).
    pub(super) is_in_loop: bool,
    is_in_order: bool,
}

impl Decision {
    /// Whether the resource is neither decided nor in progress.
    pub(super) fn is_waiting(&self) -> bool {
        !self.is_decided && !self.in_progress
    }
}

#[derive(Debug, Clone)]
pub(super) struct Decisions {
    all: IndexVec<ResourceIdx, Decision>,
    pub order: Vec<ResourceIdx>,
}

impl Decisions {
    pub fn new(state: &ClusterState) -> Decisions {
        let all =
            state.config.resources.iter().zip(state.observed.resources.iter()).map(|(resource, observed)| {
                Decision {
                    role: observed.role,
                    next_role: observed.next_role,
                    managed: observed.managed,
                    blocked: observed.blocked.is_some(),
                    failed: observed.failed,
                    lock: observed.lock,
                    priority: resource.priority.value().into(),
                    children: resource.children.clone(),
                    ..Decision::default()
                }
            });
        Decisions { all: all.collect(), order: Vec::new() }
    }

    /// Ends the evaluation of a resource.
    pub fn conclude(&mut self, resource: ResourceIdx) {
        (self[resource].is_decided, self[resource].in_progress) = (true, false);
        if !std::mem::replace(&mut self[resource].is_in_order, true) {
            self.order.push(resource);
        }
    }

    /// Moves a primitive, with its load and utilization, to a node or to none.
    pub fn set_node(
        &mut self,
        state: &ClusterState,
        nodes: &mut Nodes,
        primitive: ResourceIdx,
        node: Option<NodeIdx>,
    ) {
        let utilization = &state.resource(primitive).utilization;
        if let Some(previous) = std::mem::replace(&mut self[primitive].node, node) {
            nodes.release(previous, utilization);
        }
        if let Some(node) = node {
            nodes.occupy(node, utilization);
        }
    }

    /// Decides for good that a primitive runs nowhere.
    pub fn stop(
        &mut self,
        state: &ClusterState,
        nodes: &mut Nodes,
        primitive: ResourceIdx,
        verdict: Verdict,
    ) {
        self.set_node(state, nodes, primitive, None);
        let decision = &mut self[primitive];
        decision.verdict = verdict;
        decision.next_role = Role::Stopped;
        decision.is_forced_to_stop = true;
        decision.is_decided = true;
    }

    /// Gives a next role to each primitive that has none (P3.6).
    pub fn finish(&mut self, state: &ClusterState) {
        for (index, resource) in state.config.resources.enumerate() {
            if resource.is_primitive() && self[index].next_role == Role::Unknown {
                self[index].next_role =
                    if self[index].node.is_some() { Role::Started } else { Role::Stopped };
            }
        }
    }

    /// The decisions for the primitives of an instance, which is a primitive or a group.
    pub fn members(&self, instance: ResourceIdx) -> impl Iterator<Item = &Decision> {
        let own = &self[instance];
        own.children.iter().map(|member| &self[*member]).chain(own.children.is_empty().then_some(own))
    }

    /// The node of an instance that is placed on exactly one.
    pub fn sole_node(&self, instance: ResourceIdx) -> Option<NodeIdx> {
        let mut nodes = self.members(instance).filter_map(|member| member.node);
        nodes.next().filter(|first| nodes.all(|node| node == *first))
    }

    pub fn highest_role(&self, instance: ResourceIdx) -> Role {
        self.members(instance).map(|member| member.role).max().unwrap_or_default()
    }

    pub fn highest_next_role(&self, instance: ResourceIdx) -> Role {
        self.members(instance).map(|member| member.next_role).max().unwrap_or_default()
    }
}

impl Index<ResourceIdx> for Decisions {
    type Output = Decision;

    fn index(&self, resource: ResourceIdx) -> &Decision {
        &self.all[resource]
    }
}

impl IndexMut<ResourceIdx> for Decisions {
    fn index_mut(&mut self, resource: ResourceIdx) -> &mut Decision {
        &mut self.all[resource]
    }
}
