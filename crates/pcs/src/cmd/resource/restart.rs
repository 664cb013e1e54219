//! `pcs resource restart`: stopped and started again, everywhere or, of a clone, on one node.

use manager_client::placement::{self, Placement};
use xml::{Document, NodeId};

use super::history::check_node;
use crate::context::{Context, Wait};
use crate::model::{find, id, nvset, resource_ids, state};
use crate::report::{Failure, Issue, Outcome, did_you_mean};

/// Longest time for the stop, and for the start, in seconds, unless given.
const LIMIT_S: u64 = 3600;

pub(crate) fn restart(context: &mut Context<'_>, words: &[String]) -> Outcome {
    context.need_live()?;
    let (named, node) = match words {
        [] => return Err(Failure::usage("You must specify a resource to restart")),
        [resource] => (resource, None),
        [resource, node] => (resource, Some(node.as_str())),
        _ => return Err(Failure::USAGE),
    };
    let limit = match context.wait_limit()? {
        Wait::Seconds(limit) => limit,
        Wait::No | Wait::Forever => LIMIT_S,
    };
    let doc = context.load()?;
    let found = doc.element(meant(context, &doc, named, node)?);
    let resource = found.attr("id").unwrap_or_default();
    if active(&doc, resource, node) == 0 {
        let place = node.map_or("anywhere".to_string(), |node| format!("on {node}"));
        return Err(unable(
            resource,
            &format!(
                "crm_resource: {resource} is not running {place} and so cannot be restarted\nError performing operation: \
             No such device or address"
            ),
        ));
    }
    let role = nvset::value(found, "meta_attributes", "target-role").unwrap_or_default();
    let ban = context.change(|_, doc| {
        if node.is_none() {
            set_role(doc, resource, "Stopped");
        }
        Ok(node.map(|node| placement::ban(doc, &Placement { resource, node, role: None, until: None })))
    })?;
    let stopped = complete(context, resource, "shutdown", limit, |now| active(now, resource, node));
    // Also after a failure: nobody has asked that it stay off.
    context.change(|_, doc| {
        match &ban {
            Some(ban) => id::find(doc, ban).map(|ban| ban.id()).into_iter().for_each(|ban| doc.remove(ban)),
            None => set_role(doc, resource, role),
        }
        Ok(())
    })?;
    stopped?;
    let before = active(&doc, resource, None);
    complete(context, resource, "restart", limit, |now| before.saturating_sub(active(now, resource, None)))?;
    context.info(format!("{named} successfully restarted"));
    Ok(())
}

/// What is restarted for this name: the resource, or the clone that it is in.
fn meant(
    context: &mut Context<'_>,
    doc: &Document,
    named: &str,
    node: Option<&str>,
) -> Result<NodeId, Failure> {
    let Some(mut found) = find::resource(doc, named) else {
        let near = did_you_mean(named, resource_ids(doc).iter().map(String::as_str));
        let why = format!(
            "crm_resource: Resource '{named}' not found{near}\nError performing operation: No such object"
        );
        return Err(unable(named, &why));
    };
    check_node(doc, node)?;
    if let Some(outer) = find::wrapper(doc, found) {
        context.warn(format!(
            "Restarting '{}' instead...\n(If a resource is a clone or bundle, you must use the clone or bundle instead)",
            doc.attr(outer, "id").unwrap_or_default()
        ));
        found = outer;
    }
    let kind = match (node, doc.name(found)) {
        (Some(_), "primitive") => "resource",
        (Some(_), "group") => "group",
        _ => return Ok(found),
    };
    Err(Failure::issue(Issue::new(format!(
        "Can only restart on a specific node for a clone or bundle, '{named}' is a {kind}"
    ))))
}

/// In how many places the parts of a resource run, on one node or on all.
fn active(doc: &Document, resource: &str, node: Option<&str>) -> usize {
    let parts = find::resource(doc, resource).into_iter().flat_map(|found| find::primitives_in(doc, found));
    let places = parts.filter_map(|part| doc.attr(part, "id")).flat_map(|id| state::running_on(doc, id));
    places.filter(|place| node.is_none_or(|node| node == place)).count()
}

/// Waits until the cluster is at rest; what remains then will not come by waiting.
fn complete(
    context: &mut Context<'_>,
    resource: &str,
    what: &str,
    limit_s: u64,
    remaining: impl Fn(&Document) -> usize,
) -> Outcome {
    let why = match context.store.wait_idle(Some(limit_s)) {
        Err(error) => error.to_string(),
        Ok(()) => match remaining(&context.load()?) {
            0 => return Ok(()),
            count => format!("{count} resources remaining"),
        },
    };
    Err(unable(
        resource,
        &format!("Could not complete {what} of {resource}, {why}\nHint: try: relevo why {resource}"),
    ))
}

fn unable(resource: &str, why: &str) -> Failure {
    Failure::Error(format!("Unable to restart resource '{resource}':\n{why}"))
}

fn set_role(doc: &mut Document, resource: &str, role: &str) {
    if let Some(node) = find::resource(doc, resource) {
        nvset::update(doc, node, "meta_attributes", &[("target-role", role)]);
    }
}
