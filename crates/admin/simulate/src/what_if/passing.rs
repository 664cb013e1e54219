//! The actions that a comparison of the first state with the last does not show.

use std::collections::{BTreeMap, BTreeSet};

use base::Task;
use cib_model::text::clone_strip;
use scheduler::{Role, Schedule, graph};

use super::{Change, Kind, change};

/// Each entry is a resource and a node.
#[derive(Debug, Default)]
pub(super) struct Passing {
    pub stopped: BTreeSet<(String, String)>,
    reloaded: BTreeSet<(String, String)>,
    demoted: BTreeSet<(String, String)>,
}

impl Passing {
    pub fn note(&mut self, resource: &str, action: graph::Change, node: &str) {
        use graph::Change::{
            Demote, Migrate, Move, Promote, Recover, Reload, Repromote, Restart, Start, Stop,
        };
        let entries = match action {
            Restart | Recover | Stop | Move => &mut self.stopped,
            Reload => &mut self.reloaded,
            Demote | Repromote => &mut self.demoted,
            Start | Promote | Migrate => return,
        };
        entries.insert((resource.into(), node.into()));
    }

    /// The summary of a transition names only one node of a resource that is active on several.
    pub fn note_stops(&mut self, schedule: &Schedule) {
        let entries = |task: Task| -> BTreeSet<(String, String)> {
            let calls = schedule.agent_calls().filter(|call| call.task == task);
            calls.map(|call| (clone_strip(call.resource).into(), call.node.into())).collect()
        };
        // The stop after a live migration interrupts nothing.
        self.stopped.extend(entries(Task::Stop).difference(&entries(Task::MigrateTo)).cloned());
    }

    pub fn extend(&mut self, other: Passing) {
        self.stopped.extend(other.stopped);
        self.reloaded.extend(other.reloaded);
        self.demoted.extend(other.demoted);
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
