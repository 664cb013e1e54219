//! Resource operation history: where it exists, whether it has failures, and cleanup.

use std::collections::BTreeSet;

use base::OcfExit;
use cib_model::status::{self, NodeState, Record};
use xml::Document;

use crate::attributes::Attributes;
use crate::controller::{Controller, ResourceRef};
use crate::error::Error;

/// A resource's history on one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct History {
    pub node: String,
    pub resource: ResourceRef,
    /// An operation failed on this node, or the fail count is set.
    pub failed: bool,
    /// The failed operations that are still in the history.
    pub failures: Vec<(String, u64)>,
    /// The node is offline, and the resource is shutdown-locked to it.
    pub is_away: bool,
}

/// Selects an operation's failures.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FailedOperation<'a> {
    pub name: &'a str,
    /// 0 for an operation that does not recur.
    pub interval_ms: u64,
}

impl History {
    /// Deletes the history and any shutdown lock. An online node then probes again.
    ///
    /// # Errors
    /// On a connection error.
    pub fn delete(&self, controller: &mut Controller) -> Result<(), Error> {
        let ask = if self.is_away { Controller::unlock } else { Controller::refresh };
        ask(controller, &self.node, &self.resource)
    }

    /// Whether the given operation failed, or any operation if `None`.
    pub fn has_failed(&self, operation: Option<FailedOperation<'_>>) -> bool {
        self.failures
            .iter()
            .any(|(name, ms)| operation.is_none_or(|wanted| wanted.name == name && wanted.interval_ms == *ms))
    }
}

/// Names of the cluster members on which Pacemaker is running.
pub fn online_nodes(cib: &Document) -> Vec<String> {
    status::nodes(cib)
        .filter(|state| state.is_online())
        .filter_map(|state| state.name().map(str::to_string))
        .collect()
}

/// Names of the remote and guest nodes that a member is connected to.
pub fn connected_remote_nodes(cib: &Document) -> BTreeSet<&str> {
    let online = status::nodes(cib).filter(|state| state.is_online());
    online.map(NodeState::element).flat_map(cib_model::remote::connections).collect()
}

/// The histories on members and connected remote nodes, of the given resources (including their instances) or of all. If both resources and node
/// are given, histories that are shutdown-locked to that offline node are included.
pub fn histories(cib: &Document, resources: Option<&[String]>, node: Option<&str>) -> Vec<History> {
    let (mut found, remotes) = (Vec::new(), connected_remote_nodes(cib));
    for state in status::nodes(cib) {
        let name = state.name().unwrap_or_default();
        let is_away = !state.is_online() && !remotes.contains(name);
        if node.is_some_and(|wanted| wanted != name) || (is_away && (node.is_none() || resources.is_none())) {
            continue;
        }
        for history in state.histories() {
            let id = history.id().unwrap_or_default();
            let base = base_id(id);
            if resources.is_some_and(|wanted| !wanted.iter().any(|w| w == id || w == base)) {
                continue;
            }
            if is_away && history.shutdown_lock_s().is_none() {
                continue;
            }
            let failures: Vec<_> = history.records().filter(|record| is_failed(*record)).map(named).collect();
            found.push(History {
                node: name.to_string(),
                resource: ResourceRef {
                    id: id.to_string(),
                    long_id: None,
                    class: history.class().unwrap_or_default().to_string(),
                    provider: history.provider().map(str::to_string),
                    kind: history.agent_type().unwrap_or_default().to_string(),
                },
                failed: !failures.is_empty() || has_fail_count(state, id) || has_fail_count(state, base),
                failures,
                is_away,
            });
        }
    }
    found
}

/// `A` for the instance `A:0`.
fn base_id(id: &str) -> &str {
    match id.rsplit_once(':') {
        Some((base, number)) if number.chars().all(|c| c.is_ascii_digit()) => base,
        _ => id,
    }
}

fn named(record: Record<'_>) -> (String, u64) {
    (record.task().map(|task| task.to_string()).unwrap_or_default(), record.interval_ms().into())
}

/// Whether an operation had an unexpected result. Any probe result is acceptable.
fn is_failed(record: Record<'_>) -> bool {
    match record.exit() {
        None | Some(OcfExit::UNKNOWN) => false,
        Some(OcfExit::OK | OcfExit::NOT_RUNNING | OcfExit::RUNNING_PROMOTED) if record.is_probe() => false,
        Some(exit) => exit != record.expected_exit().unwrap_or(OcfExit::OK),
    }
}

fn has_fail_count(state: NodeState<'_>, resource: &str) -> bool {
    let prefix = format!("fail-count-{resource}");
    state.attribute_owner().is_some_and(|attributes| {
        attributes.descendants().any(|pair| {
            pair.attr("name").is_some_and(|name| {
                name.strip_prefix(prefix.as_str())
                    .is_some_and(|rest| rest.is_empty() || rest.starts_with('#'))
            }) && pair.attr("value") != Some("0")
        })
    })
}

/// Clears the fail counts and operations of a history. The cluster then probes again.
///
/// # Errors
/// On a connection error.
pub fn forget(
    attributes: &mut Attributes,
    controller: &mut Controller,
    history: &History,
) -> Result<(), Error> {
    forget_counts(attributes, history, None)?;
    history.delete(controller)
}

/// Resets the fail counts of a history's resource on its node, of one operation or of all.
///
/// # Errors
/// On a connection error.
pub fn forget_counts(
    attributes: &mut Attributes,
    history: &History,
    operation: Option<FailedOperation<'_>>,
) -> Result<(), Error> {
    // Instances of a globally unique clone count under their own names, the others under the common one.
    let id = history.resource.id.as_str();
    let mut names = std::iter::once(id).chain(Some(base_id(id)).filter(|base| *base != id));
    names.try_for_each(|name| attributes.forget_failures(Some(name), operation, Some(&history.node)))
}

/// Cleans up the failures of one operation, or of all. Where it failed, the resource's whole history is deleted, because the
/// cluster would infer a wrong state from a partial one.
///
/// # Errors
/// On a connection error.
pub fn forget_failures(
    attributes: &mut Attributes,
    controller: &mut Controller,
    history: &History,
    operation: Option<FailedOperation<'_>>,
) -> Result<(), Error> {
    forget_counts(attributes, history, operation)?;
    if history.has_failed(operation) { history.delete(controller) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_are_distinguished_from_probe_results() {
        let cib = Document::parse(
            "<cib><status><node_state uname='n1' in_ccm='true' crmd='online'><lrm><lrm_resources>\
             <lrm_resource id='A:0' class='ocf' provider='p' type='t'><lrm_rsc_op operation='monitor' interval='0' rc-code='0' transition-key='1:1:7:u'/></lrm_resource>\
             <lrm_resource id='B'><lrm_rsc_op operation='start' interval='0' rc-code='1' transition-key='1:1:0:u'/></lrm_resource>\
             <lrm_resource id='C'/></lrm_resources></lrm>\
             <transient_attributes><instance_attributes><nvpair name='fail-count-C#start_0' value='INFINITY'/></instance_attributes></transient_attributes></node_state>\
             <node_state uname='n2' in_ccm='false' crmd='offline'><lrm><lrm_resources><lrm_resource id='A'/></lrm_resources></lrm></node_state></status></cib>",
        )
        .unwrap();
        let all = histories(&cib, None, None);
        let failed: Vec<(&str, bool)> = all.iter().map(|h| (h.resource.id.as_str(), h.failed)).collect();
        assert_eq!(failed, [("A:0", false), ("B", true), ("C", true)]);
        assert_eq!(histories(&cib, Some(&["A".to_string()]), None).len(), 1);
        let failed_in = |name, interval_ms| {
            let operation = FailedOperation { name, interval_ms };
            all.iter()
                .filter(|h| h.has_failed(Some(operation)))
                .map(|h| h.resource.id.as_str())
                .collect::<Vec<_>>()
        };
        assert_eq!(failed_in("start", 0), ["B"]);
        assert!(failed_in("start", 10).is_empty() && failed_in("monitor", 0).is_empty());
        // A fail count without a failed operation does not require a probe.
        assert!(!all[2].has_failed(None));
        assert_eq!(online_nodes(&cib), ["n1"]);
        assert!(histories(&cib, None, Some("n2")).is_empty());
    }
}
