//! The order of an entry's records (H3), and which of them are current (H6.8).

use std::cmp::{Ordering, Reverse};

use base::{OcfExit, OpStatus, Task};
use cib_model::status::{self, Record, ResourceHistory};
use cib_model::text::{merge_sort, parse_transition_magic};

use crate::{ClusterState, NodeIdx, ResourceIdx};

/// The records in the order in which their operations happened (H3.1).
pub fn oldest_first(history: ResourceHistory<'_>) -> Vec<Record<'_>> {
    let mut records: Vec<Record<'_>> = history.records().collect();
    records.reverse();
    merge_sort(&mut records, &mut compare_age);
    records
}

/// H3.2: the older record is the lesser.
pub(super) fn compare_age(a: Record<'_>, b: Record<'_>) -> Ordering {
    let same_node = a.node().unwrap_or_default().eq_ignore_ascii_case(b.node().unwrap_or_default());
    if same_node && a.id() == b.id() {
        return Ordering::Equal;
    }
    match [a, b].map(|record| record.call_id().filter(|call| *call >= 0)) {
        [None, None] => Ordering::Equal,
        [Some(a_call), Some(b_call)] if same_node && a_call != b_call => a_call.cmp(&b_call),
        [Some(_), Some(_)] => a.changed_s().zip(b.changed_s()).map_or(Ordering::Equal, |(a, b)| a.cmp(&b)),
        [a_call, b_call] => match [a, b].map(|record| record.magic().and_then(parse_transition_magic)) {
            [Some((.., a)), Some((.., b))] if a.uuid == b.uuid && a.transition != b.transition => {
                (a.transition == -1, a.transition).cmp(&(b.transition == -1, b.transition))
            }
            [Some(_), Some(_)] => a_call.is_none().cmp(&b_call.is_none()),
            _ => Ordering::Equal,
        },
    }
}

/// How directly a record shows when the resource became active, from the weakest to the strongest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Proof {
    Observation,
    RoleChange,
    Start,
}

/// A time of activity or inactivity. Recurring operations and parameters from an earlier one are no longer in effect (H6.8).
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Period {
    /// The position of its first record.
    pub begin: usize,
    is_stopped: bool,
    best_proof: Option<Proof>,
}

impl Period {
    pub fn last(oldest_first: &[Record<'_>]) -> Period {
        oldest_first.iter().copied().enumerate().fold(Period::default(), Period::after)
    }

    fn after(self, (position, record): (usize, Record<'_>)) -> Period {
        let is_running = self.best_proof.is_some() && !self.is_stopped;
        let proof = match (record.task(), record.exit()) {
            (Some(Task::Stop), _) if record.status() == Some(OpStatus::Done) => {
                return Period { begin: position + 1, is_stopped: true, ..self };
            }
            (Some(Task::Start | Task::MigrateFrom), _) => Proof::Start,
            (Some(Task::Promote | Task::Demote), _) => Proof::RoleChange,
            (Some(Task::Monitor), Some(OcfExit::OK | OcfExit::RUNNING_PROMOTED)) if !is_running => {
                Proof::Observation
            }
            _ => return self,
        };
        // The history keeps few records, so a weaker proof has to stand in where the start has been overwritten.
        if Some(proof) < self.best_proof {
            return self;
        }
        Period { begin: position, is_stopped: false, best_proof: Some(proof) }
    }
}

/// The current records (H6.8), or none if the resource was stopped after its last start.
pub fn since_start(history: ResourceHistory<'_>) -> Vec<Record<'_>> {
    let all = oldest_first(history);
    let period = Period::last(&all);
    if period.is_stopped { Vec::new() } else { all[period.begin..].to_vec() }
}

/// A primitive whose history on a node may not match its definition.
#[derive(Debug, Clone)]
pub struct EntryToCheck<'a> {
    pub resource: ResourceIdx,
    /// The history was recorded for another agent (CH2.2).
    pub agent_changed: bool,
    /// The records that CH2.3 examines, oldest first.
    pub records: Vec<Record<'a>>,
}

/// The entries of CH1.1 whose primitive is an orphan, has another agent, or is active on the node.
pub fn entries_to_check(state: &ClusterState, node: NodeIdx) -> Vec<EntryToCheck<'_>> {
    let (mut entries, mut owners) = (Vec::new(), Vec::new());
    let Some(element) = state.node_state(node).element else { return entries };
    for history in status::NodeState::new(state.config.cib.element(element)).histories() {
        let Some(name) = history.id() else { continue };
        let recorded_agent = [history.class(), history.provider(), history.agent_type()];
        owners.extend(
            state.config.resource_with_id(name).filter(|found| state.resource(*found).is_primitive()),
        );
        owners.extend(state.observed.history_names.get(name).into_iter().flatten());
        owners.sort_unstable_by_key(|owner| Reverse(*owner));
        owners.dedup();
        for resource in owners.drain(..) {
            let agent = state.resource(resource).agent();
            let agent_changed =
                recorded_agent != [&agent.class, &agent.provider, &agent.kind].map(|part| part.as_deref());
            let is_active = state.resource_state(resource).active_on.contains(&node);
            if !(agent_changed || is_active || state.resource(resource).is_orphan) {
                continue;
            }
            if history.records().next().is_some() {
                let records = if is_active { since_start(history) } else { Vec::new() };
                entries.push(EntryToCheck { resource, agent_changed, records });
            }
        }
    }
    entries
}
