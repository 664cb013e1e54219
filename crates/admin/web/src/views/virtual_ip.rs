//! A virtual IP as one service.

use cib_model::vip::{self, VirtualIp};
use maud::{Markup, html};
use snapshot::{Node, NodeKind};

use crate::actions::fields::{NODE, RESOURCE};
use crate::actions::resources::MOVE;
use crate::components::{act_named, checks, pill};
use crate::phrases::{self, Tone};
use crate::{Running, View, Viewer};

/// Its health on each node. Empty for any other resource.
pub(super) fn render(running: &Running, id: &str, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let all = vip::all(&running.cib);
    let Some(vip) = all.iter().find(|it| it.parts(vip::Part::Address).any(|address| address.id() == id))
    else {
        return html! {};
    };

    let nodes = running.snapshot.nodes.iter().filter(|node| node.kind == NodeKind::Member);
    html! {
        section.panel #virtual-ip {
            h2 { (l.say("Health on each node", "Salud en cada nodo")) }
            ul.rows { @for node in nodes { (row(running, vip, node, view, viewer)) } }
        }
    }
}

fn row(running: &Running, vip: &VirtualIp<'_>, node: &Node, view: &View, viewer: &Viewer) -> Markup {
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
            @if is_usable && !is_holder && is_healthy {
                (act_named(viewer, view, &MOVE, &[(RESOURCE, id), (NODE, &node.name)], l.say("Move here", "Mover aquí")))
            }
        }
    }
}
