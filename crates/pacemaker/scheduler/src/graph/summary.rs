//! What the transition is meant to do, in one line for each node and primitive.

use super::{Action, Power, Work};
use crate::observed::FenceReason;
use crate::plan::{Access, Cause, Change, Obstacle, Phase, Step};
use crate::{NodeIdx, ResourceIdx, Role, Schedule};

/// The least width of the ID column and of the details column.
const COLUMN_WIDTH_MIN: usize = 5;

type XmlAttributes = Vec<(&'static str, String)>;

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
    pub is_blocked: bool,
    /// The phase that stands for the change.
    phase: Phase,
    next_role: Role,
}

/// What a line is about.
#[derive(Debug, Clone)]
pub enum Subject {
    Fencing { node: NodeIdx, power: Power, reason: FenceReason },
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
        matches!(self.subject, Subject::Fencing { .. })
    }
}

pub(crate) fn lines(schedule: &Schedule) -> Vec<SummaryLine> {
    let mut lines: Vec<_> =
        schedule.graph.actions.iter().rev().filter_map(|action| fencing_line(schedule, action)).collect();
    let changes = changes(schedule);
    let details: Vec<_> = changes.iter().map(|change| details(schedule, change)).collect();
    let details_width = details.iter().map(|(text, _)| text.len()).fold(COLUMN_WIDTH_MIN, usize::max);
    let id_lengths = changes.iter().map(|change| schedule.state.resource(change.resource).id.len());
    let id_width =
        id_lengths.fold(COLUMN_WIDTH_MIN, |width, length| if length > width { length + 2 } else { width });
    for (change, (details, mut attrs)) in changes.into_iter().zip(details) {
        let id = schedule.state.resource(change.resource).id.as_str();
        // Widths are in bytes, and can exceed the limit of a format specifier.
        let (after_id, before_details) =
            (" ".repeat(id_width - id.len()), " ".repeat(details_width - details.len()));
        let mut text =
            format!("{:<8}   {id}{after_id}   ( {before_details}{details} )", change.change.word());
        // Programs that read the summary expect these two forms of `blocked`.
        let reason = reason(schedule, &change);
        if let Some(reason) = reason.clone() {
            text = format!("{text}  due to {reason}");
            attrs.push(("reason", reason));
        }
        if change.is_blocked {
            text += if reason.is_some() { " (blocked)" } else { "  blocked" };
            attrs.push(("blocked", "true".to_string()));
        }
        lines.push(SummaryLine { subject: Subject::Resource(change), text, attrs });
    }
    lines
}

fn fencing_line(schedule: &Schedule, action: &Action) -> Option<SummaryLine> {
    let Schedule { state, plan, .. } = schedule;
    let (&Work::Fence(power), Some(node)) = (&action.work, action.node) else { return None };
    let reason = match plan.access(node) {
        Access::Fence(reason) if power != Power::On => reason.clone(),
        _ => plan.outline.unfencing[node].clone()?,
    };

    let task = format!("Fence ({})", power.as_str());
    let mut name = state.node_name(node).to_string();
    if let Some(launcher) = state.config.node_launcher(node) {
        name += &format!(" (resource: {})", state.resource(launcher).id);
    }
    Some(SummaryLine {
        text: format!("{task} {name} '{reason}'"),
        attrs: vec![("task", task), ("node", name), ("reason", reason.to_string())],
        subject: Subject::Fencing { node, power, reason },
    })
}

fn changes(schedule: &Schedule) -> Vec<ResourceChange> {
    let state = &schedule.state;
    let mut primitives = Vec::new();
    for &top in &state.config.top_level {
        match state.resource(top).as_bundle() {
            Some(bundle) => primitives.extend(
                bundle
                    .replicas
                    .iter()
                    .flat_map(|replica| {
                        [replica.ip, Some(replica.container), replica.connection, replica.instance]
                    })
                    .flatten(),
            ),
            None => primitives.extend(state.config.primitives(top)),
        }
    }
    primitives
        .into_iter()
        .filter(|primitive| state.is_controlled(*primitive))
        .flat_map(|primitive| changes_of(schedule, primitive))
        .collect()
}

/// The stop of a resource without a target has a line for each node. A target that is out of reach is shown as a blocked change.
fn changes_of(schedule: &Schedule, resource: ResourceIdx) -> Vec<ResourceChange> {
    let Schedule { state, placement, plan, .. } = schedule;
    let source = state.current_node(resource);
    let (change, next_role) = match (plan.change(state, resource), placement.role(resource)) {
        (Some(change), _) => (change, plan.next_role(resource)),
        (None, Role::Promoted) if state.role(resource) != Role::Promoted => (Change::Promote, Role::Promoted),
        (None, role) if role > Role::Stopped && source.is_none() => (Change::Start, role),
        _ => return Vec::new(),
    };
    let phase = match change {
        Change::Stop | Change::Move | Change::Recover => Phase::Stop,
        Change::Start | Change::Restart | Change::Reload | Change::Migrate => Phase::Start,
        Change::Promote | Change::Repromote => Phase::Promote,
        Change::Demote => Phase::Demote,
    };

    // A migration that is abandoned is shown where it has got to.
    let reached = state.activity(resource).find(|presence| {
        presence.stands_for_migration && change != Change::Migrate && !plan.access(presence.node).is_fenced()
    });
    let source = reached.map(|presence| presence.node).or(source);
    let change = match change {
        Change::Move | Change::Restart if reached.is_some() && source == placement.node(resource) => {
            Change::Restart
        }
        Change::Start if source.is_some() && source == placement.node(resource) => Change::Restart,
        Change::Start if source.is_some() => Change::Move,
        Change::Restart if reached.is_some() => Change::Move,
        change => change,
    };
    let is_blocked = plan.obstacle(phase.of(resource)).is_some();
    let line = ResourceChange {
        change,
        resource,
        source,
        destination: placement.node(resource),
        is_blocked,
        phase,
        next_role,
    };
    let is_stopped_on = |node| {
        schedule
            .graph
            .actions_of(resource)
            .any(|(_, action)| action.work == Work::Role(Phase::Stop) && action.node == Some(node))
    };
    match change {
        Change::Stop if line.destination.is_some() => vec![ResourceChange { destination: None, ..line }],
        Change::Stop => state
            .resource_state(resource)
            .active_on
            .iter()
            .map(|node| ResourceChange {
                source: Some(*node),
                destination: None,
                is_blocked: is_blocked && !is_stopped_on(*node),
                ..line
            })
            .collect(),
        Change::Recover if plan.cause(Phase::Start.of(resource)).is_none() => {
            vec![ResourceChange { source: line.destination, destination: None, ..line }]
        }
        _ => vec![line],
    }
}

/// A word of a line, with the name of its XML attribute.
type Word<'a> = (&'static str, &'a str);

/// The parenthesis of a line has the form `BEFORE -> AFTER CONSTANT`. The role and the node each go to the first two parts or to the last.
#[derive(Default)]
struct Phrase<'a> {
    before: Vec<Word<'a>>,
    after: Vec<Word<'a>>,
    constant: Vec<Word<'a>>,
}

impl<'a> Phrase<'a> {
    fn add(&mut self, old: Word<'a>, new: Word<'a>) {
        if old.1 == new.1 {
            self.constant.push(old);
        } else {
            self.before.push(old);
            self.after.push(new);
        }
    }

    fn text(&self) -> String {
        let arrow = self.after.first().map(|_| &("", "->"));
        let words = self.before.iter().chain(arrow).chain(&self.after).chain(&self.constant);
        words.map(|(_, word)| *word).collect::<Vec<_>>().join(" ")
    }
}

/// The nodes and roles of a line, as text and as XML attributes.
fn details(schedule: &Schedule, change: &ResourceChange) -> (String, XmlAttributes) {
    let state = &schedule.state;
    let mut phrase = Phrase::default();

    // The verb implies the roles of a plain start or stop.
    let old = state.effective_role(change.resource);
    let new = change.destination.map_or(old, |_| change.next_role);
    if old > Role::Started || change.next_role == Role::Promoted || (old == Role::Started && old != new) {
        phrase.add(("role", old.as_str()), ("next-role", new.as_str()));
    }

    match [change.source, change.destination].map(|node| node.map(|node| state.node_name(node))) {
        [Some(from), Some(to)] => phrase.add(("source", from), ("dest", to)),
        [from, to] => {
            let name = if phrase.after.is_empty() { "node" } else { "dest" };
            phrase.constant.push((name, from.or(to).unwrap_or_default()));
        }
    }

    let verb = change.change.word().to_lowercase();
    let head = [("action", verb.as_str()), ("resource", state.resource(change.resource).id.as_str())];
    let words = head.iter().chain(&phrase.before).chain(&phrase.after).chain(&phrase.constant);
    (phrase.text(), words.map(|(name, word)| (*name, word.to_string())).collect())
}

/// The text after "due to".
fn reason(schedule: &Schedule, change: &ResourceChange) -> Option<String> {
    let plan = &schedule.plan;
    let mut step = change.phase.of(change.resource);
    if change.is_blocked
        && let Some(text) = obstacle_text(schedule, step)
    {
        return Some(text);
    }
    if matches!(change.change, Change::Stop | Change::Demote)
        && let Some(text) = obstacle_text(schedule, step.inverse())
    {
        return Some(text);
    }
    loop {
        return Some(match plan.cause(step)? {
            Cause::Follows(first) if first.resource == step.resource => {
                step = first;
                continue;
            }
            Cause::Follows(first) => step_text(schedule, "required", first),
            Cause::Placement if step.phase == Phase::Stop => "node availability".to_string(),
            Cause::Unfencing(_) => "required stonith".to_string(),
            Cause::DefinitionChange => "resource definition change".to_string(),
            Cause::MultiplyActive => "being multiply active".to_string(),
            _ => return None,
        });
    }
}

fn obstacle_text(schedule: &Schedule, step: Step) -> Option<String> {
    Some(match schedule.plan.obstacle(step)? {
        Obstacle::NoQuorum => "no quorum".to_string(),
        Obstacle::QuorumFreeze => "quorum freeze".to_string(),
        Obstacle::Awaits(first) if first.resource == step.resource => return obstacle_text(schedule, first),
        Obstacle::TooFew(_) => "too few runnable prerequisites".to_string(),
        Obstacle::Awaits(first) => step_text(schedule, "unrunnable", first),
        Obstacle::NoPartner(first) => step_text(schedule, "unrunnable", Phase::Start.of(first)),
        Obstacle::Colocation(index) => format!(
            "colocation with {}",
            schedule.state.resource(schedule.placement.colocation(index).primary).id
        ),
        Obstacle::Unprobed(_) => format!("unrunnable {} monitor", schedule.state.resource(step.resource).id),
        Obstacle::Parts | Obstacle::Node(_) | Obstacle::Unmanaged | Obstacle::NoTarget => return None,
    })
}

fn step_text(schedule: &Schedule, adjective: &str, step: Step) -> String {
    let resource = schedule.state.resource(step.resource);
    let task = if resource.is_primitive() { step.phase.task() } else { step.phase.completion() };
    format!("{adjective} {} {task}", resource.id)
}
