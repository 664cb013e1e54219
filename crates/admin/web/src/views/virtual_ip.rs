//! A virtual IP as one service.

use cib_model::vip::{self, VirtualIp};
use maud::{Markup, html};
use snapshot::{Node, NodeKind};

use crate::components::{act_named, pill, resource_link};
use crate::phrases::{self, Tone};
use crate::{Running, View, Viewer};

/// Its health on each node, and its parts. Empty for any other resource.
pub(super) fn render(running: &Running, id: &str, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let all = vip::all(&running.cib);
    let Some(vip) = all.iter().find(|it| it.parts(vip::Part::Address).any(|address| address.id() == id))
    else {
        return html! {};
    };

    let nodes = running.snapshot.nodes.iter().filter(|node| node.kind == NodeKind::Member);
    let parts =
        vip.members.iter().map(|(_, member)| member.id()).chain(vip.checks.iter().map(|it| it.resource.id()));
    html! {
        section.panel #virtual-ip {
            h2 { (l.say("Health on each node", "Salud en cada nodo")) }
            ul.rows { @for node in nodes { (row(running, vip, node, view, viewer)) } }
            details {
                summary { (l.say("Resources of this virtual IP", "Recursos de esta IP virtual")) }
                ul.rows { @for part in parts { li { (resource_link(part)) } } }
            }
        }
    }
}

fn row(running: &Running, vip: &VirtualIp<'_>, node: &Node, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let id = vip.leader.id();
    let is_holder =
        running.snapshot.resource(id).is_some_and(|it| it.places.iter().any(|place| place.node == node.name));
    let is_usable = node.state.is_usable();
    let problems: Vec<String> =
        vip.results(&node.name).iter().filter_map(|result| result.problem()).collect();
    let (tone, state) = match problems.is_empty() {
        _ if !is_usable => phrases::node_state(l, node.state),
        true => (Tone::Good, l.say("Healthy", "Sano")),
        false => (Tone::Bad, l.say("Unhealthy", "No sano")),
    };

    html! {
        li {
            div {
                strong { (node.name) } " " (pill(tone, state))
                @if is_holder { " " small { (l.say("has the address", "tiene la dirección")) } }
                @if is_usable { @for problem in &problems { p { (problem) } } }
            }
            @if is_usable && !is_holder && problems.is_empty() {
                (act_named(viewer, view, "move", &[("resource", id), ("node", &node.name)], l.say("Move here", "Mover aquí")))
            }
        }
    }
}
