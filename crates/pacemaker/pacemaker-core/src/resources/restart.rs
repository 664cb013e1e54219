//! The state of this node's resources across a restart of the daemon.
//!
//! Resources keep running when the daemon or Corosync crashes, so what is known about them must last too. The driver saves
//! each resource's history and recurring operations ([`SavedResource`]), and agents that change a resource outlive the
//! daemon. The next daemon gets both as [`Restored`]. Whatever it cannot be sure of, it forgets, so that the DC probes it.

use std::collections::{BTreeMap, BTreeSet};

use base::{OcfExit, OpStatus, Task};
use cib_model::status::{self, Activity, Record, ResourceHistory};
use executor::history::status_of;
use executor::{Agent, FinishStatus, InheritedAgent, Operation, Report};
use scheduler::ClusterState;
use xml::{Document, Element};

use super::hosts::Hosts;
use crate::common::{ControllerInput, Effects, Shared};
use crate::interface::{Output, Restored, SavedResource};

const DAEMON: &str = "pacemaker-execd";

/// The part of the daemon's state that concerns restarts.
#[derive(Debug, Default)]
pub(super) struct Restart {
    /// By resource, the call that is changing it.
    changing: BTreeMap<String, i32>,
    /// Results that wait for a DC. One that first appears in the history of a joining node would not raise a fail count.
    held: Option<Vec<Report>>,
    /// Until this node has joined: the restored resources that are stopped, and have no failure that could forbid a start.
    stopped: BTreeSet<String>,
}

impl Restart {
    /// Holds back results from now on.
    pub fn hold_results(&mut self) {
        self.held.get_or_insert_default();
    }

    pub fn holds_results(&self) -> bool {
        self.held.is_some()
    }

    /// Returns the report unless it is held back.
    pub fn admit(&mut self, report: Report) -> Option<Report> {
        // Other operations wait for the metadata, and it is not part of the history.
        match self.held.as_mut().filter(|_| report.operation.task != Task::MetaData) {
            Some(held) => {
                held.push(report);
                None
            }
            None => Some(report),
        }
    }

    /// Notes that the result of a call is in the history.
    pub fn note_result(&mut self, resource: &str, call_id: i32) {
        if self.changing.get(resource) == Some(&call_id) {
            self.changing.remove(resource);
        }
    }

    /// Ends holding results back; `None` if none were to be held.
    pub fn take_held(&mut self) -> Option<Vec<Report>> {
        self.held.take()
    }

    /// Takes over from an earlier daemon. The history counts only together with the transient attributes, which hold the
    /// fail counts and promotion scores that belong to it. Returns the resources whose history was kept.
    pub fn restore(
        &mut self,
        shared: &Shared,
        hosts: &mut Hosts,
        effects: &mut Effects,
        restored: Restored,
        has_state: bool,
    ) -> Vec<String> {
        self.hold_results();
        // A clean stop leaves no resources behind.
        if !has_state && !restored.resources.is_empty() {
            effects.tell_controller(ControllerInput::LostState);
        }

        let mut agents: BTreeMap<String, InheritedAgent> =
            restored.agents.into_iter().map(|agent| (agent.operation.resource.clone(), agent)).collect();
        let mut kept = Vec::new();
        for saved in restored.resources {
            let id = saved.id().to_string();
            let history = saved.history.root_element();
            // The daemon recorded this result, but crashed before it had removed the agent's files.
            if agents.get(&id).is_some_and(|agent| result_of(history, agent.call_id).is_some()) {
                agents.remove(&id);
            }
            for call_id in history.children().filter_map(|entry| entry.attr("call-id")?.parse().ok()) {
                hosts.executor.continue_after(call_id);
            }
            if has_state && saved.is_conclusive(agents.get(&id)) {
                if saved.is_stopped() && !saved.has_failed() {
                    self.stopped.insert(id.clone());
                }
                restore_resource(hosts, effects, saved);
                kept.push(id);
            } else {
                hosts.local.history.remove(&id);
            }
        }
        for (resource, agent) in agents {
            let Operation { task, .. } = &agent.operation;
            effects.notice(DAEMON, &format!("Adopting the {task} of {resource}, begun before the restart"));
            if agent.operation.is_change() {
                self.changing.insert(resource, agent.call_id);
            }
            hosts.executor.adopt(shared.now.ms, shared.now.wall_s, agent);
        }
        kept
    }

    /// Whether [`Restart::forget_possible_arrivals`] has anything to decide, for which it reads the other nodes' histories.
    pub fn has_possible_arrivals(&self, shared: &Shared) -> bool {
        !self.stopped.is_empty() && !self.stopped.is_disjoint(&migratable_resources(shared))
    }

    /// Call before the history is sent to the DC. A live migration arrives without any operation on this node, so it must
    /// be probed for if its source is gone. While the source is there, a probe would turn the migration into a restart.
    pub fn forget_possible_arrivals(&mut self, shared: &Shared, hosts: &mut Hosts) {
        let mut resources = std::mem::take(&mut self.stopped);
        resources.retain(|resource| !is_held_by_member(&shared.cib, resource));
        if resources.is_empty() {
            return;
        }

        for resource in resources.intersection(&migratable_resources(shared)) {
            hosts.local.history.remove(resource);
        }
    }

    /// Call before an operation begins: if it changes its resource, the saved state must say so first.
    pub fn save_before(
        &mut self,
        shared: &Shared,
        hosts: &Hosts,
        effects: &mut Effects,
        call_id: i32,
        operation: &Operation,
    ) {
        if operation.is_change() && operation.interval_ms == 0 {
            self.changing.insert(operation.resource.clone(), call_id);
            self.save_resource(shared, hosts, effects, operation.resource.clone());
        }
    }

    /// Saves the resources whose history has changed; returns whether there were any.
    pub fn save_changed_resources(
        &mut self,
        shared: &Shared,
        hosts: &mut Hosts,
        effects: &mut Effects,
    ) -> bool {
        let changed: BTreeSet<String> = hosts.local.history.take_changes();
        let has_any = !changed.is_empty();
        for resource in changed {
            self.save_resource(shared, hosts, effects, resource);
        }
        has_any
    }

    fn save_resource(&mut self, shared: &Shared, hosts: &Hosts, effects: &mut Effects, resource: String) {
        let history = hosts.local.history.get(&resource).filter(|_| !shared.has_left);
        let saved = history.map(|history| SavedResource {
            history: history.clone(),
            recurring: hosts.executor.recurrences(&resource),
            changing: self.changing.get(&resource).copied(),
        });
        effects.output(Output::SaveResource { resource, saved });
    }

    /// This node leaves the cluster. Anything may happen to its resources before it returns, so it then starts afresh.
    pub fn discard_saved_state(&mut self, shared: &Shared, hosts: &Hosts, effects: &mut Effects) {
        let resources: Vec<String> = hosts.local.history.resources().map(str::to_string).collect();
        for resource in resources {
            self.save_resource(shared, hosts, effects, resource);
        }
    }
}

fn number(entry: Element<'_>, name: &str) -> Option<i64> {
    entry.attr(name)?.parse().ok()
}

fn is_pending(entry: Element<'_>) -> bool {
    status_of(entry) == Some(OpStatus::Pending)
}

/// The latest result of a call.
fn result_of(history: Element<'_>, call_id: i32) -> Option<Element<'_>> {
    let results = history.children().filter(|entry| number(*entry, "call-id") == Some(call_id.into()));
    results.max_by_key(|entry| number(*entry, "last-rc-change"))
}

fn agent_of(history: Element<'_>) -> Agent {
    let text = |name: &str| history.attr(name).map(str::to_string);
    Agent {
        class: text("class").unwrap_or_default(),
        provider: text("provider"),
        kind: text("type").unwrap_or_default(),
    }
}

impl SavedResource {
    fn is_stopped(&self) -> bool {
        let latest = ResourceHistory::new(self.history.root_element()).latest();
        // A monitor of the stopped role is resumed, and finds an arrival by itself.
        let result = latest.filter(|record| record.is_probe() || record.task() == Some(Task::Stop));
        self.changing.is_none() && result.and_then(Record::activity) == Some(Activity::Stopped)
    }

    /// A probe that found the resource active is recorded like a failure, but is none.
    fn has_failed(&self) -> bool {
        let is_discovery = |record: Record<'_>| record.is_probe() && record.exit() == Some(OcfExit::OK);
        let mut records = ResourceHistory::new(self.history.root_element()).records();
        records.any(|record| record.is_last_failure() && !is_discovery(record))
    }

    /// Whether the history, together with the result of `agent`, says what state the resource is in.
    fn is_conclusive(&self, agent: Option<&InheritedAgent>) -> bool {
        let history = self.history.root_element();
        // A connection ends with the daemon.
        if agent_of(history).is_remote_connection() {
            return false;
        }
        if self.changing.is_some() {
            return self.changing == agent.map(|agent| agent.call_id);
        }
        !history.children().any(|entry| is_pending(entry) && number(entry, "interval") == Some(0))
    }

    /// Removes the entries of recurring operations that are not resumed, so that the DC requests them again.
    fn forget_ended_recurrences(&mut self) {
        let history = self.history.root_element();
        self.recurring.retain(|recurrence| result_of(history, recurrence.call_id).is_some());
        let mut ended = Vec::new();
        for entry in history.children() {
            let is_recurring = number(entry, "interval").is_some_and(|ms| ms > 0);
            let is_failure = entry.attr("id").is_some_and(|id| id.ends_with("_last_failure_0"));
            let call_id = number(entry, "call-id");
            let is_resumed = self.recurring.iter().any(|known| call_id == Some(known.call_id.into()));
            if is_recurring && !is_failure && !is_resumed {
                ended.push(entry.id());
            }
        }
        for entry in ended {
            self.history.remove(entry);
        }
    }
}

/// Whether a member of the cluster runs the resource, or is the source of its migration.
fn is_held_by_member(cib: &Document, resource: &str) -> bool {
    let members = status::nodes(cib).filter(|node| node.membership().is_present());
    let mut latest = members.filter_map(|node| node.history(resource)?.latest());
    latest
        .any(|record| record.task() == Some(Task::MigrateTo) || record.activity() != Some(Activity::Stopped))
}

/// The scheduler reads the option, because it can come from a template or from the defaults.
fn migratable_resources(shared: &Shared) -> BTreeSet<String> {
    let env = shared.env();
    let state = ClusterState::read(env.cib.clone(), &env.scheduler_options());

    let migratable =
        state.config.resources.indices().filter(|index| state.resource_state(*index).allow_migrate);
    migratable.map(|index| state.resource(index).id.to_string()).collect()
}

fn restore_resource(hosts: &mut Hosts, effects: &mut Effects, mut saved: SavedResource) {
    saved.forget_ended_recurrences();
    let history = saved.history.root_element();
    for recurrence in saved.recurring {
        let Some(last) = result_of(history, recurrence.call_id) else { continue };
        let rc = Record::new(last).exit().map_or(0, |exit| exit.0);
        let status = FinishStatus::of(status_of(last).unwrap_or(OpStatus::Error));
        hosts.virtual_ips.note_result(effects, &recurrence.operation, rc);
        hosts.executor.restore(recurrence, (status, rc), number(last, "last-rc-change").unwrap_or(0));
    }
    hosts.local.history.keep(saved.history);
}
