//! Fence devices, fencing levels and the fencing history.

use maud::{Html, html};
use snapshot::{Event, EventKind, NodeState, Snapshot};

use super::resource::common_actions;
use crate::actions::cluster::SET_PROPERTY;
use crate::actions::fencing::{DEVICE_CREATE, LEVEL, LEVEL_ADD, LEVEL_REMOVE, PROTECT};
use crate::actions::fields::{NAME, NODE, VALUE};
use crate::advice::fix;
use crate::components::{act, act_named, event_list, link, places, state_in, tabs};
use crate::translate::Translate;
use crate::{View, Viewer};

pub(super) fn render(snapshot: &Snapshot, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let devices: Vec<_> =
        snapshot.primitives().into_iter().map(|(one, _)| one).filter(|one| one.is_fence_device).collect();
    let events: Vec<&Event> = snapshot
        .events
        .iter()
        .filter(|event| matches!(event.what, EventKind::Fencing { .. } | EventKind::FencingRequest { .. }))
        .collect();
    let is_off = snapshot.is_fencing_off;
    html! {
        div.title { h1 { "Fencing" } div.acts { (act(viewer, view, &PROTECT, &[])) (act(viewer, view, &DEVICE_CREATE, &[])) } }
        (tabs(viewer, view))
        p.soft {
            (l.say(
                "Fencing (STONITH) powers off or isolates a node whose state is unknown, so that its resources can be recovered without running on two nodes at once.",
                "El fencing (STONITH) apaga o aísla un nodo cuyo estado se desconoce, para poder recuperar sus recursos sin que se ejecuten en dos nodos a la vez.",
            ))
        }
        @if let Some(protection) = &snapshot.protection {
            div class={ "notice " (if super::is_fencing_failing(snapshot) { "bad" } else if protection.remedy.is_some() { "warn" } else { "ok" }) } {
                p { (protection.verdict.text(l)) "." }
                @if is_off && !devices.is_empty() {
                    (switch("true", l.say("Enable fencing", "Habilitar el fencing"), view, viewer))
                } @else if let Some(next) = &protection.remedy {
                    (fix(viewer, view, next))
                    (disable_fencing(snapshot, view, viewer))
                }
            }
        }
        section.panel {
            h2 { (l.say("Fence devices", "Dispositivos de fencing")) }
            ul.rows {
                @for one in &devices {
                    li {
                        span { (link(&View::Resource(one.id.clone()), &one.id)) " " (state_in(l, snapshot, one)) " " small { (one.agent) } }
                        span { (places(l, one)) }
                        div.acts { (common_actions(one, view, viewer)) }
                    }
                }
            }
            @if devices.is_empty() { p.soft { (l.say("No fence devices are configured.", "No hay dispositivos de fencing configurados.")) } }
        }
        section.panel {
            h2 { (l.say("Fencing levels", "Niveles de fencing")) }
            ul.rows {
                @for level in &snapshot.levels {
                    li {
                        span { strong { (level.target) } " " (level.index) ": " (level.devices.join(" + ")) }
                        (act(viewer, view, &LEVEL_REMOVE, &[(NODE, &level.target), (LEVEL, &level.index)]))
                    }
                }
            }
            @if snapshot.levels.is_empty() {
                p.soft { (l.say("Without levels, the cluster tries every device that can fence the node.", "Sin niveles, el clúster prueba todos los dispositivos que pueden hacer fencing del nodo.")) }
            }
            div.acts { (act(viewer, view, &LEVEL_ADD, &[])) }
        }
        section.panel { h2 { (l.say("Fencing history", "Historial de fencing")) } (event_list(viewer, &events)) }
    }
}

fn switch(value: &str, text: &str, view: &View, viewer: &Viewer) -> Html {
    act_named(viewer, view, &SET_PROPERTY, &[(NAME, "stonith-enabled"), (VALUE, value)], text)
}

/// The button that lets a new cluster run without fencing. With a device or an unclean node, it would be the dangerous way out
/// of a failure, so there is none.
pub(crate) fn disable_fencing(snapshot: &Snapshot, view: &View, viewer: &Viewer) -> Html {
    let has_device = snapshot.primitives().iter().any(|(one, _)| one.is_fence_device);
    let has_lost_node = snapshot.nodes.iter().any(|node| node.state == NodeState::Lost);
    if snapshot.is_fencing_off || has_device || has_lost_node {
        return html! {};
    }
    let text =
        viewer.language.say("Disable fencing (testing only)", "Deshabilitar el fencing (solo para pruebas)");
    switch("false", text, view, viewer)
}

/// The URL at which this viewer sets up fencing: the choice of its kinds, or else the page.
pub(crate) fn fencing_setup(viewer: &Viewer) -> String {
    if viewer.rights.permit(&PROTECT) {
        View::Fencing.with(&[("do", PROTECT.name)])
    } else {
        View::Fencing.address()
    }
}
