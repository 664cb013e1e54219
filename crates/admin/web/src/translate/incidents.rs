//! Incidents in Spanish. The scheduler's and the agents' own words stay in English.

use std::collections::BTreeSet;

use event_log::decision::{Action, Verb};
use event_log::history::{Outage, duration};
use event_log::incident::{Bound, Failure, FenceCause, Fencing, Incident, State, Trigger, Wait};

use super::Translate;
use crate::{Language, phrases};

/// The most resources that one sentence names.
const NAMED_MAX: usize = 5;

impl Translate for Trigger {
    fn spanish(&self) -> String {
        match self {
            Self::NodeLost { nodes, quorum_lost: true } => {
                format!("esta partición perdió el contacto con {} y el quórum", nodes.join(", "))
            }
            Self::NodeLost { nodes, .. } => match nodes.as_slice() {
                [node] => format!("se perdió el nodo {node}"),
                _ => format!("se perdieron los nodos {}", nodes.join(", ")),
            },
            Self::QuorumLost => "esta partición perdió el quórum".into(),
            Self::NodeStalled { node } => format!("los demás nodos formaron una membresía sin {node}"),
            Self::PacemakerCrashed { node } => format!("Pacemaker terminó inesperadamente en {node}"),
            Self::ClusterInterrupted { node } => {
                format!(
                    "el nodo {node} se apagó o reinició de forma abrupta y después no encontró el clúster en marcha"
                )
            }
            Self::OperationFailed { resource, operation, node, reason } => {
                format!("la operación {operation} de {resource} falló en {node}: {reason}")
            }
            Self::Fencing { node, cause } => {
                format!("se solicitó el fencing de {node} ({})", cause.spanish())
            }
            Self::AttributeChanged { node, name, to: Some(value), .. } => {
                format!("el atributo {name} del nodo {node} cambió a {value}")
            }
            Self::AttributeChanged { node, name, .. } => {
                format!("se eliminó el atributo {name} del nodo {node}")
            }
            Self::ConfigurationChanged { user, node, changes } => {
                let changes: Vec<_> =
                    changes.iter().map(|one| phrases::change(Language::Spanish, one)).collect();
                format!("{user} cambió la configuración en {node}: {}", changes.join(", "))
            }
            Self::Unknown => {
                "se detuvieron recursos por un motivo que no consta en el registro de eventos".into()
            }
        }
    }
}

impl Translate for FenceCause {
    fn spanish(&self) -> String {
        match self {
            Self::Scheduler { reason } => format!("motivo: {reason}"),
            Self::Request { client, origin, user: Some(user) } => {
                format!("a petición del usuario {user} en {origin}, cliente {client}")
            }
            Self::Request { client, origin, user: None } => format!("a petición de {client} en {origin}"),
            Self::Unknown => "motivo no registrado".into(),
        }
    }
}

impl Translate for Wait {
    fn spanish(&self) -> String {
        match self {
            Self::Fencing { node } => format!("a la espera del fencing de {node}"),
            Self::Quorum => "a la espera del quórum".into(),
            Self::Restart { node } => format!("a la espera de Pacemaker en {node}"),
            Self::Stop { resource, node } => format!("no se ha confirmado la parada de {resource} en {node}"),
        }
    }
}

impl Translate for Failure {
    fn spanish(&self) -> String {
        format!("{} de {} falló en {}: {}", self.operation, self.resource, self.node, self.reason)
    }
}

impl Translate for Fencing {
    fn spanish(&self) -> String {
        let (node, cause) = (&self.node, self.cause.spanish());
        let text = match &self.fenced_by {
            Some(by) => format!("fencing de {node} completado por {by} ({cause})"),
            None => format!("se solicitó el fencing de {node} ({cause})"),
        };
        match &self.last_failure {
            Some(last) => format!("{text}; intentos fallidos: {}, el último: {last}", self.failed_attempts),
            None => text,
        }
    }
}

impl Translate for Action {
    fn spanish(&self) -> String {
        let verb = match self.verb {
            Verb::Fence => "hacer fencing de",
            Verb::Start => "iniciar",
            Verb::Stop => "detener",
            Verb::Restart => "reiniciar",
            Verb::Recover => "recuperar",
            Verb::Move => "mover",
            Verb::Promote => "promover",
            Verb::Demote => "degradar",
        };
        let place = match (&self.from, &self.to) {
            (Some(from), Some(to)) if from != to => format!(" de {from} a {to}"),
            (Some(node), _) | (_, Some(node)) => format!(" en {node}"),
            (None, None) => String::new(),
        };
        let reason = self.reason.as_ref().map(|reason| format!(" (motivo: {reason})")).unwrap_or_default();
        let blocked = if self.is_blocked { "; la acción está bloqueada" } else { "" };
        format!("{verb} {}{place}{reason}{blocked}", self.subject)
    }
}

/// [`Incident::outcome`] in the viewer's language.
pub(crate) fn outcome(language: Language, incident: &Incident, now_ms: i64) -> String {
    if language == Language::English {
        return incident.outcome(now_ms);
    }
    let named = |title: &str, select: &dyn Fn(&Outage) -> bool| {
        let all: BTreeSet<&str> =
            incident.outages.iter().filter(|one| select(one)).map(|one| &*one.resource).collect();
        let names = all.iter().copied().take(NAMED_MAX).collect::<Vec<_>>().join(", ");
        match all.len() {
            0 => None,
            1..=NAMED_MAX => Some(format!("{title}: {names}")),
            count => Some(format!("{title}: {names} y {} más", count - NAMED_MAX)),
        }
    };
    let mut parts = Vec::new();
    for Fencing { node, fenced_by, last_failure, .. } in &incident.fencing {
        if fenced_by.is_some() {
            parts.push(format!("fencing de {node} completado"));
        } else if let Some(failure) = last_failure {
            parts.push(format!("el fencing de {node} falló: {failure}"));
        }
    }
    parts.extend(incident.waits.iter().take(NAMED_MAX).map(Wait::spanish));
    parts.extend(incident.further_problems().take(NAMED_MAX).map(Translate::spanish));
    let had_no_quorum = incident.had_no_quorum();
    if incident.state == State::Resolved && had_no_quorum {
        parts.push("ha vuelto el quórum".into());
    }
    match incident.state {
        State::Open => {
            parts.extend(named("sin servicio", &|one| one.is_ongoing() && !one.is_promotion));
            parts.extend(named("sin instancia promovida", &|one| one.is_ongoing() && one.is_promotion));
            parts.extend(named("sin gestionar, por lo que no habrá recuperación", &|one| {
                incident.unmanaged.contains(&one.resource)
            }));
            if !incident.withdrawn_nodes.is_empty() {
                parts.push(format!("en standby o mantenimiento: {}", incident.withdrawn_nodes.join(", ")));
            }
            for node in incident.unfenced_nodes() {
                parts.push(format!("no se hizo fencing de {node}, que aún puede ejecutar servicios"));
            }
        }
        State::Unobserved => {
            let observer = incident.observer.as_deref().unwrap_or("este nodo");
            parts.push(format!("{observer} estaba caído o aislado y no observó el resultado"));
        }
        State::Resolved
            if incident.outages.is_empty() && (had_no_quorum || !incident.unobserved.is_empty()) => {}
        State::Resolved if incident.outages.is_empty() => parts.push(match &incident.concurrent_outage {
            Some(id) => format!("el incidente {id} registra una interrupción durante este periodo"),
            None => "no se observó inactividad".into(),
        }),
        State::Resolved => {
            let title = format!("recuperación en {} como máximo", duration(incident.recovery_ms(now_ms)));
            parts.extend(named(&title, &|one| incident.recovery(one).is_some_and(|it| it != Bound::AtLeast)));
            parts
                .extend(named("de nuevo en servicio", &|one| incident.recovery(one) == Some(Bound::AtLeast)));
            parts.extend(named("aún en ejecución", &|one| one.is_unobserved && one.to_node.is_some()));
            parts.extend(named("inactividad desconocida", &|one| one.is_unobserved && one.to_node.is_none()));
            parts.extend(named("detenidos a propósito", &|one| one.to_node.is_none() && !one.is_unobserved));
            parts.extend(named("de nuevo sin servicio al terminar este incidente", &|one| {
                incident.is_down_again(one)
            }));
        }
    }
    if let Some(id) = incident.concurrent_outage.as_ref().filter(|_| !incident.outages.is_empty()) {
        parts.push(format!("el incidente {id} registra otra interrupción"));
    }
    if incident.state == State::Resolved && !incident.absent_nodes.is_empty() {
        parts.push(format!("aún fuera del clúster: {}", incident.absent_nodes.join(", ")));
    }
    if incident.state == State::Resolved && !incident.unobserved.is_empty() {
        parts.push(format!(
            "estado de los servicios desconocido durante {}",
            duration(incident.unobserved_ms(now_ms))
        ));
    }
    if parts.is_empty() {
        parts.push("aún no se ha recuperado".into());
    }
    parts.join("; ")
}
