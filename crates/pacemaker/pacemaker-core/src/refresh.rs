//! `crm_resource --refresh` and `--cleanup` while an action of the resource is in flight.
//!
//! The action's result would restore the history, and the DC would not probe. As upstream, the history is therefore deleted
//! when the action has ended.

use std::collections::BTreeSet;

use base::{OpStatus, Task};
use controller::history::{Record, status_of};

use crate::core::Pacemaker;

/// The deferred refreshes: the remote node, if any, and the resource.
#[derive(Debug, Default)]
pub(crate) struct Refreshes(BTreeSet<(Option<String>, String)>);

impl Pacemaker {
    /// Forgets a resource now, or when its actions have ended.
    pub(crate) fn refresh(&mut self, remote: Option<&str>, resource: &str) {
        if self.has_action_in_flight(remote, resource) {
            self.refreshes.0.insert((remote.map(str::to_string), resource.to_string()));
        } else {
            self.forget_resource(remote, resource);
        }
    }

    /// Call when a result has been written. After `migrate_to` the refresh waits for the stop that follows, because that result
    /// is the only record that the resource may be active on the target.
    pub(crate) fn resume_refresh(&mut self, record: &Record) {
        if record.status == OpStatus::Pending || record.operation == Task::MigrateTo {
            return;
        }
        let (remote, resource) = (record.remote_node.as_deref(), record.resource.as_str());
        if !self.refreshes.0.is_empty()
            && self.refreshes.0.remove(&(remote.map(str::to_string), resource.to_string()))
        {
            self.refresh(remote, resource);
        }
    }

    /// The actions on a remote node are known only from its history. Notifications leave no result there.
    fn has_action_in_flight(&mut self, remote: Option<&str>, resource: &str) -> bool {
        if remote.is_none() {
            let mut unfinished = self.executor.unfinished(self.now.ms);
            return unfinished
                .any(|(operation, _)| operation.resource == resource && operation.task != Task::Notify);
        }
        let last = self.resources_of(remote).history.entry(resource, &format!("{resource}_last_0"));
        last.is_some_and(|entry| status_of(entry) == Some(OpStatus::Pending))
    }
}
