//! `crm_resource --refresh` and `--cleanup` while an action of the resource is in flight.
//!
//! The action's result would restore the history, and the DC would not probe. As upstream, the history is therefore deleted
//! when the action has ended.

use std::collections::BTreeSet;

use base::{OpStatus, Task};
use executor::history::{Record, status_of};

use super::hosts::Hosts;
use crate::common::Shared;

/// The deferred refreshes: the remote node, if any, and the resource.
#[derive(Debug, Default)]
pub(super) struct Refreshes(BTreeSet<(Option<String>, String)>);

impl Refreshes {
    pub fn defer(&mut self, remote: Option<&str>, resource: &str) {
        self.0.insert((remote.map(str::to_string), resource.to_string()));
    }

    /// Call when a result has been written. Returns whether a deferred refresh is due.
    ///
    /// After `migrate_to` the refresh waits for the stop that follows, because that result
    /// is the only record that the resource may be active on the target.
    pub fn resume(&mut self, record: &Record) -> bool {
        if self.0.is_empty() || record.status == OpStatus::Pending || record.operation == Task::MigrateTo {
            return false;
        }
        self.0.remove(&(record.remote_node.clone(), record.resource.clone()))
    }
}

/// The actions on a remote node are known only from its history. Notifications leave no result there.
pub(super) fn has_action_in_flight(
    shared: &Shared,
    hosts: &mut Hosts,
    remote: Option<&str>,
    resource: &str,
) -> bool {
    if remote.is_none() {
        let mut unfinished = hosts.executor.unfinished(shared.now.ms);
        return unfinished
            .any(|(operation, _)| operation.resource == resource && operation.task != Task::Notify);
    }
    let last = hosts.resources_of(remote).history.entry(resource, &format!("{resource}_last_0"));
    last.is_some_and(|entry| status_of(entry) == Some(OpStatus::Pending))
}
