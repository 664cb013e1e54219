//! The pages for a node whose cluster is stopped, and for one that belongs to no cluster.

use maud::{Markup, html};

use crate::components::{act, link};
use crate::{Stopped, View, Viewer};

pub(crate) fn stopped(stopped: &Stopped, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    if stopped.is_hidden {
        return html! {
            h1 { (l.say("The access rules do not let you see this cluster", "Las reglas de acceso no le dejan ver este clúster")) }
            p { (l.say("Who may change them lets you in:", "Quien puede cambiarlas le da paso:")) " "
                code { "pcs acl user create " (viewer.user) " " (l.say("ROLE", "ROL")) } }
        };
    }
    let others = stopped.nodes.iter().filter(|(name, _)| *name != viewer.here);
    html! {
        h1 { (l.say("The cluster does not run on this node", "El clúster no funciona en este nodo")) }
        @if !stopped.reason.is_empty() { p { (stopped.reason) } }
        section.panel {
            h2 { (l.say("Start it", "Arrancarlo")) }
            div.acts {
                (act(viewer, view, "node-start", &[("node", &viewer.here)])) (act(viewer, view, "start-all", &[]))
                a.a href=(View::Daemons.address()) { (l.say("Daemons", "Demonios")) }
            }
        }
        section.panel {
            h2 { (l.say("Look from another node", "Mirar desde otro nodo")) }
            ul.rows {
                @for (name, address) in others {
                    @let host = if address.contains(':') { format!("[{address}]") } else { address.clone() };
                    li { a href={ "https://" (host) ":" (viewer.port) "/manage" } { (name) } }
                }
            }
        }
    }
}

pub(crate) fn new(view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    html! {
        section.panel.empty {
            h1 { (l.say("This machine belongs to no cluster yet", "Esta máquina aún no pertenece a ningún clúster")) }
            p {
                (l.say(
                    "Relevo must be installed on the other machines too, and the user hacluster must have the same password everywhere.",
                    "Relevo debe estar instalado también en las otras máquinas, y el usuario hacluster debe tener la misma contraseña en todas.",
                ))
            }
            div.acts { (act(viewer, view, "setup", &[("nodes", &viewer.here)])) }
            p { (link(&View::Clusters, l.say("Look at other clusters", "Ver otros clústeres"))) }
        }
    }
}
