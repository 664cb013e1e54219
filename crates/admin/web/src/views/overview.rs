//! The cluster at a glance.

use maud::{Markup, html};
use snapshot::{Node, NodeState, Resource, Snapshot};

use crate::components::{act, act_named, event_list, link, pill, remedy, state_of, warning};
use crate::language::say;
use crate::phrases::{self, Tone, resource_state};
use crate::translate::Translate;
use crate::{View, Viewer};

/// Events that the overview shows.
const EVENTS: usize = 8;
/// The most resources on a node's card. The node's own page has them all.
const CHIPS: usize = 12;

pub(super) fn render(snapshot: &Snapshot, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let services: Vec<(&Resource, Vec<&str>)> =
        snapshot.primitives().into_iter().filter(|(one, _)| !one.is_fence_device).collect();
    let down: Vec<&Resource> = services
        .iter()
        .map(|(one, _)| *one)
        .filter(|one| one.is_in_trouble() || one.places.is_empty())
        .collect();
    let events: Vec<_> = snapshot.events.iter().take(EVENTS).collect();
    html! {
        h1.unseen { (snapshot.cluster_name) }
        @if !snapshot.warnings.is_empty() {
            ul.notices { @for one in &snapshot.warnings { (warning(viewer, view, one)) } }
        }
        div.overview {
            div.now {
                section.panel.stage aria-label=(l.say("Nodes and what they run", "Nodos y lo que ejecutan")) {
                    (addresses(viewer, &services))
                    div.nodes { @for one in &snapshot.nodes { (card(snapshot, one, &services, viewer)) } }
                    (health_summary(snapshot, viewer))
                }
                @if services.is_empty() { (beginning(view, viewer)) }
                @if !down.is_empty() {
                    section.panel {
                        h2 { (l.say("Not running", "Sin funcionar")) }
                        ul.rows {
                            @for one in down {
                                li {
                                    div {
                                        (link(&View::Resource(one.id.clone()), &one.id)) " " (state_of(l, one))
                                        @for failure in one.failures.iter().take(1) { p { (failure.text) " (" (failure.node) ")" } }
                                        // The lack of quorum is a warning above.
                                        @if let Some(reason) = one.reason.as_ref().filter(|reason| !snapshot.is_lack_of_quorum(reason)) {
                                            p { (reason.kind.text(l)) "." @if let Some(fix) = &reason.remedy { " " (remedy(l, fix)) } }
                                        }
                                    }
                                    div.acts {
                                        @if one.is_disabled { (act(viewer, view, "enable", &[("resource", &one.id)])) }
                                        @else if !one.failures.is_empty() { (act(viewer, view, "cleanup", &[("resource", &one.id)])) }
                                    }
                                }
                            }
                        }
                    }
                }
            }
            section.panel {
                h2 { (l.say("Story", "Historia")) }
                (event_list(viewer, &events))
                @if snapshot.events.len() > EVENTS { p { (link(&View::Events, l.say("All of it", "Toda"))) } }
            }
        }
    }
}

/// The virtual IPs, and the nodes that have them.
fn addresses(viewer: &Viewer, services: &[(&Resource, Vec<&str>)]) -> Markup {
    let l = viewer.language;
    let floating: Vec<(&str, &str)> = services
        .iter()
        .filter(|(one, _)| one.agent.ends_with(":IPaddr2") || one.agent.ends_with(":IPaddr"))
        .filter_map(|(one, _)| Some((one.option("ip")?, one.places.first()?.node.as_str())))
        .collect();
    html! {
        @if !floating.is_empty() {
            p.clients {
                (l.say("clients reach", "los clientes llegan a"))
                @for (at, (address, node)) in floating.iter().enumerate() {
                    @if at > 0 { "," }
                    " " strong { (address) } " " (l.say("on", "en")) " " (node)
                }
            }
        }
    }
}

/// The state of quorum, links and fencing.
fn health_summary(snapshot: &Snapshot, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let links = || snapshot.nodes.iter().flat_map(|node| &node.links);
    let (up, all) = (links().filter(|link| link.is_up).count(), links().count());
    html! {
        p.footing {
            @if let Some(snapshot::Votes { present, expected, .. }) = snapshot.votes {
                @let (tone, word) = if snapshot.has_quorum { (Tone::Good, l.say("quorum", "quórum")) } else { (Tone::Bad, l.say("no quorum", "sin quórum")) };
                (pill(tone, &say!(l, "{word}: {present} of {expected} votes", "{word}: {present} de {expected} votos")))
            }
            @if all > 0 {
                (pill(if up == all { Tone::Good } else { Tone::Warn }, &say!(l, "links from here: {up} of {all}", "enlaces desde aquí: {up} de {all}")))
            }
            // A fencing problem is a warning above.
            @if snapshot.protection.as_ref().is_some_and(|protection| protection.remedy.is_none()) {
                (pill(Tone::Good, l.say("protected against running twice", "protegido contra la doble ejecución")))
            }
        }
    }
}

fn card(snapshot: &Snapshot, node: &Node, services: &[(&Resource, Vec<&str>)], viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let (tone, state) = phrases::node_state(l, node.state);
    let here: Vec<(&Resource, &str)> = services
        .iter()
        .filter_map(|(one, _)| Some((*one, one.places.iter().find(|place| place.node == node.name)?.role)))
        .collect();
    let cut: Vec<_> = node.links.iter().filter(|link| !link.is_up).collect();
    let is_here = node.state != NodeState::Offline;
    html! {
        article class={ "node " (tone.class()) } {
            h2 { (link(&View::Node(node.name.clone()), &node.name)) " " (pill(tone, state)) }
            small {
                // If corosync.conf has host names instead of addresses, do not repeat the name.
                @let addresses: Vec<&str> = node.addresses.iter().map(String::as_str).filter(|one| *one != node.name).collect();
                (addresses.join(", "))
                @if snapshot.dc.as_deref() == Some(&node.name) { @if !addresses.is_empty() { " · " } (l.say("leads the cluster", "dirige el clúster")) }
            }
            @if is_here { @for link in cut { p.bad { (l.say("no connection at ", "sin conexión en ")) (link.address) } } }
            ul {
                @for (one, role) in here.iter().take(CHIPS) {
                    @let (tone, _) = resource_state(l, one.state);
                    li {
                        a class={ "chip " (tone.class()) } href=(View::Resource(one.id.clone()).address()) {
                            span { (one.id) }
                            em { (phrases::role(l, role).unwrap_or_else(|| kind(one))) }
                        }
                    }
                }
                @if here.len() > CHIPS { li { a.chip href=(View::Node(node.name.clone()).address()) { "+" (here.len() - CHIPS) } } }
            }
            @if here.is_empty() { p.soft { (l.say("runs nothing", "no ejecuta nada")) } }
        }
    }
}

/// The address of a virtual IP, or else the type of the agent.
fn kind(resource: &Resource) -> &str {
    resource.option("ip").unwrap_or_else(|| resource.agent.rsplit(':').next().unwrap_or_default())
}

/// The first steps, for a cluster without resources.
fn beginning(view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    html! {
        section.panel.empty {
            h2 { (l.say("This cluster runs nothing yet", "Este clúster aún no ejecuta nada")) }
            p {
                (l.say(
                    "Most begin with an address that moves to the other node when one fails.",
                    "Lo habitual es empezar con una dirección que pasa al otro nodo cuando uno falla.",
                ))
            }
            div.acts {
                (act_named(viewer, view, "create", &[("agent", "ocf:heartbeat:IPaddr2"), ("id", "CLUSTER_IP")], l.say("Add a floating address", "Añadir una dirección flotante")))
                (act(viewer, view, "create", &[]))
            }
        }
    }
}
