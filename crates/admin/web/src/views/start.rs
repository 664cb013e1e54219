//! The pages for a node whose cluster is stopped, and for one that belongs to no cluster.

use maud::{Html, html};

use crate::actions::cluster::{SETUP, START_ALL};
use crate::actions::fields::{NODE, NODES};
use crate::actions::nodes::NODE_START;
use crate::actions::virtual_ip::{HOSTS, VIP_SETUP};
use crate::components::{act, act_named, link};
use crate::{Filter, Form, Panel, Stopped, View, Viewer, panel};

pub(crate) fn stopped(stopped: &Stopped, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    if stopped.is_hidden {
        return html! {
            h1 { (l.say("ACLs do not allow you to view this cluster", "Las ACL no le permiten ver este clúster")) }
            p { (l.say("An administrator can assign you a role:", "Un administrador puede asignarle un rol:")) " "
                code { "pcs acl user create " (viewer.user) " " (l.say("ROLE", "ROL")) } }
        };
    }
    let others = stopped.nodes.iter().filter(|(name, _)| *name != viewer.here);
    html! {
        h1 { (l.say("The cluster is not running on this node", "El clúster no está en ejecución en este nodo")) }
        @if !stopped.reason.is_empty() { p { (stopped.reason) } }
        section.panel {
            h2 { (l.say("Start the cluster", "Iniciar el clúster")) }
            div.acts {
                (act(viewer, view, &NODE_START, &[(NODE, &viewer.here)])) (act(viewer, view, &START_ALL, &[]))
                a.a href=(View::Daemons.address()) { (l.say("Cluster services", "Servicios del clúster")) }
                @if viewer.rights.may_read_logs() {
                    a.a href=(View::Log(viewer.here.clone(), Filter::default()).address()) { (l.say("Log", "Registro")) }
                }
            }
        }
        section.panel {
            h2 { (l.say("Web UI of the other nodes", "Interfaz web de los demás nodos")) }
            ul.rows {
                @for (name, address) in others {
                    @let host = if address.contains(':') { format!("[{address}]") } else { address.clone() };
                    li { a href={ "https://" (host) ":" (viewer.port) "/manage" } { (name) } }
                }
            }
        }
    }
}

pub(crate) fn new(view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let mut form = Form::default();
    form.set(HOSTS.name, &viewer.here);

    html! {
        h1 { (l.say("This host is not part of a cluster", "Este equipo no forma parte de ningún clúster")) }
        section.panel {
            p {
                (l.say(
                    "To create one, install Relevo on all hosts and give the user hacluster the same password on each.",
                    "Para crear uno, instale Relevo en todos los equipos y asigne al usuario hacluster la misma contraseña en todos.",
                ))
            }
            @if viewer.rights.permit(&VIP_SETUP) { (panel::embedded(&Panel::new(&VIP_SETUP, form, Vec::new()), view, viewer)) }
        }
        div.acts {
            (act_named(viewer, view, &SETUP, &[(NODES, &viewer.here)], l.say("Create an empty cluster", "Crear un clúster vacío")))
        }
        p { (link(&View::Clusters, l.say("View other clusters", "Ver otros clústeres"))) }
    }
}
