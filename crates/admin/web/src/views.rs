//! The views, one file each.

mod access;
mod checkpoints;
mod clusters;
mod constraints;
mod daemons;
mod events;
mod failover;
mod fencing;
mod graph;
mod incidents;
mod job;
pub(crate) mod log;
mod node_card;
mod nodes;
mod notifications;
mod overview;
mod picture;
mod resource;
mod resources;
mod settings;
mod start;
mod timeline;
mod virtual_ip;
mod watchdogs;

use maud::{Html, html};
use snapshot::Snapshot;
use status::protection::Verdict;

use crate::{ClusterState, Details, View, Viewer, permits};

pub(crate) use fencing::{disable_fencing, fencing_setup};
pub(crate) use job::notices;

pub(crate) fn render(state: &ClusterState, view: &View, viewer: &Viewer) -> Html {
    use ClusterState::Running;
    if let Details::Rendered(html) = &viewer.details {
        return Html::from_already_escaped(html.clone());
    }

    match (view, state) {
        // These views do not need a running cluster.
        (View::Clusters, _) => clusters::render(view, viewer),
        (View::Daemons, _) => daemons::render(view, viewer),
        (View::Permissions, _) => permits::list(viewer),
        (View::Watchdogs, _) => watchdogs::render(view, viewer),
        (View::Job(id), _) => job::render(id, viewer),
        (View::Log(node, filter), _) => log::render(node, filter, view, viewer),
        (_, ClusterState::Stopped(stopped)) => start::stopped(stopped, view, viewer),
        (_, ClusterState::New) => start::new(view, viewer),

        (View::Overview, Running(running)) => overview::render(running, view, viewer),
        (View::Resources(filter), Running(running)) => {
            resources::render(&running.snapshot, filter, view, viewer)
        }
        (View::Resource(id), Running(running)) => resource::render(running, id, view, viewer),
        (View::Graph(filter), Running(running)) => graph::render(running, filter, view, viewer),
        (View::Nodes, Running(running)) => nodes::list(&running.snapshot, view, viewer),
        (View::Node(name), Running(running)) => nodes::one(&running.snapshot, name, view, viewer),
        (View::Constraints(filter), Running(running)) => constraints::list(running, filter, view, viewer),
        (View::Constraint(id), Running(running)) => constraints::one(running, id, view, viewer),
        (View::Incidents(filter), Running(running)) => incidents::list(running, filter, view, viewer),
        (View::Incident(id), Running(running)) => incidents::one(&running.snapshot, id, view, viewer),
        (View::Notifications, Running(running)) => notifications::render(running, view, viewer),
        (View::Fencing, Running(running)) => fencing::render(&running.snapshot, view, viewer),
        (View::Events(filter), Running(running)) => events::render(&running.snapshot, filter, view, viewer),
        (View::Timeline(filter), Running(running)) => {
            timeline::render(&running.snapshot, filter, view, viewer)
        }
        (View::Failover(at_ms), Running(_)) => failover::render(*at_ms, view, viewer),
        (View::Checkpoints(filter), Running(_)) => checkpoints::list(filter, view, viewer),
        (View::Diff(..), Running(_)) => checkpoints::diff(view, viewer),
        (View::Settings(filter), Running(running)) => settings::render(running, filter, view, viewer),
        (View::Access, Running(running)) => access::render(&running.snapshot, view, viewer),
    }
}

/// Whether fencing is configured, but a device does not work.
pub(crate) fn is_fencing_failing(snapshot: &Snapshot) -> bool {
    let verdict = snapshot.protection.as_ref().map(|protection| &protection.verdict);
    matches!(verdict, Some(Verdict::Failing { .. } | Verdict::DeviceFailed { .. }))
}

/// The page for an object that does not exist.
fn missing(viewer: &Viewer, what: &str, back: &View) -> Html {
    let l = viewer.language;
    html! {
        h1 { (what) }
        p { (l.say("Not found. It may have been deleted.", "No se ha encontrado. Puede que se haya eliminado.")) }
        p { a.a href=(back.address()) { (l.say("Back to the list", "Volver a la lista")) } }
    }
}

/// Explains why a view lacks its [`Details`].
fn unavailable(viewer: &Viewer) -> Html {
    let l = viewer.language;
    html! {
        section.panel {
            @match &viewer.details {
                Details::Failed(reason) => p.bad { (l.say("The data cannot be read: ", "No se pueden leer los datos: ")) (reason) },
                _ => p { (l.say(
                    "ACLs cannot filter historical data, so this view requires read access to the whole CIB: a role that may read /cib, and no deny permission.",
                    "Las ACL no pueden filtrar los datos históricos, por lo que esta vista requiere acceso de lectura a toda la CIB: un rol que pueda leer /cib y ningún permiso deny.",
                )) },
            }
        }
    }
}
