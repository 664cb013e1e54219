//! The views, one file each.

mod access;
mod clusters;
mod constraints;
mod daemons;
mod fencing;
mod job;
mod nodes;
mod overview;
mod resource;
mod settings;
mod start;
mod watchdogs;

use maud::{Markup, html};

use crate::{Running, View, Viewer, components, permits};

pub(crate) use clusters::render as clusters;
pub(crate) use daemons::render as daemons;
pub(crate) use job::{notices, render as job};
pub(crate) use start::{new, stopped};
pub(crate) use watchdogs::render as watchdogs;

/// The most events in the event log view.
const EVENTS_MAX: usize = 200;

pub(crate) fn render(running: &Running, view: &View, viewer: &Viewer) -> Markup {
    let snapshot = &running.snapshot;
    match view {
        View::Overview => overview::render(snapshot, view, viewer),
        View::Resources => resource::list(snapshot, view, viewer),
        View::Resource(id) => resource::one(running, id, view, viewer),
        View::Nodes => nodes::list(snapshot, view, viewer),
        View::Node(name) => nodes::one(snapshot, name, view, viewer),
        View::Constraints => constraints::render(snapshot, view, viewer),
        View::Fencing => fencing::render(snapshot, view, viewer),
        View::Events => event_list(running, viewer),
        View::Settings => settings::render(snapshot, view, viewer),
        View::Access => access::render(snapshot, view, viewer),
        View::Permissions => permits::list(viewer),
        View::Watchdogs => watchdogs::render(view, viewer),
        View::Daemons => daemons::render(view, viewer),
        View::Clusters => clusters::render(viewer),
        View::Job(id) => job::render(id, viewer),
    }
}

fn event_list(running: &Running, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let events: Vec<_> = running.snapshot.events.iter().take(EVENTS_MAX).collect();
    let change = &running.snapshot.change;
    html! {
        h1 { (l.say("Story", "Historia")) }
        p.soft {
            (l.say(
                "What happened, and who changed what, as this node has kept it. All of it: relevo events.",
                "Lo que pasó y quién cambió qué, como lo ha guardado este nodo. Todo: relevo events.",
            ))
            @if !change.time.is_empty() {
                " " (l.say("Last change of the configuration:", "Último cambio de la configuración:")) " " (change.time)
                @if !change.user.is_empty() { ", " (change.user) " (" (change.client) ", " (change.node) ")" }
                "."
            }
        }
        section.panel { (components::event_list(viewer, &events)) }
    }
}

/// The page for an object that does not exist.
pub(crate) fn missing(viewer: &Viewer, what: &str, back: &View) -> Markup {
    let l = viewer.language;
    html! {
        h1 { (what) }
        p { (l.say("The cluster has nothing of this name (any more).", "El clúster no tiene (ya) nada con este nombre.")) }
        p { a.a href=(back.address()) { (l.say("Show all", "Ver todo")) } }
    }
}
