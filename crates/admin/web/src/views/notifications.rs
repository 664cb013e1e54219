//! The targets that are notified of incidents.

use event_log::notification::{Channel, Target};
use maud::{Html, html};
use snapshot::Snapshot;

use crate::actions::notifications::{
    NOTIFY_CHAT, NOTIFY_MAIL, NOTIFY_REMOVE, NOTIFY_SCRIPT, NOTIFY_TEST, NOTIFY_WEBHOOK,
};
use crate::components::{act, act_on, pill, time};
use crate::phrases::Tone;
use crate::{Details, Language, Running, View, Viewer};

pub(super) fn render(running: &Running, view: &View, viewer: &Viewer) -> Html {
    let snapshot = &running.snapshot;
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
        p.soft { (l.say(
            "Each target is told what caused an incident, and when it has ended.",
            "Cada destino recibe la causa de un incidente y el aviso de que ha terminado.",
        )) }
        section.panel {
            h2 { (l.say("Targets", "Destinos")) }
            ul.rows { @for target in &snapshot.notification_targets { (row(snapshot, target, view, viewer)) } }
            @if matches!(viewer.details, Details::Failed(_)) { (super::unavailable(viewer)) }
            @if notifies_no_one(running, viewer) { p.caution { (no_one(l)) } }
            @else if snapshot.notification_targets.is_empty() { p.soft { (l.say("No targets.", "No hay destinos.")) } }
        }
        @if viewer.rights.allow(privileges::Privilege::Configure) {
            section.panel {
                h2 { (l.say("Add a target", "Añadir un destino")) }
                div.tiles { @for (action, text) in channels { div { (act(viewer, view, action, &[])) p { small { (text) } } } } }
            }
        }
    }
}

/// Whether there is neither an enabled target nor an alert of Pacemaker's own kind. ACLs may hide both.
fn notifies_no_one(running: &Running, viewer: &Viewer) -> bool {
    let targets = &running.snapshot.notification_targets;
    let section = running.cib.root_element().path(&["configuration", "alerts"]);
    // Each target is stored as an alert.
    let alerts = section.map_or(0, |section| section.children_named("alert").count());
    viewer.rights.reads_whole_cib
        && alerts == targets.len()
        && targets.iter().all(|target| !target.is_enabled)
}

fn no_one(l: Language) -> &'static str {
    l.say(
        "The cluster would notify no one of an incident.",
        "El clúster no avisaría a nadie de un incidente.",
    )
}

/// The notice that no one would be notified, if that is so.
pub(super) fn unnotified(running: &Running, viewer: &Viewer) -> Html {
    let l = viewer.language;
    // The element is always there, so that a live update finds those after it in their places.
    html! {
        div { @if notifies_no_one(running, viewer) {
            div.notice.quiet #unnotified {
                p { (no_one(l)) }
                @if viewer.rights.permit(&NOTIFY_MAIL) {
                    a.a href=(View::Notifications.address()) { (l.say("Add a target", "Añadir un destino")) }
                }
            }
        } }
    }
}

fn row(snapshot: &Snapshot, target: &Target, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let kind = match target.channel {
        Channel::Mail { .. } => l.say("Mail", "Correo"),
        Channel::Webhook { .. } => "Webhook",
        Channel::Chat { .. } => "Chat",
        Channel::Script { .. } => "Script",
    };
    let last = snapshot.last_attempts.get(&target.id);
    let test = match &viewer.details {
        Details::LastTests(all) => all.get(&target.id),
        _ => None,
    };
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
                @if let Some(test) = test {
                    @let at = time(viewer, test.at_ms / 1_000);
                    @if test.failures.is_empty() {
                        p.soft { (l.say("Last test succeeded: ", "Última prueba correcta: ")) (at) }
                    } @else {
                        p.bad { (l.say("Last test failed: ", "Última prueba fallida: ")) (at) ", " (test.failures.join("; ")) }
                    }
                }
                @if snapshot.rate_limited_targets.contains(&target.id) {
                    p { (pill(Tone::Warn, l.say("The rate limit is holding back a message", "El límite de frecuencia retiene un mensaje"))) }
                }
            }
            div.acts { (act_on(viewer, view, &NOTIFY_TEST, &target.id)) (act_on(viewer, view, &NOTIFY_REMOVE, &target.id)) }
        }
    }
}
