//! Incidents in Spanish. The scheduler's and the agents' own words stay in English.

use event_log::decision::{Action, Verb};
use event_log::incident::{Failure, Fencing};

use super::Translate;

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
