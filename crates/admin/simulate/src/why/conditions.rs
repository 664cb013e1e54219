//! The conditions of a node or resource that matter whatever the scores are.

use cib_model::nvset::{self, SetKind};
use scheduler::constraints::LossPolicy;
use scheduler::observed::BlockReason;
use scheduler::{ClusterState, NodeIdx, ResourceIdx, Role, Schedule};
use status::Remedy;
use xml::Element;

use super::{NodeCondition, Reason, ReasonKind, actions, causes, waits};

/// Why nothing may run on a node.
pub(super) fn of_node(schedule: &Schedule, node: NodeIdx) -> Option<Reason> {
    if schedule.placement.is_available(node) {
        return None;
    }
    let state = &schedule.state;
    let observed = state.node_state(node);
    let name = state.node_name(node).to_string();
    let (cause, condition, remedy) = if observed.unclean {
        let remedy =
            if status::may_be_off(state, node) { Remedy::FenceNode(name) } else { Remedy::ShowMembers };
        ("unclean", NodeCondition::Unclean, Some(remedy))
    } else if !state.node(node).is_cluster_node() && (!observed.online || observed.is_available()) {
        ("offline", NodeCondition::Offline, None)
    } else if observed.shutting_down {
        ("shutdown", NodeCondition::ShuttingDown, None)
    } else if !observed.online {
        ("offline", NodeCondition::Offline, Some(Remedy::StartNode(name)))
    } else if observed.pending {
        ("pending", NodeCondition::Pending, None)
    } else if observed.standby_on_fail {
        ("fail-standby", NodeCondition::StandbyOnFail, None)
    } else if observed.standby {
        let end_standby = |node| status::rolling::end_standby(&state.config.cib, node);
        ("standby", NodeCondition::Standby, end_mode(state, node, "standby", end_standby))
    } else {
        (
            "maintenance",
            NodeCondition::Maintenance,
            end_mode(state, node, "maintenance", Remedy::EndMaintenance),
        )
    };
    Some(Reason::new(cause, ReasonKind::Node(condition), remedy))
}

/// Removes the node attribute that keeps a node in standby or maintenance mode.
fn end_mode(
    state: &ClusterState,
    node: NodeIdx,
    name: &'static str,
    end_permanent: impl FnOnce(String) -> Remedy,
) -> Option<Remedy> {
    // A remote or guest node is also in maintenance mode while its connection is unmanaged.
    if !state.node_state(node).attribute(name).is_some_and(base::is_true) {
        return None;
    }

    let node = state.node_name(node);
    let listed = state
        .config
        .section("nodes")
        .and_then(|nodes| nodes.children().find(|listed| listed.attr("uname") == Some(node)));
    let is_permanent = listed
        .is_some_and(|listed| nvset::own_pairs(listed, SetKind::Instance).any(|pair| pair.is_named(name)));
    Some(if is_permanent {
        end_permanent(node.into())
    } else {
        Remedy::DeleteTransientAttribute { node: node.into(), name }
    })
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
    } else if state.resource_state(primitive).blocked.is_some() {
        found.push(blocked(schedule, primitive));
    } else if !state.is_controlled(primitive) {
        found.extend(failed_connection(state, primitive));
        found.push(unmanaged(state, primitive));
    }
    if is_disabled(state, primitive) {
        found.push(disabled(state, primitive));
    } else if state.resource(primitive).role_limit.is_some() && placement.node(primitive).is_some() {
        found.push(Reason::new("target-role", ReasonKind::TargetUnpromoted, enable(state, primitive)));
    }
    found.extend(waits::blocked(schedule, primitive));
    if found.is_empty() && placement.node(primitive).is_none() {
        found.extend(causes::beyond_scores(schedule, primitive));
    }
    found
}

/// The failure of a connection that the cluster leaves alone, for the connection itself and for the resources behind it.
/// No recovery is planned, so no action would name that failure.
fn failed_connection(state: &ClusterState, primitive: ResourceIdx) -> Option<Reason> {
    let nodes = state.resource_state(primitive).active_on.iter();
    let beneath = nodes.filter_map(|node| state.node(*node).connection);
    let own = state.resource(primitive).is_connection.then_some(primitive);

    let failed = own
        .into_iter()
        .chain(beneath)
        .filter(|connection| state.resource_state(*connection).failed && !state.is_controlled(*connection));
    actions::failed_operation(state, failed)
}

pub(super) fn is_disabled(state: &ClusterState, resource: ResourceIdx) -> bool {
    state.resource(resource).role_limit == Some(Role::Stopped)
}

pub(super) fn disabled(state: &ClusterState, resource: ResourceIdx) -> Reason {
    Setting::find(state, resource, "target-role").reason(ReasonKind::Disabled, enable(state, resource))
}

/// Enables the resource whose `target-role` limits this one.
pub(super) fn enable(state: &ClusterState, resource: ResourceIdx) -> Option<Remedy> {
    let setting = Setting::find(state, resource, "target-role");
    if setting.is_removable { Some(Remedy::EnableResource(setting.owner)) } else { setting.set_to("Started") }
}

/// Where the value of a resource's meta attribute comes from.
struct Setting {
    name: &'static str,
    /// The nearest of the resource and its ancestors that sets it, or else the top-level resource.
    owner: String,
    is_from_defaults: bool,
    /// `pcs resource enable` and `manage` only remove a value, which has no effect if a template or the defaults
    /// supply the same one.
    is_removable: bool,
    /// `pcs resource meta` needs a configured resource, and writes into its first set. A rule can disable that set, and a
    /// template takes precedence over it.
    is_overridable: bool,
}

impl Setting {
    fn find(state: &ClusterState, resource: ResourceIdx, name: &'static str) -> Setting {
        let config = &state.config;
        let value = state.resource(resource).meta.get(name);
        let supplies = |element: Element<'_>| {
            nvset::own_pairs(element, SetKind::Meta)
                .any(|pair| pair.entry() == value.map(|value| (name, value)))
        };
        let has_it = |element: Option<xml::NodeId>| {
            element.is_some_and(|element| supplies(config.cib.element(element)))
        };
        let in_template = |part| has_it(state.resource(part).definition.template);

        let in_defaults = config.section("rsc_defaults").is_some_and(supplies);
        // The implied connection of a guest node takes `is-managed` from its launcher.
        let own = state.resource(resource);
        let launcher = own.launcher.filter(|_| name == "is-managed" && own.definition.element.is_none());
        let owner = config
            .lineage(resource)
            .chain(launcher)
            .find(|part| has_it(state.resource(*part).definition.element) || in_template(*part));
        let target = owner.unwrap_or(config.top(resource));
        let takes_effect =
            |element| nvset::sets(config.cib.element(element), SetKind::Meta).all(|set| set.rule().is_none());
        Setting {
            name,
            owner: state.resource(target).configured_id().to_string(),
            is_overridable: state.resource(target).definition.element.is_some_and(takes_effect)
                && !in_template(target),
            is_from_defaults: in_defaults && owner.is_none(),
            is_removable: !in_defaults && owner.is_some_and(|owner| !in_template(owner)),
        }
    }

    fn set_to(&self, value: &'static str) -> Option<Remedy> {
        self.is_overridable.then(|| Remedy::SetMeta { resource: self.owner.clone(), name: self.name, value })
    }

    fn reason(&self, kind: ReasonKind, remedy: Option<Remedy>) -> Reason {
        let reason = Reason::new(self.name, kind, remedy);
        if self.is_from_defaults {
            reason.wrapped(|setting| ReasonKind::InDefaults { setting })
        } else {
            reason
        }
    }
}

pub(super) fn blocked(schedule: &Schedule, primitive: ResourceIdx) -> Reason {
    let state = &schedule.state;
    let (kind, remedy) = match state.resource_state(primitive).blocked {
        Some(BlockReason::Failure(_)) => (
            ReasonKind::Blocked,
            Some(Remedy::CleanUpResource(state.resource(primitive).configured_id().to_string())),
        ),
        Some(BlockReason::MultiplyActive(_)) => (ReasonKind::MultipleActive, None),

        Some(BlockReason::Ticket) | None => {
            let lost = schedule.constraints.tickets.iter().find(|constraint| {
                !constraint.granted
                    && constraint.loss_policy == LossPolicy::Freeze
                    && state.config.lineage(primitive).any(|part| part == constraint.resource)
            });
            (
                lost.map_or(ReasonKind::Blocked, |lost| ReasonKind::TicketLost {
                    ticket: lost.ticket.to_string(),
                }),
                None,
            )
        }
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
        let remedy = end_mode(state, *node, "maintenance", Remedy::EndMaintenance);
        let node = state.node_name(*node).to_string();
        return Reason::new(
            "maintenance",
            ReasonKind::NamedNode { node, condition: NodeCondition::Maintenance },
            remedy,
        );
    }
    if observed.maintenance {
        let setting = Setting::find(state, primitive, "maintenance");
        return setting.reason(ReasonKind::InMaintenance, setting.set_to("false"));
    }
    let setting = Setting::find(state, primitive, "is-managed");
    let remedy = if setting.is_removable {
        Some(Remedy::ManageResource(setting.owner.clone()))
    } else {
        setting.set_to("true")
    };
    setting.reason(ReasonKind::Unmanaged, remedy)
}

pub(super) fn lacks_quorum(options: &scheduler::config::Options) -> bool {
    !options.has_quorum && options.no_quorum_policy != scheduler::config::QuorumPolicy::Ignore
}

pub(super) fn no_quorum(freeze: bool) -> Reason {
    Reason::new(
        if freeze { "quorum freeze" } else { "no quorum" },
        ReasonKind::NoQuorum { freeze },
        Some(Remedy::ShowMissingNodes),
    )
}
