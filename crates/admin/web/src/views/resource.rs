//! The list of resources, and the page of one resource.

use std::sync::Arc;

use maud::{Markup, html};
use scheduler::{Options, schedule_shared};
use simulate::why::{self, Answer};
use snapshot::{Collection, Event, EventKind, Resource, Snapshot};

use super::missing;
use crate::components::{act, event_list, link, pairs, places, remedy, state_of, time};
use crate::phrases;
use crate::translate::Translate;
use crate::{Language, Running, View, Viewer};

/// Instances of a clone whose reasons are shown.
const ANSWERS_MAX: usize = 4;

pub(super) fn list(snapshot: &Snapshot, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let services: Vec<&Resource> = snapshot.resources.iter().filter(|one| !one.is_fence_device).collect();
    html! {
        div.title { h1 { (l.say("Resources", "Recursos")) } (act(viewer, view, "create", &[])) }
        section.panel {
            table {
                thead { tr {
                    th { (l.say("Name", "Nombre")) } th { (l.say("State", "Estado")) } th { (l.say("Runs on", "Funciona en")) }
                    th { (l.say("Agent", "Agente")) }
                } }
                tbody { @for one in &services { (row(l, one, 0)) } }
            }
            @if services.is_empty() { p.soft { (l.say("There is none yet.", "Aún no hay ninguno.")) } }
        }
    }
}

fn row(l: Language, resource: &Resource, depth: usize) -> Markup {
    html! {
        tr {
            th scope="row" class={ "in" (depth.min(3)) } { (link(&View::Resource(resource.id.clone()), &resource.id)) }
            td { (state_of(l, resource)) @if !resource.is_managed { " " small { (l.say("not managed", "no gestionado")) } } }
            td {
                (places(l, &resource.places))
                @if let Some(reason) = resource.reason.as_ref().filter(|_| resource.members.is_empty()) { p { small { (reason.kind.text(l)) } } }
            }
            td.soft { (kind(l, resource)) }
        }
        @for member in &resource.members { (row(l, member, depth + 1)) }
    }
}

fn kind(l: Language, resource: &Resource) -> String {
    match resource.collection {
        Collection::None => resource.agent.clone(),
        Collection::Group => l.say("group", "grupo").to_string(),
        Collection::Clone => l.say("clone", "clon").to_string(),
        Collection::Promotable => l.say("promotable clone", "clon promovible").to_string(),
        Collection::Bundle => l.say("bundle", "paquete de contenedores").to_string(),
    }
}

pub(super) fn one(running: &Running, id: &str, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let snapshot = &running.snapshot;
    let Some(resource) = snapshot.resource(id) else { return missing(viewer, id, &View::Resources) };
    let around = snapshot.resources.iter().find(|top| top.id != id && contains(top, id));
    let events = events(snapshot, resource);
    let rules: Vec<_> = snapshot.constraints.iter().filter(|rule| rule.concerns(id)).collect();
    html! {
        div.title {
            h1 { (resource.id) } (state_of(l, resource))
            @if !resource.is_managed { span.pill.warn { (l.say("not managed", "no gestionado")) } }
        }
        p.soft {
            (kind(l, resource))
            @if let Some(around) = around { " · " (l.say("in", "en")) " " (link(&View::Resource(around.id.clone()), &around.id)) }
            @if !resource.description.is_empty() { " · " (resource.description) }
        }
        div.acts { (actions(resource, around, view, viewer)) }
        div.columns {
            section.panel {
                dl {
                    dt { (l.say("Runs on", "Funciona en")) } dd { (places(l, &resource.places)) (since(viewer, resource, &events)) }
                    @for failure in &resource.failures {
                        dt { (l.say("Failed", "Falló")) }
                        dd.bad {
                            (failure.text) " (" (failure.operation) ", " (failure.node) ")"
                            @if let Some(at_s) = failure.at_s { ", " (time(viewer, at_s)) }
                            @if let Some(until_s) = failure.until_s { "; " (l.say("forgotten at ", "se olvida a las ")) (time(viewer, until_s)) }
                        }
                    }
                }
                (why(running, resource, viewer))
                @if !resource.members.is_empty() {
                    h2.sub { (l.say("Members", "Miembros")) }
                    ul.rows { @for member in &resource.members { li { (link(&View::Resource(member.id.clone()), &member.id)) (state_of(l, member)) } } }
                }
                @if !rules.is_empty() {
                    h2.sub { (l.say("Rules", "Reglas")) }
                    ul.rows { @for rule in rules { li { span { (phrases::constraint(l, rule)) } (act(viewer, view, "rule-delete", &[("constraint", &rule.id)])) } } }
                }
            }
            section.panel {
                (pairs(l.say("Settings", "Ajustes"), &resource.options))
                (pairs(l.say("Meta attributes", "Metaatributos"), &resource.meta))
                (pairs(l.say("Utilization", "Utilización"), &resource.utilization))
                @if !resource.operations.is_empty() {
                    h2.sub { (l.say("Operations", "Operaciones")) }
                    dl { @for one in &resource.operations {
                        dt { (one.name) }
                        dd {
                            @let is_repeated = !matches!(one.interval.as_str(), "" | "0" | "0s");
                            @if is_repeated { (l.say("every ", "cada ")) (one.interval) }
                            @if is_repeated && !one.timeout.is_empty() { ", " }
                            @if !is_repeated || !one.timeout.is_empty() { (l.say("within ", "en ")) (or_dash(&one.timeout)) }
                        }
                    } }
                }
            }
        }
        section.panel { h2 { (l.say("History", "Historial")) } (event_list(viewer, &events)) }
    }
}

fn or_dash(text: &str) -> &str {
    if text.is_empty() { "–" } else { text }
}

fn contains(top: &Resource, id: &str) -> bool {
    top.members.iter().any(|member| member.id == id || contains(member, id))
}

/// The events of a resource and its members. Clone instances have a numeric suffix in the history.
fn events<'a>(snapshot: &'a Snapshot, resource: &Resource) -> Vec<&'a Event> {
    let is_own = |name: &str| {
        let plain = name.split(':').next().unwrap_or_default();
        resource.id == plain || contains(resource, plain)
    };
    let fits =
        |event: &&Event| matches!(&event.what, EventKind::Operation { resource, .. } if is_own(resource));
    snapshot.events.iter().filter(fits).collect()
}

fn since(viewer: &Viewer, resource: &Resource, events: &[&Event]) -> Markup {
    let [place] = resource.places.as_slice() else { return html! {} };
    let is_start = |event: &&&Event| {
        event.node == place.node
            && event.failure.is_none()
            && matches!(&event.what, EventKind::Operation { operation, .. } if operation == "start" || operation == "migrate_from")
    };
    let l = viewer.language;
    html! {
        @if let Some(start) = events.iter().find(is_start) { ", " (l.say("since", "desde")) " " (time(viewer, start.at_s)) }
    }
}

fn actions(resource: &Resource, around: Option<&Resource>, view: &View, viewer: &Viewer) -> Markup {
    let id = resource.id.as_str();
    let act = |name: &str| act(viewer, view, name, &[("resource", id)]);
    if resource.is_fence_device {
        return html! {
            (act("device-update")) (act(if resource.is_disabled { "enable" } else { "disable" })) (act("cleanup"))
            (act("refresh")) (act("meta")) (act("device-delete"))
        };
    }
    let is_primitive = resource.collection == Collection::None;
    let is_cloned = matches!(resource.collection, Collection::Clone | Collection::Promotable);
    html! {
        @if resource.is_disabled { (act("enable")) } @else { (act("move")) (act("disable")) (act("restart")) }
        @if is_primitive { (act("update")) }
        @if !resource.failures.is_empty() { (act("cleanup")) }
        details.more {
            summary.a { (viewer.language.say("More", "Más")) }
            div.acts {
                (act("ban")) (act("clear")) (act("prefer")) (act("avoid")) (act("together")) (act("after"))
                (act("location-rule")) (act("ticket")) (act("meta")) @if is_primitive { (act("demand")) } (act("refresh"))
                (act(if resource.is_managed { "unmanage" } else { "manage" }))
                @if is_cloned { (act("unclone")) } @else if around.is_none() { (act("clone")) (act("promotable")) }
                @match around {
                    Some(group) if group.collection == Collection::Group =>
                        (crate::components::act(viewer, view, "ungroup", &[("resource", id), ("group", &group.id)])),
                    None if is_primitive => (act("group")),
                    _ => {}
                }
                (act("delete"))
            }
        }
    }
}

/// The scheduler's reasons for the resource's placement.
fn why(running: &Running, resource: &Resource, viewer: &Viewer) -> Markup {
    let options = Options { now_s: viewer.now_s, zone: viewer.zone, trail: true, ..Options::default() };
    let decision = schedule_shared(Arc::clone(&running.cib), &options).ok();
    let answers = decision.and_then(|decision| why::explain(&decision, &resource.id)).unwrap_or_default();
    html! { @for answer in answers.iter().take(ANSWERS_MAX) { (answered(viewer.language, &running.snapshot, answer)) } }
}

/// A reason as text. A constraint is described rather than named by its id.
fn cause(l: Language, snapshot: &Snapshot, reason: &why::Reason) -> String {
    // Other reasons say more than the constraint does, such as that a move left it or that the primary is stopped.
    let is_the_rule = reason.remedy == Some(status::Remedy::ShowConstraints);
    match snapshot.constraints.iter().find(|rule| is_the_rule && rule.id == reason.cause) {
        Some(rule) => phrases::constraint(l, rule).trim_end_matches('.').to_string(),
        None => reason.kind.text(l),
    }
}

fn answered(l: Language, snapshot: &Snapshot, answer: &Answer) -> Markup {
    html! {
        div.why {
            h2.sub {
                @match &answer.wanted_on {
                    Some(node) => { (l.say("Why on ", "Por qué en ")) (node) }
                    None => (l.say("Why nowhere", "Por qué en ningún sitio")),
                }
                @if answer.resource.contains(':') { " (" (answer.resource) ")" }
            }
            ul {
                @for reason in &answer.reasons {
                    li { (reason.kind.text(l)) @if let Some(fix) = &reason.remedy { " " (remedy(l, fix)) } }
                }
                @for place in &answer.nodes {
                    // The default score of zero explains nothing.
                    @let steps: Vec<_> = place.steps.iter().filter(|step| step.from != step.to && step.reason.kind != why::ReasonKind::DefaultScore).collect();
                    li {
                        strong { (place.node) } ": "
                        @if let Some(reason) = &place.unusable { (reason.kind.text(l)) }
                        @else if steps.is_empty() { (if place.chosen { l.say("as good as any", "tan bueno como cualquiera") } else { l.say("it could run there as well", "también podría funcionar allí") }) }
                        @for (at, step) in steps.iter().enumerate() {
                            @if at > 0 || place.unusable.is_some() { "; " }
                            (cause(l, snapshot, &step.reason))
                            @if step.to == Some(-base::INFINITY) { " (" (l.say("never there", "nunca allí")) ")" }
                        }
                    }
                }
            }
        }
    }
}
