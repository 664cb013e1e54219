//! The cluster services on each node, as that node reports them.

use maud::{Markup, html};

use crate::components::{act, pill};
use crate::phrases::Tone;
use crate::{Daemon, Language, View, Viewer};

pub(crate) fn render(view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let names: Vec<&str> = viewer.watchdogs.iter().map(|node| node.name.as_str()).collect();
    html! {
        div.title { h1 { (l.say("Daemons", "Demonios")) } (act(viewer, view, "auth", &[("nodes", &names.join(" "))])) }
        p.soft { (l.say("Each node is asked every few seconds.", "Se pregunta a cada nodo cada pocos segundos.")) }
        div.columns {
            @for node in &*viewer.watchdogs {
                section.panel {
                    h2 { (node.name) }
                    ul.rows { @for daemon in &node.daemons { (row(l, daemon)) } }
                    @if !node.is_known {
                        p.bad { (l.say("It does not answer, or does not accept this node.", "No responde, o no acepta a este nodo.")) }
                    }
                }
            }
        }
        @if names.is_empty() { p.soft { (l.say("No node has answered.", "Ningún nodo ha respondido.")) } }
    }
}

fn row(l: Language, daemon: &Daemon) -> Markup {
    let (tone, state) = match daemon.runs {
        true => (Tone::Good, l.say("running", "funciona")),
        false => (Tone::Quiet, l.say("stopped", "parado")),
    };
    let boot = match daemon.is_enabled {
        true => l.say("starts with the machine", "arranca con la máquina"),
        false => l.say("does not start with the machine", "no arranca con la máquina"),
    };
    html! { li { span { strong { (daemon.name) } " " small { (boot) } } (pill(tone, state)) } }
}
