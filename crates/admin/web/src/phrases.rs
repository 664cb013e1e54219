//! States, constraints and events as text in the viewer's language.

use snapshot::{Change, Constraint, Event, EventKind, Kind, Member, NodeState, State};

use crate::Language;
use crate::language::say;

/// The colour and symbol of a state. They are always accompanied by text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tone {
    Good,
    Quiet,
    Busy,
    Warn,
    Bad,
}

impl Tone {
    pub fn class(self) -> &'static str {
        match self {
            Tone::Good => "ok",
            Tone::Quiet => "quiet",
            Tone::Busy => "busy",
            Tone::Warn => "warn",
            Tone::Bad => "bad",
        }
    }
}

pub fn resource_state(l: Language, state: State) -> (Tone, &'static str) {
    match state {
        State::Running => (Tone::Good, l.say("running", "en marcha")),
        State::Starting => (Tone::Busy, l.say("starting", "arrancando")),
        State::Stopping => (Tone::Busy, l.say("stopping", "parando")),
        State::Promoting => (Tone::Busy, l.say("being promoted", "promoviéndose")),
        State::Demoting => (Tone::Busy, l.say("being demoted", "degradándose")),
        State::Migrating => (Tone::Busy, l.say("migrating", "migrando")),
        State::Disabled => (Tone::Quiet, l.say("switched off", "apagado")),
        State::Stopped => (Tone::Bad, l.say("down", "caído")),
        State::Failed => (Tone::Bad, l.say("failed", "ha fallado")),
        State::Blocked => (Tone::Bad, l.say("blocked", "bloqueado")),
    }
}

pub fn node_state(l: Language, state: NodeState) -> (Tone, &'static str) {
    match state {
        NodeState::Online => (Tone::Good, l.say("online", "en línea")),
        NodeState::Standby => (Tone::Warn, l.say("standby", "en espera")),
        NodeState::StandbyOnFail => (Tone::Warn, l.say("standby after a failure", "en espera tras un fallo")),
        NodeState::Maintenance => (Tone::Warn, l.say("maintenance", "mantenimiento")),
        NodeState::Pending => (Tone::Busy, l.say("joining", "entrando")),
        NodeState::Leaving => (Tone::Busy, l.say("leaving", "saliendo")),
        NodeState::Offline => (Tone::Bad, l.say("offline", "desconectado")),
        NodeState::Lost => (Tone::Bad, l.say("lost, waits for fencing", "perdido, espera su aislamiento")),
    }
}

/// The name of a promotable clone's role; `None` for `Started`.
pub fn role(l: Language, role: &str) -> Option<&'static str> {
    match role {
        "Promoted" => Some(l.say("promoted", "promovido")),
        "Unpromoted" => Some(l.say("follows", "réplica")),
        _ => None,
    }
}

/// The id with the role or the action before it.
fn with_word(l: Language, member: &Member) -> String {
    let word = match member.word.to_ascii_lowercase().as_str() {
        "" | "started" | "start" => return member.id.clone(),
        "promoted" | "master" => l.say("promoted", "promovido"),
        "unpromoted" | "slave" => l.say("unpromoted", "no promovido"),
        "stop" => l.say("the stop of", "la parada de"),
        "promote" => l.say("the promotion of", "la promoción de"),
        "demote" => l.say("the demotion of", "la degradación de"),
        _ => return format!("{} {}", member.word, member.id),
    };
    format!("{word} {}", member.id)
}

/// The weight of a finite score; empty for an infinite one.
fn weight_text(l: Language, score: &str) -> String {
    match score.trim_start_matches(['-', '+']) {
        "" | "INFINITY" => String::new(),
        number => say!(l, " (weight {number})", " (peso {number})"),
    }
}

/// A constraint as a sentence.
pub fn constraint(l: Language, constraint: &Constraint) -> String {
    let (against, weight) = (constraint.is_against(), weight_text(l, &constraint.score));
    let is_firm = weight.is_empty();
    match &constraint.kind {
        Kind::Location { resource, node: Some(node), .. } => {
            let id = with_word(l, resource);
            match (against, is_firm) {
                (true, true) => say!(l, "{id} never runs on {node}.", "{id} nunca funciona en {node}."),
                (true, false) => say!(l, "{id} avoids {node}{weight}.", "{id} evita {node}{weight}."),
                (false, _) => say!(l, "{id} prefers {node}{weight}.", "{id} prefiere {node}{weight}."),
            }
        }
        Kind::Location { resource, rule, .. } => {
            let (id, rule) = (with_word(l, resource), rule.as_deref().unwrap_or_default());
            match against {
                true => say!(
                    l,
                    "{id} avoids nodes where {rule}{weight}.",
                    "{id} evita los nodos donde {rule}{weight}."
                ),
                false => say!(
                    l,
                    "{id} prefers nodes where {rule}{weight}.",
                    "{id} prefiere los nodos donde {rule}{weight}."
                ),
            }
        }
        Kind::Colocation { resource, with } => {
            let (id, other) = (with_word(l, resource), with_word(l, with));
            match (against, is_firm) {
                (true, true) => {
                    say!(l, "{id} never runs beside {other}.", "{id} nunca funciona junto a {other}.")
                }
                (true, false) => {
                    say!(l, "{id} keeps away from {other}{weight}.", "{id} se aleja de {other}{weight}.")
                }
                (false, true) => {
                    say!(
                        l,
                        "{id} runs only where {other} runs.",
                        "{id} solo funciona donde funciona {other}."
                    )
                }
                (false, false) => say!(
                    l,
                    "{id} likes to run beside {other}{weight}.",
                    "{id} prefiere estar junto a {other}{weight}."
                ),
            }
        }
        Kind::Order { first, then, is_optional } => {
            let (first, then) = (with_word(l, first), with_word(l, then));
            match is_optional {
                true => say!(
                    l,
                    "If both happen at once, {first} comes before {then}.",
                    "Si ocurren a la vez, {first} va antes que {then}."
                ),
                false => say!(l, "First {first}, then {then}.", "Primero {first}, después {then}."),
            }
        }
        Kind::Ticket { resource, ticket, .. } => {
            let id = with_word(l, resource);
            say!(
                l,
                "{id} runs only while the ticket {ticket} is here.",
                "{id} solo funciona mientras el tique {ticket} está aquí."
            )
        }
        Kind::Sets { of, sets, node, rule, ticket } => {
            let all: Vec<String> = sets.iter().map(|set| l.list(set)).collect();
            // A location or ticket applies to each resource alike.
            let each = || {
                let all = l.list(&sets.concat());
                Member { id: say!(l, "Each of {all}", "Cada uno de {all}"), word: String::new() }
            };
            let kind = match (of.as_str(), ticket.clone()) {
                ("order", _) => {
                    let all = all.join(l.say("; then ", "; después "));
                    return say!(l, "In this order: {all}.", "En este orden: {all}.");
                }
                ("colocation", _) => {
                    let all = all.join("; ");
                    return match against {
                        true => say!(
                            l,
                            "On different nodes{weight}: {all}.",
                            "En nodos distintos{weight}: {all}."
                        ),
                        false => {
                            say!(l, "On the same node{weight}: {all}.", "En el mismo nodo{weight}: {all}.")
                        }
                    };
                }
                (_, Some(ticket)) => Kind::Ticket { resource: each(), ticket, loss_policy: String::new() },
                (_, None) => Kind::Location { resource: each(), node: node.clone(), rule: rule.clone() },
            };
            self::constraint(l, &Constraint { kind, ..constraint.clone() })
        }
    }
}

/// An event as a sentence, with its tone.
pub fn event(l: Language, event: &Event) -> (Tone, String) {
    let node = &event.node;
    let why = event.failure.as_deref().filter(|text| !text.is_empty()).map(|text| format!(": {text}"));
    let why = why.unwrap_or_default();
    let is_bad = event.failure.is_some();
    let text = match &event.what {
        EventKind::Operation { resource: id, operation, away_ms, .. } => match (operation.as_str(), is_bad) {
            ("start", false) if away_ms.is_some() => {
                let away =
                    away_ms.and_then(|ms| u64::try_from(ms).ok()).map(event_log::seconds).unwrap_or_default();
                say!(
                    l,
                    "{id} started on {node}. It was away for {away}.",
                    "{id} arrancó en {node}. Faltó durante {away}."
                )
            }
            ("start", false) => say!(l, "{id} started on {node}.", "{id} arrancó en {node}."),
            ("reload" | "reload-agent", false) => say!(
                l,
                "{id} took its new parameters on {node}.",
                "{id} tomó sus nuevos parámetros en {node}."
            ),
            ("stop", false) => say!(l, "{id} stopped on {node}.", "{id} se paró en {node}."),
            ("promote", false) => say!(l, "{id} was promoted on {node}.", "{id} se promovió en {node}."),
            ("demote", false) => say!(l, "{id} was demoted on {node}.", "{id} se degradó en {node}."),
            ("migrate_to", false) => {
                say!(l, "{id} left {node} while running.", "{id} dejó {node} sin pararse.")
            }
            ("migrate_from", false) => {
                say!(l, "{id} came to {node} while running.", "{id} llegó a {node} sin pararse.")
            }
            ("monitor" | "asyncmon", true) => {
                say!(l, "{id} failed on {node}{why}.", "{id} falló en {node}{why}.")
            }
            ("start", true) => {
                say!(l, "{id} did not start on {node}{why}.", "{id} no arrancó en {node}{why}.")
            }
            ("stop", true) => say!(l, "{id} did not stop on {node}{why}.", "{id} no se paró en {node}{why}."),
            (other, true) => {
                say!(l, "{other} of {id} failed on {node}{why}.", "{other} de {id} falló en {node}{why}.")
            }
            (other, false) => say!(l, "{other} of {id} on {node}.", "{other} de {id} en {node}."),
        },
        EventKind::Fencing { by, is_pending, .. } => {
            let by = by.as_ref().map(|by| say!(l, " by {by}", " por {by}")).unwrap_or_default();
            match (is_pending, is_bad) {
                (true, _) => say!(l, "{node} is being fenced.", "{node} se está aislando."),
                (_, true) => {
                    say!(l, "{node} could not be fenced{by}{why}.", "{node} no se pudo aislar{by}{why}.")
                }
                _ => say!(l, "{node} was fenced{by}.", "{node} fue aislado{by}."),
            }
        }
        EventKind::Node { change, noticed_after_ms } => became(l, node, *change, *noticed_after_ms),
        EventKind::Found { resource: id, is_promoted: true } => {
            say!(l, "{id} was found promoted on {node}.", "{id} se encontró promovido en {node}.")
        }
        EventKind::Found { resource: id, .. } => {
            say!(l, "{id} was found running on {node}.", "{id} se encontró en marcha en {node}.")
        }
        EventKind::Attribute { name, to: Some(value), .. } => {
            say!(
                l,
                "The attribute {name} of {node} became {value}.",
                "El atributo {name} de {node} pasó a {value}."
            )
        }
        EventKind::Attribute { name, .. } => {
            say!(l, "The attribute {name} of {node} was deleted.", "Se borró el atributo {name} de {node}.")
        }
        EventKind::Quorum { has: true } => say!(l, "There is quorum.", "Hay quórum."),
        EventKind::Quorum { has: false } => say!(l, "Quorum is lost.", "Se perdió el quórum."),
        EventKind::Configuration { user, changes, .. } => {
            let changes = changes.iter().map(|change| changed(l, change)).collect::<Vec<_>>().join(", ");
            say!(l, "{user} changed on {node}: {changes}.", "{user} cambió en {node}: {changes}.")
        }
    };
    let tone = match (&event.what, is_bad) {
        (_, true)
        | (
            EventKind::Node { change: Change::Lost | Change::Stalled, .. } | EventKind::Quorum { has: false },
            _,
        ) => Tone::Bad,
        (
            EventKind::Fencing { .. }
            | EventKind::Attribute { .. }
            | EventKind::Node { change: Change::Crashed, .. },
            _,
        ) => Tone::Warn,
        _ => Tone::Good,
    };
    (tone, text)
}

/// Replaces the XML element name with which a stored change begins by the UI's term.
fn changed(l: Language, change: &str) -> String {
    let words: Vec<&str> = change.split(' ').collect();
    let [kind, id, end @ ("created" | "removed")] = words[..] else { return change.to_string() };
    let kind = match kind {
        "primitive" => l.say("resource", "recurso"),
        "group" => l.say("group", "grupo"),
        "clone" | "master" => l.say("clone", "clon"),
        "rsc_location" | "rsc_colocation" | "rsc_order" | "rsc_ticket" => l.say("rule", "regla"),
        "node" => l.say("node", "nodo"),
        other => other,
    };
    match end {
        "created" => say!(l, "{kind} {id} created", "{kind} {id}, nuevo"),
        _ => say!(l, "{kind} {id} removed", "{kind} {id}, borrado"),
    }
}

fn became(l: Language, node: &str, change: Change, noticed_after_ms: Option<u64>) -> String {
    match change {
        Change::Started => say!(l, "The cluster was started on {node}.", "El clúster arrancó en {node}."),
        Change::Stopped => say!(l, "The cluster was stopped on {node}.", "El clúster se paró en {node}."),
        Change::Joined => say!(l, "{node} joined.", "{node} se unió."),
        Change::Crashed => say!(
            l,
            "Pacemaker exited unexpectedly on {node}.",
            "Pacemaker terminó inesperadamente en {node}."
        ),
        Change::Left => say!(l, "{node} left.", "{node} se fue."),
        Change::Stalled => say!(
            l,
            "The other nodes formed a ring without {node}: it stalled, or they restarted.",
            "Los demás nodos formaron un anillo sin {node}: se detuvo un momento, o ellos se reiniciaron."
        ),
        Change::Lost => match noticed_after_ms.map(event_log::seconds) {
            Some(after) => {
                say!(l, "{node} was lost; noticed after {after}.", "Se perdió {node}; se notó a los {after}.")
            }
            None => say!(l, "{node} was lost.", "Se perdió {node}."),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn location(node: Option<&str>, rule: Option<&str>, score: &str) -> Constraint {
        let resource = Member { id: "web".into(), word: String::new() };
        let kind =
            Kind::Location { resource, node: node.map(str::to_string), rule: rule.map(str::to_string) };
        Constraint { id: "l".into(), kind, score: score.into(), is_left_over: false }
    }

    #[test]
    fn constraints_as_sentences() {
        let say = |one: Constraint| constraint(Language::English, &one);
        assert_eq!(say(location(Some("n1"), None, "INFINITY")), "web prefers n1.");
        assert_eq!(say(location(Some("n1"), None, "-INFINITY")), "web never runs on n1.");
        assert_eq!(say(location(Some("n1"), None, "-50")), "web avoids n1 (weight 50).");
        assert_eq!(
            say(location(None, Some("rack eq b"), "7")),
            "web prefers nodes where rack eq b (weight 7)."
        );
        let promoted = Member { id: "db".into(), word: "Promoted".into() };
        let with =
            Kind::Colocation { resource: Member { id: "ip".into(), word: String::new() }, with: promoted };
        let together =
            Constraint { id: "c".into(), kind: with, score: "INFINITY".into(), is_left_over: false };
        assert_eq!(constraint(Language::Spanish, &together), "ip solo funciona donde funciona promovido db.");
    }
}
