//! What one history says about its resource.
//!
//! This needs no configuration, so it knows nothing of `on-fail`, `failure-timeout` or the other half of a migration. Only the
//! scheduler takes those into account.

use base::{OcfExit, OpStatus, Task};

use super::{Record, ResourceHistory};

/// The state in which an operation leaves a resource on its node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Activity {
    /// Includes a resource that has migrated away.
    Stopped,
    Started,
    Promoted,
    /// An operation that changes the state is in progress.
    Pending,
    /// An operation other than a stop has failed. The resource counts as active until it is stopped.
    Failed,
    /// The resource may be active, and the cluster cannot stop it.
    StopFailed,
}

impl Activity {
    /// The state after a result, without regard to what was expected: a monitor that finds nothing has failed.
    pub fn after(task: &Task, status: OpStatus, exit: Option<OcfExit>) -> Option<Activity> {
        let on_success = match task {
            Task::Stop | Task::MigrateTo => Activity::Stopped,
            Task::Start | Task::MigrateFrom | Task::Demote | Task::Monitor => Activity::Started,
            // `crm_resource --fail` records its failure under this name.
            Task::Other(name) if &**name == "asyncmon" => Activity::Started,
            Task::Promote => Activity::Promoted,
            _ => return None,
        };
        match (status, exit.map(OcfExit::effective)) {
            (OpStatus::Cancelled, _) => None,
            (OpStatus::Pending, _) => (*task != Task::Monitor).then_some(Activity::Pending),
            (OpStatus::Done, Some(OcfExit::OK)) => Some(on_success),
            (OpStatus::Done, Some(OcfExit::RUNNING_PROMOTED)) if *task == Task::Monitor => {
                Some(Activity::Promoted)
            }
            _ if *task == Task::Stop => Some(Activity::StopFailed),
            _ => Some(Activity::Failed),
        }
    }
}

impl Record<'_> {
    /// Returns `None` if the record says nothing about the state, as a notification or a pending monitor does.
    pub fn activity(self) -> Option<Activity> {
        let (status, exit) = (self.status()?, self.exit());
        // Old versions of Pacemaker recorded every exit status but 0 as an error.
        let found_nothing =
            matches!(status, OpStatus::Done | OpStatus::Error) && exit == Some(OcfExit::NOT_RUNNING);
        let may_be_stopped = || self.is_probe() || self.expected_exit() == Some(OcfExit::NOT_RUNNING);
        Some(match Activity::after(&self.task()?, status, exit)? {
            Activity::Failed | Activity::StopFailed if found_nothing && may_be_stopped() => Activity::Stopped,
            Activity::Failed if self.is_unusable_probe() => Activity::Stopped,
            activity => activity,
        })
    }
}

impl<'a> ResourceHistory<'a> {
    /// The state according to [`ResourceHistory::latest`]; `None` if it is not known.
    pub fn activity(self) -> Option<Activity> {
        self.latest()?.activity()
    }

    /// The newest record that says something about the state. A pending one is newer than any result.
    pub fn latest(self) -> Option<Record<'a>> {
        self.records()
            .find(|record| record.activity() == Some(Activity::Pending))
            .or_else(|| self.latest_result())
    }

    /// As [`ResourceHistory::latest`], without pending operations.
    pub fn latest_result(self) -> Option<Record<'a>> {
        let results =
            self.records().filter(|record| !matches!(record.activity(), None | Some(Activity::Pending)));
        // The results of a recurring monitor share one call ID. Within one second, the failure counts as the newer.
        results.max_by_key(|record| {
            (record.call_id(), record.changed_s(), record.activity() == Some(Activity::Failed))
        })
    }
}

#[cfg(test)]
mod tests {
    use xml::Document;

    use super::*;

    /// Each record is `OPERATION INTERVAL CALL STATUS EXIT`.
    fn activity(records: &str) -> Option<Activity> {
        let mut doc = Document::new("lrm_resource");
        for record in records.split(", ") {
            let names = ["operation", "interval", "call-id", "op-status", "rc-code"];
            let attributes: Vec<_> = names.into_iter().zip(record.split(' ')).collect();
            doc.append_with(doc.root(), "lrm_rsc_op", &attributes);
        }
        ResourceHistory::new(doc.root_element()).activity()
    }

    #[test]
    fn the_newest_meaningful_record_decides() {
        for (records, expected) in [
            ("monitor 0 -1 -1 193", None),
            ("monitor 0 1 0 7", Some(Activity::Stopped)),
            ("monitor 0 1 7 5", Some(Activity::Stopped)),
            ("monitor 0 1 0 191", Some(Activity::Promoted)),
            ("stop 0 3 0 0, monitor 10 2 0 0, notify 0 4 0 0", Some(Activity::Stopped)),
            ("start 0 1 0 0, monitor 10 -1 -1 193", Some(Activity::Started)),
            ("stop 0 -1 -1 193, monitor 10 2 0 0", Some(Activity::Pending)),
            ("monitor 10 2 0 7, monitor 10 2 0 0", Some(Activity::Failed)),
            ("migrate_to 0 2 0 1", Some(Activity::Failed)),
            ("stop 0 2 0 1", Some(Activity::StopFailed)),
            ("stop 0 2 2 0", Some(Activity::StopFailed)),
        ] {
            assert_eq!(activity(records), expected, "{records}");
        }
    }
}
