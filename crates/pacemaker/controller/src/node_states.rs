//! The `<node_state>` elements of cluster nodes, and the attributes of the CIB's root.

use base::NodeId;
use cib::{Operation, options};
use xml::{Document, Element};

use crate::core::{Controller, Env};
use crate::peers::Join;

impl Controller {
    pub(crate) fn write_root(&mut self, _env: &Env<'_>, attributes: &[(&str, &str)]) {
        let mut root = Document::new("cib");
        let id = root.root();
        for (name, value) in attributes {
            root.set_attr(id, name, value);
        }
        self.change_cib(Operation::Modify, Some("cib"), 0, Some(root));
    }

    pub(crate) fn write_node_states(&mut self, env: &Env<'_>, ids: &[NodeId], origin: &str) {
        if ids.is_empty() {
            return;
        }
        let mut status = Document::new("status");
        let root = status.root();
        for peer in ids.iter().filter_map(|id| self.peers.0.get(id)) {
            let state = status.append(root, "node_state");
            let mut set = |name: &str, value: &str| status.set_attr(state, name, value);
            set("id", &peer.id.to_string());
            set("uname", &peer.name);
            set("in_ccm", &crate::pending::membership(env, peer));
            set("crmd", if peer.is_running { "online" } else { "offline" });
            set("join", peer.join.state_text());
            if peer.join == Join::Confirmed {
                set("expected", "member");
            } else if peer.is_leaving {
                set("expected", "down");
            } else if is_expected_up(env.cib, peer.id) && !self.fenced.is_recent(&peer.name) {
                // The update may be applied to another copy, where a state without this would mean a clean stop.
                set("expected", "member");
            }
            if let Some(mark) = self.upstream_mark(env, peer) {
                set(crate::cib_selection::FOREIGN, mark);
            }
            set("crm-debug-origin", origin);
        }
        self.change_cib(Operation::Modify, Some("status"), options::CAN_CREATE, Some(status));
    }
}

pub(crate) fn state_of(cib: &Document, id: NodeId) -> Option<Element<'_>> {
    let id = id.to_string();
    cib.root_element()
        .child("status")?
        .children_named("node_state")
        .find(|state| state.attr("id") == Some(&id))
}

/// Whether the CIB records that a node was told to shut down.
pub(crate) fn may_go(cib: &Document, id: NodeId) -> bool {
    state_of(cib, id).is_some_and(|state| state.attr("expected") == Some("down"))
}

/// Whether a node has joined, and has neither shut down nor been fenced since.
pub(crate) fn is_expected_up(cib: &Document, id: NodeId) -> bool {
    state_of(cib, id).is_some_and(|state| state.attr("expected") == Some("member"))
}
