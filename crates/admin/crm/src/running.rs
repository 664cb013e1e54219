//! Protection of running resources: one whose id leaves the configuration would be stopped as an orphan.

use std::collections::HashSet;

use scheduler::ResourceFlags;
use xml::Document;

use crate::Error;
use crate::render::{is_resource, objects};
use crate::shell::unpack;
use crate::shell::{Shell, info};

/// Ids of the resources that have a history of their own. A group has none, so its members keep running without it.
fn resource_ids(doc: &Document) -> Vec<&str> {
    let resources =
        objects(doc).into_iter().filter(|object| is_resource(object.name()) && object.name() != "group");
    resources.filter_map(|resource| resource.attr("id")).collect()
}

/// Resources that are in `before` and not in `after`.
fn removed<'d>(before: &'d Document, after: &Document) -> Vec<&'d str> {
    let kept: HashSet<&str> = resource_ids(after).into_iter().collect();
    resource_ids(before).into_iter().filter(|id| !kept.contains(id)).collect()
}

/// Those of the resources that are active and managed according to this CIB.
fn running(cib: &Document, ids: &[&str]) -> Vec<String> {
    let cluster = unpack(cib);
    let resources = cluster
        .rscs
        .indices()
        .filter(|rsc| cluster.rscs[*rsc].is(ResourceFlags::MANAGED) && cluster.is_active(*rsc, false));
    let active: HashSet<&str> = resources.map(|rsc| &*cluster.rscs[rsc].xml_id).collect();
    ids.iter().filter(|id| active.contains(**id)).map(ToString::to_string).collect()
}

impl Shell {
    /// The resources that a change removes while they run. Nothing runs in a file or a shadow CIB.
    fn removed_while_running(&self, before: &Document, after: &Document) -> Result<Vec<String>, Error> {
        let ids = if self.place.is_live() { removed(before, after) } else { Vec::new() };
        // The status in the working copy is as old as the session.
        if ids.is_empty() { Ok(Vec::new()) } else { Ok(running(&self.load()?.1, &ids)) }
    }

    /// Refuses a change that deletes or renames a running resource.
    pub(crate) fn protect_running(&self, before: &Document, after: &Document) -> Result<(), Error> {
        let ids = self.removed_while_running(before, after)?;
        let Some(first) = ids.first() else { return Ok(()) };
        Err(Error::invalid(format!(
            "resource {first} is running, can't delete it or change its id; stop it first: crm --wait resource stop {}",
            ids.join(" ")
        )))
    }

    /// Stops the running resources that a change removes, and waits for the cluster.
    pub(crate) fn stop_removed(&self, before: &Document, after: &Document) -> Result<(), Error> {
        let ids = self.removed_while_running(before, after)?;
        if ids.is_empty() {
            return Ok(());
        }
        info(&format!("stopping {}", ids.join(", ")));
        self.stop_and_wait(&ids)
    }
}
