//! The status as a target sees it: the blocks of all open incidents. Every message carries it, whichever incident it is about.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::Target;
use crate::diagnosis::Block;
use crate::incident::Unserved;
use crate::incident::table::Row;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Status {
    /// Outages first, and then the newest.
    pub blocks: Vec<Block>,
    pub unserved: Unserved,
    /// The id of the incident under which a change of the blocks is sent: the most severe and newest of the open alerts.
    pub lead: Option<String>,
}

/// How the status differs from the last one that a target has received.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Difference {
    /// It has a further outage, which must not wait until everything else has settled.
    Outage,
    /// It has these marks now.
    Marks(BTreeSet<String>),
}

impl Status {
    #[must_use]
    pub fn of<'a>(rows: impl IntoIterator<Item = &'a Row>, target: &Target) -> Status {
        let least = target.least_severity();
        let mut open = Vec::from_iter(rows.into_iter().filter(|row| row.incident.severity() >= least));
        open.sort_by_cached_key(|row| Reverse((row.incident.severity(), row.sequence)));

        let is_alert = |row: &&&Row| {
            let sent = row.deliveries.get(&target.id).and_then(|it| it.sent);
            !row.incident.problems.is_empty() && sent == Some(row.incident.severity())
        };
        let mut blocks = blocks(&open);
        blocks.retain(|it| it.is_urgent || !target.options.is_critical_only);
        let unserved = Unserved::of(&Vec::from_iter(open.iter().map(|row| &row.incident)));
        Status { blocks, unserved, lead: open.iter().find(is_alert).map(|row| row.incident.id.clone()) }
    }

    #[must_use]
    pub fn marks(&self) -> BTreeSet<String> {
        self.blocks.iter().flat_map(|it| it.marks.iter().cloned()).collect()
    }

    /// `None` if there is no news. A fault that has gone is news only when the cluster has finished its recovery.
    pub(super) fn difference(&self, sent: &BTreeSet<String>) -> Option<Difference> {
        if self.blocks.iter().any(|it| !it.outage_marks.is_subset(sent)) {
            return Some(Difference::Outage);
        }

        let marks = self.marks();
        let has_settled = !marks.is_empty() && self.blocks.iter().all(|it| !it.is_changing);
        let is_news = !marks.is_subset(sent) || (has_settled && marks != *sent);
        is_news.then_some(Difference::Marks(marks))
    }
}

/// A block that several incidents share appears once. It gets what only the incidents know: an agent's errors, and a change.
fn blocks(open: &[&Row]) -> Vec<Block> {
    let mut blocks: Vec<Block> = Vec::new();
    let mut changes = Vec::new();
    for row in open {
        let mut change = row.incident.suspect_change().cloned();
        for block in row.incident.blocks().iter() {
            if !blocks.contains(block) {
                blocks.push(block.clone());
                changes.push(change.take());
            }
        }
    }

    let failures = || open.iter().flat_map(|row| &row.incident.failures);
    for (block, change) in blocks.iter_mut().zip(changes) {
        let Block { failure, .. } = &*block;
        let own = failures()
            .filter(|it| failure.as_ref().is_some_and(|(id, node)| it.resource == *id && it.node == *node));
        block.errors = own.max_by_key(|it| it.at_ms).map(|it| it.stderr.clone()).unwrap_or_default();
        block.change = change;
    }
    blocks.sort_by_key(|it| !it.is_urgent);
    blocks
}
