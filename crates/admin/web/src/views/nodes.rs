//! All nodes, and one of them.

use maud::{Markup, html};
use snapshot::{Node, NodeKind, NodeState, Resource, Snapshot};

use super::missing;
use crate::components::{act, event_list, link, pairs, pill, state_of};
use crate::phrases;
use crate::{View, Viewer};

pub(super) fn list(snapshot: &Snapshot, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    html! {
        div.title {
            h1 { (l.say("Nodes", "Nodos")) } (act(viewer, view, "node-add", &[]))
            a.a href=(View::Daemons.address()) { (l.say("Daemons", "Demonios")) }
        }
        section.panel {
            table {
                thead { tr {
                    th { (l.say("Name", "Nombre")) } th { (l.say("State", "Estado")) } th { (l.say("Addresses", "Direcciones")) }
                    th { (l.say("Votes", "Votos")) } th { (l.say("Runs", "Ejecuta")) }
                } }
                tbody { @for node in &snapshot.nodes {
                    @let (tone, state) = phrases::node_state(l, node.state);
                    tr {
                        th scope="row" { (link(&View::Node(node.name.clone()), &node.name)) }
                        td { (pill(tone, state)) }
                        td { (node.addresses.join(", ")) }
                        td { (node.votes.map_or_else(|| "–".to_string(), |votes| votes.to_string())) }
                        td { (on(snapshot, node).len()) }
                    }
                } }
            }
        }
        div.acts { (act(viewer, view, "start-all", &[])) (act(viewer, view, "stop-all", &[])) (act(viewer, view, "enable-all", &[])) (act(viewer, view, "disable-all", &[])) }
    }
}

fn on<'a>(snapshot: &'a Snapshot, node: &Node) -> Vec<&'a Resource> {
    let runs = |one: &&Resource| one.places.iter().any(|place| place.node == node.name);
    snapshot.primitives().into_iter().map(|(one, _)| one).filter(runs).collect()
}

pub(super) fn one(snapshot: &Snapshot, name: &str, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let Some(node) = snapshot.node(name) else { return missing(viewer, name, &View::Nodes) };
    let (tone, state) = phrases::node_state(l, node.state);
    let events: Vec<_> = snapshot.events.iter().filter(|event| event.node == name).collect();
    let act = |action: &str| act(viewer, view, action, &[("node", name)]);
    let is_away = matches!(node.state, NodeState::Offline | NodeState::Lost);
    html! {
        div.title { h1 { (node.name) } (pill(tone, state)) }
        p.soft {
            @match node.kind {
                NodeKind::Member => {}
                NodeKind::Remote => { (l.say("remote node", "nodo remoto")) " · " }
                NodeKind::Guest => { (l.say("guest node", "nodo invitado")) " · " }
            }
            // If corosync.conf has host names instead of addresses, do not repeat the name.
            @let leads = (snapshot.dc.as_deref() == Some(name)).then(|| l.say("leads the cluster", "dirige el clúster"));
            @let facts: Vec<&str> = node.addresses.iter().map(String::as_str).filter(|one| *one != node.name).chain(leads).collect();
            (facts.join(" · "))
        }
        div.acts {
            (act(if node.is_standby { "unstandby" } else { "standby" }))
            (act(if node.is_maintenance { "unmaintenance" } else { "maintenance" }))
            @if is_away { (act("node-start")) } @else { (act("node-stop")) (act("down")) }
            details.more {
                summary.a { (l.say("More", "Más")) }
                div.acts { (act("attribute")) (act("utilization")) (act("fence")) @if node.state == NodeState::Lost { (act("confirm")) } (act("node-remove")) }
            }
        }
        div.columns {
            section.panel {
                h2 { (l.say("Runs here", "Funciona aquí")) }
                ul.rows {
                    @for one in on(snapshot, node) { li { (link(&View::Resource(one.id.clone()), &one.id)) (state_of(l, one)) } }
                }
                @if on(snapshot, node).is_empty() { p.soft { (l.say("Nothing.", "Nada.")) } }
            }
            section.panel {
                h2 { (l.say("Connections", "Conexiones")) }
                ul.rows {
                    @for one in &node.links {
                        @let (tone, text) = if one.is_up { (phrases::Tone::Good, l.say("connected", "conectado")) } else { (phrases::Tone::Bad, l.say("no answer", "sin respuesta")) };
                        li { span { (l.say("link", "enlace")) " " (one.number) ": " (one.address) } (pill(tone, text)) }
                    }
                }
                @if node.name == viewer.here { p.soft { (l.say("You are looking from here.", "Está mirando desde aquí.")) } }
                @else if node.links.is_empty() { p.soft { (l.say("None is known.", "No se conoce ninguna.")) } }
                (pairs(l.say("Attributes", "Atributos"), &node.attributes))
                (pairs(l.say("Capacity", "Capacidad"), &node.utilization))
            }
        }
        section.panel { h2 { (l.say("History", "Historial")) } (event_list(viewer, &events)) }
    }
}
