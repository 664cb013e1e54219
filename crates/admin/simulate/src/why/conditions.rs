//! The conditions of a node or resource that matter whatever the scores are.

use cib_model::nvset::{self, SetKind};
use scheduler::observed::BlockReason;
use scheduler::{ClusterState, NodeIdx, ResourceIdx, Role, Schedule};
use status::Remedy;

use super::{NodeCondition, Reason, ReasonKind, causes, waits};

/// Why nothing may run on a node.
pub(super) fn of_node(schedule: &Schedule, node: NodeIdx) -> Option<Reason> {
    if schedule.placement.is_available(node) {
        return None;
    }
    let state = &schedule.state;
    let (status, observed) = (schedule.placement.node_state(node), state.node_state(node));
    let name = state.node_name(node).to_string();
    let (cause, condition, remedy) = if status.unclean {
        let remedy =
            if status::may_be_off(state, node) { Remedy::FenceNode(name) } else { Remedy::ShowMembers };
        ("unclean", NodeCondition::Unclean, Some(remedy))
    } else if !state.node(node).is_cluster_node() && !status.online {
        ("offline", NodeCondition::Offline, None)
    } else if status.shutting_down {
        ("shutdown", NodeCondition::ShuttingDown, None)
    } else if !status.online {
        ("offline", NodeCondition::Offline, Some(Remedy::StartNode(name)))
    } else if observed.pending {
        ("pending", NodeCondition::Pending, None)
    } else if observed.standby_on_fail {
        ("fail-standby", NodeCondition::StandbyOnFail, None)
    } else if observed.standby {
        ("standby", NodeCondition::Standby, Some(Remedy::EndStandby(name)))
    } else {
        ("maintenance", NodeCondition::Maintenance, Some(Remedy::EndMaintenance(name)))
    };
    Some(Reason::new(cause, ReasonKind::Node(condition), remedy))
}

/// The reasons that apply on all nodes, the most important first.
pub(super) fn of_resource(schedule: &Schedule, primitive: ResourceIdx) -> Vec<Reason> {
    let Schedule { state, placement, .. } = schedule;
    let mut found = Vec::new();
    if state.resource(primitive).is_orphan {
        found.push(Reason::new("removed", ReasonKind::Removed, None));
    }
    if state.config.options.stop_all_resources {
        let remedy = Remedy::SetProperty { name: "stop-all-resources", value: false };
        found.push(Reason::new("stop-all-resources", ReasonKind::StopAllResources, Some(remedy)));
    }
    if state.config.options.fencing_enabled && !state.config.has_fence_device {
        found.push(Reason::new("no-fencing", ReasonKind::NoFenceDevices, Some(Remedy::CreateFenceDevice)));
    } else if placement.is_blocked(primitive) {
        found.push(blocked(state, primitive));
    } else if !placement.is_managed(primitive) {
        found.push(unmanaged(state, primitive));
    }
    if is_disabled(state, primitive) {
        found.push(Reason::new("target-role", ReasonKind::Disabled, Some(enable(state, primitive))));
    } else if state.resource(primitive).role_limit.is_some() && placement.node(primitive).is_some() {
        found.push(Reason::new("target-role", ReasonKind::TargetUnpromoted, Some(enable(state, primitive))));
    }
    found.extend(waits::blocked(schedule, primitive));
    if found.is_empty() && placement.node(primitive).is_none() {
        found.extend(causes::beyond_scores(schedule, primitive));
    }
    found
}

pub(super) fn is_disabled(state: &ClusterState, resource: ResourceIdx) -> bool {
    state.resource(resource).role_limit == Some(Role::Stopped)
}

/// Enables the resource whose `target-role` limits this one.
pub(super) fn enable(state: &ClusterState, resource: ResourceIdx) -> Remedy {
    Remedy::EnableResource(owner_of(state, resource, "target-role"))
}

/// The ID of the resource on which a meta attribute of this one is set: itself or an ancestor.
fn owner_of(state: &ClusterState, resource: ResourceIdx, name: &str) -> String {
    let config = &state.config;
    let sets_it = |element| {
        nvset::own_pairs(config.cib.element(element), SetKind::Meta).any(|pair| pair.is_named(name))
    };
    let owner = config.lineage(resource).find(|owner| {
        let definition = &state.resource(*owner).definition;
        definition.element.into_iter().chain(definition.template).any(sets_it)
    });
    state.resource(owner.unwrap_or(config.top(resource))).configured_id().to_string()
}

fn blocked(state: &ClusterState, primitive: ResourceIdx) -> Reason {
    let (kind, remedy) = match state.resource_state(primitive).blocked {
        Some(BlockReason::Failure(_)) => (
            ReasonKind::Blocked,
            Some(Remedy::CleanUpResource(state.resource(primitive).configured_id().to_string())),
        ),
        Some(BlockReason::MultiplyActive(_)) => (ReasonKind::MultipleActive, None),
        // Placement itself blocks a resource only for a ticket with `loss-policy=freeze`.
        Some(BlockReason::Ticket) | None => (ReasonKind::TicketLost, None),
    };
    Reason::new("blocked", kind, remedy)
}

pub(super) fn unmanaged(state: &ClusterState, primitive: ResourceIdx) -> Reason {
    if state.config.options.maintenance_mode {
        let remedy = Remedy::SetProperty { name: "maintenance-mode", value: false };
        return Reason::new("maintenance-mode", ReasonKind::MaintenanceMode, Some(remedy));
    }
    let observed = state.resource_state(primitive);
    if let Some(node) = observed.active_on.iter().find(|node| state.node_state(**node).maintenance) {
        let node = state.node_name(*node).to_string();
        let remedy = Remedy::EndMaintenance(node.clone());
        return Reason::new(
            "maintenance",
            ReasonKind::NamedNode { node, condition: NodeCondition::Maintenance },
            Some(remedy),
        );
    }
    if observed.maintenance {
        let remedy = Remedy::EndResourceMaintenance(owner_of(state, primitive, "maintenance"));
        return Reason::new("maintenance", ReasonKind::InMaintenance, Some(remedy));
    }
    let id = state.resource(primitive).configured_id();
    Reason::new("is-managed", ReasonKind::Unmanaged, Some(Remedy::ManageResource(id.to_string())))
}

pub(super) fn no_quorum(freeze: bool) -> Reason {
    Reason::new(
        if freeze { "quorum freeze" } else { "no quorum" },
        ReasonKind::NoQuorum { freeze },
        Some(Remedy::ShowMissingNodes),
    )
}
