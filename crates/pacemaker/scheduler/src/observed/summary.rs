//! What the presences of a primitive add up to. Each property is one question about all of them.

use base::{OcfExit, OpStatus};

use super::{BlockReason, Failure, FenceReason, Pending, Presence};
use crate::config::Policy;
use crate::{ClusterState, NodeIdx, ResourceIdx, Role};

/// Derives a primitive's state, and its demands on nodes, from the presences that have been read so far.
pub(super) fn update(state: &mut ClusterState, primitive: ResourceIdx) {
    accept_absence(state, primitive);
    locate(state, primitive);
    let troubles = Troubles::of(state, primitive);
    for (node, reason) in troubles.suspects(state) {
        state.observed.nodes[node].suspicions.add(reason);
    }
    for failure in troubles.with(Policy::Standby) {
        state.observed.nodes[failure.node].standby = true;
        state.observed.nodes[failure.node].standby_on_fail = true;
    }
    if let Some(launcher) = state.resource(primitive).launcher {
        state.observed.resources[launcher].needs_stop |=
            troubles.with(Policy::RestartContainer).next().is_some();
    }

    for connection in troubles.broken_connections(state) {
        state.observed.resources[connection].require_recovery();
    }

    let damage = troubles.damage(state);
    let own = &mut state.observed.resources[primitive];
    own.failed |= damage > Damage::None;
    own.needs_stop |= damage == Damage::NeedsStop;
    if let Some(failure) = troubles.with(Policy::Block).last() {
        own.block(BlockReason::Failure(failure));
    }
}

/// A primitive that runs on a node in maintenance is unmanaged. That it is not running on another node is no reason to fence that.
fn accept_absence(state: &mut ClusterState, primitive: ResourceIdx) {
    if !state.activity(primitive).any(|presence| state.node_state(presence.node).maintenance) {
        return;
    }

    let mut presences = std::mem::take(&mut state.observed.resources[primitive].presences);
    for presence in &mut presences {
        let failure = presence
            .recovery
            .filter(|(policy, _)| *policy == Policy::Fence)
            .map(|(_, failure)| state.record(failure));
        if !state.node_state(presence.node).maintenance
            && failure.is_some_and(|record| record.exit() == Some(OcfExit::NOT_RUNNING))
        {
            presence.role = Role::Stopped;
            presence.recovery = None;
            state.observed.nodes[presence.node].active.retain(|other| *other != primitive);
        }
    }
    state.observed.resources[primitive].presences = presences;
}

/// Determines where and how the primitive is active.
fn locate(state: &mut ClusterState, primitive: ResourceIdx) {
    let own = &mut state.observed.resources[primitive];
    own.role = own.presences.iter().map(|presence| presence.role).fold(Role::Stopped, Role::max);
    own.pending = own.presences.iter().rev().find_map(pending);
    own.active_on =
        own.presences.iter().filter(|presence| presence.is_active()).map(|presence| presence.node).collect();
    own.active_on.extend(own.suspected_on);
    own.active_on.dedup();
    if own.active_on.iter().any(|node| state.observed.nodes[*node].maintenance) {
        own.maintenance = true;
        own.managed = false;
    }
}

fn pending(presence: &Presence) -> Option<Pending> {
    // If the first run of a monitor fails, its pending record outlasts the stop.
    let task =
        presence.pending.clone().filter(|task| *task != base::Task::Monitor || presence.is_active())?;
    Some(Pending { task, node: presence.node })
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Damage {
    None,
    Failed,
    NeedsStop,
}

/// What is wrong with a primitive.
struct Troubles {
    primitive: ResourceIdx,
    /// The nodes on which it is active or a migration has left it, and which cannot be asked to stop it.
    stranded_on: Vec<NodeIdx>,
    /// The failures that no fencing of a lost node is going to repair.
    failures: Vec<(Policy, Failure)>,
}

impl Troubles {
    fn of(state: &ClusterState, primitive: ResourceIdx) -> Troubles {
        let own = state.resource_state(primitive);
        let resource = state.resource(primitive);
        let is_guest = |node| state.node(node).is_guest();
        let is_stranded = |node: &NodeIdx| {
            own.managed
                && !state.node_state(*node).online
                && (state.config.options.fencing_enabled || is_guest(*node))
        };
        let remnants = own.remnants.iter().filter(|node| state.node(**node).is_cluster_node());
        let stranded_on: Vec<_> = own.active_on.iter().chain(remnants).copied().filter(is_stranded).collect();

        let is_lost = |node| match state.node_state(node).suspicions.decisive() {
            // A connection may have failed because of its faulty host, so its remote node is fenced only if no other host reaches it.
            Some(FenceReason::ResourceFailed(culprit)) => {
                resource.is_connection && resource.launcher.is_none() && *culprit != resource.id
            }
            Some(_) => true,
            None => stranded_on.contains(&node),
        };
        let recoveries = own.presences.iter().filter_map(|presence| presence.recovery);
        let failures =
            recoveries.filter(|(_, failure)| is_guest(failure.node) || !is_lost(failure.node)).collect();
        Troubles { primitive, stranded_on, failures }
    }

    fn with(&self, wanted: Policy) -> impl Iterator<Item = Failure> {
        self.failures.iter().filter(move |(policy, _)| *policy == wanted).map(|(_, failure)| *failure)
    }

    fn damage(&self, state: &ClusterState) -> Damage {
        if self.stranded_on.iter().any(|node| state.node(*node).is_guest()) {
            return Damage::NeedsStop;
        }
        let active_on = &state.resource_state(self.primitive).active_on;
        let each =
            self.failures.iter().map(|(policy, failure)| match (policy, active_on.contains(&failure.node)) {
                (Policy::ResetConnection | Policy::RestartContainer, _) => Damage::NeedsStop,
                (Policy::Ignore, _) | (_, false) => Damage::None,
                (Policy::Demote | Policy::Block, true) => Damage::Failed,
                (_, true) => Damage::NeedsStop,
            });
        each.max().unwrap_or(Damage::None)
    }

    /// The connections that could not deliver an operation. The stop would fail in the same way, and have the node fenced.
    fn broken_connections(&self, state: &ClusterState) -> Vec<ResourceIdx> {
        let failures = self.failures.iter().map(|(_, failure)| *failure);
        failures
            .filter(|failure| state.record(*failure).status() == Some(OpStatus::NotConnected))
            .filter_map(|failure| state.node(failure.node).connection)
            .filter(|connection| state.resource_state(*connection).managed && state.is_running(*connection))
            .collect()
    }

    /// The failures that were due for a recovery when their node left in maintenance. Nothing shows that the resource has stopped.
    fn beyond_repair(&self, state: &ClusterState) -> impl Iterator<Item = Failure> {
        let applies = state.config.options.fencing_enabled && state.resource(self.primitive).initial.managed;
        let active_on = &state.resource_state(self.primitive).active_on;
        self.with(Policy::Restart).chain(self.with(Policy::Demote)).filter(move |failure| {
            let node = state.node_state(failure.node);
            applies
                && node.maintenance
                && !node.online
                && state.node(failure.node).is_cluster_node()
                && active_on.contains(&failure.node)
        })
    }

    /// The nodes that only fencing makes safe.
    fn suspects(&self, state: &ClusterState) -> Vec<(NodeIdx, FenceReason)> {
        let resource = state.resource(self.primitive);
        let out_of_reach = self.stranded_on.iter().map(|&node| match state.node(node).connection {
            Some(connection) if !state.resource_state(connection).failed => {
                (node, FenceReason::Disconnected(resource.id.clone()))
            }
            _ => (node, FenceReason::ResourceStranded(resource.id.clone())),
        });
        let by_policy = self
            .with(Policy::Fence)
            .chain(self.beyond_repair(state))
            .map(|failure| (failure.node, FenceReason::ResourceFailed(resource.id.clone())));

        let is_cut_off = state.config.options.fencing_enabled
            && !resource.is_orphan
            && self.with(Policy::ResetConnection).next().is_some();
        let cut_off = resource.remote_node.filter(|node| is_cut_off && !state.node_state(*node).was_fenced);
        out_of_reach
            .chain(by_policy)
            .chain(cut_off.map(|node| (node, FenceReason::ConnectionFailed)))
            .collect()
    }
}
