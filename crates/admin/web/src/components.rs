//! Small components that the views share.

use base::Role;
use base::iso8601::Zone;
use maud::{Html, html};
use snapshot::history::Severity;
use snapshot::{Check, CheckState, Place, Resource};
use status::Remedy;
use wording::Describe;

use crate::actions::{Action, Field};
use crate::language::say;
use crate::phrases::{self, Tone};
use crate::translate::{self, Translate};
use crate::{Filter, Language, View, Viewer};

/// Whether a fragment has no content, as when the viewer may use none of its buttons.
pub fn is_blank(fragment: &Html) -> bool {
    fragment.clone().into_string().is_empty()
}

/// A label with the colour and symbol of a state.
pub fn pill(tone: Tone, text: &str) -> Html {
    html! { span class={ "pill " (tone.class()) } { (text) } }
}

pub fn warning(l: Language, text: &str) -> Html {
    html! { p.caution { strong { (l.say("Warning: ", "Aviso: ")) } (text) } }
}

pub fn state_of(l: Language, resource: &Resource) -> Html {
    let (tone, text) = phrases::overall_state(l, resource);
    pill(tone, text)
}

pub fn problem(l: Language, problem: &snapshot::health::Problem) -> Html {
    let (tone, level) = phrases::health(l, problem.level);
    html! { div { (pill(tone, level)) " " (problem.describe().text(l)) } }
}

/// The checks of virtual IPs on a node, with their results.
pub fn checks<'a>(l: Language, checks: impl IntoIterator<Item = &'a Check>) -> Html {
    html! {
        ul.checks { @for check in checks {
            @let tone = match check.state {
                CheckState::Passing => Tone::Good,
                CheckState::OtherRole => Tone::Quiet,
                CheckState::Uncertain => Tone::Warn,
                CheckState::Failing => Tone::Bad,
            };
            li class=(tone.class()) { span { span.symbol aria-hidden="true" { (tone.symbol()) } (check.target.text(l)) } " " em { (check.result.text(l)) } }
        } }
    }
}

/// Like [`state_of`]. A fence device can be started and still fail to fence.
pub fn state_in(l: Language, snapshot: &snapshot::Snapshot, resource: &Resource) -> Html {
    if snapshot.is_failing_device(&resource.id) {
        pill(Tone::Bad, l.say("Failing", "Fallando"))
    } else {
        state_of(l, resource)
    }
}

/// The last lines that a failed agent wrote, and where to find more.
pub fn agent_errors(viewer: &Viewer, resource: &str, node: &str, lines: &[String]) -> Html {
    let text = say!(viewer.language, "See the log on {node}", "Consulte el registro de {node}");
    html! {
        @if !lines.is_empty() { pre.output { (lines.join("\n")) } }
        p { small { @if viewer.rights.may_read_logs() { (link(&View::Log(node.into(), Filter::search(resource)), &text)) } @else { (text) } } }
    }
}

/// The button that opens the form of an action; empty if the viewer lacks the permission.
pub fn act(viewer: &Viewer, view: &View, action: &Action, fields: &[(&Field, &str)]) -> Html {
    act_named(viewer, view, action, fields, action.title(viewer.language))
}

/// Like [`act`], for an action that needs only its object.
pub fn act_on(viewer: &Viewer, view: &View, action: &Action, object: &str) -> Html {
    act(viewer, view, action, action.about.map(|field| (field, object)).as_slice())
}

/// Like [`act`], with another label.
pub fn act_named(
    viewer: &Viewer,
    view: &View,
    action: &Action,
    fields: &[(&Field, &str)],
    text: &str,
) -> Html {
    if !viewer.rights.permit(action) {
        return html! {};
    }
    let mut query = vec![("do", action.name)];
    query.extend(fields.iter().map(|(field, value)| (field.name, *value)));

    // A list has the same button in every row, so a screen reader needs the object's name.
    let object = fields.iter().find(|(field, _)| action.about.is_some_and(|about| about.name == field.name));
    let label = object.map(|(_, object)| format!("{text}: {object}"));
    html! { a.a.danger[action.is_dangerous] href=(view.with(&query)) aria-label=[label] { (text) } }
}

/// A drop-down menu with a line between its sections; empty if they are.
pub fn menu(title: &str, sections: &[Html]) -> Html {
    drop_down(html! { summary.a { (title) } }, sections)
}

/// The menu at the end of the row of an object.
pub fn row_menu(l: Language, object: &str, sections: &[Html]) -> Html {
    drop_down(
        html! { summary.dots aria-label=(say!(l, "Actions: {object}", "Acciones: {object}")) { "⋮" } },
        sections,
    )
}

fn drop_down(summary: Html, sections: &[Html]) -> Html {
    let sections: Vec<_> = sections.iter().filter(|section| !is_blank(section)).collect();
    html! { @if !sections.is_empty() { details.more { (summary) div.menu { @for section in sections { div { (section) } } } } } }
}

/// A list whose rows are folded after the first few.
pub fn folded_rows(l: Language, rows: &[Html]) -> Html {
    const UNFOLDED_MAX: usize = 10;
    let (first, rest) = rows.split_at(rows.len().min(UNFOLDED_MAX));
    let more = rest.len();
    html! {
        ul.rows { @for row in first { li { (row) } } }
        @if more > 0 { details { summary { (say!(l, "{more} more", "{more} más")) } ul.rows { @for row in rest { li { (row) } } } } }
    }
}

pub fn link(view: &View, text: &str) -> Html {
    html! { a href=(view.address()) { (text) } }
}

pub fn resource_link(id: &str) -> Html {
    link(&View::Resource(id.into()), id)
}

/// The views that share an entry of the main navigation.
pub fn tabs(viewer: &Viewer, view: &View) -> Html {
    let (l, all) = (viewer.language, Filter::default);
    let tabs = match view.navigation_entry() {
        View::Resources(_) => {
            vec![
                (View::Resources(all()), l.say("List", "Lista")),
                (View::Graph(all()), l.say("Dependency graph", "Grafo de dependencias")),
                (View::Constraints(all()), l.say("Constraints", "Restricciones")),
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
        View::Settings(_) => vec![
            (View::Settings(all()), l.say("Properties", "Propiedades")),
            (View::Permissions, l.say("Permissions", "Permisos")),
            (View::Access, l.say("ACLs", "ACL")),
            (View::Clusters, l.say("Other clusters", "Otros clústeres")),
        ],
        _ => return html! {},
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
pub fn filter_form(l: Language, view: &View, filter: &Filter, controls: Html) -> Html {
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
pub fn select(name: &str, label: &str, selected: &str, options: &[(&str, &str)]) -> Html {
    html! {
        select name=(name) aria-label=(label) {
            @for (value, text) in options { option value=(value) selected[*value == selected] { (text) } }
        }
    }
}

pub fn node_select(l: Language, filter: &Filter, nodes: &[snapshot::Node]) -> Html {
    let names = nodes.iter().map(|node| (node.name.as_str(), node.name.as_str()));
    let options: Vec<_> = [("", l.say("All nodes", "Todos los nodos"))].into_iter().chain(names).collect();
    select("on", l.say("Node", "Nodo"), &filter.node, &options)
}

/// How many items a filter has left. A screen reader announces changes.
pub fn match_count(l: Language, shown: usize, all: usize) -> Html {
    html! { small role="status" { (say!(l, "{shown} of {all}", "{shown} de {all}")) } }
}

/// Links to the neighbouring pages of a list.
pub fn pager(l: Language, filter: &Filter, pages: usize, view: fn(Filter) -> View) -> Html {
    let to = |page| view(Filter { page, ..filter.clone() }).address();
    let number = filter.page + 1;
    html! {
        @if pages > 1 || filter.page > 0 {
            div.acts.pager {
                @if filter.page > 0 { a.a href=(to(filter.page.min(pages.max(1)) - 1)) { (l.say("Previous", "Anterior")) } }
                small { (say!(l, "Page {number} of {pages}", "Página {number} de {pages}")) }
                @if number < pages { a.a href=(to(number)) { (l.say("Next", "Siguiente")) } }
            }
        }
    }
}

/// The local date and time, such as `2026-12-24 18:00:00`.
pub fn time_text(viewer: &Viewer, at_s: i64) -> String {
    zoned_time(viewer.zone, at_s)
}

pub fn zoned_time(zone: Zone, at_s: i64) -> String {
    let then = zone.time(at_s);
    let ((year, month, day), (hour, minute, second)) = (then.calendar(), then.clock());
    format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}")
}

pub fn time(viewer: &Viewer, at_s: i64) -> Html {
    html! { time { (time_text(viewer, at_s)) } }
}

/// A command that can be copied, followed by its note.
pub fn remedy(l: Language, remedy: &Remedy) -> Html {
    if let Remedy::Manual(advice) = remedy {
        return html! { (advice.text(l)) };
    }
    html! { code { (remedy.command()) } @if let Some(note) = translate::note(l, remedy) { " (" (note) ")" } }
}

/// The nodes on which a resource runs, grouped by role.
pub fn places(l: Language, resource: &Resource) -> Html {
    let places = &resource.places;
    html! {
        @for role in [Role::Started, Role::Promoted, Role::Unpromoted] {
            @let own: Vec<&Place> = places.iter().filter(|place| place.role == role).collect();
            @if !own.is_empty() {
                span.places {
                    @if let Some(role) = phrases::role(l, role) { span.soft { (role) ": " } }
                    @for (at, place) in own.iter().enumerate() { @if at > 0 { ", " } (link(&View::Node(place.node.clone()), &place.node)) }
                }
            }
        }
        @for place in &resource.unclean_places {
            span.places { span.soft { (l.say("Unknown on ", "Desconocido en ")) } (link(&View::Node(place.node.clone()), &place.node)) }
        }
        @if places.is_empty() && resource.unclean_places.is_empty() { "–" }
    }
}

/// A list of names and values.
pub fn pairs(title: &str, pairs: &[(String, String)]) -> Html {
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

/// Durations below this many ms are not shown.
const DURATION_MIN_MS: i64 = 10;

/// Events as a list, each with its date and severity.
pub fn event_list(viewer: &Viewer, events: &[&snapshot::Event]) -> Html {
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
pub fn recent_events(viewer: &Viewer, events: &[&snapshot::Event], limit: usize, rest: Filter) -> Html {
    let l = viewer.language;
    html! {
        section.panel {
            div.title { h2 { (l.say("Recent events", "Eventos recientes")) } (link(&View::Events(rest), l.say("Event log", "Registro de eventos"))) }
            (event_list(viewer, &events[..events.len().min(limit)]))
        }
    }
}
