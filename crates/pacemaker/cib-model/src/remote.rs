//! The status of remote nodes, guest nodes and bundle replicas. The id of such a node is its name, which is also the id of
//! the resource that connects to it.

use base::{OcfExit, OpStatus, Task};
use xml::{Document, Element};

use crate::status::{self, Activity, NodeState, Record, ResourceHistory};

/// Whether a `<node_state>` belongs to a node without Corosync.
pub fn is_remote(state: Element<'_>) -> bool {
    NodeState::new(state).is_remote()
}

/// The `<node_state>` of a remote node; `None` for a cluster node, and before the first attempt to connect has ended.
pub fn state<'a>(cib: &'a Document, node: &str) -> Option<Element<'a>> {
    status::nodes(cib)
        .find(|state| state.id().is_some_and(|id| id.eq_ignore_ascii_case(node)) && state.is_remote())
        .map(NodeState::element)
}

/// The online cluster nodes that are connected to a remote node: one, or briefly two while the connection moves.
pub fn connection_hosts<'a>(cib: &'a Document, node: &'a str) -> impl Iterator<Item = &'a str> {
    let online = status::nodes(cib).filter(|state| state.controller().is_present());
    online.filter(move |state| connections(state.element()).any(|id| id == node)).filter_map(NodeState::name)
}

/// The remote nodes to which a cluster node is connected, according to its history.
pub fn connections(state: Element<'_>) -> impl Iterator<Item = &str> {
    NodeState::new(state)
        .histories()
        .filter(|history| is_connection(history.element()) && is_connected(*history))
        .filter_map(ResourceHistory::id)
}

/// Whether a `<primitive>` or `<lrm_resource>` has the agent `ocf:pacemaker:remote`.
pub fn is_connection(resource: Element<'_>) -> bool {
    resource.attr("type") == Some("remote") && resource.attr("provider") == Some("pacemaker")
}

fn is_connected(history: ResourceHistory<'_>) -> bool {
    let has_failed =
        |record: Record<'_>| record.status() != Some(OpStatus::Done) || record.exit() != Some(OcfExit::OK);
    let ended = history.records().filter(|record| !record.is_pending());
    // The results of a recurring monitor share one call id, and a connection does not recover by itself.
    let Some(last) = ended.max_by_key(|record| (record.call_id(), has_failed(*record))) else { return false };
    match last.activity() {
        // Requests cannot be routed over a connection whose stop has failed.
        Some(Activity::StopFailed | Activity::Failed | Activity::Pending) => false,
        // The source of a migration keeps its connection until the stop.
        Some(Activity::Stopped) if last.task() != Some(Task::MigrateTo) => false,
        _ => !has_failed(last),
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests report failure by panicking")]
mod tests {
    use super::*;

    fn hosts(crmd: &str, results: &[(&str, i32, i32)]) -> usize {
        let op = |(task, call, rc): &(&str, i32, i32)| {
            format!("<lrm_rsc_op operation='{task}' call-id='{call}' rc-code='{rc}' op-status='0'/>")
        };
        let text = format!(
            "<cib><status><node_state id='1' uname='n1' crmd='{crmd}'><lrm><lrm_resources>\
             <lrm_resource id='far' provider='pacemaker' type='remote'>{}</lrm_resource>\
             </lrm_resources></lrm></node_state></status></cib>",
            results.iter().map(op).collect::<String>()
        );
        connection_hosts(&Document::parse(&text).unwrap(), "far").count()
    }

    #[test]
    fn the_latest_result_on_an_online_node_decides() {
        assert_eq!(hosts("online", &[("monitor", 1, 7), ("start", 2, 0)]), 1);
        assert_eq!(hosts("offline", &[("start", 2, 0)]), 0);
        assert_eq!(hosts("online", &[("stop", 4, 0), ("monitor", 3, 0)]), 0);
        assert_eq!(hosts("online", &[("start", 2, 0), ("monitor", 3, 1), ("monitor", 3, 0)]), 0);
    }
}
