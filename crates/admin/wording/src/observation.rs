//! What has been observed of a fault, and the words for each kind.

use std::fmt;

use base::{Text, text};
use event_log::diagnosis::{Cause, mark};
use health::Problem;
use simulate::why::ReasonKind;

use crate::absence::absent;
use crate::{Absence, Describe, Services, Summary, problem};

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
        words: Text,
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
    NotKnown(Services),
    /// `words` are those of the fence device.
    FencingFailure {
        node: String,
        words: String,
    },
    /// How far a fencing has got. Unless the cluster withholds it, that changes without an event, so alerts omit it.
    FencingProgress {
        progress: Text,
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
        summary: Summary,
        cause: Option<Box<Observation>>,
    },
}

impl Observation {
    /// What an agent, a check or a fence device has reported, and on or about which node.
    fn quotation(&self) -> Option<(Option<&String>, &String)> {
        match self {
            Observation::Failure { node, words, .. } | Observation::FencingFailure { node, words } => {
                Some((Some(node), words))
            }
            Observation::Detail { node, words } => Some((node.as_ref(), &words.english)),
            Observation::Check(check) => Some((check.node.as_ref(), check.detail.as_ref()?)),
            Observation::Finding { cause, .. } => cause.as_ref()?.quotation(),
            _ => None,
        }
    }

    #[must_use]
    pub fn to_cause(&self) -> Cause {
        let (node, words) = self.quotation().unzip();
        Cause { text: self.to_string(), node: node.flatten().cloned(), words: words.cloned() }
    }

    /// Whether it may no longer hold by the time that an alert is read, although nothing has happened that sends another.
    #[must_use]
    pub fn is_fleeting(&self) -> bool {
        matches!(self, Observation::FencingProgress { is_withheld: false, .. })
    }

    /// Tells it from other observations; `None` if it only describes a problem, which has a mark of its own.
    #[must_use]
    pub fn mark(&self) -> Option<String> {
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

impl Describe for Observation {
    /// Only the web UI has the scheduler's reasons in Spanish.
    fn describe(&self) -> Text {
        match self {
            Observation::Failure { resource, node, operation, words } => text!(
                "{operation} of {resource} failed on {node}: {words}",
                "la operación {operation} de {resource} falló en {node}: {words}"
            ),
            Observation::Detail { words, .. } => words.clone(),
            Observation::Check(check) => check.describe(),
            Observation::Absence { node, absence } => absent(node, absence),
            Observation::CutOff { node } => text!(
                "{node} is cut off, and whether another node runs the service is not known from here",
                "{node} está aislado, y desde aquí no se sabe si otro nodo ejecuta el servicio"
            ),
            Observation::NotKnown(names) => problem::not_known(&names.describe()),
            Observation::FencingFailure { words, .. } => {
                text!("the last attempt failed: {words}", "el último intento falló: {words}")
            }
            Observation::FencingProgress { progress, .. } => progress.clone(),
            Observation::Standby { node } => text!("{node} is in standby", "{node} está en standby"),
            Observation::Spare { resource, node, is_instance, is_in_run } => {
                let service = if *is_instance {
                    text!("an instance of {resource}", "una instancia de {resource}")
                } else {
                    resource.into()
                };
                let step = if *is_in_run {
                    text!("see relevo rolling status", "vea relevo rolling status")
                } else {
                    text!(
                        "to end that: relevo drain {node} --undo",
                        "para sacarlo: relevo drain {node} --undo"
                    )
                };
                text!(
                    "{node} could run {service}, but is in standby ({step})",
                    "{node} podría ejecutar {service:#}, pero está en standby ({step:#})"
                )
            }
            Observation::Scheduler(reason) => reason.to_string().into(),
            Observation::Finding { summary, cause: None } => summary.describe(),
            Observation::Finding { summary, cause: Some(cause) } => {
                let cause = cause.describe();
                text!("{summary}: {cause}", "{summary:#}: {cause:#}")
            }
        }
    }
}

impl fmt::Display for Observation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.describe().fmt(f)
    }
}
