//! The parameters and meta attributes that an action is executed with (GR4).

use base::Task;
use cib_model::text::{Str, Table, meta_name, ms_to_s};

use super::names;
use crate::actions::{Action, ActionIdx, Actions, Detail, Fencing, Inputs, Operation};
use crate::observed::FenceReason;
use crate::{NodeIdx, ResourceIdx};

/// The operation whose definition supplies an action's settings (RO4.1).
pub(super) fn defining_task(plan: &Actions, id: ActionIdx) -> Task {
    match plan.table.detail(id) {
        Some(Detail::Cancellation { was_in_effect: false, .. }) => Task::Cancel,
        _ => plan.table.operations.task(plan.table[id].operation),
    }
}

/// The node that the graph names for an action (GR5.3).
pub(super) fn named_node(action: &Action) -> Option<NodeIdx> {
    action.node.filter(|_| !action.is_pseudo() || action.operation.fence_action().is_some())
}

/// The operation that an action performs or, for a notification, is about.
pub(super) fn subject(action: &Action) -> Operation {
    action.operation.notification().map_or(action.operation, |(_, phase)| phase.opening())
}

/// The contents of `<attributes>`, sorted by name.
pub(super) fn of(inputs: Inputs<'_>, plan: &Actions, id: ActionIdx) -> Vec<(Str, Str)> {
    let (state, action) = (inputs.state, &plan.table[id]);
    // The graph already has the times that these rules propose.
    let recheck = &mut { plan.recheck };
    let mut all = Attributes(vec![("crm_feature_set".into(), base::CRM_FEATURE_SET.into())]);
    if let Some(resource) = action.resource {
        from_resource(inputs, resource, &mut all);
        if let Some(node) = action.node {
            all.extend(&state.operation_parameters(
                resource,
                &defining_task(plan, id),
                action.interval_ms,
                node,
                recheck,
            ));
        }
        if let Some(host) = plan.goals.address_host(inputs, resource) {
            all.0.push(("addr".into(), state.node(host).name.clone()));
        }
        if inputs.is_primitive(resource) {
            all.extend(&state.parameters(resource, action.node, recheck));
        }
    }
    if let Some(node) = named_node(action) {
        all.meta("on_node", state.node(node).name.clone());
        all.meta("on_node_uuid", state.node(node).id.clone());
    }
    from_action(inputs, plan, id, &mut all);
    if let Some((resource, host)) = action.resource.zip(physical_host(inputs, plan, action)) {
        all.meta("physical-host", state.node(host).name.clone());
        all.copy_meta(&inputs.resource(resource).meta, "container-attribute-target");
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

/// Adds the meta attributes that describe the resource to its agent (GR4.3).
fn from_resource(inputs: Inputs<'_>, id: ResourceIdx, all: &mut Attributes) {
    let resource = inputs.resource(id);
    if resource.is_primitive() {
        if let Some(number) = resource.instance {
            all.meta("clone", number.to_string());
        }
        all.copy_meta(&resource.meta, "clone");
        all.copy_meta(&resource.meta, "remote-node");
        if let Some(launcher) = resource.launcher {
            all.meta("container", inputs.resource(launcher).id.clone());
        }
        all.0
            .extend(resource.meta.get_str("external-ip").map(|address| ("pcmk_external_ip".into(), address)));
    }
    let clone = inputs.resource(inputs.outermost(id));
    let Some(limits) = clone.as_clone() else { return };
    all.meta("globally-unique", clone.is_unique.to_string());
    all.meta("notify", clone.notify.to_string());
    all.meta("clone-max", limits.max.to_string());
    all.meta("clone-node-max", limits.node_max.to_string());
    if clone.is_promotable {
        for (max, node_max) in [("promoted-max", "promoted-node-max"), ("master-max", "master-node-max")] {
            all.meta(max, limits.promoted_max.to_string());
            all.meta(node_max, limits.promoted_node_max.to_string());
        }
    }
}

/// Adds the meta attributes that are particular to this action (GR4.2).
fn from_action(inputs: Inputs<'_>, plan: &Actions, id: ActionIdx, all: &mut Attributes) {
    let (state, table, action) = (inputs.state, &plan.table, &plan.table[id]);
    if action.expected != 0 {
        all.meta("op_target_rc", action.expected.to_string());
    }
    match action.operation {
        Operation::ClearFailcount | Operation::Shutdown => all.meta("op_no_wait", "true"),
        Operation::Frame(step, _) | Operation::FencingFrame(step) => {
            all.meta("notify_key_type", step.name());
            all.meta("notify_key_operation", &names::notified_task(table, action.operation));
            all.meta("notify_type", if step.is_after() { "post" } else { "pre" });
            all.meta("notify_operation", &table.operations.task(subject(action)));
        }
        Operation::MigrateTo
            if !action.is_cancellation()
                && action.resource.is_some_and(|resource| !inputs.resource(resource).is_connection) =>
        {
            all.meta("record-pending", "true");
        }
        _ => {}
    }
    match table.detail(id) {
        Some(Detail::Fencing(fencing)) => from_fencing(inputs, plan, action, fencing, all),
        Some(Detail::Migration { source, target }) => {
            all.meta("migrate_source", state.node_name(*source));
            all.meta("migrate_target", state.node_name(*target));
        }
        Some(Detail::Cancellation { call_id, .. }) => {
            all.meta("operation", &table.operations.task(action.operation));
            if let Some(call_id) = call_id {
                all.meta("call-id", call_id.to_string());
            }
        }
        Some(Detail::Notified { variables, .. }) => all.extend_meta(variables),
        Some(Detail::Threshold { .. }) | None => {}
    }
    if let Some(resource) = action.resource {
        let task = defining_task(plan, id);
        all.extend_meta(
            &state
                .operation_settings(resource, &task, action.interval_ms, action.node, &mut { plan.recheck })
                .meta,
        );
    }
    // A notification learns from its round which event it is about (NT2.4).
    if let Some(Detail::Notified { step: Some(step), .. }) = table.detail(id) {
        from_action(inputs, plan, *step, all);
    }
}

fn from_fencing(
    inputs: Inputs<'_>,
    plan: &Actions,
    action: &Action,
    fencing: &Fencing,
    all: &mut Attributes,
) {
    all.meta("stonith_action", action.operation.fence_action().unwrap_or_default());
    if inputs.options().uses_unfencing {
        all.meta("digests-all", fencing.full_digests.as_str());
        all.meta("digests-secure", fencing.public_digests.as_str());
    }
    let delay_ms = inputs.options().priority_fencing_delay_ms;
    if delay_ms > 0 && fencing.reason == Some(FenceReason::NoLongerMember) {
        let is_delayed = action.node.is_some_and(|target| deserves_head_start(inputs, plan, target));
        all.meta("priority-fencing-delay", if is_delayed { ms_to_s(delay_ms) } else { 0 }.to_string());
    }
}

/// Whether the target should win if both sides of a split try to fence each other (FN2.3).
fn deserves_head_start(inputs: Inputs<'_>, plan: &Actions, target: NodeIdx) -> bool {
    let members = || inputs.nodes().iter().copied().filter(|node| inputs.state.node(*node).is_cluster_node());
    let priority = |node| inputs.state.node_state(node).priority;
    !plan.goals.nodes[target].online
        && members().filter(|node| plan.goals.nodes[*node].online).count() <= members().count() / 2
        && members().all(|node| priority(node) <= priority(target))
        && members().any(|node| priority(node) < priority(target))
}

/// The host of a guest node, for agents that keep their node attributes there (RM4.4).
fn physical_host(inputs: Inputs<'_>, plan: &Actions, action: &Action) -> Option<NodeIdx> {
    let launcher = inputs.state.config.node_launcher(action.node?).filter(|_| !action.is_cancellation())?;
    match subject(action) {
        Operation::Stop | Operation::Demote => plan.goals.current_node(inputs, launcher),
        Operation::Start | Operation::Promote | Operation::Monitor => plan.goals[launcher].node,
        _ => None,
    }
}
