//! The permissions in `pcs_settings.conf`: their list, and the form that changes one entry.

use maud::{Html, html};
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
    /// The groups of a user on this node.
    pub groups: Vec<String>,
}

/// Only its members can log in, so its entry applies to every user.
const EVERYONE: &str = "haclient";
/// Has all permissions, whatever the entries say.
const SUPERUSER: &str = "hacluster";
/// The start of the name of a field that asks to reduce a group's entry.
const REDUCE: &str = "reduce:";

/// The state of the form for an entry.
#[derive(Debug, Clone, Default)]
pub struct Draft {
    pub permit: Permit,
    /// The groups whose entries are to be reduced to the permissions of this one.
    pub reduced: Vec<String>,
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
            groups: Vec::new(),
        }
    }

    /// The permissions of this entry, with those that they imply.
    fn granted(&self) -> Vec<Permission> {
        Permission::ALL
            .into_iter()
            .filter(|right| self.allow.iter().any(|own| own.includes(*right)))
            .collect()
    }

    fn is_superuser(&self) -> bool {
        !self.is_group && self.name == SUPERUSER
    }

    /// The entries of groups that give this user, or every member of this group, more than this entry does.
    fn overriding<'a>(&self, permits: &'a [Permit]) -> Vec<&'a Permit> {
        let applies =
            |other: &Permit| other.is_group && (other.name == EVERYONE || self.groups.contains(&other.name));
        let gives_more = |other: &Permit| !only(&other.granted(), &self.granted()).is_empty();
        let is_relevant = |other: &&Permit| applies(other) && !other.is_same(self) && gives_more(other);
        permits.iter().filter(|_| !self.is_superuser()).filter(is_relevant).collect()
    }

    /// What this user, or every member of this group, may do.
    fn effective(&self, permits: &[Permit]) -> Vec<Permission> {
        let sources = [vec![self], self.overriding(permits)].concat();
        let is_given = |right: &Permission| sources.iter().any(|source| source.granted().contains(right));
        Permission::ALL.into_iter().filter(|right| self.is_superuser() || is_given(right)).collect()
    }

    /// This entry without the permissions that `limit` lacks.
    fn reduced_to(&self, limit: &Permit) -> Permit {
        let mut allow = self.granted();
        allow.retain(|right| limit.granted().contains(right));
        Permit { allow, ..self.clone() }
    }

    pub fn kind(&self) -> &'static str {
        if self.is_group { "group" } else { "user" }
    }

    pub fn is_same(&self, other: &Permit) -> bool {
        (self.is_group, &self.name) == (other.is_group, &other.name)
    }

    /// The entry as one line.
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

impl Draft {
    /// From the fields of the form.
    pub fn read(form: &Form) -> Draft {
        let reduced = form.starting(REDUCE).map(|(name, _)| name.to_string());
        Draft {
            permit: Permit::read(form),
            reduced: reduced.collect(),
            is_fixed: form.has("fixed"),
            ..Draft::default()
        }
    }

    /// The new entries of the groups that are reduced.
    fn reductions(&self, permits: &[Permit]) -> Vec<Permit> {
        let chosen =
            self.permit.overriding(permits).into_iter().filter(|group| self.reduced.contains(&group.name));
        chosen.map(|group| group.reduced_to(&self.permit)).collect()
    }

    /// The list after this change. An entry without permissions is omitted.
    pub fn applied_to(&self, permits: &[Permit]) -> Vec<Permit> {
        let changed = [vec![self.permit.clone()], self.reductions(permits)].concat();
        let kept = permits.iter().filter(|permit| !changed.iter().any(|new| new.is_same(permit)));
        kept.chain(changed.iter().filter(|new| !new.allow.is_empty())).cloned().collect()
    }

    /// The change as one line, which is logged, shown afterwards, and compared with what the user confirmed.
    pub fn mark(&self, permits: &[Permit]) -> String {
        let mut parts = vec![self.permit.mark()];
        parts.extend(self.reductions(permits).iter().map(Permit::mark));

        let effective = self.permit.effective(&self.applied_to(permits));
        if effective != self.permit.granted() {
            parts[0] += &format!(" (in effect: {})", names(&effective));
        }
        parts.join("; ")
    }
}

fn only(some: &[Permission], others: &[Permission]) -> Vec<Permission> {
    some.iter().filter(|right| !others.contains(right)).copied().collect()
}

fn names(rights: &[Permission]) -> String {
    Vec::from_iter(rights.iter().map(|right| right.name())).join(", ")
}

fn meanings(l: Language, rights: &[Permission]) -> String {
    l.list(&rights.iter().map(|right| meaning(l, *right)).collect::<Vec<_>>())
}

pub(crate) fn list(viewer: &Viewer) -> Html {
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
                "These permissions apply to the web UI and to remote pcs commands, on all nodes. Users also have the permissions of their groups, and everyone who can log in is in haclient. The user hacluster always has full permission.",
                "Estos permisos se aplican a la interfaz web y a las órdenes remotas de pcs, en todos los nodos. Los usuarios tienen además los permisos de sus grupos, y todo el que puede iniciar sesión pertenece a haclient. El usuario hacluster siempre tiene el permiso full.",
            ))
        }
        section.panel {
            @if viewer.rights.allow(Privilege::ChangePermissions) {
                ul.rows {
                    @for permit in &*viewer.permits {
                        li {
                            (row(l, permit, &viewer.permits))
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

/// The permissions that are in effect, and the groups from which they come.
fn row(l: Language, permit: &Permit, permits: &[Permit]) -> Html {
    let effective = permit.effective(permits);
    html! {
        span {
            strong { (permit.title(l)) } ": " (names(&effective)) " " small { (meanings(l, &effective)) }
            @for group in permit.overriding(permits) {
                @let (extra, name) = (names(&only(&group.granted(), &permit.granted())), &group.name);
                br; small { (say!(l, "From the group {name}: {extra}", "Del grupo {name}: {extra}")) }
            }
        }
    }
}

/// Offers to reduce each entry that overrides the one in the form.
fn reduction_offers(draft: &Draft, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let label = |group: &Permit| {
        let (extra, name) = (names(&only(&group.granted(), &draft.permit.granted())), &group.name);
        say!(
            l,
            "Also withdraw {extra} from the group {name}. This affects all its members.",
            "Retirar también {extra} al grupo {name}. Esto afecta a todos sus miembros."
        )
    };
    html! {
        @for group in draft.permit.overriding(&viewer.permits) {
            label.check {
                input type="checkbox" name={ (REDUCE) (group.name) } value="1" checked[draft.reduced.contains(&group.name)];
                span { (label(group)) }
            }
        }
    }
}

/// How the effective permissions of a user or group change.
fn effects(l: Language, new: &Permit, before: &[Permit], after: &[Permit]) -> Html {
    let stored = before.iter().find(|permit| permit.is_same(new));
    let old = Permit { allow: stored.map(|permit| permit.allow.clone()).unwrap_or_default(), ..new.clone() };
    let (had, has) = (old.effective(before), new.effective(after));
    let (more, less) = (meanings(l, &only(&has, &had)), meanings(l, &only(&had, &has)));
    let (title, name) = (new.title(l), &new.name);
    html! {
        @if !more.is_empty() { li { (say!(l, "{title} will be allowed to {more}.", "{title} podrá {more}.")) } }
        @if !less.is_empty() && new.is_group {
            li { (say!(
                l,
                "Members of {name} will no longer be allowed to {less}, unless another entry allows it.",
                "Los miembros de {name} ya no podrán {less}, salvo que otra entrada lo permita."
            )) }
        } @else if !less.is_empty() {
            li { (say!(l, "{title} will no longer be allowed to {less}.", "{title} ya no podrá {less}.")) }
        }
        @for group in new.overriding(after) {
            @let (kept, group) = (meanings(l, &only(&group.granted(), &new.granted())), &group.name);
            li.bad { (say!(
                l,
                "{title} will still be allowed to {kept}, through the group {group}.",
                "{title} aún podrá {kept}, a través del grupo {group}."
            )) }
        }
        @if new.is_superuser() {
            li.bad { (l.say("hacluster always has full permission.", "hacluster siempre tiene el permiso full.")) }
        }
        @if new.allow.is_empty() && stored.is_some() {
            li { (say!(l, "The entry of {name} will be removed.", "Se eliminará la entrada de {name}.")) }
        } @else if had == has {
            li { (l.say("The effective permissions do not change.", "Los permisos efectivos no cambian.")) }
        }
    }
}

/// The form with a preview of the change.
pub(crate) fn render(draft: &Draft, viewer: &Viewer) -> Html {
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

fn outcome(draft: &Draft, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let (before, after) = (&*viewer.permits, draft.applied_to(&viewer.permits));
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
                input type="hidden" name="looked" value=(draft.mark(before));
                (reduction_offers(draft, viewer))
                ul.effects {
                    (effects(l, &draft.permit, before, &after))
                    @for group in draft.reductions(before) { (effects(l, &group, before, &after)) }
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

#[cfg(test)]
mod tests {
    use super::*;

    const DEFAULT: &str = "type=group&name=haclient&read=1&write=1&grant=1";

    /// The preview of a form, for a user in the group `ops`.
    fn preview(form: &str, entries: &[&str]) -> String {
        let before = Vec::from_iter(entries.iter().map(|entry| Permit::read(&Form::parse(entry))));
        let mut draft = Draft::read(&Form::parse(form));
        draft.permit.groups = vec!["ops".into()];
        effects(Language::English, &draft.permit, &before, &draft.applied_to(&before)).into_string()
    }

    #[test]
    fn no_restriction_is_claimed_that_does_not_hold() {
        for (form, entries) in [
            ("type=user&name=ana", [DEFAULT, "type=user&name=ana&read=1"]),
            ("type=user&name=ana", ["type=group&name=ops&write=1", "type=user&name=ana&read=1"]),
            ("type=group&name=dev", [DEFAULT, "type=group&name=dev&write=1"]),
            (
                "type=user&name=ana&write=1",
                ["type=group&name=dev&read=1", "type=user&name=ana&read=1&write=1"],
            ),
            ("type=user&name=hacluster", [DEFAULT, "type=user&name=hacluster&full=1"]),
        ] {
            let text = preview(form, &entries);
            assert!(text.contains("<li") && !text.contains("no longer"), "{form}: {text}");
        }
    }

    #[test]
    fn a_restriction_holds_once_every_overriding_group_is_reduced() {
        let entries = [DEFAULT, "type=group&name=ops&write=1", "type=group&name=dev&full=1"];
        let form = "type=user&name=ana&read=1&reduce:haclient=1";

        let partial = preview(form, &entries);
        assert!(partial.contains("no longer be allowed to change permissions and ACLs."), "{partial}");
        assert!(
            partial.contains("still be allowed to modify the cluster, through the group ops"),
            "{partial}"
        );

        let whole = preview(&format!("{form}&reduce:ops=1"), &entries);
        assert!(whole.contains("no longer be allowed to modify") && !whole.contains("still"), "{whole}");
    }
}
