//! The targets that are notified of incidents.

use event_log::notification::{Channel, Target};
use maud::{Markup, html};
use snapshot::Snapshot;

use crate::actions::notifications::{
    NOTIFY_CHAT, NOTIFY_MAIL, NOTIFY_REMOVE, NOTIFY_SCRIPT, NOTIFY_TEST, NOTIFY_WEBHOOK,
};
use crate::components::{act, act_on, pill, tabs, time};
use crate::phrases::Tone;
use crate::{View, Viewer};

pub(super) fn render(snapshot: &Snapshot, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let channels = [
        (&NOTIFY_MAIL, l.say("Through an SMTP server or sendmail.", "Mediante un servidor SMTP o sendmail.")),
        (
            &NOTIFY_CHAT,
            l.say("Text for Slack and compatible chats.", "Texto para Slack y chats compatibles."),
        ),
        (&NOTIFY_WEBHOOK, l.say("The incident as JSON.", "El incidente en JSON.")),
        (&NOTIFY_SCRIPT, l.say("For any other system.", "Para cualquier otro sistema.")),
    ];
    html! {
        div.title { h1 { (l.say("Notifications", "Notificaciones")) } }
        (tabs(viewer, view))
        p.soft { (l.say(
            "Each target is told what caused an incident, and when it has ended.",
            "Cada destino recibe la causa de un incidente y el aviso de que ha terminado.",
        )) }
        section.panel {
            h2 { (l.say("Targets", "Destinos")) }
            ul.rows { @for target in &snapshot.notification_targets { (row(snapshot, target, view, viewer)) } }
            @if snapshot.notification_targets.is_empty() { p.soft { (l.say("No targets.", "No hay destinos.")) } }
        }
        @if viewer.rights.allow(privileges::Privilege::Configure) {
            section.panel {
                h2 { (l.say("Add a target", "Añadir un destino")) }
                div.tiles { @for (action, text) in channels { div { (act(viewer, view, action, &[])) p { small { (text) } } } } }
            }
        }
    }
}

fn row(snapshot: &Snapshot, target: &Target, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let kind = match target.channel {
        Channel::Mail { .. } => l.say("Mail", "Correo"),
        Channel::Webhook { .. } => "Webhook",
        Channel::Chat { .. } => "Chat",
        Channel::Script { .. } => "Script",
    };
    let last = snapshot.last_attempts.get(&target.id);
    html! {
        li {
            div {
                strong { (target.channel.destination()) } " " small { (kind) " · " (target.id) }
                @if !target.is_enabled { " " (pill(Tone::Quiet, l.say("Disabled", "Deshabilitado"))) }
                @if let Some((at_ms, attempt)) = last {
                    @match &attempt.failure {
                        Some(reason) => p.bad { (l.say("Last notification failed: ", "Última notificación fallida: ")) (time(viewer, at_ms / 1_000)) ", " (reason) },
                        None => p.soft { (l.say("Last notification: ", "Última notificación: ")) (time(viewer, at_ms / 1_000)) },
                    }
                }
            }
            div.acts { (act_on(viewer, view, &NOTIFY_TEST, &target.id)) (act_on(viewer, view, &NOTIFY_REMOVE, &target.id)) }
        }
    }
}
