//! The operation history of one resource on one node.

use base::{OcfExit, OpStatus, Task};
use xml::{Columns, Document, Element, Key, Row};

use crate::text::{TransitionKey, parse_int, parse_transition_key, parse_uint};

const LAST_FAILURE_SUFFIX: &str = "_last_failure_0";

/// An `<lrm_resource>`.
#[derive(Debug, Clone, Copy)]
pub struct ResourceHistory<'a>(Element<'a>);

impl<'a> ResourceHistory<'a> {
    pub fn new(element: Element<'a>) -> ResourceHistory<'a> {
        ResourceHistory(element)
    }

    pub fn element(self) -> Element<'a> {
        self.0
    }

    /// The name of the resource, which may include an instance number.
    pub fn id(self) -> Option<&'a str> {
        self.0.attr("id")
    }

    pub fn class(self) -> Option<&'a str> {
        self.0.attr("class")
    }

    pub fn provider(self) -> Option<&'a str> {
        self.0.attr("provider")
    }

    pub fn agent_type(self) -> Option<&'a str> {
        self.0.attr("type")
    }

    /// The time since which the resource is locked to this node.
    pub fn shutdown_lock_s(self) -> Option<i64> {
        self.0.attr("shutdown-lock").and_then(parse_int).filter(|time_s| *time_s != 0)
    }

    /// In document order, which is not the order of execution.
    pub fn records(self) -> impl Iterator<Item = Record<'a>> {
        self.0.children_named("lrm_rsc_op").map(Record)
    }
}

/// An `<lrm_rsc_op>`: one operation and its result.
#[derive(Debug, Clone, Copy)]
pub struct Record<'a>(Element<'a>);

impl<'a> Record<'a> {
    pub fn new(element: Element<'a>) -> Record<'a> {
        Record(element)
    }

    pub fn element(self) -> Element<'a> {
        self.0
    }

    pub fn id(self) -> Option<&'a str> {
        self.0.attr("id")
    }

    /// Whether this is the copy of the latest unexpected result, which later results do not replace.
    pub fn is_last_failure(self) -> bool {
        self.id().is_some_and(|id| id.ends_with(LAST_FAILURE_SUFFIX))
    }

    /// `RESOURCE_OPERATION_INTERVAL`. Very old records have it as their ID.
    pub fn key(self) -> Option<&'a str> {
        self.0.attr("operation_key").filter(|key| !key.is_empty()).or_else(|| self.id())
    }

    pub fn task(self) -> Option<Task> {
        self.0.attr("operation").map(Task::from)
    }

    /// 0 if the operation does not recur.
    pub fn interval_ms(self) -> u32 {
        parse_uint(self.0.attr("interval"))
    }

    pub fn is_probe(self) -> bool {
        self.task() == Some(Task::Monitor) && self.interval_ms() == 0
    }

    /// Whether this is a probe that shows that the agent is missing or cannot work on the node.
    pub fn is_unusable_probe(self) -> bool {
        self.is_probe()
            && (matches!(self.exit(), Some(OcfExit::INVALID_PARAM | OcfExit::NOT_INSTALLED))
                || self.status() == Some(OpStatus::NotInstalled))
    }

    /// The executor's number for the call; -1 while it is pending.
    pub fn call_id(self) -> Option<i64> {
        self.number("call-id")
    }

    /// The execution status. An unknown number counts as an error.
    pub fn status(self) -> Option<OpStatus> {
        self.status_code().map(|code| OpStatus::from_code(code).unwrap_or(OpStatus::Error))
    }

    /// The execution status as it is recorded.
    pub fn status_code(self) -> Option<i64> {
        self.number("op-status")
    }

    pub fn is_pending(self) -> bool {
        self.status() == Some(OpStatus::Pending)
    }

    pub fn exit(self) -> Option<OcfExit> {
        self.number("rc-code").and_then(|code| i32::try_from(code).ok()).map(OcfExit)
    }

    /// The exit status that the transition expected.
    pub fn expected_exit(self) -> Option<OcfExit> {
        self.transition().map(|key| OcfExit(key.target_rc))
    }

    pub fn exit_reason(self) -> Option<&'a str> {
        self.0.attr("exit-reason").filter(|reason| !reason.is_empty())
    }

    /// Why the operation counts as failed, if its exit status does not say so: the agent's words, or the role that a monitor
    /// has found instead of the expected one.
    pub fn failure_reason(self) -> Option<&'a str> {
        let role = match (self.exit(), self.expected_exit()) {
            (Some(OcfExit::OK), Some(OcfExit::RUNNING_PROMOTED)) => Some("found unpromoted"),
            (Some(OcfExit::RUNNING_PROMOTED), Some(OcfExit::OK)) => Some("found promoted"),
            _ => None,
        };
        self.exit_reason().or(role)
    }

    pub fn transition(self) -> Option<TransitionKey<'a>> {
        self.0.attr("transition-key").and_then(parse_transition_key)
    }

    /// `STATUS:EXIT;TRANSITION-KEY`.
    pub fn magic(self) -> Option<&'a str> {
        self.0.attr("transition-magic")
    }

    /// When the result last changed, in seconds since 1970.
    pub fn changed_s(self) -> Option<i64> {
        self.number("last-rc-change")
    }

    pub fn exec_time_ms(self) -> Option<i64> {
        self.number("exec-time")
    }

    pub fn queue_time_ms(self) -> Option<i64> {
        self.number("queue-time")
    }

    /// The name of the node that recorded the operation.
    pub fn node(self) -> Option<&'a str> {
        self.0.attr("on_node")
    }

    pub fn migration_source(self) -> Option<&'a str> {
        self.0.attr("migrate_source")
    }

    pub fn migration_target(self) -> Option<&'a str> {
        self.0.attr("migrate_target")
    }

    pub fn feature_set(self) -> Option<&'a str> {
        self.0.attr("crm_feature_set")
    }

    /// The digest of all parameters.
    pub fn digest(self) -> Option<&'a str> {
        self.0.attr("op-digest")
    }

    /// The digest of the parameters that cannot be reloaded.
    pub fn restart_digest(self) -> Option<&'a str> {
        self.0.attr("op-restart-digest")
    }

    /// The digest of the parameters that are not private.
    pub fn public_digest(self) -> Option<&'a str> {
        self.0.attr("op-secure-digest")
    }

    /// The names of the parameters that cannot be reloaded, separated by spaces.
    pub fn restart_parameters(self) -> Option<&'a str> {
        self.0.attr("op-force-restart")
    }

    /// The names of the private parameters, separated by spaces.
    pub fn private_parameters(self) -> Option<&'a str> {
        self.0.attr("op-secure-params")
    }

    fn number(self, name: &str) -> Option<i64> {
        self.0.attr(name).and_then(parse_int)
    }
}

/// Quickly recognizes the histories that hold only a probe which found nothing. In a large cluster nearly all do.
#[derive(Debug)]
pub struct EmptyProbes<'a> {
    cib: &'a Document,
    record: Key,
    result: Columns<4>,
    last_match: Option<Row<4>>,
}

impl<'a> EmptyProbes<'a> {
    pub fn new(cib: &'a Document) -> EmptyProbes<'a> {
        let result = cib.columns(["operation", "interval", "op-status", "rc-code"]);
        EmptyProbes { cib, record: cib.key("lrm_rsc_op"), result, last_match: None }
    }

    /// May return false for such a history if it is written in an unusual way.
    pub fn matches(&mut self, history: ResourceHistory<'a>) -> bool {
        let mut children = history.0.children();
        let (Some(only), None) = (children.next(), children.next()) else { return false };
        let row = self.result.row(self.cib, only.id());
        if self.last_match != Some(row) && row.values(self.cib) != ["monitor", "0", "0", "7"].map(Some) {
            return false;
        }
        self.last_match = Some(row);
        self.cib.is_named(only.id(), self.record)
            && only.attr("id").is_some_and(|id| !id.ends_with(LAST_FAILURE_SUFFIX))
    }
}
