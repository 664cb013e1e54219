//! The status of remote nodes, guest nodes and bundle replicas. The id of such a node is its name, which is also the id of
//! the resource that connects to it.

use base::{OcfExit, OpStatus, Task, is_true};
use xml::{Document, Element};

/// Whether a `<node_state>` belongs to a node without Corosync.
pub fn is_remote(state: Element<'_>) -> bool {
    state.attr("remote_node").is_some_and(is_true)
}

fn states(cib: &Document) -> impl Iterator<Item = Element<'_>> {
    cib.root_element().child("status").into_iter().flat_map(|status| status.children_named("node_state"))
}

/// The `<node_state>` of a remote node; `None` for a cluster node, and before the first attempt to connect has ended.
pub fn state<'a>(cib: &'a Document, node: &str) -> Option<Element<'a>> {
    states(cib)
        .find(|state| state.attr("id").is_some_and(|id| id.eq_ignore_ascii_case(node)) && is_remote(*state))
}

/// The online cluster nodes that are connected to a remote node: one, or briefly two while the connection moves.
pub fn connection_hosts<'a>(cib: &'a Document, node: &'a str) -> impl Iterator<Item = &'a str> {
    let is_online = |state: &Element<'_>| !matches!(state.attr("crmd"), None | Some("offline" | "0"));
    let hosts = states(cib).filter(is_online).filter(move |state| connections(*state).any(|id| id == node));
    hosts.filter_map(|state| state.attr("uname"))
}

/// The remote nodes to which a cluster node is connected, according to its history.
pub fn connections(state: Element<'_>) -> impl Iterator<Item = &str> {
    let resources = state.path(&["lrm", "lrm_resources"]).into_iter().flat_map(Element::children);
    resources
        .filter(|resource| is_connection(*resource) && is_connected(*resource))
        .filter_map(|resource| resource.attr("id"))
}

/// Whether a `<primitive>` or `<lrm_resource>` has the agent `ocf:pacemaker:remote`.
pub fn is_connection(resource: Element<'_>) -> bool {
    resource.attr("type") == Some("remote") && resource.attr("provider") == Some("pacemaker")
}

fn is_connected(resource: Element<'_>) -> bool {
    let number = |op: Element<'_>, name| op.attr(name).and_then(|text| text.parse::<i32>().ok());
    let status = |op: Element<'_>| op.attr("op-status").and_then(OpStatus::parse);
    let has_failed =
        |op: Element<'_>| status(op) != Some(OpStatus::Done) || number(op, "rc-code") != Some(OcfExit::OK.0);
    let ended = resource.children().filter(|op| status(*op) != Some(OpStatus::Pending));
    // The results of a recurring monitor share one call id, and a connection does not recover by itself.
    ended.max_by_key(|op| (number(*op, "call-id"), has_failed(*op))).is_some_and(|last| {
        !has_failed(last) && !matches!(last.attr("operation").map(Task::from), Some(Task::Stop))
    })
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
