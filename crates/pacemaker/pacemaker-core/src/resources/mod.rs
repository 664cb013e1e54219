//! Runs the operations of resources, on this node and on its remote nodes, and records their results.
//!
//! An action of the DC enters at [`Resources::invoke`], and `operations` queues it on one of the `hosts`. Its result comes back
//! to [`Resources::record`], and `results` writes it to the `history` and the CIB. `remote_nodes` holds the connections, which are
//! resources themselves, and `restart` carries all this across a restart of the daemon.

mod history;
mod hosts;
mod metadata_cache;
mod migration;
mod node_resources;
mod operation_log;
mod operations;
mod orphans;
mod refresh;
pub(crate) mod remote_nodes;
mod restart;
mod results;
mod start_params;
mod virtual_ips;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use base::{OpStatus, Task};
use controller::LocalState;
use controller::message::body;
use executor::{Agent, Executor, Kill, Report, Stamp};
use hosts::Hosts;
use node_resources::NodeResources;
use operations::Operations;
use remote_nodes::{Outcome, Remotes};
use restart::Restart;
use start_params::Started;
use virtual_ips::VirtualIps;
use xml::{Document, Element};

use crate::common::{Clients, ControllerInput, Effect, Effects, RemoteNodes, Shared, malformed};
use crate::interface::{Config, Identity, Output, Restored, Start};

#[derive(Debug)]
pub(crate) struct Resources {
    hosts: Hosts,
    operations: Operations,
    restart: Restart,
}

impl Resources {
    pub fn new(identity: &Identity, config: &Config, started: BTreeMap<String, Start>) -> Resources {
        let hosts = Hosts {
            executor: Executor::new(),
            local: NodeResources::new(identity.id, Started::new(started)),
            virtual_ips: VirtualIps::default(),
            remotes: Remotes::default(),
        };
        Resources { hosts, operations: Operations::new(config.agents), restart: Restart::default() }
    }

    pub fn poll_timeout(&self) -> Option<u64> {
        self.hosts.executor.poll_timeout().into_iter().chain(self.hosts.remotes.poll_timeout()).min()
    }

    pub fn executor(&mut self) -> &mut Executor {
        &mut self.hosts.executor
    }

    pub fn remotes(&self) -> &Remotes {
        &self.hosts.remotes
    }

    pub fn remotes_mut(&mut self) -> &mut Remotes {
        &mut self.hosts.remotes
    }

    pub fn virtual_ips(&self) -> &VirtualIps {
        &self.hosts.virtual_ips
    }

    /// Whether a resource or a fence device may be active on this node.
    pub fn runs_something(&self) -> bool {
        self.hosts.local.started.resources().next().is_some()
    }

    /// Whether a resource may be active on this node. A fence device does no harm by running twice.
    pub fn runs_resources(&self) -> bool {
        self.hosts.local.started.resources().any(|(_, start)| start.agent.class != "stonith")
    }

    /// Executes an action of the DC.
    pub fn invoke(&mut self, shared: &Shared, effects: &mut Effects, op: Element<'_>) {
        if let Some(refusal) = self.operations.invoke(shared, &mut self.hosts, effects, op) {
            self.record(shared, effects, &refusal);
        }
    }

    /// Reports a failure if this message, which is not XML, is recognisable as an action.
    pub fn refuse_unreadable(&mut self, shared: &Shared, effects: &mut Effects, text: &str) {
        let reason = "the action is not valid XML";
        if let Some(order) = malformed::salvage(text)
            && let Some(refusal) =
                self.operations.refuse_action(shared, &mut self.hosts, effects, order.root_element(), reason)
        {
            self.record(shared, effects, &refusal);
        }
    }

    pub fn handle_agent_file(
        &mut self,
        shared: &Shared,
        effects: &mut Effects,
        agent: &Agent,
        stamp: Option<Stamp>,
    ) {
        self.operations.handle_agent_file(shared, &mut self.hosts, effects, agent, stamp);
    }

    pub fn handle_timeout(&mut self, shared: &Shared, effects: &mut Effects) {
        let now = shared.now;
        if self.hosts.executor.poll_timeout().is_some_and(|at_ms| at_ms <= now.ms) {
            self.hosts.executor.handle_timeout(now.ms, now.wall_s);
        }
        for outcome in self.hosts.remotes.handle_timeout(shared, &mut self.hosts.executor) {
            self.record_outcome(shared, effects, outcome);
        }
    }

    pub fn handle_addresses_gone(
        &mut self,
        shared: &Shared,
        effects: &mut Effects,
        gone: Option<&BTreeSet<IpAddr>>,
    ) {
        for resource in self.hosts.virtual_ips.lost(gone) {
            let text =
                format!("The address of {resource} was removed from its interface: running its monitor now");
            effects.notice("pacemaker-execd", &text);
            self.hosts.executor.recheck(&resource, shared.now.ms, shared.now.wall_s);
        }
    }

    /// Handles the executor's next output; false if there is none.
    pub fn advance_executor(&mut self, shared: &Shared, effects: &mut Effects) -> bool {
        let Some(output) = self.hosts.executor.poll_output() else { return false };
        match output {
            executor::Output::Run { call_id, operation } => {
                self.restart.save_before(shared, &self.hosts, effects, call_id, &operation);
                operation_log::begun(effects, call_id, &operation);
                if operation.agent.class == "stonith" {
                    effects.ask(Effect::OperateDevice { call_id, operation: Box::new(operation) });
                } else if operation.agent.is_remote_connection() {
                    let Hosts { remotes, executor, .. } = &mut self.hosts;
                    remotes.operate_connection(shared, executor, effects, call_id, &operation);
                } else {
                    effects.output(Output::Run { call_id, operation });
                }
            }
            executor::Output::Kill { call_id, why }
                if self.hosts.remotes.give_up_connection(shared, call_id, why) => {}
            executor::Output::Kill { call_id, why } => {
                if why == Kill::TooLong
                    && let Some(operation) = self.hosts.executor.running(call_id)
                {
                    operation_log::timed_out(effects, operation);
                }
                effects.ask(Effect::Kill(call_id));
            }
            executor::Output::Report(report) => {
                operation_log::ended(effects, &report);
                if let Some(report) = self.restart.admit(*report) {
                    self.record(shared, effects, &report);
                }
            }
            executor::Output::Cancelled(report) => {
                self.operations.alert_cancellation(shared, effects, &report)
            }
        }
        true
    }

    /// Handles the next event of a remote node; false if there is none.
    pub fn advance_remote_nodes(
        &mut self,
        shared: &Shared,
        clients: &mut Clients,
        effects: &mut Effects,
    ) -> bool {
        let Some((node, event)) = self.hosts.remotes.poll() else { return false };
        if let Some(outcome) =
            self.hosts.remotes.handle_event(shared, &mut self.hosts.executor, clients, effects, node, event)
        {
            self.record_outcome(shared, effects, outcome);
        }
        true
    }

    /// Records a result in the local history and the CIB, or sends it directly to the DC.
    fn record(&mut self, shared: &Shared, effects: &mut Effects, report: &Report) {
        let is_local = report.operation.remote_node.is_none();
        let Some(record) = self.operations.receive_report(shared, &mut self.hosts, effects, report) else {
            return;
        };

        if report.operation.agent.is_remote_connection() && record.interval_ms > 0 && record.is_failure() {
            self.hosts.remotes.connection_failed(shared, &mut self.hosts.executor, &record.resource);
        }
        if is_local && record.interval_ms > 0 && !report.cancelled && record.is_failure() {
            self.hosts.remotes.container_failed(shared, &record.resource);
        }

        let is_final =
            !report.cancelled && record.operation != Task::Notify && record.status != OpStatus::Pending;
        if is_local && is_final {
            self.restart.note_result(&record.resource, record.call_id);
        }
        self.operations.store_result(shared, &mut self.hosts, effects, report, record);
    }

    fn record_outcome(&mut self, shared: &Shared, effects: &mut Effects, outcome: Outcome) {
        match outcome {
            Outcome::Report(report) => self.record(shared, effects, &report),
            Outcome::Cancelled(report) => self.operations.alert_cancellation(shared, effects, &report),
            Outcome::ConnectionStopped(node) => {
                self.operations.record_connection_stop(shared, &mut self.hosts, effects, &node)
            }
            Outcome::ConnectionFailed { node, reason } => {
                self.operations.record_connection_failure(shared, &mut self.hosts, effects, &node, &reason)
            }
        }
    }

    /// Call after each message of the CIB's process group.
    pub fn handle_cib_message(&mut self, shared: &Shared, effects: &mut Effects, message: &Document) {
        self.hosts.local.history.restore_history(shared, effects, message);
        migration::forget_completed_migrations(shared, &mut self.hosts, effects);
    }

    /// Another copy may have other resources under the same epoch. Its status may lack what runs here, and the scheduler
    /// would start that a second time.
    pub fn handle_cib_replaced(&mut self, shared: &Shared, effects: &mut Effects) {
        self.operations.recheck_orphans();
        self.hosts.remotes.restore_states(shared, effects);
    }

    /// Call often: does nothing unless the configuration has changed.
    pub fn probe_orphans(&mut self, shared: &Shared, effects: &mut Effects) {
        self.operations.probe_orphans(shared, &mut self.hosts, effects);
    }

    /// `crm_resource --refresh/--cleanup`: deletes a resource's local history. Returns false if the request names none.
    pub fn delete_history(&mut self, shared: &Shared, effects: &mut Effects, message: Element<'_>) -> bool {
        let Some(op) = body(message) else { return false };
        let Some(resource) = op.child("primitive").and_then(|p| p.attr("id")).map(str::to_string) else {
            return false;
        };
        if op.attr("mode") != Some("cib") {
            let remote = operations::remote_target(shared, op);
            self.operations.refresh(shared, &mut self.hosts, effects, remote, &resource);
        } else if let Some(node) = op.attr("on_node").filter(|node| *node != shared.identity.name) {
            effects.tell_controller(ControllerInput::LiftLock { node: node.to_string(), resource });
        } else {
            self.hosts.local.history.forget_history(shared, effects, None, &resource);
        }
        true
    }

    /// `crm_resource --refresh` of everything: forgets all results of a remote node, or of this node and its remote nodes.
    pub fn probe_again(&mut self, shared: &Shared, effects: &mut Effects, message: Element<'_>) {
        let nodes: Vec<Option<String>> =
            match body(message).and_then(|data| operations::remote_target(shared, data)) {
                Some(node) => vec![Some(node.to_string())],
                None => self.hosts.remotes.connected().into_iter().map(Some).chain([None]).collect(),
            };
        for remote in nodes.iter().map(Option::as_deref) {
            let ids: Vec<String> =
                self.hosts.resources_of(remote).history.resources().map(str::to_string).collect();
            ids.iter().for_each(|id| self.operations.refresh(shared, &mut self.hosts, effects, remote, id));
        }
    }

    /// `crm_resource --fail`: pretend that a monitor failed.
    pub fn fail_resource(&mut self, shared: &Shared, effects: &mut Effects, op: Element<'_>) {
        self.operations.pretend_failure(shared, &mut self.hosts, effects, op);
    }

    /// Deletes the history entry of a failure whose count was cleared.
    pub fn forget_failure(&mut self, shared: &Shared, effects: &mut Effects, node: &str, resource: &str) {
        let key = format!("{resource}_last_failure_0");
        if node == shared.identity.name {
            if self.hosts.local.history.entry(resource, &key).is_some() {
                self.hosts.local.history.forget_entry(shared, effects, None, resource, &key);
                // A new failure may have replaced the expired one while the request was on its way.
                self.hosts.executor.forget_failure(resource);
            }
        } else if self.hosts.remotes.is_connected(node)
            || shared.controller.is_dc()
                && self.hosts.remotes.is_remote_node(&shared.controller, &shared.cib, node)
        {
            // The DC acts for a remote node that is connected nowhere.
            let history = &mut self.hosts.remotes.resources(node).history;
            history.forget_entry(shared, effects, Some(node), resource, &key);
        }
    }

    /// Takes over from an earlier daemon. Returns the fence devices that it had started.
    pub fn handle_restored(
        &mut self,
        shared: &Shared,
        effects: &mut Effects,
        restored: Restored,
        has_state: bool,
    ) -> Vec<(String, Start)> {
        let mut devices = Vec::new();
        for id in self.restart.restore(shared, &mut self.hosts, effects, restored, has_state) {
            if let Some(start) =
                self.hosts.local.started.get(&id).filter(|start| start.agent.class == "stonith")
            {
                devices.push((id, start.clone()));
            }
        }
        devices
    }

    /// Whether [`Resources::join`] needs the cluster's status section, which a restarted daemon lacks.
    pub fn needs_status_to_join(&self, shared: &Shared) -> bool {
        self.restart.has_possible_arrivals(shared)
    }

    /// What this node reports to the DC when it joins.
    pub fn join(&mut self, shared: &Shared, effects: &mut Effects, has_corosync: bool) -> LocalState {
        self.restart.forget_possible_arrivals(shared, &mut self.hosts);
        if has_corosync {
            self.release_results(shared, effects);
        }
        LocalState::new(self.hosts.local.history.to_xml(), self.hosts.executor.unfinished(shared.now.ms))
    }

    pub fn holds_results(&self) -> bool {
        self.restart.holds_results()
    }

    /// Holds back results until [`Resources::release_results`].
    pub fn hold_results(&mut self) {
        self.restart.hold_results();
    }

    /// Records the results that were held back, and resumes the restored monitors. Agents read the CIB and the attributes,
    /// so a monitor must not run before this node has the cluster's copies.
    pub fn release_results(&mut self, shared: &Shared, effects: &mut Effects) {
        let Some(held) = self.restart.take_held() else { return };
        for report in held {
            self.record(shared, effects, &report);
        }
        effects.ask(Effect::WriteResults);
        self.hosts.executor.resume(shared.now.ms);
    }

    /// Returns whether any resource had changed.
    pub fn save_changed_resources(&mut self, shared: &Shared, effects: &mut Effects) -> bool {
        self.restart.save_changed_resources(shared, &mut self.hosts, effects)
    }

    pub fn discard_saved_state(&mut self, shared: &Shared, effects: &mut Effects) {
        self.restart.discard_saved_state(shared, &self.hosts, effects);
    }
}
