//! The ACLs: which users may read and change which parts of the configuration.

use maud::{Markup, html};
use snapshot::Snapshot;

use crate::components::{act, pill, tabs};
use crate::phrases::Tone;
use crate::{View, Viewer};

pub(super) fn render(snapshot: &Snapshot, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let access = &snapshot.access;
    let (tone, text) = match access.is_enabled {
        true => (Tone::Good, l.say("Enabled", "Habilitadas")),
        false => (Tone::Warn, l.say("Disabled", "Deshabilitadas")),
    };
    html! {
        div.title {
            h1 { (l.say("Access control lists", "Listas de control de acceso")) } (pill(tone, text))
            (act(viewer, view, if access.is_enabled { "acl-disable" } else { "acl-enable" }, &[]))
            (act(viewer, view, "role-create", &[]))
        }
        (tabs(viewer, view))
        p.soft {
            (l.say(
                "ACLs limit which parts of the CIB the members of the group haclient may read and change. They do not apply to root and hacluster.",
                "Las ACL limitan qué partes de la CIB pueden leer y modificar los miembros del grupo haclient. No se aplican a root ni a hacluster.",
            ))
        }
        @for role in &access.roles {
            section.panel {
                h2 { (role.id) } p.soft { (role.description) }
                ul.rows {
                    @for one in &role.permissions {
                        li { span { strong { (one.kind) } " " code { (one.about) } } (act(viewer, view, "permission-delete", &[("permission-id", &one.id)])) }
                    }
                    @for user in &role.users {
                        li { span { (l.say("user ", "usuario ")) strong { (user) } } (act(viewer, view, "user-remove", &[("role", &role.id), ("user", user)])) }
                    }
                    @for group in &role.groups {
                        li { span { (l.say("group ", "grupo ")) strong { (group) } } (act(viewer, view, "group-remove", &[("role", &role.id), ("name", group)])) }
                    }
                }
                div.acts {
                    @for name in ["permission-add", "user-create", "group-create", "assign", "role-delete"] { (act(viewer, view, name, &[("role", &role.id)])) }
                }
            }
        }
        @if access.roles.is_empty() { p { (l.say("No roles are configured.", "No hay roles configurados.")) } }
    }
}
