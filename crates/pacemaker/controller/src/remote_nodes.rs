//! The DC's part in running remote and guest nodes. Their actions go to the cluster node that holds their connection, which
//! the scheduler names as the router.

use cib_model::status::{NodeState, Presence};
use xml::Document;

use crate::Env;
use crate::active::has_stopped_everything;
use crate::evidence::Evidence;
use crate::output::{Outbox, Output, element};

/// The attributes of a remote node's `<node_state>` that say what it is, and whether it is connected.
pub fn remote_state(node: &str, is_up: bool) -> [(&'static str, &str); 4] {
    [("id", node), ("uname", node), ("remote_node", "true"), ("in_ccm", if is_up { "true" } else { "false" })]
}

/// The XPath of a remote node's `<node_state>`.
pub fn state_path(node: &str) -> String {
    format!("/cib/status/node_state[@id='{node}']")
}

/// Whether the cluster has a remote or guest node of this name.
pub fn is_remote_node(cib: &Document, node: &str) -> bool {
    cib_model::remote::state(cib, node).is_some()
        || cib_model::nodes::remotes(cib).iter().any(|known| known.name == node)
}

/// Whether a remote node is known to be disconnected and to run nothing.
pub(crate) fn is_clean(cib: &Document, node: &str) -> bool {
    let state = cib_model::remote::state(cib, node).map(NodeState::new);
    state.is_some_and(|state| state.membership() == Presence::Absent) && runs_nothing(cib, node)
}

pub(crate) fn runs_nothing(cib: &Document, node: &str) -> bool {
    cib_model::remote::state(cib, node).map(NodeState::new).is_some_and(has_stopped_everything)
}

/// Keeps resources and probes off a node, in an input of the scheduler.
pub(crate) fn keep_off(input: &mut Document, node: &str) {
    let Some(constraints) = cib::section_path(input, Some("constraints")) else { return };
    let id = format!("relevo-keep-off-{node}");
    let ban = [
        ("id", id.as_str()),
        ("rsc-pattern", ".*"),
        ("node", node),
        ("score", "-INFINITY"),
        ("resource-discovery", "never"),
    ];
    input.append_with(constraints, "rsc_location", &ban);
}

/// Records that nothing runs on a remote node.
pub(crate) fn write_down(out: &mut Outbox, env: &Env<'_>, node: &str, evidence: Evidence) {
    let mut state = element("node_state", &remote_state(node, false));
    if evidence.is_fencing() {
        state.set_attr(state.root(), "node_fenced", &env.wall_s.to_string());
    }
    out.write("status", state);
    out.delete(&format!("{0}/lrm|{0}/transient_attributes", state_path(node)));
    out.push(Output::RemoteDown(node.to_string()));
}
