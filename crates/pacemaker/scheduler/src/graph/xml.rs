//! The transition graph in the format that controllers read (GR5).

use base::Score;
use cib_model::text::parse_int;
use xml::Document;

use super::{Graph, attributes, names};
use crate::actions::{Action, ActionIdx, Actions, Inputs, Operation, maintenance_changes};
use crate::{NodeIdx, ResourceIdx};

pub(crate) fn write(inputs: Inputs<'_>, plan: &Actions, graph: &Graph) -> Document {
    let mut writer = Writer { inputs, plan, doc: header(inputs, graph) };
    let root = writer.doc.root();
    for (number, synapse) in graph.synapses().enumerate() {
        let element = writer.doc.append_with(root, "synapse", &[("id", &number.to_string())]);
        let priority = priority(inputs, &plan.table[synapse.action]);
        if priority > Score::ZERO {
            writer.doc.set_attr(element, "priority", &priority.value().to_string());
        }
        let set = writer.doc.append(element, "action_set");
        writer.action(set, synapse.action);
        let triggers = writer.doc.append(element, "inputs");
        for &input in synapse.inputs {
            let trigger = writer.doc.append(triggers, "trigger");
            writer.reference(trigger, input);
        }
    }
    writer.doc
}

/// The root element, with the options that the controller needs for the transition (GR5.1).
fn header(inputs: Inputs<'_>, graph: &Graph) -> Document {
    let options = inputs.options();
    let option = |name| (name, options.text(name));
    let recheck_by = graph.published_recheck.time_s().map(|time_s| time_s.to_string());
    let mut doc = Document::new("transition_graph");
    for (name, value) in [
        option("cluster-delay"),
        option("fencing-timeout"),
        ("failed-stop-offset", Some("INFINITY")),
        ("failed-start-offset", Some(if options.start_failure_is_fatal { "INFINITY" } else { "1" })),
        option("batch-limit"),
        ("transition_id", Some("1")),
        ("migration-limit", options.text("migration-limit").filter(|limit| parse_int(limit) > Some(0))),
        ("recheck-by", recheck_by.as_deref()),
    ] {
        if let Some(value) = value {
            doc.set_attr(doc.root(), name, value);
        }
    }
    doc
}

/// GR5.2. The controller runs actions with the priority `INFINITY` even in an aborted transition (AC5.4, NT1.1, NT2.4).
fn priority(inputs: Inputs<'_>, action: &Action) -> Score {
    let Some(resource) = action.resource else { return Score::ZERO };
    let follows_event = action.operation.notification().is_some_and(|(step, _)| step.is_after());
    if follows_event || (action.operation.is_closing() && inputs.has_instances(resource)) {
        return Score::INFINITY;
    }
    match inputs.parent(resource).map(|parent| inputs.resource(parent)) {
        Some(clone) if clone.is_promotable => clone.priority,
        _ => inputs.placement.priority(resource),
    }
}

struct Writer<'a> {
    inputs: Inputs<'a>,
    plan: &'a Actions,
    doc: Document,
}

impl Writer<'_> {
    /// Appends an action's element with the attributes that identify it (GR5.3).
    fn reference(&mut self, parent: xml::NodeId, id: ActionIdx) -> xml::NodeId {
        let (state, table, doc) = (self.inputs.state, &self.plan.table, &mut self.doc);
        let action = &table[id];
        let name = if action.is_pseudo() {
            "pseudo_event"
        } else if calls_executor(action) {
            "rsc_op"
        } else {
            "crm_event"
        };
        let element = doc.append(parent, name);
        if action.operation == Operation::LrmDelete {
            doc.set_attr(element, "mode", "cib");
        }
        doc.set_attr(element, "id", &id.number().to_string());
        doc.set_attr(element, "operation", &names::operation(state, table, id));
        let (key, history_key) = (names::key(state, table, id), names::history_key(state, table, id));
        doc.set_attr(element, "operation_key", history_key.as_ref().unwrap_or(&key));
        if history_key.is_some() {
            doc.set_attr(element, "internal_operation_key", &key);
        }
        if let Some(node) = attributes::named_node(action) {
            doc.set_attr(element, "on_node", state.node_name(node));
            doc.set_attr(element, "on_node_uuid", &state.node(node).id);
            if let Some(router) = router(self.inputs, self.plan, action, node) {
                doc.set_attr(element, "router_node", state.node_name(router));
            }
        }
        element
    }

    fn action(&mut self, parent: xml::NodeId, id: ActionIdx) {
        let (inputs, action) = (self.inputs, &self.plan.table[id]);
        let element = self.reference(parent, id);
        if let Some(primitive) = action.resource.filter(|_| !action.is_pseudo()) {
            self.primitive(element, action, primitive);
        }
        let doc = &mut self.doc;
        let values = doc.append(element, "attributes");
        for (name, value) in attributes::of(inputs, self.plan, id) {
            if is_attribute_name(&name) {
                doc.set_attr(values, &name, &value);
            } else {
                doc.append_with(values, "param", &[("name", &name), ("value", &value)]);
            }
        }
        let downed = downed_nodes(inputs, self.plan, action);
        if !downed.is_empty() {
            let list = doc.append(element, "downed");
            for node in downed {
                doc.append_with(list, "node", &[("id", node)]);
            }
        }
        // The controller learns from this list which remote nodes enter or leave maintenance (GR5.6).
        if action.operation == Operation::MaintenanceNodes {
            let list = doc.append(element, "maintenance");
            for node in maintenance_changes(inputs) {
                let flag = if inputs.state.node_state(node).maintenance { "1" } else { "0" };
                doc.append_with(
                    list,
                    "node",
                    &[("id", &inputs.state.node(node).id), ("node_in_maintenance", flag)],
                );
            }
        }
    }

    /// Names the agent, so that the executor can register the resource (GR5.4).
    fn primitive(&mut self, parent: xml::NodeId, action: &Action, primitive: ResourceIdx) {
        if let Some(lock) = self.inputs.placement.lock(primitive)
            && action.node == Some(lock.node)
            && (action.operation == Operation::Stop || !self.plan.goals.nodes[lock.node].shutting_down)
        {
            self.doc.set_attr(parent, "shutdown-lock", &lock.since_s.to_string());
        }
        let element = self.doc.append(parent, "primitive");
        let (id, long_id) = names::executor_ids(self.inputs.state, primitive);
        let agent = self.inputs.resource(primitive).agent();
        for (name, value) in [
            ("id", Some(id)),
            ("long-id", long_id),
            ("class", agent.class.as_ref()),
            ("provider", agent.provider.as_ref()),
            ("type", agent.kind.as_ref()),
        ] {
            if let Some(value) = value {
                self.doc.set_attr(element, name, value);
            }
        }
    }
}

/// Whether a node's executor performs the action, and not a controller.
pub(crate) fn calls_executor(action: &Action) -> bool {
    action.resource.is_some()
        && !action.is_pseudo()
        && !matches!(action.operation, Operation::ClearFailcount | Operation::LrmDelete)
}

/// Whether a parameter can be written as an XML attribute (GR4.1).
fn is_attribute_name(name: &str) -> bool {
    name.starts_with(|first: char| first.is_alphabetic() || first == '_')
        && name.chars().all(|other| other.is_alphanumeric() || matches!(other, '_' | '-' | '.'))
        && name != "xmlns"
}

/// The cluster node that holds the connection when an action for a remote node runs (RM4.3).
fn router(inputs: Inputs<'_>, plan: &Actions, action: &Action, node: NodeIdx) -> Option<NodeIdx> {
    use Operation::{Demote, MigrateFrom, MigrateTo, Stop};

    let connection = inputs.state.node(node).connection.filter(|_| action.resource.is_some())?;
    let (current, goal) = (plan.goals.current_node(inputs, connection), &plan.goals[connection]);
    let has_moved = goal.partial_migration.is_some() && inputs.launcher(connection).is_none();
    let precedes_move = action.is_cancellation()
        || matches!(attributes::subject(action), Stop | Demote | MigrateTo | MigrateFrom);
    if precedes_move && !has_moved { current.or(goal.node) } else { goal.node.or(current) }
}

/// The IDs of the nodes that an action takes down (GR5.5).
fn downed_nodes<'a>(inputs: Inputs<'a>, plan: &Actions, action: &Action) -> Vec<&'a str> {
    let id = |node| inputs.state.node(node).id.as_str();
    match (action.operation, action.resource, action.node) {
        (Operation::Shutdown, _, Some(node)) => vec![id(node)],
        (Operation::Reboot | Operation::PowerOff, _, Some(node)) => {
            let active =
                inputs.state.node_state(node).active.iter().map(|resource| inputs.resource(*resource));
            let guests = active
                .filter(|resource| resource.launcher.is_some())
                .filter_map(|resource| resource.remote_node);
            let has_remote_nodes = inputs.state.config.nodes.iter().any(|node| !node.is_cluster_node());
            std::iter::once(node).chain(guests.filter(|_| has_remote_nodes)).map(id).collect()
        }
        (Operation::Stop, Some(resource), _)
            if inputs.resource(resource).is_connection && !action.is_pseudo() =>
        {
            // A placeholder has no details.
            let migrates = plan
                .table
                .matching(resource, Operation::MigrateFrom)
                .any(|id| plan.table.detail(id).is_some());
            if migrates { Vec::new() } else { vec![inputs.resource(resource).id.as_str()] }
        }
        _ => Vec::new(),
    }
}
