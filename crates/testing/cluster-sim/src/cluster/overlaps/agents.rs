//! Agents that take their time, use transient attributes, or migrate.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::{NodeId, Task};
use executor::Operation;

use crate::cluster::Cluster;
use crate::cluster::configuration::{Behaviour, Layout, PING_ATTRIBUTE, number};
use crate::cluster::host::Agent;
use crate::cluster::promotable::promoted;

const FAILED: i32 = 1;
const RUNNING_PROMOTED: i32 = 8;
/// The promotion score of a primary, which is higher than that of any secondary.
const PRIMARY_SCORE: u32 = 150;

/// How the agents of a cluster behave.
#[derive(Debug, Default)]
pub(in crate::cluster) struct Agents {
    behaviours: BTreeMap<String, Behaviour>,
    /// The durations of slow operations, by resource and operation.
    slow: BTreeMap<String, BTreeMap<&'static str, Duration>>,
    /// The members of the cloned group, in start order.
    pub group: Vec<String>,
    /// How long the fence device takes, if it is slow.
    pub fencing_takes: Option<Duration>,
    /// Nodes whose ping targets do not answer.
    pub unconnected: BTreeSet<NodeId>,
    /// Nodes on which every resource agent hangs.
    pub hang_on: BTreeSet<NodeId>,
    /// The next operation of this kind fails.
    pub fails_next: Option<Task>,
}

impl Agents {
    pub fn of(layout: &Layout) -> Agents {
        Agents {
            behaviours: layout.primitives().map(|known| (known.name.clone(), known.behaviour)).collect(),
            slow: layout.primitives().map(|known| (known.name.clone(), known.slow.clone())).collect(),
            group: layout.cloned_group.iter().map(|member| member.name.clone()).collect(),
            ..Agents::default()
        }
    }

    pub fn behaviour(&self, resource: &str) -> Behaviour {
        self.behaviours.get(resource).copied().unwrap_or_default()
    }

    pub fn duration(&self, operation: &Operation) -> Option<Duration> {
        self.slow.get(&operation.resource)?.get(operation.task.as_str()).copied()
    }

    /// The time that all slow operations take, one after the other.
    pub fn total_duration(&self) -> Duration {
        self.slow.values().flat_map(BTreeMap::values).sum()
    }

    pub fn has_slow_operations(&self) -> bool {
        !self.total_duration().is_zero()
    }

    /// Whether an operation is chosen to fail.
    pub fn fails(&mut self, operation: &Operation) -> bool {
        let may_fail = !self.group.contains(&operation.resource);
        self.fails_next.take_if(|task| may_fail && *task == operation.task).is_some()
    }

    /// Whether the agent calls cluster tools, which retry until a daemon answers.
    pub fn calls_tools(&self, resource: &str) -> bool {
        matches!(self.behaviour(resource), Behaviour::Database | Behaviour::Ping)
    }
}

/// The value of a meta-attribute of an operation.
pub(in crate::cluster) fn meta<'a>(operation: &'a Operation, name: &str) -> Option<&'a str> {
    let is_meant = |known: &str| known.strip_prefix("CRM_meta_") == Some(name);
    operation.parameters.iter().find(|(known, _)| is_meant(known)).map(|(_, value)| value.as_str())
}

impl Cluster {
    /// Like the agents of SAP HANA, this one knows its role only from a transient attribute. Without the attribute it reports
    /// a running secondary that must not be promoted, whatever the database really is.
    pub(in crate::cluster) fn database_ended(&mut self, id: NodeId, operation: &Operation, rc: i32) -> i32 {
        let resource = &operation.resource;
        let Some(host) = self.hosts.get(&id) else { return rc };
        let (runs, is_primary) = (host.active.contains(resource), host.active.contains(&promoted(resource)));
        let (role_name, score_name) = (format!("role-{resource}"), format!("master-{resource}"));
        let role = match operation.task {
            Task::Notify | Task::MetaData => return rc,
            _ if !runs => None,
            Task::Monitor => self.query_attribute(id, &role_name),
            _ => Some(if is_primary { "primary" } else { "secondary" }.to_string()),
        };
        let score = match role.as_deref() {
            _ if !runs => None,
            Some("primary") => Some(PRIMARY_SCORE.to_string()),
            None if is_primary => Some("-1".to_string()),
            _ => Some((100 - id.0).to_string()),
        };
        if operation.task != Task::Monitor {
            self.set_attribute(id, &role_name, role.as_deref());
        }
        self.set_attribute(id, &score_name, score.as_deref());
        if operation.task == Task::Monitor && role.as_deref() == Some("primary") {
            RUNNING_PROMOTED
        } else {
            rc
        }
    }

    /// Like `ocf:pacemaker:ping`, this agent publishes the connectivity at its start and at each recurring monitor.
    pub(in crate::cluster) fn ping_ended(&mut self, id: NodeId, operation: &Operation) {
        let runs = self.host(id).is_some_and(|host| host.active.contains(&operation.resource));
        let value = if self.agents.unconnected.contains(&id) { "0" } else { "1" };
        if matches!(operation.task, Task::Start | Task::Stop) || operation.interval_ms > 0 {
            self.set_attribute(id, PING_ATTRIBUTE, runs.then_some(value));
        }
    }

    /// As with a virtual machine, `migrate_to` moves the resource, and fails if it has already left. `migrate_from` only
    /// confirms its arrival.
    pub(in crate::cluster) fn migration_ended(&mut self, id: NodeId, agent: &Agent, rc: i32) -> i32 {
        let resource = &agent.operation.resource;
        if !self.host(id).is_some_and(|host| host.active.contains(resource)) {
            return FAILED;
        }
        if rc != 0 || agent.operation.task == Task::MigrateFrom {
            return rc;
        }
        let Some(target) = meta(&agent.operation, "migrate_target").and_then(number) else { return FAILED };
        let was_on = self.host(target).is_some_and(|host| host.is_on && host.off_at < agent.began);
        if !was_on || self.ring.cut.contains(&(id, target)) {
            return FAILED;
        }
        self.host_mut(id).map(|host| host.active.remove(resource));
        self.host_mut(target).map(|host| host.active.insert(resource.clone()));
        self.check_start(target, resource);
        0
    }
}
