//! Operations and their results.

use base::{OpStatus, Task};
use serde::{Deserialize, Serialize};
use xml::{Document, Element, NodeId};

/// Default operation timeout, in ms.
pub const DEFAULT_TIMEOUT_MS: u64 = 20_000;

/// A resource agent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agent {
    pub class: String,
    pub provider: Option<String>,
    pub kind: String,
}

impl Agent {
    pub fn remote_connection() -> Agent {
        Agent { class: "ocf".into(), provider: Some("pacemaker".into()), kind: "remote".into() }
    }

    /// Whether this is `ocf:pacemaker:remote`, which the daemon implements itself.
    pub fn is_remote_connection(&self) -> bool {
        self.kind == "remote" && self.provider.as_deref() == Some("pacemaker") && self.class == "ocf"
    }
}

/// An operation that the DC asks for.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Operation {
    pub resource: String,
    pub agent: Agent,
    pub task: Task,
    pub interval_ms: u64,
    pub timeout_ms: u64,
    pub start_delay_ms: u64,
    /// All parameters, `CRM_meta_*` included, as the agent gets them.
    pub parameters: Vec<(String, String)>,
    pub transition_key: String,
    pub target_rc: i32,
    /// It completes immediately, so it is not recorded as pending.
    pub is_instant: bool,
    /// The remote or guest node that runs it; `None` for this node.
    pub remote_node: Option<String>,
}

/// An `<rsc_op>` that lacks a required field.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the operation has no {0}")]
pub struct BadOperation(&'static str);

impl Operation {
    /// Parses `<rsc_op operation transition-key><primitive …/><attributes …/></rsc_op>`. Parameters whose names are not
    /// valid XML names are passed as `<param name value/>` inside `<attributes>`.
    ///
    /// # Errors
    /// [`BadOperation`] names what is missing.
    pub fn read(op: Element<'_>) -> Result<Operation, BadOperation> {
        let primitive = op.child("primitive").ok_or(BadOperation("resource"))?;
        let attributes = op.child("attributes");
        let meta = |name: &str| attributes.and_then(|a| a.attr(name));
        let number = |name: &str| meta(name).and_then(|text| text.parse::<u64>().ok());
        let key = op.attr("transition-key").unwrap_or("").to_string();

        let own_id = primitive.attr("id").ok_or(BadOperation("resource id"))?;
        Ok(Operation {
            resource: own_id.to_string(),
            agent: Agent {
                class: primitive.attr("class").ok_or(BadOperation("agent class"))?.to_string(),
                provider: primitive.attr("provider").map(str::to_string),
                kind: primitive.attr("type").ok_or(BadOperation("agent type"))?.to_string(),
            },
            task: op.attr("operation").ok_or(BadOperation("name"))?.into(),
            interval_ms: number("CRM_meta_interval").unwrap_or(0),
            timeout_ms: number("CRM_meta_timeout").filter(|ms| *ms > 0).unwrap_or(DEFAULT_TIMEOUT_MS),
            start_delay_ms: number("CRM_meta_start_delay").unwrap_or(0),
            parameters: attributes.map(read_parameters).unwrap_or_default(),
            target_rc: target_rc(&key),
            transition_key: key,
            is_instant: false,
            remote_node: None,
        })
    }

    /// An operation without parameters, for a result that does not come from its agent.
    pub fn without_agent_call(resource: &str, agent: Agent, task: Task) -> Operation {
        Operation {
            resource: resource.to_string(),
            agent,
            task,
            interval_ms: 0,
            timeout_ms: 0,
            start_delay_ms: 0,
            parameters: Vec::new(),
            transition_key: String::new(),
            target_rc: 0,
            is_instant: true,
            remote_node: None,
        }
    }

    /// Whether the operation is recorded as pending when it starts (`record-pending`).
    pub fn is_recorded_at_start(&self) -> bool {
        let is_kept = !matches!(self.task, Task::Notify | Task::MetaData);
        let refuses =
            |(name, value): &(String, String)| name == "CRM_meta_record_pending" && !base::is_true(value);
        is_kept && !self.parameters.iter().any(refuses)
    }

    /// Whether it changes the resource, as opposed to monitoring or notifying it.
    pub fn is_change(&self) -> bool {
        !matches!(self.task, Task::Monitor | Task::Notify | Task::MetaData | Task::ValidateAll)
    }
}

/// The result that the DC expects, from a transition key.
pub fn target_rc(transition_key: &str) -> i32 {
    transition_key.split(':').nth(2).and_then(|text| text.parse().ok()).unwrap_or(0)
}

/// Appends an `<attributes>` element that [`read_parameters`] reads.
pub fn write_parameters(document: &mut Document, parent: NodeId, parameters: &[(String, String)]) {
    let attributes = document.append(parent, "attributes");
    for (name, value) in parameters {
        let is_plain = name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
            && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '.'));
        if is_plain {
            document.set_attr(attributes, name, value);
        } else {
            document.append_with(attributes, "param", &[("name", name), ("value", value)]);
        }
    }
}

/// The parameters in an `<attributes>` element.
pub fn read_parameters(attributes: Element<'_>) -> Vec<(String, String)> {
    let odd = attributes.children_named("param").filter_map(|param| {
        Some((param.attr("name")?.to_string(), param.attr("value").unwrap_or("").to_string()))
    });
    // The expected result is for the DC alone.
    let plain = attributes.attrs().filter(|(name, _)| *name != "CRM_meta_op_target_rc");
    plain.map(|(name, value)| (name.to_string(), value.to_string())).chain(odd).collect()
}

/// Whether a parameter is cluster-provided metadata rather than a resource parameter.
pub fn is_meta(name: &str) -> bool {
    name.starts_with("CRM_meta_") || name == "crm_feature_set"
}

/// An operation's result, as reported by the driver.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finish {
    pub status: FinishStatus,
    /// Exit status of the agent.
    pub rc: i32,
    pub exit_reason: String,
    /// The output of a `meta-data` action; empty for other actions.
    pub output: String,
}

impl Finish {
    pub fn new(status: FinishStatus, rc: i32, exit_reason: impl Into<String>) -> Finish {
        Finish { status, rc, exit_reason: exit_reason.into(), output: String::new() }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum FinishStatus {
    Done,
    Error,
    NotInstalled,
    // The others come only from remote nodes and their connections.
    TimedOut,
    NotConnected,
    NotSupported,
    ErrorHard,
    ErrorFatal,
    NoSecrets,
}

impl FinishStatus {
    const STATUSES: [(FinishStatus, OpStatus); 9] = [
        (FinishStatus::Done, OpStatus::Done),
        (FinishStatus::Error, OpStatus::Error),
        (FinishStatus::NotInstalled, OpStatus::NotInstalled),
        (FinishStatus::TimedOut, OpStatus::Timeout),
        (FinishStatus::NotConnected, OpStatus::NotConnected),
        (FinishStatus::NotSupported, OpStatus::NotSupported),
        (FinishStatus::ErrorHard, OpStatus::ErrorHard),
        (FinishStatus::ErrorFatal, OpStatus::ErrorFatal),
        (FinishStatus::NoSecrets, OpStatus::NoSecrets),
    ];

    /// The status that another executor has reported. One that no finished agent can have is an error.
    pub fn of(status: OpStatus) -> FinishStatus {
        FinishStatus::STATUSES
            .iter()
            .find(|(_, known)| *known == status)
            .map_or(FinishStatus::Error, |(own, _)| *own)
    }

    fn op_status(self) -> OpStatus {
        FinishStatus::STATUSES
            .iter()
            .find(|(own, _)| *own == self)
            .map_or(OpStatus::Error, |(_, status)| *status)
    }
}

/// A result for the history.
#[derive(Debug, Clone)]
pub struct Report {
    pub operation: Operation,
    pub call_id: i32,
    /// `None` while it runs.
    pub finish: Option<Finish>,
    pub timed_out: bool,
    /// Cancelled explicitly or because the resource is changing; neither a success nor a failure.
    pub cancelled: bool,
    /// When the result last changed, in seconds since the epoch.
    pub last_rc_change_s: i64,
    pub exec_ms: u64,
    pub queue_ms: u64,
}

impl Report {
    /// An operation that has begun.
    pub fn pending(operation: Operation, call_id: i32, wall_s: i64) -> Report {
        Report {
            operation,
            call_id,
            finish: None,
            timed_out: false,
            cancelled: false,
            last_rc_change_s: wall_s,
            exec_ms: 0,
            queue_ms: 0,
        }
    }

    /// The result of an operation that ran no agent.
    pub fn ended(operation: Operation, call_id: i32, wall_s: i64, finish: Finish) -> Report {
        Report { finish: Some(finish), ..Report::pending(operation, call_id, wall_s) }
    }

    pub fn cancelled(operation: Operation, call_id: i32, wall_s: i64) -> Report {
        Report {
            cancelled: true,
            ..Report::ended(operation, call_id, wall_s, Finish::new(FinishStatus::Done, 0, ""))
        }
    }

    /// The status, exit status and exit reason for the history; `None` while the operation runs.
    pub fn outcome(&self) -> Option<(OpStatus, i32, String)> {
        let (finish, Operation { agent, timeout_ms, .. }) = (self.finish.as_ref()?, &self.operation);
        Some(match self.timed_out {
            // A connection knows what it was waiting for.
            true if agent.is_remote_connection() => (OpStatus::Timeout, 1, finish.exit_reason.clone()),
            true => {
                let kind = if agent.class == "stonith" { "Fence" } else { "Resource" };
                let timeout =
                    cib_model::text::readable_interval(u32::try_from(*timeout_ms).unwrap_or(u32::MAX));
                (OpStatus::Timeout, 1, format!("{kind} agent did not complete within {timeout}"))
            }
            false if self.cancelled => (OpStatus::Cancelled, finish.rc, finish.exit_reason.clone()),
            false => (finish.status.op_status(), finish.rc, finish.exit_reason.clone()),
        })
    }
}

#[cfg(test)]
mod tests {
    use xml::Document;

    use super::*;

    #[test]
    fn parameters_with_odd_names_arrive() {
        let order = Document::parse(
            "<rsc_op operation='start' transition-key='1:2:0:u'><primitive id='r' class='ocf' type='Dummy'/>\
             <attributes CRM_meta_op_target_rc='7' CRM_meta_timeout='5000' fake='a'><param name='my option' value='x'/></attributes></rsc_op>",
        );
        let operation = Operation::read(order.unwrap().root_element()).unwrap();
        assert_eq!(operation.timeout_ms, 5_000);
        assert!(operation.parameters.iter().all(|(name, _)| name != "CRM_meta_op_target_rc"));
        assert_eq!(operation.parameters.last(), Some(&("my option".to_string(), "x".to_string())));
    }
}
