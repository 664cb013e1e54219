//! The ACLs: which users may read and change which parts of the configuration.

use maud::{Html, html};
use snapshot::Snapshot;

use crate::actions::acls::{
    ACL_DISABLE, ACL_ENABLE, GROUP_CREATE, GROUP_REMOVE, PERMISSION_ADD, PERMISSION_DELETE, PERMISSION_ID,
    ROLE, ROLE_ASSIGN, ROLE_CREATE, ROLE_DELETE, USER, USER_CREATE, USER_REMOVE,
};
use crate::actions::fields::NAME;
use crate::components::{act, pill, tabs};
use crate::phrases::Tone;
use crate::{View, Viewer};

pub(super) fn render(snapshot: &Snapshot, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let access = &snapshot.access;
    let (tone, text) = match access.is_enabled {
        true => (Tone::Good, l.say("Enabled", "Habilitadas")),
        false => (Tone::Warn, l.say("Disabled", "Deshabilitadas")),
    };
    html! {
        div.title {
            h1 { (l.say("Access control lists", "Listas de control de acceso")) } (pill(tone, text))
            (act(viewer, view, if access.is_enabled { &ACL_DISABLE } else { &ACL_ENABLE }, &[]))
            (act(viewer, view, &ROLE_CREATE, &[]))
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
                        li { span { strong { (one.kind) } " " code { (one.about) } } (act(viewer, view, &PERMISSION_DELETE, &[(PERMISSION_ID, &one.id)])) }
                    }
                    @for user in &role.users {
                        li { span { (l.say("user ", "usuario ")) strong { (user) } } (act(viewer, view, &USER_REMOVE, &[(ROLE, &role.id), (USER, user)])) }
                    }
                    @for group in &role.groups {
                        li { span { (l.say("group ", "grupo ")) strong { (group) } } (act(viewer, view, &GROUP_REMOVE, &[(ROLE, &role.id), (NAME, group)])) }
                    }
                }
                div.acts {
                    @for action in [&PERMISSION_ADD, &USER_CREATE, &GROUP_CREATE, &ROLE_ASSIGN, &ROLE_DELETE] { (act(viewer, view, action, &[(ROLE, &role.id)])) }
                }
            }
        }
        @if access.roles.is_empty() { p { (l.say("No roles are configured.", "No hay roles configurados.")) } }
    }
}
