//! Self-fencing with SBD.

use maud::{Html, html};

use crate::actions::fencing::{SBD_DISABLE, SBD_ENABLE};
use crate::components::{act, pill, tabs};
use crate::phrases::Tone;
use crate::{Language, View, Viewer, Watchdog};

pub(crate) fn render(view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let is_on = viewer.watchdogs.iter().any(|node| node.is_enabled || node.runs);
    html! {
        div.title { h1 { "Fencing" } }
        (tabs(viewer, view))
        p.soft {
            (l.say(
                "With SBD, a node resets itself when it loses quorum or its shared disk. Every node needs a watchdog device.",
                "Con SBD, un nodo se reinicia a sí mismo cuando pierde el quórum o su disco compartido. Cada nodo necesita un dispositivo watchdog.",
            ))
        }
        section.panel {
            ul.rows {
                @for node in &*viewer.watchdogs {
                    @let (tone, state) = state(l, node);
                    li {
                        span {
                            strong { (node.name) } " " (pill(tone, state))
                            @if !node.device.is_empty() { " " small { (node.device) } }
                        }
                        @if !node.disks.is_empty() { span { (l.say("disk", "disco")) " " (node.disks) } }
                    }
                }
            }
            @if viewer.watchdogs.is_empty() { p.soft { (l.say("No node has responded.", "Ningún nodo ha respondido.")) } }
            div.acts { (act(viewer, view, if is_on { &SBD_DISABLE } else { &SBD_ENABLE }, &[])) }
        }
    }
}

fn state(l: Language, node: &Watchdog) -> (Tone, &'static str) {
    match (node.is_known, node.is_installed, node.is_enabled, node.runs) {
        (false, ..) => (Tone::Quiet, l.say("Unknown", "Desconocido")),
        (_, false, ..) => (Tone::Quiet, l.say("Not installed", "No instalado")),
        (.., true, true) => (Tone::Good, l.say("Active", "Activo")),
        (.., true, false) => {
            (Tone::Warn, l.say("Enabled from the next cluster start", "Habilitado desde el próximo inicio"))
        }
        (.., false, true) => {
            (Tone::Warn, l.say("Active until the cluster stops", "Activo hasta detener el clúster"))
        }
        (.., false, false) => (Tone::Quiet, l.say("Disabled", "Deshabilitado")),
    }
}
