//! What has been observed of a fault, as values. [`crate::wording`] has the words for each kind.

use event_log::diagnosis::mark;
use health::Problem;
use simulate::why::ReasonKind;

use crate::{Absence, Failure};

/// One `Cause` line of a block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Observation {
    /// `words` are those of the agent.
    Failure {
        resource: String,
        node: String,
        operation: String,
        words: String,
    },
    /// The detail of a problem, such as the words of a check.
    Detail {
        node: Option<String>,
        words: String,
    },
    /// A failed check that bans an address.
    Check(Box<Problem>),
    Absence {
        node: String,
        absence: Absence,
    },
    /// This partition has no network, so it cannot tell whether an address is served.
    CutOff {
        node: String,
    },
    /// The services that may run in another partition.
    NotKnown(base::Text),
    /// `words` are those of the fence device.
    FencingFailure {
        node: String,
        words: String,
    },
    /// How far a fencing has got. Unless the cluster withholds it, that changes without an event, so alerts omit it.
    FencingProgress {
        progress: base::Text,
        is_withheld: bool,
    },
    Standby {
        node: String,
    },
    /// A node in standby that could run a service, or an instance of it.
    Spare {
        resource: String,
        node: String,
        is_instance: bool,
        /// A rolling run has drained the node, which may be half updated.
        is_in_run: bool,
    },
    Scheduler(ReasonKind),
    /// A further finding of a block, with its cause.
    Finding {
        summary: base::Text,
        cause: Option<Box<Observation>>,
    },
}

impl Observation {
    pub(crate) fn of_failure(resource: &str, failure: &Failure) -> Observation {
        let (operation, words) = match &failure.start_failure {
            Some(words) => ("start", words),
            None => (failure.operation.as_str(), &failure.text),
        };
        Observation::Failure {
            resource: resource.into(),
            node: failure.node.clone(),
            operation: operation.into(),
            words: event_log::one_line(words),
        }
    }

    /// What an agent, a check or a fence device has reported, and on or about which node.
    pub(crate) fn quotation(&self) -> Option<(Option<&String>, &String)> {
        match self {
            Observation::Failure { node, words, .. } | Observation::FencingFailure { node, words } => {
                Some((Some(node), words))
            }
            Observation::Detail { node, words } => Some((node.as_ref(), words)),
            Observation::Check(check) => Some((check.node.as_ref(), check.detail.as_ref()?)),
            Observation::Finding { cause, .. } => cause.as_ref()?.quotation(),
            _ => None,
        }
    }

    /// Whether it may no longer hold by the time that an alert is read, although nothing has happened that sends another.
    pub(crate) fn is_fleeting(&self) -> bool {
        matches!(self, Observation::FencingProgress { is_withheld: false, .. })
    }

    /// Tells it from other observations; `None` if it only describes a problem, which has a mark of its own.
    pub(crate) fn mark(&self) -> Option<String> {
        Some(match self {
            // After a cleanup, a start that fails for another reason may need another repair.
            Observation::Failure { resource, node, operation, words } => {
                mark(&(operation, resource, node, (operation == "start").then_some(words)))
            }
            Observation::Absence { node, absence: Absence::Fenced { .. } } => mark(&("fenced", node)),
            Observation::FencingFailure { node, .. } => mark(&("fencing-failure", node)),
            Observation::CutOff { node } => mark(&("cut-off", node)),
            Observation::Spare { resource, node, .. } => mark(&("spare", resource, node)),
            Observation::Finding { cause, .. } => return cause.as_ref()?.mark(),
            _ => return None,
        })
    }
}
