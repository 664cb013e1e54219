//! The state of a resource, as a summary of its presences.

use base::Task;
use cib_model::text::Str;

use super::{Ban, BanReason, Failure, Migration, Presence};
use crate::config::{Kind, MultipleActive};
use crate::ids::{Idx, NodeSet};
use crate::{ClusterState, NodeIdx, ResourceIdx, Role};

#[derive(Debug, Clone)]
pub struct ResourceState {
    /// Histories that hold only a probe which found nothing may be left out.
    pub presences: Vec<Presence>,
    /// The highest role of a primitive on any node.
    pub role: Role,
    /// For a collective, the nodes of all its parts.
    pub active_on: Vec<NodeIdx>,
    pub known_on: NodeSet,
    pub pending: Option<Pending>,
    pub failed: bool,
    /// It has failed in a way that only a stop repairs.
    pub(crate) needs_stop: bool,
    /// It is active on several nodes, and not for a migration that may be completed.
    pub(crate) is_duplicated: bool,
    pub failure_ignored: bool,
    pub failure_timeout_ms: u32,
    pub managed: bool,
    pub maintenance: bool,
    pub allow_migrate: bool,
    pub blocked: Option<BlockReason>,
    pub lock: Option<Lock>,
    pub partial_migration: Option<Migration>,
    /// The nodes on which a migration has left something that only a stop removes.
    pub(crate) remnants: Vec<NodeIdx>,
    /// The target of a failed migration that has been stopped only on its source. A start there takes over what is left.
    pub(crate) suspected_on: Option<NodeIdx>,
    /// The name under which an anonymous instance is recorded, if that is not its ID.
    pub history_name: Option<Str>,
    /// The same primitive in the first instance of an anonymous clone. Any other resource represents itself.
    pub(crate) representative: ResourceIdx,
}

#[derive(Debug, Clone)]
pub struct Pending {
    pub task: Task,
    pub node: NodeIdx,
}

/// The resource waits for a node that was shut down (`shutdown-lock`).
#[derive(Debug, Clone, Copy)]
pub struct Lock {
    pub node: NodeIdx,
    pub since_s: i64,
}

/// Why the cluster leaves a resource to the administrator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BlockReason {
    Failure(Failure),
    /// This primitive, the resource itself or a sibling, is active on several nodes.
    MultiplyActive(ResourceIdx),
    Ticket,
}

impl ResourceState {
    /// Whether it has failed and will not be recovered, so that nothing can rely on it.
    pub fn is_abandoned(&self) -> bool {
        self.failed && self.blocked.is_some()
    }

    pub(super) fn require_recovery(&mut self) {
        self.failed = true;
        self.needs_stop = true;
    }

    pub(crate) fn block(&mut self, reason: BlockReason) {
        self.managed = false;
        self.blocked = Some(reason);
    }
}

/// Gives a state to the resources that have none yet.
pub(super) fn add_missing(state: &mut ClusterState) {
    let config = &state.config;
    for index in (state.observed.resources.len()..config.resources.len()).map(ResourceIdx::new) {
        let resource = &config.resources[index];
        let is_anonymous = resource.instance > Some(0)
            && !config.resources[config.outermost(index)].is_unique
            && !(resource.is_unique && config.is_in_bundle(index));
        let first = is_anonymous.then(|| config.resource_with_id(&format!("{}:0", resource.configured_id())));
        state.observed.resources.push(ResourceState {
            presences: Vec::new(),
            role: Role::Stopped,
            active_on: Vec::new(),
            known_on: NodeSet::default(),
            pending: None,
            failed: false,
            needs_stop: false,
            is_duplicated: false,
            failure_ignored: false,
            failure_timeout_ms: resource.initial.failure_timeout_ms,
            managed: resource.initial.managed,
            maintenance: resource.initial.maintenance,
            allow_migrate: resource.initial.allow_migrate,
            blocked: None,
            lock: None,
            partial_migration: None,
            remnants: Vec::new(),
            suspected_on: None,
            history_name: None,
            representative: first.flatten().unwrap_or(index),
        });
    }
}

/// Draws the conclusions that need the histories of all nodes.
pub(super) fn conclude(state: &mut ClusterState) {
    for index in state.config.resources.indices().rev() {
        if state.resource(index).is_primitive() {
            check_duplication(state, index);
            add_priority(state, index);
            continue;
        }
        let mut seen = NodeSet::default();
        let mut nodes = Vec::new();
        for &node in
            state.resource(index).children.iter().flat_map(|child| &state.resource_state(*child).active_on)
        {
            if !seen.contains(node) {
                seen.insert(node);
                nodes.push(node);
            }
        }
        state.observed.resources[index].active_on = nodes;
    }
}

/// A resource that needs no fencing may have been started while its former node is still unclean.
pub(super) fn has_surplus_copy(state: &ClusterState, primitive: ResourceIdx) -> bool {
    let resource = &state.config.resources[primitive];
    let own = state.resource_state(primitive);
    let copies = own
        .active_on
        .iter()
        .filter(|node| resource.requires_fencing() || state.node_state(**node).is_online_and_clean());
    // These policies forbid the cluster to choose between two copies, even those of an interrupted migration.
    let may_resume = own.partial_migration.is_some()
        && !matches!(resource.multiple_active, MultipleActive::Block | MultipleActive::StopOnly);
    copies.count() > 1 + usize::from(may_resume)
}

/// Applies `multiple-active`.
fn check_duplication(state: &mut ClusterState, primitive: ResourceIdx) {
    let resource = &state.config.resources[primitive];
    if !state.resource_state(primitive).managed || !has_surplus_copy(state, primitive) {
        return;
    }

    state.observed.resources[primitive].is_duplicated = true;
    match resource.multiple_active {
        MultipleActive::StopStart | MultipleActive::StopUnexpected => {}
        MultipleActive::StopOnly => state.observed.bans.push(Ban {
            resource: primitive,
            node: None,
            reason: BanReason::MultiplyActive,
        }),
        MultipleActive::Block => {
            let parent = resource.parent.map(|parent| &state.config.resources[parent]);
            let whole = parent.filter(|parent| {
                parent.kind() != Kind::Clone && parent.multiple_active == MultipleActive::Block
            });
            for &part in whole.map_or(&[primitive][..], |whole| &whole.children) {
                state.observed.resources[part].block(BlockReason::MultiplyActive(primitive));
            }
        }
    }
}

/// A promoted instance counts one more, and the resources of a guest count for its host.
fn add_priority(state: &mut ClusterState, primitive: ResourceIdx) {
    let priority = i64::from(state.resource(primitive).priority.value());
    let own = &state.observed.resources[primitive];
    if priority == 0 {
        return;
    }
    for &node in &own.active_on {
        let hosts = state
            .config
            .node_launcher(node)
            .into_iter()
            .flat_map(|launcher| &state.observed.resources[launcher].active_on);
        for &node in hosts.chain([&node]) {
            state.observed.nodes[node].priority += priority + i64::from(own.role == Role::Promoted);
        }
    }
}
