//! Protection of what is running: a resource whose id leaves the configuration would be stopped as an orphan, and an online
//! node would lose its attributes.

use std::collections::HashSet;

use crm_lang::{Kind, Object, compare, objects};
use xml::Document;

use super::ConfigureError;
use crate::Error;
use crate::output::info;
use crate::shell::{Shell, unpack};

/// The resources that are in `before` and not in `after`, and have a history of their own. A group has none, so its members
/// keep running without it.
fn removed_resources<'d>(before: &'d Document, after: &Document) -> Vec<&'d str> {
    let has_history = |object: &Object<'_>| object.kind.is_resource() && object.kind != Kind::Group;
    let kept: HashSet<&str> = objects(after).into_iter().filter(has_history).map(Object::id).collect();
    objects(before).into_iter().filter(has_history).map(Object::id).filter(|id| !kept.contains(id)).collect()
}

/// Those of the resources that are active and managed according to this CIB.
fn running(cib: &Document, ids: &[&str]) -> Vec<String> {
    let cluster = unpack(cib);
    let resources =
        cluster.config.resources.indices().filter(|rsc| {
            cluster.resource_state(*rsc).managed && status::filter::is_partly_up(&cluster, *rsc)
        });
    let active: HashSet<&str> = resources.map(|rsc| cluster.resource(rsc).configured_id().as_str()).collect();
    ids.iter().filter(|id| active.contains(**id)).map(ToString::to_string).collect()
}

impl Shell {
    /// The resources that a change removes while they run. Nothing runs in a file or a shadow CIB.
    fn removed_while_running(&self, before: &Document, after: &Document) -> Result<Vec<String>, Error> {
        let ids = if self.place.is_live() { removed_resources(before, after) } else { Vec::new() };
        // The status in the working copy is as old as its first change.
        if ids.is_empty() { Ok(Vec::new()) } else { Ok(running(&self.load()?.1, &ids)) }
    }

    /// The cluster members that a change removes.
    pub(super) fn removed_members<'d>(
        &self,
        before: &'d Document,
        after: &Document,
    ) -> Result<Vec<Object<'d>>, Error> {
        let mut nodes = if self.place.is_live() { compare::removed(before, after) } else { Vec::new() };
        nodes.retain(|object| object.kind == Kind::Node);
        if !nodes.is_empty() {
            let cib = self.load()?.1;
            nodes.retain(|node| {
                cib_model::status::is_member(&cib, node.name()) && node.element.attr("type") != Some("remote")
            });
        }
        Ok(nodes)
    }

    /// Refuses a change that deletes or renames a running resource, or deletes an online node.
    pub(super) fn protect_running(&self, before: &Document, after: &Document) -> Result<(), Error> {
        if let Some(node) = self.removed_members(before, after)?.first() {
            return Err(ConfigureError::NodeOnline(node.name().into()).into());
        }
        let ids = self.removed_while_running(before, after)?;
        if ids.is_empty() { Ok(()) } else { Err(ConfigureError::Running(ids).into()) }
    }

    /// Stops the running resources that a change removes, and waits for the cluster. Returns whether there were any.
    pub(super) fn stop_removed(&self, before: &Document, after: &Document) -> Result<bool, Error> {
        let ids = self.removed_while_running(before, after)?;
        if !ids.is_empty() {
            info(&format!("stopping {}", ids.join(", ")));
            self.stop_and_wait(&ids)?;
        }
        Ok(!ids.is_empty())
    }
}
