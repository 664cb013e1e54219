//! Self-fencing with SBD.

use maud::{Markup, html};

use crate::components::{act, pill};
use crate::phrases::Tone;
use crate::{Language, View, Viewer, Watchdog};

pub(crate) fn render(view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let is_on = viewer.watchdogs.iter().any(|node| node.is_enabled || node.runs);
    html! {
        div.title { h1 { (l.say("Watchdogs (SBD)", "Watchdogs (SBD)")) } }
        p.soft {
            (l.say(
                "With SBD a node that has lost the others, or its shared disk, resets itself. It needs a watchdog in every node.",
                "Con SBD, un nodo que ha perdido a los demás, o su disco compartido, se reinicia solo. Cada nodo necesita un watchdog.",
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
            @if viewer.watchdogs.is_empty() { p.soft { (l.say("No node has answered.", "Ningún nodo ha respondido.")) } }
            div.acts { (act(viewer, view, if is_on { "sbd-disable" } else { "sbd-enable" }, &[])) }
        }
    }
}

fn state(l: Language, node: &Watchdog) -> (Tone, &'static str) {
    match (node.is_known, node.is_installed, node.is_enabled, node.runs) {
        (false, ..) => (Tone::Quiet, l.say("unknown", "desconocido")),
        (_, false, ..) => (Tone::Quiet, l.say("not installed", "no instalado")),
        (.., true, true) => (Tone::Good, l.say("watches", "vigila")),
        (.., true, false) => {
            (Tone::Warn, l.say("begins with the next start", "empieza en el próximo arranque"))
        }
        (.., false, true) => (Tone::Warn, l.say("ends with the next stop", "acaba en la próxima parada")),
        (.., false, false) => (Tone::Quiet, l.say("off", "apagado")),
    }
}
