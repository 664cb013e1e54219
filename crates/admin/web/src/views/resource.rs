//! The page of one resource.

use std::sync::Arc;

use cib_model::secrets::Secrets;
use event_log::history::primitive_id;
use maud::{Html, html};
use scheduler::{Settings, schedule};
use simulate::why::{self, Answer};
use snapshot::{Collection, Event, EventKind, Resource, Snapshot};

use super::{constraints, missing, virtual_ip};
use crate::actions::fencing::{DEVICE_DELETE, DEVICE_TEST, DEVICE_UPDATE};
use crate::actions::fields::RESOURCE;
use crate::actions::resources::{
    ADD_TO_GROUP, AFTER, BAN, BEFORE, CLEANUP, CLEAR, CLONE, DELETE, DISABLE, ENABLE, GROUP, MANAGE,
    MEMBER_DOWN, MEMBER_UP, META, MOVE, OP_ADD, OP_DELETE, OP_UPDATE, OPERATION, PROMOTABLE, REFRESH,
    RESOURCE_UTILIZATION, RESTART, UNCLONE, UNGROUP, UNMANAGE, UPDATE,
};
use crate::advice::fix;
use crate::components::{
    act, act_named, act_on, agent_errors, link, menu, pairs, pill, places, problem, recent_events,
    resource_link, state_in, state_of, time,
};
use crate::graph::{self, Graph, subtree};
use crate::language::say;
use crate::phrases::{self, Tone};
use crate::translate::Translate;
use crate::{Filter, Language, Running, View, Viewer};

/// The most members or instances whose reasons are shown.
const ANSWERS_MAX: usize = 16;
const NEIGHBOURS_MAX: usize = 12;
const EVENTS_MAX: usize = 10;

pub(super) fn render(running: &Running, id: &str, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let snapshot = &running.snapshot;
    let id = cib_model::vip::resource_id(&running.cib, id);
    let Some(resource) = snapshot.resource(id) else {
        return missing(viewer, id, &View::Resources(Filter::default()));
    };
    let all = || snapshot.resources.iter().flat_map(subtree);
    let parent = all().find(|one| one.members.iter().any(|member| member.id == id));
    let own = subtree(resource);
    let is_own = |name: &str| own.iter().any(|one| one.id == primitive_id(name));
    let vip = cib_model::vip::find(&running.cib, id);
    let events = snapshot.events.iter().filter(|event| match &event.what {
        EventKind::Operation { resource, .. } => is_own(resource),
        _ => vip.as_ref().is_some_and(|vip| virtual_ip::is_own_check(vip, event)),
    });
    let events: Vec<&Event> = events.collect();
    // The constraints of its members and ancestors affect it too.
    let related: Vec<&Resource> =
        all().filter(|one| is_own(&one.id) || subtree(one).iter().any(|member| member.id == id)).collect();
    let mut constraints = constraints::of_administrator(running);
    constraints.retain(|one| related.iter().any(|resource| one.concerns(&resource.id)));
    let title = vip.as_ref().filter(|vip| vip.leader.id() == id).map_or(id, |vip| vip.id);
    html! {
        div.title {
            h1 { (title) } (state_in(l, snapshot, resource))
            @if !resource.is_managed { (pill(Tone::Warn, l.say("Unmanaged", "No gestionado"))) }
        }
        p.soft {
            (phrases::kind(l, resource))
            @if let Some(parent) = parent { " · " (l.say("in", "en")) " " (resource_link(&parent.id)) }
            @if !resource.description.is_empty() { " · " (resource.description) }
        }
        div.acts { (actions(resource, parent, view, viewer)) }
        @if let Some(vip) = &vip { (virtual_ip::render(running, vip, view, viewer)) }
        div.beside {
            section.panel {
                dl {
                    dt { (l.say("Node", "Nodo")) } dd { (places(l, resource)) }
                    @if let Some(reason) = &resource.reason { dt { (l.say("Reason", "Motivo")) } dd { (reason.kind.text(l)) } }
                    @if resource.reason.is_none() {
                        @for one in own.iter().flat_map(|one| snapshot.health.problems_of(&one.id)) { dt { (l.say("Health", "Salud")) } dd { (problem(l, one)) } }
                        @for one in snapshot.health.failover_obstacles(own.iter().map(|one| one.id.as_str())) { dt { (l.say("Health", "Salud")) } dd { (problem(l, one)) } }
                    }
                    (since(viewer, resource, &events))
                    @for failure in &resource.failures {
                        dt { (l.say("Failure", "Fallo")) }
                        dd.bad {
                            (phrases::failure(l, failure))
                            @if let Some(at_s) = failure.at_s { ", " (time(viewer, at_s)) }
                            @if let Some(until_s) = failure.until_s { "; " (l.say("expires ", "caduca el ")) (time(viewer, until_s)) }
                            (agent_errors(viewer, id, &failure.node, &failure.stderr))
                        }
                    }
                    @if viewer.rights.reads_whole_cib {
                        dt { (l.say("Availability", "Disponibilidad")) } dd { (link(&View::Timeline(Filter::search(id)), l.say("Timeline", "Cronología"))) }
                    }
                }
                (why(running, resource, view, viewer))
                (members(resource, view, viewer))
                (configuration(l, resource, &running.snapshot.secrets))
            }
            (neighbourhood(l, running, id))
        }
        @if resource.collection == Collection::None { (operations(running, resource, view, viewer)) }
        section.panel {
            div.title { h2 { (l.say("Constraints", "Restricciones")) } (constraints::add_menu(Some(id), view, viewer)) }
            (constraints::table(&constraints, view, viewer))
        }
        (recent_events(viewer, &events, EVENTS_MAX, Filter::search(if resource.members.is_empty() { id } else { "" })))
    }
}

fn configuration(l: Language, resource: &Resource, secrets: &Secrets) -> Html {
    html! {
        (pairs(l.say("Parameters", "Parámetros"), &resource.shown_options(secrets)))
        (pairs(l.say("Meta attributes", "Metaatributos"), &resource.meta))
        (pairs(l.say("Utilization", "Utilización"), &resource.utilization))
    }
}

fn members(resource: &Resource, view: &View, viewer: &Viewer) -> Html {
    let (l, all) = (viewer.language, &resource.members);
    let title = match resource.collection {
        Collection::Group => {
            l.say("Members, in the order in which they start", "Miembros, en el orden en que se inician")
        }
        _ => l.say("Members", "Miembros"),
    };
    let shift = |action, member: &Resource, side, neighbour: &Resource| {
        act(viewer, view, action, &[(RESOURCE, &member.id), (GROUP, &resource.id), (side, &neighbour.id)])
    };
    html! {
        @if !all.is_empty() {
            h2.sub { (title) }
            ul.rows { @for (at, member) in all.iter().enumerate() {
                li {
                    span { (resource_link(&member.id)) " " (state_of(l, member)) }
                    span.buttons {
                        @if let Some(previous) = all[..at].last() { (shift(&MEMBER_UP, member, BEFORE, previous)) }
                        @if let Some(next) = all.get(at + 1) { (shift(&MEMBER_DOWN, member, AFTER, next)) }
                    }
                }
            } }
        }
    }
}

fn operations(running: &Running, resource: &Resource, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let configured = cib_model::resource::Resource::find(&running.cib, &resource.id);
    let mut own: Vec<_> = configured.into_iter().flat_map(|primitive| primitive.operations()).collect();
    // The operations that users tune come first.
    own.sort_by_key(|one| !matches!(one.name(), "monitor" | "start" | "stop"));
    // These come from a template or from the cluster itself, and cannot be edited here.
    let inherited = resource.operations.iter().filter(|one| {
        !own.iter().any(|own| own.name() == one.name && own.interval().unwrap_or_default() == one.interval)
    });
    let text = |name: &str, options: &[(&str, &str)]| {
        html! {
            span {
                strong { (name) }
                @for (name, value) in options.iter().filter(|option| !matches!(option, (_, "") | ("interval", "0" | "0s"))) { " " span.soft { (name) "=" } (value) }
            }
        }
    };
    html! {
        section.panel #operations {
            div.title {
                h2 { (l.say("Operations", "Operaciones")) }
                @if configured.is_some() && !resource.is_fence_device { (act_on(viewer, view, &OP_ADD, &resource.id)) }
            }
            ul.rows {
                @for one in &own {
                    @let level = ("OCF_CHECK_LEVEL", one.check_level().unwrap_or_default());
                    li {
                        (text(one.name(), &[one.properties(), vec![level]].concat()))
                        span.buttons {
                            (act_named(viewer, view, &OP_UPDATE, &[(OPERATION, one.id())], l.say("Edit", "Editar")))
                            (act_named(viewer, view, &OP_DELETE, &[(OPERATION, one.id())], l.say("Delete", "Eliminar")))
                        }
                    }
                }
                @for one in inherited { li { (text(&one.name, &[("interval", &one.interval), ("timeout", &one.timeout)])) } }
            }
        }
    }
}

/// The resource in the dependency graph; empty for a primitive without any dependency.
fn neighbourhood(l: Language, running: &Running, id: &str) -> Html {
    let around = Graph::new(running).around(id, NEIGHBOURS_MAX);
    let around =
        around.filter(|(part, _)| part.has_edges() || part.resources().any(|one| !one.members.is_empty()));
    html! {
        @if let Some((part, omitted)) = around {
            section.panel {
                div.title { h2 { (l.say("Dependencies", "Dependencias")) } (link(&View::Graph(Filter::search(id)), l.say("Whole graph", "Grafo completo"))) }
                div.drawings { (graph::render(l, running, &part, id)) }
                @if omitted > 0 { p.soft { (say!(l, "Further neighbours in the whole graph: {omitted}", "Más vecinos en el grafo completo: {omitted}")) } }
                @if part.has_edges() { (graph::legend(l)) }
            }
        }
    }
}

fn since(viewer: &Viewer, resource: &Resource, events: &[&Event]) -> Html {
    let [place] = resource.places.as_slice() else { return html! {} };
    let is_start = |event: &&&Event| {
        event.node == place.node
            && event.failure.is_none()
            && matches!(&event.what, EventKind::Operation { operation, .. } if operation == "start" || operation == "migrate_from")
    };
    html! { @if let Some(start) = events.iter().find(is_start) { dt { (viewer.language.say("Since", "Desde")) } dd { (time(viewer, start.at_s)) } } }
}

/// The actions that both the resource's page and its row in a list offer.
pub(super) fn common_actions(resource: &Resource, view: &View, viewer: &Viewer) -> Html {
    let own = |action| act_on(viewer, view, action, &resource.id);
    html! {
        @if resource.is_fence_device {
            (own(&DEVICE_UPDATE)) (own(if resource.is_disabled { &ENABLE } else { &DEVICE_TEST }))
        } @else {
            @if !resource.is_disabled && !resource.places.is_empty() { (own(&MOVE)) (own(&RESTART)) }
            (own(if resource.is_disabled { &ENABLE } else { &DISABLE }))
            @if resource.collection == Collection::None { (own(&UPDATE)) }
        }
        @if subtree(resource).iter().any(|one| !one.failures.is_empty()) { (own(&CLEANUP)) }
    }
}

fn actions(resource: &Resource, parent: Option<&Resource>, view: &View, viewer: &Viewer) -> Html {
    let id = resource.id.as_str();
    let own = |action| act_on(viewer, view, action, id);
    let is_primitive = resource.collection == Collection::None;
    let structure = match (resource.collection, parent) {
        (Collection::Clone | Collection::Promotable, _) => own(&UNCLONE),
        (Collection::None | Collection::Group, None) => {
            html! { @if is_primitive { (own(&ADD_TO_GROUP)) } (own(&CLONE)) (own(&PROMOTABLE)) }
        }
        (_, Some(group)) if group.collection == Collection::Group => {
            act(viewer, view, &UNGROUP, &[(RESOURCE, id), (GROUP, &group.id)])
        }
        _ => html! {},
    };
    let more = if resource.is_fence_device {
        vec![
            html! { @if !resource.is_disabled { (own(&DISABLE)) } (own(&REFRESH)) (own(&META)) },
            own(&DEVICE_DELETE),
        ]
    } else {
        vec![
            html! { (own(&BAN)) (own(&CLEAR)) },
            html! { (own(if resource.is_managed { &UNMANAGE } else { &MANAGE })) (own(&REFRESH)) },
            html! { (own(&META)) @if is_primitive { (own(&RESOURCE_UTILIZATION)) } },
            structure,
            own(&DELETE),
        ]
    };
    html! { (common_actions(resource, view, viewer)) (menu(viewer.language.say("More", "Más"), &more)) }
}

/// The scheduler's reasons for the resource's placement.
fn why(running: &Running, resource: &Resource, view: &View, viewer: &Viewer) -> Html {
    let options = Settings { now_s: viewer.now_s, zone: viewer.zone, ..Settings::default() };
    let decision = schedule(Arc::clone(&running.cib), &options).ok();
    let answers = decision.and_then(|decision| why::explain(&decision, &resource.id)).unwrap_or_default();
    // The results of its checks explain a virtual IP better than its generated constraints do.
    let is_open = resource.meta.iter().all(|(name, _)| name != cib_model::vip::OWNER);
    html! {
        @for (index, answer) in answers.iter().take(ANSWERS_MAX).enumerate() { (placement(&running.snapshot, answer, is_open && index == 0, view, viewer)) }
    }
}

/// A reason as text. A constraint is described rather than named by its id.
fn cause(l: Language, snapshot: &Snapshot, reason: &why::Reason) -> String {
    // Other reasons say more than the constraint does, such as that a move left it or that the primary is stopped.
    let is_the_constraint = reason.remedy == Some(status::Remedy::ShowConstraints);
    match snapshot.constraints.iter().find(|one| is_the_constraint && one.id == reason.cause) {
        Some(constraint) => phrases::constraint(l, constraint).trim_end_matches('.').to_string(),
        None => reason.kind.text(l),
    }
}

/// The score on each node. Nodes with the same score and reasons share a line.
fn placement(snapshot: &Snapshot, answer: &Answer, is_open: bool, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let explanation = |group: &why::NodeGroup<'_>| {
        // The default score of zero explains nothing.
        let steps = group
            .steps
            .iter()
            .filter(|step| step.from != step.to && step.reason.kind != why::ReasonKind::DefaultScore);
        let mut reasons: Vec<String> =
            group.place.unusable.iter().map(|reason| reason.kind.text(l)).collect();
        reasons.extend(steps.map(|step| match &step.origin {
            Some(origin) if step.is_from_helper() => origin.kind.root().text(l),
            Some(origin) => origin.kind.text(l),
            None if step.is_from_helper() => {
                say!(l, "the other parts of the virtual IP", "las demás partes de la IP virtual")
            }
            None => cause(l, snapshot, &step.reason),
        }));
        reasons.dedup();
        let reasons =
            if reasons.is_empty() { say!(l, "no preference", "sin preferencia") } else { reasons.join("; ") };
        match group.place.score.map(|score| base::Score::new(score.into())) {
            Some(score) => say!(l, ", score {score}: {reasons}", ", puntuación {score}: {reasons}"),
            None => format!(": {reasons}"),
        }
    };
    let id = &answer.resource;
    let runs_on = |node: &str| {
        answer.progress.is_none()
            && snapshot
                .resource(primitive_id(id))
                .is_none_or(|one| one.places.iter().any(|place| place.node == node))
    };
    html! {
        details.why open[is_open] {
            summary {
                @match &answer.wanted_on {
                    Some(node) if !runs_on(node) => (say!(l, "Plan: why {id} is to run on {node}", "Plan: por qué {id} debe ejecutarse en {node}")),
                    Some(node) => (say!(l, "Why {id} is placed on {node}", "Por qué {id} se asigna a {node}")),
                    None => (say!(l, "Why {id} is not placed on any node", "Por qué {id} no se asigna a ningún nodo")),
                }
            }
            ul {
                @if let Some(why::Progress::WaitsForFencing { node, chain }) = &answer.progress {
                    li.bad {
                        (id)
                        @for other in chain { (l.say(" waits for ", " espera a ")) (resource_link(primitive_id(other))) (l.say(", which", ", que")) }
                        (say!(l, " waits for the fencing of {node}.", " espera al fencing de {node}."))
                    }
                }
                @for reason in answer.reasons.iter().chain(answer.action_reasons()) { li { (reason.kind.text(l)) @if let Some(next) = &reason.remedy { " " (fix(viewer, view, next)) } } }
                @if let Some(candidacy) = &answer.promotion { li { (l.say("Promotion: ", "Promoción: ")) (cause(l, snapshot, &candidacy.reason)) } }
                @for group in answer.node_groups() { li { strong { (group.nodes.join(", ")) } (explanation(&group)) } }
            }
        }
    }
}
