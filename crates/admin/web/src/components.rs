//! Small components that the views share.

use maud::{Markup, html};
use snapshot::{Place, Resource, Warning, WarningKind, Weight};
use status::Remedy;

use crate::actions::find;
use crate::phrases::{self, Tone};
use crate::translate::{self, Translate};
use crate::{Language, View, Viewer};

/// A label with the colour and symbol of a state.
pub fn pill(tone: Tone, text: &str) -> Markup {
    html! { span class={ "pill " (tone.class()) } { (text) } }
}

pub fn state_of(l: Language, resource: &Resource) -> Markup {
    let (tone, text) = phrases::resource_state(l, resource.state);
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
    let is_allowed = find(name).is_some_and(|action| viewer.rights.allow(action.right));
    let mut query = vec![("do", name)];
    query.extend(fields);
    // These actions cannot be undone.
    let is_final = ["delete", "destroy", "remove"].iter().any(|word| name.contains(word));
    html! { @if is_allowed { a.a.danger[is_final] href=(view.with(&query)) { (text) } } }
}

pub fn link(view: &View, text: &str) -> Markup {
    html! { a href=(view.address()) { (text) } }
}

/// A timestamp. The date is omitted for today.
pub fn time(viewer: &Viewer, at_s: i64) -> Markup {
    const MONTHS: [(&str, &str); 12] = [
        ("Jan", "ene"),
        ("Feb", "feb"),
        ("Mar", "mar"),
        ("Apr", "abr"),
        ("May", "may"),
        ("Jun", "jun"),
        ("Jul", "jul"),
        ("Aug", "ago"),
        ("Sep", "sep"),
        ("Oct", "oct"),
        ("Nov", "nov"),
        ("Dec", "dic"),
    ];
    let (then, now) = (viewer.zone.time(at_s), viewer.zone.time(viewer.now_s));
    let ((year, month, day), (hour, minute, second)) = (then.calendar(), then.clock());
    let text = if then.calendar() == now.calendar() {
        format!("{hour:02}:{minute:02}:{second:02}")
    } else {
        let at = usize::try_from(month - 1).unwrap_or(0);
        let (english, spanish) = MONTHS.get(at).copied().unwrap_or(("?", "?"));
        format!("{day} {} {hour:02}:{minute:02}", viewer.language.say(english, spanish))
    };
    let whole = format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}");
    html! { time datetime=(whole) title=(whole) { (text) } }
}

/// A command that can be copied, followed by its note.
pub fn remedy(l: Language, remedy: &Remedy) -> Markup {
    html! { code { (remedy.command()) } @if let Some(note) = translate::note(l, remedy) { " (" (note) ")" } }
}

/// The nodes on which a resource runs, with roles.
pub fn places(l: Language, places: &[Place]) -> Markup {
    html! {
        @for (at, place) in places.iter().enumerate() {
            @if at > 0 { ", " }
            (link(&View::Node(place.node.clone()), &place.node))
            @if let Some(role) = phrases::role(l, place.role) { " (" (role) ")" }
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

pub fn masked<'a>(name: &str, value: &'a str) -> &'a str {
    if base::is_secret_name(name) && !value.is_empty() { "••••••" } else { value }
}

/// A warning, with a button for its remedy if there is one.
pub fn warning(viewer: &Viewer, view: &View, warning: &Warning) -> Markup {
    let l = viewer.language;
    let about = warning.about();
    let tone = if warning.weight == Weight::Serious { Tone::Bad } else { Tone::Warn };
    html! {
        li class={ "notice " (tone.class()) } {
            p {
                strong { (warning.text(l)) "." }
                @if let Some(next) = &warning.remedy { " " (remedy(l, next)) }
            }
            @match warning.kind {
                WarningKind::Unprotected(_) => a class="a" href=(View::Fencing.address()) { (l.say("Set up protection", "Configurar la protección")) },
                WarningKind::LeftOver { .. } => (act(viewer, view, "clear", &[("resource", about)])),
                WarningKind::Blocked { .. } => (act(viewer, view, "cleanup", &[("resource", about)])),
                WarningKind::PendingFencing(_) => (act(viewer, view, "confirm", &[("node", about)])),
                WarningKind::NotEnabledAtBoot { .. } => (act(viewer, view, "enable-all", &[])),
                WarningKind::MaintenanceMode => (act(viewer, view, "property", &[("name", "maintenance-mode"), ("value", "false")])),
                WarningKind::StopAllResources => (act(viewer, view, "property", &[("name", "stop-all-resources"), ("value", "false")])),
                _ => {}
            }
        }
    }
}

/// Durations below this many ms are not shown.
const AT_ONCE_MS: i64 = 10;

/// Events as a list.
pub fn event_list(viewer: &Viewer, events: &[&snapshot::Event]) -> Markup {
    html! {
        ol.story {
            @for event in events {
                @let (tone, text) = phrases::event(viewer.language, event);
                li {
                    (time(viewer, event.at_s))
                    p class=(tone.class()) { (text) }
                    @if let snapshot::EventKind::Operation { took_ms: Some(took_ms @ AT_ONCE_MS..), .. } = event.what {
                        small { (took(took_ms)) }
                    }
                }
            }
        }
        @if events.is_empty() { p.soft { (viewer.language.say("Nothing is known yet.", "Aún no se sabe nada.")) } }
    }
}

fn took(ms: i64) -> String {
    if ms < 1_000 { format!("{ms} ms") } else { format!("{}.{} s", ms / 1_000, ms % 1_000 / 100) }
}
