//! The parameters and meta attributes that an action is executed with.

use base::{OcfExit, Task};
use cib_model::text::{Str, Table, meta_name, ms_to_s};
use cib_model::vip::{HANDOVER_PARAMETER, NEXT_NODE_PARAMETER};

use super::{Action, Power, Work, departure};
use crate::config::{CloneSettings, Resource};
use crate::observed::FenceReason;
use crate::plan::{Access, Phase, unfencing};
use crate::{ClusterState, NodeIdx, ResourceIdx, Schedule};

/// The node that the graph names for an action.
pub(super) fn named_node(action: &Action) -> Option<NodeIdx> {
    action.node.filter(|_| !action.is_pseudo || matches!(action.work, Work::Fence(_)))
}

/// The contents of `<attributes>`, sorted by name. `variables` are those of the clone's notifications.
pub(super) fn of(schedule: &Schedule, action: &Action, variables: Option<&Table>) -> Vec<(Str, Str)> {
    let state = &schedule.state;
    let mut all = Attributes(vec![("crm_feature_set".into(), base::CRM_FEATURE_SET.into())]);
    if let Some(node) = named_node(action) {
        all.meta("on_node", state.node(node).name.clone());
        all.meta("on_node_uuid", state.node(node).id.clone());
    }
    from_work(schedule, action, &mut all);
    if let Some(variables) = variables {
        all.extend_meta(variables);
    }
    if let Some(resource) = action.resource {
        all.0.extend(
            PROPERTIES
                .iter()
                .filter_map(|(name, property)| Some((Str::lit(name), property.of(state, resource)?))),
        );
        from_definition(schedule, action, resource, &mut all);
    }

    all.0.sort_by(|one, other| one.0.cmp(&other.0));
    all.0.dedup_by(|later, earlier| later.0 == earlier.0);
    all.0
}

/// Of several values for a name, the first applies.
struct Attributes(Vec<(Str, Str)>);

impl Attributes {
    fn extend(&mut self, parameters: &Table) {
        self.0.extend(parameters.iter().map(|(name, value)| (name.clone(), value.clone())));
    }

    fn meta(&mut self, name: &str, value: impl Into<Str>) {
        self.0.push((meta_name(name), value.into()));
    }

    fn copy_meta(&mut self, meta: &Table, name: &str) {
        if let Some(value) = meta.get_str(name) {
            self.meta(name, value);
        }
    }

    fn extend_meta(&mut self, meta: &Table) {
        for (name, value) in meta.iter().filter(|(name, _)| !name.contains(['#', ':'])) {
            self.meta(name, value.clone());
        }
    }
}

/// Where a value that describes a resource to its agent comes from.
enum Property {
    Meta(&'static str),
    InstanceNumber,
    Launcher,
    CloneFlag(fn(&Resource) -> bool),
    CloneLimit(fn(&CloneSettings) -> u32),
    PromotionLimit(fn(&CloneSettings) -> u32),
}

const PROPERTIES: &[(&str, Property)] = &[
    ("CRM_meta_clone", Property::InstanceNumber),
    ("CRM_meta_clone", Property::Meta("clone")),
    ("CRM_meta_clone_max", Property::CloneLimit(|clone| clone.max)),
    ("CRM_meta_clone_node_max", Property::CloneLimit(|clone| clone.node_max)),
    ("CRM_meta_container", Property::Launcher),
    ("CRM_meta_globally_unique", Property::CloneFlag(|clone| clone.is_unique)),
    ("CRM_meta_master_max", Property::PromotionLimit(|clone| clone.promoted_max)),
    ("CRM_meta_master_node_max", Property::PromotionLimit(|clone| clone.promoted_node_max)),
    ("CRM_meta_notify", Property::CloneFlag(|clone| clone.notify)),
    ("CRM_meta_promoted_max", Property::PromotionLimit(|clone| clone.promoted_max)),
    ("CRM_meta_promoted_node_max", Property::PromotionLimit(|clone| clone.promoted_node_max)),
    ("CRM_meta_remote_node", Property::Meta("remote-node")),
    ("pcmk_external_ip", Property::Meta("external-ip")),
];

impl Property {
    fn of(&self, state: &ClusterState, resource: ResourceIdx) -> Option<Str> {
        let primitive = || Some(state.resource(resource)).filter(|own| own.is_primitive());
        let whole = || state.resource(state.config.outermost(resource));
        Some(match self {
            Property::Meta(name) => primitive()?.meta.get_str(name)?,
            Property::InstanceNumber => primitive()?.instance?.to_string().into(),
            Property::Launcher => state.resource(primitive()?.launcher?).id.clone(),
            Property::CloneFlag(flag) => whole().as_clone().map(|_| flag(whole()))?.to_string().into(),
            Property::PromotionLimit(_) if !whole().is_promotable => return None,
            Property::CloneLimit(limit) | Property::PromotionLimit(limit) => {
                limit(whole().as_clone()?).to_string().into()
            }
        })
    }
}

/// Adds the configured parameters and the settings of the operation.
fn from_definition(schedule: &Schedule, action: &Action, resource: ResourceIdx, all: &mut Attributes) {
    let state = &schedule.state;
    // The graph already has the times that these rules propose.
    let recheck = &mut { schedule.graph.recheck };
    let (task, interval_ms) = action.operation();
    all.extend_meta(&state.operation_settings(resource, &task, interval_ms, action.node, recheck).meta);

    let Some(node) = action.node else { return };
    all.extend(&state.operation_parameters(resource, &task, interval_ms, node, recheck));
    if state.resource(resource).uses_host_address
        && let Some(host) = state
            .resource(resource)
            .launcher
            .and_then(|container| schedule.placement.node(container).or(state.current_node(container)))
    {
        all.0.push(("addr".into(), state.node(host).name.clone()));
    }
    all.extend(&state.parameters(resource, Some(node), recheck));
    if let Some(host) = physical_host(schedule, action) {
        all.meta("physical-host", state.node(host).name.clone());
        all.copy_meta(&state.resource(resource).meta, "container-attribute-target");
    }
}

/// Adds the meta attributes that are particular to this action.
fn from_work(schedule: &Schedule, action: &Action, all: &mut Attributes) {
    let state = &schedule.state;
    match &action.work {
        Work::Probe { expected } | Work::Recurring { expected, .. } if *expected != OcfExit::OK => {
            all.meta("op_target_rc", expected.0.to_string())
        }
        Work::ClearFailures | Work::Shutdown => all.meta("op_no_wait", "true"),
        Work::Notify(round) | Work::Notified(round) => {
            all.meta("notify_key_type", round.word());
            let clone =
                action.resource.map(|resource| state.resource_state(state.config.outermost(resource)));
            let reports_fencing = round.event() == Task::Stopped
                && clone.is_some_and(|clone| {
                    clone.active_on.iter().any(|node| schedule.plan.access(*node).is_fenced())
                });
            all.meta("notify_key_operation", &if reports_fencing { Task::Fence } else { round.event() });
            all.meta("notify_type", round.word());
            all.meta("notify_operation", &round.phase.task());
        }
        Work::NotifyLoss { instance, node } => {
            all.meta("notify_key_type", "post");
            all.meta("notify_key_operation", &Task::Fence);
            all.meta("notify_type", "post");
            all.meta("notify_operation", &Task::Stop);
            all.meta("notify_stop_resource", state.resource(*instance).id.as_str());
            all.meta("notify_stop_uname", state.node_name(*node));
        }
        Work::MigrateTo(migration) | Work::MigrateFrom(migration) => {
            all.meta("migrate_source", state.node_name(migration.source));
            all.meta("migrate_target", state.node_name(migration.target));
            // If the source is lost meanwhile, only this record shows that the resource may be on the target.
            if action.task() == Task::MigrateTo
                && action.resource.is_some_and(|resource| !state.resource(resource).is_connection)
            {
                all.meta("record-pending", "true");
            }
        }
        Work::Cancel { task, call_id, .. } => {
            all.meta("operation", task);
            if let Some(call_id) = call_id {
                all.meta("call-id", call_id.to_string());
            }
        }
        Work::Role(Phase::Stop)
            if let Some((resource, node)) = action.resource.zip(action.node)
                && let Some(departure) = departure::of(schedule, resource, node) =>
        {
            all.0.push((Str::lit(NEXT_NODE_PARAMETER), departure.next_node.into()));
            all.0.extend(departure.handover.map(|time| (Str::lit(HANDOVER_PARAMETER), time.into())));
        }
        Work::Fence(power) if let Some(node) = action.node => from_fencing(schedule, *power, node, all),
        _ => {}
    }
}

fn from_fencing(schedule: &Schedule, power: Power, node: NodeIdx, all: &mut Attributes) {
    let state = &schedule.state;
    all.meta("stonith_action", power.as_str());
    if state.config.options.uses_unfencing {
        let entries = unfencing::device_entries(state, node, &mut { schedule.graph.recheck });
        for (column, name) in ["digests-all", "digests-secure"].into_iter().enumerate() {
            all.meta(
                name,
                entries.iter().flat_map(|entry| [entry[column].as_str(), ","]).collect::<String>(),
            );
        }
    }

    let delay_ms = state.config.options.priority_fencing_delay_ms;
    if delay_ms > 0 && *schedule.plan.access(node) == Access::Fence(FenceReason::NoLongerMember) {
        let delay_s = if deserves_head_start(state, node) { ms_to_s(delay_ms) } else { 0 };
        all.meta("priority-fencing-delay", delay_s.to_string());
    }
}

/// Whether the target should win if both sides of a split try to fence each other.
fn deserves_head_start(state: &ClusterState, target: NodeIdx) -> bool {
    let members = || state.nodes().filter(|(node, _)| node.is_cluster_node()).map(|(_, member)| member);
    let priority = state.node_state(target).priority;
    members().filter(|member| member.online).count() <= members().count() / 2
        && members().all(|member| member.priority <= priority)
        && members().any(|member| member.priority < priority)
}

/// The host of a guest node, for agents that keep their node attributes there.
fn physical_host(schedule: &Schedule, action: &Action) -> Option<NodeIdx> {
    let launcher = schedule.state.config.node_launcher(action.node?)?;
    match action.work {
        Work::Role(_) | Work::Notify(_) | Work::NotifyLoss { .. } if !action.step()?.phase.raises_role() => {
            schedule.state.current_node(launcher)
        }
        Work::Role(_) | Work::Notify(_) | Work::Probe { .. } | Work::Recurring { .. } => {
            schedule.placement.node(launcher)
        }
        _ => None,
    }
}
