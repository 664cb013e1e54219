//! Local executor integration: runs operations, and records their results in the history and the CIB.

use base::{OcfExit, OpStatus, Task};
use cib::{Operation as CibOperation, options};
use controller::alerts::Event;
use controller::history::{Record, status_of};
use controller::{Env, TransitionKey};
use executor::{Agent, Finish, FinishStatus, Kill, Operation, Output as Wish, Report, Stamp};
use xml::{Document, Element, NodeId};

use crate::core::{Now, Pacemaker, env};
use crate::metadata_cache::Admission;
use crate::orphans::is_configured;
use crate::output::Level;
use crate::output::Output;
use crate::start_params::Source;

/// A monitor whose first run may start later than this, in ms, is confirmed without waiting for it.
const POSTPONED_MS: u64 = 300_000;
/// Stands for the DC's UUID in the transition key of a result that no transition asked for.
const NO_DC: &str = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

impl Pacemaker {
    /// Executes an operation requested by the DC.
    pub(crate) fn invoke(&mut self, op: Element<'_>) {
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
                    self.locks.note_action(&operation.resource, op);
                    self.order(operation);
                }
                Err(error) => self.refuse_action(op, &error.to_string()),
            },
        }
    }

    /// Runs an operation on a resource of this node.
    pub(crate) fn order(&mut self, mut operation: Operation) {
        self.started.apply(&self.cib, &mut operation);
        match self.described.admit(operation) {
            Admission::Run(operation) => self.execute(operation),
            Admission::Stat(agent) => self.outputs.push_back(Output::StatAgent(agent)),
            Admission::Wait => {}
        }
    }

    /// Handles the stamp of an agent's file, which reveals upgrades; `None` if there is no file.
    pub(crate) fn handle_agent_file(&mut self, now: Now, agent: &Agent, stamp: Option<Stamp>) {
        self.begin(now);
        for operation in self.described.handle_stamp(agent, stamp) {
            self.execute(operation);
        }
    }

    fn execute(&mut self, mut operation: Operation) {
        self.described.name_reload(&mut operation);
        operation.is_instant = self.config.agents.is_some_and(|agents| (agents.is_instant)(&operation));
        if matches!(operation.task, Task::Start | Task::MigrateFrom) {
            self.remember_start(&operation, Source::Start);
        }
        if operation.task != Task::MetaData {
            let what = readable(operation.task.as_str(), operation.interval_ms);
            let text = format!(
                "Requesting local execution of {what} operation for {} on {}",
                operation.resource, self.identity.name
            );
            self.log.notice("pacemaker-controld", &text);
        }
        let postponed = operation.interval_ms > 0 && operation.start_delay_ms > POSTPONED_MS;
        let early = postponed.then(|| operation.clone());
        let now = self.now.ms;
        let call_id = self.executor.execute(now, self.now.wall_s, operation);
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
        let operation = Operation { resource, ..without_agent_call(op, &name, 0) };
        let finish = Finish::new(FinishStatus::Error, 1, reason);
        let call_id = self.executor.next_call();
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
        let known = self.executor.cancel(self.now.wall_s, resource, &name.into(), interval_ms);
        self.remove_entry(resource, &controller::history::operation_key(resource, name, interval_ms));
        let call_id = known.map_or(-1, |(call_id, _)| call_id);
        self.send_to_dc(&Record { call_id, ..self.acknowledgement(op, name, interval_ms) });
    }

    fn delete(&mut self, op: Element<'_>) {
        let Some(resource) = op.child("primitive").and_then(|p| p.attr("id")) else { return };
        self.forget_resource(resource);
        self.send_to_dc(&self.acknowledgement(op, "delete", 0));
    }

    /// The successful result of an action that needs no agent.
    fn acknowledgement(&self, op: Element<'_>, name: &str, interval_ms: u64) -> Record {
        let finish = Finish::new(FinishStatus::Done, 0, "");
        self.record_of(&self.report(without_agent_call(op, name, interval_ms), -1, finish))
    }

    /// Sends a result that is not kept in the history to the DC, or to this node's controller if it asked itself.
    fn send_to_dc(&mut self, record: &Record) {
        let is_own =
            TransitionKey::parse(&record.transition_key).is_some_and(|key| key.uuid == self.config.uuid);
        let dc = if is_own { Some(self.identity.name.as_str()) } else { self.controller.dc_name() };
        let Some(dc) = dc.map(str::to_string) else { return };
        let entry = record.to_xml(&self.identity.name, "send_direct_ack");
        let state = self.wrap(&entry);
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
            ("crm_host_to", &dc),
        ] {
            message.set_attr(root, name, value);
        }
        let data = message.append(root, "crm_xml");
        message.import(data, &state, state.root());
        self.send_controller(Some(&dc), message);
    }

    /// `<node_state><lrm><lrm_resources>` around an `<lrm_resource>`.
    fn wrap(&self, resource: &Document) -> Document {
        let (mut state, resources) = self.empty_state();
        state.import(resources, resource, resource.root());
        state
    }

    /// An empty node state, and the element to add resources to.
    pub(crate) fn empty_state(&self) -> (Document, NodeId) {
        let mut state = Document::new("node_state");
        let root = state.root();
        let id = self.identity.id.to_string();
        for (name, value) in
            [("id", id.as_str()), ("uname", &self.identity.name), ("crm-debug-origin", "do_update_resource")]
        {
            state.set_attr(root, name, value);
        }
        let lrm = state.append_with(root, "lrm", &[("id", &id)]);
        let resources = state.append(lrm, "lrm_resources");
        (state, resources)
    }

    pub(crate) fn executor_output(&mut self, output: Wish) {
        match output {
            Wish::Run { call_id, operation } => {
                if operation.agent.class == "stonith" {
                    self.operate_device(call_id, &operation);
                } else {
                    self.outputs.push_back(Output::Run { call_id, operation });
                }
            }
            Wish::Kill { call_id, why } => {
                if why == Kill::TooLong {
                    let text = format!("Operation {call_id} timed out: killing its agent");
                    self.log.error("pacemaker-execd", &text);
                }
                if !self.give_up_device(call_id) {
                    self.outputs.push_back(Output::Kill { call_id });
                }
            }
            Wish::Report(report) => self.record(&report),
            Wish::Cancelled(report) => self.alert_result(&self.record_of(&report)),
        }
    }

    /// Records a result in the local history and the CIB, or sends it directly to the DC.
    fn record(&mut self, report: &Report) {
        if report.operation.task == Task::MetaData {
            for operation in self.described.answered(report) {
                self.execute(operation);
            }
            return;
        }
        let record = self.record_of(report);
        // The location of a fence device does not matter, and a probe that found nothing changes nothing.
        if report.operation.agent.class != "stonith"
            && (!is_probe(&report.operation)
                || matches!(OcfExit(record.rc), OcfExit::OK | OcfExit::RUNNING_PROMOTED))
        {
            self.controller.note_operation(self.now.ms, &record.resource);
        }
        if report.finish.is_some() {
            self.alert_result(&record);
        }
        self.note_orphan_probe(
            &report.operation,
            record.status == OpStatus::Done && matches!(record.rc, 0 | 7 | 8),
        );
        if record.status == OpStatus::Done {
            self.floating.note(&report.operation, record.rc);
        }
        if report.finish.is_some() && !report.cancelled {
            let rc = (record.status == OpStatus::Done).then_some(OcfExit(record.rc).effective());
            self.note_running(&report.operation, rc);
        }
        if report.cancelled || record.operation == Task::Notify {
            if record.status != OpStatus::Pending {
                self.forget_beginning(&record);
                let record = self.without_failed_notification(record);
                self.send_to_dc(&record);
            }
            return;
        }
        if record.status != OpStatus::Pending {
            self.log_result(&record);
        }
        self.write_record(&record, "do_update_resource");
    }

    /// A failed notification is only logged. If it were reported, the DC would compute the same transition repeatedly, and
    /// the announced stop or promotion would never run.
    fn without_failed_notification(&mut self, record: Record) -> Record {
        if record.operation != Task::Notify || !record.is_failure() {
            return record;
        }
        self.log_result(&record);
        Record { status: OpStatus::Done, rc: OcfExit::OK.0, exit_reason: String::new(), ..record }
    }

    /// An operation that was cancelled before its first result must not remain recorded as pending.
    fn forget_beginning(&mut self, record: &Record) {
        let key = controller::history::operation_key(
            &record.resource,
            record.operation.as_str(),
            record.interval_ms,
        );
        let entry = self.history.entry(&record.resource, &key);
        if entry.is_some_and(|entry| status_of(entry) == Some(OpStatus::Pending)) {
            self.remove_entry(&record.resource, &key);
        }
    }

    fn alert_result(&mut self, record: &Record) {
        if let Some(event) = Event::operation(&self.identity.name, record) {
            self.alert(&event);
        }
    }

    fn log_result(&mut self, record: &Record) {
        let reason =
            if record.exit_reason.is_empty() { String::new() } else { format!(" ({})", record.exit_reason) };
        let (level, result) = match record.status {
            OpStatus::Done => (Level::Notice, base::OcfExit(record.rc).text()),
            OpStatus::Cancelled | OpStatus::Pending => (Level::Notice, record.status.text()),
            OpStatus::Timeout => (Level::Error, "Timed Out"),
            status => (Level::Error, status.text()),
        };
        let Record { resource, operation, interval_ms, call_id, rc, exec_ms, .. } = record;
        let text = format!(
            "Result of {} operation for {resource} on {}: {result}{reason} | call={call_id} \
             key={resource}_{operation}_{interval_ms} rc={rc} exec-time={exec_ms}ms",
            readable(operation.as_str(), *interval_ms),
            self.identity.name,
        );
        self.log.line("pacemaker-controld", level, &text);
    }

    fn write_record(&mut self, record: &Record, origin: &str) {
        let mut entry = record.to_xml(&self.identity.name, origin);
        self.locks.write(record, &mut entry);
        self.add_result(&entry);
        self.history.keep(entry);
    }

    /// Cancels a resource's recurring operations and forgets its history and start parameters. An orphan that may still
    /// run keeps the parameters, and is probed with them.
    pub(crate) fn forget_resource(&mut self, resource: &str) {
        self.executor.forget(self.now.wall_s, resource);
        if self.started.get(resource).is_some() && is_configured(&self.cib, resource) {
            self.forget_start(resource);
        }
        self.forget_history(resource);
        self.orphans_probed = None;
    }

    /// Removes all results of a resource, here and in the CIB.
    pub(crate) fn forget_history(&mut self, resource: &str) {
        self.history.remove(resource);
        let xpath = format!("//node_state[@uname='{}']//lrm_resource[@id='{resource}']", self.identity.name);
        self.write_cib(CibOperation::Delete, &xpath, options::XPATH | options::QUORUM_OVERRIDE, None);
    }

    pub(crate) fn remove_entry(&mut self, resource: &str, key: &str) {
        self.history.remove_entry(resource, key);
        let xpath = format!(
            "//node_state[@uname='{}']//lrm_resource[@id='{resource}']/lrm_rsc_op[@id='{key}']",
            self.identity.name
        );
        self.write_cib(CibOperation::Delete, &xpath, options::XPATH | options::QUORUM_OVERRIDE, None);
    }

    /// Writes the result of a monitor that never ran, as a failure.
    pub(crate) fn pretend_failure(&mut self, op: Element<'_>) {
        let call_id = self.executor.next_call();
        // An upstream DC counts the failure only if its transition number is -1.
        let transition_key = format!("{call_id}:-1:0:{NO_DC}");
        let operation = Operation { transition_key, target_rc: 0, ..without_agent_call(op, "asyncmon", 0) };
        if operation.resource.is_empty() {
            return;
        }
        let finish = Finish::new(FinishStatus::Done, 1, "Simulated failure");
        let record = self.record_of(&self.report(operation, call_id, finish));
        self.alert_result(&record);
        self.write_record(&record, "fail_lrm_resource");
    }

    /// The result of an operation that ran no agent.
    fn report(&self, operation: Operation, call_id: i32, finish: Finish) -> Report {
        Report {
            operation,
            call_id,
            finish: Some(finish),
            timed_out: false,
            cancelled: false,
            last_rc_change_s: self.now.wall_s,
            exec_ms: 0,
            queue_ms: 0,
        }
    }

    fn record_of(&self, report: &Report) -> Record {
        let operation = &report.operation;
        let pending = Record::pending(operation, self.described.digests(operation), report.last_rc_change_s);
        let pending = Record { exec_ms: report.exec_ms, queue_ms: report.queue_ms, ..pending };
        let Some(finish) = &report.finish else { return pending };
        let (status, rc, exit_reason) = outcome(report, finish);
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

/// An operation on the resource of a request, for a result that does not come from its agent.
fn without_agent_call(op: Element<'_>, name: &str, interval_ms: u64) -> Operation {
    let primitive = op.child("primitive");
    let attr = |name: &str| primitive.and_then(|p| p.attr(name)).map(str::to_string);
    let transition_key = op.attr("transition-key").unwrap_or("").to_string();
    Operation {
        resource: attr("id").unwrap_or_default(),
        agent: Agent {
            class: attr("class").unwrap_or_default(),
            provider: attr("provider"),
            kind: attr("type").unwrap_or_default(),
        },
        task: name.into(),
        interval_ms,
        timeout_ms: 0,
        start_delay_ms: 0,
        parameters: Vec::new(),
        target_rc: TransitionKey::parse(&transition_key).map_or(0, |key| key.target_rc),
        transition_key,
        is_instant: true,
    }
}

fn outcome(report: &Report, finish: &Finish) -> (OpStatus, i32, String) {
    if report.timed_out {
        let Operation { agent, timeout_ms, .. } = &report.operation;
        let kind = if agent.class == "stonith" { "Fence" } else { "Resource" };
        let timeout = cib_model::text::readable_interval(u32::try_from(*timeout_ms).unwrap_or(u32::MAX));
        return (OpStatus::Timeout, 1, format!("{kind} agent did not complete within {timeout}"));
    }
    let status = match finish.status {
        _ if report.cancelled => OpStatus::Cancelled,
        FinishStatus::Done => OpStatus::Done,
        FinishStatus::Error => OpStatus::Error,
        FinishStatus::NotInstalled => OpStatus::NotInstalled,
    };
    (status, finish.rc, finish.exit_reason.clone())
}
