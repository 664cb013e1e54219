//! Live migrations whose source has left the cluster.
//!
//! Only the source's history shows that the resource may have reached the target. A fencing or the next join erases that
//! history, and the scheduler would then start a second copy. Instead, it is made to probe the target.

use std::collections::BTreeMap;

use base::Task;
use cib_model::status::{self, Activity, NodeState, ResourceHistory};
use xml::Document;

#[derive(Debug)]
struct Migration {
    source: String,
    target: String,
    /// Identifies the result by which the resource counts as stopped on the target.
    denial: String,
}

/// By resource. Every node keeps them, because the source may have been the DC.
#[derive(Debug, Default)]
pub(crate) struct LostMigrations(BTreeMap<String, Migration>);

impl LostMigrations {
    pub fn note_departure(&mut self, cib: &Document, node: &str) {
        for history in status::node_named(cib, node).into_iter().flat_map(NodeState::histories) {
            if let Some((resource, target)) = history.id().zip(destination(history))
                && let Some(denial) = history_on(cib, target, resource).and_then(denial)
            {
                let migration =
                    Migration { source: node.into(), target: target.into(), denial: denial.into() };
                self.0.insert(resource.into(), migration);
            }
        }
    }

    /// Removes the history of each target from the scheduler's input, until that node has a newer result.
    pub fn hide_outdated(&self, input: &mut Document, has_fencing: bool) {
        for (resource, migration) in &self.0 {
            // Without fencing, the scheduler ignores the history of an offline node.
            let is_read =
                has_fencing || status::node_named(input, &migration.source).is_some_and(NodeState::is_online);
            let is_recorded =
                is_read && history_on(input, &migration.source, resource).and_then(destination).is_some();
            let Some(history) = history_on(input, &migration.target, resource) else { continue };
            if !is_recorded && denial(history) == Some(&migration.denial) {
                input.remove(history.element().id());
            }
        }
    }
}

fn history_on<'a>(cib: &'a Document, node: &str, resource: &str) -> Option<ResourceHistory<'a>> {
    status::node_named(cib, node)?.history(resource)
}

fn destination(history: ResourceHistory<'_>) -> Option<&str> {
    history.latest().filter(|record| record.task() == Some(Task::MigrateTo))?.migration_target()
}

fn denial(history: ResourceHistory<'_>) -> Option<&str> {
    history.latest().filter(|record| record.activity() == Some(Activity::Stopped))?.magic()
}
