//! The cluster at a glance.

use maud::{Markup, html};
use snapshot::health::Level;
use snapshot::health::Reason::{LastVote, LinkDown};
use snapshot::{Code, Collection, Node, NodeKind, NodeState, Resource, Severity, Snapshot, State};
use status::Remedy;

use crate::advice::{fix, warning};
use crate::components::{
    act, act_named, folded_rows, link, pill, problem, recent_events, resource_link, state_of,
};
use crate::language::say;
use crate::phrases::{self, Tone, resource_state};
use crate::translate::Translate;
use crate::{Filter, Language, View, Viewer};

const EVENTS_MAX: usize = 8;
/// Further warnings are collapsed, unless they are serious.
const WARNINGS_MAX: usize = 3;
/// The most top-level resources on a node's card. The node's own page has them all.
const CARD_RESOURCES_MAX: usize = 5;
/// In a cluster with more primitives than this, the cards do not list the members of groups.
const DETAILED_MAX: usize = 30;
/// The most virtual IPs, and the most names in one row of the stopped resources.
const ADDRESSES_MAX: usize = 4;
const NAMES_MAX: usize = 12;

pub(super) fn render(snapshot: &Snapshot, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let services = super::services(snapshot);
    let events: Vec<_> = snapshot.events.iter().take(EVENTS_MAX).collect();
    let (serious, warnings): (Vec<_>, Vec<_>) = snapshot
        .distinct_findings()
        .filter(|it| it.is_warning)
        .partition(|it| it.severity >= Severity::Serious);
    let (first, more) = warnings.split_at(warnings.len().min(WARNINGS_MAX));
    let is_detailed = services.len() <= DETAILED_MAX;
    html! {
        h1.unseen { (snapshot.cluster_name) }
        (health(l, snapshot))
        (super::incidents::current(&snapshot.incidents, viewer))
        (tiles(l, snapshot, &services))
        @if !serious.is_empty() { ul.notices { @for one in serious { (warning(viewer, view, one)) } } }
        (problems(snapshot, &services, view, viewer))
        @if !first.is_empty() { ul.notices { @for one in first { (warning(viewer, view, one)) } } }
        @if !more.is_empty() {
            details {
                summary { (l.say("More warnings", "Más avisos")) " (" (more.len()) ")" }
                ul.notices { @for one in more { (warning(viewer, view, one)) } }
            }
        }
        div.overview.small[is_detailed && snapshot.nodes.len() <= 3] {
            div.now {
                section.panel aria-label=(l.say("Nodes and their resources", "Nodos y sus recursos")) {
                    (addresses(l, &services))
                    // The replicas of a bundle appear on the cards of their hosts.
                    div.nodes { @for node in snapshot.nodes.iter().filter(|node| node.bundle.is_none()) { (card(l, snapshot, node, is_detailed)) } }
                }
                @if snapshot.resources.iter().all(|one| one.is_fence_device) { (first_steps(view, viewer)) }
            }
            (recent_events(viewer, &events, EVENTS_MAX, Filter::default()))
        }
    }
}

/// The state of nodes, resources, quorum and fencing.
fn tiles(l: Language, snapshot: &Snapshot, services: &[&Resource]) -> Markup {
    let tile = |view: View, title: &str, tone: Tone, value: &str, detail: &str| {
        html! { a class={ "tile " (tone.class()) } href=(view.address()) { small { (title) } strong { (value) } small { (detail) } } }
    };
    let counts = |parts: &[(usize, &str)]| {
        let parts =
            parts.iter().filter(|(count, _)| *count > 0).map(|(count, text)| format!("{text}: {count}"));
        parts.collect::<Vec<_>>().join(" · ")
    };
    let nodes = |test: fn(NodeState) -> bool| {
        snapshot.nodes.iter().filter(|node| node.bundle.is_none() && test(node.state)).count()
    };
    let (all, online, usable) = (nodes(|_| true), nodes(NodeState::is_there), nodes(NodeState::is_usable));
    let node_tone = if usable < all { Tone::Warn } else { Tone::Good };
    let node_value = say!(l, "{online} of {all} online", "{online} de {all} en línea");
    let node_detail = match nodes(|state| {
        matches!(state, NodeState::Standby | NodeState::StandbyOnFail | NodeState::Maintenance)
    }) {
        0 => snapshot.dc.as_ref().map(|dc| format!("DC: {dc}")).unwrap_or_default(),
        count => counts(&[(count, l.say("Standby or maintenance", "Standby o mantenimiento"))]),
    };

    let resources = |test: &dyn Fn(State) -> bool| services.iter().filter(|one| test(one.state)).count();
    let [started, stopped, disabled] =
        [State::Running, State::Stopped, State::Disabled].map(|wanted| resources(&|state| state == wanted));
    let (all, failed) = (services.len(), resources(&|state| matches!(state, State::Failed | State::Blocked)));
    let unknown = resources(&|state| state == State::Unknown);
    let running_as = |level| {
        services.iter().filter(|one| one.state == State::Running && one.health == Some(level)).count()
    };
    let worst = snapshot.health.services.values().max().copied();
    let resource_tone = phrases::health(l, worst.unwrap_or(Level::Stopped)).0;
    let resource_value = say!(l, "{started} of {all} started", "{started} de {all} iniciados");
    let resource_detail = counts(&[
        (running_as(Level::Down), l.say("Down", "Caídos")),
        (running_as(Level::Degraded), l.say("Degraded", "Degradados")),
        (failed, l.say("Failed", "Con fallos")),
        (unknown, resource_state(l, State::Unknown).1),
        (stopped, l.say("Stopped", "Detenidos")),
        (disabled, l.say("Disabled", "Deshabilitados")),
    ]);

    let links = || snapshot.nodes.iter().flat_map(|node| &node.links);
    let (up, all) = (links().filter(|link| link.is_up).count(), links().count());
    let votes = snapshot.votes.map(|snapshot::Votes { present, expected, .. }| {
        say!(l, "{present} of {expected} votes", "{present} de {expected} votos")
    });
    let links = (all > 0).then(|| say!(l, "{up} of {all} links up", "{up} de {all} enlaces activos"));
    let quorum_detail = votes.into_iter().chain(links).collect::<Vec<_>>().join(" · ");
    let (quorum_tone, quorum) = match snapshot.has_quorum {
        true => (
            if snapshot.health.problems.iter().any(|it| matches!(it.reason, LastVote | LinkDown { .. })) {
                Tone::Warn
            } else {
                Tone::Good
            },
            l.say("Quorate", "Con quórum"),
        ),
        false => (Tone::Bad, l.say("No quorum", "Sin quórum")),
    };

    let (fencing_tone, fencing) = match &snapshot.protection {
        _ if snapshot.is_fencing_off => (Tone::Warn, l.say("Disabled", "Deshabilitado")),
        _ if super::is_fencing_failing(snapshot) => (Tone::Bad, l.say("Failing", "Fallando")),
        Some(protection) if protection.remedy.is_some() => (Tone::Bad, l.say("Incomplete", "Incompleto")),
        _ if nodes(|state| state == NodeState::Lost) > 0 => (Tone::Warn, l.say("Pending", "Pendiente")),
        _ => (Tone::Good, l.say("Enabled", "Habilitado")),
    };
    let devices = snapshot.primitives().iter().filter(|(one, _)| one.is_fence_device).count();
    html! {
        div.tiles {
            (tile(View::Nodes, l.say("Nodes", "Nodos"), node_tone, &node_value, &node_detail))
            (tile(View::Resources(Filter::default()), l.say("Resources", "Recursos"), resource_tone, &resource_value, &resource_detail))
            (tile(View::Nodes, l.say("Quorum", "Quórum"), quorum_tone, quorum, &quorum_detail))
            (tile(View::Fencing, "Fencing", fencing_tone, fencing, &say!(l, "Devices: {devices}", "Dispositivos: {devices}")))
        }
    }
}

fn names(ids: &[impl AsRef<str>]) -> Markup {
    html! {
        @for (at, id) in ids.iter().take(NAMES_MAX).enumerate() { @if at > 0 { ", " } (resource_link(id.as_ref())) }
        @if ids.len() > NAMES_MAX { " +" (ids.len() - NAMES_MAX) }
    }
}

/// The resources that do not run. Each root cause is given once.
fn problems(snapshot: &Snapshot, services: &[&Resource], view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let causes: Vec<_> = snapshot.findings.iter().filter(|it| it.code == Code::Stopped).collect();
    let ids = |state| {
        services
            .iter()
            .filter(|one| one.state == state && one.reason.is_none())
            .map(|one| one.id.as_str())
            .collect::<Vec<_>>()
    };
    let (unexplained, disabled) = (ids(State::Stopped), ids(State::Disabled));
    let unknown: Vec<&str> =
        services.iter().filter(|one| one.state == State::Unknown).map(|one| one.id.as_str()).collect();
    let failed: Vec<_> =
        services.iter().filter(|one| matches!(one.state, State::Failed | State::Blocked)).collect();
    let stopped = || pill(Tone::Bad, resource_state(l, State::Stopped).1);
    html! {
        @if !(causes.is_empty() && failed.is_empty() && unknown.is_empty() && unexplained.is_empty() && disabled.is_empty()) {
            section.panel {
                h2 { (l.say("Stopped and failed resources", "Recursos detenidos o con fallos")) }
                ul.rows {
                    @if !unknown.is_empty() { li { div { (pill(Tone::Bad, resource_state(l, State::Unknown).1)) " " (names(&unknown)) } } }
                    @for one in failed {
                        li {
                            div {
                                (state_of(l, one)) " " (resource_link(&one.id))
                                @if let Some(failure) = one.failures.first() { p { (phrases::failure(l, failure)) } }
                            }
                            (fix(viewer, view, &Remedy::CleanUpResource(one.id.clone())))
                        }
                    }
                    @for cause in &causes {
                        li {
                            div {
                                (stopped()) " " (names(&cause.resources[..cause.resources.len() - cause.dependents.len()]))
                                @if let Some(reason) = cause.cause.as_ref().filter(|_| !cause.is_repeat) {
                                    p { (l.say("Reason: ", "Motivo: ")) (reason.text(l)) "." }
                                }
                                @if !cause.dependents.is_empty() { p { (l.say("Stopped as a result: ", "Detenidos como consecuencia: ")) (names(&cause.dependents)) } }
                            }
                            @if let Some(next) = cause.remedy.as_ref().filter(|_| !cause.is_repeat) { (fix(viewer, view, next)) }
                        }
                    }
                    @if !unexplained.is_empty() { li { div { (stopped()) " " (names(&unexplained)) } } }
                    @if !disabled.is_empty() {
                        li {
                            div { (pill(Tone::Quiet, resource_state(l, State::Disabled).1)) " " (names(&disabled)) }
                            @if let [id] = disabled[..] { (act(viewer, view, "enable", &[("resource", id)])) }
                        }
                    }
                }
            }
        }
    }
}

/// The verdict and the problems, as `relevo status` gives them.
fn health(l: Language, snapshot: &Snapshot) -> Markup {
    let (tone, verdict) = phrases::health(l, snapshot.health.level);
    let rows: Vec<Markup> = snapshot.health.problems.iter().map(|it| problem(l, it)).collect();
    html! {
        @if !rows.is_empty() {
            section.panel #health { h2 { (l.say("Health", "Salud")) " " (pill(tone, verdict)) } (folded_rows(l, &rows)) }
        }
        @if snapshot.are_incidents_unknown {
            p.soft { (l.say("Incidents: unknown, because ACLs hide them.", "Incidentes: desconocidos, porque las ACL los ocultan.")) }
        }
    }
}

/// The virtual IPs, and the nodes that have them.
fn addresses(l: Language, services: &[&Resource]) -> Markup {
    let all: Vec<(&str, &str)> = services
        .iter()
        .filter(|one| one.agent.ends_with(":IPaddr2") || one.agent.ends_with(":IPaddr"))
        .filter(|one| one.state == State::Running)
        .filter_map(|one| Some((one.option("ip")?, one.places.first()?.node.as_str())))
        .collect();
    html! {
        @if (1..=ADDRESSES_MAX).contains(&all.len()) {
            p.clients {
                @for (address, node) in all {
                    span { (l.say("Virtual IP", "IP virtual")) " " strong { (address) } " " (l.say("on", "en")) " " (node) }
                }
            }
        }
    }
}

fn card(l: Language, snapshot: &Snapshot, node: &Node, is_detailed: bool) -> Markup {
    let (tone, state) = phrases::node_state(l, node.state);
    let mut here: Vec<&Resource> = snapshot
        .resources
        .iter()
        .filter(|one| !one.is_fence_device && !snapshot.is_helper(one) && runs_on(one, node))
        .collect();
    let limit = if is_detailed { here.len() } else { CARD_RESOURCES_MAX };
    if here.len() > limit {
        here.sort_by_key(|one| !one.is_in_trouble());
    }
    let more = here.len().saturating_sub(limit);
    html! {
        article class={ "node " (tone.class()) } {
            h2 { (link(&View::Node(node.name.clone()), &node.name)) " " (pill(tone, state)) }
            small { (super::nodes::facts(l, snapshot, node, node.kind != NodeKind::Member)) }
            @if node.state != NodeState::Offline {
                @for link in node.links.iter().filter(|link| !link.is_up) { p.bad { (l.say("Link down: ", "Enlace caído: ")) (link.address) } }
            }
            ul { @for one in here.iter().take(limit) { (chip(l, one, node, is_detailed)) } }
            @if more > 0 {
                p { (link(&View::Resources(Filter { node: node.name.clone(), ..Filter::default() }), &say!(l, "{more} more", "{more} más"))) }
            }
            @if here.is_empty() { p.soft { (l.say("No resources", "Sin recursos")) } }
        }
    }
}

fn runs_on(resource: &Resource, node: &Node) -> bool {
    resource.places.iter().chain(&resource.unclean_places).any(|place| place.node == node.name)
}

/// A resource on a card. A group is a frame around its members; a clone is shown as its instance.
fn chip(l: Language, resource: &Resource, node: &Node, is_detailed: bool) -> Markup {
    let (is_instance, resource) = match (resource.collection, &resource.members[..]) {
        (Collection::Clone | Collection::Promotable, [member]) => (true, member),
        _ => (false, resource),
    };
    let place = resource.places.iter().find(|place| place.node == node.name);
    let state = if resource.unclean_places.iter().any(|place| place.node == node.name) {
        State::Unknown
    } else if place.is_none() && resource.state == State::Running {
        State::Stopped
    } else {
        resource.state
    };
    let impairment = resource.health.filter(|level| state == State::Running && *level > Level::Ok);
    let (tone, state_text) = impairment.map_or(resource_state(l, state), |level| phrases::health(l, level));
    let is_frame = resource.collection == Collection::Group && is_detailed;
    let count = resource.members.len();
    let detail = match (place.and_then(|place| phrases::role(l, place.role)), resource.collection) {
        _ if (state != State::Running || impairment == Some(Level::Down)) && !is_frame => {
            state_text.to_string()
        }
        (Some(role), _) => role.to_string(),
        (_, Collection::None) if is_instance => say!(l, "Clone", "Clon"),
        (_, Collection::None) => {
            resource.option("ip").or(resource.agent.rsplit(':').next()).unwrap_or_default().to_string()
        }
        (_, Collection::Group) if !is_frame => say!(l, "Group of {count}", "Grupo de {count}"),
        _ => phrases::kind(l, resource).to_string(),
    };
    html! {
        li.group[is_frame] {
            a class={ "chip " (tone.class()) } href=(View::Resource(resource.id.clone()).address()) { span { (resource.id) } em { (detail) } }
            @if is_frame { ul { @for member in &resource.members { (chip(l, member, node, true)) } } }
        }
    }
}

/// The first steps, for a cluster without resources.
fn first_steps(view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    html! {
        section.panel.empty {
            h2 { (l.say("No resources are configured", "No hay recursos configurados")) }
            p { (l.say(
                "Most clusters start with a virtual IP: an address that moves to another node when its node fails.",
                "La mayoría de los clústeres empiezan con una IP virtual: una dirección que pasa a otro nodo cuando falla el suyo.",
            )) }
            div.acts {
                // The guided form needs more permissions than the generic one.
                @let guided = act(viewer, view, "vip", &[]);
                @if guided.0.is_empty() {
                    (act_named(viewer, view, "create", &[("agent", "ocf:heartbeat:IPaddr2"), ("id", "CLUSTER_IP")], l.say("Add a virtual IP", "Añadir una IP virtual")))
                } @else { (guided) }
                (act(viewer, view, "create", &[]))
            }
        }
    }
}
