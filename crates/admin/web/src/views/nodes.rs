//! The list of nodes, and the page of one node.

use maud::{Html, html};
use snapshot::{Collection, Node, NodeKind, NodeState, Resource, Snapshot};

use super::missing;
use crate::actions::cluster::{START_ALL, STOP_ALL};
use crate::actions::fencing::{CONFIRM_FENCING, FENCE, FENCE_TEST};
use crate::actions::fields::NODE;
use crate::actions::nodes::{
    MAINTENANCE, NODE_ADD, NODE_ATTRIBUTE, NODE_REMOVE, NODE_START, NODE_STOP, NODE_UTILIZATION,
    SIMULATE_FAILURE, STANDBY, STANDBY_ANYWAY, UNMAINTENANCE, UNSTANDBY, UNSTANDBY_ANYWAY,
};
use crate::components::{
    act, checks, folded_rows, link, menu, pairs, pill, recent_events, resource_link, state_in, tabs,
};
use crate::language::say;
use crate::phrases::{self, Tone};
use crate::{Filter, Language, View, Viewer};

const EVENTS_MAX: usize = 20;

fn kind(l: Language, node: &Node) -> String {
    let kind = match (node.kind, &node.bundle) {
        (NodeKind::Member, _) => say!(l, "Cluster node", "Nodo del clúster"),
        (NodeKind::Remote, _) => say!(l, "Remote node", "Nodo remoto"),
        (NodeKind::Guest, None) => say!(l, "Guest node", "Nodo invitado"),
        (NodeKind::Guest, Some(bundle)) => {
            say!(l, "Replica of bundle {bundle}", "Réplica del bundle {bundle}")
        }
    };
    node.host.as_ref().map(|host| say!(l, "{kind} on {host}", "{kind} en {host}")).unwrap_or(kind)
}

/// The node's kind, its addresses and whether it is the DC, as one line.
pub(super) fn facts(l: Language, snapshot: &Snapshot, node: &Node, with_kind: bool) -> String {
    // corosync.conf may have the node's name instead of an address.
    let addresses = node.addresses.iter().filter(|one| **one != node.name).cloned();
    let dc = (snapshot.dc.as_ref() == Some(&node.name)).then(|| "DC".to_string());
    with_kind.then(|| kind(l, node)).into_iter().chain(addresses).chain(dc).collect::<Vec<_>>().join(" · ")
}

/// The primitives and bundles that run on a node.
fn resources<'a>(snapshot: &'a Snapshot, node: &Node) -> Vec<&'a Resource> {
    let bundles = snapshot.resources.iter().filter(|one| one.collection == Collection::Bundle);
    let all = snapshot
        .primitives()
        .into_iter()
        .map(|(one, _)| one)
        .filter(|one| !snapshot.is_helper(one))
        .chain(bundles);
    all.filter(|one| one.places.iter().chain(&one.unclean_places).any(|place| place.node == node.name))
        .collect()
}

fn log_button(node: &Node, viewer: &Viewer) -> Html {
    let text = viewer.language.say("Log", "Registro");
    html! {
        @if viewer.rights.may_read_logs() && node.bundle.is_none() {
            a.a href=(View::Log(node.name.clone(), Filter::default()).address()) aria-label={ (text) ": " (node.name) } { (text) }
        }
    }
}

pub(super) fn list(snapshot: &Snapshot, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let (votes, count) = (l.say("Votes", "Votos"), l.say("Resources", "Recursos"));
    html! {
        div.title { h1 { (l.say("Nodes", "Nodos")) } (act(viewer, view, &NODE_ADD, &[])) }
        (tabs(viewer, view))
        section.panel {
            table {
                thead { tr {
                    th { (l.say("Name", "Nombre")) } th { (l.say("State", "Estado")) } th { (l.say("Type", "Tipo")) } th { (l.say("Addresses", "Direcciones")) }
                    th.number { (votes) } th.number { (count) } th { span.unseen { (l.say("Actions", "Acciones")) } }
                } }
                tbody { @for node in &snapshot.nodes {
                    @let (tone, state) = phrases::node_state(l, node.state);
                    tr {
                        th scope="row" { (link(&View::Node(node.name.clone()), &node.name)) }
                        td { (pill(tone, state)) }
                        td { (kind(l, node)) @if snapshot.dc.as_ref() == Some(&node.name) { ", DC" } }
                        td { (node.addresses.join(", ")) }
                        td.number data-label=(votes) { @if let Some(votes) = node.votes { (votes) } }
                        td.number data-label=(count) { (resources(snapshot, node).len()) }
                        td.buttons {
                            @if node.bundle.is_none() { (act(viewer, view, if node.is_standby { &UNSTANDBY } else { &STANDBY }, &[(NODE, &node.name)])) }
                            (log_button(node, viewer))
                        }
                    }
                } }
            }
        }
        div.acts {
            @if snapshot.nodes.iter().any(|node| node.kind == NodeKind::Member && !node.state.is_there()) { (act(viewer, view, &START_ALL, &[])) }
            (act(viewer, view, &STOP_ALL, &[]))
        }
    }
}

fn actions(node: &Node, view: &View, viewer: &Viewer) -> Html {
    let act = |action| act(viewer, view, action, &[(NODE, &node.name)]);
    // Other nodes do not run Corosync; their connection resource starts and stops them.
    let is_member = node.kind == NodeKind::Member;
    let more = [
        html! { (act(&NODE_ATTRIBUTE)) (act(&NODE_UTILIZATION)) },
        html! { (act(&FENCE)) (act(&FENCE_TEST)) @if node.state == NodeState::Lost { (act(&CONFIRM_FENCING)) } },
        html! { @if is_member { (act(&NODE_REMOVE)) } },
    ];
    html! {
        (act(if node.is_standby { &UNSTANDBY } else { &STANDBY }))
        (act(if node.is_standby { &UNSTANDBY_ANYWAY } else { &STANDBY_ANYWAY }))
        (act(if node.is_maintenance { &UNMAINTENANCE } else { &MAINTENANCE }))
        @if is_member { (act(if node.state.is_there() { &NODE_STOP } else { &NODE_START })) }
        @if node.state.is_there() { (act(&SIMULATE_FAILURE)) }
        (log_button(node, viewer))
        (menu(viewer.language.say("More", "Más"), &more))
    }
}

pub(super) fn one(snapshot: &Snapshot, name: &str, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let Some(node) = snapshot.node(name) else { return missing(viewer, name, &View::Nodes) };
    let (tone, state) = phrases::node_state(l, node.state);
    let events: Vec<_> = snapshot.events.iter().filter(|event| event.node == name).collect();
    let (unknown_tone, unknown) = phrases::resource_state(l, snapshot::State::Unknown);
    let row = |one: &Resource| {
        html! {
            (resource_link(&one.id))
            @if one.unclean_places.iter().any(|place| place.node == name) { (pill(unknown_tone, unknown)) } @else { (state_in(l, snapshot, one)) }
        }
    };
    let resources: Vec<Html> = resources(snapshot, node).into_iter().map(row).collect();
    html! {
        div.title { h1 { (node.name) } (pill(tone, state)) }
        p.soft { (facts(l, snapshot, node, true)) }
        div.acts {
            @match &node.bundle {
                Some(bundle) => a.a href=(View::Resource(bundle.clone()).address()) { "Bundle " (bundle) },
                None => (actions(node, view, viewer)),
            }
        }
        div.columns {
            section.panel {
                h2 { (l.say("Resources", "Recursos")) }
                (folded_rows(l, &resources))
                @if resources.is_empty() { p.soft { (l.say("No resources run on this node.", "No se ejecuta ningún recurso en este nodo.")) } }
                (checks(l, &node.checks))
            }
            section.panel {
                h2 { @if node.kind == NodeKind::Member { (l.say("Corosync links", "Enlaces de Corosync")) } @else { (l.say("Connection", "Conexión")) } }
                ul.rows {
                    @for one in &node.links {
                        @let (tone, text) = if one.is_up { (Tone::Good, l.say("Connected", "Conectado")) } else { (Tone::Bad, l.say("Disconnected", "Desconectado")) };
                        li { span { (l.say("Link", "Enlace")) " " (one.number) ": " (one.address) } (pill(tone, text)) }
                    }
                }
                @if node.name == viewer.here { p.soft { (l.say("This node serves the web UI. Its links are listed with the other nodes.", "Este nodo sirve la interfaz web. Sus enlaces aparecen en los demás nodos.")) } }
                @else if node.kind != NodeKind::Member { p.soft { (l.say("This node uses Pacemaker Remote instead of Corosync.", "Este nodo usa Pacemaker Remote en lugar de Corosync.")) } }
                @else if node.links.is_empty() { p.soft { (l.say("No link status is available.", "No hay información de los enlaces.")) } }
                (pairs(l.say("Node attributes", "Atributos del nodo"), &node.attributes))
                (pairs(l.say("Utilization", "Utilización"), &node.utilization))
            }
        }
        (recent_events(viewer, &events, EVENTS_MAX, Filter { node: name.into(), ..Filter::default() }))
    }
}
