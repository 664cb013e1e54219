//! Runs operations, here or on a connected remote node, and records their results in the history and the CIB.

use base::{OcfExit, OpStatus, Task};
use cib_model::resource::Resource;
use controller::TransitionKey;
use controller::alerts::Event;
use executor::history::{Record, status_of};
use executor::{Agent, Finish, FinishStatus, Operation, OwnAgents, Report, Stamp};
use xml::{Document, Element};

use crate::core::Now;
use crate::metadata_cache::{Admission, MetadataCache};
use crate::migration::after_migration_to;
use crate::orphans::{Orphans, is_configured};
use crate::output::{Level, Output};
use crate::refresh::{Refreshes, has_action_in_flight};
use crate::shared::{Shared, env};
use crate::start_params::Source;
use crate::{history, orphans, start_params, virtual_ips};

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
pub(crate) struct Operations {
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
    pub fn invoke(&mut self, shared: &mut Shared, op: Element<'_>) -> Option<Report> {
        let remote = remote_target(shared, op);
        match op.attr("operation") {
            Some("cancel") => self.cancel(shared, op),
            Some("delete") => self.delete(shared, op),
            Some("start") if shared.controller.is_shutting_down() => {
                let record = Record {
                    status: OpStatus::Invalid,
                    rc: 1,
                    exit_reason: "Not attempting start due to shutdown in progress".into(),
                    ..self.acknowledgement(shared, op, "start", 0)
                };
                shared.controller.request_shutdown(&env!(shared));
                send_to_dc(shared, &record);
            }
            _ => match Operation::read(op) {
                Ok(operation) => {
                    shared.resources_of(remote).locks.note_action(&operation.resource, op);
                    self.order(shared, Operation { remote_node: remote.map(str::to_string), ..operation });
                }
                Err(error) => return self.refuse_action(shared, op, &error.to_string()),
            },
        }
        None
    }

    /// Runs an operation.
    fn order(&mut self, shared: &mut Shared, mut operation: Operation) {
        let resources = match &operation.remote_node {
            Some(node) => &*shared.remotes.resources(node),
            None => &shared.local,
        };
        resources.started.apply(&shared.cib, &mut operation);
        virtual_ips::mark_owned(shared, &mut operation);
        match self.metadata_cache.admit(operation) {
            Admission::Run(operation) => self.execute(shared, operation),
            Admission::Stat(agent) => shared.outbox.push(Output::StatAgent(agent)),
            Admission::Wait => {}
        }
    }

    /// Handles the stamp of an agent's file, which reveals upgrades; `None` if there is no file.
    pub fn handle_agent_file(&mut self, shared: &mut Shared, agent: &Agent, stamp: Option<Stamp>) {
        for operation in self.metadata_cache.handle_stamp(agent, stamp) {
            self.execute(shared, operation);
        }
    }

    fn execute(&mut self, shared: &mut Shared, mut operation: Operation) {
        self.metadata_cache.name_reload(&mut operation);
        operation.is_instant = operation.remote_node.is_none()
            && shared.config.agents.is_some_and(|agents| (agents.is_instant)(&operation));
        if matches!(operation.task, Task::Start | Task::MigrateFrom) {
            start_params::remember_start(shared, &operation, Source::Start);
            virtual_ips::note_start(shared, &operation);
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
            shared.log.notice("pacemaker-controld", &text);
        }
        let postponed = operation.interval_ms > 0 && operation.start_delay_ms > POSTPONED_MS;
        let early = postponed.then(|| operation.clone());
        let Now { ms, wall_s, .. } = shared.now;
        let call_id = match operation.remote_node.clone() {
            Some(node) => {
                shared.remotes.connection(&node).execute(ms, wall_s, operation);
                -1
            }
            None => shared.executor.execute(ms, wall_s, operation),
        };
        if let Some(operation) = early {
            let finish = Finish::new(FinishStatus::Done, operation.target_rc, "");
            send_to_dc(shared, &self.record_of(&report(shared, operation, call_id, finish)));
        }
    }

    /// Immediately reports an action that cannot be executed as failed. Returns the result if it belongs in the history.
    pub fn refuse_action(&mut self, shared: &mut Shared, op: Element<'_>, reason: &str) -> Option<Report> {
        let key = op.attr("operation_key").unwrap_or("");
        let named = key.rsplitn(3, '_').nth(2).unwrap_or("");
        let resource = op.child("primitive").and_then(|p| p.attr("id")).unwrap_or(named).to_string();
        let name = op.attr("operation").unwrap_or("monitor").to_string();
        let text = format!("Cannot execute {name} for {resource}: {reason}");
        shared.log.error("pacemaker-controld", &text);
        let operation = Operation { resource, ..without_agent_call(shared, op, &name, 0) };
        let finish = Finish::new(FinishStatus::Error, 1, reason);
        let call_id = reserve_call_id(shared, &operation);
        let report = report(shared, operation, call_id, finish);
        if report.operation.resource.is_empty() || report.operation.agent.class.is_empty() {
            send_to_dc(shared, &self.record_of(&report));
            return None;
        }
        Some(report)
    }

    fn cancel(&mut self, shared: &mut Shared, op: Element<'_>) {
        let meta = |name: &str| op.child("attributes").and_then(|attributes| attributes.attr(name));
        let Some(resource) = op.child("primitive").and_then(|p| p.attr("id")) else { return };
        let name = meta("CRM_meta_operation").unwrap_or("monitor");
        let interval_ms = meta("CRM_meta_interval").and_then(|text| text.parse().ok()).unwrap_or(0);
        let (remote, Now { ms, wall_s, .. }) = (remote_target(shared, op), shared.now);
        let known = match remote {
            Some(node) => {
                shared.remotes.connection(node).cancel(ms, wall_s, resource, &name.into(), interval_ms);
                None
            }
            None => shared.executor.cancel(wall_s, resource, &name.into(), interval_ms),
        };
        history::remove_entry(
            shared,
            remote,
            resource,
            &executor::history::operation_key(resource, name, interval_ms),
        );
        let call_id = known.map_or(-1, |(call_id, _)| call_id);
        send_to_dc(shared, &Record { call_id, ..self.acknowledgement(shared, op, name, interval_ms) });
    }

    fn delete(&mut self, shared: &mut Shared, op: Element<'_>) {
        let Some(resource) = op.child("primitive").and_then(|p| p.attr("id")) else { return };
        self.forget_resource(shared, remote_target(shared, op), resource);
        send_to_dc(shared, &self.acknowledgement(shared, op, "delete", 0));
    }

    /// The successful result of an action that needs no agent.
    fn acknowledgement(&self, shared: &Shared, op: Element<'_>, name: &str, interval_ms: u64) -> Record {
        let finish = Finish::new(FinishStatus::Done, 0, "");
        self.record_of(&report(shared, without_agent_call(shared, op, name, interval_ms), -1, finish))
    }

    pub fn alert_cancellation(&mut self, shared: &mut Shared, report: &Report) {
        alert_result(shared, &self.record_of(report));
    }

    /// Cancels a resource's recurring operations and forgets its history and start parameters. An orphan that may still
    /// run keeps the parameters, and is probed with them.
    fn forget_resource(&mut self, shared: &mut Shared, remote: Option<&str>, resource: &str) {
        match remote {
            Some(node) => shared.remotes.connection(node).forget(shared.now.ms, shared.now.wall_s, resource),
            None => shared.executor.forget(shared.now.wall_s, resource),
        }
        if shared.resources_of(remote).started.get(resource).is_some() && is_configured(&shared.cib, resource)
        {
            start_params::forget_start(shared, remote, resource);
        }
        history::forget_history(shared, remote, resource);
        self.orphans.check_again();
    }

    /// Writes the result of a monitor that never ran, as a failure.
    pub fn pretend_failure(&mut self, shared: &mut Shared, op: Element<'_>) {
        let operation = without_agent_call(shared, op, "asyncmon", 0);
        if !operation.resource.is_empty() {
            self.record_unrequested(
                shared,
                operation,
                Finish::new(FinishStatus::Done, 1, "Simulated failure"),
                "fail_lrm_resource",
            );
        }
    }

    /// Writes that the connection to a remote node is stopped, although no transition has asked for that.
    pub fn record_connection_stop(&mut self, shared: &mut Shared, node: &str) {
        let operation = Operation::without_agent_call(node, Agent::remote_connection(), Task::Stop);
        self.record_unrequested(
            shared,
            operation,
            Finish::new(FinishStatus::Done, 0, ""),
            "do_update_resource",
        );
    }

    /// Writes the failure of a connection again.
    pub fn record_connection_failure(&mut self, shared: &mut Shared, node: &str, reason: &str) {
        let operation = Operation::without_agent_call(node, Agent::remote_connection(), "asyncmon".into());
        self.record_unrequested(
            shared,
            operation,
            Finish::new(FinishStatus::Done, 1, reason),
            "fail_lrm_resource",
        );
    }

    fn record_unrequested(
        &mut self,
        shared: &mut Shared,
        operation: Operation,
        finish: Finish,
        origin: &str,
    ) {
        let call_id = reserve_call_id(shared, &operation);
        // An upstream DC counts a failure only if its transition number is -1.
        let operation =
            Operation { transition_key: format!("{call_id}:-1:0:{NO_DC}"), target_rc: 0, ..operation };
        let record = self.record_of(&report(shared, operation, call_id, finish));
        alert_result(shared, &record);
        write_record(shared, &record, origin);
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
    pub fn refresh(&mut self, shared: &mut Shared, remote: Option<&str>, resource: &str) {
        if has_action_in_flight(shared, remote, resource) {
            self.refreshes.defer(remote, resource);
        } else {
            self.forget_resource(shared, remote, resource);
        }
    }

    /// The first half of recording a result. Returns its record, unless it is an agent's metadata.
    pub fn receive_report(&mut self, shared: &mut Shared, report: &Report) -> Option<Record> {
        let is_local = report.operation.remote_node.is_none();
        if report.operation.task == Task::MetaData && is_local {
            for operation in self.metadata_cache.answered(report) {
                self.execute(shared, operation);
            }
            return None;
        }

        let mut record = self.record_of(report);
        // Only the target of an abandoned migration stops a resource that it has neither started nor found.
        let started = &shared.resources_of(record.remote_node.as_deref()).started;
        if record.operation == Task::Stop
            && started.get(&record.resource).is_none()
            && let Some(earliest_s) =
                after_migration_to(&shared.cib, &record.resource, node_of(shared, &record))
        {
            record.last_rc_change_s = record.last_rc_change_s.max(earliest_s);
        }
        if report.finish.is_some() {
            alert_result(shared, &record);
        }
        self.orphans.note_orphan_probe(
            &report.operation,
            record.status == OpStatus::Done && matches!(record.rc, 0 | 7 | 8),
        );
        Some(record)
    }

    /// The second half: writes the record to the history and the CIB, or sends it directly to the DC.
    pub fn store_result(&mut self, shared: &mut Shared, report: &Report, record: Record) {
        let is_local = report.operation.remote_node.is_none();
        if is_local && record.status == OpStatus::Done {
            virtual_ips::note_result(shared, &report.operation, record.rc);
        }
        if report.finish.is_some() && !report.cancelled {
            let rc = (record.status == OpStatus::Done).then_some(OcfExit(record.rc).effective());
            start_params::note_running(shared, &report.operation, rc);
        }
        if report.cancelled || record.operation == Task::Notify {
            if record.status != OpStatus::Pending {
                forget_beginning(shared, &record);
                let record = without_failed_notification(shared, record, report.operation.timeout_ms);
                send_to_dc(shared, &record);
            }
            return;
        }
        if record.status != OpStatus::Pending {
            log_result(shared, &record, report.operation.timeout_ms);
        }
        write_record(shared, &record, "do_update_resource");
        if self.refreshes.resume(&record) {
            self.refresh(shared, record.remote_node.as_deref(), &record.resource);
        }
    }

    /// Call often: does nothing unless the configuration has changed.
    pub fn probe_orphans(&mut self, shared: &mut Shared) {
        for id in self.orphans.find_unprobed(shared) {
            let text =
                format!("{id} was started on this node but is no longer configured: probing the orphan");
            shared.log.notice("pacemaker-controld", &text);
            if let Some(start) = shared.local.started.get(&id) {
                let probe = orphans::probe(&id, start);
                self.order(shared, probe);
            }
        }
    }

    /// The CIB was replaced, perhaps by one with other resources under the same version.
    pub fn recheck_orphans(&mut self) {
        self.orphans.check_again();
    }
}

/// The remote node that an action is for; `None` if it is for this node.
pub(crate) fn remote_target<'a>(shared: &Shared, op: Element<'a>) -> Option<&'a str> {
    let is_peer = |node: &str| shared.controller.peers().any(|peer| peer.name.eq_ignore_ascii_case(node));
    op.attr("on_node").filter(|node| !node.is_empty() && !is_peer(node))
}

/// Sends a result that is not kept in the history to the DC, or to this node's controller if it asked itself.
/// During an election it goes to all nodes, because the DC that waits for it may be elected again.
fn send_to_dc(shared: &mut Shared, record: &Record) {
    let is_own =
        TransitionKey::parse(&record.transition_key).is_some_and(|key| key.uuid == shared.config.uuid);
    let dc = if is_own { Some(shared.identity.name.as_str()) } else { shared.controller.accepting_dc() };
    let dc = dc.map(str::to_string);
    let entry = record.to_xml(node_of(shared, record), "send_direct_ack");
    let state = wrap(shared, record.remote_node.as_deref(), &entry);
    let mut message = Document::new("create_request_adv");
    let root = message.root();
    for (name, value) in [
        ("origin", "controld_ack_event_directly"),
        ("t", "crmd"),
        ("version", base::CRM_FEATURE_SET),
        ("subt", "request"),
        ("reference", &format!("lrm_invoke-lrmd-{}-{}", shared.now.wall_s, record.call_id)),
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
    shared.outbox.send_controller(dc.as_deref(), message);
}

/// `<node_state><lrm><lrm_resources>` around an `<lrm_resource>`.
fn wrap(shared: &Shared, remote: Option<&str>, resource: &Document) -> Document {
    let mut state = shared.outbox.state_update(remote);
    state.add(resource.root_element());
    state.into_document()
}

fn node_of<'a>(shared: &'a Shared, record: &'a Record) -> &'a str {
    record.remote_node.as_ref().unwrap_or(&shared.identity.name)
}

/// A failed notification is only logged. If it were reported, the DC would compute the same transition repeatedly, and
/// the announced stop or promotion would never run.
fn without_failed_notification(shared: &mut Shared, record: Record, timeout_ms: u64) -> Record {
    if record.operation != Task::Notify || !record.is_failure() {
        return record;
    }
    log_result(shared, &record, timeout_ms);
    Record { status: OpStatus::Done, rc: OcfExit::OK.0, exit_reason: String::new(), ..record }
}

/// An operation that was cancelled before its first result must not remain recorded as pending.
fn forget_beginning(shared: &mut Shared, record: &Record) {
    let key =
        executor::history::operation_key(&record.resource, record.operation.as_str(), record.interval_ms);
    let remote = record.remote_node.as_deref();
    let entry = shared.resources_of(remote).history.entry(&record.resource, &key);
    if entry.is_some_and(|entry| status_of(entry) == Some(OpStatus::Pending)) {
        history::remove_entry(shared, remote, &record.resource, &key);
    }
}

fn alert_result(shared: &mut Shared, record: &Record) {
    if let Some(event) = Event::operation(node_of(shared, record), record) {
        shared.alert(&event);
    }
}

fn log_result(shared: &mut Shared, record: &Record, timeout_ms: u64) {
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
        node_of(shared, record),
    );
    shared.log.line("pacemaker-controld", level, &text);
}

fn write_record(shared: &mut Shared, record: &Record, origin: &str) {
    let (remote, mut entry) = (record.remote_node.as_deref(), record.to_xml(node_of(shared, record), origin));
    shared.resources_of(remote).locks.write(record, &mut entry);
    shared.outbox.add_result(remote, &entry);
    shared.resources_of(remote).history.keep(entry);
}

/// A call id for a result that no agent has produced.
fn reserve_call_id(shared: &mut Shared, operation: &Operation) -> i32 {
    match &operation.remote_node {
        Some(node) => shared.remotes.connection(node).reserve_call_id(&operation.resource),
        None => shared.executor.next_call(),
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

pub(crate) fn is_probe(operation: &Operation) -> bool {
    operation.task == Task::Monitor && operation.interval_ms == 0
}

/// The human-readable name of an operation.
fn readable(name: &str, interval_ms: u64) -> &str {
    if name == "monitor" && interval_ms == 0 { "probe" } else { name }
}
