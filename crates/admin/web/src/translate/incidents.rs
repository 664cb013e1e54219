//! Incidents in Spanish. The scheduler's and the agents' own words stay in English.

use event_log::decision::{Action, Verb};

use super::Translate;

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
