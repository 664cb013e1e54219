//! Where a resource is active and how often it may be, for decisions that the controller makes without the scheduler.

use base::iso8601::Moment;
use base::{OcfExit, Task};
use cib_model::resource::Resource;
use cib_model::rules::RuleInput;
use cib_model::status::{Activity, NodeState, Record, ResourceHistory};
use xml::Document;

use crate::Env;

/// The state that a resource has or is about to have on a node. Never `Pending` or `Failed`: such an operation counts as the
/// state that it aims at.
pub(crate) fn presumed_activity(history: ResourceHistory<'_>) -> Activity {
    let Some(last) = latest_operation(history) else { return Activity::Stopped };
    match last.activity() {
        Some(known @ (Activity::Started | Activity::Promoted | Activity::StopFailed)) => known,
        // A probe that rejects the parameters does not prove that nothing runs.
        Some(Activity::Stopped) if !last.is_unusable_probe() => Activity::Stopped,
        _ => presume(last),
    }
}

/// Whether a node's history has a start, stop or the like that has not ended.
pub(crate) fn has_change_in_flight(state: NodeState<'_>) -> bool {
    let mut records = state.histories().flat_map(ResourceHistory::records);
    records.any(|record| record.is_pending() && record.task() != Some(Task::Monitor))
}

/// Whether a node's history shows all resources as stopped. One whose stop is pending or has failed may still be running.
pub(crate) fn has_stopped_everything(state: NodeState<'_>) -> bool {
    !has_change_in_flight(state)
        && state.histories().all(|history| presumed_activity(history) == Activity::Stopped)
}

/// The state to assume after an inconclusive operation.
fn presume(record: Record<'_>) -> Activity {
    match (record.task(), record.exit().map(OcfExit::effective)) {
        (Some(Task::Stop), exit) if !record.is_pending() && exit != Some(OcfExit::OK) => Activity::StopFailed,
        (None | Some(Task::Stop | Task::MigrateTo), _)
        | (_, None)
        | (Some(Task::Monitor), Some(OcfExit::NOT_INSTALLED | OcfExit::NOT_RUNNING)) => Activity::Stopped,
        (Some(Task::Promote), _)
        | (Some(Task::Monitor), Some(OcfExit::RUNNING_PROMOTED | OcfExit::FAILED_PROMOTED)) => {
            Activity::Promoted
        }
        _ => Activity::Started,
    }
}

/// Unlike [`ResourceHistory::latest`], this includes a pending probe, which may yet find the resource active.
fn latest_operation(history: ResourceHistory<'_>) -> Option<Record<'_>> {
    // A recurring monitor can be pending for its whole `start-delay`, and gives no information until then.
    let records = history.records().filter(|record| !record.is_pending() || record.interval_ms() == 0);
    records.max_by_key(|record| if record.is_pending() { i64::MAX } else { record.call_id().unwrap_or(0) })
}

/// The resource id without the clone instance number.
pub(crate) fn instance_of(id: &str) -> &str {
    match id.rsplit_once(':') {
        Some((name, number)) if number.parse::<u32>().is_ok() => name,
        _ => id,
    }
}

/// Whether the resource may be active on only one node.
pub(crate) fn runs_once(cib: &Document, resource: &str) -> bool {
    clone_of(cib, resource).is_none()
}

/// Whether the resource is part of a clone or bundle of which only one instance may be promoted.
pub(crate) fn has_one_promoted(env: &Env<'_>, resource: &str) -> bool {
    promoted_max(env, resource).is_some_and(|most| most <= 1)
}

/// `promoted-max` of the resource's clone or bundle.
pub(crate) fn promoted_max(env: &Env<'_>, resource: &str) -> Option<usize> {
    let now = RuleInput::at(Moment { epoch_s: env.wall_s, zone: env.zone });
    usize::try_from(clone_of(env.cib, resource)?.promoted_max(&now)).ok()
}

/// The clone or bundle that allows a resource to run on several nodes, if any.
fn clone_of<'a>(cib: &'a Document, resource: &str) -> Option<Resource<'a>> {
    let resource = Resource::find(cib, instance_of(resource))?;
    resource.wrapper().or(resource.kind().is_multi_instance().then_some(resource))
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests report failure by panicking")]
mod tests {
    use super::*;

    #[test]
    fn inconclusive_operations_count_as_their_goal_except_a_failed_stop() {
        for (task, status, exit, expected) in [
            ("stop", 0, 0, Activity::Stopped),
            ("stop", -1, 193, Activity::Stopped),
            ("stop", 0, 1, Activity::StopFailed),
            ("stop", 2, 0, Activity::StopFailed),
            ("start", 0, 1, Activity::Started),
            ("promote", -1, 193, Activity::Promoted),
            ("monitor", -1, 193, Activity::Started),
            ("monitor", 0, 2, Activity::Started),
            ("monitor", 0, 5, Activity::Stopped),
        ] {
            let record = format!("<lrm_rsc_op operation='{task}' op-status='{status}' rc-code='{exit}'/>");
            let history = xml::Document::parse(&format!("<lrm_resource>{record}</lrm_resource>")).unwrap();
            assert_eq!(presumed_activity(ResourceHistory::new(history.root_element())), expected, "{record}");
        }
    }
}
