//! Runs operations, here or on a connected remote node, and records their results in the history and the CIB.

use base::{OcfExit, OpStatus, Task};
use cib_model::resource::Resource;
use controller::TransitionKey;
use executor::history::Record;
use executor::{Agent, Finish, FinishStatus, Operation, OwnAgents, Report, Stamp};
use xml::{Document, Element};

use super::hosts::Hosts;
use super::metadata_cache::{Admission, MetadataCache};
use super::migration::after_migration_to;
use super::orphans::{self, Orphans, is_configured};
use super::refresh::{Refreshes, has_action_in_flight};
use super::results::{
    alert_result, forget_beginning, log_result, node_of, readable, send_to_dc, without_failed_notification,
    write_record,
};
use super::start_params::Source;
use super::virtual_ips;
use crate::common::{ControllerInput, Effects, Shared};
use crate::interface::{Now, Output};

/// A monitor whose first run may start later than this, in ms, is confirmed without waiting for it.
const POSTPONED_MS: u64 = 300_000;
/// Stands for the DC's UUID in the transition key of a result that no transition asked for.
const NO_DC: &str = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

/// Only its start can notice that such a unit dies at once. A monitor in a template is not counted, which only delays the start.
fn starts_unmonitored_unit(cib: &Document, operation: &Operation) -> bool {
    if operation.task != Task::Start || !matches!(operation.agent.class.as_str(), "systemd" | "service") {
        return false;
    }

    let id = operation.resource.split(':').next().unwrap_or_default();
    let mut configured = Resource::find(cib, id).into_iter().flat_map(Resource::operations);
    !configured.any(|it| {
        it.is_monitor()
            && it.is_enabled()
            && it.role() != Some("Stopped")
            && cib_model::text::interval_ms(it.interval()) > 0
    })
}

/// The operations on this node and its remote nodes, between the DC's request and the recorded result.
#[derive(Debug)]
pub(super) struct Operations {
    metadata_cache: MetadataCache,
    orphans: Orphans,
    refreshes: Refreshes,
}

impl Operations {
    pub fn new(agents: Option<OwnAgents>) -> Operations {
        Operations {
            metadata_cache: MetadataCache::new(agents),
            orphans: Orphans::default(),
            refreshes: Refreshes::default(),
        }
    }

    /// Executes an operation requested by the DC. Returns a refusal that must be recorded.
    pub fn invoke(
        &mut self,
        shared: &Shared,
        hosts: &mut Hosts,
        effects: &mut Effects,
        op: Element<'_>,
    ) -> Option<Report> {
        let remote = remote_target(shared, op);
        match op.attr("operation") {
            Some("cancel") => self.cancel(shared, hosts, effects, op),
            Some("delete") => self.delete(shared, hosts, effects, op),
            Some("start") if shared.controller.is_shutting_down() => {
                let record = Record {
                    status: OpStatus::Invalid,
                    rc: 1,
                    exit_reason: "Not attempting start due to shutdown in progress".into(),
                    ..self.acknowledgement(shared, op, "start", 0)
                };
                effects.tell_controller(ControllerInput::RepeatShutdownRequest);
                send_to_dc(shared, effects, &record);
            }
            _ => match Operation::read(op) {
                Ok(operation) => {
                    hosts.resources_of(remote).locks.note_action(&operation.resource, op);
                    let operation = Operation { remote_node: remote.map(str::to_string), ..operation };
                    self.order(shared, hosts, effects, operation);
                }
                Err(error) => return self.refuse_action(shared, hosts, effects, op, &error.to_string()),
            },
        }
        None
    }

    /// Runs an operation.
    fn order(&mut self, shared: &Shared, hosts: &mut Hosts, effects: &mut Effects, mut operation: Operation) {
        let resources = match &operation.remote_node {
            Some(node) => &*hosts.remotes.resources(node),
            None => &hosts.local,
        };
        resources.started.apply(&shared.cib, &mut operation);
        virtual_ips::mark_owned(shared, &mut operation);
        match self.metadata_cache.admit(operation) {
            Admission::Run(operation) => self.execute(shared, hosts, effects, operation),
            Admission::Stat(agent) => effects.output(Output::StatAgent(agent)),
            Admission::Wait => {}
        }
    }

    /// Handles the stamp of an agent's file, which reveals upgrades; `None` if there is no file.
    pub fn handle_agent_file(
        &mut self,
        shared: &Shared,
        hosts: &mut Hosts,
        effects: &mut Effects,
        agent: &Agent,
        stamp: Option<Stamp>,
    ) {
        for operation in self.metadata_cache.handle_stamp(agent, stamp) {
            self.execute(shared, hosts, effects, operation);
        }
    }

    fn execute(
        &mut self,
        shared: &Shared,
        hosts: &mut Hosts,
        effects: &mut Effects,
        mut operation: Operation,
    ) {
        self.metadata_cache.name_reload(&mut operation);
        operation.is_instant = operation.remote_node.is_none()
            && shared.config.agents.is_some_and(|agents| (agents.is_instant)(&operation));
        if matches!(operation.task, Task::Start | Task::MigrateFrom) {
            let started = &mut hosts.resources_of(operation.remote_node.as_deref()).started;
            started.remember_start(effects, &operation, Source::Start);
            virtual_ips::note_start(effects, &operation);
        }
        if starts_unmonitored_unit(&shared.cib, &operation) {
            operation.parameters.push((executor::UNMONITORED_PARAMETER.into(), "true".into()));
        }
        if operation.task != Task::MetaData {
            let what = readable(operation.task.as_str(), operation.interval_ms);
            let text = format!(
                "Requesting local execution of {what} operation for {} on {}",
                operation.resource,
                operation.remote_node.as_ref().unwrap_or(&shared.identity.name)
            );
            effects.notice("pacemaker-controld", &text);
        }
        let postponed = operation.interval_ms > 0 && operation.start_delay_ms > POSTPONED_MS;
        let early = postponed.then(|| operation.clone());
        let Now { ms, wall_s, .. } = shared.now;
        let call_id = match operation.remote_node.clone() {
            Some(node) => {
                hosts.remotes.connection(&node).execute(ms, wall_s, operation);
                -1
            }
            None => hosts.executor.execute(ms, wall_s, operation),
        };
        if let Some(operation) = early {
            let finish = Finish::new(FinishStatus::Done, operation.target_rc, "");
            send_to_dc(shared, effects, &self.record_of(&report(shared, operation, call_id, finish)));
        }
    }

    /// Immediately reports an action that cannot be executed as failed. Returns the result if it belongs in the history.
    pub fn refuse_action(
        &mut self,
        shared: &Shared,
        hosts: &mut Hosts,
        effects: &mut Effects,
        op: Element<'_>,
        reason: &str,
    ) -> Option<Report> {
        let key = op.attr("operation_key").unwrap_or("");
        let named = key.rsplitn(3, '_').nth(2).unwrap_or("");
        let resource = op.child("primitive").and_then(|p| p.attr("id")).unwrap_or(named).to_string();
        let name = op.attr("operation").unwrap_or("monitor").to_string();
        let text = format!("Cannot execute {name} for {resource}: {reason}");
        effects.error("pacemaker-controld", &text);
        let operation = Operation { resource, ..without_agent_call(shared, op, &name, 0) };
        let finish = Finish::new(FinishStatus::Error, 1, reason);
        let call_id = reserve_call_id(hosts, &operation);
        let report = report(shared, operation, call_id, finish);
        if report.operation.resource.is_empty() || report.operation.agent.class.is_empty() {
            send_to_dc(shared, effects, &self.record_of(&report));
            return None;
        }
        Some(report)
    }

    fn cancel(&mut self, shared: &Shared, hosts: &mut Hosts, effects: &mut Effects, op: Element<'_>) {
        let meta = |name: &str| op.child("attributes").and_then(|attributes| attributes.attr(name));
        let Some(resource) = op.child("primitive").and_then(|p| p.attr("id")) else { return };
        let name = meta("CRM_meta_operation").unwrap_or("monitor");
        let interval_ms = meta("CRM_meta_interval").and_then(|text| text.parse().ok()).unwrap_or(0);
        let (remote, Now { ms, wall_s, .. }) = (remote_target(shared, op), shared.now);
        let known = match remote {
            Some(node) => {
                hosts.remotes.connection(node).cancel(ms, wall_s, resource, &name.into(), interval_ms);
                None
            }
            None => hosts.executor.cancel(wall_s, resource, &name.into(), interval_ms),
        };
        let key = executor::history::operation_key(resource, name, interval_ms);
        hosts.resources_of(remote).history.forget_entry(shared, effects, remote, resource, &key);
        let call_id = known.map_or(-1, |(call_id, _)| call_id);
        let record = Record { call_id, ..self.acknowledgement(shared, op, name, interval_ms) };
        send_to_dc(shared, effects, &record);
    }

    fn delete(&mut self, shared: &Shared, hosts: &mut Hosts, effects: &mut Effects, op: Element<'_>) {
        let Some(resource) = op.child("primitive").and_then(|p| p.attr("id")) else { return };
        self.forget_resource(shared, hosts, effects, remote_target(shared, op), resource);
        send_to_dc(shared, effects, &self.acknowledgement(shared, op, "delete", 0));
    }

    /// The successful result of an action that needs no agent.
    fn acknowledgement(&self, shared: &Shared, op: Element<'_>, name: &str, interval_ms: u64) -> Record {
        let finish = Finish::new(FinishStatus::Done, 0, "");
        self.record_of(&report(shared, without_agent_call(shared, op, name, interval_ms), -1, finish))
    }

    pub fn alert_cancellation(&mut self, shared: &Shared, effects: &mut Effects, report: &Report) {
        alert_result(shared, effects, &self.record_of(report));
    }

    /// Cancels a resource's recurring operations and forgets its history and start parameters. An orphan that may still
    /// run keeps the parameters, and is probed with them.
    fn forget_resource(
        &mut self,
        shared: &Shared,
        hosts: &mut Hosts,
        effects: &mut Effects,
        remote: Option<&str>,
        resource: &str,
    ) {
        match remote {
            Some(node) => hosts.remotes.connection(node).forget(shared.now.ms, shared.now.wall_s, resource),
            None => hosts.executor.forget(shared.now.wall_s, resource),
        }
        if hosts.resources_of(remote).started.get(resource).is_some() && is_configured(&shared.cib, resource)
        {
            hosts.resources_of(remote).started.forget_start(effects, remote, resource);
        }
        hosts.resources_of(remote).history.forget_history(shared, effects, remote, resource);
        self.orphans.check_again();
    }

    /// Writes the result of a monitor that never ran, as a failure.
    pub fn pretend_failure(
        &mut self,
        shared: &Shared,
        hosts: &mut Hosts,
        effects: &mut Effects,
        op: Element<'_>,
    ) {
        let operation = without_agent_call(shared, op, "asyncmon", 0);
        if !operation.resource.is_empty() {
            let finish = Finish::new(FinishStatus::Done, 1, "Simulated failure");
            self.record_unrequested(shared, hosts, effects, operation, finish, "fail_lrm_resource");
        }
    }

    /// Writes that the connection to a remote node is stopped, although no transition has asked for that.
    pub fn record_connection_stop(
        &mut self,
        shared: &Shared,
        hosts: &mut Hosts,
        effects: &mut Effects,
        node: &str,
    ) {
        let operation = Operation::without_agent_call(node, Agent::remote_connection(), Task::Stop);
        let finish = Finish::new(FinishStatus::Done, 0, "");
        self.record_unrequested(shared, hosts, effects, operation, finish, "do_update_resource");
    }

    /// Writes the failure of a connection again.
    pub fn record_connection_failure(
        &mut self,
        shared: &Shared,
        hosts: &mut Hosts,
        effects: &mut Effects,
        node: &str,
        reason: &str,
    ) {
        let operation = Operation::without_agent_call(node, Agent::remote_connection(), "asyncmon".into());
        let finish = Finish::new(FinishStatus::Done, 1, reason);
        self.record_unrequested(shared, hosts, effects, operation, finish, "fail_lrm_resource");
    }

    fn record_unrequested(
        &mut self,
        shared: &Shared,
        hosts: &mut Hosts,
        effects: &mut Effects,
        operation: Operation,
        finish: Finish,
        origin: &str,
    ) {
        let call_id = reserve_call_id(hosts, &operation);
        // An upstream DC counts a failure only if its transition number is -1.
        let operation =
            Operation { transition_key: format!("{call_id}:-1:0:{NO_DC}"), target_rc: 0, ..operation };
        let record = self.record_of(&report(shared, operation, call_id, finish));
        alert_result(shared, effects, &record);
        write_record(shared, hosts, effects, &record, origin);
    }

    fn record_of(&self, report: &Report) -> Record {
        let operation = &report.operation;
        let pending =
            Record::pending(operation, self.metadata_cache.digests(operation), report.last_rc_change_s);
        let pending = Record { exec_ms: report.exec_ms, queue_ms: report.queue_ms, ..pending };
        let Some((status, rc, exit_reason)) = report.outcome() else { return pending };
        Record { call_id: report.call_id, status, rc, exit_reason, ..pending }
    }

    /// Forgets a resource now, or when its actions have ended.
    pub fn refresh(
        &mut self,
        shared: &Shared,
        hosts: &mut Hosts,
        effects: &mut Effects,
        remote: Option<&str>,
        resource: &str,
    ) {
        if has_action_in_flight(shared, hosts, remote, resource) {
            self.refreshes.defer(remote, resource);
        } else {
            self.forget_resource(shared, hosts, effects, remote, resource);
        }
    }

    /// The first half of recording a result. Returns its record, unless it is an agent's metadata.
    pub fn receive_report(
        &mut self,
        shared: &Shared,
        hosts: &mut Hosts,
        effects: &mut Effects,
        report: &Report,
    ) -> Option<Record> {
        let is_local = report.operation.remote_node.is_none();
        if report.operation.task == Task::MetaData && is_local {
            for operation in self.metadata_cache.answered(report) {
                self.execute(shared, hosts, effects, operation);
            }
            return None;
        }

        let mut record = self.record_of(report);
        // Only the target of an abandoned migration stops a resource that it has neither started nor found.
        let started = &hosts.resources_of(record.remote_node.as_deref()).started;
        if record.operation == Task::Stop
            && started.get(&record.resource).is_none()
            && let Some(earliest_s) =
                after_migration_to(&shared.cib, &record.resource, node_of(shared, &record))
        {
            record.last_rc_change_s = record.last_rc_change_s.max(earliest_s);
        }
        if report.finish.is_some() {
            alert_result(shared, effects, &record);
        }
        self.orphans.note_orphan_probe(
            &report.operation,
            record.status == OpStatus::Done && matches!(record.rc, 0 | 7 | 8),
        );
        Some(record)
    }

    /// The second half: writes the record to the history and the CIB, or sends it directly to the DC.
    pub fn store_result(
        &mut self,
        shared: &Shared,
        hosts: &mut Hosts,
        effects: &mut Effects,
        report: &Report,
        record: Record,
    ) {
        let is_local = report.operation.remote_node.is_none();
        if is_local && record.status == OpStatus::Done {
            hosts.virtual_ips.note_result(effects, &report.operation, record.rc);
        }
        if report.finish.is_some() && !report.cancelled {
            let rc = (record.status == OpStatus::Done).then_some(OcfExit(record.rc).effective());
            let started = &mut hosts.resources_of(report.operation.remote_node.as_deref()).started;
            started.note_running(effects, &report.operation, rc);
        }
        if report.cancelled || record.operation == Task::Notify {
            if record.status != OpStatus::Pending {
                forget_beginning(shared, hosts, effects, &record);
                let record =
                    without_failed_notification(shared, effects, record, report.operation.timeout_ms);
                send_to_dc(shared, effects, &record);
            }
            return;
        }
        if record.status != OpStatus::Pending {
            log_result(shared, effects, &record, report.operation.timeout_ms);
        }
        write_record(shared, hosts, effects, &record, "do_update_resource");
        if self.refreshes.resume(&record) {
            self.refresh(shared, hosts, effects, record.remote_node.as_deref(), &record.resource);
        }
    }

    /// Call often: does nothing unless the configuration has changed.
    pub fn probe_orphans(&mut self, shared: &Shared, hosts: &mut Hosts, effects: &mut Effects) {
        for id in self.orphans.find_unprobed(shared, hosts) {
            let text =
                format!("{id} was started on this node but is no longer configured: probing the orphan");
            effects.notice("pacemaker-controld", &text);
            if let Some(start) = hosts.local.started.get(&id) {
                let probe = orphans::probe(&id, start);
                self.order(shared, hosts, effects, probe);
            }
        }
    }

    /// The CIB was replaced, perhaps by one with other resources under the same version.
    pub fn recheck_orphans(&mut self) {
        self.orphans.check_again();
    }
}

/// The remote node that an action is for; `None` if it is for this node.
pub(super) fn remote_target<'a>(shared: &Shared, op: Element<'a>) -> Option<&'a str> {
    let is_peer = |node: &str| shared.controller.peers().any(|peer| peer.name.eq_ignore_ascii_case(node));
    op.attr("on_node").filter(|node| !node.is_empty() && !is_peer(node))
}

/// A call id for a result that no agent has produced.
fn reserve_call_id(hosts: &mut Hosts, operation: &Operation) -> i32 {
    match &operation.remote_node {
        Some(node) => hosts.remotes.connection(node).reserve_call_id(&operation.resource),
        None => hosts.executor.next_call(),
    }
}

/// An operation on the resource of a request, for a result that does not come from its agent.
fn without_agent_call(shared: &Shared, op: Element<'_>, name: &str, interval_ms: u64) -> Operation {
    let primitive = op.child("primitive");
    let attr = |name: &str| primitive.and_then(|p| p.attr(name));
    let text = |name: &str| attr(name).unwrap_or_default().to_string();
    let agent =
        Agent { class: text("class"), provider: attr("provider").map(str::to_string), kind: text("type") };
    let transition_key = op.attr("transition-key").unwrap_or("").to_string();
    Operation {
        interval_ms,
        target_rc: TransitionKey::parse(&transition_key).map_or(0, |key| key.target_rc),
        transition_key,
        remote_node: remote_target(shared, op).map(str::to_string),
        ..Operation::without_agent_call(&text("id"), agent, name.into())
    }
}

/// The result of an operation that ran no agent.
fn report(shared: &Shared, operation: Operation, call_id: i32, finish: Finish) -> Report {
    Report::ended(operation, call_id, shared.now.wall_s, finish)
}
