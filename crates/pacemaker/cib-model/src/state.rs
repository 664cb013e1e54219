//! Failures and node membership, as the status section of the CIB records them.

use xml::{Document, Element};

/// The exit reason of the resource's most recent failed operation.
pub fn failure<'a>(cib: &'a Document, resource: &str) -> Option<&'a str> {
    let own = node_states(cib).flat_map(histories).filter(|history| history.attr("id") == Some(resource));
    let failed = own
        .flat_map(|history| history.children_named("lrm_rsc_op"))
        .filter(|op| op.attr("id").is_some_and(|id| id.ends_with("_last_failure_0")));
    let time = |op: &Element<'_>| op.attr("last-rc-change").and_then(|at| at.parse::<i64>().ok());
    failed.max_by_key(time)?.attr("exit-reason").filter(|reason| !reason.is_empty())
}

fn node_states(cib: &Document) -> impl Iterator<Item = Element<'_>> {
    cib.root_element().child("status").into_iter().flat_map(|s| s.children_named("node_state"))
}

fn histories(state: Element<'_>) -> impl Iterator<Item = Element<'_>> {
    state.path(&["lrm", "lrm_resources"]).into_iter().flat_map(|l| l.children_named("lrm_resource"))
}

/// Whether the node's controller has joined the cluster.
pub fn is_member(cib: &Document, name: &str) -> bool {
    let own = node_states(cib).find(|state| state.attr("uname") == Some(name));
    own.is_some_and(|state| is_online(state) && state.attr("join") == Some("member"))
}

/// Whether the node is a Corosync member and its controller is online.
fn is_online(state: Element<'_>) -> bool {
    let up = |name: &str| !matches!(state.attr(name), None | Some("false" | "0" | "offline"));
    up("in_ccm") && up("crmd")
}
