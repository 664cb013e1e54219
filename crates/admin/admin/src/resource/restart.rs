//! Restarting a resource everywhere, or the instances of a clone or bundle on one node.

use std::collections::{BTreeMap, BTreeSet};

use cib_model::find::resource_ids;
use cib_model::id;
use cib_model::nvset::{self, SetKind};
use cib_model::resource::{Kind, Resource};
use cib_model::vip::{self, Part};
use pacemaker_client::placement::{self, Placement};
use xml::{Document, Element, NodeId};

use super::history::check_node;
use super::state::Instance;
use super::{State, fence_device_deprecated, invalid};
use crate::report::{common, quoted_list};
use crate::verify::scheduler_options;
use crate::{Env, Error, Report, daemon_calls, reports};

reports! {
    pub enum RestartReport {
        Failed { resource: String, reason: RestartFailure } =
            ResourceRestartError("Unable to restart resource '{resource}':\n{reason}"),
        NodeForSingleInstance { resource: String, resource_type: &'static str } = ResourceRestartNodeIsForMultiinstanceOnly(
            "'{resource}' is a {resource_type}; only a clone or bundle can be restarted on a single node"
        ),
        UsingParent { parent: String } = Other(
            "Restarting '{parent}' instead...\n(A resource inside a clone or bundle is restarted through \
             its parent)"
        ),
        UnmanagedInstance { resource_id: String, node: String } =
            Other("'{resource_id}' is unmanaged on {node}, and is not restarted there"),
        Restarted { resource: String } = Other("{resource} successfully restarted"),
    }
}

/// Why a restart failed. The texts are those that pcs passes on from `crm_resource`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RestartFailure {
    #[error(
        "crm_resource: Resource '{id}' not found{}\nError performing operation: No such object",
        .near.as_ref().map(|near| format!(" (did you mean '{near}'?)")).unwrap_or_default()
    )]
    NotFound { id: String, near: Option<String> },
    #[error(
        "crm_resource: Cannot operate on clone resource instance '{id}'\nError performing operation: Invalid parameter"
    )]
    CloneInstance { id: String },
    #[error(
        "crm_resource: {id} is not running {} and so cannot be restarted\nError performing operation: No such device or address",
        .node.as_ref().map_or("anywhere".into(), |node| format!("on {node}"))
    )]
    NotRunning { id: String, node: Option<String> },
    #[error(
        "crm_resource: Unmanaged resources cannot be restarted.\nError performing operation: Resource temporarily unavailable"
    )]
    Unmanaged,
    #[error("Could not complete {phase} of {id}, {cause}")]
    WaitFailed { id: String, phase: &'static str, cause: crate::store::StoreError },
    /// The cluster has settled. `remaining` has one entry for each instance that has not stopped or started.
    #[error(
        "Could not complete {phase} of {id}, {} resources remaining: {}",
        .remaining.len(),
        quoted_list(BTreeSet::from_iter(.remaining))
    )]
    Incomplete { id: String, phase: &'static str, remaining: Vec<String> },
}

impl serde::Serialize for RestartFailure {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

const DEFAULT_TIMEOUT_S: u64 = 3600;

#[derive(Debug, Clone, Default)]
pub struct Restart {
    pub id: String,
    /// Restart only the instances on this node.
    pub node: Option<String>,
    /// The timeout for the stop, and again for the start. By default one hour.
    pub timeout_s: Option<u64>,
    /// Restart the very resource that is named, instead of its clone or bundle. This also accepts a fence device, and a node
    /// for a resource with one instance, which must then be running there.
    pub as_named: bool,
    /// Expect unmanaged instances to stop too, instead of skipping them. The restart then fails in its stop phase.
    pub include_unmanaged: bool,
}

/// The progress of a restart.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RestartStep {
    /// The resource is held down, by a ban or else by `target-role`, and the cluster is stopping it.
    Stopping {
        by_ban: bool,
    },
    /// The hold has been released. This happens even if the stop has failed.
    Released {
        by_ban: bool,
    },
    Starting,
}

/// Stops a resource in the running cluster and starts it again. The configuration is the same afterwards.
///
/// # Errors
/// If the resource is not running or is unmanaged; if it does not stop; or if it, or a resource that depends on it, does not
/// start again.
pub fn restart(env: &mut Env<'_>, request: &Restart) -> Result<(), Error> {
    restart_with_progress(env, request, &mut |_| {})
}

/// # Errors
/// As [`restart`].
pub fn restart_with_progress(
    env: &mut Env<'_>,
    request: &Restart,
    progress: &mut dyn FnMut(RestartStep),
) -> Result<(), Error> {
    env.need_live()?;
    let (node, timeout_s) = (request.node.as_deref(), request.timeout_s.unwrap_or(DEFAULT_TIMEOUT_S));
    let doc = env.load()?;
    let before = State::of(&doc);
    let target = find_target(env, &doc, &before, request)?;
    let id = target.id();
    check_running(env, &before, id, request)?;

    let mut expected = lasting_instances(&doc, &before);
    // The marker of a virtual IP starts only after its check has passed several times, when the cluster has long been idle.
    expected.retain(|other, _| Resource::find(&doc, other).and_then(Part::of) != Some(Part::Marker));

    let ban_from = node.filter(|_| target.kind().is_multi_instance());
    let by_ban = ban_from.is_some();

    let _notice = RestartNotice::give(env)?;
    let hold = env.change(|_, doc| Ok(Hold::apply(doc, id, ban_from)))?;
    progress(RestartStep::Stopping { by_ban });
    let stopped = complete(env, id, "shutdown", timeout_s, |now| {
        // An instance that fails to stop becomes unmanaged, and must still count.
        let skipped: Vec<Instance<'_>> =
            before.instances(id, node).filter(|one| !one.is_managed && !request.include_unmanaged).collect();
        now.instances(id, node).filter(|one| !skipped.contains(one)).map(|one| one.id.to_string()).collect()
    });
    env.change(|_, now| {
        hold.release(now, &doc);
        Ok(())
    })?;
    progress(RestartStep::Released { by_ban });
    stopped?;

    progress(RestartStep::Starting);
    // Dependent resources have stopped too, and must start again, on any node.
    complete(env, id, "restart", timeout_s, |now| {
        let counts = now.instance_counts();
        let missing = |(id, count): (&String, &usize)| {
            std::iter::repeat_n(id.clone(), count.saturating_sub(counts.get(id).copied().unwrap_or(0)))
        };
        expected.iter().flat_map(missing).collect()
    })?;
    env.info(RestartReport::Restarted { resource: request.id.clone() });
    Ok(())
}

fn failure(resource: &str, reason: RestartFailure) -> Report {
    Report::new(RestartReport::Failed { resource: resource.into(), reason })
}

fn find_target<'a>(
    env: &mut Env<'_>,
    doc: &'a Document,
    state: &State,
    request: &Restart,
) -> Result<Resource<'a>, Error> {
    let named = match Resource::find(doc, &request.id) {
        Some(found) => found,
        None => bundle_of(env, doc, state, &request.id)?,
    };
    if named.is_fence_device() && !request.as_named {
        env.report(fence_device_deprecated());
    }
    check_node(doc, request.node.as_deref())?;
    match named.wrapper() {
        // Only a clone or bundle as a whole can be banned from a node.
        Some(wrapper) if request.as_named => Ok(if request.node.is_some() { wrapper } else { named }),
        Some(wrapper) => {
            env.warn(RestartReport::UsingParent { parent: wrapper.id().into() });
            Ok(wrapper)
        }
        None if request.as_named || request.node.is_none() || named.kind().is_multi_instance() => Ok(named),
        None => {
            let resource_type = if named.is(Kind::Group) { "group" } else { "resource" };
            Err(invalid(RestartReport::NodeForSingleInstance { resource: request.id.clone(), resource_type }))
        }
    }
}

/// Resolves a name that no configured resource has. The implicit resources of a bundle's replicas stand for the bundle; an
/// instance of a clone cannot be restarted by name.
fn bundle_of<'a>(
    env: &mut Env<'_>,
    doc: &'a Document,
    state: &State,
    name: &str,
) -> Result<Resource<'a>, Error> {
    if id::exists(doc, name) {
        return Err(common::id_not_found(doc, "resource", name).into());
    }
    let id = name.to_string();
    Err(Error::Failed(match state.outermost(name).and_then(|outer| Resource::find(doc, outer)) {
        Some(bundle) if bundle.is(Kind::Bundle) => {
            env.warn(RestartReport::UsingParent { parent: bundle.id().into() });
            return Ok(bundle);
        }
        Some(clone) => failure(name, RestartFailure::CloneInstance { id })
            .try_next(format!("pcs resource restart {} NODE (for the instance on one node)", clone.id())),
        None => {
            let near = base::nearest(name, resource_ids(doc).iter().map(String::as_str)).map(str::to_string);
            failure(name, RestartFailure::NotFound { id, near })
        }
    }))
}

/// At least one managed instance must be active.
fn check_running(env: &mut Env<'_>, state: &State, id: &str, request: &Restart) -> Result<(), Error> {
    let node = request.node.as_deref();
    let (managed, unmanaged): (Vec<_>, Vec<_>) =
        state.instances(id, node).partition(|one| one.is_managed || request.include_unmanaged);
    if managed.is_empty() {
        let not_running = RestartFailure::NotRunning { id: id.into(), node: node.map(str::to_string) };
        return Err(Error::Failed(failure(
            id,
            if unmanaged.is_empty() { not_running } else { RestartFailure::Unmanaged },
        )));
    }
    for Instance { id, node, .. } in unmanaged {
        env.warn(RestartReport::UnmanagedInstance { resource_id: id.into(), node: node.into() });
    }
    Ok(())
}

/// The number of active instances of each primitive, without those that the cluster is about to stop anyway.
fn lasting_instances(doc: &Document, state: &State) -> BTreeMap<String, usize> {
    let mut counts = state.instance_counts();
    let options = scheduler_options();
    if let Ok(settled) = simulate::what_if::at_rest(doc.clone(), options.now_s, options.zone) {
        let later = State::of(&settled).instance_counts();
        counts.iter_mut().for_each(|(id, count)| *count = later.get(id).copied().unwrap_or(0).min(*count));
    }
    counts
}

/// Tells the holders of virtual IPs that a stop is part of a restart, so that they keep their connections. Without it the
/// restart still works, so errors are ignored.
pub struct RestartNotice {
    holders: Vec<String>,
}

impl RestartNotice {
    /// How long the notice can outlast a command that is interrupted.
    const VALIDITY_S: i64 = 300;

    /// The notice lasts until the value is dropped. A CIB file has no holders to tell.
    ///
    /// # Errors
    /// If the CIB cannot be read.
    pub fn give(env: &mut Env<'_>) -> Result<RestartNotice, Error> {
        let mut holders = BTreeSet::new();
        if env.need_live().is_ok() {
            let doc = env.load()?;
            let state = State::of(&doc);
            holders.extend(vip::all(&doc).iter().flat_map(|vip| state.active(vip.leader.id()).started));
        }

        let notice = RestartNotice { holders: Vec::from_iter(holders) };
        notice.set(Some(&(sys::clock::now_s() + Self::VALIDITY_S).to_string()));
        Ok(notice)
    }

    fn set(&self, value: Option<&str>) {
        if !self.holders.is_empty() {
            let _ = daemon_calls::set_private_attribute(&self.holders, vip::RESTART_ATTRIBUTE, value);
        }
    }
}

impl Drop for RestartNotice {
    fn drop(&mut self) {
        self.set(None);
    }
}

/// The ids of the elements that were written to keep a resource stopped.
struct Hold(Vec<String>);

impl Hold {
    fn apply(doc: &mut Document, id: &str, ban_from: Option<&str>) -> Hold {
        if let Some(node) = ban_from {
            return Hold(vec![placement::ban(
                doc,
                &Placement { resource: id, node, role: None, until: None },
            )]);
        }
        let Some(resource) = Resource::find(doc, id) else { return Hold(Vec::new()) };
        // A member's own `target-role` overrides that of its group or clone.
        let has_role = |part: &Resource<'_>| {
            !nvset::pairs_to_edit(part.element(), SetKind::Meta, "target-role").is_empty()
        };
        let owners = std::iter::once(resource).chain(resource.subtree().skip(1).filter(has_role));
        let owners: Vec<(NodeId, String)> =
            owners.map(|part| (part.node(), format!("{}-meta_attributes", part.id()))).collect();
        let before = doc.clone();
        let mut written = Vec::new();
        for (owner, set_id) in owners {
            // `assign` removes a pair that refers to another one. It has no id, so its whole set is restored.
            let references = nvset::pairs_to_edit(before.element(owner), SetKind::Meta, "target-role");
            let references = references.into_iter().filter(|pair| before.attr(*pair, "id").is_none());
            written.extend(
                references.filter_map(|pair| Some(before.attr(before.parent(pair)?, "id")?.to_string())),
            );
            nvset::assign(doc, owner, SetKind::Meta, &set_id, "target-role", "Stopped");
            let pairs = nvset::pairs_to_edit(doc.element(owner), SetKind::Meta, "target-role");
            for pair in pairs.into_iter().map(|pair| doc.element(pair)) {
                // A set that was created for the pair is removed with it.
                let new_set =
                    pair.parent().and_then(|set| set.attr("id")).filter(|set| !id::exists(&before, set));
                written.extend(new_set.or(pair.attr("id")).map(str::to_string));
            }
        }
        Hold(written)
    }

    /// Restores those elements to what they were `before`.
    fn release(&self, doc: &mut Document, before: &Document) {
        for written in &self.0 {
            let Some(element) = id::find(doc, written).map(Element::id) else { continue };
            match id::find(before, written) {
                Some(old) => doc.overwrite(element, before, old.id()),
                None => doc.remove(element),
            }
        }
    }
}

/// Waits for the cluster to settle. Instances that remain then will not change by waiting longer.
fn complete(
    env: &mut Env<'_>,
    resource: &str,
    phase: &'static str,
    timeout_s: u64,
    remaining: impl Fn(&State) -> Vec<String>,
) -> Result<(), Error> {
    let id = resource.to_string();
    let (suspect, reason) = match env.store.wait_idle(Some(timeout_s)) {
        Err(cause) => (id.clone(), RestartFailure::WaitFailed { id, phase, cause }),
        Ok(()) => {
            let remaining = remaining(&State::of(&env.load()?));
            let Some(first) = remaining.first().cloned() else { return Ok(()) };
            (first, RestartFailure::Incomplete { id, phase, remaining })
        }
    };
    Err(Error::Failed(failure(resource, reason).try_next(format!("relevo why {suspect}"))))
}
