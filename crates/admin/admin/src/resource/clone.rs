//! Cloning and uncloning resources.

use std::collections::BTreeMap;

use cib_model::nvset::SetKind;
use cib_model::resource::{Kind, Resource};
use cib_model::{Pairs, find, id, nvset};
use xml::{Document, NodeId};

use super::meta::MetaReport;
use super::{Expected, ReferenceReport, group, references, wait_for_state};
use crate::agent::{Library, Metadata};
use crate::report::common;
use crate::{Env, Error, Report, Reports, Wait, reports};

reports! {
    pub enum CloneReport {
        NotFound { id: String } = Other("unable to find group or resource: {id}"),
        InBundle = Other("cannot clone bundle resource"),
        GroupAlreadyCloned = Other("cannot clone a group that has already been cloned"),
        AlreadyCloned { id: String } = Other("{id} is already a clone resource"),
        InvalidId { id: String } = Other("invalid id '{id}'"),
        IdInUse { id: String } = IdAlreadyExists("id '{id}' already exists"),
        IncompatibleOption {
            attribute: &'static str,
            resource_agent: String,
            resource_id: Option<String>,
            group_id: Option<String>,
        } = ResourceCloneIncompatibleMetaAttributes(
            "Clone option '{attribute}' is not compatible with '{resource_agent}' resource agent{}{}",
            resource_id.as_ref().map(|id| format!(" of resource '{id}'")).unwrap_or_default(),
            group_id.as_ref().map(|id| format!(" in group '{id}'")).unwrap_or_default()
        ),
        NothingToUnclone { id: String } = Other("could not find resource: {id}"),
        NotCloned { id: String } = Other("'{id}' is not a clone resource"),
    }
}

#[derive(Debug, Clone, Default)]
pub struct CreateClone {
    /// The primitive or group to clone.
    pub id: String,
    /// By default `<id>-clone`.
    pub clone_id: Option<String>,
    pub meta: Pairs,
    pub promotable: bool,
    pub wait: Wait,
}

/// Puts an existing primitive or group into a new clone.
///
/// # Errors
/// If validation fails or the change is refused.
pub fn clone(env: &mut Env<'_>, request: &CreateClone) -> Result<(), Error> {
    env.check_wait(request.wait)?;
    let id = &request.id;
    let mut meta = request.meta.clone();
    if request.promotable {
        meta.set("promotable", "true");
    }
    env.change(|env, doc| {
        let resource = find_cloneable(doc, id)?;
        env.settle(check_options(env, resource, &meta))?;
        // Upstream reports an invalid id before a group that would become empty.
        request.clone_id.as_deref().map_or(Ok(()), |given| check_id(doc, given))?;
        let node = resource.node();
        group::check_emptied(doc, None, &[node])?;
        let clone = wrap(doc, node, request.clone_id.as_deref())?;
        if super::meta::has_values(&request.meta) {
            env.warn(MetaReport::NotValidated { of: "clone" });
        }
        nvset::update(doc, clone, SetKind::Meta, &meta.sorted());
        Ok(())
    })?;
    wait_for_state(env, std::slice::from_ref(id), request.wait, Expected::Any)
}

/// The primitive or group with this id.
///
/// # Errors
/// If there is none, or it is already in a clone or bundle.
pub fn find_cloneable<'a>(doc: &'a Document, id: &str) -> Result<Resource<'a>, Error> {
    let found = Resource::find(doc, id).filter(|found| !found.kind().is_multi_instance());
    let resource = found.ok_or_else(|| Error::failed(CloneReport::NotFound { id: id.into() }))?;
    if let Some(wrapper) = resource.wrapper() {
        return Err(Error::failed(match (wrapper.kind(), resource.kind()) {
            (Kind::Bundle, _) => CloneReport::InBundle,
            (_, Kind::Group) => CloneReport::GroupAlreadyCloned,
            _ => CloneReport::AlreadyCloned { id: id.into() },
        }));
    }
    Ok(resource)
}

/// Checks clone options against the agents of all primitives in a resource.
pub(super) fn check_options(env: &Env<'_>, resource: Resource<'_>, meta: &Pairs) -> Reports {
    let library = Library::new(&env.paths.agents);
    // Running an agent is slow, and only `promotable` depends on its metadata.
    let is_promotable = meta.value("promotable").is_some_and(base::is_true);
    let mut known = BTreeMap::new();
    let mut reports = Reports::default();
    for primitive in resource.primitives() {
        // A member that is cloned on its own leaves its group.
        let group = primitive.parent_of_kind(Kind::Group).filter(|_| primitive.node() != resource.node());
        let metadata = known.entry(primitive.agent()).or_insert_with_key(|name| {
            let is_needed = (is_promotable && name.class == "ocf") || library.lacks_ocf_agent(name);
            if is_needed { library.metadata(name) } else { Ok(Metadata::unknown(name)) }
        });
        match metadata {
            Ok(metadata) => reports.extend(incompatible_options(metadata, meta, Some((primitive, group)))),
            Err(report) => reports.push(report.clone()),
        }
    }
    reports
}

/// Only OCF agents are told their instance number and role. Agents for OCF 1.1 declare whether they can be promoted; older
/// and unknown ones are assumed to be able to. `owner` is the existing primitive that uses the agent, and its group.
pub(super) fn incompatible_options(
    metadata: &Metadata,
    meta: &Pairs,
    owner: Option<(Resource<'_>, Option<Resource<'_>>)>,
) -> Vec<Report> {
    let is_ocf = metadata.name.class == "ocf";
    let cannot_promote =
        metadata.ocf_1_1 && !(metadata.has_action("promote") && metadata.has_action("demote"));
    let is_incompatible = |option: &&str| {
        meta.value(option).is_some_and(base::is_true)
            && (!is_ocf || (*option == "promotable" && cannot_promote))
    };
    let report = |attribute| Report {
        forceable: is_ocf,
        ..Report::new(CloneReport::IncompatibleOption {
            attribute,
            resource_agent: metadata.name.to_string(),
            resource_id: owner.map(|(primitive, _)| primitive.id().into()),
            group_id: owner.and_then(|(_, group)| group).map(|group| group.id().into()),
        })
    };
    ["globally-unique", "promotable"].into_iter().filter(is_incompatible).map(report).collect()
}

/// Converts a legacy `<master>` into a promotable clone.
pub(super) fn convert_master(doc: &mut Document, master: NodeId) {
    doc.rename(master, "clone");
    nvset::update(doc, master, SetKind::Meta, &[("promotable", "true")]);
}

fn check_id(doc: &Document, id: &str) -> Result<(), Error> {
    if !common::invalid_id("id", id).is_empty() {
        return Err(Error::failed(CloneReport::InvalidId { id: id.into() }));
    }
    if id::exists(doc, id) {
        return Err(Error::failed(CloneReport::IdInUse { id: id.into() }));
    }
    Ok(())
}

/// Moves a primitive or group into a new clone at the end of the resources, and makes its constraints refer to the clone.
pub(super) fn wrap(doc: &mut Document, node: NodeId, clone_id: Option<&str>) -> Result<NodeId, Error> {
    let inner_id = doc.attr(node, "id").unwrap_or_default().to_string();
    let clone_id = match clone_id {
        Some(given) => check_id(doc, given).map(|()| given.to_string())?,
        None => id::unique(doc, &format!("{inner_id}-clone")),
    };
    let top = find::resources(doc);
    let clone = doc.append_with(top, "clone", &[("id", &clone_id)]);
    group::move_out(doc, node, clone, None);
    let constraints = find::constraints(doc);
    for constraint in doc.child_elements(constraints) {
        // A ticket constraint on the resource already applies to all of its instances.
        if doc.name(constraint) == "rsc_ticket" {
            continue;
        }
        for attribute in references::RESOURCE_ATTRIBUTES {
            if doc.attr(constraint, attribute) == Some(&inner_id) {
                doc.set_attr(constraint, attribute, &clone_id);
            }
        }
    }
    Ok(clone)
}

/// Removes a clone, given its id or that of its child, and keeps the child. A member of a cloned group only leaves the group.
///
/// # Errors
/// If the resource does not exist or is not cloned.
pub fn unclone(env: &mut Env<'_>, id: &str) -> Result<(), Error> {
    env.change(|env, doc| {
        let top = find::resources(doc);
        let found = Resource::find(doc, id).filter(|found| !found.is(Kind::Bundle));
        let resource = found.ok_or_else(|| Error::failed(CloneReport::NothingToUnclone { id: id.into() }))?;
        let clone = Some(resource.outermost()).filter(|outer| outer.is(Kind::Clone));
        let clone = clone.ok_or_else(|| Error::failed(CloneReport::NotCloned { id: id.into() }))?;
        if resource.parent_of_kind(Kind::Group).is_some() {
            group::move_out(doc, resource.node(), top, None).into_iter().for_each(|report| env.info(report));
            return Ok(());
        }
        let children: Vec<NodeId> = clone.children().map(Resource::node).collect();
        let (clone, clone_id) = (clone.node(), clone.id().to_string());
        for report in references::remove(doc, &clone_id) {
            // Upstream reports only what has become empty.
            if matches!(
                report,
                ReferenceReport::EmptySetRemoved { .. } | ReferenceReport::EmptyConstraintRemoved { .. }
            ) {
                env.info(report);
            }
        }
        children.into_iter().for_each(|child| doc.move_to(child, top, None));
        doc.remove(clone);
        Ok(())
    })
}
