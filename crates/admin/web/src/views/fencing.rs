//! Fence devices, fencing levels and the fencing history.

use maud::{Markup, html};
use snapshot::{Event, EventKind, Snapshot};

use crate::components::{act, act_named, event_list, link, places, remedy, state_of};
use crate::translate::Translate;
use crate::{View, Viewer};

pub(super) fn render(snapshot: &Snapshot, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let devices: Vec<_> =
        snapshot.primitives().into_iter().map(|(one, _)| one).filter(|one| one.is_fence_device).collect();
    let events: Vec<&Event> =
        snapshot.events.iter().filter(|event| matches!(event.what, EventKind::Fencing { .. })).collect();
    let is_off = snapshot.is_fencing_off;
    let (switch, value) = ("stonith-enabled", if is_off { "true" } else { "false" });
    html! {
        div.title { h1 { (l.say("Fencing", "Aislamiento")) } (act(viewer, view, "device-create", &[])) }
        p.soft {
            (l.say(
                "When a node is lost, nobody knows what it still does. A fence device cuts its power, so that its services can start elsewhere without running twice.",
                "Cuando se pierde un nodo, nadie sabe qué hace todavía. Un dispositivo de aislamiento le corta la corriente, para que sus servicios arranquen en otro sitio sin funcionar dos veces.",
            ))
        }
        @if let Some(protection) = &snapshot.protection {
            div class={ "notice " (if protection.remedy.is_some() { "warn" } else { "ok" }) } {
                p { strong { (protection.verdict.text(l)) "." } @if let Some(next) = &protection.remedy { " " (remedy(l, next)) } }
                // Disabling fencing is not offered while it works.
                @if protection.remedy.is_some() && (!devices.is_empty() || !is_off) {
                    (act_named(viewer, view, "property", &[("name", switch), ("value", value)], if is_off { l.say("Switch it on", "Activarlo") } else { l.say("Go without (for trying only)", "Seguir sin él (solo para probar)") }))
                }
            }
        }
        section.panel {
            h2 { (l.say("Devices", "Dispositivos")) }
            ul.rows {
                @for one in &devices {
                    li {
                        span { (link(&View::Resource(one.id.clone()), &one.id)) " " (state_of(l, one)) " " small { (one.agent) } }
                        span { (places(l, &one.places)) }
                    }
                }
            }
            @if devices.is_empty() { p.soft { (l.say("There is none yet.", "Aún no hay ninguno.")) } }
        }
        section.panel {
            h2 { (l.say("Levels", "Niveles")) }
            ul.rows {
                @for level in &snapshot.levels {
                    li {
                        span { strong { (level.target) } " " (level.index) ": " (level.devices.join(" + ")) }
                        (act(viewer, view, "level-remove", &[("node", &level.target), ("level", &level.index)]))
                    }
                }
            }
            @if snapshot.levels.is_empty() {
                p.soft { (l.say("Without levels every device that can is tried.", "Sin niveles se prueba cada dispositivo que pueda.")) }
            }
            div.acts { (act(viewer, view, "level-add", &[])) }
        }
        p { (link(&View::Watchdogs, l.say("Nodes that end themselves: watchdogs (SBD)", "Nodos que se apagan solos: watchdogs (SBD)"))) }
        section.panel { h2 { (l.say("History", "Historial")) } (event_list(viewer, &events)) }
    }
}
