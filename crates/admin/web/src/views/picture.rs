//! The picture of the cluster: the nodes side by side, with the addresses above them and the links below.

use maud::{Html, html};
use snapshot::health::{Level, Problem, Reason};
use snapshot::{Node, NodeKind, Resource, Snapshot, State};

use super::node_card::{CARD_ITEMS_MAX, Cards};
use crate::actions::fencing::PROTECT;
use crate::components::{link, pill};
use crate::language::say;
use crate::phrases::Tone;
use crate::{Filter, Language, View, Viewer};

/// In a cluster with more services than this, the cards do not list the members of groups.
const DETAILED_MAX: usize = 30;
const STOPPED_MAX: usize = 12;
/// The longest name of a node that fits on half of a phone's width.
const SHORT_NAME_MAX: usize = 17;

pub(super) fn render(snapshot: &Snapshot, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let services = snapshot.services();
    let mut stopped: Vec<_> =
        services.iter().filter(|it| it.places.is_empty() && it.unclean_places.is_empty()).collect();
    stopped.sort_by_key(|it| !it.is_in_trouble());
    let cards = Cards { snapshot, view, viewer, is_detailed: services.len() <= DETAILED_MAX };
    // The replicas of a bundle appear on the cards of their hosts.
    let nodes: Vec<&Node> = snapshot.nodes.iter().filter(|node| node.bundle.is_none()).collect();
    let is_crowded = nodes.len() > 2 || nodes.iter().any(|node| node.name.len() > SHORT_NAME_MAX);
    html! {
        section.panel.picture aria-label=(l.say("Nodes and their resources", "Nodos y sus recursos")) {
            div.nodes.crowded[is_crowded] { @for node in nodes {
                div.column {
                    (addresses(l, snapshot, &services, node))
                    (cards.node(node))
                    @if node.kind == NodeKind::Member { (links(snapshot, node, viewer)) }
                }
            } }
            (caption(snapshot, &services, viewer))
            @if !stopped.is_empty() {
                ul.stopped {
                    @for one in stopped.iter().take(STOPPED_MAX) { (cards.stopped(one)) }
                    @if stopped.len() > STOPPED_MAX { li { (more(l, stopped.len() - STOPPED_MAX, Filter::default())) } }
                }
            }
        }
    }
}

pub(super) fn more(l: Language, count: usize, filter: Filter) -> Html {
    link(&View::Resources(filter), &say!(l, "{count} more", "{count} más"))
}

fn caption(snapshot: &Snapshot, services: &[&Resource], viewer: &Viewer) -> Html {
    let l = viewer.language;
    let all = services.len();
    let started = services.iter().filter(|it| it.state == State::Running).count();
    let is_unknown = |it: &Resource| {
        it.state == State::Unknown || (it.state == State::Running && it.health == Some(Level::Unknown))
    };
    let count = match services.iter().filter(|it| is_unknown(it)).count() {
        0 => say!(l, "{started} of {all} started", "{started} de {all} iniciados"),
        unknown => {
            say!(l, "{unknown} of {all} in an unknown state", "{unknown} de {all} en estado desconocido")
        }
    };
    html! {
        div.caption {
            (link(&View::Resources(Filter::default()), &count))
            @if let Some(snapshot::Votes { present, expected, .. }) = snapshot.votes {
                (link(&View::Nodes, &say!(l, "{present} of {expected} votes", "{present} de {expected} votos")))
            }
            @if !snapshot.is_fencing_off {
                (link(&View::Fencing, l.say("Fencing on", "Con fencing")))
            } @else if viewer.rights.permit(&PROTECT) {
                a.a href=(super::fencing_setup(viewer)) { (l.say("Fencing off: set it up", "Sin fencing: configurarlo")) }
            } @else {
                (link(&View::Fencing, l.say("Fencing off", "Sin fencing")))
            }
        }
    }
}

fn addresses(l: Language, snapshot: &Snapshot, services: &[&Resource], node: &Node) -> Html {
    let here = services.iter().filter(|it| it.state == State::Running && runs_on(it, node));
    let held = here.flat_map(|it| snapshot.addresses_of(it).into_iter().map(move |address| (it, address)));
    html! {
        div.clients { @for (one, address) in held.take(CARD_ITEMS_MAX) {
            a.bad[one.health == Some(Level::Down)] href=(View::Resource(one.id.clone()).address()) {
                span.wide-only { (l.say("Virtual IP ", "IP virtual ")) } strong { (address) }
                span.unseen { (l.say(" on ", " en ")) (node.name) }
            }
        } }
    }
}

/// The links to a node, as the node that serves the page sees them, and as the other nodes have reported them.
fn links(snapshot: &Snapshot, node: &Node, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let is_faulty = |number: u8| {
        let concerns = |it: &Problem| matches!(&it.reason, Reason::LinkDown { link, peer } if *link == number && (*peer == node.name || it.node.as_ref() == Some(&node.name)));
        snapshot.health.problems.iter().any(concerns)
    };
    html! {
        div.links.cut[!node.state.is_there()] {
            @if node.name == viewer.here { (pill(Tone::Quiet, l.say("This node", "Este nodo"))) }
            @for snapshot::Link { number, is_up, .. } in &node.links {
                @if !is_up { (pill(Tone::Bad, &say!(l, "Link {number} down", "Enlace {number} caído"))) }
                @else if is_faulty(*number) { (pill(Tone::Warn, &say!(l, "Link {number} faulty", "Enlace {number} con fallos"))) }
                @else { (pill(Tone::Good, &say!(l, "Link {number} up", "Enlace {number} activo"))) }
            }
        }
    }
}

pub(super) fn runs_on(resource: &Resource, node: &Node) -> bool {
    resource.places.iter().chain(&resource.unclean_places).any(|place| place.node == node.name)
}
