//! The transition graph in the format that controllers read.

use base::Score;
use cib_model::fast_hash::FastMap;
use cib_model::text::{Table, parse_int};
use xml::Document;

use super::build::nodes::maintenance_changes;
use super::build::remote::uses_present_connection;
use super::{Action, ActionIdx, Power, Work, attributes, names, variables};
use crate::plan::Phase;
use crate::{ClusterState, NodeIdx, ResourceIdx, Schedule};

pub(crate) fn write(schedule: &Schedule) -> Document {
    let mut writer = Writer { schedule, doc: header(schedule), variables: FastMap::default() };
    let root = writer.doc.root();
    for (number, (id, action)) in schedule.graph.actions.enumerate().enumerate() {
        let element = writer.doc.append_with(root, "synapse", &[("id", &number.to_string())]);
        let priority = priority(&schedule.state, action);
        if priority > Score::ZERO {
            writer.doc.set_attr(element, "priority", &priority.value().to_string());
        }

        let set = writer.doc.append(element, "action_set");
        writer.action(set, id);
        let triggers = writer.doc.append(element, "inputs");
        for &input in schedule.graph.inputs(id) {
            let trigger = writer.doc.append(triggers, "trigger");
            writer.reference(trigger, input);
        }
    }
    writer.doc
}

/// The root element, with the options that the controller needs for the transition.
fn header(schedule: &Schedule) -> Document {
    let options = &schedule.state.config.options;
    let option = |name| (name, options.text(name));
    let recheck_by = schedule.recheck_by().map(|time_s| time_s.to_string());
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

/// The controller runs actions with the priority `INFINITY` even in an aborted transition, so that instances learn what has happened.
fn priority(state: &ClusterState, action: &Action) -> Score {
    let Some(resource) = action.resource else { return Score::ZERO };
    match action.work {
        Work::Notify(round) | Work::Notified(round) if round.is_after => Score::INFINITY,
        Work::NotifyLoss { .. } => Score::INFINITY,
        Work::RoleChanged(_) if !state.config.instances(resource).is_empty() => Score::INFINITY,
        // A failed action must hold back what waits for it, however important the resource is.
        _ if action.is_pseudo => Score::ZERO,
        _ => state.resource(resource).priority,
    }
}

struct Writer<'a> {
    schedule: &'a Schedule,
    /// The notification variables of each clone.
    variables: FastMap<ResourceIdx, Table>,
    doc: Document,
}

impl Writer<'_> {
    /// Appends an action's element with the attributes that identify it.
    fn reference(&mut self, parent: xml::NodeId, id: ActionIdx) -> xml::NodeId {
        let state = &self.schedule.state;
        let action = &self.schedule.graph.actions[id];
        let doc = &mut self.doc;
        let name = if action.is_pseudo {
            "pseudo_event"
        } else if action.calls_executor() {
            "rsc_op"
        } else {
            "crm_event"
        };
        let element = doc.append(parent, name);
        if action.work == Work::Unlock {
            doc.set_attr(element, "mode", "cib");
        }
        doc.set_attr(element, "id", &names::number(id).to_string());
        doc.set_attr(element, "operation", action.task().as_str());
        let key = names::key(state, action);
        let history_key = names::history_key(state, action);
        doc.set_attr(element, "operation_key", history_key.as_ref().unwrap_or(&key));
        if history_key.is_some() {
            doc.set_attr(element, "internal_operation_key", &key);
        }
        if let Some(node) = attributes::named_node(action) {
            doc.set_attr(element, "on_node", state.node_name(node));
            doc.set_attr(element, "on_node_uuid", &state.node(node).id);
            if let Some(router) = router(self.schedule, action, node) {
                doc.set_attr(element, "router_node", state.node_name(router));
            }
        }
        element
    }

    fn action(&mut self, parent: xml::NodeId, id: ActionIdx) {
        let schedule = self.schedule;
        let state = &schedule.state;
        let action = &schedule.graph.actions[id];
        let element = self.reference(parent, id);
        if let Some(primitive) = action.resource.filter(|_| !action.is_pseudo) {
            self.doc.append_with(element, "primitive", &names::registration(state, primitive, action.node));
        }
        let variables = notified_clone(state, action)
            .map(|clone| &*self.variables.entry(clone).or_insert_with(|| variables::of(schedule, clone)));
        let doc = &mut self.doc;
        let values = doc.append(element, "attributes");
        for (name, value) in attributes::of(schedule, action, variables) {
            if is_attribute_name(&name) {
                doc.set_attr(values, &name, &value);
            } else {
                doc.append_with(values, "param", &[("name", &name), ("value", &value)]);
            }
        }
        if let Some(since_s) = action.locked_since_s(state) {
            doc.set_attr(element, "shutdown-lock", &since_s.to_string());
        }
        let downed = downed_nodes(schedule, action);
        if !downed.is_empty() {
            let list = doc.append(element, "downed");
            for node in downed {
                doc.append_with(list, "node", &[("id", node)]);
            }
        }
        // The controller learns from this list which remote nodes enter or leave maintenance.
        if action.work == Work::Maintenance {
            let list = doc.append(element, "maintenance");
            for node in maintenance_changes(state) {
                let flag = if state.node_state(node).maintenance { "1" } else { "0" };
                doc.append_with(list, "node", &[("id", &state.node(node).id), ("node_in_maintenance", flag)]);
            }
        }
    }
}

/// Whether a parameter can be written as an XML attribute.
fn is_attribute_name(name: &str) -> bool {
    name.starts_with(|first: char| first.is_alphabetic() || first == '_')
        && name.chars().all(|other| other.is_alphanumeric() || matches!(other, '_' | '-' | '.'))
        && name != "xmlns"
}

/// The clone whose notification variables an action gets.
fn notified_clone(state: &ClusterState, action: &Action) -> Option<ResourceIdx> {
    if action.is_pseudo || !matches!(action.work, Work::Role(_) | Work::Notify(_)) {
        return None;
    }
    let clone = state.config.outermost(action.resource?);
    (state.resource(clone).notify && state.resource(clone).as_clone().is_some()).then_some(clone)
}

/// The cluster node that holds the connection when an action for a remote node runs.
fn router(schedule: &Schedule, action: &Action, node: NodeIdx) -> Option<NodeIdx> {
    let Schedule { state, plan, .. } = schedule;
    let connection = state.node(node).connection.filter(|_| action.resource.is_some())?;
    let next = plan.destination(connection).filter(|_| !uses_present_connection(state, plan, action, node));
    next.or_else(|| state.current_node(connection))
}

/// The IDs of the nodes that an action takes down, so that the controller expects their loss.
fn downed_nodes<'a>(schedule: &'a Schedule, action: &Action) -> Vec<&'a str> {
    let state = &schedule.state;
    let id = |node| state.node(node).id.as_str();
    match (&action.work, action.resource, action.node) {
        (Work::Shutdown, _, Some(node)) => vec![id(node)],
        (Work::Fence(Power::Reboot | Power::Off), _, Some(node)) => {
            let active = state.node_state(node).active.iter().map(|resource| state.resource(*resource));
            let guests = active
                .filter(|resource| resource.launcher.is_some())
                .filter_map(|resource| resource.remote_node);
            std::iter::once(node).chain(guests).map(id).collect()
        }
        (Work::Role(Phase::Stop), Some(resource), _)
            if state.resource(resource).is_connection
                && !action.is_pseudo
                && schedule.plan.migration(resource).is_none() =>
        {
            vec![state.resource(resource).id.as_str()]
        }
        _ => Vec::new(),
    }
}
