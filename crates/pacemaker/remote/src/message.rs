//! The XML messages of the executor API, which Pacemaker Remote carries over TLS.

use std::str::FromStr;

use base::{OpStatus, Task};
use executor::{Agent, Finish, FinishStatus, Operation, Report, read_parameters, write_parameters};
use pacemaker_wire::own::remote::{SBD_NODE, SBD_RUNS, SBD_TIMEOUT};
use pacemaker_wire::own::{Field, Value};
use xml::{Document, Element, NodeId};

/// Version 1.2 only adds the transfer of schemas, which are built into Relevo.
pub const PROTOCOL_VERSION: &str = "1.1";

/// Values of `lrmd_op`.
pub mod op {
    pub const REGISTER: &str = "register";
    pub const ADD_RESOURCE: &str = "lrmd_rsc_register";
    pub const REMOVE_RESOURCE: &str = "lrmd_rsc_unregister";
    pub const INFO: &str = "lrmd_rsc_info";
    pub const EXECUTE: &str = "lrmd_rsc_exec";
    pub const CANCEL: &str = "lrmd_rsc_cancel";
    pub const POKE: &str = "lrmd_rsc_poke";
    pub const NEW_CLIENT: &str = "lrmd_rsc_new_client";
    pub const CHECK: &str = "lrmd_check";
    pub const ALERT: &str = "lrmd_alert_exec";
    pub const RECURRING: &str = "lrmd_get_recurring";
    pub const FORWARD: &str = "ipc_fwd";
}

/// Values of `lrmd_ipc_op`.
pub mod ipc {
    pub const NEW: &str = "new";
    pub const DESTROY: &str = "destroy";
    pub const REQUEST: &str = "request";
    pub const RESPONSE: &str = "response";
    pub const EVENT: &str = "event";
    pub const SHUTDOWN_REQUEST: &str = "shutdown_req";
    pub const SHUTDOWN_ACCEPTED: &str = "shutdown_ack";
    pub const SHUTDOWN_DECLINED: &str = "shutdown_nack";

    /// Bits of `lrmd_ipc_msg_flags`.
    pub const PROXIED: u32 = 0x100;
    pub const WANTS_RESPONSE: u32 = 0x200;
}

/// SBD on a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Sbd {
    pub runs: bool,
    /// `SBD_WATCHDOG_TIMEOUT`, if it is set.
    pub timeout_ms: Option<u64>,
}

/// SBD on a remote node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RemoteSbd {
    pub daemon: Sbd,
    /// The node whose state sbd reads from the CIB; `None` if it does not watch Pacemaker.
    pub node: Option<String>,
}

impl RemoteSbd {
    /// `None` if the message is from upstream's daemon, which does not report it.
    pub(crate) fn read(message: Element<'_>) -> Option<RemoteSbd> {
        let runs = SBD_RUNS.read(message)?;
        Some(RemoteSbd {
            daemon: Sbd { runs, timeout_ms: SBD_TIMEOUT.read(message) },
            node: SBD_NODE.read(message),
        })
    }
}

/// Identifies a recurring operation.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Recurrence {
    pub resource: String,
    pub task: Task,
    pub interval_ms: u64,
}

impl Recurrence {
    pub fn of(operation: &Operation) -> Recurrence {
        let Operation { resource, task, interval_ms, .. } = operation;
        Recurrence { resource: resource.clone(), task: task.clone(), interval_ms: *interval_ms }
    }

    pub fn read(element: Element<'_>) -> Option<Recurrence> {
        Some(Recurrence {
            resource: element.attr("lrmd_rsc_id")?.to_string(),
            task: element.attr("lrmd_rsc_action")?.into(),
            interval_ms: number(element, "lrmd_rsc_interval").unwrap_or(0),
        })
    }

    /// Sorts before all recurring operations of a resource.
    pub fn first_of(resource: &str) -> Recurrence {
        Recurrence { resource: resource.to_string(), task: Task::Start, interval_ms: 0 }
    }
}

/// A message that is being built. Attributes go to the element that was added last.
#[derive(Debug, Clone)]
pub struct Message {
    document: Document,
    at: NodeId,
    /// The XML of a proxied IPC message. It is spliced in as text, because it may be the whole CIB.
    payload: Option<String>,
}

impl Message {
    fn new(element: &str) -> Message {
        let document = Document::new(element);
        Message { at: document.root(), document, payload: None }
    }

    /// `options` are bits of `lrmd_callopt`.
    pub fn command(op: &str, options: u32) -> Message {
        Message::new("lrmd_command").with("t", "lrmd").with("lrmd_op", op).with("lrmd_callopt", options)
    }

    /// A command about one resource.
    pub fn about(op: &str, options: u32, resource: &str) -> Message {
        Message::command(op, options).within("lrmd_calldata").within("lrmd_rsc").with("lrmd_rsc_id", resource)
    }

    pub fn reply(rc: i32, call_id: i32) -> Message {
        Message::new("lrmd_reply").with("lrmd_rc", rc).with("lrmd_callid", call_id)
    }

    pub fn notification(op: &str) -> Message {
        Message::new("lrmd_notify").with("lrmd_op", op)
    }

    pub fn proxy(op: &str, session: &str) -> Message {
        Message::new("lrmd_ipc_proxy").with("lrmd_ipc_op", op).with("lrmd_ipc_session", session)
    }

    pub fn with(mut self, name: &str, value: impl ToString) -> Message {
        self.document.set_attr(self.at, name, &value.to_string());
        self
    }

    /// Adds one of Relevo's own attributes, if there is a value.
    pub fn with_own<T: Value>(self, field: &Field<T>, value: impl Into<Option<T>>) -> Message {
        self.with_some(field.name, value.into().as_ref().map(T::encode))
    }

    pub fn with_some(self, name: &str, value: Option<impl ToString>) -> Message {
        match value {
            Some(value) => self.with(name, value),
            None => self,
        }
    }

    /// Adds a child element.
    pub fn within(mut self, element: &str) -> Message {
        self.at = self.document.append(self.at, element);
        self
    }

    /// Returns to the parent element.
    pub fn up(mut self) -> Message {
        self.at = self.document.parent(self.at).unwrap_or(self.at);
        self
    }

    /// Only for a message without child elements.
    pub fn carrying(self, payload: String) -> Message {
        Message { payload: Some(payload), ..self }
    }

    pub fn with_sbd(self, sbd: &RemoteSbd) -> Message {
        self.with_own(&SBD_RUNS, sbd.daemon.runs)
            .with_own(&SBD_TIMEOUT, sbd.daemon.timeout_ms)
            .with_own(&SBD_NODE, sbd.node.clone())
    }

    pub fn with_agent(self, agent: &Agent) -> Message {
        self.with("lrmd_class", &agent.class)
            .with_some("lrmd_provider", agent.provider.as_ref())
            .with("lrmd_type", &agent.kind)
    }

    pub fn with_action(self, task: &Task, interval_ms: u64) -> Message {
        self.with("lrmd_rsc_action", task).with("lrmd_rsc_interval", interval_ms)
    }

    /// The fields that a request to execute an operation shares with its result.
    pub fn with_operation(self, operation: &Operation) -> Message {
        let mut message = self
            .with("lrmd_rsc_id", &operation.resource)
            .with_action(&operation.task, operation.interval_ms)
            .with("lrmd_rsc_userdata_str", &operation.transition_key)
            .with("lrmd_timeout", operation.timeout_ms)
            .with("lrmd_rsc_start_delay", operation.start_delay_ms);
        write_parameters(&mut message.document, message.at, &operation.parameters);
        message
    }

    /// The notification of a result; `None` for an operation that has only begun.
    pub fn result(report: &Report) -> Option<Message> {
        let (status, rc, reason) = report.outcome()?;
        let output = report.finish.as_ref().map(|finish| &finish.output).filter(|output| !output.is_empty());
        let message = Message::notification(op::EXECUTE)
            .with("lrmd_callid", report.call_id)
            .with("lrmd_exec_rc", rc)
            .with("lrmd_exec_op_status", status.code())
            .with("lrmd_rsc_deleted", 0)
            .with("lrmd_run_time", report.last_rc_change_s)
            .with("lrmd_rcchange_time", report.last_rc_change_s)
            .with("lrmd_exec_time", report.exec_ms)
            .with("lrmd_queue_time", report.queue_ms)
            // Agents may print control characters, which XML forbids.
            .with_some(
                "lrmd_rsc_exit_reason",
                (!reason.is_empty()).then(|| reason.replace(char::is_control, " ")),
            )
            .with_some(
                "lrmd_rsc_output",
                output.map(|text| text.replace(|c: char| c.is_control() && c != '\n', " ")),
            );
        Some(message.with_operation(&report.operation))
    }

    /// The text to send. A reply repeats the id of its request, and a notification has the id 0.
    pub fn into_text(mut self, kind: Kind, id: u64) -> String {
        let root = self.document.root();
        self.document.set_attr(root, "lrmd_remote_msg_id", &id.to_string());
        self.document.set_attr(root, "lrmd_remote_msg_type", kind.name());
        let text = self.document.to_text();
        let Some(payload) = &self.payload else { return text };
        let start = text.strip_suffix("/>").unwrap_or(&text);
        [start, "><lrmd_ipc_msg>", payload, "</lrmd_ipc_msg></", self.document.name(root), ">"].concat()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Request,
    Reply,
    Notification,
}

impl Kind {
    fn name(self) -> &'static str {
        match self {
            Kind::Request => "request",
            Kind::Reply => "reply",
            Kind::Notification => "notify",
        }
    }

    pub fn of(message: Element<'_>) -> Option<Kind> {
        let name = message.attr("lrmd_remote_msg_type")?;
        [Kind::Request, Kind::Reply, Kind::Notification].into_iter().find(|kind| kind.name() == name)
    }
}

pub fn number<T: FromStr>(element: Element<'_>, name: &str) -> Option<T> {
    element.attr(name)?.parse().ok()
}

/// The id that a request and its reply share.
pub fn id_of(message: Element<'_>) -> u64 {
    number(message, "lrmd_remote_msg_id").unwrap_or(0)
}

/// The element with the arguments of a command.
pub fn arguments(command: Element<'_>) -> Option<Element<'_>> {
    command.child("lrmd_calldata")?.children().next()
}

/// The IPC message inside a proxy message.
pub fn payload(message: Element<'_>) -> Option<Element<'_>> {
    message.child("lrmd_ipc_msg")?.children().next()
}

pub fn read_agent(element: Element<'_>) -> Option<Agent> {
    Some(Agent {
        class: element.attr("lrmd_class")?.to_string(),
        provider: element.attr("lrmd_provider").map(str::to_string),
        kind: element.attr("lrmd_type")?.to_string(),
    })
}

/// Reads what [`Message::with_operation`] writes.
pub fn read_operation(element: Element<'_>, agent: Agent) -> Option<Operation> {
    let Recurrence { resource, task, interval_ms } = Recurrence::read(element)?;
    let transition_key = element.attr("lrmd_rsc_userdata_str").unwrap_or("").to_string();
    Some(Operation {
        resource,
        agent,
        task,
        interval_ms,
        timeout_ms: number(element, "lrmd_timeout")
            .filter(|ms| *ms > 0)
            .unwrap_or(executor::DEFAULT_TIMEOUT_MS),
        start_delay_ms: number(element, "lrmd_rsc_start_delay").unwrap_or(0),
        parameters: element.child("attributes").map(read_parameters).unwrap_or_default(),
        target_rc: executor::target_rc(&transition_key),
        transition_key,
        is_instant: false,
        remote_node: None,
    })
}

/// Reads what [`Message::result`] writes. Missing numbers make a failure, never a success.
pub fn read_result(notification: Element<'_>, operation: Operation, call_id: i32) -> Report {
    let status =
        notification.attr("lrmd_exec_op_status").and_then(OpStatus::parse).unwrap_or(OpStatus::Error);
    let rc = number(notification, "lrmd_exec_rc").unwrap_or(1);
    let reason = notification.attr("lrmd_rsc_exit_reason").unwrap_or("");
    let changed_s =
        number(notification, "lrmd_rcchange_time").filter(|at_s| *at_s > 0 && operation.interval_ms > 0);
    Report {
        call_id,
        finish: Some(Finish::new(FinishStatus::of(status), rc, reason)),
        timed_out: false,
        cancelled: status == OpStatus::Cancelled,
        last_rc_change_s: changed_s.or_else(|| number(notification, "lrmd_run_time")).unwrap_or(0),
        exec_ms: number(notification, "lrmd_exec_time").unwrap_or(0),
        queue_ms: number(notification, "lrmd_queue_time").unwrap_or(0),
        operation,
    }
}
