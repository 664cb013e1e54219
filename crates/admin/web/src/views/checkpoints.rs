//! The configuration history: one row for each command, and the difference between two checkpoints.

use admin::store::Purpose;
use maud::{Html, html};

use super::unavailable;
use crate::actions::cluster::{CHECKPOINT, RESTORE, UNDO};
use crate::components::{act, act_named, link, pager, select, tabs, time};
use crate::language::say;
use crate::revisions::{CHANGES_MAX, CONTROLLER, Line};
use crate::{Details, Diff, Filter, LIVE, Language, Revision, Revisions, View, Viewer, phrases};

fn name(l: Language, name: &str) -> String {
    if name == LIVE { say!(l, "Current", "Actual") } else { format!("Checkpoint {name}") }
}

fn author(l: Language, revision: &Revision) -> Html {
    let Revision { user, client, node, .. } = revision;
    html! { @if user.is_empty() { "–" } @else { (user) " " small { (say!(l, "({client} on {node})", "({client} en {node})")) } } }
}

fn restore(revision: &Revision, viewer: &Viewer) -> Html {
    // The form opens above the difference that restoring would make.
    let (view, text) =
        (View::Diff(LIVE.into(), revision.name.clone()), viewer.language.say("Restore", "Restaurar"));
    html! { @if revision.name != LIVE { (act_named(viewer, &view, &RESTORE, &[(CHECKPOINT, &revision.name)], text)) } }
}

pub(super) fn list(filter: &Filter, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    html! {
        div.title { h1 { (l.say("History", "Historial")) } }
        (tabs(viewer, view))
        @if let Details::Revisions(revisions) = &viewer.details {
            section.panel {
                table.history {
                    thead { tr {
                        th { (l.say("Time", "Fecha")) } th { (l.say("Changes", "Cambios")) }
                        th { (l.say("Changed by", "Modificado por")) } th { span.unseen { (l.say("Actions", "Acciones")) } }
                    } }
                    tbody { @for revision in &revisions.page { (row(revision, view, viewer)) } }
                }
                (pager(l, filter, revisions.names.len().div_ceil(Revisions::PAGE_SIZE), View::Checkpoints))
            }
            (compare(l, &revisions.names))
            p.soft {
                (l.say(
                    "Each node keeps its own checkpoints. Commands in quick succession can share a row, which then names the author of the last. ",
                    "Cada nodo guarda sus propios checkpoints. Varias órdenes seguidas pueden compartir una fila, que indica entonces el autor de la última. ",
                ))
                (link(&View::Events(Filter { show: "configuration".into(), ..Filter::default() }), l.say("The event log lists every change.", "El registro de eventos incluye todos los cambios.")))
            }
        } @else { (unavailable(viewer)) }
    }
}

/// The form that selects two revisions. The user's choice survives live updates.
fn compare(l: Language, names: &[String]) -> Html {
    let labels: Vec<String> = names.iter().map(|one| name(l, one)).collect();
    let options: Vec<(&str, &str)> =
        names.iter().zip(&labels).map(|(name, label)| (name.as_str(), label.as_str())).collect();
    html! {
        div.tools #compare data-keep="" {
            @if let Some(latest) = names.get(1) {
                form.filter action=(View::Diff(String::new(), String::new()).action()) {
                    (select("from", l.say("From", "Desde"), latest, &options))
                    span aria-hidden="true" { "→" }
                    (select("to", l.say("To", "Hasta"), LIVE, &options))
                    button.a { (l.say("Compare", "Comparar")) }
                }
            }
        }
    }
}

fn row(revision: &Revision, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    html! {
        tr {
            th.tight scope="row" { @if let Some(at_s) = revision.at_s { (time(viewer, at_s)) } br; small { (name(l, &revision.name)) } }
            td {
                @match revision.purpose {
                    Some(Purpose::Undo) => strong { (l.say("Undo of an earlier command", "Se deshizo una orden anterior")) },
                    Some(Purpose::Restore) => strong { (l.say("Restore of a checkpoint", "Se restauró un checkpoint")) },
                    None => {}
                }
                @match &revision.previous {
                    Some((_, changes)) if changes.is_empty() => span.soft { (l.say("No lasting change", "Ningún cambio duradero")) },
                    Some((_, changes)) => ul {
                        @for change in changes.iter().take(CHANGES_MAX) { li { (phrases::change(l, change)) } }
                        @if changes.len() > CHANGES_MAX { @let more = changes.len() - CHANGES_MAX; li.soft { (say!(l, "{more} more", "{more} más")) } }
                    },
                    None => span.soft { (l.say("The state before it is not available", "El estado anterior no está disponible")) },
                }
            }
            td { (author(l, revision)) }
            td.buttons {
                @if let Some((previous, _)) = revision.previous.as_ref().filter(|(_, changes)| !changes.is_empty()) {
                    a.a href=(View::Diff(previous.clone(), revision.name.clone()).address()) aria-label={ "Diff: " (name(l, &revision.name)) } { "Diff" }
                    @if revision.client != CONTROLLER { (act(viewer, view, &UNDO, &[(CHECKPOINT, previous)])) }
                }
            }
        }
    }
}

pub(super) fn diff(view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    html! {
        div.title { h1 { (l.say("Configuration changes", "Cambios de configuración")) } }
        (tabs(viewer, view))
        @match &viewer.details {
            Details::Diff(diff) => (difference(diff, viewer)),
            _ => (unavailable(viewer)),
        }
    }
}

fn difference(diff: &Diff, viewer: &Viewer) -> Html {
    let l = viewer.language;
    html! {
        section.panel {
            ul.rows {
                @for (revision, side) in diff.revisions.iter().zip([l.say("From", "Desde"), l.say("To", "Hasta")]) {
                    li {
                        span {
                            span.soft { (side) ": " } strong { (name(l, &revision.name)) } " " small { (revision.version) }
                            @if let Some(at_s) = revision.at_s { " · " (time(viewer, at_s)) }
                            " · " (author(l, revision))
                        }
                        (restore(revision, viewer))
                    }
                }
            }
        }
        section.panel {
            h2 { (l.say("Summary", "Resumen")) }
            ul { @for change in &diff.changes { li { (phrases::change(l, change)) } } }
            @if diff.lines.is_empty() { p.soft { (l.say("The configurations are identical.", "Las configuraciones son idénticas.")) } }
        }
        @if !diff.lines.is_empty() {
            section.panel {
                h2 { "XML" }
                pre.lines { @for line in &diff.lines { @match line {
                    Line::Same(text) => span { "  " (text) },
                    Line::Removed(text) => del { "- " (text) },
                    Line::Added(text) => ins { "+ " (text) },
                    Line::Skipped => span.soft { "…" },
                } } }
                @if diff.is_truncated {
                    p { (l.say("The rest is omitted. To see all of it: ", "Se omite el resto. Para verlo entero: "))
                        code { "pcs config checkpoint diff " (diff.revisions[0].name) " " (diff.revisions[1].name) } }
                }
            }
        }
    }
}
