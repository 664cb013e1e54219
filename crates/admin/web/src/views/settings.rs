//! Properties and defaults of the cluster.

use maud::{Markup, html};
use snapshot::Snapshot;

use crate::components::{act, act_named};
use crate::{View, Viewer};

pub(super) fn render(snapshot: &Snapshot, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let lists = [
        ("property", l.say("Properties", "Propiedades"), &snapshot.properties),
        (
            "default",
            l.say("Defaults of resources", "Valores predeterminados de recursos"),
            &snapshot.resource_defaults,
        ),
        (
            "op-default",
            l.say("Defaults of operations", "Valores predeterminados de operaciones"),
            &snapshot.operation_defaults,
        ),
    ];
    html! {
        div.title {
            h1 { (l.say("Settings", "Ajustes")) }
            a.a href=(View::Permissions.address()) { (l.say("Permissions", "Permisos")) }
            a.a href=(View::Access.address()) { (l.say("Access rules", "Reglas de acceso")) }
            a.a href=(View::Clusters.address()) { (l.say("Other clusters", "Otros clústeres")) }
        }
        @for (action, title, pairs) in lists {
            section.panel {
                h2 { (title) }
                ul.rows {
                    @for (name, value) in pairs {
                        li {
                            span { (name) " = " strong { (crate::components::masked(name, value)) } }
                            // Properties that Pacemaker maintains cannot be edited.
                            @if !matches!(name.as_str(), "have-watchdog" | "dc-version" | "cluster-infrastructure") {
                                (act_named(viewer, view, action, &[("name", name), ("value", if base::is_secret_name(name) { "" } else { value })], l.say("Change", "Cambiar")))
                            }
                        }
                    }
                }
                @if pairs.is_empty() { p.soft { (l.say("All are as they come.", "Todos están como vienen.")) } }
                div.acts { (act(viewer, view, action, &[])) }
            }
        }
        section.panel {
            h2 { (l.say("The whole cluster", "Todo el clúster")) }
            div.acts { (act(viewer, view, "stop-all", &[])) (act(viewer, view, "destroy", &[])) }
        }
        p.soft { (l.say("Version of the configuration: ", "Versión de la configuración: ")) (snapshot.version) }
    }
}
