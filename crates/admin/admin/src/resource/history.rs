//! The operation history of resources: cleanup, refresh and fail counts.

use cib_model::nodes;
use cib_model::nvset::NvPair;
use cib_model::resource::Resource;
use cib_model::status::{FailureAttribute, FailureValue};
use pacemaker_client::{FailedOperation, History, histories};
use xml::Document;

use super::{State, owned_ids, suggesting};
use crate::daemon_calls::HistoryClient;
use crate::report::{Common, common};
use crate::{Env, Error, Report, reports};

reports! {
    pub enum HistoryReport {
        NothingToCleanUp { resource: String } =
            ResourceCleanupError("Unable to forget failed operations of resource: {resource}\n{}", not_found("Resource", resource)),
        NothingToRefresh { resource: String } =
            ResourceRefreshError("Unable to delete history of resource: {resource}\n{}", not_found("Resource", resource)),
        UnknownNode { node: String } = Other("{}", not_found("Node", node)),
        TooManyProbes { threshold: usize } = Other(
            "Cleaning up all resources on all nodes will execute more than {threshold} operations in the cluster, and \
             recovery may have to wait for them. Name a resource or a node to probe less"
        ),
        /// `details` is `reason` with any further explanation; `exit_status` is what Pacemaker's tools exit with.
        RequestFailed { reason: String, details: String, exit_status: i32 } =
            Other("unable to connect to Pacemaker: {reason}"),
        CleanedUp { resource: String, node: String } = Other("Cleaned up {resource} on {node}"),
        CleanedUpAll { node: Option<String> } = Other("Cleaned up all resources on {}", node.as_deref().unwrap_or("all nodes")),
        FailCountsReset { resource: String, node: Option<String> } = Other(
            "Reset the fail counts of {resource} on {}; it has no operation history to clear",
            node.as_deref().unwrap_or("all nodes")
        ),
    }
}

/// The text that pcs passes on from `crm_resource`.
fn not_found(what: &str, name: &str) -> String {
    format!("crm_resource: {what} '{name}' not found\nError performing operation: No such object")
}

/// The number of probes above which a refresh of everything must be forced.
const MAX_PROBES: usize = 100;

/// The histories that a cleanup or refresh concerns. The default selects all.
#[derive(Debug, Clone, Default)]
pub struct Selection {
    /// A configured resource, or an orphan that only the history knows.
    pub id: Option<String>,
    pub node: Option<String>,
    /// Only the resource itself, and not everything in its group, clone or bundle.
    pub strict: bool,
    /// Let the name of a clone instance, such as `A:1`, stand for its clone; with `strict`, for that instance.
    pub resolve_instances: bool,
}

/// Limits a cleanup or a query to the failures of one operation.
#[derive(Debug, Clone, Default)]
pub struct OperationFilter {
    pub name: Option<String>,
    /// Requires `name`.
    pub interval: Option<String>,
}

impl OperationFilter {
    fn interval_ms(&self) -> Result<Option<u64>, Error> {
        let Some(text) = &self.interval else { return Ok(None) };
        if self.name.is_none() {
            let (option_name, prerequisite_name) = ("interval".into(), "operation".into());
            let kind =
                Common::PrerequisiteMissing { option_name, prerequisite_name, option_type: String::new() };
            return Err(Report::new(kind).into());
        }
        let invalid = || common::invalid_value("interval", text, "time interval (e.g. 1, 2s, 3m, 4h, ...)");
        Ok(Some(base::parse_interval_ms(text).ok_or_else(invalid)?))
    }
}

#[derive(Debug, Clone, Default)]
pub struct Cleanup {
    pub selection: Selection,
    /// Without an interval, the operation is one that does not recur.
    pub operation: OperationFilter,
    /// Reset fail counts also where the CIB shows no failure.
    pub include_healthy: bool,
}

/// What a cleanup or refresh has done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Cleaned {
    /// The number of histories that were selected.
    pub selected: usize,
    /// The number of requests that the controller has answered.
    pub requests: usize,
}

impl Cleaned {
    /// The lines with which both `crm_resource` and `pcs` account for the controller's replies.
    pub fn reply_lines(self) -> impl Iterator<Item = String> {
        let count = self.requests;
        let replies = if count == 1 { "reply" } else { "replies" };
        let heading = (count > 0).then(|| format!("Waiting for {count} {replies} from the controller"));
        heading.into_iter().chain(
            (1..=count).map(move |n| format!("... got reply{}", if n == count { " (done)" } else { "" })),
        )
    }
}

/// The primitives that a selection names (`None` for all), and their histories.
struct Selected {
    primitives: Option<Vec<String>>,
    histories: Vec<History>,
}

impl Selection {
    /// `unknown` makes the report for an id that is neither configured nor in any history.
    fn resolve(&self, doc: &Document, unknown: fn(String) -> HistoryReport) -> Result<Selected, Error> {
        let node = self.node.as_deref();
        let select = |primitives: Option<Vec<String>>| {
            check_node(doc, node)?;
            Ok(Selected { histories: histories(doc, primitives.as_deref(), node), primitives })
        };
        let primitives = |resource: Resource<'_>| {
            owned_ids(if self.strict { resource } else { resource.outermost() }.primitives())
        };
        let Some(id) = &self.id else { return select(None) };
        if let Some(resource) = Resource::find(doc, id) {
            return select(Some(primitives(resource)));
        }
        let state = self.resolve_instances.then(|| State::of(doc));
        if let Some((configured, active_on)) = state.as_ref().and_then(|state| state.clone_instance(id))
            && let Some(resource) = Resource::find(doc, configured)
        {
            let mut selected = select(Some(primitives(resource)))?;
            // The instances of an anonymous clone share one name in the history, and differ only by their node.
            selected.histories.retain(|History { resource, node, .. }| {
                !self.strict
                    || resource.id == *id
                    || (!resource.id.contains(':') && active_on.contains(&node.as_str()))
            });
            return Ok(selected);
        }
        let orphan = vec![id.clone()];
        if histories(doc, Some(&orphan), None).is_empty() {
            return Err(Error::Failed(suggesting(Report::new(unknown(id.clone())), doc, id)));
        }
        select(Some(orphan))
    }
}

pub(super) fn check_node(doc: &Document, node: Option<&str>) -> Result<(), Error> {
    // Only the scheduler knows the nodes of bundles.
    let is_known = |name: &str| {
        nodes::names(doc).iter().any(|n| n == name) || State::of(doc).node_name(name) == Some(name)
    };
    match node {
        Some(name) if !is_known(name) => Err(Error::failed(HistoryReport::UnknownNode { node: name.into() })),
        _ => Ok(()),
    }
}

fn request_failed(error: pacemaker_client::Error) -> Error {
    let (reason, details) = (error.to_string(), error.explained());
    Error::failed(HistoryReport::RequestFailed { reason, details, exit_status: error.exit().0 })
}

fn connect(env: &Env<'_>) -> Result<HistoryClient, Error> {
    HistoryClient::open("crm_resource", &env.store.place()).map_err(request_failed)
}

/// Resets the fail counts of resources in the running cluster, and deletes their history where an operation has failed.
///
/// # Errors
/// If the resource or node is unknown, or Pacemaker does not answer.
pub fn cleanup(env: &mut Env<'_>, request: &Cleanup) -> Result<Cleaned, Error> {
    env.need_live()?;
    let interval_ms = request.operation.interval_ms()?.unwrap_or(0);
    let operation = request.operation.name.as_deref().map(|name| FailedOperation { name, interval_ms });
    let node = &request.selection.node;
    let selected =
        request.selection.resolve(&env.load()?, |resource| HistoryReport::NothingToCleanUp { resource })?;
    let mut memory = connect(env)?;
    // Without a resource, one request below resets all fail counts.
    let include_healthy = request.include_healthy && selected.primitives.is_some();
    for history in selected.histories.iter().filter(|history| history.failed || include_healthy) {
        memory.forget_failures(history, operation).map_err(request_failed)?;
    }
    if selected.primitives.is_none() {
        memory.forget_counts(None, operation, node.as_deref()).map_err(request_failed)?;
        env.info(HistoryReport::CleanedUpAll { node: node.clone() });
    } else {
        finish(env, &mut memory, &selected, operation, node.as_deref())?;
    }
    let requests = selected.histories.iter().filter(|history| history.has_failed(operation)).count();
    Ok(Cleaned { selected: selected.histories.len(), requests })
}

/// Deletes the history and the fail counts of resources in the running cluster, which then probes them again.
///
/// # Errors
/// As [`cleanup`], and if a refresh of everything would cause too many probes.
pub fn refresh(env: &mut Env<'_>, selection: &Selection) -> Result<Cleaned, Error> {
    env.need_live()?;
    let (doc, node) = (env.load()?, selection.node.as_deref());
    let selected = selection.resolve(&doc, |resource| HistoryReport::NothingToRefresh { resource })?;
    let too_many = Report::forceable(HistoryReport::TooManyProbes { threshold: MAX_PROBES });
    if selection.id.is_none()
        && node.is_none()
        && !env.force.overrides(&too_many)
        && State::of(&doc).probes() > MAX_PROBES
    {
        return Err(too_many.into());
    }
    let mut memory = connect(env)?;
    let count = selected.histories.len();
    if selected.primitives.is_none() {
        memory.forget_all(node).map_err(request_failed)?;
        return Ok(Cleaned { selected: count, requests: 1 });
    }
    selected.histories.iter().try_for_each(|history| memory.forget(history)).map_err(request_failed)?;
    finish(env, &mut memory, &selected, None, node)?;
    Ok(Cleaned { selected: count, requests: count })
}

/// Reports the histories. If there are none, for example on an offline node, fail counts may still exist and are reset.
fn finish(
    env: &mut Env<'_>,
    memory: &mut HistoryClient,
    selected: &Selected,
    operation: Option<FailedOperation<'_>>,
    node: Option<&str>,
) -> Result<(), Error> {
    for History { resource, node, .. } in &selected.histories {
        env.info(HistoryReport::CleanedUp { resource: resource.id.clone(), node: node.clone() });
    }
    for id in selected.primitives.iter().flatten().filter(|_| selected.histories.is_empty()) {
        memory.forget_counts(Some(id), operation, node).map_err(request_failed)?;
        env.info(HistoryReport::FailCountsReset { resource: id.clone(), node: node.map(str::to_string) });
    }
    Ok(())
}

/// The failures of one operation on one node, as one node attribute records them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailCount {
    /// For a clone instance, the cloned resource.
    pub resource: String,
    pub node: String,
    pub operation: String,
    pub interval_ms: u64,
    /// Zero for an attribute that holds the time of a failure.
    pub count: i64,
}

/// The fail counts of one resource or all, on one node or all.
///
/// # Errors
/// If the filter is invalid or the CIB cannot be read.
pub fn fail_counts(
    env: &mut Env<'_>,
    id: Option<&str>,
    node: Option<&str>,
    operation: &OperationFilter,
) -> Result<Vec<FailCount>, Error> {
    let interval_ms = operation.interval_ms()?;
    let doc = env.load()?;
    let all = cib_model::status::nodes(&doc).flat_map(|state| {
        let node = state.name().unwrap_or_default();
        state
            .attributes()
            .filter_map(NvPair::entry)
            .filter_map(move |(name, value)| parse_fail_count(node, name, value))
    });
    let is_selected = |found: &FailCount| {
        id.is_none_or(|id| id == found.resource)
            && node.is_none_or(|node| node == found.node)
            && operation.name.as_ref().is_none_or(|name| *name == found.operation)
            && interval_ms.is_none_or(|ms| ms == found.interval_ms)
    };
    Ok(all.filter(is_selected).collect())
}

/// Parses `fail-count-RESOURCE#OPERATION_INTERVAL`, and the same for `last-failure-`.
fn parse_fail_count(node: &str, name: &str, value: &str) -> Option<FailCount> {
    let attribute = FailureAttribute::parse(name)?;
    let count = match attribute.holds {
        FailureValue::Count if value.eq_ignore_ascii_case("INFINITY") => i64::from(base::INFINITY),
        FailureValue::Count => value.parse().unwrap_or(1),
        FailureValue::Time => 0,
    };
    let resource = cib_model::text::clone_strip(attribute.resource);
    let (operation, interval_ms) = attribute.operation.unwrap_or_default();
    Some(FailCount {
        resource: resource.into(),
        node: node.into(),
        operation: operation.into(),
        interval_ms,
        count,
    })
}
