//! Live migrations whose source has rebooted without being fenced.
//!
//! Only the source's history shows that the resource may have reached the target, and the join replaces that history. The
//! target's history is therefore erased too, so that a probe precedes the next start.

use std::collections::BTreeSet;

use base::Task;
use cib_model::status::{self, Activity, NodeState, ResourceHistory};
use xml::Document;

use crate::context::Context;

/// The XPaths of the targets' histories.
#[derive(Debug, Default)]
pub(super) struct LostMigrations(BTreeSet<String>);

impl LostMigrations {
    /// Compares the recorded history of a node with the one that it has reported.
    pub fn note(&mut self, cib: &Document, source: &str, reported: NodeState<'_>) {
        let recorded = status::node_named(cib, source).into_iter().flat_map(NodeState::histories);
        self.0.extend(recorded.filter_map(|history| outdated_target(cib, history, reported)));
    }

    /// Call after each confirmation, because that of a target restores its history.
    pub fn erase_targets(&mut self, cx: &mut Context) {
        for path in &self.0 {
            cx.out.delete(path);
        }
        if cx.peers.are_integrated() {
            self.0.clear();
        }
    }
}

fn outdated_target(cib: &Document, recorded: ResourceHistory<'_>, reported: NodeState<'_>) -> Option<String> {
    let departure = recorded.latest().filter(|record| record.task() == Some(Task::MigrateTo))?;
    let resource = recorded.id().filter(|id| reported.history(id).is_none())?;

    let target = status::node_named(cib, departure.migration_target()?)?;
    if target.history(resource)?.activity() != Some(Activity::Stopped) {
        return None;
    }
    Some(format!("//node_state[@id='{}']//lrm_resource[@id='{resource}']", target.id()?))
}
