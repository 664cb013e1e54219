//! What the transition is meant to do, in one line for each node and primitive (SM).

use super::names;
use crate::actions::Operation::{Demote, MigrateFrom, Promote, Start, Stop};
use crate::actions::{ActionIdx, Actions, Detail, Inputs, Operation, Remark};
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
        // Programs that read the summary expect these two forms of `blocked` (SM2.5).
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

/// The line for a required fencing or unfencing (SM1).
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

/// What happens to each managed primitive (SM2.1).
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
            changes.extend(Journey::of(inputs, plan, primitive).lines(inputs));
        }
    }
    changes
}

/// What the transition does to the service that a primitive provides (SM2.2).
#[derive(Clone, Copy)]
enum Continuity {
    Begins,
    Ends,
    Interrupted,
    Unbroken,
}

/// A primitive's way from its current node and role to the next ones.
struct Journey<'a> {
    plan: &'a Actions,
    resource: ResourceIdx,
    source: Option<NodeIdx>,
    destination: Option<NodeIdx>,
    keeps_role: bool,
}

impl<'a> Journey<'a> {
    fn of(inputs: Inputs<'_>, plan: &'a Actions, resource: ResourceIdx) -> Journey<'a> {
        let goal = &plan.goals[resource];
        let source = plan.goals.current_node(inputs, resource);
        Journey { plan, resource, source, destination: goal.node, keeps_role: goal.role == goal.next_role }
    }

    /// The action on the destination. A stop is the one that makes way for the start, or else any.
    fn action(&self, operation: Operation) -> Option<ActionIdx> {
        let on = |node| self.plan.table.find(self.resource, operation, 0, node);
        match operation {
            Stop => on(self.source.filter(|_| self.can(Start)))
                .or_else(|| on(None).filter(|_| self.plan.goals[self.resource].stops_unexpected)),
            _ => on(self.destination),
        }
    }

    fn must(&self, operation: Operation) -> bool {
        self.action(operation).is_some_and(|id| self.plan.table[id].is_required())
    }

    fn can(&self, operation: Operation) -> bool {
        self.action(operation).is_some_and(|id| self.plan.table[id].is_runnable())
    }

    fn remark(&self, operation: Operation) -> Option<Remark> {
        self.plan.table[self.action(operation)?].remark
    }

    fn continuity(&self) -> Continuity {
        let goal = &self.plan.goals[self.resource];
        let stays_down =
            goal.next_role == Role::Stopped || (self.action(Start).is_some() && !self.can(Start));
        if self.keeps_role && (self.can(MigrateFrom) || !self.must(Start)) {
            Continuity::Unbroken
        } else if stays_down && self.action(Stop).is_some() {
            Continuity::Ends
        } else if self.keeps_role || self.must(Stop) {
            Continuity::Interrupted
        } else if goal.role == Role::Stopped {
            Continuity::Begins
        } else {
            Continuity::Unbroken
        }
    }

    /// The net change, and the operation that stands for it.
    fn change(&self) -> Option<(Change, Operation)> {
        use Continuity::{Begins, Ends, Interrupted, Unbroken};

        let goal = &self.plan.goals[self.resource];
        let changes_node = self.source.zip(self.destination).is_some_and(|(from, to)| from != to);
        Some(match (self.continuity(), goal.role, goal.next_role) {
            (Ends, ..) => (Change::Stop, Stop),
            (Interrupted, ..) if goal.failed && (goal.must_stop || self.keeps_role) => {
                (Change::Recover, Stop)
            }
            (Interrupted, ..) if changes_node => (Change::Move, Stop),
            (Interrupted, ..) => (Change::Restart, Start),
            (Unbroken, ..) if self.can(MigrateFrom) => (Change::Migrate, Start),
            (Unbroken, ..) if goal.reloads => (Change::Reload, Start),
            (Unbroken, ..) if self.keeps_role => {
                return (self.must(Demote) && self.must(Promote)).then_some((Change::Repromote, Promote));
            }
            (Unbroken, Role::Promoted, _) => (Change::Demote, Demote),
            (Begins | Unbroken, _, Role::Promoted) => (Change::Promote, Promote),
            (Begins, ..) => (Change::Start, Start),
            (Unbroken, ..) => return None,
        })
    }

    /// Puts the change into the form that readers of the summary expect (SM2.3).
    fn lines(&self, inputs: Inputs<'_>) -> Vec<ResourceChange> {
        let Journey { plan, resource, source, destination, keeps_role } = *self;
        let Some((change, operation)) = self.change() else { return Vec::new() };
        let Some(action) = self.action(operation) else { return Vec::new() };
        let line = ResourceChange {
            change,
            resource,
            source,
            destination,
            action,
            remark: plan.table[action].remark,
        };
        // A stop without a reason of its own happens because the start is impossible.
        let stop = |action: ActionIdx, source| {
            let remark = plan.table[action].remark.or(self.remark(Start));
            ResourceChange { action, source, destination: None, remark, ..line }
        };
        match (change, keeps_role) {
            (Change::Stop, true) => vec![stop(action, source)],
            (Change::Stop, false) => {
                let nodes = inputs.active_nodes(resource).iter().copied().map(Some);
                nodes.filter_map(|node| Some(stop(plan.table.find(resource, Stop, 0, node)?, node))).collect()
            }
            (Change::Recover, true) if source == destination => {
                vec![ResourceChange { destination: None, ..line }]
            }
            (Change::Recover, false) => vec![ResourceChange { remark: self.remark(Start), ..line }],
            (Change::Repromote, _) => vec![ResourceChange { remark: self.remark(Demote), ..line }],
            _ => vec![line],
        }
    }
}

/// The nodes and roles of a line, as text and as XML attributes (SM2.4).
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

/// The text after "due to" (SM3).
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
