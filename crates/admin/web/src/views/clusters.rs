//! Other clusters, each with a link to its own web UI.

use maud::{Html, html};

use crate::components::{pill, tabs};
use crate::language::say;
use crate::phrases::Tone;
use crate::{Language, OtherCluster, View, Viewer, components};

pub(crate) fn render(view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    html! {
        div.title { h1 { (l.say("Other clusters", "Otros clústeres")) } }
        (tabs(viewer, view))
        p.soft {
            (l.say(
                "All nodes of this cluster share this list. The status is polled every few seconds.",
                "Todos los nodos de este clúster comparten esta lista. El estado se consulta cada pocos segundos.",
            ))
        }
        div.columns { @for cluster in &*viewer.other_clusters { (one(viewer, cluster)) } }
        @if viewer.rights.full { (add(l)) }
    }
}

fn one(viewer: &Viewer, cluster: &OtherCluster) -> Html {
    let l = viewer.language;
    let (all, down) = (cluster.services, cluster.down);
    html! {
        section.panel {
            div.title {
                h2 {
                    @match cluster.address() {
                        Some(address) => a href=(address) { (cluster.name) },
                        None => (cluster.name),
                    }
                }
                @if !cluster.problem.is_empty() { (pill(Tone::Bad, l.say("Unreachable", "Inaccesible"))) } @else {
                    @if !cluster.has_quorum { (pill(Tone::Bad, l.say("No quorum", "Sin quórum"))) }
                    @if down > 0 {
                        (pill(Tone::Bad, &say!(l, "{down} of {all} resources not running", "{down} de {all} recursos sin ejecutarse")))
                    } @else if all > 0 {
                        (pill(Tone::Good, l.say("All resources started", "Todos los recursos iniciados")))
                    }
                }
            }
            @if !cluster.problem.is_empty() { p { (cluster.problem) } }
            ul.rows {
                @for (node, state) in &cluster.nodes {
                    li {
                        span { (node) }
                        @match state.as_str() {
                            "online" => (pill(Tone::Good, l.say("Online", "En línea"))),
                            "standby" => (pill(Tone::Quiet, l.say("Standby", "Standby"))),
                            "offline" => (pill(Tone::Bad, l.say("Offline", "Fuera de línea"))),
                            _ => (pill(Tone::Quiet, l.say("Unknown", "Desconocido"))),
                        }
                    }
                }
            }
            p.soft { (l.say("Updated ", "Actualizado: ")) (components::time(viewer, cluster.at_s)) }
            @if viewer.rights.full {
                form method="post" action="/manage/removecluster" {
                    input type="hidden" name={ "clusterid-" (cluster.name) } value="on";
                    input type="hidden" name="back" value="1";
                    button.a { (l.say("Remove from list", "Quitar de la lista")) }
                }
            }
        }
    }
}

fn add(l: Language) -> Html {
    html! {
        section.panel {
            h2 { (l.say("Add a cluster", "Añadir un clúster")) }
            form.fields method="post" action="/manage/existingcluster" {
                input type="hidden" name="back" value="1";
                label { span { (l.say("Name of one of its nodes", "Nombre de uno de sus nodos")) } input name="node-name" required; }
                label {
                    span { (l.say("Password of hacluster on that node", "Contraseña de hacluster en ese nodo")) }
                    input name="password" type="password" autocomplete="off" required;
                }
                div.acts { button.a.p { (l.say("Add", "Añadir")) } }
            }
        }
    }
}
