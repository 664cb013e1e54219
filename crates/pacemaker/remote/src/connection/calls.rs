//! Operations on the resources of a remote node. Its executor queues and repeats them, and assigns the call ids, which
//! therefore keep increasing when the connection moves to another cluster node.

use std::collections::{BTreeMap, BTreeSet};

use base::{OcfExit, Task};
use executor::{Agent, Finish, FinishStatus, Operation, Report};
use xml::Element;

use super::{Connection, Output};
use crate::message::{self, Message, Recurrence, RemoteSbd, number, op};

/// `lrmd_callopt` of a registration: recurring operations end when the last cluster node disconnects.
const DROP_RECURRING: u32 = 3;
/// `lrmd_callopt` of an operation: a recurring one reports only changes.
const CHANGES_ONLY: u32 = 4;
/// The call id of an operation that the remote node never accepted. It sorts after all real ones, as upstream's does.
const NO_CALL_ID: i32 = 999_999_999;
/// Operations in flight and recurring ones, per remote node.
const MAX_CALLS: usize = 50_000;

#[derive(Debug)]
struct Call {
    operation: Operation,
    /// Known once the request is answered.
    call_id: Option<i32>,
    has_result: bool,
}

/// What was asked over the present link.
#[derive(Debug, Default)]
pub(super) struct Calls {
    /// By the id of the request.
    calls: BTreeMap<u64, Call>,
    requests_by_call_id: BTreeMap<i32, u64>,
    /// The request of each recurring operation; `None` once it is cancelled.
    recurring: BTreeMap<Recurrence, Option<u64>>,
    unanswered: BTreeSet<u64>,
    registered: BTreeMap<String, Agent>,
    /// Resources whose recurring operations the previous host of the connection may have started.
    pub adopted: BTreeMap<String, Agent>,
    pub sbd: Option<RemoteSbd>,
    /// What [`Connection::set_watched`] has last sent.
    pub is_watched: Option<bool>,
    /// The id of that request, until it is answered.
    pub watch_request: Option<u64>,
    pub is_watch_confirmed: bool,
    last_call_id: i32,
}

impl Calls {
    pub fn awaits_reply(&self) -> bool {
        !self.unanswered.is_empty()
    }

    pub fn note_call_id(&mut self, reply: Element<'_>) {
        self.last_call_id = number(reply, "lrmd_callid").unwrap_or(self.last_call_id);
    }

    fn remove(&mut self, request: u64) -> Option<Call> {
        let call = self.calls.remove(&request)?;
        call.call_id.and_then(|call_id| self.requests_by_call_id.remove(&call_id));
        if let Some(known) = self.recurring.get_mut(&Recurrence::of(&call.operation)) {
            known.take_if(|known| *known == request);
        }
        Some(call)
    }

    fn recurring_of(&self, resource: &str) -> Vec<Recurrence> {
        let own = self
            .recurring
            .range(Recurrence::first_of(resource)..)
            .take_while(|(key, _)| key.resource == resource);
        own.filter(|(_, request)| request.is_some()).map(|(key, _)| key.clone()).collect()
    }
}

impl Connection {
    /// Runs an operation on the remote node. [`Output::Report`] follows.
    pub fn execute(&mut self, now_ms: u64, wall_s: i64, operation: Operation) {
        if !self.is_connected() {
            return self.not_connected(wall_s, operation, None, "Not connected to remote executor");
        }
        if self.calls.calls.len() >= MAX_CALLS {
            return self.refuse(
                wall_s,
                operation,
                format!("More than {MAX_CALLS} operations wait for this node"),
            );
        }
        let key = Recurrence::of(&operation);
        if operation.interval_ms > 0 {
            if self.join_first_run(&key, &operation) {
                return;
            }
            self.end_recurring(now_ms, wall_s, vec![key.clone()]);
        } else if operation.is_change() {
            self.end_recurring(now_ms, wall_s, self.calls.recurring_of(&operation.resource));
        }
        if self.calls.registered.get(&operation.resource) != Some(&operation.agent) {
            let register = Message::about(op::ADD_RESOURCE, DROP_RECURRING, &operation.resource);
            self.ask(now_ms, register.with_agent(&operation.agent));
            self.calls.registered.insert(operation.resource.clone(), operation.agent.clone());
        }
        let execute = Message::about(op::EXECUTE, CHANGES_ONLY, &operation.resource);
        let request = self.ask(now_ms, execute.with_operation(&operation));
        if operation.is_recorded_at_start() {
            self.report(Report::pending(operation.clone(), -1, wall_s));
        }
        if operation.interval_ms > 0 {
            self.calls.recurring.insert(key, Some(request));
        }
        self.calls.calls.insert(request, Call { operation, call_id: None, has_result: false });
    }

    /// Every transition requests a recurring operation again until it has a result. A slow agent would never finish if it
    /// were restarted each time, so its result answers the latest request.
    fn join_first_run(&mut self, key: &Recurrence, operation: &Operation) -> bool {
        let request = self.calls.recurring.get(key).copied().flatten();
        let known = request.and_then(|request| self.calls.calls.get_mut(&request)).filter(|call| {
            !call.has_result
                && call.operation.parameters == operation.parameters
                && call.operation.agent == operation.agent
        });
        known.map(|call| call.operation = operation.clone()).is_some()
    }

    /// Cancels a recurring operation, whichever cluster node has started it.
    pub fn cancel(&mut self, now_ms: u64, wall_s: i64, resource: &str, task: &Task, interval_ms: u64) {
        if self.is_connected() {
            let key = Recurrence { resource: resource.to_string(), task: task.clone(), interval_ms };
            self.end_recurring(now_ms, wall_s, vec![key]);
        }
    }

    /// Cancels all recurring operations of a resource.
    pub fn forget(&mut self, now_ms: u64, wall_s: i64, resource: &str) {
        if !self.is_connected() {
            return;
        }
        self.end_recurring(now_ms, wall_s, self.calls.recurring_of(resource));
        self.calls.adopted.remove(resource);
        // Unregistering also ends adopted monitors. Upstream would drop a start or stop in progress too.
        if !self.calls.calls.values().any(|call| call.operation.resource == resource) {
            self.calls.registered.remove(resource);
            self.calls.recurring.retain(|key, _| key.resource != resource);
            self.ask(now_ms, Message::about(op::REMOVE_RESOURCE, 0, resource));
        }
    }

    fn end_recurring(&mut self, now_ms: u64, wall_s: i64, keys: Vec<Recurrence>) {
        for key in keys {
            let request = self.calls.recurring.insert(key.clone(), None);
            if request.map_or(self.calls.adopted.contains_key(&key.resource), |known| known.is_some()) {
                self.ask(
                    now_ms,
                    Message::about(op::CANCEL, 0, &key.resource).with_action(&key.task, key.interval_ms),
                );
            }
            if let Some(call) = request.flatten().and_then(|request| self.calls.remove(request)) {
                let report = Box::new(Report::cancelled(call.operation, call.call_id.unwrap_or(-1), wall_s));
                self.outputs.push_back(if call.has_result {
                    Output::Cancelled(report)
                } else {
                    Output::Report(report)
                });
            }
        }
    }

    /// A call id for a result that the remote node has not produced. A request uses it up there, so that the next real
    /// operation sorts after that result.
    pub fn reserve_call_id(&mut self, resource: &str) -> i32 {
        if !self.is_connected() {
            return NO_CALL_ID;
        }
        self.send(Message::about(op::INFO, 0, resource));
        self.calls.last_call_id = self.calls.last_call_id.saturating_add(1);
        self.calls.last_call_id
    }

    /// Sends a request whose reply is awaited.
    fn ask(&mut self, now_ms: u64, message: Message) -> u64 {
        if !self.calls.awaits_reply() {
            self.heard_ms = now_ms;
        }
        let request = self.send(message);
        self.calls.unanswered.insert(request);
        request
    }

    pub(super) fn replied(&mut self, wall_s: i64, reply: Element<'_>) {
        let request = message::id_of(reply);
        self.calls.note_call_id(reply);
        if !self.calls.unanswered.remove(&request) {
            return;
        }
        // The result code of an accepted operation is its call id.
        let rc = number(reply, "lrmd_rc").unwrap_or(0);
        if rc > 0
            && let Some(call) = self.calls.calls.get_mut(&request)
        {
            call.call_id = Some(rc);
            self.calls.requests_by_call_id.insert(rc, request);
        } else if let Some(call) = self.calls.remove(request) {
            self.calls.registered.remove(&call.operation.resource);
            self.refuse(
                wall_s,
                call.operation,
                format!("Remote executor refused the operation (error {rc})"),
            );
        }
    }

    pub(super) fn result(&mut self, notification: Element<'_>) {
        let Some(call_id) = number(notification, "lrmd_callid") else { return };
        let Some(request) = self.calls.requests_by_call_id.get(&call_id).copied() else {
            let adopted = self.adopted_operation(notification);
            let report = adopted.map(|operation| message::read_result(notification, operation, call_id));
            return report
                .into_iter()
                .filter(|report| !report.cancelled)
                .for_each(|report| self.report(report));
        };
        let Some(call) = self.calls.calls.get_mut(&request) else { return };
        let report = message::read_result(notification, call.operation.clone(), call_id);
        let had_result = std::mem::replace(&mut call.has_result, true);
        if report.operation.interval_ms == 0 || report.cancelled {
            self.calls.remove(request);
        }
        if report.cancelled && had_result {
            self.outputs.push_back(Output::Cancelled(Box::new(report)));
        } else {
            self.report(report);
        }
    }

    /// The operation of a result that this node did not ask for, unless this node has cancelled or replaced it.
    fn adopted_operation(&self, notification: Element<'_>) -> Option<Operation> {
        let key = Recurrence::read(notification).filter(|key| !self.calls.recurring.contains_key(key))?;
        let operation =
            message::read_operation(notification, self.calls.adopted.get(&key.resource)?.clone())?;
        Some(Operation { remote_node: Some(self.node.clone()), ..operation })
    }

    /// The link has ended. Operations without a result fail, so that their transition does not wait for its timeout.
    pub(super) fn drop_calls(&mut self, wall_s: i64) {
        let calls = std::mem::take(&mut self.calls).calls;
        for call in calls.into_values().filter(|call| !call.has_result) {
            if call.operation.interval_ms > 0 {
                self.report(Report::cancelled(call.operation, call.call_id.unwrap_or(-1), wall_s));
            } else {
                let reason = "Action was pending when executor connection was dropped";
                self.not_connected(wall_s, call.operation, call.call_id, reason);
            }
        }
    }

    /// This status makes the scheduler recover the connection.
    fn not_connected(&mut self, wall_s: i64, operation: Operation, call_id: Option<i32>, reason: &str) {
        let finish = Finish::new(FinishStatus::NotConnected, OcfExit::UNKNOWN_ERROR.0, reason);
        self.report(Report::ended(operation, call_id.unwrap_or(NO_CALL_ID), wall_s, finish));
    }

    fn refuse(&mut self, wall_s: i64, operation: Operation, reason: String) {
        let call_id = self.reserve_call_id(&operation.resource);
        self.report(Report::ended(
            operation,
            call_id,
            wall_s,
            Finish::new(FinishStatus::Error, OcfExit::UNKNOWN_ERROR.0, reason),
        ));
    }

    fn report(&mut self, report: Report) {
        self.outputs.push_back(Output::Report(Box::new(report)));
    }
}
