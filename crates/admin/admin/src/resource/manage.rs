//! Putting resources under the cluster's control, and taking them out of it.

use cib_model::nvset;
use cib_model::resource::{Kind, Operation, Resource};
use xml::NodeId;

use super::enable::{stoppable_parts, with_counterpart};
use super::resources_or_tags;
use crate::{Env, Error, reports};

reports! {
    pub enum ManageReport {
        NoMonitorEnabled { resource_id: String } = ResourceManagedNoMonitorEnabled(
            "Resource '{resource_id}' has no enabled monitor operations. To enable them too, add --monitor."
        ),
    }
}

#[derive(Debug, Clone, Default)]
pub struct Manage {
    /// Resources, fence devices or tags.
    pub ids: Vec<String>,
    /// Also enable or disable the monitors.
    pub with_monitors: bool,
}

fn monitors(resource: Resource<'_>) -> impl Iterator<Item = Operation<'_>> {
    resource.operations().filter(|operation| operation.is_monitor())
}

fn monitors_to_switch(resources: &[Resource<'_>], request: &Manage) -> Vec<NodeId> {
    resources
        .iter()
        .copied()
        .filter(|_| request.with_monitors)
        .flat_map(monitors)
        .map(Operation::node)
        .collect()
}

/// Lets the cluster start and stop resources again.
///
/// # Errors
/// If an id is unknown or the change is refused.
pub fn manage(env: &mut Env<'_>, request: &Manage) -> Result<(), Error> {
    env.change(|env, doc| {
        let (found, reports) = resources_or_tags(doc, &request.ids);
        env.settle(reports)?;
        let mut parts: Vec<NodeId> = Vec::new();
        for resource in &found {
            // The members of an unmanaged group or clone are unmanaged too.
            let outer = resource.wrapper().into_iter().chain(resource.parent_of_kind(Kind::Group));
            parts.extend(
                with_counterpart(*resource)
                    .into_iter()
                    .chain(outer)
                    .chain(resource.primitives())
                    .map(Resource::node),
            );
            for primitive in resource.primitives().filter(|_| !request.with_monitors) {
                if monitors(primitive).next().is_some() && !monitors(primitive).any(Operation::is_enabled) {
                    env.warn(ManageReport::NoMonitorEnabled { resource_id: primitive.id().into() });
                }
            }
        }
        for monitor in monitors_to_switch(&found, request) {
            doc.remove_attr(monitor, "enabled");
        }
        nvset::set_meta_of_all(doc, parts, "is-managed", "");
        Ok(())
    })
}

/// Keeps the cluster from starting and stopping resources.
///
/// # Errors
/// If an id is unknown or the change is refused.
pub fn unmanage(env: &mut Env<'_>, request: &Manage) -> Result<(), Error> {
    env.change(|env, doc| {
        let (found, reports) = resources_or_tags(doc, &request.ids);
        env.settle(reports)?;
        let parts: Vec<NodeId> =
            found.iter().copied().flat_map(stoppable_parts).map(Resource::node).collect();
        for monitor in monitors_to_switch(&found, request) {
            doc.set_attr(monitor, "enabled", "false");
        }
        nvset::set_meta_of_all(doc, parts, "is-managed", "false");
        Ok(())
    })
}
