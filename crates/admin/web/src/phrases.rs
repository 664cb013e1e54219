//! States, constraints and events as text in the viewer's language.

use base::{FenceAction, Role};
use event_log::history::duration;
use event_log::{ChangeAction, ChangedElement};
use snapshot::health::{Level, Verdict};
use snapshot::{
    Change, Collection, Constraint, Event, EventKind, Failure, Kind, Member, NodeState, Resource, State,
};

use crate::Language;
use crate::language::say;
use crate::translate::Translate;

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

    /// For SVG. In HTML, the style sheet adds the symbol.
    pub fn symbol(self) -> &'static str {
        match self {
            Tone::Good => "●",
            Tone::Quiet => "○",
            Tone::Busy => "◐",
            Tone::Warn => "▲",
            Tone::Bad => "■",
        }
    }
}

pub fn resource_state(l: Language, state: State) -> (Tone, &'static str) {
    match state {
        State::Running => (Tone::Good, l.say("Started", "Iniciado")),
        State::Starting => (Tone::Busy, l.say("Starting", "Iniciando")),
        State::Stopping => (Tone::Busy, l.say("Stopping", "Deteniendo")),
        State::Promoting => (Tone::Busy, l.say("Promoting", "Promoviendo")),
        State::Demoting => (Tone::Busy, l.say("Demoting", "Degradando")),
        State::Migrating => (Tone::Busy, l.say("Migrating", "Migrando")),
        State::Disabled => (Tone::Quiet, l.say("Disabled", "Deshabilitado")),
        State::Stopped => (Tone::Bad, l.say("Stopped", "Detenido")),
        State::Failed => (Tone::Bad, l.say("Failed", "Con fallo")),
        State::Unknown => (Tone::Bad, l.say("State unknown", "Estado desconocido")),
        State::Blocked => (Tone::Bad, l.say("Blocked", "Bloqueado")),
    }
}

/// The state of a resource. That of a group or clone is its worst member's, so others may still be running.
pub fn overall_state(l: Language, resource: &Resource) -> (Tone, &'static str) {
    match (resource.state, resource.members.is_empty() || resource.places.is_empty()) {
        (State::Disabled, false) => (Tone::Quiet, l.say("Partly disabled", "Deshabilitado en parte")),
        (State::Stopped, false) => (Tone::Bad, l.say("Partly stopped", "Detenido en parte")),
        (State::Running, _) if !resource.unclean_places.is_empty() => {
            (Tone::Warn, l.say("Partly unknown", "Desconocido en parte"))
        }
        (State::Running, _) if resource.health > Some(Level::Ok) => {
            impairment(l, resource, resource.health.unwrap_or_default())
        }
        (state, _) => resource_state(l, state),
    }
}

/// What is wrong with a resource that runs and has this level. It is called down only if it is known not to serve.
pub fn impairment(l: Language, resource: &Resource, level: Level) -> (Tone, &'static str) {
    match resource.verdict.filter(|_| level == Level::Down) {
        Some(Verdict::Unverified) => (Tone::Bad, l.say("Unverified", "Sin verificar")),
        Some(Verdict::NotKnown) => resource_state(l, State::Unknown),
        Some(Verdict::Serving) => (Tone::Bad, l.say("Impaired", "Con fallos")),
        _ => health(l, level),
    }
}

pub fn health(l: Language, level: Level) -> (Tone, &'static str) {
    match level {
        Level::Stopped => (Tone::Quiet, l.say("Stopped", "Detenido")),
        Level::Ok => (Tone::Good, l.say("Healthy", "Sano")),
        Level::Degraded => (Tone::Warn, l.say("Degraded", "Degradado")),
        Level::Unknown => (Tone::Warn, l.say("Unknown", "Desconocido")),
        Level::Down => (Tone::Bad, l.say("Down", "Caído")),
    }
}

pub fn node_state(l: Language, state: NodeState) -> (Tone, &'static str) {
    match state {
        NodeState::Online => (Tone::Good, l.say("Online", "En línea")),
        NodeState::Standby => (Tone::Warn, "Standby"),
        NodeState::StandbyOnFail => (Tone::Warn, "Standby (on-fail)"),
        NodeState::Maintenance => (Tone::Warn, l.say("Maintenance", "Mantenimiento")),
        NodeState::Pending => (Tone::Busy, l.say("Pending", "Pendiente")),
        NodeState::Leaving => (Tone::Busy, l.say("Shutting down", "Deteniéndose")),
        NodeState::Offline => (Tone::Bad, l.say("Offline", "Fuera de línea")),
        NodeState::Lost => (Tone::Bad, l.say("Unclean, not fenced", "Unclean, sin fencing")),
    }
}

/// The name of a promotable clone's role; `None` for `Started`.
pub fn role(l: Language, role: Role) -> Option<&'static str> {
    match role {
        Role::Promoted => Some(l.say("Promoted", "Promovido")),
        Role::Unpromoted => Some(l.say("Unpromoted", "No promovido")),
        _ => None,
    }
}

/// The agent of a primitive, or the kind of any other resource.
pub fn kind(l: Language, resource: &Resource) -> &str {
    match resource.collection {
        Collection::None => &resource.agent,
        Collection::Group => l.say("Group", "Grupo"),
        Collection::Clone => l.say("Clone", "Clon"),
        Collection::Promotable => l.say("Promotable clone", "Clon promocionable"),
        Collection::Bundle => "Bundle",
    }
}

pub fn failure(l: Language, Failure { operation, node, text, .. }: &Failure) -> String {
    say!(l, "{operation} failed on {node}: {text}", "{operation} falló en {node}: {text}")
}

/// The text with an initial capital.
pub fn capitalized(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().into_iter().flat_map(char::to_uppercase).chain(chars).collect()
}

/// A resource in a role.
fn instance(l: Language, Member { id, word }: &Member) -> String {
    match word.to_ascii_lowercase().as_str() {
        "promoted" | "master" => say!(l, "the promoted instance of {id}", "la instancia promovida de {id}"),
        "unpromoted" | "slave" => {
            say!(l, "an unpromoted instance of {id}", "una instancia no promovida de {id}")
        }
        _ => id.clone(),
    }
}

/// The same at the beginning of a sentence. An id keeps its case.
fn subject(l: Language, member: &Member) -> String {
    let text = instance(l, member);
    if text == member.id { text } else { capitalized(&text) }
}

fn action(l: Language, action: &str, id: &str) -> String {
    match action {
        "stop" => say!(l, "stop {id}", "detener {id}"),
        "promote" => say!(l, "promote {id}", "promover {id}"),
        "demote" => say!(l, "demote {id}", "degradar {id}"),
        _ => say!(l, "start {id}", "iniciar {id}"),
    }
}

/// What a constraint does, as a sentence. It does not give the score.
pub fn constraint(l: Language, constraint: &Constraint) -> String {
    let is_mandatory = matches!(constraint.score.trim_start_matches(['-', '+']), "" | "INFINITY");
    let strength = (constraint.is_against(), is_mandatory);
    let order = |steps: String| match constraint.order_kind.as_str() {
        "Optional" => {
            say!(l, "If both happen at the same time: {steps}.", "Si coinciden en el tiempo: {steps}.")
        }
        "Serialize" => say!(l, "Never at the same time: {steps}.", "Nunca a la vez: {steps}."),
        _ => capitalized(&steps) + ".",
    };
    match &constraint.kind {
        Kind::Location { resource, node, rule } => {
            let (id, rule) = (subject(l, resource), rule.as_deref().unwrap_or_default());
            let nodes =
                node.clone().unwrap_or_else(|| say!(l, "nodes where {rule}", "los nodos donde {rule}"));
            match strength {
                (true, true) => say!(l, "{id} never runs on {nodes}.", "{id} nunca se ejecuta en {nodes}."),
                (true, false) => say!(l, "{id} avoids {nodes}.", "{id} evita {nodes}."),
                (false, _) => say!(l, "{id} prefers {nodes}.", "{id} prefiere {nodes}."),
            }
        }
        Kind::Colocation { resource, with } => {
            let (id, other) = (subject(l, resource), instance(l, with));
            match strength {
                (true, true) => {
                    say!(l, "{id} never runs with {other}.", "{id} nunca se ejecuta junto a {other}.")
                }
                (true, false) => {
                    say!(l, "{id} avoids running with {other}.", "{id} evita ejecutarse junto a {other}.")
                }
                (false, true) => say!(l, "{id} runs with {other}.", "{id} se ejecuta junto a {other}."),
                (false, false) => {
                    say!(l, "{id} prefers to run with {other}.", "{id} prefiere ejecutarse junto a {other}.")
                }
            }
        }
        Kind::Order { first, then, .. } => {
            // `then-action` defaults to `first-action`.
            let then = action(l, if then.word.is_empty() { &first.word } else { &then.word }, &then.id);
            let first = action(l, &first.word, &first.id);
            order(say!(l, "{first}, then {then}", "{first} y después {then}"))
        }
        Kind::Ticket { resource, ticket, .. } => {
            let id = subject(l, resource);
            say!(
                l,
                "{id} runs only while ticket {ticket} is granted.",
                "{id} solo se ejecuta mientras el ticket {ticket} está concedido."
            )
        }
        Kind::Sets { of, sets, node, rule, ticket } => {
            let all: Vec<String> = sets.iter().map(|set| set.join(", ")).collect();
            // A location or ticket applies to each resource alike.
            let each = || {
                let all = l.list(&sets.concat());
                Member { id: say!(l, "Each of {all}", "Cada uno de {all}"), word: String::new() }
            };
            let kind = match (of.as_str(), ticket.clone()) {
                ("order", _) => {
                    let all = all.join(l.say("; then ", "; después "));
                    return order(say!(l, "in this order: {all}", "en este orden: {all}"));
                }
                ("colocation", _) => {
                    let all = all.join("; ");
                    return match constraint.is_against() {
                        true => say!(l, "On different nodes: {all}.", "En nodos distintos: {all}."),
                        false => say!(l, "On the same node: {all}.", "En el mismo nodo: {all}."),
                    };
                }
                (_, Some(ticket)) => Kind::Ticket { resource: each(), ticket, loss_policy: String::new() },
                (_, None) => Kind::Location { resource: each(), node: node.clone(), rule: rule.clone() },
            };
            self::constraint(l, &Constraint { kind, ..constraint.clone() })
        }
    }
}

/// An event as a sentence.
pub fn event(l: Language, event: &Event) -> String {
    let node = &event.node;
    let failure = event
        .failure
        .as_deref()
        .map(|text| if text.is_empty() { String::new() } else { format!(": {text}") });
    match &event.what {
        EventKind::Operation { resource: id, operation, away_ms, .. } => match failure {
            Some(why) if matches!(operation.as_str(), "monitor" | "asyncmon") => {
                say!(l, "{id} failed on {node}{why}.", "{id} falló en {node}{why}.")
            }
            Some(why) => say!(
                l,
                "The {operation} operation of {id} failed on {node}{why}.",
                "La operación {operation} de {id} falló en {node}{why}."
            ),
            None => {
                let downtime = away_ms.map(|ms| duration(ms.unsigned_abs()));
                let downtime = downtime.map(|time| match operation.as_str() {
                    "promote" => say!(
                        l,
                        " No instance was promoted for {time}.",
                        " No hubo instancia promovida durante {time}."
                    ),
                    _ => say!(l, " It had not been running for {time}.", " Llevaba {time} sin ejecutarse."),
                });
                completed(l, id, operation, node) + &downtime.unwrap_or_default()
            }
        },
        EventKind::Fencing { action, by, is_pending } => {
            let by = by.as_ref().map(|by| say!(l, " by {by}", " por {by}")).unwrap_or_default();
            let name =
                if FenceAction::parse(action) == Some(FenceAction::On) { "Unfencing" } else { "Fencing" };
            match (is_pending, failure) {
                (true, _) => say!(l, "{name} of {node} is in progress.", "{name} de {node} en curso."),
                (_, Some(why)) => {
                    say!(l, "{name} of {node}{by} failed{why}.", "{name} de {node}{by} fallido{why}.")
                }
                _ if FenceAction::parse(action) == Some(FenceAction::On) => {
                    say!(l, "{node} was unfenced{by}.", "Unfencing de {node} completado{by}.")
                }
                _ => say!(
                    l,
                    "{node} was fenced{by} ({action}).",
                    "Fencing de {node} completado{by} ({action})."
                ),
            }
        }
        EventKind::Node { change, noticed_after_ms } => membership(l, node, *change, *noticed_after_ms),
        EventKind::FencingRequest { cause, .. } => {
            let cause = cause.text(l);
            say!(
                l,
                "Fencing of {node} was requested ({cause}).",
                "Se solicitó el fencing de {node} ({cause})."
            )
        }
        EventKind::AgentOutput { resource: id, lines, .. } => {
            let text = lines.join(" | ");
            say!(
                l,
                "The agent of {id} on {node} reported: {text}",
                "El agente de {id} en {node} informó: {text}"
            )
        }
        EventKind::Found { resource: id, is_promoted: true } => {
            say!(l, "A probe found {id} promoted on {node}.", "Un sondeo encontró {id} promovido en {node}.")
        }
        EventKind::Found { resource: id, .. } => say!(
            l,
            "A probe found {id} running on {node}.",
            "Un sondeo encontró {id} en ejecución en {node}."
        ),
        EventKind::Connections { address, reset, former: Some(former), .. } => say!(
            l,
            "Connections to {address} that {former} had: {reset} reset by {node}.",
            "Conexiones a {address} que tenía {former}: {reset} cortadas por {node}."
        ),
        EventKind::Connections { address, finished, reset, former: None } => say!(
            l,
            "Connections to {address} on {node}: {finished} finished, {reset} reset.",
            "Conexiones a {address} en {node}: {finished} terminadas, {reset} cortadas."
        ),
        EventKind::Check { resource } => match &event.failure {
            Some(reason) => say!(
                l,
                "{resource} on {node}: the check failed: {reason}.",
                "{resource} en {node}: la comprobación falló: {reason}."
            ),
            None => say!(
                l,
                "{resource} on {node}: the check passes again.",
                "{resource} en {node}: la comprobación vuelve a superarse."
            ),
        },
        EventKind::Attribute { name, to: Some(value), .. } => {
            say!(
                l,
                "Node attribute {name} of {node} was set to {value}.",
                "El atributo {name} del nodo {node} cambió a {value}."
            )
        }
        EventKind::Attribute { name, .. } => {
            say!(
                l,
                "Node attribute {name} of {node} was deleted.",
                "Se eliminó el atributo {name} del nodo {node}."
            )
        }
        EventKind::Quorum { has: true } => say!(l, "Quorum was acquired.", "Se obtuvo el quórum."),
        EventKind::Quorum { has: false } => say!(l, "Quorum was lost.", "Se perdió el quórum."),
        EventKind::Configuration { user, client, main_changes, .. } => {
            let changes = main_changes.iter().map(|stored| change(l, stored)).collect::<Vec<_>>().join(", ");
            say!(
                l,
                "{user} changed the configuration ({client} on {node}): {changes}.",
                "{user} cambió la configuración ({client} en {node}): {changes}."
            )
        }
    }
}

fn completed(l: Language, id: &str, operation: &str, node: &str) -> String {
    match operation {
        "start" => say!(l, "{id} started on {node}.", "{id} se inició en {node}."),
        "stop" => say!(l, "{id} stopped on {node}.", "{id} se detuvo en {node}."),
        "reload" | "reload-agent" => say!(l, "{id} was reloaded on {node}.", "{id} se recargó en {node}."),
        "promote" => say!(l, "{id} was promoted on {node}.", "{id} se promovió en {node}."),
        "demote" => say!(l, "{id} was demoted on {node}.", "{id} se degradó en {node}."),
        "migrate_to" => {
            say!(l, "{id} was live-migrated from {node}.", "{id} se migró en caliente desde {node}.")
        }
        "migrate_from" => say!(l, "{id} was live-migrated to {node}.", "{id} se migró en caliente a {node}."),
        _ => say!(
            l,
            "The {operation} operation of {id} completed on {node}.",
            "La operación {operation} de {id} terminó en {node}."
        ),
    }
}

/// A configuration change in the form in which the event log stores it.
pub fn change(l: Language, stored: &str) -> String {
    use event_log::Change as C;
    let name = |element: &ChangedElement| {
        let term = match element.name.as_str() {
            "primitive" => "recurso",
            "group" => "grupo",
            "clone" | "master" => "clon",
            "op" => "operación",
            "node" => "nodo",
            "rsc_location" => "restricción de ubicación",
            "rsc_colocation" => "restricción de colocación",
            "rsc_order" => "restricción de orden",
            "rsc_ticket" => "restricción de ticket",
            "fencing-level" => "nivel de fencing",
            other => other,
        };
        element.id.as_ref().map_or(term.to_string(), |id| format!("{term} {id}"))
    };
    match C::from_stored(stored) {
        change if l == Language::English => change.to_string(),
        C::Element { element, action: ChangeAction::Created } => format!("se creó {}", name(&element)),
        C::Element { element, action: ChangeAction::Removed } => format!("se eliminó {}", name(&element)),
        C::Element { element, action: ChangeAction::Moved } => format!("se reordenó {}", name(&element)),
        C::Modified { element, attributes } => format!("{}: {attributes}", name(&element)),
        C::Pair { owner, name, value: None } => {
            format!("{}se eliminó {name}", owner.map(|owner| owner + ": ").unwrap_or_default())
        }
        C::More(count) => format!("y {count} más"),
        change @ (C::Pair { .. } | C::Other(_)) => change.to_string(),
    }
}

fn membership(l: Language, node: &str, change: Change, noticed_after_ms: Option<u64>) -> String {
    match change {
        Change::Started => say!(l, "The cluster was started on {node}.", "Se inició el clúster en {node}."),
        Change::Stopped => say!(l, "The cluster was stopped on {node}.", "Se detuvo el clúster en {node}."),
        Change::Joined => say!(l, "{node} joined the cluster.", "{node} se unió al clúster."),
        Change::Left => say!(l, "{node} left the cluster.", "{node} abandonó el clúster."),
        Change::Crashed => say!(
            l,
            "Pacemaker exited unexpectedly on {node}.",
            "Pacemaker terminó inesperadamente en {node}."
        ),
        Change::Stalled => say!(
            l,
            "The other nodes formed a membership without {node}: it stalled, or they restarted.",
            "Los demás nodos formaron una membresía sin {node}: se bloqueó, o ellos se reiniciaron."
        ),
        Change::Lost => match noticed_after_ms.map(duration) {
            Some(after) => say!(
                l,
                "{node} was lost; detected after {after}.",
                "Se perdió {node}; se detectó tras {after}."
            ),
            None => say!(l, "{node} was lost.", "Se perdió {node}."),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(id: &str, word: &str) -> Member {
        Member { id: id.into(), word: word.into() }
    }

    fn text(l: Language, kind: Kind, score: &str) -> String {
        constraint(
            l,
            &Constraint {
                id: "c".into(),
                kind,
                score: score.into(),
                order_kind: String::new(),
                is_left_over: false,
            },
        )
    }

    #[test]
    fn constraints_as_sentences() {
        let location = |node: Option<&str>, score| {
            let kind = Kind::Location {
                resource: member("web", ""),
                node: node.map(str::to_string),
                rule: Some("rack eq b".into()),
            };
            text(Language::English, kind, score)
        };
        assert_eq!(location(Some("n1"), "INFINITY"), "web prefers n1.");
        assert_eq!(location(Some("n1"), "-INFINITY"), "web never runs on n1.");
        assert_eq!(location(Some("n1"), "-50"), "web avoids n1.");
        assert_eq!(location(None, "7"), "web prefers nodes where rack eq b.");
        let with = || Kind::Colocation { resource: member("web", ""), with: member("db", "Promoted") };
        assert_eq!(text(Language::English, with(), "INFINITY"), "web runs with the promoted instance of db.");
        assert_eq!(
            text(Language::Spanish, with(), "INFINITY"),
            "web se ejecuta junto a la instancia promovida de db."
        );
        let order = Kind::Order { first: member("a", "stop"), then: member("b", ""), is_optional: false };
        assert_eq!(text(Language::English, order, ""), "Stop a, then stop b.");
    }
}
