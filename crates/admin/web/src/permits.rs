//! The permissions in `pcs_settings.conf`: their list, and the form that changes one entry.

use maud::{Markup, html};
use privileges::{Permission, Privilege};

use crate::components::tabs;
use crate::language::say;
use crate::{Form, Language, View, Viewer};

/// The permissions of a user or group.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Permit {
    pub is_group: bool,
    pub name: String,
    pub allow: Vec<Permission>,
}

/// The state of the form for an entry.
#[derive(Debug, Clone, Default)]
pub struct Draft {
    pub permit: Permit,
    /// Whether the entry was chosen before the form was opened.
    pub is_fixed: bool,
    /// A hash of the list when the form was rendered.
    pub seen: String,
    pub stage: DraftStage,
}

#[derive(Debug, Clone, Default)]
pub enum DraftStage {
    #[default]
    Asking,
    /// `lost` are the permissions that the current user would lose.
    Ready {
        lost: Vec<Permission>,
    },
    Refused(String),
    /// The change grants or revokes full permission, which the user does not have.
    NeedsFull,
    /// Another user has changed the list since the form was rendered.
    Overtaken,
}

fn meaning(l: Language, permission: Permission) -> &'static str {
    match permission {
        Permission::Read => l.say("view the cluster", "ver el clúster"),
        Permission::Write => l.say("modify the cluster", "modificar el clúster"),
        Permission::Grant => l.say("change permissions and ACLs", "cambiar permisos y ACL"),
        Permission::Full => l.say("perform every operation", "realizar cualquier operación"),
    }
}

impl Permit {
    /// From the fields of the form.
    pub fn read(form: &Form) -> Permit {
        Permit {
            is_group: form.text("type") == "group",
            name: form.text("name").to_string(),
            allow: Permission::ALL.into_iter().filter(|right| form.has(right.name())).collect(),
        }
    }

    pub fn kind(&self) -> &'static str {
        if self.is_group { "group" } else { "user" }
    }

    pub fn is_same(&self, other: &Permit) -> bool {
        (self.is_group, &self.name) == (other.is_group, &other.name)
    }

    /// The entry as one line, which is logged and compared with what the user confirmed.
    pub fn mark(&self) -> String {
        let allow: Vec<&str> = self.allow.iter().map(|right| right.name()).collect();
        let allow = if allow.is_empty() { "nothing".to_string() } else { allow.join(" ") };
        format!("{} {}: {allow}", self.kind(), self.name)
    }

    fn title(&self, l: Language) -> String {
        let name = &self.name;
        if self.is_group {
            say!(l, "Group {name}", "Grupo {name}")
        } else {
            say!(l, "User {name}", "Usuario {name}")
        }
    }
}

fn meanings(l: Language, rights: &[Permission]) -> String {
    l.list(&rights.iter().map(|right| meaning(l, *right)).collect::<Vec<_>>())
}

pub(crate) fn list(viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let to = |permit: &Permit| View::Permissions.with(&[("type", permit.kind()), ("name", &permit.name)]);
    html! {
        div.title {
            h1 { (l.say("Permissions", "Permisos")) }
            @if viewer.rights.allow(Privilege::ChangePermissions) {
                a.a href=(View::Permissions.with(&[("type", "user")])) { (l.say("Add user or group", "Añadir usuario o grupo")) }
            }
        }
        (tabs(viewer, &View::Permissions))
        p.soft {
            (l.say(
                "These permissions apply to the web UI and to remote pcs commands, on all nodes. The user hacluster always has full permission.",
                "Estos permisos se aplican a la interfaz web y a las órdenes remotas de pcs, en todos los nodos. El usuario hacluster siempre tiene el permiso full.",
            ))
        }
        section.panel {
            @if viewer.rights.allow(Privilege::ChangePermissions) {
                ul.rows {
                    @for permit in &*viewer.permits {
                        li {
                            span { strong { (permit.title(l)) } ": " (permit.allow.iter().map(|right| right.name()).collect::<Vec<_>>().join(", ")) " " small { (meanings(l, &permit.allow)) } }
                            a.a href=(to(permit)) aria-label={ (l.say("Edit", "Editar")) " " (permit.title(l)) } { (l.say("Edit", "Editar")) }
                        }
                    }
                }
                @if viewer.permits.is_empty() { p.soft { (l.say("Only hacluster has access.", "Solo hacluster tiene acceso.")) } }
            } @else {
                p { (l.say("Viewing permissions requires the grant permission.", "Para ver los permisos se necesita el permiso grant.")) }
            }
        }
    }
}

/// The form with a preview of the change.
pub(crate) fn render(draft: &Draft, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let permit = &draft.permit;
    let title = l.say("Permissions", "Permisos");
    html! {
        section #panel .preview {
            h2 #panel-title { (title) @if draft.is_fixed { ": " (permit.title(l)) } }
            form method="post" action="/manage/permit" {
                input type="hidden" name="seen" value=(draft.seen);
                @if draft.is_fixed {
                    input type="hidden" name="fixed" value="yes";
                    input type="hidden" name="type" value=(permit.kind());
                    input type="hidden" name="name" value=(permit.name);
                } @else {
                    label { span { (l.say("Type", "Tipo")) } select name="type" {
                        option value="user" selected[!permit.is_group] { (l.say("User", "Usuario")) }
                        option value="group" selected[permit.is_group] { (l.say("Group", "Grupo")) }
                    } }
                    label { span { (l.say("Name", "Nombre")) } input name="name" value=(permit.name) required autocomplete="off"; }
                }
                fieldset {
                    legend { (l.say("Permissions", "Permisos")) }
                    @for right in Permission::ALL {
                        label.check {
                            input type="checkbox" name=(right.name()) value="1" checked[permit.allow.contains(&right)];
                            span { strong { (right.name()) } ": " (meaning(l, right)) }
                        }
                    }
                }
                (outcome(draft, viewer))
                div.acts {
                    @if matches!(draft.stage, DraftStage::Ready { .. }) {
                        button.a.p name="step" value="go" { (l.say("Apply", "Aplicar")) }
                    }
                    button.a name="step" value="look" { (l.say("Preview", "Vista previa")) }
                    a.a href=(View::Permissions.address()) { (l.say("Cancel", "Cancelar")) }
                }
            }
        }
    }
}

fn outcome(draft: &Draft, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let (new, title) = (&draft.permit.allow, draft.permit.title(l));
    let old = viewer.permits.iter().find(|permit| permit.is_same(&draft.permit));
    let old = old.map(|permit| permit.allow.as_slice()).unwrap_or_default();
    let only = |some: &[Permission], others: &[Permission]| -> Vec<Permission> {
        some.iter().filter(|right| !others.contains(right)).copied().collect()
    };
    let (more, less) = (only(new, old), only(old, new));
    html! {
        @match &draft.stage {
            DraftStage::Asking => {}
            DraftStage::Refused(text) => p.bad role="alert" { (text) },
            DraftStage::NeedsFull => p.bad role="alert" {
                (l.say(
                    "Permission denied\nOnly hacluster and users with Full permission can grant or revoke Full permission.",
                    "Permiso denegado\nSolo hacluster y los usuarios con el permiso full pueden conceder o revocar el permiso full.",
                ))
            },
            DraftStage::Overtaken => p.bad role="alert" {
                (l.say(
                    "The permissions were changed in the meantime. Nothing was applied. Review them and try again.",
                    "Los permisos se han modificado entretanto. No se ha aplicado nada. Revíselos e inténtelo de nuevo.",
                ))
            },
            DraftStage::Ready { lost } => {
                input type="hidden" name="looked" value=(draft.permit.mark());
                ul.effects {
                    @if !more.is_empty() {
                        @let what = meanings(l, &more);
                        li { (say!(l, "{title} will be allowed to {what}.", "{title} podrá {what}.")) }
                    }
                    @if !less.is_empty() {
                        @let what = meanings(l, &less);
                        li { (say!(l, "{title} will no longer be allowed to {what}.", "{title} ya no podrá {what}.")) }
                    }
                    @if new.is_empty() { li { (l.say("The entry will be removed.", "Se eliminará la entrada.")) } }
                    @else if more.is_empty() && less.is_empty() { li { (l.say("Nothing changes.", "No hay cambios.")) } }
                    @if !lost.is_empty() {
                        @let what = meanings(l, lost);
                        li.bad { strong { (say!(l, "You will no longer be allowed to {what}.", "Usted ya no podrá {what}.")) } }
                    }
                    @if lost.contains(&Permission::Full) {
                        li.bad { (l.say(
                            "Only hacluster or another user with full permission can restore it.",
                            "Solo hacluster u otro usuario con el permiso full podrá devolvérselo.",
                        )) }
                    }
                }
            }
        }
    }
}
