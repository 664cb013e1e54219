//! The picture of the cluster: the nodes side by side, with the addresses above them and the links below.

use maud::{Markup, html};
use snapshot::health::{Level, Problem, Reason};
use snapshot::{Collection, Node, NodeKind, Resource, Snapshot, State};

use crate::components::{checks, link, pill};
use crate::language::say;
use crate::phrases::{self, Tone, resource_state};
use crate::{Filter, Language, View, Viewer};

/// The most resources, addresses or checks on a node's card in a large cluster. Other pages have them all.
const CARD_ITEMS_MAX: usize = 5;
/// In a cluster with more services than this, the cards do not list the members of groups.
const DETAILED_MAX: usize = 30;
const STOPPED_MAX: usize = 12;

pub(super) fn render(snapshot: &Snapshot, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let services = snapshot.services();
    let mut stopped: Vec<_> =
        services.iter().filter(|it| it.places.is_empty() && it.unclean_places.is_empty()).collect();
    stopped.sort_by_key(|it| !it.is_in_trouble());
    html! {
        section.panel.picture aria-label=(l.say("Nodes and their resources", "Nodos y sus recursos")) {
            // The replicas of a bundle appear on the cards of their hosts.
            div.nodes { @for node in snapshot.nodes.iter().filter(|node| node.bundle.is_none()) {
                div.column {
                    (addresses(l, snapshot, &services, node))
                    (card(l, snapshot, node, services.len() <= DETAILED_MAX))
                    @if node.kind == NodeKind::Member { (links(snapshot, node, viewer)) }
                }
            } }
            (caption(snapshot, &services, viewer))
            @if !stopped.is_empty() {
                ul.stopped {
                    @for one in stopped.iter().take(STOPPED_MAX) {
                        @let (tone, state) = resource_state(l, one.state);
                        li { (chip_link(one, if one.health == Some(Level::Stopped) { Tone::Quiet } else { tone }, state)) }
                    }
                    @if stopped.len() > STOPPED_MAX { li { (more(l, stopped.len() - STOPPED_MAX, Filter::default())) } }
                }
            }
        }
    }
}

fn more(l: Language, count: usize, filter: Filter) -> Markup {
    link(&View::Resources(filter), &say!(l, "{count} more", "{count} más"))
}

fn caption(snapshot: &Snapshot, services: &[&Resource], viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let all = services.len();
    let started = services.iter().filter(|it| it.state == State::Running).count();
    let fencing = if snapshot.is_fencing_off {
        l.say("Fencing off", "Sin fencing")
    } else {
        l.say("Fencing on", "Con fencing")
    };
    html! {
        div.caption {
            (link(&View::Resources(Filter::default()), &say!(l, "{started} of {all} started", "{started} de {all} iniciados")))
            @if let Some(snapshot::Votes { present, expected, .. }) = snapshot.votes {
                (link(&View::Nodes, &say!(l, "{present} of {expected} votes", "{present} de {expected} votos")))
            }
            a href=(if snapshot.is_fencing_off { super::fencing_setup(viewer) } else { View::Fencing.address() }) { (fencing) }
        }
    }
}

fn addresses(l: Language, snapshot: &Snapshot, services: &[&Resource], node: &Node) -> Markup {
    let here = services.iter().filter(|it| it.state == State::Running && runs_on(it, node));
    let held =
        here.filter_map(|it| Some((it, snapshot.health.primitives.get(&it.id)?.place.address.as_ref()?)));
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
fn links(snapshot: &Snapshot, node: &Node, viewer: &Viewer) -> Markup {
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

fn card(l: Language, snapshot: &Snapshot, node: &Node, is_detailed: bool) -> Markup {
    let (tone, state) = phrases::node_state(l, node.state);
    let is_shown = |it: &&Resource| !it.is_fence_device && !snapshot.is_helper(it) && runs_on(it, node);
    let mut here: Vec<&Resource> = snapshot.resources.iter().filter(is_shown).collect();
    let limit = if is_detailed { here.len() } else { CARD_ITEMS_MAX };
    if here.len() > limit {
        here.sort_by_key(|one| !one.is_in_trouble());
    }

    html! {
        article class={ "node " (tone.class()) } {
            h2 { (link(&View::Node(node.name.clone()), &node.name)) " " (pill(tone, state)) }
            small { (super::nodes::facts(l, snapshot, node, node.kind != NodeKind::Member)) }
            ul.services { @for one in here.iter().take(limit) { (chip(l, one, node, is_detailed)) } }
            @if here.len() > limit { p { (more(l, here.len() - limit, Filter { node: node.name.clone(), ..Filter::default() })) } }
            @if here.is_empty() { p.soft { (l.say("No resources", "Sin recursos")) } }
            (checks(l, node.checks.iter().take(CARD_ITEMS_MAX)))
        }
    }
}

fn chip_link(resource: &Resource, tone: Tone, detail: &str) -> Markup {
    html! { a class={ "chip " (tone.class()) } href=(View::Resource(resource.id.clone()).address()) { span { (resource.id) } em { (detail) } } }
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
    let impairment = resource.health.filter(|level| state == State::Running && *level > Level::Degraded);
    let (tone, state_text) = impairment.map_or(resource_state(l, state), |level| phrases::health(l, level));
    let is_frame = resource.collection == Collection::Group && is_detailed;
    let count = resource.members.len();
    let detail = match (place.and_then(|place| phrases::role(l, place.role)), resource.collection) {
        _ if (state != State::Running || impairment.is_some()) && !is_frame => state_text.to_string(),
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
            (chip_link(resource, tone, &detail))
            @if is_frame { ul { @for member in &resource.members { (chip(l, member, node, true)) } } }
        }
    }
}
