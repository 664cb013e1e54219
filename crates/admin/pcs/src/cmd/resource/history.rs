//! What the cluster remembers of resources: cleanup, refresh.

use admin::Report;
use admin::daemon_calls::Memory;
use cib_model::{find, nodes};
use pacemaker_client::{FailedOperation, histories};
use xml::Document;

use super::Standing;
use crate::context::Context;
use crate::report::{Failure, Outcome};

/// What a cleanup or refresh is about.
#[derive(Default)]
pub(super) struct Request {
    pub resource: Option<String>,
    pub node: Option<String>,
    /// Only where this operation failed.
    pub operation: Option<String>,
    pub interval: Option<String>,
}

impl Request {
    pub fn parse(words: &[String], options: &[&str]) -> Result<Request, Failure> {
        let mut request = Request::default();
        for word in words {
            match word.split_once('=') {
                Some((option, _)) if !options.contains(&option) => {
                    return Err(Failure::usage(format!("Unknown option '{option}'")));
                }
                Some(("node", name)) => request.node = Some(name.to_string()),
                Some(("operation", name)) => request.operation = Some(name.to_string()),
                Some((_, interval)) => request.interval = Some(interval.to_string()),
                None if request.resource.is_none() => request.resource = Some(word.clone()),
                None => return Err(Failure::USAGE),
            }
        }
        if request.interval.is_some() && request.operation.is_none() {
            return Err(Failure::issue(Report::new(
                "If option 'interval' is specified, option 'operation' must be specified as well",
            )));
        }
        Ok(request)
    }

    pub fn interval_ms(&self) -> Result<Option<u64>, Failure> {
        let Some(text) = &self.interval else { return Ok(None) };
        let ms = base::parse_interval_ms(text);
        let wrong = || {
            Report::new(format!(
                "'{text}' is not a valid interval value, use time interval (e.g. 1, 2s, 3m, 4h, ...)"
            ))
        };
        ms.map(Some).ok_or_else(|| Failure::issue(wrong()))
    }

    /// The primitives that are meant, unless all are: the resource with all that its group or clone holds; if strict, it
    /// alone. What only the nodes know by that name, such as a resource that was deleted while it ran, stands for itself.
    /// `failed` begins the complaint about a name that nobody knows.
    fn primitives(
        &self,
        doc: &Document,
        is_strict: bool,
        failed: &str,
    ) -> Result<Option<Vec<String>>, Failure> {
        let Some(id) = &self.resource else { return Ok(None) };
        let Some(mut at) = find::resource(doc, id) else {
            let alone = vec![id.clone()];
            let is_known = !histories(doc, Some(&alone), None).is_empty();
            return if is_known { Ok(Some(alone)) } else { Err(unknown(failed, id, doc)) };
        };
        while let Some(outer) =
            doc.parent(at).filter(|outer| !is_strict && find::is_resource(doc.name(*outer)))
        {
            at = outer;
        }
        let all = find::primitives_in(doc, at).into_iter();
        Ok(Some(all.filter_map(|primitive| doc.attr(primitive, "id").map(str::to_string)).collect()))
    }

    /// The only operation whose failures are to be forgotten, if one is named. It does not recur unless it has an interval.
    fn failed_operation(&self) -> Result<Option<FailedOperation<'_>>, Failure> {
        let interval_ms = self.interval_ms()?.unwrap_or(0);
        Ok(self.operation.as_deref().map(|name| FailedOperation { name, interval_ms }))
    }
}

fn unknown(what: &str, id: &str, doc: &Document) -> Failure {
    let ids = find::resource_ids(doc);
    let hint = base::nearest(id, ids.iter().map(String::as_str))
        .map(|n| format!("\nHint: did you mean '{n}'?"))
        .unwrap_or_default();
    Failure::Error(format!(
        "{what}: {id}\ncrm_resource: Resource '{id}' not found\nError performing operation: No such object{hint}"
    ))
}

fn connection(error: pacemaker_client::Error) -> Failure {
    Failure::Error(format!("unable to talk to the cluster manager: {error}"))
}

pub(crate) fn cleanup(context: &mut Context<'_>, words: &[String]) -> Outcome {
    context.need_live()?;
    let request = Request::parse(words, &["node", "operation", "interval"])?;
    let doc = context.load()?;
    let failed = "Unable to forget failed operations of resource";
    let ids = request.primitives(&doc, context.options.has("--strict"), failed)?;
    let node = request.node.as_deref();
    check_node(&doc, node)?;
    let operation = request.failed_operation()?;
    let found = histories(&doc, ids.as_deref(), node);
    let mut memory = Memory::open("crm_resource", &context.store.place()).map_err(connection)?;
    for history in found.iter().filter(|h| h.failed) {
        memory.forget_failures(history, operation).map_err(connection)?;
    }
    match ids {
        Some(ids) if found.is_empty() => return reset_counts(context, &mut memory, &ids, operation, node),
        Some(_) => {
            for history in found.iter() {
                context.info(format!("Cleaned up {} on {}", history.resource.id, history.node));
            }
        }
        None => {
            memory.forget_counts(None, operation, node).map_err(connection)?;
            context.info(format!("Cleaned up all resources on {}", node.unwrap_or("all nodes")));
        }
    }
    Ok(())
}

/// Where no history is to be forgotten, as on a node that is away, failures may be counted all the same.
fn reset_counts(
    context: &mut Context<'_>,
    memory: &mut Memory,
    ids: &[String],
    operation: Option<FailedOperation<'_>>,
    node: Option<&str>,
) -> Outcome {
    for id in ids {
        memory.forget_counts(Some(id), operation, node).map_err(connection)?;
        let place = node.unwrap_or("all nodes");
        context.info(format!("Reset the fail counts of {id} on {place}; there is no history to forget"));
    }
    Ok(())
}

pub(super) fn check_node(doc: &Document, node: Option<&str>) -> Outcome {
    match node {
        Some(name) if !nodes::names(doc).iter().any(|n| n == name) => Err(Failure::Error(format!(
            "crm_resource: Node '{name}' not found\nError performing operation: No such object"
        ))),
        _ => Ok(()),
    }
}

/// Operations of one refresh that a cluster takes without being slowed down.
const REFRESH_OPERATIONS_MAX: usize = 100;

fn ensure_quick(doc: &Document) -> Outcome {
    if Standing::of(doc).probes() <= REFRESH_OPERATIONS_MAX {
        return Ok(());
    }
    Err(Failure::issue(Report::forceable(format!(
        "Cleaning up all resources on all nodes will execute more than {REFRESH_OPERATIONS_MAX} operations in the \
             cluster, which may negatively impact the responsiveness of the cluster. Consider specifying resource and/or \
             node"
    ))))
}

pub(crate) fn refresh(context: &mut Context<'_>, words: &[String]) -> Outcome {
    context.need_live()?;
    let request = Request::parse(words, &["node"])?;
    let doc = context.load()?;
    let ids =
        request.primitives(&doc, context.options.has("--strict"), "Unable to delete history of resource")?;
    check_node(&doc, request.node.as_deref())?;
    if request.resource.is_none() && request.node.is_none() && !context.force() {
        ensure_quick(&doc)?;
    }
    let found = histories(&doc, ids.as_deref(), request.node.as_deref());
    let mut memory = Memory::open("crm_resource", &context.store.place()).map_err(connection)?;
    let Some(ids) = ids else {
        context.info("Waiting for 1 reply from the controller");
        memory.forget_all(request.node.as_deref()).map_err(connection)?;
        context.info("... got reply (done)");
        return Ok(());
    };
    if found.is_empty() {
        return reset_counts(context, &mut memory, &ids, None, request.node.as_deref());
    }
    for history in found.iter() {
        context.info(format!("Cleaned up {} on {}", history.resource.id, history.node));
    }
    let plural = if found.len() == 1 { "reply" } else { "replies" };
    context.info(format!("Waiting for {} {plural} from the controller", found.len()));
    for (index, history) in found.iter().enumerate() {
        memory.forget(history).map_err(connection)?;
        let done = if index + 1 == found.len() { " (done)" } else { "" };
        context.info(format!("... got reply{done}"));
    }
    Ok(())
}
