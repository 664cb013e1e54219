//! Altered inputs for the scheduler, from which it computes only the stops of isolated nodes.

use std::collections::BTreeSet;

use base::NodeId;
use cib_model::nvset::{NvPair, SetKind, append_pair, pairs_below};
use xml::{Document, Element};

/// Cluster options that make the scheduler stop all resources on what it sees as the only node.
const STOP_ALL: [(&str, &str); 5] = [
    ("stop-all-resources", "true"),
    ("stonith-enabled", "false"),
    ("fencing-enabled", "false"),
    ("no-quorum-policy", "ignore"),
    ("startup-fencing", "false"),
];

/// A view of the CIB with only this node, in which all resources must stop.
pub(crate) fn with_everything_stopped(mut view: Document, node: NodeId) -> Document {
    set_options(&mut view, &STOP_ALL);

    // Resources on remote nodes keep running, for the cluster node that takes over. Guests stop with this node.
    let remotes: Vec<_> = cib_model::nodes::remotes(&view)
        .into_iter()
        .filter(|remote| remote.name == remote.resource)
        .collect();
    show_only(&mut view, &[node], |name| !remotes.iter().any(|remote| remote.name == name));

    // A shutdown request or a fail count could keep a stop from being tried. Maintenance mode still holds.
    let states = view.root_element().child("status").into_iter().flat_map(Element::children);
    let pairs = states.filter_map(|state| state.child("transient_attributes")).flat_map(pairs_below);
    let dropped: Vec<_> = pairs.filter(|pair| !pair.is_named("maintenance")).map(NvPair::node).collect();
    for pair in dropped {
        view.remove(pair);
    }
    view
}

/// Overrides cluster options.
fn set_options(view: &mut Document, values: &[(&str, &str)]) {
    let root = view.root();
    let config = view.child(root, "configuration").and_then(|config| view.child(config, "crm_config"));
    let Some(config) = config else { return };
    let is_replaced = |pair: &NvPair<'_>| values.iter().any(|(name, _)| pair.is_named(name));
    let replaced: Vec<_> = pairs_below(view.element(config)).filter(is_replaced).map(NvPair::node).collect();
    for pair in replaced {
        view.remove(pair);
    }
    let set = view.append_with(config, SetKind::ClusterProperties.element(), &[("id", "relevo-apart")]);
    for (name, value) in values {
        let id = format!("relevo-apart-{name}");
        append_pair(view, set, &id, name, value);
    }
}

/// Shows these nodes as online, and removes the state of all others, except for the remote nodes that are connected to them
/// and that `keeps_remote` accepts.
pub(crate) fn show_only(view: &mut Document, nodes: &[NodeId], keeps_remote: impl Fn(&str) -> bool) {
    let ids: Vec<String> = nodes.iter().map(NodeId::to_string).collect();
    let Some(status) = view.child(view.root(), "status") else { return };
    let shown =
        view.element(status).children().filter(|state| ids.iter().any(|id| state.attr("id") == Some(id)));
    let (remotes, hidden): (BTreeSet<String>, BTreeSet<String>) = shown
        .flat_map(cib_model::remote::connections)
        .map(str::to_string)
        .partition(|name| keeps_remote(name));

    // They are online but have no history in this view, so they would be probed again and again.
    for node in &hidden {
        crate::remote_nodes::keep_off(view, node);
    }

    for state in view.child_elements(status) {
        if view.name(state) != "node_state" || view.attr(state, "id").is_some_and(|id| remotes.contains(id)) {
            continue;
        }
        if !view.attr(state, "id").is_some_and(|id| ids.iter().any(|known| known == id)) {
            view.remove(state);
            continue;
        }
        for (name, value) in
            [("in_ccm", "true"), ("crmd", "online"), ("join", "member"), ("expected", "member")]
        {
            view.set_attr(state, name, value);
        }
    }
}
