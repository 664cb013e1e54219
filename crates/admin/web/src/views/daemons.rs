//! The cluster services on each node, as that node reports them.

use maud::{Html, html};

use crate::actions::cluster::{DISABLE_ALL, ENABLE_ALL};
use crate::actions::fields::NODES;
use crate::actions::nodes::AUTHENTICATE;
use crate::components::{act, pill, tabs};
use crate::phrases::Tone;
use crate::{Daemon, Language, View, Viewer};

pub(crate) fn render(view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let names: Vec<&str> = viewer.watchdogs.iter().map(|node| node.name.as_str()).collect();
    // A node that has not answered may be in either state.
    let any_is = |is_enabled: bool| {
        let matches = |daemon: &Daemon| {
            matches!(daemon.name.as_str(), "corosync" | "pacemaker") && daemon.is_enabled == is_enabled
        };
        viewer.watchdogs.iter().any(|node| !node.is_known || node.daemons.iter().any(matches))
    };
    html! {
        div.title { h1 { (l.say("Nodes", "Nodos")) } (act(viewer, view, &AUTHENTICATE, &[(NODES, &names.join(" "))])) }
        (tabs(viewer, view))
        p.soft { (l.say("The status is polled from each node every few seconds.", "El estado se consulta a cada nodo cada pocos segundos.")) }
        div.columns {
            @for node in &*viewer.watchdogs {
                section.panel {
                    h2 { (node.name) }
                    ul.rows { @for daemon in &node.daemons { (row(l, daemon)) } }
                    @if !node.is_known {
                        p.bad { (l.say("The node is unreachable, or this node is not authenticated to it.", "El nodo no está accesible, o este nodo no está autenticado ante él.")) }
                    }
                }
            }
        }
        div.acts {
            @if any_is(false) { (act(viewer, view, &ENABLE_ALL, &[])) }
            @if any_is(true) { (act(viewer, view, &DISABLE_ALL, &[])) }
        }
        @if names.is_empty() { p.soft { (l.say("No node has responded.", "Ningún nodo ha respondido.")) } }
    }
}

fn row(l: Language, daemon: &Daemon) -> Html {
    let (tone, state) = match daemon.runs {
        true => (Tone::Good, l.say("Running", "En ejecución")),
        false => (Tone::Quiet, l.say("Stopped", "Detenido")),
    };
    let boot = match daemon.is_enabled {
        true => l.say("enabled at boot", "habilitado en el arranque"),
        false => l.say("disabled at boot", "deshabilitado en el arranque"),
    };
    html! { li { span { strong { (daemon.name) } " " small { (boot) } } (pill(tone, state)) } }
}
