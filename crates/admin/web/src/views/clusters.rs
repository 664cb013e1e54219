//! Other clusters, each with a link to its own web UI.

use maud::{Markup, html};

use crate::components::pill;
use crate::language::say;
use crate::phrases::Tone;
use crate::{Language, OtherCluster, Viewer, components};

pub(crate) fn render(viewer: &Viewer) -> Markup {
    let l = viewer.language;
    html! {
        h1 { (l.say("Other clusters", "Otros clústeres")) }
        p.soft {
            (l.say(
                "All nodes of this cluster show the same list. The others are asked every few seconds how they are.",
                "Todos los nodos de este clúster muestran la misma lista. A los otros se les pregunta cada pocos segundos cómo están.",
            ))
        }
        div.columns { @for cluster in &*viewer.other_clusters { (one(viewer, cluster)) } }
        @if viewer.rights.full { (add(l)) }
    }
}

fn one(viewer: &Viewer, cluster: &OtherCluster) -> Markup {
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
                @if !cluster.problem.is_empty() { (pill(Tone::Bad, l.say("does not answer", "no responde"))) } @else {
                    @if !cluster.has_quorum { (pill(Tone::Bad, l.say("no quorum", "sin quórum"))) }
                    @if down > 0 {
                        (pill(Tone::Bad, &say!(l, "{down} of {all} services down", "{down} de {all} servicios caídos")))
                    } @else if all > 0 {
                        (pill(Tone::Good, &say!(l, "{all} of {all} services run", "{all} de {all} servicios funcionan")))
                    }
                }
            }
            @if !cluster.problem.is_empty() { p { (cluster.problem) } }
            ul.rows {
                @for (node, state) in &cluster.nodes {
                    li {
                        span { (node) }
                        @match state.as_str() {
                            "online" => (pill(Tone::Good, l.say("online", "en línea"))),
                            "standby" => (pill(Tone::Quiet, l.say("standby", "en espera"))),
                            "offline" => (pill(Tone::Bad, l.say("offline", "desconectado"))),
                            _ => (pill(Tone::Quiet, l.say("unknown", "desconocido"))),
                        }
                    }
                }
            }
            p.soft { (l.say("As of ", "Estado de las ")) (components::time(viewer, cluster.at_s)) }
            @if viewer.rights.full {
                form method="post" action="/manage/removecluster" {
                    input type="hidden" name={ "clusterid-" (cluster.name) } value="on";
                    input type="hidden" name="back" value="1";
                    button.a { (l.say("Take it off this list", "Quitar de esta lista")) }
                }
            }
        }
    }
}

fn add(l: Language) -> Markup {
    html! {
        section.panel {
            h2 { (l.say("Add a cluster", "Añadir un clúster")) }
            form.fields method="post" action="/manage/existingcluster" {
                input type="hidden" name="back" value="1";
                label { span { (l.say("One of its nodes", "Uno de sus nodos")) } input name="node-name" required; }
                label {
                    span { (l.say("Password of hacluster there", "Contraseña de hacluster allí")) }
                    input name="password" type="password" autocomplete="off" required;
                }
                div.acts { button.a.p { (l.say("Add", "Añadir")) } }
            }
        }
    }
}
