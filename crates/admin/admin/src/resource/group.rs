//! Adding resources to groups and taking them out.

use cib_model::resource::{Kind, Resource};
use cib_model::{find, id, removal};
use xml::{Document, NodeId};

use super::{Expected, ReferenceReport, invalid, missing, owned_ids, references, wait_for_state};
use crate::report::plural;
use crate::report::quoted_list;
use crate::{Env, Error, Report, Reports, Wait, report::common, reports};

reports! {
    pub enum GroupReport {
        WrongType { resource_id: String, resource_type: &'static str } = CannotGroupResourceWrongType(
            "'{resource_id}' is a {resource_type} resource, {resource_type} resources cannot be put into a group"
        ),
        WrongParent { resource_id: String, parent_id: String, parent_type: &'static str } = CannotGroupResourceWrongType(
            "'{resource_id}' cannot be put into a group because its parent '{parent_id}' is a {parent_type} resource"
        ),
        NoMembers { container_type: &'static str, container_id: String, item_type: &'static str } = AddRemoveItemsNotSpecified(
            "Cannot modify {container_type} '{container_id}', no {item_type}s to add or remove specified"
        ),
        Duplicates { ids: Vec<String> } =
            Other("Resources to add or remove must be unique, duplicate resources: {}", quoted_list(ids)),
        AlreadyMembers { ids: Vec<String>, group_id: String } = Other(
            "Cannot add resource{} {}, {} already present in group '{group_id}'",
            plural(ids.len()),
            quoted_list(ids),
            if ids.len() == 1 { "it is" } else { "they are" }
        ),
        AdjacentNotInGroup { id: String, group_id: String } =
            Other("There is no resource '{id}' in the group '{group_id}', cannot add resources next to it"),
        NextToItself { item_type: &'static str, adjacent_item_id: String } =
            AddRemoveCannotPutItemNextToItself("Cannot put {item_type} '{adjacent_item_id}' next to itself"),
        WouldBeEmpty { group_id: String, inner_resource_ids: Vec<String> } = CannotLeaveGroupEmptyAfterMove(
            "Unable to move resource{} {} as it would leave group '{group_id}' empty. Please, use the 'pcs resource ungroup \
             {group_id}' command first.",
            plural(inner_resource_ids.len()),
            quoted_list(inner_resource_ids)
        ),
        NotFound { id: String } = IdNotFound("Group '{id}' does not exist"),
        NotAMember { id: String, group_id: String } = Other("Resource '{id}' does not exist in group '{group_id}'"),
        ClonedGroup = Other("Cannot remove all resources from a cloned group"),
    }
}

/// The member of a group next to which resources are put.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Adjacent {
    Before(String),
    After(String),
}

impl Adjacent {
    pub fn id(&self) -> &str {
        let (Adjacent::Before(id) | Adjacent::After(id)) = self;
        id
    }

    /// The element before which the resources `moving` are inserted; `None` for the end of the group.
    pub(super) fn insertion_point(&self, doc: &Document, moving: &[NodeId]) -> Option<NodeId> {
        let member = find::resource(doc, self.id())?;
        match self {
            Adjacent::Before(_) => Some(member),
            Adjacent::After(_) => std::iter::successors(doc.next_sibling(member), |at| doc.next_sibling(*at))
                .find(|at| !moving.contains(at)),
        }
    }
}

#[derive(Debug, Clone, Default)]
pub struct GroupAdd {
    /// The group is created if it does not exist.
    pub group: String,
    pub members: Vec<String>,
    pub adjacent: Option<Adjacent>,
    pub wait: Wait,
}

fn find_group<'a>(doc: &'a Document, id: &str) -> Option<Resource<'a>> {
    Resource::find(doc, id).filter(|found| found.is(Kind::Group))
}

/// A new group is appended to the resources.
pub(super) fn find_or_create(doc: &mut Document, group_id: &str) -> Result<NodeId, Error> {
    if let Some(group) = find_group(doc, group_id) {
        return Ok(group.node());
    }
    if id::exists(doc, group_id) {
        return Err(common::id_not_found(doc, "group", group_id).into());
    }
    if let Some(fault) = common::invalid_id("group name", group_id).into_iter().next() {
        return Err(fault.into());
    }
    let top = find::resources(doc);
    Ok(doc.append_with(top, "group", &[("id", group_id)]))
}

/// Moves primitives into a group, or within it. A group that becomes empty is removed.
///
/// # Errors
/// If validation fails or the change is refused.
pub fn group_add(env: &mut Env<'_>, request: &GroupAdd) -> Result<(), Error> {
    env.check_wait(request.wait)?;
    let group_id = &request.group;
    env.change(|env, doc| {
        let adjacent = request.adjacent.as_ref().map(Adjacent::id);
        if let Some(other) = adjacent.filter(|other| !id::exists(doc, other)) {
            return Err(missing(doc, other, "").into());
        }
        let mut reports = Reports::default();
        let is_new = !id::exists(doc, group_id);
        if is_new {
            reports.extend(common::invalid_id("group name", group_id));
        }
        let members = check_types(doc, &request.members, &mut reports);
        if is_new || find_group(doc, group_id).is_some() {
            check_members(doc, group_id, &members, adjacent, &mut reports);
        } else {
            reports.push(common::id_not_found(doc, "group", group_id));
        }
        env.settle(reports)?;
        let group = find_or_create(doc, group_id)?;
        let before = request.adjacent.as_ref().and_then(|adjacent| adjacent.insertion_point(doc, &members));
        check_emptied(doc, Some(group), &members)?;
        for member in members {
            move_out(doc, member, group, before);
        }
        Ok(())
    })?;
    wait_for_state(env, std::slice::from_ref(group_id), request.wait, Expected::Any)
}

/// Refuses to empty a group that a constraint, tag or permission names, as these would silently be removed with the group.
pub(super) fn check_emptied(doc: &Document, target: Option<NodeId>, moving: &[NodeId]) -> Result<(), Error> {
    let groups = moving.iter().filter_map(|node| Resource::at(doc, *node)?.parent_of_kind(Kind::Group));
    for group in groups.filter(|group| Some(group.node()) != target) {
        let is_named = |resource: Resource<'_>| removal::is_named(doc, resource.node());
        if group.children().all(|member| moving.contains(&member.node()))
            && std::iter::once(group).chain(group.wrapper()).any(is_named)
        {
            let inner_resource_ids = owned_ids(group.children());
            return Err(invalid(GroupReport::WouldBeEmpty {
                group_id: group.id().into(),
                inner_resource_ids,
            }));
        }
    }
    Ok(())
}

/// Returns the elements that exist, and reports those that cannot be members of a group.
fn check_types(doc: &Document, ids: &[String], reports: &mut Reports) -> Vec<NodeId> {
    reports.extend(ids.iter().filter(|id| !id::exists(doc, id)).map(|id| missing(doc, id, "")));
    let mut nodes = Vec::new();
    for (id, element) in ids.iter().filter_map(|id| Some((id, id::find(doc, id)?))) {
        nodes.push(element.id());
        let Some(resource) = Resource::of(element) else {
            reports.push(common::id_not_found(doc, "resource", id));
            continue;
        };
        let resource_id = id.clone();
        reports.extend(resource.is_fence_device().then(super::fence_device_deprecated));
        if !resource.is(Kind::Primitive) {
            let resource_type = resource.kind().name();
            reports.push(Report::new(GroupReport::WrongType { resource_id, resource_type }));
        } else if let Some(parent) = resource.parent().filter(|parent| parent.kind().is_multi_instance()) {
            let (parent_id, parent_type) = (parent.id().into(), parent.kind().name());
            reports.push(Report::new(GroupReport::WrongParent { resource_id, parent_id, parent_type }));
        }
    }
    nodes
}

fn check_members(
    doc: &Document,
    group_id: &str,
    members: &[NodeId],
    adjacent: Option<&str>,
    reports: &mut Reports,
) {
    let id_of = |node: &NodeId| doc.attr(*node, "id").unwrap_or_default().to_string();
    let mut refuse = |report: GroupReport| reports.push(Report::new(report));
    if members.is_empty() {
        refuse(GroupReport::NoMembers {
            container_type: "group",
            container_id: group_id.into(),
            item_type: "resource",
        });
    }
    let repeated =
        members.iter().enumerate().filter(|(at, node)| members.iter().take(*at).any(|n| n == *node));
    let mut ids: Vec<String> = repeated.map(|(_, node)| id_of(node)).collect();
    ids.dedup();
    if !ids.is_empty() {
        refuse(GroupReport::Duplicates { ids });
    }
    let group = find_group(doc, group_id).map(Resource::node);
    let is_member = |node: &NodeId| group.is_some() && doc.parent(*node) == group;
    let Some(adjacent) = adjacent else {
        // A member can be moved within its group only by naming its new neighbour.
        let ids: Vec<String> = members.iter().filter(|node| is_member(node)).map(id_of).collect();
        if !ids.is_empty() {
            refuse(GroupReport::AlreadyMembers { ids, group_id: group_id.into() });
        }
        return;
    };
    let node = id::find(doc, adjacent).map(|found| found.id());
    if !node.as_ref().is_some_and(is_member) {
        refuse(GroupReport::AdjacentNotInGroup { id: adjacent.into(), group_id: group_id.into() });
    }
    if node.is_some_and(|node| members.contains(&node)) {
        refuse(GroupReport::NextToItself { item_type: "resource", adjacent_item_id: adjacent.into() });
    }
}

/// Moves a resource to a new parent. If that empties a group, the group is removed, with its clone and the references to both.
pub(super) fn move_out(
    doc: &mut Document,
    node: NodeId,
    parent: NodeId,
    before: Option<NodeId>,
) -> Vec<ReferenceReport> {
    let old = doc.parent(node);
    doc.move_to(node, parent, before);
    old.map(|old| remove_if_empty(doc, old)).unwrap_or_default()
}

fn remove_if_empty(doc: &mut Document, group: NodeId) -> Vec<ReferenceReport> {
    let empty =
        Resource::at(doc, group).filter(|group| group.is(Kind::Group) && group.children().next().is_none());
    let going = empty.into_iter().chain(empty.and_then(|group| group.parent_of_kind(Kind::Clone)));
    let going: Vec<(NodeId, String)> =
        going.map(|resource| (resource.node(), resource.id().into())).collect();
    let mut reports = Vec::new();
    for (node, id) in going {
        reports.extend(references::remove(doc, &id));
        doc.remove(node);
    }
    reports
}

/// Takes these members, or all if none is given, out of a group. A group that becomes empty is removed.
///
/// # Errors
/// If the group or a member does not exist, or a cloned group of several members would be dissolved.
pub fn ungroup(env: &mut Env<'_>, group_id: &str, members: &[String]) -> Result<(), Error> {
    env.change(|env, doc| {
        let group = find_group(doc, group_id)
            .ok_or_else(|| Error::failed(GroupReport::NotFound { id: group_id.into() }))?;
        if let Some(id) = members.iter().find(|id| !group.children().any(|member| member.id() == *id)) {
            return Err(Error::failed(GroupReport::NotAMember { id: id.clone(), group_id: group_id.into() }));
        }
        let is_leaving =
            |member: &Resource<'_>| members.is_empty() || members.iter().any(|id| id == member.id());
        let leaving: Vec<NodeId> = group.children().filter(is_leaving).map(Resource::node).collect();
        let clone = group.parent_of_kind(Kind::Clone).filter(|_| leaving.len() == group.children().count());
        let group = group.node();
        let reports = match (clone.map(Resource::node), leaving.as_slice()) {
            (Some(_), [_, _, ..]) => return Err(Error::failed(GroupReport::ClonedGroup)),
            // The clone remains, with the only member in place of the group.
            (Some(clone), [only]) => {
                doc.move_to(*only, clone, Some(group));
                let reports = references::remove(doc, group_id);
                doc.remove(group);
                reports
            }
            _ => {
                let top = find::resources(doc);
                leaving.into_iter().for_each(|member| doc.move_to(member, top, None));
                remove_if_empty(doc, group)
            }
        };
        reports.into_iter().for_each(|report| env.info(report));
        Ok(())
    })
}
