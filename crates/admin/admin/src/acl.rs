//! ACLs: roles, their permissions, and the users and groups that have them.

use cib_model::find::section;
use cib_model::id;
use xml::{Document, Element, NodeId};

use crate::report::{Common, common, quoted_list};
use crate::{Env, Error, Report, reports};

reports! {
    pub enum AclReport {
        AlreadyAssigned { role_id: String, target_id: String } =
            CibAclRoleIsAlreadyAssignedToTarget("Role '{role_id}' is already assigned to '{target_id}'"),
        NotAssigned { role_id: String, target_id: String } =
            CibAclRoleIsNotAssignedToTarget("Role '{role_id}' is not assigned to '{target_id}'"),
    }
}

/// An element of the `acls` section.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    User,
    Group,
    Role,
    Permission,
}

impl Kind {
    fn element(self) -> &'static str {
        match self {
            Kind::User => "acl_target",
            Kind::Group => "acl_group",
            Kind::Role => "acl_role",
            Kind::Permission => "acl_permission",
        }
    }

    fn description(self) -> &'static str {
        match self {
            Kind::User => "ACL user",
            Kind::Group => "ACL group",
            Kind::Role => "ACL role",
            Kind::Permission => "ACL permission",
        }
    }
}

/// What roles are assigned to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Subject {
    User,
    Group,
}

impl Subject {
    fn kind(self) -> Kind {
        match self {
            Subject::User => Kind::User,
            Subject::Group => Kind::Group,
        }
    }
}

/// A permission as the caller states it. `access` and `scope` are case-insensitive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Permission {
    /// `read`, `write` or `deny`.
    pub access: String,
    /// `id` or `xpath`.
    pub scope: String,
    pub value: String,
}

#[derive(Debug, Clone, Default)]
pub struct NewRole {
    pub id: String,
    pub description: Option<String>,
    pub permissions: Vec<Permission>,
}

/// A role of a user or group.
#[derive(Debug, Clone)]
pub struct Assignment {
    pub role: String,
    /// `None` means the user of this name or, if there is none, the group.
    pub subject: Option<Subject>,
    pub name: String,
}

const ACCESS_LEVELS: &[&str] = &["deny", "read", "write"];

/// The scopes of permissions, each with the attribute that stores its value.
pub const SCOPES: &[(&str, &str)] = &[("id", "reference"), ("xpath", "xpath")];

fn elements(doc: &Document, kind: Kind) -> impl Iterator<Item = Element<'_>> {
    let section = doc.root_element().path(&["configuration", "acls"]);
    section.into_iter().flat_map(Element::descendants).filter(move |element| element.name() == kind.element())
}

/// All users, or all groups.
pub fn subjects(doc: &Document, subject: Subject) -> impl Iterator<Item = Element<'_>> {
    elements(doc, subject.kind())
}

pub fn roles(doc: &Document) -> impl Iterator<Item = Element<'_>> {
    elements(doc, Kind::Role)
}

fn lookup(doc: &Document, kind: Kind, id: &str) -> Option<NodeId> {
    elements(doc, kind).find(|element| element.attr("id") == Some(id)).map(Element::id)
}

/// The element of the first kind that has one with this id.
fn find(doc: &Document, kinds: &[Kind], id: &str) -> Result<NodeId, Report> {
    kinds.iter().find_map(|kind| lookup(doc, *kind, id)).ok_or_else(|| {
        // If the id belongs to another element, upstream names only the first kind.
        let count = if id::exists(doc, id) { 1 } else { kinds.len() };
        let mut names: Vec<&str> = kinds.iter().take(count).map(|kind| kind.description()).collect();
        names.sort_unstable();
        common::id_not_found(doc, &names.join(" / "), id)
    })
}

/// A valid permission, in the terms of the CIB.
struct Grant<'a> {
    kind: String,
    /// The XML attribute that selects what the permission applies to, and its value.
    selector: (&'static str, &'a str),
}

impl Permission {
    fn to_grant(&self, doc: &Document) -> Result<Grant<'_>, Vec<Report>> {
        let kind = self.access.to_lowercase();
        let bad_kind = (!ACCESS_LEVELS.contains(&kind.as_str()))
            .then(|| common::invalid_value("permission", &kind, &quoted_list(ACCESS_LEVELS)));

        match (bad_kind, self.selector(doc)) {
            (None, Ok(selector)) => Ok(Grant { kind, selector }),
            (bad_kind, selector) => Err(bad_kind.into_iter().chain(selector.err()).collect()),
        }
    }

    fn selector(&self, doc: &Document) -> Result<(&'static str, &str), Report> {
        let scope = self.scope.to_lowercase();
        match SCOPES.iter().find(|(word, _)| *word == scope) {
            Some(("id", _)) if !id::exists(doc, &self.value) => {
                Err(Report::new(Common::IdNotFound { id: self.value.clone(), expected_types: scope }))
            }
            Some((_, attribute)) => Ok((attribute, &self.value)),
            None => {
                let words = quoted_list(SCOPES.iter().map(|(word, _)| word));
                Err(common::invalid_value("scope type", &scope, &words))
            }
        }
    }
}

fn append(doc: &mut Document, kind: Kind, id: &str) -> NodeId {
    let acls = section(doc, "acls");
    doc.append_with(acls, kind.element(), &[("id", id)])
}

/// Stores permissions in the `existing` role, or else in a new one, and returns the role.
fn store_role(
    doc: &mut Document,
    existing: Option<NodeId>,
    role_id: &str,
    permissions: &[Permission],
) -> Result<NodeId, Error> {
    let mut errors = match existing {
        Some(_) => Vec::new(),
        None => common::invalid_new_id(doc, Kind::Role.description(), role_id),
    };
    let mut grants = Vec::new();
    for permission in permissions {
        match permission.to_grant(doc) {
            Ok(grant) => grants.push(grant),
            Err(reports) => errors.extend(reports),
        }
    }
    if !errors.is_empty() {
        return Err(Error::Invalid(errors));
    }

    let role = existing.unwrap_or_else(|| append(doc, Kind::Role, role_id));
    for Grant { kind, selector } in grants {
        let id = id::unique(doc, &format!("{role_id}-{kind}"));
        doc.append_with(role, Kind::Permission.element(), &[("id", &id), ("kind", &kind), selector]);
    }
    Ok(role)
}

/// Switches the enforcement of ACLs on or off.
pub fn set_enabled(env: &mut Env<'_>, enabled: bool) -> Result<(), Error> {
    crate::property::set(env, &cib_model::Pairs(vec![("enable-acl".into(), enabled.to_string())]))
}

pub fn create_role(env: &mut Env<'_>, new: &NewRole) -> Result<(), Error> {
    env.change(|_, doc| {
        let role = store_role(doc, None, &new.id, &new.permissions)?;
        if let Some(description) = new.description.as_deref().filter(|text| !text.is_empty()) {
            doc.set_attr(role, "description", description);
        }
        Ok(())
    })
}

/// Adds permissions to a role, which is created if it does not exist.
pub fn add_permissions(env: &mut Env<'_>, role_id: &str, permissions: &[Permission]) -> Result<(), Error> {
    env.change(|_, doc| {
        let existing = id::exists(doc, role_id).then(|| find(doc, &[Kind::Role], role_id));
        store_role(doc, existing.transpose().map_err(Error::Failed)?, role_id, permissions).map(drop)
    })
}

/// Creates a user or a group with these roles.
pub fn create_subject(
    env: &mut Env<'_>,
    subject: Subject,
    name: &str,
    roles: &[String],
) -> Result<(), Error> {
    env.change(|env, doc| {
        // User names come from the operating system, so they may equal the id of another element.
        let invalid = match subject {
            Subject::User => lookup(doc, Kind::User, name).map(|_| common::id_exists(name)),
            Subject::Group => common::invalid_new_id(doc, Kind::Group.description(), name).into_iter().next(),
        };
        if let Some(report) = invalid {
            return Err(env.fail([report]));
        }
        let missing: Vec<Report> =
            roles.iter().filter_map(|role| find(doc, &[Kind::Role], role).err()).collect();
        if !missing.is_empty() {
            return Err(env.fail(missing));
        }
        let element = append(doc, subject.kind(), name);
        roles.iter().try_for_each(|role| add_role(doc, element, name, role))
    })
}

fn assignments(doc: &Document, subject: NodeId, role: &str) -> Vec<NodeId> {
    let all = doc.element(subject).children_named("role");
    all.filter(|element| element.attr("id") == Some(role)).map(Element::id).collect()
}

fn add_role(doc: &mut Document, subject: NodeId, name: &str, role: &str) -> Result<(), Error> {
    if !assignments(doc, subject, role).is_empty() {
        return Err(Error::failed(AclReport::AlreadyAssigned {
            role_id: role.into(),
            target_id: name.into(),
        }));
    }
    doc.append_with(subject, "role", &[("id", role)]);
    Ok(())
}

/// Returns whether the subject had the role.
fn remove_role(doc: &mut Document, subject: NodeId, role: &str, autodelete: bool) -> bool {
    let assigned = assignments(doc, subject, role);
    assigned.iter().for_each(|node| doc.remove(*node));
    if !assigned.is_empty() && autodelete && doc.child(subject, "role").is_none() {
        doc.remove(subject);
    }
    !assigned.is_empty()
}

impl Assignment {
    fn find_subject(&self, doc: &Document) -> Result<NodeId, Error> {
        let kinds = self.subject.map_or(vec![Kind::User, Kind::Group], |subject| vec![subject.kind()]);
        find(doc, &kinds, &self.name).map_err(Error::Failed)
    }
}

pub fn assign(env: &mut Env<'_>, assignment: &Assignment) -> Result<(), Error> {
    env.change(|_, doc| {
        let subject = assignment.find_subject(doc)?;
        find(doc, &[Kind::Role], &assignment.role).map_err(Error::Failed)?;
        add_role(doc, subject, &assignment.name, &assignment.role)
    })
}

/// With `autodelete`, a user or group that loses its last role is deleted.
pub fn unassign(env: &mut Env<'_>, assignment: &Assignment, autodelete: bool) -> Result<(), Error> {
    let Assignment { role, name, .. } = assignment;
    env.change(|_, doc| {
        let subject = assignment.find_subject(doc)?;
        if remove_role(doc, subject, role, autodelete) {
            return Ok(());
        }
        Err(Error::failed(AclReport::NotAssigned { role_id: role.clone(), target_id: name.clone() }))
    })
}

/// Deletes a role and its assignments. With `autodelete`, users and groups that lose their last role are deleted.
pub fn delete_role(env: &mut Env<'_>, role_id: &str, autodelete: bool) -> Result<(), Error> {
    env.change(|_, doc| {
        remove(doc, Kind::Role, role_id)?;
        let all = elements(doc, Kind::User).chain(elements(doc, Kind::Group));
        for subject in all.map(Element::id).collect::<Vec<_>>() {
            remove_role(doc, subject, role_id, autodelete);
        }
        Ok(())
    })
}

pub fn delete_subject(env: &mut Env<'_>, subject: Subject, name: &str) -> Result<(), Error> {
    env.change(|_, doc| remove(doc, subject.kind(), name))
}

pub fn delete_permission(env: &mut Env<'_>, id: &str) -> Result<(), Error> {
    env.change(|_, doc| remove(doc, Kind::Permission, id))
}

fn remove(doc: &mut Document, kind: Kind, id: &str) -> Result<(), Error> {
    let element = find(doc, &[kind], id).map_err(Error::Failed)?;
    doc.remove(element);
    Ok(())
}
