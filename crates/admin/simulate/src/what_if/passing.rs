//! The actions that a comparison of the first state with the last does not show.

use std::collections::{BTreeMap, BTreeSet};

use base::Task;
use scheduler::graph::{self, ResourceChange, Work};
use scheduler::plan::Phase;
use scheduler::{ClusterState, NodeIdx, ResourceIdx, Role, Schedule};

use super::{Change, Kind, Places, change, executed};
use crate::why::{Reason, stall};

/// Each entry of the sets is a resource and a node.
#[derive(Debug, Default)]
pub(super) struct Passing {
    pub stopped: BTreeSet<(String, String)>,
    reloaded: BTreeSet<(String, String)>,
    demoted: BTreeSet<(String, String)>,
    /// The resources that wait for a loop of orderings.
    pub stalled: BTreeMap<String, Reason>,
}

impl Passing {
    pub fn note(&mut self, schedule: &Schedule, planned: &ResourceChange) {
        use graph::Change::{
            Demote, Migrate, Move, Promote, Recover, Reload, Repromote, Restart, Start, Stop,
        };
        let (entries, work) = match planned.change {
            Restart | Recover | Stop | Move => (&mut self.stopped, Work::Role(Phase::Stop)),
            Reload => (&mut self.reloaded, Work::Reload),
            Demote | Repromote => (&mut self.demoted, Work::Role(Phase::Demote)),
            Start | Promote | Migrate => return,
        };

        let Schedule { state, graph, .. } = schedule;
        let is_stalled = graph
            .actions_of(planned.resource)
            .any(|(index, action)| action.work == work && graph.awaited_loop(index).is_some());
        if let Some(node) = planned.source.filter(|_| !is_stalled) {
            entries.insert(entry(state, planned.resource, node));
        }
    }

    /// Replaces the stalls of the previous transition, because its other actions may have opened the loop.
    pub fn note_stalls(&mut self, schedule: &Schedule) {
        self.stalled.clear();
        for (index, resource) in schedule.state.config.resources.enumerate() {
            if let Some(reason) = resource.is_primitive().then(|| stall(schedule, index)).flatten() {
                self.stalled.entry(resource.configured_id().to_string()).or_insert(reason);
            }
        }
    }

    /// The summary of a transition names only one node of a resource that is active on several.
    pub fn note_stops(&mut self, schedule: &Schedule) {
        let entries = |task: Task| -> BTreeSet<(String, String)> {
            let calls = executed(schedule).filter(|action| action.calls_executor() && action.task() == task);
            calls.filter_map(|action| Some(entry(&schedule.state, action.resource?, action.node?))).collect()
        };
        // The stop after a live migration interrupts nothing.
        self.stopped.extend(entries(Task::Stop).difference(&entries(Task::MigrateTo)).cloned());
    }

    pub fn extend(&mut self, other: Passing) {
        self.stopped.extend(other.stopped);
        self.reloaded.extend(other.reloaded);
        self.demoted.extend(other.demoted);
        self.stalled.extend(other.stalled);
    }

    /// The stops on nodes where the resource runs neither at first nor in the end.
    pub fn detours(&self, first: &Places, last: &Places) -> Vec<(String, String)> {
        let is_passing = |(resource, node): &&(String, String)| {
            [first, last].iter().all(|places| places.get(resource).is_none_or(|on| !on.contains_key(node)))
        };
        self.stopped.iter().filter(is_passing).cloned().collect()
    }

    pub fn stall(&self, resource: &str) -> Option<Change> {
        let obstacle = Some(self.stalled.get(resource)?.clone());
        Some(Change { obstacle, ..change(resource, Kind::Stalled, Vec::new(), Vec::new()) })
    }

    /// What happens to a resource on the nodes where it runs both at first and in the end.
    pub fn changes(
        &self,
        resource: &str,
        was: &BTreeMap<String, Role>,
        is: &BTreeMap<String, Role>,
    ) -> Vec<Change> {
        let kinds_on = |node: &String| -> &[Kind] {
            let entry = (resource.to_string(), node.clone());
            let stays_promoted = [was, is].iter().all(|roles| roles.get(node) == Some(&Role::Promoted));
            if self.stopped.contains(&entry) {
                &[Kind::Restart]
            } else if stays_promoted && self.demoted.contains(&entry) {
                &[Kind::Demote, Kind::Promote]
            } else if self.reloaded.contains(&entry) {
                &[Kind::Reload]
            } else {
                &[]
            }
        };

        let mut changes = Vec::new();
        for kind in [Kind::Restart, Kind::Demote, Kind::Promote, Kind::Reload] {
            let staying = was.keys().filter(|node| is.contains_key(*node));
            let nodes: Vec<String> = staying.filter(|node| kinds_on(node).contains(&kind)).cloned().collect();
            if !nodes.is_empty() {
                changes.push(change(resource, kind, Vec::new(), nodes));
            }
        }
        changes
    }
}

fn entry(state: &ClusterState, resource: ResourceIdx, node: NodeIdx) -> (String, String) {
    (state.resource(resource).configured_id().to_string(), state.node_name(node).to_string())
}
