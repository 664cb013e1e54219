//! Deleting resources together with everything that refers to them.

use std::collections::{BTreeMap, BTreeSet};

use cib_model::resource::Resource;
use cib_model::vip::{self, Part};
use cib_model::{find, nvset};
use xml::{Document, NodeId};

use super::enable::{stoppable_parts, unmanaged};
use super::guest::GuestReport;
use super::removal::{self, Removed};
use super::{State, fencing_left, owned_ids, suggesting};
use crate::report::plural;
use crate::report::quoted_list;
use crate::{Env, Error, ForceFlag, Report, Reports, reports};

reports! {
    pub enum DeleteReport {
        FirstAddress { resource_id: String, address: String } = Other(
            "The other addresses of its virtual IP follow '{resource_id}', and would no longer move when a check fails. To remove \
             only this address, run 'relevo vip remove {address}'"
        ),
        /// The second line is that of pcs 0.11, by which Ansible modules recognise that a resource is already absent.
        NotFound { id: String, id_list: Vec<String> } = IdNotFound(
            "Unable to find resource{}: {}\nError: Resource '{id}' does not exist.",
            plural(id_list.len()),
            quoted_list(id_list)
        ),
        Stopping { resource_id_list: Vec<String> } =
            StoppingResources("Stopping resource{} {}", plural(resource_id_list.len()), quoted_list(resource_id_list)),
        NotStopped { resource_id_list: Vec<String> } = CannotRemoveResourcesNotStopped(
            "{} not stopped. A resource that is deleted while it runs becomes an orphan.",
            subject("Resource", resource_id_list)
        ),
        StopSkipped = Other(
            "Resources are not going to be stopped before deletion because the command does not run on a live cluster"
        ),
        CheckSkipped { resource_id_list: Vec<String> } = StoppedResourcesBeforeDeleteCheckSkipped(
            "Not checking if {} stopped before deletion because the command does not run on a live cluster. A resource \
             that is deleted while it runs becomes an orphan.",
            subject("resource", resource_id_list)
        ),
    }
}

fn subject(noun: &str, ids: &[String]) -> String {
    format!("{noun}{} {} {}", plural(ids.len()), quoted_list(ids), if ids.len() == 1 { "is" } else { "are" })
}

/// The time that resources get to stop, in seconds.
const STOP_TIMEOUT_S: u64 = 3600;

#[derive(Debug, Clone, Default)]
pub struct Delete {
    /// Resources or fence devices.
    pub ids: Vec<String>,
    /// Do not stop running resources first. Deleting them must then be forced.
    pub no_stop: bool,
}

impl Delete {
    /// The resources that exist.
    fn resources<'a>(&self, doc: &'a Document) -> impl Iterator<Item = Resource<'a>> {
        self.ids.iter().filter_map(|id| Resource::find(doc, id))
    }

    fn find_all<'a>(&self, doc: &'a Document) -> Result<Vec<Resource<'a>>, Error> {
        let id_list: Vec<String> =
            self.ids.iter().filter(|id| find::resource(doc, id).is_none()).cloned().collect();
        let Some(id) = id_list.first().cloned() else { return Ok(self.resources(doc).collect()) };
        Err(Error::Failed(suggesting(
            Report::new(DeleteReport::NotFound { id: id.clone(), id_list }),
            doc,
            &id,
        )))
    }

    fn remove_from(&self, doc: &mut Document) {
        let nodes: Vec<NodeId> = self.resources(doc).map(Resource::node).collect();
        cib_model::removal::remove(doc, &nodes);
    }

    /// Warns that nothing is stopped in a CIB file, and returns the warning that names the resources concerned.
    fn warn_of_file(&self, env: &mut Env<'_>, before: &Document, removed: &Removed<'_>) -> Option<Report> {
        if !self.resources(before).all(Resource::is_fence_device) {
            env.warn(DeleteReport::StopSkipped);
        }
        let resource_id_list = removed.resources();
        (!resource_id_list.is_empty())
            .then(|| Report::warning(DeleteReport::CheckSkipped { resource_id_list }))
    }
}

/// Stops resources and deletes them, after checking that this removes neither a node nor the last fence device.
///
/// # Errors
/// If a resource does not exist, a check fails, or a resource does not stop. Nothing is deleted then.
pub fn delete(env: &mut Env<'_>, request: &Delete) -> Result<(), Error> {
    let doc = env.load()?;
    let primitives: Vec<Resource<'_>> =
        request.find_all(&doc)?.into_iter().flat_map(Resource::primitives).collect();
    // As in pcs 0.11, a running cluster only warns: the recommended command needs the host, which may never have existed.
    let only_warn = env.force.has(ForceFlag::Force) || env.store.is_live();
    let connections = primitives.iter().copied().filter_map(node_connection);
    let mut reports: Vec<Report> =
        connections.map(if only_warn { Report::warning } else { Report::new }).collect();
    reports.extend(fencing_left(env, &doc, &primitives));
    reports.extend(untied_addresses(&doc, &primitives).into_iter().map(Report::forceable));
    // Upstream gives the warnings about a CIB file even when it refuses.
    if !env.store.is_live() && reports.iter().any(|report| report.is_error() && !env.force.overrides(report))
    {
        let mut after = doc.clone();
        request.remove_from(&mut after);
        reports.extend(request.warn_of_file(env, &doc, &Removed::between(&doc, &after)));
    }
    env.settle(Reports(reports))?;
    stop_and_remove(env, request)
}

/// The checks of a virtual IP are tied to its first address, and would be untied from the addresses that remain.
fn untied_addresses(doc: &Document, deleted: &[Resource<'_>]) -> Vec<DeleteReport> {
    let is_deleted = |address: Resource<'_>| deleted.iter().any(|one| one.id() == address.id());
    let mut reports = Vec::new();
    for vip in vip::all(doc) {
        let Some((first, ip)) = vip.addresses().next() else { continue };
        let is_tied = || vip.constraints().iter().any(|one| one.mentions(first.id()));
        if is_deleted(first) && !vip.parts(Part::Address).all(is_deleted) && is_tied() {
            reports
                .push(DeleteReport::FirstAddress { resource_id: first.id().into(), address: ip.to_string() });
        }
    }
    reports
}

fn node_connection(primitive: Resource<'_>) -> Option<GuestReport> {
    let resource_id = primitive.id().to_string();
    if primitive.meta("remote-node").is_some_and(|name| !name.is_empty()) {
        return Some(GuestReport::UseRemoveGuest { resource_id: Some(resource_id) });
    }
    primitive.agent().is_remote_connection().then_some(GuestReport::UseRemoveRemote { resource_id })
}

/// As [`delete`], without its checks for nodes and fence devices. For operations that remove resources they have created.
///
/// # Errors
/// If a resource does not exist or does not stop.
pub fn stop_and_remove(env: &mut Env<'_>, request: &Delete) -> Result<(), Error> {
    let doc = env.load()?;
    request.find_all(&doc)?;
    if env.store.is_live() && !running(&doc, request).is_empty() {
        if !request.no_stop {
            stop(env, request)?;
        }
        let resource_id_list = running(&env.load()?, request);
        if !resource_id_list.is_empty() {
            env.settle(Reports(vec![Report::forceable(DeleteReport::NotStopped { resource_id_list })]))?;
        }
    }
    let (before, after) = env.change(|_, doc| {
        let before = doc.clone();
        request.remove_from(doc);
        Ok((before, doc.clone()))
    })?;
    let removed = Removed::between(&before, &after);
    if !env.store.is_live()
        && let Some(warning) = request.warn_of_file(env, &before, &removed)
    {
        env.report(warning);
    }
    removal::report(env, &removed, &request.ids);
    Ok(())
}

/// The resources to be deleted that are still active. Fence devices do not count, as they leave nothing running.
fn running(doc: &Document, request: &Delete) -> Vec<String> {
    let state = State::of(doc);
    let all = request.resources(doc).flat_map(Resource::subtree).filter(|part| !part.is_fence_device());
    let ids: BTreeSet<&str> = all.map(Resource::id).filter(|id| !state.active(id).is_empty()).collect();
    ids.into_iter().map(str::to_string).collect()
}

fn stop(env: &mut Env<'_>, request: &Delete) -> Result<(), Error> {
    env.change(|env, doc| {
        // Inactive resources are disabled too, because one of them might start when another has stopped.
        let parts: BTreeMap<NodeId, Resource<'_>> =
            request.resources(doc).flat_map(stoppable_parts).map(|part| (part.node(), part)).collect();
        env.settle(Reports(
            unmanaged(doc, parts.values().copied()).into_iter().map(Report::forceable).collect(),
        ))?;
        let mut resource_id_list = owned_ids(parts.values().copied());
        resource_id_list.sort();
        env.info(DeleteReport::Stopping { resource_id_list });
        let nodes: Vec<NodeId> = parts.into_keys().collect();
        nvset::set_meta_of_all(doc, nodes, "target-role", "Stopped");
        Ok(())
    })?;
    if let Err(error) = env.store.wait_idle(Some(STOP_TIMEOUT_S)) {
        for report in Error::from(error).into_reports() {
            env.report(Report { severity: crate::Severity::Warning, ..report });
        }
    }
    Ok(())
}
