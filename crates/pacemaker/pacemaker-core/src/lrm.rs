//! Runs operations, here or on a connected remote node, and records their results in the history and the CIB.

use base::{OcfExit, OpStatus, Task};
use cib::{Operation as CibOperation, options};
use cib_model::resource::Resource;
use controller::alerts::Event;
use controller::history::{Record, status_of};
use controller::{Env, TransitionKey};
use executor::{Agent, Finish, FinishStatus, Kill, Operation, Output as Effect, Report, Stamp};
use xml::{Document, Element};

use crate::core::{Now, Pacemaker, env};
use crate::metadata_cache::Admission;
use crate::migration::after_migration_to;
use crate::operation_log;
use crate::orphans::is_configured;
use crate::output::Level;
use crate::output::Output;
use crate::start_params::Source;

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

impl Pacemaker {
    /// Executes an operation requested by the DC.
    pub(crate) fn invoke(&mut self, op: Element<'_>) {
        // A DC may have this node stop resources before it lets it join, and then waits for the results.
        if self.has_corosync() {
            self.release_results();
        }
        let remote = self.remote_target(op);
        match op.attr("operation") {
            Some("cancel") => self.cancel(op),
            Some("delete") => self.delete(op),
            Some("start") if self.controller.is_shutting_down() => {
                let record = Record {
                    status: OpStatus::Invalid,
                    rc: 1,
                    exit_reason: "Not attempting start due to shutdown in progress".into(),
                    ..self.acknowledgement(op, "start", 0)
                };
                self.controller.request_shutdown(&env!(self));
                self.send_to_dc(&record);
            }
            _ => match Operation::read(op) {
                Ok(operation) => {
                    self.resources_of(remote).locks.note_action(&operation.resource, op);
                    self.order(Operation { remote_node: remote.map(str::to_string), ..operation });
                }
                Err(error) => self.refuse_action(op, &error.to_string()),
            },
        }
    }

    /// The remote node that an action is for; `None` if it is for this node.
    pub(crate) fn remote_target<'a>(&self, op: Element<'a>) -> Option<&'a str> {
        let is_peer = |node: &str| self.controller.peers().any(|peer| peer.name.eq_ignore_ascii_case(node));
        op.attr("on_node").filter(|node| !node.is_empty() && !is_peer(node))
    }

    /// Runs an operation.
    pub(crate) fn order(&mut self, mut operation: Operation) {
        let resources = match &operation.remote_node {
            Some(node) => &*self.remotes.resources(node),
            None => &self.local,
        };
        resources.started.apply(&self.cib, &mut operation);
        match self.metadata_cache.admit(operation) {
            Admission::Run(operation) => self.execute(operation),
            Admission::Stat(agent) => self.outputs.push_back(Output::StatAgent(agent)),
            Admission::Wait => {}
        }
    }

    /// Handles the stamp of an agent's file, which reveals upgrades; `None` if there is no file.
    pub(crate) fn handle_agent_file(&mut self, now: Now, agent: &Agent, stamp: Option<Stamp>) {
        self.begin(now);
        for operation in self.metadata_cache.handle_stamp(agent, stamp) {
            self.execute(operation);
        }
    }

    fn execute(&mut self, mut operation: Operation) {
        self.metadata_cache.name_reload(&mut operation);
        operation.is_instant = operation.remote_node.is_none()
            && self.config.agents.is_some_and(|agents| (agents.is_instant)(&operation));
        if matches!(operation.task, Task::Start | Task::MigrateFrom) {
            self.remember_start(&operation, Source::Start);
        }
        if starts_unmonitored_unit(&self.cib, &operation) {
            operation.parameters.push((executor::UNMONITORED_PARAMETER.into(), "true".into()));
        }
        if operation.task != Task::MetaData {
            let what = readable(operation.task.as_str(), operation.interval_ms);
            let text = format!(
                "Requesting local execution of {what} operation for {} on {}",
                operation.resource,
                operation.remote_node.as_ref().unwrap_or(&self.identity.name)
            );
            self.log.notice("pacemaker-controld", &text);
        }
        let postponed = operation.interval_ms > 0 && operation.start_delay_ms > POSTPONED_MS;
        let early = postponed.then(|| operation.clone());
        let Now { ms, wall_s, .. } = self.now;
        let call_id = match operation.remote_node.clone() {
            Some(node) => {
                self.remotes.connection(&node).execute(ms, wall_s, operation);
                -1
            }
            None => self.executor.execute(ms, wall_s, operation),
        };
        if let Some(operation) = early {
            let finish = Finish::new(FinishStatus::Done, operation.target_rc, "");
            self.send_to_dc(&self.record_of(&self.report(operation, call_id, finish)));
        }
    }

    /// Immediately reports an action that cannot be executed as failed.
    pub(crate) fn refuse_action(&mut self, op: Element<'_>, reason: &str) {
        let key = op.attr("operation_key").unwrap_or("");
        let named = key.rsplitn(3, '_').nth(2).unwrap_or("");
        let resource = op.child("primitive").and_then(|p| p.attr("id")).unwrap_or(named).to_string();
        let name = op.attr("operation").unwrap_or("monitor").to_string();
        let text = format!("Cannot execute {name} for {resource}: {reason}");
        self.log.error("pacemaker-controld", &text);
        let operation = Operation { resource, ..self.without_agent_call(op, &name, 0) };
        let finish = Finish::new(FinishStatus::Error, 1, reason);
        let call_id = self.reserve_call_id(&operation);
        let report = self.report(operation, call_id, finish);
        if report.operation.resource.is_empty() || report.operation.agent.class.is_empty() {
            self.send_to_dc(&self.record_of(&report));
        } else {
            self.record(&report);
        }
    }

    fn cancel(&mut self, op: Element<'_>) {
        let meta = |name: &str| op.child("attributes").and_then(|attributes| attributes.attr(name));
        let Some(resource) = op.child("primitive").and_then(|p| p.attr("id")) else { return };
        let name = meta("CRM_meta_operation").unwrap_or("monitor");
        let interval_ms = meta("CRM_meta_interval").and_then(|text| text.parse().ok()).unwrap_or(0);
        let (remote, Now { ms, wall_s, .. }) = (self.remote_target(op), self.now);
        let known = match remote {
            Some(node) => {
                self.remotes.connection(node).cancel(ms, wall_s, resource, &name.into(), interval_ms);
                None
            }
            None => self.executor.cancel(wall_s, resource, &name.into(), interval_ms),
        };
        self.remove_entry(remote, resource, &controller::history::operation_key(resource, name, interval_ms));
        let call_id = known.map_or(-1, |(call_id, _)| call_id);
        self.send_to_dc(&Record { call_id, ..self.acknowledgement(op, name, interval_ms) });
    }

    fn delete(&mut self, op: Element<'_>) {
        let Some(resource) = op.child("primitive").and_then(|p| p.attr("id")) else { return };
        self.forget_resource(self.remote_target(op), resource);
        self.send_to_dc(&self.acknowledgement(op, "delete", 0));
    }

    /// The successful result of an action that needs no agent.
    fn acknowledgement(&self, op: Element<'_>, name: &str, interval_ms: u64) -> Record {
        let finish = Finish::new(FinishStatus::Done, 0, "");
        self.record_of(&self.report(self.without_agent_call(op, name, interval_ms), -1, finish))
    }

    /// Sends a result that is not kept in the history to the DC, or to this node's controller if it asked itself.
    /// During an election it goes to all nodes, because the DC that waits for it may be elected again.
    fn send_to_dc(&mut self, record: &Record) {
        let is_own =
            TransitionKey::parse(&record.transition_key).is_some_and(|key| key.uuid == self.config.uuid);
        let dc = if is_own { Some(self.identity.name.as_str()) } else { self.controller.accepting_dc() };
        let dc = dc.map(str::to_string);
        let entry = record.to_xml(self.node_of(record), "send_direct_ack");
        let state = self.wrap(record.remote_node.as_deref(), &entry);
        let mut message = Document::new("create_request_adv");
        let root = message.root();
        for (name, value) in [
            ("origin", "controld_ack_event_directly"),
            ("t", "crmd"),
            ("version", base::CRM_FEATURE_SET),
            ("subt", "request"),
            ("reference", &format!("lrm_invoke-lrmd-{}-{}", self.now.wall_s, record.call_id)),
            ("crm_task", "lrm_invoke"),
            ("crm_sys_to", "tengine"),
            ("crm_sys_from", "lrmd"),
        ] {
            message.set_attr(root, name, value);
        }
        if let Some(dc) = &dc {
            message.set_attr(root, "crm_host_to", dc);
        }
        let data = message.append(root, "crm_xml");
        message.import(data, &state, state.root());
        self.send_controller(dc.as_deref(), message);
    }

    /// `<node_state><lrm><lrm_resources>` around an `<lrm_resource>`.
    fn wrap(&self, remote: Option<&str>, resource: &Document) -> Document {
        let mut state = self.state_update(remote);
        state.add(resource.root_element());
        state.into_document()
    }

    fn node_of<'a>(&'a self, record: &'a Record) -> &'a str {
        record.remote_node.as_ref().unwrap_or(&self.identity.name)
    }

    pub(crate) fn executor_output(&mut self, output: Effect) {
        match output {
            Effect::Run { call_id, operation } => {
                self.save_before(call_id, &operation);
                operation_log::begun(&mut self.log, call_id, &operation);
                if operation.agent.class == "stonith" {
                    self.with_fences(|fences, cx| fences.operate_device(cx, call_id, &operation));
                } else if operation.agent.is_remote_connection() {
                    self.with_remotes(|remotes, cx| remotes.operate_connection(cx, call_id, &operation));
                } else {
                    self.outputs.push_back(Output::Run { call_id, operation });
                }
            }
            Effect::Kill { call_id, why }
                if self.with_remotes(|remotes, cx| remotes.give_up_connection(cx, call_id, why)) => {}
            Effect::Kill { call_id, why } => {
                if why == Kill::TooLong
                    && let Some(operation) = self.executor.running(call_id)
                {
                    operation_log::timed_out(&mut self.log, operation);
                }
                if !self.with_fences(|fences, cx| fences.give_up_device(cx, call_id)) {
                    self.outputs.push_back(Output::Kill { call_id });
                }
            }
            Effect::Report(report) => {
                operation_log::ended(&mut self.log, &report);
                if let Some(report) = self.restart.admit(*report) {
                    self.record(&report);
                }
            }
            Effect::Cancelled(report) => self.alert_cancellation(&report),
        }
    }

    /// Records a result in the local history and the CIB, or sends it directly to the DC.
    pub(crate) fn record(&mut self, report: &Report) {
        let is_local = report.operation.remote_node.is_none();
        if report.operation.task == Task::MetaData && is_local {
            for operation in self.metadata_cache.answered(report) {
                self.execute(operation);
            }
            return;
        }
        let mut record = self.record_of(report);
        // Only the target of an abandoned migration stops a resource that it has neither started nor found.
        let started = &self.resources_of(record.remote_node.as_deref()).started;
        if record.operation == Task::Stop
            && started.get(&record.resource).is_none()
            && let Some(earliest_s) = after_migration_to(&self.cib, &record.resource, self.node_of(&record))
        {
            record.last_rc_change_s = record.last_rc_change_s.max(earliest_s);
        }
        if report.finish.is_some() {
            self.alert_result(&record);
        }
        self.note_orphan_probe(
            &report.operation,
            record.status == OpStatus::Done && matches!(record.rc, 0 | 7 | 8),
        );
        if report.operation.agent.is_remote_connection() && record.interval_ms > 0 && record.is_failure() {
            self.with_remotes(|remotes, cx| remotes.connection_failed(cx, &record.resource));
        }
        if is_local && record.interval_ms > 0 && !report.cancelled && record.is_failure() {
            self.with_remotes(|remotes, cx| remotes.container_failed(cx, &record.resource));
        }
        if is_local && record.status == OpStatus::Done {
            self.virtual_ips.note(&report.operation, record.rc);
        }
        if report.finish.is_some() && !report.cancelled {
            let rc = (record.status == OpStatus::Done).then_some(OcfExit(record.rc).effective());
            self.note_running(&report.operation, rc);
        }
        if report.cancelled || record.operation == Task::Notify {
            if record.status != OpStatus::Pending {
                self.forget_beginning(&record);
                let record = self.without_failed_notification(record, report.operation.timeout_ms);
                self.send_to_dc(&record);
            }
            return;
        }
        if record.status != OpStatus::Pending {
            self.log_result(&record, report.operation.timeout_ms);
            if is_local {
                self.restart.note_result(&record.resource, record.call_id);
            }
        }
        self.write_record(&record, "do_update_resource");
        self.resume_refresh(&record);
    }

    /// A failed notification is only logged. If it were reported, the DC would compute the same transition repeatedly, and
    /// the announced stop or promotion would never run.
    fn without_failed_notification(&mut self, record: Record, timeout_ms: u64) -> Record {
        if record.operation != Task::Notify || !record.is_failure() {
            return record;
        }
        self.log_result(&record, timeout_ms);
        Record { status: OpStatus::Done, rc: OcfExit::OK.0, exit_reason: String::new(), ..record }
    }

    /// An operation that was cancelled before its first result must not remain recorded as pending.
    fn forget_beginning(&mut self, record: &Record) {
        let key = controller::history::operation_key(
            &record.resource,
            record.operation.as_str(),
            record.interval_ms,
        );
        let remote = record.remote_node.as_deref();
        let entry = self.resources_of(remote).history.entry(&record.resource, &key);
        if entry.is_some_and(|entry| status_of(entry) == Some(OpStatus::Pending)) {
            self.remove_entry(remote, &record.resource, &key);
        }
    }

    pub(crate) fn alert_cancellation(&mut self, report: &Report) {
        self.alert_result(&self.record_of(report));
    }

    fn alert_result(&mut self, record: &Record) {
        if let Some(event) = Event::operation(self.node_of(record), record) {
            self.alert(&event);
        }
    }

    fn log_result(&mut self, record: &Record, timeout_ms: u64) {
        let reason =
            if record.exit_reason.is_empty() { String::new() } else { format!(" ({})", record.exit_reason) };
        let (level, result) = match record.status {
            OpStatus::Done => (Level::Notice, base::OcfExit(record.rc).text()),
            OpStatus::Cancelled | OpStatus::Pending => (Level::Notice, record.status.text()),
            OpStatus::Timeout => (Level::Error, &*format!("Timed Out after {}s", timeout_ms as f64 / 1000.0)),
            status => (Level::Error, status.text()),
        };
        let Record { resource, operation, interval_ms, call_id, rc, exec_ms, .. } = record;
        let text = format!(
            "Result of {} operation for {resource} on {}: {result}{reason} | call={call_id} \
             key={resource}_{operation}_{interval_ms} rc={rc} exec-time={exec_ms}ms",
            readable(operation.as_str(), *interval_ms),
            self.node_of(record),
        );
        self.log.line("pacemaker-controld", level, &text);
    }

    fn write_record(&mut self, record: &Record, origin: &str) {
        let (remote, mut entry) =
            (record.remote_node.as_deref(), record.to_xml(self.node_of(record), origin));
        self.resources_of(remote).locks.write(record, &mut entry);
        self.add_result(remote, &entry);
        self.resources_of(remote).history.keep(entry);
    }

    /// Cancels a resource's recurring operations and forgets its history and start parameters. An orphan that may still
    /// run keeps the parameters, and is probed with them.
    pub(crate) fn forget_resource(&mut self, remote: Option<&str>, resource: &str) {
        match remote {
            Some(node) => self.remotes.connection(node).forget(self.now.ms, self.now.wall_s, resource),
            None => self.executor.forget(self.now.wall_s, resource),
        }
        if self.resources_of(remote).started.get(resource).is_some() && is_configured(&self.cib, resource) {
            self.forget_start(remote, resource);
        }
        self.forget_history(remote, resource);
        self.orphans_probed = None;
    }

    /// Removes all results of a resource, here and in the CIB.
    pub(crate) fn forget_history(&mut self, remote: Option<&str>, resource: &str) {
        self.resources_of(remote).history.remove(resource);
        let xpath = format!(
            "//node_state[@uname='{}']//lrm_resource[@id='{resource}']",
            remote.unwrap_or(&self.identity.name)
        );
        self.write_cib(CibOperation::Delete, &xpath, options::XPATH | options::QUORUM_OVERRIDE, None);
    }

    pub(crate) fn remove_entry(&mut self, remote: Option<&str>, resource: &str, key: &str) {
        self.resources_of(remote).history.remove_entry(resource, key);
        let xpath = format!(
            "//node_state[@uname='{}']//lrm_resource[@id='{resource}']/lrm_rsc_op[@id='{key}']",
            remote.unwrap_or(&self.identity.name)
        );
        self.write_cib(CibOperation::Delete, &xpath, options::XPATH | options::QUORUM_OVERRIDE, None);
    }

    /// Writes the result of a monitor that never ran, as a failure.
    pub(crate) fn pretend_failure(&mut self, op: Element<'_>) {
        let operation = self.without_agent_call(op, "asyncmon", 0);
        if !operation.resource.is_empty() {
            self.record_unrequested(
                operation,
                Finish::new(FinishStatus::Done, 1, "Simulated failure"),
                "fail_lrm_resource",
            );
        }
    }

    /// Writes that the connection to a remote node is stopped, although no transition has asked for that.
    pub(crate) fn record_connection_stop(&mut self, node: &str) {
        let operation = Operation::without_agent_call(node, Agent::remote_connection(), Task::Stop);
        self.record_unrequested(operation, Finish::new(FinishStatus::Done, 0, ""), "do_update_resource");
    }

    /// Writes the failure of a connection again.
    pub(crate) fn record_connection_failure(&mut self, node: &str, reason: &str) {
        let operation = Operation::without_agent_call(node, Agent::remote_connection(), "asyncmon".into());
        self.record_unrequested(operation, Finish::new(FinishStatus::Done, 1, reason), "fail_lrm_resource");
    }

    fn record_unrequested(&mut self, operation: Operation, finish: Finish, origin: &str) {
        let call_id = self.reserve_call_id(&operation);
        // An upstream DC counts a failure only if its transition number is -1.
        let operation =
            Operation { transition_key: format!("{call_id}:-1:0:{NO_DC}"), target_rc: 0, ..operation };
        let record = self.record_of(&self.report(operation, call_id, finish));
        self.alert_result(&record);
        self.write_record(&record, origin);
    }

    /// A call id for a result that no agent has produced.
    fn reserve_call_id(&mut self, operation: &Operation) -> i32 {
        match &operation.remote_node {
            Some(node) => self.remotes.connection(node).reserve_call_id(&operation.resource),
            None => self.executor.next_call(),
        }
    }

    /// An operation on the resource of a request, for a result that does not come from its agent.
    fn without_agent_call(&self, op: Element<'_>, name: &str, interval_ms: u64) -> Operation {
        let primitive = op.child("primitive");
        let attr = |name: &str| primitive.and_then(|p| p.attr(name));
        let text = |name: &str| attr(name).unwrap_or_default().to_string();
        let agent = Agent {
            class: text("class"),
            provider: attr("provider").map(str::to_string),
            kind: text("type"),
        };
        let transition_key = op.attr("transition-key").unwrap_or("").to_string();
        Operation {
            interval_ms,
            target_rc: TransitionKey::parse(&transition_key).map_or(0, |key| key.target_rc),
            transition_key,
            remote_node: self.remote_target(op).map(str::to_string),
            ..Operation::without_agent_call(&text("id"), agent, name.into())
        }
    }

    /// The result of an operation that ran no agent.
    fn report(&self, operation: Operation, call_id: i32, finish: Finish) -> Report {
        Report::ended(operation, call_id, self.now.wall_s, finish)
    }

    fn record_of(&self, report: &Report) -> Record {
        let operation = &report.operation;
        let pending =
            Record::pending(operation, self.metadata_cache.digests(operation), report.last_rc_change_s);
        let pending = Record { exec_ms: report.exec_ms, queue_ms: report.queue_ms, ..pending };
        let Some((status, rc, exit_reason)) = report.outcome() else { return pending };
        Record { call_id: report.call_id, status, rc, exit_reason, ..pending }
    }
}

pub(crate) fn is_probe(operation: &Operation) -> bool {
    operation.task == Task::Monitor && operation.interval_ms == 0
}

/// The human-readable name of an operation.
fn readable(name: &str, interval_ms: u64) -> &str {
    if name == "monitor" && interval_ms == 0 { "probe" } else { name }
}
