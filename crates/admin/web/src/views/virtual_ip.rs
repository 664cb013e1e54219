//! A virtual IP as one service.

use cib_model::vip::VirtualIp;
use maud::{Html, html};
use snapshot::{Change, Event, EventKind, Node, NodeKind};

use crate::actions::fields::{NODE, RESOURCE};
use crate::actions::resources::MOVE;
use crate::actions::virtual_ip::{VIP_NODE_ADD, VIP_NODE_REMOVE, VIP_REPAIR};
use crate::components::{act_named, act_on, checks, pill, time};
use crate::phrases::{self, Tone};
use crate::translate::Translate;
use crate::{Running, View, Viewer};

const MOVES_MAX: usize = 10;

/// Whether the event is the result of one of its checks. A check that several virtual IPs share is logged under its own id.
pub(super) fn is_own_check(vip: &VirtualIp<'_>, event: &Event) -> bool {
    let EventKind::Check { resource } = &event.what else { return false };
    resource == vip.id || vip.checks.iter().any(|check| check.resource.id() == resource)
}

/// Its nodes with their checks, and its moves.
pub(super) fn render(running: &Running, vip: &VirtualIp<'_>, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let id = vip.leader.id();
    let nodes = running.snapshot.nodes.iter().filter(|node| node.kind == NodeKind::Member);
    let moves = moves(vip, &running.snapshot.events);
    html! {
        div.columns {
            section.panel #virtual-ip {
                div.title {
                    h2 { (l.say("Nodes and checks", "Nodos y comprobaciones")) }
                    div.acts { (act_on(viewer, view, &VIP_NODE_ADD, id)) (act_on(viewer, view, &VIP_REPAIR, id)) }
                }
                ul.rows { @for node in nodes { (row(running, vip, node, view, viewer)) } }
                @if let Some(quorum) = running.snapshot.quorum_rules.get(vip.id) {
                    p.soft { (l.say("Quorum: ", "Quórum: ")) (quorum.describe().text(l)) }
                }
            }
            section.panel #moves {
                h2 { (l.say("Recent moves", "Traslados recientes")) }
                ul.rows { @for one in moves.iter().rev().take(MOVES_MAX) {
                    li { div {
                        strong { (one.from) " → " (one.start.node) } " " small { (time(viewer, one.start.at_s)) }
                        @if let Some(fault) = one.fault { p.soft { (phrases::event(l, fault)) } }
                    } }
                } }
                @if moves.is_empty() { p.soft { (l.say("The recent events show no move.", "Los eventos recientes no muestran ningún traslado.")) } }
            }
        }
    }
}

struct Move<'a> {
    from: &'a str,
    /// The start of the address on its new node.
    start: &'a Event,
    /// The fault that its previous node had at that time.
    fault: Option<&'a Event>,
}

/// The moves, oldest first. `events` are newest first.
fn moves<'a>(vip: &VirtualIp<'_>, events: &'a [Event]) -> Vec<Move<'a>> {
    let mut found = Vec::new();
    let mut holder: Option<&str> = None;
    let mut fault = None;
    for event in events.iter().rev() {
        let operation = match &event.what {
            EventKind::Operation { resource, operation, .. } if resource == vip.leader.id() => {
                Some(operation.as_str())
            }
            _ => None,
        };
        let is_on_holder = holder == Some(&event.node);

        if operation == Some("start") && event.failure.is_none() {
            found.extend(holder.filter(|_| !is_on_holder).map(|from| Move { from, start: event, fault }));
            holder = Some(&event.node);
            fault = None;
        } else if is_on_holder && is_own_check(vip, event) {
            fault = event.failure.as_ref().map(|_| event);
        } else if is_on_holder {
            let is_lost = matches!(event.what, EventKind::Node { change: Change::Lost, .. });
            if is_lost || (operation.is_some() && event.failure.is_some()) {
                fault = Some(event);
            }
        }
    }
    found
}

fn row(running: &Running, vip: &VirtualIp<'_>, node: &Node, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let id = vip.leader.id();
    let is_holder =
        running.snapshot.resource(id).is_some_and(|it| it.places.iter().any(|place| place.node == node.name));
    let is_usable = node.state.is_usable();
    let is_healthy = vip.results(&node.name).iter().all(|result| result.problem().is_none());
    let (tone, state) = match is_healthy {
        _ if !is_usable => phrases::node_state(l, node.state),
        true => (Tone::Good, l.say("Healthy", "Sano")),
        false => (Tone::Bad, l.say("Unhealthy", "No sano")),
    };

    html! {
        li {
            div {
                strong { (node.name) } " " (pill(tone, state))
                @if is_holder { " " small { (l.say("has the address", "tiene la dirección")) } }
                @if vip.preferred_node() == Some(&node.name) { " " small { (l.say("(preferred)", "(preferido)")) } }
                (checks(l, node.checks.iter().filter(|it| vip.checks.iter().any(|own| own.resource.id() == it.id))))
            }
            span.buttons {
                @if is_usable && !is_holder && is_healthy {
                    (act_named(viewer, view, &MOVE, &[(RESOURCE, id), (NODE, &node.name)], l.say("Move here", "Mover aquí")))
                }
                // This node would lose the session and the result together with its configuration.
                @if node.name != viewer.here {
                    (act_named(viewer, view, &VIP_NODE_REMOVE, &[(NODE, &node.name), (RESOURCE, id)], l.say("Remove", "Quitar")))
                } @else if viewer.rights.permit(&VIP_NODE_REMOVE) {
                    small { (l.say("Serves this page; remove it from another node.", "Sirve esta página; quítelo desde otro nodo.")) }
                }
            }
        }
    }
}
