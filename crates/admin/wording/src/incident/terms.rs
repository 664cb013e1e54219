//! The words for the parts of an incident.

use base::{Text, text};
use event_log::history::{Availability, Failover, downtimes_ms, duration};
use event_log::incident::{Bound, Failure, Fencing, Trigger, Wait};
use event_log::{Change, attribute_change};

use crate::Describe;

impl Describe for Trigger {
    fn describe(&self) -> Text {
        match self {
            Trigger::NodeLost { nodes, quorum_lost } => match nodes.join(", ") {
                names if *quorum_lost => text!(
                    "this partition lost contact with {names} and lost quorum",
                    "esta partición perdió el contacto con {names} y el quórum"
                ),
                name if nodes.len() == 1 => text!("node {name} was lost", "se perdió el nodo {name}"),
                names => text!("nodes {names} were lost", "se perdieron los nodos {names}"),
            },
            Trigger::QuorumLost => text!("this partition lost quorum", "esta partición perdió el quórum"),
            Trigger::NodeStalled { node } => text!(
                "the other nodes formed a membership without {node}",
                "los demás nodos formaron una membresía sin {node}"
            ),
            Trigger::PacemakerCrashed { node } => text!(
                "Pacemaker exited unexpectedly on {node}",
                "Pacemaker terminó inesperadamente en {node}"
            ),
            Trigger::ClusterInterrupted { node } => text!(
                "{node} lost power or was reset, and found no running cluster afterwards",
                "el nodo {node} se apagó o reinició de forma abrupta y después no encontró el clúster en marcha"
            ),
            Trigger::OperationFailed { resource, operation, node, reason } => text!(
                "{operation} of {resource} failed on {node}: {reason}",
                "la operación {operation} de {resource} falló en {node}: {reason}"
            ),
            Trigger::Fencing { node, cause } => text!(
                "fencing of {node} was requested ({cause})",
                "se solicitó el fencing de {node} ({cause:#})"
            ),
            Trigger::AttributeChanged { node, name, from, to } => {
                let change = attribute_change(node, name, from.as_deref(), to.as_deref());
                let value = to.as_deref().unwrap_or("indefinido");
                text!("{change}", "el atributo {name} del nodo {node} cambió a {value}")
            }
            Trigger::ConfigurationChanged { user, node, changes } => {
                let changes: Vec<_> = changes.iter().map(|it| Change::from_stored(it).to_string()).collect();
                let changes = changes.join(", ");
                text!(
                    "{user} on {node} changed the configuration: {changes}",
                    "{user} cambió la configuración en {node}: {changes}"
                )
            }
            Trigger::Unknown => text!(
                "resources were stopped for a reason that the event log does not record",
                "se detuvieron recursos por un motivo que no consta en el registro de eventos"
            ),
        }
    }
}

impl Describe for Wait {
    fn describe(&self) -> Text {
        match self {
            Wait::Fencing { node } => {
                text!("waiting for the fencing of {node}", "a la espera del fencing de {node}")
            }
            Wait::Quorum => text!("waiting for quorum", "a la espera del quórum"),
            Wait::Restart { node } => {
                text!("waiting for Pacemaker on {node}", "a la espera de Pacemaker en {node}")
            }
            Wait::Stop { resource, node } => text!(
                "{resource} is not confirmed stopped on {node}",
                "no se ha confirmado la parada de {resource} en {node}"
            ),
        }
    }
}

impl Describe for Failure {
    fn describe(&self) -> Text {
        let Failure { resource, operation, node, reason, .. } = self.clone();
        Trigger::OperationFailed { resource, operation, node, reason }.describe()
    }
}

impl Describe for Fencing {
    fn describe(&self) -> Text {
        let Fencing { node, cause, failed_attempts, .. } = self;
        let outcome = match &self.fenced_by {
            Some(by) => text!(
                "{node} was fenced by {by} ({cause})",
                "fencing de {node} completado por {by} ({cause:#})"
            ),
            None => {
                text!("{node} was to be fenced ({cause})", "se solicitó el fencing de {node} ({cause:#})")
            }
        };

        let Some(last) = &self.last_failure else { return outcome };
        text!(
            "{outcome}; failed attempts: {failed_attempts}, the last one: {last}",
            "{outcome:#}; intentos fallidos: {failed_attempts}, el último: {last}"
        )
    }
}

/// A measured downtime, with its relation to the true one.
#[must_use]
pub fn downtime(bound: Bound, time_ms: u64) -> Text {
    let time = duration(time_ms);
    match bound {
        Bound::Exact => time.into(),
        Bound::AtMost => text!("up to {time}", "{time} como máximo"),
        Bound::AtLeast => text!("at least {time}", "al menos {time}"),
    }
}

/// The downtime of a period, including the time for which a failure may have gone unnoticed.
#[must_use]
pub fn total_downtime(figures: &Availability) -> Text {
    let bound = if figures.undetected_ms > 0 || figures.is_doubtful { Bound::AtMost } else { Bound::Exact };
    downtime(bound, figures.down_ms + figures.undetected_ms)
}

/// That of the resource with the most, up to `now_ms`.
#[must_use]
pub fn longest_downtime(failover: &Failover, now_ms: i64) -> Text {
    let longest = downtimes_ms(&failover.outages, now_ms).into_iter().max_by_key(|(_, ms)| *ms);
    let (resource, longest_ms) = longest.unwrap_or_default();
    downtime(failover.bound(resource), longest_ms)
}
