//! The buttons that lead from a remedy to its form or view.

use maud::{Html, html};
use snapshot::{Code, Finding};
use status::Remedy;

use crate::actions::cluster::{ENABLE_ALL, SET_PROPERTY, SILENCE};
use crate::actions::fencing::{CLEAR_FENCING_HISTORY, CONFIRM_FENCING, DEVICE_CREATE, FENCE, PROTECT};
use crate::actions::fields::{NAME, NODE, RESOURCE, VALUE};
use crate::actions::nodes::{NODE_START, UNMAINTENANCE, UNSTANDBY};
use crate::actions::notifications::NOTIFY_TEST;
use crate::actions::resources::{CLEANUP, CLEAR, ENABLE, MANAGE, META, MOVE};
use crate::components::{act, act_named, act_on, remedy};
use crate::language::say;
use crate::{Filter, View, Viewer};

/// The button for a remedy. Its command is shown instead if it needs a shell, or the viewer lacks the permission.
pub fn fix(viewer: &Viewer, view: &View, next: &Remedy) -> Html {
    match button(viewer, view, next).filter(|button| !crate::components::is_blank(button)) {
        Some(button) => button,
        None => html! { small { (remedy(viewer.language, next)) } },
    }
}

fn button(viewer: &Viewer, view: &View, next: &Remedy) -> Option<Html> {
    use Remedy as R;
    let l = viewer.language;
    let on = |action, object| act_on(viewer, view, action, object);
    let go =
        |target: View, text: &str| html! { @if target != *view { a.a href=(target.address()) { (text) } } };
    let property = |name: &str, value: &str| {
        let text = match (name, value) {
            ("maintenance-mode", "false") => {
                say!(l, "End maintenance mode", "Salir del modo de mantenimiento")
            }
            ("stop-all-resources", "false") => {
                say!(l, "Allow resources to start", "Permitir iniciar los recursos")
            }
            ("stonith-enabled" | "fencing-enabled", "true") => {
                say!(l, "Enable fencing", "Habilitar el fencing")
            }
            _ => say!(l, "Set {name}", "Definir {name}"),
        };
        act_named(viewer, view, &SET_PROPERTY, &[(NAME, name), (VALUE, value)], &text)
    };
    Some(match next {
        R::EnableResource(id) | R::EnableFenceDevice(id) => on(&ENABLE, id),
        R::ManageResource(id) => on(&MANAGE, id),
        R::CleanUpResource(id) | R::RepairResource { resource: id, .. } => act_named(
            viewer,
            view,
            &CLEANUP,
            &[(RESOURCE, id)],
            l.say("Clean up after fixing it", "Limpiar tras corregirlo"),
        ),
        R::ClearResource(id) => on(&CLEAR, id),
        R::MoveResource { resource, node } => act_named(
            viewer,
            view,
            &MOVE,
            &[(RESOURCE, resource), (NODE, node)],
            &say!(l, "Move to {node}", "Mover a {node}"),
        ),
        R::TestNotification(id) => on(&NOTIFY_TEST, id),
        R::ShowEvents(id) => go(View::Events(Filter::search(id)), l.say("View events", "Ver los eventos")),
        R::ConfirmUnclean(node) | R::ConfirmPending(node) => confirmation(viewer, view, node),
        R::SetMeta { resource, name, value } => {
            let fields = [(RESOURCE, resource.as_str()), (NAME, name), (VALUE, value)];
            let text = match *name {
                "maintenance" => say!(l, "End maintenance", "Quitar de mantenimiento"),
                _ => say!(l, "Set {name}={value}", "Definir {name}={value}"),
            };
            act_named(viewer, view, &META, &fields, &text)
        }
        R::ExplainResource(id) | R::ShowUtilization(id) => {
            go(View::Resource(id.clone()), &say!(l, "View {id}", "Ver {id}"))
        }
        R::ShowFenceDevice(id) | R::RecheckFenceDevice(id) => {
            go(View::Resource(id.clone()), &say!(l, "Check {id}", "Revisar {id}"))
        }
        R::RaiseTimeout { resource: id, .. } | R::RaiseFenceTimeout { device: id, .. } => html! {
            a.a href={ (View::Resource(id.clone()).address()) "#operations" } { (l.say("View operations", "Ver las operaciones")) }
        },
        R::ShowConstraints => {
            go(View::Constraints(Filter::default()), l.say("View constraints", "Ver las restricciones"))
        }
        R::ShowQuorum | R::ShowMissingNodes | R::ShowMembers => {
            go(View::Nodes, l.say("View nodes", "Ver los nodos"))
        }
        R::StartNode(node) => on(&NODE_START, node),
        R::RestoreNode(node) => html! {
            small { (say!(l, "Check the power and the network of {node}.", "Revise la alimentación y la red de {node}.")) }
            (on(&NODE_START, node))
        },
        R::RepairNode(node) => html! {
            small { (say!(l, "First fix the cause on {node}.", "Antes corrija la causa en {node}.")) }
            (on(&NODE_START, node))
        },
        R::EndStandby(node) => on(&UNSTANDBY, node),
        R::EndMaintenance(node) => on(&UNMAINTENANCE, node),
        R::SetProperty { name, value } => property(name, &value.to_string()),
        R::UnifyProperty { name, value } => property(name, value),
        R::SetTimeout { name, seconds } => property(name, &seconds.to_string()),
        R::EnableAtBoot => act(viewer, view, &ENABLE_ALL, &[]),
        R::CreateFenceDevice | R::ListFenceAgents => act(viewer, view, &DEVICE_CREATE, &[]),
        R::Protect | R::ProtectWithWitness => act(viewer, view, &PROTECT, &[]),
        R::ShowFenceDevices => {
            go(View::Fencing, l.say("Check the fence devices", "Revisar los dispositivos de fencing"))
        }
        R::RepairFenceDevice { device, node } => html! {
            (go(View::Resource(device.clone()), &say!(l, "Check {device}", "Revisar {device}")))
            (on(&CLEAR_FENCING_HISTORY, node))
        },
        R::FenceNode(node) => html! {
            (go(View::Fencing, l.say("Check the fence devices", "Revisar los dispositivos de fencing")))
            (act_named(viewer, view, &FENCE, &[(NODE, node)], l.say("Fence again after the repair", "Repetir el fencing tras reparar")))
        },
        R::ShowSbd => go(View::Watchdogs, l.say("View SBD", "Ver SBD")),
        _ => return None,
    })
}

/// The confirmation of a fencing can destroy data, so its button is folded away behind its condition.
fn confirmation(viewer: &Viewer, view: &View, node: &str) -> Html {
    let l = viewer.language;
    html! {
        details.last-resort {
            summary { (l.say("If fencing cannot be repaired", "Si no se puede reparar el fencing")) }
            p { (say!(l, "Power off {node} yourself and verify that it is off. Only then confirm it.", "Apague {node} usted mismo y compruebe que está apagado. Confírmelo solo entonces.")) }
            (act_on(viewer, view, &CONFIRM_FENCING, node))
        }
    }
}

/// What the viewer can do about a finding.
pub fn remedies(viewer: &Viewer, view: &View, finding: &Finding) -> Html {
    let l = viewer.language;
    html! {
        @if finding.code == Code::Protection && matches!(finding.remedy, Some(Remedy::ListFenceAgents | Remedy::Protect)) {
            a.a href=(crate::views::fencing_setup(viewer)) { (l.say("Configure fencing", "Configurar el fencing")) }
        } @else if finding.code == Code::Notification {
            a.a href=(View::Notifications.address()) { (l.say("View notifications", "Ver las notificaciones")) }
        } @else if let Some(next) = &finding.remedy {
            (fix(viewer, view, next))
        }
        @match &finding.last_resort {
            Some(Remedy::ConfirmPending(node)) => { (confirmation(viewer, view, node)) }
            Some(other) => {
                details.last-resort { summary { (l.say("If that does not help", "Si eso no basta")) } p { (remedy(l, other)) } }
            }
            None => {}
        }
        // Each node reports only its own start at boot, so that warning is silenced for all of them.
        @if let Some(key) = finding.key().map(|key| if key.code == Code::Boot { key.for_all() } else { key }) {
            span.minor { (act_on(viewer, view, &SILENCE, &key.to_string())) }
        }
    }
}
