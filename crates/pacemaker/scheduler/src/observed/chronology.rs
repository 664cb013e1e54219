//! The order in which the operations of one history happened.

use base::{OcfExit, OpStatus, Task};
use cib_model::status::{Record, ResourceHistory};

/// The records in the order of execution, whatever their order in the document.
pub fn oldest_first(history: ResourceHistory<'_>) -> Vec<Record<'_>> {
    let (mut unnumbered, mut all): (Vec<_>, Vec<_>) =
        history.records().partition(|record| record.call_id() == Some(-1));

    // The results of a recurring operation share a call ID. Within one second the failure counts as the newer, so it is not missed.
    all.sort_by_cached_key(|record| {
        (record.call_id(), record.changed_s(), record.is_last_failure() == (record.interval_ms() > 0))
    });

    // An operation gets its call ID with its result. Until then, it is the newest unless a later result proves otherwise.
    unnumbered.sort_by_key(|record| (record.changed_s(), record.id()));
    for pending in unnumbered {
        let position = all.iter().rposition(|other| !is_later(*other, pending));
        all.insert(position.map_or(0, |position| position + 1), pending);
    }
    all
}

/// Whether a record is provably newer than another, which may come from another node. The transition numbers of one DC are
/// better evidence than the clocks of two nodes.
pub(super) fn is_later(record: Record<'_>, other: Record<'_>) -> bool {
    match (record.transition(), other.transition()) {
        (Some(own), Some(theirs)) if own.uuid == theirs.uuid && own.transition != theirs.transition => {
            own.transition > theirs.transition
        }
        _ => record.changed_s() > other.changed_s(),
    }
}

/// The records of the present run of the resource, oldest first. There are none after a stop.
pub fn since_start(history: ResourceHistory<'_>) -> Vec<Record<'_>> {
    let mut records = oldest_first(history);
    records.drain(..start_of_run(&records));
    records
}

/// The position of the first record that is not outdated by a later start or stop.
pub(super) fn start_of_run(records: &[Record<'_>]) -> usize {
    let is_boundary = |record: &Record<'_>| match record.task() {
        Some(Task::Start | Task::MigrateFrom) => true,
        Some(Task::Stop) => record.status() == Some(OpStatus::Done),
        _ => false,
    };
    let shows_activity = |record: &Record<'_>| match record.task() {
        Some(Task::Start | Task::MigrateFrom | Task::Promote | Task::Demote) => true,
        Some(Task::Monitor) => {
            matches!(record.exit().map(OcfExit::effective), Some(OcfExit::OK | OcfExit::RUNNING_PROMOTED))
        }
        _ => false,
    };
    let Some(boundary) = records.iter().rposition(is_boundary) else {
        return records.iter().position(shows_activity).unwrap_or(0);
    };
    records[boundary..].iter().position(shows_activity).map_or(records.len(), |offset| boundary + offset)
}
