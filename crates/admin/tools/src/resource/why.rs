//! `crm_resource --why`: whether resources are running, and what in the configuration prevents it.

use admin::resource::Checks;
use base::ExitCode;
use scheduler::{ClusterState, ResourceIdx};
use status::instances;
use xml::{Document, NodeId};

use super::query::load;
use super::{named_node, unpacked};
use crate::options::Parsed;
use crate::output::{answer, is_xml};
use crate::{out, session};

fn checks_element(checks: &Checks, doc: &mut Document, parent: NodeId, id: &str) {
    let check = doc.append_with(parent, "check", &[("id", id)]);
    for (holds, name, value) in [
        (checks.remains_stopped, "remain_stopped", "true"),
        (checks.is_not_promoted, "promotable", "false"),
        (checks.is_unmanaged, "unmanaged", "true"),
        (checks.locked_to.is_some(), "locked-to", checks.locked_to.as_deref().unwrap_or_default()),
        (checks.is_unhealthy, "unhealthy", "true"),
    ] {
        if holds {
            doc.set_attr(check, name, value);
        }
    }
}

/// Prints why a resource may not start even after a cleanup.
pub(super) fn print_checks(cluster: &ClusterState, rsc: ResourceIdx, on: Option<&str>) {
    let id = cluster.resource(cluster.config.outermost(rsc)).display_id().to_string();
    let checks = Checks::of(cluster, rsc, on.and_then(|name| cluster.config.node_named(name)));
    answer(
        || checks.text(&id).iter().map(|line| format!("  * {line}\n")).collect(),
        |doc, root| checks_element(&checks, doc, root, &id),
    );
}

pub(super) fn run(parsed: &Parsed, id: Option<&str>) -> Result<(), ExitCode> {
    let doc = load(parsed)?;
    let cluster = session::cluster(&doc);
    let node = named_node(&cluster, parsed)?;
    let node = node.as_deref();
    let wanted: Vec<ResourceIdx> = match id {
        Some(id) => vec![unpacked(&cluster, id)?],
        None => cluster.config.top_level.clone(),
    };
    if is_xml() {
        answer(String::new, |doc, root| elements(doc, root, &cluster, &wanted, id.is_some(), node));
        return Ok(());
    }
    for rsc in wanted {
        let name = &cluster.resource(rsc).id;
        let found = instances(&cluster, rsc);
        match (found.as_slice(), node) {
            (list, Some(node)) if list.iter().any(|(_, n)| cluster.node_name(*n) == node) => {
                out(&format!("Resource {name} is running on host {node}"));
            }
            (_, Some(node)) => out(&format!("Resource {name} is not running on host {node}")),
            ([], None) => out(&format!("Resource {name} is not running")),
            (_, None) => out(&format!("Resource {name} is running")),
        }
        print_checks(&cluster, rsc, node);
        if found.is_empty() {
            let ids = [name.to_string()];
            let histories = pacemaker_client::histories(&doc, Some(&ids), node);
            for history in histories.iter().filter(|history| history.failed) {
                out(&format!("  * Resource {name} has failed on host {}", history.node));
            }
        }
    }
    Ok(())
}

fn elements(
    doc: &mut Document,
    root: NodeId,
    cluster: &ClusterState,
    wanted: &[ResourceIdx],
    is_one: bool,
    node: Option<&str>,
) {
    let top = doc.append(root, "reason");
    let list = if is_one { top } else { doc.append(top, "resources") };
    let on = node.and_then(|name| cluster.config.node_named(name));
    for rsc in wanted {
        let name = &*cluster.resource(*rsc).id;
        let found = instances(cluster, *rsc);
        let is_here = node.is_none_or(|node| found.iter().any(|(_, at)| cluster.node_name(*at) == node));
        let is_running = !found.is_empty() && is_here;
        let text = if is_running { "true" } else { "false" };
        let place = if is_one { top } else { doc.append_with(list, "resource", &[("id", name)]) };
        match node {
            None => doc.set_attr(place, "running", text),
            Some(node) if is_one && is_running => doc.set_attr(place, "running_on", node),
            Some(_) if is_one => {}
            Some(node) => {
                doc.set_attr(place, "running", text);
                doc.set_attr(place, "host", node);
            }
        }
        checks_element(&Checks::of(cluster, *rsc, on), doc, place, name);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reasons_for_a_stopped_resource() {
        let nodes: String = (1..=2)
            .map(|n| {
                format!(
                    "<node id='{n}' uname='n{n}'><instance_attributes id='h{n}'>\
                     <nvpair id='h{n}-1' name='#health-disk' value='{}'/></instance_attributes></node>",
                    if n == 1 { "red" } else { "green" }
                )
            })
            .collect();
        let cib = Document::parse(&format!(
            "<cib validate-with='pacemaker-3.9'><configuration><crm_config><cluster_property_set id='o'>\
             <nvpair id='o1' name='node-health-strategy' value='migrate-on-red'/></cluster_property_set></crm_config>\
             <nodes>{nodes}</nodes><resources><primitive id='A' class='ocf' provider='pacemaker' type='Dummy'>\
             <meta_attributes id='m'><nvpair id='m1' name='target-role' value='Stopped'/>\
             <nvpair id='m2' name='is-managed' value='false'/></meta_attributes></primitive></resources><constraints/>\
             </configuration><status/></cib>"
        ))
        .unwrap();
        let cluster = session::cluster(&cib);
        let rsc = cluster.find("A").unwrap();
        let on = |node| Checks::of(&cluster, rsc, cluster.config.node_named(node));
        assert!(on("n1").is_unhealthy && !on("n2").is_unhealthy);
        let all = Checks::of(&cluster, rsc, None);
        assert_eq!(all, Checks { remains_stopped: true, is_unmanaged: true, ..Checks::default() });
        assert_eq!(all.text("A").len(), 2);
    }
}
