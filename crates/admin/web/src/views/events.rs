//! The event log.

use maud::{Html, html};
use snapshot::history::Severity;
use snapshot::{Event, EventKind, Snapshot};

use crate::components::{event_list, filter_form, match_count, node_select, pager, select, tabs};
use crate::{Details, Filter, View, Viewer, phrases};

const PAGE_SIZE: usize = 100;

/// All events, newest first. Without the log, only those that the CIB and the fencing history record.
fn all<'a>(snapshot: &'a Snapshot, details: &'a Details) -> Vec<&'a Event> {
    let Details::Events(log) = details else { return snapshot.events.iter().collect() };
    let first_s = log.events.iter().flatten().next().map_or(i64::MAX, |first| first.at_s);
    let is_pending = |event: &&Event| matches!(event.what, EventKind::Fencing { is_pending: true, .. });
    let older = snapshot.events.iter().filter(|event| event.at_s < first_s && !is_pending(event));
    snapshot.events.iter().filter(is_pending).chain(log.events.iter().rev().flatten()).chain(older).collect()
}

pub(super) fn render(snapshot: &Snapshot, filter: &Filter, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let all = all(snapshot, &viewer.details);
    let is_selected = |event: &Event| match filter.show.as_str() {
        "error" => event.severity() == Severity::Error,
        "warning" => event.severity() >= Severity::Warning,
        "fencing" => matches!(event.what, EventKind::Fencing { .. } | EventKind::FencingRequest { .. }),
        "configuration" => matches!(event.what, EventKind::Configuration { .. }),
        _ => true,
    };
    let text = |event: &Event| {
        format!("{} {}", crate::components::time_text(viewer, event.at_s), phrases::event(l, event))
    };
    let matching = all.iter().copied().filter(|event| {
        is_selected(event) && filter.matches_node(&event.node) && filter.matches(|| text(event))
    });
    let matching: Vec<&Event> = matching.collect();
    let kinds = [
        ("", l.say("All events", "Todos los eventos")),
        ("warning", l.say("Warnings and errors", "Avisos y errores")),
        ("error", l.say("Errors", "Errores")),
        ("fencing", "Fencing"),
        ("configuration", l.say("Configuration changes", "Cambios de configuración")),
    ];
    let controls = html! { (select("show", l.say("Severity or type", "Gravedad o tipo"), &filter.show, &kinds)) (node_select(l, filter, &snapshot.nodes)) };
    html! {
        div.title { h1 { (l.say("History", "Historial")) } }
        (tabs(viewer, view))
        section.panel {
            div.tools { (filter_form(l, view, filter, controls)) (match_count(l, matching.len(), all.len())) }
            (event_list(viewer, matching.chunks(PAGE_SIZE).nth(filter.page).unwrap_or_default()))
            (pager(l, filter, matching.len().div_ceil(PAGE_SIZE), View::Events))
        }
        @if !viewer.rights.reads_whole_cib {
            p.soft { (l.say(
                "Because ACLs restrict your access, this list has only the latest operations of the resources that you may see.",
                "Como las ACL restringen su acceso, esta lista solo contiene las últimas operaciones de los recursos que puede ver.",
            )) }
        }
        @if matches!(viewer.details, Details::Failed(_)) { (super::unavailable(viewer)) }
    }
}
