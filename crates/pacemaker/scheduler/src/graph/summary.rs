//! What the transition is meant to do, in one line for each node and primitive (SM).

use super::names;
use crate::actions::Operation::{Demote, MigrateFrom, Promote, Start, Stop};
use crate::actions::{ActionIdx, Actions, Detail, Inputs, Remark};
use crate::{NodeIdx, ResourceIdx, Role};

/// The least width of the ID column and of the details column (SM2.6).
const COLUMN_WIDTH_MIN: usize = 5;

type XmlAttributes = Vec<(&'static str, String)>;

/// What happens to a primitive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Change {
    Start,
    Stop,
    Restart,
    Recover,
    Reload,
    Move,
    Migrate,
    Promote,
    Demote,
    Repromote,
}

impl Change {
    pub fn word(self) -> &'static str {
        match self {
            Change::Start => "Start",
            Change::Stop => "Stop",
            Change::Restart => "Restart",
            Change::Recover => "Recover",
            Change::Reload => "Reload",
            Change::Move => "Move",
            Change::Migrate => "Migrate",
            Change::Promote => "Promote",
            Change::Demote => "Demote",
            Change::Repromote => "Re-promote",
        }
    }
}

#[derive(Debug, Clone, Copy)]
pub struct ResourceChange {
    pub change: Change,
    pub resource: ResourceIdx,
    pub source: Option<NodeIdx>,
    pub destination: Option<NodeIdx>,
    /// The action that stands for the change. The change is blocked if this is not runnable.
    pub action: ActionIdx,
    remark: Option<Remark>,
}

/// What a line is about.
#[derive(Debug, Clone, Copy)]
pub enum Subject {
    Fencing(ActionIdx),
    Resource(ResourceChange),
}

#[derive(Debug, Clone)]
pub struct SummaryLine {
    pub subject: Subject,
    pub text: String,
    /// The attributes of the line's element in XML output.
    pub attrs: XmlAttributes,
}

impl SummaryLine {
    pub fn is_node_action(&self) -> bool {
        matches!(self.subject, Subject::Fencing(_))
    }
}

pub(crate) fn lines(inputs: Inputs<'_>, plan: &Actions) -> Vec<SummaryLine> {
    let mut lines: Vec<_> = plan.table.ids().rev().filter_map(|id| fencing_line(inputs, plan, id)).collect();
    let changes = changes(inputs, plan);
    let details: Vec<_> = changes.iter().map(|change| details(inputs, plan, change)).collect();
    let details_width = details.iter().map(|(text, _)| text.len()).fold(COLUMN_WIDTH_MIN, usize::max);
    let id_lengths = changes.iter().map(|change| inputs.resource(change.resource).id.len());
    let id_width =
        id_lengths.fold(COLUMN_WIDTH_MIN, |width, length| if length > width { length + 2 } else { width });
    for (change, (details, mut attrs)) in changes.into_iter().zip(details) {
        let id = inputs.resource(change.resource).id.as_str();
        // Widths are in bytes, and can exceed the limit of a format specifier.
        let (after_id, before_details) =
            (" ".repeat(id_width - id.len()), " ".repeat(details_width - details.len()));
        let mut text =
            format!("{:<8}   {id}{after_id}   ( {before_details}{details} )", change.change.word());
        // SM2.5
        if let Some(remark) = change.remark {
            let reason = remark_text(inputs, plan, remark);
            text = format!("{text}  due to {reason}");
            attrs.push(("reason", reason));
        }
        if !plan.table[change.action].is_runnable() {
            text += if change.remark.is_some() { " (blocked)" } else { "  blocked" };
            attrs.push(("blocked", "true".to_string()));
        }
        lines.push(SummaryLine { subject: Subject::Resource(change), text, attrs });
    }
    lines
}

/// SM1.
fn fencing_line(inputs: Inputs<'_>, plan: &Actions, id: ActionIdx) -> Option<SummaryLine> {
    let action = &plan.table[id];
    let fence_action = action.operation.fence_action().filter(|_| action.is_required())?;
    let Detail::Fencing(fencing) = plan.table.detail(id)? else { return None };
    let (task, reason) = (format!("Fence ({fence_action})"), fencing.reason.as_ref()?.to_string());
    let name = inputs.state.node_name(action.node?);
    let node = match inputs.state.config.node_launcher(action.node?) {
        Some(launcher) => format!("{name} (resource: {})", inputs.resource(launcher).id),
        None => name.to_string(),
    };
    let text = format!("{task} {node} '{reason}'");
    Some(SummaryLine {
        subject: Subject::Fencing(id),
        text,
        attrs: vec![("task", task), ("node", node), ("reason", reason)],
    })
}

/// SM2.1.
pub(crate) fn changes(inputs: Inputs<'_>, plan: &Actions) -> Vec<ResourceChange> {
    let mut roots = Vec::new();
    for &top in plan.goals.resource_order(inputs) {
        let Some(bundle) = inputs.resource(top).as_bundle() else {
            roots.push(top);
            continue;
        };
        for replica in &bundle.replicas {
            roots.extend(
                [replica.ip, Some(replica.container), replica.connection, replica.instance]
                    .into_iter()
                    .flatten(),
            );
        }
    }
    let mut changes = Vec::new();
    for primitive in plan.goals.primitives_in(inputs, &roots) {
        let goal = &plan.goals[primitive];
        let is_arriving = goal.node.is_some() && !inputs.resource(primitive).is_orphan;
        if goal.managed && (is_arriving || inputs.is_active(primitive)) {
            add_changes(inputs, plan, primitive, &mut changes);
        }
    }
    changes
}

/// SM2.2 and SM2.3.
fn add_changes(inputs: Inputs<'_>, plan: &Actions, resource: ResourceIdx, changes: &mut Vec<ResourceChange>) {
    let (table, goal) = (&plan.table, &plan.goals[resource]);
    let (source, destination) = (plan.goals.current_node(inputs, resource), goal.node);
    let find = |operation, node| table.find(resource, operation, 0, node);
    let is_required = |id: Option<ActionIdx>| id.is_some_and(|id| table[id].is_required());
    let is_runnable = |id: Option<ActionIdx>| id.is_some_and(|id| table[id].is_runnable());
    let remark = |id: Option<ActionIdx>| table[id?].remark;
    let [start, promote, demote, migration] =
        [Start, Promote, Demote, MigrateFrom].map(|operation| find(operation, destination));
    let stop = find(Stop, source.filter(|_| is_runnable(start)))
        .or_else(|| find(Stop, None).filter(|_| goal.stops_unexpected));
    let changes_node = source.is_some() && destination.is_some() && source != destination;

    let line = |change, action: Option<ActionIdx>| {
        Some(ResourceChange {
            change,
            resource,
            source,
            destination,
            action: action?,
            remark: remark(action),
        })
    };
    let stop_line = |stop, source| {
        let remark = remark(stop).or(remark(start));
        line(Change::Stop, stop).map(|line| ResourceChange { source, destination: None, remark, ..line })
    };
    let change = if goal.role == goal.next_role {
        if source.is_some() && is_runnable(migration) {
            line(Change::Migrate, start)
        } else if goal.reloads {
            line(Change::Reload, start)
        } else if !is_required(start) {
            let line =
                line(Change::Repromote, promote).filter(|_| is_required(promote) && is_required(demote));
            line.map(|line| ResourceChange { remark: remark(demote), ..line })
        } else if !is_runnable(start) {
            stop_line(stop, source)
        } else if changes_node {
            line(if goal.failed { Change::Recover } else { Change::Move }, stop)
        } else if goal.failed {
            line(Change::Recover, stop).map(|line| ResourceChange { destination: None, ..line })
        } else {
            line(Change::Restart, start)
        }
    } else if stop.is_some() && (goal.next_role == Role::Stopped || (start.is_some() && !is_runnable(start)))
    {
        let nodes = inputs.active_nodes(resource).iter().copied().map(Some);
        return changes.extend(nodes.filter_map(|node| stop_line(find(Stop, node), node)));
    } else if stop.is_some() && goal.failed && goal.must_stop {
        line(Change::Recover, stop).map(|line| ResourceChange { remark: remark(start.or(stop)), ..line })
    } else if changes_node {
        line(Change::Move, stop)
    } else if goal.reloads {
        line(Change::Reload, start)
    } else if is_required(stop) {
        line(Change::Restart, start)
    } else if goal.role == Role::Promoted {
        line(Change::Demote, demote)
    } else if goal.next_role == Role::Promoted {
        line(Change::Promote, promote)
    } else {
        line(Change::Start, start).filter(|_| goal.role == Role::Stopped && goal.next_role > Role::Stopped)
    };
    changes.extend(change);
}

/// SM2.4.
fn details(inputs: Inputs<'_>, plan: &Actions, change: &ResourceChange) -> (String, XmlAttributes) {
    let goal = &plan.goals[change.resource];
    let (role, next) = (goal.role.as_str(), goal.next_role.as_str());
    let [from, to] =
        [change.source, change.destination].map(|node| node.map_or("", |node| inputs.state.node_name(node)));
    let is_notable = goal.role > Role::Started || goal.next_role == Role::Promoted;
    let (keeps_node, keeps_role) = (change.source == change.destination, goal.role == goal.next_role);
    let (text, attrs): (String, &[(&'static str, &str)]) =
        match (change.source, change.destination, is_notable) {
            (None, _, false) => (to.to_string(), &[("node", to)]),
            (None, _, true) => {
                (format!("{role} -> {next} {to}"), &[("role", role), ("next-role", next), ("dest", to)])
            }
            (_, None, false) => (from.to_string(), &[("node", from)]),
            (_, None, true) => (format!("{role} {from}"), &[("role", role), ("node", from)]),
            (.., false) if keeps_role && keeps_node => (from.to_string(), &[("source", from)]),
            (.., true) if keeps_role && keeps_node => {
                (format!("{role} {from}"), &[("role", role), ("source", from)])
            }
            (.., false) if keeps_role => (format!("{from} -> {to}"), &[("source", from), ("dest", to)]),
            (.., true) if keeps_role => {
                (format!("{from} -> {to} {role}"), &[("source", from), ("dest", to), ("role", role)])
            }
            _ if keeps_node => {
                (format!("{role} -> {next} {from}"), &[("role", role), ("next-role", next), ("source", from)])
            }
            _ => (
                format!("{role} {from} -> {next} {to}"),
                &[("role", role), ("source", from), ("next-role", next), ("dest", to)],
            ),
        };
    let head = [
        ("action", change.change.word().to_lowercase()),
        ("resource", inputs.resource(change.resource).id.to_string()),
    ];
    (text, head.into_iter().chain(attrs.iter().map(|(name, value)| (*name, value.to_string()))).collect())
}

/// SM3.
fn remark_text(inputs: Inputs<'_>, plan: &Actions, remark: Remark) -> String {
    let about = |adjective: &str, id: ActionIdx| {
        let operation = names::operation(inputs.state, &plan.table, id);
        match plan.table[id].resource {
            Some(resource) => format!("{adjective} {} {operation}", inputs.resource(resource).id),
            None => format!("{adjective} {operation}"),
        }
    };
    match remark {
        Remark::NoQuorum => "no quorum".to_string(),
        Remark::QuorumFreeze => "quorum freeze".to_string(),
        Remark::NodeAvailability => "node availability".to_string(),
        Remark::MultiplyActive => "being multiply active".to_string(),
        Remark::DefinitionChange => "resource definition change".to_string(),
        Remark::Required(id) => about("required", id),
        Remark::Unrunnable(id) => about("unrunnable", id),
        Remark::Unmigratable(id) => about("unmigrateable", id),
        Remark::Colocation(resource) => format!("colocation with {}", inputs.resource(resource).id),
    }
}
