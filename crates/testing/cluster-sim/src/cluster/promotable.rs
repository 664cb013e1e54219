//! Promotable clones with notifications: the simulated agent and its invariants.
//!
//! A host that has the promoted instance runs the pseudo-resource [`promoted`]. The checks for resources that may run once
//! therefore also ensure that there are never two promoted instances, and that there is one at rest.

use std::collections::{BTreeMap, BTreeSet};

use base::{NodeId, Task};
use executor::Operation;

use super::Cluster;
use super::configuration::{Behaviour, name};
use super::overlaps::meta;

const RUNNING_PROMOTED: i32 = 8;
/// Operations that are announced to the instances.
const NOTIFIED: [&str; 4] = ["start", "stop", "promote", "demote"];

/// Name of the pseudo-resource for the promoted role of a clone.
pub(super) fn promoted(resource: &str) -> String {
    format!("{resource}/promoted")
}

/// The clone that a pseudo-resource belongs to; any other resource is returned as it is.
pub(super) fn without_role(resource: &str) -> &str {
    resource.split_once('/').map_or(resource, |(clone, _)| clone)
}

/// The notifications that a started instance has received.
#[derive(Debug, Default)]
pub(crate) struct Instance {
    /// Operations with a `pre` notification, and no `post` notification yet.
    announced: BTreeSet<String>,
    /// Operations that have ended somewhere, and whose `post` notification is due.
    due: BTreeSet<String>,
}

/// The started instances of a host, by resource.
pub(crate) type Instances = BTreeMap<String, Instance>;

/// `pre` or `post`, and the operation, of a notification.
pub(super) fn notification(operation: &Operation) -> Option<(&str, &str)> {
    meta(operation, "notify_type")
        .zip(meta(operation, "notify_operation"))
        .filter(|_| operation.task == Task::Notify)
}

impl Cluster {
    /// Handles a call of a promotable clone's agent.
    pub(super) fn instance_called(&mut self, id: NodeId, operation: &Operation) {
        let (resource, action) = (&operation.resource, operation.task.as_str());
        if NOTIFIED.contains(&action) {
            self.check_announced(id, resource, action);
        }
        if action == "promote" {
            self.check_start(id, &promoted(resource));
        }
        let Some(host) = self.hosts.get_mut(&id) else { return };
        if action == "promote" && host.active.contains(resource) {
            host.active.insert(promoted(resource));
        }
        match (notification(operation), host.instances.get_mut(resource)) {
            (Some(("pre", action)), Some(instance)) => drop(instance.announced.insert(action.to_string())),
            (Some((_, action)), Some(instance)) => {
                instance.announced.remove(action);
                instance.due.remove(action);
            }
            _ => {}
        }
    }

    /// An instance must always be notified before it is promoted or demoted. In the absence of faults, all other instances
    /// must be notified too, and also of starts and stops.
    fn check_announced(&mut self, id: NodeId, resource: &str, action: &str) {
        let (is_undisturbed, changes_role) = (self.is_undisturbed(), matches!(action, "promote" | "demote"));
        let untold = self.hosts.values().find(|host| {
            let Some(instance) = host.instances.get(resource) else { return false };
            // Instances that start together are notified only afterwards.
            let starts_too = action == "start" && instance.due.contains(action);
            let must_know = (is_undisturbed && !starts_too) || (host.id == id && changes_role);
            must_know && !instance.announced.contains(action)
        });
        if let Some(untold) = untold.map(|host| name(host.id)) {
            self.fail(format!("{action} of {resource} on {} without pre-{action} on {untold}", name(id)));
        }
    }

    /// The agent of a promotable clone has ended with `rc`; returns the status that it reports.
    pub(super) fn instance_ended(&mut self, id: NodeId, operation: &Operation, rc: i32) -> i32 {
        let (resource, action) = (&operation.resource, operation.task.as_str());
        let is_undisturbed = self.is_undisturbed();
        let Some(host) = self.hosts.get_mut(&id) else { return rc };
        let runs = host.active.contains(resource);
        if !runs || (action == "demote" && rc == 0) {
            host.active.remove(&promoted(resource));
        }
        let is_promoted = host.active.contains(&promoted(resource));
        if action == "start" && runs {
            host.instances.entry(resource.clone()).or_default();
        } else if !runs && let Some(stopped) = host.instances.remove(resource) {
            // An instance cannot be notified of stops that include itself.
            if let Some(missed) = stopped.due.iter().find(|missed| *missed != "stop") {
                self.fail(format!("{resource} on {} was stopped without post-{missed}", name(id)));
            }
        }
        if is_undisturbed && NOTIFIED.contains(&action) {
            for instance in self.hosts.values_mut().filter_map(|host| host.instances.get_mut(resource)) {
                instance.due.insert(action.to_string());
            }
        }
        if self.agents.behaviour(resource) == Behaviour::Database {
            return self.database_ended(id, operation, rc);
        }
        if matches!(action, "start" | "stop" | "monitor") {
            // The lowest node id gets the highest promotion score.
            let score = runs.then(|| (100 - id.0).to_string());
            self.set_attribute(id, &format!("master-{resource}"), score.as_deref());
        }
        if action == "monitor" && is_promoted { RUNNING_PROMOTED } else { rc }
    }

    /// After a fault, a transition may end without its `post` notifications.
    pub(super) fn excuse_notifications(&mut self) {
        let instances = self.hosts.values_mut().flat_map(|host| host.instances.values_mut());
        instances.for_each(|instance| instance.due.clear());
    }

    /// Checks that a settled cluster has delivered every notification.
    pub(super) fn check_notified(&self) -> Result<(), String> {
        for host in self.hosts.values() {
            for (resource, instance) in &host.instances {
                if let Some(missed) = instance.due.first() {
                    return Err(format!("{resource} on {} has not had post-{missed}", name(host.id)));
                }
            }
        }
        Ok(())
    }
}
