//! Small components that the views share.

use maud::{Markup, html};
use snapshot::history::Severity;
use snapshot::{Place, Resource, Warning, WarningKind, Weight};
use status::Remedy;
use status::silenced::Topic;

use crate::actions::find;
use crate::language::say;
use crate::phrases::{self, Tone};
use crate::translate::{self, Translate};
use crate::{Filter, Language, View, Viewer};

/// A label with the colour and symbol of a state.
pub fn pill(tone: Tone, text: &str) -> Markup {
    html! { span class={ "pill " (tone.class()) } { (text) } }
}

pub fn state_of(l: Language, resource: &Resource) -> Markup {
    let (tone, text) = phrases::overall_state(l, resource);
    pill(tone, text)
}

/// The button that opens the form of an action; empty if the viewer lacks the permission.
pub fn act(viewer: &Viewer, view: &View, name: &str, fields: &[(&str, &str)]) -> Markup {
    match find(name) {
        Some(action) => act_named(viewer, view, name, fields, action.title(viewer.language)),
        None => html! {},
    }
}

/// Like [`act`], with another label.
pub fn act_named(viewer: &Viewer, view: &View, name: &str, fields: &[(&str, &str)], text: &str) -> Markup {
    let Some(action) = find(name).filter(|action| viewer.rights.permit(action)) else { return html! {} };
    let mut query = vec![("do", name)];
    query.extend(fields);
    // These actions cannot be undone.
    let is_final = ["delete", "destroy", "remove"].iter().any(|word| name.contains(word));
    // A list has the same button in every row, so a screen reader needs the object's name.
    let object = fields
        .iter()
        .find(|(field, _)| *field == action.about)
        .map(|(_, object)| format!("{text}: {object}"));
    html! { a.a.danger[is_final] href=(view.with(&query)) aria-label=[object] { (text) } }
}

/// A button that reveals further buttons; empty if there are none.
pub fn menu(title: &str, buttons: Markup) -> Markup {
    html! { @if !buttons.0.is_empty() { details.more { summary.a { (title) } div.acts { (buttons) } } } }
}

pub fn link(view: &View, text: &str) -> Markup {
    html! { a href=(view.address()) { (text) } }
}

pub fn resource_link(id: &str) -> Markup {
    link(&View::Resource(id.into()), id)
}

/// The views that share an entry of the main navigation.
pub fn tabs(viewer: &Viewer, view: &View) -> Markup {
    let (l, all) = (viewer.language, Filter::default);
    let tabs = match view.navigation_entry() {
        View::Resources(_) => {
            vec![
                (View::Resources(all()), l.say("List", "Lista")),
                (View::Graph(all()), l.say("Dependency graph", "Grafo de dependencias")),
            ]
        }
        View::Nodes => vec![
            (View::Nodes, l.say("List", "Lista")),
            (View::Daemons, l.say("Cluster services", "Servicios del clúster")),
        ],
        View::Fencing => vec![
            (View::Fencing, l.say("Devices and levels", "Dispositivos y niveles")),
            (View::Watchdogs, l.say("Self-fencing (SBD)", "Autofencing (SBD)")),
        ],
        View::Events(_) => vec![
            (View::Events(all()), l.say("Event log", "Registro de eventos")),
            (View::Timeline(all()), l.say("Timeline", "Cronología")),
            (View::Checkpoints(all()), l.say("Configuration history", "Historial de configuración")),
        ],
        _ => vec![
            (View::Settings(all()), l.say("Properties", "Propiedades")),
            (View::Permissions, l.say("Permissions", "Permisos")),
            (View::Access, l.say("ACLs", "ACL")),
            (View::Clusters, l.say("Other clusters", "Otros clústeres")),
        ],
    };
    let current = match view {
        View::Failover(_) => View::Timeline(all()).path(),
        View::Diff(..) => View::Checkpoints(all()).path(),
        _ => view.path(),
    };
    html! {
        nav.tabs aria-label=(l.say("Section", "Sección")) {
            @for (target, name) in &tabs { a href=(target.address()) aria-current=[(target.path() == current).then_some("page")] { (name) } }
        }
    }
}

/// The search field of a list, followed by other controls. The script applies it while the user types.
pub fn filter_form(l: Language, view: &View, filter: &Filter, controls: Markup) -> Markup {
    let search = l.say("Search", "Buscar");
    html! {
        form.filter role="search" action=(view.action()) data-live[!matches!(view, View::Log(..))] {
            input type="search" name="q" value=(filter.text) placeholder=(search) aria-label=(search) autocomplete="off";
            (controls)
            button.a { (l.say("Filter", "Filtrar")) }
        }
    }
}

/// A list of values and their labels.
pub fn select(name: &str, label: &str, selected: &str, options: &[(&str, &str)]) -> Markup {
    html! {
        select name=(name) aria-label=(label) {
            @for (value, text) in options { option value=(value) selected[*value == selected] { (text) } }
        }
    }
}

pub fn node_select(l: Language, filter: &Filter, nodes: &[snapshot::Node]) -> Markup {
    let names = nodes.iter().map(|node| (node.name.as_str(), node.name.as_str()));
    let options: Vec<_> = [("", l.say("All nodes", "Todos los nodos"))].into_iter().chain(names).collect();
    select("on", l.say("Node", "Nodo"), &filter.node, &options)
}

/// How many items a filter has left. A screen reader announces changes.
pub fn match_count(l: Language, shown: usize, all: usize) -> Markup {
    html! { small role="status" { (say!(l, "{shown} of {all}", "{shown} de {all}")) } }
}

/// Links to the neighbouring pages of a list that is sorted newest first.
pub fn pager(l: Language, filter: &Filter, pages: usize, view: fn(Filter) -> View) -> Markup {
    let to = |page| view(Filter { page, ..filter.clone() }).address();
    let number = filter.page + 1;
    html! {
        @if pages > 1 || filter.page > 0 {
            div.acts.pager {
                @if filter.page > 0 { a.a href=(to(filter.page.min(pages.max(1)) - 1)) { (l.say("Newer", "Más recientes")) } }
                small { (say!(l, "Page {number} of {pages}", "Página {number} de {pages}")) }
                @if number < pages { a.a href=(to(number)) { (l.say("Older", "Anteriores")) } }
            }
        }
    }
}

/// The local date and time, such as `2026-12-24 18:00:00`.
pub fn time_text(viewer: &Viewer, at_s: i64) -> String {
    let then = viewer.zone.time(at_s);
    let ((year, month, day), (hour, minute, second)) = (then.calendar(), then.clock());
    format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}")
}

pub fn time(viewer: &Viewer, at_s: i64) -> Markup {
    html! { time { (time_text(viewer, at_s)) } }
}

/// A command that can be copied, followed by its note.
pub fn remedy(l: Language, remedy: &Remedy) -> Markup {
    html! { code { (remedy.command()) } @if let Some(note) = translate::note(l, remedy) { " (" (note) ")" } }
}

/// The nodes on which a resource runs, grouped by role.
pub fn places(l: Language, places: &[Place]) -> Markup {
    html! {
        @for role in ["Started", "Promoted", "Unpromoted"] {
            @let own: Vec<&Place> = places.iter().filter(|place| place.role == role).collect();
            @if !own.is_empty() {
                span.places {
                    @if let Some(role) = phrases::role(l, role) { span.soft { (role) ": " } }
                    @for (at, place) in own.iter().enumerate() { @if at > 0 { ", " } (link(&View::Node(place.node.clone()), &place.node)) }
                }
            }
        }
        @if places.is_empty() { "–" }
    }
}

/// A list of names and values.
pub fn pairs(title: &str, pairs: &[(String, String)]) -> Markup {
    html! {
        @if !pairs.is_empty() {
            h2.sub { (title) }
            dl { @for (name, value) in pairs { dt { (name) } dd { (masked(name, value)) } } }
        }
    }
}

pub fn masked(name: &str, value: &str) -> String {
    base::shown_value(name, value).replace(base::HIDDEN_VALUE, "••••••")
}

/// A warning, with a button for its remedy if there is one.
pub fn warning(viewer: &Viewer, view: &View, warning: &Warning) -> Markup {
    let l = viewer.language;
    let about = warning.about();
    let tone = if warning.weight == Weight::Serious { Tone::Bad } else { Tone::Warn };
    let unset = |name, text| act_named(viewer, view, "property", &[("name", name), ("value", "false")], text);
    html! {
        li class={ "notice " (tone.class()) } {
            p {
                strong { (warning.text(l)) "." }
                @if let Some(next) = &warning.remedy { " " (remedy(l, next)) }
            }
            @match warning.kind {
                WarningKind::Unprotected(_) => a.a href=(View::Fencing.address()) { (l.say("Configure fencing", "Configurar el fencing")) },
                WarningKind::LeftOver { .. } => (act(viewer, view, "clear", &[("resource", about)])),
                WarningKind::Blocked { .. } => (act(viewer, view, "cleanup", &[("resource", about)])),
                WarningKind::PendingFencing(_) => (act(viewer, view, "confirm", &[("node", about)])),
                WarningKind::NotEnabledAtBoot { .. } => (act(viewer, view, "enable-all", &[])),
                WarningKind::MaintenanceMode => (unset("maintenance-mode", l.say("End maintenance mode", "Salir del modo de mantenimiento"))),
                WarningKind::StopAllResources => (unset("stop-all-resources", l.say("Allow resources to start", "Permitir iniciar los recursos"))),
                _ => {}
            }
            // Each node reports only its own start at boot, so that warning is silenced for all of them.
            @if let Some(key) = warning.key().map(|key| if key.topic == Topic::Boot { key.for_all() } else { key }) {
                (act(viewer, view, "silence", &[("warning", &key.to_string())]))
            }
        }
    }
}

/// Durations below this many ms are not shown.
const DURATION_MIN_MS: i64 = 10;

/// Events as a list, each with its date and severity.
pub fn event_list(viewer: &Viewer, events: &[&snapshot::Event]) -> Markup {
    let l = viewer.language;
    html! {
        ol.events {
            @for event in events {
                li {
                    (time(viewer, event.at_s))
                    span { @match event.severity() {
                        Severity::Info => (pill(Tone::Quiet, "Info")),
                        Severity::Warning => (pill(Tone::Warn, l.say("Warning", "Aviso"))),
                        Severity::Error => (pill(Tone::Bad, "Error")),
                    } }
                    p { (phrases::event(l, event)) }
                    @if let snapshot::EventKind::Operation { took_ms: Some(took_ms @ DURATION_MIN_MS..), .. } = event.what {
                        small title=(l.say("Duration", "Duración")) { (event_log::history::duration(took_ms.unsigned_abs())) }
                    }
                }
            }
        }
        @if events.is_empty() { p.soft { (l.say("No events.", "No hay eventos.")) } }
    }
}

/// The latest of these events, with a link to the rest.
pub fn recent_events(viewer: &Viewer, events: &[&snapshot::Event], limit: usize, rest: Filter) -> Markup {
    let l = viewer.language;
    html! {
        section.panel {
            div.title { h2 { (l.say("Recent events", "Eventos recientes")) } (link(&View::Events(rest), l.say("Event log", "Registro de eventos"))) }
            (event_list(viewer, &events[..events.len().min(limit)]))
        }
    }
}
