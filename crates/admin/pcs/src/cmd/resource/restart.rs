//! `pcs resource restart`: stopped and started again, everywhere or, of a clone, on one node.

use std::collections::{BTreeMap, BTreeSet};

use admin::report::{did_you_mean, quoted_list};
use admin::{Report, Wait};
use cib_model::find::resource_ids;
use cib_model::{find, id, nvset};
use pacemaker_client::placement::{self, Placement};
use xml::{Document, Element, NodeId};

use super::Standing;
use super::history::check_node;
use super::standing::Instance;
use crate::context::Context;
use crate::report::{Failure, Outcome};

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
    let found = meant(context, &doc, named, node)?;
    let resource = doc.attr(found, "id").unwrap_or_default();
    let before = Standing::of(&doc);
    ensure_restartable(context, &before, resource, node)?;
    let lasting = lasting(&doc, &before);
    let hold = context.change(|_, doc| Ok(Hold::apply(doc, resource, node)))?;
    let stopped = complete(context, resource, "shutdown", limit, |now| {
        // What fails to stop is unmanaged from then on, and still counts.
        let spared: Vec<Instance<'_>> =
            before.instances(resource, node).filter(|one| !one.is_managed).collect();
        now.instances(resource, node)
            .filter(|one| !spared.contains(one))
            .map(|one| one.id.to_string())
            .collect()
    });
    // Also after a failure: nobody has asked that it stay off.
    context.change(|_, now| {
        hold.lift(now, &doc);
        Ok(())
    })?;
    stopped?;
    // What needs the resource has stopped with it, and has to come back as well, on whichever node.
    complete(context, resource, "restart", limit, |now| {
        let counts = now.census();
        let lacking = |(id, count): (&String, &usize)| {
            std::iter::repeat_n(id.clone(), count.saturating_sub(counts.get(id).copied().unwrap_or(0)))
        };
        lasting.iter().flat_map(lacking).collect()
    })?;
    context.info(format!("{named} successfully restarted"));
    Ok(())
}

/// How many instances of each primitive run and would go on to: what an earlier command is about to stop is not missed.
fn lasting(doc: &Document, standing: &Standing) -> BTreeMap<String, usize> {
    let mut counts = standing.census();
    let zone = cib_model::iso8601::Zone::Local(sys::clock::utc_offset_s);
    if let Ok(at_rest) = simulate::what_if::at_rest(doc.clone(), sys::clock::now_s(), zone) {
        let later = Standing::of(&at_rest).census();
        counts.iter_mut().for_each(|(id, count)| *count = later.get(id).copied().unwrap_or(0).min(*count));
    }
    counts
}

/// Something of the resource has to run there, under the cluster's control.
fn ensure_restartable(
    context: &mut Context<'_>,
    standing: &Standing,
    resource: &str,
    node: Option<&str>,
) -> Outcome {
    let (managed, others): (Vec<_>, Vec<_>) =
        standing.instances(resource, node).partition(|one| one.is_managed);
    if !managed.is_empty() {
        for Instance { id, node, .. } in others {
            context.warn(format!("'{id}' is unmanaged on {node}, and is not restarted there"));
        }
        return Ok(());
    }
    let place = node.map_or("anywhere".to_string(), |node| format!("on {node}"));
    let (why, error) = match others.is_empty() {
        true => (
            format!("{resource} is not running {place} and so cannot be restarted"),
            "No such device or address",
        ),
        false => ("Unmanaged resources cannot be restarted.".into(), "Resource temporarily unavailable"),
    };
    Err(unable(resource, &format!("crm_resource: {why}\nError performing operation: {error}")))
}

/// What keeps a resource stopped for the moment: the ids of the elements that were written for that.
struct Hold(Vec<String>);

impl Hold {
    fn apply(doc: &mut Document, resource: &str, node: Option<&str>) -> Hold {
        if let Some(node) = node {
            return Hold(vec![placement::ban(doc, &Placement { resource, node, role: None, until: None })]);
        }
        let Some(found) = find::resource(doc, resource) else { return Hold(Vec::new()) };
        nvset::update(doc, found, "meta_attributes", &[("target-role", "Stopped")]);
        // What is said of a member counts before what is said of its group or clone.
        let all = doc.element(found).descendants().filter(|part| find::is_resource(part.name()));
        let pairs = all.flat_map(|part| part.children_named("meta_attributes")).flat_map(Element::children);
        let roles: Vec<NodeId> =
            pairs.filter(|pair| pair.attr("name") == Some("target-role")).map(Element::id).collect();
        roles.iter().for_each(|pair| doc.set_attr(*pair, "value", "Stopped"));
        Hold(roles.into_iter().filter_map(|pair| doc.attr(pair, "id")).map(str::to_string).collect())
    }

    /// Makes those elements what they were `before`.
    fn lift(&self, doc: &mut Document, before: &Document) {
        for written in &self.0 {
            let Some(own) = id::find(doc, written).map(Element::id) else { continue };
            match id::find(before, written) {
                Some(old) => doc.overwrite(own, before, old.id()),
                None => doc.remove(own),
            }
        }
    }
}

/// What is restarted for this name: the resource, or the clone that it is in.
fn meant(
    context: &mut Context<'_>,
    doc: &Document,
    named: &str,
    node: Option<&str>,
) -> Result<NodeId, Failure> {
    let mut found = match find::resource(doc, named) {
        Some(found) => found,
        None => bundle_of(context, doc, named)?,
    };
    if find::is_stonith(doc.element(found)) {
        return Err(Failure::issue(Report::new("This command does not accept stonith resource.")));
    }
    check_node(doc, node)?;
    if let Some(outer) = find::wrapper(doc, found) {
        warn_instead(context, doc.attr(outer, "id").unwrap_or_default());
        found = outer;
    }
    let kind = match (node, doc.name(found)) {
        (Some(_), "primitive") => "resource",
        (Some(_), "group") => "group",
        _ => return Ok(found),
    };
    Err(Failure::issue(Report::new(format!(
        "Can only restart on a specific node for a clone or bundle, '{named}' is a {kind}"
    ))))
}

/// For a name that no resource of the configuration has. The cluster makes up names for the parts of a bundle's replicas,
/// which stand for the bundle, and for the instances of a clone, which cannot be restarted by name.
fn bundle_of(context: &mut Context<'_>, doc: &Document, named: &str) -> Result<NodeId, Failure> {
    if id::exists(doc, named) {
        return Err(Failure::issue(Report::new(id::absent(doc, "resource", named))));
    }
    let standing = Standing::of(doc);
    let around = standing.outermost(named).and_then(|outer| Some((outer, find::resource(doc, outer)?)));
    let (why, error) = match around {
        Some((outer, bundle)) if doc.name(bundle) == "bundle" => {
            warn_instead(context, outer);
            return Ok(bundle);
        }
        Some((outer, _)) => (
            format!("Cannot operate on clone resource instance '{named}'"),
            format!(
                "Invalid parameter\nHint: try, for the instance on one node: pcs resource restart {outer} NODE"
            ),
        ),
        None => {
            let near = did_you_mean(named, resource_ids(doc).iter().map(String::as_str));
            (format!("Resource '{named}' not found{near}"), "No such object".to_string())
        }
    };
    Err(unable(named, &format!("crm_resource: {why}\nError performing operation: {error}")))
}

fn warn_instead(context: &mut Context<'_>, outer: &str) {
    context.warn(format!(
        "Restarting '{outer}' instead...\n(If a resource is a clone or bundle, you must use the clone or bundle instead)"
    ));
}

/// Waits until the cluster is at rest; the instances that remain then will not come by waiting.
fn complete(
    context: &mut Context<'_>,
    resource: &str,
    what: &str,
    limit_s: u64,
    remaining: impl Fn(&Standing) -> Vec<String>,
) -> Outcome {
    let (why, first) = match context.store.wait_idle(Some(limit_s)) {
        Err(error) => (error.to_string(), resource.to_string()),
        Ok(()) => {
            let left = remaining(&Standing::of(&context.load()?));
            let Some(first) = left.first() else { return Ok(()) };
            let names = quoted_list(BTreeSet::from_iter(&left));
            (format!("{} resources remaining: {names}", left.len()), first.clone())
        }
    };
    Err(unable(
        resource,
        &format!("Could not complete {what} of {resource}, {why}\nHint: try: relevo why {first}"),
    ))
}

fn unable(resource: &str, why: &str) -> Failure {
    Failure::Error(format!("Unable to restart resource '{resource}':\n{why}"))
}
