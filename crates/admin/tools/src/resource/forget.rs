//! `crm_resource --cleanup`, `--refresh` and `--fail`: what the nodes remember of resources.

use base::ExitCode;
use pacemaker_client::{FailedOperation, History, Place, forget_counts, histories, online_nodes};
use scheduler::{Cluster, RscIx};
use xml::Document;

use super::act::connection;
use super::constraints::outermost;
use super::{find, lookup, named_node, primitives, unpacked, why};
use crate::options::Parsed;
use crate::output::info;
use crate::{err, out, session};

/// The histories that the options speak of. A part of a group, and an instance of a clone, stand for the whole unless
/// `--force` says that they are meant alone.
fn selected(
    parsed: &Parsed,
    doc: &Document,
    cluster: &Cluster,
    node: Option<&str>,
) -> Result<Vec<History>, ExitCode> {
    let Some(id) = parsed.value("resource") else { return Ok(histories(doc, None, node)) };
    let is_alone = parsed.has("force");
    if let Some(element) = lookup(doc, id) {
        let whole = if is_alone { element } else { outermost(doc, element) };
        return Ok(histories(doc, Some(&primitives(doc, whole)), node));
    }
    let instance = unpacked(cluster, id)?;
    let element = find(doc, &cluster.rscs[instance].xml_id)?;
    if !is_alone {
        return Ok(histories(doc, Some(&primitives(doc, outermost(doc, element))), node));
    }
    let mut found = histories(doc, Some(&primitives(doc, element)), node);
    found.retain(|history| is_of_instance(cluster, instance, history));
    Ok(found)
}

/// Instances that are alike have a common name in the history: which one is meant shows by the node.
fn is_of_instance(cluster: &Cluster, instance: RscIx, history: &History) -> bool {
    let id = history.resource.id.as_str();
    let is_there =
        || cluster.rscs[instance].active_nodes.iter().any(|n| cluster.node_name(*n) == history.node);
    id == &*cluster.rscs[instance].id || (!id.contains(':') && is_there())
}

/// The operation whose failures are meant.
fn operation(parsed: &Parsed) -> Result<Option<FailedOperation<'_>>, ExitCode> {
    let interval_ms = match parsed.value("interval") {
        None => 0,
        Some(text) => base::parse_interval_ms(text).ok_or_else(|| {
            err(&format!("crm_resource: '{text}' is no interval: use for example 10s, 500ms or 2min"));
            ExitCode::USAGE
        })?,
    };
    let operation = parsed.value("operation").map(|name| FailedOperation { name, interval_ms });
    if parsed.has("interval") && operation.is_none() {
        err("crm_resource: --interval says which --operation is meant, and none is named");
        return Err(ExitCode::USAGE);
    }
    Ok(operation)
}

/// Whether there is a cluster to do this to; on a copy of the configuration nothing remembers or has failed.
fn is_dry_run(parsed: &Parsed, what: &str) -> Result<bool, ExitCode> {
    let place = Place::chosen(None).map_err(connection)?;
    let Some((variable, _)) = place.variable() else { return Ok(false) };
    let of = parsed.value("resource").map_or("all nodes".into(), |id| format!("resource {id}"));
    out(&format!("Dry run: skipping {what} of {of} due to {variable}"));
    Ok(true)
}

pub(super) fn cleanup(parsed: &Parsed) -> Result<(), ExitCode> {
    let operation = operation(parsed)?;
    if is_dry_run(parsed, "clean-up")? {
        return Ok(());
    }
    forget(parsed, operation, true)
}

pub(super) fn refresh(parsed: &Parsed) -> Result<(), ExitCode> {
    if is_dry_run(parsed, "refresh")? {
        return Ok(());
    }
    if parsed.value("resource").is_some() {
        return forget(parsed, None, false);
    }
    let (_, doc) = session::load_cib("crm_resource")?;
    let node = named_node(&session::cluster(&doc), parsed)?;
    let mut attributes = session::attributes("crm_resource").map_err(connection)?;
    let mut controller = session::controller("crm_resource").map_err(connection)?;
    attributes.forget_failures(None, None, node.as_deref()).map_err(connection)?;
    out("Waiting for 1 reply from the controller");
    controller.reprobe(node.as_deref()).map_err(connection)?;
    out("... got reply (done)");
    Ok(())
}

/// Resets fail counts, and makes the nodes forget the histories: those with failures only, or all.
fn forget(
    parsed: &Parsed,
    operation: Option<FailedOperation<'_>>,
    only_failures: bool,
) -> Result<(), ExitCode> {
    let (_, doc) = session::load_cib("crm_resource")?;
    let cluster = session::cluster(&doc);
    let node = named_node(&cluster, parsed)?;
    let node = node.as_deref();
    let found = selected(parsed, &doc, &cluster, node)?;
    let mut attributes = session::attributes("crm_resource").map_err(connection)?;
    let mut controller = session::controller("crm_resource").map_err(connection)?;
    if let Some(id) = parsed.value("resource") {
        for history in &found {
            forget_counts(&mut attributes, history, operation).map_err(connection)?;
            out(&format!("Cleaned up {} on {}", history.resource.id, history.node));
        }
        if found.is_empty() {
            // The manager of attributes keeps the counts also of nodes that are away.
            for part in parts(&doc, &cluster, id)? {
                attributes.forget_failures(Some(&part), operation, node).map_err(connection)?;
            }
            tell_nothing(&doc, id, node);
        }
        if !parsed.has("quiet") {
            why::tell_checks(&cluster, unpacked(&cluster, id)?, node);
        }
    } else {
        attributes.forget_failures(None, operation, node).map_err(connection)?;
        out(&format!("Cleaned up all resources on {}", node.unwrap_or("all nodes")));
    }
    let old: Vec<&History> = found.iter().filter(|h| !only_failures || h.has_failed(operation)).collect();
    if !old.is_empty() {
        let replies = if old.len() == 1 { "reply" } else { "replies" };
        out(&format!("Waiting for {} {replies} from the controller", old.len()));
    }
    for (index, history) in old.iter().enumerate() {
        history.delete(&mut controller).map_err(connection)?;
        out(if index + 1 == old.len() { "... got reply (done)" } else { "... got reply" });
    }
    Ok(())
}

/// Ids of the primitives in a resource, or of the one that an instance is of.
fn parts(doc: &Document, cluster: &Cluster, id: &str) -> Result<Vec<String>, ExitCode> {
    let element = match lookup(doc, id) {
        Some(element) => element,
        None => find(doc, &cluster.rscs[unpacked(cluster, id)?].xml_id)?,
    };
    Ok(primitives(doc, element))
}

/// No node has anything to forget.
fn tell_nothing(doc: &Document, id: &str, node: Option<&str>) {
    match node.filter(|node| !online_nodes(doc).iter().any(|online| online == node)) {
        Some(node) => info(&format!(
            "{node} is not online: the fail counts of {id} are reset, and it looks anew when it joins"
        )),
        None => info(&format!("{} remembers nothing of {id}", node.unwrap_or("No node"))),
    }
}

pub(super) fn fail(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let (_, doc) = session::load_cib("crm_resource")?;
    let cluster = session::cluster(&doc);
    let Some(node) = &named_node(&cluster, parsed)? else {
        err("crm_resource: Must supply a node with -N");
        return Err(session::failed(ExitCode::USAGE));
    };
    let ids = parts(&doc, &cluster, id)?;
    if let [_, _, ..] = ids.as_slice() {
        err(&format!("crm_resource: Name one resource of {id} to fail: {}", ids.join(", ")));
        return Err(session::failed(ExitCode::INVALID_PARAM));
    }
    let found = histories(&doc, Some(&ids), Some(node));
    let Some(history) = found.iter().find(|history| !history.is_away) else {
        err(&format!("crm_resource: Resource '{id}' is not known on {node}"));
        return Err(session::failed(ExitCode::NOSUCH));
    };
    let mut controller = session::controller("crm_resource").map_err(connection)?;
    controller.fail(node, &history.resource).map_err(connection)
}
