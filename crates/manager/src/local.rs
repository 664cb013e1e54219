//! The local executor's side: operations in, agents, results into history and CIB.

use base::OcfExit;
use cib::{Operation as CibOperation, options};
use controller::TransitionKey;
use controller::alerts::Event;
use controller::history::{OpStatus, Record};
use executor::{Agent, Finish, FinishStatus, Kill, Operation, Output as Wish, Report};
use xml::{Document, Element, NodeId};

use crate::core::{Manager, Now};
use crate::described::{Admission, META_DATA, Stamp};
use crate::output::Output;
use crate::started;

/// A first look that may begin later than this, in ms, counts as done: nobody waits for it.
const POSTPONED_MS: u64 = 300_000;
/// `op-status` of what has begun.
const PENDING: &str = "-1";

impl Manager {
    /// An operation that the DC asks for.
    pub(crate) fn invoke(&mut self, op: Element<'_>) {
        match op.attr("operation") {
            Some("cancel") => self.cancel(op),
            Some("delete") => {
                if let Some(resource) = op.child("primitive").and_then(|p| p.attr("id")) {
                    let resource = resource.to_string();
                    self.forget_resource(&resource);
                }
            }
            _ => match Operation::read(op) {
                Ok(operation) => {
                    self.locks.note_order(&operation.resource, op);
                    self.order(operation);
                }
                Err(error) => self.refuse_order(op, &error.to_string()),
            },
        }
    }

    /// An operation on a resource of this node. What is for a running resource is done with what that was started with.
    pub(crate) fn order(&mut self, mut operation: Operation) {
        if operation.interval_ms == 0 {
            let asked = operation.clone();
            if self.as_started(&mut operation) && operation.name == "monitor" {
                self.probes_as_asked.insert(asked.resource.clone(), asked);
            }
        }
        match self.described.admit(operation) {
            Admission::Run(operation) => self.execute(operation),
            Admission::Look(agent) => self.outputs.push_back(Output::LookAtAgent(agent)),
            Admission::Wait => {}
        }
    }

    /// What tells an agent's file from the one that an upgrade puts in its place; `None` if there is no file.
    pub(crate) fn handle_agent_file(&mut self, now: Now, agent: &Agent, stamp: Option<Stamp>) {
        self.begin(now);
        for operation in self.described.looked(agent, stamp) {
            self.execute(operation);
        }
    }

    /// Tells whether that changes the operation.
    fn as_started(&self, operation: &mut Operation) -> bool {
        if !started::is_for_what_runs(&operation.name) {
            return false;
        }
        let start = self.started.get(&operation.resource).filter(|start| !start.is_in(operation));
        if let Some(start) = start {
            let own = started::of_operation(&self.cib, &operation.resource, &operation.name);
            start.replace_in(operation, &own);
        }
        start.is_some()
    }

    fn execute(&mut self, mut operation: Operation) {
        self.described.name_reload(&mut operation);
        operation.is_instant = self.config.agents.is_some_and(|agents| (agents.is_instant)(&operation));
        if matches!(operation.name.as_str(), "start" | "migrate_from") {
            self.remember_start(&operation);
        }
        if operation.name != META_DATA {
            let what = readable(&operation.name, operation.interval_ms);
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
            self.tell_dc(&self.record_of(&self.report(operation, call_id, finish)));
        }
    }

    fn remember_start(&mut self, operation: &Operation) {
        if let Some(start) = self.started.remember(operation) {
            let resource = operation.resource.clone();
            self.outputs.push_back(Output::Remember { resource, start: Some(start) });
        }
    }

    fn forget_start(&mut self, resource: &str) {
        if self.started.forget(resource) {
            self.outputs.push_back(Output::Remember { resource: resource.to_string(), start: None });
        }
    }

    /// An order that cannot be carried out: whoever waits for its end hears at once that it has failed.
    pub(crate) fn refuse_order(&mut self, op: Element<'_>, reason: &str) {
        let key = op.attr("operation_key").unwrap_or("");
        let named = key.rsplitn(3, '_').nth(2).unwrap_or("");
        let resource = op.child("primitive").and_then(|p| p.attr("id")).unwrap_or(named).to_string();
        let name = op.attr("operation").unwrap_or("monitor").to_string();
        let text = format!("The order to {name} {resource} cannot be carried out: {reason}");
        self.log.error("pacemaker-controld", &text);
        let transition_key = op.attr("transition-key").unwrap_or("").to_string();
        let operation = Operation {
            agent: agent_of(op),
            name,
            interval_ms: 0,
            timeout_ms: 0,
            start_delay_ms: 0,
            parameters: Vec::new(),
            target_rc: TransitionKey::parse(&transition_key).map_or(0, |key| key.target_rc),
            transition_key,
            is_instant: true,
            resource,
        };
        let finish = Finish::new(FinishStatus::Error, 1, reason);
        let call_id = self.executor.next_call();
        let report = self.report(operation, call_id, finish);
        if report.operation.resource.is_empty() || report.operation.agent.class.is_empty() {
            self.tell_dc(&self.record_of(&report));
        } else {
            self.record(&report);
        }
    }

    fn cancel(&mut self, op: Element<'_>) {
        let meta = |name: &str| op.child("attributes").and_then(|attributes| attributes.attr(name));
        let Some(resource) = op.child("primitive").and_then(|p| p.attr("id")) else { return };
        let name = meta("CRM_meta_operation").unwrap_or("monitor").to_string();
        let interval_ms = meta("CRM_meta_interval").and_then(|text| text.parse().ok()).unwrap_or(0);
        let resource = resource.to_string();
        let now = self.now.ms;
        let known = self.executor.cancel(now, self.now.wall_s, &resource, &name, interval_ms);
        let key = controller::history::operation_key(&resource, &name, interval_ms);
        self.remove_entry(&resource, &key);
        let agent =
            known.as_ref().map(|(_, operation)| operation.agent.clone()).unwrap_or_else(|| agent_of(op));
        let operation = Operation {
            resource,
            agent,
            name,
            interval_ms,
            timeout_ms: 0,
            start_delay_ms: 0,
            parameters: Vec::new(),
            transition_key: op.attr("transition-key").unwrap_or("").to_string(),
            target_rc: 0,
            is_instant: true,
        };
        let finish = Finish::new(FinishStatus::Done, 0, "");
        let report = self.report(operation, known.map_or(-1, |(call, _)| call), finish);
        self.tell_dc(&self.record_of(&report));
    }

    /// Tells the DC of a result that is not kept in the history.
    fn tell_dc(&mut self, record: &Record) {
        let Some(dc) = self.controller.dc_name().map(str::to_string) else { return };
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

    /// The same without a resource, and the place for some.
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
            Wish::Run { call_id, mut operation } => {
                // What recurs follows a reload, and is on record with the parameters that it was asked for with.
                if operation.interval_ms > 0 {
                    self.as_started(&mut operation);
                }
                if operation.agent.class == "stonith" {
                    self.operate_device(call_id, &operation);
                } else {
                    self.outputs.push_back(Output::Run { call_id, operation });
                }
            }
            Wish::Kill { call_id, why } => {
                if why == Kill::TooLong {
                    let text = format!("Operation {call_id} took too long: killing its agent");
                    self.log.error("pacemaker-execd", &text);
                }
                if !self.give_up_device(call_id) {
                    self.outputs.push_back(Output::Kill { call_id });
                }
            }
            Wish::Report(report) => self.record(&report),
        }
    }

    /// A result: into our history and the CIB, or straight to the DC.
    fn record(&mut self, report: &Report) {
        if report.operation.name == META_DATA {
            for operation in self.described.answered(report) {
                self.execute(operation);
            }
            return;
        }
        let record = self.record_of(report);
        // Of fence devices nothing depends on who has them, and a look that has found nothing changes nothing.
        if report.operation.agent.class != "stonith"
            && (!is_probe(&report.operation)
                || matches!(OcfExit(record.rc), OcfExit::OK | OcfExit::RUNNING_PROMOTED))
        {
            self.controller.note_operation(self.now.ms, &record.resource);
        }
        if report.finish.is_some()
            && !report.cancelled
            && let Some(event) = Event::operation(&self.identity.name, &record)
        {
            self.alert(&event);
        }
        self.note_look(&report.operation, record.status == OpStatus::Done && matches!(record.rc, 0 | 7 | 8));
        if record.status == OpStatus::Done && !report.cancelled {
            self.floating.note(&report.operation, record.rc);
            self.note_running(&report.operation, record.rc);
        }
        // It does not run with what we started it with. Somebody else may have started it with what is configured now.
        if is_probe(&report.operation)
            && report.finish.is_some()
            && let Some(asked) = self.probes_as_asked.remove(&report.operation.resource)
            && record.rc == OcfExit::NOT_RUNNING.0
            && !report.cancelled
        {
            return self.order(asked);
        }
        if report.cancelled || record.operation == "notify" {
            if record.status != OpStatus::Pending {
                self.forget_beginning(&record);
                let record = self.without_failed_notification(record);
                self.tell_dc(&record);
            }
            return;
        }
        if record.status != OpStatus::Pending {
            self.log_result(&record);
        }
        self.write_record(&record, "do_update_resource");
    }

    /// A notification that has failed is only logged. If the DC heard of it, it would decide the same again and again, and the
    /// stop or promotion that the notification announces would never come.
    fn without_failed_notification(&mut self, record: Record) -> Record {
        if record.operation != "notify" || !record.is_failure() {
            return record;
        }
        self.log_result(&record);
        Record { status: OpStatus::Done, rc: OcfExit::OK.0, exit_reason: String::new(), ..record }
    }

    /// What was given up before its first result must not look as if it were still running.
    fn forget_beginning(&mut self, record: &Record) {
        let key = controller::history::operation_key(&record.resource, &record.operation, record.interval_ms);
        let entry = self.history.entry(&record.resource, &key);
        if entry.is_some_and(|entry| entry.attr("op-status") == Some(PENDING)) {
            self.remove_entry(&record.resource, &key);
        }
    }

    /// Keeps track of what runs here, and with what.
    fn note_running(&mut self, operation: &Operation, rc: i32) {
        let is_probe = is_probe(operation);
        match (operation.name.as_str(), rc) {
            ("stop", 0) => self.forget_start(&operation.resource),
            ("monitor", 7) if is_probe => self.forget_start(&operation.resource),
            ("reload" | "reload-agent", 0) => self.remember_start(operation),
            // Somebody else has started it, or a manager that kept no record.
            ("monitor", 0 | 8) if is_probe && self.started.get(&operation.resource).is_none() => {
                self.remember_start(operation);
            }
            _ => {}
        }
    }

    fn log_result(&mut self, record: &Record) {
        let reason =
            if record.exit_reason.is_empty() { String::new() } else { format!(" ({})", record.exit_reason) };
        let text = format!(
            "Result of {} operation for {} on {}: {}{reason} in {} ms",
            readable(&record.operation, record.interval_ms),
            record.resource,
            self.identity.name,
            base::OcfExit(record.rc).text(),
            record.exec_ms
        );
        self.log.notice("pacemaker-controld", &text);
    }

    fn write_record(&mut self, record: &Record, origin: &str) {
        let mut entry = record.to_xml(&self.identity.name, origin);
        self.locks.write(record, &mut entry);
        self.add_result(&entry);
        self.history.keep(entry);
    }

    /// Ends what recurs for a resource, and removes its results. If it runs and is in no configuration any more, it is
    /// looked at again.
    pub(crate) fn forget_resource(&mut self, resource: &str) {
        self.executor.forget(self.now.ms, self.now.wall_s, resource);
        self.forget_history(resource);
        self.strays_looked_for = None;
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
        let Some(resource) = op.child("primitive").and_then(|p| p.attr("id")).map(str::to_string) else {
            return;
        };
        let operation = Operation {
            resource,
            agent: agent_of(op),
            name: "asyncmon".into(),
            interval_ms: 0,
            timeout_ms: 0,
            start_delay_ms: 0,
            parameters: Vec::new(),
            transition_key: op.attr("transition-key").unwrap_or("0:0:0:pretended").to_string(),
            target_rc: 0,
            is_instant: true,
        };
        let finish = Finish::new(FinishStatus::Done, 1, "Simulated failure");
        let call_id = self.executor.next_call();
        let record = self.record_of(&self.report(operation, call_id, finish));
        self.write_record(&record, "fail_lrm_resource");
    }

    /// The end of an operation that no agent was asked for.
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
        let (status, rc, exit_reason) = outcome(report);
        let agent = operation.agent.clone();
        let meta = |name: &str| {
            let found = operation.parameters.iter().find(|(known, _)| known == name);
            found.map(|(_, value)| value.clone())
        };
        Record {
            resource: operation.resource.clone(),
            agent: (agent.class, agent.provider, agent.kind),
            operation: operation.name.clone(),
            interval_ms: operation.interval_ms,
            transition_key: operation.transition_key.clone(),
            call_id: if report.finish.is_none() { -1 } else { report.call_id },
            rc,
            target_rc: operation.target_rc,
            status,
            exit_reason,
            last_rc_change_s: report.last_rc_change_s,
            exec_ms: report.exec_ms,
            queue_ms: report.queue_ms,
            digests: self.described.digests(operation),
            migration: meta("CRM_meta_migrate_source").zip(meta("CRM_meta_migrate_target")),
        }
    }
}

fn is_probe(operation: &Operation) -> bool {
    operation.name == "monitor" && operation.interval_ms == 0
}

/// An operation as people call it.
fn readable(name: &str, interval_ms: u64) -> &str {
    if name == "monitor" && interval_ms == 0 { "probe" } else { name }
}

fn agent_of(op: Element<'_>) -> Agent {
    let primitive = op.child("primitive");
    let attr = |name: &str| primitive.and_then(|p| p.attr(name)).map(str::to_string);
    Agent {
        class: attr("class").unwrap_or_default(),
        provider: attr("provider"),
        kind: attr("type").unwrap_or_default(),
    }
}

fn outcome(report: &Report) -> (OpStatus, i32, String) {
    match &report.finish {
        None => (OpStatus::Pending, 193, String::new()),
        Some(finish) if report.cancelled => (OpStatus::Cancelled, finish.rc, finish.exit_reason.clone()),
        Some(_) if report.timed_out => {
            let operation = &report.operation;
            let reason = format!("{} took longer than {} ms", operation.name, operation.timeout_ms);
            (OpStatus::TimedOut, 1, reason)
        }
        Some(finish) => {
            let status = match finish.status {
                FinishStatus::Done => OpStatus::Done,
                FinishStatus::Error => OpStatus::Error,
                FinishStatus::NotInstalled => OpStatus::NotInstalled,
            };
            (status, finish.rc, finish.exit_reason.clone())
        }
    }
}
