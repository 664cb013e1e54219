//! Describes the scheduler's decisions for the event log.
//!
//! The scheduler is a function of its input. An action that the previous transition did not have is therefore caused by a
//! difference between the two inputs, or by the passing of time.

use std::collections::{BTreeMap, BTreeSet};

use event_log::decision::{Action, Decision, Occasion, Verb};
use event_log::{Active, Attributes};
use scheduler::graph::{Change, Power, Subject, SummaryLine};
use scheduler::observed::FenceReason;
use scheduler::{ClusterState, ResourceIdx, Role, Schedule};

/// The most actions in one entry of the event log.
const ACTIONS_MAX: usize = 100;

/// Remembers the previous run of the scheduler on this node.
#[derive(Debug, Default)]
pub struct Decisions {
    inputs: Option<Inputs>,
    /// Without their reasons, which change as a transition proceeds.
    actions: BTreeSet<Action>,
    unclean: Vec<String>,
}

/// The parts of the scheduler's input that can cause an incident.
#[derive(Debug)]
struct Inputs {
    epoch: u64,
    has_quorum: bool,
    /// The nodes that are online, and neither unclean nor shutting down.
    members: BTreeSet<String>,
    /// The transition keys and times of failed operations.
    failures: BTreeSet<String>,
    attributes: Attributes,
}

impl Inputs {
    fn of(state: &ClusterState) -> Inputs {
        let members = state.nodes().filter(|(_, it)| it.online && !it.unclean && !it.shutting_down);
        let failures = state.observed.failures.iter().map(|failure| {
            let record = state.record(*failure).element();
            ["transition-magic", "last-rc-change"].map(|name| record.attr(name).unwrap_or_default()).join(" ")
        });
        Inputs {
            epoch: state.config.cib.root_element().attr("epoch").and_then(|it| it.parse().ok()).unwrap_or(0),
            has_quorum: state.config.options.has_quorum,
            members: members.map(|(node, _)| node.name.to_string()).collect(),
            failures: failures.collect(),
            attributes: Attributes::of(&state.config.cib),
        }
    }
}

impl Decisions {
    /// What is new about a transition; `None` if nothing is. `summary` is that of the schedule.
    pub fn next(&mut self, schedule: &Schedule, summary: &[SummaryLine]) -> Option<Decision> {
        let state = &schedule.state;
        let (before, inputs) = (std::mem::take(self), Inputs::of(state));
        let has_failure = before.inputs.as_ref().is_none_or(|old| {
            let is_gone = |name: &String| {
                let node = state.config.node_named(name).map(|node| state.node_state(node));
                node.is_some_and(|node| node.unclean || !node.online)
            };
            !inputs.failures.is_subset(&old.failures)
                || old.has_quorum != inputs.has_quorum
                || old.members.iter().any(is_gone)
        });
        let (mut actions, mut subjects) = (Vec::new(), Vec::new());
        for line in summary {
            let Some(action) = action(schedule, line) else { continue };
            if action.verb == Verb::Fence {
                self.unclean.push(action.subject.clone());
            }
            let key = Action { reason: None, ..action.clone() };
            // A resource that fails again needs the same actions again.
            if has_failure || !before.actions.contains(&key) {
                actions.push(action);
                subjects.push(&line.subject);
            }
            self.actions.insert(key);
        }
        let fencing = subjects.iter().zip(&actions).find(|(subject, _)| is_unannounced_fencing(subject));
        let occasion = match (fencing, &before.inputs) {
            (Some((_, action)), _) => Occasion::Fencing {
                node: action.subject.clone(),
                reason: action.reason.clone().unwrap_or_default(),
            },
            (None, Some(old)) if !has_failure => {
                let is_stranding = || strands_resource(state, summary, &subjects);
                if is_requested(state, summary) {
                    Occasion::Routine
                } else if old.epoch != inputs.epoch {
                    let change = Occasion::Configuration {
                        first_epoch: old.epoch.saturating_add(1),
                        last_epoch: inputs.epoch,
                    };
                    if is_stranding() { change } else { Occasion::Routine }
                } else {
                    let attribute = inputs.attributes.cause_of(&actions, &old.attributes, &state.config.cib);
                    attribute
                        .unwrap_or_else(|| if is_stranding() { Occasion::Unknown } else { Occasion::Routine })
                }
            }
            _ => Occasion::Failure,
        };
        let changed = before.inputs.as_ref().filter(|old| old.epoch != inputs.epoch);
        let epochs = changed.map(|old| [old.epoch.saturating_add(1), inputs.epoch]);
        self.inputs = Some(inputs);
        if actions.is_empty() && self.unclean == before.unclean {
            return None;
        }
        actions.truncate(ACTIONS_MAX);
        let mut clones = BTreeMap::new();
        for (subject, action) in subjects.iter().zip(&actions).filter(|_| occasion != Occasion::Routine) {
            if let Subject::Resource(change) = subject
                && action.from.is_some()
                && *state.resource(change.resource).id != *action.subject
            {
                clones
                    .entry(action.subject.clone())
                    .or_insert_with(|| Active::of(&state.config.cib, &action.subject));
            }
        }

        let mut problems = health::fleeting_problems(state);
        problems.truncate(ACTIONS_MAX);
        Some(Decision { occasion, actions, unclean: self.unclean.clone(), clones, problems, epochs })
    }
}

/// `None` for what interrupts nothing by itself: a reload, unfencing, and the implied fencing of a guest node.
fn action(schedule: &Schedule, line: &SummaryLine) -> Option<Action> {
    let state = &schedule.state;
    let name = |node| state.node_name(node).to_string();
    let reason = line.attrs.iter().find(|(name, _)| *name == "reason").map(|(_, text)| text.clone());
    let change = match line.subject {
        Subject::Fencing { node, power, .. } if power == Power::On || state.node(node).is_guest() => {
            return None;
        }
        Subject::Fencing { node, .. } => {
            let subject = name(node);
            return Some(Action {
                verb: Verb::Fence,
                subject,
                from: None,
                to: None,
                reason,
                is_blocked: false,
            });
        }
        Subject::Resource(change) => change,
    };
    let verb = match change.change {
        Change::Start => Verb::Start,
        Change::Stop => Verb::Stop,
        Change::Restart => Verb::Restart,
        Change::Recover => Verb::Recover,
        Change::Move | Change::Migrate => Verb::Move,
        Change::Promote | Change::Repromote => Verb::Promote,
        Change::Demote => Verb::Demote,
        Change::Reload => return None,
    };
    Some(Action {
        verb,
        subject: state.resource(change.resource).configured_id().to_string(),
        from: change.source.map(name),
        // A recovery in place is the same action whether or not the summary repeats the node.
        to: change.destination.filter(|node| verb != Verb::Recover || Some(*node) != change.source).map(name),
        reason,
        is_blocked: change.is_blocked,
    })
}

/// Whether a node is fenced for a reason that is not the failure of a member or a resource, which has an entry already.
fn is_unannounced_fencing(subject: &Subject) -> bool {
    use FenceReason::{NeverSeen, PendingTooLong, Requested, TicketLost};
    matches!(subject, Subject::Fencing { reason: NeverSeen | PendingTooLong | Requested | TicketLost, .. })
}

/// Whether an administrator has asked for resources or nodes to stop. Whatever depends on them stops as intended.
fn is_requested(state: &ClusterState, summary: &[SummaryLine]) -> bool {
    let is_disabled = |line: &SummaryLine| match line.subject {
        Subject::Resource(change) if matches!(change.change, Change::Stop | Change::Demote) => {
            let resource = state.resource(change.resource);
            resource.role_limit.is_some() || resource.is_orphan
        }
        _ => false,
    };
    state.config.options.stop_all_resources
        || state.nodes().any(|(_, node)| node.online && node.shutting_down)
        || summary.iter().any(is_disabled)
}

/// Whether one of the new actions takes away the last active or the last promoted instance of a service.
fn strands_resource(state: &ClusterState, summary: &[SummaryLine], new: &[&Subject]) -> bool {
    let of_resource = |subject: &Subject| match subject {
        Subject::Resource(change) => Some((change.resource, change.change)),
        Subject::Fencing { .. } => None,
    };
    let changes: BTreeMap<ResourceIdx, Change> =
        summary.iter().filter_map(|line| of_resource(&line.subject)).collect();
    let (mut active, mut promoted) = (BTreeSet::new(), BTreeSet::new());
    for (index, resource) in state.config.resources.enumerate() {
        let role = match changes.get(&index) {
            Some(Change::Stop) => Role::Stopped,
            Some(Change::Start | Change::Demote) => Role::Started,
            Some(Change::Promote) => Role::Promoted,
            _ => state.resource_state(index).role,
        };
        active.extend((role > Role::Stopped).then(|| resource.configured_id().as_str()));
        promoted.extend((role == Role::Promoted).then(|| resource.configured_id().as_str()));
    }
    new.iter().filter_map(|subject| of_resource(subject)).any(|(index, _)| {
        let resource = state.resource(index);
        let remaining = if state.resource_state(index).role == Role::Promoted { &promoted } else { &active };
        // A fence device works while it is stopped, and the parts of a bundle's replica are no services of their own.
        let is_service = !resource.is_fence_device && resource.definition.element.is_some();
        is_service && !remaining.contains(resource.configured_id().as_str())
    })
}
